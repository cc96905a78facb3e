/* SPDX-License-Identifier: Apache-2.0
 * helper_setup.h - the first order to swarm-registry. */
#ifndef SWARM_AGENT_REGISTRY_HELPER_SETUP_H
#define SWARM_AGENT_REGISTRY_HELPER_SETUP_H

#include <jansson.h>

#include "agent/registry/registry.h"

/** setup_json() - @host: as names have it. @auth: stolen, NULL: nobody. Return: NULL: memory is
 * gone. */
json_t *setup_json(const struct registry_settings *s, const char *host, json_t *auth);
/** setup_auth() - X-Registry-Auth. @out: returned, NULL when there is none. */
int setup_auth(const char *text, json_t **out, struct sw_err *err);
/** setup_host() - of what people log in to: "https://index.docker.io/v1/", "host:5000". */
void setup_host(const char *server, char out[IMAGE_NAME_MAX + 1]);

#endif
