/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The life cycle of one partition's copies: rules N1 to N8. A chain with too few members
 * acknowledges nothing. So whoever left it still has every acknowledged write, and the chain can
 * resume from there.
 *
 * Sets of nodes and logs are bit masks. Write i is bit i of a log, and has a key of its own. A
 * commit counts as a read and, unless the chain trickles, as an acknowledgement. Raft is one atomic
 * decision, which each node learns late or skips. A node that the leader has taken down may go on
 * running, and talks to all that have its chain epoch.
 *
 * Each step has a condition, may_NAME, and an effect. With -DTRAIL the nodes keep their numbers, so
 * that `pan -r` prints a story that can be followed.
 */

#define WAIT 0
#define EMPTY 1
#define SALVAGE 2

#ifndef NODES
#define NODES 2
#endif
#ifndef MIN
#define MIN 2 /* min_members */
#endif
#ifndef DISK
#define DISK 0
#endif
#ifndef TRUST
#define TRUST 0 /* trust_sync */
#endif
#ifndef ON_LOSS
#define ON_LOSS WAIT
#endif
#ifndef WRITES
#define WRITES 1
#endif
#ifndef FAULTS
#define FAULTS 2
#endif
#ifndef OUSTS
#define OUSTS 0 /* a late member is taken out even if too few remain */
#endif
#ifndef RELIEF
#define RELIEF 0 /* the last member of a read-only chain may be cut off, and relieved (G10) */
#endif
#ifndef FULL_LOG
#define FULL_LOG 0 /* the joiner of a read-only chain may lack log memory (N8) */
#endif

/* ---- what must hold ---- */

#define COPIES 10   /* an acknowledged write was on min_members nodes, or on two while one lags */
#define KEPT 20     /* it is lost only if that many lost it; for empty and resets, or are down */
#define DECLARED 30 /* a full member lacks it only after a declared loss */
#define SALVAGED 40 /* salvage keeps all that a holder has, or that any node knows as committed */
#define SERVES 50   /* when no step is left and the needed nodes are up, the chain serves */
#define READS 60    /* no read misses an acknowledged write */
#define VERSIONS 70 /* no version gets two values */
#define SOUND 80    /* rule 2; and a holder has all that is acknowledged */

/* Each mutant must break the property from which its number is made. README.md explains them. */
#define ONLY_HEAD_COUNTS (COPIES + 1)
#define LAG_IGNORED (COPIES + 2)
#define OUSTED_COUNTS (COPIES + 3)
#define TRICKLE_LIFTS_FLOOR (COPIES + 4)
#define LEAVER_FORGOTTEN (KEPT + 1)
#define HOLDER_DISPLACED (KEPT + 2)
#define TRICKLE_ANSWERS (KEPT + 3)
#define MISSING_IS_EMPTY (DECLARED + 1)
#define HOLDER_TRIMMED (DECLARED + 2)
#define HOLDER_FETCHES (DECLARED + 3)
#define JOINER_IS_A_COPY (DECLARED + 4)
#define PROMOTED_AT_COMMIT (DECLARED + 5)
#define TRICKLE_RUNS_AHEAD (DECLARED + 6)
#define OUTDATED_RESUMES (DECLARED + 7)
#define SILENCE_IS_LOSS (SALVAGED + 1)
#define DELTA_IN_PLACE (SALVAGED + 2)
#define AWAITS_ONLY_HOLDERS (SALVAGED + 3)
#define RESUMES_ALONE (SERVES + 1)
#define JOIN_AWAITS_COMMIT (SERVES + 2)
#define READS_UNLEASED (READS + 1)
#define DOUBT_IS_READ (READS + 2)
#define RELIEVED_KEEPS_LEASE (READS + 3)
#define EXPIRY_GOES_ON (VERSIONS + 1)
#define CUT_UNSYNCED (VERSIONS + 2)
#define STALE_KEEPS_SUFFIX (VERSIONS + 3)
#ifndef BUG
#define BUG 0
#endif
#define check(property, holds) assert(BUG != 0 && BUG / 10 != property / 10 || (holds))

/* ---- sets and logs ---- */

#define NONE 3
#define ALL ((1 << NODES) - 1)
#define BIT(n) (1 << (n))
#define IN(n, set) (((set) >> (n)) & 1)
#define COUNT(set) (IN(0, set) + IN(1, set) + IN(2, set))
#define WITHIN(a, b) (((a) & ~(b)) == 0)
#define FIRST(log) ((log) & (0 - (log)))
#define COMMON(a, b) ((a) & (FIRST((a) ^ (b)) - 1))
#define IS_PREFIX(a, b) (COMMON(a, b) == (a))
#define WHO_HAS(w, logs) (IN(w, logs[0]) | IN(w, logs[1]) << 1 | IN(w, logs[2]) << 2)

/* ---- the cluster state ---- */

byte chain[3], length, joiner = NONE;
byte serving;   /* the full members */
byte holders;   /* nodes with every acknowledged write */
byte up;
byte restarted; /* holders whose log needs the proof of rule 10a */
byte outdated;  /* holders that may lack what was committed for another joiner */
bool read_only, trickles;
bool joiner_lags; /* it was a full member, and has been taken out for its lag */

/* ---- what each node has ---- */

byte entries[3], committed[3];
byte stable[3]; /* its disk; in memory the same as `entries` */
byte whole;     /* nodes with a whole copy */
byte crashed;   /* nodes whose new incarnation the leader has not taken up */
byte leased;
byte current;   /* nodes with the newest ring */

/* ---- what each node believes ---- */

#define OUT 0
#define FULL 1
#define ASKS 2
#define FETCHES 3
#define FOLLOWS 4
typedef View {
  unsigned role : 3;
  unsigned peers : 3;    /* the members and the joiner that have the same chain epoch */
  unsigned before : 2;
  unsigned members : 3;
  unsigned need : 2;     /* copies of each write that this ring promises */
  unsigned base : 3;     /* a tail's uncommitted entries at the last change; a joiner's snapshot */
  unsigned upstream : 3; /* what all members before it have synced */
  unsigned joined : 3;   /* what its joiner has acknowledged */
  bit is_head; bit is_tail; bit is_read_only; bit is_trickling;
  bit gated;             /* rule 9 */
  bit counted;           /* its commits wait for the joiner */
  bit spare;             /* its copy may be displaced (B2) */
  bit given_up           /* a loss was declared after this ring */
}
View v[3];

/* ---- for the properties and the bounds only ---- */

byte acked, shown, ever_committed, writes, faults;
byte present;   /* holders that were up when the chain resumed */
byte gone[3];   /* for each write: the nodes that have lost it, */
byte number[3]; /* its number in this era, */
byte rivals[3]; /* and the writes with the same number */

byte act, n; /* the present step, and its node or set of nodes */
hidden byte i, k, nodes, kept, entry, flag, answers, changed, other;

#define PRED(n) v[n].before
#define TAIL chain[length - 1]
#define RUNNING (up & ~crashed)

inline set_copy(m, log) {
  entries[m] = log; stable[m] = log; committed[m] = log; whole = whole | BIT(m)
}

inline erase(m) { set_copy(m, 0); whole = whole & ~BIT(m) }

/* ---- rings ---- */

inline forget_ring(m) {
  for (k : 0 .. 2) { v[k].peers = v[k].peers & ~BIT(m) }
  v[m].role = OUT; v[m].peers = 0; v[m].before = 0; v[m].members = 0; v[m].need = 0;
  v[m].base = 0; v[m].upstream = 0; v[m].joined = 0; v[m].is_head = 0; v[m].is_tail = 0;
  v[m].is_read_only = 0; v[m].gated = 0; v[m].counted = 0; v[m].spare = 0; v[m].given_up = 0;
  v[m].is_trickling = 0; current = current & ~BIT(m); leased = leased & ~BIT(m)
}

#define may_learn(n) (IN(n, ALL & ~crashed & ~current))
inline learn(m) {
  flag = v[m].role != FULL || v[m].gated;
  forget_ring(m);
  current = current | BIT(m);
  if
  :: IN(m, serving) ->
     v[m].role = FULL; v[m].members = serving; v[m].is_read_only = read_only;
     v[m].is_head = chain[0] == m; v[m].is_tail = TAIL == m;
     v[m].before = (v[m].is_head -> 0 : (chain[1] == m -> chain[0] : chain[1]));
     v[m].gated = flag && !v[m].is_head;
     v[m].base = (v[m].is_tail -> entries[m] & ~committed[m] : 0);
     v[m].need = (joiner_lags -> 2 : MIN);
     leased = leased | BIT(m)
  :: joiner == m -> v[m].role = ASKS; v[m].before = TAIL
  :: else -> v[m].spare = length > 0 && (!IN(m, holders) || BUG == HOLDER_DISPLACED) /* N5 */
  fi;
  v[m].is_trickling = trickles && (v[m].is_tail || joiner == m);
  nodes = current & (serving | BIT(joiner));
  for (k : 0 .. 2) { v[k].peers = (IN(k, nodes) -> nodes : v[k].peers) }
}

inline add_member(m) {
  chain[length] = m; length++; serving = serving | BIT(m);
  holders = holders | BIT(m); restarted = restarted & ~BIT(m); changed = 1
}

/* Below its floor of two members, a chain waits even for a holder that is outdated. */
#define HOLDER_WAITS \
    ((holders & up & ~serving & (k < 2 && BUG != TRICKLE_LIFTS_FLOOR -> ALL : ~outdated)) != 0)

/* N1 and N2. This follows every step. */
inline settle() {
  if
  :: joiner != NONE && (!IN(joiner, up) || (serving & up) == 0) ->
     joiner = NONE; joiner_lags = 0; changed = 1
  :: else
  fi;
  serving = serving & up; k = 0;
  for (i : 0 .. 2) {
    other = chain[i]; chain[i] = 0;
    if :: i < length && IN(other, serving) -> chain[k] = other; k++ :: else fi
  }
  flag = k < (joiner_lags && BUG != LAG_IGNORED -> 2 : MIN) ||
      read_only && HOLDER_WAITS && BUG != RESUMES_ALONE;
  flag = flag && (BUG != OUSTED_COUNTS || act != Oust && (read_only || k != length));
  if :: changed || k != length || flag != read_only -> current = 0 :: else fi;
  /* F5: only a failure lets a chain write alone. */
  check(COPIES, flag || !read_only || k != 1 || WITHIN(holders & up, serving));
  length = k; read_only = flag;
  flag = length > 0 && (BUG == LEAVER_FORGOTTEN || BUG == ONLY_HEAD_COUNTS);
  if :: !read_only || flag -> holders = serving :: else fi;
  trickles = trickles && read_only;
  outdated = outdated | (trickles && joiner != NONE -> ALL & ~BIT(joiner) : 0);
  outdated = outdated & holders & ~serving;
  restarted = restarted & holders; present = present & up;
  /* Once the chain rightly goes on alone, a tail that learns it late owes no second copy. */
  flag = length == 1 && !read_only && !joiner_lags;
  for (i : 0 .. 2) { v[i].need = (flag && v[i].need > MIN -> MIN : v[i].need) }
}

/* ---- writes (N1) ---- */

#define LINKED(n) (v[n].role != OUT && !v[n].is_head && IN(PRED(n), v[n].peers))
#define FED(n) (LINKED(n) && (v[n].role == FULL || v[n].role == FOLLOWS))
#define DURABLE(n) (stable[n] & entries[n] & (DISK && !v[n].is_head -> v[n].upstream : 7))
#define UPSTREAM(n) (DISK && v[n].role == FULL -> DURABLE(PRED(n)) : 0)
#define SAFE(n) (DURABLE(n) & (v[n].counted -> v[n].joined : 7))
#define UNFENCED(n) (ON_LOSS != EMPTY || IN(n, leased))
#define SETTLED(n) WITHIN(v[n].base, committed[n])
#define WRITABLE(n) (!v[n].is_read_only || BUG == EXPIRY_GOES_ON && SETTLED(n))

#define may_write(n) (writes < WRITES && v[n].is_head && UNFENCED(n) && WRITABLE(n))
inline write() {
  number[writes] = (v[n].given_up -> 0 : 1 + COUNT(entries[n]));
  for (k : 0 .. writes - 1) {
    flag = number[k] != 0 && number[k] == number[writes];
    rivals[k] = rivals[k] | flag << writes; rivals[writes] = rivals[writes] | flag << k
  }
  entries[n] = entries[n] | BIT(writes); writes++
}

#define may_sync(n) (stable[n] != entries[n])

#define may_receive(n) (FED(n) && \
    (entries[n] != entries[PRED(n)] || v[n].gated || v[n].upstream != UPSTREAM(n)))
inline receive() {
  check(SOUND, IS_PREFIX(entries[n], entries[PRED(n)]));
  entries[n] = entries[n] | FIRST(entries[PRED(n)] & ~entries[n]);
  v[n].gated = 0; v[n].upstream = UPSTREAM(n)
}

#define may_commit(n) (v[n].is_tail && !v[n].gated && UNFENCED(n) && \
    !WITHIN(SAFE(n), committed[n]) && \
    (WRITABLE(n) || BUG == ONLY_HEAD_COUNTS || BUG == JOINER_IS_A_COPY && v[n].counted || \
    v[n].is_trickling && (v[n].counted || BUG == TRICKLE_RUNS_AHEAD)))
inline commit() {
  entry = FIRST(SAFE(n) & ~committed[n]); i = entry >> 1;
  committed[n] = committed[n] | entry;
  check(VERSIONS, (rivals[i] & ever_committed) == 0);
  ever_committed = ever_committed | entry;
  flag = v[n].is_trickling && BUG != TRICKLE_ANSWERS;
  if
  :: !v[n].given_up && flag -> shown = shown | entry; present = 0
  :: !v[n].given_up && !flag ->
     nodes = WHO_HAS(i, stable) | gone[i];
     check(COPIES, COUNT(nodes) >= v[n].need);
     acked = acked | entry; present = 0
  :: else -> check(DECLARED, ON_LOSS == WAIT) /* an operator gave up a node that still runs */
  fi
}

/* The commit index travels between neighbours. */
#define may_hear(n) (FED(n) && !v[n].gated && \
    (!WITHIN(committed[PRED(n)] & entries[n], committed[n]) || \
    v[n].role == FULL && !WITHIN(committed[n], committed[PRED(n)])))
inline hear() {
  kept = committed[n] | committed[PRED(n)];
  committed[n] = kept & entries[n];
  committed[PRED(n)] = (v[n].role == FULL -> kept : committed[PRED(n)])
}

/* ---- joins (N4, N5) ---- */

#define may_join(n) (length > 0 && joiner == NONE && IN(n, RUNNING & ~serving) && \
    (IN(n, holders) || !HOLDER_WAITS))

#define IS_ASKING(n) (v[n].role == ASKS && LINKED(n))
#define may_agree(n) (IS_ASKING(n) && IN(n, whole) && \
    WITHIN(committed[n] | committed[PRED(n)], COMMON(entries[n], entries[PRED(n)])))

/* A delta or a snapshot lacks the uncommitted entries, so no holder fetches one. Any other joiner
 * may, even where it could agree on the log. So may a holder that a trickle has passed. */
#define IS_PASSED(n) (v[n].is_trickling && IN(n, whole) && !WITHIN(committed[PRED(n)], entries[n]))
#define may_fetch(n) (IS_ASKING(n) && (!IN(n, holders) || IS_PASSED(n) || BUG == HOLDER_FETCHES))
inline fetch() {
  v[n].role = FETCHES; v[n].base = committed[PRED(n)];
  whole = (BUG == DELTA_IN_PLACE -> whole & ~BIT(n) : whole)
}

#define may_install(n) (v[n].role == FETCHES && LINKED(n))
inline install() { set_copy(n, v[n].base); v[n].base = 0; v[n].role = FOLLOWS }

#define SYNCED(n) COMMON(stable[n], entries[n])
#define may_confirm(n) (v[n].role == FOLLOWS && LINKED(n) && !v[PRED(n)].gated && \
    (IS_PREFIX(stable[n], entries[n]) || BUG == CUT_UNSYNCED) && \
    (!v[PRED(n)].counted || v[PRED(n)].joined != SYNCED(n)))

/* N8. repair.pml has the memory itself. */
#define may_trickle(n) (FULL_LOG && read_only && !trickles && joiner == n && entries[n] != entries[TAIL])

#define may_promote(n) (joiner == n && IN(TAIL, current) && v[TAIL].counted && \
    WITHIN(committed[TAIL] | (BUG == PROMOTED_AT_COMMIT -> 0 : v[TAIL].base), v[TAIL].joined) && \
    (BUG != JOIN_AWAITS_COMMIT || SETTLED(TAIL)))

/* ---- a chain without members (N6, N7) ---- */

/* A holder reports that it has no copy. */
#define may_strike(n) (IN(n, holders & RUNNING & ~whole))
inline strike() {
  holders = holders & ~BIT(n);
  if :: BUG == MISSING_IS_EMPTY && holders == 0 -> set_copy(n, 0); add_member(n) :: else fi
}

#define REPORTED (holders & RUNNING & whole)
/* Rules 10a and 10e. */
#define PROVEN(n) ((!IN(n, outdated) || BUG == OUTDATED_RESUMES) && \
    (TRUST || !IN(n, restarted) || COUNT(REPORTED) >= 2 || REPORTED == holders))
#define may_resume(n) (length == 0 && IN(n, REPORTED) && PROVEN(n))
inline resume() {
  if :: BUG == HOLDER_TRIMMED -> set_copy(n, committed[n]) :: else fi;
  present = (WRITES == 0 -> REPORTED : 0); /* any commit would clear it */
  add_member(n)
}

/* G10. The chain does not wait for an isolated member, so that one counts as down until it returns. */
#define may_relieve(n) (RELIEF && length == 1 && read_only && joiner == NONE && \
    IN(n, REPORTED & ~serving & ~restarted & ~outdated))
inline relieve() {
  up = up & ~serving; leased = (BUG == RELIEVED_KEEPS_LEASE -> leased : leased & ~serving);
  serving = 0; length = 0; present = 0;
  add_member(n)
}

#define STALE(n) (BUG == STALE_KEEPS_SUFFIX -> entries[n] : committed[n]) /* B5 */
#define WORTH(n) (IN(n, up & whole) -> 1 + STALE(n) : 0)
#define NEWEST(n) (IN(n, up) && \
    WORTH(n) >= WORTH(0) && WORTH(n) >= WORTH(1) && WORTH(n) >= WORTH(2))
#define SURVEYED (length == 0 && WITHIN(up, current))

#define may_empty(n) ((ON_LOSS == EMPTY || BUG == SILENCE_IS_LOSS) && length == 0 && \
    (holders & up) == 0 && IN(n, up & current))
#define may_salvage(n) (ON_LOSS == SALVAGE && SURVEYED && holders == 0 && \
    (up == ALL || BUG == AWAITS_ONLY_HOLDERS) && NEWEST(n))
/* Where these two need no operator, an outdated holder's log is better than what they would take. */
#define may_accept(n) (ON_LOSS != WAIT && length == 0 && IN(n, REPORTED & current) && \
    WITHIN(holders & (ON_LOSS == EMPTY -> up : ALL), outdated))
#define may_reset(n) (ON_LOSS == WAIT && SURVEYED && (holders & up) == REPORTED && \
    (REPORTED != 0 -> IN(n, REPORTED) && !PROVEN(n) : NEWEST(n)))

/* The only step that gives data up. The chain continues on node n. */
inline declare_loss(keeps_copy) {
  kept = (keeps_copy -> (IN(n, holders) -> entries[n] : STALE(n)) : 0);
  for (i : 0 .. 2) {
    if
    :: IN(i, acked & ~kept) ->
       nodes = gone[i] | (ON_LOSS == SALVAGE -> 0 : WHO_HAS(i, stable) & ~up);
       check(KEPT, COUNT(nodes) >= MIN);
       nodes = WHO_HAS(i, committed) | WHO_HAS(i, entries) & holders;
       check(SALVAGED, ON_LOSS != SALVAGE || nodes == 0)
    :: else
    fi;
    gone[i] = (IN(i, kept) -> 7 : 0); number[i] = 0; v[i].given_up = v[i].role == FULL
  }
  if :: kept != entries[n] || !IN(n, whole) -> set_copy(n, kept) :: else -> stable[n] = kept fi;
  shown = 0; acked = acked & kept | committed[n]; holders = 0; present = 0; v[n].spare = 0;
  add_member(n)
}

/* ---- faults: one of them can hit any set of nodes ---- */

#define may_suspect(set) (faults < FAULTS && WITHIN(set, RUNNING))
#define may_displace(n) (faults < FAULTS && v[n].spare && IN(n, whole))

#define may_lag(n) (faults < FAULTS && length == 3 && !read_only)
inline lag() {
  serving = serving & ~BIT(n); leased = leased & ~BIT(n); present = present & ~BIT(n);
  joiner = n; joiner_lags = 1; faults++
}

/* A late member that cannot become the joiner leaves, however few remain. It stays up. */
#define may_oust(n) (OUSTS && faults < FAULTS && length > 1 && IN(n, serving))
inline oust() {
  serving = serving & ~BIT(n); leased = leased & ~BIT(n); present = present & ~BIT(n); faults++
}

#define may_crash(set) (faults < FAULTS && DISK && WITHIN(set, ALL & ~crashed))
#define may_destroy(set) (faults < FAULTS && WITHIN(set, whole))
inline crash(destroys) {
  for (i : 0 .. 2) {
    if
    :: IN(i, n) ->
       forget_ring(i);
       entries[i] = stable[i]; committed[i] = 0; /* the commit index on disk lags */
       if
       :: destroys ->
          for (k : 0 .. 2) { gone[k] = gone[k] | IN(k, stable[i]) << i }
          erase(i)
       :: else
       fi
    :: else
    fi
  }
  crashed = crashed | n; faults++
}

#define may_notice(set) (WITHIN(set, up & crashed))
#define may_return(n) (IN(n, ALL & ~up))
inline take_up() {
  restarted = restarted | (DISK && !TRUST -> crashed & BIT(n) : 0);
  up = up | BIT(n); crashed = crashed & ~BIT(n)
}

/* ---- checks ---- */

#define DONE(n) (!IN(n, serving) || !v[n].gated && committed[n] == entries[chain[0]])

/* torc has no step left. If the nodes that it needs are up, the chain must serve. */
inline check_rest() {
  nodes = (holders | present) & up & whole;
  nodes = (WITHIN(nodes, outdated) -> 0 : nodes);
  flag = length > 0 || (nodes & ~restarted) != 0 || COUNT(nodes) >= 2 ||
      nodes != 0 && WITHIN(holders, up) ||
      ON_LOSS == EMPTY && up != 0 || ON_LOSS == SALVAGE && up == ALL;
  check(SERVES, !flag || serving == up && WITHIN(serving, leased));
  check(SERVES, !flag || COUNT(up) < MIN || !read_only && DONE(0) && DONE(1) && DONE(2))
}

/* N3. A settled tail answers every key, and any other member only keys without pending entries. */
#define ANSWERS_ALL(n) (v[n].is_tail && !v[n].gated && \
    (SETTLED(n) || BUG == DOUBT_IS_READ && v[n].is_read_only))
/* Rule 6: a read without a lease has passed all members. */
#define NEEDS_NO_LEASE(n) (ANSWERS_ALL(n) && ON_LOSS != EMPTY && \
    WITHIN(v[n].members, v[n].peers) && !v[n].counted && \
    (!v[n].is_read_only || BUG == READS_UNLEASED) && (!v[n].given_up || ON_LOSS != WAIT))

inline check_nodes() {
  for (i : 0 .. 2) {
    stable[i] = (DISK -> stable[i] : entries[i]);
    check(SOUND, !IN(i, holders & whole) || WITHIN(acked, stable[i] & entries[i]));
    check(DECLARED, !IN(i, serving & current) || WITHIN(acked | shown, entries[i]));
    answers = IN(i, leased) || NEEDS_NO_LEASE(i);
    check(READS, !answers || WITHIN(acked | shown, (ANSWERS_ALL(i) -> committed[i] : entries[i])))
  }
}

/* ---- fewer states: nothing here is a rule ---- */

#define IS_IDLE(n) (v[n].role != FULL -> !LINKED(n) : \
    v[n].peers == BIT(n) && !IN(n, leased) && !may_write(n) && \
    (!v[n].is_tail || v[n].gated || !v[n].is_head && entries[n] == committed[n]))

/* Clears what no step reads any more. A node that can do nothing by its old ring learns at once. */
inline merge() {
  shown = shown & ~acked;
  for (i : 0 .. 2) {
    if :: IS_IDLE(i) && may_learn(i) && !IN(i, serving) -> learn(i) :: else fi;
    if
    :: writes == WRITES ->
       number[i] = 0; ever_committed = ever_committed & ~(rivals[i] == 0 -> BIT(i) : 0)
    :: else
    fi;
    gone[i] = (COUNT(gone[i]) >= (IN(i, acked) -> MIN : 2) -> 7 : gone[i]);
    if :: !v[i].is_tail -> v[i].need = 0; v[i].members = 0 :: else fi;
    v[i].spare = v[i].spare && faults < FAULTS
  }
}

#define RANK(m) (IN(m, serving) -> (chain[0] == m -> 3 : (chain[1] == m -> 2 : 1)) << 20 : \
    (joiner == m) << 16 | IN(m, up) << 15 | IN(m, holders) << 14 | IN(m, crashed) << 13 | \
    IN(m, whole) << 12 | v[m].is_head << 11 | v[m].is_tail << 10 | v[m].role << 6 | \
    entries[m] << 3 | committed[m])
#define SWAP_IN(set) set = (IN(i, set) != IN(i + 1, set) -> set ^ 3 << i : set)
#define SWAP_AT(array) other = array[i]; array[i] = array[i + 1]; array[i + 1] = other
#define RENAMED(m) (m == i -> i + 1 : (m == i + 1 -> i : m))

/* Nodes are alike, so three swaps of neighbours sort them into the order of the chain. */
inline rename() {
  for (entry : 0 .. 2) {
    i = entry & 1;
    if
    :: i + 1 < NODES && RANK(i) < RANK(i + 1) ->
       SWAP_IN(serving); SWAP_IN(holders); SWAP_IN(up); SWAP_IN(restarted); SWAP_IN(whole);
       SWAP_IN(crashed); SWAP_IN(leased); SWAP_IN(current); SWAP_IN(present); SWAP_IN(outdated);
       SWAP_AT(entries); SWAP_AT(stable); SWAP_AT(committed); joiner = RENAMED(joiner);
       c_code { struct View view = now.v[i]; now.v[i] = now.v[i + 1]; now.v[i + 1] = view; };
       for (k : 0 .. 2) {
         SWAP_IN(gone[k]); SWAP_IN(v[k].peers); SWAP_IN(v[k].members);
         chain[k] = (k < length -> RENAMED(chain[k]) : 0);
         v[k].before = (v[k].role == OUT || v[k].is_head -> 0 : RENAMED(v[k].before))
       }
    :: else
    fi
  }
}

/* ---- all steps ---- */

mtype = { Learn, Write, Sync, Receive, Commit, Hear, Join, Agree, Fetch, Install, Confirm, Promote,
    Strike, Resume, Empty, Salvage, Reset, Suspect, Displace, Lag, Crash, Destroy, Notice, Return,
    Trickle, Accept, Oust, Relieve, Rest };

inline step() {
  if
  :: act == Learn -> learn(n)
  :: act == Write -> write()
  :: act == Sync -> stable[n] = entries[n]
  :: act == Receive -> receive()
  :: act == Commit -> commit()
  :: act == Hear -> hear()
  :: act == Join -> joiner = n; changed = 1
  :: act == Agree -> entries[n] = COMMON(entries[n], entries[PRED(n)]); v[n].role = FOLLOWS
  :: act == Fetch -> fetch()
  :: act == Install -> install()
  :: act == Confirm -> v[PRED(n)].counted = 1; v[PRED(n)].joined = SYNCED(n)
  :: act == Promote -> joiner = NONE; joiner_lags = 0; add_member(n)
  :: act == Trickle -> trickles = 1; changed = 1
  :: act == Strike -> strike()
  :: act == Resume -> resume()
  :: act == Empty || act == Salvage || act == Accept || act == Reset ->
     declare_loss(act != Empty && IN(n, whole))
  :: act == Suspect -> up = up & ~n; leased = leased & ~n; faults++
  :: act == Displace -> erase(n); faults++
  :: act == Lag -> lag()
  :: act == Oust -> oust()
  :: act == Relieve -> relieve()
  :: act == Crash || act == Destroy -> crash(act == Destroy)
  :: act == Notice -> up = up & ~n
  :: act == Return -> take_up()
  :: act == Rest -> check_rest()
  fi
}

#define ONE(may, what, m) :: d_step { may(m) -> act = what; n = m }
#define NODE(may, what) ONE(may, what, 0) ONE(may, what, 1) ONE(may, what, 2)
#define SET(may, what) ONE(may, what, 1) ONE(may, what, 2) ONE(may, what, 4) ONE(may, what, 3) \
    ONE(may, what, 5) ONE(may, what, 6) ONE(may, what, 7)

active proctype partition() {
  d_step {
    up = ALL; whole = ALL;
    for (i : 0 .. NODES - 1) { add_member(i) }
    for (i : 0 .. NODES - 1) { learn(i); v[i].gated = 0 }
    skip
  }
  do
  :: atomic {
     if
     :: act = Rest; /* what torc does by itself */
        if
        NODE(may_learn, Learn) NODE(may_sync, Sync) NODE(may_receive, Receive)
        NODE(may_hear, Hear) NODE(may_commit, Commit) NODE(may_agree, Agree)
        NODE(may_install, Install) NODE(may_confirm, Confirm) NODE(may_join, Join)
        NODE(may_promote, Promote) SET(may_notice, Notice) NODE(may_strike, Strike)
        NODE(may_resume, Resume) NODE(may_fetch, Fetch) NODE(may_empty, Empty)
        NODE(may_salvage, Salvage) NODE(may_accept, Accept)
        :: else
        fi
     /* what may happen, or never */
     NODE(may_write, Write) NODE(may_return, Return) NODE(may_reset, Reset)
     SET(may_suspect, Suspect) SET(may_crash, Crash) SET(may_destroy, Destroy)
     NODE(may_displace, Displace) NODE(may_lag, Lag) NODE(may_oust, Oust) NODE(may_trickle, Trickle)
     NODE(may_relieve, Relieve)
     fi;
     d_step {
       printm(act); printf(" %d", n);
       changed = 0; step(); settle();
       printf("\tserving=%d holders=%d read_only=%d logs=%d,%d,%d acked=%d\n", serving, holders,
           read_only, entries[0], entries[1], entries[2], acked);
       check_nodes(); merge();
#ifndef TRAIL
       rename();
#endif
       flag = act == Rest; act = 0; n = 0
     }
#ifdef LIVE
     ; if :: flag -> break :: else fi /* so any cycle is a run that never comes to rest */
#endif
     }
#ifdef LIVE
     ; accept: skip
#endif
  od
}
