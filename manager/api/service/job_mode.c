/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/service/job_mode.h"

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/service/cron.h"
#include "manager/view/service_labels.h"
#include "proto/pb.h"

#define MODE(x) SWARM__V1__SERVICE_SPEC__MODE_##x

static void make_replicated_job(Swarm__V1__ServiceSpec *spec)
{
    const uint64_t replicas = SW_MAX(spec->replicated->replicas, UINT64_C(1));

    pb_free(spec->replicated);
    spec->mode_case = MODE(REPLICATED_JOB);
    spec->replicated_job = pb_new(&swarm__v1__replicated_job_mode__descriptor);
    spec->replicated_job->max_concurrent = spec->replicated_job->total_completions = replicas;
}

static void make_global_job(Swarm__V1__ServiceSpec *spec)
{
    pb_free(spec->global);
    spec->mode_case = MODE(GLOBAL_JOB);
    spec->global_job = pb_new(&swarm__v1__global_job_mode__descriptor);
}

void job_mode_imply(Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *was,
                    struct sw_strs *warnings)
{
    const struct sw_labels labels = service_labels(spec);
    const char *schedule = sw_label_get(&labels, SW_CRON);
    const bool global = spec->mode_case == MODE(GLOBAL);

    if ((!global && spec->mode_case != MODE(REPLICATED)) || schedule == NULL)
        return;
    /* An empty value, as from an unset variable, makes no job. An existing job keeps its mode. */
    if (was == NULL ? schedule[0] == '\0'
                    : was->mode_case != (global ? MODE(GLOBAL_JOB) : MODE(REPLICATED_JOB)))
        return;
    if (global)
        make_global_job(spec);
    else
        make_replicated_job(spec);
    if (was == NULL)
        sw_strs_take(warnings, sw_asprintf("label " SW_CRON ": the service gets the mode %s",
                                           global ? "global-job" : "replicated-job"));
    if (spec->update != NULL)
        sw_strs_add(warnings, "UpdateConfig is ignored: a job has no rolling updates");
    pb_free(sw_steal(spec->update));
}
