/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/policy/move_plan.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/service/scheduler/policy/affinity.h"
#include "manager/service/scheduler/policy/affinity_names.h"
#include "manager/service/scheduler/preference.h"
#include "manager/service/scheduler/scheduler_priv.h"
#include "manager/service/scheduler/volume_affinity.h"
#include "manager/view/each.h"
#include "manager/view/service_labels.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/project.h"
#include "proto/data_mount.h"

struct movable {
    const struct view_task *task;
    uint32_t node;
};

struct planner {
    struct move_plan *plan;
    struct filter_run f;
    struct movable *tasks; /* in order of node indexes, the highest slot of a node first */
    size_t n_tasks;
    uint32_t sources[SW_REBALANCE_PARALLELISM_MAX]; /* for f.leaving_nodes */
    /* The nodes that other services wait for, then those of plan->avoided, then the destinations
     * that can take only one task of a batch. */
    uint32_t avoided[SW_AFFINITY_MAX + MOVER_FAILURES_MAX + SW_REBALANCE_PARALLELISM_MAX];
    size_t n_awaited; /* the first part of @avoided */
};

static int compare_movable(const void *left, const void *right)
{
    const struct movable *a = left;
    const struct movable *b = right;

    if (a->node != b->node)
        return a->node < b->node ? -1 : 1;
    return (a->task->t->slot < b->task->t->slot) - (a->task->t->slot > b->task->t->slot);
}

bool move_plan_is_network_mount(const Swarm__V1__Mount *m)
{
    static const char *const types[] = { "nfs", "nfs4", "cifs", "smb3", "ceph" };
    const char *type = constraint_label(m->volume_driver_opts, m->n_volume_driver_opts, "type");

    for (size_t i = 0; i < SW_ARRAY_LEN(types); i++) {
        if (strcmp(type, types[i]) == 0)
            return true;
    }
    return false;
}

/* Driver options alone prove nothing, since they can also name a directory or a disk of the node. */
static bool is_portable(const Swarm__V1__Mount *m)
{
    return move_plan_is_network_mount(m) ||
           (m->volume_driver[0] != '\0' && strcmp(m->volume_driver, "local") != 0);
}

/* True for a volume that may have data on the node, whether or not it has a home. */
static bool is_always_local(const Swarm__V1__Annotations *service, const Swarm__V1__Mount *m)
{
    const enum data_mount_kind kind = data_mount_kind(m);

    if (!folder_mount_is_data(service, m))
        return false;
    if (kind == DATA_MOUNT_NAMED)
        return !m->read_only && !volume_mount_is_of_project(m);
    return kind == DATA_MOUNT_REPLICATED || (kind == DATA_MOUNT_EXTERNAL && !is_portable(m));
}

bool move_plan_has_local_data(const struct view *v, const struct view_task *vt)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };
    const Swarm__V1__ContainerSpec *c = view_task_spec(vt, NULL)->container;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (is_always_local(view_task_service(vt), c->mounts[i]))
            return true;
    }
    local_data_of(v, vt, &data);
    for (size_t i = 0; i < data.n; i++) {
        const Swarm__V1__VolumeCopy *home =
            volume_copy_on(volume_record(v, data.names[i]), vt->t->node);
        const Swarm__V1__NodeVolume *reported = local_volume_on(vt->node, data.names[i]);

        /* A reader may have no home, although a user has put files there. */
        if (reported != NULL && reported->content != SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY &&
            !(data.flags[i] & LOCAL_NOT_DATA))
            return true;
        /* The users of an unwritten home can leave it only together. */
        if (home != NULL && home->n_users > 0 &&
            (home->has_data || home->n_users > 1 || home->users[0]->n_slots > 1 ||
             volume_users_find(home->users, 1, vt->service->o->name) == NULL))
            return true;
    }
    return false;
}

static void find_movable(struct planner *p)
{
    const struct view_service *vs = view_service(p->f.view, p->f.svc->key);

    p->tasks = sw_calloc(vs->n_tasks + 1, sizeof(*p->tasks));
    service_each_task(vt, vs)
    {
        uint32_t node = nodes_find(p->f.nodes, vt->t->node);

        if (!status_wanted(vt->t) || node == NODES_NONE || !p->f.nodes->ready[node] ||
            view_task_spec(vt, NULL) == NULL)
            continue;
        if (!move_plan_has_local_data(p->f.view, vt))
            p->tasks[p->n_tasks++] = (struct movable){ vt, node };
    }
    qsort(p->tasks, p->n_tasks, sizeof(*p->tasks), compare_movable);
}

static bool is_full(const struct planner *p)
{
    return p->plan->n_moves == p->plan->policy->labels.parallelism;
}

/* The destination is charged until the plan is complete, so that the next move sees it. */
static void add_move(struct planner *p, const struct movable *m, uint32_t to)
{
    const struct node_load load = { .spec = p->f.spec, .active = true };
    uintptr_t leaving = filter_leaving(&p->f, m->node);

    if (leaving == 0)
        p->sources[p->f.leaving.len] = m->node;
    sw_map_set(&p->f.leaving, (uint64_t)m->node + 1, (void *)(leaving + 1));
    nodes_charge(&p->plan->s->nodes, to, &load);
    specs_count_add(p->plan->policy->svc, to, 1);
    if (p->f.spec->n_generic > 0) /* the charge does not include them */
        p->avoided[p->f.n_avoided++] = to;
    p->plan->moves[p->plan->n_moves++] = (struct move){ m->task, to };
}

static void release_destinations(struct planner *p)
{
    const struct node_load load = { .spec = p->f.spec, .active = true };

    for (size_t i = 0; i < p->plan->n_moves; i++) {
        nodes_release(&p->plan->s->nodes, p->plan->moves[i].to, &load);
        specs_count_add(p->plan->policy->svc, p->plan->moves[i].to, -1);
    }
}

/* ---- affinity -------------------------------------------------------------------------------- */

/* Return: a task of @vs for which the scheduler has found no node, or NULL. */
static const struct view_task *first_pending(const struct view_service *vs)
{
    service_each_task(vt, vs)
    {
        if (status_state(vt->t) == SWARM__V1__TASK_STATE__TASK_PENDING && status_wanted(vt->t) &&
            vt->t->node == 0 && vt->t->status->err[0] != '\0')
            return vt;
    }
    return NULL;
}

/* True if nothing but other services' anti-affinities can keep a task of f->spec from @node. */
static bool fits_once_vacated(const struct filter_run *f, uint32_t node)
{
    if (f->nodes->rare[node].msg == NULL)
        return false;
    for (unsigned which = 0; which < FILTERS; which++) {
        if (which != FILTER_ANTI_AFFINITY && !filter_types[which].passes(f, node))
            return false;
    }
    return !affinity_is_violated(f, node);
}

/* Adds the node that a pending task of @other waits for: the one with its volume, or else the oldest
 * that fits. The choice does not depend on this service, so all that avoid @other vacate the same
 * node. None is vacated if @other needs this service, because it would wait for the next node. */
static void add_awaited_node(struct planner *p, const struct policy *other)
{
    SW_CLEANUP(volume_answer_fini) struct volume_answer volume = { 0 };
    const struct view_service *vs = view_service(p->f.view, other->svc->key);
    const struct view_task *vt = first_pending(vs);
    struct filter_run f = { .view = p->f.view, .nodes = p->f.nodes, .svc = other->svc };
    uint32_t awaited = NODES_NONE;
    bool tied;

    p->plan->looks += vs->n_tasks;
    if (vt == NULL || affinity_names_follower(f.view, vs->s->spec,
                                              p->f.svc->msg->spec->annotations->name) != NULL)
        return;
    f.spec = specs_find(other->svc, vt->t->spec_version);
    volume_affinity_find(&p->plan->s->volumes, &f, vt, p->plan->now_ns, &volume);
    tied = volume.verdict > VOLUME_LEAVE;
    p->plan->looks += f.nodes->n;
    p->plan->lacks_room = true;
    for (uint32_t node = 0; node < f.nodes->n; node++) {
        if ((tied && f.nodes->rare[node].key != volume.node) || !fits_once_vacated(&f, node))
            continue;
        if (anti_affinity_passes(&f, node))
            return; /* the task waits for something else */
        awaited = SW_MIN(awaited, node);
    }
    if (awaited != NODES_NONE)
        p->avoided[p->f.n_avoided++] = awaited;
}

static bool must_leave(const struct planner *p, uint32_t node)
{
    struct filter_run without = p->f;

    for (size_t i = 0; i < p->n_awaited; i++) {
        if (p->avoided[i] == node)
            return true;
    }
    without.gone = 1 + filter_leaving(&p->f, node);
    return affinity_is_violated(&without, node);
}

static void restore_affinity(struct planner *p)
{
    for (size_t i = 0; i < p->n_tasks && !is_full(p); i++) {
        uint32_t to;

        if (!must_leave(p, p->tasks[i].node))
            continue;
        to = place_best(&p->plan->s->places, &p->f, p->plan->now_ns);
        if (to == NODES_NONE) {
            p->plan->lacks_room = true;
            return;
        }
        add_move(p, &p->tasks[i], to);
    }
}

/* ---- balance --------------------------------------------------------------------------------- */

struct member {                            /* a node */
    uint64_t group[PLACE_PREFERENCES_MAX]; /* see preference_group() */
    uint32_t node;
    uint32_t tasks;   /* of the service, after the moves so far */
    size_t next, end; /* its range of planner.tasks that have not been moved */
    bool accepts;     /* it can be the destination of the next move */
};

struct group { /* the members that agree in the first preferences */
    uint64_t tasks;
    struct member *from; /* where it would best lose a task; NULL if it cannot */
    struct member *to;   /* where it would best gain one; NULL if it cannot */
};

static int compare_members(const void *left, const void *right)
{
    const struct member *a = left;
    const struct member *b = right;

    for (size_t i = 0; i < PLACE_PREFERENCES_MAX; i++) {
        if (a->group[i] != b->group[i])
            return a->group[i] < b->group[i] ? -1 : 1;
    }
    return (a->node > b->node) - (a->node < b->node);
}

/* A node that keeps failing and returning should not attract tasks each time. A time in the future
 * was written by a leader with a wrong clock, and is not waited for. */
static bool is_new(const struct planner *p, uint32_t node)
{
    int64_t age = p->plan->now_ns - (int64_t)p->f.nodes->rare[node].msg->status->since_ns;

    return age >= 0 && age < p->plan->policy->labels.delay_ns;
}

static bool accepts(struct planner *p, uint32_t node)
{
    enum filter refusal = filter_refusal(&p->f, node);

    for (size_t i = 0; i < p->f.n_avoided; i++) {
        if (p->avoided[i] == node)
            return false;
    }
    if (refusal != FILTERS) {
        p->plan->lacks_room |= refusal == FILTER_TASKS || refusal == FILTER_RESOURCES ||
                               refusal == FILTER_HOST_PORT || refusal == FILTER_ANTI_AFFINITY;
        return false;
    }
    p->plan->node_is_new |= is_new(p, node);
    return !is_new(p, node) && !ranking_is_last_choice(&p->f, node);
}

/* Fills @out, which has room for all nodes. Return: the number of members. */
static size_t find_members(struct planner *p, size_t levels, struct member *out)
{
    size_t task = 0;
    size_t n = 0;

    for (uint32_t node = 0; node < p->f.nodes->n; node++) {
        const Swarm__V1__Node *msg = p->f.nodes->rare[node].msg;
        struct member *m = &out[n];

        if (msg == NULL)
            continue;
        *m = (struct member){ .node = node, .tasks = specs_count(p->f.svc, node), .next = task };
        while (task < p->n_tasks && p->tasks[task].node == node)
            task++;
        m->end = task;
        m->accepts = accepts(p, node);
        for (size_t level = 0; level < levels; level++)
            m->group[level] = preference_group(p->f.spec->task->placement, level, msg);
        n++;
    }
    if (levels > 0)
        qsort(out, n, sizeof(*out), compare_members);
    return n;
}

struct search {
    const struct nodes *nodes;
    size_t levels;
    struct member *from, *to; /* the move at the highest level so far; NULL if there is none */
    size_t level;             /* of that move */
};

/* Summarizes the members from @m to @end, which agree in the preferences before @level, and looks
 * for a move between their subgroups. Among equal subgroups, the tasks of all services decide. */
static struct group search_group(struct search *s, struct member *m, const struct member *end,
                                 size_t level)
{
    const uint32_t *active = s->nodes->active;
    struct group most = { 0 };
    struct group least = { 0 };
    uint64_t tasks = 0;

    for (struct member *next; m < end; m = next) {
        struct group g = { m->tasks, m->next < m->end ? m : NULL, m->accepts ? m : NULL };

        next = m + 1;
        if (level < s->levels) {
            while (next < end && next->group[level] == m->group[level])
                next++;
            g = search_group(s, m, next, level + 1);
        }
        tasks += g.tasks;
        if (g.from != NULL &&
            (most.from == NULL || g.tasks > most.tasks ||
             (g.tasks == most.tasks && active[g.from->node] > active[most.from->node])))
            most = g;
        if (g.to != NULL &&
            (least.to == NULL || g.tasks < least.tasks ||
             (g.tasks == least.tasks && active[g.to->node] < active[least.to->node])))
            least = g;
    }
    if (most.from != NULL && least.to != NULL && most.tasks >= least.tasks + 2 &&
        (s->from == NULL || level < s->level)) {
        s->from = most.from;
        s->to = least.to;
        s->level = level;
    }
    return (struct group){ tasks, most.from, least.to };
}

static void rebalance(struct planner *p)
{
    SW_CLEANUP(sw_free_ptr) struct member *members = NULL;
    size_t levels = preference_levels(p->f.spec->task->placement);
    size_t n;

    members = sw_calloc(p->f.nodes->n + 1, sizeof(*members));
    n = find_members(p, levels, members);
    while (!is_full(p)) {
        struct search s = { .nodes = p->f.nodes, .levels = levels };

        p->plan->looks += n;
        (void)search_group(&s, members, members + n, 0);
        if (s.from == NULL)
            break;
        add_move(p, &p->tasks[s.from->next++], s.to->node);
        s.from->tasks--;
        s.to->tasks++;
        s.to->accepts = accepts(p, s.to->node);
    }
}

void move_plan_make(struct move_plan *plan)
{
    const struct service_specs *svc = plan->policy->svc;
    uint64_t evaluated = plan->s->places.evaluated;
    struct planner p = { .plan = plan };
    const struct policy *own;

    p.f = (struct filter_run){ .view = plan->view,
                               .nodes = &plan->s->nodes,
                               .svc = svc,
                               .spec = specs_find(svc, svc->msg->spec_version),
                               .leaving_nodes = p.sources,
                               .avoided = p.avoided };
    own = p.plan->policy;
    for (size_t i = 0; i < own->labels.anti_affinity.n; i++) {
        if (own->anti_affinity[i] != NULL)
            add_awaited_node(&p, own->anti_affinity[i]);
    }
    p.n_awaited = p.f.n_avoided;
    for (size_t i = 0; i < p.plan->n_avoided; i++)
        p.avoided[p.f.n_avoided++] = p.plan->avoided[i];
    find_movable(&p);
    restore_affinity(&p);
    if (plan->n_moves == 0 && p.n_tasks > 0 && plan->policy->labels.rebalance)
        rebalance(&p);
    release_destinations(&p);
    plan->looks += (size_t)(plan->s->places.evaluated - evaluated);
    sw_map_fini(&p.f.leaving);
    sw_free(p.tasks);
}

void move_plan_explain(const struct view *v, const struct view_service *s, int64_t now_ns,
                       struct sw_buf *out)
{
    struct sw_labels labels = service_labels(s->s->spec);
    struct sw_label_err ignored;
    struct sw_placement settings;
    bool held = false;

    (void)now_ns;
    (void)sw_placement_parse(&labels, &settings, &ignored);
    if (sw_placement_is_default(&settings))
        return;
    service_each_task(vt, s)
    {
        const struct view_node *to = view_node(v, vt->t->move_to);

        if (!status_wanted(vt->t) || vt->node == NULL || view_task_spec(vt, NULL) == NULL)
            continue;
        if (to != NULL && to->n->description != NULL) {
            sw_buf_printf(out, "task %s.%" PRIu64 " is being moved to %s", labels.service,
                          vt->t->slot, to->n->description->hostname);
            return;
        }
        held = held || (settings.rebalance && move_plan_has_local_data(v, vt));
    }
    if (held)
        sw_buf_puts(out, "rebalancing does not move the tasks that have a local volume");
}
