/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Who has something to do, and when: one time a slot. Who is due, and whose time is the soonest,
 * are bits of one word each, and the times are looked through only when the soonest was put off.
 */
#ifndef TESTS_HARNESS_AGENDA_H
#define TESTS_HARNESS_AGENDA_H

#include <stdint.h>

#define AGENDA_SLOTS 64u

struct agenda {
    uint64_t due;                 /* bit i: slot i has something to do now */
    uint64_t soonest_ns;          /* no slot's time that is to come is before it */
    uint64_t soonest;             /* bit i: it is slot i's; none: it was put off */
    unsigned slots;               /* those that may ever be set: 0 to here */
    uint64_t at_ns[AGENDA_SLOTS]; /* UINT64_MAX: never */
};

static inline void agenda_init(struct agenda *agenda, unsigned slots)
{
    *agenda = (struct agenda){.soonest_ns = UINT64_MAX, .slots = slots};
    for (unsigned i = 0; i < AGENDA_SLOTS; i++)
        agenda->at_ns[i] = UINT64_MAX;
}

/* At once, whatever its time is. */
static inline void agenda_wake(struct agenda *agenda, unsigned slot)
{
    agenda->due |= (uint64_t)1 << slot;
}

/* In place of the time, and the waking, that there was. */
static inline void agenda_set(struct agenda *agenda, unsigned slot, uint64_t at_ns, uint64_t now_ns)
{
    const uint64_t bit = (uint64_t)1 << slot;
    agenda->at_ns[slot] = at_ns;
    agenda->soonest &= ~bit;
    agenda->due &= ~bit;
    if (at_ns <= now_ns) {
        agenda->due |= bit;
    } else if (at_ns <= agenda->soonest_ns) {
        agenda->soonest = at_ns < agenda->soonest_ns ? bit : agenda->soonest | bit;
        agenda->soonest_ns = at_ns;
    }
}

static inline void agenda_look(struct agenda *agenda)
{
    uint64_t soonest_ns = UINT64_MAX, soonest = 0;
    for (unsigned i = 0; i < agenda->slots; i++) {
        const uint64_t at_ns = agenda->at_ns[i], bit = (uint64_t)1 << i;
        if (at_ns > soonest_ns)
            continue;
        soonest = at_ns < soonest_ns ? bit : soonest | bit;
        soonest_ns = at_ns;
    }
    agenda->soonest_ns = soonest_ns;
    agenda->soonest = soonest;
}

/* When somebody is due next: now_ns or later; UINT64_MAX: nobody will be. */
static inline uint64_t agenda_next_ns(struct agenda *agenda, uint64_t now_ns)
{
    if (agenda->due != 0)
        return now_ns;
    if (agenda->soonest == 0)
        agenda_look(agenda);
    return agenda->soonest_ns;
}

/*
 * Takes all who are due, as bits. Each sets its next time. now_ns is not beyond what agenda_next_ns
 * said.
 */
static inline uint64_t agenda_take(struct agenda *agenda, uint64_t now_ns)
{
    const uint64_t due = agenda->due | (agenda->soonest_ns <= now_ns ? agenda->soonest : 0);
    agenda->due = 0;
    return due;
}

#endif
