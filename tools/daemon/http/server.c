/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/daemon/http/http.h"

#include <errno.h>
#include <microhttpd.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include <torc/account.h>
#include <torc/error.h>
#include <torc/version.h>

#include "drivers/net/socket/socket_address.h"
#include "drivers/os.h"
#include "tools/daemon/http/pages.h"
#include "tools/daemon/http/tls.h"

#define CONNECTIONS  32u
#define IDLE_S       10u
#define TLS_VERSIONS "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2:-RSA"

struct http {
    struct http_options options;
    struct MHD_Daemon *daemon;
    struct MHD_Connection *connection[CONNECTIONS]; /* that are open, the oldest first */
    unsigned connections;
};

/* ---- requests ---- */

/* Asks the node for each request, so that a removed account is refused at once. */
static struct torc_page answer_account(
    const struct http *http, struct MHD_Connection *connection, const char *path)
{
    struct torc_account account;
    char *secret = NULL, *name = MHD_basic_auth_get_username_password(connection, &secret);
    const int result = name != NULL && secret != NULL
                           ? http->options.calls.account(http->options.node, name, secret, &account)
                           : -TORC_EPERM;
    if (secret != NULL)
        explicit_bzero(secret, strlen(secret));
    MHD_free(secret);
    MHD_free(name);
    if (result == -TORC_EPERM)
        return pages_plain(MHD_HTTP_UNAUTHORIZED,
            "log in with the name and the secret of an account: torc account add NAME --admin\n");
    if (result != 0)
        return pages_no_answer(&http->options);
    if ((account.rights & pages_rights(path)) == 0)
        return pages_plain(MHD_HTTP_FORBIDDEN, "this account lacks the admin right\n");
    return pages_answer(&http->options, path);
}

static struct torc_page answer_to(const struct http *http, struct MHD_Connection *connection,
    const char *path, const char *method)
{
    if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 && strcmp(method, MHD_HTTP_METHOD_HEAD) != 0)
        return pages_plain(MHD_HTTP_METHOD_NOT_ALLOWED, "only GET and HEAD are known here\n");
    if (http->options.needs_login && pages_rights(path) != 0)
        return answer_account(http, connection, path);
    return pages_answer(&http->options, path);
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
    struct torc_page answer = answer_to(context, connection, path, method);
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
    if (answer.status == MHD_HTTP_METHOD_NOT_ALLOWED)
        MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, "GET, HEAD");
    if (answer.status == MHD_HTTP_UNAUTHORIZED)
        MHD_add_response_header(response, MHD_HTTP_HEADER_WWW_AUTHENTICATE, "Basic realm=\"torc\"");
    const enum MHD_Result queued = MHD_queue_response(connection, answer.status, response);
    MHD_destroy_response(response);
    return queued;
}

/* ---- connections ---- */

static void forget(struct http *http, const struct MHD_Connection *connection)
{
    unsigned kept = 0;
    for (unsigned i = 0; i < http->connections; i++)
        if (http->connection[i] != connection)
            http->connection[kept++] = http->connection[i];
    http->connections = kept;
}

/*
 * A new connection beyond CONNECTIONS ends the oldest one. So clients that send a byte now and then
 * cannot keep a health check out.
 */
static void count_connection(void *context, struct MHD_Connection *connection, void **unused,
    enum MHD_ConnectionNotificationCode event)
{
    struct http *http = context;
    (void)unused;
    if (event == MHD_CONNECTION_NOTIFY_CLOSED) {
        forget(http, connection);
        return;
    }
    if (http->connections == CONNECTIONS) {
        struct MHD_Connection *oldest = http->connection[0];
        const union MHD_ConnectionInfo *info =
            MHD_get_connection_info(oldest, MHD_CONNECTION_INFO_CONNECTION_FD);
        if (info != NULL)
            shutdown(info->connect_fd, SHUT_RDWR);
        forget(http, oldest);
    }
    http->connection[http->connections++] = connection;
}

/* ---- start and stop ---- */

static bool open_tls(const struct http_options *options, char *error, size_t error_bytes)
{
    char why[CERTIFICATE_ERROR_BYTES];
    if (options->certificate == NULL || http_tls_open(options, why))
        return true;
    return FAIL_WITH(false, error, error_bytes, "tls: %s", why);
}

bool http_check(const struct http_options *options, char *error, size_t error_bytes)
{
    const bool is_good = open_tls(options, error, error_bytes);
    if (is_good && options->certificate != NULL)
        (void)http_certificate_look();
    http_tls_close(options);
    return is_good;
}

static struct MHD_Daemon *start_daemon(struct http *http)
{
    union socket_address at = http->options.address;
    const sa_family_t family = at.any.sa_family;
    const bool has_tls = http->options.certificate != NULL;
    /* Without TLS, the list of options ends before those of TLS. */
    return MHD_start_daemon(MHD_USE_POLL | MHD_USE_INTERNAL_POLLING_THREAD |
                                (has_tls ? MHD_USE_TLS : 0) |
                                (family == AF_INET6 ? MHD_USE_DUAL_STACK : 0),
        ntohs(at.v4.sin_port), NULL, NULL, request, http, MHD_OPTION_SOCK_ADDR, &at,
        MHD_OPTION_CONNECTION_LIMIT, 2 * CONNECTIONS, MHD_OPTION_CONNECTION_TIMEOUT, IDLE_S,
        MHD_OPTION_NOTIFY_CONNECTION, count_connection, http,
        has_tls ? MHD_OPTION_HTTPS_CERT_CALLBACK2 : MHD_OPTION_END, http_tls_retrieve,
        MHD_OPTION_HTTPS_PRIORITIES, TLS_VERSIONS, MHD_OPTION_END);
}

struct http *http_start(const struct http_options *options, char *error, size_t error_bytes)
{
    struct http *http = malloc(sizeof *http);
    if (http == NULL)
        return FAIL_WITH(NULL, error, error_bytes, "not enough memory");
    *http = (struct http){.options = *options};
    http->options.certificate_look = options->certificate != NULL ? http_certificate_look : NULL;
    if (open_tls(&http->options, error, error_bytes)) {
        errno = 0;
        http->daemon = start_daemon(http);
        if (http->daemon != NULL)
            return http;
        snprintf(error, error_bytes, "cannot listen on %s: %s", options->address_text,
            errno != 0 ? strerror(errno) : "no thread or socket");
    }
    http_tls_close(&http->options);
    free(http);
    return NULL;
}

void http_stop(struct http *http)
{
    if (http == NULL)
        return;
    MHD_stop_daemon(http->daemon);
    http_tls_close(&http->options);
    free(http);
}

static enum certificate_age age_now(void)
{
    const struct certificate_expiry expiry = http_certificate_look();
    return certificate_age(&expiry, time(NULL));
}

const struct http_module torc_http_module = {
    .version = TORC_VERSION, .start = http_start, .certificate_age = age_now, .stop = http_stop};
