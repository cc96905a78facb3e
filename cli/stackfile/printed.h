/* SPDX-License-Identifier: Apache-2.0
 * printed.h - what "compose config" prints, as a stack file.
 *
 * It is known by its "name", which no file for the stock "stack deploy" has. What a stack can do in other
 * words is put in these; what concerns only a project on one machine is left out and named. Keys whose
 * loss would lose data ("volumes_from") stay, and are refused. */
#ifndef SWARM_CLI_STACKFILE_PRINTED_H
#define SWARM_CLI_STACKFILE_PRINTED_H

#include "cli/yaml/tree.h"

/** printed_adapt() - @root: as parsed, of any shape. @ignored: names of what was left out, added once each. */
void printed_adapt(struct yn *root, struct strv *ignored);

#endif
