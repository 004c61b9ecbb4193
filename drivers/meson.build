# SPDX-License-Identifier: BSD-3-Clause
subdir('crypt')
subdir('net')
subdir('disk')
subdir('keys')
subdir('config')
subdir('host')
subdir('table')
