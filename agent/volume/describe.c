/* SPDX-License-Identifier: Apache-2.0
 * describe.c - see describe.h.
 *
 * Until an identity is synced, as on a full disk, the volume is listed with its previous
 * identity or none. A failed write is retried every 20 s.
 *
 * The list has room for 12 KiB of names, plus their identities. If it is incomplete, the volumes
 * of tasks come first, and the same description has the problem volume-list. */
#include "agent/volume/describe.h"

#include <string.h>

#include "agent/volume/volume_priv.h"
#include "common/base/alloc.h"
#include "common/base/map.h"
#include "proto/pb.h"

#define NAMES_BYTES (12 * 1024) /* the limit for the list, not counting the identities */
#define ITEM_BYTES  10          /* maximum protobuf overhead of one entry */

struct selection {
    size_t max_bytes;
    size_t bytes, names_bytes;
    struct sw_map volumes; /* by name */
};

/* A volume with driver options does not need its "_data". */
static bool is_reported(const struct local_volume *v)
{
    return v != NULL && !local_volume_is_anonymous(v) && (!v->missing || v->record->n_options > 0);
}

static bool take_room(struct selection *s, size_t name_bytes, size_t bytes)
{
    if (s->names_bytes + name_bytes > NAMES_BYTES || s->bytes + bytes > s->max_bytes)
        return false;
    s->names_bytes += name_bytes;
    s->bytes += bytes;
    return true;
}

/* Return: false if @v should be reported but does not fit. */
static bool select_one(struct selection *s, struct local_volume *v)
{
    size_t name_bytes, bytes;

    if (!is_reported(v) || sw_strmap_get(&s->volumes, v->base.name) != NULL)
        return true;
    bytes = name_bytes = strlen(v->base.name) + ITEM_BYTES;
    if (local_volume_folder(v) != NULL)
        bytes += strlen(local_volume_folder(v)) + ITEM_BYTES;
    if (v->durable != NULL)
        bytes += protobuf_c_message_get_packed_size(&v->durable->base);
    if (!take_room(s, name_bytes, bytes))
        return false;
    sw_strmap_set(&s->volumes, v->base.name, v);
    return true;
}

/* Release @s->volumes with sw_map_fini(). Return: the number of volumes that do not fit. */
static size_t select_all(struct selection *s, const struct volumes *all,
                         const struct sw_strs *first, size_t max_bytes)
{
    size_t omitted = 0;

    *s = (struct selection){ .max_bytes = max_bytes };
    for (size_t i = 0; i < first->n; i++)
        (void)select_one(s, local_volume_get(all, first->v[i]));
    for (size_t i = 0; i < local_volumes_count(all); i++)
        omitted += !select_one(s, local_volume_get_at(all, i));
    return omitted;
}

static void add_volume(const struct local_volume *v, Swarm__V1__NodeDescription *d)
{
    Swarm__V1__NodeVolume *entry = pb_new(&swarm__v1__node_volume__descriptor);

    pb_set_string(&entry->name, v->base.name);
    entry->mounted = v->record->n_options > 0;
    if (local_volume_folder(v) != NULL)
        pb_set_string(&entry->folder, local_volume_folder(v));
    if (v->durable != NULL)
        entry->identity = pb_clone(v->durable);
    pb_add(&d->n_volumes, &d->volumes, entry);
}

struct plugin_selection {
    const struct volumes *all;
    struct selection *room;
    bool stored; /* which volumes this pass adds */
    Swarm__V1__NodeDescription *d;
};

/* These get the room that is left. The leader keeps no record of them, so an omitted one is not lost. */
static void add_plugin_volume(void *arg, const struct volume *v)
{
    const struct plugin_selection *p = arg;
    const struct volume_info info = v->driver->describe(v);
    const size_t bytes = strlen(v->name) + strlen(info.driver) + (size_t)2 * ITEM_BYTES;
    Swarm__V1__NodeVolume *entry;

    if (info.anonymous || plugin_volume_is_stored(v) != p->stored ||
        volume_find(p->all, v->name, VOLUME_FOR_COMMAND) != v || !take_room(p->room, bytes, bytes))
        return;
    entry = pb_new(&swarm__v1__node_volume__descriptor);
    pb_set_string(&entry->name, v->name);
    pb_set_string(&entry->driver, info.driver);
    entry->mounted = true;
    pb_add(&p->d->n_volumes, &p->d->volumes, entry);
}

/* Return: the bytes that are left of @max_bytes. */
static size_t add_removed(const struct volumes *all, size_t max_bytes,
                          Swarm__V1__NodeDescription *d)
{
    const size_t bytes = all->n_removed * sizeof(all->removed[0]);

    if (bytes == 0 || bytes + ITEM_BYTES > max_bytes)
        return max_bytes;
    d->removed_volumes = sw_memdup(all->removed, bytes);
    d->n_removed_volumes = all->n_removed;
    return max_bytes - bytes - ITEM_BYTES;
}

size_t volumes_describe(const struct volumes *all, const struct volumes_describe_options *o,
                        Swarm__V1__NodeDescription *d)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs first = { 0 };
    const size_t max_bytes = add_removed(all, o->max_bytes, d);
    struct selection s;
    size_t omitted = select_all(&s, all, &first, max_bytes);

    if (omitted > 0) {
        sw_map_fini(&s.volumes);
        o->preferred(o->arg, &first);
        omitted = select_all(&s, all, &first, max_bytes);
    }
    for (size_t i = 0; i < local_volumes_count(all); i++) {
        const struct local_volume *v = local_volumes_at(all, i);

        if (sw_strmap_get(&s.volumes, v->base.name) != NULL)
            add_volume(v, d);
    }
    volumes_each(all, &volume_driver_plugin, add_plugin_volume,
                 &(struct plugin_selection){ all, &s, true, d });
    volumes_each(all, &volume_driver_plugin, add_plugin_volume,
                 &(struct plugin_selection){ all, &s, false, d });
    sw_map_fini(&s.volumes);
    return omitted;
}
