/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/orchestrator/cache.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "manager/service/orchestrator/cron.h"
#include "manager/service/orchestrator/dependency.h"
#include "manager/service/orchestrator/project_files.h"
#include "manager/service/orchestrator/removal_order.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/view/resource/holds.h"
#include "manager/view/service_labels.h"
#include "manager/view/status.h"
#include "manager/volume/host_name/host_name.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/replicated/record.h"
#include "manager/volume/usage.h"
#include "proto/pb.h"

#define ORDER_SEARCH_MAX 64 /* slots */
#define FREES_PER_STEP   10000

struct svc *cache_svc(const struct orchestrator *o, uint64_t key)
{
    return sw_map_get(&o->svcs, key);
}

struct slot *cache_slot(const struct svc *s, uint64_t id)
{
    return sw_map_get(&s->by_id, id);
}

static uint64_t slot_id(const struct svc *s, const Swarm__V1__Task *t)
{
    return svc_is_global(s) ? t->node : t->slot;
}

struct slot *cache_slot_of(const struct orchestrator *o, const Swarm__V1__Task *t)
{
    struct svc *s = cache_svc(o, t->service);

    return s != NULL ? cache_slot(s, slot_id(s, t)) : NULL;
}

/* ---- services ------------------------------------------------------------------------------- */

static struct svc *make_svc(struct orchestrator *o, uint64_t key)
{
    struct svc *s = cache_svc(o, key);

    if (s != NULL)
        return s;
    s = sw_calloc(1, sizeof(*s));
    sw_map_set(&o->svcs, key, s);
    s->key = key;
    s->free_hint = 1;
    sw_list_init(&s->slots);
    sw_list_init(&s->dirty);
    sw_list_init(&s->global);
    sw_list_init(&s->dirty_slots);
    sw_list_init(&s->queued);
    sw_list_init(&s->outdated);
    sw_list_init(&s->busy);
    for (size_t i = 0; i < DRAIN_STAGES; i++)
        sw_list_init(&s->drain[i]);
    sw_list_init(&s->dependents);
    return s;
}

static void slot_free(struct slot *slot)
{
    sw_list_del(&slot->order);
    sw_list_del(&slot->dirty);
    sw_list_del(&slot->outdated);
    sw_list_del(&slot->busy);
    sw_list_del(&slot->drain);
    if (slot->n_tasks > 1)
        sw_free(slot->tasks);
    sw_free(slot);
}

static void svc_free(struct orchestrator *o, struct svc *s)
{
    sw_list_each_safe(l, &s->slots) slot_free(sw_list_entry(l, struct slot, order));
    sw_list_del(&s->dirty);
    sw_list_del(&s->global);
    sw_list_del(&s->queued);
    removal_order_free(s->removal);
    cron_forget(s);
    dependency_release(s);
    project_files_release(o, s);
    sw_map_fini(&s->by_id);
    constraint_fini(&s->constraints);
    sw_free(s->versions);
    sw_free(s);
}

void cache_drop_svc(struct orchestrator *o, struct svc *s)
{
    (void)sw_map_del(&o->svcs, s->key);
    svc_free(o, s);
}

void cache_dirty_svc(struct orchestrator *o, struct svc *s)
{
    if (sw_list_empty(&s->dirty))
        sw_list_push_back(&o->dirty_svcs, &s->dirty);
}

/* ---- slots ---------------------------------------------------------------------------------- */

static void enqueue_svc(struct orchestrator *o, struct svc *s)
{
    if (sw_list_empty(&s->queued))
        sw_list_push_back(&o->queue, &s->queued);
}

void cache_dirty_slot(struct orchestrator *o, struct slot *slot)
{
    if (!sw_list_empty(&slot->dirty))
        return;
    sw_list_push_back(&slot->svc->dirty_slots, &slot->dirty);
    enqueue_svc(o, slot->svc);
}

/* The order only decides which slot an update takes first, so it is not worth a long search. */
static void insert_in_order(struct svc *s, struct slot *slot)
{
    struct sw_list *pos = s->slots.prev;

    for (unsigned n = 0; n < ORDER_SEARCH_MAX && pos != &s->slots &&
                         sw_list_entry(pos, struct slot, order)->id > slot->id;
         n++)
        pos = pos->prev;
    sw_list_insert_after(pos, &slot->order);
}

struct slot *cache_make_slot(struct orchestrator *o, struct svc *s, uint64_t id)
{
    struct slot *slot = cache_slot(s, id);

    if (slot != NULL)
        return slot;
    slot = sw_calloc(1, sizeof(*slot));
    sw_map_set(&s->by_id, id, slot);
    slot->svc = s;
    slot->id = id;
    slot->busy_until_ns = ORCH_NOT_BUSY;
    sw_list_init(&slot->dirty);
    sw_list_init(&slot->outdated);
    sw_list_init(&slot->busy);
    sw_list_init(&slot->drain);
    insert_in_order(s, slot);
    s->n_class[SLOT_VACANT]++;
    s->n_progress[PROGRESS_NONE]++;
    cache_dirty_slot(o, slot);
    return slot;
}

void cache_uncount_slot(const struct slot *slot)
{
    struct svc *s = slot->svc;

    s->n_class[slot->class]--;
    s->n_progress[slot->progress]--;
    s->n_touched -= slot->touched;
    s->n_current -= slot->current;
    s->n_failures -= slot->failures;
    s->n_outdated -= !sw_list_empty(&slot->outdated);
}

void cache_drop_slot(struct orchestrator *o, struct slot *slot)
{
    struct svc *s = slot->svc;

    cache_uncount_slot(slot);
    (void)sw_map_del(&s->by_id, slot->id);
    if (slot->id < s->free_hint)
        s->free_hint = slot->id;
    if (s->sweep_next == &slot->order)
        s->sweep_next = slot->order.next;
    if (s->removal_next == &slot->order)
        s->removal_next = slot->order.next;
    slot_free(slot);
    cache_dirty_svc(o, s);
}

static void slot_add(struct slot *slot, uint64_t key)
{
    uint32_t i = slot->n_tasks;
    uint64_t *grown =
        i == 0 ? &slot->only : sw_realloc(i > 1 ? slot->tasks : NULL, (i + 1) * sizeof(*grown));

    if (i == 1)
        grown[0] = slot->only;
    slot->tasks = grown;
    for (; i > 0 && grown[i - 1] > key; i--)
        grown[i] = grown[i - 1];
    grown[i] = key;
    slot->n_tasks++;
}

static void slot_del(struct slot *slot, uint64_t key)
{
    for (uint32_t i = 0; i < slot->n_tasks; i++) {
        if (slot->tasks[i] == key) {
            slot->n_tasks--;
            memmove(slot->tasks + i, slot->tasks + i + 1,
                    (slot->n_tasks - i) * sizeof(*slot->tasks));
            break;
        }
    }
    if (slot->n_tasks == 1 && slot->tasks != &slot->only) {
        slot->only = slot->tasks[0];
        sw_free(slot->tasks);
        slot->tasks = &slot->only;
    }
}

/* ---- versions ------------------------------------------------------------------------------- */

struct version *cache_version(struct svc *s, uint64_t version)
{
    for (size_t i = s->n_versions; i-- > 0;) {
        if (s->versions[i].version == version)
            return &s->versions[i];
    }
    return NULL;
}

static void count_version(struct orchestrator *o, struct svc *s, uint64_t version, int delta)
{
    struct version *v = cache_version(s, version);

    if (v == NULL) {
        sw_array_grow(s->versions, s->n_versions, 1);
        v = &s->versions[s->n_versions++];
        *v = (struct version){ .version = version };
    }
    v->tasks += (uint32_t)delta;
    if (v->tasks == 0) {
        *v = s->versions[--s->n_versions];
        cache_dirty_svc(o, s); /* its entry in the history may go */
    }
}

/* ---- notes ---------------------------------------------------------------------------------- */

static uint64_t live_on(const Swarm__V1__Task *t)
{
    return t != NULL && !status_ended(t) ? t->node : 0;
}

static void count_live(struct orchestrator *o, uint64_t node, intptr_t delta)
{
    intptr_t n = (intptr_t)sw_map_get(&o->live_tasks, node) + delta;

    if (node == 0 || n <= 0)
        (void)sw_map_del(&o->live_tasks, node);
    else
        sw_map_set(&o->live_tasks, node, (void *)n);
}

static void note_task(struct orchestrator *o, const Swarm__V1__Task *before,
                      const Swarm__V1__Task *after)
{
    const Swarm__V1__Task *t = after != NULL ? after : before;
    struct svc *s = make_svc(o, t->service);
    struct slot *slot;

    if (live_on(before) != live_on(after)) {
        count_live(o, live_on(before), -1);
        count_live(o, live_on(after), 1);
    }
    slot = cache_make_slot(o, s, slot_id(s, t));
    if (before == NULL) {
        slot_add(slot, t->meta->key);
        count_version(o, s, t->spec_version, 1);
    } else if (after == NULL) {
        slot_del(slot, t->meta->key);
        count_version(o, s, t->spec_version, -1);
    }
    cache_dirty_slot(o, slot);
    project_files_note_task(o, s, after);
}

void cache_sweep(struct orchestrator *o, struct svc *s)
{
    s->sweep_next = s->slots.next;
    enqueue_svc(o, s);
}

/* True if only the number of replicas or the service's labels differ, and no slot was last
 * evaluated in a way that depends on the number of the specification's version. */
static bool slots_are_unaffected(const struct svc *s, const Swarm__V1__Service *before,
                                 const Swarm__V1__Service *after)
{
    const Swarm__V1__ServiceSpec *a = before->spec;
    const Swarm__V1__ServiceSpec *b = after->spec;

    if (s->mode != SVC_REPLICATED || a == NULL || b == NULL || b->task == NULL ||
        s->n_touched > 0 || s->n_outdated > 0 ||
        (b->task->restart != NULL && b->task->restart->max_attempts > 0))
        return false;
    return pb_equal(a->task, b->task) && pb_equal(a->endpoint, b->endpoint) &&
           pb_equal(a->update, b->update) && pb_equal(a->rollback, b->rollback);
}

static bool status_changed(const Swarm__V1__Service *a, const Swarm__V1__Service *b)
{
    unsigned x = a->update_status != NULL ? a->update_status->state : 0;
    unsigned y = b->update_status != NULL ? b->update_status->state : 0;

    return x != y || a->stopped_ns != b->stopped_ns || a->stopped_version != b->stopped_version ||
           a->stopped_with_stack != b->stopped_with_stack;
}

static void read_settings(struct svc *s)
{
    struct sw_labels labels = service_labels(s->msg->spec);

    s->update_settings = sw_update_settings(&labels);
    s->restart_settings = sw_restart_settings(&labels);
}

static void note_service(struct orchestrator *o, uint64_t key, const Swarm__V1__Service *before,
                         const Swarm__V1__Service *after)
{
    struct svc *s = make_svc(o, key);
    uint64_t iteration = 0;
    uint64_t old_iteration = 0;
    const Swarm__V1__Placement *p;
    struct sw_err err;

    s->msg = after;
    cache_dirty_svc(o, s);
    dependency_note_service(o, s, before);
    project_files_note_service(o, s, before);
    if (cron_note_service(o, s, before))
        cache_sweep(o, s);
    if (after == NULL) {
        sw_list_del(&s->global);
        cache_sweep(o, s);
        return;
    }
    if (mode_is_job(after->spec))
        s->mode = mode_is_global(after->spec) ? SVC_GLOBAL_JOB : SVC_JOB;
    else
        s->mode = mode_is_global(after->spec) ? SVC_GLOBAL : SVC_REPLICATED;
    if (before == NULL || before->spec_version != after->spec_version)
        read_settings(s);
    if (before == NULL && s->mode == SVC_JOB)
        s->free_hint = 0; /* jobs count their slots from 0 */
    if (after->job_status != NULL)
        iteration = after->job_status->iteration;
    if (before != NULL && before->job_status != NULL)
        old_iteration = before->job_status->iteration;
    if (before != NULL && !status_changed(before, after) && iteration == old_iteration &&
        (before->spec_version == after->spec_version || slots_are_unaffected(s, before, after)))
        return;
    p = s->msg->spec != NULL && s->msg->spec->task != NULL ? s->msg->spec->task->placement : NULL;
    constraint_fini(&s->constraints);
    s->constraints_bad =
        p != NULL && constraint_parse(p->constraints, p->n_constraints, &s->constraints, &err) < 0;
    s->last_done_ns = 0;
    s->failed_task = 0;
    s->in_place = false;
    if (svc_is_global(s)) {
        if (sw_list_empty(&s->global))
            sw_list_push_back(&o->globals, &s->global);
        s->nodes_missing |= before == NULL;
    }
    cache_sweep(o, s);
}

void cache_mark_node(struct orchestrator *o, struct node_mark mark)
{
    sw_array_reserve(o->nodes, o->n_nodes, o->cap_nodes);
    o->nodes[o->n_nodes++] = mark;
}

static bool same_problems(const Swarm__V1__NodeStatus *a, const Swarm__V1__NodeStatus *b)
{
    size_t n = a != NULL ? a->n_problems : 0;

    if (n != (b != NULL ? b->n_problems : 0))
        return false;
    for (size_t i = 0; i < n; i++) {
        if (!pb_equal(a->problems[i], b->problems[i]))
            return false;
    }
    return true;
}

static void note_node(struct orchestrator *o, uint64_t key, const Swarm__V1__Node *before,
                      const Swarm__V1__Node *after)
{
    struct node_mark mark = { key, true, true };

    /* The removal of a node orphans its tasks, except those that were assigned while it was being
     * committed. The view no longer lists them under the node, so only a rebuild finds them. */
    if (after == NULL && sw_map_get(&o->live_tasks, key) != NULL)
        o->stale = true;
    if (before != NULL && after != NULL) {
        const Swarm__V1__NodeStatus *a = before->status;
        const Swarm__V1__NodeStatus *b = after->status;

        mark.fit = before->role != after->role || !pb_equal(before->spec, after->spec) ||
                   !pb_equal(before->description, after->description) ||
                   strcmp(a != NULL ? a->addr : "", b != NULL ? b->addr : "") != 0 ||
                   !same_problems(a, b) || node_reboot_differs(before, after);
        mark.health = (a != NULL ? a->state : 0) != (b != NULL ? b->state : 0) ||
                      node_reboot_differs(before, after) ||
                      node_availability(before) != node_availability(after);
        if (!mark.fit && !mark.health)
            return;
    }
    cache_mark_node(o, mark);
}

static void note_cluster(struct orchestrator *o, const Swarm__V1__Cluster *before,
                         const Swarm__V1__Cluster *c)
{
    if (before != NULL && moving_volume_changed(before, c)) {
        for (size_t i = 0; i < before->n_volume_moves; i++) {
            if (moving_volume_is_active(before->volume_moves[i]))
                cache_mark_node(o,
                                (struct node_mark){ before->volume_moves[i]->source, true, false });
        }
    }
    o->history_limit =
        c != NULL && c->spec != NULL ? c->spec->task_history_limit : ORCH_TASK_HISTORY;
}

/* Tasks stop when their volume gets another home or is held (volume_move.c). */
static void note_volume(struct orchestrator *o, const Swarm__V1__Volume *before,
                        const Swarm__V1__Volume *after)
{
    const Swarm__V1__Volume *records[] = { before, after };

    if (after == NULL || !volume_usage_may_stop(before, after))
        return;
    for (size_t k = before == NULL; k < SW_ARRAY_LEN(records); k++) {
        for (size_t i = 0; i < records[k]->n_copies; i++) {
            const Swarm__V1__VolumeCopy *copy = records[k]->copies[i];

            cache_mark_node(o, (struct node_mark){ copy->node != 0 ? copy->node : copy->former_node,
                                                   true, false });
        }
    }
}

/* They also stop when a replicated volume leaves their node or is converted. */
static void note_primary(struct orchestrator *o, const Swarm__V1__Resource *volume)
{
    uint64_t node = replicated_volume_primary_in(volume);

    if (node != 0)
        cache_mark_node(o, (struct node_mark){ node, true, false });
}

/* And when restored files belong to another host name. */
static void note_host_names(struct orchestrator *o, const Swarm__V1__Resource *r)
{
    uint64_t node = host_names_imported_on(r);

    if (node != 0)
        cache_mark_node(o, (struct node_mark){ node, true, false });
}

void cache_note(void *orchestrator, const struct view_change *c)
{
    struct orchestrator *o = orchestrator;
    const Swarm__V1__Resource *stack = resource_changed(c, RESOURCE_STACK);

    o->stale |= holds_changed(c); /* schedules resume */
    if (stack != NULL)
        project_files_note_stack(o, stack->name);
    if (resource_changed(c, RESOURCE_REPLICATED_VOLUME) != NULL) {
        note_primary(o, c->before);
        note_primary(o, c->after);
    }
    if (resource_changed(c, RESOURCE_HOST_NAMES) != NULL)
        note_host_names(o, c->after);
    switch (c->kind) {
    case VIEW_TASK:
        note_task(o, c->before, c->after);
        break;
    case VIEW_SERVICE:
        note_service(o, c->key, c->before, c->after);
        break;
    case VIEW_NODE:
        note_node(o, c->key, c->before, c->after);
        break;
    case VIEW_CLUSTER:
        note_cluster(o, c->before, c->after);
        break;
    case VIEW_VOLUME:
        note_volume(o, c->before, c->after);
        break;
    case VIEW_NETWORK:
    case VIEW_SECRET:
    case VIEW_CONFIG:
    case VIEW_IMAGE_NAME:
    case VIEW_RESOURCE:
    case VIEW_KINDS:
        break;
    }
}

void cache_clear(struct orchestrator *o)
{
    struct orchestrator_sessions sessions = o->sessions;
    struct svc *s;
    size_t it = 0;

    while ((s = sw_map_next(&o->svcs, &it)) != NULL)
        svc_free(o, s);
    sw_map_fini(&o->svcs);
    sw_map_fini(&o->live_tasks);
    sw_map_fini(&o->project_volumes);
    sw_map_fini(&o->project_stacks);
    sw_free(o->nodes);
    sw_free(o->timers);
    memset(o, 0, sizeof(*o));
    o->sessions = sessions;
    sw_list_init(&o->dirty_svcs);
    sw_list_init(&o->globals);
    sw_list_init(&o->crons);
    sw_list_init(&o->queue);
    sw_list_init(&o->missing_dependencies);
    sw_list_init(&o->unread_project_svcs);
    o->history_limit = ORCH_TASK_HISTORY;
}

bool cache_clear_some(struct orchestrator *o)
{
    size_t budget = FREES_PER_STEP;
    struct svc *s;
    size_t it = 0;

    while ((s = sw_map_next(&o->svcs, &it)) != NULL) {
        for (; budget > 0 && !sw_list_empty(&s->slots); budget--)
            slot_free(sw_list_entry(sw_list_pop_front(&s->slots), struct slot, order));
        if (budget-- == 0)
            return false;
        cache_drop_svc(o, s);
    }
    cache_clear(o);
    return true;
}

/* ---- timers --------------------------------------------------------------------------------- */

static void timer_push(struct orchestrator *o, struct timer t)
{
    size_t i;

    sw_array_reserve(o->timers, o->n_timers, o->cap_timers);
    for (i = o->n_timers++; i > 0 && o->timers[(i - 1) / 2].at_ns > t.at_ns; i = (i - 1) / 2)
        o->timers[i] = o->timers[(i - 1) / 2];
    o->timers[i] = t;
}

static struct timer timer_pop(struct orchestrator *o)
{
    struct timer top = o->timers[0];
    struct timer last = o->timers[--o->n_timers];
    size_t i = 0;

    for (;;) {
        size_t k = 2 * i + 1;

        if (k + 1 < o->n_timers && o->timers[k + 1].at_ns < o->timers[k].at_ns)
            k++;
        if (k >= o->n_timers || o->timers[k].at_ns >= last.at_ns)
            break;
        o->timers[i] = o->timers[k];
        i = k;
    }
    if (o->n_timers > 0)
        o->timers[i] = last;
    return top;
}

void cache_wake_slot(struct orchestrator *o, struct slot *slot, int64_t at_ns)
{
    if (slot->wake_ns != 0 && slot->wake_ns <= at_ns)
        return; /* wakes earlier and will ask again */
    slot->wake_ns = at_ns;
    timer_push(o, (struct timer){ at_ns, slot->svc->key, slot->id, true });
}

void cache_wake_svc(struct orchestrator *o, struct svc *s, int64_t at_ns)
{
    if (s->wake_ns != 0 && s->wake_ns <= at_ns)
        return;
    s->wake_ns = at_ns;
    timer_push(o, (struct timer){ at_ns, s->key, 0, false });
}

int64_t cache_run_timers(struct orchestrator *o, int64_t now_ns)
{
    for (size_t n = ORCH_LOOKS_PER_STEP; n > 0 && o->n_timers > 0 && o->timers[0].at_ns <= now_ns;
         n--) {
        struct timer t = timer_pop(o);
        struct svc *s = cache_svc(o, t.svc);
        struct slot *slot = s != NULL && t.of_slot ? cache_slot(s, t.slot) : NULL;

        if (slot != NULL) {
            slot->wake_ns = 0;
            cache_dirty_slot(o, slot);
        } else if (s != NULL && !t.of_slot) {
            s->wake_ns = 0;
            cache_dirty_svc(o, s);
        }
    }
    return o->n_timers > 0 ? o->timers[0].at_ns : 0;
}
