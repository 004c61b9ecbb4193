/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The certificate of the HTTP server, for GnuTLS, which libmicrohttpd uses. A process has one,
 * since GnuTLS passes no context to its callback.
 *
 * Context: the thread that starts the server, then the server's thread until it has stopped.
 */
#ifndef HTTP_TLS_H
#define HTTP_TLS_H

#include <gnutls/abstract.h>

#include "drivers/crypt/certificate.h"
#include "tools/daemon/http/http.h"

/*
 * Reads the files that the options name; they are used until http_tls_close. False, with a line in
 * `error`: the files cannot be used.
 */
bool http_tls_open(const struct http_options *options, char error[CERTIFICATE_ERROR_BYTES]);

/* Does nothing unless these options were opened. */
void http_tls_close(const struct http_options *options);

/*
 * Gives a handshake its own copy of the certificates and the key. Reads the files again first if
 * they have changed. If they are not valid then, it logs a line and uses the former ones.
 */
gnutls_certificate_retrieve_function3 http_tls_retrieve;

#endif
