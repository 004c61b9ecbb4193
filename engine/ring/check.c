/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Checks of a ring that comes from a configuration, or as an image from the network.
 */
#include <string.h>

#include "engine/ring/table.h"

static bool is_power_of_two(uint32_t value)
{
    return value != 0 && (value & (value - 1)) == 0;
}

const char *ring_class_fault(const struct ring_class *class)
{
    if (class->partitions < 1 || class->partitions > TORC_PARTITIONS_MAX)
        return "there must be 1 to 65536 partitions";
    if (class->divisions >= class->partitions)
        return "a class must begin with at least one partition";
    if (class->replicas < 1 || class->replicas > TORC_REPLICAS_MAX)
        return "there must be 1 to 8 replicas";
    if (class->hash != TORC_HASH_XXH3 && class->hash != TORC_HASH_SHA1)
        return "the hash must be xxh3 or sha1";
    if (!is_power_of_two(class->session_window))
        return "the class's session window must be a power of 2";
    if (!is_power_of_two(class->window))
        return "the class's window must be a power of 2";
    if (class->sessions == 0)
        return "the class must allow at least one session";
    if (class->min_members > TORC_REPLICAS_MAX)
        return "min_members must be 1 to 8";
    if (class->on_loss > RING_ON_LOSS_SALVAGE)
        return "on_loss must be wait, empty or salvage";
    if (class->durability > RING_DURABILITY_DISK)
        return "durability must be memory or disk";
    return NULL;
}

const char *ring_shape_fault(const struct ring_shape *shape)
{
    if (shape->cluster == 0)
        return "the cluster id must not be 0";
    if (shape->epoch == 0)
        return "the epoch must not be 0";
    if (shape->members < 1 || shape->members > TORC_NODES_MAX)
        return "there must be 1 to 1024 nodes";
    if (shape->classes < 1 || shape->classes > RING_CLASSES_MAX)
        return "there must be 1 to 64 classes";
    if (shape->claim != TORC_CLAIM_SPREAD && shape->claim != TORC_CLAIM_BLOCKS)
        return "the claim must be spread or blocks";
    const struct ring_class *first = &shape->class[0];
    uint64_t places = 0;
    for (uint16_t i = 0; i < shape->classes; i++) {
        const struct ring_class *class = &shape->class[i];
        const char *fault = ring_class_fault(class);
        places += class->partitions;
        if (fault != NULL)
            return fault;
        if (class->number != i)
            return "classes must be numbered from 0 on";
        if (class->session_window != first->session_window || class->sessions != first->sessions ||
            class->window != first->window || class->session_idle_ms != first->session_idle_ms)
            return "all classes must have the same limits of sessions and logs";
    }
    return places > RING_PLACES_MAX ? "there must be at most 65536 partitions in all classes"
                                    : NULL;
}

static const char *unused_fault(const struct ring_member *member)
{
    const struct ring_member unused = {.state = RING_MEMBER_UNUSED};
    bool empty = member->id == 0 && member->workers == 0 && member->address.ip == 0 &&
                 member->address.port == 0 && member->incarnation == 0 && member->rack == 0 &&
                 memcmp(member->name, unused.name, sizeof unused.name) == 0;
    return empty ? NULL : "a place of no member must be empty";
}

const char *ring_member_fault(const struct ring_member *member)
{
    if (member->state == RING_MEMBER_UNUSED)
        return unused_fault(member);
    if (member->id == 0)
        return "a node's id must not be 0";
    if (member->workers < 1 || member->workers > TORC_WORKERS_MAX)
        return "a node must have 1 to 64 workers";
    if ((uint32_t)member->address.port + member->workers - 1 > UINT16_MAX)
        return "a node's ports, one a worker, must not pass 65535";
    if (member->state > RING_MEMBER_UNUSED)
        return "a node is in a state that does not exist";
    if (memchr(member->name, 0, sizeof member->name) == NULL)
        return "a node's name must be shorter than 32 bytes";
    return NULL;
}

const char *ring_lengths_fault(const struct ring_chain_spec *chain, uint16_t replicas)
{
    if (chain->length > replicas + 1)
        return "a chain must have at most one member more than replicas";
    if (chain->length == 0 && (chain->flags & RING_CHAIN_WAITING) == 0)
        return "a chain without members must be waiting";
    if (chain->joined > 1 || (chain->joined != 0 && chain->length == 0))
        return "a chain must have at most one joiner, behind a tail";
    if (chain->leaver > chain->length)
        return "the one that is to leave must be a full member";
    return NULL;
}

const char *ring_chain_fault(
    const struct ring_spec *spec, const struct ring_chain_spec *chain, uint16_t replicas)
{
    if (chain->epoch == 0 || chain->epoch > spec->epoch)
        return "a chain epoch must be 1 to the ring's epoch";
    if (chain->begun == 0 || chain->begun > chain->epoch)
        return "a chain must have begun at an epoch of 1 to its own";
    return ring_replicas_fault(spec, chain, replicas);
}

const char *ring_replicas_fault(
    const struct ring_spec *spec, const struct ring_chain_spec *chain, uint16_t replicas)
{
    const char *fault = ring_lengths_fault(chain, replicas);
    for (int i = 0; fault == NULL && i < chain->length + chain->joined; i++) {
        const struct ring_replica replica = chain->replica[i];
        if (replica.member >= spec->members)
            return "a chain has a member that does not exist";
        if (replica.worker >= spec->member[replica.member].workers) /* an unused member has none */
            return "a chain has a worker that does not exist";
        for (int before = 0; before < i; before++)
            if (chain->replica[before].member == replica.member)
                return "a chain has a member twice";
    }
    return fault;
}
