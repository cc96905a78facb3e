/* SPDX-License-Identifier: Apache-2.0
 * network.h - the HTTP requests, DNS queries and pauses of swarm-acme's steps. Calls block.
 *
 * The fuzzer links its own implementation of these functions. */
#ifndef SWARM_AGENT_HTTPS_ACME_HELPER_NETWORK_H
#define SWARM_AGENT_HTTPS_ACME_HELPER_NETWORK_H

#include <stddef.h>
#include <stdint.h>

#include "agent/https/acme/helper/response.h"
#include "common/base/err.h"
#include "common/base/strs.h"

#define NETWORK_ADDRESSES_MAX 8

struct network_request { /* all borrowed */
    const char *method;
    const char *url; /* https, unless @address is set */
    const char *content_type;
    const char *body;  /* NULL: none */
    const char *token; /* a bearer token; NULL: none */
    const char *ca;    /* roots as PEM; NULL or "": those of the system */
    /* Connect to the URL's port of this IP address, without a proxy, and accept any certificate, as a
     * CA does for HTTP-01. */
    const char *address;
};

/** network_http() - make one request, and replace @out with its response. Redirects are not followed.
 * Return: 0 for any status; -ENETUNREACH if this machine has no route; SW_E_UNAVAILABLE. */
[[nodiscard]] int network_http(const struct network_request *q, struct acme_response *out,
                               struct sw_err *err);
/** network_close() - close the connection that network_http() keeps. */
void network_close(void);

/** network_resolve() - append up to NETWORK_ADDRESSES_MAX addresses of @name to @out.
 * Return: 0; SW_E_NOT_FOUND if it has none; SW_E_UNAVAILABLE. */
[[nodiscard]] int network_resolve(const char *name, struct sw_strs *out, struct sw_err *err);
/** network_dns() - ask the IPv4 address @server, or the system's resolver if that is NULL, for the
 * records of @type. Return: the length of the message in @answer; 0 if there was no answer. */
size_t network_dns(const char *server, const char *name, int type, uint8_t *answer, size_t size);

/** network_pause() - sleep between two polls. */
void network_pause(unsigned ms);

#endif
