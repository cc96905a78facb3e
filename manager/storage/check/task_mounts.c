/* SPDX-License-Identifier: Apache-2.0
 * task_mounts.c - anonymous volumes and paths of the host, whose data a service's next task may not find.
 * Only what the nodes have reported counts, so an empty folder or a socket causes no warning. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/service/backup_mount.h"
#include "manager/storage/check/parts.h"
#include "manager/view/service_labels.h"
#include "manager/view/spec_compare.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"
#include "manager/volume/record.h"
#include "manager/volume/rename.h"
#include "proto/data_mount.h"

static bool is_declared(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__NodeMount *m)
{
    const struct sw_labels labels = service_labels(spec);
    enum sw_mount_use use = sw_mount_use(&labels, m->target);

    return use == SW_MOUNT_DISPOSABLE || (use == SW_MOUNT_SHARED && m->host_path[0] != '\0') ||
           !sw_setting_value(SW_LABEL_FOLLOW_VOLUME, sw_label_get(&labels, SW_LABEL_FOLLOW_VOLUME));
}

static bool mounts_path(const Swarm__V1__ServiceSpec *spec, const char *path)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        const char *own = data_mount_host_path(c->mounts[i]);

        /* The node reports a template as it has expanded it. */
        if (own != NULL && (strcmp(own, path) == 0 || strstr(own, "{{") != NULL))
            return true;
    }
    return false;
}

static bool allows_other_node(const struct data_change *c, const struct view_node *node)
{
    sw_list_each(l, view_list(c->view, VIEW_NODE))
    {
        const struct view_object *o = sw_list_entry(l, struct view_object, link);

        if (o != node->o && check_allows(c->next, o->msg))
            return true;
    }
    return false;
}

static bool replaces_tasks(const struct data_change *c)
{
    return c->service == NULL || c->ends_tasks || !spec_same_tasks(c->service->s->spec, c->next);
}

static bool scales_down(const struct data_change *c)
{
    const Swarm__V1__ServiceSpec *was = c->service->s->spec;

    return was->mode_case == SWARM__V1__SERVICE_SPEC__MODE_REPLICATED &&
           c->next->mode_case == was->mode_case &&
           c->next->replicated->replicas < was->replicated->replicas;
}

static void check_anonymous(const struct data_change *c, const struct view_node *node,
                            const Swarm__V1__NodeMount *m, struct data_answer *a)
{
    if (c->next == NULL)
        (void)check_warn(a, sw_asprintf("removing service %s deletes the data in its anonymous "
                                        "volume at %s on %s. A named volume would outlive it",
                                        m->service, m->target, volume_node_name(node)));
    else if (!m->ended && replaces_tasks(c))
        (void)check_warn(
            a, sw_asprintf("the new tasks of service %s start without the data in the anonymous "
                           "volume at %s. Save it with \"swarm volume export %s/%s\", or set the "
                           "service label " SW_LABEL_MOUNT "%s=disposable",
                           c->next->annotations->name, m->target, volume_node_name(node), m->volume,
                           m->target));
    else if (!m->ended && scales_down(c))
        (void)check_warn(
            a, sw_asprintf(
                   "the replicas that service %s loses will not get the data in their anonymous "
                   "volumes at %s back. \"swarm status --all\" names those volumes; mount a named "
                   "one, or set the service label " SW_LABEL_MOUNT "%s=disposable",
                   c->next->annotations->name, m->target, m->target));
}

static bool only_names(const Swarm__V1__ServiceSpec *spec, const char *volume)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (data_mount_kind(c->mounts[i]) == DATA_MOUNT_NAMED && !c->mounts[i]->read_only &&
            strcmp(c->mounts[i]->source, volume) == 0 &&
            folder_mount_use(spec->annotations, c->mounts[i]) == SW_MOUNT_DATA)
            return true;
    }
    return false;
}

static bool asks_to_wait(const Swarm__V1__ServiceSpec *spec)
{
    const char *label = view_label(spec->annotations, SW_LABEL_LOST_VOLUME);

    return label != NULL && sw_lost_volume_ns(label) != 0;
}

static void warn_of_own_options(const struct data_change *c, const struct view_node *node,
                                const char *volume, struct data_answer *a)
{
    if (volume_policy_follows(c->next) && allows_other_node(c, node))
        (void)check_warn(
            a,
            sw_asprintf(
                "volume %s on %s has driver options that service %s lacks, so " SW_LABEL_LOST_VOLUME
                " does not cover it, and tasks may start without its data on other nodes. "
                "If it is bound to a folder, give the mount the same options and set that label; "
                "if all nodes see "
                "the same files, declare the mount shared",
                volume, volume_node_name(node), c->next->annotations->name));
}

/* The leader learns that a node's volume has options, but not which. The first node is enough. */
static void check_label_covers_volumes(const struct data_change *c, struct data_answer *a)
{
    const Swarm__V1__ServiceSpec *was = c->service != NULL ? c->service->s->spec : NULL;
    const Swarm__V1__ContainerSpec *spec = c->next->task->container;

    for (size_t i = 0; asks_to_wait(c->next) && i < SW_MIN(spec->n_mounts, CHECK_MOUNTS_MAX); i++) {
        const char *name = spec->mounts[i]->source;

        if (!only_names(c->next, name) ||
            (was != NULL && asks_to_wait(was) && only_names(was, name)))
            continue;
        sw_list_each(l, view_list(c->view, VIEW_NODE))
        {
            const struct view_node *node = view_as_node(sw_list_entry(l, struct view_object, link));
            const Swarm__V1__NodeVolume *there = local_volume_on(node, name);

            if (there != NULL && there->mounted) {
                warn_of_own_options(c, node, name, a);
                break;
            }
        }
    }
}

static bool asks_for_impossible_backup(const Swarm__V1__ServiceSpec *spec,
                                       const Swarm__V1__Mount *m)
{
    const struct sw_labels labels = service_labels(spec);

    return m->type == SWARM__V1__MOUNT__TYPE__BIND &&
           (m->read_only || data_mount_kind(m) == DATA_MOUNT_NONE) &&
           sw_mount_asks_for_backup(&labels, m->target);
}

static void check_backup_labels(const struct data_change *c, struct data_answer *a)
{
    const Swarm__V1__ContainerSpec *spec = c->next->task->container;

    for (size_t i = 0; i < SW_MIN(spec->n_mounts, CHECK_MOUNTS_MAX); i++) {
        const Swarm__V1__Mount *m = spec->mounts[i];

        if (asks_for_impossible_backup(c->next, m) &&
            (replaces_tasks(c) || !asks_for_impossible_backup(c->service->s->spec, m)))
            (void)check_warn(
                a, sw_asprintf("the label " SW_LABEL_MOUNT
                               "%s=backup of service %s has no effect: %s is %s",
                               m->target, c->next->annotations->name, m->source,
                               m->read_only ? "mounted read-only"
                                            : "a path of the system; mount a directory below it"));
    }
}

static void check_path(const struct data_change *c, const struct view_node *node,
                       const Swarm__V1__NodeMount *m, struct data_answer *a)
{
    const Swarm__V1__ServiceSpec *was = c->service->s->spec;
    const char *name = volume_node_name(node);

    if (c->next == NULL || m->ended)
        return;
    if (!m->remote && only_names(c->next, m->volume) && (replaces_tasks(c) || a->evicts))
        warn_of_own_options(c, node, m->volume, a);
    if (!mounts_path(was, m->host_path))
        return;
    if (!mounts_path(c->next, m->host_path))
        (void)check_warn(a, sw_asprintf("service %s no longer mounts %s, whose data stays on %s",
                                        m->service, m->host_path, name));
    else if (!m->remote && volume_policy_follows(c->next) && !local_volume_any(c->next->task) &&
             view_label(c->next->annotations, SW_LABEL_LOST_VOLUME) == NULL &&
             !folder_any(c->next, c->next->task) && (replaces_tasks(c) || a->evicts) &&
             allows_other_node(c, node))
        (void)check_warn(
            a,
            sw_asprintf("service %s has data in %s on %s, but its new tasks may start on other "
                        "nodes. To keep them with it, set the service label " SW_LABEL_LOST_VOLUME
                        "=wait; otherwise mount it read-only, or set " SW_LABEL_MOUNT
                        "%s=disposable or shared",
                        m->service, m->host_path, name, m->target));
}

/* A label of the new service comes too late, because the folder has no record yet. */
static void check_path_of_dropped(const struct data_change *c, const struct view_node *node,
                                  const Swarm__V1__NodeMount *m, struct data_answer *a)
{
    char name[FOLDER_NAME_BYTES];

    if (m->remote || !mounts_path(c->next, m->host_path) || !volume_policy_follows(c->next) ||
        local_volume_any(c->next->task) || !allows_other_node(c, node) ||
        (folder_any(c->next, c->next->task) &&
         volume_record(c->view, folder_name(m->host_path, name)) != NULL))
        return;
    (void)check_warn(a, sw_asprintf("service %s has data in %s on %s, but service %s may start on "
                                    "another node. Give it the constraint node.hostname==%s",
                                    m->service, m->host_path, volume_node_name(node),
                                    c->next->annotations->name, volume_node_name(node)));
}

/* @s is the service that changes, or a dropped one. Return: true if @node has caused a line. */
static bool check_node(const struct data_change *c, const struct view_service *s,
                       const struct view_node *node, struct data_answer *a)
{
    const Swarm__V1__NodeDescription *d = node != NULL ? node->n->description : NULL;
    const Swarm__V1__ServiceSpec *spec = c->next != NULL ? c->next : s->s->spec;
    const size_t before = a->warnings.n;

    for (size_t i = 0; d != NULL && i < d->n_mounts; i++) {
        const Swarm__V1__NodeMount *m = d->mounts[i];

        if (m->content != SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA ||
            strcmp(m->service, s->s->spec->annotations->name) != 0 || is_declared(spec, m))
            continue;
        if (m->host_path[0] == '\0')
            check_anonymous(c, node, m, a);
        else
            (s == c->service ? check_path : check_path_of_dropped)(c, node, m, a);
    }
    return a->warnings.n > before;
}

/* A large service gets the lines of one node. */
static void check_tasks(const struct data_change *c, const struct view_service *s,
                        struct data_answer *a)
{
    size_t n = 0;

    for (struct sw_list *l = s->tasks.prev; l != &s->tasks; l = l->prev) {
        if (n++ == 4 * CHECK_SLOTS_MAX ||
            check_node(c, s, sw_list_entry(l, struct view_task, of_service)->node, a))
            return;
    }
}

void check_task_mounts(const struct data_change *c, struct data_answer *a)
{
    const struct view_service *s;

    check_label_covers_volumes(c, a);
    check_backup_labels(c, a);
    if (c->service != NULL) {
        check_tasks(c, c->service, a);
        return;
    }
    for (const char *rest = c->dropped; (s = rename_next_dropped(c->view, &rest)) != NULL;) {
        if (rename_runs_same_program(s->s->spec, c->next))
            check_tasks(c, s, a);
    }
}

/* Nodes keep anonymous volumes after their tasks have left the history. */
void check_service_removal(const struct data_change *c, struct data_answer *a)
{
    sw_list_each(l, view_list(c->view, VIEW_NODE))
    {
        (void)check_node(c, c->service, view_as_node(sw_list_entry(l, struct view_object, link)),
                         a);
    }
}

static bool admits(const Swarm__V1__Node *node, const Swarm__V1__ServiceSpec *spec)
{
    return node->spec->availability != SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN &&
           check_allows(spec, node);
}

static bool is_evicted(const struct data_change *c, const Swarm__V1__ServiceSpec *spec)
{
    Swarm__V1__Node next = *c->node->n;
    Swarm__V1__NodeSpec next_spec = *c->next_node;

    next.spec = &next_spec;
    next.role = next_spec.desired_role;
    return admits(c->node->n, spec) && !admits(&next, spec);
}

/* Return: for sw_free(). */
static char *describe_left(const struct view_node *node, const Swarm__V1__NodeMount *m)
{
    if (m->host_path[0] == '\0')
        return sw_asprintf(
            "service %s has data in its anonymous volume at %s on %s, and its task starts "
            "elsewhere without it. "
            "Save it with \"swarm volume export %s/%s\", or set the service label " SW_LABEL_MOUNT
            "%s=disposable",
            m->service, m->target, volume_node_name(node), volume_node_name(node), m->volume,
            m->target);
    return sw_asprintf(
        "service %s has data in %s on %s, and its task may start elsewhere without it. The service "
        "label " SW_LABEL_LOST_VOLUME
        "=wait keeps a task with its folders; if that is not needed, set " SW_LABEL_MOUNT
        "%s=disposable or shared",
        m->service, m->host_path, volume_node_name(node), m->target);
}

/* The tasks of a global service have nowhere else to go, so they leave nothing. */
void check_node_mounts(const struct data_change *c, struct data_answer *a)
{
    const Swarm__V1__NodeDescription *d = c->node->n->description;

    for (size_t i = 0; d != NULL && i < d->n_mounts; i++) {
        const Swarm__V1__NodeMount *m = d->mounts[i];
        const struct view_service *s =
            view_as_service(view_by_name(c->view, VIEW_SERVICE, m->service));
        const Swarm__V1__ServiceSpec *spec = s != NULL ? s->s->spec : NULL;
        const bool is_path = m->host_path[0] != '\0';

        if (s == NULL || m->content != SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA || m->remote ||
            m->ended || !volume_policy_follows(spec) || is_declared(spec, m) ||
            (is_path && folder_any(spec, spec->task) && !only_names(spec, m->volume)) ||
            (c->next_node != NULL && !is_evicted(c, spec)))
            continue;
        (void)check_warn(a, describe_left(c->node, m));
    }
}
