/* SPDX-License-Identifier: Apache-2.0
 * printed.h - accepts the output of "compose config" as a stack file.
 *
 * Such a file is recognized by its top-level "name", which Docker's "stack deploy" does not allow.
 * Keys that have an equivalent under "deploy" are moved there. Keys that only make sense on a
 * single node are removed with a warning. Keys whose removal could lose data, such as
 * "volumes_from", are kept and then refused. */
#ifndef SWARM_CLI_STACKFILE_PRINTED_H
#define SWARM_CLI_STACKFILE_PRINTED_H

#include "cli/yaml/tree.h"

/** printed_adapt() - rewrite @root, which has not been validated yet, in place.
 * @ignored: receives the names of the removed keys, once each. */
void printed_adapt(struct yn *root, struct strv *ignored);

#endif
