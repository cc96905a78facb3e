/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/prefetch.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/log/log.h"
#include "manager/dispatcher/image/copy_request.h"
#include "manager/dispatcher/image/failover.h"
#include "manager/dispatcher/session.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/rollout.h"
#include "manager/view/status.h"

#define LOOKS_PER_STEP 2048 /* at a task, or at the images of a node */

struct update { /* one image of a service that is being updated */
    struct sw_list link;
    uint64_t service, spec_version;
    bool has_nodes;
    struct sw_map nodes; /* the keys of those that are still to be asked */
    char key[];          /* of the image */
};

struct transfer {
    struct prefetch *p;
    struct copy_request copy;
    char key[];
};

struct prefetch {
    struct dispatcher *d;
    const struct inventory *inv;
    struct sw_timer *step;
    struct sw_list updates;
    struct sw_map transfers; /* by node: one at a time leaves room for the fetches of its tasks */
    size_t looks;            /* in this step */
};

/* ---- transfers ---- */

static void transfer_free(struct transfer *t)
{
    node_request_cancel(&t->copy.request);
    sw_free(sw_map_del(&t->p->transfers, t->copy.node));
}

static void on_reply(void *arg, const void *reply, const struct sw_err *err)
{
    struct transfer *t = arg;

    (void)reply;
    if (err != NULL)
        log_info("image not fetched ahead of its task image=%s hostname=%s: %s", t->key,
                 node_hostname(view_node_msg(view_node(t->p->d->view, t->copy.node))), err->msg);
    sw_timer_start(t->p->step, 1);
    transfer_free(t);
}

static void transfer_start(struct prefetch *p, const struct inventory_use *use,
                           const struct inventory_node *node)
{
    struct transfer *t = sw_calloc(1, sizeof(*t) + strlen(use->image->key) + 1);

    t->p = p;
    t->copy = (struct copy_request){ .conns = &p->d->conns, .done = on_reply, .arg = t };
    strcpy(t->key, use->image->key);
    sw_map_set(&p->transfers, node->key, t);
    copy_request_start(&t->copy, use->image, use, node);
}

bool prefetch_is_pulling(const struct prefetch *p, uint64_t node, uint64_t service)
{
    const struct transfer *t = sw_map_get(&p->transfers, node);

    return t != NULL && service != 0 && t->copy.service == service;
}

/* ---- updates ---- */

static void update_free(struct update *u)
{
    sw_list_del(&u->link);
    sw_map_fini(&u->nodes);
    sw_free(u);
}

void prefetch_note(struct prefetch *p, const struct view_change *c)
{
    const Swarm__V1__Service *was = c->before, *s = c->after;

    if (c->kind != VIEW_SERVICE || !rollout_is_active(s) ||
        (rollout_is_active(was) && was->spec_version == s->spec_version))
        return;
    for (const struct inventory_use *use = sw_map_get(&p->inv->uses, c->key); use != NULL;
         use = use->next) {
        struct update *u = sw_calloc(1, sizeof(*u) + strlen(use->image->key) + 1);

        u->service = c->key;
        u->spec_version = s->spec_version;
        strcpy(u->key, use->image->key);
        sw_list_push_back(&p->updates, &u->link);
    }
}

/* The tasks are in the order of their creation. A node that has a new one fetches for that. */
static void find_nodes(struct prefetch *p, struct update *u, const struct view_service *s)
{
    service_each_task(vt, s)
    {
        const Swarm__V1__Task *t = vt->t;

        p->looks++;
        if (t->spec_version == u->spec_version)
            (void)sw_map_del(&u->nodes, t->node);
        else if (status_wanted(t) && t->node != 0)
            sw_map_set(&u->nodes, t->node, u);
    }
    u->has_nodes = true;
}

static bool may_continue(const struct prefetch *p)
{
    return p->looks < LOOKS_PER_STEP && p->transfers.len < copy_requests_max(p->inv);
}

/* Return: false if nothing is left to do for @u. */
static bool update_step(struct prefetch *p, struct update *u)
{
    const struct view_service *s = view_service(p->d->view, u->service);
    const struct inventory_use *use = sw_map_get(&p->inv->uses, u->service);
    uint64_t key;

    while (use != NULL && strcmp(use->image->key, u->key) != 0)
        use = use->next;
    if (use == NULL || s == NULL || !rollout_is_active(s->s) ||
        s->s->spec_version != u->spec_version)
        return false;
    /* The origin tells whether a node of another platform needs the registry. */
    if (use->image->origin == IMAGE_ORIGIN(UNKNOWN) || !failover_can_copy(use))
        return true;
    if (!u->has_nodes)
        find_nodes(p, u, s);
    for (size_t it = 0; may_continue(p) && sw_map_next_key(&u->nodes, &it, &key) != NULL;) {
        const struct inventory_node *node = sw_map_get(&p->inv->nodes, key);
        const struct transfer *t = sw_map_get(&p->transfers, key);

        if (t != NULL && strcmp(t->key, u->key) != 0)
            continue;
        (void)sw_map_del(&u->nodes, key);
        p->looks++;
        if (t == NULL && node != NULL && failover_can_run(p->d->view, use, node) &&
            !inventory_node_lists(node, use->image))
            transfer_start(p, use, node);
    }
    return u->nodes.len > 0;
}

void prefetch_step(struct prefetch *p)
{
    p->looks = 0;
    sw_list_each_safe(l, &p->updates)
    {
        struct update *u = sw_list_entry(l, struct update, link);

        if (p->looks < LOOKS_PER_STEP && !update_step(p, u))
            update_free(u);
    }
    if (p->looks >= LOOKS_PER_STEP)
        sw_timer_start(p->step, 1);
}

struct prefetch *prefetch_new(struct dispatcher *d, const struct inventory *inv,
                              struct sw_timer *step)
{
    struct prefetch *p = sw_calloc(1, sizeof(*p));

    *p = (struct prefetch){ .d = d, .inv = inv, .step = step };
    sw_list_init(&p->updates);
    return p;
}

void prefetch_free(struct prefetch *p)
{
    struct transfer *t;

    if (p == NULL)
        return;
    for (size_t it = 0; (t = sw_map_next(&p->transfers, &it)) != NULL;)
        transfer_free(t);
    sw_map_fini(&p->transfers);
    while (!sw_list_empty(&p->updates))
        update_free(sw_list_entry(p->updates.next, struct update, link));
    sw_free(p);
}
