/* SPDX-License-Identifier: Apache-2.0
 * stages.c - the conditions under which a move enters its next stage. README.md has the diagram.
 *
 * Two rules keep the data safe. Tasks are held until the node that will run them has reported that
 * it has the volumes. The source is told to remove its copy only when the target's report that it has
 * installed its own is in the store. */

#include <assert.h>

#include "common/base/alloc.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/storage/move/loop.h"
#include "manager/storage/move/orders.h"
#include "manager/storage/move/record.h"
#include "manager/storage/move/transfer.h"
#include "manager/view/job/one_off.h"
#include "manager/view/node/machine.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/record.h"

/* How long a move waits for its tasks to run again. */
#define RESUME_NS (30 * SW_NS_PER_S)
/* A report of progress causes no step, and gets its time from the next one. */
#define PROGRESS_CHECK_NS (10 * SW_NS_PER_S)

struct move {
    struct move_step *s;
    const Swarm__V1__VolumeMove *record;
    struct move_reports *reports;
    const struct view_node *source, *target; /* NULL if it was removed */
};

/* True if the tasks now use other copies than the target's, as after its machine has rejoined as a new node. */
static bool target_was_replaced(const struct move *m)
{
    bool outdated = false;

    for (size_t i = 0; i < m->record->n_volumes; i++) {
        const Swarm__V1__VolumeCopy *copy =
            volume_copy_on(volume_record(m->s->view, m->record->volumes[i]), m->record->target);

        if (copy != NULL && copy->n_users > 0)
            return false;
        outdated |= copy != NULL && copy->outdated;
    }
    return outdated;
}

/* Rules 2 to 4, and the last column of the table of stages. */
static void assert_stage_is_reached(const struct move *m, Swarm__V1__VolumeMove__Stage stage)
{
    const struct node_report *source = &m->reports->source, *target = &m->reports->target;

    if (stage == MOVE_STAGE(FINISHING) || stage == MOVE_STAGE(COMMITTED))
        assert(source->reached == MOVE_STEP(FREEZE));
    if (stage == MOVE_STAGE(COMMITTED))
        assert(target->reached == MOVE_STEP(FINISH) && !volume_node_is_down(m->target) &&
               stages_blocking_task(m->s->view, m->record) == NULL);
    if (stage == MOVE_STAGE(CLEANING))
        assert(m->target != NULL && target->reached == MOVE_STEP(INSTALL));
    if (stage == MOVE_STAGE(COMPLETE) && m->record->stage == MOVE_STAGE(CLEANING))
        assert(m->target == NULL || !volume_node_is_down(m->target) || target_was_replaced(m));
    if (stage == MOVE_STAGE(DISCARDING))
        assert(m->source == NULL || source->reached == MOVE_STEP(RELEASE));
    if (stage == MOVE_STAGE(ABORTED))
        assert(m->source == NULL || !volume_node_is_down(m->source));
}

static Swarm__V1__VolumeMove *enter(const struct move *m, Swarm__V1__VolumeMove__Stage stage)
{
    assert_stage_is_reached(m, stage);
    return record_set_stage(m->s->view, m->record, stage, m->s->now_ns, m->s->txn);
}

static void abort_move(const struct move *m, const char *why)
{
    (void)record_abort(m->s->view, m->record, why, m->s->now_ns, m->s->txn);
}

/* Return: true if @span_ns have passed since @since_ns; otherwise a step is requested for then. */
static bool has_passed(const struct move *m, int64_t since_ns, int64_t span_ns)
{
    if (m->s->now_ns - since_ns >= span_ns)
        return true;
    move_step_wake(m->s, since_ns + span_ns);
    return false;
}

/* The run of a job, or a one-off command, is not interrupted. The move waits for it before it stops the other tasks. */
const struct view_task *stages_blocking_task(const struct view *v,
                                             const Swarm__V1__VolumeMove *move)
{
    const struct view_node *source = view_node(v, move->source);

    if (source == NULL)
        return NULL;
    sw_list_each(l, &source->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);

        if (!task_is_live(t->t) ||
            (one_off_of(t->t) == NULL &&
             (t->service == NULL || (move->stage == MOVE_STAGE(COPYING) &&
                                     !mode_is_replicated_job(t->service->s->spec)))))
            continue;
        if (moving_volume_is_used_by(v, move, t))
            return t;
    }
    return NULL;
}

/* ---- before the commit ----------------------------------------------------------------------- */

/* A drain that a user has ended by updating the node finishes the move that it has begun. */
static bool has_lost_its_cause(const struct move *m, const struct move_plan *p)
{
    for (size_t i = 0; i < p->n_users; i++) {
        const struct view_service *s = p->users[i]->service;

        if (s != NULL && !volume_drain_allows(s->s->spec->task, m->source->n))
            return false;
    }
    return m->record->for_drain && m->record->drain_version == m->source->n->spec_base &&
           !node_is_drained(view_node_msg(m->source));
}

/* The services and the target may have changed since the start. Return: false if the move cannot go
 * on; it has then been aborted. */
static bool is_still_possible(const struct move *m)
{
    SW_CLEANUP(plan_fini) struct move_plan plan = { 0 };
    const Swarm__V1__VolumeMove *move = m->record;
    SW_CLEANUP(move_source_fini)
    struct move_source from = { .view = m->s->view, .node = m->source, .move = move->id };
    struct sw_err err;
    int r = plan_make(&plan, &from, move->volumes, move->n_volumes, &err);

    if (r == 0 && has_lost_its_cause(m, &plan))
        r = sw_err_set(&err, SW_E_PRECONDITION, "no service has to leave %s any more",
                       move->source_hostname);
    if (r == 0 && plan.n_volumes > move->n_volumes)
        r = sw_err_set(&err, SW_E_PRECONDITION, "a service now has data in volume %s too",
                       plan.volumes[move->n_volumes]);
    if (r == 0 && m->source == m->target)
        r = sw_err_set(&err, SW_E_CORRUPT, "its record has the same node as source and target");
    if (r == 0)
        r = plan_check_users(&plan, m->s->m->scheduler, m->target, &err);
    if (r == 0) /* after a restore, the target may have installed its copy already */
        r = plan_check_group(&plan, move->target, &err);
    if (r < 0)
        abort_move(m, err.msg);
    return r == 0;
}

static int check_node(const struct move *m, uint64_t key, const char *hostname,
                      const struct node_report *report, struct sw_err *err)
{
    const struct view_node *node = view_node(m->s->view, key);

    if (node == nullptr && node_replacement(m->s->view, key) != nullptr)
        return sw_err_set(err, SW_E_UNAVAILABLE, "node %s has joined again as a new node",
                          hostname);
    if (volume_node_is_down(node))
        return sw_err_set(err, SW_E_UNAVAILABLE, "node %s %s", hostname,
                          node == NULL ? "was removed" : "is down");
    if (report->error[0] != '\0')
        return sw_err_set(err, SW_E_PRECONDITION, "%s: %s", hostname, report->error);
    return 0;
}

/* A node is disconnected for 90 s before it is down. Stopped tasks must not wait that long for the
 * target, because they can run on the source. */
static int check_target_connected(const struct move *m, struct sw_err *err)
{
    if (m->record->stage == MOVE_STAGE(COPYING) || node_is_ready(view_node_msg(m->target)))
        return 0;
    return sw_err_set(err, SW_E_UNAVAILABLE, "node %s is disconnected", m->record->target_hostname);
}

static int check_deadline(const struct move *m, struct sw_err *err)
{
    const Swarm__V1__VolumeMove *move = m->record;

    if (move->stage != MOVE_STAGE(COPYING)) {
        if (!has_passed(m, (int64_t)move->stopped_ns, move->pause_limit_ns))
            return 0;
        return sw_err_set(err, SW_E_DEADLINE, "the pause reached its limit of %g s",
                          (double)move->pause_limit_ns / 1e9);
    }
    move_step_wake(m->s, m->s->now_ns + PROGRESS_CHECK_NS);
    if (m->reports->progress_ns == 0)
        m->reports->progress_ns = m->s->now_ns;
    if (!has_passed(m, m->reports->progress_ns, VOLUME_MOVE_STALL_NS))
        return 0;
    return sw_err_set(err, SW_E_DEADLINE, "there was no progress for %d minutes",
                      (int)(VOLUME_MOVE_STALL_NS / SW_NS_PER_S / 60));
}

/* Return: true if the move was aborted. */
static bool abort_on_failure(const struct move *m)
{
    struct sw_err err;

    if (check_node(m, m->record->source, m->record->source_hostname, &m->reports->source, &err) ==
            0 &&
        check_node(m, m->record->target, m->record->target_hostname, &m->reports->target, &err) ==
            0 &&
        check_target_connected(m, &err) == 0 && check_deadline(m, &err) == 0)
        return false;
    abort_move(m, err.msg);
    return true;
}

static void on_copying(const struct move *m)
{
    /* The copy may take hours, and the node's other moves wait for it. */
    if (m->record->for_drain && m->s->m->drain.services_changed && !is_still_possible(m))
        return;
    if (m->reports->source.reached != MOVE_STEP(SERVE) ||
        m->reports->target.reached != MOVE_STEP(COPY) ||
        stages_blocking_task(m->s->view, m->record) != NULL || !is_still_possible(m))
        return;
    enter(m, MOVE_STAGE(STOPPING))->copied_bytes = m->reports->largest_pass_bytes;
}

/* After a restore, the target may have a final copy from before an abort. COPY makes it repeat the final pass. */
static void on_stopping(const struct move *m)
{
    if (m->reports->source.reached == MOVE_STEP(FREEZE) &&
        m->reports->target.reached == MOVE_STEP(COPY) &&
        stages_blocking_task(m->s->view, m->record) == NULL)
        (void)enter(m, MOVE_STAGE(FINISHING));
}

/* Rules 1 and 5: the transaction with the stage also takes every volume from the source. */
static void assert_all_volumes_are_committed(const struct move *m)
{
    for (size_t i = 0; i < m->record->n_volumes; i++) {
        const Swarm__V1__Volume *stored = volume_record(m->s->view, m->record->volumes[i]);
        const Swarm__V1__Volume *next = txn_peek(m->s->txn, stored->meta->key);
        const Swarm__V1__VolumeCopy *from = volume_copy_on(next, m->record->source);

        assert(from != NULL && from->outdated && from->n_users == 0);
        assert(volume_copy_on(next, m->record->target) != NULL);
        assert(volume_record_is_consistent(next) || !volume_record_is_consistent(stored));
    }
}

/* A task may first write while it stops, which only its last status says. Return: false if one is missing, or if it
 * names a home that the move lacks; the move has then been aborted. */
static bool has_all_writes(const struct move *m)
{
    sw_list_each(l, &m->source->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);
        SW_CLEANUP(local_volumes_fini) struct local_volumes written = { 0 };
        struct sw_err why;

        if (t->service == NULL || task_is_live(t->t) ||
            (status_ended(t->t) && t->t->status->applied_ns < m->record->started_ns) ||
            !moving_volume_is_used_by(m->s->view, m->record, t))
            continue;
        if (!status_ended(t->t))
            return false;
        local_data_written_by(m->s->view, t, t->t->status, &written);
        for (size_t i = 0; i < written.n; i++) {
            const char *name = written.names[i];
            const Swarm__V1__VolumeCopy *home =
                volume_copy_on(volume_record(m->s->view, name), m->record->source);

            if (home == NULL || home->n_users == 0 || moving_volume_includes(m->record, name))
                continue;
            (void)sw_err_set(&why, SW_E_PRECONDITION, "service %s now has data in %s %s too",
                             t->service->s->spec->annotations->name, folder_noun(name), name);
            abort_move(m, why.msg);
            return false;
        }
    }
    return true;
}

/* The source must confirm to each leader that its volumes are still frozen. */
static void on_finishing(const struct move *m)
{
    if (m->reports->source.reached != MOVE_STEP(FREEZE) ||
        m->reports->target.reached != MOVE_STEP(FINISH) ||
        !transfer_is_possible(m->s->view, m->record, m->s->txn) ||
        stages_blocking_task(m->s->view, m->record) != NULL || !has_all_writes(m) ||
        !is_still_possible(m))
        return;
    enter(m, MOVE_STAGE(COMMITTED))->committed_key = view_next_key(m->s->view);
    transfer_commit(m->s->view, m->record, m->s->now_ns, m->s->txn);
    assert_all_volumes_are_committed(m);
}

/* ---- after the commit or the abort ----------------------------------------------------------- */

/* True if the target has installed its copy, and the source has got another one of that name since. */
static bool is_other_copy(const Swarm__V1__VolumeMove *move,
                          const Swarm__V1__VolumeIdentity *source,
                          const Swarm__V1__VolumeIdentity *target)
{
    return source != NULL && target != NULL && target->move == move->id && source->id != target->id;
}

/* By the nodes' own lists of volumes. */
static bool only_target_has_volumes(const struct move *m)
{
    const Swarm__V1__VolumeMove *move = m->record;

    for (size_t i = 0; i < move->n_volumes; i++) {
        const Swarm__V1__NodeVolume *old = local_volume_on(m->source, move->volumes[i]);
        const Swarm__V1__NodeVolume *moved = local_volume_on(m->target, move->volumes[i]);

        if (moved == NULL || (old != NULL && !is_other_copy(move, old->identity, moved->identity)))
            return false;
    }
    return true;
}

/* True if the target's machine, which may have joined again, is a node and has listed each volume since the commit.
 * It deletes one that is empty, to receive it again. */
static bool was_installed(const struct move *m)
{
    for (size_t i = 0; i < m->record->n_volumes; i++) {
        const Swarm__V1__VolumeCopy *moved =
            transfer_copy_of_node(volume_record(m->s->view, m->record->volumes[i]),
                                  m->record->target, m->record->target_machine);

        if (moved == NULL || view_node(m->s->view, moved->node) == NULL || !moved->listed ||
            moved->last_move != m->record->id)
            return false;
    }
    return true;
}

/* The store may have been restored from a backup that was taken in the stage COMMITTED. If the nodes have ended the
 * move since, the target has no copy to install. The source's answer then tells whether that end was an abort. */
static bool has_already_ended(const struct move *m)
{
    const struct node_report *source = &m->reports->source;

    if (m->reports->target.reached != MOVE_STEP(DISCARD))
        return false;
    if (m->source != NULL && source->reached == MOVE_STEP(RELEASE))
        return only_target_has_volumes(m);
    return m->source == NULL || source->reached == MOVE_STEP(FREEZE) || source->error[0] != '\0';
}

/* No task has run on a target that is removed in this stage, unless it has joined again with the volumes. Otherwise
 * the source's copy is current. If the source has released its volumes, a restore has lost the end of the move.
 * Undoing it leads to the state of an earlier backup. */
static void on_committed(const struct move *m)
{
    const Swarm__V1__VolumeMove *move = m->record;
    const bool is_released = m->source != NULL && m->reports->source.reached == MOVE_STEP(RELEASE);
    struct sw_err why = { 0 };
    bool can_undo;

    if (m->target != NULL && m->reports->target.reached == MOVE_STEP(INSTALL)) {
        (void)enter(m, MOVE_STAGE(CLEANING));
        return;
    }
    if (m->target != NULL ? has_already_ended(m) : was_installed(m)) {
        (void)enter(m, MOVE_STAGE(COMPLETE)); /* without CLEANING, which deletes volumes */
        return;
    }
    if (m->target != NULL && !is_released)
        return;
    can_undo = transfer_is_possible(m->s->view, move, m->s->txn);
    /* Without either node, a volume may have no record any more. */
    if (!can_undo && (m->source != NULL || txn_len(m->s->txn) > 0))
        return;
    if (m->target == NULL)
        (void)check_node(m, move->target, move->target_hostname, &m->reports->target, &why);
    else
        (void)check_node(m, move->source, move->source_hostname, &m->reports->source, &why);
    abort_move(m, why.msg);
    if (can_undo)
        transfer_undo(m->s->view, move, m->s->now_ns, m->s->txn);
}

static bool has_starting_task(const struct view *v, const Swarm__V1__VolumeMove *move,
                              const struct view_service *service, uint64_t node)
{
    sw_list_each(l, &service->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

        if (status_state(t->t) < SWARM__V1__TASK_STATE__TASK_RUNNING && status_wanted(t->t) &&
            (t->t->node == 0 || t->t->node == node) && moving_volume_is_used_by(v, move, t))
            return true;
    }
    return false;
}

/* True if the tasks run on @home, and both nodes' lists of volumes are up to date. */
static bool is_settled(const struct move *m, const struct view_node *home)
{
    const Swarm__V1__VolumeMove *move = m->record;

    if (move->stage == MOVE_STAGE(CLEANING) && local_volume_list_is_complete(home) &&
        !only_target_has_volumes(m))
        return false;
    for (size_t i = 0; i < move->n_services; i++) {
        const struct view_object *o = view_by_name(m->s->view, VIEW_SERVICE, move->services[i]);

        if (o != NULL && has_starting_task(m->s->view, move, view_as_service(o), home->o->key))
            return false;
    }
    return true;
}

/* As long as the move is active, its tasks wait for @home whatever swarm.lost-volume says. */
static bool may_end(const struct move *m, const struct view_node *home)
{
    if (home == NULL)
        return true;
    return node_is_ready(view_node_msg(home)) &&
           (is_settled(m, home) || has_passed(m, (int64_t)m->record->stage_ns, RESUME_NS));
}

/* The source takes a move that is no longer listed for aborted, and would use its old copy again. So
 * a source that is down is waited for, unless the target was removed: the old copy is then the only
 * one, and the end of the move keeps it. */
static void on_cleaning(const struct move *m)
{
    if ((m->source == NULL || m->target == NULL ||
         m->reports->source.reached == MOVE_STEP(REMOVE)) &&
        (may_end(m, m->target) || (volume_node_is_down(m->target) && target_was_replaced(m))))
        (void)enter(m, MOVE_STAGE(COMPLETE));
}

static void on_aborting(const struct move *m)
{
    if (m->source == NULL || m->reports->source.reached == MOVE_STEP(RELEASE))
        (void)enter(m, MOVE_STAGE(DISCARDING));
}

/* A target that is down discards its copy when it returns and finds the move unlisted. */
static void on_discarding(const struct move *m)
{
    if ((volume_node_is_down(m->target) || m->reports->target.reached == MOVE_STEP(DISCARD)) &&
        may_end(m, m->source))
        (void)enter(m, MOVE_STAGE(ABORTED));
}

static const struct {
    void (*advance)(const struct move *m);
    bool may_fail;
} stages[] = {
    [MOVE_STAGE(COPYING)] = { on_copying, true },
    [MOVE_STAGE(STOPPING)] = { on_stopping, true },
    [MOVE_STAGE(FINISHING)] = { on_finishing, true },
    [MOVE_STAGE(COMMITTED)] = { on_committed, false },
    [MOVE_STAGE(CLEANING)] = { on_cleaning, false },
    [MOVE_STAGE(ABORTING)] = { on_aborting, false },
    [MOVE_STAGE(DISCARDING)] = { on_discarding, false },
};

void stages_advance(struct move_step *s, const Swarm__V1__VolumeMove *move,
                    struct move_reports *reports)
{
    const struct move m = { s, move, reports, view_node(s->view, move->source),
                            view_node(s->view, move->target) };

    if (!stages[move->stage].may_fail || !abort_on_failure(&m))
        stages[move->stage].advance(&m);
}
