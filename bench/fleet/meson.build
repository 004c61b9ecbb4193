# SPDX-License-Identifier: BSD-3-Clause
bench_fleet = executable('bench-fleet',
  files('clients.c', 'main.c', 'meter.c', 'servers.c', 'threads.c', 'trial.c', '../lockstep.c'),
  c_args: '-D_GNU_SOURCE', link_with: host_seal, dependencies: [engine_dep, host_config_dep, crypt_dep])
