# SPDX-License-Identifier: BSD-3-Clause
engine_sources += files('bucket.c', 'hash.c', 'point.c', 'claim.c', 'chains.c', 'check.c', 'naming.c', 'table.c', 'image.c',
  'publish.c', 'quota_fit.c', 'plan.c', 'plan_rows.c', 'plan_quota.c', 'plan_fill.c', 'plan_path.c', 'plan_seconds.c', 'plan_mincost.c', 'plan_roles.c', 'plan_next.c')
