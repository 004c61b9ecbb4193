/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/rescue.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/client/client.h"
#include "engine/control/control.h"

#define MS        1000000ull
#define ASK_NS    (500 * MS)
#define PAUSE_NS  (20 * MS)
#define QUESTIONS 1000u

struct rescue {
    struct world *world;
    struct client_core *core;
    void *memory;
    unsigned client;
    uint64_t accept_ns; /* that an election may take */
    bool has_ended;
    enum torc_status status;
    char text[8192];
};

static void step(void *context, struct torc_burst *burst)
{
    client_core_step(((struct rescue *)context)->core, burst);
}

struct rescue *rescue_create(
    struct world *world, const struct world_config *config, unsigned client)
{
    struct rescue *rescue = calloc(1, sizeof *rescue);
    struct client_config own = {.seeds = 1,
        .seed = {world_address(1, 0)},
        .random = config->seed ^ 0x2e5c0eull,
        .requests = 1,
        .partitions_max = 512,
        .members_max = WORLD_NODES_MAX + 1,
        .destinations_max = 27,
        .is_signed = config->protect != 0 || config->key_files,
        .large = 1};
    client_config_defaults(&own);
    const size_t bytes = (client_core_bytes(&own) + 63) & ~(size_t)63;
    *rescue = (struct rescue){.world = world,
        .memory = memset(aligned_alloc(64, bytes), 0, bytes),
        .client = client,
        .accept_ns = 3000 * MS + 100 * config->heartbeat_ns};
    rescue->core = client_core_create(&own, rescue->memory, bytes);
    return rescue;
}

void rescue_destroy(struct rescue *rescue)
{
    free(rescue->memory);
    free(rescue);
}

static void fetched(void *context, enum torc_status status, uint32_t bytes)
{
    struct rescue *rescue = context;
    rescue->text[status == TORC_STATUS_OK ? 1 + bytes : 0] = 0;
    rescue->has_ended = true;
    rescue->status = status;
}

static void answered(void *context, enum torc_status status, const struct wire_answer *answer)
{
    struct rescue *rescue = context;
    (void)answer;
    rescue->has_ended = true;
    rescue->status = status;
}

bool rescue_has_ended(const struct rescue *rescue)
{
    return rescue->has_ended;
}

static bool has_ended(struct world *world, void *context)
{
    (void)world;
    return rescue_has_ended(context);
}

enum torc_status rescue_wait(struct rescue *rescue)
{
    if (!world_run_until(rescue->world, has_ended, rescue, 2 * rescue->accept_ns))
        abort(); /* the client has a deadline */
    return rescue->status;
}

/* What follows the name in its line; "" if there is none. */
static const char *value_of(const struct rescue *rescue, const char *name)
{
    char line[48];
    snprintf(line, sizeof line, "\n%s ", name);
    const char *found = strstr(rescue->text, line);
    return found != NULL ? found + strlen(line) : "";
}

static uint64_t number_of(const struct rescue *rescue, const char *name)
{
    return strtoull(value_of(rescue, name), NULL, 10);
}

static bool begins(const char *text, const char *word)
{
    return strncmp(text, word, strlen(word)) == 0;
}

static struct rescue_report read_report(const struct rescue *rescue, uint64_t asked_ns)
{
    struct rescue_report report = {.is_ready = begins(value_of(rescue, "state"), "ready"),
        .node = (unsigned)number_of(rescue, "node"),
        .number = (uint32_t)number_of(rescue, "number"),
        .incarnation =
            number_of(rescue, "incarnation.high") << 32 | number_of(rescue, "incarnation.low"),
        .served = (unsigned)number_of(rescue, "partitions.served"),
        .on_disk = (unsigned)number_of(rescue, "partitions.on_disk"),
        .without_data = (unsigned)number_of(rescue, "partitions.lost")};
    /* The text may be that old, and the node's clock may be slow. */
    const uint64_t age_ns =
        number_of(rescue, "safe_ms") * (MS + MS / 1000) + CONTROL_STATS_FRESH_NS;
    if (number_of(rescue, "safe_ms") != 0)
        report.safe_ns = age_ns < asked_ns ? asked_ns - age_ns : 1;
    for (unsigned id = 1; id <= WORLD_NODES_MAX; id++) {
        char name[16];
        snprintf(name, sizeof name, "member.%u", id);
        const char *fate = strstr(value_of(rescue, name), "fate=");
        report.lost |= (unsigned)(fate != NULL && !begins(fate, "fate=survives")) << id;
        report.silent |= (unsigned)(fate != NULL && begins(fate, "fate=silent")) << id;
    }
    snprintf(report.why, sizeof report.why, "%.*s", (int)strcspn(value_of(rescue, "why"), "\n"),
        value_of(rescue, "why"));
    return report;
}

struct rescue_report rescue_ask(struct rescue *rescue, unsigned id)
{
    for (unsigned i = 0; i < QUESTIONS; i++) {
        const uint64_t asked_ns = world_now_ns(rescue->world);
        rescue->has_ended = false;
        rescue->text[0] = '\n';
        if (client_core_info_at(rescue->core, world_address(id, 0), WIRE_INFO_RECOVERY,
                (uint8_t *)rescue->text + 1, sizeof rescue->text - 2, asked_ns + ASK_NS, fetched,
                rescue) != 0)
            abort();
        world_client(rescue->world, rescue->client, step, rescue);
        (void)rescue_wait(rescue);
        if (number_of(rescue, "newest") != 0)
            id = (unsigned)number_of(rescue, "newest");
        else if (!begins(value_of(rescue, "state"), "working"))
            return read_report(rescue, asked_ns);
        world_run(rescue->world, PAUSE_NS);
    }
    return (struct rescue_report){0};
}

void rescue_accept(struct rescue *rescue, const struct rescue_report *report)
{
    const struct wire_admin question = {.verb = WIRE_VERB_RECOVER, .first = report->number};
    rescue->has_ended = false;
    if (client_core_admin_at(rescue->core, world_address(report->node, 0), report->incarnation,
            &question, world_now_ns(rescue->world) + rescue->accept_ns, answered, rescue) != 0)
        abort();
    world_client(rescue->world, rescue->client, step, rescue);
}
