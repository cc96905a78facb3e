/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/volume_affinity.h"

#include "manager/service/scheduler/constraint.h"
#include "manager/service/scheduler/scheduler.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"

#define NOT_PRIMARY    "is not the primary of its replicated volume"
#define FORMER_PRIMARY "is no longer the primary of its replicated volume"

/* Return: true if other slots of the service have used up its limit on that node, so that waiting
 * would never end. */
static bool is_displaced(const struct filter_run *f, const struct view_task *t, uint32_t i)
{
    const struct view_task *before = view_task(f->view, t->t->replaces);
    uint32_t own =
        before != NULL && before->t->node == f->nodes->rare[i].key && task_is_live(before->t);
    uint64_t most = f->spec->n_host_ports > 0 ? 1 : f->spec->max_replicas;
    uint32_t all = specs_count(f->svc, i);

    return most != 0 && all >= own && all - own >= most;
}

/* The replicated volumes of a task decide its node, so its local ones may have to be left. */
static bool is_tied_elsewhere(const struct volume_question *q, uint64_t node)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf ignored = SW_BUF_INIT;
    uint64_t primary;

    return replicated_task_node(q->view, q->task, &primary, &ignored) && primary != node;
}

/* The node's state and availability do not count, nor does @ignored. */
static const char *first_refusal(const struct filter_run *f, uint32_t i, enum filter ignored)
{
    for (enum filter k = FILTER_READY + 1; k < FILTERS; k++) {
        if (k != ignored && !filter_types[k].passes(f, i))
            return filter_types[k].phrase;
    }
    return NULL;
}

static void fit(const void *arg, const struct volume_question *q, uint64_t node,
                struct volume_fit *out)
{
    const struct filter_run *f = arg;
    uint32_t i = nodes_find(f->nodes, node);
    enum filter refusal = filter_refusal(f, i);

    *out = (struct volume_fit){ 0 };
    if (replicated_mounts_any(f->spec->task) && is_tied_elsewhere(q, node)) {
        bool failover = replicated_task_fails_over(q->view, q->task, node);

        out->excluded = out->refusal = failover ? FORMER_PRIMARY : NOT_PRIMARY;
        out->is_apart = filter_allows(f, i) && !failover;
        out->has_failed_over = filter_allows(f, i) && failover;
        return;
    }
    if (refusal == FILTERS)
        return;
    out->refusal = filter_types[refusal].phrase;
    out->is_displaced = is_displaced(f, q->task, i);
    if (!filter_allows(f, i))
        out->excluded = filter_types[FILTER_CONSTRAINTS].phrase;
}

/* A task is restarted on a node that excludes it, but a service does not start there anew. Nor does an update that
 * brings the constraints, and perhaps secrets, replace a running task before the move does. */
static bool is_restart_on(const struct view_node *node, const struct view_task *task,
                          const Swarm__V1__TaskSpec *spec)
{
    bool found = false;

    node_each_task(t, node)
    {
        const Swarm__V1__TaskSpec *own =
            t->service == task->service ? view_task_spec(t, NULL) : NULL;

        if (own != NULL && t->t->slot == task->t->slot && task_is_live(t->t) &&
            !pb_equal(own->placement, spec->placement))
            return false;
        found |= t->service == task->service;
    }
    return found;
}

static bool awaits_move(const void *arg, const struct volume_question *q,
                        const struct volume_batch *records, const struct view_node *node,
                        const struct local_volumes *volumes, const char **refusal)
{
    const struct filter_run *f = arg;
    const struct view_service *s = q->task->service;

    if (replicated_mounts_any(f->spec->task) && is_tied_elsewhere(q, node->o->key))
        return false;
    if (!volume_drain_awaits(records, node, NULL, s, volumes))
        return false;
    *refusal = node_is_paused(node->n)
                   ? filter_types[FILTER_READY].phrase
                   : first_refusal(f, nodes_find(f->nodes, node->o->key),
                                   is_restart_on(node, q->task, f->spec->task) ? FILTER_CONSTRAINTS
                                                                               : FILTERS);
    return true;
}

static bool allows(const Swarm__V1__TaskSpec *spec, const Swarm__V1__Node *node)
{
    return volume_drain_allows(spec, node) && constraint_match_platform(spec->placement, node);
}

void volume_affinity_find(const struct volume_tracker *volumes, const struct filter_run *f,
                          const struct view_task *t, int64_t now_ns, struct volume_answer *out)
{
    const struct volume_question q = { f->view, t, now_ns, fit, awaits_move, allows, f };

    *out = (struct volume_answer){ .question = q, .is_independent = true };
    if (t->t->node == 0 && local_data_any(f->view, f->svc->msg, f->spec->task))
        volume_place(volumes, &q, out);
}
