/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/adapters/volume_options.h"

#include <string.h>

#include "agent/base/problem/problem.h"
#include "agent/cluster/worker/worker.h"
#include "agent/volume/local.h"
#include "common/base/macro.h"

#define KIND "volume-options"

struct review {
    const struct volumes *volumes;
    bool found;
};

/* The container has the expanded names, but the options of the volumes, so the task's are compared. The
 * options are not shown, because they may contain a password. */
static void review_task(void *arg, const struct worker_task *t)
{
    const Swarm__V1__ContainerSpec *asked =
        t->assigned->spec != NULL ? t->assigned->spec->container : NULL;
    struct review *r = arg;

    if (r->found || asked == NULL || t->spec == NULL ||
        t->status->state > SWARM__V1__TASK_STATE__TASK_RUNNING)
        return;
    for (size_t i = 0; i < SW_MIN(asked->n_mounts, t->spec->container->n_mounts); i++) {
        const char *name = t->spec->container->mounts[i]->source;

        if (!volume_has_other_options(r->volumes, name, asked->mounts[i]))
            continue;
        problem_set(KIND, 0, PROBLEM_WARNING,
                    "volume %.100s keeps the driver options that it was created with, not those of "
                    "service %.63s: use another name, or stop the service and remove the volume",
                    name, t->assigned->service_name);
        r->found = true;
        return;
    }
}

void volume_options_review(struct worker *w, const struct volumes *volumes)
{
    struct review r = { .volumes = volumes };

    worker_each(w, review_task, &r);
    if (!r.found)
        problem_clear(KIND, 0);
}
