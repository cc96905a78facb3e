/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/exclusive/labels.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/limit.h"
#include "common/rules/service/exclusive.h"
#include "common/rules/service/project_labels.h"
#include "common/rules/settings/settings.h"
#include "manager/view/each.h"
#include "manager/view/exclusive.h"
#include "manager/view/node_index.h"
#include "manager/view/predicates.h"
#include "manager/view/rollout.h"
#include "manager/view/slot_mount.h"
#include "manager/view/spec_compare.h"
#include "manager/volume/folder.h"
#include "manager/volume/local_volume.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/project.h"
#include "manager/volume/replicated/record.h"
#include "proto/data_mount.h"

#define UPDATE(x) SWARM__V1__UPDATE_STATUS__STATE__##x

static int64_t setting(const Swarm__V1__ServiceSpec *spec, const char *key)
{
    return sw_setting_value(key, view_label(spec->annotations, key));
}

/* ---- the default ----------------------------------------------------------------------------- */

/* @node may be NULL. Of a volume's options, it reports only a folder, so any others count as remote. */
static bool is_remote_on(const struct view_node *node, const Swarm__V1__Mount *m)
{
    const char *path = data_mount_host_path(m);
    const Swarm__V1__NodeVolume *volume;
    const Swarm__V1__NodeMount *reported;

    if (node == NULL)
        return false;
    for (size_t i = 0; path != NULL && (reported = node_mount_at(node->n, i)) != NULL; i++) {
        if (reported->remote && strcmp(reported->host_path, path) == 0)
            return true;
    }
    volume = data_mount_kind(m) == DATA_MOUNT_NAMED ? local_volume_on(node, m->source) : NULL;
    if (volume != NULL && folder_is_name(volume->folder))
        return folder_is_exempt(node, volume->folder);
    return volume != NULL && (volume->mounted || volume->driver[0] != '\0');
}

/* The report of @node counts; if it is NULL, those of the nodes of @s; without both, those of all nodes. */
static bool is_network_storage(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                               const struct view_service *s, const struct view_node *node,
                               const Swarm__V1__Mount *m)
{
    const enum data_mount_kind kind = data_mount_kind(m);

    /* DRBD lets only one node write to a replicated volume. */
    if (kind == DATA_MOUNT_NONE || kind == DATA_MOUNT_ANONYMOUS || kind == DATA_MOUNT_REPLICATED)
        return false;
    if (kind == DATA_MOUNT_EXTERNAL || folder_mount_use(spec->annotations, m) == SW_MOUNT_SHARED)
        return true;
    if (node != NULL)
        return is_remote_on(node, m);
    sw_list_each(l, s != NULL ? &s->tasks : view_list(v, VIEW_NODE))
    {
        if (is_remote_on(s != NULL ? sw_list_entry(l, struct view_task, of_service)->node
                                   : view_as_node(sw_list_entry(l, struct view_object, link)),
                         m))
            return true;
    }
    return false;
}

static bool is_default(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                       const struct view_service *s, const struct view_node *node)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    if (!exclusive_expects_one_writer(spec))
        return false;
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (!c->mounts[i]->read_only && is_network_storage(v, spec, s, node, c->mounts[i]))
            return true;
    }
    return false;
}

static bool is_in_effect(const struct view *v, const Swarm__V1__ServiceSpec *spec)
{
    const bool has_label = view_label(spec->annotations, SW_LABEL_EXCLUSIVE) != NULL;

    return has_label ? setting(spec, SW_LABEL_EXCLUSIVE) != 0 : is_default(v, spec, NULL, NULL);
}

void exclusive_resolve(const struct view *v, Swarm__V1__ServiceSpec *spec)
{
    spec->task->container->exclusive_lease_ns =
        is_in_effect(v, spec) ? setting(spec, SW_LABEL_EXCLUSIVE_LEASE) : 0;
}

bool exclusive_lease_is_unused(const struct view *v, const Swarm__V1__ServiceSpec *spec)
{
    return view_label(spec->annotations, SW_LABEL_EXCLUSIVE_LEASE) != NULL &&
           view_label(spec->annotations, SW_LABEL_EXCLUSIVE) == NULL &&
           !is_default(v, spec, NULL, NULL);
}

bool exclusive_is_outdated(const struct view *v, const struct view_service *s,
                           const struct view_node *node)
{
    const Swarm__V1__ServiceSpec *spec = s->s->spec;
    const Swarm__V1__UpdateStatus *u = s->s->update_status;

    /* An update counts its tasks by their version, and each run of a plain job is a user's request. */
    if (spec == NULL || view_label(spec->annotations, SW_LABEL_EXCLUSIVE) != NULL ||
        (u != NULL && (u->state == UPDATE(UPDATING) || u->state == UPDATE(ROLLBACK_STARTED))) ||
        (mode_is_job(spec) && s->s->cron == NULL))
        return false;
    return exclusive_service(s->s) ? !exclusive_expects_one_writer(spec)
                                   : is_default(v, spec, s, node);
}

void exclusive_amend(const struct view_service *s, struct txn *x)
{
    Swarm__V1__Service *edit = txn_edit_service(x, s);

    rollout_amend(edit);
    edit->spec->task->container->exclusive_lease_ns =
        exclusive_service(s->s) ? 0 : setting(edit->spec, SW_LABEL_EXCLUSIVE_LEASE);
    txn_mark(x);
}

/* ---- start-first ----------------------------------------------------------------------------- */

static bool has_start_first(const Swarm__V1__ServiceSpec *spec)
{
    return exclusive_is_start_first(spec->update) || exclusive_is_start_first(spec->rollback);
}

/* True if no label says whether a task may run beside its replacement. */
static bool is_undecided(const Swarm__V1__ServiceSpec *spec)
{
    return has_start_first(spec) && view_label(spec->annotations, SW_LABEL_EXCLUSIVE) == NULL;
}

/* Return: true if a node reports that a task has written to the bind mount or project volume @m. Nodes do not
 * report that for a replicated volume, so it counts as written. */
static bool was_written(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                        const Swarm__V1__Mount *m)
{
    if (m->replicated && replicated_volume_find(v, m->source) != NULL)
        return true;
    view_each_node(node, v)
    {
        const Swarm__V1__NodeVolume *volume = local_volume_on(node, m->source);
        const Swarm__V1__NodeMount *path;

        if (volume != NULL && volume->content == MOUNT_CONTENT(HAS_DATA))
            return true;
        for (size_t i = 0; (path = node_mount_at(node->n, i)) != NULL; i++) {
            if (!path->unchanged && path->content == MOUNT_CONTENT(HAS_DATA) &&
                strcmp(path->host_path, m->source) == 0 &&
                strcmp(path->service, spec->annotations->name) == 0)
                return true;
        }
    }
    return false;
}

/* Replicas that mount one source expect other writers anyway. */
static bool gets_second_writer(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                               const Swarm__V1__Mount *m)
{
    const enum data_mount_kind kind = data_mount_kind(m);

    if (m->read_only || kind == DATA_MOUNT_NONE || kind == DATA_MOUNT_ANONYMOUS ||
        strstr(m->source, ".Task.ID") != NULL || strstr(m->source, ".Task.Name") != NULL ||
        !folder_mount_is_data(spec->annotations, m))
        return false;
    if (!mode_is_global(spec) && !exclusive_has_one_task(spec) &&
        strstr(m->source, ".Task.Slot") == NULL)
        return false;
    /* The orchestrator then uses stop-first. */
    if (slot_mount_is_added(m) && setting(spec, SW_LABEL_DEFAULT_ORDER))
        return false;
    /* Directories of a host or a project often lack "ro" although they are only read. */
    return (kind != DATA_MOUNT_BIND && !volume_is_of_project(spec->task, m->source)) ||
           was_written(v, spec, m);
}

static int refuse_order(const Swarm__V1__ServiceSpec *spec, const char *source, const char *more,
                        struct sw_err *err)
{
    return sw_err_set(
        err, SW_E_INVALID,
        "with the %s order start-first, the old and the new task would write to %.128s at "
        "the same time, which corrupts a database\n"
        "  To have one writer, set the order to stop-first.\n"
        "  If the program allows several writers, add the service label " SW_LABEL_EXCLUSIVE
        "=false.%s",
        exclusive_is_start_first(spec->update) ? "update" : "rollback", source, more);
}

/* Once an image's VOLUME or a mount without a source is written, the next task of the slot mounts it too. */
static int check_slot_volumes(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                              const struct view_service *s, struct sw_err *err)
{
    service_each_task(t, s)
    {
        SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };

        if (task_is_live(t->t))
            local_volumes_of_slot(v, spec, s->o->id, t->t->slot, &volumes);
        for (size_t i = 0; i < volumes.n; i++) {
            const Swarm__V1__NodeVolume *reported = local_volume_on(t->node, volumes.names[i]);

            if (volumes.flags[i] == (LOCAL_WRITABLE | LOCAL_OF_SLOT) && reported != NULL &&
                reported->content != MOUNT_CONTENT(EMPTY))
                return refuse_order(spec, volumes.names[i],
                                    "\n  If each task may start empty, add " SW_LABEL_MOUNT
                                    "PATH=disposable.",
                                    err);
        }
    }
    return 0;
}

int exclusive_check_order(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                          const Swarm__V1__ServiceSpec *was, struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    const struct view_service *stored;

    if (!is_undecided(spec) || mode_is_job(spec) ||
        (was != NULL && is_undecided(was) && spec_same_tasks(was, spec)))
        return 0;
    for (size_t i = 0; i < SW_MIN(c->n_mounts, SW_MOUNTS_MAX); i++) {
        if (gets_second_writer(v, spec, c->mounts[i]))
            return refuse_order(spec, c->mounts[i]->source, "", err);
    }
    if (setting(spec, SW_LABEL_DEFAULT_ORDER))
        return 0;
    stored = view_as_service(view_by_name(v, VIEW_SERVICE, spec->annotations->name));
    return stored != NULL ? check_slot_volumes(v, spec, stored, err) : 0;
}

void exclusive_warn(const struct view *v, const Swarm__V1__ServiceSpec *spec, struct sw_strs *out)
{
    bool exclusive = is_in_effect(v, spec);

    if (!exclusive && setting(spec, SW_LABEL_EXCLUSIVE))
        sw_strs_add(out, "The label " SW_LABEL_EXCLUSIVE
                         " has no effect yet. Upgrade all managers, then update the service.");
    if (exclusive && has_start_first(spec))
        sw_strs_add(
            out,
            "The service is exclusive, so it uses the order stop-first instead of start-first.");
}
