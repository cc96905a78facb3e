/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/tls/files.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include <openssl/err.h>

/* Set an error such as "tlskey: /etc/swarm/tls/key.pem: No such file or directory". */
static int file_error(struct sw_err *err, const char *option, const char *path)
{
    FILE *f = fopen(path, "re");
    const char *why = strerror(errno);
    const char *reason = ERR_reason_error_string(ERR_peek_error());

    if (f != NULL) {
        why = reason != NULL ? reason : "invalid content";
        (void)fclose(f);
    }
    return sw_err_set(err, SW_E_INVALID, "%s: %s: %s", option, path, why);
}

/* Refuse encrypted keys. By default OpenSSL would wait for a passphrase on standard input. */
static int on_passphrase(char *out, int room, int writing, void *asked)
{
    (void)out;
    (void)room;
    (void)writing;
    *(bool *)asked = true;
    return -1;
}

static int load(SSL_CTX *ctx, const struct tls_files *f, struct sw_err *err)
{
    bool asked = false;

    SSL_CTX_set_default_passwd_cb(ctx, on_passphrase);
    SSL_CTX_set_default_passwd_cb_userdata(ctx, &asked);
    ERR_clear_error();
    if (SSL_CTX_load_verify_file(ctx, f->ca) != 1)
        return file_error(err, "tlscacert", f->ca);
    if (SSL_CTX_use_certificate_chain_file(ctx, f->cert) != 1)
        return file_error(err, "tlscert", f->cert);
    if (SSL_CTX_use_PrivateKey_file(ctx, f->key, SSL_FILETYPE_PEM) != 1) {
        if (ERR_GET_REASON(ERR_peek_error()) == X509_R_KEY_VALUES_MISMATCH)
            return sw_err_set(err, SW_E_INVALID, "tlskey: %s is not the key of %s", f->key,
                              f->cert);
        return asked ? sw_err_set(err, SW_E_INVALID, "tlskey: %s has a passphrase", f->key)
                     : file_error(err, "tlskey", f->key);
    }
    SSL_CTX_set_default_passwd_cb_userdata(ctx, NULL); /* @asked goes out of scope */
    return 0;
}

/* The server sends no list of acceptable CAs. A client with a certificate from another CA therefore
 * still presents it, and gets the alert "unknown CA" instead of "certificate required". */
int tls_files_load(SSL_CTX **out, const struct tls_files *f, struct sw_err *err)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
    int r;

    if (ctx == NULL || SSL_CTX_set_min_proto_version(ctx, TLS1_2_VERSION) != 1) {
        SSL_CTX_free(ctx);
        return sw_err_set(err, SW_E_INTERNAL, "set up TLS");
    }
    SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    (void)SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
    (void)SSL_CTX_set_num_tickets(ctx, 0);
    (void)SSL_CTX_set_options(ctx, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION |
                                       SSL_OP_CIPHER_SERVER_PREFERENCE);
    (void)SSL_CTX_set_mode(ctx, SSL_MODE_ENABLE_PARTIAL_WRITE |
                                    SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
    r = load(ctx, f, err);
    if (r < 0)
        SSL_CTX_free(ctx);
    else
        *out = ctx;
    return r;
}
