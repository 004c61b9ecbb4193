# SPDX-License-Identifier: BSD-3-Clause
#
# The libraries for programs. drivers/host and drivers/table link them, since programs look for them in those
# folders of the build.
subdir('client')
subdir('log')
subdir('table')
