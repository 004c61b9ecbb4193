# SPDX-License-Identifier: BSD-3-Clause
engine_sources += files('records.c', 'service.c', 'table.c', 'user.c')
