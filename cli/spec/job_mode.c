/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/spec/job_mode.h"

#include "common/rules/service/cron.h"

bool job_mode_imply_json(json_t *spec, const json_t *stored)
{
    const bool global = js_get(spec, "Mode.Global") != NULL;
    const char *job = global ? "Mode.GlobalJob" : "Mode.ReplicatedJob";
    const json_t *schedule = json_object_get(js_get(spec, "Labels"), SW_CRON);
    const int64_t replicas = js_int(spec, "Mode.Replicated.Replicas");

    if ((!global && js_get(spec, "Mode.Replicated") == NULL) || schedule == NULL ||
        (stored == NULL ? json_string_length(schedule) == 0 : js_get(stored, job) == NULL))
        return false;
    js_del(spec, "Mode");
    js_obj(spec, job);
    if (replicas > 0) {
        js_set_int(spec, "Mode.ReplicatedJob.MaxConcurrent", replicas);
        js_set_int(spec, "Mode.ReplicatedJob.TotalCompletions", replicas);
    }
    return json_object_del(spec, "UpdateConfig") == 0;
}
