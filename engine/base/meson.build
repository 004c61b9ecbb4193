# SPDX-License-Identifier: BSD-3-Clause
engine_sources += files('address.c', 'address_book.c', 'histogram.c', 'error.c', 'assert.c', 'arena.c', 'mailbox.c', 'text.c', 'version.c')
mutant_switch = []
if get_option('mutants')
  mutant_switch = static_library('torc_mutant_switch', '../../tests/mutant_switch.c',
    custom_target(input: '../../tests/mutants.txt', output: 'mutant_names.h', capture: true,
      command: [find_program('../../tests/mutants.py'), '--names']),
    include_directories: root, pic: true).extract_all_objects(recursive: false)
endif
