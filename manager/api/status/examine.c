/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/status/examine.h"

#include <stdlib.h>
#include <string.h>

#include "common/json/member.h"
#include "common/rules/service/volume.h"
#include "manager/status/problems/diverged.h"
#include "manager/status/problems/monitor.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/verdict/input.h"
#include "manager/status/problems/verdict/outages.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_compare.h"
#include "manager/volume/policy.h"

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

size_t examine_task(const struct api *a, const struct view_task *t, int64_t since_ms,
                    struct sw_verdict *v)
{
    const struct failures *failures = problem_monitor_failures(a->o.problems);
    const struct failed_replica *f = failures_of(failures, t->t);
    const Swarm__V1__TaskStatus *status = t->t->status;
    const int64_t now_ns = sw_now_ns();
    const bool may_differ =
        !v->service.is_partial && t->t->spec_version != t->service->s->spec_version;
    struct sw_verdict_task in = verdict_input_task(t);

    in.is_outdated = may_differ && is_outdated(t, in.phase == SW_PHASE_FAILED);
    in.is_without_data = is_without_data(a->view, t, v->service.is_partial);
    in.is_blocked = status_reason(t->t) == SW_REASON_REPLICA_UNSUPPORTED;
    in.is_recent = state_task_ms(t->t) >= since_ms - RECENT_MARGIN_MS;
    /* running_ns is kept across a reboot. It is in the future if the clock has been set back. */
    if (status != NULL && in.phase == SW_PHASE_RUNNING)
        in.uptime_ns = llabs(
            now_ns - (int64_t)(status->interrupted ? status->applied_ns : status->running_ns));
    if (f != NULL)
        count_failures(since_ms, f, t->t, now_ns / SW_NS_PER_MS, &in);
    outages_set_times(failures, t, &in);
    sw_verdict_add(v, &in);
    return may_differ ? (size_t)8 * API_WORK_OBJECT : 0;
}

json_t *examine_task_json(const struct api *a, uint64_t key)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const struct view_task *t = view_task(a->view, key);

    if (t == NULL)
        return NULL;
    (void)task_json_write(a->task_json, t, &text);
    return json_loads(sw_buf_str(&text), 0, NULL);
}

void examine_describe(const struct api *a, const struct sw_verdict *v, struct sw_buf *out)
{
    static const char *const node_states[] = { "unknown", "down", "ready", "disconnected" };
    const struct view_task *t = view_task(a->view, v->cause);
    const Swarm__V1__Node *node = t != NULL ? view_node_msg(t->node) : NULL;
    json_auto_t *task = examine_task_json(a, v->cause);
    const json_t *status = json_object_get(task, "Status");
    const struct sw_verdict_cause cause = { sw_json_text(status, "State"),
                                            sw_json_text(status, "Err"), node_hostname(node),
                                            node != NULL ? node_states[node_state(node)] : "" };

    sw_verdict_describe(v, task != NULL ? &cause : NULL, out);
}
