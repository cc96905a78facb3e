/* SPDX-License-Identifier: Apache-2.0
 * drain.c - starts moves for the services with swarm.drain-volume=move on drained nodes.
 *
 * A node gives away one group of volumes at a time. The target is the suitable node with the fewest
 * tasks, preferably one to which no move has failed in this drain. If there is none, the reason is
 * stored as an aborted move, so that users can see it. An attempt that failed is repeated with
 * exponential backoff, and one that was canceled only when the node is updated again. */

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/storage/move/loop.h"
#include "manager/storage/move/record.h"
#include "manager/view/service_labels.h"
#include "manager/view/status.h"
#include "manager/volume/policy.h"
#include "manager/volume/record.h"
#include "proto/pb.h"

#define SEARCH_INTERVAL_NS SW_NS_PER_S
#define RETRY_NS           (60 * SW_NS_PER_S)
#define DOUBLINGS_MAX      6
#define REFUSALS_MAX       (VOLUME_MOVES_KEPT / 2)
#define REASON_INTERVAL_NS                                                                         \
    (10 * SW_NS_PER_S) /* a reason may contain a number that keeps changing */

struct node_search { /* one pass over the volumes of a drained node */
    struct move_step *step;
    bool is_blocked;        /* a volume has been refused in this pass */
    struct sw_map compared; /* ids of the stored refusals whose reason has been checked */
};

static void node_search_fini(struct node_search *n)
{
    sw_map_fini(&n->compared);
}

static bool has_label(const Swarm__V1__Service *s)
{
    struct sw_labels labels = service_labels(s != NULL ? s->spec : NULL);

    return sw_drain_moves_volumes(&labels);
}

void drain_note(struct drain_state *d, const struct view_change *c)
{
    if (d->counted && c->kind == VIEW_SERVICE) {
        d->n_services += has_label(c->after);
        d->n_services -= has_label(c->before);
    }
    d->changed = true;
}

/* ---- earlier attempts ------------------------------------------------------------------------ */

static bool is_failed_attempt(const struct move_plan *p, const Swarm__V1__VolumeMove *move)
{
    return move->for_drain && move->stage == MOVE_STAGE(ABORTED) &&
           move->source == p->source->o->key && move->drain_version == p->source->n->spec_base &&
           moving_volume_among(move, p->volumes, p->n_volumes) != NULL;
}

static bool has_failed_on(const struct move_plan *p, const struct view_node *target)
{
    const Swarm__V1__VolumeMove *move;

    for (size_t i = 0; (move = moving_volume_at(p->view, i)) != NULL; i++) {
        if (move->target == target->o->key && is_failed_attempt(p, move))
            return true;
    }
    return false;
}

struct attempts {
    int64_t next_ns;                      /* no new one before this time; INT64_MAX: never */
    const Swarm__V1__VolumeMove *refusal; /* the last one if it found no target, or NULL */
    uint32_t failures;                    /* without the refusals */
};

static struct attempts find_attempts(const struct move_plan *p)
{
    const Swarm__V1__VolumeMove *move;
    struct attempts a = { 0 };

    for (size_t i = 0; (move = moving_volume_at(p->view, i)) != NULL; i++) {
        if (!is_failed_attempt(p, move))
            continue;
        a.refusal = move->target == 0 ? move : NULL;
        if (a.refusal != NULL)
            continue;
        a.failures = move->earlier_failures + 1;
        if (move->canceled)
            a.next_ns = INT64_MAX;
        else
            a.next_ns = (int64_t)move->stage_ns +
                        (RETRY_NS << SW_MIN(move->earlier_failures, DOUBLINGS_MAX));
    }
    return a;
}

/* Only the last moves are kept. Without a limit, the refusals of many volumes would displace each
 * other, and be written again for as long as the drain lasts. The first blocked volume of each node
 * is exempt, because the node would otherwise get no alert. */
static bool may_record_refusal(const struct view *v)
{
    const Swarm__V1__VolumeMove *move;
    size_t n = 0;

    for (size_t i = 0; (move = moving_volume_at(v, i)) != NULL; i++) {
        const struct view_node *source = view_node(v, move->source);

        n += move->target == 0 && source != NULL && move->drain_version == source->n->spec_base;
    }
    return n < REFUSALS_MAX;
}

/* ---- one group of volumes -------------------------------------------------------------------- */

static uint64_t rank_of(const struct move_plan *p, const struct view_node *node)
{
    return (uint64_t)has_failed_on(p, node) << 32 | node->n_tasks;
}

/* Return: 0; otherwise the refusal of the first node that could run the services but has a
 * conflicting copy or move, or else that of the first node that is active. */
static int choose_target(const struct move_step *s, const struct move_plan *p,
                         const struct view_node **out, struct sw_err *err)
{
    bool explained = false;

    *out = NULL;
    (void)sw_err_set(err, SW_E_PRECONDITION, "no other node is active");
    sw_list_each(l, view_list(s->view, VIEW_NODE))
    {
        const struct view_node *node = view_as_node(sw_list_entry(l, struct view_object, link));
        struct sw_err why;

        if (!plan_node_is_ready(node) ||
            node->n->spec->availability != SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE ||
            (*out != NULL && rank_of(p, node) >= rank_of(p, *out)))
            continue;
        if (plan_check_target(p, s->m->scheduler, node, &why) == 0) {
            *out = node;
            continue;
        }
        /* Removing a copy is bad advice if the services cannot run there anyway. */
        if (why.code == SW_E_CONFLICT)
            (void)plan_check_users(p, s->m->scheduler, node, &why);
        if (!explained || (why.code == SW_E_CONFLICT && err->code != SW_E_CONFLICT)) {
            (void)sw_err_set(err, why.code, "no suitable node: %s", why.msg);
            explained = true;
        }
    }
    return *out != NULL ? 0 : err->code;
}

static void retry_at(struct drain_state *d, int64_t at_ns)
{
    if (at_ns != INT64_MAX && (d->retry_ns == 0 || at_ns < d->retry_ns))
        d->retry_ns = at_ns;
}

/* Each volume of a group may give another reason. Only the first counts, or they would alternate. */
static void update_reason(struct node_search *n, const Swarm__V1__VolumeMove *refusal,
                          const char *why)
{
    struct move_step *s = n->step;
    struct drain_state *d = &s->m->drain;

    if (sw_map_get(&n->compared, refusal->id) != NULL)
        return;
    sw_map_set(&n->compared, refusal->id, n);
    if (strcmp(refusal->error, why) == 0)
        return;
    if (d->reasons_ns == s->now_ns || s->now_ns - d->reasons_ns >= REASON_INTERVAL_NS) {
        record_set_error(s->view, refusal, why, s->txn);
        d->reasons_ns = s->now_ns;
    }
    retry_at(d, d->reasons_ns + REASON_INTERVAL_NS);
}

/* Return: true if the refusal needs a new record. @stored may be NULL. */
static bool note_refusal(struct node_search *n, const Swarm__V1__VolumeMove *stored,
                         const char *why)
{
    bool is_first = !n->is_blocked;

    n->is_blocked = true;
    if (stored == NULL)
        return is_first || may_record_refusal(n->step->view);
    update_reason(n, stored, why);
    return false;
}

/* Return: true if a record was added. */
static bool try_volume(struct node_search *n, const struct view_node *source, char *name)
{
    struct move_step *s = n->step;
    SW_CLEANUP(plan_fini) struct move_plan plan = { 0 };
    const struct view_node *target = NULL;
    Swarm__V1__VolumeMove *move;
    struct sw_err err;
    int r = plan_make(&plan, s->view, source, &name, 1, 0, &err);
    struct attempts earlier = find_attempts(&plan);

    if (earlier.next_ns > s->now_ns) {
        retry_at(&s->m->drain, earlier.next_ns);
        return false;
    }
    if (r == 0)
        r = plan_check_source(&plan, &err);
    if (r == 0)
        r = choose_target(s, &plan, &target, &err);
    if (r < 0 && !note_refusal(n, earlier.refusal, err.msg))
        return false;
    move = record_add(&plan, target, s->now_ns, s->txn);
    move->for_drain = true;
    move->drain_version = source->n->spec_base;
    move->earlier_failures = earlier.failures;
    if (r < 0) {
        move->stage = MOVE_STAGE(ABORTED);
        pb_set_string(&move->error, err.msg);
    }
    return true;
}

/* ---- the search ------------------------------------------------------------------------------ */

static bool try_task(struct node_search *n, const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };

    if (!moving_volume_wants_drain(n->step->view, t))
        return false;
    local_volumes_of(t, &volumes);
    for (size_t i = 0; i < volumes.n; i++) {
        const Swarm__V1__NodeVolume *there = local_volume_on(t->node, volumes.names[i]);

        if (there != NULL ? !there->mounted
                          : local_volume_task_has_run(t->t) && !status_ended(t->t))
            return try_volume(n, t->node, volumes.names[i]);
    }
    return false;
}

static bool may_start(const struct view *v, const struct view_node *source)
{
    const Swarm__V1__VolumeMove *move;
    size_t active = 0;

    for (size_t i = 0; (move = moving_volume_at(v, i)) != NULL; i++) {
        if (moving_volume_is_active(move) &&
            (move->source == source->o->key || move->target == source->o->key))
            return false;
        active += moving_volume_is_active(move);
    }
    return active < VOLUME_MOVES_ACTIVE_MAX;
}

/* A service that is scaled to zero has no tasks, but its slots are still recorded. */
static bool try_slot(void *arg, const struct volume_visit *at)
{
    struct node_search *n = arg;
    const struct move_step *s = n->step;
    const struct view_node *node = view_node(s->view, at->copy->node);

    return at->service != NULL && volume_policy_drain_moves(s->view, at->service->s->spec) &&
           local_volume_on(node, at->record->name) != NULL && try_volume(n, node, at->record->name);
}

/* Adds at most one record, since the checks do not see the others of the same step. */
static bool search(struct move_step *s)
{
    sw_list_each(l, view_list(s->view, VIEW_NODE))
    {
        const struct view_node *node = view_as_node(sw_list_entry(l, struct view_object, link));
        SW_CLEANUP(node_search_fini) struct node_search n = { .step = s };

        if (!moving_volume_is_drained(node) || !plan_node_is_ready(node) ||
            !may_start(s->view, node))
            continue;
        sw_list_each(k, &node->tasks)
        {
            if (try_task(&n, sw_list_entry(k, struct view_task, of_node)))
                return true;
        }
        if (volume_visit_users(s->view, node->o->key, try_slot, &n))
            return true;
    }
    return false;
}

void drain_count_services(struct drain_state *d, const struct view *v)
{
    if (d->counted)
        return;
    *d = (struct drain_state){ .counted = true, .changed = true };
    sw_list_each(l, view_list(v, VIEW_SERVICE))
    {
        d->n_services += has_label(sw_list_entry(l, struct view_object, link)->msg);
    }
}

void drain_step(struct move_step *s)
{
    struct drain_state *d = &s->m->drain;

    if (d->n_services == 0 && !volume_policy_drain_default(s->view))
        return;
    d->changed |= d->retry_ns != 0 && d->retry_ns <= s->now_ns;
    if (d->changed && s->now_ns - d->searched_ns >= SEARCH_INTERVAL_NS) {
        d->searched_ns = s->now_ns;
        d->retry_ns = 0;
        d->changed = search(s); /* the record may be refused */
    }
    if (d->changed)
        move_step_wake(s, d->searched_ns + SEARCH_INTERVAL_NS);
    else if (d->retry_ns != 0)
        move_step_wake(s, d->retry_ns);
}
