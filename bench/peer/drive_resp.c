/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The Redis protocol over a pool of connections. The calls of a turn go to an idle connection as
 * one pipeline, with one `confirm` behind them if any writes. A read ends with its own reply, a
 * write with that to `confirm`. No client library is used, since its allocations would count
 * against the peer.
 *
 * With type=hash, the load's keys are the fields of one hash. With type=list, a put pushes its
 * value onto one list, and a delete pops one from the other end.
 */
#include <arpa/inet.h>
#include <err.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <unistd.h>

#include "bench/peer/drive.h"

#define COMMAND_BYTES 256u /* beside its value */

struct connection {
    struct connection *next; /* idle one */
    int fd;
    struct load_call **call;
    uint32_t calls, replies;
    bool confirms;
    char *input;
    size_t input_bytes;
};

/* The commands for one type of data, each up to the load's key or value. */
static const struct type {
    const char *name;
    bool has_keys;
    const char *command[LOAD_KINDS];
} types[] = {
    {"string", true,
        {[LOAD_PUT] = "*3\r\n$3\r\nSET\r\n",
            [LOAD_GET] = "*2\r\n$3\r\nGET\r\n",
            [LOAD_DELETE] = "*2\r\n$3\r\nDEL\r\n"}},
    {"hash", true,
        {[LOAD_PUT] = "*4\r\n$4\r\nHSET\r\n$4\r\nhash\r\n",
            [LOAD_GET] = "*3\r\n$4\r\nHGET\r\n$4\r\nhash\r\n"}},
    {"list", false,
        {[LOAD_PUT] = "*3\r\n$5\r\nLPUSH\r\n$4\r\nlist\r\n",
            [LOAD_DELETE] = "*2\r\n$4\r\nRPOP\r\n$4\r\nlist\r\n"}},
};

static const struct type *type;
static struct connection *pool, *idle; /* the first idle one takes the calls that are submitted */
static char *output, *output_end;
static size_t buffer_bytes;
static const char *confirm, *expiry;

static const struct type *type_named(const char *name)
{
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (strcmp(types[i].name, name) == 0)
            return &types[i];
    errx(2, "type must be string, hash or list");
}

static void open_all(const struct load_plan *plan, uint32_t clients)
{
    const uint32_t count = (uint32_t)drive_number("connections", clients);
    const struct sockaddr_in to = {.sin_family = AF_INET,
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
        .sin_port = htons((uint16_t)drive_number("port", 0))};
    if (count == 0 || (plan->pace != LOAD_CLOSED && clients != 1))
        errx(2, "needs a connection, and with a rate one client");
    confirm = drive_text("confirm", "");
    expiry = drive_text("expiry", "");
    type = type_named(drive_text("type", "string"));
    if (*expiry != 0 && type != type_named("string"))
        errx(2, "only strings can have an expiry");
    buffer_bytes =
        plan->window * (plan->sizes.max + COMMAND_BYTES + strlen(expiry)) + strlen(confirm);
    output = output_end = drive_memory(buffer_bytes);
    pool = drive_memory(count * sizeof *pool);
    for (uint32_t i = 0; i < count; i++) {
        const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;
        if (fd < 0 || connect(fd, (const struct sockaddr *)&to, sizeof to) != 0)
            err(1, "connect");
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
        pool[i] = (struct connection){.next = idle,
            .fd = fd,
            .call = drive_memory(plan->window * sizeof(struct load_call *)),
            .input = drive_memory(buffer_bytes)};
        idle = &pool[i];
        drive_watch(fd, i);
    }
}

static void add_text(const char *text)
{
    output_end = mempcpy(output_end, text, strlen(text));
}

static void add_string(const void *data, size_t bytes)
{
    char head[24], *at = head + sizeof head;
    size_t rest = bytes;
    do
        *--at = (char)('0' + rest % 10);
    while ((rest /= 10) != 0);
    *--at = '$';
    output_end = mempcpy(output_end, at, (size_t)(head + sizeof head - at));
    add_text("\r\n");
    output_end = mempcpy(output_end, data, bytes);
    add_text("\r\n");
}

static bool submit(struct load_call *call)
{
    if (idle == NULL)
        return false;
    idle->call[idle->calls++] = call;
    idle->confirms |= call->kind != LOAD_GET && *confirm != 0;
    if (type->command[call->kind] == NULL)
        errx(2, "type=%s has no command for this kind of call", type->name);
    const bool expires = call->kind == LOAD_PUT && *expiry != 0;
    add_text(expires ? "*5\r\n$3\r\nSET\r\n" : type->command[call->kind]);
    if (type->has_keys)
        add_string(call->name, call->name_bytes);
    if (call->kind == LOAD_PUT)
        add_string(call->value, call->value_bytes);
    if (expires) {
        add_text("$4\r\nPXAT\r\n");
        add_string(expiry, strlen(expiry));
    }
    return true;
}

static uint64_t send_calls(uint32_t client)
{
    (void)client;
    if (output_end == output)
        return UINT64_MAX;
    if (idle->confirms) {
        add_text(confirm);
        add_text("\r\n");
    }
    if (write(idle->fd, output, (size_t)(output_end - output)) != output_end - output)
        err(1, "write");
    output_end = output;
    idle = idle->next;
    return UINT64_MAX;
}

/* Returns the end of the reply at `at`, or NULL if it is incomplete. */
static const char *parse(const char *at, const char *end, struct torc_result *answer)
{
    const char *next = memchr(at, '\n', (size_t)(end - at));
    if (next == NULL)
        return NULL;
    if (*at == '-')
        errx(1, "the server says: %.*s", (int)(next - at), at);
    next++;
    long number = *at == '+' ? 1 : strtol(at + 1, NULL, 10);
    if (*at == '*') { /* the numbers of WAITAOF */
        for (; number > 0 && next < end; next++)
            number -= *next == '\n';
        return number == 0 ? next : NULL;
    }
    if (number < 0 || (*at == ':' && number == 0)) {
        answer->status = TORC_STATUS_NOT_FOUND;
    } else if (*at == '$') {
        answer->value = (const void *)next;
        answer->value_bytes = (uint32_t)number;
        return end - next >= number + 2 ? next + number + 2 : NULL;
    }
    return next;
}

static void take_reply(struct connection *one, const struct torc_result *answer)
{
    const uint32_t index = one->replies++;
    if (index == one->calls) {
        for (uint32_t i = 0; i < one->calls; i++)
            if (one->call[i] != NULL)
                drive_ended(one->call[i], answer);
    } else if (!one->confirms || one->call[index]->kind == LOAD_GET) {
        drive_ended(one->call[index], answer);
        one->call[index] = NULL;
    }
    if (one->replies < one->calls + one->confirms)
        return;
    one->calls = one->replies = 0;
    one->confirms = false;
    one->next = idle;
    idle = one;
}

static void receive(uint32_t number)
{
    struct connection *one = &pool[number];
    const ssize_t got =
        read(one->fd, one->input + one->input_bytes, buffer_bytes - one->input_bytes);
    if (got <= 0)
        errx(1, "the server closed a connection");
    const char *at = one->input, *end = at + one->input_bytes + got;
    while (one->calls != 0) {
        struct torc_result answer = {.outcome = TORC_DONE, .status = TORC_STATUS_OK};
        const char *next = parse(at, end, &answer);
        if (next == NULL)
            break;
        take_reply(one, &answer);
        at = next;
    }
    one->input_bytes = (size_t)(end - at);
    memmove(one->input, at, one->input_bytes);
}

const struct drive_store drive_resp = {
    .open = open_all, .submit = submit, .send = send_calls, .receive = receive};
