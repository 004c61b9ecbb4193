# SPDX-License-Identifier: BSD-3-Clause
torc_headers = files('account.h', 'actions.h', 'admin.h', 'backup.h', 'client.h', 'error.h', 'types.h', 'crypt.h', 'disk.h', 'driver.h', 'service.h', 'node.h', 'port.h', 'ring.h', 'scan.h', 'table.h', 'transfers.h', 'tx.h', 'version.h', 'watch.h', 'xa.h')
install_headers(torc_headers, subdir: 'torc')
# Read as text: meson would cache a compiler's answer across a change of the version.
assert(import('fs').read('version.h').contains('"@0@"'.format(meson.project_version())),
  'include/torc/version.h has another version than meson.build')
