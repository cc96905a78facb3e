/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/node_mounts.h"

#include <string.h>

#include "common/rules/service/volume.h"
#include "manager/view/service_labels.h"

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

bool node_mount_may_have_data(const Swarm__V1__NodeMount *m)
{
    if (m->remote || m->unchanged)
        return false;
    if (m->content == MOUNT_CONTENT(UNKNOWN))
        return m->incomplete || m->host_path[0] != '\0';
    return m->content == MOUNT_CONTENT(HAS_DATA);
}

bool node_mount_is_anonymous_data(const Swarm__V1__NodeMount *m)
{
    return m->host_path[0] == '\0' && m->content == MOUNT_CONTENT(HAS_DATA);
}

const Swarm__V1__NodeMount *node_mount_anonymous_data(const Swarm__V1__Node *n,
                                                      const Swarm__V1__ServiceSpec *service)
{
    const struct sw_labels labels = service_labels(service);
    const Swarm__V1__NodeMount *m;

    for (size_t i = 0; (m = node_mount_at(n, i)) != NULL; i++) {
        if (m->host_path[0] == '\0' && node_mount_may_have_data(m) && !m->ended &&
            strcmp(m->service, service->annotations->name) == 0 &&
            sw_mount_use(&labels, m->target) != SW_MOUNT_DISPOSABLE)
            return m;
    }
    return NULL;
}
