/* SPDX-License-Identifier: Apache-2.0
 * placeholder.h - the default certificate with which HAProxy starts.
 *
 * HAProxy can complete a handshake without SNI only if it had a certificate at its start. The leader's
 * default certificate replaces this one, normally before the first client is accepted. */
#ifndef SWARM_AGENT_HTTPS_PROXY_PLACEHOLDER_H
#define SWARM_AGENT_HTTPS_PROXY_PLACEHOLDER_H

/** proxy_placeholder_new() - a new Ed25519 key and a certificate for it that nobody has signed, as PEM.
 * Release the result with proxy_secret_free(). */
char *proxy_placeholder_new(void);

#endif
