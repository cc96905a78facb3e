/* SPDX-License-Identifier: Apache-2.0
 * validity.h - find out when the certificates that swarm-tls has loaded expire. */
#ifndef SWARM_AGENT_API_TLS_VALIDITY_H
#define SWARM_AGENT_API_TLS_VALIDITY_H

#include <openssl/ssl.h>

#include "agent/api/tls/protocol.h"

/** tls_validity_of_list() - Return: the validity of the certificate in @list (borrowed, may be NULL)
 * that expires first; zeros if there is none. */
struct tls_validity tls_validity_of_list(const struct stack_st_X509 *list);
/** tls_validity_of_server() - the same for the certificate of @ctx and its intermediates. */
struct tls_validity tls_validity_of_server(SSL_CTX *ctx);
/** tls_validity_of_cas() - the same for the CAs that @ctx trusts; zeros if out of memory. */
struct tls_validity tls_validity_of_cas(SSL_CTX *ctx);

#endif
