/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/volume/backup_mounts.h"

#include <string.h>

#include "agent/cluster/mounts/mounts.h"
#include "common/base/alloc.h"
#include "common/rules/service/backup_mount.h"
#include "proto/data_mount.h"

static void add(struct backup_mounts *all, struct backup_mount m)
{
    all->v = sw_realloc(all->v, (all->n + 1) * sizeof(m));
    all->v[all->n++] = m;
}

static void add_anonymous(void *all, const char *name, const char *target)
{
    add(all, (struct backup_mount){ sw_strdup(name), target, NULL });
}

void backup_mounts_of(const struct agent_api *a, const struct ctr_info *info,
                      struct backup_mounts *out)
{
    const Swarm__V1__ContainerSpec *c = info->spec->container;

    *out = (struct backup_mounts){ 0 };
    for (size_t i = 0; i < c->n_mounts; i++) {
        const char *path = c->mounts[i]->read_only ? NULL : data_mount_host_path(c->mounts[i]);

        if (path != NULL)
            add(out,
                (struct backup_mount){ sw_backup_bind_name(path), c->mounts[i]->target, path });
    }
    task_mounts_each_anonymous(a->mounts, info, add_anonymous, out);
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

    if (sw_backup_is_mount(name))
        backup_mounts_of(a, info, &all);
    return backup_mounts_find(&all, name) != NULL;
}
