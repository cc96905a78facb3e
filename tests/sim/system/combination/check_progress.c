/* SPDX-License-Identifier: Apache-2.0
 * check_progress.c - without faults, updates end (C4), tasks run where they can and drains end (C5),
 * and idle services reach their minimum (C7). */
#include <string.h>

#include "common/rules/service/autoscale.h"
#include "tests/sim/system/combination/check.h"
#include "tests/sim/system/combination/state.h"

#define START_NS SIM_S(20) /* enough for a restart delay, a lease and a health check */

/* ---- C4 -------------------------------------------------------------------------------------- */

static bool has_current_image(const struct view_task *t)
{
    return strcmp(task_image(t), service_image(t->service->s)) == 0;
}

/* True if @t serves an earlier image, and the update has not begun to replace it. */
static bool awaits_update(const struct view_task *t)
{
    if (!is_serving(t) || has_current_image(t))
        return false;
    each_task(other, t->service)
    {
        if (other->o->key > t->o->key && in_same_slot(other, t) && has_current_image(other))
            return false;
    }
    return true;
}

/* A slot that was pending before the update delays it only by waiting for a dependency. */
static bool holds_update(const struct view_task *t)
{
    const struct view_task *old = view_task(cluster.committed, t->t->replaces);

    /* A canary on a node that is down gets no replacement of its version while a dependency is unmet. */
    if (t->t->by_update && status_wanted(t->t) && has_current_image(t) && t->node != NULL &&
        t->node->n->status->state == SWARM__V1__NODE_STATE__NODE_DOWN &&
        !dependencies_are_met(t->service))
        return true;
    return is_blocked(t) && has_current_image(t) &&
           (awaits_dependency(t) || (old != NULL && status_state(old->t) > TASK_STATE(PENDING)));
}

/* While a dependency is unmet, a slot gets its waiting task only when the old version runs again. */
static bool restarts_old_version(const struct view_task *t)
{
    return will_fail(t) && !is_serving(t) && !has_current_image(t) &&
           !dependencies_are_met(t->service);
}

static void check_update(const struct view_service *s)
{
    const unsigned remaining = count_tasks(s, awaits_update);

    if (is_paused_by_failure(s->s) || awaits_promotion(s->s))
        return;
    if (update_state(s->s) == UPDATE(UPDATING) && label_number(s->s, "swarm.update.deadline") != 0)
        sim_fail("C4: the update of %s does not end at its deadline", s->o->name);
    if (is_updating(s->s) && count_tasks(s, is_blocked) == 0 &&
        count_tasks(s, restarts_old_version) == 0)
        sim_fail("C4: the update of %s does not end", s->o->name);
    if (remaining > 0 && count_tasks(s, holds_update) == 0)
        sim_fail("C4: %u running tasks of %s are not updated", remaining, s->o->name);
}

/* ---- C5 -------------------------------------------------------------------------------------- */

static void check_task(const struct view_task *t)
{
    const struct view_service *s = t->service;
    /* A task may have been pending for long, until another one failed and made room. */
    const bool recent =
        age_ns(on_node(t->t) ? t->t->status->applied_ns : t->t->meta->created_ns) < START_NS;

    if (!is_live(t))
        return;
    if (s->s->stopped_ns != 0)
        sim_fail("C5: %s is stopped and has task %lu", s->o->name, ul(t->o->key));
    if (on_node(t->t) && is_drained(t->node))
        sim_fail("C5: task %lu of %s stays on a drained node", ul(t->o->key), s->o->name);
    if (s->s->cron != NULL || (recent && is_bad_image(task_image(t))))
        return; /* there are always new tasks */
    if (!is_serving(t) && !is_blocked(t))
        sim_fail("C5: task %lu of %s could run but does not", ul(t->o->key), s->o->name);
}

/* ---- C7 -------------------------------------------------------------------------------------- */

static bool reports_usage(const struct view_task *t)
{
    return is_serving(t) && !is_bad_image(task_image(t));
}

static bool lacks_sample(const struct view_task *t)
{
    return is_live(t) && t->node != NULL && !reports_usage(t);
}

/* Replicas without a sample count as at their target, which can keep the total within the tolerance. */
static bool has_enough_samples(const struct view_service *s)
{
    const uint64_t replicas = s->s->spec->replicated->replicas;
    const uint64_t sampled = count_tasks(s, reports_usage);
    const uint64_t waiting = count_tasks(s, lacks_sample);
    const uint64_t at_target = sampled < replicas ? SW_MIN(waiting, replicas - sampled) : 0;

    return sampled > 0 && at_target * 100 < replicas * (100 - SW_AUTOSCALE_TOLERANCE);
}

static void check_minimum(const struct view_service *s)
{
    const uint64_t min = label_number(s->s, "swarm.autoscale.min");

    if (min != 0 && !awaits_promotion(s->s) && has_enough_samples(s) &&
        s->s->spec->replicated->replicas != min)
        sim_fail("C7: %s is idle and has %lu replicas, not %lu", s->o->name,
                 ul(s->s->spec->replicated->replicas), ul(min));
}

void check_progress(void)
{
    each_service(s)
    {
        each_task(t, s) check_task(t);
        if (s->s->job_status == NULL)
            check_update(s);
        else if (is_updating(s->s))
            sim_fail("C4: the rollback of the job %s does not end", s->o->name);
        check_minimum(s);
    }
}
