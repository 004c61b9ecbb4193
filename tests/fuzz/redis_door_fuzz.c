/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A client of the Redis door sends anything at all, cut into pieces of any size, over a store that
 * the test plays. What it reads must be whole replies of the protocol, however wild the requests
 * were, and the door must give back all memory.
 */
#include "tests/redis/table.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Reads one reply at `at`. Returns its end, or traps. */
static const uint8_t *skip_reply(const uint8_t *at, const uint8_t *end)
{
    const uint8_t *line = memchr(at, '\n', (size_t)(end - at));
    if (line == NULL || line == at || line[-1] != '\r' || strchr("+-:$*%_>=", at[0]) == NULL)
        __builtin_trap();
    const long count = strtol((const char *)at + 1, NULL, 10);
    const uint8_t type = *at;
    at = line + 1;
    if (type == '$' || type == '=')
        at += count < 0 ? 0 : count + 2;
    for (long i = 0; i < (type == '%' ? 2 * count : count) && strchr("*%>", type) != NULL; i++)
        at = skip_reply(at, end);
    if (at > end)
        __builtin_trap();
    return at;
}

static void hear(struct connection *connection)
{
    while (connection->sent != connection->out.used) {
        const uint8_t *end = connection->out.bytes + connection->out.used;
        for (const uint8_t *at = connection->out.bytes + connection->sent; at != end;)
            at = skip_reply(at, end);
        connection_taken(connection, connection->out.used - connection->sent);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    played_size(500);
    /* The first byte: how it is cut, and how the door is set. */
    struct table *table = lay_with(
        data[0] & 1 ? DOOR_ORDER_KEY : DOOR_ORDER_CONNECTION, "", data[0] & 2 ? 40000 : 1 << 24);
    const size_t at_once = data[0] & 4 ? SIZE_MAX : 1 + data[0] / 8;
    table->settings.exec = (enum door_exec)(data[0] & 1);
    for (size_t at = 1; at < size;) {
        size_t space;
        uint8_t *to = connection_space(table->connection, &space);
        if (space != 0) {
            space = space < at_once ? space : at_once;
            space = space < size - at ? space : size - at;
            memcpy(to, data + at, space);
            at += space;
            connection_received(table->connection, space);
        } else if (played_step(data[0] & 16) == 0 &&
                   table->connection->sent == table->connection->out.used) {
            break; /* it takes nothing more */
        }
        hear(table->connection);
    }
    while (played_step(data[0] & 16) != 0)
        hear(table->connection);
    hear(table->connection);
    clear(table);
    return 0;
}
