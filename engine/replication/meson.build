# SPDX-License-Identifier: BSD-3-Clause
engine_sources += files(
  'apply.c', 'apply_alone.c', 'chain_change.c', 'commit.c', 'datagram.c', 'digest.c', 'disk_format1.c', 'disk_full.c',
  'durable.c', 'epoch_history.c', 'expiry.c', 'frozen_scan.c', 'head.c', 'head_fragments.c', 'head_request.c',
  'head_sessions.c', 'housekeeping.c', 'join_log.c', 'join_pace.c', 'join_source.c', 'join_state.c', 'joiner.c',
  'journal_snapshot.c', 'journal_write.c', 'limits.c', 'log.c', 'middle.c', 'out_of_order.c', 'outbox.c', 'pending.c',
  'prefetch.c', 'read.c', 'read_index.c', 'reassembly.c', 'journal_replay.c', 'removed_buckets.c', 'reorder.c', 'reply.c',
  'backup_versions.c', 'send.c', 'send_rare.c', 'session.c', 'session_apply.c', 'session_head.c', 'session_restore.c',
  'session_snapshot.c', 'snapshot.c', 'vnode_change.c')
