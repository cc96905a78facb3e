/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/verdict/replicas.h"

#include <string.h>

#include "cli/cmd/service/converge.h"
#include "cli/cmd/service/service.h"
#include "common/base/macro.h"
#include "common/rules/service/volume.h"
#include "common/rules/service/wait.h"

enum finding_state replicas_accept(struct replicas *r, const json_t *verdict, int64_t now_ns,
                                   struct finding *out)
{
    const bool ready = js_is(verdict, "State", "ready");
    const bool failed = js_is(verdict, "State", "failed");
    const bool lacks_data = js_is(verdict, "Cause", "without-data");
    /* These failures may end when the orchestrator acts, a moment after a request. */
    const bool may_end =
        js_is(verdict, "Cause", "not-restarted") || js_is(verdict, "Cause", "paused");
    /* The leader itself has waited before it calls a drain blocked. */
    const bool is_blocked =
        js_is(verdict, "Cause", "blocked") && js_get(verdict, "ServiceID") != NULL;
    json_t *task = js_get(verdict, "FailedTask");

    /* A failed task explains most, so it is kept when the leader has deleted it. */
    if (ready || task != NULL || !r->suspect_has_failed || lacks_data ||
        !js_is(verdict, "ServiceID", js_str(r->suspect, "ServiceID"))) {
        r->suspect_has_failed = task != NULL && !ready;
        json_decref(r->suspect);
        r->suspect =
            ready || lacks_data ? NULL : json_incref(task != NULL ? task : js_get(verdict, "Task"));
    }
    r->version = js_int(verdict, "Version.Index");
    r->is_waiting = js_bool(verdict, "Waiting");
    r->settle_ns = js_int(verdict, "SettleTime");
    if (finding_lasts(&r->failed_ns, failed, now_ns, may_end || is_blocked ? r->settle_ns : 0))
        return finding_set(out, FINDING_FAILED, "%s", js_str(verdict, "Reason"));
    return finding_set(out, ready ? FINDING_READY : FINDING_PENDING, "%s",
                       failed && may_end ? SW_WAIT_MAY_END_TEXT : js_str(verdict, "Reason"));
}

bool replicas_match(const struct replicas *r, const json_t *service)
{
    return r->version == 0 || r->version == js_int(service, "Version.Index");
}

/* ---- for dockerd, and for more replicas than fit into a URL ---------------------------------- */

static bool is_global(const json_t *service)
{
    return js_get(service, "Spec.Mode.Global") != NULL ||
           js_get(service, "Spec.Mode.GlobalJob") != NULL;
}

static bool is_wanted(const json_t *task)
{
    return !js_is(task, "DesiredState", "shutdown") && !js_is(task, "DesiredState", "remove");
}

static const json_t *node_of(const struct replicas_input *in, const json_t *task)
{
    return json_object_get(in->nodes, js_str(task, "NodeID"));
}

/* Return: for sw_free(). */
static char *replica_of(const struct replicas_input *in, const json_t *task)
{
    return is_global(in->service) ? cli_strdup(js_str(task, "NodeID"))
                                  : cli_printf("%lld", (long long)js_int(task, "Slot"));
}

static bool completes(const json_t *service)
{
    const json_t *policy = js_get(service, "Spec.TaskTemplate.RestartPolicy");

    return converge_is_job(service) || js_is(policy, "Condition", "none") ||
           js_is(policy, "Condition", "on-failure");
}

static bool is_obsolete(const struct replicas_input *in, const json_t *task)
{
    return js_is(task, "DesiredState", "remove") ||
           js_int(task, "JobIteration.Index") !=
               js_int(in->service, "JobStatus.JobIteration.Index");
}

static bool has_failed(const struct replicas_input *in, const json_t *task)
{
    return js_is(task, "Status.State", "failed") || js_is(task, "Status.State", "rejected") ||
           (js_is(task, "Status.State", "complete") && !completes(in->service));
}

static int64_t number_of(const json_t *numbers, const char *replica)
{
    return json_integer_value(json_object_get(numbers, replica));
}

static void increment(json_t *numbers, const char *replica)
{
    json_object_set_new(numbers, replica, json_integer(number_of(numbers, replica) + 1));
}

/* Return: how long before the last write of the service, which was the request or later, @task has
 * reached its state. */
static int64_t age_ns(const struct replicas_input *in, const json_t *task)
{
    return cmd_time(in->service, "UpdatedAt") -
           SW_MAX(cmd_time(task, "UpdatedAt"), cmd_time(task, "Status.Timestamp"));
}

/* Adds what is known of @task to @tasks, which will be the next r->tasks, and counts its failure. */
static void remember(struct replicas *r, const struct replicas_input *in, json_t *tasks,
                     const json_t *task, bool current)
{
    SW_CLEANUP(sw_free_ptr) char *replica = replica_of(in, task);
    json_t *known = json_incref(json_object_get(r->tasks, js_str(task, "ID")));
    const int64_t age = r->tasks == NULL ? SW_MAX(age_ns(in, task), 0) : 0;

    if (known == NULL)
        known = json_object();
    json_object_set_new(tasks, js_str(task, "ID"), known);
    if (has_failed(in, task) && js_get(known, "FailedRecently") == NULL) {
        js_set_bool(known, "FailedRecently", age <= SW_SETTLE_NS);
        if (current && !is_obsolete(in, task) && age / SW_NS_PER_MS < SW_LOOP_WINDOW_MS)
            increment(age <= SW_SETTLE_NS ? r->failures : r->earlier, replica);
    }
    if (!js_is(task, "Status.State", "running") ||
        !js_is(node_of(in, task), "Status.State", "ready"))
        js_del(known, "RunningSince");
    else if (js_get(known, "RunningSince") == NULL)
        js_set_int(known, "RunningSince", in->now_ns - age);
    js_set_bool(known, "Outdated", !current);
    js_set_str(known, "Replica",
               current && is_wanted(task) && !task_has_ended(task) ? replica : "");
}

static bool has_left_data(const struct replicas_input *in, const json_t *task)
{
    const json_t *label =
        json_object_get(js_get(in->service, "Spec.Labels"), SW_LABEL_DRAIN_VOLUME);

    return js_bool(task, "WithoutData") &&
           !(in->slots != NULL && strcmp(js_text(label), "leave") == 0);
}

/* A change of the placement keeps the tasks that satisfy it, and an update replaces the others. */
static bool differs_only_in_placement(const json_t *service, const json_t *task)
{
    json_auto_t *wanted = json_copy(js_get(service, "Spec.TaskTemplate"));
    json_auto_t *own = json_copy(js_get(task, "Spec"));

    if (json_equal(wanted, own)) /* the difference is one that the API does not show */
        return false;
    json_object_del(wanted, "Placement");
    json_object_del(own, "Placement");
    return json_equal(wanted, own);
}

/* Return: the tasks to examine, the outdated ones first; for json_decref(). */
static json_t *follow_tasks(struct replicas *r, const struct replicas_input *in)
{
    json_t *all = json_array(), *tasks = json_object();
    const size_t n_outdated = json_array_size(in->outdated);
    const char *id;
    json_t *known;

    for (size_t i = 0; i < n_outdated + json_array_size(in->current); i++) {
        json_t *task = i < n_outdated ? json_array_get(in->outdated, i)
                                      : json_array_get(in->current, i - n_outdated);
        SW_CLEANUP(sw_free_ptr) char *replica = replica_of(in, task);

        if (in->slots != NULL && json_object_get(in->slots, replica) == NULL)
            continue;
        json_array_append(all, task);
        remember(r, in, tasks, task,
                 i >= n_outdated ||
                     (!has_failed(in, task) && differs_only_in_placement(in->service, task)));
    }
    /* With a task history limit of 0 or 1, a task that fails is deleted before a poll sees its state. */
    json_object_foreach(r->tasks, id, known)
    {
        if (json_object_get(tasks, id) == NULL && !js_is(known, "Replica", ""))
            increment(r->failures, js_str(known, "Replica"));
    }
    json_decref(r->tasks);
    r->tasks = tasks;
    return all;
}

static struct sw_verdict_service describe_service(const struct replicas_input *in)
{
    const json_t *s = in->service;
    const bool rollback = strncmp(js_str(s, "UpdateStatus.State"), "rollback", 8) == 0;

    return (struct sw_verdict_service){
        .replicas =
            (uint64_t)(converge_is_job(s)
                           ? SW_MAX(js_int(s, "Spec.Mode.ReplicatedJob.TotalCompletions"), 1)
                           : js_int(s, "Spec.Mode.Replicated.Replicas")),
        .is_global = is_global(s),
        .is_job = converge_is_job(s),
        .completes = completes(s),
        .never_restarts = js_is(s, "Spec.TaskTemplate.RestartPolicy.Condition", "none"),
        .limits_attempts = js_int(s, "Spec.TaskTemplate.RestartPolicy.MaxAttempts") > 0,
        .is_updating = js_is(s, "UpdateStatus.State", "updating") ||
                       js_is(s, "UpdateStatus.State", "rollback_started"),
        .awaits_promotion = js_bool(s, "UpdateStatus.AwaitsPromotion"),
        .monitor_ns =
            js_int(s, rollback ? "Spec.RollbackConfig.Monitor" : "Spec.UpdateConfig.Monitor"),
        .until_complete = in->until_complete,
        .is_partial = in->slots != NULL,
    };
}

static enum sw_task_phase phase_of(const struct replicas_input *in, const json_t *task)
{
    if (!task_has_ended(task))
        return js_is(task, "Status.State", "running") ? SW_PHASE_RUNNING : SW_PHASE_STARTING;
    if (js_is(task, "Status.State", "complete"))
        return SW_PHASE_COMPLETE;
    return has_failed(in, task) ? SW_PHASE_FAILED : SW_PHASE_STOPPED;
}

static void add_task(struct sw_verdict *v, const struct replicas *r,
                     const struct replicas_input *in, const json_t *task, uint64_t key)
{
    SW_CLEANUP(sw_free_ptr) char *replica = replica_of(in, task);
    const json_t *known = json_object_get(r->tasks, js_str(task, "ID"));
    const struct sw_verdict_task t = {
        .key = key,
        .replica = sw_hash_bytes(replica, strlen(replica)),
        .phase = phase_of(in, task),
        .is_wanted = is_wanted(task),
        .is_obsolete = is_obsolete(in, task),
        .is_outdated = js_bool(known, "Outdated"),
        .is_recent = js_bool(known, "FailedRecently"),
        .has_error = !js_is(task, "Status.Err", ""),
        .is_without_data = has_left_data(in, task),
        .node_is_ready = js_is(node_of(in, task), "Status.State", "ready"),
        .node_is_active = js_is(node_of(in, task), "Spec.Availability", "active"),
        .uptime_ns = in->now_ns - js_int(known, "RunningSince"),
        .failures = (unsigned)number_of(r->failures, replica),
        .earlier_failures = (unsigned)number_of(r->earlier, replica),
    };

    sw_verdict_add(v, &t);
}

struct sw_verdict replicas_count(const struct replicas_input *in)
{
    struct sw_verdict v = { .service = describe_service(in) };

    for (size_t i = 0; i < json_array_size(in->current); i++)
        add_task(&v, &(struct replicas){ 0 }, in, json_array_get(in->current, i), i + 1);
    sw_verdict_finish(&v, 0);
    return v;
}

enum finding_state replicas_judge(struct replicas *r, const struct replicas_input *in,
                                  struct finding *out)
{
    SW_CLEANUP(sw_verdict_fini) struct sw_verdict v = { .service = describe_service(in) };
    SW_CLEANUP(sw_buf_fini) struct sw_buf reason = SW_BUF_INIT;
    json_auto_t *verdict = NULL;
    json_auto_t *tasks = NULL;
    struct sw_verdict_cause cause;
    json_t *task;

    if (r->failures == NULL) {
        r->failures = json_object();
        r->earlier = json_object();
    }
    tasks = follow_tasks(r, in);
    for (size_t i = 0; i < json_array_size(tasks); i++)
        add_task(&v, r, in, json_array_get(tasks, i), i + 1);
    sw_verdict_finish(&v, 0);
    task = json_array_get(tasks, v.cause - 1); /* NULL for the key 0 */
    cause = (struct sw_verdict_cause){ js_str(task, "Status.State"), js_str(task, "Status.Err"),
                                       js_str(node_of(in, task), "Description.Hostname"),
                                       js_str(node_of(in, task), "Status.State") };
    sw_verdict_describe(&v, task != NULL ? &cause : NULL, &reason);
    verdict = json_pack("{s:s,s:s,s:s,s:O*,s:O*}", "State",
                        v.state > SW_VERDICT_PENDING ? "failed" : sw_verdict_name(v.state), "Cause",
                        sw_verdict_name(v.state), "Reason", sw_buf_str(&reason), "Task", task,
                        "FailedTask", json_array_get(tasks, v.failed - 1));
    js_set_str(verdict, "ServiceID", js_str(in->service, "ID"));
    js_set_bool(verdict, "Waiting", v.waiting != 0);
    js_set_int(verdict, "SettleTime", SW_SETTLE_NS);
    return replicas_accept(r, verdict, in->now_ns, out);
}

void replicas_fini(struct replicas *r)
{
    json_decref(r->suspect);
    json_decref(r->tasks);
    json_decref(r->failures);
    json_decref(r->earlier);
}
