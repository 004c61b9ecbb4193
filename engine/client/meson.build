# SPDX-License-Identifier: BSD-3-Clause
engine_sources += files('act.c', 'act_end.c', 'act_job.c', 'act_pause.c', 'act_plan.c',
  'admin.c', 'bucket.c', 'congestion.c', 'core.c', 'create.c', 'denied.c', 'divided.c',
  'fetch.c', 'fetch_late.c', 'get_fragments.c', 'head_answers.c', 'history.c',
  'jumbo.c', 'large.c', 'mtu.c', 'put_fragments.c',
  'receive.c', 'reply.c', 'results.c', 'retry.c', 'ring.c', 'route.c', 'scan.c', 'scan_parts.c',
  'seeds.c', 'send.c', 'session.c', 'settle.c',
  'watch.c', 'watch_answer.c', 'watch_cursor.c', 'wheel.c')
