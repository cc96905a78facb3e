/* SPDX-License-Identifier: Apache-2.0
 * tasks.c - which tasks on a node use a volume. */
#include <string.h>

#include "common/base/alloc.h"
#include "manager/view/status.h"
#include "manager/volume/place/parts.h"
#include "manager/volume/policy.h"
#include "proto/data_mount.h"

/* True if a replicated volume of @t, or one of its local @volumes, keeps it on its node. */
static bool is_tied(const struct placement *p, const struct view_task *t,
                    const struct local_volumes *volumes)
{
    const Swarm__V1__ServiceSpec *spec = t->service != NULL ? t->service->s->spec : NULL;
    const Swarm__V1__ContainerSpec *c = view_task_spec(t, NULL)->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (data_mount_kind(c->mounts[i]) == DATA_MOUNT_REPLICATED)
            return true;
    }
    for (size_t i = 0; spec != NULL && i < volumes->n; i++) {
        const Swarm__V1__Volume *record = volume_batch_get(&p->records, volumes->names[i]);
        const Swarm__V1__VolumeCopy *home =
            volume_copy_of(record, (struct volume_slot){ t->service->o->name, t->t->slot });

        if (home != NULL && home->has_data && home->node == t->t->node &&
            (p->q->allows(spec->task, t->node->n) ||
             volume_policy_wait_ns(p->view, spec, record, home) == SW_LOST_VOLUME_WAIT))
            return true;
    }
    return false;
}

static bool can_write(const struct local_volumes *volumes, const char *name)
{
    for (size_t i = 0; i < volumes->n; i++) {
        if (strcmp(volumes->names[i], name) == 0)
            return (volumes->flags[i] & LOCAL_WRITABLE) != 0;
    }
    return false;
}

bool place_has_task(const struct placement *p, uint64_t node, const char *name,
                    enum task_filter which)
{
    const struct view_node *n = view_node(p->view, node);

    if (n == NULL)
        return false;
    if (which <= TASKS_OF_OTHER_SLOTS && volume_tracker_has_placed(p->tracker, name, node))
        return true;
    for (struct sw_list *l = n->tasks.prev; l != &n->tasks; l = l->prev) {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);
        const bool is_own = t->service == p->q->task->service;
        SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };

        if (status_ended(t->t) || !local_volume_is_mounted_by(p->view, t, name) ||
            (which == TASKS_UNFOLLOWED) !=
                (t->service != NULL && !volume_policy_follows(t->service->s->spec)))
            continue;
        if (which >= TASKS_OF_OTHER_SLOTS && which <= TASKS_TIED &&
            (!status_wanted(t->t) ||
             (is_own && (which == TASKS_OF_OTHER_SERVICES || t->t->slot == p->slot.number))))
            continue;
        if (local_volume_claim(t->t, name) == NULL || which == TASKS_TIED || which == TASKS_WRITING)
            local_data_of(p->view, t, &volumes);
        if (which == TASKS_WRITING && !can_write(&volumes, name))
            continue;
        if (which == TASKS_TIED && !is_tied(p, t, &volumes))
            continue;
        if (!volume_names_include(volumes.disposable, volumes.n_disposable, name))
            return true;
    }
    return false;
}
