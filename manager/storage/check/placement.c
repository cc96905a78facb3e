/* SPDX-License-Identifier: Apache-2.0
 * placement.c - warnings of what the volumes of a service mean for the nodes of its tasks. */
#include <string.h>

#include "common/base/alloc.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/storage/check/parts.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

static size_t count_allowed_nodes(const struct data_change *c)
{
    size_t n = 0;

    view_each_node(node, c->view)
    {
        n += volume_drain_allows(c->next->task, node->n);
    }
    return n;
}

/* ---- constraints that exclude the data ------------------------------------------------------- */

static bool evicts(const struct data_change *c)
{
    service_each_task(t, c->service)
    {
        if (t->node != NULL && task_is_live(t->t) &&
            !volume_drain_allows(c->next->task, t->node->n))
            return true;
    }
    return false;
}

static const char *result_of_exclusion(const struct data_change *c, const Swarm__V1__Volume *record,
                                       const Swarm__V1__VolumeCopy *home)
{
    const bool moves = volume_policy_drain_moves(c->view, c->next);

    if (!moves && volume_policy_wait_ns(c->view, c->next, record, home) != SW_LOST_VOLUME_WAIT)
        return "its task starts elsewhere without that data. To return to it, undo this change and "
               "run \"swarm volume use\", which gives up what the task has written since";
    if (folder_is_name(record->name))
        return "its task does not leave it. Change the constraints, or stop the service, copy the "
               "folder and run \"swarm volume use NODE//PATH\"";
    return moves ? "its task stays until the volume has been moved, which restarts it"
                 : "its task waits until you change the constraints, or run \"swarm volume move\"";
}

static void warn_of_exclusion(const struct data_change *c, uint64_t slot, struct data_answer *a)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };
    const char *name = c->next->annotations->name;

    local_data_of_slot(c->view, c->next, c->service != NULL ? c->service->o->id : NULL, slot,
                       &data);
    for (size_t i = 0; i < data.n && i < CHECK_MOUNTS_MAX; i++) {
        const Swarm__V1__Volume *record = volume_record(c->view, data.names[i]);
        const Swarm__V1__VolumeCopy *home =
            volume_copy_of(record, (struct volume_slot){ name, slot });

        if (check_is_tied_home(c->view, home) &&
            !volume_drain_allows(c->next->task, view_node(c->view, home->node)->n))
            check_warn(
                a, sw_asprintf("%s %s is on %s, which the constraints of service %s exclude: %s",
                               folder_noun(record->name), record->name, home->hostname, name,
                               result_of_exclusion(c, record, home)));
    }
}

/* ---- replicas that are kept together --------------------------------------------------------- */

/* Return: a volume or folder to which all replicas of @spec write, for sw_free(); NULL if they can spread. */
static char *common_data(const struct view *v, const Swarm__V1__ServiceSpec *spec)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };

    if (mode_replicas(spec) < 2 || !volume_policy_follows(spec) || volume_policy_spreads(spec))
        return NULL;
    local_data_of_slot(v, spec, NULL, 1, &data);
    for (size_t i = 0; i < data.n && i < CHECK_MOUNTS_MAX; i++) {
        if ((data.flags[i] & (LOCAL_WRITABLE | LOCAL_OF_SLOT)) == LOCAL_WRITABLE)
            return sw_strdup(data.names[i]);
    }
    return NULL;
}

static void warn_of_replicas(const struct data_change *c, struct data_answer *a)
{
    SW_CLEANUP(sw_free_ptr) char *name = common_data(c->view, c->next);
    SW_CLEANUP(sw_free_ptr)
    char *before =
        name != NULL && c->service != NULL ? common_data(c->view, c->service->s->spec) : NULL;

    if (name == NULL || before != NULL || count_allowed_nodes(c) < 2)
        return;
    check_warn(a, sw_asprintf("the replicas of service %s run on one node, because they can write "
                              "to %s %s. To let them spread, mount it read-only, %sor set "
                              "max_replicas_per_node, which gives each node its own copy",
                              c->next->annotations->name, folder_noun(name), name,
                              folder_is_name(name) ? "set the service label " SW_LABEL_MOUNT
                                                     "TARGET=shared if it is network storage, "
                                                   : ""));
}

/* ---- volumes that tasks do not follow -------------------------------------------------------- */

/* @spec may be NULL. */
static bool only_names(const Swarm__V1__ServiceSpec *spec, const char *volume)
{
    for (size_t i = 0; spec != NULL && i < spec->task->container->n_mounts; i++) {
        const Swarm__V1__Mount *m = spec->task->container->mounts[i];

        if (strcmp(m->source, volume) == 0 && data_mount_kind(m) == DATA_MOUNT_NAMED &&
            !m->read_only && folder_mount_use(spec->annotations, m) == SW_MOUNT_DATA)
            return true;
    }
    return false;
}

/* Such as those of NFS, which other nodes may lack. The first node is enough. */
static void warn_of_own_options(const struct data_change *c, const Swarm__V1__Mount *m,
                                struct data_answer *a)
{
    if (!only_names(c->next, m->source) ||
        only_names(c->service != NULL ? c->service->s->spec : NULL, m->source))
        return;
    view_each_node(node, c->view)
    {
        const Swarm__V1__NodeVolume *there = local_volume_on(node, m->source);

        if (there == NULL || !there->mounted || folder_is_name(there->folder))
            continue;
        if (view_count(c->view, VIEW_NODE) > 1)
            check_warn(
                a, sw_asprintf(
                       "volume %s on %s has driver options that service %s lacks, "
                       "so " SW_LABEL_LOST_VOLUME
                       " does not cover it, and tasks may start without its data on other nodes. "
                       "Give the mount the same options; if all nodes have the volume, set the "
                       "service label " SW_LABEL_MOUNT "%s=shared",
                       m->source, view_node_name(node), c->next->annotations->name, m->target));
        return;
    }
}

void warn_of_placement(const struct data_change *c, struct data_answer *a)
{
    const Swarm__V1__ContainerSpec *container = c->next->task->container;
    const Swarm__V1__Placement *placement = c->next->task->placement;
    const bool changes =
        c->service == NULL || !pb_equal(placement, c->service->s->spec->task->placement);

    a->evicts = c->service != NULL && changes && evicts(c);
    if (!volume_policy_follows(c->next))
        return;
    for (uint64_t slot = check_first_slot(c->next);
         placement != NULL && placement->n_constraints > 0 && slot <= check_last_slot(c->next);
         slot++)
        warn_of_exclusion(c, slot, a);
    warn_of_replicas(c, a);
    for (size_t i = 0; i < container->n_mounts && i < CHECK_MOUNTS_MAX; i++) {
        if (volume_policy_wait_ns(c->view, c->next, NULL, NULL) != 0)
            warn_of_own_options(c, container->mounts[i], a);
    }
}
