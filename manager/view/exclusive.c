/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/exclusive.h"

#include <string.h>

#include "common/rules/service/autoscale.h"
#include "common/rules/service/cron.h"
#include "common/rules/service/exclusive.h"
#include "manager/view/predicates.h"
#include "proto/data_mount.h"

static bool is_written(const Swarm__V1__Mount *m)
{
    return !m->read_only && data_mount_kind(m) != DATA_MOUNT_NONE;
}

bool exclusive_has_one_task(const Swarm__V1__ServiceSpec *spec)
{
    if (mode_is_replicated_job(spec))
        return spec->replicated_job->max_concurrent <= 1 ||
               spec->replicated_job->total_completions == 1;
    return mode_replicas(spec) <= 1 &&
           view_label(spec->annotations, SW_LABEL_AUTOSCALE_MAX) == NULL;
}

bool exclusive_expects_one_writer(const Swarm__V1__ServiceSpec *spec)
{
    const Swarm__V1__ContainerSpec *c = spec->task != NULL ? spec->task->container : NULL;
    const char *overlap = view_label(spec->annotations, SW_CRON_OVERLAP);
    bool writes = false, of_slot = false;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        writes |= is_written(c->mounts[i]);
        of_slot |= is_written(c->mounts[i]) && strstr(c->mounts[i]->source, ".Task.Slot") != NULL;
    }
    /* No other node takes over a global task. The two settings ask for tasks that overlap. */
    return writes && !mode_is_global(spec) && (of_slot || exclusive_has_one_task(spec)) &&
           !exclusive_is_start_first(spec->update) && !exclusive_is_start_first(spec->rollback) &&
           (overlap == NULL || strcmp(overlap, "allow") != 0);
}

bool exclusive_tolerates(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__TaskSpec *task)
{
    const bool has_lease = exclusive_lease_ns(task) != 0;
    bool writes = false;

    if (has_lease == (exclusive_lease_ns(spec->task) != 0) ||
        view_label(spec->annotations, SW_LABEL_EXCLUSIVE) != NULL)
        return false;
    if (!has_lease)
        return true;
    /* If the default cannot explain the lease, a user has removed the label. */
    for (size_t i = 0; i < task->container->n_mounts; i++)
        writes |= is_written(task->container->mounts[i]);
    return writes && !exclusive_expects_one_writer(spec);
}
