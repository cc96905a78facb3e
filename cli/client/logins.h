/* SPDX-License-Identifier: Apache-2.0
 * logins.h - where logins for registries are kept, shared with the stock client.
 *
 * In config.json ("auths"), or by the program docker-credential-NAME that it names for one registry
 * ("credHelpers") or for all ("credsStore"). A login is the API's object: {"username", "password",
 * "serveraddress", "identitytoken"}.
 * Source: docker/docker-credential-helpers, README. */
#ifndef SWARM_CLI_CLIENT_LOGINS_H
#define SWARM_CLI_CLIENT_LOGINS_H

#include "cli/base/js.h"
#include "common/base/err.h"

#define LOGINS_HUB "https://index.docker.io/v1/"

/** logins_server() - the name that a login is kept under: "https://r.example/v2/" -> "r.example";
 * "" and Docker Hub's names -> LOGINS_HUB. Returned. */
char *logins_server(const char *address);
/** logins_get() - Returned, release with json_decref(); NULL: there is none. A helper that fails is
 * warned of: public images can be had without it. */
json_t *logins_get(const char *server);
/** logins_all() - an object of them, by server. Returned. */
json_t *logins_all(void);

#define LOGINS_PLAIN 1
/** logins_store() - Return: 0; LOGINS_PLAIN: it stands in config.json; SW_E_INVALID; -errno. */
int logins_store(const json_t *login, struct sw_err *err);
/** logins_erase() - fine when there is none. Return: 0; SW_E_INVALID; -errno. */
int logins_erase(const char *server, struct sw_err *err);

#endif
