/* SPDX-License-Identifier: Apache-2.0
 * cron_tasks.c - the tasks of a job with a schedule.
 *
 * Each run is one iteration of the job, and all runs share the slots. Only the current run, the
 * newest one, gets new tasks; job.c decides on those, and the classes of the slots describe it. An
 * earlier run that may overlap keeps the tasks that it has. The tasks of an ended run are kept,
 * with their logs, as long as the run's record.
 *
 * For a global job, the rule "skip" applies to each node, so that a task that hangs does not stop
 * the runs on the other nodes. A run that leaves out a node for this reason fails. */
#include <inttypes.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "manager/service/orchestrator/cron.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

static bool is_complete(const Swarm__V1__Task *t)
{
    return status_state(t) == SWARM__V1__TASK_STATE__TASK_COMPLETE;
}

/* ---- overlap on each node -------------------------------------------------------------------- */

static bool skips_per_node(const struct svc *s)
{
    return s->mode == SVC_GLOBAL_JOB && s->cron->job.settings.overlap == SW_CRON_SKIP;
}

/* True if @t keeps the run with @iteration from getting a task on its node. */
static bool blocks_node(const struct orch_step *x, const struct svc *s, const Swarm__V1__Task *t,
                        uint64_t iteration)
{
    const Swarm__V1__CronRun *run;

    if (!skips_per_node(s) || t->job_iteration >= iteration || status_ended(t))
        return false;
    run = cron_history_find(s->msg->cron, t->job_iteration);
    return run != NULL && run->state == CRON_RUN(RUNNING) &&
           (status_wanted(t) || !slot_is_over(x, t));
}

bool cron_may_run_on_idle_nodes(const struct svc *s)
{
    /* The classes describe the current run: it has ended everywhere, or on some node. */
    return skips_per_node(s) && cron_history_running(s->msg->cron) < CRON_OVERLAPS_MAX &&
           (s->n_class[SLOT_LIVE] == 0 || s->n_class[SLOT_DONE] + s->n_class[SLOT_ENDED] > 0);
}

/* ---- one slot -------------------------------------------------------------------------------- */

/* The task history limit applies to each run. The newest task always stays, or else its slot would
 * look vacant and run again. */
static void keep_newest_of_each_run(struct slot_eval *v)
{
    int64_t n = 0;

    for (uint32_t i = v->n; i-- > 0;) {
        if (i + 1 < v->n && v->e[i + 1].t->job_iteration != v->e[i].t->job_iteration)
            n = 0;
        v->e[i].evidence = n++ < SW_MAX(v->x->o->history_limit, 1);
    }
}

/* A task that waits for its restart delay would start after the next run has, so it is dropped. */
static bool may_continue(struct slot_eval *v, struct entry *e)
{
    return e->t->desired != SWARM__V1__TASK_STATE__TASK_READY && slot_judge(v, e);
}

void cron_evaluate(struct slot_eval *v)
{
    const Swarm__V1__CronStatus *c = v->msg->cron;
    const Swarm__V1__CronRun *current = cron_history_find(c, v->msg->job_status->iteration);
    struct slot_eval rest = *v; /* without the tasks of runs that overlap the current one */
    uint64_t iteration = v->msg->job_status->iteration;
    bool blocked = false;

    keep_newest_of_each_run(v);
    for (uint32_t i = 0; i < v->n; i++) {
        struct entry *e = &v->e[i];
        const Swarm__V1__CronRun *run = cron_history_find(c, e->t->job_iteration);
        bool running = run != NULL && run->state == CRON_RUN(RUNNING);

        if (run == NULL)
            slot_desire(v->x, e, SWARM__V1__TASK_STATE__TASK_REMOVE);
        else if (!is_complete(e->t) && (!running || (run != current && !may_continue(v, e))))
            slot_desire(v->x, e, SWARM__V1__TASK_STATE__TASK_SHUTDOWN);
        if (running && run != current) {
            rest.e = e + 1;
            rest.n = v->n - (i + 1);
        }
        blocked |= blocks_node(v->x, v->svc, e->t, iteration);
    }
    if (current == NULL || current->state != CRON_RUN(RUNNING))
        return;
    /* The run may have a task here from before the rule was changed. */
    if (blocked && v->e[v->n - 1].t->job_iteration != iteration)
        return;
    job_evaluate(&rest);
    v->created = rest.created;
}

/* ---- the state of a run ---------------------------------------------------------------------- */

/* The slots of one run. */
struct tally {
    uint64_t complete, failed;
    bool active;                    /* a task runs or is about to; the rest is then incomplete */
    const Swarm__V1__Task *failure; /* the last task of a slot that failed */
    const Swarm__V1__Task *stuck;   /* a task that cannot start; its error says why */
    const Swarm__V1__Task *blocker; /* a task of an earlier run, on a node that was skipped */
};

/* No node can take it, or it waits for a dependency. */
static bool is_stuck(const struct entry *e)
{
    return succeed_is_stuck(e) || (e->t->desired == SWARM__V1__TASK_STATE__TASK_READY &&
                                   e->t->status != NULL && e->t->status->err[0] != '\0');
}

static void tally_slot(struct orch_step *x, const struct slot *slot, uint64_t iteration,
                       struct tally *sum)
{
    SW_CLEANUP(sw_free_ptr) struct entry *e = NULL;
    uint32_t n = slot_entries(x, slot, &e);
    const struct entry *last = NULL;
    const Swarm__V1__Task *blocker = sum->blocker;

    step_spend(x, n);
    for (uint32_t i = 0; i < n; i++) {
        if (blocks_node(x, slot->svc, e[i].t, iteration))
            blocker = e[i].t;
        if (e[i].t->job_iteration != iteration)
            continue;
        last = &e[i];
        if (is_complete(last->t) || (task_is_live(last->t) && !slot_node_dead(x, last->t)))
            break;
    }
    if (last == NULL) {
        sum->blocker = blocker;
    } else if (is_complete(last->t)) {
        sum->complete++;
    } else if (!task_is_live(last->t) || slot_node_dead(x, last->t)) {
        sum->failed++;
        sum->failure = last->t;
    } else if (is_stuck(last)) {
        sum->stuck = last->t;
    } else {
        sum->active = true;
    }
}

static struct tally tally(struct orch_step *x, struct svc *s, uint64_t iteration)
{
    struct tally sum = { 0 };

    /* From the end, where the unfinished slots of a large job are. */
    for (struct sw_list *l = s->slots.prev; l != &s->slots && !sum.active; l = l->prev)
        tally_slot(x, sw_list_entry(l, struct slot, order), iteration, &sum);
    return sum;
}

static bool is_overdue(struct orch_step *x, struct svc *s, const Swarm__V1__CronRun *run)
{
    int64_t deadline_ns = s->cron->job.settings.deadline_ns;
    int64_t due_ns = run->manual ? (int64_t)run->started_ns : run->scheduled_s * SW_NS_PER_S;

    return deadline_ns != 0 && cron_has_passed(x, s, due_ns + deadline_ns);
}

static bool is_next_due(const struct orch_step *x, const struct svc *s)
{
    const Swarm__V1__CronStatus *c = s->msg->cron;

    return !s->cron->job.suspended &&
           cron_job_next(&s->cron->job, c, c->cursor_s) * SW_NS_PER_S <= x->wall_ns;
}

/* A deploy that changes nothing increments the version too, so the contents are compared. */
static bool is_outdated(const struct orch_step *x, const struct svc *s, const Swarm__V1__Task *t)
{
    const struct view_task *vt = view_task(x->view, t->meta->key);

    return vt != NULL && !pb_equal(view_task_spec(vt, NULL), s->msg->spec->task);
}

static struct cron_outcome not_started(const struct orch_step *x, const Swarm__V1__Task *t,
                                       const char *limit)
{
    const struct view_node *n = view_node(x->view, t->node);

    return cron_outcome(CRON_RUN(FAILED), CRON_CAUSE(NOT_STARTED), "not started%s%s before %s: %s",
                        n != NULL ? " on " : "", node_hostname(view_node_msg(n)), limit,
                        t->status->err);
}

static struct cron_outcome node_skipped(const struct orch_step *x, const Swarm__V1__Task *blocker)
{
    const struct view_node *n = view_node(x->view, blocker->node);

    return cron_outcome(CRON_RUN(FAILED), CRON_CAUSE(NOT_STARTED),
                        "skipped on %s, where run %" PRIu64 " had not ended",
                        n != NULL ? node_hostname(n->n) : "a node", blocker->job_iteration);
}

static struct cron_outcome failure(const struct svc *s, const struct tally *sum)
{
    const Swarm__V1__TaskStatus *status = sum->failure != NULL ? sum->failure->status : NULL;
    struct cron_outcome outcome;

    if (status == NULL && s->mode == SVC_GLOBAL_JOB)
        return cron_outcome(CRON_RUN(FAILED), CRON_CAUSE(NOT_STARTED), "no node was eligible");
    if (status == NULL)
        return cron_outcome(CRON_RUN(FAILED), CRON_CAUSE(UNSPECIFIED),
                            "the next run started after %" PRIu64 " of %" PRIu64 " completions",
                            sum->complete, step_replicas(s));
    outcome =
        cron_outcome(CRON_RUN(FAILED), CRON_CAUSE(UNSPECIFIED), "%s",
                     status->err[0] != '\0' ? status->err : "a task was stopped or lost its node");
    outcome.exit_code = status->exit_code;
    return outcome;
}

struct cron_outcome cron_run_outcome(struct orch_step *x, struct svc *s,
                                     const Swarm__V1__CronRun *run)
{
    static const struct cron_outcome running = { .state = CRON_RUN(RUNNING) };
    uint64_t finished = (uint64_t)s->n_class[SLOT_DONE] + s->n_class[SLOT_ENDED];
    bool global = s->mode == SVC_GLOBAL_JOB;
    bool overdue = is_overdue(x, s, run);
    bool next_due = is_next_due(x, s);
    /* The counters also know of the tasks that this step has created, and need no search. */
    bool unfinished =
        run->iteration == s->msg->job_status->iteration &&
        (s->n_class[SLOT_LIVE] > 0 || (s->mode == SVC_JOB && finished < step_replicas(s)));
    struct tally sum;

    if (unfinished && !overdue && !next_due)
        return running;
    sum = tally(x, s, run->iteration);
    if (!sum.active && sum.stuck != NULL) {
        /* The later tasks of a replicated job that has begun may wait for a node like any other. */
        if (overdue && (global || sum.complete + sum.failed == 0))
            return not_started(x, sum.stuck, "the deadline");
        /* A new run can use the other nodes, or a corrected specification. In all other cases its
         * tasks would wait just as this one does. */
        if (next_due && (global || is_outdated(x, s, sum.stuck)))
            return not_started(x, sum.stuck, "the next run");
    }
    if (unfinished || sum.active || sum.stuck != NULL)
        return running;
    if (sum.failed == 0 && sum.blocker != NULL)
        return node_skipped(x, sum.blocker);
    if (sum.failed == 0 && sum.complete >= step_replicas(s))
        return (struct cron_outcome){ .state = CRON_RUN(COMPLETE) };
    return failure(s, &sum);
}
