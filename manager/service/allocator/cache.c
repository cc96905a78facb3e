/* SPDX-License-Identifier: Apache-2.0
 * cache.c - which addresses, ports and VNIs the view's objects hold. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "manager/service/allocator/alloc_private.h"
#include "manager/view/network/static_vip.h"
#include "manager/view/stack/stack.h"
#include "manager/view/status.h"
#include "proto/pb.h"

bool alloc_wait(struct allocator *a, struct waiters *w, uint64_t owner)
{
    uint64_t id = sw_hash_u64(w->id) ^ owner;

    if (sw_map_get(&a->waits, id) != NULL)
        return false;
    keys_push(&w->keys, owner);
    sw_map_set(&a->waits, id, a);
    return true;
}

bool alloc_next_waiter(struct allocator *a, struct waiters *w, uint64_t *owner)
{
    if (!keys_pop(&w->keys, owner))
        return false;
    (void)sw_map_del(&a->waits, sw_hash_u64(w->id) ^ *owner);
    w->due = SW_MIN(w->due, w->keys.n);
    return true;
}

void alloc_wait_for_service(struct allocator *a, uint64_t service, uint64_t task)
{
    struct keys *tasks = sw_map_get(&a->service_waiters, service);

    if (tasks == NULL) {
        tasks = sw_calloc(1, sizeof(*tasks));
        sw_map_set(&a->service_waiters, service, tasks);
    }
    keys_push(tasks, task);
}

void alloc_wake_tasks(struct allocator *a, uint64_t service)
{
    struct keys *tasks = sw_map_del(&a->service_waiters, service);
    uint64_t key;

    if (tasks == NULL)
        return;
    while (keys_pop(tasks, &key))
        keys_push(&a->dirty_tasks, key);
    keys_fini(tasks);
    sw_free(tasks);
}

struct net *alloc_net(const struct allocator *a, uint64_t key)
{
    return sw_map_get(&a->nets, key);
}

void alloc_dirty_node(struct allocator *a, uint64_t key)
{
    struct alloc_node *n = sw_map_get(&a->nodes, key);

    if (n == NULL || n->dirty)
        return;
    n->dirty = true;
    keys_push(&a->dirty_nodes, key);
}

void alloc_wake_later(struct allocator *a, struct net *n)
{
    if (!n->freed && n->waiting.keys.n > 0) {
        n->freed = true;
        keys_push(&a->freed_nets, n->key);
    }
}

void alloc_hold(struct allocator *a, uint64_t network, uint32_t addr, bool taken)
{
    struct net *n = alloc_net(a, network);

    if (n == NULL || addr == 0)
        return;
    if (taken) {
        pool_take(alloc_pool_of(n, addr), addr);
    } else {
        pool_give(alloc_pool_of(n, addr), addr);
        alloc_wake_later(a, n);
        a->ports_freed |= sw_map_get(&a->static_vips, addr) != NULL;
    }
}

static void use(struct allocator *a, uint64_t network, int delta)
{
    struct net *n = alloc_net(a, network);

    if (n == NULL)
        return;
    n->users += (uint32_t)delta;
    if (n->users == 0 && n->pending_delete)
        keys_push(&a->dirty_nets, network);
}

bool alloc_port_used(const struct allocator *a, unsigned protocol, unsigned port)
{
    return (a->ports[protocol % 3][port % 65536 / 64] >> (port % 64) & 1) != 0;
}

void alloc_port_set(struct allocator *a, unsigned protocol, unsigned port, bool used)
{
    uint64_t *word = &a->ports[protocol % 3][port % 65536 / 64];

    if (used)
        *word |= 1ull << (port % 64);
    else
        *word &= ~(1ull << (port % 64));
    a->ports_freed |= !used;
}

/* ---- tasks ---------------------------------------------------------------------------------- */

struct node_net *alloc_node_net(struct alloc_node *n, uint64_t network)
{
    struct node_net *nn;

    for (size_t k = 0; k < n->n_nets; k++) {
        if (n->nets[k].network == network)
            return &n->nets[k];
    }
    sw_array_grow(n->nets, n->n_nets, 1);
    nn = &n->nets[n->n_nets++];
    *nn = (struct node_net){ .network = network };
    return nn;
}

static void count_on_node(struct allocator *a, const Swarm__V1__Task *t, int delta)
{
    struct alloc_node *n = sw_map_get(&a->nodes, t->node);

    if (n == NULL || status_state(t) < SWARM__V1__TASK_STATE__TASK_ASSIGNED)
        return;
    for (size_t i = 0; i < t->n_networks; i++) {
        struct node_net *nn = alloc_node_net(n, t->networks[i]->network);

        if (delta < 0 && nn->tasks > 0)
            nn->tasks--;
        else if (delta > 0)
            nn->tasks++;
        nn->idle_ns = 0;
        if (nn->tasks == 0 || (delta > 0 && nn->tasks == 1))
            alloc_dirty_node(a, n->key);
    }
}

static void hold_task(struct allocator *a, const Swarm__V1__Task *t, bool taken)
{
    if (t == NULL || status_ended(t))
        return; /* an ended task has given its addresses back */
    for (size_t i = 0; i < t->n_networks; i++) {
        alloc_hold(a, t->networks[i]->network, t->networks[i]->addr, taken);
        use(a, t->networks[i]->network, taken ? 1 : -1);
    }
    count_on_node(a, t, taken ? 1 : -1);
}

static bool same_holding(const Swarm__V1__Task *a, const Swarm__V1__Task *b)
{
    Swarm__V1__TaskState limit = SWARM__V1__TASK_STATE__TASK_ASSIGNED;

    return a != NULL && b != NULL && a->networks == b->networks &&
           status_ended(a) == status_ended(b) && a->node == b->node &&
           (status_state(a) < limit) == (status_state(b) < limit);
}

static void wake_replacement(struct allocator *a, uint64_t ended)
{
    const uint64_t key = (uintptr_t)sw_map_del(&a->replacements, ended);

    if (key != 0)
        keys_push(&a->due_replacements, key);
}

static void note_task(struct allocator *a, const Swarm__V1__Task *before,
                      const Swarm__V1__Task *after)
{
    if (!same_holding(before, after)) {
        hold_task(a, before, false);
        hold_task(a, after, true);
    }
    if (before != NULL && (after == NULL || status_ended(after)))
        wake_replacement(a, before->meta->key);
    if (before != NULL && (after == NULL || status_ended(after)) &&
        sw_map_del(&a->with_former_vips, before->service) != NULL)
        keys_push(&a->dirty_services, before->service);
    if (after != NULL && status_state(after) == SWARM__V1__TASK_STATE__TASK_NEW &&
        status_wanted(after) && before == NULL)
        keys_push(&a->dirty_tasks, after->meta->key);
}

/* ---- services, nodes, networks -------------------------------------------------------------- */

static void count_static_vips(struct allocator *a, const Swarm__V1__ServiceSpec *spec, bool add)
{
    struct sw_static_vips all;

    static_vips_of(spec, &all);
    for (size_t i = 0; i < all.n; i++) {
        const uint32_t addr = all.v[i].len == 4 ? sw_ip4_number(all.v[i]) : 0;
        const uintptr_t n = (uintptr_t)sw_map_del(&a->static_vips, addr);

        if (addr != 0 && (add || n > 1))
            sw_map_set(&a->static_vips, addr, (void *)(add ? n + 1 : n - 1));
    }
}

/* A deploy stores its whole revision first, and then creates the services in several transactions. */
static void note_stack_item(struct allocator *a, const Swarm__V1__Resource *r, bool add)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__StackItem *item = NULL;
    struct sw_err ignored;

    if (r != NULL && r->type == RESOURCE_STACK_ITEM &&
        pb_unpack(&swarm__v1__stack_item__descriptor, r->payload.data, r->payload.len, &item,
                  &ignored) == 0 &&
        item->item_case == SWARM__V1__STACK_ITEM__ITEM_SERVICE)
        count_static_vips(a, item->service->spec, add);
}

static void hold_service(struct allocator *a, const Swarm__V1__Service *s, bool taken)
{
    const Swarm__V1__Endpoint *e = s != NULL ? s->endpoint : NULL;

    count_static_vips(a, s != NULL ? s->spec : NULL, taken);
    for (size_t i = 0; e != NULL && i < e->n_vips; i++) {
        alloc_hold(a, e->vips[i]->network, e->vips[i]->addr, taken);
        use(a, e->vips[i]->network, taken ? 1 : -1);
    }
    for (size_t i = 0; e != NULL && i < e->n_ports; i++) {
        const Swarm__V1__PortConfig *p = e->ports[i];

        if (alloc_has_host_ip(p) && taken)
            alloc_host_ip_take(a, s->meta->key, p);
        else if (alloc_has_host_ip(p))
            alloc_host_ip_release(a, s->meta->key, p->protocol, p->published);
        else if (p->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS && p->published != 0)
            alloc_port_set(a, p->protocol, p->published, taken);
    }
}

static void hold_node(struct allocator *a, const Swarm__V1__Node *n, bool taken)
{
    for (size_t i = 0; n != NULL && i < n->n_network_addrs; i++) {
        alloc_hold(a, n->network_addrs[i]->network, n->network_addrs[i]->addr, taken);
    }
    for (size_t i = 0; n != NULL && i < n->n_standalone_endpoints; i++) {
        alloc_hold(a, n->standalone_endpoints[i]->network, n->standalone_endpoints[i]->addr, taken);
        use(a, n->standalone_endpoints[i]->network, taken ? 1 : -1);
    }
}

static bool same_standalone_endpoints(const Swarm__V1__Node *a, const Swarm__V1__Node *b)
{
    const Swarm__V1__NodeDescription *x = a->description;
    const Swarm__V1__NodeDescription *y = b->description;
    size_t n = x != NULL ? x->n_standalone_endpoints : 0;

    if (n != (y != NULL ? y->n_standalone_endpoints : 0))
        return false;
    for (size_t i = 0; i < n; i++)
        if (!pb_equal(x->standalone_endpoints[i], y->standalone_endpoints[i]))
            return false;
    return true;
}

static void reconsider_growth(struct allocator *a)
{
    a->growth_checked = false;
    a->growth_tried = false;
}

static size_t routes_of(const Swarm__V1__Node *n)
{
    return n->description != NULL ? n->description->n_site_subnets : 0;
}

static void note_node(struct allocator *a, uint64_t key, const Swarm__V1__Node *before,
                      const Swarm__V1__Node *after)
{
    /* This node may have been the reason why the ingress network could not grow. */
    if (after == NULL || (before != NULL && routes_of(before) != routes_of(after)))
        reconsider_growth(a);
    hold_node(a, before, false);
    hold_node(a, after, true);
    if (after == NULL) {
        struct alloc_node *n = sw_map_del(&a->nodes, key);

        if (n != NULL)
            sw_free(n->nets);
        sw_free(n);
    } else if (before == NULL || !same_standalone_endpoints(before, after)) {
        if (sw_map_get(&a->nodes, key) == NULL)
            sw_map_set(&a->nodes, key,
                       sw_memdup(&(struct alloc_node){ .key = key }, sizeof(struct alloc_node)));
        alloc_dirty_node(a, key);
    }
}

static void forget_net(struct allocator *a, const Swarm__V1__Network *before)
{
    struct net *n = sw_map_del(&a->nets, before->meta->key);
    uint64_t key;

    if (n == NULL)
        return;
    while (alloc_next_waiter(a, &n->waiting, &key))
        (void)alloc_wait(a, &a->waiting, key);
    alloc_net_free(n);
}

static void dirty_nodes_on(struct allocator *a, uint64_t network)
{
    struct alloc_node *n;
    size_t it = 0;

    while ((n = sw_map_next(&a->nodes, &it)) != NULL) {
        for (size_t i = 0; i < n->n_nets; i++) {
            if (n->nets[i].network == network)
                alloc_dirty_node(a, n->key);
        }
    }
}

static void note_network(struct allocator *a, const Swarm__V1__Network *before,
                         const Swarm__V1__Network *after)
{
    struct net *n;
    bool grown;

    /* Each allocated address changes the network too, but helps nobody who waits. */
    a->networks_changed |= before == NULL || after == NULL ||
                           before->next_addr == after->next_addr ||
                           before->subnet != after->subnet || before->vni != after->vni;
    if (before != NULL && before->vni != 0)
        (void)sw_map_del(&a->vnis, before->vni);
    if (after == NULL || after->pending_delete)
        dirty_nodes_on(a, (after != NULL ? after : before)->meta->key);
    if (after == NULL) {
        if (a->ingress == before->meta->key)
            a->ingress = 0;
        reconsider_growth(a);
        forget_net(a, before);
        return;
    }
    a->top_vni = SW_MAX(a->top_vni, after->vni);
    if (after->vni != 0)
        sw_map_set(&a->vnis, after->vni, a);
    if (after->spec != NULL && after->spec->ingress && a->ingress != after->meta->key) {
        struct alloc_node *node;
        size_t it = 0;

        a->ingress = after->meta->key;
        a->growth_refusal.code = 0;
        while ((node = sw_map_next(&a->nodes, &it)) != NULL)
            alloc_dirty_node(a, node->key);
    }
    n = alloc_net(a, after->meta->key);
    if (n == NULL) {
        n = sw_calloc(1, sizeof(*n));
        n->key = n->waiting.id = after->meta->key;
        sw_map_set(&a->nets, n->key, n);
    }
    n->next_addr = after->next_addr;
    n->pending_delete = after->pending_delete;
    grown = n->n_more < after->n_more_subnets;
    a->stale |= alloc_add_pools(n, after) < 0;
    if (grown) {
        reconsider_growth(a);
        a->growth_refusal.code = 0;
        alloc_wake_later(a, n);
    }
    if (after->subnet == 0 || after->vni == 0 || after->pending_delete)
        keys_push(&a->dirty_nets, after->meta->key);
}

void alloc_cache_note(void *allocator, const struct view_change *c)
{
    struct allocator *a = allocator;
    switch (c->kind) {
    case VIEW_TASK:
        note_task(a, c->before, c->after);
        break;
    case VIEW_SERVICE:
        hold_service(a, c->before, false);
        hold_service(a, c->after, true);
        if (c->after != NULL)
            keys_push(&a->dirty_services, c->key);
        else
            alloc_wake_tasks(a, c->key);
        break;
    case VIEW_NODE:
        note_node(a, c->key, c->before, c->after);
        break;
    case VIEW_NETWORK:
        note_network(a, c->before, c->after);
        break;
    case VIEW_RESOURCE:
        note_stack_item(a, c->before, false);
        note_stack_item(a, c->after, true);
        break;
    case VIEW_CLUSTER:
    case VIEW_SECRET:
    case VIEW_CONFIG:
    case VIEW_VOLUME:
    case VIEW_IMAGE_NAME:
    case VIEW_KINDS:
        break;
    }
}

void alloc_cache_clear(struct allocator *a)
{
    struct net *n;
    struct alloc_node *node;
    struct keys *tasks;
    size_t it = 0;

    while ((n = sw_map_next(&a->nets, &it)) != NULL)
        alloc_net_free(n);
    it = 0;
    while ((node = sw_map_next(&a->nodes, &it)) != NULL) {
        sw_free(node->nets);
        sw_free(node);
    }
    it = 0;
    while ((tasks = sw_map_next(&a->service_waiters, &it)) != NULL) {
        keys_fini(tasks);
        sw_free(tasks);
    }
    sw_map_fini(&a->service_waiters);
    sw_map_fini(&a->replacements);
    keys_fini(&a->due_replacements);
    sw_map_fini(&a->nets);
    sw_map_fini(&a->nodes);
    sw_map_fini(&a->vnis);
    sw_map_fini(&a->static_vips);
    sw_map_fini(&a->with_former_vips);
    alloc_host_ips_clear(a);
    keys_fini(&a->dirty_nets);
    keys_fini(&a->dirty_services);
    keys_fini(&a->dirty_tasks);
    keys_fini(&a->dirty_nodes);
    keys_fini(&a->freed_nets);
    keys_fini(&a->waiting.keys);
    keys_fini(&a->waiting_ports.keys);
    sw_free(a->claims);
    sw_map_fini(&a->waits);
    memset(a, 0, sizeof(*a));
    a->waiting.id = WAIT_NETWORKS;
    a->waiting_ports.id = WAIT_PORTS;
}
