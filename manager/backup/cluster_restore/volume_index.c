/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/backup/cluster_restore/volume_index.h"

#include "proto/pb.h"

Swarm__V1__RestoreVolume *restore_index_get(const struct restore_index *index, const char *node_id,
                                            const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *key = sw_asprintf("%s/%s", node_id, name);

    return sw_strmap_get(&index->entries, key);
}

void restore_index_put(struct restore_index *index, const char *node_id, const char *name,
                       Swarm__V1__RestoreVolume *volume)
{
    sw_strs_take(&index->keys, sw_asprintf("%s/%s", node_id, name));
    sw_strmap_set(&index->entries, index->keys.v[index->keys.n - 1], volume);
}

Swarm__V1__RestoreVolume *restore_index_open(struct restore_index *index, Swarm__V1__Restore *r,
                                             const char *node_id, const char *hostname,
                                             const char *name)
{
    /* A volume can have several lost copies. */
    Swarm__V1__RestoreVolume *volume =
        node_id[0] != '\0' ? restore_index_get(index, node_id, name) : NULL;

    if (volume != NULL)
        return volume;
    volume = pb_new(&swarm__v1__restore_volume__descriptor);
    volume->copy = pb_new(&swarm__v1__volume_copy__descriptor);
    pb_set_string(&volume->name, name);
    pb_set_string(&volume->node_id, node_id);
    pb_set_string(&volume->hostname, hostname);
    pb_add(&r->n_volumes, &r->volumes, volume);
    restore_index_put(index, node_id, name, volume);
    return volume;
}

void restore_index_fini(struct restore_index *index)
{
    sw_map_fini(&index->entries);
    sw_strs_fini(&index->keys);
}
