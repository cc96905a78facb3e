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

static bool has_left(const Swarm__V1__Node *n)
{
    return node_is_down(n) && node_reason(n) == NODE_REASON(LEFT);
}

static bool may_be_former(const Swarm__V1__Node *old, const Swarm__V1__Node *newer)
{
    if (node_asserted_machine(old) != node_asserted_machine(newer) || node_was_never_here(newer) ||
        node_has_returned(old) || node_has_returned(newer) ||
        (node_proved_machine(old) != 0 && node_proved_machine(newer) != 0))
        return false;
    return node_was_never_here(old) ||
           (node_is_down(old) && (old->status->since_ns <= newer->meta->created_ns ||
                                  strcmp(node_peer_addr(old), node_peer_addr(newer)) == 0));
}

/* The machine's next node comes first. If that is a former one too, it passes everything on in turn. */
static const struct view_node *find_successor(const struct view *v, const struct view_node *old)
{
    const struct view_node *by_hostname = nullptr, *any = nullptr;

    view_each_node(newer, v)
    {
        if (newer->o->key <= old->o->key || !may_be_former(old->n, newer->n))
            continue;
        if (strcmp(node_peer_addr(old->n), node_peer_addr(newer->n)) == 0)
            return newer;
        if (by_hostname == nullptr && strcmp(node_hostname(old->n), node_hostname(newer->n)) == 0)
            by_hostname = newer;
        if (any == nullptr)
            any = newer;
    }
    /* Otherwise this may be an original that is switched off, and the newer node its clone. */
    return by_hostname != nullptr                            ? by_hostname
           : has_left(old->n) || node_was_never_here(old->n) ? any
                                                             : nullptr;
}

void convert_former_node(const struct view *v, int64_t now_ns, struct txn *x)
{
    SW_CLEANUP(sw_map_fini) struct sw_map newest = { 0 }; /* by the asserted number */

    view_each_node(node, v) sw_map_set(&newest, node_asserted_machine(node->n), node);
    view_each_node(old, v)
    {
        const uint64_t machine = node_asserted_machine(old->n);
        const struct view_node *successor =
            machine != 0 && sw_map_get(&newest, machine) != old ? find_successor(v, old) : nullptr;

        if (successor != nullptr) {
            machine_merge(v, old, successor, now_ns, x);
            return;
        }
    }
}
