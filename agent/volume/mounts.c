/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volume/mounts.h"

#include "agent/volume/request.h"
#include "agent/volume/volume_priv.h"
#include "common/rules/plugin_name.h"

const struct volume_driver *volume_mount_driver(const Swarm__V1__Mount *m)
{
    if (m->type != SWARM__V1__MOUNT__TYPE__VOLUME || m->volume_of[0] != '\0')
        return NULL;
    if (m->replicated)
        return &volume_driver_replicated;
    return sw_driver_is_plugin(m->volume_driver) ? &volume_driver_plugin : &volume_driver_local;
}

bool volume_needs_mount(const Swarm__V1__Mount *m)
{
    const struct volume_driver *driver = volume_mount_driver(m);

    return driver != NULL && driver->mount != NULL;
}

bool volumes_need_mount(const Swarm__V1__ContainerSpec *c)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (volume_needs_mount(c->mounts[i]))
            return true;
    }
    return false;
}

const char *volume_mount_driver_name(const Swarm__V1__Mount *m)
{
    const struct volume_driver *driver = volume_mount_driver(m);

    if (driver == NULL)
        return volume_driver_local.name;
    return driver->name != NULL ? driver->name : m->volume_driver;
}

const char *volume_mounted_path(const struct volumes *all, const Swarm__V1__Mount *m,
                                const char *owner)
{
    const struct volume *v = volume_get(all, volume_mount_driver(m), m->source);

    return v != NULL ? v->driver->mounted_path(v, owner) : "";
}

struct volume_request *volumes_mount(struct volumes *all, const Swarm__V1__ContainerSpec *c,
                                     const char *owner, bool create, volume_done *done, void *arg)
{
    struct volume_request *r = volume_request_new(all, CHANGE_WAIT_MS, false, done, arg);

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (volume_needs_mount(c->mounts[i]))
            volume_mount_driver(c->mounts[i])->mount(all, c->mounts[i], owner, create, r);
    }
    return r;
}

struct volume_request *volumes_unmount(struct volumes *all, const Swarm__V1__ContainerSpec *c,
                                       const char *owner, uint64_t wait_ms, volume_done *done,
                                       void *arg)
{
    struct volume_request *r = volume_request_new(all, wait_ms, true, done, arg);

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (volume_needs_mount(c->mounts[i]))
            volume_mount_driver(c->mounts[i])->unmount(all, c->mounts[i], owner, r);
    }
    return r;
}
