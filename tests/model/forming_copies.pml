/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The second half of the model of forming: old copies of a directory (rule 15d in
 * docs/internals/rules.md). forming.pml has the search of a node whose disk is empty.
 *
 * Node 0 begins with the package's cluster, which either grows or is hidden by a volume. The
 * cluster grows to a pair with one voter and to three voters, shrinks, is recovered by force, or is
 * rebuilt on an empty node 0. One directory is copied at any moment, and comes back at any later
 * one. Nodes also crash, lose their disks, and are cut off.
 *
 * Raft is one step here: a change reaches a majority at once, and the others later. Time appears as
 * one assumption: a node listens for long enough to challenge each member that reaches it.
 */
#define NN 3
#ifndef CHANGES
#define CHANGES 4 /* of the members */
#endif
#ifndef FAULTS
#define FAULTS 2 /* beside the one return of a copy */
#endif

/* Wrong variants, chosen by -DBUG=NAME. */
#define SERVES_ALONE   1 /* as up to 0.6.0: only a forced recovery stops a lone voter */
#define NO_LISTENING   2 /* it serves before it has listened */
#define ONLY_AT_START  3 /* it challenges nobody once it serves */
#define ONLY_STRANGERS 4 /* a later epoch proves nothing, so a pair's old voter goes on */
#define ONLY_EPOCHS    5 /* only a later epoch counts, which a restarted member does not tell */
#define ANY_NON_MEMBER 6 /* a former member counts as a node that was never known */
#define FORGETS_LOG    7 /* it trusts its list of former members after a snapshot */
#define WINNER_YIELDS  8 /* members that a forced recovery left out count as another cluster */
#define NO_RECORD      9 /* the file does not vouch for the directory of a rebuilt site */
#define REBUILT_YIELDS 10 /* another cluster stops a node that serves already */
#define NO_CHALLENGE   11 /* a recorded packet counts as an answer */
#define REACH          12 /* no bug: shows that a cluster does shrink to one, and meets the others */
#ifndef BUG
#define BUG 0
#endif

#define BIT(n)      (1 << (n))
#define HAS(set, n) (((set) & BIT(n)) != 0)
#define ALL         7
#define COPY        NN /* index of the saved directory */

#define PACKAGE 1 /* lineages */
#define VOLUME  2
#define REBUILT 3

typedef Directory {
    unsigned lineage : 2; /* 0: it is empty */
    unsigned epoch : 3;
    unsigned members : 3;
    unsigned voters : 3;
    unsigned known : 3; /* the members since the last snapshot */
    bit forced;         /* its generation is that of a forced election */
    bit compacted;      /* the log begins with a snapshot */
    bit on_loopback     /* the address that the state has for the node */
}
Directory dir[NN + 1];

byte up = BIT(0), cut, listening, stopped;
byte applied; /* the process has had a leader, so its answers tell its epoch */
byte moved;   /* the process has found the directory at another address */
byte met[NN]; /* nodes that the process has challenged while it listened */
byte changes, faults, copy_of;
bit vouched;  /* the file of node 0 records the rebuilt cluster */
bit recorded; /* somebody has recorded a member's packet to node 0 */

/* What no node can see. */
byte old;        /* the directory has come back, and lacks something */
byte old_epoch;  /* that it had then */
bit has_returned;
bit has_forked;  /* the copy has taken part in a change */

#define A             ((me + 1) % NN)
#define B             ((me + 2) % NN)
#define RUNS(n)       (HAS(up & ~stopped, n) && dir[n].lineage != 0)
#define IS_LONE(n)    (dir[n].voters == BIT(n))
#define LINKED(a, b)  (HAS(up & ~cut, a) && HAS(up & ~cut, b))
#define SAME(a, b)    (dir[a].lineage == dir[b].lineage && dir[a].forced == dir[b].forced)
#define ADDRESSES(a)  (RUNS(a) && LINKED(a, me) && HAS(dir[a].members, me))
#define FOLLOWS(a)    (RUNS(a) && LINKED(a, me) && SAME(a, me) && !IS_LONE(a) && \
                       HAS(dir[me].members, a) && dir[a].epoch <= dir[me].epoch)
#define ACKS(a)       (FOLLOWS(a) && HAS(dir[me].voters, a))
#define LEADS         (RUNS(me) && !HAS(listening, me) && HAS(dir[me].voters, me) && \
                       (IS_LONE(me) || ACKS(A) || ACKS(B)))
#define TOLD_EPOCH(a) (HAS(applied, a) -> dir[a].epoch : 0)

/*
 * The promise: this member of the real cluster must stop the copy.
 *   - Any member stops the first directory of its own cluster, whatever that has done meanwhile.
 *   - Any member stops the package's hidden cluster in the process that has found it.
 *   - A member that has gone on, and has not restarted, stops a later copy that has changed nothing.
 */
#define IS_FIRST      (dir[me].known == BIT(me) && !dir[me].compacted)
#define EXPOSES(a)    (HAS(old, me) && IS_LONE(me) && ADDRESSES(a) && !HAS(old, a) && \
                       (SAME(a, me) && IS_FIRST || \
                        dir[a].lineage != dir[me].lineage && HAS(moved, me) && IS_FIRST || \
                        SAME(a, me) && !has_forked && TOLD_EPOCH(a) > old_epoch && \
                            (HAS(dir[me].members, a) || !HAS(dir[me].known, a))))

inline assign(to, from)
{
    dir[to].lineage = dir[from].lineage;
    dir[to].epoch = dir[from].epoch;
    dir[to].members = dir[from].members;
    dir[to].voters = dir[from].voters;
    dir[to].known = dir[from].known;
    dir[to].forced = dir[from].forced;
    dir[to].compacted = dir[from].compacted;
    dir[to].on_loopback = dir[from].on_loopback
}

inline begin_directory(n, its_lineage)
{
    dir[n].lineage = its_lineage;
    dir[n].epoch = 0;
    dir[n].members = (its_lineage != 0 -> BIT(n) : 0);
    dir[n].voters = dir[n].members;
    dir[n].known = dir[n].members;
    dir[n].forced = 0;
    dir[n].compacted = 0;
    dir[n].on_loopback = 0;
    old = old & ~BIT(n)
}

inline crash()
{
    up = up & ~BIT(me);
    listening = listening & up;
    stopped = stopped & up;
    applied = applied & up;
    moved = moved & up;
    met[me] = 0
}

inline replicate(to)
{
    assign(to, me);
    applied = applied | BIT(to) | BIT(me);
    old = (HAS(old, me) -> old | BIT(to) : old & ~BIT(to))
}

/* The leader commits a new set of members. Three members all vote, and a second gets no vote. */
inline change(new_members)
{
    if
    :: IS_LONE(me) -> with = me
    :: ACKS(A) -> with = A
    :: ACKS(B) -> with = B
    fi;
    changes++;
    has_forked = has_forked || HAS(old, me) || HAS(old, with);
    dir[me].epoch++;
    dir[me].members = new_members;
    dir[me].known = dir[me].known | dir[me].members;
    dir[me].voters = (dir[me].members == ALL -> ALL : dir[me].voters & dir[me].members);
    replicate(with);
    with = 0
}

/* A node that is no old copy stops only in the cases that the manual lists. */
inline stop(is_really_there)
{
    assert(HAS(old, me) || has_forked ||
           (dir[me].lineage == REBUILT && !vouched && HAS(listening | moved, me) &&
            is_really_there));
    stopped = stopped | BIT(me)
}

#define KNEW(a)        (BUG == ANY_NON_MEMBER -> HAS(dir[me].members, a) : HAS(dir[me].known, a))
#define IS_WHOLE       (!dir[me].compacted || BUG == FORGETS_LOG)
#define NEVER_KNEW(a)  (!KNEW(a) && IS_WHOLE && BUG != ONLY_EPOCHS)
#define IS_AHEAD(a)    (TOLD_EPOCH(a) > dir[me].epoch && BUG != ONLY_STRANGERS && \
                        (HAS(dir[me].members, a) || !KNEW(a)))
#define IS_OTHER(a)    (dir[a].lineage != dir[me].lineage || (BUG == WINNER_YIELDS && !SAME(a, me)))
#define IS_UNVOUCHED   (!vouched || me != 0 || dir[me].lineage != REBUILT || BUG == NO_RECORD)
#define IS_STARTING    (HAS(listening, me) || BUG == REBUILT_YIELDS)
#define IS_HIDDEN(a)   (IS_OTHER(a) && !KNEW(a) && IS_UNVOUCHED && \
                        (HAS(moved, me) || (IS_STARTING && HAS(applied, a))))

/* The lone voter has challenged the other node, which answers. */
inline judge(other)
{
    assert(BUG != REACH || !SAME(other, me) || dir[me].members != BIT(me) || HAS(old, me));
    if
    :: dir[other].lineage == dir[me].lineage && dir[other].forced > dir[me].forced ->
        stopped = stopped | BIT(me) /* R8 */
    :: else ->
        if
        :: BUG != SERVES_ALONE && (BUG != ONLY_AT_START || HAS(listening, me)) &&
           (SAME(other, me) && (NEVER_KNEW(other) || IS_AHEAD(other)) || IS_HIDDEN(other)) ->
            stop(true)
        :: else -> assert(!EXPOSES(other))
        fi
    fi;
    met[me] = (HAS(listening & ~stopped, me) -> met[me] | BIT(other) : 0)
}

inline lead(other)
{
    if
    :: changes < CHANGES && !HAS(dir[me].members, other) && !HAS(old, me) &&
       dir[me].lineage != REBUILT && (other == A || HAS(dir[me].members, A)) ->
        change(dir[me].members | BIT(other));
        recorded = recorded || BUG == NO_CHALLENGE
    :: changes < CHANGES && HAS(dir[me].members, other) -> change(dir[me].members & ~BIT(other))
    :: FOLLOWS(other) -> replicate(other)
    :: dir[other].lineage == 0 && HAS(dir[me].members, other) && !HAS(cut, me) &&
       !HAS(cut, other) -> /* an empty node starts, and is taken in */
        up = up | BIT(other);
        replicate(other)
    :: skip
    fi
}

active [NN] proctype node()
{
    byte me = _pid, with;
    atomic {
        if
        :: me == 0 ->
            begin_directory(0, PACKAGE);
            if
            :: skip
            :: assign(COPY, 0); dir[COPY].on_loopback = 1; begin_directory(0, VOLUME)
            fi
        :: else
        fi
    }
end:
    do
    :: atomic { LEADS -> if :: lead(A) :: lead(B) fi }
    :: atomic { RUNS(me) && IS_LONE(me) && ADDRESSES(A) -> judge(A) }
    :: atomic { RUNS(me) && IS_LONE(me) && ADDRESSES(B) -> judge(B) }
    :: atomic { recorded && me == 0 && RUNS(me) && dir[me].lineage == REBUILT && IS_UNVOUCHED &&
                HAS(listening, me) -> stop(false) }
    /* The listening ends. The node's new incarnation comes up, which raises the epoch. */
    :: atomic { RUNS(me) && HAS(listening, me) &&
                (BUG == NO_LISTENING || ((!ADDRESSES(A) || HAS(met[me], A)) &&
                                         (!ADDRESSES(B) || HAS(met[me], B)))) ->
        assert(!EXPOSES(A) || HAS(met[me], A));
        assert(!EXPOSES(B) || HAS(met[me], B));
        listening = listening & ~BIT(me);
        met[me] = 0;
        dir[me].on_loopback = 0;
        dir[me].epoch = dir[me].epoch + HAS(old, me);
        has_forked = has_forked || HAS(old, me)
    }
    :: atomic { !HAS(up, me) && dir[me].lineage != 0 ->
        up = up | BIT(me);
        listening = (IS_LONE(me) -> listening | BIT(me) : listening);
        applied = (IS_LONE(me) -> applied | BIT(me) : applied);
        moved = (dir[me].on_loopback -> moved | BIT(me) : moved)
    }
    :: atomic { HAS(cut, me) -> cut = cut & ~BIT(me) }
    :: atomic { dir[COPY].lineage == 0 && !has_returned && dir[me].lineage != 0 ->
        assign(COPY, me);
        copy_of = me
    }
    :: atomic { dir[COPY].lineage != 0 && copy_of == me &&
                (!SAME(COPY, me) || dir[COPY].epoch < dir[me].epoch) ->
        crash();
        assign(me, COPY);
        begin_directory(COPY, 0);
        copy_of = 0;
        old = BIT(me);
        old_epoch = dir[me].epoch;
        has_returned = 1
    }
    :: atomic { faults < FAULTS && dir[me].lineage != 0 ->
        faults++;
        if
        :: cut = cut | BIT(me)
        :: crash()
        :: !IS_LONE(me) -> crash(); begin_directory(me, 0)
        :: dir[me].compacted = 1; dir[me].known = dir[me].members
        /* An operator declares both others lost, whether they are or not. */
        :: RUNS(me) && !IS_LONE(me) && !HAS(old, me) && !(dir[A].forced || dir[B].forced) ->
            dir[me].forced = 1;
            dir[me].compacted = 1;
            dir[me].voters = BIT(me);
            dir[me].known = dir[me].members
        /* The site is rebuilt, by `torc server found` or by hand. */
        :: me == 0 && !has_returned ->
            crash();
            begin_directory(0, REBUILT);
            begin_directory(COPY, 0);
            copy_of = 0;
            has_returned = 1;
            up = up | BIT(0);
            if :: vouched = 1 :: skip fi;
            /* It may begin as the package's cluster, and then be moved from loopback. */
            if :: moved = moved | BIT(0) :: skip fi
        fi
    }
    od
}
