/* SPDX-License-Identifier: Apache-2.0
 * mounts.c - find out which mounts of a container are plugins' volumes, create them and discard them. */
#include "agent/volume/plugin/priv.h"
#include "proto/pb.h"

static bool is_of_plugin(const Swarm__V1__Mount *m)
{
    return volume_mount_driver(m) == &volume_driver_plugin;
}

static bool needs_driver(const struct volumes *all, const Swarm__V1__Mount *m)
{
    return volume_mount_driver(m) == &volume_driver_local && m->source[0] != '\0' &&
           m->volume_driver[0] == '\0' && local_volume_find(all, m->source) == NULL;
}

bool plugin_volumes_may_have(const struct volumes *all, const Swarm__V1__ContainerSpec *c)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        const struct volume_entry *e = volume_entry_find(all, c->mounts[i]->source);

        if (needs_driver(all, c->mounts[i]) && (e == NULL || !e->stored))
            return true;
    }
    return false;
}

void plugin_volumes_settle(const struct volumes *all, Swarm__V1__ContainerSpec *c)
{
    char name[VOLUME_RANDOM_BYTES];

    for (size_t i = 0; i < c->n_mounts; i++) {
        Swarm__V1__Mount *m = c->mounts[i];
        const struct volume_entry *e = volume_entry_find(all, m->source);

        if (e != NULL && needs_driver(all, m))
            pb_set_string(&m->volume_driver, e->record->driver);
        if (volume_needs_mount(m) && m->source[0] == '\0') {
            pb_set_string(&m->source, volume_random_name(name));
            m->generated_source = true;
        }
    }
}

struct volume_request *plugin_volumes_create(struct volumes *all, const Swarm__V1__ContainerSpec *c,
                                             volume_done *done, void *arg)
{
    struct volume_request *r = volume_request_new(all, CHANGE_WAIT_MS, false, done, arg);
    const struct volume_op_options o = { .kind = VOLUME_OP_CREATE, .request = r };

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (is_of_plugin(c->mounts[i]))
            volume_entry_queue_create(all, c->mounts[i], o);
    }
    return r;
}

void plugin_volumes_discard(struct volumes *all, const Swarm__V1__ContainerSpec *c,
                            const char *owner)
{
    const struct volume_op_options o = { .kind = VOLUME_OP_CLEAN_UP,
                                         .owner = owner,
                                         .discard = true };

    for (size_t i = 0; i < c->n_mounts; i++) {
        struct volume_entry *e = volume_entry_find(all, c->mounts[i]->source);

        if (e != NULL && is_of_plugin(c->mounts[i]) && c->mounts[i]->generated_source)
            volume_op_queue(e, &o);
    }
}

void plugin_volumes_recover(struct volumes *all, bool (*is_alive)(void *arg, const char *owner),
                            void *arg)
{
    for (size_t k = 0; k < volume_entries_count(all); k++) {
        struct volume_entry *e = volume_entry_at(all, k);

        for (size_t i = 0; i < e->record->n_mounts; i++) {
            Swarm__V1__PluginVolumeMount *m = e->record->mounts[i];

            if (!is_alive(arg, m->container))
                pb_set_string(&m->container, "");
        }
        if (e->stored)
            volume_op_queue(e, &(struct volume_op_options){ .kind = VOLUME_OP_CLEAN_UP });
    }
}
