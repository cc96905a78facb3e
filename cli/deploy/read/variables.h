/* SPDX-License-Identifier: Apache-2.0
 * variables.h - the variables that the files use, and the refusal of those that are not set. */
#ifndef SWARM_CLI_DEPLOY_READ_VARIABLES_H
#define SWARM_CLI_DEPLOY_READ_VARIABLES_H

#include "cli/deploy/read/source.h"

/** variables_check() - refuse the unset variables of @files, and its use of a replaced ".env".
 * @loaded: as for unset_found(). */
void variables_check(const struct deploy_command *c, const struct stack_files *files, bool loaded);
/** variables_uses() - s->uses, once the rest of @s has been read from @files. Release with json_decref(). */
json_t *variables_uses(const struct deploy_source *s, const struct stack_files *files);

#endif
