/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/verdict/input.h"

#include "common/base/macro.h"
#include "manager/status/problems/object_state.h"
#include "manager/view/predicates.h"
#include "manager/view/stack/compose.h"

#define STATE(x)   SWARM__V1__TASK_STATE__TASK_##x
#define UPDATE(x)  SWARM__V1__UPDATE_STATUS__STATE__##x
#define RESTART(x) SWARM__V1__RESTART_POLICY__CONDITION__##x

struct sw_verdict_service verdict_input_service(const Swarm__V1__Service *s)
{
    const Swarm__V1__ServiceSpec *spec = s->spec;
    const Swarm__V1__RestartPolicy *restart = spec->task != NULL ? spec->task->restart : NULL;
    const Swarm__V1__UpdateStatus *u = s->update_status;
    const Swarm__V1__UpdateStatus__State update = u != NULL ? u->state : UPDATE(UNKNOWN);
    const Swarm__V1__UpdateConfig *config =
        update >= UPDATE(ROLLBACK_STARTED) ? spec->rollback : spec->update;
    const bool canary = u != NULL && u->awaits_promotion;
    const bool is_skipped = s->skipped_version != 0 && s->skipped_version == s->spec_version;
    const bool ends = !mode_is_job(spec) && compose_ends_on_success(spec, spec->task);

    return (struct sw_verdict_service){
        .replicas = mode_is_replicated_job(spec)
                        ? SW_MAX(spec->replicated_job->total_completions, 1)
                        : mode_replicas(spec),
        .is_global = mode_is_global(spec),
        .is_job = mode_is_job(spec),
        .is_idle = s->stopped_ns != 0 || s->cron != NULL || is_skipped,
        .is_skipped = is_skipped,
        .completes =
            mode_is_job(spec) || ends || (restart != NULL && restart->condition != RESTART(ANY)),
        .never_restarts = restart != NULL && restart->condition == RESTART(NONE),
        .limits_attempts = ends || (restart != NULL && restart->max_attempts > 0),
        .is_updating = update == UPDATE(UPDATING) || update == UPDATE(ROLLBACK_STARTED),
        .is_paused = !canary && (update == UPDATE(PAUSED) || update == UPDATE(ROLLBACK_PAUSED)),
        .awaits_promotion = canary,
        .monitor_ns = config != NULL && config->monitor_ns != NULL ? config->monitor_ns->value : 0,
    };
}

static enum sw_task_phase phase_of(const Swarm__V1__ServiceSpec *spec, const struct view_task *t)
{
    const Swarm__V1__TaskState state = status_current_state(t->t);

    /* It is not restarted, but its clients still need it. */
    if (state == STATE(COMPLETE) && !mode_is_job(spec) && compose_is_server(spec, t->t) &&
        compose_ends_on_success(spec, spec->task))
        return SW_PHASE_FAILED;
    if (state <= STATE(RUNNING))
        return state == STATE(RUNNING) ? SW_PHASE_RUNNING : SW_PHASE_STARTING;
    if (state == STATE(FAILED) || state == STATE(REJECTED))
        return SW_PHASE_FAILED;
    return state == STATE(COMPLETE) ? SW_PHASE_COMPLETE : SW_PHASE_STOPPED;
}

struct sw_verdict_task verdict_input_task(const struct view_task *t)
{
    const Swarm__V1__Service *s = t->service->s;

    return (struct sw_verdict_task){
        .key = t->o->key,
        .replica = mode_is_global(s->spec) ? t->t->node : t->t->slot,
        .phase = phase_of(s->spec, t),
        .is_wanted = status_wanted(t->t) && !view_task_is_away(t),
        .is_obsolete = t->t->desired >= STATE(REMOVE) ||
                       (s->job_status != NULL && t->t->job_iteration != s->job_status->iteration),
        .has_error = state_task_error(t->t)[0] != '\0',
        .node_is_ready = node_is_ready(view_node_msg(t->node)),
        .node_is_active = node_is_active(view_node_msg(t->node)),
    };
}
