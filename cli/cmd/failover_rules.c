/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/failover_rules.h"

#include <string.h>

#include "cli/cmd/root.h"
#include "common/base/macro.h"

/* The first row that matches applies. Images that are built, loaded or tagged on a manager are known
 * to the whole cluster, and exec and cp reach the tasks of other nodes. */
static const struct {
    const char *group;
    const char *names; /* each between blanks; NULL: all */
    enum failover_rule rule;
} rules[] = {
    { "", " adopt rmi ", FAILOVER_NEVER },
    { "builder", " prune ", FAILOVER_NEVER },
    { "compose", NULL, FAILOVER_NEVER },
    { "container", " cp diff exec inspect logs ls port ps stats top ", FAILOVER_ALLOWED },
    { "container", NULL, FAILOVER_NEVER },
    { "image", " prune rm ", FAILOVER_NEVER },
    { "network", " connect disconnect prune ", FAILOVER_NEVER },
    { "node", " add ", FAILOVER_ADDS_MACHINES },
    { "node", " demote promote rm update ", FAILOVER_CHANGES_MANAGERS },
    { "plugin", NULL, FAILOVER_NEVER },
    { "snapshot", " restore ", FAILOVER_NEVER },
    { "swarm", " init join leave restore unlock ", FAILOVER_NEVER },
    { "system", " dial-stdio prune ", FAILOVER_NEVER },
    { "volume", " import prune rm ", FAILOVER_NEVER },
};

enum failover_rule failover_rule_of(const char *group, const struct command *c)
{
    SW_CLEANUP(sw_free_ptr) char *word = cli_printf(" %s ", c->name);

    if (group == NULL)
        group = c->top != NULL ? "container" : root_find_in(cmd_swarm, c->name) == c ? "swarm" : "";
    for (size_t i = 0; i < SW_ARRAY_LEN(rules); i++)
        if (strcmp(rules[i].group, group) == 0 &&
            (rules[i].names == NULL || strstr(rules[i].names, word) != NULL))
            return rules[i].rule;
    return FAILOVER_ALLOWED;
}
