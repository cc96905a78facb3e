/* SPDX-License-Identifier: Apache-2.0
 * node.c - starting, killing and switching off the programs of a node. */
#include <string.h>

#include "manager/view/predicates.h"
#include "tests/sim/system/cluster.h"
#include "tests/sim/system/disk.h"
#include "tests/sim/system/network.h"

struct cluster cluster;

static void become_manager(struct node *n)
{
    if (n->host.disk == NULL)
        cluster.managers[cluster.n_managers++] = n;
    n->host.disk = disk_new(sim_spread(cluster.plan.disk_ns / 2, 2 * cluster.plan.disk_ns));
    n->is_manager = true;
    n->manager_starts = 0;
}

struct node *node_add(bool is_manager)
{
    struct node *n = sim_alloc(sizeof(*n));

    network_add(&n->host);
    n->containers = containers_new(n);
    sw_sign_key_make(&n->machine_key);
    sw_sign_key_make(&n->spare_key);
    cluster.nodes[cluster.n_nodes++] = n;
    if (is_manager)
        become_manager(n);
    if (n->host.index == 0)
        manager_first_identity(n);
    return n;
}

void node_set_manager(struct node *n, bool is_manager)
{
    sim_note("the node is %s", is_manager ? "promoted" : "demoted");
    node_kill_manager(n);
    n->is_manager = false;
    cluster.count.demotions += !is_manager;
    if (!is_manager)
        return;
    cluster.count.promotions++;
    n->promotions++;
    become_manager(n);
    node_start(n);
}

void node_start(struct node *n)
{
    if (n->retired)
        return;
    if (!n->host.powered)
        n->host.mono_offset_ns = SIM_MS(sim_between(5000, 500000) - sim.now_ns / SIM_MS(1));
    n->host.powered = true;
    if (n->agent == NULL)
        agent_start(n);
    if (n->is_manager && n->identity != NULL && n->manager_process == NULL)
        manager_process_run(n);
}

static void on_start(void *arg)
{
    node_start(arg);
}

void node_start_after(struct node *n, int64_t delay_ns)
{
    (void)sim_post(NULL, delay_ns, on_start, n);
}

void node_kill_agent(struct node *n)
{
    if (n->agent == NULL)
        return;
    process_kill(n->agent);
    containers_agent_killed(n->containers);
    tables_clear(&n->tables);
    n->agent = NULL;
    n->renewing = false;
    n->secret_buffers = 0;
    n->session = NULL;
    n->worker = NULL;
}

void node_kill_manager(struct node *n)
{
    if (n->manager_process == NULL)
        return;
    process_kill(n->manager_process);
    disk_crash(n->host.disk);
    n->manager_process = NULL;
    n->manager = NULL;
}

void node_power_off(struct node *n)
{
    n->host.powered = false;
    n->has_data_plane = false;
    node_kill_agent(n);
    node_kill_manager(n);
    containers_power_off(n->containers);
}

static bool has_key_of(const struct view_node *object, const struct node *n)
{
    const ProtobufCBinaryData key = object->n->machine_key;

    return key.len == SW_KEY_BYTES && memcmp(key.data, n->machine_key.public_key, key.len) == 0;
}

struct node *node_machine_of(const struct view_node *object)
{
    for (unsigned i = 0; object != nullptr && i < cluster.n_nodes; i++) {
        struct node *n = cluster.nodes[i];

        if (strcmp(n->host.name, node_hostname(object->n)) != 0)
            continue;
        /* A machine that takes a new identity leaves its former nodes to its twin. */
        if (n->twin != nullptr && !has_key_of(object, n) && has_key_of(object, n->twin))
            return n->twin;
        return n;
    }
    return nullptr;
}

struct view_node *node_object(const struct node *n)
{
    return n->identity != NULL ? view_node_by_id(cluster.committed, n->identity->cert.node_id.b)
                               : NULL;
}
