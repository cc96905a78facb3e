/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/volume/backup_mounts.h"

#include <string.h>

#include "agent/volume/local.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/rules/service/backup_mount.h"
#include "proto/data_mount.h"

/* A mount that only names a volume gets the options with which that was created on this node. */
static const char *host_path_of(const struct agent_api *a, const Swarm__V1__Mount *m)
{
    return data_mount_kind(m) == DATA_MOUNT_NAMED
               ? local_volume_folder(local_volume_find(a->volumes, m->source))
               : data_mount_host_path(m);
}

void backup_mounts_of(const struct agent_api *a, const struct ctr_info *info,
                      struct backup_mounts *out)
{
    const Swarm__V1__ContainerSpec *c = info->spec->container;

    *out = (struct backup_mounts){ 0 };
    for (size_t i = 0; i < c->n_mounts; i++) {
        const char *path = c->mounts[i]->read_only ? NULL : host_path_of(a, c->mounts[i]);

        if (path == NULL)
            continue;
        sw_array_grow(out->v, out->n, 1);
        out->v[out->n++] = (struct backup_mount){ sw_backup_bind_name(path), c->mounts[i]->target };
    }
}

void backup_mounts_fini(struct backup_mounts *all)
{
    for (size_t i = 0; i < all->n; i++)
        sw_free(all->v[i].name);
    sw_free(all->v);
}

const struct backup_mount *backup_mounts_find(const struct backup_mounts *all, const char *name)
{
    for (size_t i = 0; i < all->n; i++) {
        if (strcmp(all->v[i].name, name) == 0)
            return &all->v[i];
    }
    return NULL;
}

bool backup_mount_is_written_by(const struct agent_api *a, const char *name,
                                const struct ctr_info *info)
{
    SW_CLEANUP(backup_mounts_fini) struct backup_mounts all = { 0 };

    if (sw_backup_is_bind(name))
        backup_mounts_of(a, info, &all);
    return backup_mounts_find(&all, name) != NULL;
}
