/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/node_mounts.h"

/* A truncated list ends with an entry without a service. */
bool node_mounts_are_truncated(const Swarm__V1__Node *n)
{
    const Swarm__V1__NodeDescription *d = n != NULL ? n->description : NULL;

    return d != NULL && d->n_mounts > 0 && d->mounts[d->n_mounts - 1]->service[0] == '\0';
}

const Swarm__V1__NodeMount *node_mount_or_former_at(const Swarm__V1__Node *n, size_t i)
{
    const Swarm__V1__NodeDescription *d = n != NULL ? n->description : NULL;

    return d != NULL && i < d->n_mounts && d->mounts[i]->service[0] != '\0' ? d->mounts[i] : NULL;
}

const Swarm__V1__NodeMount *node_mount_at(const Swarm__V1__Node *n, size_t i)
{
    const Swarm__V1__NodeMount *m = node_mount_or_former_at(n, i);

    return m != NULL && !m->former ? m : NULL;
}

bool node_mount_may_have_data(const Swarm__V1__NodeMount *m)
{
    if (m->remote || m->unchanged)
        return false;
    if (m->content == MOUNT_CONTENT(UNKNOWN))
        return m->incomplete || m->host_path[0] != '\0';
    return m->content == MOUNT_CONTENT(HAS_DATA);
}
