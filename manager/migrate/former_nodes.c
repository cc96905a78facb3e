/* SPDX-License-Identifier: Apache-2.0
 * former_nodes.c - 2.0 created a node for each join, and named the machine only by an asserted number.
 *
 * Clones have that number in common too, and one of them may just be rebooting. So a node counts as a former
 * one only if its stored state shows that it has not run beside the newer one. */
#include "manager/migrate/conversions.h"

#include <string.h>

#include "common/base/alloc.h"
#include "manager/trust/machine/machine.h"
#include "manager/view/each.h"
#include "manager/view/node/machine.h"
#include "manager/view/node/removal.h"
#include "manager/view/predicates.h"

static bool is_former(const Swarm__V1__Node *old, const Swarm__V1__Node *newer)
{
    if (node_asserted_machine(old) != node_asserted_machine(newer) || node_was_never_here(newer) ||
        node_has_returned(old) || node_has_returned(newer) ||
        (node_proved_machine(old) != 0 && node_proved_machine(newer) != 0))
        return false;
    return node_was_never_here(old) ||
           (node_is_down(old) && (old->status->since_ns <= newer->meta->created_ns ||
                                  strcmp(node_peer_addr(old), node_peer_addr(newer)) == 0));
}

void convert_former_node(const struct view *v, int64_t now_ns, struct txn *x)
{
    SW_CLEANUP(sw_map_fini) struct sw_map newest = { 0 }; /* by the asserted number */

    view_each_node(node, v) sw_map_set(&newest, node_asserted_machine(node->n), node);
    view_each_node(old, v)
    {
        if (node_asserted_machine(old->n) == 0 ||
            sw_map_get(&newest, node_asserted_machine(old->n)) == old)
            continue;
        /* The next node of the machine comes first. If it is a former one too, it passes everything on in turn. */
        view_each_node(newer, v)
        {
            if (newer->o->key > old->o->key && is_former(old->n, newer->n)) {
                machine_merge(v, old, newer, now_ns, x);
                return;
            }
        }
    }
}
