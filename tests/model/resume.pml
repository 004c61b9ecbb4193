/* SPDX-License-Identifier: BSD-3-Clause
 *
 * From which log a chain resumes after a power failure. It has three nodes on disk, and
 * min_members 2. copies.pml has the whole life cycle of copies, with honest disks. This model adds
 * what decides between logs: members that were dropped shortly before the failure, stamps, a disk
 * that loses its synced end, a forced recovery, and a last member whose data path fails.
 *
 * Sets of nodes and logs are bit masks. Write i is bit i of a log, so the greater log has the later
 * last entry. Each step has a condition, may_NAME, and an effect. With -DTRAIL the nodes keep their
 * numbers, so that `pan -r` prints a story that can be followed.
 */

#ifndef WRITES
#define WRITES 2
#endif
#ifndef FAULTS
#define FAULTS 0 /* 0: any number */
#endif
#ifndef SHORT
#define SHORT 0 /* at one crash, one disk goes back to any earlier state */
#endif
#ifndef LATE
#define LATE 0 /* nodes are cut off, and go on with a writable ring that has been replaced */
#endif
#ifndef FORCE
#define FORCE 0 /* an operator forces one recovery */
#endif
#ifndef FULL
#define FULL 0 /* the joiner of a read-only chain may lack log memory (N8) */
#endif
#ifndef DEAF
#define DEAF 0 /* one node's data path fails for good, while it stays up (G10) */
#endif

/* ---- what must hold ---- */

#define KEPT 10   /* every full member has each acknowledged write */
#define STAYS 20  /* and each write that a read may have returned */
#define SERVES 30 /* when no step is left and any two nodes are up, the chain takes writes */

/* Each mutant must break the property from which its number is made. README.md explains them. */
#define HOLDER_WINS (KEPT + 1)
#define NEWEST_WINS (KEPT + 2)
#define STAMP_BEATS_LENGTH (KEPT + 3)
#define COMMITS_UNSTAMPED (KEPT + 4)
#define DROPPED_TRIMMED (KEPT + 5)
#define DROPPED_ALONE (KEPT + 6)
#define PROMOTED_EARLY (KEPT + 7)
#define COMMITS_BESIDE_HOLDER (KEPT + 8)
#define RESTARTED_RELIEVES (KEPT + 9)
#define OUTDATED_RELIEVES (STAYS + 1)
#define DROPPED_FORGOTTEN (SERVES + 1)
#define SOLE_HOLDER_WAITS (SERVES + 2)
#define DEAF_MEMBER_STAYS (SERVES + 3)
#ifndef BUG
#define BUG 0
#endif
#define check(property, holds) assert(BUG != 0 && BUG / 10 != property / 10 || excused || (holds))

/* ---- sets and logs ---- */

#define NONE 3
#define BIT(n) (1 << (n))
#define IN(n, set) (((set) >> (n)) & 1)
#define COUNT(set) (IN(0, set) + IN(1, set) + IN(2, set))
#define WITHIN(a, b) (((a) & ~(b)) == 0)
#define FIRST(log) ((log) & (0 - (log)))
#define COMMON(a, b) ((a) & (FIRST((a) ^ (b)) - 1))
#define IS_PREFIX(a, b) (COMMON(a, b) == (a))

/* ---- the cluster state ---- */

byte chain[3], length, joiner = NONE;
byte serving, holders, up;
byte restarted; /* holders whose log needs a second one (rule 10a) */
byte outdated;  /* holders that may lack what was committed for another joiner (N8) */
byte dropped;   /* nodes that were holders once */
bool read_only, trickles, forced;

/* ---- what each node has ---- */

byte entries[3], stable[3], committed[3];
/* A stamp names a resume. Only their order matters, so the model keeps ages: 0 is the latest. */
byte age[7];
#define AGE(n) age[n]
#define STABLE_AGE(n) age[3 + (n)]
#define FROZEN_AGE age[6]

/* ---- the replaced ring ---- */

byte late;         /* nodes that still act by it */
byte old_place[3]; /* their positions in it */
byte old_length;
byte old_synced;   /* what its other members had synced when they left it */
bool has_new_entry; /* a later ring has one */

/* ---- for the faults and the properties only ---- */

byte liar = NONE, frozen; /* the disk that will go back, and to which log */
byte deaf;                /* a set of at most one node */
byte acked, shown, writes, faults;
byte owed[3];             /* what was acknowledged while the node was a holder */
bool has_lied, was_forced, excused;

byte act, n;        /* the present step, and its node or set of nodes */
byte choice = NONE; /* the log from which the chain would resume now */
hidden byte i, k, x, y, nodes, changed;

#define HEAD chain[0]
#define TAIL chain[length - 1]
#define PRED(n) (joiner == n -> TAIL : (chain[1] == n -> chain[0] : chain[1]))
#define IS_STAMPED(n) (STABLE_AGE(n) == AGE(n) || BUG == COMMITS_UNSTAMPED)
#define IS_SETTLED(n) (IS_PREFIX(stable[n], entries[n]) && IS_STAMPED(n)) /* its cut is synced */
#define SYNCED(n) (IS_SETTLED(n) -> stable[n] : 0)
#define ALL_SYNCED(set) ((IN(0, set) -> SYNCED(0) : 7) & (IN(1, set) -> SYNCED(1) : 7) & \
    (IN(2, set) -> SYNCED(2) : 7))

/* ---- rings ---- */

inline add_member(m) {
  chain[length] = m; length++; serving = serving | BIT(m); holders = holders | BIT(m)
}

/* Call it before a writable chain changes. */
inline replace_ring() {
  if
  :: LATE && !read_only && late == 0 ->
     late = serving; old_length = length; old_synced = (act == Promote -> SYNCED(n) : 7);
     for (i : 0 .. length - 1) { old_place[chain[i]] = i }
  :: else
  fi;
  changed = 1
}

#define may_learn(n) (IN(n, late & up))
inline learn(m) { old_synced = old_synced & SYNCED(m); late = late & ~BIT(m); old_place[m] = 0 }

#define HOLDER_WAITS ((holders & up & ~serving & ~outdated & ~deaf) != 0)
#define IS_SOLE (forced && length > 0 && BUG != SOLE_HOLDER_WAITS && \
    (holders == serving || BUG == COMMITS_BESIDE_HOLDER))

/* This follows every step. */
inline settle() {
  serving = serving & up; k = 0;
  for (i : 0 .. 2) {
    x = chain[i]; chain[i] = 0;
    if :: i < length && IN(x, serving) -> chain[k] = x; k++ :: else fi
  }
  length = k;
  joiner = (changed || !IN(joiner, up) -> NONE : joiner);
  read_only = !IS_SOLE && (length < 2 || read_only && HOLDER_WAITS && act != GoOn);
  if
  :: !read_only && (BUG != COMMITS_BESIDE_HOLDER || length > 1) ->
     dropped = (BUG == DROPPED_FORGOTTEN -> 0 : dropped | holders); holders = serving; trickles = 0
  :: else
  fi;
  forced = forced && length < 2;
  outdated = (outdated | (trickles && joiner != NONE -> 7 & ~BIT(joiner) : 0)) & holders & ~serving;
  restarted = restarted & holders & ~serving; dropped = dropped & ~holders
}

/* ---- writes ---- */

/* Bits must have the order of epochs, so a late head writes first. Nobody can tell that. */
#define may_write(n) (writes < WRITES && (IN(n, late) -> \
    old_place[n] == 0 && old_length > 1 && !has_new_entry : !read_only && !forced && HEAD == n))

#define may_sync(n) (stable[n] != entries[n] || STABLE_AGE(n) != AGE(n))

#define PRECEDES(m, n) (IN(m, late) && old_place[m] + 1 == old_place[n])
#define OLD_PRED(n) (PRECEDES(0, n) -> 0 : (PRECEDES(1, n) -> 1 : (PRECEDES(2, n) -> 2 : n)))
#define IS_FED(n) ((IN(n, serving) && HEAD != n || joiner == n) && !IN(PRED(n), late))
#define SOURCE(n) (IN(n, late) -> OLD_PRED(n) : (IS_FED(n) -> PRED(n) : n))
#define may_receive(n) (entries[n] != entries[SOURCE(n)] && !IN(n, deaf) && !IN(SOURCE(n), deaf))

#define COMMITS (!read_only || trickles && joiner != NONE)
#define COUNTED (serving | (read_only -> BIT(joiner) : 0))
#define SAFE(n) (IN(n, late) -> (old_place[n] + 1 == old_length -> old_synced & ALL_SYNCED(late) : 0) : \
    (COMMITS && TAIL == n && (serving & late) == 0 -> ALL_SYNCED(COUNTED) : 0))
#define may_commit(n) (!WITHIN(SAFE(n), committed[n]))
inline commit() {
  x = SAFE(n) & ~committed[n]; committed[n] = committed[n] | FIRST(x);
  shown = shown | committed[n];
  acked = acked | (IN(n, late) || !read_only -> committed[n] : 0) /* N8 */
}

/* ---- joins ---- */

#define may_agree(n) (length > 0 && joiner != n && IN(n, up & ~serving & ~late & ~deaf) && \
    (serving & (late | deaf)) == 0 && (IN(n, holders) -> !IN(joiner, holders) : joiner == NONE && !HOLDER_WAITS))
inline agree() {
  joiner = n; AGE(n) = 0;
  entries[n] = COMMON(entries[n], entries[TAIL]); committed[n] = committed[n] & entries[n];
  if
  :: !WITHIN(committed[TAIL], entries[n]) -> /* it gets a snapshot */
     holders = (trickles -> holders : holders & ~BIT(n));
     entries[n] = committed[TAIL]; stable[n] = entries[n]; committed[n] = entries[n];
     STABLE_AGE(n) = 0
  :: else
  fi
}

#define may_trickle(n) (FULL && read_only && !trickles && joiner == n && entries[n] != entries[TAIL])

/* A writable tail has committed all that a former one may have committed (rule 5). */
#define NEEDED (read_only -> entries[TAIL] : (shown | old_synced) & entries[TAIL])
#define may_promote(n) (joiner == n && IS_SETTLED(n) && \
    (WITHIN(NEEDED, stable[n]) || BUG == PROMOTED_EARLY && IN(n, holders)))

/* A chain with enough members does not wait for a holder that lags, or is overdue. */
#define may_go_on(n) (read_only && length == 2)

/* ---- resuming ---- */

#define BACK (holders & up)
#define RANK_OF_LOG(n) ((BUG == NEWEST_WINS -> 1 : 8 - AGE(n)) << 3 | entries[n])

/* Takes the log with the latest stamp, and then the longest log that continues it. */
inline choose() {
  nodes = 0; choice = NONE;
  for (i : 0 .. 2) {
    x = IS_SETTLED(i) && (IN(i, holders & ~outdated) || stable[i] == entries[i]);
    nodes = nodes | (x && IN(i, (holders | dropped) & up & ~late)) << i
  }
  y = nodes & holders;
  if
  :: y != 0 && (!WITHIN(y, restarted) || COUNT(y) >= 2 || y == holders) -> nodes = y
  :: else -> nodes = (COUNT(nodes) >= 2 || BUG == DROPPED_ALONE && y == 0 -> nodes : 0)
  fi;
  y = y & ~outdated;
  nodes = (length > 0 || y == 0 && BUG != DROPPED_ALONE -> 0 : nodes);
  nodes = (BUG == HOLDER_WINS -> nodes & holders : nodes);
  for (i : 0 .. 2) {
    if
    :: IN(i, nodes) && (choice == NONE || RANK_OF_LOG(i) > RANK_OF_LOG(choice)) -> choice = i
    :: else
    fi
  }
  x = (choice == NONE -> 0 : entries[choice]);
  for (i : 0 .. 2) {
    if
    :: IN(i, nodes) && IS_PREFIX(x, entries[i]) && entries[i] > entries[choice] &&
       BUG != STAMP_BEATS_LENGTH -> choice = i
    :: else
    fi
  }
}

#define may_resume(n) (choice == n)
inline resume() {
  /* The accepted price: of the disks that are compared, only the short one ever owed the write. */
  choose(); x = 0;
  for (i : 0 .. 2) { x = x | (IN(i, (BUG == HOLDER_WINS -> up : nodes)) -> owed[i] : 0) }
  excused = has_lied && (nodes & holders) == BIT(liar) && !WITHIN(acked, entries[n]) &&
      WITHIN(x, entries[n]);
  for (i : 0 .. 6) { age[i]++ }
  AGE(n) = 0; add_member(n)
}

/* ---- isolation ---- */

/* The leader drops a joiner at a silent link, and takes the deaf node out if another serves (G4). */
#define may_isolate(n) (IN(n, deaf) && (IN(n, serving) && (length > 1 || joiner != NONE) || joiner == n))
inline isolate() {
  if :: IN(n, serving) && length > 1 -> replace_ring(); serving = serving & ~deaf :: else fi;
  changed = 1
}

/* Holders whose copy needs no second one. */
#define SURE (BACK & ~serving & ~restarted & ~outdated)
#define RELIEVERS (BUG == DEAF_MEMBER_STAYS -> 0 : SURE | BACK & ~serving & \
    (BUG == RESTARTED_RELIEVES -> restarted & ~outdated : (BUG == OUTDATED_RELIEVES -> ~restarted : 0)))
#define may_relieve(n) (length == 1 && serving == deaf && joiner == NONE && \
    IN(n, RELIEVERS & ~late) && IS_SETTLED(n))
inline relieve() {
  serving = 0; length = 0;
  for (i : 0 .. 6) { age[i]++ }
  AGE(n) = 0; add_member(n)
}

/* ---- faults ---- */

#define MAY_FAIL (FAULTS == 0 || faults < FAULTS)

/* A late member is taken out whatever remains. It stays a holder if the chain is read-only then. */
#define may_lag(n) (MAY_FAIL && IN(n, serving) && length > 1)
#define may_cut(set) (MAY_FAIL && LATE && WITHIN(set, up))
#define may_crash(set) (MAY_FAIL && WITHIN(set, (LATE -> 7 : up)))
#define may_return(n) (!IN(n, up))
#define may_freeze(n) (SHORT && liar == NONE)
#define may_deafen(n) (DEAF && deaf == 0)
#define may_trim(n) (BUG == DROPPED_TRIMMED && IN(n, dropped & up) && joiner != n)

inline take_down(set) {
  if :: (serving & set) != 0 -> replace_ring() :: else fi;
  serving = serving & ~set; up = (act == Lag -> up : up & ~set); faults = faults + (FAULTS != 0)
}

inline crash() {
  take_down(n);
  for (i : 0 .. 2) {
    if :: IN(i, n & late) -> learn(i) :: else fi;
    if
    :: IN(i, n) && i == liar && !has_lied ->
       stable[i] = frozen; STABLE_AGE(i) = FROZEN_AGE; frozen = 0; has_lied = 1
    :: else
    fi;
    if :: IN(i, n) -> entries[i] = stable[i]; AGE(i) = STABLE_AGE(i); committed[i] = 0 :: else fi
  }
  restarted = restarted | n
}

/* The nodes that are up survive. The others may come back empty. */
#define may_force(n) (FORCE && !was_forced && up != 7 && late == 0 && (BACK & ~outdated) != 0)
inline force() {
  for (i : 0 .. 2) {
    if :: !IN(i, up) -> entries[i] = 0; stable[i] = 0; committed[i] = 0; owed[i] = 0 :: else fi
  }
  holders = holders & up; dropped = dropped & up; forced = 1; was_forced = 1; changed = 1
}

/* ---- checks ---- */

inline check_nodes() {
  for (i : 0 .. 2) {
    check(KEPT, !IN(i, serving) || WITHIN(acked, entries[i]));
    check(STAYS, !IN(i, serving) || has_lied || WITHIN(shown, entries[i]));
    owed[i] = (!SHORT || liar == i -> 0 : (IN(i, holders) -> acked : owed[i]))
  }
}

/* torc has no step left. */
inline check_rest() {
  nodes = (has_lied || was_forced -> BACK : up);
  x = (COUNT(nodes) >= 2 || forced && BACK == holders) && (outdated == 0 || (BACK & ~outdated) != 0);
  /* Beside a deaf node, both others must be up. It keeps a chain for which neither is a sure holder. */
  x = x && (deaf == 0 || (up | deaf) == 7 && ((serving | SURE) & ~deaf) != 0);
  check(SERVES, !x || !read_only && serving == (up & ~deaf) && committed[TAIL] == entries[HEAD])
}

/* ---- fewer states: nothing here is a rule ---- */

inline merge() {
  if :: late == 0 -> old_length = 0; old_synced = 0; has_new_entry = 0 :: else fi;
  FROZEN_AGE = (liar == NONE || has_lied -> 0 : FROZEN_AGE);
  x = 0;
  for (i : 0 .. 6) { x = x | BIT(age[i]) >> 1 }
  for (i : 0 .. 6) { k = x & (BIT(age[i]) - 1); age[i] = COUNT(k) + COUNT(k >> 3) + COUNT(k >> 6) }
}

#define RANK(m) (IN(m, serving) -> (chain[0] == m -> 3 : (chain[1] == m -> 2 : 1)) << 24 : \
    IN(m, deaf) << 21 | (liar == m) << 20 | (joiner == m) << 19 | IN(m, up) << 18 | IN(m, holders) << 17 | \
    IN(m, restarted) << 16 | IN(m, late) << 15 | AGE(m) << 9 | entries[m] << 6 | stable[m] << 3 | \
    committed[m])
#define SWAP_IN(set) set = (IN(i, set) != IN(i + 1, set) -> set ^ 3 << i : set)
#define SWAP_AT(array, at) x = array[at]; array[at] = array[at + 1]; array[at + 1] = x
#define RENAMED(m) (m == i -> i + 1 : (m == i + 1 -> i : m))

/* Nodes are alike, so three swaps of neighbours sort them into the order of the chain. */
inline rename() {
  for (y : 0 .. 2) {
    i = y & 1;
    if
    :: RANK(i) < RANK(i + 1) ->
       SWAP_IN(serving); SWAP_IN(holders); SWAP_IN(up); SWAP_IN(restarted); SWAP_IN(outdated);
       SWAP_IN(dropped); SWAP_IN(late); SWAP_IN(deaf); SWAP_AT(entries, i); SWAP_AT(stable, i);
       SWAP_AT(committed, i); SWAP_AT(owed, i); SWAP_AT(old_place, i); SWAP_AT(age, i);
       SWAP_AT(age, 3 + i); joiner = RENAMED(joiner); liar = RENAMED(liar);
       for (k : 0 .. 2) { chain[k] = (k < length -> RENAMED(chain[k]) : 0) }
    :: else
    fi
  }
}

/* ---- all steps ---- */

mtype = { Learn, Write, Sync, Receive, Commit, Agree, Trickle, Promote, GoOn, Resume, Lag, Cut, Crash,
    Return, Freeze, Trim, Force, Deafen, Isolate, Relieve, Rest };

inline step() {
  if
  :: act == Learn -> learn(n)
  :: act == Write -> entries[n] = entries[n] | BIT(writes); writes++; has_new_entry = !IN(n, late)
  :: act == Sync -> stable[n] = entries[n]; STABLE_AGE(n) = AGE(n)
  :: act == Receive -> x = entries[SOURCE(n)] & ~entries[n]; entries[n] = entries[n] | FIRST(x)
  :: act == Commit -> commit()
  :: act == Agree -> agree()
  :: act == Trickle -> trickles = 1
  :: act == Promote -> replace_ring(); add_member(n)
  :: act == GoOn -> changed = 1
  :: act == Resume -> resume()
  :: act == Lag -> nodes = BIT(n); take_down(nodes)
  :: act == Cut -> take_down(n)
  :: act == Crash -> crash()
  :: act == Return -> up = up | BIT(n)
  :: act == Freeze -> liar = n; frozen = stable[n]; FROZEN_AGE = STABLE_AGE(n)
  :: act == Trim -> entries[n] = committed[n]; stable[n] = committed[n]
  :: act == Force -> force()
  :: act == Deafen -> deaf = BIT(n)
  :: act == Isolate -> isolate()
  :: act == Relieve -> relieve()
  :: act == Rest -> check_rest()
  fi
}

#define ONE(may, what, m) :: d_step { may(m) -> act = what; n = m }
#define NODE(may, what) ONE(may, what, 0) ONE(may, what, 1) ONE(may, what, 2)
#define SET(may, what) ONE(may, what, 1) ONE(may, what, 2) ONE(may, what, 4) ONE(may, what, 3) \
    ONE(may, what, 5) ONE(may, what, 6) ONE(may, what, 7)

active proctype partition() {
  d_step { up = 7; add_member(0); add_member(1); add_member(2) }
end:
  do
  :: atomic {
     !excused;
     if
     :: act = Rest; /* what torc does by itself */
        if
        NODE(may_learn, Learn) NODE(may_sync, Sync) NODE(may_receive, Receive)
        NODE(may_commit, Commit) NODE(may_agree, Agree) NODE(may_promote, Promote)
        NODE(may_resume, Resume) NODE(may_isolate, Isolate) NODE(may_relieve, Relieve)
        :: else
        fi
     /* what may happen, or never */
     NODE(may_write, Write) NODE(may_return, Return) NODE(may_trickle, Trickle) NODE(may_lag, Lag)
     NODE(may_freeze, Freeze) NODE(may_trim, Trim) ONE(may_go_on, GoOn, 0) ONE(may_force, Force, 0)
     NODE(may_deafen, Deafen) SET(may_crash, Crash) SET(may_cut, Cut)
     fi;
     d_step {
       printm(act); printf(" %d", n);
       changed = 0; step(); settle();
       printf("\tup=%d serving=%d holders=%d logs=%d,%d,%d disks=%d,%d,%d acked=%d\n", up, serving,
           holders, entries[0], entries[1], entries[2], stable[0], stable[1], stable[2], acked);
       check_nodes(); merge();
#ifndef TRAIL
       rename();
#endif
       choose(); act = 0; n = 0
     }
     }
  od
}
