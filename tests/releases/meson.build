# SPDX-License-Identifier: BSD-3-Clause
#
# This build beside release 0.1. The first of these tests builds that release, which takes a minute or two.
foreach durability : ['memory', 'disk']
  test('upgrade-' + durability, own_net, args: [files('lab_upgrade'), durability], env: lab_env,
    depends: [torcd, torc, torc_check_history], suite: ['cluster', 'lab'], timeout: 600)
endforeach
# Programs without a sanitizer cannot load libraries that have one.
if get_option('b_sanitize') == 'none'
  test('upgrade-old-programs', own_net, args: files('lab_old_programs'), env: lab_env,
    depends: [torcd, torc, libtorc], suite: ['cluster', 'plain'], timeout: 600)
  test('abi', python, args: [files('abi.py'), meson.project_source_root(), meson.project_build_root()],
    depends: [libtorc, libtorc_node], suite: ['unit', 'house'], timeout: 600)
endif
