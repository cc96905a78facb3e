/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/acme/helper/chain.h"

#include <openssl/core_names.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "proto/pb.h"

/* ---- building -------------------------------------------------------------------------------- */

/* A renewed certificate often has the same key, so the one that expires last is chosen.
 * Return: its index, or -1. */
static int find_leaf(STACK_OF(X509) * all, EVP_PKEY *key)
{
    int best = -1;

    for (int i = 0; i < sk_X509_num(all); i++) {
        X509 *cert = sk_X509_value(all, i);

        if (X509_check_private_key(cert, key) == 1 &&
            (best < 0 || ASN1_TIME_compare(X509_get0_notAfter(cert),
                                           X509_get0_notAfter(sk_X509_value(all, best))) > 0))
            best = i;
    }
    return best;
}

static bool has_expired(const X509 *cert)
{
    return X509_cmp_current_time(X509_get0_notAfter(cert)) < 0;
}

/* A CA may have used its name with several keys, so the signature is verified too. */
static bool has_issued(X509 *issuer, X509 *subject)
{
    return X509_check_issued(issuer, subject) == X509_V_OK &&
           X509_verify(subject, X509_get0_pubkey(issuer)) == 1;
}

/* Return: the index of the first issuer that has not expired, or else of one that has; -1 if there is
 * none. @root selects those that are self-signed, or those that are not. */
static int find_issuer(STACK_OF(X509) * all, X509 *subject, bool root)
{
    int expired = -1;

    for (int i = 0; i < sk_X509_num(all); i++) {
        X509 *cert = sk_X509_value(all, i);

        if ((X509_self_signed(cert, 0) == 1) != root || !has_issued(cert, subject))
            continue;
        if (!has_expired(cert))
            return i;
        expired = i;
    }
    return expired;
}

void chain_build(STACK_OF(X509) * all, EVP_PKEY *key, STACK_OF(X509) * chain)
{
    for (int i = find_leaf(all, key); i >= 0;) {
        X509 *cert = sk_X509_delete(all, i);

        x509_require(sk_X509_push(chain, cert) > 0);
        i = find_issuer(all, cert, false);
    }
}

/* ---- checking -------------------------------------------------------------------------------- */

static bool has_text_parameter(const EVP_PKEY *key, const char *name, const char *value)
{
    char text[64];

    return EVP_PKEY_get_utf8_string_param(key, name, text, sizeof(text), NULL) == 1 &&
           strcmp(text, value) == 0;
}

/* TLS 1.3 has no signature scheme for secp256k1 (RFC 8446, 4.2.3), and Chromium offers none for P-521.
 * RFC 5480, 2.1.1 forbids explicit parameters. */
static bool has_accepted_key(const X509 *cert)
{
    const EVP_PKEY *key = X509_get0_pubkey(cert);

    return !EVP_PKEY_is_a(key, "EC") ||
           ((has_text_parameter(key, OSSL_PKEY_PARAM_GROUP_NAME, SN_X9_62_prime256v1) ||
             has_text_parameter(key, OSSL_PKEY_PARAM_GROUP_NAME, SN_secp384r1)) &&
            !has_text_parameter(key, OSSL_PKEY_PARAM_EC_ENCODING, OSSL_PKEY_EC_ENCODING_EXPLICIT));
}

/* RFC 5280, 4.2.2.1 */
static bool has_issuer_url(const X509 *cert)
{
    AUTHORITY_INFO_ACCESS *list = X509_get_ext_d2i(cert, NID_info_access, NULL, NULL);
    bool found = false;

    for (int i = 0; i < sk_ACCESS_DESCRIPTION_num(list); i++)
        found |= OBJ_obj2nid(sk_ACCESS_DESCRIPTION_value(list, i)->method) == NID_ad_ca_issuers;
    AUTHORITY_INFO_ACCESS_free(list);
    return found;
}

/* A CA may send a root that an older one has cross-signed, so any certificate of the chain counts. */
static bool reaches_system_root(STACK_OF(X509) * chain)
{
    X509_STORE_CTX *ctx = sw_allocated(X509_STORE_CTX_new());
    X509_STORE *store = sw_allocated(X509_STORE_new());
    bool found = false;

    (void)X509_STORE_set_default_paths(store);
    x509_require(X509_STORE_CTX_init(ctx, store, NULL, NULL) == 1);
    for (int i = 0; !found && i < sk_X509_num(chain); i++) {
        X509 *root = NULL;

        found = X509_STORE_CTX_get1_issuer(&root, ctx, sk_X509_value(chain, i)) == 1;
        X509_free(root);
    }
    X509_STORE_CTX_free(ctx);
    X509_STORE_free(store);
    return found;
}

static void check_completeness(STACK_OF(X509) * chain, STACK_OF(X509) * rest,
                               Swarm__V1__TlsKeyPair *pair)
{
    X509 *last = sk_X509_value(chain, sk_X509_num(chain) - 1);
    const bool only_leaf = sk_X509_num(chain) == 1;

    if (X509_self_signed(last, 0) == 1 || find_issuer(rest, last, true) >= 0 ||
        (!only_leaf && !has_issuer_url(last)) || reaches_system_root(chain))
        return;
    pair->lacks_issuer = only_leaf;
    if (only_leaf && has_issuer_url(last))
        pb_set_string(&pair->defect, "the chain lacks the intermediate certificate");
    else
        pb_set_string(&pair->warning,
                      "the chain could not be checked, because it leads to no root in the files or "
                      "on the manager: unless the clients trust its last issuer, an intermediate "
                      "certificate is missing");
}

/* Clients can replace a higher certificate of the chain with a root of their own, but not the leaf's
 * issuer. */
void chain_check(STACK_OF(X509) * chain, STACK_OF(X509) * rest, Swarm__V1__TlsKeyPair *pair)
{
    X509 *issuer = sk_X509_value(chain, 1);

    if (!has_accepted_key(sk_X509_value(chain, 0)))
        pb_set_string(&pair->defect, "its ECDSA key is not on the named curve P-256 or P-384");
    else if (issuer != NULL && has_expired(issuer))
        pb_set_string(&pair->defect, "its intermediate certificate has expired");
    else if (issuer != NULL && X509_check_ca(issuer) == 0)
        pb_set_string(&pair->defect, "its intermediate certificate is not that of a CA");
    else
        check_completeness(chain, rest, pair);
}
