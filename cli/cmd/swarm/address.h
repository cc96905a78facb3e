/* SPDX-License-Identifier: Apache-2.0
 * address.h - swarm address: floating addresses. */
#ifndef SWARM_CLI_CMD_SWARM_ADDRESS_H
#define SWARM_CLI_CMD_SWARM_ADDRESS_H

#include "cli/cmd/command.h"

extern const struct command cmd_address[];

#endif
