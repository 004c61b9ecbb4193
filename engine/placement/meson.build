# SPDX-License-Identifier: BSD-3-Clause
engine_sources += files('new_bucket.c', 'plan.c', 'plan_fill.c', 'plan_mincost.c', 'plan_next.c', 'plan_path.c', 'plan_quota.c',
  'plan_roles.c', 'plan_rows.c', 'plan_seconds.c', 'plan_workers.c', 'quota_fit.c')
