/* SPDX-License-Identifier: Apache-2.0
 * mounts.c - the plugin volumes of a container. */
#include "agent/volume/plugin/priv.h"
#include "agent/volume/replicated.h"
#include "common/rules/plugin_name.h"
#include "proto/pb.h"

bool volume_needs_mount(const Swarm__V1__Mount *m)
{
    return m->type == SWARM__V1__MOUNT__TYPE__VOLUME && m->volume_of[0] == '\0' &&
           (m->replicated || sw_driver_is_plugin(m->volume_driver));
}

bool volumes_need_mount(const Swarm__V1__ContainerSpec *c)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (volume_needs_mount(c->mounts[i]))
            return true;
    }
    return false;
}

static bool needs_driver(const struct volumes *all, const Swarm__V1__Mount *m)
{
    return m->type == SWARM__V1__MOUNT__TYPE__VOLUME && m->source[0] != '\0' &&
           m->volume_of[0] == '\0' && m->volume_driver[0] == '\0' && !m->replicated &&
           local_volume_find(all, m->source) == NULL;
}

bool plugin_volumes_may_have(const struct volumes *all, const Swarm__V1__ContainerSpec *c)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        const struct plugin_volume *v = plugin_volume_find(all, c->mounts[i]->source);

        if (needs_driver(all, c->mounts[i]) && (v == NULL || !v->stored))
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
            pb_set_string(&m->volume_driver, e->v.record->driver);
        if (volume_needs_mount(m) && m->source[0] == '\0') {
            pb_set_string(&m->source, volume_random_name(name));
            m->generated_source = true;
        }
    }
}

struct volume_request *plugin_volumes_create(struct volumes *all, const Swarm__V1__ContainerSpec *c,
                                             volume_request_done *done, void *arg)
{
    struct volume_request *r = volume_request_new(all, CHANGE_WAIT_MS, false, done, arg);
    const struct volume_op_options o = { .kind = VOLUME_OP_CREATE, .request = r };

    for (size_t i = 0; i < c->n_mounts; i++) {
        const struct volume_wish w = volume_wish_of(c->mounts[i]);

        if (volume_needs_mount(c->mounts[i]))
            volume_entry_queue_create(all, &w, c->mounts[i]->generated_source, o);
    }
    return r;
}

struct volume_request *volumes_mount(struct volumes *all, const Swarm__V1__ContainerSpec *c,
                                     const char *owner, bool create, volume_request_done *done,
                                     void *arg)
{
    struct volume_request *r = volume_request_new(all, CHANGE_WAIT_MS, false, done, arg);
    const struct volume_op_options o = { .kind = VOLUME_OP_MOUNT, .request = r, .owner = owner };

    for (size_t i = 0; i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];
        const struct volume_wish w = volume_wish_of(m);

        if (m->replicated)
            volume_replica_acquire(all, m->source, owner, r);
        else if (volume_needs_mount(m) && create)
            volume_entry_queue_create(all, &w, m->generated_source, o);
        else if (volume_needs_mount(m))
            volume_entry_queue(all, m->source, &o);
    }
    return r;
}

static struct volume_entry *entry_of(const struct volumes *all, const Swarm__V1__Mount *m)
{
    return volume_needs_mount(m) ? volume_entry_find(all, m->source) : NULL;
}

struct volume_request *volumes_unmount(struct volumes *all, const Swarm__V1__ContainerSpec *c,
                                       const char *owner, uint64_t wait_ms,
                                       volume_request_done *done, void *arg)
{
    struct volume_request *r = volume_request_new(all, wait_ms, true, done, arg);

    volume_replicas_release(all, owner);
    for (size_t i = 0; i < c->n_mounts; i++) {
        struct volume_entry *e = entry_of(all, c->mounts[i]);
        struct volume_op_options o = { .kind = VOLUME_OP_CLEAN_UP, .owner = owner };

        if (e == NULL)
            continue;
        if (plugins_state(all->o.plugins, e->v.record->driver) != PLUGIN_FAILED)
            o.request = r;
        volume_op_queue(e, &o);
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
        struct volume_entry *e = entry_of(all, c->mounts[i]);

        if (e != NULL && c->mounts[i]->generated_source)
            volume_op_queue(e, &o);
    }
}

void plugin_volumes_recover(struct volumes *all, bool (*is_alive)(void *arg, const char *owner),
                            void *arg)
{
    struct volume_entry *e;
    size_t it = 0;

    while ((e = sw_map_next(&all->of_plugins->entries, &it)) != NULL) {
        for (size_t i = 0; i < e->v.record->n_mounts; i++) {
            Swarm__V1__PluginVolumeMount *m = e->v.record->mounts[i];

            if (!is_alive(arg, m->container))
                pb_set_string(&m->container, "");
        }
        if (e->v.stored)
            volume_op_queue(e, &(struct volume_op_options){ .kind = VOLUME_OP_CLEAN_UP });
    }
}
