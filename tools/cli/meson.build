# SPDX-License-Identifier: BSD-3-Clause
#
# The command line.
# Options, and what load and bench share.
cli_parts = static_library('torc_cli', files('common.c', 'options.c',
  'terminal.c', 'values.c', '../load/plot.c', '../load/report.c', '../load/run.c', '../load/search.c'), c_args: '-D_GNU_SOURCE',
  include_directories: [include, root], dependencies: jansson)
cli_dep = declare_dependency(link_with: cli_parts, include_directories: [include, root],
  dependencies: [libtorc_dep, host_config_dep, options_dep, load_generator_dep])
# All but main.
hiredis = dependency('hiredis', include_type: 'system')
torc_verbs = static_library('torc_verbs',
  files('backup_cluster.c', 'backup_directories.c', 'backup_read.c', 'backup_replicas.c', 'backup_summary.c',
  'backup_counts.c', 'backup_spool.c', 'collection_read.c', 'collection_view.c', 'item_table.c', 'items.c', 'key_writer.c',
  'cmd_import.c', 'redis_source.c', 'redis_url.c',
  'backup_write.c', 'restore_buckets.c', 'stopped_node.c',
  'bench_clients.c', 'bench_options.c', 'bench_report.c', 'bench_trial.c', 'bucket_view.c',
  'change.c', 'check_device.c', 'check_facts.c', 'check_host.c', 'check_net.c', 'check_xdp.c', 'cmd_account.c', 'cmd_backup.c',
  'cmd_bench.c', 'cmd_bucket.c', 'cmd_call.c', 'cmd_check.c', 'cmd_cluster.c', 'cmd_compare.c', 'cmd_key.c', 'cmd_kv.c',
  'cmd_partition.c', 'cmd_tx.c', 'tx_run.c',
  'cmd_load.c', 'cmd_log.c', 'cmd_member.c', 'cmd_ring.c', 'cmd_scan.c', 'cmd_snapshot.c', 'cmd_stats.c',
  'cmd_status.c', 'cmd_transfers.c', 'cmd_upgrade.c', 'cmd_watch.c', 'differences.c', 'frozen.c', 'load_mix.c', 'log.c', 'log_raft.c', 'log_records.c',
  'log_worker.c', 'plan.c', 'recover.c', 'restore.c', 'ring_view.c', 'scan_ahead.c', 'scan_frozen.c', 'stats_view.c', 'status.c', 'status_view.c',
  'cmd_table.c', 'table_admin.c', 'table_export.c', 'table_import.c', 'table_input.c', 'table_sqlite.c',
  'transfers.c', 'transfers_view.c'),
  c_args: '-D_GNU_SOURCE',
  include_directories: [include, root],
  dependencies: [cli_dep, hiredis, redis_layout_dep, status_json_dep, host_config_dep, host_storage_dep, net_frame_dep, disk_posix_dep,
    table_dep, sqlite])
torc_verbs_dep = declare_dependency(link_with: torc_verbs, dependencies: [cli_dep, hiredis, redis_layout_dep, status_json_dep, processor_dep,
  host_config_dep, host_storage_dep, net_frame_dep, disk_posix_dep, threads, table_dep, sqlite])
