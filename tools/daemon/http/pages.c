/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/daemon/http/pages.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <torc/version.h>

#include "tools/common/verdict.h"
#include "tools/daemon/http/metrics.h"
#include "tools/daemon/http/page.h"

#define TEXT_BYTES_MIN (64u << 10)
#define TEXT_BYTES_MAX (16u << 20)
#define STALLED_NS     UINT64_C(15000000000) /* as for the watchdog of torcd.service */

enum { HTTP_OK = 200, HTTP_NOT_FOUND = 404, HTTP_SERVICE_UNAVAILABLE = 503 };

/* ---- what the node says ---- */

typedef int ask_node(struct torc_node *node, char *text, size_t bytes);

/* The text in memory from malloc; NULL: the node does not answer. */
static char *ask(const struct http_options *options, ask_node *question)
{
    int result = -TORC_ETOOBIG;
    char *text = NULL;
    for (size_t bytes = TEXT_BYTES_MIN; result == -TORC_ETOOBIG && bytes <= TEXT_BYTES_MAX;
         bytes *= 4) {
        free(text);
        text = malloc(bytes);
        result = text != NULL ? question(options->node, text, bytes) : -TORC_ENOMEM;
    }
    if (result >= 0)
        return text;
    free(text);
    return NULL;
}

/* The node's status with its verdict; NULL: the node does not answer. */
static json_t *ask_verdict(const struct http_options *options)
{
    char *text = ask(options, options->calls.status);
    if (text == NULL)
        return NULL;
    json_t *status = verdict_of_node(text, options->calls.id(options->node));
    free(text);
    return status;
}

struct torc_page pages_plain(unsigned status, const char *text)
{
    char *body = strdup(text);
    return (struct torc_page){
        status, "text/plain; charset=utf-8", body, body != NULL ? strlen(body) : 0};
}

struct torc_page pages_no_answer(const struct http_options *options)
{
    char progress[512], text[sizeof progress + 16];
    if (options->calls.state(options->node) == TORC_NODE_CREATED) {
        options->calls.trouble(options->node, progress, sizeof progress);
        snprintf(text, sizeof text, "starting: %s\n", progress);
        return pages_plain(HTTP_SERVICE_UNAVAILABLE, text);
    }
    return pages_plain(
        HTTP_SERVICE_UNAVAILABLE, "the node does not answer: it is starting or stopping\n");
}

static struct torc_page json_answer(json_t *json)
{
    char *body = json_dumps(json, JSON_COMPACT);
    json_decref(json);
    return (struct torc_page){HTTP_OK, "application/json", body, body != NULL ? strlen(body) : 0};
}

/* ---- the pages ---- */

static struct torc_page answer_page(const struct http_options *options)
{
    (void)options;
    const size_t bytes = sizeof http_page;
    char *body = malloc(bytes);
    if (body != NULL)
        memcpy(body, http_page, bytes);
    return (struct torc_page){HTTP_OK, "text/html; charset=utf-8", body, bytes};
}

static struct torc_page answer_metrics(const struct http_options *options)
{
    struct torc_page answer = {HTTP_OK, "text/plain; version=0.0.4; charset=utf-8", NULL, 0};
    char *stats = ask(options, options->calls.stats), *status = ask(options, options->calls.status);
    FILE *out =
        stats != NULL && status != NULL ? open_memstream(&answer.body, &answer.bytes) : NULL;
    if (out != NULL) {
        const int result = metrics_write(out, stats, status, options->version);
        if (options->certificate_look != NULL)
            metrics_write_certificate(out, options->certificate_look().end);
        if (fclose(out) != 0 || result != 0) {
            free(answer.body);
            answer.body = NULL;
        }
    }
    free(stats);
    free(status);
    return answer.body != NULL ? answer : pages_no_answer(options);
}

static struct torc_page answer_status(const struct http_options *options)
{
    struct torc_node *node = options->node;
    char health[1024];
    json_t *status = ask_verdict(options);
    if (status == NULL)
        return pages_no_answer(options);
    options->calls.trouble(node, health, sizeof health);
    if (options->cluster != NULL)
        json_object_set_new(status, "cluster.name", json_string(options->cluster));
    json_object_set_new(status, "node.id", json_integer(options->calls.id(node)));
    json_object_set_new(status, "node.name", json_string(options->calls.name(node)));
    json_object_set_new(
        status, "node.state", json_string(options->calls.state_name(options->calls.state(node))));
    json_object_set_new(status, "node.trouble", json_string(health));
    json_object_set_new(status, "node.version", json_string(options->version));
    return json_answer(status);
}

static struct torc_page answer_ring(const struct http_options *options)
{
    char *text = ask(options, options->calls.ring);
    if (text == NULL)
        return pages_no_answer(options);
    json_t *ring = status_ring_json(text);
    free(text);
    return json_answer(ring);
}

/* It does not ask the control thread, which may be the stalled one. */
static struct torc_page answer_health(const struct http_options *options)
{
    char text[128];
    if (options->still_ns(options->node) < STALLED_NS)
        return pages_plain(HTTP_OK, "ok\n");
    snprintf(text, sizeof text, "%s\n", CONDITION(thread_stalled)->message);
    return pages_plain(HTTP_SERVICE_UNAVAILABLE, text);
}

static struct torc_page answer_ready(const struct http_options *options)
{
    char why[1024], text[sizeof why + 1];
    if (options->calls.is_ready(options->node, why, sizeof why))
        return pages_plain(HTTP_OK, "ok\n");
    snprintf(text, sizeof text, "%s\n", why);
    return pages_plain(HTTP_SERVICE_UNAVAILABLE, text);
}

static const struct page {
    const char *path;
    struct torc_page (*answer)(const struct http_options *options);
    uint32_t rights; /* one of which an account needs; 0: load balancers ask without a login */
} pages[] = {
    {"/", answer_page, TORC_RIGHT_ADMIN},
    {"/metrics", answer_metrics, TORC_RIGHT_ADMIN | TORC_RIGHT_READ},
    {"/status.json", answer_status, TORC_RIGHT_ADMIN},
    {"/ring.json", answer_ring, TORC_RIGHT_ADMIN},
    {"/healthz", answer_health, 0},
    {"/readyz", answer_ready, 0},
};

static const struct page *find(const char *path)
{
    for (size_t i = 0; i < sizeof pages / sizeof *pages; i++)
        if (strcmp(path, pages[i].path) == 0)
            return &pages[i];
    return NULL;
}

uint32_t pages_rights(const char *path)
{
    const struct page *page = find(path);
    return page != NULL ? page->rights : 0;
}

struct torc_page pages_answer(const struct http_options *options, const char *path)
{
    const struct page *page = find(path);
    if (page != NULL)
        return page->answer(options);
    return pages_plain(HTTP_NOT_FOUND,
        "not found: the paths are /, /metrics, /status.json, /ring.json, /healthz and /readyz\n");
}

const struct http_module torc_pages_module = {.version = TORC_VERSION, .page = pages_answer};
