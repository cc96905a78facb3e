/* SPDX-License-Identifier: Apache-2.0
 * node_programs.h - the optional programs that a new manager needs because of the features that the
 * cluster uses. A node can join without them, so a failure is only a warning. */
#ifndef SWARM_CLI_CMD_SWARM_NODE_PROGRAMS_H
#define SWARM_CLI_CMD_SWARM_NODE_PROGRAMS_H

#include "cli/cmd/command.h"
#include "cli/provision/machine.h"

/** node_programs_install() - install what @m lacks. A worker gets only HAProxy, and only if
 * @labels (KEY=VALUE) let it run the proxy. */
void node_programs_install(struct cli *cli, struct machine *m, bool manager,
                           const struct strv *labels);
/** node_programs_remind() - name them on standard error, for a node that was promoted. */
void node_programs_remind(struct cli *cli);

#endif
