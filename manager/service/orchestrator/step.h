/* SPDX-License-Identifier: Apache-2.0
 * step.h - what the parts of one orchestrator step share. */
#ifndef SWARM_MANAGER_SERVICE_ORCHESTRATOR_STEP_H
#define SWARM_MANAGER_SERVICE_ORCHESTRATOR_STEP_H

#include "common/base/macro.h"
#include "manager/service/orchestrator/cache.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"

struct orch_step {
    struct orchestrator *o;
    const struct view *view;
    int64_t now_ns;
    int64_t wall_ns; /* for schedules only; it may go back */
    struct txn *txn;
    size_t looks;   /* what is left of the current phase's budget; see step_spend() */
    size_t txn_max; /* the phase ends when @txn has this many changes */
};

/* step_spend() - count @n tasks, slots or services as evaluated. */
static inline void step_spend(struct orch_step *x, size_t n)
{
    x->looks -= SW_MIN(x->looks, n);
}

/* step_may_change() - false when the phase has made as many changes as it may. */
static inline bool step_may_change(const struct orch_step *x)
{
    return txn_len(x->txn) < x->txn_max;
}

/* step_has_time() - false when what is left must wait for the next step. */
static inline bool step_has_time(const struct orch_step *x)
{
    return x->looks > 0 && step_may_change(x);
}

/* A task of the slot under evaluation, with what this round decided about it. */
struct entry {
    const struct view_task *vt;
    const Swarm__V1__Task *t;
    bool clean;  /* its specification is as good as the service's current one */
    bool away;   /* its node is down; the task may still be running when the node returns */
    bool leaves; /* its node is no longer eligible; it stops when a replacement has taken over */
    bool awaits_drain; /* it leaves, and drain.c decides when it stops */
    bool unfit;        /* its node no longer meets the service's constraints */
    bool evidence;     /* still counted by restart.c or update.c: not reaped */
};

struct slot_eval {
    struct orch_step *x;
    struct svc *svc;
    struct slot *slot;
    const Swarm__V1__Service *msg;
    struct entry *e; /* in order of keys */
    uint32_t n;
    bool created;       /* a new task goes into the slot */
    struct entry *kept; /* its version is started again while the current one waits; or NULL */
};

/* step_later() - durations are whatever the user wrote: the sum stays below ORCH_BUSY. */
static inline int64_t step_later(int64_t at_ns, int64_t by_ns)
{
    return by_ns < ORCH_BUSY - 1 - at_ns ? at_ns + by_ns : ORCH_BUSY - 1;
}

/* step_is_ahead() - true if @at_ns is so far in the future that a leader with a wrong clock must
 * have written it. Such a time is not waited for. */
static inline bool step_is_ahead(const struct orch_step *x, uint64_t at_ns)
{
    return (int64_t)at_ns > step_later(x->now_ns, ORCH_CLOCK_SLACK_NS);
}

/* step_is_skipped() - true if the current specification of @s is not run: see Service.skipped_version. */
static inline bool step_is_skipped(const struct svc *s)
{
    return s->msg->skipped_version != 0 && s->msg->skipped_version == s->msg->spec_version;
}

/* step_edit_service() - the copy of the service of @s, which exists, to change in this step. */
static inline Swarm__V1__Service *step_edit_service(struct orch_step *x, const struct svc *s)
{
    return txn_edit_service(x->txn, view_service(x->view, s->key));
}

/* step_replicas() - how many slots of @s must run or complete; for a global service, the least number. */
static inline uint64_t step_replicas(const struct svc *s)
{
    if (s->mode == SVC_JOB)
        return SW_MAX(s->msg->spec->replicated_job->total_completions, 1);
    return s->mode == SVC_REPLICATED ? mode_replicas(s->msg->spec) : 1;
}

/* step_predates_stop() - after "service stop", a service begins again, and its earlier tasks are only history. */
static inline bool step_predates_stop(const struct svc *s, const Swarm__V1__Task *t)
{
    return s->msg->stopped_version != 0 && t->spec_version <= s->msg->stopped_version;
}

/* ---- slot.c: one slot, everything that follows from what it holds ---------------------------- */
void slot_evaluate(struct orch_step *x, struct slot *slot);
/** slot_desire() - raise a task's desired state; a lower one is ignored. */
void slot_desire(struct orch_step *x, struct entry *e, Swarm__V1__TaskState desired);
/** slot_set_reason() - say why @e waits, if it is READY. Before that, its status belongs to the scheduler and the node. */
void slot_set_reason(struct slot_eval *v, struct entry *e, enum sw_task_reason reason,
                     const char *text);
/** slot_entries() - the tasks of a slot. @out: returned, sw_free(). Return: their number. */
uint32_t slot_entries(struct orch_step *x, const struct slot *slot, struct entry **out);
/** slot_judge() - true if @e is wanted and live on an eligible node. A task that has ended is told
 * to stop. One that has lost its node is marked as away or leaving, and stays wanted. */
bool slot_judge(struct slot_eval *v, struct entry *e);
/** slot_is_delayed() - true if the task's restart delay has not passed yet. The slot is then
 * scheduled for evaluation at that time. */
bool slot_is_delayed(struct slot_eval *v, const Swarm__V1__Task *t);
/** slot_is_better() - of two acceptable tasks, prefer the one that has progressed further, then the
 * newer one. */
bool slot_is_better(const struct entry *e, const struct entry *than);
/** slot_node_dead() - DOWN or removed, or DISCONNECTED while the task is to start or, without
 * mounts, to stop: no report is awaited; _lost() - or drained, unless
 * the task stays there until its volumes are moved. */
bool slot_node_dead(const struct orch_step *x, const Swarm__V1__Task *t);
bool slot_node_lost(const struct orch_step *x, const Swarm__V1__Task *t);
/** slot_is_over() - a successor need not wait for it: ended, never started, or its node is dead. */
bool slot_is_over(const struct orch_step *x, const Swarm__V1__Task *t);
/** slot_task_serves() - true if @t is wanted, running and healthy, on a node that is not down. */
bool slot_task_serves(const struct orch_step *x, const Swarm__V1__Task *t);
Swarm__V1__TaskState slot_running(const struct svc *s); /* RUNNING, jobs: COMPLETE */

/* ---- create.c -------------------------------------------------------------------------------- */
struct task_plan {
    uint64_t slot; /* its id: for a global service, the key of the node */
    uint64_t node; /* of a task in a numbered slot; 0: the scheduler chooses */
    uint64_t replaces;
    uint64_t spec_version; /* 0: the current one */
    int64_t start_after_ns;
    Swarm__V1__TaskState desired;
    bool by_update;
    bool moved; /* the previous task did not exit by itself */
};
void task_create(struct orch_step *x, struct svc *s, const struct task_plan *plan);
/** slot_create_task() - task_create() in the slot under evaluation, which becomes live. plan.slot is ignored. */
void slot_create_task(struct slot_eval *v, struct task_plan plan);

/* ---- container.c ----------------------------------------------------------------------------- */
/** container_continue() - set Task.replica of the new task @t in the slot with the id @slot_id, if it continues
 * with the files of an earlier container. */
void container_continue(struct orch_step *x, const struct svc *s, uint64_t slot_id,
                        Swarm__V1__Task *t);
/** container_mark_evidence() - keep the reaper from deleting the task whose container may be continued. */
void container_mark_evidence(struct slot_eval *v);

/* ---- relation.c: older specifications -------------------------------------------------------- */
bool relation_is_clean(const struct orch_step *x, struct svc *s, const struct view_task *vt);
void relation_prune_history(struct orch_step *x, struct svc *s);

/* ---- restart.c ------------------------------------------------------------------------------- */
/** restart_or_end() - the newest task of the slot has ended: replace it unless the restart policy
 * forbids that. @beside is an older task that is still running, or NULL. */
void restart_or_end(struct slot_eval *v, const struct entry *newest, const struct entry *beside);
/** restart_is_allowed() - condition, attempts and window, counted from the tasks in the slot. */
bool restart_is_allowed(const struct slot_eval *v, const struct entry *newest);
/** restart_is_return() - true for a global task that was stopped because its node became ineligible,
 * or was orphaned. It is recreated when the node returns and the old task has stopped. That is not a
 * restart and counts towards no limit. */
bool restart_is_return(const struct slot_eval *v, const struct entry *newest);

/* ---- succeed.c ------------------------------------------------------------------------------- */
/** succeed_may_stop() - true if @next has progressed far enough for @old to be stopped. */
bool succeed_may_stop(const struct slot_eval *v, const struct entry *old, const struct entry *next);
/** succeed_is_stuck() - true if no node can take @next, or there is no address for it. */
bool succeed_is_stuck(const struct entry *next);
/** succeed_starts_first() - update_start_first(), unless that order is a default and @old listens on no port, or may
 * write to a VOLUME of its image, which its replacement would mount too. */
bool succeed_starts_first(const struct svc *s, const struct entry *old);
/** succeed_for_address() - if @next gets no address because the network is full, mark it as in
 * place, so that the old task stops first and frees one. The scheduler handles the other in-place
 * cases, but a task without an address never reaches it. */
void succeed_for_address(struct slot_eval *v, struct entry *next);
/** succeed_may_return() - @old is still wanted on a node that is down, and would be in the way if
 * that node returned: it has a local volume, or it is outdated and so would not cancel its
 * replacement. A new task of its slot then keeps desired READY until it is placed on another node.
 * With start-first too, because only such a task can take the place of @old on a full node. */
bool succeed_may_return(const struct orch_step *x, const struct svc *s, const struct entry *old);
/** promote() - raise the desired state from READY to RUNNING once the delay has passed and no
 * earlier task is in the way. */
void promote(struct slot_eval *v, struct entry *e);

/* ---- drain.c --------------------------------------------------------------------------------- */
/** drain_measure() - record the slot's drain stage. @next is the live task that stays, or NULL. */
void drain_measure(struct slot_eval *v, const struct entry *next);
/** drain_prepare_timed_out() - true if the replacement @next has taken too long to become READY.
 * If it still has time, the slot is evaluated again at the deadline. */
bool drain_prepare_timed_out(const struct slot_eval *v, const struct entry *next);
/** drain_advance() - stop as many tasks that have to leave their nodes as the parallelism allows. */
void drain_advance(struct orch_step *x, struct svc *s);
/** drain_count_starting() - the number of slots, up to the parallelism, whose task is starting on
 * another node and which the update neither waits for nor has yet to take. */
uint64_t drain_count_starting(struct orch_step *x, struct svc *s);

/* ---- move.c ---------------------------------------------------------------------------------- */
/** move_evaluate() - start, finish or cancel the move of a task of a replicated service.
 * Return: true if one is in progress, and nothing else is to be done in the slot. */
bool move_evaluate(struct slot_eval *v);

/* ---- volume_move.c --------------------------------------------------------------------------- */
/** volume_move_evaluate() - stop the tasks of a replicated service whose volumes are being moved.
 * Return: true if it created their replacement, and nothing else is to be done in the slot. */
bool volume_move_evaluate(struct slot_eval *v);
/** volume_move_withdraw_run() - stop the task @e of a job if it has not started, and may no longer use its copy. */
void volume_move_withdraw_run(struct slot_eval *v, struct entry *e);
/** volume_move_watch_drain() - evaluate the slot again later if a task stays on a drained node. */
void volume_move_watch_drain(struct slot_eval *v);

/* ---- global.c -------------------------------------------------------------------------------- */
enum fitness { FIT_NO, FIT_AWAY, FIT_PAUSED, FIT_YES, FIT_NODE_GONE };
enum fitness global_fitness(const struct orch_step *x, const struct svc *s, uint64_t node);
/** global_is_prevented() - true if a problem of @node keeps new tasks of @s away from it. */
bool global_is_prevented(const struct orch_step *x, const struct svc *s, uint64_t node);
/** global_add_slot() - make the slot of the next node, or else clear svc.nodes_missing. */
void global_add_slot(struct orch_step *x, struct svc *s);
void global_note_node(struct orch_step *x, uint64_t node);

/* ---- update.c -------------------------------------------------------------------------------- */
/** update_measure() - what the slot means for the running update. */
void update_measure(struct slot_eval *v);
void update_step(struct orch_step *x, struct svc *s);
bool update_is_active(const struct svc *s); /* UPDATING or ROLLBACK_STARTED */
/** update_config() - the update or rollback settings that apply to @s now; borrowed, never NULL. */
const Swarm__V1__UpdateConfig *update_config(const struct svc *s);
/** update_enqueue() - add the slot, whose newest task is @newest, to svc.outdated. */
void update_enqueue(struct slot_eval *v, const struct entry *newest);
bool update_start_first(const struct svc *s);
/** update_is_held() - true if an update of @s, which exists, would pause for a promotion. */
bool update_is_held(const struct svc *s);
/** update_disregard_earlier_attempts() - clear entry.clean of the tasks with which an earlier update
 * failed to replace an outdated one. If that specification is deployed again, the slot then gets a
 * monitored update instead of a restart. */
void update_disregard_earlier_attempts(struct slot_eval *v);
/** update_waits_for() - true if the update in progress has created @e, which has not run yet. If @e
 * loses its node, the update must monitor the replacement instead. */
bool update_waits_for(const struct slot_eval *v, const struct entry *e);
/** update_restart_version() - the task_plan.spec_version for a restart of @newest, which the caller
 * is about to create. Until an update is promoted, a slot that it has not reached keeps its version.
 * So does a task that leaves its node while the update is paused by a failure, and slot_eval.kept. */
uint64_t update_restart_version(struct slot_eval *v, const struct entry *newest);

/* ---- first_start.c --------------------------------------------------------------------------- */
/** first_start_step() - end the creation of @s if it has succeeded or exceeded its deadline. */
void first_start_step(struct orch_step *x, struct svc *s);

/* ---- failure.c ------------------------------------------------------------------------------- */
#define FAILURE_MAX 320 /* bytes, with the NUL */
/** failure_of_task() - why @t, which may be NULL, has ended early; never empty. */
void failure_of_task(const Swarm__V1__Task *t, char out[FAILURE_MAX]);
/** failure_of_deadline() - name the deadline of @s, and the latest error of its current tasks. */
void failure_of_deadline(struct orch_step *x, struct svc *s, char out[FAILURE_MAX]);

/* ---- one_off.c ------------------------------------------------------------------------------- */
/** one_off_evaluate() - for a slot whose only task is a one-off task: remove that when it is due. */
void one_off_evaluate(struct slot_eval *v);

/* ---- stop.c ---------------------------------------------------------------------------------- */
/** stop_evaluate() - for a replicated or global service that has ever been stopped: shut down the
 * tasks from before that, and create the slot's first task after a start.
 * Return: false if the slot still needs the usual evaluation. */
bool stop_evaluate(struct slot_eval *v);

/* ---- scale.c, job.c, reaper.c, enforcer.c ---------------------------------------------------- */
/** scale_lowest_free() - the lowest slot number nothing occupies. */
uint64_t scale_lowest_free(struct svc *s);
void scale_step(struct orch_step *x, struct svc *s);
void job_step(struct orch_step *x, struct svc *s);
void job_evaluate(struct slot_eval *v);
void reap(struct slot_eval *v);
/** enforce() - the node changed: do its tasks' reservations still fit? */
void enforce(struct orch_step *x, const struct view_node *vn);
/** enforce_constraints() - Return: false when the task may not stay where it is. */
bool enforce_constraints(struct orch_step *x, struct svc *s, const struct entry *e);
/** enforce_is_gradual() - true if a task that fails its constraints leaves its node as in a drain.
 * Otherwise it is rejected, and its replacement does not wait until it has exited. */
bool enforce_is_gradual(const struct svc *s, const struct entry *e);
void enforce_reject(struct orch_step *x, struct entry *e);

#endif
