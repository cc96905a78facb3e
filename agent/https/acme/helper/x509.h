/* SPDX-License-Identifier: Apache-2.0
 * x509.h - keys and X.509 certificates in memory. No I/O.
 *
 * Strings are returned for sw_free(), messages for pb_free(), and OpenSSL's objects for their own free
 * functions. New keys are ECDSA P-256. */
#ifndef SWARM_AGENT_HTTPS_ACME_HELPER_X509_H
#define SWARM_AGENT_HTTPS_ACME_HELPER_X509_H

#include <openssl/evp.h>
#include <openssl/x509.h>
#include <stdbool.h>

#include "common/base/alloc.h"
#include "common/base/err.h"
#include "swarm/v1/certificate.pb-c.h"

#define X509_NAMES_MAX 100

static inline void x509_list_free(STACK_OF(X509) * list)
{
    sk_X509_pop_free(list, X509_free);
}

SW_DEFINE_CLEANUP(x509_list_free, STACK_OF(X509) *);
SW_DEFINE_CLEANUP(BIO_free, BIO *);
SW_DEFINE_CLEANUP(EVP_PKEY_free, EVP_PKEY *);
SW_DEFINE_CLEANUP(X509_free, X509 *);

/** x509_require() - end the process unless @ok. For calls of OpenSSL that do not depend on input. */
void x509_require(bool ok);

/** x509_key_new() - generate a key. */
EVP_PKEY *x509_key_new(void);
/** x509_key_pem() - @key as unencrypted PKCS #8. */
char *x509_key_pem(EVP_PKEY *key);
/** x509_key_read() - read a P-256 key that x509_key_pem() wrote. Return: 0; SW_E_INVALID. */
[[nodiscard]] int x509_key_read(const char *pem, EVP_PKEY **out, struct sw_err *err);
/** x509_leaf_read() - read the first certificate of @pair. Return: 0; SW_E_INVALID. */
[[nodiscard]] int x509_leaf_read(const Swarm__V1__TlsKeyPair *pair, X509 **out, struct sw_err *err);

/** x509_pair() - encode and describe @chain, whose first certificate has @key. Names that are not
 * valid host names are left out. */
Swarm__V1__TlsKeyPair *x509_pair(STACK_OF(X509) * chain, EVP_PKEY *key);
/** x509_csr() - a certificate request for @name, as base64url of DER (RFC 8555, 7.4). */
char *x509_csr(const char *name, EVP_PKEY *key);

/** x509_create_ca() - a self-signed root with @common_name, which has at most 64 characters. */
Swarm__V1__TlsKeyPair *x509_create_ca(const char *common_name, int64_t now_ms);
/** x509_sign() - a new key, and a server certificate for @name from @ca. Return: 0; SW_E_INVALID. */
[[nodiscard]] int x509_sign(const Swarm__V1__TlsKeyPair *ca, const char *name, int64_t now_ms,
                            Swarm__V1__TlsKeyPair **out, struct sw_err *err);

#endif
