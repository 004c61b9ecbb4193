/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/base/address.h"

#include "engine/base/address_book.h"
#include "engine/base/text.h"

#define GROUPS 8u

static unsigned group_of(const struct ipv6 *ipv6, size_t index)
{
    return (unsigned)ipv6->byte[2 * index] << 8 | ipv6->byte[2 * index + 1];
}

/* RFC 5952: the first of the longest runs of at least two groups of 0 becomes "::". */
static void add_ipv6(struct text *text, const struct ipv6 *ipv6)
{
    unsigned gap = GROUPS, gap_end = GROUPS;
    for (unsigned i = 0, run = 0; i < GROUPS; i++) {
        run = group_of(ipv6, i) == 0 ? run + 1 : 0;
        if (run >= 2 && run > gap_end - gap) {
            gap = i + 1 - run;
            gap_end = i + 1;
        }
    }
    for (unsigned i = 0; i < GROUPS; i++) {
        if (i >= gap && i < gap_end) {
            text_add(text, i == gap ? "::" : "");
            continue;
        }
        text_add(text, i > 0 && i != gap_end ? ":" : "");
        for (int shift = 12; shift >= 0; shift -= 4) {
            const unsigned upper = group_of(ipv6, i) >> shift;
            if (upper != 0 || shift == 0)
                text_add(text, (const char[]){"0123456789abcdef"[upper & 15], 0});
        }
    }
}

struct address_text address_text(struct torc_addr address)
{
    struct address_text out;
    struct text text;
    struct ipv6 ipv6;
    const uint32_t ip = address.ip;
    text_init(&text, out.text, sizeof out.text);
    if (ip != 0 && ip_is_none(ip)) {
        text_add(&text, "none");
        return out;
    }
    if (ip_is_handle(ip) && address_book_find(address, &ipv6)) {
        text_add(&text, address.port != 0 ? "[" : "");
        add_ipv6(&text, &ipv6);
        text_add(&text, address.port != 0 ? "]" : "");
    } else {
        text_format(&text, "%u.%u.%u.%u", ip >> 24, ip >> 16 & 255, ip >> 8 & 255, ip & 255);
    }
    if (address.port != 0)
        text_add_field(&text, ":", address.port);
    return out;
}
