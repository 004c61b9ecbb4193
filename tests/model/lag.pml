/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A member that lags leaves the full members of its chain without a wait for its lease (rules F1
 * to F5 of docs/internals/lag.md, on top of N1 and N2). There is one chain, and one write.
 *
 * The leader may take anybody for lagging at any time, so every suspicion may be false. Nodes adopt
 * rings late, skip some, or stop for good. Raft is one list of rings. Every lease and read lease
 * that the rules allow is granted, and lasts until somebody waits for its end.
 *
 * NN nodes, of which the first CHAIN0 are the chain; ME changes of the ring; MIN is min_members.
 * With SWITCH, max_lag is off at first, and an operator turns it on and off. With LEAVER, the
 * leader may name a leaver, which begins no chain epoch, and which that member learns late.
 */
#ifndef NN
#define NN 3
#endif
#ifndef CHAIN0
#define CHAIN0 NN
#endif
#ifndef ME
#define ME 3
#endif
#ifndef MIN
#define MIN 1
#endif

#define NO_READ_LEASE  1  /* F1: the leader's lease is enough to read */
#define ANY_EPOCH      2  /* F1: a read lease of an earlier chain epoch counts */
#define OUTLASTS_LEASE 3  /* F2 */
#define NO_HOLD        4  /* F3: a grantor adopts the ring at once */
#define NO_GATE        5  /* F3: only a promoted joiner waits for SYNC */
#define SHORT_GATE     6  /* F3: a member that waits for SYNC sends its own */
#define GATE_ENDS      7  /* F3: the gate ends when max_lag is turned off */
#define NO_SPACING     8  /* F4 */
#define OTHERS_REPORT  9  /* F4: the reports of the other members end the wait */
#define GOES_ON_ALONE  10 /* F5: one full member commits while another lags */
#define TRUSTS_LEAVER  11 /* F3: nobody waits for a leaver, even if it does not know */
#ifndef BUG
#define BUG 0
#endif

#define NOBODY 7
#define NEVER  15
#define BIT(n)     (1 << (n))
#define IN(set, n) (((set) >> (n)) & 1)

typedef Ring {
    byte member[NN + 1]; /* the full members, then the joiner or NOBODY */
    byte length, fulls;  /* how many full members, and their set */
    byte leaver;         /* a set of at most one full member */
    bit lags;            /* the joiner is a lagging member */
    bit on, was_on;      /* max_lag */
    bit read_only
};
Ring ring[ME + 1];
byte newest;
byte holders;         /* N2 */
byte at[NN];          /* each node's ring */
byte lease[NN];       /* the oldest ring with which it may still have a lease */
byte grant[NN * NN];  /* the set of rings of which a holder has a grantor's read lease */
byte has, gated, counts; /* sets of nodes: has the write; awaits SYNC; waits for its joiner */
byte gave_up;         /* the set of nodes that know that they are the leaver of their ring */
byte removed;         /* members that went for another reason than lag */
bit reported, acked;
hidden byte i, j, k, since;

#define GRANT(holder, grantor) grant[(holder) * NN + (grantor)]
#define TOP       ring[newest]
#define OWN(n)    ring[at[n]]
#define JOINER(r) r.member[r.length]
#define NEXT(n)   (OWN(n).member[0] == n -> OWN(n).member[1] : \
                  (OWN(n).member[1] == n -> OWN(n).member[2] : \
                  (OWN(n).member[2] == n -> OWN(n).member[3] : OWN(n).member[NN])))
#define IS_FULL(n)  IN(OWN(n).fulls, n)
#define IS_TAIL(n)  (IS_FULL(n) && OWN(n).member[OWN(n).length - 1] == n)
#define IS_NEAR(n)  (IS_FULL(n) && NEXT(n) != NOBODY && at[NEXT(n)] == at[n])
#define IS_LEVEL(n) (IS_NEAR(n) && IN(has, NEXT(n)) == IN(has, n))

/* Once the write is acknowledged, every holder has it, and nobody who lacks it can answer a read:
 * not by itself, not under a read lease, and not after another member has confirmed the epoch. */
inline check() {
    assert(!acked || (holders & ~has) == 0);
    for (i : 0 .. NN - 1) {
        if
        :: acked && !IN(has | gave_up, i) && IS_FULL(i) && at[i] >= lease[i] ->
            assert(OWN(i).on && OWN(i).length >= 3 && BUG != NO_READ_LEASE);
            for (j : 0 .. NN - 1) {
                k = (BUG == ANY_EPOCH -> BIT(at[i] + 1) - 1 : BIT(at[i]));
                assert(j == i || !IN(OWN(i).fulls, j) ||
                       ((GRANT(i, j) & k) == 0 && (at[j] != at[i] || at[j] < lease[j])))
            }
        :: else
        fi
    }
    skip
}

/* Read leases that can never count are left out, which saves states. */
inline grant_all(n) {
    for (i : 0 .. NN - 1) {
        if
        :: i != n && OWN(n).on && at[n] >= lease[n] && (BUG == ANY_EPOCH ||
           (IS_FULL(n) && IN(OWN(n).fulls, i) && OWN(n).length >= 3 && at[i] <= at[n])) ->
            GRANT(i, n) = GRANT(i, n) | BIT(at[n])
        :: else
        fi
    }
    skip
}

inline adopt(n, e) {
    for (i : 0 .. NN - 1) {
        k = at[i] >= e || (IN(OWN(n).leaver, i) &&
            (at[i] > at[n] || (at[i] == at[n] && IN(gave_up, i)) || BUG == TRUSTS_LEAVER));
        if /* F3: it waits for the end of its read leases to a member that the ring takes out */
        :: IS_FULL(n) && IN(OWN(n).fulls & ~ring[e].fulls, i) && !k && BUG != NO_HOLD ->
            GRANT(i, n) = 0
        :: else
        fi;
        GRANT(n, i) = (BUG == ANY_EPOCH -> GRANT(n, i) : GRANT(n, i) & ~(BIT(e) - 1))
    }
    k = (BUG == GATE_ENDS -> ring[e].on || OWN(n).on : ring[e].was_on && BUG != NO_GATE);
    k = IN(ring[e].fulls, n) && ring[e].member[0] != n && (k || !IS_FULL(n) || IN(gated, n));
    gated = gated & ~BIT(n) | k << n;
    counts = counts & ~BIT(n);
    gave_up = gave_up & ~BIT(n);
    at[n] = e;
    grant_all(n);
    check()
}

/* The leader waits until the node has no lease for a ring before e. By F2, the read leases that it
 * granted in those rings have ended, too. */
inline await_lease(n, e) {
    lease[n] = (e > lease[n] -> e : lease[n]);
    for (i : 0 .. NN - 1) {
        GRANT(i, n) = (BUG == OUTLASTS_LEASE -> GRANT(i, n) : GRANT(i, n) & ~(BIT(e) - 1))
    }
    skip
}

/* Begins the next ring as a copy of the newest one, without the node `out`. */
inline begin_ring(out) {
    j = 0;
    for (i : 0 .. NN) {
        ring[newest + 1].member[i] = NOBODY;
        if
        :: TOP.member[i] != out -> ring[newest + 1].member[j] = TOP.member[i]; j++
        :: else
        fi
    }
    ring[newest + 1].length = TOP.length - IN(TOP.fulls, out);
    ring[newest + 1].fulls = TOP.fulls & ~BIT(out);
    ring[newest + 1].lags = TOP.lags && JOINER(TOP) != out;
    ring[newest + 1].on = TOP.on;
    ring[newest + 1].was_on = TOP.was_on;
    newest++;
    reported = 0
}

/* N1 and N2 */
inline end_ring() {
    TOP.read_only = TOP.length < MIN || (TOP.lags && TOP.length < 2 && BUG != GOES_ON_ALONE);
    holders = (TOP.read_only -> holders | TOP.fulls : TOP.fulls);
    check()
}

/* F4: the member must know the chain's other full members, and the setting. Either it has reported
 * a ring that has them, or the leader waits until its leases for earlier rings have ended. */
inline make_lagging(n) {
    since = 0;
    for (i : 0 .. newest) {
        since = ((ring[i].fulls ^ TOP.fulls) & ~BIT(n) || !ring[i].on -> i + 1 : since)
    }
    k = 1;
    for (i : 0 .. NN - 1) {
        k = k && (at[i] >= since || (BUG == OTHERS_REPORT -> i == n : i != n))
    }
    if
    :: !k && BUG != NO_SPACING -> await_lease(n, since)
    :: else
    fi;
    begin_ring(n);
    JOINER(TOP) = n;
    TOP.lags = 1;
    end_ring()
}

#define CHANGES (newest < ME)

proctype node(byte n) {
end:
    do
    :: d_step { at[n] + 1 <= newest -> since = at[n] + 1; adopt(n, since) }
    :: d_step { at[n] + 2 <= newest -> since = at[n] + 2; adopt(n, since) }
    :: d_step { at[n] + 3 <= newest -> since = at[n] + 3; adopt(n, since) }
    :: d_step { at[n] + 4 <= newest -> since = newest; adopt(n, since) }
    :: d_step { IS_FULL(n) && OWN(n).member[0] == n && !OWN(n).read_only -> has = has | BIT(n) }
    :: d_step { /* SYNC */
        IS_NEAR(n) && (!IN(gated, n) || !OWN(n).was_on || BUG == SHORT_GATE) ->
        gated = gated & ~BIT(NEXT(n))
    }
    :: d_step { /* It forwards the write. A joiner also drops what its tail lacks. */
        IS_NEAR(n) && !IN(gated, NEXT(n)) && !IS_LEVEL(n) && (IN(has, n) || IS_TAIL(n)) ->
        has = has ^ BIT(NEXT(n));
        check()
    }
    :: d_step { /* It commits. No suspicion has cost the second copy (F5). */
        IS_TAIL(n) && IN(has & ~gated, n) && !acked && !OWN(n).read_only &&
        (!IN(counts, n) || IS_LEVEL(n)) ->
        acked = 1;
        assert((has & (has - 1)) != 0 || (CHAIN0 - removed <= 1 && MIN == 1));
        check()
    }
    :: d_step { /* It reports its joiner. */
        IS_TAIL(n) && !IN(gated, n) && IS_LEVEL(n) && at[n] == newest && CHANGES ->
        counts = counts | BIT(n);
        reported = 1
    }

    /* What the leader may do to this node. */
    :: d_step {
        CHANGES && TOP.on && IN(TOP.fulls, n) && JOINER(TOP) == NOBODY && TOP.length > 2 &&
        TOP.length > MIN -> make_lagging(n)
    }
    :: d_step { /* It is down. */
        CHANGES && IN(TOP.fulls, n) ->
        await_lease(n, NEVER); removed++; begin_ring(n); end_ring()
    }
    :: d_step { /* It has given the chain up. Nobody waits for the read leases that it granted. */
        CHANGES && IN(TOP.fulls, n) && TOP.length > 2 && at[n] == newest ->
        lease[n] = NEVER; removed++; begin_ring(n); end_ring()
    }
    :: d_step { CHANGES && JOINER(TOP) == n -> removed++; begin_ring(n); end_ring() }
    :: d_step { /* It is promoted, or a chain without members resumes from this holder. */
        CHANGES && JOINER(TOP) == n && (reported || (TOP.length == 0 && IN(holders, n))) ->
        begin_ring(NOBODY); TOP.length++; TOP.fulls = TOP.fulls | BIT(n); TOP.lags = 0; end_ring()
    }
    :: d_step { /* It joins. */
        CHANGES && !IN(TOP.fulls, n) && JOINER(TOP) == NOBODY ->
        begin_ring(NOBODY);
        JOINER(TOP) = n;
        lease[n] = (lease[n] == NEVER -> newest : lease[n]);
        end_ring()
    }
#ifdef LEAVER
    :: d_step { CHANGES && IN(TOP.fulls, n) && TOP.length > 2 && !TOP.leaver -> TOP.leaver = BIT(n) }
    :: d_step { IN(OWN(n).leaver, n) -> gave_up = gave_up | BIT(n) }
#endif
#ifdef SWITCH
    :: d_step {
        CHANGES && n == 0 -> begin_ring(NOBODY); TOP.on = !TOP.on; TOP.was_on = 1; end_ring()
    }
#endif
    od
}

init {
    byte n;
    atomic {
        for (n : 0 .. NN) {
            TOP.member[n] = (n < CHAIN0 -> n : NOBODY)
        }
        TOP.length = CHAIN0;
        TOP.fulls = BIT(CHAIN0) - 1;
        holders = TOP.fulls;
#ifndef SWITCH
        TOP.on = 1;
        TOP.was_on = 1;
#endif
        for (n : 0 .. NN - 1) {
            d_step { grant_all(n) }
            run node(n)
        }
    }
}
