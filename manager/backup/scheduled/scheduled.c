/* SPDX-License-Identifier: Apache-2.0
 * scheduled.c - one run at a time.
 *
 *   IDLE --due or requested--> RUNNING --job ended--> RECORDING --committed, or time is up--> IDLE
 *                    RUNNING or RECORDING --leadership lost, schedule removed or suspended--> IDLE */
#include "manager/backup/scheduled/scheduled.h"

#include <assert.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/crypto/secret.h"
#include "common/log/log.h"
#include "manager/backup/scheduled/policy/record.h"
#include "manager/backup/scheduled/policy/status.h"
#include "manager/view/resource/holds.h"
#include "proto/pb.h"

#define SETTLE_NS (10 * SW_NS_PER_S) /* the nodes reconnect after an election */
#define RECORD_NS (10 * SW_NS_PER_S) /* for the outcome to be committed; clients are waiting */
#define REPEAT_NS (60 * SW_NS_PER_S) /* until a run whose outcome was lost is repeated */

enum state { IDLE, RUNNING, RECORDING };

struct backups {
    struct leader_loop *loop;
    const struct view *view;
    struct backup_sessions sessions;
    int64_t not_before_ns; /* monotonic; for scheduled runs */
    struct sw_list queued; /* waiters for the next run */
    char password[SW_UNLOCK_KEY_CHARS + 1];

    enum state state;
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
        log_warn("backup failed error=\"%s\"", failed->msg);
    notify(&s->waiters, result, failed);
    leader_loop_wake(s->loop, 0);
}

static void on_outcome(void *arg, const struct sw_err *outcome)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf problem = SW_BUF_INIT;
    struct backups *s = arg;
    const Swarm__V1__SnapshotStatus *status = backup_status(s->view);
    json_auto_t *result = NULL;
    struct sw_err err = *outcome;

    assert(s->state == RECORDING);
    if (err.code != 0 && sw_mono_ns() < s->record_until_ns)
        return;
    if (err.code != 0) {
        s->not_before_ns = sw_mono_ns() + REPEAT_NS; /* the run is still due */
        (void)sw_err_wrap(&err, "store the outcome of the backup");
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
    else if (codec_decode(&backup_result_codec, result, &s->result, &s->failure) < 0)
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

static void start_run(struct backups *s)
{
    const struct backup_job_options o = {
        .operation = "create", .on_progress = on_job_progress, .done = on_job_done, .arg = s
    };
    struct sw_list *l;
    struct sw_err err;

    log_info("backup started scheduled=%d", sw_list_empty(&s->queued));
    while ((l = sw_list_pop_front(&s->queued)) != NULL)
        sw_list_push_back(&s->waiters, l);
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

static int64_t step(void *arg, struct txn *x)
{
    struct backups *s = arg;
    const int64_t now_ns = sw_now_ns();
    const int64_t due_ns = backup_due_ns(s->view, now_ns);
    const int64_t wait_ns = SW_MAX(due_ns - now_ns, s->not_before_ns - sw_mono_ns());

    if (!enforce_conditions(s) || s->state == RUNNING)
        return LEADER_LOOP_NEVER;
    if (s->state == RECORDING)
        backup_record_run(s->view, &s->outcome, x);
    else if (!sw_list_empty(&s->queued) || (due_ns != 0 && wait_ns <= 0))
        start_run(s);
    else if (due_ns != 0)
        return wait_ns / SW_NS_PER_MS + 1;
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
    (void)enforce_conditions(arg);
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
    sw_list_init(&s->waiters);
    return s;
}

void backups_request(struct backups *s, struct backup_waiter *w)
{
    json_auto_t *line =
        json_pack("{s:s,s:s}", "id", "backup", "status", "waiting for the one in progress");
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

bool backups_is_running(const struct backups *s)
{
    return s->state != IDLE;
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
