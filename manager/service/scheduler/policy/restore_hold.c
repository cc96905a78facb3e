/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/policy/restore_hold.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/plugin_name.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/volume.h"
#include "common/rules/task_status.h"
#include "manager/view/node/machine.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "manager/volume/bound_volume.h"
#include "manager/volume/folder.h"
#include "proto/data_mount.h"

bool restore_hold_uses_storage(const Swarm__V1__TaskSpec *spec)
{
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];

        if (m->type == SWARM__V1__MOUNT__TYPE__VOLUME && !m->replicated &&
            (sw_driver_is_plugin(m->volume_driver) ||
             (m->n_volume_driver_opts > 0 && strcmp(data_mount_option(m, "type"), "tmpfs") != 0)))
            return true;
    }
    return false;
}

/* Any other mount at the path would give the slot an empty volume, or that of another slot. */
static bool lacks_anonymous(const struct view *v, const Swarm__V1__RestoreMount *mount,
                            const struct view_service *s, uint64_t slot)
{
    const Swarm__V1__ContainerSpec *c = s->s->spec->task->container;
    const struct sw_labels labels = service_labels(s->s->spec);
    SW_CLEANUP(local_volumes_fini) struct local_volumes mounted = { 0 };

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (sw_container_path_equal(c->mounts[i]->target, mount->target) &&
            data_mount_kind(c->mounts[i]) != DATA_MOUNT_ANONYMOUS) {
            local_volumes_of_slot(v, s->s->spec, s->o->id, slot, &mounted);
            break;
        }
    }
    return !local_volumes_has(&mounted, mount->source) &&
           sw_unnamed_mount_is_data(&labels, mount->target);
}

/* A service that no longer mounts the path, or declares it disposable, does not wait. The users are the slots
 * that wrote to it. Any slot waits that would read all or some of those files through a read-only mount. */
static bool lacks_bind(const struct view *v, const Swarm__V1__RestoreMount *mount,
                       const Swarm__V1__ServiceSpec *spec, bool is_user)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];
        const char *path = data_mount_host_path(m);

        if (is_user && bound_volume_may_be(v, spec->annotations, m, mount->host_path))
            return true;
        if (path == NULL || !folder_mount_is_data(spec->annotations, m))
            continue;
        if (is_user &&
            (sw_container_path_equal(path, mount->host_path) || strcmp(path, mount->source) == 0))
            return true;
        if (m->read_only && (sw_container_path_contains(path, mount->host_path) ||
                             sw_container_path_contains(mount->host_path, path) ||
                             strcmp(path, mount->source) == 0))
            return true;
    }
    return false;
}

static bool lacks_mount(const struct view *v, const Swarm__V1__MissingVolume *m,
                        const struct view_service *s, uint64_t slot, uint64_t node)
{
    const bool global = mode_is_global(s->s->spec);
    const bool is_user =
        volume_users_have(m->users, m->n_users, (struct volume_slot){ s->o->name, slot });

    if (global && (node == 0 || node != node_present_key(v, m->node)))
        return false;
    if (m->mount->target[0] != '\0')
        return is_user && lacks_anonymous(v, m->mount, s, slot);
    return lacks_bind(v, m->mount, s->s->spec, is_user);
}

void restore_hold_subject(const Swarm__V1__MissingVolume *m, struct sw_buf *out)
{
    if (m->mount == NULL)
        sw_buf_printf(out, "volume %s", m->name);
    else if (m->mount->target[0] != '\0')
        sw_buf_printf(out, "anonymous volume at %s", m->mount->target);
    else
        sw_buf_printf(out, "bind mount %s", m->mount->host_path);
}

bool restore_hold_lacks(const struct view *v, const Swarm__V1__MissingVolume *m,
                        const struct view_service *s, uint64_t slot, uint64_t node)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes mounted = { 0 };

    if (m->mount != NULL)
        return lacks_mount(v, m, s, slot, node);
    /* The name of this volume is derived from its former node. */
    if (node != 0 && node == node_present_key(v, m->node) &&
        volume_users_have(m->users, m->n_users, (struct volume_slot){ s->o->name, 0 }))
        return true;
    if (!m->external && (node != 0 ? node != node_present_key(v, m->node)
                                   : !volume_users_have(m->users, m->n_users,
                                                        (struct volume_slot){ s->o->name, slot })))
        return false;
    local_volumes_of_slot(v, s->s->spec, s->o->id, slot, &mounted);
    return local_volumes_has(&mounted, m->name);
}

/* Nodes filter only the egress link, which a task on such a network does not need. */
static bool bypasses_egress_link(const Swarm__V1__Task *t)
{
    for (size_t i = 0; i < t->n_networks; i++) {
        if (t->networks[i]->kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST ||
            t->networks[i]->kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__LOCAL)
            return true;
    }
    return false;
}

static bool held_until_release(enum hold what, struct sw_buf *why)
{
    sw_buf_printf(why, "held until \"swarm snapshot release %s\"", holds_name(what));
    return true;
}

bool restore_hold_applies(const struct view *v, const struct view_task *t, struct sw_buf *why)
{
    const Swarm__V1__Holds *h = holds_get(v);

    if (h == NULL || t->service == NULL)
        return false;
    if (holds_is_held(v, HOLD_TASKS)) {
        sw_buf_puts(why, "held until \"swarm snapshot restore\" has finished");
        return true;
    }
    for (size_t i = 0; i < h->n_missing; i++) {
        const Swarm__V1__MissingVolume *m = h->missing[i];

        if (restore_hold_lacks(v, m, t->service, t->t->slot, t->t->node)) {
            restore_hold_subject(m, why);
            sw_buf_printf(why, " of %s %s; ", m->hostname, m->reason);
            return held_until_release(HOLD_MISSING_DATA, why);
        }
    }
    if (t->service->s->job_status != NULL && holds_covers(v, HOLD_JOBS, t->t->service))
        return held_until_release(HOLD_JOBS, why);
    /* Also a new service, because a stack that is removed and deployed again mounts the same storage. */
    if (holds_is_held(v, HOLD_STORAGE) && restore_hold_uses_storage(view_task_spec(t, NULL)))
        return held_until_release(HOLD_STORAGE, why);
    if (holds_is_held(v, HOLD_EGRESS) && bypasses_egress_link(t->t))
        return held_until_release(HOLD_EGRESS, why);
    return false;
}
