# SPDX-License-Identifier: BSD-3-Clause

torcd = executable('torcd', files('torcd.c', 'notify.c'),
  c_args: ['-D_GNU_SOURCE', '-DTORC_VERSION="@0@"'.format(meson.project_version())],
  link_args: engine_lto_args, dependencies: [host_dep, http_dep, processor_dep], install: true,
  install_dir: get_option('sbindir'))
# The load generator, without I/O. Tests of simulated clusters use it, too.
load_generator_dep = declare_dependency(dependencies: cc.find_library('m'), link_with: static_library('load_generator',
  files('load/arrivals.c', 'load/generator.c', 'load/keys.c'), include_directories: [include, root]))
# The command line.
# Options, and what load and bench share.
cli_parts = static_library('torc_cli', files('torc_common.c', 'torc_describe.c', 'torc_help.c', 'torc_options.c',
  'torc_values.c', 'load/plot.c', 'load/report.c', 'load/run.c', 'load/search.c'), c_args: '-D_GNU_SOURCE',
  include_directories: [include, root], dependencies: jansson)
cli_dep = declare_dependency(link_with: cli_parts, include_directories: [include, root],
  dependencies: [libtorc_dep, host_config_dep, jansson, load_generator_dep])
# All but main and the ports of bench: torc has sockets, build/bench/torc-dpdk has DPDK, too.
torc_verbs = static_library('torc_verbs', files('torc_bench_clients.c', 'torc_bench_options.c',
  'torc_bench_report.c', 'torc_bench_trial.c', 'torc_check_device.c', 'torc_check_facts.c',
  'torc_check_host.c', 'torc_check_net.c', 'torc_change.c', 'torc_backup.c', 'torc_cmd_backup.c', 'torc_cmd_bench.c', 'torc_bucket_view.c', 'torc_cmd_bucket.c', 'torc_cmd_call.c', 'torc_cmd_check.c', 'torc_cmd_cluster.c',
  'torc_cmd_compare.c', 'torc_differences.c', 'torc_cmd_kv.c',
  'torc_cmd_account.c', 'torc_cmd_key.c', 'torc_cmd_load.c', 'torc_cmd_log.c', 'torc_cmd_member.c', 'torc_cmd_ring.c', 'torc_cmd_scan.c', 'torc_cmd_snapshot.c',
  'torc_cmd_stats.c', 'torc_cmd_status.c', 'torc_load_mix.c', 'torc_log.c', 'torc_log_raft.c',
  'torc_log_records.c', 'torc_log_worker.c', 'torc_frozen.c', 'torc_plan.c', 'torc_restore.c', 'torc_ring_view.c', 'torc_scan_frozen.c', 'torc_stats_view.c',
  'torc_status.c', 'torc_status_view.c',
  'torc_cmd_transfers.c', 'torc_transfers.c', 'torc_transfers_view.c'), c_args: '-D_GNU_SOURCE',
  include_directories: [include, root],
  dependencies: [cli_dep, status_json_dep, host_config_dep, host_storage_dep, net_frame_dep, disk_posix_dep])
torc_verbs_dep = declare_dependency(link_with: torc_verbs, dependencies: [cli_dep, status_json_dep, processor_dep,
  host_config_dep, host_storage_dep, net_frame_dep, disk_posix_dep, threads])
torc_main = files('torc.c')
torc_args = ['-D_GNU_SOURCE', '-DTORC_VERSION="' + meson.project_version() + '"']
torc = executable('torc', torc_main, files('torc_bench_socket.c'), c_args: torc_args,
  dependencies: torc_verbs_dep, install: true)

# Redis's protocol for the cluster.
if lua.found()
  torc_redis = executable('torc-redis', files('torc-redis.c', 'notify.c', 'torc_redis_settings.c'), c_args: torc_args,
    dependencies: [redis_server_dep, libtorc_dep, host_config_dep, processor_dep], install: true,
    install_dir: get_option('sbindir'))
endif
if meson.can_run_host_binaries()
  subdir('manual')
endif
