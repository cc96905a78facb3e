/* SPDX-License-Identifier: Apache-2.0
 * files.h - load the CA certificate, the server certificate and the key of swarm-tls. */
#ifndef SWARM_AGENT_API_TLS_FILES_H
#define SWARM_AGENT_API_TLS_FILES_H

#include <openssl/ssl.h>

#include "common/base/err.h"

struct tls_files { /* paths of PEM files; borrowed */
    const char *ca;
    const char *cert; /* followed by any intermediate certificates */
    const char *key;
};

/**
 * tls_files_load() - create a server context for TLS 1.2 or later that requires client certificates
 * @out: returned; release with SSL_CTX_free()
 *
 * syscalls: open, read
 * Return: 0; SW_E_INVALID, with the option and the file in the message.
 */
int tls_files_load(SSL_CTX **out, const struct tls_files *f, struct sw_err *err);

#endif
