/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Decides which of a table's stored descriptions counts (TB12), for calls and for a restore.
 *
 * Usually that is the description itself. A loss may have removed it, or set it back to before an
 * index was created. The newest copy then counts in its place.
 */
#ifndef TABLE_COPIES_H
#define TABLE_COPIES_H

#include "lib/table/schema.h"

/* What was read of a table. It is a user of each schema. NULL: that key is missing or unread. */
struct table_copies {
    struct table_schema *description;
    struct table_schema *copy[TABLE_COPIES];
};

/* True if the bucket has had a loss since the schema was written. */
bool table_predates_loss(const struct table_schema *schema, uint64_t loss_epoch);
/* True if a copy could count in place of the description, so that the copies must be read. */
bool table_copies_matter(const struct table_copies *copies, uint64_t loss_epoch);
/* Returns the schema that counts, without a new user. NULL: there is none. */
struct table_schema *table_copies_choose(const struct table_copies *copies, uint64_t loss_epoch);
void table_copies_release(struct table_copies *copies);

#endif
