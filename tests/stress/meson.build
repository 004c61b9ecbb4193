# SPDX-License-Identifier: BSD-3-Clause
#
# Real threads. Where `sharing_code` is built (tests/sharing), the engine in it is compiled for
# ThreadSanitizer, and these programs run under it.
if is_variable('sharing_code')
  stress_dep = declare_dependency(link_with: sharing_code, compile_args: '-fsanitize=thread',
    link_args: '-fsanitize=thread', include_directories: [include, root], dependencies: engine_deps)
else
  stress_dep = engine_dep
endif
test('stress-ring-swap', executable('stress-test-ring-swap', files('ring_swap_test.c'),
  dependencies: [stress_dep, cmocka, threads]), suite: 'stress', is_parallel: false, timeout: 60)
test('stress-mailbox', executable('stress-test-mailbox', files('mailbox_test.c'),
  dependencies: [stress_dep, cmocka, threads]), suite: 'stress', is_parallel: false, timeout: 60)
test('stress-steer', executable('stress-test-steer', files('steer_test.c', '../../drivers/host/network/steer.c'),
  dependencies: [stress_dep, cmocka, threads]), suite: 'stress', is_parallel: false, timeout: 60)
test('stress-start', executable('stress-test-start', files('start_test.c'), host_start_sources, c_args: '-D_GNU_SOURCE',
  link_whole: get_variable('sharing_code', []), dependencies: [stress_dep, cluster_world_dep, host_dep, cmocka]),
  suite: 'stress', timeout: 60)

# The rest of a node and of its clients, compiled in the same way. It takes the place of the libraries' own code.
if is_variable('sharing_code')
  serving_code = static_library('serving_code', host_sources, host_storage_sources, disk_sources, client_sources,
    c_args: [host_args, disk_files_args, '-fsanitize=thread', '-O0', '-g1', '-w'], include_directories: [include, root],
    dependencies: [engine_deps, host_deps], build_by_default: false)
  test('stress-serving', own_net, args: executable('stress-test-serving', 'serving_test.c', '../../drivers/host/client.c',
      c_args: host_args, link_whole: [sharing_code, serving_code], dependencies: [stress_dep, host_dep, libtorc_dep, cmocka],
      build_by_default: false),
    env: {'TORC_UNPOPULATED': '1'}, suite: 'stress', is_parallel: false, timeout: 600)
endif
