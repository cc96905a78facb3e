/* SPDX-License-Identifier: Apache-2.0
 * helper_setup.h - build the setup message for swarm-registry. */
#ifndef SWARM_AGENT_IMAGE_REGISTRY_HELPER_SETUP_H
#define SWARM_AGENT_IMAGE_REGISTRY_HELPER_SETUP_H

#include <jansson.h>

#include "agent/image/registry/registry.h"

/** setup_json() - @host is the registry as in image references. @auth is owned, and has the format
 * of X-Registry-Auth, with keys in any case; NULL means anonymous, and so does a
 * "serveraddress" that names another registry.
 * Return: the message; NULL if a string is not valid UTF-8. */
json_t *setup_json(const struct registry_settings *s, const char *host, json_t *auth);
/** setup_auth() - decode an X-Registry-Auth header, which may be NULL. As in dockerd, a header that
 * holds no JSON object means anonymous access.
 * Return: the object, for json_decref(); NULL if there is none. */
json_t *setup_auth(const char *text);
/** setup_host() - extract the registry host from a login address, such as
 * "https://index.docker.io/v1/" or "host:5000". */
void setup_host(const char *server, char out[IMAGE_NAME_MAX + 1]);

#endif
