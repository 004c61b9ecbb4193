# SPDX-License-Identifier: BSD-3-Clause
kv_tree_sources = files('kv_collection.c', 'kv_elements.c', 'kv_page.c', 'kv_ranges.c', 'kv_tree.c', 'kv_whole.c')
kv_sources = files('kv.c', 'kv_burst.c', 'kv_change.c', 'kv_digest.c', 'kv_draft.c', 'kv_due.c', 'kv_evict.c',
  'kv_forget.c', 'kv_frozen.c', 'kv_index.c', 'kv_item.c', 'kv_number.c', 'kv_observe.c',
  'kv_remove.c', 'kv_restore.c', 'kv_scan.c',
  'kv_segments.c')
kv_action_sources = files('kv_actions.c', 'kv_commit_record.c', 'kv_doubts.c', 'kv_hold.c', 'kv_list.c')
engine_sources += kv_tree_sources + kv_sources + kv_action_sources + files('kv_divide.c', 'kv_type.c')
