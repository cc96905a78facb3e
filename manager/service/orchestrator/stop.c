/* SPDX-License-Identifier: Apache-2.0
 * stop.c - "service stop" and "service start" for replicated and global services.
 *
 * Stopping gives the service a new specification version (rollout_stop()). The tasks of earlier
 * versions are shut down, even if the service has been started again by then, and stay as history
 * with their logs. Their slots remain occupied, so a start uses the same slot numbers and thus the
 * same volumes. A start is not a restart: the restart policy does not apply to it.
 *
 * After "stack stop", a task keeps running until the stopped services that depend on it have no task left. */
#include "common/base/time.h"
#include "common/rules/service/depends_on.h"
#include "manager/service/orchestrator/step.h"
#include "manager/view/each.h"
#include "manager/view/key_queue.h"
#include "manager/view/service_labels.h"

#define DEPENDENTS_POLL_NS (100 * SW_NS_PER_MS)

static bool has_process(const struct orch_step *x, const Swarm__V1__Task *t)
{
    return status_state(t) >= SWARM__V1__TASK_STATE__TASK_STARTING && !slot_is_over(x, t);
}

static bool is_stopping(const struct orch_step *x, const struct view_service *s)
{
    service_each_task(t, s)
    {
        if (has_process(x, t->t))
            return true;
    }
    return false;
}

/* The search goes on through services without tasks, such as a migration between an application and its database. */
static void mark_needed(struct orch_step *x)
{
    SW_CLEANUP(keys_fini) struct keys todo = { 0 };
    struct sw_dependencies list;
    struct sw_label_err ignored;
    uint64_t key;

    x->o->needed_step = x->o->step;
    view_each_service(s, x->view)
    {
        if (s->s->stopped_with_stack && is_stopping(x, s))
            keys_push(&todo, s->o->key);
    }
    while (keys_pop(&todo, &key)) {
        const struct sw_labels labels = service_labels(view_service(x->view, key)->s->spec);

        (void)sw_dependencies_parse(&labels, &list, &ignored);
        for (size_t i = 0; i < list.n; i++) {
            const struct view_object *o = view_by_name(x->view, VIEW_SERVICE, list.v[i].service);
            struct svc *s = o != NULL ? cache_svc(x->o, o->key) : NULL;

            if (s == NULL || s->needed_step == x->o->step)
                continue;
            s->needed_step = x->o->step;
            keys_push(&todo, s->key);
        }
    }
}

static bool waits_for_dependents(struct slot_eval *v, const struct entry *e)
{
    if (!v->msg->stopped_with_stack || !status_wanted(e->t) || !has_process(v->x, e->t))
        return false;
    if (v->x->o->needed_step != v->x->o->step)
        mark_needed(v->x);
    if (v->svc->needed_step != v->x->o->step)
        return false;
    cache_wake_slot(v->x->o, v->slot, step_later(v->x->now_ns, DEPENDENTS_POLL_NS));
    return true;
}

static void start_task(struct slot_eval *v)
{
    struct task_plan plan = { .desired = slot_running(v->svc) };

    for (uint32_t i = 0; i < v->n; i++) {
        if (!slot_is_over(v->x, v->e[i].t))
            plan.desired = SWARM__V1__TASK_STATE__TASK_READY;
    }
    slot_create_task(v, plan);
}

bool stop_evaluate(struct slot_eval *v)
{
    bool stopped = v->msg->stopped_ns != 0;
    struct entry *newest = NULL;
    enum fitness fit;

    for (uint32_t i = 0; i < v->n; i++) {
        if (v->e[i].t->desired >= SWARM__V1__TASK_STATE__TASK_REMOVE)
            continue;
        newest = &v->e[i];
        if (step_predates_stop(v->svc, newest->t) && !waits_for_dependents(v, newest))
            slot_desire(v->x, newest, SWARM__V1__TASK_STATE__TASK_SHUTDOWN);
    }
    if (newest == NULL)
        return stopped;
    fit = v->svc->mode == SVC_GLOBAL ? global_fitness(v->x, v->svc, v->slot->id) : FIT_YES;
    if (!step_predates_stop(v->svc, newest->t) || fit == FIT_NODE_GONE)
        return false;
    if (stopped) {
        newest->evidence = true;
        v->slot->class = SLOT_ENDED;
    } else if (fit == FIT_YES) {
        start_task(v);
    }
    return true;
}
