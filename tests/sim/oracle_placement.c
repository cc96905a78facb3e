/* SPDX-License-Identifier: Apache-2.0
 * oracle_placement.c - affinities hold (P1), moves keep a service available (P2), and rebalancing
 * ends with a balanced service (P3). The simulators put one name into each label. */
#include "tests/sim/oracle_placement.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/parse.h"
#include "manager/service/scheduler/constraint.h"
#include "manager/view/exclusive.h"

#define each_task(l, vs) sw_list_each(l, &(vs)->tasks)

static const struct view_task *task_at(const struct sw_list *l)
{
    return sw_list_entry(l, struct view_task, of_service);
}

static const struct view_node *node_at(const struct sw_list *l)
{
    return view_as_node(sw_list_entry(l, struct view_object, link));
}

static const char *label(const struct view_service *vs, const char *key)
{
    const char *value = view_label(vs->s->spec->annotations, key);

    return value != NULL ? value : "";
}

static bool rebalances(const struct view_service *vs)
{
    return strcmp(label(vs, "swarm.rebalance"), "true") == 0;
}

static uintptr_t count(struct sw_map *m, uint64_t key)
{
    uintptr_t n = (uintptr_t)sw_map_get(m, key) + 1;

    if (sw_map_put(m, key, (void *)n) < 0)
        abort();
    return n;
}

/* ---- P1 -------------------------------------------------------------------------------------- */

/* Return: true if a task of @vs on @vn has the service of its affinity next to it. */
static bool has_companion(const struct view_service *vs, const struct view_node *vn)
{
    const char *name = label(vs, "swarm.affinity");

    if (name[0] == '\0')
        return true;
    sw_list_each(l, &vn->tasks)
    {
        const struct view_task *other = sw_list_entry(l, struct view_task, of_node);

        if (other->service != NULL && on_node(other->t) && status_wanted(other->t) &&
            strcmp(other->service->o->name, name) == 0)
            return true;
    }
    return false;
}

/* Return: true if a task on @vn is of a service that @vs avoids or, with @both_ways, that avoids
 * @vs. @self is the task in question, or NULL for a new one. */
static bool has_conflict(const struct view_service *vs, const struct view_node *vn,
                         const struct view_task *self, bool both_ways)
{
    const char *name = label(vs, "swarm.anti-affinity");

    both_ways &= vs->s->spec->mode_case != SWARM__V1__SERVICE_SPEC__MODE_GLOBAL &&
                 vs->s->spec->mode_case != SWARM__V1__SERVICE_SPEC__MODE_GLOBAL_JOB;
    sw_list_each(l, &vn->tasks)
    {
        const struct view_task *other = sw_list_entry(l, struct view_task, of_node);

        if (other == self || other->service == NULL || !on_node(other->t) ||
            !status_wanted(other->t) ||
            (self != NULL && self->t->in_place && self->t->replaces == other->o->key))
            continue;
        if (strcmp(other->service->o->name, name) == 0 ||
            (both_ways && strcmp(label(other->service, "swarm.anti-affinity"), vs->o->name) == 0))
            return true;
    }
    return false;
}

bool oracle_placement_allows(const struct view_service *vs, const struct view_node *vn)
{
    return has_companion(vs, vn) && !has_conflict(vs, vn, NULL, true);
}

/* The scheduler cannot know the labels that an automatic rollback restores in the same round. */
static bool round_rolls_back(const struct oracle *o)
{
    sw_list_each(l, view_list(o->w->m.view, VIEW_SERVICE))
    {
        const Swarm__V1__Service *s = sw_list_entry(l, struct view_object, link)->msg;

        if (o->w->decided_index != 0 && s->meta->version > o->w->decided_index &&
            update_state(s) == SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_STARTED)
            return true;
    }
    return false;
}

/* ---- P2 -------------------------------------------------------------------------------------- */

/* True from the decision to move until the replacement runs, for one task of the slot. */
static bool is_moving(const struct oracle *o, const Swarm__V1__Task *t)
{
    const struct view_task *old = view_task(o->w->m.view, t->replaces);

    return status_wanted(t) &&
           (t->move_to != 0 || (status_state(t) < TASK_STATE(RUNNING) && old != NULL &&
                                old->t->move_to != 0 && !status_wanted(old->t)));
}

static void check_new_move(struct oracle *o, const struct view_service *vs)
{
    const char *text = label(vs, "swarm.rebalance.parallelism");
    uint64_t allowed = rebalances(vs) && text[0] != '\0' ? sw_uint_or(text, 0) : 1;
    unsigned long moving = 0;

    if (!o->w->ending)
        (void)sw_map_del(&o->moves, vs->o->key);
    else if (count(&o->moves, vs->o->key) > 20 + 5 * (uintptr_t)vs->n_tasks)
        oracle_fail(o->w, "P3: the moves of service %lu do not end", ul(vs->o->key));
    each_task(l, vs) moving += is_moving(o, task_at(l)->t);
    if (moving > allowed && !o->w->disturbed)
        oracle_fail(o->w, "P2: service %lu moves %lu tasks at once, %lu allowed", ul(vs->o->key),
                    moving, allowed);
}

static void check_start_first(struct oracle *o, const struct view_task *old)
{
    each_task(l, old->service)
    {
        const Swarm__V1__Task *t = task_at(l)->t;

        if (t->slot == old->t->slot && status_wanted(t) && status_state(t) == TASK_STATE(RUNNING))
            return;
    }
    oracle_fail(o->w, "P2: task %lu is stopped for rebalancing before its replacement runs",
                ul(old->o->key));
}

void oracle_placement_change(struct oracle *o, const struct view_task *vt,
                             const Swarm__V1__Task *before)
{
    const Swarm__V1__Task *t = vt->t;

    if (vt->service == NULL)
        return;
    if ((before == NULL || !on_node(before)) && on_node(t) && status_wanted(t) &&
        vt->node != NULL && !o->w->disturbed && has_conflict(vt->service, vt->node, vt, true) &&
        !round_rolls_back(o))
        oracle_fail(o->w, "P1: task %lu is assigned against an anti-affinity", ul(vt->o->key));
    if (before == NULL)
        return;
    if (before->move_to == 0 && t->move_to != 0)
        check_new_move(o, vt->service);
    if ((before->move_to != 0 && t->move_to == 0) ||
        (t->moved && status_wanted(before) && !status_ended(before) && status_ended(t)))
        (void)count(&o->failed_moves, t->service);
    if (t->move_to != 0 && status_wanted(before) && t->desired == TASK_STATE(SHUTDOWN) &&
        rebalances(vt->service) && !exclusive_task(vt) && vt->service->s->stopped_ns == 0 &&
        !o->w->disturbed)
        check_start_first(o, vt);
}

/* ---- P1 and P3 at rest ----------------------------------------------------------------------- */

static bool is_available(const struct view_node *vn)
{
    return vn != NULL && vn->n->status->state == NODE_STATE(READY) &&
           vn->n->spec->availability == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE;
}

static bool could_take(const struct view_service *vs, const struct view_node *vn)
{
    const Swarm__V1__Placement *p = vs->s->spec->task->placement;
    struct constraint_set set = { NULL, 0 };
    struct sw_err err;
    bool ok = is_available(vn) && oracle_placement_allows(vs, vn);

    if (ok && p != NULL && constraint_parse(p->constraints, p->n_constraints, &set, &err) == 0)
        ok = constraint_match(&set, vn->n);
    constraint_fini(&set);
    return ok;
}

static bool all_run(const struct view_service *vs)
{
    each_task(l, vs)
    {
        if (status_wanted(task_at(l)->t) && status_state(task_at(l)->t) != TASK_STATE(RUNNING))
            return false;
    }
    return true;
}

/* False if something that this oracle does not model may keep a task where it is. */
static bool is_free_to_move(const struct oracle *o, const struct view_service *vs)
{
    const Swarm__V1__ServiceSpec *spec = vs->s->spec;
    const struct view_service *followed =
        view_as_service(view_by_name(o->w->m.view, VIEW_SERVICE, label(vs, "swarm.affinity")));
    const struct view_service *avoided =
        view_as_service(view_by_name(o->w->m.view, VIEW_SERVICE, label(vs, "swarm.anti-affinity")));
    int update = update_state(vs->s);

    for (size_t i = 0; spec->endpoint != NULL && i < spec->endpoint->n_ports; i++) {
        if (spec->endpoint->ports[i]->mode == SWARM__V1__PORT_CONFIG__MODE__HOST)
            return false;
    }
    return spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_REPLICATED &&
           (update == SWARM__V1__UPDATE_STATUS__STATE__UNKNOWN ||
            update == SWARM__V1__UPDATE_STATUS__STATE__COMPLETED ||
            update == SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_COMPLETED) &&
           (spec->task->resources == NULL || spec->task->resources->reservations == NULL) &&
           (spec->task->placement == NULL || spec->task->placement->max_replicas == 0) &&
           spec->task->container->n_mounts == 0 && all_run(vs) &&
           (followed == NULL || all_run(followed)) && (avoided == NULL || all_run(avoided)) &&
           (uintptr_t)sw_map_get(&o->failed_moves, vs->o->key) < 2;
}

static bool same_zone(const struct view_node *a, const struct view_node *b)
{
    const char *x = view_label(a->n->spec->annotations, "zone");
    const char *y = view_label(b->n->spec->annotations, "zone");

    return strcmp(x != NULL ? x : "", y != NULL ? y : "") == 0;
}

static unsigned tasks_near(const struct view_service *vs, const struct view_node *vn, bool zone)
{
    unsigned n = 0;

    each_task(l, vs)
    {
        const struct view_task *vt = task_at(l);

        n += status_wanted(vt->t) && vt->node != NULL &&
             (zone ? same_zone(vt->node, vn) : vt->node == vn);
    }
    return n;
}

static void check_task_at_rest(struct oracle *o, const struct view_task *vt)
{
    const struct view_service *vs = vt->service;
    const Swarm__V1__Placement *p = vs->s->spec->task->placement;
    bool violates = !has_companion(vs, vt->node) || has_conflict(vs, vt->node, vt, false);

    if (!violates && !rebalances(vs))
        return;
    sw_list_each(l, view_list(o->w->m.view, VIEW_NODE))
    {
        const struct view_node *vn = node_at(l);
        bool zones = p != NULL && p->n_spread > 0 && !same_zone(vt->node, vn);

        if (!could_take(vs, vn))
            continue;
        if (violates)
            oracle_fail(o->w, "P1: task %lu violates its service's rules, and node %lu would do",
                        ul(vt->o->key), ul(vn->o->key));
        if (tasks_near(vs, vt->node, zones) >= tasks_near(vs, vn, zones) + 2)
            oracle_fail(o->w, "P3: moving task %lu to node %lu would improve the balance",
                        ul(vt->o->key), ul(vn->o->key));
    }
}

void oracle_placement_at_rest(struct oracle *o, const struct view_service *vs)
{
    if (!is_free_to_move(o, vs))
        return;
    each_task(l, vs)
    {
        if (status_wanted(task_at(l)->t) && is_available(task_at(l)->node))
            check_task_at_rest(o, task_at(l));
    }
}
