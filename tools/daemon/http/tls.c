/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/daemon/http/tls.h"

#include <gnutls/x509.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#define CHAIN_MAX 16u

/* The texts of the two files. */
struct pem {
    gnutls_datum_t chain, key;
    struct certificate_expiry expiry;
};

static struct {
    const struct http_options *_Atomic options; /* NULL: no server uses TLS */
    struct certificate_files files;
    struct pem pem;       /* of the last files that were valid */
    pthread_mutex_t lock; /* for `files` and `pem`, while the server runs */
} tls = {.lock = PTHREAD_MUTEX_INITIALIZER};

static void free_pem(struct pem *pem)
{
    if (pem->key.data != NULL)
        gnutls_memset(pem->key.data, 0, pem->key.size);
    gnutls_free(pem->key.data);
    gnutls_free(pem->chain.data);
    *pem = (struct pem){0};
}

/* Returns 0 if the texts are certificates and their key, else an error of GnuTLS. */
static int check_pem(const struct pem *pem)
{
    gnutls_certificate_credentials_t credentials;
    int result = gnutls_certificate_allocate_credentials(&credentials);
    if (result != 0)
        return result;
    result = gnutls_certificate_set_x509_key_mem(
        credentials, &pem->chain, &pem->key, GNUTLS_X509_FMT_PEM);
    gnutls_certificate_free_credentials(credentials);
    return result;
}

/* Fills in pem->expiry. Returns 0, or an error of GnuTLS. */
static int read_expiry(struct pem *pem)
{
    gnutls_x509_crt_t *chain;
    unsigned count;
    const int result =
        gnutls_x509_crt_list_import2(&chain, &count, &pem->chain, GNUTLS_X509_FMT_PEM, 0);
    if (result < 0)
        return result;
    for (unsigned i = 0; i < count; i++) {
        certificate_expiry_add(&pem->expiry, gnutls_x509_crt_get_activation_time(chain[i]),
            gnutls_x509_crt_get_expiration_time(chain[i]));
        gnutls_x509_crt_deinit(chain[i]);
    }
    gnutls_free(chain);
    return 0;
}

/* Replaces tls.pem. False: it stays as it was. */
static bool load(char *error)
{
    struct pem pem = {0};
    if (!certificate_readable(&tls.files, error))
        return false;
    int result = gnutls_load_file(tls.files.chain, &pem.chain);
    if (result == 0)
        result = gnutls_load_file(tls.files.key, &pem.key);
    if (result == 0)
        result = check_pem(&pem);
    if (result == 0)
        result = read_expiry(&pem);
    if (result != 0) {
        snprintf(error, CERTIFICATE_ERROR_BYTES,
            "%s, %s: expected certificates and their key as PEM, without a passphrase (%s)",
            tls.files.chain, tls.files.key, gnutls_strerror(result));
        free_pem(&pem);
        return false;
    }
    free_pem(&tls.pem);
    tls.pem = pem;
    return true;
}

bool http_tls_open(const struct http_options *options, char error[CERTIFICATE_ERROR_BYTES])
{
    const struct http_options *none = NULL;
    if (!atomic_compare_exchange_strong(&tls.options, &none, options)) {
        snprintf(error, CERTIFICATE_ERROR_BYTES, "only one node of a process can serve HTTPS");
        return false;
    }
    tls.files = (struct certificate_files){.chain = options->certificate, .key = options->key};
    (void)certificate_changed(&tls.files);
    return load(error);
}

void http_tls_close(const struct http_options *options)
{
    if (tls.options != options)
        return;
    free_pem(&tls.pem);
    tls.options = NULL;
}

static void follow_files(void)
{
    char error[CERTIFICATE_ERROR_BYTES], line[CERTIFICATE_ERROR_BYTES + 64];
    if (!certificate_changed(&tls.files))
        return;
    if (load(error))
        snprintf(line, sizeof line, "tls: %s: read again", tls.files.chain);
    else
        snprintf(line, sizeof line, "tls: %s; the former certificate stays in use", error);
    tls.options->log(tls.options->node, line);
}

struct certificate_expiry http_certificate_look(void)
{
    char warning[CERTIFICATE_ERROR_BYTES], line[CERTIFICATE_ERROR_BYTES + 64];
    pthread_mutex_lock(&tls.lock);
    follow_files();
    if (certificate_warns(&tls.pem.expiry, tls.files.chain, time(NULL), warning)) {
        snprintf(line, sizeof line, "tls: %s", warning);
        tls.options->log(tls.options->node, line);
    }
    const struct certificate_expiry expiry = tls.pem.expiry;
    pthread_mutex_unlock(&tls.lock);
    return expiry;
}

int http_tls_retrieve(gnutls_session_t session, const struct gnutls_cert_retr_st *request,
    gnutls_pcert_st **chain, unsigned *length, gnutls_ocsp_data_st **staples,
    unsigned *staples_length, gnutls_privkey_t *key, unsigned *flags)
{
    (void)session;
    (void)request;
    *staples = NULL;
    *staples_length = 0;
    *flags = GNUTLS_CERT_RETR_DEINIT_ALL;
    *length = CHAIN_MAX;
    *key = NULL;
    *chain = gnutls_calloc(CHAIN_MAX, sizeof **chain);
    pthread_mutex_lock(&tls.lock);
    follow_files();
    const bool is_copied =
        *chain != NULL && gnutls_privkey_init(key) == 0 &&
        gnutls_privkey_import_x509_raw(*key, &tls.pem.key, GNUTLS_X509_FMT_PEM, NULL, 0) == 0 &&
        gnutls_pcert_list_import_x509_raw(*chain, length, &tls.pem.chain, GNUTLS_X509_FMT_PEM, 0) ==
            0;
    pthread_mutex_unlock(&tls.lock);
    if (is_copied)
        return 0;
    gnutls_privkey_deinit(*key);
    gnutls_free(*chain);
    return -1;
}
