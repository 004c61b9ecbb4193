/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How a cluster forms (rules 15a and 15b in docs/internals/rules.md).
 *
 * Node 0 forms a cluster alone, and the others are added. Nodes crash, lose their disks, and are
 * cut off in either direction. With -DCOMMANDS the files are those that `torc server` writes.
 * Otherwise they are written by hand, and that of node 0 lets it form a cluster at any time.
 *
 * Time appears as one assumption: the search lasts long enough for a packet of each member that
 * runs and is not cut off.
 */
#define NN     3
#define FAULTS 4

/* Wrong variants, chosen by -DBUG=NAME. */
#define NO_SEARCH       1 /* a single first voter forms a cluster at once */
#define ONLY_LISTED     2 /* it ignores nodes that its file does not list */
#define NEEDS_PROOF     3 /* only an answer to its own request holds it back */
#define FORGETS         4 /* it forgets a member that falls silent */
#define FIRST_MAY_FORM  5 /* the first server's file lacks form: never */
#define JOINER_MAY_FORM 6 /* the file of a server that has joined lacks it */
#define FIRST_SEED      7 /* a new client takes the first ring that it gets */
#define REACH           8 /* no bug: shows that an emptied node 0 does rejoin */
#ifndef BUG
#define BUG 0
#endif

#define BIT(n)      (1 << (n))
#define HAS(set, n) (((set) & BIT(n)) != 0)

byte history[NN];         /* on the node's disk, numbered by age; 0: the disk is empty */
byte members[FAULTS + 2]; /* by history */
byte histories, faults;
byte up = BIT(0), deaf, mute;
byte may_form = BIT(0); /* by its file, the node is the only first voter, and has form: auto */
byte heard[NN];         /* nodes with state that this process knows of */
byte reached[NN];       /* nodes with state of which a packet has arrived at this process */

#define PASSES(a, b) (HAS(up, a) && HAS(up, b) && !HAS(mute, a) && !HAS(deaf, b))
#define ASKS(a, b)   (history[a] != 0 && HAS(members[history[a]], b) && PASSES(a, b))
#define IS_DUE(a)    (ASKS(a, me) && !HAS(reached[me], a))
#define IS_KNOWN(a)  (history[a] != 0 && (ASKS(a, me) || HAS(reached[me], a)))
#define A            ((me + 1) % NN)
#define B            ((me + 2) % NN)

inline meet(other)
{
    if
    :: ASKS(other, me) ->
        reached[me] = reached[me] | BIT(other);
        if
        :: (BUG == ONLY_LISTED && me == 0) || (BUG == NEEDS_PROOF && !PASSES(me, other))
        :: else -> heard[me] = heard[me] | BIT(other)
        fi
    :: ASKS(other, me) && PASSES(me, other) && HAS(heard[me], other) -> /* a leader takes it in */
        assert(BUG != REACH || me != 0);
        history[me] = history[other]
    :: history[other] == 0 && PASSES(other, me) && PASSES(me, other) -> /* it is empty, too */
        heard[me] = heard[me] & ~BIT(other);
        reached[me] = reached[me] & ~BIT(other)
    :: BUG == FORGETS && !PASSES(other, me) -> heard[me] = heard[me] & ~BIT(other)
    fi
}

/* A new client has all nodes as seeds, and this node has answered first. */
#define CONTESTS(a) (HAS(up, a) && history[a] != 0 && history[a] != history[me] && \
                     !HAS(members[history[me]], a))
#define IS_OLDER(a) (HAS(up, a) && history[a] != 0 && history[a] < history[me])

active [NN] proctype node()
{
    byte me = _pid;
end:
    do
    :: atomic { HAS(up, me) && history[me] == 0 -> if :: meet(A) :: meet(B) :: skip fi }
    :: atomic { HAS(up & may_form, me) && history[me] == 0 && heard[me] == 0 &&
                (BUG == NO_SEARCH || !(IS_DUE(A) || IS_DUE(B))) ->
        assert(!IS_KNOWN(A) && !IS_KNOWN(B));
#ifdef COMMANDS
        assert(history[A] == 0 && history[B] == 0);
#endif
        histories++;
        history[me] = histories;
        members[histories] = BIT(me)
    }
    :: atomic { history[0] == 1 && HAS(up, 0) && !HAS(members[1], me) -> /* the node is added */
#ifdef COMMANDS
        may_form = (BUG == FIRST_MAY_FORM -> may_form : may_form & ~BIT(0));
#endif
        members[1] = members[1] | BIT(me)
    }
#ifdef COMMANDS
    /* A server is replaced, and joins. Its file may list it first of two, and so as the only voter. */
    :: atomic { !HAS(up, me) && history[me] == 0 && ((history[A] | history[B]) != 0) ->
        may_form = (BUG == JOINER_MAY_FORM -> may_form | BIT(me) : may_form & ~BIT(me))
    }
#endif
    :: atomic { !HAS(up, me) -> up = up | BIT(me) }
    :: atomic { faults < FAULTS ->
        faults++;
        if
        :: deaf = deaf ^ BIT(me)
        :: mute = mute ^ BIT(me)
        :: up = up & ~BIT(me);
            heard[me] = 0;
            reached[me] = 0;
            if :: history[me] = 0 :: skip fi
        fi
    }
    :: atomic { HAS(up, me) && history[me] != 0 &&
                (BUG == FIRST_SEED || !(CONTESTS(A) || CONTESTS(B))) ->
        assert(!IS_OLDER(A) && !IS_OLDER(B))
    }
    od
}
