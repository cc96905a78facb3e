/* SPDX-License-Identifier: Apache-2.0
 * failover_rules.h - what each command does with a context that knows several managers. Pure. */
#ifndef SWARM_CLI_CMD_FAILOVER_RULES_H
#define SWARM_CLI_CMD_FAILOVER_RULES_H

#include "cli/cmd/command.h"

enum failover_rule {
    FAILOVER_ALLOWED,
    FAILOVER_NEVER,            /* it changes the node that it is sent to */
    FAILOVER_CHANGES_MANAGERS, /* allowed, and the list is read again afterwards */
    FAILOVER_ADDS_MACHINES,    /* likewise, but it has already logged in to the new managers */
};

/** failover_rule_of() - @group: the name of the command's group; NULL if it was called without one. */
enum failover_rule failover_rule_of(const char *group, const struct command *c);

#endif
