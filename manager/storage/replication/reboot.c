/* SPDX-License-Identifier: Apache-2.0
 * reboot.c - finds data that a task would leave behind if its volume's primary were rebooted.
 *
 * A volume fails over while its primary is down, and its tasks follow. They wait for a named local volume
 * (failback.c), but not for an anonymous one or a path of the host, so "node reboot" refuses such a node. */
#include "common/base/alloc.h"
#include "manager/storage/replication/loop.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/node_mounts.h"
#include "proto/data_mount.h"

/* Return: the path in the container, borrowed; or NULL. */
static const char *anonymous_target(const Swarm__V1__ServiceSpec *service,
                                    const Swarm__V1__TaskSpec *task, const struct view_node *n)
{
    const Swarm__V1__NodeMount *reported = node_mount_anonymous_data(n->n, service);
    const Swarm__V1__ContainerSpec *c = task != NULL ? task->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (data_mount_kind(c->mounts[i]) == DATA_MOUNT_ANONYMOUS && !c->mounts[i]->read_only &&
            folder_mount_use(service->annotations, c->mounts[i]) != SW_MOUNT_DISPOSABLE)
            return c->mounts[i]->target;
    }
    return reported != NULL ? reported->target : NULL;
}

static char *obstacle_of(const Swarm__V1__ReplicatedVolume *record, const struct view_node *primary,
                         const Swarm__V1__Service *s, const Swarm__V1__TaskSpec *task)
{
    const Swarm__V1__Annotations *a = s->spec->annotations;
    const Swarm__V1__Mount *m = folder_data_mount(a, task, primary);
    const char *anonymous = anonymous_target(s->spec, task, primary);

    if (s->job_status != NULL)
        return NULL;
    if (m != NULL && record->config->standby != 0 && !record->pinned)
        return sw_asprintf("service %s would leave %s behind: constrain it to this node, which "
                           "prevents its failover, or if that data is not needed, label it "
                           "swarm.mount.%s=disposable",
                           a->name, data_mount_host_path(m), m->target);
    /* A new task gets a new anonymous volume, even on the same node. */
    if (anonymous != NULL)
        return sw_asprintf(
            "service %s would leave an anonymous volume behind: copy it to a named "
            "one, or to have it deleted, label the service swarm.mount.%s=disposable",
            a->name, anonymous);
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
