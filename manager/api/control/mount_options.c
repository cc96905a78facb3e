/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/mount_options.h"

#include <string.h>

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
