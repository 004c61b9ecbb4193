/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A world that shows each mutant soon. For mutants.c alone.
 */
#ifndef TESTS_SIM_MUTANTS_RECORDED_H
#define TESTS_SIM_MUTANTS_RECORDED_H

#include "engine/base/mutant_list.h"

static const uint32_t recorded[MUTANT_COUNT] = {
    [MUTANT_number_skipped] = 8,
    [MUTANT_two_writers] = 8,
    [MUTANT_append_out_of_order] = 8,
    [MUTANT_duplicate_appended] = 8,
    [MUTANT_park_forgets] = 20,
    [MUTANT_park_order] = 33,
    [MUTANT_park_drops_first] = 20,
    [MUTANT_joins_beyond_memory] = 6,
    [MUTANT_full_packet_skips] = 18,
    [MUTANT_released_early] = 8,
    [MUTANT_resend_released] = 8,
    [MUTANT_large_slot_twice] = 12,
    [MUTANT_incarnations_unchecked] = 212,
    [MUTANT_epoch_unchecked] = 14,
    [MUTANT_entry_crc_unchecked] = 8,
    [MUTANT_packet_crc_unchecked] = 8,
    [MUTANT_head_commits] = 8,
    [MUTANT_middle_commits] = 8,
    [MUTANT_commit_ahead] = 8,
    [MUTANT_commit_beyond] = 8,
    [MUTANT_commit_goes_back] = 8,
    [MUTANT_commit_unsent] = 58,
    [MUTANT_reply_before_commit] = 8,
    [MUTANT_read_anywhere] = 8,
    [MUTANT_apply_uncommitted] = 8,
    [MUTANT_dedupe_off] = 8,
    [MUTANT_dedupe_at_head_off] = 8,
    [MUTANT_dedupe_at_apply_off] = 8,
    [MUTANT_in_flight_forgotten] = 8,
    [MUTANT_answer_not_kept] = 18,
    [MUTANT_answer_slot_unchecked] = 3,
    [MUTANT_answer_of_another] = 18,
    [MUTANT_stale_taken] = 18,
    [MUTANT_window_one_more] = 18,
    [MUTANT_unknown_session_created] = 8,
    [MUTANT_deletes_at_tail_only] = 8,
    [MUTANT_refused_although_sent] = 27,
    [MUTANT_deadline_never] = 52,
    [MUTANT_reply_number_unchecked] = 18,
    [MUTANT_read_reply_unchecked] = 58,
    [MUTANT_link_credit_ignored] = 18,
    [MUTANT_ack_bitmap_shifted] = 48,
    [MUTANT_ack_bitmap_wide] = 20,
    [MUTANT_loss_forgets] = 8,
    [MUTANT_timeout_forgets] = 9,
    [MUTANT_resend_forgets] = 48,
    [MUTANT_part_counted_twice] = 57,
    [MUTANT_part_short] = 12,
    [MUTANT_chunk_longer] = 8,
    [MUTANT_refuse_anything] = 14,
    [MUTANT_ack_echo] = 8,
    [MUTANT_answered_by_all] = 8,
    [MUTANT_kv_keeps_tail] = 8,
    [MUTANT_kv_delete_keeps] = 8,
    [MUTANT_kv_cas_blind] = 8,
};

#endif
