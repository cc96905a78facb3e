/* SPDX-License-Identifier: Apache-2.0
 * https.h - "swarm https": enable, configure and disable the built-in proxy. */
#ifndef SWARM_CLI_CMD_HTTPS_HTTPS_H
#define SWARM_CLI_CMD_HTTPS_HTTPS_H

#include "cli/cmd/command.h"

extern const struct command cmd_https[];

#endif
