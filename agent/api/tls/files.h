/* SPDX-License-Identifier: Apache-2.0
 * files.h - load the CA certificates, the server certificate and the key of swarm-tls.
 *
 * Read-only clients have a CA of their own instead of a mark in their certificate. A swarm-tls or
 * dockerd that does not know about read-only clients would ignore a mark and grant full access, but
 * it refuses a certificate from an unknown CA. */
#ifndef SWARM_AGENT_API_TLS_FILES_H
#define SWARM_AGENT_API_TLS_FILES_H

#include <openssl/ssl.h>

#include "agent/api/tls/protocol.h"
#include "common/base/err.h"

struct tls_files { /* paths of PEM files; borrowed */
    const char *ca;
    const char *cert; /* followed by any intermediate certificates */
    const char *key;
    const char *read_only_ca; /* or NULL */
};

/**
 * tls_files_load() - create a server context for TLS 1.2 or later that requires client certificates
 * @out:           returned; release with SSL_CTX_free()
 * @read_only_cas: returned, unless there is no such file; release with sk_X509_pop_free()
 * @validity:      for each file, that of the certificate that expires first; zeros if there is none
 *
 * syscalls: open, read
 * Return: 0; SW_E_INVALID, with the option and the file in the message. The file of read-only CAs
 * must have its root, and no certificate that a CA for full access has signed.
 */
[[nodiscard]] int tls_files_load(SSL_CTX **out, struct stack_st_X509 **read_only_cas,
                                 struct tls_validity validity[TLS_CERT_FILES],
                                 const struct tls_files *f, struct sw_err *err);

/** tls_is_read_only() - whether the verified chain of the client of @tls contains the key of one of
 * @cas, which may be NULL. Call it after a successful handshake. */
bool tls_is_read_only(const struct stack_st_X509 *cas, const SSL *tls);

#endif
