/* SPDX-License-Identifier: Apache-2.0
 * drain.c - starts moves for the services that have to leave a node and take their volumes along
 * (manager/service/scheduler/volume_drain.h).
 *
 * A node gives away one group of volumes at a time. If target.h finds no node for it, the reason is
 * stored as an aborted move, so that users can see it. An attempt that failed is repeated with
 * exponential backoff, and one that was canceled only when the node or the service is updated. */

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/storage/move/loop.h"
#include "manager/storage/move/record.h"
#include "manager/storage/move/target.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/volume/policy.h"
#include "manager/volume/record.h"
#include "proto/pb.h"

#define SEARCH_INTERVAL_NS SW_NS_PER_S
#define RETRY_NS           (60 * SW_NS_PER_S)
#define RECORDS_QUEUED_MAX 1000
#define SEARCH_WORK_MAX    1000 /* see move_source.work */
#define DOUBLINGS_MAX      6
#define REFUSALS_MAX       (VOLUME_MOVES_KEPT / 2)
#define REASON_INTERVAL_NS                                                                         \
    (10 * SW_NS_PER_S) /* a reason may contain a number that keeps changing */

struct node_search { /* one pass over the volumes of a drained node */
    struct move_step *step;
    struct move_source from;
    size_t position;        /* counts the users of homes, also those of earlier nodes */
    struct sw_map planned;  /* names of the volumes that have been part of a plan */
    bool is_blocked;        /* a volume has been refused in this pass */
    struct sw_map compared; /* ids of the stored refusals whose reason has been checked */
};

static void node_search_fini(struct node_search *n)
{
    sw_map_fini(&n->compared);
    sw_map_fini(&n->planned);
    move_source_fini(&n->from);
}

/* ---- the nodes to search --------------------------------------------------------------------- */

static bool may_exclude(const Swarm__V1__Service *s)
{
    return s != NULL && s->spec->task != NULL && s->spec->task->placement != NULL &&
           s->spec->task->placement->n_constraints > 0 && volume_policy_follows(s->spec);
}

static bool same_labels(const Swarm__V1__NodeDescription *a, const Swarm__V1__NodeDescription *b)
{
    if (a == NULL || b == NULL)
        return a == b;
    if (strcmp(a->hostname, b->hostname) != 0 || a->n_engine_labels != b->n_engine_labels)
        return false;
    for (size_t i = 0; i < a->n_engine_labels; i++) {
        if (!pb_equal(a->engine_labels[i], b->engine_labels[i]))
            return false;
    }
    return true;
}

/* Return: true if a service may have to leave a node because of @c. */
static bool may_cause_drain(const struct view_change *c)
{
    if (c->kind == VIEW_NODE && c->after != NULL) {
        const Swarm__V1__Node *was = c->before, *is = c->after;

        return was == NULL || was->role != is->role || !pb_equal(was->spec, is->spec) ||
               node_state(was) != node_state(is) || !same_labels(was->description, is->description);
    }
    if (c->kind == VIEW_SERVICE && may_exclude(c->after)) {
        const Swarm__V1__Service *was = c->before, *is = c->after;

        return was == NULL || was->spec_version != is->spec_version;
    }
    return c->kind == VIEW_CLUSTER && volume_policy_defaults_changed(c->before, c->after);
}

void drain_note(struct drain_state *d, const struct view_change *c)
{
    const Swarm__V1__Service *was = c->before, *is = c->after;

    d->changed = true;
    if (c->kind == VIEW_SERVICE && was != NULL)
        d->services_changed |= is == NULL || was->spec_version != is->spec_version;
    if (!d->is_complete)
        return;
    if (may_cause_drain(c) || d->records.n >= RECORDS_QUEUED_MAX)
        d->is_complete = false;
    else if (c->kind == VIEW_VOLUME && c->after != NULL)
        keys_push(&d->records, c->key);
}

static void add_excluding_nodes(struct drain_state *d, const struct view *v,
                                const Swarm__V1__Volume *record)
{
    for (size_t i = 0; i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];
        const struct view_node *node = view_node(v, copy->node);

        for (size_t k = 0; node != NULL && k < copy->n_users; k++) {
            const struct view_object *o = view_by_name(v, VIEW_SERVICE, copy->users[k]->service);

            if (o != NULL && may_exclude(o->msg) &&
                !volume_drain_allows(view_as_service(o)->s->spec->task, node->n))
                sw_map_set(&d->nodes, copy->node, d);
        }
    }
}

static void update_nodes(struct drain_state *d, const struct view *v)
{
    uint64_t key;

    while (keys_pop(&d->records, &key)) {
        if (d->is_complete && view_object(v, key) != NULL)
            add_excluding_nodes(d, v, view_object(v, key)->msg);
    }
    if (d->is_complete)
        return;
    d->is_complete = true;
    sw_map_fini(&d->nodes);
    view_each(o, v, VIEW_NODE)
    {
        if (node_is_drained(view_node_msg(view_as_node(o))))
            sw_map_set(&d->nodes, o->key, d);
    }
    view_each(object, v, VIEW_VOLUME) add_excluding_nodes(d, v, object->msg);
}

bool drain_is_possible(const struct drain_state *d, const struct view *v)
{
    return view_count(v, VIEW_VOLUME) > 0 &&
           (!d->is_complete || d->records.n > 0 || d->nodes.len > 0);
}

void drain_reset(struct drain_state *d)
{
    sw_map_fini(&d->nodes);
    keys_fini(&d->records);
    *d = (struct drain_state){ 0 };
}

/* ---- earlier attempts ------------------------------------------------------------------------ */

/* Return: no new attempt is made before this time; INT64_MAX: never. @failure may be NULL. */
static int64_t next_attempt_ns(const Swarm__V1__VolumeMove *failure)
{
    if (failure == NULL)
        return 0;
    if (failure->canceled)
        return INT64_MAX;
    return (int64_t)failure->stage_ns +
           (RETRY_NS << SW_MIN(failure->earlier_failures, DOUBLINGS_MAX));
}

/* Only the last moves are kept. Without a limit, the refusals of many volumes would displace each
 * other, and be written again for as long as the drain lasts. The first blocked volume of each node
 * is exempt, because the node would otherwise get no alert. */
static bool may_record_refusal(const struct view *v)
{
    const Swarm__V1__VolumeMove *move;
    size_t n = 0;

    for (size_t i = 0; (move = moving_volume_at(v, i)) != NULL; i++) {
        const struct view_node *source = move->target == 0 ? view_node(v, move->source) : NULL;

        n += source != NULL && move->drain_version == source->n->spec_base;
    }
    return n < REFUSALS_MAX;
}

/* ---- one group of volumes -------------------------------------------------------------------- */

static void retry_at(struct drain_state *d, int64_t at_ns)
{
    if (at_ns != INT64_MAX && (d->retry_ns == 0 || at_ns < d->retry_ns))
        d->retry_ns = at_ns;
}

/* Each volume of a group may give another reason. Only the first counts, or they would alternate. */
static void update_reason(struct node_search *n, const struct target_attempts *earlier,
                          const char *why)
{
    const Swarm__V1__VolumeMove *refusal = earlier->refusal;
    struct move_step *s = n->step;
    struct drain_state *d = &s->m->drain;

    if (sw_map_get(&n->compared, refusal->id) != NULL)
        return;
    sw_map_set(&n->compared, refusal->id, n);
    if (strcmp(refusal->error, why) == 0 && !earlier->is_refusal_outdated)
        return;
    if (d->reasons_ns == s->now_ns || s->now_ns - d->reasons_ns >= REASON_INTERVAL_NS) {
        record_renew_refusal(s->view, refusal, why, earlier->updated_ns, s->now_ns, s->txn);
        d->reasons_ns = s->now_ns;
    }
    retry_at(d, d->reasons_ns + REASON_INTERVAL_NS);
}

/* Return: true if the refusal needs a new record. */
static bool note_refusal(struct node_search *n, const struct target_attempts *earlier,
                         const char *why)
{
    bool is_first = !n->is_blocked;

    n->is_blocked = true;
    if (earlier->refusal == NULL)
        return is_first || may_record_refusal(n->step->view);
    update_reason(n, earlier, why);
    return false;
}

/* Return: true if a record was added. */
static bool try_group(struct node_search *n, char *name)
{
    struct move_step *s = n->step;
    SW_CLEANUP(plan_fini) struct move_plan plan = { 0 };
    const struct view_node *target = NULL;
    Swarm__V1__VolumeMove *move;
    struct sw_err err;
    int r = plan_make(&plan, &n->from, &name, 1, &err);
    const struct target_attempts earlier = target_find_attempts(&plan);

    for (size_t i = 0; i < plan.n_group; i++) {
        const Swarm__V1__Volume *record = volume_record(s->view, plan.group[i]);

        if (record != NULL)
            sw_strmap_set(&n->planned, record->name, n);
    }
    if (next_attempt_ns(earlier.failure) > s->now_ns) {
        retry_at(&s->m->drain, next_attempt_ns(earlier.failure));
        return false;
    }
    if (r == 0)
        r = target_choose(&plan, s->m->scheduler, &target, &err);
    if (r < 0 && !note_refusal(n, &earlier, err.msg))
        return false;
    move = record_add(&plan, r == 0 ? target : NULL, s->now_ns, s->txn);
    move->for_drain = true;
    move->drain_version = plan.source->n->spec_base;
    move->seen_update_ns = earlier.updated_ns;
    move->earlier_failures = earlier.failure != NULL ? earlier.failure->earlier_failures + 1 : 0;
    if (r < 0) {
        move->stage = MOVE_STAGE(ABORTED);
        pb_set_string(&move->error, err.msg);
    }
    return true;
}

/* ---- the search ------------------------------------------------------------------------------ */

/* A folder gets only a refusal. Return: true if this search ends, because a record was added or the work is at
 * its limit. */
static bool try_home(void *arg, const struct volume_visit *at)
{
    struct node_search *n = arg;
    struct drain_state *d = &n->step->m->drain;

    if (n->position++ < d->resume_at) { /* an earlier search of this pass has tried it */
        n->is_blocked = true;
        return false;
    }
    if (at->service == NULL || sw_strmap_get(&n->planned, at->record->name) != NULL ||
        !(at->copy->listed || plan_copy_has_files(at->copy)) ||
        !volume_drain_wants(n->step->view, n->from.node, NULL, at->service, at->record->name))
        return false;
    if (n->from.work < SEARCH_WORK_MAX)
        return try_group(n, at->record->name);
    d->resume_at = n->position - 1;
    return true;
}

/* Adds at most one record, since the checks do not see the others of the same step. A pass that takes too much
 * work continues in the next search. Return: false if the pass is complete. */
static bool search(struct move_step *s)
{
    struct drain_state *d = &s->m->drain;
    size_t position = 0, work = 0;

    view_each_node(node, s->view)
    {
        SW_CLEANUP(node_search_fini)
        struct node_search n = { .step = s,
                                 .from = { .view = s->view, .node = node, .work = work },
                                 .position = position };

        if (sw_map_get(&d->nodes, node->o->key) == NULL || !node_is_ready(view_node_msg(node)) ||
            plan_node_is_busy(s->view, node))
            continue;
        if (volume_visit_users(s->view, node->o->key, try_home, &n))
            return true;
        position = n.position;
        work = n.from.work;
    }
    d->resume_at = 0;
    return false;
}

void drain_step(struct move_step *s)
{
    struct drain_state *d = &s->m->drain;

    if (!drain_is_possible(d, s->view))
        return;
    d->changed |= !d->is_complete || (d->retry_ns != 0 && d->retry_ns <= s->now_ns);
    if ((d->changed || d->resume_at > 0) && s->now_ns - d->searched_ns >= SEARCH_INTERVAL_NS) {
        const size_t start = d->resume_at;

        d->searched_ns = s->now_ns;
        if (start == 0) { /* a later change needs another pass */
            d->retry_ns = 0;
            d->changed = false;
        }
        update_nodes(d, s->view);
        if (search(s) && d->resume_at == start)
            d->changed = true; /* the record may be refused */
    }
    if (d->changed || d->resume_at > 0)
        move_step_wake(s, d->searched_ns + SEARCH_INTERVAL_NS);
    else if (d->retry_ns != 0)
        move_step_wake(s, d->retry_ns);
}
