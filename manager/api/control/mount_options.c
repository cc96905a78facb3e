/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/mount_options.h"
#include "common/rules/plugin_name.h"

#include <string.h>

#include "common/project/mount.h"
#include "manager/storage/replication/request.h"
#include "manager/volume/replicated/tasks.h"

static Swarm__V1__ContainerSpec *container_spec(const Swarm__V1__ServiceSpec *spec)
{
    return spec->task != NULL ? spec->task->container : NULL;
}

static bool is_ignored_in(const Swarm__V1__ContainerSpec *c, const Swarm__V1__Mount *m)
{
    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        const Swarm__V1__Mount *old = c->mounts[i];

        if (!old->subpath_enabled && strcmp(old->volume_subpath, m->volume_subpath) == 0 &&
            strcmp(old->source, m->source) == 0 && strcmp(old->target, m->target) == 0)
            return true;
    }
    return false;
}

void mount_options_inherit(Swarm__V1__ServiceSpec *next, const Swarm__V1__ServiceSpec *current)
{
    const Swarm__V1__ContainerSpec *c = container_spec(next);

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++)
        if (c->mounts[i]->subpath_enabled && is_ignored_in(container_spec(current), c->mounts[i]))
            c->mounts[i]->subpath_enabled = false;
}

static bool has_plugin(const Swarm__V1__ServiceSpec *spec)
{
    const Swarm__V1__ContainerSpec *c = spec != NULL ? container_spec(spec) : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++)
        if (sw_driver_is_plugin(c->mounts[i]->volume_driver))
            return true;
    return false;
}

int mount_options_use(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                      const Swarm__V1__ServiceSpec *was, struct txn *x, struct sw_err *err)
{
    static const struct level_feature feature = { "a volume subpath or a tmpfs option",
                                                  SW_LEVEL_OPTIONS, false };
    static const struct level_feature plugin = { "a volume plugin", SW_LEVEL_PLUGINS, false };
    static const struct level_feature project = { "a relative mount of a Compose project",
                                                  SW_LEVEL_PROJECTS, true };

    /* An older node that joins later gets no such task, and must not block updates of the service. */
    if (sw_project_has_mounts(container_spec(spec)) &&
        (was == NULL || !sw_project_has_mounts(container_spec(was))))
        return level_use(v, &project, x, err);
    if (replicated_mounts_any(spec->task))
        return level_use(v, &replicated_volume_feature, x, err);
    /* The first release stored any driver, and such a service can still be updated. */
    if (has_plugin(spec) && !has_plugin(was))
        return level_use(v, &plugin, x, err);
    return level_of_mounts(container_spec(spec)) < feature.level ? 0
                                                                 : level_use(v, &feature, x, err);
}
