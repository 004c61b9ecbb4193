/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The planted bugs of feeds and waiting reads. They are a part of TEST_MUTANTS.
 */
#ifndef BASE_MUTANT_LIST_WATCH_H
#define BASE_MUTANT_LIST_WATCH_H

#define WATCH_MUTANTS(X)                                                                           \
    X(feed_drops_silently, "a feed drops an event, and still claims to have it")                   \
    X(feed_skips_long_event, "a feed leaves out an event that is too long, and says nothing")      \
    X(joiner_claims_events, "a member claims to have the events before its snapshot")              \
    X(new_feed_claims_past,                                                                        \
        "a member claims to have the changes from before the bucket had a feed")                   \
    X(watch_outlives_loss, "a position counts in a chain that has begun again")                    \
    X(watch_outlives_damage, "a position counts although its entries were lost with a log")        \
    X(watch_in_any_cluster, "a position counts in a cluster that was created again")               \
    X(events_pass_all, "one read passes the events of others in all its positions")                \
    X(leaver_forgets_events, "a member that leaves a chain and joins again has no earlier events") \
    X(past_claims_new_feed, "a member's earlier events count for a bucket that had no feed then")  \
    X(past_drops_silently, "a member claims to have earlier events that it has dropped since")     \
    X(watch_misses_child, "a watch stays with the parent of a division")                           \
    X(watch_sleeps_through,                                                                        \
        "a waiting watch is not woken while the events of others fill the feed")                   \
    X(idle_watch_stays_behind, "an idle position does not move on when its chain changes")         \
    X(events_repeated, "events of one version come again after an answer that ended among them")   \
    X(events_cut_short, "an answer that ends among the events of a version claims to have all")    \
    X(events_of_all_accounts, "an account gets the events of keys that are not its own")           \
    X(gap_unreported, "a watch begins again without reporting a gap")                              \
    X(watch_asks_one_member, "a watch reports a gap although another member has the events")       \
    X(waiter_not_woken, "a change sends no hint to its waiters")                                   \
    X(held_read_not_woken, "a read that met a hold gets no hint when that ends")                   \
    X(wait_ends_unchanged, "a wait ends although its key has the version that it names")           \
    X(pop_leaves_element, "a pop returns an element, and leaves it in its collection")             \
    X(pop_hides_element, "a pop removes an element, and does not return it")                       \
    X(pop_settled_for_nobody, "torc-redis gives up a blocking pop that it goes on sending")        \
    X(runs_behind_abandoned, "commands run behind a blocked one whose client has left")            \
    X(subscribers_take_all, "subscribers that do not read may fill the memory together")           \
    X(popped_for_nobody, "torc-redis drops what it has popped for a client that is gone")          \
    X(blocked_overtakes, "a blocked command is served before those that have waited longer")       \
    X(subscriber_unbounded, "torc-redis keeps all messages for a subscriber that does not read")   \
    X(subscriber_misses_silently, "a subscriber stays connected although it has missed messages")  \
    X(observed_put_in_place, "a put takes the common path although its vnode is observed")

#endif
