/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/verdict/input.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/service/volume.h"
#include "manager/status/problems/diverged.h"
#include "manager/status/problems/monitor.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/verdict/outages.h"
#include "manager/status/problems/verdict/unconfirmed.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_compare.h"
#include "manager/view/stack/compose.h"
#include "manager/volume/policy.h"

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
        .limits_attempts =
            (!mode_is_job(spec) && compose_applies(spec) && compose_may_complete(spec)) ||
            (restart != NULL && restart->max_attempts > 0),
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
    if (state == STATE(COMPLETE) && compose_must_keep_running(spec, t->t))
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

/* A client takes "since" from its first read of the service, which may already follow a rollback. */
#define RECENT_MARGIN_MS 1000

/* A change of the placement keeps the tasks that satisfy it, and an update replaces the others. */
static bool is_outdated(const struct view_task *t, bool has_failed)
{
    const Swarm__V1__Service *s = t->service->s;
    const Swarm__V1__EndpointSpec *endpoint = NULL;
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, &endpoint);

    return !spec_same_endpoint(endpoint, s->spec->endpoint) ||
           !(spec_is_current(spec, s->spec) ||
             (!has_failed && spec_is_current_but_placement(spec, s->spec)));
}

static bool is_without_data(const struct view *v, const struct view_task *t, bool is_partial)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const Swarm__V1__ServiceSpec *spec = t->service->s->spec;
    const char *on_drain;

    if (diverged_task_note(v, t, &text) == NULL || volume_policy_wait_ns(v, spec, NULL, NULL) == 0)
        return false;
    on_drain = view_label(spec->annotations, SW_LABEL_DRAIN_VOLUME);
    return !is_partial || on_drain == NULL || strcmp(on_drain, "leave") != 0;
}

static void count_failures(int64_t since_ms, const struct failed_replica *f,
                           const Swarm__V1__Task *t, int64_t now_ms, struct sw_verdict_task *in)
{
    if (since_ms == 0) {
        in->failures = now_ms < f->loop_end_ms ? f->in_loop : 0;
        return;
    }
    for (size_t i = 0; i < FAILURES_LOOP; i++) {
        /* The previous version may have failed too before the update reached this replica. */
        if (f->at_ms[i] >= since_ms)
            in->failures += i < f->of_version && f->spec_version == t->spec_version;
        else
            in->earlier_failures += f->at_ms[i] > since_ms - FAILURES_WINDOW_MS;
    }
}

struct sw_verdict_task verdict_input_examine(const struct failures *failures,
                                             const struct view_task *t,
                                             const struct sw_verdict_service *s, int64_t since_ms,
                                             int64_t now_ns)
{
    const struct failed_replica *f = failures_of(failures, t->t);
    const Swarm__V1__TaskStatus *status = t->t->status;
    const bool may_differ = !s->is_partial && t->t->spec_version != t->service->s->spec_version;
    struct sw_verdict_task in = verdict_input_task(t);

    in.is_outdated = may_differ && is_outdated(t, in.phase == SW_PHASE_FAILED);
    in.is_without_data = is_without_data(failures->view, t, s->is_partial);
    in.is_blocked = status_reason(t->t) == SW_REASON_REPLICA_UNSUPPORTED;
    in.is_recent = state_task_ms(t->t) >= since_ms - RECENT_MARGIN_MS;
    /* running_ns is kept across a reboot. It is in the future if the clock has been set back. */
    if (status != NULL && in.phase == SW_PHASE_RUNNING)
        in.uptime_ns = llabs(
            now_ns - (int64_t)(status->interrupted ? status->applied_ns : status->running_ns));
    if (f != NULL)
        count_failures(since_ms, f, t->t, now_ns / SW_NS_PER_MS, &in);
    outages_set_times(failures, t, &in);
    return in;
}

void verdict_input_add(struct problem_monitor *problems, const struct view_task *t,
                       int64_t since_ms, int64_t now_ns, struct sw_verdict *v)
{
    struct sw_verdict_task in =
        verdict_input_examine(problem_monitor_failures(problems), t, &v->service, since_ms, now_ns);

    in.node_is_ready &=
        !unconfirmed_node(problem_monitor_unconfirmed(problems), view_node_msg(t->node));
    sw_verdict_add(v, &in);
}
