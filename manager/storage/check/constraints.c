/* SPDX-License-Identifier: Apache-2.0
 * constraints.c - the copies that a service would switch to, wait for or leave because of its constraints. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/project/mount.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/storage/check/parts.h"
#include "manager/storage/use/use.h"
#include "manager/view/predicates.h"
#include "manager/view/update/constraint_history.h"
#include "manager/volume/folder.h"
#include "manager/volume/placement.h"
#include "manager/volume/policy.h"
#include "manager/volume/project.h"
#include "manager/volume/record.h"
#include "proto/pb.h"

#define MOVES "its task stays until the volume has been moved, which restarts it"
#define WAITS "its task waits until you change the constraints, or " VOLUME_ADVICE_MOVE
#define WAITS_FOR_FOLDER                                                                           \
    "its task does not leave it. Change the constraints, or stop the service, copy the folder "    \
    "and "                                                                                         \
    "run \"swarm volume use NODE//PATH\""
#define LEAVES                                                                                     \
    "its task starts elsewhere without that data. To return to it, undo this change and run "      \
    "\"swarm volume use\", which gives up what the task has written since"

struct preview {
    const struct view *view;
    const struct view_service *service;
    Swarm__V1__ServiceSpec spec; /* a shallow copy */
    bool is_job, is_constrained, is_renamed;
    bool restored;                         /* the next Service.constraints_restored */
    const Swarm__V1__VolumeCopy *switched; /* a new constraint selects another copy instead */
    struct volume_slot slot;
    struct local_volumes volumes; /* of @slot */
    struct data_answer *answer;
};

static bool has_constraints(const Swarm__V1__ServiceSpec *spec)
{
    return spec->task->placement != NULL && spec->task->placement->n_constraints > 0;
}

static bool allows(const struct preview *p, const struct view_node *node)
{
    return volume_drain_allows(p->spec.task, view_node_msg(node));
}

static void warn_excluded(struct preview *p, const char *volume, const char *hostname,
                          const char *result)
{
    (void)check_warn(p->answer,
                     sw_asprintf("%s %s is on %s, which the constraints of service %s exclude: %s",
                                 folder_noun(volume), volume, hostname, p->spec.annotations->name,
                                 result));
}

static void warn_separate(struct preview *p, const char *volume, const char *other)
{
    (void)check_warn(
        p->answer, sw_asprintf("service %s gets its own copy of volume %s, because its constraints "
                               "keep it apart from service %s: they do not share the data",
                               p->spec.annotations->name, volume, other));
}

/* ---- a slot that has a copy ------------------------------------------------------------------ */

/* This and check_unbound() predict judge_excluded() of manager/volume/placement.c, which needs a stored task. */
static void check_bound(struct preview *p, const Swarm__V1__Volume *record,
                        const Swarm__V1__VolumeCopy *copy)
{
    const struct view_node *node = view_node(p->view, copy->node);
    const bool moves = volume_policy_drain_moves_copy(p->view, &p->spec, record, copy);
    const int64_t wait_ns = volume_policy_wait_ns(p->view, &p->spec, record, copy);

    if (node == NULL || allows(p, node) || folder_may_be_left(&p->spec, copy) ||
        (p->switched != NULL && p->switched->node == copy->node))
        return;
    if (!moves && wait_ns != SW_LOST_VOLUME_WAIT && (wait_ns == 0 || !p->restored))
        warn_excluded(p, record->name, copy->hostname, LEAVES);
    else if (folder_is_name(record->name))
        warn_excluded(p, record->name, copy->hostname, WAITS_FOR_FOLDER);
    else
        warn_excluded(p, record->name, copy->hostname, moves ? MOVES : WAITS);
}

/* ---- a slot that is new to the volume -------------------------------------------------------- */

/* Return: the name of another replicated service that uses @copy, or NULL. */
static const char *other_user(const struct preview *p, const Swarm__V1__Volume *record,
                              const Swarm__V1__VolumeCopy *copy)
{
    for (size_t i = 0; i < copy->n_users; i++) {
        const struct view_service *s = volume_user_service(p->view, record, copy->users[i]);

        if (s != NULL && s != p->service && mode_is_replicated(s->s->spec))
            return s->s->spec->annotations->name;
    }
    return NULL;
}

static const struct view_service *find_other_service(const struct preview *p, const char *volume)
{
    sw_list_each(l, view_list(p->view, VIEW_SERVICE))
    {
        const struct view_service *s = view_as_service(sw_list_entry(l, struct view_object, link));
        const Swarm__V1__ContainerSpec *c = s->s->spec->task->container;

        for (size_t i = 0; s != p->service && i < c->n_mounts; i++) {
            if (strcmp(c->mounts[i]->source, volume) == 0)
                return s;
        }
    }
    return NULL;
}

static bool is_awaited(const struct preview *p, const struct view_node *holder, const char *volume)
{
    return volume_policy_wait_ns(p->view, &p->spec, NULL, NULL) == SW_LOST_VOLUME_WAIT &&
           volume_copy_is_valuable(volume_copy_on(volume_record(p->view, volume), holder->o->key),
                                   holder, volume);
}

/* No copy is current. The volume may have been imported, or belong to a service of the same deploy
 * whose task has not been placed yet. */
static void check_unused(struct preview *p, const char *volume)
{
    const struct view_service *other = find_other_service(p, volume);
    bool disjoint = other != NULL && has_constraints(other->s->spec);
    const struct view_node *holder = NULL;

    sw_list_each(l, view_list(p->view, VIEW_NODE))
    {
        const struct view_node *node = view_as_node(sw_list_entry(l, struct view_object, link));
        const Swarm__V1__NodeVolume *reported = local_volume_on(node, volume);

        if (reported != NULL && (reported->mounted || allows(p, node)))
            return;
        if (reported != NULL)
            holder = node;
        disjoint =
            disjoint && !(allows(p, node) && volume_drain_allows(other->s->spec->task, node->n));
    }
    if (disjoint)
        warn_separate(p, volume, other->s->spec->annotations->name);
    else if (holder != NULL)
        warn_excluded(p, volume, view_node_name(holder),
                      is_awaited(p, holder, volume) ? WAITS : LEAVES);
}

static void check_unbound(struct preview *p, const char *volume, const Swarm__V1__Volume *record)
{
    const Swarm__V1__VolumeCopy *current = NULL;
    const char *other;

    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        const struct view_node *node = view_node(p->view, record->copies[i]->node);

        if (record->copies[i]->n_users == 0)
            continue;
        if (node == NULL || allows(p, node))
            return;
        current = record->copies[i];
    }
    if (current == NULL) {
        if (p->slot.number <= 1) /* it reads all nodes and services */
            check_unused(p, volume);
        return;
    }
    other = other_user(p, record, current);
    if (!local_volume_is_follower(&p->spec, volume) &&
        volume_copy_is_placeholder(p->view, record, current))
        return;
    if (p->is_renamed && volume_policy_wait_ns(p->view, &p->spec, record, current) != 0)
        warn_excluded(p, volume, current->hostname, WAITS);
    else if (other != NULL && !local_volume_is_follower(&p->spec, volume))
        warn_separate(p, volume, other);
    else
        warn_excluded(p, volume, current->hostname,
                      volume_policy_wait_ns(p->view, &p->spec, record, current) ==
                              SW_LOST_VOLUME_WAIT
                          ? WAITS
                          : LEAVES);
}

static void warn_own_copies(struct preview *p, const char *volume)
{
    (void)check_warn(p->answer,
                     sw_asprintf("replicas of service %s on different nodes get their own "
                                 "copies of volume %s. If they need the "
                                 "same files, run one replica or use network storage",
                                 p->spec.annotations->name, volume));
}

/* Only the first replica is placed with the data. A service that has several copies already is not told again. */
static void check_further_replicas(struct preview *p, const char *volume,
                                   const Swarm__V1__Volume *record)
{
    const Swarm__V1__ServiceSpec *was = p->service != NULL ? p->service->s->spec : NULL;
    const char *other = NULL;
    size_t allowed = 0, without = 0;

    for (size_t i = 0; record != NULL && other == NULL && i < record->n_copies; i++)
        other = other_user(p, record, record->copies[i]);
    if (other == NULL && (local_volume_is_read_only(&p->spec, volume) ||
                          (mode_replicas(was) > 1 && !local_volume_is_read_only(was, volume))))
        return;
    sw_list_each(l, view_list(p->view, VIEW_NODE))
    {
        const struct view_node *node = view_as_node(sw_list_entry(l, struct view_object, link));
        const Swarm__V1__VolumeCopy *copy = volume_copy_on(record, node->o->key);
        const Swarm__V1__NodeVolume *there = local_volume_on(node, volume);

        if (!allows(p, node) || (there != NULL && there->mounted))
            continue;
        allowed++;
        without += copy == NULL || copy->n_users == 0;
    }
    if (other != NULL && without > 0)
        (void)check_warn(p->answer,
                         sw_asprintf("replicas of service %s get their own copies of volume %s on "
                                     "nodes where service %s does not run",
                                     p->spec.annotations->name, volume, other));
    else if (other == NULL && allowed > 1)
        warn_own_copies(p, volume);
}

/* Most project mounts with files are only read. One without any is there to be written. */
static bool may_stay_unwritten(const struct preview *p, const char *volume)
{
    const Swarm__V1__ContainerSpec *c = p->spec.task->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (strcmp(c->mounts[i]->source, volume) == 0 && !c->mounts[i]->read_only &&
            sw_project_part(c, c->mounts[i], 1) == NULL)
            return false;
    }
    return volume_project_is_unwritten(p->view, p->spec.task, volume);
}

/* There may have been no warning when the replicas were added, because nothing had been written yet. */
static void check_written_copies(struct preview *p, const Swarm__V1__Volume *record,
                                 const Swarm__V1__VolumeCopy *bound)
{
    const Swarm__V1__VolumeCopy *first =
        volume_copy_of(record, (struct volume_slot){ p->slot.service, 1 });

    if (first != NULL && first != bound && !(first->no_data && bound->no_data) &&
        volume_is_of_project(p->spec.task, record->name) &&
        !local_volume_is_read_only(&p->spec, record->name))
        warn_own_copies(p, record->name);
}

/* ---- the service ----------------------------------------------------------------------------- */

static bool replicas_run_together(const Swarm__V1__ServiceSpec *spec)
{
    const Swarm__V1__Placement *placement = spec->task->placement;

    for (size_t i = 0; spec->endpoint != NULL && i < spec->endpoint->n_ports; i++) {
        const Swarm__V1__PortConfig *port = spec->endpoint->ports[i];

        if (port->mode == SWARM__V1__PORT_CONFIG__MODE__HOST && port->published != 0)
            return false;
    }
    return volume_group_exists(spec) && (placement == NULL || placement->max_replicas == 0 ||
                                         placement->max_replicas >= mode_replicas(spec));
}

static void check_slots(struct preview *p)
{
    uint64_t first = p->is_job ? 0 : 1;
    uint64_t last = SW_MAX(first, SW_MIN(mode_replicas(&p->spec), (uint64_t)CHECK_SLOTS_MAX));

    for (uint64_t number = first; number <= last; number++) {
        bool needs_data = number == first || p->volumes.of_slot || p->volumes.folders_of_slot;

        p->slot = (struct volume_slot){ p->spec.annotations->name, number };
        if (needs_data) {
            local_volumes_fini(&p->volumes);
            local_data_of_slot(&p->spec, p->service != NULL ? p->service->o->id : NULL, number,
                               &p->volumes);
        }
        for (size_t i = 0; i < p->volumes.n && i < CHECK_MOUNTS_MAX; i++) {
            const Swarm__V1__Volume *record = volume_record(p->view, p->volumes.names[i]);
            const Swarm__V1__VolumeCopy *bound = volume_copy_of(record, p->slot);

            if (bound != NULL && !needs_data)
                check_written_copies(p, record, bound);
            if (bound != NULL)
                check_bound(p, record, bound);
            else if (folder_is_name(p->volumes.names[i]) ||
                     (needs_data
                          ? volume_project_is_unwritten(p->view, p->spec.task, p->volumes.names[i])
                          : may_stay_unwritten(p, p->volumes.names[i])))
                continue;
            else if (needs_data && p->is_constrained)
                check_unbound(p, p->volumes.names[i], record);
            else if (!needs_data && number == last && !replicas_run_together(&p->spec))
                check_further_replicas(p, p->volumes.names[i], record);
        }
    }
}

static bool restores_constraints(struct preview *p, bool rollback)
{
    Swarm__V1__Service next = SWARM__V1__SERVICE__INIT;

    next.spec = &p->spec;
    next.constraints_restored = p->service->s->constraints_restored;
    constraint_history_record(&next, p->service->s, rollback);
    sw_free(next.former_constraints);
    return next.constraints_restored;
}

static bool evicts(const struct data_change *c)
{
    if (c->service == NULL ||
        pb_equal(c->next->task->placement, c->service->s->spec->task->placement))
        return false;
    sw_list_each(l, &c->service->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

        if (t->node != NULL && task_is_live(t->t) &&
            !volume_drain_allows(c->next->task, t->node->n))
            return true;
    }
    return false;
}

void check_constraints(const struct data_change *c, const Swarm__V1__Service *stored,
                       struct data_answer *a)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs notes = { 0 };
    struct preview p = { .view = c->view, .service = c->service, .spec = *c->next, .answer = a };

    a->evicts = evicts(c);
    if ((!local_volume_any(p.spec.task) && !folder_any(&p.spec, p.spec.task)) ||
        !volume_policy_follows(&p.spec))
        return;
    p.is_job = mode_is_replicated_job(&p.spec);
    p.is_constrained = has_constraints(&p.spec);
    p.is_renamed = stored->n_renamed_from > 0 && (c->service != NULL || !c->prunes);
    if (p.service != NULL && p.is_constrained) {
        p.restored = restores_constraints(&p, c->rollback);
        if (!c->rollback)
            p.switched =
                volume_use_by_constraint(p.view, p.service, &p.spec, c->now_ns, NULL, &notes);
    }
    for (size_t i = 0; i < notes.n; i++)
        (void)check_warn(
            a, sw_asprintf("the new constraint acts as \"swarm volume use\": %s", notes.v[i]));
    check_slots(&p);
    local_volumes_fini(&p.volumes);
}
