# SPDX-License-Identifier: BSD-3-Clause
torc_headers = files('account.h', 'actions.h', 'admin.h', 'backup.h', 'client.h', 'error.h', 'log.h', 'types.h', 'crypt.h', 'disk.h', 'driver.h', 'service.h', 'node.h', 'port.h', 'ring.h', 'scan.h', 'table.h', 'transfers.h', 'tx.h', 'version.h', 'watch.h', 'xa.h')
install_headers(torc_headers, subdir: 'torc')
# The version is in the prefix, since meson caches the answer for each prefix.
assert(cc.get_define('TORC_VERSION', prefix: '#include <torc/version.h> /* @0@ */'.format(meson.project_version()),
  include_directories: include) == '"@0@"'.format(meson.project_version()),
  'include/torc/version.h has another version than meson.build')
