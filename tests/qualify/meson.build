# SPDX-License-Identifier: BSD-3-Clause
test('qualify-parts', files('parts.py'), suite: ['unit', 'house'], timeout: 120)
qualify_programs = [torcd, torc, shared_module('slow_sync', '../../bench/slow_sync.c', c_args: '-D_GNU_SOURCE',
  name_prefix: '')]
foreach name, suites : {'Healthy': ['nic'], 'Faults': ['nic'], 'Long': ['nic', 'long']}
  test('qualify-' + name.to_lower(), files('lab.py'), args: name, env: lab_env, depends: qualify_programs,
    suite: suites, timeout: 900)
endforeach
if get_option('dpdk')
  test('qualify-card', files('card'), env: lab_env, depends: [torcd, torc], suite: ['nic', 'long'], is_parallel: false,
    timeout: 440)
endif
