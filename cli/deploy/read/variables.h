/* SPDX-License-Identifier: Apache-2.0
 * variables.h - refuse variables that have no value. */
#ifndef SWARM_CLI_DEPLOY_READ_VARIABLES_H
#define SWARM_CLI_DEPLOY_READ_VARIABLES_H

#include "cli/deploy/command.h"
#include "cli/deploy/read/stack_file.h"

/** variables_check() - refuse the unset variables of @files, and its use of a replaced ".env".
 * @loaded: as for unset_found(). */
void variables_check(const struct deploy_command *c, const struct stack_files *files, bool loaded);

#endif
