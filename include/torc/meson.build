# SPDX-License-Identifier: BSD-3-Clause
torc_headers = files('account.h', 'client.h', 'error.h', 'types.h', 'crypt.h', 'disk.h', 'driver.h', 'service.h', 'node.h', 'scan.h', 'transfers.h')
install_headers(torc_headers, subdir: 'torc')
