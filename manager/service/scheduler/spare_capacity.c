/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/spare_capacity.h"

#include <stdlib.h>
#include <string.h>

#include "manager/service/scheduler/policy/policy.h"
#include "manager/service/scheduler/scheduler_priv.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/volume/replicated/tasks.h"

struct replacement {
    const struct view_task *task;
    struct tentative at; /* at.node is NODES_NONE until it is placed */
    char *reason;        /* why no node took it; NULL if that is not known */
    bool retry;          /* it may fit when a service to which it has an affinity is placed */
};

struct trial {
    struct scheduler *s;
    struct spare_query *q;
    uint32_t failed; /* node indexes */
    uint32_t next;
    struct replacement *all;
    size_t n;
};

static void add_task(struct trial *t, const struct view_task *task)
{
    const Swarm__V1__Service *s = task->service != NULL ? task->service->s : NULL;
    struct spec *spec =
        s != NULL ? specs_lookup(&t->s->specs, task->t->service, s->spec_version) : NULL;

    if (spec == NULL || !task_is_live(task->t) || mode_is_global(s->spec))
        return;
    t->all[t->n++] = (struct replacement){ .task = task,
                                           .at = { .spec = spec, .node = NODES_NONE },
                                           .retry = true };
}

/* Tasks with constraints come first, so that others do not use up their nodes. */
static int by_demand(const void *left, const void *right)
{
    const struct spec *a = ((const struct replacement *)left)->at.spec;
    const struct spec *b = ((const struct replacement *)right)->at.spec;

    if ((a->constraints.n > 0) != (b->constraints.n > 0))
        return a->constraints.n > 0 ? -1 : 1;
    if (a->mem != b->mem)
        return a->mem > b->mem ? -1 : 1;
    if (a->cpu != b->cpu)
        return a->cpu > b->cpu ? -1 : 1;
    return a->svc->key < b->svc->key ? -1 : a->svc->key > b->svc->key;
}

/* A node group leaves a node that is down, and a standby takes its tasks even while it is drained (attempt.c). */
static bool takes(struct filter_run *f, uint32_t node, bool is_standby)
{
    const Swarm__V1__Node *n = f->nodes->rare[node].msg;
    enum filter k = FILTER_READY;

    if (is_standby && node_is_drained(n) && node_is_ready(n))
        k++;
    while (k < FILTERS && (k == FILTER_NODE_GROUP || filter_types[k].passes(f, node)))
        k++;
    return k == FILTERS || filter_node(f, node); /* which counts the refusal */
}

/* Return: false unless @task has a replicated volume. @standby is 0 if that has none. */
static bool find_standby(const struct view *v, const struct view_task *task, uint64_t *standby)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    const Swarm__V1__ReplicatedVolume *record;

    replicated_task_volumes(task, &names);
    record = names.n > 0 ? replicated_volume_find(v, names.v[0]) : NULL;
    *standby = record != NULL ? record->config->standby : 0;
    return names.n > 0;
}

/* Return: the node that took the first member of the node group of @f, unless @f cannot follow; or NODES_NONE. */
static uint32_t find_group_node(const struct trial *t, const struct filter_run *f)
{
    const struct policy *own = f->svc->policy;

    for (size_t i = 0; own != NULL && own->next_member != NULL && i < t->n; i++) {
        const struct tentative *at = &t->all[i].at;
        const struct policy *other = at->spec->svc->policy;

        if (at->node != NODES_NONE && other != NULL &&
            strcmp(other->labels.group, own->labels.group) == 0)
            return filter_allows(f, at->node) ? at->node : NODES_NONE;
    }
    return NODES_NONE;
}

/* Return: true if a node took the task. */
static bool try_nodes(struct trial *t, struct replacement *r)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf reason = SW_BUF_INIT;
    const struct nodes *nodes = &t->s->nodes;
    struct filter_run f = {
        .view = t->q->view, .nodes = nodes, .svc = r->at.spec->svc, .spec = r->at.spec
    };
    uint64_t standby;
    const bool is_replicated = find_standby(t->q->view, r->task, &standby);
    const uint32_t group_node = is_replicated ? NODES_NONE : find_group_node(t, &f);

    for (size_t i = 0; i < nodes->n; i++, t->next = (uint32_t)((t->next + 1) % nodes->n)) {
        if (t->next == t->failed || nodes->rare[t->next].msg == NULL ||
            (group_node != NODES_NONE && t->next != group_node) ||
            (is_replicated && nodes->rare[t->next].key != standby))
            continue;
        if (t->q->looks == t->q->max_looks)
            return false;
        t->q->looks++;
        if (takes(&f, t->next, is_replicated)) {
            r->at.node = t->next;
            sched_reserve(t->s, &r->at);
            return true;
        }
    }
    filter_explain(&f, &reason);
    r->reason = sw_strdup(sw_buf_str(&reason));
    r->retry = f.refused[FILTER_AFFINITY] > 0;
    return false;
}

/* Return: true if a task was placed. */
static bool try_tasks(struct trial *t)
{
    bool placed = false;

    for (struct replacement *r = t->all; r < t->all + t->n; r++) {
        if (!r->retry)
            continue;
        r->retry = false;
        sw_free(sw_steal(r->reason));
        if (r > t->all && r[-1].at.spec == r->at.spec && r[-1].reason != NULL &&
            !replicated_mounts_any(r->at.spec->task)) {
            r->reason = sw_strdup(r[-1].reason);
            r->retry = r[-1].retry;
        } else if (try_nodes(t, r)) {
            placed = true;
        }
    }
    return placed;
}

void spare_capacity_check(struct scheduler *s, struct spare_query *q)
{
    uint32_t failed = nodes_find(&s->nodes, q->node->o->key);
    struct trial t = { .s = s, .q = q, .failed = failed, .next = failed };

    if (failed == NODES_NONE)
        return;
    t.all = sw_calloc(q->node->n_tasks + 1, sizeof(*t.all));
    node_each_task(vt, q->node) add_task(&t, vt);
    qsort(t.all, t.n, sizeof(*t.all), by_demand);
    while (try_tasks(&t))
        continue;
    for (struct replacement *r = t.all; r < t.all + t.n; r++) {
        if (r->at.node != NODES_NONE)
            sched_unreserve(s, &r->at);
        else if (r->reason != NULL)
            q->unplaced(q->arg, r->task, r->reason);
        else
            q->n_unchecked++;
        sw_free(r->reason);
    }
    sw_free(t.all);
}
