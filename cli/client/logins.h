/* SPDX-License-Identifier: Apache-2.0
 * logins.h - the store of registry credentials, shared with Docker's client.
 *
 * Credentials are kept in config.json ("auths") or by a credential helper, docker-credential-NAME,
 * which config.json selects for one registry ("credHelpers") or for all ("credsStore"). A login is
 * the API's AuthConfig object: {"username", "password", "serveraddress", "identitytoken"}.
 * Source: docker/docker-credential-helpers, README. */
#ifndef SWARM_CLI_CLIENT_LOGINS_H
#define SWARM_CLI_CLIENT_LOGINS_H

#include "cli/base/js.h"
#include "common/base/err.h"

#define LOGINS_HUB "https://index.docker.io/v1/"

/** logins_server() - the key under which credentials for @address are stored.
 * "https://r.example/v2/" becomes "r.example"; "" and Docker Hub's host names become LOGINS_HUB.
 * Return: release with sw_free(). */
char *logins_server(const char *address);
/** logins_get() - look up the login for @server. A failing credential helper only causes a warning,
 * because public images can be pulled without credentials.
 * Return: release with json_decref(); NULL if there is none. */
json_t *logins_get(const char *server);
/** logins_all() - all logins, as an object keyed by server. Release with json_decref(). */
json_t *logins_all(void);

#define LOGINS_PLAIN 1
/** logins_store() - save @login. Return: 0 if a helper stored it; LOGINS_PLAIN if it was written
 * unencrypted to config.json; SW_E_INVALID; -errno. */
[[nodiscard]] int logins_store(const json_t *login, struct sw_err *err);
/** logins_erase() - remove the login for @server, if any. Return: 0; SW_E_INVALID; -errno. */
[[nodiscard]] int logins_erase(const char *server, struct sw_err *err);

#endif
