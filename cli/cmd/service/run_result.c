/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/service/run_result.h"

#include <stdio.h>
#include <string.h>

#include "cli/base/mem.h"
#include "common/base/macro.h"

static struct run_result failure(enum run_progress progress, int64_t exit_code, const char *why)
{
    struct run_result r = { progress, exit_code >= 1 && exit_code <= 255 ? (int)exit_code : 1, "" };

    (void)snprintf(r.message, sizeof(r.message), "%s",
                   *why != '\0' ? why : "a task was stopped or lost its node");
    return r;
}

static struct run_result from_records(const json_t *runs, int64_t iteration)
{
    json_t *run;
    size_t i;

    json_array_foreach(runs, i, run)
    {
        if (js_int(run, "JobIteration.Index") != iteration)
            continue;
        if (js_is(run, "State", "running"))
            return (struct run_result){ .progress = RUN_ACTIVE };
        if (js_is(run, "State", "complete"))
            return (struct run_result){ .progress = RUN_ENDED };
        return failure(RUN_ENDED,
                       js_bool(run, "TimedOut") ? RUN_EXIT_TIMEOUT : js_int(run, "ExitCode"),
                       js_str(run, "Message"));
    }
    return failure(RUN_ENDED, RUN_EXIT_ERROR, "it is no longer in the job's history");
}

static bool is_complete(const json_t *task)
{
    return js_is(task, "Status.State", "complete");
}

static bool is_active(const json_t *task)
{
    const char *desired = js_str(task, "DesiredState");

    return !is_complete(task) && strcmp(desired, "shutdown") != 0 && strcmp(desired, "remove") != 0;
}

/* In each slot, a completed task decides, or else the newest. */
static struct run_result from_tasks(const json_t *service, const json_t *tasks)
{
    bool global = js_get(service, "Spec.Mode.GlobalJob") != NULL;
    int64_t total = js_int(service, "Spec.Mode.ReplicatedJob.TotalCompletions");
    json_auto_t *slots = json_object();
    const char *key;
    json_t *task;
    size_t i;

    json_array_foreach(tasks, i, task)
    {
        SW_CLEANUP(sw_free_ptr) char *slot = NULL;

        if (is_active(task))
            return (struct run_result){ .progress = RUN_ACTIVE };
        slot = global ? cli_strdup(js_str(task, "NodeID"))
                      : cli_printf("%lld", (long long)js_int(task, "Slot"));
        if (!is_complete(json_object_get(slots, slot)))
            json_object_set(slots, slot, task);
    }
    if ((int64_t)json_object_size(slots) < SW_MAX(total, 1))
        return global ? failure(RUN_IDLE, 1, "no node is eligible")
                      : (struct run_result){ .progress = RUN_ACTIVE };
    json_object_foreach(slots, key, task)
    {
        if (!is_complete(task))
            return failure(RUN_IDLE, js_int(task, "Status.ContainerStatus.ExitCode"),
                           js_str(task, "Status.Err"));
    }
    return (struct run_result){ .progress = global ? RUN_IDLE : RUN_ENDED };
}

struct run_result run_result(const json_t *service, int64_t iteration, const json_t *tasks)
{
    if (js_get(service, "CronStatus") != NULL)
        return from_records(js_get(service, "CronStatus.Runs"), iteration);
    if (js_int(service, "JobStatus.JobIteration.Index") != iteration)
        return failure(RUN_ENDED, RUN_EXIT_ERROR, "replaced by the next run");
    return from_tasks(service, tasks);
}
