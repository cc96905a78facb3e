/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/tls/files.h"

#include <errno.h>
#include <openssl/pem.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <openssl/err.h>

#include "common/base/alloc.h"

/* ---- validity -------------------------------------------------------------------------------- */

/* Return: 0 if @t is malformed. */
static int64_t seconds_of(const ASN1_TIME *t)
{
    struct tm tm;

    return ASN1_TIME_to_tm(t, &tm) == 1 ? (int64_t)timegm(&tm) : 0;
}

static void keep_earliest(struct tls_validity *v, const X509 *certificate)
{
    const struct tls_validity other = { seconds_of(X509_get0_notBefore(certificate)),
                                        seconds_of(X509_get0_notAfter(certificate)) };

    if (other.not_after_s != 0 && (v->not_after_s == 0 || other.not_after_s < v->not_after_s))
        *v = other;
}

static struct tls_validity validity_of_list(const struct stack_st_X509 *list)
{
    struct tls_validity v = { 0 };

    for (int i = 0; i < sk_X509_num(list); i++)
        keep_earliest(&v, sk_X509_value(list, i));
    return v;
}

static struct tls_validity validity_of_server(SSL_CTX *ctx)
{
    struct stack_st_X509 *intermediates = NULL;
    struct tls_validity v;

    (void)SSL_CTX_get0_chain_certs(ctx, &intermediates);
    v = validity_of_list(intermediates);
    keep_earliest(&v, SSL_CTX_get0_certificate(ctx));
    return v;
}

static struct tls_validity validity_of_cas(SSL_CTX *ctx)
{
    struct stack_st_X509 *cas = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(ctx));
    const struct tls_validity v = validity_of_list(cas);

    sk_X509_pop_free(cas, X509_free);
    return v;
}

/* ---- the CAs of read-only clients ------------------------------------------------------------ */

#define OPTION "tlscacert-read-only"

static int read_file(struct stack_st_X509 *cas, const char *path, struct sw_err *err)
{
    FILE *f = fopen(path, "re");
    bool complete;
    X509 *ca;

    if (f == NULL)
        return sw_err_set(err, SW_E_INVALID, OPTION ": %s: %s", path, strerror(errno));
    ERR_clear_error();
    do
        ca = PEM_read_X509(f, NULL, NULL, NULL);
    while (ca != NULL && sk_X509_push(cas, ca) > 0);
    complete = ca == NULL && ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
    X509_free(ca);
    (void)fclose(f);
    if (!complete || sk_X509_num(cas) == 0)
        return sw_err_set(err, SW_E_INVALID, OPTION ": %s: no valid certificate", path);
    return 0;
}

/* @others are possible intermediate certificates. An internal error counts as true. */
static bool is_trusted(X509_STORE *store, X509 *ca, struct stack_st_X509 *others)
{
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    bool trusted = true;

    if (check != NULL && X509_STORE_CTX_init(check, store, ca, others) == 1) {
        X509_STORE_CTX_set_flags(check, X509_V_FLAG_NO_CHECK_TIME);
        trusted = X509_verify_cert(check) != 0;
    }
    X509_STORE_CTX_free(check);
    return trusted;
}

static int load_read_only(struct stack_st_X509 *cas, X509_STORE *store, const char *path,
                          struct sw_err *err)
{
    if (read_file(cas, path, err) < 0)
        return err->code;
    for (int i = 0; i < sk_X509_num(cas); i++) {
        if (is_trusted(store, sk_X509_value(cas, i), cas))
            return sw_err_set(err, SW_E_INVALID,
                              OPTION ": %s must be a separate CA: its clients would get full "
                                     "access on a node that has only tlscacert",
                              path);
    }
    for (int i = 0; i < sk_X509_num(cas); i++) {
        if (X509_STORE_add_cert(store, sk_X509_value(cas, i)) != 1)
            return sw_err_set(err, SW_E_INVALID, OPTION ": %s: cannot use the certificate", path);
    }
    /* Otherwise a client could supply the link to a CA for full access that was missing above. */
    for (int i = 0; i < sk_X509_num(cas); i++) {
        if (!is_trusted(store, sk_X509_value(cas, i), cas))
            return sw_err_set(err, SW_E_INVALID,
                              OPTION ": %s lacks its self-signed root certificate", path);
    }
    return 0;
}

/* Keys are compared, because the client may present another certificate for the same CA. */
static bool has_key(const struct stack_st_X509 *cas, const X509 *certificate)
{
    for (int i = 0; i < sk_X509_num(cas); i++) {
        if (EVP_PKEY_eq(X509_get0_pubkey(sk_X509_value(cas, i)), X509_get0_pubkey(certificate)) ==
            1)
            return true;
    }
    return false;
}

bool tls_is_read_only(const struct stack_st_X509 *cas, const SSL *tls)
{
    const struct stack_st_X509 *chain = SSL_get0_verified_chain(tls);
    bool found = chain == NULL;

    if (cas == NULL)
        return false;
    for (int i = 0; !found && i < sk_X509_num(chain); i++)
        found = has_key(cas, sk_X509_value(chain, i));
    ERR_clear_error(); /* keys of different types leave an error, which SSL_get_error() would see */
    return found;
}

/* ---- the server context ---------------------------------------------------------------------- */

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
int tls_files_load(SSL_CTX **out, struct stack_st_X509 **read_only_cas,
                   struct tls_validity validity[TLS_CERT_FILES], const struct tls_files *f,
                   struct sw_err *err)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
    struct stack_st_X509 *cas = NULL;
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
    if (r == 0) {
        validity[TLS_FILE_CERT] = validity_of_server(ctx);
        validity[TLS_FILE_CA] = validity_of_cas(ctx); /* before the read-only CAs join that store */
    }
    if (r == 0 && f->read_only_ca != NULL) {
        cas = sw_allocated(sk_X509_new_null());
        r = load_read_only(cas, SSL_CTX_get_cert_store(ctx), f->read_only_ca, err);
    }
    if (r < 0) {
        sk_X509_pop_free(cas, X509_free);
        SSL_CTX_free(ctx);
        return r;
    }
    validity[TLS_FILE_READ_ONLY_CA] = validity_of_list(cas);
    *read_only_cas = cas;
    *out = ctx;
    return 0;
}
