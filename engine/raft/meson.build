# SPDX-License-Identifier: BSD-3-Clause
raft_sources = files('configuration.c', 'election.c', 'follower.c', 'forced.c', 'info.c', 'leader.c', 'log.c',
  'message.c', 'persist.c', 'propose.c', 'raft.c', 'recv.c', 'recv_append.c',
  'recv_append_result.c', 'recv_piece.c', 'recv_piece_result.c', 'recv_timeout_now.c',
  'recv_vote.c', 'recv_vote_result.c', 'restore.c', 'send.c', 'send_pieces.c',
  'snapshot.c', 'store.c', 'store_recover.c')
engine_sources += raft_sources
