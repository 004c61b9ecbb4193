/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/replication/read_renewal.h"

#include "engine/replication/send/datagram.h"

static void earn(struct link *link, uint64_t now_ns)
{
    struct link_lease *lease = &link->lease;
    const uint64_t lease_ns = link->common->lease_ns;
    const uint64_t from_ns = lease->earned_ns > now_ns ? lease->earned_ns : now_ns;
    const uint64_t until_ns = from_ns + READ_RENEWAL_EARNED * lease_ns;
    const uint64_t most_ns = now_ns + READ_RENEWAL_SAVED * lease_ns;
    lease->earned_ns = until_ns < most_ns ? until_ns : most_ns;
    lease->was_used = false;
}

/* A peer that begins to lag is probed by node/lag.c. And on a long path, most of a read lease is
 * over when it arrives. */
static bool is_wanted(const struct link *link, uint64_t now_ns)
{
    const uint64_t lease_ns = link->common->lease_ns;
    return link->lease.earned_ns > now_ns + READ_RENEWAL_EARNED * lease_ns && !link->dead &&
           !link->lease.is_suspect && link->path_ns < lease_ns / 2;
}

static void look_again(struct link_common *links, uint64_t at_ns)
{
    if (links->renew_ns == 0 || at_ns < links->renew_ns)
        links->renew_ns = at_ns;
}

/* All reads until the next look count as one use, so a single burst of them causes no renewal. */
void read_renewal_note_use(struct vnode_set *set, uint32_t link)
{
    struct link *used = &set->chains.link[link];
    used->lease.was_used = true;
    if (used->common != NULL)
        look_again(used->common, set->chains.now_ns + used->common->lease_ns / 4);
}

/* A read lease counts from the link's last timed packet. It is renewed when a quarter is left. */
static uint64_t due_ns(const struct link *link)
{
    return link->timing.sent_ns + link->common->lease_ns / 4 * 3;
}

/* Also renews those that are due soon, so that many links cause no more looks than a few. */
static __attribute__((noinline)) void renew(struct vnode_set *set, struct link_common *links)
{
    const uint64_t now_ns = set->chains.now_ns, soon_ns = now_ns + links->lease_ns / 8;
    links->renew_ns = 0;
    for (uint32_t i = 0; i < set->chains.links; i++) {
        struct link *link = &set->chains.link[i];
        if (link->lease.was_used)
            earn(link, now_ns);
        if (!is_wanted(link, now_ns))
            continue;
        if (due_ns(link) <= soon_ns && link->timing.number == LINK_UNTIMED)
            vnode_probe(set, i);
        look_again(links, due_ns(link) > soon_ns ? due_ns(link) : soon_ns);
    }
}

void read_renewal_step(struct vnode_set *set, struct link_common *links, uint64_t *wake_ns)
{
    if (set->chains.now_ns >= links->renew_ns)
        renew(set, links);
    if (links->renew_ns != 0 && links->renew_ns < *wake_ns)
        *wake_ns = links->renew_ns;
}
