# SPDX-License-Identifier: BSD-3-Clause
engine_sources += files('actions.c', 'build.c', 'crc.c', 'frames.c', 'groups.c', 'names.c', 'open.c', 'refuse.c', 'request.c', 'tx.c')
# A table and its cold checks. As an object of its own, it links without the data path.
control_sources += files('operations.c')
