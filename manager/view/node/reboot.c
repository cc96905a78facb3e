/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/node/reboot.h"

#include <string.h>

#include "manager/view/each.h"

static bool has_record(const Swarm__V1__Node *n)
{
    return n != NULL && n->reboot != NULL;
}

bool node_reboot_is_planned(const Swarm__V1__Node *n)
{
    return has_record(n) && n->status != NULL &&
           strcmp(n->status->boot_id, n->reboot->boot_id) == 0;
}

bool node_reboot_is_stopping(const Swarm__V1__Node *n)
{
    return node_reboot_is_planned(n) && n->reboot->stage == REBOOT_STAGE(STOPPING);
}

bool node_reboot_differs(const Swarm__V1__Node *a, const Swarm__V1__Node *b)
{
    return has_record(a) != has_record(b) ||
           node_reboot_is_planned(a) != node_reboot_is_planned(b) ||
           node_reboot_is_stopping(a) != node_reboot_is_stopping(b);
}

const Swarm__V1__NodeReboot *node_reboot_of(const struct view *v, uint64_t node)
{
    const struct view_node *n = view_node(v, node);

    return n != NULL ? n->n->reboot : NULL;
}

bool node_reboot_exists(const struct view *v)
{
    view_each(o, v, VIEW_NODE)
    {
        if (has_record(o->msg))
            return true;
    }
    return false;
}
