# SPDX-License-Identifier: BSD-3-Clause
#
# The key file, and what signs packets by it.
host_seal = static_library('torc_host_seal', files('account.c', 'keys.c', 'seal.c'), c_args: '-D_GNU_SOURCE',
  include_directories: [include, root], pic: true)
