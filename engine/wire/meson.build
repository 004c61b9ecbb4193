# SPDX-License-Identifier: BSD-3-Clause
engine_sources += files('actions.c', 'build.c', 'crc.c', 'frames.c', 'groups.c', 'names.c', 'open.c', 'operations.c', 'refuse.c', 'request.c', 'tx.c')
