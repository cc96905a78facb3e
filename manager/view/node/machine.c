/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/node/machine.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "manager/view/each.h"
#include "manager/view/resource/resource.h"

uint64_t node_proved_machine(const Swarm__V1__Node *n)
{
    return machine_of_key(n->machine_key);
}

uint64_t node_asserted_machine(const Swarm__V1__Node *n)
{
    return n->description != nullptr ? n->description->machine_id : 0;
}

uint64_t node_machine(const Swarm__V1__Node *n)
{
    return node_proved_machine(n) != 0 ? node_proved_machine(n) : node_asserted_machine(n);
}

bool node_has_returned(const Swarm__V1__Node *n)
{
    return n->certificate != nullptr && n->certificate->serial == 0;
}

/* ---- the resource ---------------------------------------------------------------------------- */

struct name {
    char s[17];
};

static struct name name_of(uint64_t machine)
{
    struct name name;

    (void)snprintf(name.s, sizeof(name.s), "%016" PRIx64, machine);
    return name;
}

/* A leader of 2.0 removes a node without its resource. */
const struct view_node *machine_node(const struct view *v, uint64_t machine)
{
    const Swarm__V1__MachineRecord *record = resource_get(v, RESOURCE_MACHINE, name_of(machine).s,
                                                          &swarm__v1__machine_record__descriptor);
    const struct view_node *node = record != nullptr ? view_node(v, record->node) : nullptr;

    return node != nullptr && node_proved_machine(node->n) == machine ? node : nullptr;
}

void machine_bind(struct txn *x, const struct view *v, uint64_t machine, uint64_t node)
{
    Swarm__V1__MachineRecord record = SWARM__V1__MACHINE_RECORD__INIT;

    assert(machine != 0);
    record.node = node;
    resource_put(x, v, RESOURCE_MACHINE, name_of(machine).s, &record);
}

void machine_unbind(struct txn *x, const struct view *v, const Swarm__V1__Node *n)
{
    const uint64_t machine = node_proved_machine(n);
    const struct view_node *bound = machine_node(v, machine);

    if (bound != nullptr && bound->n == n)
        resource_delete(x, resource_find(v, RESOURCE_MACHINE, name_of(machine).s));
}

/* ---- replaced nodes -------------------------------------------------------------------------- */

const struct view_node *node_replacement(const struct view *v, uint64_t node)
{
    view_each_node(each, v)
    {
        for (size_t i = 0; each->o->key != node && i < each->n->n_replaced; i++) {
            if (each->n->replaced[i]->key == node)
                return each;
        }
    }
    return nullptr;
}

uint64_t node_present_key(const struct view *v, uint64_t node)
{
    const struct view_node *replacement =
        node != 0 && view_node(v, node) == nullptr ? node_replacement(v, node) : nullptr;

    return replacement != nullptr ? replacement->o->key : node;
}

const struct view_node *node_replacement_by_id(const struct view *v, const struct sw_id *id)
{
    if (view_node_by_id(v, id->b) != nullptr)
        return nullptr;
    view_each_node(each, v)
    {
        for (size_t i = 0; i < each->n->n_replaced; i++) {
            const ProtobufCBinaryData *was = &each->n->replaced[i]->id;

            if (was->len == SW_ID_BYTES && memcmp(was->data, id->b, SW_ID_BYTES) == 0)
                return each;
        }
    }
    return nullptr;
}
