# SPDX-License-Identifier: BSD-3-Clause
engine_sources += files('accounts.c', 'address_change.c', 'admin.c', 'bucket_request.c', 'buckets.c', 'build_ring.c',
  'capacity.c',   'classes.c', 'clocks.c', 'control.c', 'packets.c', 'diagnosis.c',
  'digests.c', 'digests_member.c', 'digests_text.c', 'disks.c', 'fixed_config.c',
  'health.c', 'heartbeat.c', 'info.c', 'isolated.c', 'leader.c', 'leader_chains.c',
  'lease_length.c', 'leave.c', 'membership.c', 'non_members.c', 'presence.c', 'publish.c', 'ring_image.c',
  'consensus.c', 'pace.c', 'resume_chains.c', 'releases.c', 'restarts.c', 'services.c', 'staged.c', 'staged_text.c',
  'stats.c', 'status.c', 'survivors.c', 'transfers.c', 'transfers_text.c', 'usage.c', 'voters.c')
