/* SPDX-License-Identifier: Apache-2.0
 * oracle.c - what must always hold: the oracles O1 - O5, O7 - O9.
 *
 * The oracle keeps its own records from the changes it sees and never asks the loops. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/service/scheduler/constraint.h"
#include "manager/view/exclusive.h"
#include "manager/view/spec_compare.h"
#include "manager/view/stack/state.h"
#include "manager/view/update/attempt.h"
#include "manager/volume/local_volume.h"
#include "proto/pb.h"
#include "tests/sim/oracle.h"
#include "tests/sim/oracle_dependency.h"
#include "tests/sim/oracle_placement.h"

struct oracle *oracle_new(struct world *w)
{
    struct oracle *o = sw_calloc(1, sizeof(*o));

    assert(o != NULL);
    o->w = w;
    sw_map_init(&o->full);
    sw_map_init(&o->version_images);
    return o;
}

void oracle_free(struct oracle *o)
{
    if (o == NULL)
        return;
    sw_free(o->restarts);
    sw_free(o->made);
    sw_map_fini(&o->full);
    sw_map_fini(&o->moves);
    sw_map_fini(&o->reaped);
    sw_map_fini(&o->deleted);
    sw_map_fini(&o->failed_moves);
    sw_map_fini(&o->version_images);
    sw_free(o);
}

/* ---- O1 -------------------------------------------------------------------------------------- */

/* A leader does not wait for a time that one with a wrong clock must have written. */
static bool is_far_ahead(const struct oracle *o, uint64_t at_ns)
{
    return (int64_t)at_ns > o->w->m.now_ns + MODEL_S(60);
}

static void check_monotone(struct oracle *o, const Swarm__V1__Task *a, const Swarm__V1__Task *b)
{
    unsigned long key = ul(a->meta->key);

    if (b->desired < a->desired)
        oracle_fail(o->w, "O1: desired state of task %lu fell from %d to %d", key, (int)a->desired,
                    (int)b->desired);
    if (status_state(b) < status_state(a))
        oracle_fail(o->w, "O1: state of task %lu fell from %d to %d", key, (int)status_state(a),
                    (int)status_state(b));
    if (a->node != 0 && a->node != b->node)
        oracle_fail(o->w, "O1: task %lu moved from node %lu to %lu", key, ul(a->node), ul(b->node));
    if (a->spec_version != b->spec_version || a->slot != b->slot || a->service != b->service)
        oracle_fail(o->w, "O1: task %lu changed what it is", key);
    if (b->desired == TASK_STATE(RUNNING) && a->desired == TASK_STATE(READY) &&
        (int64_t)b->start_after_ns > o->w->m.now_ns && !is_far_ahead(o, b->meta->created_ns))
        oracle_fail(o->w, "11.6: task %lu started before its delay was over", key);
}

/* ---- O4: at the moment of assignment --------------------------------------------------------- */

static const Swarm__V1__Resources *reserved(const struct view_task *vt)
{
    const Swarm__V1__TaskSpec *s = view_task_spec(vt, NULL);

    return s != NULL && s->resources != NULL ? s->resources->reservations : NULL;
}

static void check_generic(struct oracle *o, const struct view_node *vn)
{
    const Swarm__V1__Resources *have = vn->n->description->resources;

    for (size_t i = 0; i < have->n_generic; i++) {
        const Swarm__V1__GenericResource *g = have->generic[i];
        int64_t used = 0;

        sw_list_each(l, &vn->tasks)
        {
            const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_node)->t;

            for (size_t k = 0; on_node(t) && k < t->n_assigned_generic; k++) {
                const Swarm__V1__GenericResource *x = t->assigned_generic[k];

                if (strcmp(x->kind, g->kind) == 0 && strcmp(x->value, g->value) == 0)
                    used += g->value[0] != '\0' ? 1 : x->count;
            }
        }
        if (used > (g->value[0] != '\0' ? 1 : g->count))
            oracle_fail(o->w, "O4: generic resource %s=%s of node %lu is used %ld times", g->kind,
                        g->value, ul(vn->o->key), (long)used);
    }
}

/* An in-place replacement is only prepared next to the old task; the two never run together. */
static bool is_replaced_in_place(const struct view_node *vn, const struct view_task *vt)
{
    sw_list_each(l, &vn->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_node)->t;

        if (t->in_place && t->desired == TASK_STATE(READY) && on_node(t) &&
            t->replaces == vt->o->key)
            return true;
    }
    return false;
}

static const char *first_mount(const Swarm__V1__TaskSpec *spec)
{
    return spec != NULL && spec->container != NULL && spec->container->n_mounts > 0
               ? spec->container->mounts[0]->source
               : "";
}

bool oracle_awaits_move(const struct oracle *o, const struct view_task *vt)
{
    sw_list_each(l, view_list(o->w->m.view, VIEW_SERVICE))
    {
        const Swarm__V1__Service *s = sw_list_entry(l, struct view_object, link)->msg;
        /* A rollback in the same round may have removed the label that the scheduler saw. */
        bool just_changed = s->meta->version == vt->t->meta->version &&
                            update_state(s) == SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_STARTED &&
                            first_mount(s->spec->task)[0] != '\0';
        const char *lost = view_label(s->spec->annotations, "swarm.lost-volume");
        bool by_default =
            local_volume_any(s->spec->task) && (lost == NULL || strcmp(lost, "new") != 0);

        if ((just_changed || by_default ||
             view_label(s->spec->annotations, "swarm.drain-volume") != NULL) &&
            strcmp(first_mount(s->spec->task), first_mount(view_task_spec(vt, NULL))) == 0)
            return true;
    }
    return false;
}

static uint64_t service_and_node(const Swarm__V1__Task *t)
{
    return t->service << 32 | t->node;
}

/* True if the service of @vt had another task on its node before this entry. */
static bool has_earlier_task(const struct oracle *o, const struct view_task *vt)
{
    if ((uintptr_t)sw_map_get(&o->deleted, service_and_node(vt->t)) ==
        (uintptr_t)view_index(o->w->m.view))
        return true;
    sw_list_each(l, &vt->node->tasks)
    {
        const struct view_task *other = sw_list_entry(l, struct view_task, of_node);

        if (other != vt && other->t->service == vt->t->service)
            return true;
    }
    return false;
}

static uint64_t max_replicas(const struct view_task *vt)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(vt, NULL);

    return spec != NULL && spec->placement != NULL && spec->placement->max_replicas != 0
               ? spec->placement->max_replicas
               : UINT64_MAX;
}

/* The changes of an entry are not in the order of the scheduler's decisions. That matters if the limits differ. */
static bool may_be_placed_after(const struct view_task *other, const struct view_task *vt)
{
    return status_state(other->t) == TASK_STATE(ASSIGNED) &&
           other->t->meta->version == vt->t->meta->version &&
           max_replicas(other) > max_replicas(vt);
}

static void check_assignment(struct oracle *o, const struct view_task *vt)
{
    const struct view_node *vn = vt->node;
    const Swarm__V1__TaskSpec *spec = view_task_spec(vt, NULL);
    const Swarm__V1__Resources *want = reserved(vt);
    struct constraint_set set = { NULL, 0 };
    struct sw_err err;
    int64_t cpu = 0;
    int64_t mem = 0;
    unsigned same = 0;

    if (vn == NULL || spec == NULL || o->w->disturbed)
        return; /* the node went or changed while the decision was under way */
    if (!status_wanted(vt->t))
        return; /* it was told to stop in the same round, so it never starts */
    sw_list_each(l, &vn->tasks)
    {
        const struct view_task *other = sw_list_entry(l, struct view_task, of_node);
        const Swarm__V1__Resources *r = reserved(other);

        if (!on_node(other->t) || is_replaced_in_place(vn, other))
            continue;
        if (other->t->service == vt->t->service && status_wanted(other->t) &&
            !may_be_placed_after(other, vt))
            same++;
        cpu += r != NULL ? r->nano_cpus : 0;
        mem += r != NULL ? r->memory_bytes : 0;
    }
    if (want != NULL && want->nano_cpus > 0 && cpu > vn->n->description->resources->nano_cpus)
        oracle_fail(o->w, "O4: node %lu has more CPU reserved than it has", ul(vn->o->key));
    if (want != NULL && want->memory_bytes > 0 && mem > vn->n->description->resources->memory_bytes)
        oracle_fail(o->w, "O4: node %lu has more memory reserved than it has", ul(vn->o->key));
    check_generic(o, vn);
    if (vn->n->status->state != NODE_STATE(READY) ||
        (vn->n->spec->availability != SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE &&
         !o->w->tasks_stay_with_data &&
         !(vn->n->spec->availability == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN &&
           oracle_awaits_move(o, vt))))
        oracle_fail(o->w, "13.2: task %lu assigned to node %lu, which takes none", ul(vt->o->key),
                    ul(vn->o->key));
    if (spec->placement == NULL)
        return;
    if (same > max_replicas(vt))
        oracle_fail(o->w, "13.2: %u tasks of service %lu on node %lu", same, ul(vt->t->service),
                    ul(vn->o->key));
    if (constraint_parse(spec->placement->constraints, spec->placement->n_constraints, &set,
                         &err) == 0) {
        if (!constraint_match(&set, vn->n) && !o->w->tasks_stay_with_data &&
            !(oracle_awaits_move(o, vt) && has_earlier_task(o, vt)))
            oracle_fail(o->w, "13.2: task %lu assigned against its constraints", ul(vt->o->key));
        constraint_fini(&set);
    }
}

/* ---- O9 -------------------------------------------------------------------------------------- */

static bool is_global(const Swarm__V1__Service *s)
{
    return s->spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_GLOBAL ||
           s->spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_GLOBAL_JOB;
}

static bool same_slot(const struct restart *r, const struct view_task *vt)
{
    const Swarm__V1__Task *t = vt->t;

    return r->service == t->service && r->slot == t->slot && r->version == t->spec_version &&
           r->iteration == t->job_iteration && (!is_global(vt->service->s) || r->node == t->node);
}

/* Counts the slot's restarts, except those after which it has run for the whole window. */
static uint64_t restarts_so_far(const struct oracle *o, const struct view_task *vt,
                                int64_t window_ns)
{
    int64_t ran = 0;
    uint64_t n = 0;

    for (size_t i = o->n_restarts; i-- > 0;) {
        const struct restart *r = &o->restarts[i];

        if (!same_slot(r, vt))
            continue;
        ran += r->ran_ns + (r->since_ns != 0 ? o->w->m.now_ns - r->since_ns : 0);
        if (window_ns > 0 && ran >= window_ns)
            break;
        n += r->counts;
    }
    return n;
}

static void check_policy(struct oracle *o, const struct view_task *vt, const struct view_task *old,
                         const Swarm__V1__RestartPolicy *p)
{
    uint64_t so_far = restarts_so_far(o, vt, p->window_ns);

    if (!vt->t->moved && p->max_attempts > 0 && so_far >= p->max_attempts)
        oracle_fail(o->w, "O9: restart %lu of service %lu slot %lu, %lu allowed", ul(so_far + 1),
                    ul(vt->t->service), ul(vt->t->slot), ul(p->max_attempts));
    if (p->condition == SWARM__V1__RESTART_POLICY__CONDITION__NONE &&
        !(exclusive_task(vt) && vt->t->moved) && !is_global(vt->service->s))
        oracle_fail(o->w, "11.3: task %lu restarted though the condition is none", ul(vt->o->key));
    /* A task that lost its node may complete while its replacement is being committed. */
    if (p->condition == SWARM__V1__RESTART_POLICY__CONDITION__ON_FAILURE && !vt->t->moved &&
        status_state(old->t) == TASK_STATE(COMPLETE))
        oracle_fail(o->w, "11.3: task %lu restarted though it completed", ul(old->o->key));
}

static void check_restart(struct oracle *o, const struct view_task *vt)
{
    const Swarm__V1__Task *t = vt->t;
    const Swarm__V1__TaskSpec *spec = view_task_spec(vt, NULL);
    const struct view_task *old = view_task(o->w->m.view, t->replaces);

    if (t->replaces == 0 || t->by_update)
        return;
    if (old != NULL && old->t->move_to != 0 && old->t->move_to == t->node)
        spec = NULL; /* the restart policy does not apply to a move */
    /* The restarts of an earlier version may have been reaped before its update was held. */
    if (old != NULL && spec != NULL && spec->restart != NULL &&
        old->t->spec_version == t->spec_version && t->spec_version == vt->service->s->spec_version)
        check_policy(o, vt, old, spec->restart);
    if (o->n_restarts == o->cap_restarts) {
        o->cap_restarts = o->cap_restarts != 0 ? o->cap_restarts * 2 : 64;
        o->restarts = sw_realloc(o->restarts, o->cap_restarts * sizeof(*o->restarts));
        assert(o->restarts != NULL);
    }
    o->restarts[o->n_restarts++] = (struct restart){ .task = vt->o->key,
                                                     .service = t->service,
                                                     .slot = t->slot,
                                                     .node = t->node,
                                                     .version = t->spec_version,
                                                     .iteration = t->job_iteration,
                                                     .counts = !t->moved };
}

static void record_running(struct oracle *o, const struct view_task *vt)
{
    bool runs = status_state(vt->t) == TASK_STATE(RUNNING);

    for (size_t i = 0; i < o->n_restarts; i++) {
        struct restart *r = &o->restarts[i];

        if (r->task != vt->o->key || runs == (r->since_ns != 0))
            continue;
        r->ran_ns += runs ? 0 : o->w->m.now_ns - r->since_ns;
        r->since_ns = runs ? o->w->m.now_ns : 0;
    }
}

/* The autoscaler removes slots and adds them again without a new version of the specification. */
static void forget_removed_slot(struct oracle *o, const struct view_task *vt)
{
    if (vt->t->desired != TASK_STATE(REMOVE) || vt->service == NULL ||
        vt->service->s->autoscale_status == NULL)
        return;
    for (size_t i = 0; i < o->n_restarts; i++) {
        if (same_slot(&o->restarts[i], vt) && o->restarts[i].task <= vt->o->key)
            o->restarts[i].counts = false;
    }
}

/* A replacement that never got to a node and is not wanted any more was none. */
static void forget_restart(struct oracle *o, uint64_t task)
{
    for (size_t i = 0; i < o->n_restarts; i++) {
        if (o->restarts[i].task != task)
            continue;
        o->n_restarts--; /* keep the order */
        memmove(&o->restarts[i], &o->restarts[i + 1], (o->n_restarts - i) * sizeof(*o->restarts));
        return;
    }
}

/* ---- O8, O7 ---------------------------------------------------------------------------------- */

static int64_t monitor_of(const Swarm__V1__UpdateConfig *c)
{
    int64_t monitor = c != NULL && c->monitor_ns != NULL ? c->monitor_ns->value : MODEL_S(5);

    return c != NULL && c->delay_ns >= monitor ? c->delay_ns + MODEL_S(1) : monitor;
}

static bool ended_early(const Swarm__V1__Task *t, int64_t monitor_ns)
{
    Swarm__V1__TaskState s = status_state(t);

    return (s == TASK_STATE(FAILED) || s == TASK_STATE(REJECTED) || s == TASK_STATE(COMPLETE)) &&
           (t->status->running_ns == 0 ||
            t->status->applied_ns <= t->status->running_ns + (uint64_t)monitor_ns);
}

static void check_failure_ratio(struct oracle *o, const Swarm__V1__Service *before,
                                const Swarm__V1__Service *after)
{
    const struct view_service *vs = view_service(o->w->m.view, after->meta->key);
    bool rolling = update_state(before) == SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_STARTED;
    const Swarm__V1__UpdateConfig *c = rolling ? before->spec->rollback : before->spec->update;
    SW_CLEANUP(sw_map_fini) struct sw_map slots = { 0 };
    int64_t monitor = monitor_of(c);
    unsigned made;
    unsigned failed = 0;

    if (oracle_rollout_explains(after))
        return;
    if (strstr(after->update_status->message, "due to a dependency") != NULL &&
        oracle_awaits_completion(o->w->m.view, before))
        return;
    if ((uintptr_t)sw_map_get(&o->reaped, after->meta->key) == (uintptr_t)view_index(o->w->m.view))
        return; /* this entry has deleted a failed task, whose slot was scaled away */
    sw_list_each(l, &vs->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;
        bool early;

        if (!update_attempt_created(before, t))
            continue;
        early = ended_early(t, monitor);
        failed += early;
        if (!early && t->desired == TASK_STATE(REMOVE) &&
            (t->status == NULL || t->status->running_ns == 0))
            continue; /* it was scaled away before it had an outcome */
        /* Other tasks may be outdated. */
        if (!t->moved && (early || t->spec_version == before->spec_version))
            sw_map_set(&slots, t->slot != 0 ? t->slot : t->node, o);
    }
    made = (unsigned)slots.len;
    if (failed == 0)
        oracle_fail(o->w, "O8: service %lu acts on failures, but none happened",
                    ul(after->meta->key));
    if (made > 0 && (double)failed / made <= (c != NULL ? c->max_failure_ratio : 0))
        oracle_fail(o->w, "O8: service %lu acts on %u failures of at least %u",
                    ul(after->meta->key), failed, made);
}

static void record_deletion(struct oracle *o, const Swarm__V1__Task *t)
{
    const struct view_service *vs = view_service(o->w->m.view, t->service);

    if (vs != NULL)
        sw_map_set(&o->deleted, service_and_node(t), (void *)(uintptr_t)view_index(o->w->m.view));
    if (vs != NULL && update_attempt_created(vs->s, t) && status_ended(t) &&
        status_state(t) != TASK_STATE(SHUTDOWN))
        sw_map_set(&o->reaped, t->service, (void *)(uintptr_t)view_index(o->w->m.view));
    if (vs == NULL || vs->s->autoscale_status == NULL || t->desired != TASK_STATE(REMOVE))
        return;
    for (size_t i = 0; i < o->n_made; i++) {
        if (o->made[i].task == t->meta->key)
            o->made[i].removed_index = view_index(o->w->m.view);
    }
}

static void record_made(struct oracle *o, const Swarm__V1__Task *t)
{
    if (!t->by_update)
        return;
    if (o->n_made == o->cap_made) {
        o->cap_made = o->cap_made != 0 ? o->cap_made * 2 : 64;
        o->made = sw_realloc(o->made, o->cap_made * sizeof(*o->made));
        assert(o->made != NULL);
    }
    o->made[o->n_made++] =
        (struct made){ t->meta->key, t->service, t->slot, t->spec_version, 0, 0 };
}

static void record_failure(struct oracle *o, const struct view_task *vt)
{
    const Swarm__V1__Task *t = vt->t;
    Swarm__V1__TaskState s = status_state(t);
    const Swarm__V1__ServiceSpec *spec = vt->service != NULL ? vt->service->s->spec : NULL;

    /* The concurrent removal of its node can overwrite a failure before the orchestrator sees it. */
    for (size_t i = 0; s == TASK_STATE(ORPHANED) && status_wanted(t) && i < o->n_made; i++) {
        if (o->made[i].task == vt->o->key)
            o->made[i].failed_index = 0;
    }
    if (!t->by_update || spec == NULL || t->spec_version != vt->service->s->spec_version ||
        (s != TASK_STATE(FAILED) && s != TASK_STATE(REJECTED) && s != TASK_STATE(COMPLETE)))
        return;
    if (t->status->running_ns != 0 &&
        t->status->applied_ns > t->status->running_ns + (uint64_t)monitor_of(spec->update))
        return;
    for (size_t i = 0; i < o->n_made; i++) {
        if (o->made[i].task == vt->o->key)
            o->made[i].failed_index = t->meta->version;
    }
}

/* True if the update of @s created @vt before a change that keeps it, such as scaling or a change of the placement.
 * A rejection may have been due to the former placement. */
static bool is_carried_over(const Swarm__V1__Service *s, const struct view_task *vt)
{
    const Swarm__V1__EndpointSpec *endpoint = NULL;
    const Swarm__V1__TaskSpec *spec = view_task_spec(vt, &endpoint);

    if (vt->t->spec_version == s->spec_version || !update_attempt_created(s, vt->t) ||
        spec == NULL || !spec_same_endpoint(endpoint, s->spec->endpoint))
        return false;
    return status_state(vt->t) == TASK_STATE(REJECTED)
               ? spec_same_task(spec, s->spec->task)
               : spec_same_but_placement(spec, s->spec->task);
}

static bool was_slot_updated_again(const struct oracle *o, const Swarm__V1__Service *s,
                                   uint64_t slot)
{
    for (const struct made *m = o->made; m < o->made + o->n_made; m++) {
        if (m->service == s->meta->key && m->version == s->spec_version && m->slot == slot)
            return true;
    }
    return false;
}

/* True if the update has put a second task into the slot of @t, because the node of one was down. */
static bool has_second_task(const struct view_service *vs, const Swarm__V1__Task *t)
{
    sw_list_each(l, &vs->tasks)
    {
        const Swarm__V1__Task *other = sw_list_entry(l, struct view_task, of_service)->t;

        if (other != t && t->slot != 0 && other->slot == t->slot && other->by_update &&
            other->spec_version == t->spec_version && status_wanted(other))
            return true;
    }
    return false;
}

/* All that failed must have been counted, also what is deleted since, unless its slot was removed. */
static void check_completed(struct oracle *o, const Swarm__V1__Service *before,
                            const Swarm__V1__Service *s)
{
    const Swarm__V1__UpdateConfig *c = s->spec->update;
    const struct view_service *vs = view_service(o->w->m.view, s->meta->key);
    unsigned failed = 0;
    unsigned made = 0;

    sw_list_each(l, &vs->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

        if (!status_wanted(t) && status_state(t) != TASK_STATE(FAILED))
            continue; /* its node may report its start only after it has been replaced */
        if (status_state(t) == TASK_STATE(FAILED) && has_second_task(vs, t))
            continue; /* that one is monitored instead; the failure is checked below */
        if (t->by_update && t->spec_version == s->spec_version && t->status->running_ns != 0 &&
            (int64_t)t->status->running_ns + monitor_of(c) > o->w->m.now_ns &&
            !is_far_ahead(o, t->status->running_ns))
            oracle_fail(
                o->w,
                "12.7: update of service %lu completed before task %lu was monitored for %lu ms",
                ul(s->meta->key), ul(t->meta->key), ul((uint64_t)(monitor_of(c) / MODEL_MS(1))));
    }
    if (s->spec->mode_case != SWARM__V1__SERVICE_SPEC__MODE_REPLICATED ||
        (c != NULL && c->failure_action == SWARM__V1__UPDATE_CONFIG__FAILURE_ACTION__CONTINUE))
        return;
    /* The verdict on its stack counts the failures instead. */
    if ((c == NULL || *c->failure_action_sent == '\0') && stack_awaits_verdict(o->w->m.view, s))
        return;
    for (size_t i = 0; i < o->n_made; i++) {
        const struct made *m = &o->made[i];

        if (m->service != s->meta->key || m->version != s->spec_version ||
            (m->removed_index != 0 && m->removed_index < view_index(o->w->m.view)))
            continue;
        made++;
        failed += m->failed_index != 0 &&
                  (o->w->decided_index == 0 || m->failed_index <= o->w->decided_index);
    }
    sw_list_each(l, &vs->tasks)
    {
        const struct view_task *vt = sw_list_entry(l, struct view_task, of_service);

        if (!is_carried_over(before, vt))
            continue;
        made += !was_slot_updated_again(o, s, vt->t->slot);
        failed += ended_early(vt->t, monitor_of(c)) &&
                  (o->w->decided_index == 0 || vt->t->meta->version <= o->w->decided_index);
    }
    if (made > 0 && (double)failed / made > (c != NULL ? c->max_failure_ratio : 0))
        oracle_fail(o->w, "O8: update of service %lu completed with %u failures of %u",
                    ul(s->meta->key), failed, made);
}

/* An autoscaled service keeps its number of replicas. */
static bool is_restored(const Swarm__V1__ServiceSpec *target, const Swarm__V1__ServiceSpec *spec)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *expected = pb_clone(target);

    if (view_label(target->annotations, "swarm.autoscale.max") != NULL)
        expected->replicated->replicas = spec->replicated->replicas;
    return pb_equal(expected, spec);
}

static void check_update(struct oracle *o, const Swarm__V1__Service *a, const Swarm__V1__Service *b)
{
    int was = update_state(a);
    int is = update_state(b);

    if (was != SWARM__V1__UPDATE_STATUS__STATE__UPDATING &&
        was != SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_STARTED)
        return;
    if (is == SWARM__V1__UPDATE_STATUS__STATE__PAUSED ||
        is == SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_PAUSED)
        check_failure_ratio(o, a, b);
    if (was == SWARM__V1__UPDATE_STATUS__STATE__UPDATING &&
        is == SWARM__V1__UPDATE_STATUS__STATE__COMPLETED)
        check_completed(o, a, b);
    if (was == SWARM__V1__UPDATE_STATUS__STATE__UPDATING &&
        is == SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_STARTED &&
        strstr(b->update_status->message, "manually") == NULL) {
        check_failure_ratio(o, a, b);
        if (!is_restored(a->previous_spec, b->spec))
            oracle_fail(o->w, "O8: rollback of service %lu did not restore its specification",
                        ul(b->meta->key));
    }
}

static unsigned running(const struct view_service *vs)
{
    unsigned n = 0;

    sw_list_each(l, &vs->tasks) n +=
        status_state(sw_list_entry(l, struct view_task, of_service)->t) == TASK_STATE(RUNNING);
    return n;
}

static unsigned running_slots(const struct view_service *vs)
{
    SW_CLEANUP(sw_map_fini) struct sw_map slots = { 0 };

    sw_list_each(l, &vs->tasks)
    {
        struct view_task *vt = sw_list_entry(l, struct view_task, of_service);

        if (status_state(vt->t) == TASK_STATE(RUNNING))
            sw_map_set(&slots, vt->t->slot, vt);
    }
    return (unsigned)slots.len;
}

/* If the old and the new task did not fit side by side, start-first falls back to stop-first. */
static bool any_in_place(const struct view_service *vs)
{
    sw_list_each(l, &vs->tasks)
    {
        if (sw_list_entry(l, struct view_task, of_service)->t->in_place)
            return true;
    }
    return false;
}

/* In a calm world only updates take tasks away. */
static void check_availability(struct oracle *o, const struct view_service *vs)
{
    const Swarm__V1__Service *s = vs->s;
    const Swarm__V1__UpdateConfig *c = s->spec->update;
    uint64_t replicas;
    uint64_t least;

    if (!o->w->calm || o->w->ending ||
        s->spec->mode_case != SWARM__V1__SERVICE_SPEC__MODE_REPLICATED)
        return;
    replicas = s->spec->replicated->replicas;
    if (running(vs) >= replicas) {
        if (sw_map_get(&o->full, vs->o->key) == NULL && running_slots(vs) >= replicas)
            (void)sw_map_put(&o->full, vs->o->key, o);
        return;
    }
    if (sw_map_get(&o->full, vs->o->key) == NULL)
        return;
    least =
        c != NULL && c->parallelism == 0 ? 0 : replicas - SW_MIN(replicas, c ? c->parallelism : 1);
    if (c != NULL && c->order == SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST && !any_in_place(vs))
        least = replicas;
    if (running(vs) < least)
        oracle_fail(o->w, "O7: %u of %lu tasks of service %lu run, %lu must", running(vs),
                    ul(replicas), ul(vs->o->key), ul(least));
}

void oracle_change(struct oracle *o, const struct view_change *c)
{
    oracle_rollout_change(o, c);
    if (c->kind == VIEW_SERVICE && c->before != NULL && c->after != NULL)
        check_update(o, c->before, c->after);
    if (c->kind == VIEW_TASK && c->after == NULL && status_state(c->before) < TASK_STATE(ASSIGNED))
        forget_restart(o, c->key);
    if (c->kind == VIEW_TASK && c->after == NULL)
        record_deletion(o, c->before);
    if (c->kind == VIEW_TASK && c->after != NULL) {
        const struct view_task *vt = view_task(o->w->m.view, c->key);

        if (c->before == NULL) {
            record_made(o, vt->t);
            oracle_parallelism(o, vt);
            if (status_state(vt->t) == TASK_STATE(ASSIGNED))
                check_assignment(o, vt);
        }
        if (c->before == NULL && vt->service != NULL)
            check_restart(o, vt);
        if (c->before != NULL && status_state(c->before) != status_state(c->after))
            record_failure(o, vt);
        if (c->before != NULL) {
            record_running(o, vt);
            forget_removed_slot(o, vt);
            oracle_turn(o, vt, c->before);
            check_monotone(o, c->before, c->after);
            if (status_state(c->before) < TASK_STATE(ASSIGNED) &&
                status_state(c->after) == TASK_STATE(ASSIGNED))
                check_assignment(o, vt);
        }
        oracle_placement_change(o, vt, c->before);
        if (vt->service != NULL)
            check_availability(o, vt->service);
    }
}
