# SPDX-License-Identifier: BSD-3-Clause
#
# Three nodes and their clients in polling processes (rig.h), which use the shared libraries. DPDK's
# own flags name an old -march, so ours is given again behind them.
rig_args = ['-D_GNU_SOURCE'] + (march != '' ? ['-march=' + march] : [])
rig = static_library('bench_rig',
  files('layout.c', 'memif.c', 'processes.c', 'relay.c', 'relay_log.c', 'rig.c', 'shared_port.c',
    '../peer/sessions.c'), bench_memory,
  c_args: rig_args + (liburing.found() ? ['-DBENCH_HAVE_URING'] : []),
  include_directories: [include, root], dependencies: [libdpdk, liburing])
rig_dep = declare_dependency(link_with: [rig, libtorc, libtorc_node], compile_args: rig_args,
  dependencies: [host_config_dep, net_dpdk_dep, processor_dep])
bench_polled = executable('bench-polled', files('main.c', 'puts.c'), dependencies: [rig_dep, jansson])
bench_drive_polled = executable('bench-drive-polled', files('drive.c', '../peer/drive.c', '../peer/drive_torc.c'),
  dependencies: [rig_dep, load_generator_dep])
test('bench-polled', files('../../tests/harness/own_net'),
  args: [files('../../tests/lab/lab_polled'), bench_polled, bench_drive_polled], depends: libtorc_dpdk,
  suite: 'bench', is_parallel: false, timeout: 300)

# The boxes of an appliance, which use the shared libraries as a product would.
bench_appliance = executable('bench-appliance', files('appliance.c', 'forward.c', 'three_boxes.c'),
  dependencies: [rig_dep, libdpdk, net_ring])
test('bench-appliance', files('../../tests/harness/own_net'), args: [bench_appliance, '1000', '2'],
  depends: libtorc_dpdk, suite: 'bench', is_parallel: false, timeout: 300)
