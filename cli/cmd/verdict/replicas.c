/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/verdict/replicas.h"

#include <string.h>

#include "cli/cmd/service/converge.h"
#include "cli/cmd/service/service.h"
#include "common/base/macro.h"
#include "common/rules/service/volume.h"

#define MONITOR_NS     (5 * SW_NS_PER_S) /* the default */
#define LOOP_FAILURES  3
#define LOOP_WINDOW_NS (300 * SW_NS_PER_S)
#define LOOP_UPTIME_NS (30 * SW_NS_PER_S) /* shows that an earlier crash loop has ended */

/* What one call has counted. */
struct count {
    json_t *replicas; /* replica -> true if it is running or complete, else false */
    json_t *tasks;    /* the next replicas.tasks */
    json_t *waiting;  /* borrowed; a task that should run and does not */
    size_t leaving;   /* tasks that are outdated or have been told to stop, and have not ended */
    json_t *without_data; /* a task that has started on another copy than its own */
    size_t complete;
    size_t outdated;    /* tasks of an earlier specification that still run */
    int64_t monitor_ns; /* how much longer a task must run */
};

static bool has(const json_t *object, const char *path, const char *value)
{
    return strcmp(js_str(object, path), value) == 0;
}

static bool is_global(const json_t *service)
{
    return js_get(service, "Spec.Mode.Global") != NULL ||
           js_get(service, "Spec.Mode.GlobalJob") != NULL;
}

static bool is_wanted(const json_t *task)
{
    return !has(task, "DesiredState", "shutdown") && !has(task, "DesiredState", "remove");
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

    return converge_is_job(service) || has(policy, "Condition", "none") ||
           has(policy, "Condition", "on-failure");
}

static bool must_complete(const struct replicas_input *in)
{
    return converge_is_job(in->service) || (in->until_complete && completes(in->service));
}

/* False for a task of an earlier run, of a removed replica, or of a node that a global service has left. */
static bool counts(const struct replicas_input *in, const json_t *task)
{
    const json_t *node = node_of(in, task);

    if (has(task, "DesiredState", "remove") ||
        js_int(task, "JobIteration.Index") != js_int(in->service, "JobStatus.JobIteration.Index"))
        return false;
    if (!is_global(in->service) || is_wanted(task) || has(task, "Status.State", "complete"))
        return true;
    return has(node, "Status.State", "ready") && has(node, "Spec.Availability", "active");
}

/* ---- failures -------------------------------------------------------------------------------- */

static bool has_failed(const struct replicas_input *in, const json_t *task)
{
    return has(task, "Status.State", "failed") || has(task, "Status.State", "rejected") ||
           (has(task, "Status.State", "complete") && !completes(in->service));
}

static int64_t number_of(const json_t *numbers, const char *replica)
{
    return json_integer_value(json_object_get(numbers, replica));
}

static void increment(json_t *numbers, const char *replica)
{
    json_object_set_new(numbers, replica, json_integer(number_of(numbers, replica) + 1));
}

static void set_suspect(struct replicas *r, json_t *task, bool failed)
{
    json_t *old = r->suspect;

    r->suspect = json_incref(task);
    r->suspect_has_failed = failed;
    json_decref(old);
}

/* Return: how long before the last write of the service, which was the request or later, @task has
 * reached its state. */
static int64_t age_ns(const struct replicas_input *in, const json_t *task)
{
    return cmd_time(in->service, "UpdatedAt") -
           SW_MAX(cmd_time(task, "UpdatedAt"), cmd_time(task, "Status.Timestamp"));
}

/* After a rollback, the task that has caused it is outdated. */
static void note_failure(struct replicas *r, const struct replicas_input *in, json_t *task,
                         bool current)
{
    SW_CLEANUP(sw_free_ptr) char *replica = replica_of(in, task);
    bool earlier = r->tasks == NULL && age_ns(in, task) > FINDING_SETTLE_NS;

    if (!earlier)
        set_suspect(r, task, true);
    if (current && !earlier)
        increment(r->failures, replica);
    else if (current && age_ns(in, task) < LOOP_WINDOW_NS)
        increment(r->earlier, replica);
}

/* Return: what is known of @task, borrowed from @c. */
static json_t *remember(struct replicas *r, const struct replicas_input *in, struct count *c,
                        json_t *task, bool current)
{
    SW_CLEANUP(sw_free_ptr) char *replica = replica_of(in, task);
    json_t *known = json_incref(json_object_get(r->tasks, js_str(task, "ID")));

    if (known == NULL)
        known = json_object();
    json_object_set_new(c->tasks, js_str(task, "ID"), known);
    if (has_failed(in, task) && !js_bool(known, "Failed"))
        note_failure(r, in, task, current && counts(in, task));
    js_set_bool(known, "Failed", has_failed(in, task));
    js_set_str(known, "Replica",
               current && is_wanted(task) && !task_has_ended(task) ? replica : "");
    return known;
}

/* With a task history limit of 0 or 1, a task that fails is deleted before a poll can see its state. */
static void note_deleted_tasks(struct replicas *r, const struct count *c)
{
    const char *id;
    json_t *known;

    json_object_foreach(r->tasks, id, known)
    {
        if (json_object_get(c->tasks, id) == NULL &&
            json_object_get(c->replicas, js_str(known, "Replica")) != NULL)
            increment(r->failures, js_str(known, "Replica"));
    }
}

/* ---- counting -------------------------------------------------------------------------------- */

static int64_t monitor_ns(const struct replicas *r, const json_t *service, const char *replica)
{
    bool rollback = strncmp(js_str(service, "UpdateStatus.State"), "rollback", 8) == 0;
    int64_t ns =
        js_int(service, rollback ? "Spec.RollbackConfig.Monitor" : "Spec.UpdateConfig.Monitor");

    if (ns == 0)
        ns = MONITOR_NS;
    if (number_of(r->earlier, replica) + number_of(r->failures, replica) >= LOOP_FAILURES)
        return SW_MAX(ns, LOOP_UPTIME_NS);
    return ns;
}

/* Return: for how long the running @task is known to have run. */
static int64_t uptime_ns(const struct replicas *r, const struct replicas_input *in,
                         const json_t *task, json_t *known)
{
    if (js_get(known, "RunningSince") == NULL)
        js_set_int(known, "RunningSince",
                   in->now_ns - (r->tasks == NULL ? SW_MAX(age_ns(in, task), 0) : 0));
    return in->now_ns - js_int(known, "RunningSince");
}

/* The last state of a task on a node that is not connected says nothing about the present. */
static bool is_running(const struct replicas_input *in, const json_t *task)
{
    return has(task, "DesiredState", "running") && has(task, "Status.State", "running") &&
           has(node_of(in, task), "Status.State", "ready");
}

static bool is_leaving(const struct replicas_input *in, const json_t *task)
{
    return !task_has_ended(task) && has(node_of(in, task), "Status.State", "ready");
}

static bool has_left_data(const struct replicas_input *in, const json_t *task)
{
    const json_t *label =
        json_object_get(js_get(in->service, "Spec.Labels"), SW_LABEL_DRAIN_VOLUME);

    return js_bool(task, "WithoutData") &&
           !(in->only_these && strcmp(js_text(label), "leave") == 0);
}

static void count_current(struct replicas *r, const struct replicas_input *in, struct count *c,
                          json_t *task)
{
    SW_CLEANUP(sw_free_ptr) char *replica = replica_of(in, task);
    json_t *known = remember(r, in, c, task, true);
    bool done = has(task, "Status.State", "complete") && completes(in->service);
    bool runs = is_running(in, task) && !must_complete(in);

    c->leaving += !is_wanted(task) && is_leaving(in, task);
    if (!runs)
        js_del(known, "RunningSince");
    if (!counts(in, task) || (is_global(in->service) && !is_wanted(task) && !done))
        return;
    if (runs) {
        int64_t up_ns = uptime_ns(r, in, task, known);

        r->uptime_ns = SW_MIN(r->uptime_ns, up_ns);
        c->monitor_ns = SW_MAX(c->monitor_ns, monitor_ns(r, in->service, replica) - up_ns);
    } else if (!done && is_wanted(task) && (c->waiting == NULL || !has(task, "Status.Err", ""))) {
        c->waiting = task;
    }
    if ((runs || done) && has_left_data(in, task))
        c->without_data = task;
    c->complete += done;
    /* Tasks are listed oldest first, and one that is wanted supersedes one that has completed. */
    if (runs || done || is_wanted(task) || json_object_get(c->replicas, replica) == NULL)
        json_object_set_new(c->replicas, replica, json_boolean(runs || done));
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

static void count_tasks(struct replicas *r, const struct replicas_input *in, struct count *c)
{
    json_t *task;
    size_t i;

    r->uptime_ns = INT64_MAX;
    json_array_foreach(in->outdated, i, task)
    {
        if (!has_failed(in, task) && differs_only_in_placement(in->service, task)) {
            count_current(r, in, c, task);
            continue;
        }
        (void)remember(r, in, c, task, false);
        c->leaving += is_leaving(in, task);
        c->outdated += is_running(in, task);
    }
    json_array_foreach(in->current, i, task) count_current(r, in, c, task);
    note_deleted_tasks(r, c);
    json_decref(r->tasks);
    r->tasks = json_incref(c->tasks);
    if (!r->suspect_has_failed && c->waiting != NULL)
        set_suspect(r, c->waiting, false);
}

/* ---- the result ------------------------------------------------------------------------------ */

static const char *error_of(const json_t *task)
{
    if (*js_str(task, "Status.Err") != '\0')
        return js_str(task, "Status.Err");
    return has(task, "Status.State", "complete") ? "exit 0, but the command must keep running"
                                                 : js_str(task, "Status.State");
}

/* A job with a limit gets all the attempts that it asks for. */
static bool is_crash_loop(const struct replicas *r, const json_t *service)
{
    const char *replica;
    json_t *n;

    if (converge_is_job(service) &&
        js_int(service, "Spec.TaskTemplate.RestartPolicy.MaxAttempts") > 0)
        return false;
    json_object_foreach(r->failures, replica, n)
    {
        if (json_integer_value(n) >= LOOP_FAILURES)
            return true;
    }
    return false;
}

static bool is_not_replaced(struct replicas *r, const struct replicas_input *in)
{
    json_auto_t *tasks = json_array();
    const json_t *failed;
    json_t *task;
    size_t i;

    json_array_foreach(in->current, i, task)
    {
        if (counts(in, task))
            json_array_append(tasks, task);
    }
    failed =
        converge_final_failure(&(struct converge_input){ .service = in->service, .tasks = tasks });
    if (!finding_lasts(&r->unreplaced_ns, failed != NULL, in->now_ns, FINDING_SETTLE_NS))
        return false;
    set_suspect(r, (json_t *)(uintptr_t)failed, true);
    return true;
}

static size_t count_wanted(const struct replicas_input *in, const struct count *c)
{
    const json_t *mode = js_get(in->service, "Spec.Mode");

    if (in->only_these || is_global(in->service) ||
        js_bool(in->service, "UpdateStatus.AwaitsPromotion"))
        return json_object_size(c->replicas);
    if (js_get(mode, "ReplicatedJob") != NULL)
        return (size_t)SW_MAX(js_int(mode, "ReplicatedJob.TotalCompletions"), 1);
    return (size_t)js_int(mode, "Replicated.Replicas");
}

static size_t count_up(const struct count *c)
{
    const char *replica;
    json_t *up;
    size_t n = 0;

    json_object_foreach(c->replicas, replica, up) n += json_is_true(up);
    return n;
}

static enum finding_state describe_shortage(const struct replicas_input *in, const struct count *c,
                                            const char *summary, struct finding *out)
{
    const json_t *node = node_of(in, c->waiting);
    SW_CLEANUP(sw_free_ptr)
    char *rest =
        c->outdated > 0 ? cli_printf("; %zu outdated still running", c->outdated) : cli_strdup("");

    if (c->waiting == NULL)
        return finding_set(out, FINDING_PENDING, "%s%s", summary, rest);
    if (node != NULL && !has(node, "Status.State", "ready"))
        return finding_set(out, FINDING_PENDING, "%s (the state of node %s is %s)%s", summary,
                           js_str(node, "Description.Hostname"), js_str(node, "Status.State"),
                           rest);
    return finding_set(out, FINDING_PENDING, "%s (%s)%s", summary, error_of(c->waiting), rest);
}

static enum finding_state judge_count(const struct replicas_input *in, const struct count *c,
                                      struct finding *out)
{
    const bool canary = js_bool(in->service, "UpdateStatus.AwaitsPromotion");
    const size_t wanted = count_wanted(in, c);
    const size_t up = count_up(c);
    SW_CLEANUP(sw_free_ptr)
    char *summary =
        cli_printf("%zu of %zu %stasks %s", up, wanted, canary ? "canary " : "",
                   must_complete(in) || (up > 0 && c->complete >= up) ? "complete" : "running");

    if (wanted == 0 && !in->only_these && (is_global(in->service) || canary))
        return finding_set(out, FINDING_PENDING, "no node has a task of it");
    if (up < wanted || c->waiting != NULL)
        return describe_shortage(in, c, summary, out);
    if (in->only_these)
        return finding_set(out, c->monitor_ns > 0 ? FINDING_PENDING : FINDING_READY, "%s%s",
                           summary, c->monitor_ns > 0 ? ", verifying that they are stable" : "");
    if (!must_complete(in) && (up > wanted || (c->leaving > 0 && !canary)))
        return finding_set(out, FINDING_PENDING, "waiting for tasks to stop");
    if (c->monitor_ns > 0 || has(in->service, "UpdateStatus.State", "updating") ||
        has(in->service, "UpdateStatus.State", "rollback_started"))
        return finding_set(out, FINDING_PENDING, "%s, verifying that they are stable", summary);
    return finding_set(out, FINDING_READY, "%s%s", summary,
                       canary ? "; the update awaits promotion" : "");
}

enum finding_state replicas_judge(struct replicas *r, const struct replicas_input *in,
                                  struct finding *out)
{
    json_auto_t *replicas = json_object();
    json_auto_t *tasks = json_object();
    struct count c = { .replicas = replicas, .tasks = tasks };

    if (r->failures == NULL) {
        r->failures = json_object();
        r->earlier = json_object();
    }
    count_tasks(r, in, &c);
    if (c.without_data != NULL) {
        set_suspect(r, NULL, false);
        return finding_set(out, FINDING_FAILED, "a task has started without its data: %s",
                           error_of(c.without_data));
    }
    if (is_crash_loop(r, in->service))
        return finding_set(
            out, FINDING_FAILED, "crash loop: a replica has failed %d times: %s", LOOP_FAILURES,
            r->suspect_has_failed ? error_of(r->suspect) : "its tasks have been deleted");
    if (is_not_replaced(r, in))
        return finding_set(out, FINDING_FAILED, "a task has failed and is not restarted: %s",
                           error_of(r->suspect));
    if (judge_count(in, &c, out) == FINDING_READY && r->unreplaced_ns != 0)
        return finding_set(out, FINDING_PENDING, "a task has failed");
    if (out->state == FINDING_READY)
        set_suspect(r, NULL, false);
    return out->state;
}

void replicas_fini(struct replicas *r)
{
    json_decref(r->suspect);
    json_decref(r->tasks);
    json_decref(r->failures);
    json_decref(r->earlier);
}
