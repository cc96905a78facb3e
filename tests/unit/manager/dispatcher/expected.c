/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/manager/dispatcher/expected.h"

#include "manager/dispatcher/assign.h"
#include "manager/dispatcher/tables.h"
#include "proto/pb.h"

static const Swarm__V1__NetworkAttachment *attachment(const Swarm__V1__Task *t, uint64_t network)
{
    for (size_t i = 0; i < t->n_networks; i++) {
        if (t->networks[i]->network == network)
            return t->networks[i];
    }
    return NULL;
}

/* Return: the task's attachment if it has an endpoint on the network; otherwise NULL. */
static const Swarm__V1__NetworkAttachment *endpoint_on(const Swarm__V1__Task *t, uint64_t network)
{
    const Swarm__V1__NetworkAttachment *at = attachment(t, network);

    return at != NULL && at->addr != 0 && tables_task_is_live(t) ? at : NULL;
}

/* A service shows on a network that it attaches to, has a VIP on, or has tasks on still. */
static bool service_is_on(const struct view *v, const struct view_service *svc, uint64_t network,
                          bool ingress)
{
    if (tables_service_attaches(v, svc->s, network, ingress))
        return true;
    sw_list_each(l, &svc->tasks)
    {
        if (endpoint_on(sw_list_entry(l, struct view_task, of_service)->t, network) != NULL)
            return true;
    }
    return false;
}

static void add_standalone_endpoints(Swarm__V1__NetworkTable *tab, const struct view_node *n)
{
    for (size_t i = 0; i < n->n->n_standalone_endpoints; i++) {
        Swarm__V1__NetworkEndpoint *e;

        if (n->n->standalone_endpoints[i]->network != tab->key)
            continue;
        e = tables_standalone_endpoint(n, n->n->standalone_endpoints[i]);
        if (e != NULL)
            pb_add(&tab->n_endpoints, &tab->endpoints, e);
    }
}

Swarm__V1__NetworkTable *expected_network(const struct view *v, const Swarm__V1__Network *net)
{
    Swarm__V1__NetworkTable *tab = tables_settings(v, net);

    tab->version = view_index(v);
    sw_list_each(l, view_list(v, VIEW_SERVICE))
    {
        const struct view_service *s = view_as_service(sw_list_entry(l, struct view_object, link));

        if (service_is_on(v, s, tab->key, tab->ingress))
            pb_add(&tab->n_services, &tab->services, tables_service(v, s, tab->key, tab->ingress));
    }
    resource_each(r, v, RESOURCE_STACK)
    {
        const Swarm__V1__StackHandover *h;

        for (size_t i = 0; tab->ingress && (h = stack_handover_at(stack_of(v, r), i)) != nullptr;
             i++)
            pb_add(&tab->n_services, &tab->services, tables_handover(h));
    }
    /* A task keeps its endpoint until it ends, even if its service has been removed. */
    sw_list_each(l, view_list(v, VIEW_TASK))
    {
        const struct view_task *t = view_as_task(sw_list_entry(l, struct view_object, link));
        const Swarm__V1__NetworkAttachment *at = endpoint_on(t->t, tab->key);

        if (at != NULL)
            pb_add(&tab->n_endpoints, &tab->endpoints, tables_endpoint(v, t, at));
    }
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const struct view_node *n = view_as_node(sw_list_entry(l, struct view_object, link));

        if (n->n->description != NULL && tables_node_takes_part(n, net))
            pb_add(&tab->n_nodes, &tab->nodes, tables_node(n, tab->key));
        add_standalone_endpoints(tab, n);
    }
    return tab;
}

Swarm__V1__DataPlaneKeys *expected_keys(const struct view *v)
{
    Swarm__V1__DataPlaneKeys *k = tables_epochs(v);

    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const struct view_node *n = view_as_node(sw_list_entry(l, struct view_object, link));

        if (tables_node_has_keys(n->n))
            pb_add(&k->n_peers, &k->peers, tables_peer(n));
    }
    return k;
}

Swarm__V1__AssignedTask *expected_task(const struct view_task *t)
{
    struct assign_view a;

    assign_view_init(&a);
    assign_view_common(&a, t);
    assign_view_own(&a, t);
    return pb_clone(&a.task);
}
