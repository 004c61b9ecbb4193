/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Which ring a client takes (rules 15b and 15c in docs/internals/rules.md).
 *
 * A cluster grows from node 0 to three nodes. At any time node 0 may come back with the directory
 * of another cluster, or with an old copy of its own, and serve that alone. The client has all
 * nodes as seeds. It fetches a ring from any of them at any time, or stays idle.
 *
 * Two things are assumed. A seed that runs answers within the survey's wait. And an old copy has
 * counted fewer epochs since it was made than the cluster, in which a join takes many.
 */
#define NN 3

/* Wrong variants, chosen by -DBUG=NAME. */
#define SAME_GENERATION 1 /* a newer ring of the same generation is no objection */
#define LEAVES_UNASKED  2 /* the client changes to another cluster without a survey */
#define RESTART_UNASKED 3 /* it takes a ring with only new processes without a survey */
#define OWN_UNASKED     4 /* a newer ring of its own cluster does not hold it back */
#define DOWN_UNASKED    5 /* it asks no member that the ring lists as down */
#define REACH           6 /* no bug: shows that it does follow a successor */
#ifndef BUG
#define BUG 0
#endif

#define BIT(n)      (1 << (n))
#define HAS(set, n) (((set) & BIT(n)) != 0)

typedef Ring {
    byte generation, epoch; /* generation 0: there is no ring */
    byte ran, serve;        /* members that have a process, and those of them that are up */
    byte life               /* of the process of node 0; the other nodes never restart */
};
Ring real, copy, stray, own, got;
byte up = BIT(0);

inline set(to, from)
{
    to.generation = from.generation; to.epoch = from.epoch;
    to.ran = from.ran; to.serve = from.serve; to.life = from.life
}

#define IS_STRAY(ring) (ring.life == 2)
#define ANSWERS(n)     (HAS(up, n) && HAS(real.ran, n))
#define DISJOINT       (own.life != got.life && (own.ran & got.ran & ~BIT(0)) == 0)
#define IS_OTHER       (own.generation != 0 && DISJOINT && \
                        (got.generation != own.generation || got.epoch < own.epoch))
#define SURVEYS        (own.generation == 0 || (DISJOINT && \
                        BUG != (IS_OTHER -> LEAVES_UNASKED : RESTART_UNASKED)))
#define IS_ASKED(n)    (!HAS(got.ran, n) || (got.serve == BIT(0) && BUG != DOWN_UNASKED))
/* What nodes 1 and 2 answer is the real ring. */
#define OBJECTS(n)     (ANSWERS(n) && IS_ASKED(n) && ( \
    (own.generation == 0 && got.generation != real.generation && !HAS(got.ran, n)) || \
    (got.generation == real.generation && real.epoch > got.epoch && BUG != SAME_GENERATION) || \
    (IS_OTHER && own.generation == real.generation && real.epoch > own.epoch && \
     BUG != OWN_UNASKED)))
/* The own cluster seems gone if no other process of the client's ring answers. */
#define SEEMS_GONE     ((own.ran & up & ~BIT(0)) == 0)

inline consider()
{
    if
    :: IS_OTHER && !SEEMS_GONE
    :: !IS_OTHER && own.generation != 0 && got.epoch < own.epoch
    :: else ->
        if
        :: SURVEYS && IS_STRAY(got) && (OBJECTS(1) || OBJECTS(2))
        :: else ->
            /* An old copy of a pair shares a process with the client's ring. Only nodes see that. */
            assert(!IS_STRAY(got) || IS_STRAY(own) || !(ANSWERS(1) || ANSWERS(2)) ||
                   (own.generation != 0 && !DISJOINT));
            assert(BUG != REACH || !IS_OTHER);
            set(own, got)
        fi
    fi
}

init
{
    byte n;
    real.generation = 1; real.epoch = 1; real.ran = 1; real.serve = 1; real.life = 1;
end:
    do
    :: atomic { stray.generation == 0 && real.ran != 7 ->
        n = (real.ran == 1 -> 1 : 2);
        up = up | BIT(n); real.ran = real.ran | BIT(n); real.serve = real.ran;
        real.epoch = real.epoch + 10
    }
    :: atomic { stray.generation == 0 && real.ran != 7 -> set(copy, real) } /* it has one voter */
    :: atomic { stray.generation == 0 ->
        if
        :: stray.generation = 2; stray.ran = 1; if :: stray.epoch = 1 :: stray.epoch = 50 fi
        :: copy.generation != 0 && copy.epoch < real.epoch -> set(stray, copy); stray.epoch++
        fi;
        stray.serve = 1; stray.life = 2
    }
    :: atomic { HAS(real.ran, 1) -> up = up ^ BIT(1) }
    :: atomic { HAS(real.ran, 2) -> up = up ^ BIT(2) }
    :: atomic {
        if
        :: stray.generation != 0 -> set(got, stray)
        :: stray.generation == 0 || ANSWERS(1) || ANSWERS(2) -> set(got, real)
        fi;
        consider()
    }
    od
}
