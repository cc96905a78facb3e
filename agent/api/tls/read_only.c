/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/tls/read_only.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include <openssl/err.h>
#include <openssl/pem.h>

#include "common/base/alloc.h"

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

static int load(struct stack_st_X509 *cas, X509_STORE *store, const char *path, struct sw_err *err)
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

int tls_read_only_load(struct stack_st_X509 **out, SSL_CTX *ctx, const char *path,
                       struct sw_err *err)
{
    struct stack_st_X509 *cas = sw_allocated(sk_X509_new_null());
    int r = load(cas, SSL_CTX_get_cert_store(ctx), path, err);

    if (r < 0)
        sk_X509_pop_free(cas, X509_free);
    else
        *out = cas;
    return r;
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
