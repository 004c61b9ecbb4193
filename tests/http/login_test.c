/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Logins and TLS of the status page: the real server on loopback, before a node that is played.
 */
#include "tools/daemon/http/http.h"

#include <arpa/inet.h>
#include <gnutls/x509.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <torc/account.h>
#include <torc/error.h>

#include "tests/harness/group.h"

#define PATIENCE_MS 5000 /* for the server's thread; it closes idle connections only after 10 s */
#define CONNECTIONS 32u  /* that the server keeps */

/* ---- the played node: an account is named for its one right, and all have the same secret ---- */

static _Atomic int node_refusal; /* the node's answer to every login; 0: it checks them */
static _Atomic uint64_t node_still_ns;
static _Atomic bool node_catches_up;

int torc_node_account(
    struct torc_node *node, const char *name, const char *secret, struct torc_account *account)
{
    (void)node;
    *account = (struct torc_account){.rights = strcmp(name, "admin") == 0  ? TORC_RIGHT_ADMIN
                                               : strcmp(name, "read") == 0 ? TORC_RIGHT_READ
                                                                           : TORC_RIGHT_WRITE};
    return strcmp(secret, "secret") == 0 ? node_refusal : -TORC_EPERM;
}

int torc_node_stats(struct torc_node *node, char *text, size_t bytes)
{
    (void)node;
    return snprintf(text, bytes, "node.id 1\n");
}

int torc_node_status(struct torc_node *node, char *text, size_t bytes)
{
    return torc_node_stats(node, text, bytes);
}

int torc_node_ring(struct torc_node *node, char *text, size_t bytes)
{
    return torc_node_stats(node, text, bytes);
}

void torc_node_trouble(const struct torc_node *node, char *text, size_t bytes)
{
    (void)node;
    memset(text, 0, bytes);
}

enum torc_node_state torc_node_state(const struct torc_node *node)
{
    (void)node;
    return TORC_NODE_SERVING;
}

bool torc_node_is_ready(const struct torc_node *node, char *why, size_t bytes)
{
    (void)node;
    snprintf(why, bytes, "no replicas yet");
    return !node_catches_up;
}

const char *torc_node_state_name(enum torc_node_state state)
{
    (void)state;
    return "serving";
}

uint32_t torc_node_id(const struct torc_node *node)
{
    (void)node;
    return 1;
}

const char *torc_node_name(const struct torc_node *node)
{
    (void)node;
    return "n1";
}

static uint64_t still_ns(const struct torc_node *node)
{
    (void)node;
    return node_still_ns;
}

static void ignore_line(struct torc_node *node, const char *line)
{
    (void)node;
    (void)line;
}

/* ---- the server and its files ---- */

static struct http *server;
static struct http_options options;
static struct sockaddr_in address;
static char folder[32], chain_path[48], key_path[48];

/* Replaces a file, as programs that renew certificates do. */
static void replace_file(const char *path, const void *bytes, size_t count)
{
    char draft[48];
    snprintf(draft, sizeof draft, "%s/XXXXXX", folder);
    const int file = mkstemp(draft);
    assert_int_equal(write(file, bytes, count), count);
    close(file);
    assert_int_equal(rename(draft, path), 0);
}

/* Writes a new key, and a certificate with this serial number that the key has signed. */
static void write_certificate(uint8_t serial)
{
    gnutls_x509_privkey_t key;
    gnutls_x509_crt_t certificate;
    char pem[2048];
    size_t bytes = sizeof pem;
    assert_int_equal(gnutls_x509_privkey_init(&key), 0);
    assert_int_equal(gnutls_x509_privkey_generate(key, GNUTLS_PK_ECDSA, 256, 0), 0);
    assert_int_equal(gnutls_x509_crt_init(&certificate), 0);
    gnutls_x509_crt_set_key(certificate, key);
    gnutls_x509_crt_set_dn(certificate, "CN=torc", NULL);
    gnutls_x509_crt_set_serial(certificate, &serial, sizeof serial);
    gnutls_x509_crt_set_activation_time(certificate, time(NULL));
    gnutls_x509_crt_set_expiration_time(certificate, time(NULL) + 3600);
    assert_int_equal(gnutls_x509_crt_sign2(certificate, certificate, key, GNUTLS_DIG_SHA256, 0), 0);
    assert_int_equal(gnutls_x509_crt_export(certificate, GNUTLS_X509_FMT_PEM, pem, &bytes), 0);
    replace_file(chain_path, pem, bytes);
    bytes = sizeof pem;
    assert_int_equal(gnutls_x509_privkey_export(key, GNUTLS_X509_FMT_PEM, pem, &bytes), 0);
    replace_file(key_path, pem, bytes);
    gnutls_x509_crt_deinit(certificate);
    gnutls_x509_privkey_deinit(key);
    options.certificate = chain_path;
    options.key = key_path;
}

static void start_server(void)
{
    char error[512] = "";
    socklen_t bytes = sizeof address;
    const int probe = socket(AF_INET, SOCK_STREAM, 0); /* finds a free port */
    address = (struct sockaddr_in){AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    assert_int_equal(bind(probe, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(getsockname(probe, (struct sockaddr *)&address, &bytes), 0);
    close(probe);
    options.address.v4 = address;
    server = http_start(&options, error, sizeof error);
    assert_string_equal(error, "");
}

static int set_up(void **state)
{
    (void)state;
    node_refusal = 0;
    options = (struct http_options){.calls = http_linked_calls(),
        .version = "0",
        .needs_login = true,
        .still_ns = still_ns,
        .log = ignore_line};
    snprintf(folder, sizeof folder, "/tmp/torc-http-XXXXXX");
    assert_non_null(mkdtemp(folder));
    snprintf(chain_path, sizeof chain_path, "%s/chain.pem", folder);
    snprintf(key_path, sizeof key_path, "%s/key.pem", folder);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    http_stop(server);
    server = NULL;
    unlink(chain_path);
    unlink(key_path);
    return rmdir(folder);
}

/* ---- clients ---- */

static int connect_to_server(void)
{
    const int client = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(connect(client, (struct sockaddr *)&address, sizeof address), 0);
    return client;
}

/* Sends a GET without TLS. `login` is "NAME:SECRET" or NULL. Returns the status; 0: none came. */
static long get(const char *path, const char *login)
{
    char text[256], base64[64];
    int bytes = snprintf(text, sizeof text, "GET %s HTTP/1.0\r\n\r\n", path);
    if (login != NULL) {
        const gnutls_datum_t plain = {(uint8_t *)(uintptr_t)login, (unsigned)strlen(login)};
        gnutls_datum_t encoded;
        assert_int_equal(gnutls_base64_encode2(&plain, &encoded), 0);
        snprintf(base64, sizeof base64, "%.*s", (int)encoded.size, (const char *)encoded.data);
        gnutls_free(encoded.data);
        bytes = snprintf(
            text, sizeof text, "GET %s HTTP/1.0\r\nAuthorization: Basic %s\r\n\r\n", path, base64);
    }
    const int client = connect_to_server();
    char answer[sizeof "HTTP/1.1 200"] = "";
    assert_int_equal(send(client, text, (size_t)bytes, MSG_NOSIGNAL), bytes);
    (void)recv(client, answer, sizeof answer - 1, MSG_WAITALL);
    close(client);
    return strncmp(answer, "HTTP/", 5) == 0 ? strtol(answer + 9, NULL, 10) : 0;
}

/* Shakes hands in one version of TLS, such as "1.3". Returns the serial number of the server's
 * certificate; 0: the handshake failed. */
static unsigned handshake(const char *version)
{
    gnutls_session_t session;
    gnutls_certificate_credentials_t credentials;
    char priorities[64];
    uint8_t serial = 0;
    const int client = connect_to_server();
    snprintf(priorities, sizeof priorities, "NORMAL:-VERS-ALL:+VERS-TLS%s", version);
    assert_int_equal(gnutls_init(&session, GNUTLS_CLIENT | GNUTLS_NO_SIGNAL), 0);
    assert_int_equal(gnutls_certificate_allocate_credentials(&credentials), 0);
    gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, credentials);
    gnutls_transport_set_int(session, client);
    /* A system may forbid old versions to its clients, too. */
    if (gnutls_priority_set_direct(session, priorities, NULL) == 0 &&
        gnutls_handshake(session) == 0) {
        gnutls_x509_crt_t certificate;
        unsigned count;
        size_t bytes = sizeof serial;
        const gnutls_datum_t *shown = gnutls_certificate_get_peers(session, &count);
        assert_int_equal(gnutls_x509_crt_init(&certificate), 0);
        assert_int_equal(gnutls_x509_crt_import(certificate, shown, GNUTLS_X509_FMT_DER), 0);
        assert_int_equal(gnutls_x509_crt_get_serial(certificate, &serial, &bytes), 0);
        gnutls_x509_crt_deinit(certificate);
    }
    gnutls_deinit(session);
    gnutls_certificate_free_credentials(credentials);
    close(client);
    return serial;
}

/* ---- logins ---- */

static void only_health_checks_need_no_login(void **state)
{
    (void)state;
    start_server();
    assert_int_equal(get("/", NULL), 401);
    assert_int_equal(get("/metrics", NULL), 401);
    assert_int_equal(get("/status.json", NULL), 401);
    assert_int_equal(get("/ring.json", NULL), 401);
    assert_int_equal(get("/healthz", NULL), 200);
    assert_int_equal(get("/readyz", NULL), 200);
}

static void the_probes_follow_the_conditions(void **state)
{
    (void)state;
    start_server();
    node_catches_up = true;
    assert_int_equal(get("/readyz", NULL), 503);
    assert_int_equal(get("/healthz", NULL), 200);
    node_catches_up = false;
    assert_int_equal(get("/readyz", NULL), 200);
    node_still_ns = UINT64_C(16000000000);
    assert_int_equal(get("/healthz", NULL), 503);
    node_still_ns = 0;
}

static void the_node_checks_each_request(void **state)
{
    (void)state;
    start_server();
    assert_int_equal(get("/", "admin:secret"), 200);
    assert_int_equal(get("/", "admin:wrong"), 401);
    node_refusal = -TORC_EPERM; /* the account is removed */
    assert_int_equal(get("/", "admin:secret"), 401);
}

static void a_node_that_does_not_answer_admits_nobody(void **state)
{
    (void)state;
    start_server();
    node_refusal = -TORC_ETIMEDOUT;
    assert_int_equal(get("/", "admin:secret"), 503);
}

static void pages_need_admin_and_metrics_read(void **state)
{
    (void)state;
    static const char *const paths[] = {"/", "/status.json", "/ring.json", "/metrics"};
    start_server();
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        assert_int_equal(get(paths[i], "admin:secret"), 200);
        assert_int_equal(get(paths[i], "read:secret"), strcmp(paths[i], "/metrics") ? 403 : 200);
        assert_int_equal(get(paths[i], "write:secret"), 403);
    }
}

static void a_new_connection_ends_the_oldest(void **state)
{
    (void)state;
    int idle[CONNECTIONS];
    start_server();
    for (unsigned i = 0; i < CONNECTIONS; i++)
        idle[i] = connect_to_server();
    assert_int_equal(get("/healthz", NULL), 200);
    assert_int_equal(poll(&(struct pollfd){.fd = idle[0], .events = POLLIN}, 1, PATIENCE_MS), 1);
    assert_int_equal(poll(&(struct pollfd){.fd = idle[1], .events = POLLIN}, 1, 0), 0);
    for (unsigned i = 0; i < CONNECTIONS; i++)
        close(idle[i]);
}

/* ---- TLS ---- */

static void tls_is_the_only_way_in(void **state)
{
    (void)state;
    write_certificate(1);
    start_server();
    assert_int_equal(get("/healthz", NULL), 0);
    assert_int_equal(handshake("1.3"), 1);
    assert_int_equal(handshake("1.2"), 1);
    assert_int_equal(handshake("1.1"), 0);
}

static void only_valid_files_renew_the_certificate(void **state)
{
    (void)state;
    write_certificate(1);
    start_server();
    assert_int_equal(handshake("1.3"), 1);
    write_certificate(2);
    assert_int_equal(handshake("1.3"), 2);
    replace_file(chain_path, "no certificate", 14);
    assert_int_equal(handshake("1.3"), 2);
}

static void a_key_that_others_may_read_is_refused(void **state)
{
    (void)state;
    char error[512];
    write_certificate(1);
    assert_true(http_check(&options, error, sizeof error));
    assert_int_equal(chmod(key_path, 0644), 0);
    assert_false(http_check(&options, error, sizeof error));
    assert_non_null(strstr(error, "other users can read or change this private key"));
}

#define SERVER_TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

TEST_GROUP(login)
{
    const struct CMUnitTest tests[] = {
        SERVER_TEST(the_probes_follow_the_conditions),
        SERVER_TEST(only_health_checks_need_no_login),
        SERVER_TEST(the_node_checks_each_request),
        SERVER_TEST(a_node_that_does_not_answer_admits_nobody),
        SERVER_TEST(pages_need_admin_and_metrics_read),
        SERVER_TEST(a_new_connection_ends_the_oldest),
        SERVER_TEST(tls_is_the_only_way_in),
        SERVER_TEST(only_valid_files_renew_the_certificate),
        SERVER_TEST(a_key_that_others_may_read_is_refused),
    };
    return GROUP_RUN(tests);
}
