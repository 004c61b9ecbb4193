# SPDX-License-Identifier: BSD-3-Clause
kv_tree_sources = files('tree/kv_collection.c', 'tree/kv_elements.c', 'tree/kv_groups.c',
  'tree/kv_page.c', 'tree/kv_ranges.c',
  'tree/kv_tree.c', 'tree/kv_whole.c')
kv_sources = files('kv.c', 'kv_burst.c', 'kv_change.c', 'kv_digest.c', 'kv_draft.c', 'kv_due.c', 'kv_evict.c',
  'kv_forget.c', 'kv_frozen.c', 'kv_index.c', 'kv_item.c', 'kv_number.c', 'kv_observe.c',
  'kv_remove.c', 'kv_restore.c', 'kv_scan.c',
  'kv_bitmap.c', 'kv_compact.c', 'kv_heap.c', 'kv_mirror.c', 'kv_segments.c')
kv_action_sources = files('tx/kv_actions.c', 'tx/kv_commit_record.c', 'tx/kv_doubts.c', 'tx/kv_hold.c', 'tx/kv_list.c',
  'tx/kv_open_hold.c', 'tx/kv_place.c', 'tx/kv_private.c', 'tx/kv_siblings.c')
engine_sources += kv_tree_sources + kv_sources + kv_action_sources + files('kv_divide.c', 'kv_lookup.c', 'kv_type.c')
