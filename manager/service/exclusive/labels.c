/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/exclusive/labels.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/service/exclusive.h"
#include "common/rules/settings/settings.h"
#include "manager/view/exclusive.h"
#include "manager/view/level.h"
#include "manager/volume/project.h"

static const struct level_feature feature = { "the label " SW_LABEL_EXCLUSIVE, SW_LEVEL_DATA,
                                              false };

static int64_t setting(const Swarm__V1__ServiceSpec *spec, const char *key)
{
    return sw_setting_value(key, view_label(spec->annotations, key));
}

static bool is_in_effect(const struct view *v, const Swarm__V1__ServiceSpec *spec)
{
    struct sw_err ignored;

    return setting(spec, SW_LABEL_EXCLUSIVE) &&
           (level_of_cluster(v) >= feature.level || level_check(v, &feature, &ignored) == 0);
}

void exclusive_resolve(const struct view *v, Swarm__V1__ServiceSpec *spec)
{
    spec->task->container->exclusive_lease_ns =
        is_in_effect(v, spec) ? setting(spec, SW_LABEL_EXCLUSIVE_LEASE) : 0;
}

int exclusive_use(const struct view *v, const Swarm__V1__ServiceSpec *spec, struct txn *x,
                  struct sw_err *err)
{
    return exclusive_lease_ns(spec->task) != 0 ? level_use(v, &feature, x, err) : 0;
}

static bool is_start_first(const Swarm__V1__UpdateConfig *c)
{
    return c != NULL && c->order == SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST;
}

/* Return: a volume that both a task and its replacement write to, or NULL. */
static const char *written_volume(const struct view *v, const Swarm__V1__TaskSpec *task)
{
    const Swarm__V1__ContainerSpec *c = task->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];

        if (m->type == SWARM__V1__MOUNT__TYPE__VOLUME && !m->read_only && m->source[0] != '\0' &&
            strstr(m->source, ".Task.ID") == NULL && strstr(m->source, ".Task.Name") == NULL &&
            !volume_project_is_unwritten(v, task, m->source))
            return m->source;
    }
    return NULL;
}

void exclusive_warn(const struct view *v, const Swarm__V1__ServiceSpec *spec, struct sw_strs *out)
{
    const char *volume = written_volume(v, spec->task);
    bool exclusive = is_in_effect(v, spec);

    if (!exclusive && setting(spec, SW_LABEL_EXCLUSIVE))
        sw_strs_add(out, "The label " SW_LABEL_EXCLUSIVE
                         " has no effect yet. Upgrade all managers, then update the service.");
    if (view_label(spec->annotations, SW_LABEL_EXCLUSIVE) == NULL &&
        view_label(spec->annotations, SW_LABEL_EXCLUSIVE_LEASE) != NULL)
        sw_strs_add(out, "The label " SW_LABEL_EXCLUSIVE_LEASE
                         " has no effect without " SW_LABEL_EXCLUSIVE ".");
    if (!is_start_first(spec->update) && !is_start_first(spec->rollback))
        return;
    if (exclusive)
        sw_strs_add(
            out,
            "The service is exclusive, so it uses the order stop-first instead of start-first.");
    else if (volume != NULL)
        sw_strs_take(out,
                     sw_asprintf("With the %s order start-first, the old and the new task write to "
                                 "the volume %s at the same time, which can corrupt a database. "
                                 "Use stop-first or the label " SW_LABEL_EXCLUSIVE "=true.",
                                 is_start_first(spec->update) ? "update" : "rollback", volume));
}
