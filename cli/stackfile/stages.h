/* SPDX-License-Identifier: Apache-2.0
 * stages.h - the steps of compose_load() that only stack files need. Private to this folder. */
#ifndef SWARM_CLI_STACKFILE_STAGES_H
#define SWARM_CLI_STACKFILE_STAGES_H

#include "cli/schema/normalize.h"

/** validate_stack_file() - check @root against the stack column of the schema, with Docker's
 * messages. Strings are cast to the number or boolean that the key needs, and yes/no/on/off count
 * as booleans. Return: 0; SW_E_INVALID. */
[[nodiscard]] int validate_stack_file(struct yn *root, struct sw_err *err);
/** resolve_stack_file() - after normalization: read the env files, take variables from the
 * client's environment and name the external objects. Return: 0; SW_E_INVALID. */
[[nodiscard]] int resolve_stack_file(struct yn *root, const char *dir,
                                     const struct compose_world *w, struct sw_err *err);

#endif
