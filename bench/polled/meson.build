# SPDX-License-Identifier: BSD-3-Clause
#
# Three nodes and a client in polling processes (rig.h). DPDK's own flags name an old -march, so
# ours is given again behind them.
bench_polled = executable('bench-polled', files('layout.c', 'main.c', 'memif.c', 'processes.c', 'puts.c', 'rig.c'),
  c_args: ['-D_GNU_SOURCE'] + (march != '' ? ['-march=' + march] : []),
  dependencies: [host_dep, libtorc_dep, libdpdk, jansson, processor_dep])
test('bench-polled', files('../../tests/harness/own_net'),
  args: [files('../../tests/lab/lab_polled'), bench_polled], suite: 'bench', is_parallel: false,
  timeout: 300)

# Two boxes of an appliance, which use the shared libraries as a product would.
bench_appliance = executable('bench-appliance', files('appliance.c', 'forward.c', 'layout.c', 'processes.c'),
  c_args: ['-D_GNU_SOURCE'] + (march != '' ? ['-march=' + march] : []), link_with: libtorc,
  dependencies: [libtorc_node_dep, host_config_dep, libdpdk, net_ring, processor_dep])
test('bench-appliance', files('../../tests/harness/own_net'), args: [bench_appliance, '1000', '2'],
  depends: libtorc_dpdk, suite: 'bench', is_parallel: false, timeout: 300)
