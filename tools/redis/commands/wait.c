/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/commands/wait.h"

#include "engine/client/ring/outdated.h"
#include "engine/ring/ring.h"
#include "lib/client/client_host.h"
#include "tools/redis/commands/commands.h"
#include "tools/redis/session/connection.h"

#define REFRESH_NS       UINT64_C(200000000)
#define RING_PATIENCE_MS 1000 /* how long a WAIT that does not block waits for a newer ring */
_Static_assert(RING_CLASSES_MAX <= 64, "a bit for each");

/* Returns the bit of a bucket's class, or 0 if there is no such bucket. */
static uint64_t class_bit(const struct torc_client *client, uint16_t bucket)
{
    const struct ring_class *class = client_bucket_class(client, bucket);
    return class != NULL ? UINT64_C(1) << class->number : 0;
}

static struct written *record_of(struct connection *connection)
{
    struct written *written = &connection->written;
    if (written->is_confirmed)
        *written = (struct written){.has_unknown = written->has_unknown};
    return written;
}

void wait_note_write(struct connection *connection, uint16_t bucket, struct torc_bytes key)
{
    struct written *written = record_of(connection);
    const struct torc_client *client = connection->login->client;
    if (written->count == WRITTEN_MAX + written->anchors || key.bytes == 0)
        written->classes |= class_bit(client, bucket);
    else if (client_locate(client, bucket, key.data, key.bytes, NULL,
                 &written->partition[written->count]) == 0)
        written->count++;
}

/* An anchor key gets a further entry, so that it takes none from the connection's own writes. */
void wait_note_anchor(struct connection *connection, uint16_t bucket, struct torc_bytes key)
{
    struct written *written = record_of(connection);
    written->anchors += written->anchors < WRITTEN_MAX;
    wait_note_write(connection, bucket, key);
}

/* ---- counting ---- */

/* Numbers of replicas besides the first, each the lowest among some partitions. */
struct copies {
    int64_t present, configured;
};

static void count_partition(
    const struct ring *ring, uint32_t number, uint32_t partition, struct copies *copies)
{
    /* The cluster may have been created again since the write. */
    if (number >= ring->classes || partition >= ring->class[number].partitions) {
        *copies = (struct copies){0};
        return;
    }
    const struct ring_class *class = &ring->class[number];
    if (ring_class_is_retired(class))
        return; /* the write was removed with its bucket */
    const int64_t length = ring->chain_length[class->first + partition];
    if (class->replicas - 1 < copies->configured)
        copies->configured = class->replicas - 1;
    if (length - 1 < copies->present)
        copies->present = length != 0 ? length - 1 : 0;
}

static struct copies count_copies(const struct connection *connection)
{
    const struct written *written = &connection->written;
    const struct torc_client *client = connection->login->client;
    const struct ring *ring = client_ring_table(client);
    struct copies copies = {INT64_MAX, INT64_MAX};
    if (ring == NULL || written->has_unknown)
        return (struct copies){0};
    const uint64_t classes = written->count != 0 || written->classes != 0
                                 ? written->classes
                                 : class_bit(client, connection_bucket(connection).id);
    for (uint32_t i = 0; i < written->count; i++)
        count_partition(
            ring, written->partition[i] >> 16, written->partition[i] & UINT16_MAX, &copies);
    for (uint32_t number = 0; number < ring->classes; number++)
        for (uint32_t i = 0; (classes >> number & 1) != 0 && i < ring->class[number].partitions;
             i++)
            count_partition(ring, number, i, &copies);
    if (copies.configured == INT64_MAX)
        return (struct copies){0};
    /* A chain has one member more while a replica moves. */
    copies.present = copies.present < copies.configured ? copies.present : copies.configured;
    return copies;
}

/* A write that was under way when a replica failed is answered by the shorter chain, before the
 * client has the ring that shows it. */
static bool awaits_ring(const struct connection *connection)
{
    return client_core_ring_is_outdated(connection->login->client->core);
}

/* ---- the command ---- */

/* Returns an error, or NULL. */
static const char *read_arguments(const struct words *words, int64_t *wanted, int64_t *timeout_ms)
{
    if (!word_number(word_at(words, 1), wanted))
        return ERROR_NOT_A_NUMBER;
    if (!word_number(word_at(words, 2), timeout_ms))
        return "ERR timeout is not an integer or out of range";
    return *timeout_ms < 0 ? "ERR timeout is negative" : NULL;
}

static void resume(struct command *command)
{
    command->resume = NULL;
    command_extend(command);
    connection_resume(command->connection);
}

/* WAIT blocks only with "wait: block". Even then it does not wait for more replicas than are
 * configured, since those never come. */
static bool lacks_replicas(const struct connection *connection, int64_t wanted)
{
    const struct copies copies = count_copies(connection);
    const int64_t present = awaits_ring(connection) ? 0 : copies.present;
    return connection->proxy->settings->wait_blocks && present < wanted &&
           present < copies.configured;
}

bool wait_delays(struct command *command)
{
    struct connection *connection = command->connection;
    const uint64_t now_ns = connection->proxy->now_ns;
    int64_t wanted = 0, timeout_ms = 0;
    if (command->resume == resume || connection->running != 0)
        return true;
    const bool is_queued = connection->transaction != NULL && connection->transaction->is_open;
    if (is_queued || connection->has_finished ||
        read_arguments(&command->words, &wanted, &timeout_ms) != NULL)
        return false;
    /* This may run in the callback of the last write, where awaits_ring does not know it yet. */
    if (command->begun_ns == 0) {
        command->begun_ns = now_ns;
        proxy_wait(command, resume);
        return true;
    }
    const int64_t waited_ms = (int64_t)((now_ns - command->begun_ns) / 1000000);
    const bool may_learn_more = awaits_ring(connection) && waited_ms < RING_PATIENCE_MS;
    const bool is_over = timeout_ms != 0 && waited_ms >= timeout_ms;
    if (is_over || !(may_learn_more || lacks_replicas(connection, wanted)))
        return false;
    if (now_ns >= connection->written.refresh_ns) {
        connection->written.refresh_ns = now_ns + REFRESH_NS;
        client_want_ring(connection->login->client);
    }
    proxy_wait(command, resume);
    return true;
}

void answer_wait(struct command *command)
{
    struct connection *connection = command->connection;
    int64_t wanted, timeout_ms;
    const char *error = read_arguments(&command->words, &wanted, &timeout_ms);
    if (error != NULL) {
        reply_error(&command->reply, "%s", error);
        return;
    }
    const struct copies copies = count_copies(connection);
    const int64_t present = awaits_ring(connection) ? 0 : copies.present;
    connection->written.is_confirmed = present != 0 && present == copies.configured;
    connection->written.has_unknown = false;
    reply_number(&command->reply, present);
}
