/* SPDX-License-Identifier: Apache-2.0
 * read_only.h - the CA certificates whose clients get only the read-only API.
 *
 * Read-only clients have a CA of their own instead of a mark in their certificate. A swarm-tls or
 * dockerd that does not know about read-only clients would ignore a mark and grant full access, but
 * it refuses a certificate from an unknown CA. */
#ifndef SWARM_AGENT_API_TLS_READ_ONLY_H
#define SWARM_AGENT_API_TLS_READ_ONLY_H

#include <openssl/ssl.h>
#include <stdbool.h>

#include "common/base/err.h"

/**
 * tls_read_only_load() - make @ctx accept the clients of the CAs in the PEM file @path as well
 * @out: returned; release with sk_X509_pop_free()
 * @ctx: must already trust the CAs for full access
 *
 * syscalls: open, read
 * Return: 0; SW_E_INVALID if the file has no certificate, lacks its root, or has a certificate that
 * a CA for full access has signed.
 */
int tls_read_only_load(struct stack_st_X509 **out, SSL_CTX *ctx, const char *path,
                       struct sw_err *err);

/** tls_is_read_only() - whether the verified chain of the client of @tls contains the key of one of
 * @cas, which may be NULL. Call it after a successful handshake. */
bool tls_is_read_only(const struct stack_st_X509 *cas, const SSL *tls);

#endif
