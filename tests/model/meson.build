# SPDX-License-Identifier: BSD-3-Clause
#
# The models of the replication rules. Skipped, with the reason, where Spin is not installed.
test('model', find_program('run'), suite: 'model', is_parallel: false, timeout: 3600)
test('model-sees', find_program('run'), args: '--sees', suite: 'model', is_parallel: false,
  timeout: 120)
