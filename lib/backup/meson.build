# SPDX-License-Identifier: BSD-3-Clause
#
# Backup and restore.
backup_sources = files('backup_cluster.c', 'backup_counts.c', 'backup_directories.c', 'backup_read.c', 'backup_replicas.c',
  'backup_spool.c', 'backup_summary.c', 'backup_write.c', 'collection_read.c', 'frozen.c', 'item_table.c', 'items.c',
  'key_writer.c', 'log_raft.c', 'restore.c', 'restore_buckets.c', 'stopped_node.c')
