/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What operators and clients read: the status, counters, faults and the image of the ring. A file
 * NAME_text.c writes what they read of NAME.c in another folder.
 */
#ifndef REPORT_REPORT_H
#define REPORT_REPORT_H

#include "engine/control/internal.h"
#include "engine/control/report/conditions.h"

/* ---- settings_text.c ---- */

/* Adds the status lines about settings. */
void settings_tell(struct membership *m, struct text *text);
/* Reports a setting of this node's configuration that is not in force. */
void settings_diagnose(struct membership *m);

/* ---- recovery_text.c ---- */

/* Writes the report of the last survey to m->recovery.info. */
void recovery_text_write(struct membership *m);

/* ---- info.c, stats.c, ring_image.c ---- */

/* Answers an INFO. */
void control_info(struct control *control, const struct wire_view *view, struct torc_addr from);
/* Makes the next request for the status get a new text. */
void info_status_outdated(struct membership *m);
/* The last request for snapshots (shared.renew) that all workers have carried out. */
uint64_t control_renewed(const struct control *control);
/* Writes the counters as text into control->stats. */
void control_stats_write(struct control *control);
/* The image with that generation, or the newest one: for 0, or if there is no such image.
 * `chunk_bytes` is how much of it one answer holds. */
const struct control_image *ring_image_of(
    struct control *control, uint64_t generation, uint32_t chunk_bytes);

/* ---- diagnosis.c ---- */

/* Derives the node's state and the reasons that operators read. */
void diagnosis_update(struct membership *m);
/* State of this node's log disks: the worst of them. */
enum disk_health diagnosis_disk(const struct membership *m);
/* Why a running member is kept out, as `excluded` in the status names it, or NULL.
 * Of several members with wrong key files, only the last sender is known. */
const char *diagnosis_exclusion(struct membership *m, uint32_t id);

/* ---- progress.c ---- */

struct progress *progress_create(struct arena *arena);
/* Reports stalled workers, failing calls, a missing lease and missing replicas of this node. */
void progress_diagnose(struct membership *m);

/* ---- top.c ---- */

/* If the workers have ended their round of sampling, writes control->top and begins the next. */
void top_collect(struct control *control);
/* Copies bytes of control->top, without the keys that the account may not read. */
void top_copy(
    const struct control *control, uint32_t account, uint32_t offset, uint8_t *out, uint32_t bytes);

/* ---- usage.c ---- */

bool usage_is_head(const struct control *control, uint64_t partition);

/* The cluster's totals. The leader adds up what members said in PRESENT, and tells them the sum. So
 * they may be two seconds old. */
struct usage_totals usage_totals_of_cluster(struct membership *m);
/* The field `totals` of a PRESENT that this node sends, and what such a field says. */
uint64_t usage_totals_told(struct membership *m);
struct usage_totals usage_totals_read(const struct wire_present *present);

/* All of it as lines of "store.NAME value", and "class.NUMBER.NAME value". */
void control_store_write(const struct control *control, struct text *text);

/* Updates this node's totals, and reports a fault if writes are refused as FULL. Call between
 * health_begin and health_news. */
void control_store_judge(struct control *control);

/* ---- status.c, staged_text.c, transfers_text.c, digests_text.c ---- */

/* Writes m->status. */
void status_write(struct membership *m);
/* Writes m->staged.info. */
void staged_write(struct membership *m);
/* Allocates m->transfers. */
void transfers_text_create(struct membership *m, struct arena *arena, uint32_t partitions);
/* Writes m->transfers. */
void transfers_text_write(struct membership *m);
/* Appends the leader's lines about comparisons to the status. */
void digests_tell(const struct membership *m, struct text *text);
/* Names replicas that differ among the facts of the diagnosis, and so in the log. */
void digests_name(struct membership *m);

#endif
