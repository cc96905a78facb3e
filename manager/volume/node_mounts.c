/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/node_mounts.h"

#include <string.h>

#include "common/base/level.h"

bool node_mounts_are_reported(const Swarm__V1__Node *n)
{
    return n != NULL && n->description != NULL && n->description->feature_level >= SW_LEVEL_MOUNTS;
}

/* A truncated list ends with an entry without a service. */
bool node_mounts_are_truncated(const Swarm__V1__Node *n)
{
    const Swarm__V1__NodeDescription *d = n != NULL ? n->description : NULL;

    return d != NULL && d->n_mounts > 0 && d->mounts[d->n_mounts - 1]->service[0] == '\0';
}

const Swarm__V1__NodeMount *node_mount_at(const Swarm__V1__Node *n, size_t i)
{
    const Swarm__V1__NodeDescription *d = n != NULL ? n->description : NULL;

    return d != NULL && i < d->n_mounts && d->mounts[i]->service[0] != '\0' ? d->mounts[i] : NULL;
}

const Swarm__V1__NodeMount *node_mount_of_path(const Swarm__V1__Node *n, const char *host_path)
{
    const Swarm__V1__NodeMount *m;

    for (size_t i = 0; host_path[0] != '\0' && (m = node_mount_at(n, i)) != NULL; i++) {
        if (strcmp(m->host_path, host_path) == 0)
            return m;
    }
    return NULL;
}

const Swarm__V1__NodeMount *node_mount_of_target(const Swarm__V1__Node *n, const char *service,
                                                 const char *target)
{
    const Swarm__V1__NodeMount *found = NULL;
    const Swarm__V1__NodeMount *m;

    for (size_t i = 0; (m = node_mount_at(n, i)) != NULL; i++) {
        if (m->host_path[0] == '\0' || strcmp(m->service, service) != 0 ||
            strcmp(m->target, target) != 0)
            continue;
        if (!m->ended)
            return m;
        found = m;
    }
    return found;
}

bool node_mount_is_not_local(const Swarm__V1__NodeMount *m)
{
    return m != NULL && (m->remote || m->content == MOUNT_CONTENT(SPECIAL));
}

bool node_mount_is_anonymous_data(const Swarm__V1__NodeMount *m)
{
    return m->host_path[0] == '\0' && m->content == MOUNT_CONTENT(HAS_DATA);
}
