/* SPDX-License-Identifier: Apache-2.0
 * container_options.h - the option table that "run" and "create" share. */
#ifndef SWARM_CLI_CMD_CONTAINER_CONTAINER_OPTIONS_H
#define SWARM_CLI_CMD_CONTAINER_CONTAINER_OPTIONS_H

#include "cli/cmd/option.h"

#define CONTAINER_RUN_ONLY 3 /* leading rows that "create" does not have */

extern const struct option container_run_options[];
#define container_create_options (&container_run_options[CONTAINER_RUN_ONLY])

#define DETACH_KEYS_HELP "Override the key sequence for detaching a container"

#endif
