# SPDX-License-Identifier: BSD-3-Clause
engine_sources += files('accounts.c', 'adopt.c', 'credit.c', 'digests.c', 'disk.c', 'divisions.c', 'inside.c', 'node.c', 'path_mtu.c', 'protect.c', 'receive.c',
  'restore_heirs.c', 'restore_replay.c', 'restore_streams.c', 'restore_partitions.c', 'salvage.c', 'timed.c',
  'silence.c', 'transfers.c', 'worker.c')
