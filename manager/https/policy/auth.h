/* SPDX-License-Identifier: Apache-2.0
 * auth.h - turn the secret of a route's option "auth" into digests and hashes, so that no node gets
 * a password. Pure. */
#ifndef SWARM_MANAGER_HTTPS_POLICY_AUTH_H
#define SWARM_MANAGER_HTTPS_POLICY_AUTH_H

#include "manager/view/view.h"
#include "swarm/v1/https.pb-c.h"

#define ROUTE_AUTH_USERS_MAX 1000

/**
 * route_auth_parse() - add each line "user:password" or "user:hash" in @data to @route
 * @route: its auth_salt is set; NULL only checks the lines
 *
 * Return: 0; SW_E_INVALID, with the number but never the text of a line.
 * @route may then have some of the users.
 */
[[nodiscard]] int route_auth_parse(const uint8_t *data, size_t len, Swarm__V1__HttpsRoute *route,
                                   struct sw_err *err);

/** route_auth_secret() - the secret that @name means in @spec, borrowed, or NULL. If @spec belongs to a
 * stack, that stack's secret takes precedence. */
const struct view_object *route_auth_secret(const struct view *v,
                                            const Swarm__V1__ServiceSpec *spec, const char *name);
/** route_auth_read() - route_auth_parse() for the newest content of that secret, and set auth_salt.
 * Return: its result; SW_E_NOT_FOUND. */
[[nodiscard]] int route_auth_read(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                  const char *name, Swarm__V1__HttpsRoute *route,
                                  struct sw_err *err);

#endif
