/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/last_backup.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/service/backup_mount.h"
#include "manager/view/resource/resource.h"
#include "manager/volume/folder.h"
#include "swarm/v1/snapshot.pb-c.h"

/* On another node, only the ID tells the copy from that of another replica. */
static int64_t saved_on(const struct view *v, const char *node_id, const char *name, uint64_t id,
                        bool is_its_node)
{
    const Swarm__V1__SnapshotNode *all =
        resource_get(v, RESOURCE_BACKUP_VOLUME, node_id, &swarm__v1__snapshot_node__descriptor);

    for (size_t i = 0; all != NULL && i < all->n_volumes; i++) {
        const Swarm__V1__SnapshotVolume *saved = all->volumes[i];

        if ((saved->copy_id != 0 && id != 0 ? saved->copy_id == id : is_its_node) &&
            strcmp(saved->name, name) == 0 && saved->excluded[0] == '\0')
            return saved->saved_ns;
    }
    return 0;
}

int64_t volume_last_backup_ns(const struct view *v, const char *name,
                              const Swarm__V1__VolumeCopy *home)
{
    SW_CLEANUP(sw_free_ptr)
    char *saved_as = folder_is_name(name) ? sw_backup_bind_name(name) : sw_strdup(name);
    const struct view_node *node = view_node(v, home->node);
    int64_t ns = node != NULL ? saved_on(v, node->o->id, saved_as, home->id, true) : 0;

    if (ns != 0 || (node != NULL && home->last_move == 0))
        return ns;
    resource_each(r, v, RESOURCE_BACKUP_VOLUME)
    {
        const int64_t there_ns = saved_on(v, r->name, saved_as, home->id, false);

        ns = SW_MAX(ns, there_ns);
    }
    return ns;
}
