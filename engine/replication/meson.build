# SPDX-License-Identifier: BSD-3-Clause
engine_sources += files('apply.c', 'apply_alone.c', 'chain_change.c', 'commit.c', 'datagram.c', 'digest.c', 'disk_format1.c',
  'disk_full.c', 'durable.c', 'epoch_history.c', 'expiry.c', 'frozen_scan.c', 'head.c', 'housekeeping.c',
  'join_log.c', 'join_pace.c', 'join_source.c', 'join_state.c', 'joiner.c', 'journal_snapshot.c', 'journal_write.c', 'limits.c',
  'log.c', 'outbox.c', 'pending.c', 'prefetch.c', 'read.c', 'read_index.c', 'reassembly.c', 'receive.c', 'recover.c',
  'removed_buckets.c', 'reorder.c', 'reply.c', 'restored.c', 'send.c', 'send_rare.c', 'session.c', 'session_apply.c', 'session_restore.c',
  'session_snapshot.c', 'vnode_change.c')
