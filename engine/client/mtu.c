/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How long packets between this client and its nodes may be.
 *
 * A client begins with the longest packets, which need an MTU of WIRE_MTU_FULL. A tunnel on the
 * path carries less, and one of two things shows it:
 *
 *   The client's port refuses a packet, and the kernel knows the path's MTU (client_core_mtu).
 *
 *   The network drops long packets silently. Then requests or their answers get lost
 *   again and again, and a search finds the length (as in RFC 8899, but for all lengths at once):
 *
 *     client -- INFO of 1476, 1460, ... 576 bytes --> node
 *            <-- CHUNK of 1420, 1400, ... ----------          1420 is what passes both ways
 *
 * One length serves for all nodes, since the tunnel is most often at the client's end. Yet one node
 * may be narrower than the others. So a node that passes the search does not clear the others.
 */
#include "engine/base/mutant.h"
#include "engine/base/text.h"
#include "engine/client/core.h"

#define ROUNDS    4u            /* of probes, so that a lost packet does not count */
#define ROUND_NS  100000000u    /* for an answer to come */
#define PAUSE_NS  1000000000u   /* between searches; doubled by each that changes nothing */
#define DOUBLINGS 9u            /* at most: 8.5 minutes */
#define LONGER_NS 600000000000u /* until longer packets are tried: 10 minutes, as in RFC 8899 */

/* Plain Ethernet; Google's networks; VXLAN; WireGuard; IPsec. The last three are too small. */
static const uint16_t mtu_of[] = {
    WIRE_MTU_FULL, 1460, 1450, 1420, 1400, 1340, WIRE_MTU_MIN, 1200, 1000, 576};
#define LENGTHS ((uint32_t)(sizeof mtu_of / sizeof mtu_of[0]))

/* The short probe to the seed whose silence began the search. */
#define FIRST_SEED_PROBE LENGTHS /* its number; other probes have the index of their length */
#define FIRST_SEED_SHARE 4u      /* it is sent after this share of fetch_retry_ns */

/* ---- another length ---- */

/* Sends writes in fragments if they no longer fit a packet, and makes fragments shorter. */
static void shorten_all(struct client_core *core)
{
    for (uint32_t i = 0; i < core->config.requests; i++) {
        struct client_request *request = &core->requests[i];

        if (request->state == CLIENT_FREE || client_is_read(request) || request->wants_large ||
            client_payload(request) <= core->payload_max)
            continue;
        request->wants_large = true;
        if (request->state >= CLIENT_PENDING && !request->opening)
            client_delay(core, request, 0);
    }
    for (uint32_t i = 0; i < core->config.large; i++) {
        struct client_large *large = &core->large[i];
        if (large->request != CLIENT_NONE && large->active &&
            !client_is_read(&core->requests[large->request]))
            client_put_fragments_shorten(core, large);
    }
}

void client_packets_are(struct client_core *core, uint32_t packet_bytes)
{
    const uint32_t before = core->packet_bytes;
    if (packet_bytes == before)
        return;
    core->packet_bytes = packet_bytes;
    core->payload_max = packet_bytes - WIRE_AUTH_BYTES - WIRE_PACKET_MIN -
                        (uint32_t)(sizeof(struct wire_frame) + sizeof(struct wire_request));
    core->mtu.longer_ns = packet_bytes < WIRE_PACKET_BYTES ? core->now_ns + LONGER_NS : 0;
    if (before == 0)
        return; /* the client begins */
    core->counters.mtu_changes++;
    if (packet_bytes < before)
        shorten_all(core);
    client_fetch_again(core);
}

/* Reports an MTU that is too small. It is between `mtu` and `max`. */
static void too_small(struct client_core *core, struct torc_addr to, uint32_t mtu, uint32_t max)
{
    struct text text;
    text_init(&text, core->mtu.text, sizeof core->mtu.text);
    text_add(&text, "the path to ");
    text_add_address(&text, to.ip, to.port);
    text_add(&text, " has an MTU of ");
    text_add_number(&text, mtu);
    if (max != mtu) {
        text_add(&text, " to ");
        text_add_number(&text, max);
    }
    text_add(&text, " bytes, and torc needs ");
    text_add_number(&text, WIRE_MTU_MIN);
    text_add(&text, ": raise it on the interface or tunnel in between");
    core->trouble = core->mtu.text;
    for (uint32_t i = 0; i < core->config.seeds; i++)
        if (core->config.seed[i].ip == to.ip && core->config.seed[i].port == to.port)
            core->mtu.small_seeds |= 1u << i;
    core->mtu.narrow =
        core->ring == NULL && core->mtu.small_seeds == (1u << core->config.seeds) - 1;
}

void client_core_mtu(struct client_core *core, struct torc_addr to, uint32_t mtu)
{
    if (mtu < WIRE_MTU_MIN)
        too_small(core, to, mtu, mtu);
    else if (client_mtu_packet_bytes(core, mtu) < core->packet_bytes)
        client_packets_are(core, client_mtu_packet_bytes(core, mtu));
}

/* ---- the search ---- */

static void search(struct client_core *core, struct torc_addr node)
{
    struct client_mtu *mtu = &core->mtu;
    mtu->searching = mtu->may_lengthen = true;
    mtu->to = node;
    mtu->nonce = client_random(core) << 32;
    mtu->answered = 0;
    mtu->rounds = 0;
    mtu->due_ns = core->now_ns;
    mtu->first_ns = UINT64_MAX;
    core->counters.mtu_searches++;
}

/* Returns the node's bit in `searched`; all bits if it is not known as a member. */
static uint64_t member_bit(const struct client_core *core, struct torc_addr node)
{
    const struct ring *ring = core->ring;
    for (uint32_t i = 0; ring != NULL && i < ring->members && !MUTANT(wide_node_clears_all); i++)
        if (ring->member[i].address.ip == node.ip && ring->member[i].address.port == node.port)
            return UINT64_C(1) << i % 64;
    return UINT64_MAX;
}

void client_mtu_suspect(struct client_core *core, struct torc_addr node)
{
    struct client_mtu *mtu = &core->mtu;
    if (mtu->searching || MUTANT(mtu_unsearched))
        return;
    if (core->now_ns >= mtu->next_ns)
        mtu->searched = 0;
    const uint64_t bit = member_bit(core, node);
    if ((mtu->searched & bit) != 0)
        return;
    mtu->searched |= bit;
    search(core, node);
    mtu->may_lengthen = false;
    if (core->ring == NULL && core->config.seeds > 1 && !MUTANT(search_stays_with_the_dead)) {
        mtu->first = node;
        mtu->first_ns = core->now_ns + core->config.fetch_retry_ns / FIRST_SEED_SHARE;
    }
}

void client_mtu_look(struct client_core *core, struct torc_addr node)
{
    core->mtu.vain = 0;
    core->mtu.next_ns = 0;
    if (!core->mtu.searching)
        search(core, node);
}

/* Returns the index of the longest probe that was answered; LENGTHS: none was. */
static uint32_t longest(const struct client_mtu *mtu)
{
    return mtu->answered == 0 ? LENGTHS : (uint32_t)__builtin_ctz(mtu->answered);
}

uint32_t client_mtu_passes(const struct client_core *core)
{
    const uint32_t best = core->mtu.searching ? longest(&core->mtu) : LENGTHS;
    if (best == LENGTHS || mtu_of[best] < WIRE_MTU_MIN)
        return core->packet_bytes;
    const uint32_t passes = client_mtu_packet_bytes(core, mtu_of[best]);
    return passes < core->packet_bytes ? passes : core->packet_bytes;
}

static bool probe(struct client_core *core, struct torc_addr to, uint32_t number, uint32_t mtu)
{
    const struct wire_info info = {.kind = WIRE_INFO_RING};
    const struct wire_packet header = {.type = WIRE_INFO,
        .sender = core->config.account,
        .sender_worker = core->config.instance,
        .sender_incarnation = core->life,
        .number = core->mtu.nonce | CLIENT_INFO_LEVEL | number};
    return client_ask_control(core, &header, &info, client_mtu_packet_bytes(core, mtu), to);
}

/* Sends a probe of each length that is not known to pass. The shortest goes first: a socket joins a
 * packet and a shorter one behind it (GSO), and a bridge passes such a pair whatever its MTU. */
static void ask(struct client_core *core)
{
    struct client_mtu *mtu = &core->mtu;
    const uint32_t end = longest(mtu);
    if (core->ring == NULL)
        mtu->to = core->ring_fetch.to; /* the seed that is asked for the ring, in its turn */
    else if (mtu->rounds > 1 && mtu->answered == 0)
        mtu->to = client_draw_member(core); /* the first may be down */
    for (uint32_t i = end; i-- > 0;)
        if (!probe(core, mtu->to, i, mtu_of[i]))
            return;
}

void client_mtu_next_seed(struct client_core *core)
{
    const struct client_mtu *mtu = &core->mtu;
    const bool is_between_rounds = mtu->searching && core->now_ns < mtu->due_ns;
    if (is_between_rounds && mtu->answered == 0 && !MUTANT(search_stays_with_the_dead))
        ask(core);
}

/* Ends the search. If no probe was answered, the node is down, and the length stays. */
static void conclude(struct client_core *core)
{
    struct client_mtu *mtu = &core->mtu;
    const uint32_t before = core->packet_bytes, best = longest(mtu);
    mtu->searching = false;
    core->sent_long = false;
    if (best < LENGTHS && mtu_of[best] >= WIRE_MTU_MIN) {
        const uint32_t passes = client_mtu_packet_bytes(core, mtu_of[best]);
        if (passes < before || mtu->may_lengthen)
            client_packets_are(core, passes);
    } else if (best < LENGTHS) {
        too_small(core, mtu->to, mtu_of[best], mtu_of[best - 1] - 1u);
    }
    if (core->packet_bytes > before)
        mtu->searched = 0;
    if (core->packet_bytes != before)
        mtu->vain = 0;
    else if (core->now_ns < mtu->next_ns)
        return; /* another member's search began this pause */
    mtu->next_ns = core->now_ns + ((uint64_t)PAUSE_NS << mtu->vain);
    mtu->vain += mtu->vain < DOUBLINGS;
}

/* True until a piece of the first ring has come. From then on its length is known to pass, and
 * a change of length would only begin the fetch again. */
static bool awaits_first_piece(const struct client_core *core)
{
    const bool has_piece = core->ring_fetch.active && !core->ring_fetch.first;
    return core->ring == NULL && (!has_piece || MUTANT(probes_restart_ring));
}

static bool seeds_are_silent(const struct client_core *core)
{
    return awaits_first_piece(core) && core->ring_fetch.active && core->mtu.answered == 0;
}

/* The next seed may be down, and the first one only behind a tunnel. A short packet tells. */
static void probe_first_seed(struct client_core *core)
{
    core->mtu.first_ns = UINT64_MAX;
    if (seeds_are_silent(core))
        probe(core, core->mtu.first, FIRST_SEED_PROBE, WIRE_MTU_MIN);
}

/* Ends the wait for the present seed, whose late answer still counts, and makes the first one the
 * next in turn, if it still is a seed. */
static void return_to_first_seed(struct client_core *core)
{
    const struct client_config *config = &core->config;
    const struct torc_addr first = core->mtu.first;
    TORC_ASSERT(core->ring == NULL);
    core->mtu.first = (struct torc_addr){0}; /* a duplicate of its answer changes nothing */
    for (uint32_t i = 0; i < config->seeds; i++) {
        if (config->seed[i].ip == first.ip && config->seed[i].port == first.port) {
            core->seed_next = (i + config->seeds - 1) % config->seeds;
            core->ring_fetch.due_ns = core->now_ns;
        }
    }
}

bool client_mtu_chunk(struct client_core *core, uint64_t number, enum torc_status status)
{
    struct client_mtu *mtu = &core->mtu;
    const uint32_t length = (uint32_t)number ^ CLIENT_INFO_LEVEL;
    if (!mtu->searching || number >> 32 != mtu->nonce >> 32 || length > FIRST_SEED_PROBE)
        return false;
    if (length == FIRST_SEED_PROBE) {
        if (status == TORC_STATUS_OK && core->ring_fetch.tries != 0 && seeds_are_silent(core))
            return_to_first_seed(core);
        return true;
    }
    mtu->answered |= 1u << length;
    if (length == 0) {
        conclude(core);
    } else if (awaits_first_piece(core) && mtu_of[length] >= WIRE_MTU_MIN &&
               length == longest(mtu)) {
        /* So the ring can come. A longer probe may still be answered. */
        client_packets_are(core, client_mtu_packet_bytes(core, mtu_of[length]));
        mtu->may_lengthen |= !MUTANT(first_probe_stays);
    }
    return true;
}

uint64_t client_mtu_due(const struct client_core *core)
{
    const struct client_mtu *mtu = &core->mtu;
    if (!mtu->searching)
        return UINT64_MAX;
    return mtu->first_ns < mtu->due_ns ? mtu->first_ns : mtu->due_ns;
}

void client_mtu_step(struct client_core *core)
{
    struct client_mtu *mtu = &core->mtu;
    if (TORC_UNLIKELY(mtu->narrow) && !client_list_empty(&core->unrouted))
        client_dispatch_unrouted(core); /* refuses them */
    if (TORC_UNLIKELY(mtu->longer_ns != 0) && core->now_ns >= mtu->longer_ns &&
        core->ring != NULL && !mtu->searching) {
        mtu->longer_ns = core->now_ns + LONGER_NS;
        search(core, client_draw_member(core));
    }
    if (TORC_LIKELY(!mtu->searching))
        return;
    if (core->now_ns >= mtu->first_ns)
        probe_first_seed(core);
    if (core->now_ns < mtu->due_ns)
        return;
    if (mtu->rounds == ROUNDS) {
        conclude(core);
        return;
    }
    mtu->rounds++;
    mtu->due_ns = core->now_ns + ROUND_NS;
    ask(core);
}
