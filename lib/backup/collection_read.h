/* SPDX-License-Identifier: BSD-3-Clause */
#ifndef BACKUP_COLLECTION_READ_H
#define BACKUP_COLLECTION_READ_H

#include <torc/actions.h>

/* The caller sets the first fields, and the others to 0. */
struct collection {
    struct torc_bytes key;
    uint16_t bucket;
    enum torc_read_level level;
    uint64_t timeout_ns; /* of each piece */
    bool with_groups;    /* the records of a stream follow its entries */

    uint8_t type; /* enum torc_type */
    uint32_t count;
    uint64_t version, expiry_ms;
    uint8_t last_id[TORC_ID_BYTES]; /* of a stream */
    struct torc_bytes elements;     /* for torc_elements_next; allocated */
};

/*
 * Reads a collection as it was at one moment, in pieces if it is large. The status of the result is
 * OK, NOT_FOUND, CHANGED if the key kept changing between the pieces or is a string now, or what
 * refused a piece.
 */
struct torc_result collection_read(struct torc_client *client, struct collection *collection);
void collection_free(struct collection *collection);

/* Returns the action that adds an element behind those before it. It has no key yet. */
struct torc_action collection_action(uint8_t type, const struct torc_element *element);

#endif
