/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/stack/conversions.h"

#include <string.h>

#include "common/base/array.h"
#include "common/base/time.h"
#include "common/json/member.h"
#include "common/project/mount.h"
#include "manager/service/scheduler/constraint.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/storage/replication/replicator.h"
#include "manager/view/each.h"
#include "manager/view/job/one_off.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/view/rollout.h"
#include "manager/view/slot_mount.h"
#include "manager/volume/folder.h"
#include "manager/volume/logs/untied.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/policy.h"
#include "manager/volume/project.h"
#include "manager/volume/replicated/mount.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/data_mount.h"
#include "proto/pb.h"
#include "proto/replica_size.h"

#define STARTING_NS (120 * SW_NS_PER_S) /* then the user is told why a task is not stopped */
#define REASONS_MAX 3

#define each_conversion(c, p)                                                                      \
    for (struct conversion *const *at_ = (p)->v, *c; at_ != (p)->v + (p)->n && (c = *at_); at_++)

/* @text is owned. The first one is kept. */
static void set_once(char **field, char *text)
{
    if (*field == NULL)
        *field = text;
    else
        sw_free(text);
}

static const struct view_service *stored_of(const struct conversions *p, size_t user)
{
    return view_service_by_name(p->view, p->specs[user]->annotations->name);
}

/* ---- the volumes of the services ------------------------------------------------------------- */

static struct conversion *add_user(struct conversions *p, const char *name, size_t user)
{
    struct conversion *c = sw_strmap_get(&p->by_name, name);

    if (c == NULL) {
        c = sw_calloc(1, sizeof(*c) + strlen(name) + 1);
        sw_strmap_set(&p->by_name, strcpy(c->name, name), c);
        pb_add(&p->n, &p->v, c);
    }
    if (c->users.n == 0 || c->users.v[c->users.n - 1] != user)
        keys_push(&c->users, user);
    return c;
}

static void add_mount(struct conversions *p, size_t user, const Swarm__V1__Mount *m,
                      const char *name)
{
    const Swarm__V1__ServiceSpec *spec = p->specs[user];
    struct conversion *c = add_user(p, name, user);

    c->mount = m;
    c->is_data |= m->replicated;
    c->is_ordinary |= m->replicated && !m->read_only && !volume_mount_is_of_project(m);
    c->has_replicated_mount |= m->replicated;
    c->names_driver |= replicated_mount_names_driver(m);
    c->may_stay_empty |= !volume_mount_is_of_project(m) || mode_replicas(spec) > 1 ||
                         sw_project_part(spec->task->container, m, 1) != NULL;
}

/* The volume of a slot that has no task would make the mount of all slots replicated again. */
static void add_unused_slots(struct conversions *p, size_t user)
{
    const Swarm__V1__ContainerSpec *container = p->specs[user]->task->container;

    for (size_t i = 0; i < container->n_mounts; i++) {
        const Swarm__V1__Mount *m = container->mounts[i];

        if (!m->replicated || strstr(m->source, "{{") == NULL)
            continue;
        replicated_volume_each(r, p->view)
        {
            if (replicated_source_yields(p->view, p->specs[user], m->source, r->name))
                add_mount(p, user, m, r->name);
        }
    }
}

static void add_slot(struct conversions *p, size_t user, uint64_t slot)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };
    const Swarm__V1__ServiceSpec *spec = p->specs[user];
    const Swarm__V1__ContainerSpec *container = spec->task->container;
    const char *id = stored_of(p, user) != NULL ? stored_of(p, user)->o->id : NULL;

    local_data_of_slot(p->view, spec, id, slot, &data);
    for (size_t i = 0; i < data.n; i++) {
        struct conversion *c = add_user(p, data.names[i], user);

        c->is_data |= !(data.flags[i] & LOCAL_NOT_DATA) && !volume_ties_nothing(p->view, c->name);
        c->is_ordinary |= (data.flags[i] & LOCAL_ORDINARY) && !folder_is_name(c->name);
    }
    for (size_t i = 0; i < container->n_mounts; i++) {
        const Swarm__V1__Mount *m = container->mounts[i];
        SW_CLEANUP(sw_free_ptr)
        char *name = m->replicated || data_mount_kind(m) == DATA_MOUNT_NAMED
                         ? replicated_mount_name(m, spec->annotations, id, slot)
                         : NULL;

        if (name != NULL)
            add_mount(p, user, m, name);
    }
}

static void add_slots(struct conversions *p, size_t user)
{
    const Swarm__V1__ServiceSpec *spec = p->specs[user];
    const struct view_service *s = stored_of(p, user);
    const uint64_t first = mode_is_replicated(spec) ? 1 : 0;

    add_slot(p, user, first);
    if (p->setting == STACK_REPLICATION(UNDOING))
        add_unused_slots(p, user);
    if (s == NULL ||
        !(replicated_mounts_any(spec->task) || local_data_any(p->view, s->s, spec->task)))
        return;
    service_each_task(task, s)
    {
        const Swarm__V1__Task *t = task->t;

        if (t->slot != first && task_is_live(t))
            add_slot(p, user, t->slot);
    }
}

/* The specifications may be those of a request, so this reads what runs now. */
static void add_stored_mounts(struct conversions *p, const Swarm__V1__ServiceSpec *spec)
{
    const bool is_own = stack_owns(p->stack, spec->annotations);

    for (size_t i = 0; spec->task->container != NULL && i < spec->task->container->n_mounts; i++) {
        const Swarm__V1__Mount *m = spec->task->container->mounts[i];
        const bool is_template = is_own && strstr(m->source, "{{") != NULL;
        struct conversion *named = sw_strmap_get(&p->by_name, m->source);

        if (m->type != SWARM__V1__MOUNT__TYPE__VOLUME)
            continue;
        for (size_t k = 0; is_template && k < p->n; k++)
            p->v[k]->has_local_mount |=
                !m->replicated && replicated_source_yields(p->view, spec, m->source, p->v[k]->name);
        if (named != NULL && is_own)
            named->has_local_mount |= !m->replicated;
        else if (named != NULL)
            set_once(
                &named->obstacle,
                sw_asprintf("service %s of another stack mounts it too\n"
                            "  To stop both for the conversion, run: swarm volume convert %s %s",
                            spec->annotations->name, named->name,
                            m->replicated ? "local" : REPLICATED_DRIVER));
    }
}

static size_t root_of(size_t *parents, size_t i)
{
    while (parents[i] != i)
        i = parents[i] = parents[parents[i]];
    return i;
}

/* Union-find over the services. */
static void find_groups(const struct conversions *p)
{
    SW_CLEANUP(sw_free_ptr) size_t *parents = sw_calloc(p->n_specs + 1, sizeof(*parents));

    for (size_t i = 0; i < p->n_specs; i++) {
        parents[i] = i;
        for (size_t k = 0; k < i; k++) {
            if (volume_services_share_node(p->specs[i], p->specs[k]))
                parents[root_of(parents, i)] = root_of(parents, k);
        }
    }
    each_conversion(c, p)
    {
        const size_t root = root_of(parents, c->users.v[0]);

        for (size_t i = 1; (c->action != CONVERSION_NONE || c->record != NULL) && i < c->users.n;
             i++)
            parents[root_of(parents, c->users.v[i])] = root;
    }
    each_conversion(c, p) c->group = root_of(parents, c->users.v[0]);
}

/* ---- the action ------------------------------------------------------------------------------ */

/* A mount of an external volume has no labels. */
static bool is_external(const struct conversions *p, const struct conversion *c)
{
    const Swarm__V1__Annotations labelled = {
        .labels = c->mount != NULL ? c->mount->volume_labels : NULL,
        .n_labels = c->mount != NULL ? c->mount->n_volume_labels : 0,
    };

    return c->mount != NULL && !slot_mount_is_added(c->mount) && !stack_owns(p->stack, &labelled);
}

static enum conversion_action action_for_record(const struct conversions *p,
                                                const struct conversion *c, bool is_local)
{
    if (c->record->to_local != 0 || c->names_driver || is_external(p, c) || c->obstacle != NULL)
        return CONVERSION_NONE;
    if (p->setting == STACK_REPLICATION(UNDOING))
        return p->has_failed ? CONVERSION_NONE : CONVERSION_REVERT;
    if (p->setting == STACK_REPLICATION(OFF) || !is_local)
        return CONVERSION_NONE;
    /* The failure of another slot has made the mount local again; or a restored service is older than the volume. */
    return p->has_failed ? CONVERSION_REVERT : CONVERSION_CONVERT;
}

static enum conversion_action choose_action(const struct conversions *p, const struct conversion *c)
{
    const struct view *v = p->view;
    const Swarm__V1__NodeVolume *listed = local_volume_on(c->holder, c->name);
    const Swarm__V1__VolumeCopy *written = replicated_volume_local_data(v, c->name);
    const bool is_on = p->setting == STACK_REPLICATION(ON) && !p->has_failed;
    const bool is_imported =
        listed != NULL && listed->identity != NULL && listed->identity->imported_ns != 0;
    const bool has_files = written != NULL || is_imported ||
                           (listed != NULL && listed->content == MOUNT_CONTENT(HAS_DATA));
    const bool has_home = volume_has_current_copy(volume_record(v, c->name));
    const bool is_local = c->has_local_mount || c->mount == NULL;

    if (!c->is_data || (listed != NULL && (listed->mounted || listed->driver[0] != '\0')) ||
        (written != NULL && folder_is_exempt(view_node(v, written->node), c->name)))
        return CONVERSION_NONE;
    if (c->record != NULL)
        return action_for_record(p, c, is_local);
    /* If the driver was added to a volume that tasks have used, only the user's command converts it. */
    if (!is_on)
        return !is_local && c->has_replicated_mount && is_imported && !has_home ? CONVERSION_ADOPT
                                                                                : CONVERSION_NONE;
    /* The local mount of a service that has never run stands for nothing yet. */
    if ((is_local && (c->mount == NULL || listed != NULL || has_home)) ||
        local_volume_is_in_use(v, c->holder, c->name) || (written != NULL && listed == NULL))
        return has_files || c->is_ordinary ? CONVERSION_CONVERT : CONVERSION_NONE;
    if (listed != NULL) /* a node deletes a project's volume that is unwritten */
        return has_files || c->is_ordinary ? CONVERSION_ADOPT : CONVERSION_NONE;
    return c->is_ordinary || c->has_replicated_mount || !c->may_stay_empty ||
                   json_object_get(p->sizes, c->name) != NULL
               ? CONVERSION_CREATE
               : CONVERSION_NONE;
}

/* ---- obstacles, for sw_free() ---------------------------------------------------------------- */

static char *check_user(const struct conversion *c, const Swarm__V1__ServiceSpec *spec)
{
    const bool is_shared_name = c->mount != NULL && strstr(c->mount->source, "{{") == NULL;

    if (!volume_policy_follows(spec) && !mode_is_replicated_job(spec))
        return sw_asprintf("service %s has another one on each node\n"
                           "  If its data may be lost, give the service the label "
                           "swarm.mount.PATH=disposable. Otherwise run it on one node.",
                           spec->annotations->name);
    if (is_shared_name && !c->names_driver && volume_policy_spreads(spec) &&
        mode_replicas(spec) > 1)
        return sw_asprintf("each replica of service %s has another one\n"
                           "  Put {{.Task.Slot}} into its name.",
                           spec->annotations->name);
    return NULL;
}

/* Another replica would get a new volume in the same stop, which hides what its task writes when it ends. */
static const struct conversion *unwritten_slot(const struct conversions *p,
                                               const struct conversion *c)
{
    const size_t n_prefix = (size_t)(strrchr(c->name, '.') + 1 - c->name);

    each_conversion(other, p)
    {
        if (other->mount == NULL && other->action == CONVERSION_NONE && other->record == NULL &&
            strncmp(other->name, c->name, n_prefix) == 0 &&
            strchr(other->name + n_prefix, '.') == NULL)
            return other;
    }
    return NULL;
}

static char *check_volume(const struct conversions *p, const struct conversion *c)
{
    const struct view *v = p->view;
    const Swarm__V1__VolumeCopy *home = replicated_volume_local_data(v, c->name);
    const struct view_node *other =
        c->holder != NULL ? replicated_volume_namesake(v, c->name, c->holder->o->key) : NULL;
    char *why = NULL;
    struct sw_err err;

    if (folder_is_name(c->name))
        return sw_strdup("it is on the host\n"
                         "  Mount a volume or a path of the project in its place, and bring the "
                         "data with --import.\n"
                         "  If its data may be lost, give the service the label "
                         "swarm.mount.PATH=disposable.");
    if (is_external(p, c) && !c->names_driver)
        return sw_asprintf("it is external\n  Run: swarm volume convert %s replicated", c->name);
    for (size_t i = 0; why == NULL && i < c->users.n; i++)
        why = check_user(c, p->specs[c->users.v[i]]);
    if (why != NULL || c->action == CONVERSION_CREATE || c->record != NULL)
        return why;
    if (c->mount == NULL && strchr(c->name, '.') != NULL && unwritten_slot(p, c) != NULL)
        return sw_asprintf("the other replica has not written to %s yet\n"
                           "  If the data may be lost, give the service the label "
                           "swarm.mount.PATH=disposable. Otherwise wait, or declare a volume.",
                           unwritten_slot(p, c)->name);
    if (c->holder == NULL)
        return home != NULL ? sw_asprintf("%s does not list it", home->hostname)
                            : sw_strdup("no node lists it");
    if (other != NULL)
        return sw_asprintf("%s and %s both have a copy\n"
                           "  Find the one that is not current with \"swarm volume ls "
                           "--all-nodes\", and remove it: swarm volume rm NODE/%s",
                           view_node_name(c->holder), view_node_name(other), c->name);
    if (moving_volume_find(v, c->name, 0) != NULL)
        return sw_strdup("it is being moved");
    return replicated_source_check_copy(v, c->name, c->holder, &err) < 0 ? sw_strdup(err.msg)
                                                                         : NULL;
}

static bool needs_nodes(const struct conversion *c)
{
    return c->action != CONVERSION_NONE && c->record == NULL;
}

/* Return: a text that follows the node's name, or NULL. */
static char *check_node(const struct conversions *p, size_t group, const struct view_node *n,
                        uint64_t bytes)
{
    const Swarm__V1__ReplicaReports *reports = replicator_reports(p->replicator, n->o->key);

    if (!node_is_ready(n->n) || !node_is_active(n->n))
        return sw_strdup(node_is_ready(n->n) ? " is drained or paused" : " is down");
    if (node_reboot_is_planned(n->n))
        return sw_strdup(" is being rebooted");
    each_conversion(c, p)
    {
        for (size_t i = 0; c->group == group && i < c->users.n; i++) {
            const Swarm__V1__ServiceSpec *spec = p->specs[c->users.v[i]];

            if ((needs_nodes(c) || c->record != NULL) && !mode_is_job(spec) &&
                !(volume_drain_allows(spec->task, n->n) &&
                  constraint_match_platform(spec->task->placement, n->n)))
                return sw_asprintf(" is excluded by the placement of service %s",
                                   spec->annotations->name);
        }
    }
    if (reports == NULL)
        return sw_strdup(" has not reported yet");
    if (reports->unsupported[0] != '\0')
        return sw_asprintf(": %s", reports->unsupported);
    return reports->free_bytes >= bytes
               ? NULL
               : sw_asprintf(" has %llu MiB of free disk space, and needs %llu MiB",
                             (unsigned long long)(reports->free_bytes / REPLICA_MIB),
                             (unsigned long long)(bytes / REPLICA_MIB));
}

/* The replicator chooses the nodes, but only once tasks wait for that. This tells beforehand whether it can.
 * @taken: node key -> the MiB that earlier groups would get there. */
static char *check_nodes(const struct conversions *p, const struct conversion *first,
                         struct sw_map *taken)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf reasons = SW_BUF_INIT;
    const struct view_node *holder = NULL;
    uint64_t bytes = 0, chosen[2] = { 0 };
    size_t n_refused = 0;

    each_conversion(c, p)
    {
        if (c->group != first->group || !needs_nodes(c))
            continue;
        bytes += replica_size_for((uint64_t)SW_MAX(sw_json_int(p->sizes, c->name), 0), 0);
        holder = holder != NULL ? holder : c->holder;
    }
    view_each_node(n, p->view)
    {
        const uint64_t before = (uintptr_t)sw_map_get(taken, n->o->key) * REPLICA_MIB;
        SW_CLEANUP(sw_free_ptr) char *why = check_node(p, first->group, n, before + bytes);

        if (why != NULL && n == holder)
            return sw_asprintf("its node cannot hold a copy\n  %s%s", view_node_name(n), why);
        if (why != NULL && n_refused++ < REASONS_MAX)
            sw_buf_printf(&reasons, "\n  %s%s", view_node_name(n), why);
        if (why == NULL)
            chosen[n != holder && (holder != NULL || chosen[0] != 0)] = n->o->key;
    }
    if (chosen[1] == 0)
        return sw_asprintf("fewer than two nodes can hold a copy%s", sw_buf_str(&reasons));
    for (size_t i = 0; i < SW_ARRAY_LEN(chosen); i++)
        sw_map_set(taken, chosen[i],
                   (void *)((uintptr_t)sw_map_get(taken, chosen[i]) + bytes / REPLICA_MIB));
    return NULL;
}

/* ---- waits, for sw_free() -------------------------------------------------------------------- */

static bool runs_to_completion(const struct view *v, const struct view_service *s)
{
    const Swarm__V1__StackService *item = stack_member_item(v, s->s);

    return mode_is_job(s->s->spec) || (item != NULL && item->is_step);
}

/* A migration or a dump reaches its database over the network, so the runs of all services of the stack count. */
static char *check_runs(const struct conversions *p)
{
    SW_CLEANUP(sw_map_fini) struct sw_map names = { 0 };

    for (size_t i = 0; i < p->n_specs; i++) {
        const struct view_service *s = stored_of(p, i);

        if (s != NULL)
            sw_map_set(&names, s->o->key, p->specs[i]->annotations->name);
    }
    /* No index has the one-off tasks. */
    view_each(o, p->view, VIEW_TASK)
    {
        const Swarm__V1__Task *t = o->msg;
        const char *name =
            sw_map_get(&names, one_off_of(t) != NULL ? one_off_of(t)->service : t->service);

        if (name == NULL || status_ended(t) || volume_node_is_down(view_node(p->view, t->node)))
            continue;
        if (one_off_of(t) != NULL)
            return sw_asprintf("waiting for the end of \"swarm service run %s\"", name);
        if (runs_to_completion(p->view, view_service(p->view, t->service)))
            return sw_asprintf("waiting for the end of the run of %s", name);
    }
    return NULL;
}

/* For a program that exits and is restarted. Its first run has initialized its files. */
static bool has_completed_once(const struct view_service *s, const Swarm__V1__Task *now)
{
    service_each_task(task, s)
    {
        const Swarm__V1__Task *t = task->t;

        if (t->spec_version == now->spec_version && t->slot == now->slot && t->node == now->node &&
            status_state(t) == SWARM__V1__TASK_STATE__TASK_COMPLETE)
            return true;
    }
    return false;
}

/* A node lists a new project volume before it has examined it, and the record counts that as data meanwhile. */
static bool may_be_unwritten(const struct conversions *p, const struct conversion *c)
{
    const Swarm__V1__NodeVolume *listed = local_volume_on(c->holder, c->name);

    return c->action == CONVERSION_CONVERT && c->mount != NULL && !c->is_ordinary &&
           volume_mount_is_of_project(c->mount) && listed != NULL &&
           listed->content != MOUNT_CONTENT(HAS_DATA) &&
           replicated_volume_local_data(p->view, c->name) != NULL;
}

static char *describe_silent_writer(const struct conversion *c, const char *service)
{
    return sw_asprintf(
        "service %s listens on no TCP port, so it may still be initializing its data\n"
        "  Wait until it listens. If it never does, and may be stopped now, run: "
        "swarm volume convert %s %s",
        service, c->name, c->action == CONVERSION_REVERT ? "local" : REPLICATED_DRIVER);
}

/* A database that is stopped during its first initialization skips the rest of it afterwards. Only its TCP port
 * shows the end of that: no time is long enough, and "pg_isready" passes meanwhile. A database does not share its files
 * with another server, so a silent task beside one is a worker. This may set c->obstacle. */
static char *check_tasks(const struct conversions *p, struct conversion *c)
{
    const char *silent = NULL;
    bool has_server = false;

    for (size_t i = 0; i < c->users.n; i++) {
        const struct view_service *s = stored_of(p, c->users.v[i]);
        const char *name = p->specs[c->users.v[i]]->annotations->name;

        if (s == NULL)
            continue;
        if (rollout_is_active(s->s) || rollout_awaits_promotion(s->s))
            return sw_asprintf("waiting for the update of service %s", name);
        service_each_task(task, s)
        {
            const Swarm__V1__Task *t = task->t;
            bool is_new;

            if (status_ended(t))
                continue;
            if (runs_to_completion(p->view, s))
                return sw_asprintf("waiting for the end of the run of %s", name);
            if (t->node == 0 || !status_wanted(t))
                continue;
            if (status_state(t) != SWARM__V1__TASK_STATE__TASK_RUNNING)
                return sw_asprintf("waiting for service %s to start", name);
            is_new = p->now_ns - (int64_t)t->status->running_ns < STARTING_NS;
            if (is_new && may_be_unwritten(p, c))
                return sw_asprintf("waiting until %s has examined volume %s",
                                   view_node_name(c->holder), c->name);
            if (local_volume_is_read_only(s->s->spec, c->name))
                continue;
            has_server |= t->status->n_listening > 0;
            if (t->status->n_listening > 0 || has_completed_once(s, t))
                continue;
            if (is_new)
                return sw_asprintf("waiting until service %s listens on a port", name);
            silent = name;
        }
    }
    if (silent == NULL || has_server)
        return NULL;
    set_once(&c->obstacle, describe_silent_writer(c, silent));
    return sw_asprintf("waiting until service %s listens on a port", silent);
}

/* Reading all tasks is costly, so it is done once, and only for a group that nothing else delays. */
static void await_runs(const struct conversions *p)
{
    SW_CLEANUP(sw_free_ptr) char *wait = NULL;

    each_conversion(c, p)
    {
        if (!conversion_stops_tasks(c) || conversions_delay(p, c) != NULL)
            continue;
        if (wait == NULL && (wait = check_runs(p)) == NULL)
            return;
        c->wait = sw_strdup(wait);
    }
}

/* ---- the plan -------------------------------------------------------------------------------- */

void conversions_add_service(struct conversions *p, const Swarm__V1__ServiceSpec *spec)
{
    sw_array_grow(p->specs, p->n_specs, 1);
    p->specs[p->n_specs++] = spec;
}

void conversions_plan(struct conversions *p)
{
    SW_CLEANUP(sw_map_fini) struct sw_map taken = { 0 };
    SW_CLEANUP(sw_map_fini) struct sw_map checked = { 0 }; /* the groups, plus 1 */
    const struct view *v = p->view;

    for (size_t i = 0; i < p->n_specs; i++) {
        if (p->setting != STACK_REPLICATION(OFF) || replicated_mounts_any(p->specs[i]->task))
            add_slots(p, i);
    }
    if (p->n == 0)
        return;
    view_each_service(s, v) add_stored_mounts(p, s->s->spec);
    each_conversion(c, p)
    {
        c->record = replicated_volume_find(v, c->name);
        c->holder = replicated_volume_namesake(v, c->name, 0);
        c->action = choose_action(p, c);
    }
    each_conversion(c, p)
    {
        if (c->action == CONVERSION_NONE)
            sw_free(sw_steal(c->obstacle));
        else if (c->action != CONVERSION_REVERT)
            set_once(&c->obstacle, check_volume(p, c));
        if (conversion_stops_tasks(c))
            c->wait = check_tasks(p, c);
    }
    find_groups(p);
    each_conversion(c, p)
    {
        if (!needs_nodes(c) || c->obstacle != NULL || sw_map_get(&checked, c->group + 1) != NULL)
            continue;
        sw_map_set(&checked, c->group + 1, c);
        c->obstacle = check_nodes(p, c, &taken);
    }
    await_runs(p);
}

void conversions_plan_stored(struct conversions *p, const struct view *v,
                             struct replicator *replicator, const char *name, int64_t now_ns)
{
    SW_CLEANUP(keys_fini) struct keys services = { 0 };
    const Swarm__V1__Stack *s = stack_find(v, name);

    *p = (struct conversions){ .view = v,
                               .replicator = replicator,
                               .now_ns = now_ns,
                               .stack = name,
                               .setting = s->replication,
                               .has_failed = s->replication_error[0] != '\0' };
    stack_list_services(v, name, &services);
    for (size_t i = 0; i < services.n; i++)
        conversions_add_service(p, view_service(v, services.v[i])->s->spec);
    conversions_plan(p);
}

const char *conversions_delay(const struct conversions *p, const struct conversion *of)
{
    const char *wait = NULL;

    each_conversion(c, p)
    {
        if (c->group == of->group && c->obstacle != NULL)
            return c->obstacle;
        if (c->group == of->group && wait == NULL)
            wait = c->wait;
    }
    return wait;
}

void conversions_fini(struct conversions *p)
{
    each_conversion(c, p)
    {
        sw_free(c->obstacle);
        sw_free(c->wait);
        keys_fini(&c->users);
        sw_free(c);
    }
    sw_free(p->v);
    sw_free(p->specs);
    sw_map_fini(&p->by_name);
}
