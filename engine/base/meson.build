# SPDX-License-Identifier: BSD-3-Clause
engine_sources += files('address.c', 'address_book.c', 'histogram.c', 'error.c', 'assert.c', 'arena.c', 'mailbox.c',
  'siphash.c', 'text.c', 'version.c')
