/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/acme/helper/import.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "agent/https/acme/helper/chain.h"
#include "common/rules/tls/acme.h"
#include "common/rules/tls/pem.h"
#include "proto/pb.h"

#define SECURITY_LEVEL 2 /* of Debian and Red Hat: RSA from 2048 bits, and no SHA-1 */

int import_certificates(const char *pem, STACK_OF(X509) * list, struct sw_err *err)
{
    SW_CLEANUP(sw_pem_fini) struct sw_pem p = { .rest = pem };
    int r;

    while ((r = sw_pem_next(&p, err)) == 0) {
        const uint8_t *der = p.der.data;
        X509 *cert;

        if (strstr(p.label, "PKCS") != NULL)
            return sw_err_set(err, SW_E_INVALID,
                              "PKCS #7 is not supported: convert it with "
                              "'openssl pkcs7 -print_certs -in FILE'");
        if (strstr(p.label, "CERTIFICATE") == NULL || strstr(p.label, "REQUEST") != NULL)
            continue;
        cert = d2i_X509(NULL, &der, (long)p.der.len);
        if (cert == NULL)
            return sw_err_set(err, SW_E_INVALID, "certificate number %d is damaged",
                              sk_X509_num(list) + 1);
        x509_require(sk_X509_push(list, cert) > 0);
    }
    if (r < 0)
        return r;
    return sk_X509_num(list) > 0 ? 0 : sw_err_set(err, SW_E_INVALID, "there is no certificate");
}

static int read_key(const char *pem, EVP_PKEY **out, struct sw_err *err)
{
    SW_CLEANUP(sw_pem_fini) struct sw_pem p = { .rest = pem };
    SW_CLEANUP(EVP_PKEY_free_ptr) EVP_PKEY *found = NULL;
    int r;

    while ((r = sw_pem_next(&p, err)) == 0) {
        SW_CLEANUP(EVP_PKEY_free_ptr) EVP_PKEY *key = NULL;
        const uint8_t *der = p.der.data;

        if (strstr(p.label, "PRIVATE KEY") == NULL)
            continue;
        key = d2i_AutoPrivateKey(NULL, &der, (long)p.der.len);
        if (key == NULL || i2d_PrivateKey(key, NULL) <= 0)
            return sw_err_set(err, SW_E_INVALID, "the %s is damaged or is not a TLS key", p.label);
        if (found == NULL)
            found = sw_steal(key);
        else if (EVP_PKEY_eq(found, key) != 1)
            return sw_err_set(err, SW_E_INVALID,
                              "there is more than one private key: add one certificate at a time");
    }
    if (r < 0)
        return r;
    if (found == NULL)
        return sw_err_set(err, SW_E_INVALID, "there is no private key: give its file as well");
    *out = sw_steal(found);
    return 0;
}

/* A key with a damaged private part still matches its certificate, but fails every handshake. */
static bool key_is_consistent(EVP_PKEY *key)
{
    EVP_PKEY_CTX *ctx = sw_allocated(EVP_PKEY_CTX_new(key, NULL));
    bool ok = EVP_PKEY_pairwise_check(ctx) == 1;

    EVP_PKEY_CTX_free(ctx);
    return ok;
}

/* Makes the checks that the proxy's OpenSSL will make, while the user can still be told. */
static int check_usable(STACK_OF(X509) * chain, EVP_PKEY *key, struct sw_err *err)
{
    X509 *leaf = sk_X509_value(chain, 0);
    const char *reason;
    SSL_CTX *ctx;
    int ok;

    if (!EVP_PKEY_is_a(key, "RSA") && !EVP_PKEY_is_a(key, "EC"))
        return sw_err_set(err, SW_E_INVALID, "browsers accept only RSA and ECDSA keys");
    if (!key_is_consistent(key))
        return sw_err_set(err, SW_E_INVALID, "the private key is damaged");
    if ((X509_get_extended_key_usage(leaf) & XKU_SSL_SERVER) == 0)
        return sw_err_set(err, SW_E_INVALID,
                          "the certificate's extended key usage does not include serverAuth");
    ctx = sw_allocated(SSL_CTX_new(TLS_server_method()));
    SSL_CTX_set_security_level(ctx, SECURITY_LEVEL);
    ERR_clear_error();
    ok = SSL_CTX_use_cert_and_key(ctx, leaf, key, chain, 1);
    reason = ERR_reason_error_string(ERR_get_error());
    SSL_CTX_free(ctx);
    if (ok != 1)
        return sw_err_set(err, SW_E_INVALID, "OpenSSL refuses the certificate: %s",
                          reason != NULL ? reason : "unknown error");
    return 0;
}

int import_pair(const char *pem, Swarm__V1__TlsKeyPair **out, struct sw_err *err)
{
    SW_CLEANUP(x509_list_free_ptr) STACK_OF(X509) *all = sw_allocated(sk_X509_new_null());
    SW_CLEANUP(x509_list_free_ptr) STACK_OF(X509) *chain = sw_allocated(sk_X509_new_null());
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsKeyPair *pair = NULL;
    SW_CLEANUP(EVP_PKEY_free_ptr) EVP_PKEY *key = NULL;

    if (import_certificates(pem, all, err) < 0 || read_key(pem, &key, err) < 0)
        return err->code;
    chain_build(all, key, chain);
    if (sk_X509_num(chain) == 0)
        return sw_err_set(err, SW_E_INVALID, "the private key does not match the certificate");
    if (check_usable(chain, key, err) < 0)
        return err->code;
    pair = x509_pair(chain, key);
    if (pair->n_names == 0)
        return sw_err_set(err, SW_E_INVALID,
                          "the certificate has no DNS name in subjectAltName, and browsers ignore "
                          "the common name");
    if (pair->n_names > X509_NAMES_MAX)
        return sw_err_set(err, SW_E_INVALID, "the certificate has more than %d names",
                          X509_NAMES_MAX);
    if (strlen(pair->chain) + strlen(pair->key) > SW_ACME_PAIR_MAX_BYTES)
        return sw_err_set(err, SW_E_INVALID, "the chain and the key are larger than %d bytes",
                          SW_ACME_PAIR_MAX_BYTES);
    chain_check(chain, all, pair);
    *out = sw_steal(pair);
    return 0;
}
