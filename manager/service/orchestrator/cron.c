/* SPDX-License-Identifier: Apache-2.0
 * cron.c - when the runs of a job with a schedule start and end.
 *
 * How it works. A firing is one scheduled time. It is handled by a single write of the service,
 * which records what became of it, advances CronStatus.cursor_s and, if it runs, increments the
 * job's iteration. The tasks follow from the iteration. The write is conditional on the service's
 * version, so of two leaders only one can make it, and a new leader continues from the cursor.
 *
 * Schedules follow the wall clock, unlike all other decisions of the loops:
 *
 *   forward   After a jump or an outage several firings are due. The latest one is handled, and the
 *             others are recorded as missed.
 *   backward  The cursor moves back with the clock, or else a clock that was once a year ahead
 *             would suspend the job for a year. CronStatus.fired keeps the times that were handled
 *             from firing again. Missed times are not in it, and fire when they come again.
 *   both      When the clock passes the time from which the cursor was moved back, the cursor returns
 *             there. So correcting a clock that was behind after a boot makes no earlier time due.
 */
#include "manager/service/orchestrator/cron.h"

#include <stdlib.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/time.h"
#include "manager/view/resource/holds.h"
#include "proto/pb.h"

/* The driver sleeps on the monotonic clock, and so would not notice that the wall clock was set. */
#define CLOCK_CHECK_NS SW_NS_PER_S
#define CLOCK_JUMP_NS  (100 * SW_NS_PER_MS)

#define FORMER_CURSORS_MAX 8 /* beyond that, the last one is overwritten */

/* ---- the cache ------------------------------------------------------------------------------- */

void cron_forget(struct svc *s)
{
    if (s->cron != NULL)
        sw_list_del(&s->cron->link);
    sw_free(sw_steal(s->cron));
}

bool cron_note_service(struct orchestrator *o, struct svc *s, const Swarm__V1__Service *before)
{
    struct cron_job job;

    if (s->msg == NULL || s->msg->cron == NULL || !cron_job_read(s->msg->spec, &job)) {
        cron_forget(s);
        return false;
    }
    if (s->cron == NULL) {
        s->cron = sw_calloc(1, sizeof(*s->cron));
        s->cron->svc = s;
        sw_list_push_back(&o->crons, &s->cron->link);
    }
    s->cron->job = job;
    return before == NULL || !pb_equal(before->cron, s->msg->cron);
}

int64_t cron_watch_clock(struct orch_step *x)
{
    int64_t lead_ns = x->now_ns - x->wall_ns;

    /* The timers of these jobs were converted to the loops' clock with the earlier difference. */
    if (llabs(lead_ns - x->o->timers_lead_ns) > CLOCK_JUMP_NS) {
        x->o->timers_lead_ns = lead_ns;
        sw_list_each(l, &x->o->crons)
            cache_dirty_svc(x->o, sw_list_entry(l, struct svc_cron, link)->svc);
    }
    return sw_list_empty(&x->o->crons) ? 0 : x->now_ns + CLOCK_CHECK_NS;
}

bool cron_has_passed(struct orch_step *x, struct svc *s, int64_t wall_ns)
{
    if (wall_ns > x->wall_ns)
        cache_wake_svc(x->o, s, step_later(x->now_ns, wall_ns - x->wall_ns));
    return wall_ns <= x->wall_ns;
}

/* ---- writing the status ---------------------------------------------------------------------- */

/* One look at one job. */
struct look {
    struct orch_step *x;
    struct svc *svc;
    const struct cron_job *job;
    const Swarm__V1__CronStatus *stored;
    Swarm__V1__Service *edited; /* NULL until edit() */
};

/* Return: the status to change. */
static Swarm__V1__CronStatus *edit(struct look *k)
{
    if (k->edited == NULL)
        k->edited = step_edit_service(k->x, k->svc);
    return k->edited->cron;
}

/* ---- decisions ------------------------------------------------------------------------------- */

static struct cron_outcome service_stopped(Swarm__V1__CronRun__State state)
{
    return cron_outcome(state, CRON_CAUSE(SERVICE_STOPPED), "the service was stopped");
}

static struct cron_outcome outcome_of(struct look *k, const Swarm__V1__CronRun *run)
{
    struct cron_outcome outcome = cron_run_outcome(k->x, k->svc, run);
    char limit[SW_DURATION_MAX];

    if (outcome.state != CRON_RUN(RUNNING))
        return outcome;
    if (k->svc->msg->stopped_ns != 0)
        return service_stopped(CRON_RUN(STOPPED));
    if (k->job->timeout_ns == 0 ||
        !cron_has_passed(k->x, k->svc, (int64_t)run->started_ns + k->job->timeout_ns))
        return outcome;
    sw_duration_format(k->job->timeout_ns, limit);
    return cron_outcome(CRON_RUN(FAILED), CRON_CAUSE(TIMED_OUT), "timed out after %s", limit);
}

/* The last firing from @first_s, which is one, to @until_s. There may be millions, so it bisects. */
static int64_t last_firing(const struct look *k, int64_t first_s, int64_t until_s)
{
    while (cron_job_next(k->job, k->stored, first_s) <= until_s) {
        int64_t middle_s = first_s + (until_s - first_s) / 2;
        int64_t next_s = cron_job_next(k->job, k->stored, middle_s);

        if (next_s <= until_s)
            first_s = next_s;
        else
            until_s = middle_s;
    }
    return first_s;
}

static void record_missed(struct look *k, int64_t first_s, int64_t last_s, const char *why)
{
    struct cron_outcome missed = cron_outcome(CRON_RUN(MISSED), CRON_CAUSE(UNSPECIFIED), "%s", why);

    cron_history_add_not_run(edit(k), k->job, first_s, last_s, &missed);
}

static void run_or_skip(struct look *k, int64_t time_s)
{
    const char *refusal = cron_history_refusal(k->stored, k->job);

    if (refusal != NULL && !cron_may_run_on_idle_nodes(k->svc)) {
        struct cron_outcome skipped =
            cron_outcome(CRON_RUN(SKIPPED), CRON_CAUSE(OVERLAP), "%s", refusal);

        cron_history_add_not_run(edit(k), k->job, time_s, time_s, &skipped);
    } else {
        (void)cron_history_start(k->edited, k->job, time_s, k->x->wall_ns);
    }
}

/* Handles the firings from @first_s to now. */
static void fire(struct look *k, int64_t first_s)
{
    int64_t last_s = last_firing(k, first_s, k->x->wall_ns / SW_NS_PER_S);
    int64_t deadline_ns = k->job->settings.deadline_ns;

    edit(k)->cursor_s = last_s;
    if (k->svc->msg->stopped_ns != 0) {
        struct cron_outcome skipped = service_stopped(CRON_RUN(SKIPPED));

        cron_history_add_not_run(edit(k), k->job, first_s, last_s, &skipped);
    } else if (deadline_ns != 0 && k->x->wall_ns - last_s * SW_NS_PER_S > deadline_ns) {
        record_missed(k, first_s, last_s, "the start deadline had passed");
        return;
    } else {
        if (first_s < last_s)
            record_missed(k, first_s, last_firing(k, first_s, last_s - 1),
                          "a later firing was already due");
        run_or_skip(k, last_s);
    }
    cron_history_mark_fired(edit(k), k->job, last_s);
}

static void set_cursor_back(struct look *k)
{
    Swarm__V1__CronStatus *c = edit(k);

    if (c->n_former_cursors_s < FORMER_CURSORS_MAX) {
        sw_array_grow(c->former_cursors_s, c->n_former_cursors_s, 1);
        c->n_former_cursors_s++;
    }
    c->former_cursors_s[c->n_former_cursors_s - 1] = c->cursor_s;
    c->cursor_s = k->x->wall_ns / SW_NS_PER_S;
}

/* Return: true if the clock has passed a former cursor, which is then applied and removed. */
static bool restore_cursor(struct look *k)
{
    for (size_t i = 0; i < k->stored->n_former_cursors_s; i++) {
        if (k->stored->former_cursors_s[i] <= k->x->wall_ns / SW_NS_PER_S) {
            Swarm__V1__CronStatus *c = edit(k);

            c->cursor_s = SW_MAX(c->cursor_s, c->former_cursors_s[i]);
            c->former_cursors_s[i] = c->former_cursors_s[--c->n_former_cursors_s];
            return true;
        }
    }
    return false;
}

static void follow_schedule(struct look *k)
{
    int64_t next_s = cron_job_next(k->job, k->stored, k->stored->cursor_s);
    bool waits = k->job->settings.overlap == SW_CRON_WAIT && cron_history_running(k->stored) > 0;

    if (k->stored->cursor_s * SW_NS_PER_S - k->x->wall_ns > ORCH_CLOCK_SLACK_NS)
        set_cursor_back(k);
    else if (!restore_cursor(k) && cron_has_passed(k->x, k->svc, next_s * SW_NS_PER_S) && !waits)
        fire(k, next_s);
}

/* It makes one kind of change at a time. When that is committed or refused, @s is dirty again. */
void cron_step(struct orch_step *x, struct svc *s)
{
    struct look k = { x, s, &s->cron->job, s->msg->cron, NULL };
    const Swarm__V1__CronRun *current = cron_history_find(k.stored, s->msg->job_status->iteration);
    size_t changes;

    for (size_t i = 0; i < k.stored->n_runs; i++) {
        const Swarm__V1__CronRun *run = k.stored->runs[i];
        struct cron_outcome outcome;

        if (run->state != CRON_RUN(RUNNING))
            continue;
        outcome = outcome_of(&k, run);
        if (outcome.state != CRON_RUN(RUNNING))
            cron_history_end(edit(&k), run->iteration, &outcome, k.x->wall_ns);
    }
    changes = txn_len(x->txn);
    /* A run gets its tasks before the next one may start, however late it is. */
    if (k.edited == NULL && current != NULL && current->state == CRON_RUN(RUNNING))
        job_step(x, s);
    if (k.edited == NULL && txn_len(x->txn) == changes && !k.job->suspended &&
        !holds_covers(x->view, HOLD_JOBS, s->key))
        follow_schedule(&k);
    if (k.edited == NULL)
        return;
    cron_history_trim(k.edited->cron, k.job->settings.history, x->wall_ns);
    txn_mark(x->txn);
}
