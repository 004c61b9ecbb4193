/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The files of one stream with one replica (rules J5 to J8 in docs/internals/storage.md).
 *
 * The node begins segments, writes entries, snapshots and lists, lets the replica leave, and removes
 * segments. The power fails at any step, and each change of the directory that was not synced may
 * or may not survive. While the node is down, somebody deletes any of its segments.
 *
 * A start must never take a short or lost replica for a whole or unwritten one. It must report no
 * damage unless a file was deleted, and must not restore a replica that has left.
 */
#define SEGMENTS 3
#define WRITES   1
#define CRASHES  3

/* Wrong variants, chosen by -DBUG=NAME. */
#define NO_MARK        1 /* a start trusts the files that it finds */
#define MARKS_EARLY    2 /* the mark names a segment whose file is not synced */
#define WRITES_EARLY   3 /* a segment gets batches before its mark is synced */
#define UNLINKS_EARLY  4 /* a file is removed before the mark that omits it is synced */
#define LIST_UNSYNCED  5 /* a list that is not synced lets segments go */
#define FORGETS_LOSS   6 /* lists do not record a loss */
#define FORGETS_DAMAGE 7 /* the snapshot of a damaged replica has no DOUBT */
#define LIST_IGNORED   8 /* a start restores any snapshot that it finds */
#ifndef BUG
#define BUG 0
#endif

#define EXISTS 1 /* bits of a snapshot or a list */
#define DOUBT  2
#define NAMES  2
#define LOST   4

#define BIT(s)      (1 << (s))
#define HAS(set, s) (((set) & BIT(s)) != 0)

/* The directory as the process sees it, and as it is synced. Sets have a bit for each segment. */
byte files = BIT(1), oldest = 1, newest = 1;
byte synced_files = BIT(1), synced_oldest = 1, synced_newest = 1;
/* The last synced record of each kind in a segment. */
byte snapshot[SEGMENTS + 1], list[SEGMENTS + 1], value[SEGMENTS + 1];

/* The node's memory. */
byte roster = BIT(1), open = 1, base = 1, state;
byte allowed;                    /* the segment with the newest synced list, unless that is outdated */
byte starting, removing, victim; /* the steps of the driver's two threads */
byte pending;                    /* a list that is not synced */
bool is_damaged, has_lost;

/* What really happened. */
byte acknowledged, crashes;
bool has_left, left_is_synced, was_deleted;

byte s, last_list;

#define NEEDED (base != 0 && base < allowed -> base : allowed)

inline sync_directory()
{
    synced_files = files; synced_oldest = oldest; synced_newest = newest
}

inline find_ends()
{
    oldest = 0; newest = 0;
    for (s : 1 .. SEGMENTS) {
        oldest = (oldest == 0 && HAS(roster, s) -> s : oldest);
        newest = (HAS(roster, s) -> s : newest)
    }
    s = 0
}

inline lose_power()
{
    if
    :: oldest = synced_oldest; newest = synced_newest
    :: skip
    fi;
    for (s : 1 .. SEGMENTS) {
        if
        :: HAS(files ^ synced_files, s) -> files = files ^ BIT(s)
        :: skip
        fi;
        if
        :: HAS(files, s) -> files = files ^ BIT(s); was_deleted = true
        :: skip
        fi
    }
    sync_directory();
    open = 0; starting = 0; removing = 0; victim = 0; pending = 0; allowed = 0
}

inline recover()
{
    roster = (BUG == NO_MARK -> files : files | BIT(oldest) | BIT(newest));
    base = 0; state = 0; last_list = 0; is_damaged = false; has_lost = false;
    for (s : 1 .. SEGMENTS) {
        if
        :: HAS(files, s) ->
            base = (snapshot[s] != 0 -> s : base);
            is_damaged = (snapshot[s] != 0 -> (snapshot[s] & DOUBT) != 0 : is_damaged);
            state = (snapshot[s] != 0 || (!is_damaged && value[s] > state) -> value[s] : state);
            last_list = (list[s] != 0 -> list[s] : last_list)
        :: !HAS(files, s) && roster >= BIT(s) && roster % BIT(s + 1) != 0 ->
            is_damaged = true; has_lost = true
        :: else
        fi
    }
    base = (last_list != 0 && (last_list & NAMES) == 0 && BUG != LIST_IGNORED -> 0 : base);
    has_lost = has_lost || (last_list & LOST) != 0 || ((last_list & NAMES) != 0 && base == 0);

    assert(base == 0 || is_damaged || state == acknowledged);
    assert(base != 0 || has_lost || has_left);
    assert(was_deleted || (!has_lost && !is_damaged));
    assert(!left_is_synced || base == 0 || is_damaged);
    s = 0; last_list = 0
}

init {
    byte next = 2;
    snapshot[1] = EXISTS;
end:
    do
    /* J8: a new segment. */
    :: atomic { starting == 0 && next <= SEGMENTS && pending == 0 ->
        open = 0; files = files | BIT(next); starting = (BUG == MARKS_EARLY -> 2 : 1) }
    :: atomic { starting == 1 -> sync_directory(); starting = 2 }
    :: atomic { starting == 2 ->
        roster = roster | BIT(next); find_ends(); starting = (BUG == WRITES_EARLY -> 4 : 3) }
    :: atomic { starting == 3 -> sync_directory(); starting = 4 }
    :: atomic { starting == 4 -> open = next; next++; starting = 0 }

    /* An entry; J7: a snapshot; J5: a departure, and a list. */
    :: atomic { open != 0 && base != 0 && !is_damaged && acknowledged < WRITES ->
        state++; value[open] = state; acknowledged = state }
    :: atomic { open != 0 && base != 0 ->
        snapshot[open] = (is_damaged && BUG != FORGETS_DAMAGE -> EXISTS | DOUBT : EXISTS);
        value[open] = state; base = open }
    :: atomic { base != 0 -> base = 0; has_left = true; allowed = 0 }
    :: atomic { open != 0 && pending == 0 ->
        pending = EXISTS | (base != 0 -> NAMES : 0) | (has_lost && BUG != FORGETS_LOSS -> LOST : 0);
        allowed = (BUG == LIST_UNSYNCED -> open : allowed) }
    :: atomic { pending != 0 ->
        list[open] = pending; allowed = (base == 0 && (pending & NAMES) != 0 -> 0 : open);
        left_is_synced = left_is_synced || (has_left && (pending & NAMES) == 0);
        pending = 0 }

    /* J6 and J8: the oldest segment goes. */
    :: atomic { removing == 0 && roster % BIT(NEEDED) != 0 ->
        find_ends(); victim = oldest; roster = roster ^ BIT(victim); find_ends();
        removing = (BUG == UNLINKS_EARLY -> 2 : 1) }
    :: atomic { removing == 1 -> sync_directory(); removing = 2 }
    :: atomic { removing == 2 -> files = files & ~BIT(victim); victim = 0; removing = 3 }
    :: atomic { removing == 3 -> sync_directory(); removing = 0 }

    :: atomic { crashes < CRASHES ->
        crashes++; lose_power(); recover();
        next = (next <= SEGMENTS && HAS(roster, next) -> next + 1 : next) }
    od
}
