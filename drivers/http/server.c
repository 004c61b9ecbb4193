/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/http/http.h"

#include <arpa/inet.h>
#include <errno.h>
#include <microhttpd.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <torc/error.h>

#include "drivers/http/metrics.h"
#include "drivers/http/page.h"
#include "drivers/http/status_json.h"

#define CONNECTIONS    16u
#define IDLE_S         10u
#define TEXT_BYTES_MIN (64u << 10)
#define TEXT_BYTES_MAX (16u << 20)

struct http {
    struct torc_node *node;
    const char *version;
    struct MHD_Daemon *daemon;
};

struct answer {
    unsigned status; /* of HTTP */
    const char *type;
    char *body; /* from malloc */
    size_t bytes;
};

/* ---- what the node says ---- */

typedef int ask_node(struct torc_node *node, char *text, size_t bytes);

/* The text in memory from malloc; NULL: the node does not answer. */
static char *ask(const struct http *http, ask_node *question)
{
    int result = -TORC_ETOOBIG;
    char *text = NULL;
    for (size_t room = TEXT_BYTES_MIN; result == -TORC_ETOOBIG && room <= TEXT_BYTES_MAX;
         room *= 4) {
        free(text);
        text = malloc(room);
        result = text != NULL ? question(http->node, text, room) : -TORC_ENOMEM;
    }
    if (result >= 0)
        return text;
    free(text);
    return NULL;
}

static struct answer plain(unsigned status, const char *text)
{
    char *body = strdup(text);
    return (struct answer){
        status, "text/plain; charset=utf-8", body, body != NULL ? strlen(body) : 0};
}

static struct answer no_answer(void)
{
    return plain(
        MHD_HTTP_SERVICE_UNAVAILABLE, "the node does not answer: it is starting or stopping\n");
}

static struct answer json_answer(json_t *json)
{
    char *body = json_dumps(json, JSON_COMPACT);
    json_decref(json);
    return (struct answer){MHD_HTTP_OK, "application/json", body, body != NULL ? strlen(body) : 0};
}

/* ---- the pages ---- */

static struct answer answer_page(const struct http *http)
{
    (void)http;
    const size_t bytes = sizeof http_page;
    char *body = malloc(bytes);
    if (body != NULL)
        memcpy(body, http_page, bytes);
    return (struct answer){MHD_HTTP_OK, "text/html; charset=utf-8", body, bytes};
}

static struct answer answer_metrics(const struct http *http)
{
    struct answer answer = {MHD_HTTP_OK, "text/plain; version=0.0.4; charset=utf-8", NULL, 0};
    char *stats = ask(http, torc_node_stats), *status = ask(http, torc_node_status);
    FILE *out =
        stats != NULL && status != NULL ? open_memstream(&answer.body, &answer.bytes) : NULL;
    if (out != NULL) {
        const int result = metrics_write(out, stats, status, http->version);
        if (fclose(out) != 0 || result != 0) {
            free(answer.body);
            answer.body = NULL;
        }
    }
    free(stats);
    free(status);
    return answer.body != NULL ? answer : no_answer();
}

static struct answer answer_status(const struct http *http)
{
    char trouble[1024];
    char *text = ask(http, torc_node_status);
    if (text == NULL)
        return no_answer();
    json_t *status = status_json(text);
    free(text);
    torc_node_trouble(http->node, trouble, sizeof trouble);
    json_object_set_new(status, "node.id", json_integer(torc_node_id(http->node)));
    json_object_set_new(status, "node.name", json_string(torc_node_name(http->node)));
    json_object_set_new(
        status, "node.state", json_string(torc_node_state_name(torc_node_state(http->node))));
    json_object_set_new(status, "node.trouble", json_string(trouble));
    json_object_set_new(status, "node.version", json_string(http->version));
    return json_answer(status);
}

static struct answer answer_ring(const struct http *http)
{
    char *text = ask(http, torc_node_ring), *next = NULL;
    if (text == NULL)
        return no_answer();
    json_t *ring = json_array();
    for (char *line = strtok_r(text, "\n", &next); line != NULL;
         line = strtok_r(NULL, "\n", &next)) {
        json_t *members = json_array();
        for (char *at = strchr(line, ' '); at != NULL; at = strchr(at + 1, ' '))
            json_array_append_new(members, json_integer((json_int_t)strtoull(at, NULL, 10)));
        json_array_append_new(ring, members);
    }
    free(text);
    return json_answer(ring);
}

static struct answer answer_health(const struct http *http)
{
    (void)http;
    return plain(MHD_HTTP_OK, "ok\n");
}

/* A node that is degraded serves: what is wrong is told elsewhere. */
static struct answer answer_ready(const struct http *http)
{
    char text[1100], trouble[1024];
    const enum torc_node_state state = torc_node_state(http->node);
    if (state == TORC_NODE_SERVING || state == TORC_NODE_DEGRADED)
        return plain(MHD_HTTP_OK, "ok\n");
    torc_node_trouble(http->node, trouble, sizeof trouble);
    snprintf(text, sizeof text, "%s%s%s\n", torc_node_state_name(state),
        trouble[0] != 0 ? ": " : "", trouble);
    return plain(MHD_HTTP_SERVICE_UNAVAILABLE, text);
}

static const struct {
    const char *path;
    struct answer (*answer)(const struct http *http);
} pages[] = {
    {"/", answer_page},
    {"/metrics", answer_metrics},
    {"/status.json", answer_status},
    {"/ring.json", answer_ring},
    {"/healthz", answer_health},
    {"/readyz", answer_ready},
};

/* ---- requests ---- */

static struct answer answer_to(const struct http *http, const char *path, const char *method)
{
    if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 && strcmp(method, MHD_HTTP_METHOD_HEAD) != 0)
        return plain(MHD_HTTP_METHOD_NOT_ALLOWED, "only GET and HEAD are known here\n");
    for (size_t i = 0; i < sizeof pages / sizeof pages[0]; i++)
        if (strcmp(path, pages[i].path) == 0)
            return pages[i].answer(http);
    return plain(MHD_HTTP_NOT_FOUND,
        "not found: the paths are /, /metrics, /status.json, /ring.json, /healthz and /readyz\n");
}

/* libmicrohttpd calls it once for the head of a request, then for each piece of its body. */
static enum MHD_Result request(void *context, struct MHD_Connection *connection, const char *path,
    const char *method, const char *version, const char *body, size_t *body_bytes, void **seen)
{
    static int begun;
    (void)version;
    (void)body;
    if (*seen == NULL) {
        *seen = &begun;
        return MHD_YES;
    }
    if (*body_bytes != 0) {
        *body_bytes = 0; /* a body says nothing here */
        return MHD_YES;
    }
    struct answer answer = answer_to(context, path, method);
    if (answer.body == NULL)
        return MHD_NO; /* no memory: the connection is closed */
    struct MHD_Response *response =
        MHD_create_response_from_buffer(answer.bytes, answer.body, MHD_RESPMEM_MUST_FREE);
    if (response == NULL) {
        free(answer.body);
        return MHD_NO;
    }
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, answer.type);
    MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
    MHD_add_response_header(response, "Content-Security-Policy",
        "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; connect-src "
        "'self'; frame-ancestors 'none'");
    const enum MHD_Result queued = MHD_queue_response(connection, answer.status, response);
    MHD_destroy_response(response);
    return queued;
}

struct http *http_start(struct torc_node *node, struct torc_addr address, const char *version,
    char *error, size_t error_bytes)
{
    const struct sockaddr_in at = {.sin_family = AF_INET,
        .sin_port = htons(address.port),
        .sin_addr.s_addr = htonl(address.ip)};
    struct http *http = malloc(sizeof *http);
    if (http == NULL) {
        snprintf(error, error_bytes, "not enough memory");
        return NULL;
    }
    *http = (struct http){.node = node, .version = version};
    errno = 0;
    http->daemon = MHD_start_daemon(MHD_USE_AUTO | MHD_USE_INTERNAL_POLLING_THREAD, address.port,
        NULL, NULL, request, http, MHD_OPTION_SOCK_ADDR, &at, MHD_OPTION_CONNECTION_LIMIT,
        CONNECTIONS, MHD_OPTION_CONNECTION_TIMEOUT, IDLE_S, MHD_OPTION_END);
    if (http->daemon != NULL)
        return http;
    snprintf(error, error_bytes, "%s", errno != 0 ? strerror(errno) : "no thread or socket");
    free(http);
    return NULL;
}

void http_stop(struct http *http)
{
    if (http == NULL)
        return;
    MHD_stop_daemon(http->daemon);
    free(http);
}
