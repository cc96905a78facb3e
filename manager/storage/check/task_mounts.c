/* SPDX-License-Identifier: Apache-2.0
 * task_mounts.c - anonymous volumes and paths of the host, whose data a service's next task may not find.
 * A mount counts unless its node has reported that it holds no data (node_mount_may_have_data()). */
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/storage/check/parts.h"
#include "manager/view/description.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_compare.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/policy.h"
#include "manager/volume/rename.h"
#include "proto/data_mount.h"

#define OR_DISPOSABLE                                                                              \
    "; if that data may be lost, set the service label " SW_LABEL_MOUNT "%s=disposable"

static bool mounts_path(const Swarm__V1__ServiceSpec *spec, const char *path)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        const char *own = data_mount_host_path(c->mounts[i]);

        /* The node reports a template as it has expanded it. */
        if (own != NULL && (strcmp(own, path) == 0 || (strstr(own, "{{") != NULL &&
                                                       strncmp(own, path, strcspn(own, "{")) == 0)))
            return true;
    }
    return false;
}

static bool allows_other_node(const struct data_change *c, const struct view_node *node)
{
    sw_list_each(l, view_list(c->view, VIEW_NODE))
    {
        const struct view_object *o = sw_list_entry(l, struct view_object, link);

        if (o != node->o && volume_drain_allows(c->next->task, o->msg))
            return true;
    }
    return false;
}

/* A new placement alone replaces only the tasks on the nodes that it excludes. */
static bool replaces_tasks(const struct data_change *c)
{
    const Swarm__V1__ServiceSpec *was = c->service != NULL ? c->service->s->spec : NULL;

    return was == NULL || c->ends_tasks || !spec_is_current_but_placement(was->task, c->next) ||
           !spec_same_endpoint(was->endpoint, c->next->endpoint);
}

static bool scales_down(const struct data_change *c)
{
    return mode_replicas(c->next) < mode_replicas(c->service->s->spec);
}

/* True if the update of a service or a node takes the tasks of @s off @node. They stay with a volume
 * that should move, because the other data blocks that (manager/storage/move/other_mounts.h). */
static bool is_evicted(const struct data_change *c, const struct view_service *s,
                       const struct view_node *node)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };
    Swarm__V1__ServiceSpec spec = *(c->next != NULL ? c->next : s->s->spec);
    Swarm__V1__NodeSpec node_spec = *(c->next_node != NULL ? c->next_node : node->n->spec);
    Swarm__V1__Service stored = *s->s;
    Swarm__V1__Node next = *node->n;
    const struct view_service then = { .o = s->o, .s = &stored };

    stored.spec = &spec;
    next.spec = &node_spec;
    next.role = c->next_node != NULL ? node_spec.desired_role : next.role;
    local_volumes_of_slot(c->view, &spec, s->o->id, 1, &volumes);
    return volume_policy_follows(&spec) && !volume_drain_applies(node, NULL, s, NULL) &&
           volume_drain_applies(node, &next, &then, NULL) &&
           !volume_drain_awaits(&(struct volume_batch){ .view = c->view }, node, &next, &then,
                                &volumes);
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

static bool waits(const struct data_change *c, const Swarm__V1__ServiceSpec *spec)
{
    return volume_policy_wait_ns(c->view, spec, NULL, NULL) != 0;
}

static void warn_of_own_options(const struct data_change *c, const struct view_node *node,
                                const char *volume, const char *target, struct data_answer *a)
{
    if (volume_policy_follows(c->next) && allows_other_node(c, node))
        (void)check_warn(
            a,
            sw_asprintf(
                "volume %s on %s has driver options that service %s lacks, so " SW_LABEL_LOST_VOLUME
                " does not cover it, and tasks may start without its data on other nodes. "
                "If it is bound to a folder, give the mount the same options; if it is "
                "network storage, set the service label " SW_LABEL_MOUNT "%s=shared",
                volume, view_node_name(node), c->next->annotations->name, target));
}

/* The leader learns that a node's volume has options, but not which. The first node is enough. */
static void check_label_covers_volumes(const struct data_change *c, struct data_answer *a)
{
    const Swarm__V1__ServiceSpec *was = c->service != NULL ? c->service->s->spec : NULL;
    const Swarm__V1__ContainerSpec *spec = c->next->task->container;

    for (size_t i = 0; waits(c, c->next) && i < SW_MIN(spec->n_mounts, CHECK_MOUNTS_MAX); i++) {
        const char *name = spec->mounts[i]->source;

        if (!only_names(c->next, name) || (was != NULL && waits(c, was) && only_names(was, name)))
            continue;
        sw_list_each(l, view_list(c->view, VIEW_NODE))
        {
            const struct view_node *node = view_as_node(sw_list_entry(l, struct view_object, link));
            const Swarm__V1__NodeVolume *there = local_volume_on(node, name);

            if (there != NULL && there->mounted) {
                warn_of_own_options(c, node, name, spec->mounts[i]->target, a);
                break;
            }
        }
    }
}

/* ---- one mount on one node ------------------------------------------------------------------- */

/* @data is a clause that names the service, the mount and the node. */
static void check_anonymous(const struct data_change *c, const struct view_service *s,
                            const struct view_node *node, const Swarm__V1__NodeMount *m,
                            const char *data, struct data_answer *a)
{
    if ((c->next != NULL && replaces_tasks(c)) || is_evicted(c, s, node))
        (void)check_warn(
            a,
            sw_asprintf("%s, and its new tasks start without the data. Save it with \"swarm "
                        "volume export %s/%s\"" OR_DISPOSABLE,
                        data, view_node_name(node),
                        description_hostname_is_plain(m->volume) ? m->volume : "NAME", m->target));
    else if (c->next != NULL && scales_down(c))
        (void)check_warn(
            a, sw_asprintf("the replicas that service %s loses will not get the data in their "
                           "anonymous volumes at %s back. \"swarm status --all\" names those "
                           "volumes" OR_DISPOSABLE,
                           m->service, m->target, m->target));
}

/* An update that allows the node keeps the task with its folder. constraints.c and node_update.c warn of the
 * folders that a task waits for. */
static void check_path(const struct data_change *c, const struct view_service *s,
                       const struct view_node *node, const Swarm__V1__NodeMount *m,
                       const char *data, struct data_answer *a)
{
    const Swarm__V1__ServiceSpec *spec = c->next != NULL ? c->next : s->s->spec;
    const bool was_mounted = mounts_path(s->s->spec, m->host_path);
    char name[FOLDER_NAME_BYTES];

    if (only_names(spec, m->volume)) {
        if (is_evicted(c, s, node))
            (void)check_warn(
                a, sw_asprintf("%s, and its task may start elsewhere without it" OR_DISPOSABLE,
                               data, m->target));
        else if (c->next != NULL && replaces_tasks(c))
            warn_of_own_options(c, node, m->volume, m->target, a);
    } else if (was_mounted && !mounts_path(spec, m->host_path)) {
        (void)check_warn(a, sw_asprintf("%s, which it no longer mounts", data));
    } else if (was_mounted && !volume_policy_follows(spec) && is_evicted(c, s, node)) {
        (void)check_warn(
            a, sw_asprintf("%s, and its task may start elsewhere without it. To return to it, undo "
                           "this change and run \"swarm volume use %s/%s\", which gives up what "
                           "the task has written since" OR_DISPOSABLE,
                           data, view_node_name(node), folder_name_of_report(s, node, m, name),
                           m->target));
    }
}

/* A new service inherits only the folders that it waits for. */
static void check_path_of_dropped(const struct data_change *c, const struct view_service *s,
                                  const struct view_node *node, const Swarm__V1__NodeMount *m,
                                  const char *data, struct data_answer *a)
{
    /* With a constraint, several replicas would all write to that folder. */
    const bool is_single = mode_replicas(c->next) <= 1;
    char name[FOLDER_NAME_BYTES];

    if (!mounts_path(c->next, m->host_path) || !volume_policy_follows(c->next) ||
        local_volume_any(c->next->task) || !allows_other_node(c, node) ||
        (volume_record(c->view, folder_name_of_report(s, node, m, name)) != NULL))
        return;
    (void)check_warn(a, sw_asprintf("%s, but service %s may start on another node%s%s", data,
                                    c->next->annotations->name,
                                    is_single ? ". Give it the constraint node.hostname==" : "",
                                    is_single ? view_node_name(node) : ""));
}

static void check_mount(const struct data_change *c, const struct view_service *s,
                        const struct view_node *node, const Swarm__V1__NodeMount *m,
                        struct data_answer *a)
{
    const bool is_path = m->host_path[0] != '\0';
    const bool is_known = m->content == MOUNT_CONTENT(HAS_DATA);
    SW_CLEANUP(sw_free_ptr) char *data = NULL;

    if (!node_mount_may_have_data(m) ||
        check_is_declared(c->next != NULL ? c->next : s->s->spec, m->target, is_path))
        return;
    data =
        sw_asprintf("service %s %s data in %s%s on %s", m->service, is_known ? "has" : "may have",
                    is_path ? m->host_path : "its anonymous volume at ", is_path ? "" : m->target,
                    view_node_name(node));
    if (c->node == NULL && c->next == NULL) {
        if (!is_path)
            (void)check_warn(
                a, sw_asprintf("%s. Removing the service deletes that volume, unlike a named one",
                               data));
    } else if (c->node == NULL && s != c->service && is_path) {
        check_path_of_dropped(c, s, node, m, data, a);
    } else if (c->node != NULL && c->next_node == NULL) {
        /* The tasks of a global service have nowhere else to go, so they leave nothing. */
        if (!m->ended && volume_policy_follows(s->s->spec))
            (void)check_warn(a, sw_asprintf("%s, which stays on that machine", data));
    } else if (!m->ended) {
        (is_path ? check_path : check_anonymous)(c, s, node, m, data, a);
    }
}

/* ---- the reports ----------------------------------------------------------------------------- */

/* @only may be NULL. */
static void check_report(const struct data_change *c, const struct view_service *only,
                         const struct view_node *node, struct data_answer *a)
{
    const Swarm__V1__NodeMount *m;

    for (size_t i = 0; (m = node_mount_at(node->n, i)) != NULL; i++) {
        const struct view_service *s =
            only != NULL ? only : view_as_service(view_by_name(c->view, VIEW_SERVICE, m->service));

        if (s != NULL && strcmp(m->service, s->s->spec->annotations->name) == 0)
            check_mount(c, s, node, m, a);
    }
}

static bool is_reported(const Swarm__V1__Node *n, const char *service,
                        const Swarm__V1__Mount *mount)
{
    const Swarm__V1__NodeMount *m;
    const char *path = data_mount_host_path(mount);

    for (size_t i = 0; (m = node_mount_at(n, i)) != NULL; i++) {
        if (strcmp(m->service, service) == 0 && strcmp(m->target, mount->target) == 0 &&
            (path == NULL || strstr(path, "{{") != NULL || strcmp(m->host_path, path) == 0))
            return true;
    }
    return false;
}

/* A report lacks a mount of @t if it is truncated, or older than the task.
 * Only the node knows of an image's VOLUME. Those with data come first in a report, so they are missing
 * only if it is truncated among them. */
static void check_unreported(const struct data_change *c, const struct view_task *t,
                             struct data_answer *a)
{
    const Swarm__V1__ServiceSpec *spec = t->service->s->spec;
    const Swarm__V1__Node *n = t->node->n;
    const Swarm__V1__NodeMount *last;

    if (status_ended(t->t) || !local_volume_task_has_run(t->t))
        return;
    for (size_t i = 0; i < spec->task->container->n_mounts; i++) {
        const Swarm__V1__Mount *mount = spec->task->container->mounts[i];
        const char *host_path = data_mount_host_path(mount);
        SW_CLEANUP(sw_free_ptr) char *path = sw_strdup(host_path != NULL ? host_path : "");
        Swarm__V1__NodeMount unknown = SWARM__V1__NODE_MOUNT__INIT;

        unknown.service = spec->annotations->name;
        unknown.target = mount->target;
        unknown.host_path = path;
        if (!mount->read_only && node_mount_may_have_data(&unknown) &&
            !is_reported(n, unknown.service, mount))
            check_mount(c, t->service, t->node, &unknown, a);
    }
    if (!node_mounts_are_truncated(n))
        return;
    last = node_mount_at(n, n->description->n_mounts - 2);
    if ((last == NULL || (last->host_path[0] == '\0' && node_mount_may_have_data(last))) &&
        ((c->next != NULL ? replaces_tasks(c) || scales_down(c) : c->next_node == NULL) ||
         is_evicted(c, t->service, t->node)))
        (void)check_warn(
            a,
            sw_asprintf("the report of node %s about its anonymous volumes is incomplete, so this "
                        "change may leave or delete data that is not listed here",
                        view_node_name(t->node)));
}

/* @s is the service that changes, or a dropped one. */
static void check_tasks(const struct data_change *c, const struct view_service *s,
                        struct data_answer *a)
{
    SW_CLEANUP(sw_map_fini) struct sw_map seen = { 0 };

    sw_list_each(l, &s->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

        if (t->node == NULL)
            continue;
        if (sw_map_get(&seen, t->t->node) == NULL)
            check_report(c, s, t->node, a);
        sw_map_set(&seen, t->t->node, a);
        check_unreported(c, t, a);
    }
}

void check_task_mounts(const struct data_change *c, struct data_answer *a)
{
    const struct view_service *s;

    check_label_covers_volumes(c, a);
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
        check_report(c, c->service, view_as_node(sw_list_entry(l, struct view_object, link)), a);
    }
    check_tasks(c, c->service, a);
}

void check_node_mounts(const struct data_change *c, struct data_answer *a)
{
    check_report(c, NULL, c->node, a);
    sw_list_each(l, &c->node->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);

        if (t->service != NULL)
            check_unreported(c, t, a);
    }
}
