# SPDX-License-Identifier: BSD-3-Clause
engine_sources += files('bucket.c', 'chains.c', 'check.c', 'claim.c', 'hash.c', 'image.c', 'naming.c', 'point.c',
  'delta.c', 'range.c', 'table.c')
