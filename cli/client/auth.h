/* SPDX-License-Identifier: Apache-2.0
 * auth.h - encode registry credentials (see logins.h) as request headers. */
#ifndef SWARM_CLI_CLIENT_AUTH_H
#define SWARM_CLI_CLIENT_AUTH_H

#include "cli/client/client.h"

/** auth_header() - X-Registry-Auth for the registry of @image: base64url of
 * {"username","password","serveraddress"}; returned. NULL: there is no login for it. */
char *auth_header(const char *image);

/** auth_headers() - X-Registry-Config: the credentials for all registries.
 * Return: release with sw_free(); NULL if there are none. */
char *auth_headers(void);

/** client_call_auth() - client_call() with all fields of @s but on_data. */
[[nodiscard]] int client_call_auth(struct client *c, const struct client_stream *s, json_t **out,
                                   struct sw_err *err);

#endif
