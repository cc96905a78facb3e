/* SPDX-License-Identifier: Apache-2.0
 * plan.c - which node tests which.
 *
 * The ready nodes form a ring, and each tests its two neighbors on either side. Up to five nodes,
 * that covers all pairs. Nodes that are down would leave a ready node without a test, so they are
 * not in the ring. Instead, each is tested by one ready node in place of one of its neighbors. */
#include <string.h>

#include "cli/doctor/doctor.h"
#include "common/base/macro.h"

#define PEERS_MAX 4u

static void add_peer(json_t *entry, const json_t *peer)
{
    json_t *peers = js_arr(entry, "Peers");
    const char *id = js_str(peer, "ID");

    if (json_array_size(peers) < PEERS_MAX && strcmp(id, js_str(entry, "ID")) != 0 &&
        !js_array_has(peers, id))
        js_append_str(peers, id);
}

/* @down: the selected nodes that are not ready. Return: NULL if node @at need not be asked. */
static json_t *plan_node(const json_t *ring, size_t at, const json_t *down)
{
    size_t n = json_array_size(ring);
    const size_t steps[PEERS_MAX] = { 1, n - 1, 2, 2 * n - 2 };
    const json_t *node = json_array_get(ring, at);
    bool needed = js_bool(node, "Selected") || js_bool(node, "ManagerStatus.Leader");
    json_auto_t *entry = json_object();

    js_set_str(entry, "ID", js_str(node, "ID"));
    (void)js_arr(entry, "Peers");
    for (size_t i = at; i < json_array_size(down) && js_len(entry, "Peers") < PEERS_MAX / 2;
         i += n) {
        add_peer(entry, json_array_get(down, i));
        needed = true;
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(steps); i++) {
        const json_t *peer = json_array_get(ring, (at + steps[i]) % n);

        add_peer(entry, peer);
        needed = needed || js_bool(peer, "Selected");
    }
    return needed ? json_incref(entry) : NULL;
}

json_t *doctor_plan(const json_t *nodes)
{
    json_auto_t *ring = json_array();
    json_auto_t *down = json_array();
    json_t *plan = json_array();
    json_t *node;
    size_t i;

    json_array_foreach(nodes, i, node)
    {
        if (strcmp(js_str(node, "Status.State"), "ready") == 0)
            json_array_append(ring, node);
        else if (js_bool(node, "Selected"))
            json_array_append(down, node);
    }
    for (i = 0; i < json_array_size(ring); i++) {
        json_t *entry = plan_node(ring, i, down);

        if (entry != NULL)
            json_array_append_new(plan, entry);
    }
    return plan;
}
