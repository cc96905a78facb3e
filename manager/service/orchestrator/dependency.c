/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/orchestrator/dependency.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/rules/service/depends_on.h"
#include "common/rules/task_status.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/rollout.h"
#include "manager/view/service_labels.h"
#include "manager/view/spec_compare.h"
#include "manager/view/spec_history.h"
#include "manager/view/stack/stack.h"
#include "manager/view/status.h"
#include "manager/view/update/attempt.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"

#define TASK(x) SWARM__V1__TASK_STATE__TASK_##x

#define REASON_MAX      (SW_DEPENDENCY_NAME_MAX + 64)
#define SESSION_POLL_NS (250 * SW_NS_PER_MS)

struct condition_state {
    uint64_t service;  /* the key of the dependency; 0 if it does not exist */
    bool met;          /* by any of its tasks */
    bool met_by_clean; /* by tasks of its current specification */
    bool rolled_back;  /* see is_rolled_back() */
    bool failed;       /* it must complete, and will not without the user */
    uint64_t running;  /* if it has failed to complete: the dependent's oldest running task, or 0 */
};

struct dependency {
    struct sw_dependency on;
    bool indirect; /* from the label of another dependency */
    struct svc *dependent;
    struct sw_list waiting; /* svc.dependents, or orchestrator.missing_dependencies */
    struct condition_state state;
    uint32_t step; /* in which @state was read; 0: never */
};

struct dependencies {
    size_t n;
    struct dependency v[]; /* the indirect ones come last */
};

/* ---- the state of a dependency --------------------------------------------------------------- */

/* After a power failure, a node reports an exit code even for a container that was only prepared. */
static bool has_started(const Swarm__V1__Task *t)
{
    const Swarm__V1__TaskStatus *s = t->status;

    return s != NULL && (s->running_ns != 0 || s->pid != 0 || s->state == TASK(COMPLETE) ||
                         (s->has_exit_code && !s->interrupted));
}

static bool is_healthy(const struct orch_step *x, struct svc *s, const Swarm__V1__Task *t)
{
    const struct orchestrator_sessions *sessions = &x->o->sessions;

    if (status_state(t) != TASK(RUNNING) || !status_wanted(t) || t->status->stopping ||
        slot_node_dead(x, t))
        return false;
    if (sessions->is_connected == NULL || sessions->is_connected(sessions->arg, t->node))
        return true;
    /* After a power failure of all nodes, one that is still off is not marked down at once. A new
     * session need not change the store, so poll until either has happened. */
    cache_wake_svc(x->o, s, step_later(x->now_ns, SESSION_POLL_NS));
    return false;
}

static bool is_clean(const struct orch_step *x, struct svc *s, const struct view_task *vt)
{
    if (step_predates_stop(s, vt->t))
        return false;
    if (s->msg->job_status != NULL)
        return vt->t->job_iteration == s->msg->job_status->iteration;
    return relation_is_clean(x, s, vt);
}

/* Return: the key of the oldest task of @s that matches, with @clean of a clean one; or 0. */
static uint64_t find_task(const struct orch_step *x, struct svc *s,
                          bool (*matches)(const Swarm__V1__Task *t), bool clean)
{
    service_each_task(vt, view_service(x->view, s->key))
    {
        if (matches(vt->t) && (!clean || is_clean(x, s, vt)))
            return vt->o->key;
    }
    return 0;
}

/* Return: when @svc got its specification, or a job began its run; 0 if that is known to work. */
static uint64_t deployed_ns(const struct orch_step *x, struct svc *svc)
{
    const Swarm__V1__Service *s = svc->msg;
    const Swarm__V1__SpecHistoryEntry *origin = spec_history_origin(s, UINT64_MAX);
    const Swarm__V1__UpdateAttempt *a = s->update_attempt;
    bool updated = origin != NULL && origin->change->action != SPEC_ACTION(CREATE);

    if (s->job_status != NULL)
        return s->cron == NULL ? s->job_status->last_execution_ns : 0;
    if (s->spec_version == 1 || (!updated && find_task(x, svc, has_started, false) == 0))
        return s->meta->created_ns;
    if (origin == NULL || a == NULL || !a->unverified)
        return 0;
    if (a->working_spec == NULL && origin != s->spec_history[s->n_spec_history - 1])
        return 0; /* a restart or rollback of a service that worked */
    return origin->change->time_ns;
}

/* Return: the last update until @at_ns, even if it was rolled back; or NULL. */
static const Swarm__V1__SpecHistoryEntry *last_update(const Swarm__V1__Service *s, uint64_t at_ns)
{
    for (size_t i = s->n_spec_history; i-- > 0;) {
        const Swarm__V1__SpecChange *c = s->spec_history[i]->change;

        if (c != NULL && c->action <= SPEC_ACTION(UPDATE) && c->time_ns <= at_ns)
            return s->spec_history[i];
    }
    return NULL;
}

/* True if the rollback of a dependency has held @s back since @s was last deployed. A deploy clears a
 * pause, and either repeats the version or adds one. */
static bool is_held_by_rollback(const struct orch_step *x, const struct svc *s)
{
    if (update_attempt_has_failed(s->msg))
        return (s->msg->update_status->reason & SW_UPDATE_DEPENDENCY_ROLLED_BACK) != 0;
    if (s->msg->repeated_version == s->msg->spec_version)
        return false;
    service_each_task(t, view_service(x->view, s->key))
    {
        if (t->t->desired == TASK(READY) && t->t->spec_version == s->msg->spec_version &&
            status_reason(t->t) == SW_REASON_DEPENDENCY_ROLLED_BACK)
            return true;
    }
    return false;
}

/* True if @s has returned to an earlier specification than @dependent was deployed for. A version that
 * is deployed after the rollback may need the undone update too, unless the user has confirmed the
 * restored specification by deploying it. That does not release a version that already waits, because
 * the same deploy may be about to replace it. */
static bool is_rolled_back(const struct orch_step *x, const struct svc *s, struct svc *dependent)
{
    uint64_t at_ns = deployed_ns(x, dependent);
    bool confirmed = s->msg->repeated_version == s->msg->spec_version && at_ns != 0 &&
                     !is_held_by_rollback(x, dependent);
    const Swarm__V1__SpecHistoryEntry *then =
        confirmed ? spec_history_origin(s->msg, at_ns) : last_update(s->msg, at_ns);
    const Swarm__V1__SpecHistoryEntry *now = spec_history_origin(s->msg, UINT64_MAX);

    return at_ns != 0 && then != NULL && (now == NULL || now->number < then->number);
}

/* An exit with status 0 also fails an update, so the leader may roll back a successful run. */
static bool precedes_automatic_rollback(const Swarm__V1__Service *s, const Swarm__V1__Task *t)
{
    return t->spec_version + 1 == s->spec_version &&
           s->spec_history[s->n_spec_history - 1]->change->action ==
               SPEC_ACTION(AUTOMATIC_ROLLBACK);
}

static bool has_completed(struct orch_step *x, struct svc *s, bool rolled_back)
{
    uint64_t completed = 0;

    sw_list_each(l, &s->slots)
    {
        const struct slot *slot = sw_list_entry(l, struct slot, order);
        bool done = false;

        for (uint32_t i = slot->n_tasks; !done && i-- > 0;) {
            const struct view_task *vt = view_task(x->view, slot->tasks[i]);

            if (vt == NULL || vt->t->desired >= TASK(REMOVE))
                continue;
            done = status_state(vt->t) == TASK(COMPLETE) &&
                   (rolled_back ? precedes_automatic_rollback(s->msg, vt->t) : is_clean(x, s, vt));
            /* A specification that is deployed again runs again, and only that run counts. */
            if (!rolled_back && (!is_clean(x, s, vt) || (vt->t->by_update && status_wanted(vt->t))))
                break;
        }
        step_spend(x, 1);
        if (!done && svc_is_global(s) && global_fitness(x, s, slot->id) == FIT_YES)
            return false;
        completed += done;
    }
    return completed >= step_replicas(s);
}

/* True if a task has failed and its restart policy allows no other attempt. */
static bool has_final_failure(struct orch_step *x, struct svc *s)
{

    sw_list_each(l, &s->slots)
    {
        const struct slot *slot = sw_list_entry(l, struct slot, order);
        const struct view_task *last;

        if (slot->class != SLOT_ENDED || slot->n_tasks == 0 || !sw_list_empty(&slot->dirty))
            continue;
        last = view_task(x->view, slot->tasks[slot->n_tasks - 1]);
        if (last != NULL && task_has_failed(last->t) && is_clean(x, s, last) &&
            (!svc_is_global(s) || global_fitness(x, s, slot->id) == FIT_YES))
            return true;
    }
    return false;
}

static bool must_complete(const struct sw_dependency *on)
{
    return on->condition == SW_CONDITION_COMPLETED && !on->optional;
}

static struct svc *find_service(const struct orch_step *x, const char *name)
{
    const struct view_object *o = view_by_name(x->view, VIEW_SERVICE, name);
    struct svc *s = o != NULL ? cache_svc(x->o, o->key) : NULL;

    return s != NULL && s->msg != NULL ? s : NULL;
}

static bool is_running(const Swarm__V1__Task *t)
{
    return status_wanted(t) && status_state(t) == TASK(RUNNING);
}

/* True if the stack of @s is leaving the revision that @s has. The step that @s needs may never have run. */
static bool is_being_withdrawn(const struct orch_step *x, struct svc *s)
{
    const Swarm__V1__StackMember *m = s->msg != NULL ? stack_member(x->view, s->msg) : NULL;
    const Swarm__V1__Stack *stack = m != NULL ? stack_find(x->view, m->stack) : NULL;

    if (stack == NULL || stack->attempt->phase == STACK_PHASE(DONE) ||
        stack_target_has(x->view, stack, m->item, true))
        return false;
    cache_wake_svc(x->o, s, step_later(x->now_ns, SW_NS_PER_S)); /* only the stack may change */
    return true;
}

static struct condition_state read_state(struct orch_step *x, const struct dependency *d)
{
    const struct sw_dependency *on = &d->on;
    struct svc *s = find_service(x, on->service);
    bool may_be_missing = on->optional || d->indirect;
    struct condition_state state = { .met = may_be_missing, .met_by_clean = may_be_missing };

    if (s == NULL)
        return state;
    state.service = s->key;
    if (step_is_skipped(s)) {
        state.met = state.met_by_clean = on->optional || !is_being_withdrawn(x, d->dependent);
        return state;
    }
    if (d->indirect && (s->msg->stopped_ns != 0 || deployed_ns(x, d->dependent) == 0))
        return state;
    state.rolled_back = must_complete(on) && is_rolled_back(x, s, d->dependent);
    state.met = state.met_by_clean =
        step_replicas(s) == 0 ||
        (on->condition == SW_CONDITION_COMPLETED && has_completed(x, s, state.rolled_back));
    state.failed =
        must_complete(on) && !state.met && (state.rolled_back || has_final_failure(x, s));
    /* A global dependency may have to prepare the node of a new slot. */
    if (must_complete(on) && !state.met && (s->mode == SVC_REPLICATED || s->mode == SVC_JOB) &&
        (state.rolled_back || find_task(x, s, task_has_failed, true) != 0))
        state.running = find_task(x, d->dependent, is_running, false);
    if (must_complete(on))
        return state;
    service_each_task(vt, view_service(x->view, s->key))
    {
        bool failed = on->optional && task_has_failed(vt->t);
        bool ready = (on->condition == SW_CONDITION_STARTED && has_started(vt->t)) ||
                     (on->condition == SW_CONDITION_HEALTHY && is_healthy(x, s, vt->t));

        if (state.met_by_clean)
            break;
        step_spend(x, 1);
        if (step_predates_stop(s, vt->t))
            continue;
        state.met_by_clean = (ready || failed) && is_clean(x, s, vt);
        state.met |= ready || state.met_by_clean;
    }
    return state;
}

/* ---- waiting --------------------------------------------------------------------------------- */

static void wake(struct orchestrator *o, struct dependency *d)
{
    sw_list_del(&d->waiting);
    cache_sweep(o, d->dependent);
}

/* The view does not change during a step. */
static void refresh(struct orch_step *x, struct dependency *d)
{
    struct condition_state was = d->state;

    if (d->step == x->o->step)
        return;
    d->step = x->o->step;
    d->state = read_state(x, d);
    if (!sw_list_empty(&d->waiting) &&
        (d->state.service != was.service || d->state.met != was.met ||
         d->state.met_by_clean != was.met_by_clean || d->state.rolled_back != was.rolled_back ||
         d->state.failed != was.failed || d->state.running != was.running))
        wake(x->o, d);
}

static void wait_for(struct orchestrator *o, struct dependency *d)
{
    struct svc *s = d->state.service != 0 ? cache_svc(o, d->state.service) : NULL;

    if (sw_list_empty(&d->waiting))
        sw_list_push_back(s != NULL ? &s->dependents : &o->missing_dependencies, &d->waiting);
}

void dependency_wake_dependents(struct orch_step *x, struct svc *s)
{
    sw_list_each_safe(l, &s->dependents)
    {
        struct dependency *d = sw_list_entry(l, struct dependency, waiting);

        if (s->n_class[SLOT_ENDED] > 0)
            d->step = 0; /* a slot may have ended since the state was read */
        refresh(x, d);
    }
    for (size_t i = 0; s->dependencies != NULL && i < s->dependencies->n; i++) {
        if (!sw_list_empty(&s->dependencies->v[i].waiting))
            refresh(x, &s->dependencies->v[i]); /* the state also follows from the dependent */
    }
}

/* ---- the tasks of a dependent service -------------------------------------------------------- */

/* Here and below, NULL for @task means a new one with the current specification. */
static bool has_same_spec(const struct slot_eval *v, const struct view_task *task,
                          const struct view_task *other)
{
    if (other == NULL)
        return false;
    if (task == NULL || is_clean(v->x, v->svc, task))
        return is_clean(v->x, v->svc, other);
    return other->t->spec_version == task->t->spec_version && !step_predates_stop(v->svc, other->t);
}

/* An update to a version that the slot had before its present one is a first start again. */
static bool is_restart(const struct slot_eval *v, const struct view_task *task)
{
    const Swarm__V1__UpdateStatus *u = v->msg->update_status;
    const bool updates = u != NULL && u->state == SWARM__V1__UPDATE_STATUS__STATE__UPDATING &&
                         (task == NULL || is_clean(v->x, v->svc, task));

    for (uint32_t i = v->n; i-- > 0;) {
        const struct entry *e = &v->e[i];

        if (e->t->desired >= TASK(REMOVE) || !has_started(e->t))
            continue;
        if (has_same_spec(v, task, e->vt))
            return true;
        if (updates && e->t->spec_version < v->msg->spec_version && status_wanted(e->t))
            return false;
    }
    return false;
}

static bool allows_first_start(const struct slot_eval *v, const struct dependency *d,
                               const struct view_task *task)
{
    const struct view_task *running = view_task(v->x->view, d->state.running);

    if (has_same_spec(v, task, running))
        return true;
    /* For a task that has started, the question is whether a new replica of its version may. */
    if (task == NULL || (task->t->by_update && !has_started(task->t)))
        return d->state.met_by_clean;
    return d->state.met;
}

static const struct dependency *find_unmet(const struct slot_eval *v, const struct view_task *task,
                                           bool restart)
{
    struct dependencies *all = v->svc->dependencies;

    for (struct dependency *d = all->v; d < all->v + all->n; d++) {
        if (restart && d->on.condition != SW_CONDITION_HEALTHY)
            continue;
        refresh(v->x, d);
        if (restart ? d->state.met || d->state.service == 0 : allows_first_start(v, d, task))
            continue;
        /* Also for those before it, which become the reason if they stop being met. */
        for (struct dependency *read = all->v; read <= d; read++) {
            if (read->step == v->x->o->step)
                wait_for(v->x->o, read);
        }
        return d;
    }
    return NULL;
}

static const struct dependency *first_unmet(const struct slot_eval *v, const struct entry *e)
{
    if (v->svc->dependencies == NULL || e->t->desired != TASK(READY))
        return NULL;
    return find_unmet(v, e->vt, is_restart(v, e->vt));
}

bool dependency_is_unmet(const struct slot_eval *v, const struct entry *e)
{
    return first_unmet(v, e) != NULL;
}

static enum sw_task_reason reason_of(const struct dependency *d)
{
    if (d->state.service == 0)
        return SW_REASON_DEPENDENCY_MISSING;
    return d->state.rolled_back ? SW_REASON_DEPENDENCY_ROLLED_BACK : SW_REASON_DEPENDENCY;
}

static const char *awaited_event(const struct dependency *d)
{
    static const char *const events[] = { [SW_CONDITION_STARTED] = "start",
                                          [SW_CONDITION_HEALTHY] = "become healthy",
                                          [SW_CONDITION_COMPLETED] = "complete" };

    if (d->state.service == 0)
        return "be created";
    if (d->state.rolled_back)
        return "be updated after its rollback";
    return d->state.met ? "be updated" : events[d->on.condition];
}

static void format_reason(const struct dependency *d, char out[REASON_MAX])
{
    (void)snprintf(out, REASON_MAX, "waiting for service %s to %s", d->on.service,
                   awaited_event(d));
}

bool dependency_holds(struct slot_eval *v, struct entry *e)
{
    const struct dependency *d = first_unmet(v, e);
    char reason[REASON_MAX];

    if (d == NULL) {
        if (sw_reason_is_dependency(status_reason(e->t)))
            slot_set_reason(v, e, SW_REASON_NONE, "");
        return false;
    }
    format_reason(d, reason);
    slot_set_reason(v, e, reason_of(d), reason);
    return true;
}

static void update_restart_wait(struct slot_eval *v, struct entry *e)
{
    const struct dependency *d = NULL;
    char reason[REASON_MAX] = "";
    Swarm__V1__Task *t;

    /* It is RUNNING if its node has started it without managers. */
    if (v->svc->dependencies != NULL && status_wanted(e->t) &&
        status_current_state(e->t) < TASK(RUNNING))
        d = find_unmet(v, e->vt, true);
    if (d != NULL)
        format_reason(d, reason);
    if (strcmp(e->t->restart_wait, reason) == 0)
        return;
    t = txn_edit_task(v->x->txn, e->vt);
    pb_set_string(&t->restart_wait, reason);
    e->t = t;
}

void dependency_release_restarts(struct slot_eval *v)
{
    for (struct entry *e = v->e; e < v->e + v->n; e++) {
        if (e->t->restart_wait[0] != '\0')
            update_restart_wait(v, e);
    }
}

static void explain_stopped(const struct view *v, const struct view_service *s, struct sw_buf *out)
{
    struct sw_labels labels = service_labels(s->s->spec);
    struct sw_dependencies all;
    struct sw_label_err ignored;

    if (sw_dependencies_parse(&labels, &all, &ignored) < 0)
        return;
    for (size_t i = 0; i < all.n; i++) {
        const struct view_object *o = view_by_name(v, VIEW_SERVICE, all.v[i].service);

        if (o != NULL && view_as_service(o)->s->stopped_ns != 0)
            sw_buf_printf(out, "; %s is stopped", all.v[i].service);
    }
}

void dependency_explain(const struct view *v, const struct view_service *s, int64_t now_ns,
                        struct sw_buf *out)
{
    (void)now_ns;
    if (view_label(s->s->spec->annotations, SW_LABEL_DEPENDS_ON) == NULL)
        return;
    service_each_task(t, s)
    {
        if ((t->t->desired == TASK(READY) || t->t->restart_wait[0] != '\0') &&
            sw_reason_is_dependency(status_reason(t->t))) {
            sw_buf_puts(out, t->t->status->err);
            explain_stopped(v, s, out);
            return;
        }
    }
}

/* ---- keeping the old version ----------------------------------------------------------------- */

/* True if @task is outdated, and another one of its version could start in the slot now. */
static bool can_start_again(const struct slot_eval *v, const struct view_task *task)
{
    const struct version *version = cache_version(v->svc, task->t->spec_version);
    enum view_kind kind;

    return !relation_is_clean(v->x, v->svc, task) && version != NULL &&
           version->relation == RELATION_OUTDATED && !step_predates_stop(v->svc, task->t) &&
           find_unmet(v, task, is_restart(v, task)) == NULL &&
           rollout_missing(v->x->view, view_task_spec(task, NULL), &kind) == NULL &&
           !replicated_task_is_converted(v->x->view, task);
}

/* Return: the last specification that worked, or NULL if that is the current one. */
static const Swarm__V1__ServiceSpec *spec_being_replaced(const Swarm__V1__Service *s)
{
    if ((s->update_status != NULL && s->update_status->completed_ns != 0) ||
        (s->update_attempt != NULL && !s->update_attempt->unverified))
        return NULL;
    return update_attempt_target(s);
}

/* Return: the newest task of the version that the slot had until now, or else of the last one that
 * worked; or NULL. Other versions in its history have failed or were replaced long ago. */
static struct entry *find_old_task(const struct slot_eval *v, const struct view_task *running)
{
    const Swarm__V1__ServiceSpec *target = spec_being_replaced(v->msg);
    struct entry *old = NULL;

    for (struct entry *e = v->e; e < v->e + v->n; e++) {
        if (e->t->desired >= TASK(REMOVE) ||
            !(is_restart(v, e->vt) || has_same_spec(v, e->vt, running)))
            continue;
        if (status_wanted(e->vt->t) || (old != NULL && has_same_spec(v, e->vt, old->vt)) ||
            (target != NULL && spec_is_current(view_task_spec(e->vt, NULL), target)))
            old = e;
    }
    return old;
}

static bool stays(const struct slot_eval *v, const struct entry *e)
{
    return task_is_live(e->t) && !e->unfit && !slot_node_lost(v->x, e->t);
}

/* Return: the service's oldest running task if any dependency has failed to complete, or NULL. */
static const struct view_task *running_after_failure(const struct slot_eval *v)
{
    struct dependencies *all = v->svc->dependencies;

    for (struct dependency *d = all->v; d < all->v + all->n; d++) {
        if (d->on.condition != SW_CONDITION_COMPLETED)
            continue;
        refresh(v->x, d);
        wait_for(v->x->o, d);
        if (d->state.running != 0)
            return view_task(v->x->view, d->state.running);
    }
    return NULL;
}

/* The first task of a new slot is replaced with one of the version of @running. */
static void fill_new_slot(struct slot_eval *v, const struct view_task *running)
{
    struct entry *e = &v->e[v->n - 1];

    if (e->t->desired != TASK(READY) || e->t->replaces != 0 || !can_start_again(v, running))
        return;
    slot_desire(v->x, e, TASK(REMOVE));
    slot_create_task(v, (struct task_plan){ .spec_version = running->t->spec_version });
}

void dependency_keep_version(struct slot_eval *v)
{
    const struct view_task *running;
    struct entry *old;

    if (v->svc->dependencies == NULL || v->n == 0 || is_restart(v, NULL))
        return;
    if (find_unmet(v, NULL, false) == NULL)
        return;
    /* The update creates a waiting task again that was lost in a power failure. */
    for (struct entry *e = v->e; e < v->e + v->n; e++) {
        if (e->t->by_update && e->t->desired == TASK(READY) && task_has_failed(e->t) &&
            e->t->status->interrupted)
            slot_desire(v->x, e, TASK(REMOVE));
    }
    running = running_after_failure(v);
    old = find_old_task(v, running);
    for (const struct entry *e = v->e; e < v->e + v->n; e++) {
        if (stays(v, e) && (is_running(e->t) || (e != old && e->t->desired > TASK(READY))))
            return;
    }
    if (old == NULL && running != NULL)
        fill_new_slot(v, running);
    if (old == NULL || !can_start_again(v, old->vt))
        return;
    v->kept = old; /* restart_is_allowed() reads it */
    if (!stays(v, old) && !restart_is_return(v, old) && !restart_is_allowed(v, old)) {
        v->kept = NULL;
        return;
    }
    /* A waiting task may hold the port or the memory that the old version needs. One that was stopped while it
     * waited would later be restarted, although another slot may have become the canary. */
    for (struct entry *e = v->e; e < v->e + v->n; e++) {
        const bool has_waited = e > old && e->t->by_update && !status_wanted(e->t) &&
                                !has_started(e->t) && !task_has_failed(e->t);

        if ((e->t->desired == TASK(READY) || has_waited) &&
            e->t->spec_version != old->t->spec_version)
            slot_desire(v->x, e, TASK(REMOVE));
    }
}

void dependency_mark_evidence(struct slot_eval *v)
{
    for (uint32_t i = v->n; v->svc->dependencies != NULL && i-- > 0;) {
        if (has_started(v->e[i].t) &&
            (v->kept == NULL || has_same_spec(v, v->kept->vt, v->e[i].vt))) {
            v->e[i].evidence |= v->created || status_wanted(v->e[v->n - 1].t);
            return;
        }
    }
}

/* ---- the update of a dependent service ------------------------------------------------------- */

enum dependency_outcome dependency_outcome(struct orch_step *x, struct svc *s,
                                           char failure[FAILURE_MAX])
{
    enum dependency_outcome outcome = DEPENDENCY_COMPLETED;

    for (size_t i = 0; s->dependencies != NULL && i < s->dependencies->n; i++) {
        struct dependency *d = &s->dependencies->v[i];

        if (!must_complete(&d->on))
            continue;
        refresh(x, d);
        if (d->state.met)
            continue;
        wait_for(x->o, d);
        outcome = DEPENDENCY_PENDING;
        if (!d->state.failed || find_task(x, s, has_started, true) != 0)
            continue;
        (void)snprintf(failure, FAILURE_MAX, "service %s %s", d->on.service,
                       d->state.rolled_back ? "was rolled back and must be deployed first"
                                            : "has failed to complete");
        return d->state.rolled_back ? DEPENDENCY_ROLLED_BACK : DEPENDENCY_FAILED;
    }
    return outcome;
}

enum dependency_outcome dependency_own_outcome(struct orch_step *x, struct svc *s)
{
    char failure[FAILURE_MAX];

    if (step_is_skipped(s) || step_replicas(s) == 0 || has_completed(x, s, false))
        return DEPENDENCY_COMPLETED;
    return s->msg->stopped_ns != 0 || has_final_failure(x, s) ||
                   dependency_outcome(x, s, failure) >= DEPENDENCY_FAILED
               ? DEPENDENCY_FAILED
               : DEPENDENCY_PENDING;
}

/* ---- the cache ------------------------------------------------------------------------------- */

static void free_dependencies(struct svc *s)
{
    for (size_t i = 0; s->dependencies != NULL && i < s->dependencies->n; i++)
        sw_list_del(&s->dependencies->v[i].waiting);
    sw_free(sw_steal(s->dependencies));
}

void dependency_release(struct svc *s)
{
    free_dependencies(s);
    sw_list_each_safe(l, &s->dependents) sw_list_del(l);
}

static void set_dependencies(struct orchestrator *o, struct svc *s,
                             const struct sw_dependencies *list, size_t n_direct)
{
    struct dependencies *all;

    free_dependencies(s);
    cache_sweep(o, s);
    if (list->n == 0)
        return;
    all = sw_calloc(1, sizeof(*all) + list->n * sizeof(*all->v));
    all->n = list->n;
    for (size_t i = 0; i < all->n; i++) {
        all->v[i].on = list->v[i];
        all->v[i].indirect = i >= n_direct;
        all->v[i].dependent = s;
        sw_list_init(&all->v[i].waiting);
    }
    s->dependencies = all;
}

static void read_label(struct orchestrator *o, struct svc *s)
{
    struct sw_labels labels = service_labels(s->msg != NULL ? s->msg->spec : NULL);
    struct sw_dependencies parsed;
    struct sw_label_err ignored;

    (void)sw_dependencies_parse(&labels, &parsed, &ignored);
    set_dependencies(o, s, &parsed, parsed.n);
    o->dependencies_changed = true;
}

static void add_unique(struct sw_dependencies *list, const struct sw_dependency *on)
{
    for (const struct sw_dependency *has = list->v; has < list->v + list->n; has++) {
        if (has->condition == on->condition && has->optional == on->optional &&
            strcasecmp(has->service, on->service) == 0)
            return;
    }
    if (list->n < SW_DEPENDENCIES_MAX)
        list->v[list->n++] = *on;
}

static void add_direct(struct sw_dependencies *list, const struct svc *s)
{
    const struct dependencies *all = s != NULL ? s->dependencies : NULL;

    for (size_t i = 0; all != NULL && i < all->n && !all->v[i].indirect; i++)
        add_unique(list, &all->v[i].on);
}

/* A breadth-first search along the required dependencies, for those that must complete. */
static void find_indirect(struct orch_step *x, struct svc *s)
{
    struct sw_dependencies list;
    size_t n_direct, n;
    bool same;

    list.n = 0;
    add_direct(&list, s);
    n = n_direct = list.n;
    for (size_t i = 0; i < list.n; i++) {
        if (!list.v[i].optional)
            add_direct(&list, find_service(x, list.v[i].service));
    }
    for (size_t i = n_direct; i < list.n; i++) {
        if (must_complete(&list.v[i]) && find_service(x, list.v[i].service) != s)
            list.v[n++] = list.v[i];
    }
    list.n = n;
    same = n == s->dependencies->n;
    for (size_t i = n_direct; same && i < n; i++)
        same = strcmp(list.v[i].service, s->dependencies->v[i].on.service) == 0;
    if (!same)
        set_dependencies(x->o, s, &list, n_direct);
}

void dependency_find_indirect(struct orch_step *x)
{
    struct svc *s;

    if (!x->o->dependencies_changed)
        return;
    x->o->dependencies_changed = false;
    for (size_t it = 0; (s = sw_map_next(&x->o->svcs, &it)) != NULL;) {
        if (s->dependencies != NULL)
            find_indirect(x, s);
    }
}

bool dependency_is_needed(const struct orch_step *x, const struct svc *s)
{
    const struct svc *other;

    for (size_t it = 0; (other = sw_map_next(&x->o->svcs, &it)) != nullptr;) {
        for (size_t i = 0; other->dependencies != nullptr && i < other->dependencies->n; i++) {
            if (strcasecmp(other->dependencies->v[i].on.service, s->msg->spec->annotations->name) ==
                0)
                return true;
        }
    }
    return false;
}

static const char *label_of(const Swarm__V1__Service *msg)
{
    const char *text = msg != NULL && msg->spec != NULL
                           ? view_label(msg->spec->annotations, SW_LABEL_DEPENDS_ON)
                           : NULL;

    return text != NULL ? text : "";
}

void dependency_note_service(struct orchestrator *o, struct svc *s,
                             const Swarm__V1__Service *before)
{
    if (strcmp(label_of(before), label_of(s->msg)) != 0)
        read_label(o, s);
    if (before != NULL || s->msg == NULL)
        return;
    sw_list_each_safe(l, &o->missing_dependencies)
    {
        struct dependency *d = sw_list_entry(l, struct dependency, waiting);

        if (strcasecmp(d->on.service, service_labels(s->msg->spec).service) == 0)
            wake(o, d);
    }
}
