/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Rules E1 and E2: while a vote moves from one member to another, the cluster survives the loss of
 * as many voters as before.
 *
 * All nodes but the last one vote at first. The leader gives a vote to the last one, and then takes
 * one from any other. Each node uses the newest configuration in its log, and may stay behind for
 * any time. Leaders change, and a new one decides only by its own configuration. After every step,
 * the model asks for each set of lost nodes whether the others could still elect a leader.
 */

/* The mutants. README.md explains them. */
#define TAKES_FIRST 1
#define FORMER_VOTER_WAITS 2
#define LEARNER_REFUSES 3
#define LEARNER_RUNS_AHEAD 4
#ifndef BUG
#define BUG 0
#endif

#ifndef NODES
#define NODES 4
#endif
#ifndef ELECTIONS
#define ELECTIONS 2
#endif
#define TOLERATED ((NODES - 2) / 2)
#define SUCCESSOR (NODES - 1)
#define ALL ((1 << NODES) - 1)
#define BIT(n) (1 << (n))
#define IN(n, set) (((set) >> (n)) & 1)
#define COUNT(set) (IN(0, set) + IN(1, set) + IN(2, set) + IN(3, set) + IN(4, set) + IN(5, set))

byte voters[NODES] = ALL - BIT(SUCCESSOR); /* by the end of the node's log */
byte former[NODES]; /* lost its vote by an entry that the node does not know to be committed */
byte last[NODES];   /* the last entry. Entries are numbered in the order in which they were made */
byte entries, elections, leader;
bit may_lead = 1;   /* the leader has committed an entry of its term, */
bit may_change = 1; /* and all of its log */
byte n, other, support;
hidden byte lost, has_winner, supporters[NODES];

#define IS_MAJORITY(set, of) (2 * COUNT((set) & voters[of]) > COUNT(voters[of]))
#define CAMPAIGNS(n) (IN(n, voters[n]) || (IN(n, former[n]) && BUG != FORMER_VOTER_WAITS))
#define VOTES(n) (IN(n, voters[n]) || BUG != LEARNER_REFUSES)
#define GIVES (!IN(SUCCESSOR, voters[leader]) && (BUG != TAKES_FIRST || COUNT(voters[leader]) % 2 == 0))
#define TAKES (COUNT(voters[leader]) == NODES - (BUG == TAKES_FIRST) && \
               (BUG != TAKES_FIRST || !IN(SUCCESSOR, voters[leader])))

/* Sets `support` to the nodes that would vote for node n. */
inline ask_for_votes() {
  support = 0;
  for (other : 0 .. NODES - 1) {
    support = support | (last[other] <= last[n] && VOTES(other)) << other
  }
}

inline append() {
  entries++; last[leader] = entries; may_change = 0
}

inline check_losses() {
  for (n : 0 .. NODES - 1) { ask_for_votes(); supporters[n] = support * CAMPAIGNS(n) }
  for (lost : 0 .. ALL) {
    has_winner = COUNT(lost) != TOLERATED;
    n = 0;
    do
    :: has_winner -> break
    :: else ->
       assert(n < NODES);
       has_winner = !IN(n, lost) && IS_MAJORITY(supporters[n] & ~lost, n); n++
    od
  }
}

active proctype cluster() {
  do
  :: atomic {
     select(n : 0 .. NODES - 1);
     if
     :: may_change && GIVES -> voters[leader] = voters[leader] | BIT(SUCCESSOR); append()
     :: may_change && TAKES && n != leader && n != SUCCESSOR ->
        voters[leader] = voters[leader] & ~BIT(n); former[leader] = BIT(n); append()
     :: /* A node gets the leader's log, and hears how much of it is committed. */
        may_lead || IN(n, voters[leader]) || BUG == LEARNER_RUNS_AHEAD ->
        voters[n] = voters[leader]; former[n] = former[leader]; last[n] = last[leader]
     :: /* The leader commits. */
        for (other : 0 .. NODES - 1) { support = support | (last[other] == last[leader]) << other }
        if
        :: IS_MAJORITY(support, leader) -> may_lead = 1; may_change = 1; former[leader] = 0
        :: else
        fi
     :: elections < ELECTIONS && CAMPAIGNS(n) ->
        ask_for_votes();
        if :: IS_MAJORITY(support, n) -> elections++; leader = n; may_lead = 0; append() :: else fi
     fi;
     d_step { check_losses(); n = 0; other = 0; support = 0 }
     }
  od
}
