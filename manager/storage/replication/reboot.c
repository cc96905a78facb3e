/* SPDX-License-Identifier: Apache-2.0
 * reboot.c - finds data that a task would leave behind if its volume's primary were rebooted.
 *
 * A volume fails over while its primary is down, and its tasks follow. They wait for a named local volume
 * (failback.c), but not for a path of the host, so "node reboot" refuses such a node. */
#include "common/base/alloc.h"
#include "manager/storage/replication/loop.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "proto/data_mount.h"

static char *obstacle_of(const Swarm__V1__ReplicatedVolume *record, const struct view_node *primary,
                         const Swarm__V1__Service *s, const Swarm__V1__TaskSpec *task)
{
    const Swarm__V1__Annotations *a = s->spec->annotations;
    const Swarm__V1__Mount *m = folder_data_mount(a, task, primary);

    if (s->job_status != NULL)
        return NULL;
    if (m != NULL && record->config->standby != 0 && !record->pinned)
        return sw_asprintf("service %s would leave %s behind: constrain it to this node, which "
                           "prevents its failover, or if that data is not needed, label it "
                           "swarm.mount.%s=disposable",
                           a->name, data_mount_host_path(m), m->target);
    return NULL;
}

char *replicator_reboot_obstacle(struct replicator *r, const char *name)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(r->view, name);
    const struct view_node *n = record != NULL ? view_node(r->view, record->config->primary) : NULL;
    struct tracked_volume *volume = sw_strmap_get(&r->volumes, name);
    char *why = NULL;

    if (n == NULL || volume == NULL)
        return NULL;
    users_refresh(r, volume);
    /* A service that has no task now would start the next one on the new primary. */
    for (size_t i = 0; why == NULL && i < volume->services.n; i++) {
        const Swarm__V1__Service *s = view_service(r->view, volume->services.v[i])->s;

        why = obstacle_of(record, n, s, s->spec->task);
    }
    for (size_t i = 0; why == NULL && i < volume->tasks.n; i++) {
        const struct view_task *t = view_task(r->view, volume->tasks.v[i]);

        if (t->service != NULL && status_wanted(t->t))
            why = obstacle_of(record, n, t->service->s, view_task_spec(t, NULL));
    }
    return why;
}
