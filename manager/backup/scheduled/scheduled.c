/* SPDX-License-Identifier: Apache-2.0
 * scheduled.c - one run at a time, which is a backup or the daily check.
 *
 *   IDLE --due or requested--> RUNNING --job ended--> RECORDING --committed, or time is up--> IDLE
 *                    RUNNING or RECORDING --leadership lost, schedule removed or suspended--> IDLE
 *
 * Reports are stored in any state, one in each step, and before anything else. */
#include "manager/backup/scheduled/scheduled.h"

#include <assert.h>

#include "common/backup/line.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/crypto/secret.h"
#include "common/log/log.h"
#include "manager/backup/scheduled/policy/record.h"
#include "manager/backup/scheduled/policy/status.h"
#include "manager/view/node/reboot.h"
#include "manager/view/resource/holds.h"
#include "manager/view/resource/resource.h"
#include "proto/pb.h"

#define SETTLE_NS (10 * SW_NS_PER_S) /* the nodes reconnect after an election */
#define RECORD_NS (10 * SW_NS_PER_S) /* for the outcome to be committed; clients are waiting */
#define REPEAT_NS (60 * SW_NS_PER_S) /* until a run whose outcome was lost is repeated */
#define REBOOT_MS 5000               /* between checks whether a planned reboot has ended */

enum state { IDLE, RUNNING, RECORDING };

struct pending_report {
    struct sw_list link;
    Swarm__V1__BackupReport *report;
    Swarm__V1__SnapshotDamage *known;
    int64_t until_ns; /* monotonic */
};

struct backups {
    struct leader_loop *loop;
    const struct view *view;
    struct backup_sessions sessions;
    int64_t not_before_ns; /* monotonic; for scheduled runs */
    struct sw_list queued; /* waiters for the next run */
    char password[SW_UNLOCK_KEY_CHARS + 1];

    struct sw_list reports;        /* oldest first */
    struct sw_list report_waiters; /* until there are none */
    bool storing_report;           /* the undecided transaction has the first */

    enum state state;
    bool is_check;
    struct backup_job *job;
    Swarm__V1__SnapshotSchedule *schedule; /* as at the start of the run */
    int64_t started_ns;                    /* monotonic */
    struct sw_list waiters;

    struct backup_outcome outcome; /* points to the next two */
    Swarm__V1__BackupResult *result;
    struct sw_err failure;
    int64_t record_until_ns; /* monotonic */
};

static void notify(struct sw_list *waiters, json_t *result, const struct sw_err *failed)
{
    struct sw_list *l;

    while ((l = sw_list_pop_front(waiters)) != NULL) {
        const struct backup_waiter *w = sw_list_entry(l, struct backup_waiter, link);

        w->done(w->arg, result, failed);
    }
}

static void end_run(struct backups *s, json_t *result, const struct sw_err *failed)
{
    assert(s->state != IDLE);
    s->state = IDLE;
    backup_job_cancel(sw_steal(s->job));
    pb_free(sw_steal(s->schedule));
    pb_free(sw_steal(s->result));
    if (failed != NULL)
        log_warn("backup %sfailed error=\"%s\"", s->is_check ? "check " : "", failed->msg);
    notify(&s->waiters, result, failed);
    leader_loop_wake(s->loop, 0);
}

static struct pending_report *first_report(struct backups *s)
{
    return sw_list_empty(&s->reports) ? NULL
                                      : sw_list_entry(s->reports.next, struct pending_report, link);
}

static void drop_report(struct backups *s)
{
    struct pending_report *p =
        sw_list_entry(sw_list_pop_front(&s->reports), struct pending_report, link);

    pb_free(p->report);
    pb_free(p->known);
    sw_free(p);
    if (sw_list_empty(&s->reports))
        notify(&s->report_waiters, NULL, NULL);
}

/* Return: true if @x has one. */
static bool store_report(struct backups *s, struct txn *x)
{
    const struct pending_report *p;

    while ((p = first_report(s)) != NULL &&
           (backup_schedule(s->view) == NULL || sw_mono_ns() >= p->until_ns ||
            !backup_record_report(s->view, p->report, p->known, sw_now_ns(), x)))
        drop_report(s);
    s->storing_report = p != NULL;
    return s->storing_report;
}

static void on_outcome(void *arg, const struct sw_err *outcome)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf problem = SW_BUF_INIT;
    struct backups *s = arg;
    const Swarm__V1__SnapshotStatus *status = backup_status(s->view);
    json_auto_t *result = NULL;
    struct sw_err err = *outcome;

    if (s->storing_report) {
        s->storing_report = false;
        if (err.code == 0)
            drop_report(s);
        return;
    }
    assert(s->state == RECORDING);
    if (err.code != 0 && sw_mono_ns() < s->record_until_ns)
        return;
    if (err.code != 0) {
        s->not_before_ns = sw_mono_ns() + REPEAT_NS; /* the run is still due */
        (void)sw_err_wrap(&err, "store the outcome of the backup");
    } else if (s->is_check) {
        end_run(s, NULL, s->outcome.error != NULL ? &s->failure : NULL);
        return;
    } else if (status->error[0] != '\0') {
        (void)sw_err_set(&err, SW_E_INTERNAL, "%s", status->error);
    } else {
        (void)backup_failure(status, &problem);
        log_info("backup finished id=%s problem=\"%s\"", status->backup_id, sw_buf_str(&problem));
        result = sw_allocated(
            json_pack("{s:s,s:s}", "ID", status->backup_id, "Problem", sw_buf_str(&problem)));
    }
    end_run(s, result, result == NULL ? &err : NULL);
}

int backups_check_writable(const struct view *v, struct sw_err *err)
{
    if (backup_schedule(v) == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, BACKUP_NO_SCHEDULE);
    if (holds_is_held(v, HOLD_BACKUPS))
        return sw_err_set(
            err, SW_E_PRECONDITION,
            "backups are held since the restore: see \"swarm snapshot release --help\"");
    return 0;
}

static int check_may_start(const struct backups *s, struct sw_err *err)
{
    if (!leader_loop_is_running(s->loop))
        return sw_err_set(err, SW_E_UNAVAILABLE,
                          "the backup was interrupted by a change of the leader");
    return backups_check_writable(s->view, err);
}

static int check_may_continue(const struct backups *s, struct sw_err *err)
{
    const Swarm__V1__SnapshotSchedule *now = backup_schedule(s->view);

    if (!backup_same_repository(now, s->schedule) || (now->suspended && !s->schedule->suspended))
        return sw_err_set(err, SW_E_CANCELED,
                          "the backup was canceled by a change of the schedule");
    return check_may_start(s, err);
}

static void on_job_done(void *arg, json_t *result, const struct sw_err *failed)
{
    struct backups *s = arg;
    const int64_t now_ns = sw_now_ns();

    assert(s->state == RUNNING);
    s->state = RECORDING;
    s->job = NULL;
    if (failed != NULL)
        s->failure = *failed;
    else if (!s->is_check &&
             codec_decode(&backup_result_codec, result, &s->result, &s->failure) < 0)
        failed = &s->failure;
    s->outcome = (struct backup_outcome){ now_ns - (sw_mono_ns() - s->started_ns), now_ns,
                                          failed != NULL ? s->failure.msg : NULL, s->result };
    s->record_until_ns = sw_mono_ns() + RECORD_NS;
    leader_loop_wake(s->loop, 0);
}

static void on_job_progress(void *arg, json_t *line)
{
    struct backups *s = arg;

    sw_list_each(l, &s->waiters)
    {
        const struct backup_waiter *w = sw_list_entry(l, struct backup_waiter, link);

        w->on_progress(w->arg, line);
    }
}

/* A requested backup that begins at such a time takes the place of the scheduled one. */
static bool is_backup_due(const struct backups *s)
{
    const int64_t now_ns = sw_now_ns();
    const int64_t due_ns = backup_due_ns(s->view, now_ns);

    return due_ns != 0 && due_ns <= now_ns;
}

static void on_job_report(void *arg, Swarm__V1__BackupReport *report,
                          const Swarm__V1__SnapshotDamage *known)
{
    backups_report(arg, report, known);
}

static void start_run(struct backups *s, bool is_check)
{
    Swarm__V1__BackupRequest request = SWARM__V1__BACKUP_REQUEST__INIT;
    const struct backup_job_options o = { .operation = is_check ? "check" : "create",
                                          .parameters = &request,
                                          .on_progress = on_job_progress,
                                          .on_report = on_job_report,
                                          .done = on_job_done,
                                          .arg = s };
    struct sw_list *l;
    struct sw_err err;

    request.check_part = backup_status(s->view)->check_part;
    request.prune = backup_status(s->view)->maintenance_error[0] != '\0';
    request.manual = !sw_list_empty(&s->queued) && !is_backup_due(s);
    if (!is_check)
        log_info("backup started scheduled=%d", !request.manual);
    while ((l = sw_list_pop_front(&s->queued)) != NULL)
        sw_list_push_back(&s->waiters, l);
    s->is_check = is_check;
    s->state = RUNNING;
    s->started_ns = sw_mono_ns();
    s->schedule = pb_clone(backup_schedule(s->view));
    if (backup_job_start(&s->job, &s->sessions, &o, &err) < 0)
        on_job_done(s, NULL, &err);
}

/* Ends the run and refuses the requests if they are no longer possible. Return: true if runs are. */
static bool enforce_conditions(struct backups *s)
{
    struct sw_err err;

    if (s->state != IDLE && check_may_continue(s, &err) < 0)
        end_run(s, NULL, &err);
    if (check_may_start(s, &err) == 0)
        return true;
    notify(&s->queued, NULL, &err);
    return false;
}

/* Return: the nanoseconds until a run that is due at @due_ns may start; INT64_MAX if that is 0. */
static int64_t wait_ns(const struct backups *s, int64_t due_ns, int64_t now_ns)
{
    return due_ns != 0 ? SW_MAX(due_ns - now_ns, s->not_before_ns - sw_mono_ns()) : INT64_MAX;
}

static int64_t step(void *arg, struct txn *x)
{
    struct backups *s = arg;
    const int64_t now_ns = sw_now_ns();
    const int64_t backup_ns = wait_ns(s, backup_due_ns(s->view, now_ns), now_ns);
    const int64_t check_ns = wait_ns(s, backup_check_due_ns(s->view, now_ns), now_ns);
    const bool may_run = enforce_conditions(s);

    if (store_report(s, x) || !may_run || s->state == RUNNING)
        return LEADER_LOOP_NEVER;
    if (s->state == RECORDING && s->is_check)
        backup_record_check(s->view, s->outcome.error != NULL ? &s->failure : NULL, now_ns, x);
    else if (s->state == RECORDING)
        backup_record_run(s->view, &s->outcome, x);
    else if (sw_list_empty(&s->queued) && SW_MIN(backup_ns, check_ns) <= 0 &&
             node_reboot_exists(s->view))
        return REBOOT_MS; /* the backup would lack that node's volumes */
    else if (!sw_list_empty(&s->queued) || backup_ns <= 0)
        start_run(s, false);
    else if (check_ns <= 0)
        start_run(s, true);
    else if (backup_ns != INT64_MAX)
        return SW_MIN(backup_ns, check_ns) / SW_NS_PER_MS + 1;
    return LEADER_LOOP_NEVER;
}

static void forget_used_password(struct backups *s)
{
    if (backup_schedule(s->view) != NULL)
        sw_wipe(s->password, sizeof(s->password));
}

static bool on_change(void *arg, const struct view_change *c)
{
    if (!backup_changed(c))
        return false;
    if (resource_changed(c, RESOURCE_BACKUP_SCHEDULE) != NULL)
        forget_used_password(arg);
    return true;
}

static void start(void *arg)
{
    struct backups *s = arg;

    s->not_before_ns = sw_mono_ns() + SETTLE_NS;
    forget_used_password(s);
}

static void stop(void *arg)
{
    struct backups *s = arg;

    (void)enforce_conditions(s);
    s->storing_report = false;
    while (first_report(s) != NULL)
        drop_report(s);
}

const struct leader_loop_ops backups_loop_ops = {
    .start = start,
    .stop = stop,
    .on_change = on_change,
    .step = step,
    .on_outcome = on_outcome,
    .free = sw_free,
};

struct backups *backups_new(struct leader_loop *loop, const struct backup_sessions *sessions)
{
    struct backups *s = sw_malloc(sizeof(*s));

    *s = (struct backups){ .loop = loop, .view = sessions->view, .sessions = *sessions };
    sw_list_init(&s->queued);
    sw_list_init(&s->reports);
    sw_list_init(&s->report_waiters);
    sw_list_init(&s->waiters);
    return s;
}

void backups_request(struct backups *s, struct backup_waiter *w)
{
    json_auto_t *line =
        BACKUP_LINE(.id = "backup", .status = s->is_check
                                                  ? "waiting for the daily check of the repository"
                                                  : "waiting for the one in progress");
    struct sw_err err;

    if (check_may_start(s, &err) < 0) {
        w->done(w->arg, NULL, &err);
        return;
    }
    if (s->state != IDLE)
        w->on_progress(w->arg, line);
    sw_list_push_back(&s->queued, &w->link);
    leader_loop_wake(s->loop, 0);
}

void backups_report(struct backups *s, Swarm__V1__BackupReport *report,
                    const Swarm__V1__SnapshotDamage *known)
{
    struct pending_report *p;

    if (!leader_loop_is_running(s->loop)) {
        pb_free(report);
        return;
    }
    p = sw_malloc(sizeof(*p));
    *p = (struct pending_report){ .report = report,
                                  .known = known != NULL ? pb_clone(known) : NULL,
                                  .until_ns = sw_mono_ns() + RECORD_NS };
    sw_list_push_back(&s->reports, &p->link);
    leader_loop_wake(s->loop, 0);
}

void backups_await_reports(struct backups *s, struct backup_waiter *w)
{
    if (sw_list_empty(&s->reports))
        w->done(w->arg, NULL, NULL);
    else
        sw_list_push_back(&s->report_waiters, &w->link);
}

bool backups_is_running(const struct backups *s)
{
    return s->state != IDLE && !s->is_check;
}

const char *backups_new_password(struct backups *s)
{
    uint8_t key[SW_UNLOCK_KEY_BYTES];

    if (s->password[0] == '\0') {
        sw_unlock_key_make(key);
        sw_unlock_key_format(key, s->password);
        sw_wipe(key, sizeof(key));
    }
    return s->password;
}
