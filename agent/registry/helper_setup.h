/* SPDX-License-Identifier: Apache-2.0
 * helper_setup.h - build the setup message for swarm-registry. */
#ifndef SWARM_AGENT_REGISTRY_HELPER_SETUP_H
#define SWARM_AGENT_REGISTRY_HELPER_SETUP_H

#include <jansson.h>

#include "agent/registry/registry.h"

/** setup_json() - @host is the registry as in image references. @auth is owned; NULL means
 * anonymous.
 * Return: the message; NULL if out of memory. */
json_t *setup_json(const struct registry_settings *s, const char *host, json_t *auth);
/** setup_auth() - decode an X-Registry-Auth header into @out, for json_decref(). @out is left
 * unchanged if @text is NULL or empty.
 * Return: 0; SW_E_INVALID. */
int setup_auth(const char *text, json_t **out, struct sw_err *err);
/** setup_host() - extract the registry host from a login address, such as
 * "https://index.docker.io/v1/" or "host:5000". */
void setup_host(const char *server, char out[IMAGE_NAME_MAX + 1]);

#endif
