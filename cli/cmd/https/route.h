/* SPDX-License-Identifier: Apache-2.0
 * route.h - "swarm route", and the options --route, --route-add and --route-rm of a service. */
#ifndef SWARM_CLI_CMD_HTTPS_ROUTE_H
#define SWARM_CLI_CMD_HTTPS_ROUTE_H

#include "cli/cmd/command.h"

extern const struct command cmd_route[];

/** route_check() - the check of struct option for a route. Return: 0; SW_E_INVALID. */
[[nodiscard]] int route_check(const char *text, struct sw_err *err);

/** route_flags() - apply those options to the labels of the service specification @spec. A route with
 * the host and path of an existing one replaces it.
 * Return: 0; SW_E_CONFLICT if another service has a new route; SW_E_NOT_FOUND if a route to remove
 * does not exist; the errors of the request. */
[[nodiscard]] int route_flags(struct cli *cli, json_t *spec, const struct args *args,
                              struct sw_err *err);

#endif
