/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/tls/request.h"

#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <openssl/ssl.h>

#include "agent/api/tls/confine.h"
#include "common/rules/https/health.h"

#define RESPONSE_BYTES 2048

static int exchange(SSL *ssl, const char *text)
{
    char response[RESPONSE_BYTES];
    size_t len = 0;
    size_t n;

    if (SSL_connect(ssl) != 1 || SSL_write_ex(ssl, text, strlen(text), &n) != 1)
        return SW_HEALTH_TLS_REFUSED;
    while (len < sizeof(response) &&
           SSL_read_ex(ssl, response + len, sizeof(response) - len, &n) == 1)
        len += n;
    return write(STDOUT_FILENO, response, len) == (ssize_t)len ? 0 : 1;
}

int tls_request(const char *text, const char *server_name)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    SSL *ssl = ctx != NULL ? SSL_new(ctx) : NULL;
    char *name = (char *)(uintptr_t)server_name; /* OpenSSL copies it */
    struct sw_err err;
    int status = 1;

    (void)signal(SIGPIPE, SIG_IGN);
    if (ssl != NULL && (name == NULL || SSL_set_tlsext_host_name(ssl, name) == 1) &&
        SSL_set_fd(ssl, STDIN_FILENO) == 1 && fcntl(STDIN_FILENO, F_SETFL, 0) == 0 &&
        tls_confine(&err) == 0)
        status = exchange(ssl, text);
    SSL_free(ssl);
    SSL_CTX_free(ctx);
    return status;
}
