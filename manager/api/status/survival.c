/* SPDX-License-Identifier: Apache-2.0
 *
 * Data is judged by the records of manager/volume. The nodes' own lists can be minutes late, so they would miss
 * the volumes of a deploy that has just ended. */
#include "manager/api/status/survival.h"

#include <string.h>

#include "common/rules/service/backup_mount.h"
#include "manager/api/status/sections.h"
#include "manager/backup/scheduled/policy/status.h"
#include "manager/service/scheduler/inspect.h"
#include "manager/service/scheduler/policy/move_plan.h"
#include "manager/service/scheduler/spare_capacity.h"
#include "manager/status/problems/disposable.h"
#include "manager/status/problems/verdict/unconfirmed.h"
#include "manager/status/why/text.h"
#include "manager/view/each.h"
#include "manager/view/job/one_off.h"
#include "manager/view/predicates.h"
#include "manager/view/stack/compose.h"
#include "manager/view/stack/migration.h"
#include "manager/view/stack/stack.h"
#include "manager/volume/folder.h"
#include "manager/volume/last_backup.h"
#include "manager/volume/policy.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

#define LOOKS_MAX 20000 /* runs of the scheduler's filters, for the tasks of one node */
#define TASKS_MAX 2000  /* of one service, which is examined in one turn of the loop */
#define WORK_TASK (8 * API_WORK_OBJECT)

/* In the order in which causes are listed. */
static const char *const kinds[] = { "data", "replication", "placement", "image", "unknown" };

struct node_facts {
    Swarm__V1__SnapshotNode *saved; /* NULL until it is needed; so is the next */
    json_t *unplaced;   /* service ID -> a reason for each task that no other node takes */
    bool is_incomplete; /* the search for such nodes has reached its limit */
};

struct check { /* of one service */
    struct survival *s;
    const struct api *a;
    const struct view_service *service;
    const char *name;
    json_t *causes; /* of its stack: text -> cause */
    json_t *saved;  /* likewise: each volume or folder with data -> the time of its backup, or 0 */
    json_t *unwritten; /* likewise: the set of those that are data once a task writes to them */
    json_t *ties;      /* likewise: "SERVICE PATH" -> an element of "Ties" */
    size_t *work;
};

/* @text and @command are owned. The latter may be NULL. */
static json_t *cause_json(const char *kind, char *text, char *command)
{
    json_t *cause = json_pack("{s:s}", "Kind", kind);

    api_put_text(cause, "Text", text);
    api_put_text(cause, "Command", command);
    sw_free(text);
    sw_free(command);
    return cause;
}

static void add_cause(const struct check *c, const char *kind, char *text, char *command)
{
    json_t *cause = cause_json(kind, text, command);

    (void)json_object_set_new(c->causes, json_string_value(json_object_get(cause, "Text")), cause);
}

static struct node_facts *facts_of(const struct check *c, const struct view_node *node)
{
    if (sw_map_get(&c->s->nodes, node->o->key) == NULL)
        sw_map_set(&c->s->nodes, node->o->key, sw_calloc(1, sizeof(struct node_facts)));
    return sw_map_get(&c->s->nodes, node->o->key);
}

/* ---- data ------------------------------------------------------------------------------------ */

/* Return: when @name was last saved from the node with the key @key; 0 if that is not recorded. */
static int64_t saved_ns(const struct check *c, uint64_t key, const char *name)
{
    SW_CLEANUP(sw_free_ptr)
    char *saved_as = folder_is_name(name) ? sw_backup_bind_name(name) : sw_strdup(name);
    const struct view_node *node = view_node(c->a->view, key);
    struct node_facts *facts = node != NULL ? facts_of(c, node) : NULL;

    if (facts != NULL && facts->saved == NULL)
        facts->saved = backup_node_volumes(c->a->view, node);
    for (size_t i = 0; facts != NULL && i < facts->saved->n_volumes; i++) {
        const Swarm__V1__SnapshotVolume *volume = facts->saved->volumes[i];

        if (strcmp(volume->name, saved_as) == 0 && volume->excluded[0] == '\0')
            return volume->saved_ns;
    }
    return 0;
}

/* Of the copies that replicas have under one name, the oldest backup counts. */
static void note_backup(const struct check *c, const char *name, int64_t ns)
{
    const json_t *other = json_object_get(c->saved, name);

    if (other == NULL || ns < json_integer_value(other))
        (void)json_object_set_new_nocheck(c->saved, name, json_integer(ns));
}

/* A node that has not reported its software may have it. */
static bool lacks_drbd(const struct check *c)
{
    size_t n = 0;

    if (c->s->may_have_drbd != 0)
        return c->s->may_have_drbd < 0;
    view_each(o, c->a->view, VIEW_NODE)
    {
        const Swarm__V1__Node *node = o->msg;
        const Swarm__V1__NodeSoftware *s =
            node->description != NULL ? node->description->software : NULL;

        n += s == NULL || ((s->drbd == NULL || s->drbd->installed) &&
                           (s->drbd_utils == NULL || s->drbd_utils->installed));
    }
    c->s->may_have_drbd = n >= SW_MIN(view_count(c->a->view, VIEW_NODE), 2u) ? 1 : -1;
    return c->s->may_have_drbd < 0;
}

/* The only place that says how local data comes to survive. "swarm deploy" would not read the files of "stack deploy"
 * in the same way. */
static void add_local_cause(const struct check *c, const char *name, unsigned flags,
                            const char *hostname)
{
    const Swarm__V1__ServiceSpec *spec = c->service->s->spec;
    const Swarm__V1__Volume *record = volume_record(c->a->view, name);
    const bool is_project = compose_applies(spec);
    const bool converts = !folder_is_name(name) && (is_project || !(flags & LOCAL_OF_SLOT)) &&
                          !mode_is_global(spec) &&
                          (record == NULL || volume_count_homes(record) <= 1);
    const bool needs_drbd = converts && lacks_drbd(c);

    add_cause(c, "data",
              sw_asprintf("%s %s is only on %s%s", folder_noun(name), name, hostname,
                          needs_drbd ? " (replication needs DRBD on two nodes)"
                          : converts || mode_is_global(spec)
                              ? ""
                              : " (mount a volume with the driver \"replicated\" in its place)"),
              !converts    ? NULL
              : needs_drbd ? sw_strdup("swarm node install --all")
              : is_project
                  ? sw_asprintf("swarm deploy --replicate %s", stack_name_of(spec->annotations))
                  : sw_asprintf("swarm volume convert %s replicated", name));
}

static void add_ties(const struct check *c, const char *name, unsigned flags, uint64_t slot)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs paths = { 0 };

    disposable_paths(c->a->view, c->service, slot, name, &paths);
    *c->work += WORK_TASK;
    for (size_t i = 0; i < paths.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *key = sw_asprintf("%s %s", c->name, paths.v[i]);

        (void)json_object_set_new_nocheck(c->ties, key,
                                          json_pack("{s:o,s:o,s:b}", "Service", why_text(c->name),
                                                    "Path", why_text(paths.v[i]), "Named",
                                                    (flags & LOCAL_ORDINARY) != 0));
    }
}

static void add_unknown_volume(const struct check *c, const char *name)
{
    add_cause(c, "unknown",
              sw_asprintf("it is not known whether another node has the data of volume %s", name),
              NULL);
}

/* For the volumes that local_data_of_slot() leaves out. */
static void check_mounts(const struct check *c)
{
    const Swarm__V1__ServiceSpec *spec = c->service->s->spec;
    const Swarm__V1__ContainerSpec *container = spec->task->container;

    for (size_t i = 0; container != NULL && i < container->n_mounts; i++) {
        const Swarm__V1__Mount *m = container->mounts[i];
        const enum data_mount_kind kind = data_mount_kind(m);
        const bool is_unknown =
            kind == DATA_MOUNT_NAMED
                ? strstr(m->source, "{{") != NULL && strstr(m->source, ".Node") != NULL
                : kind == DATA_MOUNT_EXTERNAL && !move_plan_is_network_mount(m);

        if (is_unknown && folder_mount_is_data(spec->annotations, m))
            add_unknown_volume(c, m->source[0] != '\0' ? m->source : m->target);
    }
}

/* True if @node reports that the service has changed the folder @name. A name with a template of the node stands for
 * any path with its beginning, because a node reports the expanded one. */
static bool has_changed(const struct check *c, const struct view_node *node, const char *name)
{
    const Swarm__V1__NodeMount *m;
    const size_t n_compared = strstr(name, "{{") != NULL ? strcspn(name, "{") : strlen(name) + 1;
    char path[FOLDER_NAME_BYTES];

    for (size_t i = 0; (m = node_mount_at(node->n, i)) != NULL; i++) {
        if (m->content == MOUNT_CONTENT(HAS_DATA) && !m->unchanged && m->host_path[0] != '\0' &&
            strcmp(m->service, c->name) == 0 &&
            strncmp(folder_name(m->host_path, path), name, n_compared) == 0)
            return true;
    }
    return false;
}

/* @node: where the slot's task is; or NULL. A service that does not follow its data has no home. */
static void check_local(const struct check *c, const char *name, unsigned flags, uint64_t slot,
                        const struct view_node *node)
{
    const struct view *v = c->a->view;
    const Swarm__V1__ServiceSpec *spec = c->service->s->spec;
    const Swarm__V1__VolumeCopy *home =
        volume_policy_follows(spec) ? volume_home_for(volume_record(v, name), spec, slot) : NULL;
    const Swarm__V1__NodeVolume *listed;
    bool has_data;

    node = home != NULL ? view_node(v, home->node) : node;
    listed = local_volume_on(node, name);
    if ((flags & LOCAL_NOT_DATA) || folder_is_exempt(node, name))
        return;
    if (listed != NULL && (listed->mounted || listed->driver[0] != '\0')) {
        add_unknown_volume(c, name); /* a node does not report the driver options */
        return;
    }
    if (home != NULL || node == NULL)
        has_data = home != NULL && home->has_data;
    else if (folder_is_name(name))
        has_data = has_changed(c, node, name);
    else
        has_data = listed != NULL ? listed->content != MOUNT_CONTENT(EMPTY)
                                  : (flags & LOCAL_ORDINARY) != 0;
    if (has_data) {
        add_local_cause(c, name, flags, home != NULL ? home->hostname : view_node_name(node));
        if (home != NULL)
            add_ties(c, name, flags, slot);
        note_backup(c, name,
                    node != NULL ? saved_ns(c, node->o->key, name)
                                 : volume_last_backup_ns(v, name, home));
    } else if (flags & LOCAL_WRITABLE) {
        /* The path may be a driver option, which the read-only API must not show. */
        (void)json_object_set_new_nocheck(
            c->unwritten, folder_is_name(name) ? "a folder of the host" : name, json_true());
    }
}

/* Return: false if it would not fail over. */
static bool check_replicated(const struct check *c, const char *name)
{
    const struct view *v = c->a->view;
    const Swarm__V1__Resource *stored = resource_find(v, RESOURCE_REPLICATED_VOLUME, name);
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(v, name);
    const char *state =
        record != NULL ? unconfirmed_volume_state(api_unconfirmed(c->a), v, record) : "pending";
    const int64_t ns = record == NULL ? 0
                                      : SW_MAX(saved_ns(c, record->config->primary, name),
                                               saved_ns(c, record->config->standby, name));

    note_backup(c, name, stored != NULL && ns > (int64_t)stored->meta->created_ns ? ns : 0);
    if (strcmp(state, "protected") == 0)
        return true;
    add_cause(c, "replication",
              sw_asprintf("the state of the replicated volume %s is %s", name, state),
              sw_asprintf("swarm volume inspect %s", name));
    return false;
}

/* Return: as check_replicated(), for all volumes of @slot. */
static bool check_data(const struct check *c, uint64_t slot, const struct view_node *node)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };
    const Swarm__V1__ServiceSpec *spec = c->service->s->spec;
    const Swarm__V1__ContainerSpec *container = spec->task->container;
    bool fails_over = true;

    local_data_of_slot(c->a->view, spec, c->service->o->id, slot, &data);
    *c->work += WORK_TASK * (1 + data.n);
    for (size_t i = 0; i < data.n; i++)
        check_local(c, data.names[i], data.flags[i], slot, node);
    for (size_t i = 0; container != NULL && i < container->n_mounts; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *name = container->mounts[i]->replicated
                         ? replicated_mount_name(container->mounts[i], spec->annotations,
                                                 c->service->o->id, slot)
                         : NULL;

        fails_over &= name == NULL || check_replicated(c, name);
    }
    return fails_over;
}

/* ---- tasks ----------------------------------------------------------------------------------- */

static void on_unplaced(void *arg, const struct view_task *t, const char *reason)
{
    if (json_object_get(arg, t->service->o->id) == NULL)
        (void)json_object_set_new(arg, t->service->o->id, json_array());
    (void)json_array_append_new(json_object_get(arg, t->service->o->id), why_text(reason));
}

/* The leader's own scheduler is asked, because loading another would cost as much as the cluster is large. */
static const struct node_facts *forecast(const struct check *c, const struct view_node *node)
{
    struct scheduler *s = c->a->o.scheduler != NULL ? c->a->o.scheduler(c->a->o.arg) : NULL;
    struct spare_query q = {
        .view = c->a->view, .node = node, .max_looks = LOOKS_MAX, .unplaced = on_unplaced
    };
    struct node_facts *facts = facts_of(c, node);

    if (facts->unplaced != NULL)
        return facts;
    q.arg = facts->unplaced = json_object();
    facts->is_incomplete = s == NULL || !inspect_load(s, c->a->view);
    if (!facts->is_incomplete)
        spare_capacity_check(s, &q);
    facts->is_incomplete |= q.n_unchecked > 0;
    *c->work += API_WORK_OBJECT * q.looks + (size_t)WORK_TASK * node->n_tasks;
    return facts;
}

/* As restart_is_allowed() of the orchestrator decides for a task whose node is down. */
static bool is_replaced(const struct view_task *t)
{
    const Swarm__V1__ServiceSpec *spec = t->service->s->spec;
    const Swarm__V1__RestartPolicy *policy = spec->task->restart;

    return policy == NULL || policy->condition != SWARM__V1__RESTART_POLICY__CONDITION__NONE ||
           compose_replaces(spec, t->t);
}

/* All @n live tasks of the service that have a node are on that of @t. */
static void check_only_node(const struct check *c, const struct view_task *t, size_t n)
{
    const char *host = view_node_name(t->node);
    const struct node_facts *facts = forecast(c, t->node);
    const json_t *reasons = json_object_get(facts->unplaced, c->service->o->id);

    if (mode_is_global(c->service->s->spec))
        add_cause(c, "placement",
                  sw_asprintf("the global service %s runs only on %s", c->name, host),
                  sw_asprintf("swarm service why %s", c->name));
    else if (!is_replaced(t))
        add_cause(c, "placement",
                  sw_asprintf("service %s runs only on %s, and is never restarted", c->name, host),
                  sw_asprintf("swarm service update --restart-condition any %s", c->name));
    else if (json_array_size(reasons) >= n)
        add_cause(c, "placement",
                  sw_asprintf("without %s, service %s has %s", host, c->name,
                              json_string_value(json_array_get(reasons, 0))),
                  sw_asprintf("swarm service why %s", c->name));
    else if (c->a->o.image_needs_node != NULL &&
             c->a->o.image_needs_node(c->a->o.arg, c->service->o->key, t->node->o->key))
        add_cause(c, "image",
                  sw_asprintf("only %s is known to have the image of service %s", host, c->name),
                  NULL);
    else if (facts->is_incomplete)
        add_cause(
            c, "unknown",
            sw_asprintf("it is not known whether another node has room for service %s", c->name),
            sw_asprintf("swarm doctor %s", host));
}

static json_t *member_of(json_t *object, const char *name)
{
    if (json_object_get(object, name) == NULL)
        (void)json_object_set_new_nocheck(object, name, json_object());
    return json_object_get(object, name);
}

static void check_service(const struct check *c)
{
    const Swarm__V1__ServiceSpec *spec = c->service->s->spec;
    const struct view_task *first = NULL;
    const bool is_stateless =
        (spec->task->container == NULL || spec->task->container->n_mounts == 0) &&
        !local_data_any(c->a->view, c->service->s, spec->task);
    size_t n_seen = 0, n_live = 0, n_assigned = 0;
    bool is_spread = false, fails_over = true;

    check_mounts(c);
    service_each_task(t, c->service)
    {
        if (n_seen++ == TASKS_MAX) {
            if (!is_stateless || !is_spread)
                add_cause(c, "unknown",
                          sw_asprintf("service %s has too many tasks to check", c->name), NULL);
            return;
        }
        *c->work += API_WORK_OBJECT;
        if (!task_is_live(t->t) || one_off_of(t->t) != NULL)
            continue;
        n_live++;
        fails_over &= check_data(c, t->t->slot, t->node);
        if (volume_node_is_down(t->node) ||
            status_state(t->t) < SWARM__V1__TASK_STATE__TASK_ASSIGNED)
            continue;
        first = n_assigned++ == 0 ? t : first;
        is_spread |= t->node != first->node;
    }
    if (n_live == 0) /* it needs its data when it runs again */
        (void)check_data(c, mode_is_replicated(spec) ? 1 : 0, NULL);
    if (n_live == 0 || mode_is_job(spec) || stack_runs_to_completion(c->a->view, c->service) ||
        is_spread || !fails_over || view_count(c->a->view, VIEW_NODE) == 1)
        return;
    if (first != NULL)
        check_only_node(c, first, n_assigned);
    else
        add_cause(c, "placement", sw_asprintf("service %s has no task on any node", c->name),
                  sw_asprintf("swarm service why %s", c->name));
}

void survival_add(struct survival *s, const struct api *a, const struct view_service *service,
                  size_t *work)
{
    const char *name = service != NULL ? stack_name_of(service->s->spec->annotations) : NULL;
    json_t *stack;

    if (name == NULL)
        return;
    if (s->stacks == NULL)
        s->stacks = json_object();
    stack = member_of(s->stacks, name);
    check_service(&(struct check){ s, a, service, service->s->spec->annotations->name,
                                   member_of(stack, "Causes"), member_of(stack, "Saved"),
                                   member_of(stack, "Unwritten"), member_of(stack, "Ties"), work });
}

/* ---- the result ------------------------------------------------------------------------------ */

/* Return: NULL if the managers keep their quorum. */
static json_t *quorum_cause(const struct api *a)
{
    const size_t n_nodes = view_count(a->view, VIEW_NODE);
    int n_managers;

    if (status_managers_may_fail(a, &n_managers) > 0)
        return NULL;
    return cause_json("quorum",
                      sw_strdup(n_nodes == 1 ? "the cluster has only one node"
                                             : "the managers would lose their quorum"),
                      sw_strdup(n_managers >= 3 ? "swarm node ls"
                                : n_nodes >= 3  ? "swarm node promote NODE..."
                                                : "swarm node add --manager USER@HOST"));
}

/* A named volume is the least likely to be a cache, so those come last. */
static json_t *ties_json(json_t *found)
{
    json_t *list = json_array(), *tie;
    const char *key;

    for (int named = 0; named <= 1; named++) {
        json_object_foreach(found, key, tie)
        {
            if (json_is_true(json_object_get(tie, "Named")) == named)
                (void)json_array_append(list, tie);
        }
    }
    return list;
}

static json_t *stack_json(const char *name, json_t *found, json_t *quorum)
{
    json_t *causes = json_array(), *unwritten = json_array(), *value, *o;
    int64_t oldest_ns = INT64_MAX;
    const char *key;
    int n_unsaved = 0;

    if (quorum != NULL)
        (void)json_array_append(causes, quorum);
    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++) {
        json_object_foreach(json_object_get(found, "Causes"), key, value)
        {
            if (strcmp(json_string_value(json_object_get(value, "Kind")), kinds[i]) == 0)
                (void)json_array_append(causes, value);
        }
    }
    json_object_foreach(json_object_get(found, "Saved"), key, value)
    {
        n_unsaved += json_integer_value(value) == 0;
        if (json_integer_value(value) != 0)
            oldest_ns = SW_MIN(oldest_ns, json_integer_value(value));
    }
    json_object_foreach(json_object_get(found, "Unwritten"), key, value)(void)
        json_array_append_new(unwritten, why_text(key));
    o = json_pack("{s:o,s:b,s:o,s:o,s:i}", "Name", why_text(name), "Survives",
                  json_array_size(causes) == 0, "Causes", causes, "Unwritten", unwritten, "Unsaved",
                  n_unsaved);
    (void)json_object_set_new(o, "Ties", ties_json(json_object_get(found, "Ties")));
    if (oldest_ns != INT64_MAX)
        api_set_time(o, "SavedAt", (uint64_t)oldest_ns);
    return o;
}

json_t *survival_json(const struct survival *s, const struct api *a)
{
    json_auto_t *quorum = quorum_cause(a);
    json_t *list = json_array(), *found;
    const char *name;

    json_object_foreach(s->stacks, name, found)(void)
        json_array_append_new(list, stack_json(name, found, quorum));
    return list;
}

void survival_fini(struct survival *s)
{
    struct node_facts *facts;

    for (size_t it = 0; (facts = sw_map_next(&s->nodes, &it)) != NULL;) {
        pb_free(facts->saved);
        json_decref(facts->unplaced);
        sw_free(facts);
    }
    sw_map_fini(&s->nodes);
    json_decref(s->stacks);
}
