# SPDX-License-Identifier: BSD-3-Clause
#
# The HTTP server on loopback, before a node that the test plays.
test_http_login = executable('test-login', 'login_test.c', dependencies: [http_dep, engine_dep, group_dep])
test('unit-http-login', test_http_login, args: 'login', suite: 'unit', is_parallel: false)
