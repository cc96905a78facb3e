/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/visualizer/backups.h"

#include "manager/backup/scheduled/policy/status.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/text.h"
#include "manager/status/visualizer/volumes.h"
#include "manager/view/resource/resource.h"
#include "proto/pb.h"

void backups_put(json_t *node, const struct view *v, uint64_t key)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SnapshotNode *all = NULL;
    json_auto_t *list = NULL;

    if (backup_schedule(v) == NULL || view_node(v, key) == NULL)
        return;
    all = backup_node_volumes(v, view_node(v, key));
    list = json_array();
    for (size_t i = 0; i < all->n_volumes && i < VOLUMES_SHOWN_MAX; i++) {
        const Swarm__V1__SnapshotVolume *volume = all->volumes[i];
        json_t *j = json_object();

        text_put(j, "name", volume->name, STATE_NAME_MAX);
        state_put_int(j, "saved", state_ms((uint64_t)volume->saved_ns));
        state_put_int(j, "failed", volume->error[0] != '\0');
        state_put_int(j, "excluded", volume->excluded[0] != '\0');
        (void)json_array_append_new(list, j);
    }
    (void)json_object_set(node, "backups", list);
}

void backups_visit_nodes(const struct view *v, const struct view_change *c,
                         void (*visit)(void *arg, uint64_t key), void *arg)
{
    const Swarm__V1__Resource *r = resource_changed(c, RESOURCE_BACKUP_VOLUME);
    const struct view_object *o = r != NULL ? view_by_id(v, VIEW_NODE, r->name) : NULL;

    if (o != NULL)
        visit(arg, o->key);
    if (resource_changed(c, RESOURCE_BACKUP_SCHEDULE) == NULL)
        return;
    for (o = view_after(v, VIEW_NODE, 0); o != NULL; o = view_after(v, VIEW_NODE, o->key))
        visit(arg, o->key);
}
