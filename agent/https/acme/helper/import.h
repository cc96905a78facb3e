/* SPDX-License-Identifier: Apache-2.0
 * import.h - read certificates that come from a user or a CA.
 *
 * Nothing of the input is kept as text. The result is encoded anew from what OpenSSL has parsed. */
#ifndef SWARM_AGENT_HTTPS_ACME_HELPER_IMPORT_H
#define SWARM_AGENT_HTTPS_ACME_HELPER_IMPORT_H

#include "agent/https/acme/helper/x509.h"

/** import_certificates() - append the certificates of @pem to @list. Return: 0; SW_E_INVALID. */
[[nodiscard]] int import_certificates(const char *pem, STACK_OF(X509) * list, struct sw_err *err);

/**
 * import_pair() - build a key pair from one private key and certificates in any order
 * @out: returned, release with pb_free()
 *
 * The chain consists of the certificate that has the key, and its issuers. Roots, duplicates and
 * unrelated certificates are left out. The leaf's validity period is not checked. What only
 * clients would reject is no error, but the pair's defect (chain.h).
 *
 * Return: 0; SW_E_INVALID, also if a TLS server could not use the pair.
 */
[[nodiscard]] int import_pair(const char *pem, Swarm__V1__TlsKeyPair **out, struct sw_err *err);

#endif
