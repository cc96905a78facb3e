/* SPDX-License-Identifier: Apache-2.0
 * scheduler.c - keeps the tables up to date and tries what is pending.
 *
 * How it works. A node is charged for a task from ASSIGNED until the task has ended. What a step
 * decides is charged at once and remembered as tentative; when the change is seen to be applied, or
 * its transaction failed, the tentative charge goes and the view's truth counts. */
#include "manager/service/scheduler/scheduler.h"

#include "common/base/alloc.h"
#include "manager/service/scheduler/scheduler_priv.h"
#include "manager/view/job/one_off.h"
#include "manager/view/predicates.h"
#include "manager/view/resource/holds.h"
#include "manager/view/rollout.h"
#include "manager/view/status.h"
#include "manager/volume/local_volume.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/policy.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"

struct scheduler *scheduler_new(void)
{
    struct scheduler *s = sw_calloc(1, sizeof(*s));

    policies_init(&s->policies);
    mover_init(&s->mover);
    sw_list_init(&s->dirty);
    sw_list_init(&s->blocked);
    s->stale = true;
    return s;
}

static void free_generic(struct tentative *t)
{
    while (t->n_generic > 0)
        pb_free(t->generic[--t->n_generic]);
    sw_free(sw_steal(t->generic));
}

static void clear(struct scheduler *s)
{
    struct tentative *t;
    size_t it = 0;

    while ((t = sw_map_next(&s->tentative, &it)) != NULL) {
        free_generic(t);
        sw_free(t);
    }
    sw_map_fini(&s->tentative);
    volume_tracker_fini(&s->volumes);
    host_name_tracker_fini(&s->host_names);
    stopping_writers_fini(&s->writers);
    specs_fini(&s->specs);
    policies_clear(&s->policies);
    mover_init(&s->mover);
    reboots_fini(&s->reboots);
    place_cache_clear(&s->places);
    nodes_fini(&s->nodes);
    sw_list_init(&s->dirty);
    sw_list_init(&s->blocked);
}

void scheduler_free(struct scheduler *s)
{
    if (s == NULL)
        return;
    clear(s);
    sw_free(s);
}

void scheduler_reset(struct scheduler *s)
{
    s->stale = true;
}

void scheduler_note_clock_jump(struct scheduler *s)
{
    volume_tracker_restart_waits(&s->volumes);
}

/* ---- charges -------------------------------------------------------------------------------- */

static bool is_charged(const Swarm__V1__Task *t)
{
    Swarm__V1__TaskState state = status_state(t);

    return t->node != 0 && state >= SWARM__V1__TASK_STATE__TASK_ASSIGNED &&
           state <= SWARM__V1__TASK_STATE__TASK_RUNNING;
}

static bool is_unplaced(const Swarm__V1__Task *t)
{
    return status_state(t) <= SWARM__V1__TASK_STATE__TASK_PENDING && status_wanted(t);
}

/* The version a task was charged with, never another one: charge and release must agree. */
static struct spec *spec_of_charge(const struct scheduler *s, const Swarm__V1__Task *t)
{
    struct spec *p = specs_lookup(&s->specs, t->service, t->spec_version);

    return p != NULL && p->version == t->spec_version ? p : NULL;
}

void sched_charge(struct scheduler *s, struct spec *spec, uint32_t node,
                  Swarm__V1__GenericResource *const *generic, size_t n_generic, bool active)
{
    struct node_load load = { spec, generic, n_generic, active };

    nodes_charge(&s->nodes, node, &load);
    spec->refs++;
    if (active)
        specs_count_add(spec->svc, node, 1);
}

static void release(struct scheduler *s, struct spec *spec, uint32_t node,
                    Swarm__V1__GenericResource *const *generic, size_t n_generic, bool active)
{
    struct node_load load = { spec, generic, n_generic, active };

    nodes_release(&s->nodes, node, &load);
    if (active)
        specs_count_add(spec->svc, node, -1);
    specs_unref(&s->specs, spec);
}

void sched_reserve(struct scheduler *s, struct tentative *t)
{
    nodes_generic_pick(&s->nodes, t->node, t->spec, &t->n_generic, &t->generic);
    sched_charge(s, t->spec, t->node, t->generic, t->n_generic, true);
}

void sched_unreserve(struct scheduler *s, struct tentative *t)
{
    release(s, t->spec, t->node, t->generic, t->n_generic, true);
    free_generic(t);
}

static void charge_task(struct scheduler *s, const Swarm__V1__Task *t)
{
    struct spec *spec = spec_of_charge(s, t);
    uint32_t node = nodes_find(&s->nodes, t->node);

    if (spec == NULL)
        spec = specs_put_unknown(&s->specs, t);
    if (node == NODES_NONE)
        spec->refs++; /* its node is gone; release_task() does not know that it was so early */
    else
        sched_charge(s, spec, node, t->assigned_generic, t->n_assigned_generic, status_wanted(t));
}

static void release_task(struct scheduler *s, const Swarm__V1__Task *t)
{
    struct spec *spec = spec_of_charge(s, t);
    uint32_t node = nodes_find(&s->nodes, t->node);

    if (spec == NULL || spec->refs == 0)
        return;
    if (node != NODES_NONE)
        release(s, spec, node, t->assigned_generic, t->n_assigned_generic, status_wanted(t));
    else
        specs_unref(&s->specs, spec);
}

static void drop_tentative(struct scheduler *s, uint64_t task)
{
    struct tentative *t = sw_map_del(&s->tentative, task);

    if (t == NULL)
        return;
    sched_unreserve(s, t);
    sw_free(t);
}

/* ---- what is pending ------------------------------------------------------------------------ */

static void make_dirty(struct scheduler *s, struct spec *p)
{
    if (sw_list_empty(&p->dirty))
        sw_list_push_back(&s->dirty, &p->dirty);
}

static void enqueue(struct scheduler *s, const Swarm__V1__Task *t)
{
    const uint64_t service = one_off_of(t) != NULL ? one_off_of(t)->service : t->service;
    struct spec *p = specs_lookup(&s->specs, service, t->spec_version);

    if (p == NULL)
        return; /* its service is gone: the orchestrator removes it */
    keys_push(&p->pending, t->meta->key);
    make_dirty(s, p);
}

static void note_failure(struct scheduler *s, const Swarm__V1__Task *t)
{
    struct service_specs *svc = specs_service(&s->specs, t->service);
    uint32_t node = nodes_find(&s->nodes, t->node);
    Swarm__V1__TaskState state = status_state(t);
    int64_t at;

    if (svc == NULL || node == NODES_NONE ||
        (state != SWARM__V1__TASK_STATE__TASK_FAILED &&
         state != SWARM__V1__TASK_STATE__TASK_REJECTED))
        return;
    at = (int64_t)(t->status->applied_ns != 0 ? t->status->applied_ns : t->status->timestamp_ns);
    specs_failed(svc, (struct spec_failure){ t->spec_version, t->slot, node,
                                             state == SWARM__V1__TASK_STATE__TASK_REJECTED, at });
}

/* The specification of a task that has ended may be unknown here. */
static bool may_have_volumes(const struct scheduler *s, const Swarm__V1__Task *t)
{
    const struct spec *p = specs_lookup(&s->specs, t->service, t->spec_version);

    return t->volume != NULL || (t->status != NULL && t->status->data != NULL) ||
           (p != NULL && local_data_any(NULL, p->svc->msg, p->task));
}

static bool may_have_mounts(const struct scheduler *s, const Swarm__V1__Task *t)
{
    const struct spec *p = specs_lookup(&s->specs, t->service, t->spec_version);

    return p == NULL || (t->status != NULL && t->status->data != NULL) ||
           (p->task != NULL && p->task->container != NULL && p->task->container->n_mounts > 0);
}

/* True for most new statuses of a running task. */
static bool has_same_charge(const Swarm__V1__Task *a, const Swarm__V1__Task *b)
{
    return a != NULL && b != NULL && is_charged(a) && is_charged(b) && a->node == b->node &&
           a->spec_version == b->spec_version && status_wanted(a) == status_wanted(b) &&
           a->n_assigned_generic == 0 && b->n_assigned_generic == 0;
}

static void note_task(struct scheduler *s, const Swarm__V1__Task *before,
                      const Swarm__V1__Task *after)
{
    uint64_t key = (before != NULL ? before : after)->meta->key;
    bool same = has_same_charge(before, after);

    drop_tentative(s, key);
    /* Charge first, so that a version used by both is not forgotten in between. */
    if (after != NULL && is_charged(after) && !same)
        charge_task(s, after);
    if (before != NULL && is_charged(before)) {
        if (!same)
            release_task(s, before);
        s->event |= after == NULL || !is_charged(after) || before->desired != after->desired ||
                    local_volume_task_has_run(before) != local_volume_task_has_run(after);
    }
    stopping_writers_note(&s->writers, &s->specs, &s->nodes, key, after);
    if (may_have_volumes(s, after != NULL ? after : before))
        volume_tracker_note_task(&s->volumes, before, after);
    if (after == NULL)
        return;
    if (may_have_mounts(s, after))
        host_name_tracker_note_task(&s->host_names, before, after);
    if (is_unplaced(after) && (before == NULL || status_state(before) != status_state(after)))
        enqueue(s, after);
    if (before == NULL || status_state(before) != status_state(after))
        note_failure(s, after);
}

static void note_service(struct scheduler *s, const struct view_change *c)
{
    if (c->after == NULL) {
        policies_del(&s->policies, specs_service(&s->specs, c->key));
        specs_del(&s->specs, c->key);
    } else {
        specs_put(&s->specs, c->after);
        policies_put(&s->policies, specs_service(&s->specs, c->key), c->before == NULL);
    }
}

static void note(void *arg, const struct view_change *c)
{
    struct scheduler *s = arg;

    s->event |= resource_changed(c, RESOURCE_REPLICATED_VOLUME) != NULL;
    /* The error of a task that waits for a volume names its backup. */
    s->event |= resource_changed(c, RESOURCE_BACKUP_VOLUME) != NULL ||
                resource_changed(c, RESOURCE_BACKUP_SCHEDULE) != NULL;
    volume_tracker_note(&s->volumes, c);
    host_name_tracker_note(&s->host_names, c);
    reboots_note(&s->reboots, c);
    s->event |= holds_changed(c);
    switch (c->kind) {
    case VIEW_NODE:
        s->event = true;
        if (c->after == NULL)
            nodes_del(&s->nodes, c->key);
        else
            nodes_put(&s->nodes, c->after);
        break;
    case VIEW_SERVICE:
        s->event |= c->before != NULL; /* a label that made its tasks wait may have changed */
        note_service(s, c);
        break;
    case VIEW_TASK:
        note_task(s, c->before, c->after);
        break;
    case VIEW_NETWORK: /* the filters for plugins and node problems read networks */
        place_cache_clear(&s->places);
        break;
    case VIEW_CLUSTER:
        s->event |= moving_volume_changed(c->before, c->after) ||
                    volume_policy_defaults_changed(c->before, c->after);
        break;
    case VIEW_VOLUME:
        s->event = true;
        break;
    case VIEW_SECRET:
    case VIEW_CONFIG:
    case VIEW_IMAGE_NAME:
    case VIEW_RESOURCE:
    case VIEW_KINDS:
        break;
    }
    mover_note(s, c);
}

void scheduler_note(struct scheduler *s, const struct view_change *c)
{
    if (!s->stale && view_loader_has_passed(&s->loader, c))
        note(s, c);
}

static void link_policies(struct scheduler *s, const struct view *v)
{
    policies_link(&s->policies, &s->specs, v);
    place_cache_clear(&s->places);
    s->event = true;
    s->mover.check_all = true;
}

bool sched_load(struct scheduler *s, const struct view *v)
{
    static const enum view_kind order[] = { VIEW_CLUSTER, VIEW_NODE, VIEW_SERVICE, VIEW_VOLUME,
                                            VIEW_TASK };

    if (s->stale) {
        if (!specs_clear_some(&s->specs))
            return false;
        clear(s);
        s->stale = false;
        view_loader_start(&s->loader, order, SW_ARRAY_LEN(order));
    }
    if (!view_loader_run(&s->loader, v, note, s))
        return false;
    if (s->policies.unlinked)
        link_policies(s, v);
    return true;
}

void scheduler_retry(struct scheduler *s, const struct view *v,
                     const Swarm__V1__Transaction *failed)
{
    if (s->stale || s->loader.n_kinds > 0)
        return;
    volume_tracker_retry(&s->volumes);
    host_name_tracker_retry(&s->host_names);
    for (size_t i = 0; i < failed->n_changes; i++) {
        const Swarm__V1__Change *c = failed->changes[i];
        const struct view_task *vt;
        uint64_t key = c->key;

        /* A task that was to be deleted has left its queue, but may now stay after all. */
        if (c->object_case == SWARM__V1__CHANGE__OBJECT_TASK && c->task != NULL)
            key = c->task->meta->key;
        else if (c->action != SWARM__V1__CHANGE__ACTION__DELETE)
            continue;
        drop_tentative(s, key);
        vt = view_task(v, key);
        if (vt != NULL)
            mover_retry(s, vt->t->service);
        if (vt != NULL && is_unplaced(vt->t))
            enqueue(s, vt->t);
    }
}

/* ---- a step --------------------------------------------------------------------------------- */

/* Tasks that have waited go before new ones, unless there are so many that new ones might never get
 * their turn. */
static bool may_retry(const struct spec *p, int64_t now_ns)
{
    if (p->due > 0)
        return false;
    return p->pending.n > 0 ? p->waiting.n <= SCHED_TASKS_PER_STEP / 2 : p->not_before_ns <= now_ns;
}

static void retry(struct scheduler *s, struct spec *p)
{
    sw_list_del(&p->blocked);
    p->due = p->waiting.n;
    make_dirty(s, p);
}

/* Something was freed: what fitted nowhere may fit now. Return: when to look again. */
static int64_t unblock(struct scheduler *s, int64_t now_ns)
{
    int64_t wake = 0;

    if (!s->event)
        return 0;
    s->event = false;
    mover_unblock(&s->mover);
    sw_list_each_safe(l, &s->blocked)
    {
        struct spec *p = sw_list_entry(l, struct spec, blocked);

        if (may_retry(p, now_ns)) {
            retry(s, p);
        } else {
            s->event = true;
            wake = sched_earlier(wake, p->not_before_ns);
        }
    }
    return wake;
}

/* A task with a local volume waits for the next step, which sees this one's records of volumes. */
static void enqueue_drafts(struct scheduler *s, const struct view *v, const struct txn *txn)
{
    const struct view_task *draft;

    for (size_t i = 0; (draft = txn_draft_at(txn, i)) != NULL; i++) {
        if (status_state(draft->t) == SWARM__V1__TASK_STATE__TASK_PENDING &&
            !local_data_any(v, draft->service != NULL ? draft->service->s : NULL,
                            view_task_spec(draft, NULL)) &&
            !replicated_mounts_any(view_task_spec(draft, NULL)))
            enqueue(s, draft->t);
    }
}

/* Everything of the last step is decided by now: what was not applied counts no more. */
static void settle(struct scheduler *s)
{
    struct tentative *t;
    size_t it = 0;

    while ((t = sw_map_next(&s->tentative, &it)) != NULL)
        drop_tentative(s, t->task);
}

/* Return: the part of the budget that was used. */
static size_t try_spec(struct scheduler *s, struct spec *p, uint32_t most, struct attempt *a,
                       size_t budget)
{
    struct service_specs *svc = p->svc;
    size_t cost;

    a->s = s;
    a->svc = svc;
    a->spec = p;
    a->most = most;
    a->put_off = 0;
    a->full = false;
    a->f = (struct filter_run){ .view = a->f.view, .nodes = &s->nodes, .svc = svc, .spec = p };
    cost = attempt_run(a, budget);
    if (p->pending.n == 0 && p->due == 0) {
        sw_list_del(&p->dirty);
        specs_tidy(&s->specs, svc);
    }
    return cost;
}

/* During an update, the newer versions of a service are tried first, even before their retry is due.
 * If outdated tasks took all the capacity, a canary would never start and could not be promoted. */
static void order_by_version(struct scheduler *s)
{
    sw_list_each(l, &s->dirty)
    {
        const struct spec *p = sw_list_entry(l, struct spec, dirty);

        if (!rollout_is_active(p->svc->msg))
            continue;
        for (size_t i = p->svc->n_specs; i-- > 0 && p->svc->specs[i] != p;) {
            struct spec *newer = p->svc->specs[i];

            if (s->event && newer->due == 0 && !sw_list_empty(&newer->blocked))
                retry(s, newer);
            if (!sw_list_empty(&newer->dirty)) {
                sw_list_del(&newer->dirty);
                sw_list_insert_after(l->prev, &newer->dirty);
            }
        }
    }
}

/* A service with an affinity is tried after the others, on whose placement it may depend. If it
 * found no node, the task that it replaces on a drained node would be stopped too early.
 * A global service that others avoid is tried first, because their tasks do not keep it from a node. */
static void order_by_affinity(struct scheduler *s)
{
    const struct sw_list *last = s->dirty.prev;
    bool done = sw_list_empty(&s->dirty) || sw_list_empty(&s->policies.all);

    for (struct sw_list *l = s->dirty.next, *next; !done; l = next) {
        const struct policy *p = sw_list_entry(l, struct spec, dirty)->svc->policy;

        next = l->next;
        done = l == last;
        if (p != NULL && p->labels.affinity.n > 0) {
            sw_list_del(l);
            sw_list_push_back(&s->dirty, l);
        } else if (p != NULL && p->avoiders.n > 0 && mode_is_global(p->svc->msg->spec)) {
            sw_list_del(l);
            sw_list_push_front(&s->dirty, l);
        }
    }
}

/* Specifications take turns. The first pass uses only nodes without a task of the service, and each
 * later pass allows more. When capacity is scarce, as on the first nodes to return after a power
 * cut, one service then does not take it all. */
static void place_all(struct scheduler *s, struct attempt *a)
{
    size_t budget = SCHED_TASKS_PER_STEP;
    uint32_t most = s->hurry ? UINT32_MAX : 0;

    while (budget > 0 && !sw_list_empty(&s->dirty)) {
        uint32_t least = UINT32_MAX;
        size_t turns = 0;

        sw_list_each(l, &s->dirty) turns++;
        if (turns == 1)
            most = UINT32_MAX;
        for (; turns > 0 && budget > 0 && !sw_list_empty(&s->dirty); turns--) {
            struct spec *p = sw_list_entry(sw_list_pop_front(&s->dirty), struct spec, dirty);
            size_t cost;

            sw_list_push_back(&s->dirty, &p->dirty);
            cost = try_spec(s, p, most, a, budget);
            budget -= SW_MIN(budget, cost);
            if (a->put_off != 0)
                least = SW_MIN(least, a->put_off);
        }
        most = SW_MAX(most < UINT32_MAX / 2 ? most * 2 + 1 : most, least == UINT32_MAX ? 0 : least);
    }
    /* under load, skip the fairness passes in the next step; they cost time */
    s->hurry = budget == 0;
}

int64_t scheduler_step(struct scheduler *s, const struct view *v, int64_t now_ns, struct txn *txn)
{
    struct attempt a = { .now_ns = now_ns, .txn = txn, .f = { .view = v } };
    int64_t wake;

    if (!sched_load(s, v))
        return now_ns;
    settle(s);
    volume_tracker_begin(&s->volumes, v, now_ns, txn);
    if (s->volume_retry_ns != 0 && s->volume_retry_ns <= now_ns) {
        s->volume_retry_ns = 0;
        s->event = true;
    }
    enqueue_drafts(s, v, txn);
    s->event |= stopping_writers_expire(&s->writers, now_ns);
    wake = unblock(s, now_ns);
    order_by_affinity(s);
    order_by_version(s);
    place_all(s, &a);
    wake = sched_earlier(wake, mover_step(s, v, now_ns, txn));
    wake = sched_earlier(wake, reboots_step(s, v, now_ns, txn));
    if (host_name_tracker_step(&s->host_names, &s->volumes))
        wake = now_ns;
    if (volume_tracker_end(&s->volumes) || !sw_list_empty(&s->dirty))
        return now_ns;
    return sched_earlier(wake, sched_earlier(s->volume_retry_ns, s->writers.deadline_ns));
}
