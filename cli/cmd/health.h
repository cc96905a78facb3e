/* SPDX-License-Identifier: Apache-2.0
 * health.h - the --health-* options, shared by services and containers. */
#ifndef SWARM_CLI_CMD_HEALTH_H
#define SWARM_CLI_CMD_HEALTH_H

#include "cli/base/js.h"
#include "cli/cmd/option.h"

/** health_options() - apply the options to the "Healthcheck" member of @container. */
[[nodiscard]] int health_options(json_t *container, const struct args *args, struct sw_err *err);

#endif
