/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/allocator/allocator.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/service/allocator/alloc_private.h"

struct allocator *allocator_new(void)
{
    struct allocator *a = sw_calloc(1, sizeof(*a));

    a->stale = true;
    return a;
}

void allocator_free(struct allocator *a)
{
    if (a == NULL)
        return;
    alloc_cache_clear(a);
    sw_free(a);
}

void allocator_note(struct allocator *a, const struct view_change *c)
{
    if (!a->stale && view_loader_has_passed(&a->loader, c))
        alloc_cache_note(a, c);
}

void allocator_reset(struct allocator *a)
{
    a->stale = true;
}

/* Return: true when the cache is complete. Nothing may be allocated before that. */
static bool load(struct allocator *a, const struct view *v)
{
    /* Networks come first, because an address is only counted on a known network. */
    static const enum view_kind order[] = { VIEW_NETWORK, VIEW_NODE, VIEW_SERVICE, VIEW_TASK,
                                            VIEW_RESOURCE };

    if (a->stale) {
        alloc_cache_clear(a);
        view_loader_start(&a->loader, order, SW_ARRAY_LEN(order));
    }
    return view_loader_run(&a->loader, v, alloc_cache_note, a) && !a->stale;
}

/* Evaluates the object with @key again, if it still exists. */
static void wake(struct allocator *a, const struct view *v, uint64_t key)
{
    const struct view_object *o = view_object(v, key);

    if (o == NULL)
        return;
    if (o->kind == VIEW_TASK)
        keys_push(&a->dirty_tasks, key);
    else if (o->kind == VIEW_SERVICE)
        keys_push(&a->dirty_services, key);
    else if (o->kind == VIEW_NETWORK)
        keys_push(&a->dirty_nets, key);
    else if (o->kind == VIEW_NODE)
        alloc_dirty_node(a, key);
}

void allocator_retry(struct allocator *a, const struct view *v,
                     const Swarm__V1__Transaction *failed)
{
    if (a->stale)
        return;
    for (size_t i = 0; i < failed->n_changes; i++) {
        const Swarm__V1__Change *c = failed->changes[i];
        enum view_kind kind;
        void *msg;

        if (c->action == SWARM__V1__CHANGE__ACTION__DELETE) /* skipped, but it may stay after all */
            wake(a, v, c->key);
        else if (c->action == SWARM__V1__CHANGE__ACTION__UPDATE &&
                 view_change_object(c, &kind, &msg))
            wake(a, v, view_meta(msg)->key);
    }
}

bool alloc_has_room(struct alloc_step *s, uint64_t network, uint64_t owner, struct sw_buf *why)
{
    const struct view_object *o = view_object(s->view, network);
    struct net *n = alloc_net(s->a, network);

    if (n == NULL || o == NULL || o->kind != VIEW_NETWORK) {
        sw_buf_puts(why, network == 0 ? "there is no ingress network" : "network not found");
        (void)alloc_wait(s->a, &s->a->waiting, owner);
        return false;
    }
    if (!alloc_is_addressed(o->msg))
        return true;
    if (n->pool.bits == NULL) {
        s->growing = n->why[0] == '\0';
        sw_buf_printf(why, "network %s: %s", o->name,
                      n->why[0] != '\0' ? n->why : "has no subnet yet");
        (void)alloc_wait(s->a, &s->a->waiting, owner);
        return false;
    }
    if (alloc_room(n) > 0)
        return true;
    alloc_explain_full(s, o, why);
    s->growing = alloc_will_grow(s, network);
    s->a->pressed |= alloc_wait(s->a, &n->waiting, owner);
    return false;
}

uint32_t alloc_addr(struct alloc_step *s, uint64_t network, uint64_t owner, struct sw_buf *why)
{
    struct net *n = alloc_net(s->a, network);
    Swarm__V1__Network *edit;
    uint32_t addr;

    if (!alloc_has_room(s, network, owner, why))
        return 0;
    edit = txn_edit(s->txn, view_object(s->view, network));
    addr = alloc_next_free(s->a, n);
    pool_take(alloc_pool_of(n, addr), addr);
    alloc_claim(s->a, (struct claim){ CLAIM_ADDR, addr, owner, network });
    n->next_addr = addr + 1;
    edit->next_addr = addr + 1;
    return addr;
}

static void wake_due(struct alloc_step *s, struct waiters *w, size_t *budget)
{
    uint64_t key;

    for (; w->due > 0 && *budget > 0; --*budget) {
        w->due--;
        if (alloc_next_waiter(s->a, w, &key))
            wake(s->a, s->view, key);
    }
}

/* Those waiting for something that is there now become dirty, never more of them than there is
 * room for. */
static void wake_waiting(struct alloc_step *s)
{
    struct allocator *a = s->a;
    struct net *n;
    size_t budget = ALLOC_WAKES_PER_STEP;
    size_t it = 0;
    uint64_t key;

    if (a->networks_changed && a->dirty_nets.n <= ALLOC_NETWORKS_PER_STEP) {
        a->networks_changed = false;
        while ((n = sw_map_next(&a->nets, &it)) != NULL) {
            if (n->pool.bits == NULL)
                keys_push(&a->dirty_nets, n->key);
        }
        a->waiting.due = a->waiting.keys.n;
    }
    if (a->ports_freed) {
        a->ports_freed = false;
        a->waiting_ports.due = a->waiting_ports.keys.n;
    }
    wake_due(s, &a->waiting, &budget);
    wake_due(s, &a->waiting_ports, &budget);
    while (budget > 0 && keys_pop(&a->freed_nets, &key)) {
        n = alloc_net(a, key);
        if (n == NULL)
            continue;
        n->freed = false;
        a->recheck = true;
        n->waiting.due = SW_MIN(n->waiting.keys.n, alloc_room(n));
        wake_due(s, &n->waiting, &budget); /* recheck() takes care of those beyond the budget */
    }
}

/* Not all that were woken still wanted an address. */
static void recheck(struct allocator *a)
{
    struct net *n;
    size_t it = 0;

    if (!a->recheck)
        return;
    a->recheck = false;
    while ((n = sw_map_next(&a->nets, &it)) != NULL) {
        if (alloc_room(n) > 0)
            alloc_wake_later(a, n);
    }
}

/* Return: what is left of the budget. */
static size_t do_queued_tasks(struct alloc_step *s, struct keys *queue)
{
    size_t budget = ALLOC_TASKS_PER_STEP;
    uint64_t key;

    s->service = 0; /* services may have been allocated since the last call */
    for (; budget > 0 && keys_pop(queue, &key); budget--) {
        const struct view_task *vt = view_task(s->view, key);

        if (vt != NULL && !txn_is_deleted(s->txn, key))
            alloc_task(s, vt);
    }
    return budget;
}

/* Evaluates the dirty objects, as many of each kind as fit a step. */
static void do_dirty(struct alloc_step *s)
{
    struct allocator *a = s->a;
    const struct view_task *draft;
    size_t budget;
    uint64_t key;

    for (size_t n = ALLOC_NETWORKS_PER_STEP; n > 0 && keys_pop(&a->dirty_nets, &key); n--) {
        const struct view_object *o = view_object(s->view, key);

        if (o != NULL && o->kind == VIEW_NETWORK)
            alloc_network(s, o);
    }
    for (size_t n = ALLOC_SERVICES_PER_STEP; n > 0 && keys_pop(&a->dirty_services, &key); n--) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
        const struct view_service *vs = view_service(s->view, key);

        s->growing = false;
        if (vs != NULL && (alloc_service(s, vs, &why) || !s->growing))
            alloc_service_error(s, vs, sw_buf_str(&why));
        alloc_wake_tasks(a, key); /* they proceed, or show the new reason */
    }
    for (size_t n = ALLOC_NODES_PER_STEP; n > 0 && keys_pop(&a->dirty_nodes, &key); n--) {
        const struct view_node *vn = view_node(s->view, key);
        struct alloc_node *an = sw_map_get(&a->nodes, key);

        if (an != NULL)
            an->dirty = false;
        if (vn != NULL)
            alloc_node(s, vn);
    }
    budget = do_queued_tasks(s, &a->dirty_tasks);
    /* A draft that stays NEW becomes dirty when it is created. */
    for (size_t i = 0; i < budget && (draft = txn_draft_at(s->txn, i)) != NULL; i++)
        alloc_draft(s, draft);
}

static bool has_work(const struct allocator *a)
{
    return a->stale || a->dirty_nets.n > 0 || a->dirty_services.n > 0 || a->dirty_nodes.n > 0 ||
           a->dirty_tasks.n > 0 || a->freed_nets.n > 0 || a->pressed || a->networks_changed ||
           a->waiting.due > 0 || a->waiting_ports.due > 0 || a->due_replacements.n > 0;
}

int64_t allocator_step(struct allocator *a, const struct view *v, int64_t now_ns, struct txn *txn)
{
    struct alloc_step s = { .a = a, .view = v, .now_ns = now_ns, .txn = txn };

    if (!load(a, v))
        return now_ns;
    alloc_settle_claims(a, v);
    (void)do_queued_tasks(&s, &a->due_replacements);
    wake_waiting(&s);
    alloc_look_at_idle(&s);
    do_dirty(&s);
    sw_buf_fini(&s.service_why);
    recheck(a);
    alloc_plan_growth(a);
    return has_work(a) ? now_ns : a->idle_wake_ns;
}
