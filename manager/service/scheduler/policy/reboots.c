/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/policy/reboots.h"

#include <inttypes.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/service/scheduler/policy/move_plan.h"
#include "manager/service/scheduler/scheduler_priv.h"
#include "manager/view/each.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "proto/pb.h"

#define UPDATE(x) SWARM__V1__UPDATE_STATUS__STATE__##x

#define INTERVAL_NS    (200 * SW_NS_PER_MS)
#define MOVES_PER_PASS 32

struct attempts {
    uint32_t nodes[REBOOTS_ATTEMPTS]; /* the indexes of the destinations so far */
    size_t n;
};

/* One examination of a node's tasks. */
struct pass {
    struct scheduler *s;
    const struct view *view;
    int64_t now_ns;
    struct txn *txn;
    struct sw_map moving; /* service key -> 1 + the number of its moves in progress */
    struct tentative
        charged[MOVES_PER_PASS]; /* the destinations, so that the next choice sees them */
    size_t n_charged;
    bool unfinished;
    const struct view_task *failed;
};

static void forget_attempts(struct reboots *r)
{
    struct attempts *a;

    for (size_t it = 0; (a = sw_map_next(&r->attempts, &it)) != NULL;)
        sw_free(a);
    sw_map_fini(&r->attempts);
}

void reboots_fini(struct reboots *r)
{
    forget_attempts(r);
    sw_map_fini(&r->nodes);
    *r = (struct reboots){ 0 };
}

void reboots_note(struct reboots *r, const struct view_change *c)
{
    const Swarm__V1__Node *n = c->after;

    if (c->kind != VIEW_NODE)
        return;
    if (n != NULL && n->reboot != NULL)
        sw_map_set(&r->nodes, c->key, r);
    else if (sw_map_del(&r->nodes, c->key) != NULL)
        forget_attempts(r);
}

/* ---- which tasks move ------------------------------------------------------------------------ */

static bool has_update_state(const Swarm__V1__Service *s, Swarm__V1__UpdateStatus__State state)
{
    return s->update_status != NULL && s->update_status->state == state;
}

/* The replacement would have the specification of the paused update. A task that the update has prepared
 * cannot move either, because its slot still has the old one. */
static bool is_held_by_update(const struct view_task *t)
{
    const Swarm__V1__Service *s = t->service->s;

    return (has_update_state(s, UPDATE(PAUSED)) || has_update_state(s, UPDATE(ROLLBACK_PAUSED))) &&
           ((t->t->by_update && t->t->desired == SWARM__V1__TASK_STATE__TASK_READY) ||
            !pb_equal(view_task_spec(t, NULL), s->spec->task));
}

/* A task with a replicated volume counts as one with local data. It follows the volume's primary. */
static bool may_move(const struct view *v, const struct view_task *t)
{
    return task_is_live(t->t) && t->service != NULL && mode_is_replicated(t->service->s->spec) &&
           view_task_spec(t, NULL) != NULL && !move_plan_has_local_data(v, t) &&
           !is_held_by_update(t);
}

/* ---- moves ----------------------------------------------------------------------------------- */

/* After a stop-first move, the old task has ended before its replacement runs. */
static bool is_move_in_progress(const struct view *v, const Swarm__V1__Task *t)
{
    const struct view_task *old = t->moved ? view_task(v, t->replaces) : NULL;

    if (!task_is_live(t))
        return false;
    return t->move_to != 0 || (t->moved && (old == NULL || !status_wanted(old->t)) &&
                               status_state(t) >= SWARM__V1__TASK_STATE__TASK_ASSIGNED &&
                               status_state(t) < SWARM__V1__TASK_STATE__TASK_RUNNING);
}

static uintptr_t count_moves(struct pass *p, const struct view_service *s)
{
    uintptr_t n = (uintptr_t)sw_map_get(&p->moving, s->o->key);

    if (n > 0)
        return n - 1;
    service_each_task(t, s)
    {
        n += is_move_in_progress(p->view, t->t);
    }
    sw_map_set(&p->moving, s->o->key, (void *)(n + 1));
    return n;
}

static bool must_wait(struct pass *p, const struct view_task *t)
{
    const Swarm__V1__Service *s = t->service->s;
    const uint64_t parallelism = s->spec->update != NULL ? s->spec->update->parallelism : 1;

    return t->t->move_to != 0 || txn_peek(p->txn, t->o->key) != NULL ||
           p->n_charged == MOVES_PER_PASS || has_update_state(s, UPDATE(UPDATING)) ||
           has_update_state(s, UPDATE(ROLLBACK_STARTED)) ||
           (parallelism != 0 && count_moves(p, t->service) >= parallelism);
}

static void move_task(struct pass *p, const struct view_task *t)
{
    struct service_specs *svc = specs_service(&p->s->specs, t->t->service);
    struct spec *spec = svc != NULL ? specs_find(svc, t->service->s->spec_version) : NULL;
    struct filter_run f = { .view = p->view, .nodes = &p->s->nodes, .svc = svc, .spec = spec };
    struct attempts *tried = sw_map_get(&p->s->reboots.attempts, t->o->key);
    uint32_t node = spec != NULL ? place_best(&p->s->places, &f, p->now_ns) : NODES_NONE;

    if (node == NODES_NONE)
        return;
    p->unfinished = true;
    if (tried == NULL) {
        tried = sw_calloc(1, sizeof(*tried));
        sw_map_set(&p->s->reboots.attempts, t->o->key, tried);
    } else if (tried->n == REBOOTS_ATTEMPTS) {
        p->failed = t;
        return;
    } else {
        uint32_t other;

        f.avoided = tried->nodes;
        f.n_avoided = tried->n;
        other = place_best(&p->s->places, &f, p->now_ns);
        node = other != NODES_NONE ? other : node;
    }
    tried->nodes[tried->n++] = node;
    txn_edit_task(p->txn, t)->move_to = p->s->nodes.rare[node].key;
    txn_mark(p->txn);
    sw_map_set(&p->moving, t->t->service, (void *)(count_moves(p, t->service) + 2));
    sched_charge(p->s, spec, node, NULL, 0, true);
    p->charged[p->n_charged++] = (struct tentative){ .spec = spec, .node = node };
}

static void prepare(struct pass *p, const struct view_node *n)
{
    node_each_task(t, n)
    {
        if (p->failed != NULL || !may_move(p->view, t))
            continue;
        if (must_wait(p, t))
            p->unfinished = true;
        else
            move_task(p, t);
    }
    for (size_t i = 0; i < p->n_charged; i++)
        sched_unreserve(p->s, &p->charged[i]);
    sw_map_fini(&p->moving);
    if (p->failed != NULL) {
        SW_CLEANUP(sw_free_ptr)
        char *text = sw_asprintf("task %s.%" PRIu64 " could not be started on another node",
                                 p->failed->service->o->name, p->failed->t->slot);

        pb_set_string(&txn_edit_node(p->txn, n)->reboot->error, text);
    } else if (!p->unfinished) {
        txn_edit_node(p->txn, n)->reboot->stage = REBOOT_STAGE(PREPARED);
    }
}

/* ---- a step ---------------------------------------------------------------------------------- */

/* While the cluster has no leader, nobody records that a node is down. */
static int64_t end_ns(const struct reboots *r, const Swarm__V1__Node *n)
{
    const int64_t until_ns = (int64_t)n->reboot->until_ns;

    if (!node_reboot_is_stopping(n) || !node_is_ready(n))
        return until_ns;
    return SW_MIN(until_ns,
                  SW_MAX((int64_t)n->reboot->stopping_ns, r->awake_ns) + REBOOTS_SHUTDOWN_NS);
}

int64_t reboots_step(struct scheduler *s, const struct view *v, int64_t now_ns, struct txn *txn)
{
    struct reboots *r = &s->reboots;
    const bool is_due = now_ns < r->examined_ns || now_ns >= r->examined_ns + INTERVAL_NS;
    int64_t next_ns = INT64_MAX;
    uint64_t key;

    if (r->awake_ns == 0)
        r->awake_ns = now_ns;
    if (is_due)
        r->examined_ns = now_ns;
    for (size_t it = 0; sw_map_next_key(&r->nodes, &it, &key) != NULL;) {
        const struct view_node *n = view_node(v, key);
        int64_t due_ns = end_ns(r, n->n);

        if (due_ns <= now_ns) {
            pb_free(sw_steal(txn_edit_node(txn, n)->reboot));
            due_ns = now_ns + INTERVAL_NS; /* the change may be refused */
        } else if (node_reboot_is_planned(n->n) && node_is_ready(n->n) &&
                   n->n->reboot->stage == REBOOT_STAGE(PREPARING) &&
                   n->n->reboot->error[0] == '\0') {
            if (is_due)
                prepare(&(struct pass){ .s = s, .view = v, .now_ns = now_ns, .txn = txn }, n);
            due_ns = r->examined_ns + INTERVAL_NS;
        }
        txn_mark(txn);
        next_ns = SW_MIN(next_ns, due_ns);
    }
    return next_ns != INT64_MAX ? next_ns : 0;
}
