/* SPDX-License-Identifier: Apache-2.0
 * project.c - see project.h.
 *
 * A copy of a project volume has no_data from the assignment of its first task until its node
 * lists it, and then while the node reports it as empty. A report from a backup does not count.
 * Such a copy is only preferred, has no must_exist, and is forgotten when it is lost.
 *
 * - A slot that leaves it is bound to the next copy at the assignment. The departure is
 *   recorded, and makes the copy diverged if data is reported there later.
 * - Unless the node is down, the slot leaves only after its task has ended, and the node has
 *   then deleted the copy or had 25 seconds to report to this leader.
 * - A copy that had data is lost like any other, unless its node says that it has deleted it as
 *   unwritten.
 * - In a backup, its state is "unwritten". Retention keeps no backup for it, and no restore misses
 *   it. */
#include "manager/volume/project.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/service/project_files.h"
#include "common/rules/service/project_labels.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/writers.h"

/* A node examines a volume a second after the end of a task, and reports it as unknown if that takes ten more.
 * The dispatcher's rate limit can delay the report by another ten. */
#define REPORT_NS         (25 * SW_NS_PER_S)
#define GRACE_MAX_NS      (3600 * SW_NS_PER_S)
#define GROUP_VOLUMES_MAX 256

bool volume_mount_is_of_project(const Swarm__V1__Mount *m)
{
    for (size_t i = 0; i < m->n_volume_labels; i++) {
        if (strcmp(m->volume_labels[i]->key, SW_LABEL_PROJECT_PATH) == 0)
            return m->type == SWARM__V1__MOUNT__TYPE__VOLUME;
    }
    return false;
}

bool volume_is_of_project(const Swarm__V1__TaskSpec *spec, const char *name)
{
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (volume_mount_is_of_project(c->mounts[i]) && strcmp(c->mounts[i]->source, name) == 0)
            return true;
    }
    return false;
}

bool volume_record_is_of_project(const struct view *v, const Swarm__V1__Volume *record)
{
    for (size_t i = 0; i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        for (size_t k = 0; k < copy->n_users + copy->n_departed; k++) {
            const Swarm__V1__VolumeUser *user =
                k < copy->n_users ? copy->users[k] : copy->departed[k - copy->n_users];
            const struct view_service *s =
                view_as_service(view_by_name(v, VIEW_SERVICE, user->service));

            if (s != NULL && volume_is_of_project(s->s->spec->task, record->name))
                return true;
        }
    }
    return false;
}

/* ---- copies without data --------------------------------------------------------------------- */

bool volume_project_has_no_data(const struct view *v, const struct view_node *node,
                                const char *name)
{
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(volume_record(v, name), node->o->key);

    return copy != NULL && copy->no_data && !folder_is_name(name);
}

bool volume_project_is_unwritten(const struct view *v, const Swarm__V1__TaskSpec *spec,
                                 const char *name)
{
    const Swarm__V1__Volume *record = volume_record(v, name);

    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        if (!record->copies[i]->no_data)
            return false;
    }
    return volume_is_of_project(spec, name);
}

/* With "volume create", a user chooses the node on which a waiting task starts without its data. */
bool volume_project_is_empty(const Swarm__V1__NodeVolume *reported)
{
    const Swarm__V1__VolumeIdentity *identity = reported->identity;

    return reported->content == SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY &&
           (identity == NULL || !identity->requested || identity->n_writers > 0);
}

void volume_project_update(const struct view *v, const Swarm__V1__Volume *record,
                           Swarm__V1__VolumeCopy *copy)
{
    const struct view_node *node = view_node(v, copy->node);
    const Swarm__V1__NodeVolume *reported = local_volume_on(node, record->name);
    const bool is_from_backup =
        node->n->status != NULL && node->n->status->restored_ns != view_cluster(v)->restored_ns;

    if (is_from_backup || moving_volume_find(v, record->name, copy->node) != NULL)
        copy->no_data = false;
    else if (reported == NULL) /* its first task has yet to create it, or the node has deleted it */
        copy->no_data = (copy->no_data || !copy->has_data) && local_volume_list_is_complete(node);
    else if (copy->identity == NULL || reported->identity == NULL ||
             reported->identity->id == copy->identity->id)
        copy->no_data = volume_project_is_empty(reported);
}

/* The statuses of a short task can arrive before the report of a deletion that preceded it. */
bool volume_project_is_recreated(const struct view *v, const Swarm__V1__Volume *record,
                                 const Swarm__V1__VolumeCopy *copy)
{
    const struct view_node *node = view_node(v, copy->node);
    const uint64_t last_run = volume_writer_epoch(NULL, copy->identity, 0);

    sw_list_each(l, &node->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_node)->t;

        for (size_t i = 0; t->volume != NULL && i < t->volume->n_claims; i++) {
            const Swarm__V1__VolumeClaim *claim = t->volume->claims[i];
            const bool has_written = claim->slot_hash != 0 && local_volume_task_has_run(t);

            if (strcmp(claim->name, record->name) == 0 &&
                (!status_ended(t) || (has_written && claim->epoch > last_run)))
                return true;
        }
    }
    return local_volume_on(node, record->name) != NULL;
}

int64_t volume_project_settled_ns(const struct view_node *node, const char *name,
                                  const struct view_task *task, int64_t awake_ns)
{
    int64_t last_ns = (int64_t)task->t->meta->created_ns;
    bool has_predecessor = false;

    if (!node_is_ready(node->n))
        return INT64_MAX;
    sw_list_each(l, &node->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);
        const bool is_own = t->service == task->service && t->t->slot == task->t->slot;

        has_predecessor |= is_own;
        if ((!is_own && status_wanted(t->t)) || !local_volume_is_mounted_by(t, name))
            continue;
        if (!status_ended(t->t))
            return INT64_MAX;
        /* Another service that keeps crashing must not prolong the wait. */
        if (is_own || status_state(t->t) == SWARM__V1__TASK_STATE__TASK_SHUTDOWN)
            last_ns = SW_MAX(last_ns, (int64_t)t->t->status->applied_ns);
    }
    if (!has_predecessor) /* it was deleted, so the time of its end is not known */
        last_ns +=
            SW_MIN(status_stop_grace_ns(task->service->s->spec->task->container), GRACE_MAX_NS);
    last_ns = SW_MAX(last_ns, awake_ns);
    return SW_MAX(last_ns, (int64_t)node->n->status->since_ns) + REPORT_NS;
}

/* ---- groups ---------------------------------------------------------------------------------- */

bool volume_group_exists(const Swarm__V1__ServiceSpec *spec)
{
    return view_label(spec->annotations, SW_LABEL_VOLUME_GROUP) != NULL;
}

void volume_group_names(const Swarm__V1__ServiceSpec *spec, struct sw_strs *out)
{
    const char *at = view_label(spec->annotations, SW_LABEL_VOLUME_GROUP);

    while (at != NULL && *at != '\0' && out->n < GROUP_VOLUMES_MAX) {
        const size_t len = strcspn(at, ", ");

        if (len > 0 && !folder_is_name(at))
            sw_strs_take(out, sw_strndup(at, len));
        at += len + (at[len] != '\0');
    }
}

bool volume_project_may_be_left(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs group = { 0 };

    if (copy == NULL || !copy->no_data || folder_is_name(record->name))
        return false;
    volume_group_names(spec, &group);
    for (size_t i = 0; i < group.n; i++) {
        const Swarm__V1__VolumeCopy *other =
            volume_copy_on(volume_record(v, group.v[i]), copy->node);

        if (other != NULL && other->n_users > 0 && !other->no_data)
            return false;
    }
    return true;
}
