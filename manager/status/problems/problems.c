/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works. The problems of the nodes, and those of each service, are kept until a change that
 * can affect them marks them as dirty, or until the time at which they change by themselves. Most
 * changes, such as those of a healthy task, mark nothing. A round recomputes what is dirty, one
 * object per step:
 *
 *   NODES     find the nodes that are down, and the replicas that were on them
 *   MOVES     find the newest task of each such replica, in the tasks of its service
 *   RESOURCES see resources.h; before them, the problems of the whole cluster (cluster.h)
 *   VOLUMES   only after a reset: find the records that have a diverged copy
 *   SERVICES  for each dirty service, find the newest task of each replica that has failed, and
 *             then group the tasks by problem
 *
 * The view may change between two slices of a round. Such a change marks its part as dirty again,
 * so the next round corrects the result. */
#include "manager/status/problems/problems.h"

#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "manager/service/scheduler/closed_ports.h"
#include "manager/status/problems/cluster.h"
#include "manager/status/problems/diverged.h"
#include "manager/status/problems/entry.h"
#include "manager/status/problems/failed_drain.h"
#include "manager/status/problems/nodes.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/reboots.h"
#include "manager/status/problems/resources.h"
#include "manager/status/problems/service_scan.h"
#include "manager/status/problems/text.h"
#include "manager/status/problems/verdict/outages.h"
#include "manager/status/problems/waits.h"
#include "manager/view/cursor.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/moving_volume.h"
#include "proto/pb.h"

#define STATE(x) SWARM__V1__TASK_STATE__TASK_##x

#define PROBLEM_STEPS    32    /* the cost of building one problem */
#define REPLICAS_IN_ALL  10000 /* after a round has listed this many replicas, */
#define REPLICAS_AT_LAST 10    /* each further problem lists only this many */

enum phase { PHASE_IDLE, PHASE_NODES, PHASE_MOVES, PHASE_RESOURCES, PHASE_VOLUMES, PHASE_SERVICES };

/* What has become of a replica that was on a node that is down. */
enum move { MOVE_NONE, MOVE_PENDING, MOVE_STARTING, MOVE_RUNNING, MOVES };

struct tally {
    struct down_node *node;
    int64_t n;
};

struct down_node {
    json_t *problem; /* borrowed from problems.of_nodes */
    struct tally replicas[MOVES];
};

/* Exists for each service that has a problem, may get one at a known time, or is dirty. */
struct finding {
    json_t *problems;
    int64_t due_ms;
    bool dirty;
    bool has_outage; /* as in struct service_scan */
    bool
        is_unwell; /* it has a problem or is about to, other than by a task that is slow to start */
};

struct problems {
    const struct view *view;
    struct failures *failures;
    int64_t now_ms;
    int64_t cut_ms;
    int64_t unwritable_ms;
    char unwritable[SW_ERR_MSG_MAX];
    int64_t due_ms; /* when the result changes by itself; 0 for never */
    bool dirty;     /* a round is needed */
    bool nodes_dirty;
    uint64_t unseen_key;    /* all services from this key on are dirty */
    struct sw_map findings; /* service key -> struct finding, owned */
    struct diverged_index diverged;
    struct resource_problems *resources;

    struct cluster_problems cluster;
    json_t *of_cluster; /* NULL if it must be searched again */
    int64_t cluster_due_ms;
    bool cluster_changed; /* in the current transaction */

    json_t *of_nodes;
    int64_t nodes_due_ms;
    uint64_t rebooting; /* the node with a planned reboot; 0: none */
    bool watches_drain; /* failed_drain_is_possible() for some node */
    struct down_node down[PROBLEMS_MAX];
    size_t n_down;
    struct sw_map stranded;          /* failures_replica() -> the struct tally that counts it */
    struct sw_map stranded_services; /* a set of keys */

    enum phase phase;
    struct view_cursor owners; /* nodes or services */
    struct view_cursor tasks;  /* of the current owner; closed between two owners */
    struct service_scan scan;
    json_t *found;      /* the result so far */
    bool grouping;      /* the second pass over the tasks of a service */
    bool scan_is_stale; /* a task of that service has changed during the scan */
    bool was_full;      /* the last result */
    size_t n_replicas;
    size_t steps;
    size_t errors_from; /* from this index on, @found has only errors */
};

/* Removes the last entry of the result that is a warning or pending. Return: false if there is none. */
static bool remove_warning(struct problems *p)
{
    while (p->errors_from > 0) {
        if (!problem_is_error(json_array_get(p->found, --p->errors_from)))
            return json_array_remove(p->found, p->errors_from) == 0;
    }
    return false;
}

static void add_to_result(struct problems *p, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *problem = json_array_get(list, i);

        if (json_array_size(p->found) >= PROBLEMS_MAX &&
            !(problem_is_error(problem) && remove_warning(p)))
            continue;
        p->n_replicas += json_array_size(json_object_get(problem, "replicas"));
        (void)json_array_append(p->found, problem);
    }
}

static struct finding *finding_of(struct problems *p, uint64_t service)
{
    struct finding *f = sw_map_get(&p->findings, service);

    if (f != NULL)
        return f;
    f = sw_calloc(1, sizeof(*f));
    sw_map_set(&p->findings, service, f);
    return f;
}

/* Return: when to search a service that may lack a task from @since_ms on. It is rounded down to a
 * minute, so that many changes cause few rounds. The search then finds the exact time. */
static int64_t outage_search_ms(int64_t since_ms)
{
    return (since_ms + OUTAGE_LIMIT_MS) / 60000 * 60000;
}

static bool is_due(const struct problems *p, int64_t due_ms)
{
    return due_ms != 0 && due_ms <= p->now_ms;
}

static void add_cluster(struct problems *p)
{
    if (p->of_cluster == NULL || is_due(p, p->cluster_due_ms)) {
        json_decref(p->of_cluster);
        p->of_cluster = json_array();
        p->cluster_due_ms = 0;
        cluster_problems_find(&p->cluster, p->view, p->of_cluster, p->now_ms, &p->cluster_due_ms);
    }
    add_to_result(p, p->of_cluster);
    problem_note_due(&p->due_ms, p->cluster_due_ms);
}

static void enter_services(struct problems *p)
{
    add_to_result(p, p->of_nodes);
    problem_note_due(&p->due_ms, p->nodes_due_ms);
    add_cluster(p);
    p->phase = PHASE_RESOURCES;
    view_cursor_open(&p->owners, p->view, VIEW_SERVICE);
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static void forget_nodes(struct problems *p)
{
    json_decref(sw_steal(p->of_nodes));
    p->nodes_due_ms = 0;
    p->n_down = 0;
    p->rebooting = 0;
    p->watches_drain = false;
    sw_map_fini(&p->stranded);
    sw_map_fini(&p->stranded_services);
}

static void add_node(struct problems *p, const struct view_node *n)
{
    json_t *j = nodes_examine(n, p->of_nodes, p->now_ms, &p->nodes_due_ms);
    struct down_node *d;

    p->steps += PROBLEM_STEPS;
    if (j == NULL)
        return;
    p->steps += view_count(p->view, VIEW_NODE) / 4;
    d = &p->down[p->n_down++];
    d->problem = j;
    for (size_t i = 0; i < MOVES; i++)
        d->replicas[i] = (struct tally){ d, 0 };
    view_cursor_open_tasks(&p->tasks, p->view, n->o->key);
}

static void add_drain(struct problems *p, const struct view_node *n)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const Swarm__V1__VolumeMove *move = failed_drain_find(p->view, n, &text);

    p->watches_drain = true;
    p->steps += PROBLEM_STEPS;
    if (move != NULL)
        text_put(problem_add(p->of_nodes, "drain", n->o->key, move->source_hostname,
                             state_ms(move->stage_ns)),
                 "error", sw_buf_str(&text), PROBLEMS_ERROR_MAX);
}

static void count_replica(struct problems *p, const Swarm__V1__Task *t, struct tally *in)
{
    struct tally *was = sw_map_get(&p->stranded, failures_replica(p->view, t));

    sw_map_set(&p->stranded, failures_replica(p->view, t), in);
    in->n++;
    if (was != NULL)
        was->n--;
}

/* Return: the next task of the current owner, or NULL after closing the cursor. */
static const struct view_task *next_task(struct problems *p)
{
    const struct view_task *t = view_as_task(view_cursor_next(&p->tasks));

    if (t == NULL)
        view_cursor_close(&p->tasks);
    return t;
}

static void step_nodes(struct problems *p)
{
    const struct view_node *n;

    if (p->tasks.view != NULL) {
        const struct view_task *t = next_task(p);

        if (t != NULL && state_has_slot(p->view, t->t) && !status_ended(t->t) &&
            t->t->desired < STATE(REMOVE)) {
            sw_map_set(&p->stranded_services, t->t->service, p);
            count_replica(p, t->t, &p->down[p->n_down - 1].replicas[MOVE_NONE]);
            if (t->service != NULL && status_wanted(t->t)) /* it may not get a replacement */
                problem_note_due(&finding_of(p, t->t->service)->due_ms,
                                 outage_search_ms(state_ms(t->node->n->status->since_ns)));
        }
        return;
    }
    n = view_as_node(view_cursor_next(&p->owners));
    if (n != NULL && p->n_down < PROBLEMS_MAX) {
        if (n->n->reboot != NULL)
            p->rebooting = n->o->key;
        if (nodes_has_problem(n->n))
            add_node(p, n);
        if (failed_drain_is_possible(p->view, n))
            add_drain(p, n);
        return;
    }
    p->phase = PHASE_MOVES;
    view_cursor_open(&p->owners, p->view, VIEW_SERVICE);
}

static enum move move_of(const struct view_task *t)
{
    if (t->t->node == 0)
        return status_wanted(t->t) ? MOVE_PENDING : MOVE_NONE;
    if (view_task_is_away(t))
        return MOVE_NONE;
    return status_current_state(t->t) == STATE(RUNNING) ? MOVE_RUNNING : MOVE_STARTING;
}

static void step_moves(struct problems *p)
{
    const struct view_object *service;

    if (p->tasks.view != NULL) { /* a later task of a replica replaces an earlier one */
        const struct view_task *t = next_task(p);
        struct tally *was =
            t != NULL ? sw_map_get(&p->stranded, failures_replica(p->view, t->t)) : NULL;

        if (was != NULL)
            count_replica(p, t->t, &was->node->replicas[move_of(t)]);
        return;
    }
    service = p->stranded.len > 0 ? view_cursor_next(&p->owners) : NULL;
    if (service != NULL) {
        if (sw_map_get(&p->stranded_services, service->key) != NULL)
            view_cursor_open_tasks(&p->tasks, p->view, service->key);
        return;
    }
    for (size_t i = 0; i < p->n_down; i++) {
        const struct tally *r = p->down[i].replicas;

        state_put_int(p->down[i].problem, "moved", r[MOVE_STARTING].n + r[MOVE_RUNNING].n);
        state_put_int(p->down[i].problem, "running", r[MOVE_RUNNING].n);
        state_put_int(p->down[i].problem, "pending", r[MOVE_PENDING].n);
    }
    enter_services(p);
}

/* ---- all services ---------------------------------------------------------------------------- */

static void finding_free(struct finding *f)
{
    if (f != NULL)
        json_decref(f->problems);
    sw_free(f);
}

static void use_finding(struct problems *p, const struct finding *f)
{
    add_to_result(p, f->problems);
    problem_note_due(&p->due_ms, f->due_ms);
}

/* A scan may span several slices, between which the time advances. */
static struct service_scan *current_scan(struct problems *p)
{
    struct service_scan *s = &p->scan;

    s->view = p->view;
    s->failures = p->failures;
    s->diverged = &p->diverged;
    s->now_ms = p->now_ms;
    s->max_replicas = p->n_replicas < REPLICAS_IN_ALL ? PROBLEMS_REPLICAS_MAX : REPLICAS_AT_LAST;
    return s;
}

static void end_scan(struct problems *p, uint64_t key)
{
    const struct view_service *v = view_service(p->view, key);
    struct finding *f = v != NULL ? finding_of(p, key) : NULL;

    if (f != NULL) {
        json_decref(f->problems);
        f->problems = json_array();
        service_scan_finish(current_scan(p), f->problems, v);
        f->has_outage = p->scan.has_outage;
        if (f->has_outage && p->scan_is_stale)
            p->dirty = f->dirty = true;
        f->due_ms = p->scan.due_ms;
        f->is_unwell = f->due_ms != 0 || json_array_size(f->problems) > 0;
        problem_note_due(&f->due_ms, p->scan.stalled_ms);
        p->steps += p->scan.steps + PROBLEM_STEPS * json_array_size(f->problems);
        use_finding(p, f);
        if (!f->dirty && f->due_ms == 0 && json_array_size(f->problems) == 0)
            finding_free(sw_map_del(&p->findings, key));
    }
    service_scan_clear(&p->scan);
}

static void step_scan(struct problems *p)
{
    uint64_t service = p->tasks.owner;
    const struct view_task *t = next_task(p);

    if (t != NULL && p->grouping) {
        service_scan_task(current_scan(p), t);
    } else if (t != NULL) {
        failures_sweep_task(p->failures, t->t);
    } else if (p->grouping) {
        end_scan(p, service);
    } else {
        p->steps += p->failures->replicas.len / 4;
        failures_sweep_end(p->failures, service);
        p->grouping = true;
        view_cursor_open_tasks(&p->tasks, p->view, service);
    }
}

/* Once the result is full of errors, the other services stay dirty. */
static void step_services(struct problems *p)
{
    const struct view_object *o;
    struct finding *f;

    if (p->tasks.view != NULL) {
        step_scan(p);
        return;
    }
    o = view_cursor_next(&p->owners);
    if (o == NULL)
        p->unseen_key = UINT64_MAX;
    if (o == NULL || p->errors_from == 0) {
        view_cursor_close(&p->owners);
        p->phase = PHASE_IDLE;
        return;
    }
    f = sw_map_get(&p->findings, o->key);
    if (o->key >= p->unseen_key) {
        p->unseen_key = o->key + 1;
    } else if (f == NULL) {
        return;
    } else if (!f->dirty && (f->due_ms == 0 || f->due_ms > p->now_ms)) {
        use_finding(p, f);
        return;
    }
    if (f != NULL)
        f->dirty = false;
    p->grouping = p->failures->replicas.len == 0;
    p->scan_is_stale = false;
    service_scan_begin(&p->scan, view_as_service(o));
    failures_sweep_begin(p->failures);
    view_cursor_open_tasks(&p->tasks, p->view, o->key);
}

/* ---- rounds ---------------------------------------------------------------------------------- */

static void step_resources(struct problems *p)
{
    int64_t due_ms = 0;
    json_auto_t *list = resource_problems_step(p->resources, p->now_ms, &due_ms);

    if (list == NULL)
        return;
    add_to_result(p, list);
    problem_note_due(&p->due_ms, due_ms);
    p->phase = PHASE_VOLUMES;
}

static void begin_round(struct problems *p)
{
    p->found = json_array();
    p->dirty = false;
    p->due_ms = 0;
    p->errors_from = PROBLEMS_MAX;
    p->n_replicas = 0;
    if (p->cut_ms != 0 && problem_has_come(p->cut_ms + PROBLEMS_GRACE_MS, p->now_ms, &p->due_ms))
        (void)problem_add(p->found, "cut", 0, NULL, p->cut_ms);
    if (p->unwritable_ms != 0)
        text_put(problem_add(p->found, "manager-unwritable", 0, NULL, p->unwritable_ms), "error",
                 p->unwritable, PROBLEMS_ERROR_MAX);
    if (!p->nodes_dirty && !is_due(p, p->nodes_due_ms)) {
        enter_services(p);
        return;
    }
    forget_nodes(p);
    p->of_nodes = json_array();
    p->nodes_dirty = false;
    p->phase = PHASE_NODES;
    view_cursor_open(&p->owners, p->view, VIEW_NODE);
}

int problems_find(struct problems *p, int64_t now_ms, int64_t cut_ms, json_t **out)
{
    *out = NULL;
    p->dirty |= cut_ms != p->cut_ms;
    p->cut_ms = cut_ms;
    p->now_ms = now_ms;
    if (p->phase == PHASE_IDLE && !p->dirty && !is_due(p, p->due_ms))
        return 0;
    if (p->phase == PHASE_IDLE)
        begin_round(p);
    for (p->steps = 0; p->phase != PHASE_IDLE; p->steps++) {
        if (p->steps >= PROBLEMS_SLICE_STEPS)
            return PROBLEMS_MORE;
        if (p->phase == PHASE_NODES)
            step_nodes(p);
        else if (p->phase == PHASE_MOVES)
            step_moves(p);
        else if (p->phase == PHASE_RESOURCES)
            step_resources(p);
        else if (p->phase == PHASE_SERVICES)
            step_services(p);
        else if (diverged_index_load(&p->diverged, p->view))
            p->phase = PHASE_SERVICES;
    }
    reboots_defer(p->view, view_node(p->view, p->rebooting), p->found, now_ms, &p->due_ms);
    p->was_full = json_array_size(p->found) >= PROBLEMS_MAX;
    *out = sw_steal(p->found);
    return 0;
}

void problems_set_unwritable(struct problems *p, int64_t since_ms, const char *error)
{
    if (since_ms == 0)
        error = "";
    p->dirty |= since_ms != p->unwritable_ms ||
                strncmp(error, p->unwritable, sizeof(p->unwritable) - 1) != 0;
    p->unwritable_ms = since_ms;
    (void)snprintf(p->unwritable, sizeof(p->unwritable), "%s", error);
}

bool problems_are_truncated(const struct problems *p)
{
    return p->was_full || resource_problems_are_truncated(p->resources, NULL);
}

bool problems_is_dirty(const struct problems *p)
{
    return p->dirty;
}

bool problems_may_omit(const struct problems *p, const Swarm__V1__Resource *r)
{
    return resource_problems_are_truncated(p->resources, r);
}

int64_t problems_due_ms(const struct problems *p)
{
    return p->dirty ? p->now_ms : p->due_ms;
}

/* ---- changes --------------------------------------------------------------------------------- */

static void mark_service(struct problems *p, uint64_t key)
{
    finding_of(p, key)->dirty = true;
    p->dirty = true;
}

static void mark_nodes(struct problems *p)
{
    p->dirty = p->nodes_dirty = true;
}

/* Most tasks start in time, so this only makes sure that the service is searched once it is late. */
static void search_at(struct problems *p, uint64_t service, int64_t at_ms)
{
    if (p->tasks.view != NULL && p->tasks.owner == service)
        problem_note_due(&p->scan.stalled_ms, at_ms);
    problem_note_due(&finding_of(p, service)->due_ms, at_ms);
    p->dirty |= p->due_ms == 0 || at_ms < p->due_ms;
}

static void task_changed(struct problems *p, const Swarm__V1__Task *before,
                         const Swarm__V1__Task *after)
{
    const Swarm__V1__Task *t = after != NULL ? after : before;
    const struct view_service *s = view_service(p->view, t->service);
    /* Another task may have been waiting for this one to end. */
    const struct finding *f = sw_map_get(&p->findings, t->service);
    bool ends = status_ended(t) && f != NULL && (f->dirty || f->is_unwell);
    bool was_stalled = f != NULL && json_array_size(f->problems) > 0 && before != NULL &&
                       waits_has_no_reason(p->view, before);

    if (after != NULL && waits_has_no_reason(p->view, after))
        search_at(p, t->service, waits_stalled_ms(p->view, after));
    if (after != NULL && s != NULL && !mode_is_job(s->s->spec) &&
        !(status_wanted(t) && status_current_state(t) == STATE(RUNNING)))
        search_at(p, t->service,
                  outage_search_ms(SW_MAX(state_task_ms(t), state_ms(t->meta->updated_ns))));
    p->scan_is_stale |= p->tasks.view != NULL && p->tasks.owner == t->service;
    if ((ends || (f != NULL && f->has_outage) || was_stalled || waits_has_reason(before) ||
         waits_has_reason(after) || failures_of(p->failures, t) != NULL) &&
        s != NULL)
        mark_service(p, t->service);
    if (p->n_down > 0 && !p->nodes_dirty) {
        const struct view_node *n = view_node(p->view, t->node);

        if ((n != NULL && node_is_down(n->n)) ||
            sw_map_get(&p->stranded, failures_replica(p->view, t)) != NULL)
            mark_nodes(p);
    }
}

static void mark_service_named(void *arg, const char *name)
{
    struct problems *p = arg;
    const struct view_object *o = view_by_name(p->view, VIEW_SERVICE, name);

    if (o != NULL)
        mark_service(p, o->key);
}

static void mark_user(void *p, const Swarm__V1__VolumeUser *user)
{
    mark_service_named(p, user->service);
}

static void mark_diverged(struct problems *p, const Swarm__V1__Volume *record)
{
    for (size_t i = 0; record != NULL && i < record->n_copies; i++)
        diverged_visit(record, record->copies[i], mark_user, p);
}

static const char *firewall_of(const Swarm__V1__Node *n)
{
    const Swarm__V1__NodeDescription *d = n != NULL ? n->description : NULL;

    if (d != NULL && d->firewall == NULL)
        return "unknown";
    return d != NULL ? d->firewall->name : "";
}

/* Marks the services with published ports: @all, or those that have the port of a database. */
static void mark_ports(struct problems *p, bool all)
{
    view_each(o, p->view, VIEW_SERVICE)
    {
        const Swarm__V1__ServiceSpec *spec = ((const Swarm__V1__Service *)o->msg)->spec;

        if (spec != NULL && spec->endpoint != NULL && spec->endpoint->n_ports > 0 &&
            (all || closed_ports_database_in(spec) != NULL))
            mark_service(p, o->key);
    }
}

/* The labels of a node decide whether host-mode ports are on it. A node without a firewall matters only
 * for the ports beside that of a database. */
static void mark_ports_of_node(struct problems *p, const Swarm__V1__Node *before,
                               const Swarm__V1__Node *after)
{
    if (strcmp(firewall_of(before), firewall_of(after)) != 0)
        mark_ports(p, true);
    else if (before == NULL || after == NULL || nodes_spec_differs(before, after))
        mark_ports(p, *firewall_of(after) != '\0');
}

static uint32_t release_of(const Swarm__V1__Cluster *c)
{
    return c != NULL ? c->release : 0;
}

static void node_changed(struct problems *p, const Swarm__V1__Node *before,
                         const Swarm__V1__Node *after)
{
    const char *service;
    struct finding *f;

    if (nodes_has_problem(before) || nodes_has_problem(after) ||
        !pb_equal(before != NULL ? before->reboot : NULL, after != NULL ? after->reboot : NULL))
        mark_nodes(p);
    if (before == NULL || after == NULL ||
        (node_is_down(before) == node_is_down(after) && before->spec_base == after->spec_base))
        return;
    /* The tasks of a node that has returned count again without a change of their own. */
    for (size_t it = 0; node_is_down(before) != node_is_down(after) &&
                        (f = sw_map_next(&p->findings, &it)) != NULL;) {
        if (f->has_outage)
            p->dirty = f->dirty = true;
    }
    /* The advice for a diverged copy depends on the state of its node. */
    for (size_t it = 0; (service = diverged_index_next(&p->diverged, &it)) != NULL;)
        mark_service_named(p, service);
}

static bool may_be_diverged(const struct problems *p, uint64_t service)
{
    const struct view_object *o = view_object(p->view, service);

    return o != NULL && diverged_index_has(&p->diverged, o->name);
}

static bool stops_or_starts(const Swarm__V1__Service *before, const Swarm__V1__Service *after)
{
    return before != NULL && after != NULL && before->stopped_ns != after->stopped_ns;
}

static bool needs_search(const Swarm__V1__Service *before, const Swarm__V1__Service *after)
{
    return service_scan_update_has_problem(after) || after->cron != NULL || after->n_routes > 0 ||
           stops_or_starts(before, after);
}

static bool has_port_problem(const struct view *v, const Swarm__V1__Service *s)
{
    return closed_ports_find(v, s->spec, NULL) || closed_ports_find_undecided(v, s->spec, NULL);
}

/* Every service with a waiting task has a finding. */
static void mark_findings(struct problems *p)
{
    struct finding *f;

    for (size_t it = 0; (f = sw_map_next(&p->findings, &it)) != NULL;)
        p->dirty = f->dirty = true;
}

void problems_note(struct problems *p, const struct view_change *c)
{
    p->dirty |= resource_problems_note(p->resources, c);
    if (cluster_problems_note(&p->cluster, c)) {
        json_decref(sw_steal(p->of_cluster));
        p->dirty = p->cluster_changed = true;
    }
    if ((p->watches_drain && c->kind != VIEW_TASK) ||
        (c->kind == VIEW_CLUSTER && moving_volume_changed(c->before, c->after)))
        mark_nodes(p);
    if (c->kind == VIEW_SERVICE && stops_or_starts(c->before, c->after))
        mark_findings(p); /* it may be a dependency */
    if (c->kind == VIEW_CLUSTER && release_of(c->before) != release_of(c->after))
        mark_ports(p, false);
    if (c->kind == VIEW_TASK) {
        task_changed(p, c->before, c->after);
    } else if (c->kind == VIEW_NODE) {
        node_changed(p, c->before, c->after);
        mark_ports_of_node(p, c->before, c->after);
    } else if (c->kind == VIEW_VOLUME) {
        diverged_index_note(&p->diverged, c);
        mark_diverged(p, c->before);
        mark_diverged(p, c->after);
    } else if (c->kind == VIEW_SERVICE && c->after == NULL) {
        p->dirty |= sw_map_get(&p->findings, c->key) != NULL;
        finding_free(sw_map_del(&p->findings, c->key));
        if (sw_map_get(&p->stranded_services, c->key) != NULL)
            mark_nodes(p);
    } else if (c->kind == VIEW_SERVICE &&
               (needs_search(c->before, c->after) || may_be_diverged(p, c->key) ||
                has_port_problem(p->view, c->after) || sw_map_get(&p->findings, c->key) != NULL)) {
        mark_service(p, c->key);
    } else if (c->kind == VIEW_SERVICE) { /* in case it gets no tasks */
        search_at(p, c->key, outage_search_ms(state_ms(view_meta(c->after)->updated_ns)));
    }
}

void problems_note_commit(struct problems *p)
{
    int64_t due_ms = 0;

    if (!p->cluster_changed)
        return;
    p->cluster_changed = false;
    cluster_problems_find(&p->cluster, p->view, NULL, state_ms((uint64_t)view_time(p->view)),
                          &due_ms);
}

void problems_reset(struct problems *p)
{
    struct finding *f;

    for (size_t it = 0; (f = sw_map_next(&p->findings, &it)) != NULL;)
        finding_free(f);
    sw_map_fini(&p->findings);
    diverged_index_fini(&p->diverged);
    resource_problems_free(p->resources);
    p->resources = resource_problems_new(p->view);
    json_decref(sw_steal(p->of_cluster));
    forget_nodes(p);
    service_scan_clear(&p->scan);
    view_cursor_close(&p->owners);
    view_cursor_close(&p->tasks);
    json_decref(sw_steal(p->found));
    p->phase = PHASE_IDLE;
    p->unseen_key = 0;
    mark_nodes(p);
    cluster_problems_reset(&p->cluster);
}

struct problems *problems_new(const struct view *v, struct failures *failures)
{
    struct problems *p = sw_calloc(1, sizeof(*p));

    p->view = v;
    p->failures = failures;
    problems_reset(p);
    return p;
}

void problems_free(struct problems *p)
{
    if (p == NULL)
        return;
    problems_reset(p);
    resource_problems_free(p->resources);
    sw_free(p);
}
