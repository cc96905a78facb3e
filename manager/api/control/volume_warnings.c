/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/volume_warnings.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/limit.h"
#include "common/rules/plugin_name.h"
#include "manager/view/description.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/volume/record.h"
#include "proto/data_mount.h"

#define MOUNTS_MAX 32

static const Swarm__V1__Mount *find_mount(const Swarm__V1__ServiceSpec *spec, const char *volume)
{
    for (size_t i = 0; spec != NULL && i < spec->task->container->n_mounts; i++) {
        const Swarm__V1__Mount *m = spec->task->container->mounts[i];

        if (m->type == SWARM__V1__MOUNT__TYPE__VOLUME && strcmp(m->source, volume) == 0)
            return m;
    }
    return NULL;
}

static bool has_same_options(const Swarm__V1__Mount *a, const Swarm__V1__Mount *b)
{
    SW_CLEANUP(sw_map_fini) struct sw_map options = { 0 };
    bool same = a->n_volume_driver_opts == b->n_volume_driver_opts;

    for (size_t i = 0; same && i < a->n_volume_driver_opts; i++)
        sw_strmap_set(&options, a->volume_driver_opts[i]->key, a->volume_driver_opts[i]->value);
    for (size_t i = 0; same && i < b->n_volume_driver_opts; i++) {
        const char *value = sw_strmap_get(&options, b->volume_driver_opts[i]->key);

        same = value != NULL && strcmp(value, b->volume_driver_opts[i]->value) == 0;
    }
    return same;
}

/* The previous specification counts, because the mount may have been removed in an update of its own. */
static bool differs_from_services(const struct view *v, const Swarm__V1__Mount *m)
{
    view_each(o, v, VIEW_SERVICE)
    {
        const Swarm__V1__Service *s = o->msg;
        const Swarm__V1__Mount *other = find_mount(s->spec, m->source);

        if (other == NULL)
            other = find_mount(s->previous_spec, m->source);
        if (other != NULL && other->n_volume_driver_opts > 0 && !has_same_options(m, other))
            return true;
    }
    return false;
}

/* @spec may be NULL. It can have several mounts of one volume, not all of which repeat its options. */
static bool has_mount_like(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Mount *m)
{
    for (size_t i = 0; spec != NULL && i < spec->task->container->n_mounts; i++) {
        const Swarm__V1__Mount *other = spec->task->container->mounts[i];

        if (strcmp(other->source, m->source) == 0 && has_same_options(m, other))
            return true;
    }
    return false;
}

/* The volume may have been created with those options: by a service that the same deploy has updated
 * before this one, or before a change that is being undone. */
static bool is_declared_so(const struct view *v, const Swarm__V1__Mount *m)
{
    view_each(o, v, VIEW_SERVICE)
    {
        const Swarm__V1__Service *s = o->msg;

        if (has_mount_like(s->spec, m) || has_mount_like(s->previous_spec, m))
            return true;
    }
    return false;
}

int volume_check_options(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                         const Swarm__V1__ServiceSpec *was, struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0, checked = 0; i < c->n_mounts && i < SW_MOUNTS_MAX && checked < MOUNTS_MAX;
         i++) {
        const Swarm__V1__Mount *m = c->mounts[i];
        const Swarm__V1__Mount *old = find_mount(was, m->source);
        bool has_device =
            !sw_driver_is_plugin(m->volume_driver) && data_mount_option(m, "device")[0] != '\0';
        bool changed =
            old != NULL && old->n_volume_driver_opts > 0 && strcmp(old->target, m->target) == 0;

        if (m->type != SWARM__V1__MOUNT__TYPE__VOLUME || m->source[0] == '\0' || m->replicated ||
            (!changed && !has_device) || (old != NULL && old->replicated) || has_mount_like(was, m))
            continue;
        checked++;
        /* Nodes report only whether a volume has options, so those of the services are assumed. */
        changed = (changed || differs_from_services(v, m)) && !is_declared_so(v, m);
        view_each_node(node, v)
        {
            const Swarm__V1__NodeVolume *reported = local_volume_on(node, m->source);

            if (reported == NULL ||
                !(reported->mounted || reported->driver[0] != '\0' ? changed : has_device))
                continue;
            return sw_err_set(
                err, SW_E_INVALID,
                "volume %.128s exists on %.64s with other driver options, which cannot be changed\n"
                "  To go on using it, give the mount its present options.\n"
                "  To use the new options, give the volume another name. The old volume "
                "keeps its files, which are not copied.",
                m->source, view_node_name(node));
        }
    }
    return 0;
}

static void check_plugin(const struct view *v, const char *driver, struct sw_strs *out)
{
    SW_CLEANUP(sw_free_ptr) char *text = NULL;

    view_each_node(n, v)
    {
        if (description_has_volume_plugin(n->n->description, driver))
            return;
    }
    text = sw_asprintf("no node has the volume plugin %s, so tasks stay pending until one does",
                       driver);
    if (!sw_strs_has(out, text))
        sw_strs_add(out, text);
}

void volume_warn_of_plugins(const struct view *v, const Swarm__V1__ContainerSpec *c,
                            struct sw_strs *out)
{
    for (size_t i = 0, checked = 0; i < c->n_mounts && i < SW_MOUNTS_MAX && checked < MOUNTS_MAX;
         i++) {
        const Swarm__V1__Mount *m = c->mounts[i];

        if (!m->replicated && m->type == SWARM__V1__MOUNT__TYPE__VOLUME &&
            sw_driver_is_plugin(m->volume_driver)) {
            check_plugin(v, m->volume_driver, out);
            checked++;
        }
    }
}
