/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Requests and entries: signing, and checking what was signed.
 */
#include "engine/wire/check.h"

void wire_request_sign(struct wire_request *request)
{
    request->crc = check_request_crc(request);
}

void wire_entry_make(struct wire_entry *entry, const struct wire_entry_head *head,
    const struct wire_request *request)
{
    const uint32_t kind = WIRE_ENTRY_REQUEST | (uint32_t)head->client.port << 16;
    const uint64_t word[5] = {head->partition | (uint64_t)head->client.ip << 32, head->epoch,
        head->sequence, head->hash, head->stamp};
    static_assert(8 + sizeof word == offsetof(struct wire_entry, request), "all of the header");
    uint64_t crc = wire_crc_four(WIRE_CRC_START, kind);
    for (unsigned i = 0; i < 5; i++)
        crc = wire_crc_word(crc, word[i]);
    crc = wire_crc_word(crc, *(const wire_crc_unaligned *)request); /* its CRC and length */
    for (unsigned i = 0; i < 5; i++)
        memcpy((uint8_t *)entry + (i + 1) * sizeof word[i], &word[i], sizeof word[i]);
    const uint64_t first = (uint64_t)kind << 32 | crc;
    memcpy(entry, &first, sizeof first);
}

void wire_entry_sign(struct wire_entry *entry)
{
    entry->crc = check_entry_crc(entry);
}

enum wire_drop wire_request_check(const struct wire_request *request, size_t bytes)
{
    return check_request(request, bytes);
}

enum wire_drop wire_entry_check(const struct wire_entry *entry, size_t bytes)
{
    return check_entry(entry, bytes);
}

void wire_request_prolong(struct wire_request *request, uint64_t by_ms)
{
    uint64_t expiry;
    memcpy(&expiry, request + 1, sizeof expiry);
    if (expiry <= WIRE_EXPIRY_IN || expiry - WIRE_EXPIRY_IN >= WIRE_TIME_MAX)
        return;
    expiry += by_ms;
    memcpy(request + 1, &expiry, sizeof expiry);
    wire_request_sign(request);
}
