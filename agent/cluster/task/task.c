/* SPDX-License-Identifier: Apache-2.0
 * task.c - one task on its node.
 *
 * How it works. Events only record what happened; task_step() decides. Beside the observed state,
 * which is the manager's scale and never goes back, the machine keeps what the executor is doing:
 *
 *   IDLE --prepare--> PREPARING --ok--> PREPARED --start--> STARTING --ok--> STARTED
 *    ^                    |  \                                  |               |
 *    |                 temporary                          stop / fatal      exit, stop
 *    \---- back-off ------/    \--fatal, stop--> STOPPING --> STOPPED <---------/
 *                                                               |
 *                                                        task_forget(): REMOVING --> GONE
 *
 * task_restart() leads from PREPARED or STARTED through STOPPING back to IDLE.
 *
 * A verdict is the terminal state that will be reported once the container is stopped: the first
 * one stays. A stop is ordered even where no container runs, so that what prepare() half made is
 * given up; prepare() and start() still answer before the stop does. */
#include "agent/cluster/task/task.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/rules/task_status.h"
#include "proto/pb.h"

#define STATE(x) SWARM__V1__TASK_STATE__TASK_##x

enum phase {
    IDLE,
    PREPARING,
    PREPARED,
    STARTING,
    STARTED,
    STOPPING,
    STOPPED,
    REMOVING,
    GONE,
    PHASES
};

static const struct sw_state phases[] = {
    [IDLE] = { "idle", SW_BIT(PREPARING) | SW_BIT(STOPPING) },
    [PREPARING] = { "preparing", SW_BIT(PREPARED) | SW_BIT(IDLE) | SW_BIT(STOPPING) },
    [PREPARED] = { "prepared", SW_BIT(STARTING) | SW_BIT(STOPPING) },
    [STARTING] = { "starting", SW_BIT(STARTED) | SW_BIT(PREPARED) | SW_BIT(STOPPING) },
    [STARTED] = { "started", SW_BIT(STOPPING) },
    [STOPPING] = { "stopping", SW_BIT(STOPPED) | SW_BIT(IDLE) },
    [STOPPED] = { "stopped", SW_BIT(REMOVING) },
    [REMOVING] = { "removing", SW_BIT(GONE) },
    [GONE] = { "gone", 0 },
};
static_assert(SW_ARRAY_LEN(phases) == PHASES, "one row per phase");

struct task {
    Swarm__V1__AssignedTask *assigned;
    const struct task_exec_ops *ops;
    void *arg;
    Swarm__V1__TaskStatus *status; /* as last reported or about to be */
    Swarm__V1__TaskProbe *probe;   /* the last one before the verdict; or NULL */
    int64_t probe_reported_ns;     /* when a failed probe was last put into the status */
    enum phase phase;
    bool unreported;
    bool order_open; /* prepare() or start() has not answered yet */
    bool forgotten;
    bool healthy;
    bool unhealthy;
    bool unready;          /* see task_await_readiness() */
    bool blocked;          /* see task_block_start() */
    struct sw_buf notices; /* see task_add_notice() */
    bool paused;           /* see task_on_prepare_paused() */
    bool held;             /* interrupted, and waiting for the managers to assign it again */
    bool restart_waits;    /* interrupted, and assigned again with AssignedTask.restart_wait */
    bool restart;          /* from task_restart() until the container has stopped */
    bool again;            /* interrupted, and the new process has not been reported yet */
    int64_t held_till_ns;  /* end of that wait; 0 until the first task_step() */
    int64_t retry_ns;      /* no order before; 0: at once */
    int64_t backoff_ns;
    bool failed_once;             /* an answer asked for a retry: retry_ns is to be computed */
    bool impatient;               /* ... which is not to go on for ever */
    int64_t stuck_ns;             /* since when preparing fails; 0: it does not */
    Swarm__V1__TaskState verdict; /* NEW: none yet */
    enum sw_task_reason verdict_reason;
    char verdict_message[32];
    char verdict_err[SW_ERR_MSG_MAX];
};

static void go(struct task *t, enum phase next)
{
    assert(phases[t->phase].next & SW_BIT(next));
    t->phase = next;
}

/* ---- status --------------------------------------------------------------------------------- */

static void append_message(struct task *t, const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *message = NULL;

    if (text[0] == '\0' || t->status->state < STATE(RUNNING))
        return;
    message = sw_asprintf("%s%s", t->status->message, text);
    pb_set_string(&t->status->message, message);
    t->unreported = true;
}

static void set_error(struct task *t, enum sw_task_reason reason, const char *err)
{
    pb_set_string(&t->status->err, err);
    t->status->reason = err[0] != '\0' ? reason : SW_REASON_NONE;
}

static void set_status(struct task *t, Swarm__V1__TaskState state, const char *message,
                       const char *err)
{
    if (state < t->status->state || (state == t->status->state && t->status->timestamp_ns != 0))
        return; /* never back */
    t->status->state = state;
    t->status->stopping = t->status->restarting = false;
    t->status->timestamp_ns = 0; /* task_step() knows the time */
    if (state > STATE(RUNNING) && (state != STATE(FAILED) || t->probe != NULL)) {
        pb_free(t->status->probe);
        t->status->probe = state == STATE(FAILED) ? sw_steal(t->probe) : NULL;
    }
    /* Without memory the texts stay as they were: the state matters more. */
    (void)pb_set_string(&t->status->message, message);
    append_message(t, sw_buf_str(&t->notices));
    set_error(t, SW_REASON_NONE, err);
    t->unreported = true;
}

/* Why it does not go on. The state stays. */
static void explain(struct task *t, enum sw_task_reason reason, const char *err)
{
    if (strcmp(t->status->err, err) == 0)
        return;
    set_error(t, reason, err);
    t->status->timestamp_ns = 0;
    t->unreported = true;
}

static void report(struct task *t, int64_t now_ns)
{
    if (!t->unreported)
        return;
    t->unreported = false;
    if (t->status->timestamp_ns == 0)
        t->status->timestamp_ns = (uint64_t)now_ns;
    t->ops->report(t->arg, t, t->status);
}

static bool has_ended(const struct task *t)
{
    return t->status->state > STATE(RUNNING);
}

static void decide_because(struct task *t, Swarm__V1__TaskState state, const char *message,
                           enum sw_task_reason reason, const char *err)
{
    if (t->verdict != STATE(NEW) || has_ended(t))
        return;
    t->verdict = state;
    t->verdict_reason = reason;
    if (state != STATE(SHUTDOWN))
        t->status->interrupted = false; /* it has ended for a reason of its own */
    (void)snprintf(t->verdict_message, sizeof(t->verdict_message), "%s", message);
    (void)snprintf(t->verdict_err, sizeof(t->verdict_err), "%s", err);
}

static void decide(struct task *t, Swarm__V1__TaskState state, const char *message, const char *err)
{
    decide_because(t, state, message, SW_REASON_NONE, err);
}

/* ---- life ----------------------------------------------------------------------------------- */

/* The state cannot go back to STARTING, so flags say that the task must get no traffic. */
static void begin_restart(struct task *t)
{
    t->again = true;
    if (t->status->state != STATE(RUNNING))
        return;
    t->status->restarting = t->status->stopping = true;
    t->status->pid = 0;
    pb_set_string(&t->status->message, "starting");
    set_error(t, SW_REASON_NONE, "");
    pb_free(sw_steal(t->status->probe));
    t->status->timestamp_ns = 0;
    t->unreported = true;
}

static void adopt(struct task *t, const struct task_adopt *a)
{
    if (t->assigned->desired >= STATE(SHUTDOWN)) /* what ended meanwhile was told to */
        decide(t, STATE(SHUTDOWN), "shutdown", "");
    switch (a->found) {
    case TASK_FOUND_NOTHING:
        if (t->status->state >= STATE(STARTING) && t->status->state <= STATE(RUNNING))
            decide(t, STATE(FAILED), "failed", "container is gone");
        t->phase = has_ended(t) ? STOPPED : IDLE;
        break;
    case TASK_FOUND_PREPARED:
        t->phase = has_ended(t) ? STOPPED : PREPARED;
        if (t->status->state == STATE(RUNNING))
            begin_restart(t);
        break;
    case TASK_FOUND_STARTED:
        t->phase = STARTED;
        t->healthy = a->healthy;
        if (t->status->pid == 0 && a->pid != 0) { /* swarmd ended before it had seen the start */
            t->status->pid = a->pid;
            t->status->timestamp_ns = 0;
            t->unreported = true;
        }
        t->again = t->status->restarting && t->status->stopping;
        if (t->again)
            break;
        t->unreported |= t->status->stopping; /* the health check decides again */
        t->status->stopping = t->status->restarting = false;
        break;
    case TASK_FOUND_EXITED:
        t->phase = has_ended(t) ? STOPPED : STARTED;
        if (a->with_node)
            decide(t, STATE(FAILED), "started",
                   "task: its node lost power, or its swarm-shim was killed while swarmd was down");
        if (!has_ended(t)) {
            task_on_exited(t, a->exit_code, a->why);
            t->status->interrupted = a->with_node;
        }
        break;
    case TASK_FOUND_INTERRUPTED:
        t->phase = has_ended(t) ? STOPPED : IDLE;
        if (has_ended(t))
            break;
        t->held = true;
        t->status->interrupted = true;
        begin_restart(t);
        break;
    }
}

struct task *task_new(const Swarm__V1__AssignedTask *assigned, const struct task_exec_ops *ops,
                      void *arg, const struct task_adopt *a)
{
    static const struct task_adopt nothing = { .found = TASK_FOUND_NOTHING };
    struct task *t = sw_calloc(1, sizeof(*t));

    t->ops = ops;
    t->arg = arg;
    t->backoff_ns = TASK_RETRY_FIRST_NS;
    t->assigned = pb_clone(assigned);
    t->status = a != NULL && a->status != NULL ? pb_clone(a->status)
                                               : pb_new(&swarm__v1__task_status__descriptor);
    if ((a == NULL || a->status == NULL) && assigned->state > STATE(ACCEPTED)) {
        /* The manager knows more than we do: our records are lost, and so is its container. */
        t->status->state = assigned->state;
        t->status->timestamp_ns = 1;
    }
    adopt(t, a != NULL ? a : &nothing);
    set_status(t, STATE(ACCEPTED), "accepted", "");
    return t;
}

void task_free(struct task *t)
{
    if (t == NULL)
        return;
    pb_free(t->assigned);
    pb_free(t->status);
    pb_free(t->probe);
    sw_buf_fini(&t->notices);
    sw_free(t);
}

const Swarm__V1__AssignedTask *task_assigned(const struct task *t)
{
    return t->assigned;
}

const Swarm__V1__TaskStatus *task_status(const struct task *t)
{
    return t->status;
}

void task_update(struct task *t, const Swarm__V1__AssignedTask *assigned)
{
    Swarm__V1__AssignedTask *next = pb_clone(assigned);

    if (next->desired < t->assigned->desired)
        next->desired = t->assigned->desired;
    pb_free(t->assigned);
    t->assigned = next;
    if ((t->held || t->restart_waits) && !task_is_ending(t)) {
        t->restart_waits = next->restart_wait[0] != '\0';
        explain(t, SW_REASON_DEPENDENCY, next->restart_wait);
    }
    t->held = false;
}

bool task_on_session_lost(struct task *t)
{
    if (!t->restart_waits || t->held || task_is_ending(t))
        return false;
    t->held = true;
    t->held_till_ns = 0;
    return true;
}

void task_forget(struct task *t)
{
    t->forgotten = true;
}

bool task_restart(struct task *t)
{
    if (task_is_ending(t) || (t->phase != PREPARED && t->phase != STARTED))
        return false;
    t->restart = true;
    return true;
}

bool task_stops_for_restart(const struct task *t)
{
    return t->restart && t->phase == STOPPING && !task_is_ending(t);
}

bool task_is_gone(const struct task *t)
{
    return t->phase == GONE;
}

bool task_is_restarting(const struct task *t)
{
    return t->again && !has_ended(t);
}

bool task_holds_resources(const struct task *t)
{
    return !has_ended(t) || t->phase < STOPPED;
}

/* ---- events --------------------------------------------------------------------------------- */

static bool is_temporary(int result)
{
    return result == SW_E_UNAVAILABLE || result == -EAGAIN || result == SW_E_DEADLINE ||
           result == SW_E_CANCELED;
}

static void refuse(struct task *t, enum sw_task_reason reason, const char *why)
{
    bool early = t->status->state < STATE(STARTING);

    decide_because(t, early ? STATE(REJECTED) : STATE(FAILED), early ? "preparing" : "starting",
                   reason, why);
}

/* Answer of prepare() or start(). Return: false when it came to nothing. */
static bool answered(struct task *t, int result, const struct sw_err *err, enum phase back)
{
    t->paused = false;
    t->order_open = false;
    if (t->phase == STOPPING)
        return false; /* given up meanwhile */
    if (result == 0) {
        t->backoff_ns = TASK_RETRY_FIRST_NS;
        t->stuck_ns = 0;
        return true;
    }
    if (is_temporary(result)) {
        go(t, back);
        t->failed_once = true;
        if (result == SW_E_CANCELED)
            return false;
        t->impatient = back == IDLE && result != -EAGAIN;
        explain(t, SW_REASON_NONE, err != NULL ? err->msg : sw_err_name(result));
        return false;
    }
    refuse(t, result == -ENOEXEC ? SW_REASON_NOT_RUNNABLE : SW_REASON_START_FAILED,
           err != NULL ? err->msg : sw_err_name(result));
    return false;
}

void task_on_prepared(struct task *t, int result, const struct sw_err *err)
{
    if (!t->order_open || !answered(t, result, err, IDLE))
        return;
    go(t, PREPARED);
}

void task_on_started(struct task *t, int result, const char *container_id, int pid, bool healthy,
                     const struct sw_err *err)
{
    if (!t->order_open)
        return;
    if (result == 0) {
        (void)pb_set_string(&t->status->container_id, container_id != NULL ? container_id : "");
        t->status->pid = pid;
    }
    if (!answered(t, result, err, PREPARED))
        return;
    t->healthy = healthy;
    /* The state does not change before the health check passes, but dependent services wait for the
     * pid. */
    if ((!healthy || t->unready) && (t->status->state == STATE(STARTING) || t->again)) {
        t->status->timestamp_ns = 0;
        t->unreported = true;
    }
    go(t, STARTED);
}

void task_on_health(struct task *t, enum task_health health)
{
    /* Unlike t->healthy, the status survives a restart of swarmd. */
    const bool was_healthy = t->healthy || (t->status->state == STATE(RUNNING) && !t->again);

    if (t->phase != STARTED)
        return;
    if (health == TASK_HEALTHY) {
        t->healthy = true;
    } else if (health == TASK_UNHEALTHY || was_healthy) {
        t->unhealthy = true;
    } else if (t->status->reason != SW_REASON_NOT_HEALTHY_YET && !has_ended(t)) {
        set_error(t, SW_REASON_NOT_HEALTHY_YET, SW_TASK_NOT_HEALTHY_YET);
        t->unreported = true;
        pb_free(t->status->probe);
        t->status->probe = t->probe != NULL ? pb_clone(t->probe) : NULL;
    }
}

bool task_is_healthy(const struct task *t)
{
    return t->healthy;
}

void task_await_readiness(struct task *t)
{
    t->unready = true;
}

bool task_awaits_readiness(const struct task *t)
{
    return t->unready;
}

void task_on_not_ready(struct task *t, enum sw_task_reason reason, const char *why)
{
    if (t->phase != STARTED || !t->unready || strcmp(t->status->err, why) == 0 ||
        (t->status->reason == SW_REASON_NOT_HEALTHY_YET && !t->healthy))
        return;
    set_error(t, reason, why);
    t->unreported = true; /* without its timestamp, the next step would clear the error */
}

void task_on_ready(struct task *t)
{
    if (!t->unready)
        return;
    t->unready = false;
    pb_set_string(&t->status->output, "");
    if (t->status->err[0] == '\0' || t->status->reason == SW_REASON_NOT_HEALTHY_YET)
        return;
    set_error(t, SW_REASON_NONE, "");
    t->unreported = true;
}

void task_set_answers(struct task *t, Swarm__V1__TaskAnswer *const *answers, size_t n,
                      uint64_t question)
{
    Swarm__V1__TaskStatus *s = t->status;
    bool is_same = n == s->n_answers && question == s->answered;

    for (size_t i = 0; is_same && i < n; i++)
        is_same = pb_equal(answers[i], s->answers[i]);
    if (is_same || has_ended(t))
        return;
    while (s->n_answers > 0)
        pb_free(s->answers[--s->n_answers]);
    for (size_t i = 0; i < n; i++)
        pb_add(&s->n_answers, &s->answers, pb_clone(answers[i]));
    s->answered = question;
    t->unreported = true; /* keeps the timestamp, as task_on_warning() does */
}

void task_set_listening(struct task *t, const uint32_t *ports, size_t n)
{
    Swarm__V1__TaskStatus *s = t->status;

    if (t->phase != STARTED ||
        (n == s->n_listening && memcmp(ports, s->listening, n * sizeof(*ports)) == 0))
        return;
    sw_free(s->listening);
    s->listening = memcpy(sw_calloc(n, sizeof(*ports)), ports, n * sizeof(*ports));
    s->n_listening = n;
    t->unreported = true; /* keeps the timestamp, as task_on_warning() does */
}

static Swarm__V1__TaskProbe *probe_new(int64_t end_ns, int exit_code, const char *output)
{
    Swarm__V1__TaskProbe p = SWARM__V1__TASK_PROBE__INIT;
    char text[SW_TASK_PROBE_OUTPUT_MAX + 1];
    size_t len = strnlen(output, SW_TASK_PROBE_OUTPUT_MAX);

    memcpy(text, output, len);
    text[len] = '\0';
    sw_text_repair(text);
    p.end_ns = (uint64_t)end_ns;
    p.exit_code = exit_code;
    p.output = text;
    return pb_clone(&p);
}

bool task_on_probe(struct task *t, int64_t end_ns, int exit_code, const char *output)
{
    bool failed = exit_code != 0;

    if (t->phase != STARTED || task_is_ending(t))
        return false;
    pb_free(t->probe);
    t->probe = probe_new(end_ns, exit_code, output != NULL ? output : "");
    if (!failed && t->status->probe == NULL)
        return false;
    if (failed && (end_ns - (int64_t)t->status->timestamp_ns < TASK_PROBE_QUIET_NS ||
                   end_ns - t->probe_reported_ns < TASK_PROBE_REPORT_NS))
        return false;
    pb_free(t->status->probe);
    t->status->probe = failed ? pb_clone(t->probe) : NULL;
    if (failed)
        t->probe_reported_ns = end_ns;
    t->unreported = true; /* keeps the timestamp, as task_on_warning() does */
    return true;
}

bool task_probe_has_failed(const struct task *t)
{
    return t->probe != NULL && t->probe->exit_code != 0;
}

void task_on_broken(struct task *t, const char *why)
{
    if (t->status->state < STATE(STARTING))
        refuse(t, SW_REASON_START_FAILED, why);
    else
        decide(t, STATE(FAILED), "started", why);
}

void task_on_warning(struct task *t, const char *what)
{
    if (has_ended(t) || strcmp(t->status->err, what) == 0)
        return;
    set_error(t, SW_REASON_NONE, what);
    t->unreported = true; /* keeps the timestamp, which says since when the task runs */
}

void task_add_notice(struct task *t, const char *text)
{
    if (strstr(sw_buf_str(&t->notices), text) != NULL)
        return;
    sw_buf_puts(&t->notices, text);
    append_message(t, text);
}

static Swarm__V1__TaskData *data_of(struct task *t)
{
    if (t->status->data == NULL)
        t->status->data = pb_new(&swarm__v1__task_data__descriptor);
    return t->status->data;
}

void task_add_image_volume(struct task *t, const char *path)
{
    Swarm__V1__TaskData *data = t->status->data;

    for (size_t i = 0; data != NULL && i < data->n_image_volumes; i++) {
        if (strcmp(data->image_volumes[i], path) == 0 || i + 1 == SW_TASK_IMAGE_VOLUMES_MAX)
            return;
    }
    if (has_ended(t) || strlen(path) > SW_TASK_IMAGE_VOLUME_BYTES_MAX)
        return;
    data = data_of(t);
    pb_add(&data->n_image_volumes, &data->image_volumes, sw_strdup(path));
    t->unreported |= t->status->state >= STATE(READY); /* otherwise with the next state */
}

void task_add_written(struct task *t, const char *path)
{
    Swarm__V1__TaskData *data = data_of(t);

    pb_add(&data->n_written, &data->written, sw_strdup(path));
}

void task_set_writes(struct task *t, Swarm__V1__TaskStatus__Writes writes)
{
    if (t->status->state > STATE(RUNNING) || t->status->writes == writes)
        return;
    t->status->writes = writes;
    t->unreported |= t->status->state == STATE(STARTING); /* otherwise with the next state */
}

void task_on_exited(struct task *t, int exit_code, const char *why)
{
    if (task_stops_for_restart(t))
        return;
    t->status->exit_code = exit_code;
    t->status->has_exit_code = true;
    t->status->interrupted = false;
    if (t->phase == STOPPING || t->phase >= STOPPED)
        return; /* told to, or after an unhealthy verdict */
    if (exit_code == 0 && why == NULL) {
        decide(t, STATE(COMPLETE), "finished", "");
    } else {
        char text[SW_ERR_MSG_MAX];

        (void)snprintf(text, sizeof(text), "task: non-zero exit (%d)%s%s", exit_code,
                       why != NULL ? ": " : "", why != NULL ? why : "");
        decide(t, STATE(FAILED), "started", text);
    }
}

void task_on_lease_expired(struct task *t)
{
    if (has_ended(t))
        return;
    t->verdict = STATE(NEW);
    t->status->lease_expired = true;
    decide(t, STATE(SHUTDOWN), "shutdown",
           "exclusive: stopped because its node could not renew the lease");
}

bool task_is_failing(const struct task *t)
{
    return t->verdict == STATE(FAILED) && t->status->has_exit_code && !has_ended(t);
}

void task_set_output(struct task *t, const char *text)
{
    (void)pb_set_string(&t->status->output, text);
}

void task_on_stopped(struct task *t, int result, const struct sw_err *err)
{
    if (t->phase != STOPPING)
        return;
    if (is_temporary(result)) { /* a container that does not die is tried again */
        t->failed_once = true;
        return;
    }
    (void)err; /* whatever it was: there is nothing more to try */
    go(t, task_stops_for_restart(t) ? IDLE : STOPPED);
    t->restart = false;
}

void task_on_removed(struct task *t, int result, const struct sw_err *err)
{
    (void)err;
    if (t->phase != REMOVING)
        return;
    if (is_temporary(result))
        t->failed_once = true;
    else
        go(t, GONE);
}

void task_set_container(struct task *t, const char *container_id,
                        Swarm__V1__PortConfig *const *ports, size_t n_ports)
{
    pb_set_string(&t->status->container_id, container_id);
    while (t->status->n_host_ports > 0) /* the ports from before an interruption */
        pb_free(t->status->host_ports[--t->status->n_host_ports]);
    for (size_t i = 0; i < n_ports; i++)
        pb_add(&t->status->n_host_ports, &t->status->host_ports, pb_clone(ports[i]));
}

/* ---- decisions ------------------------------------------------------------------------------ */

int64_t task_stop_grace_ns(const struct task *t)
{
    const Swarm__V1__ContainerSpec *c =
        t->assigned->spec != NULL ? t->assigned->spec->container : NULL;

    return c != NULL && c->stop_grace_ns != NULL ? c->stop_grace_ns->value : TASK_STOP_GRACE_NS;
}

static void stop(struct task *t)
{
    /* The managers do not know of this stop, and must take the task out of load balancing. */
    if (t->verdict == STATE(FAILED) && t->phase == STARTED && t->status->state == STATE(RUNNING) &&
        !t->status->has_exit_code) {
        t->status->stopping = true;
        t->unreported = true;
    }
    go(t, STOPPING);
    t->ops->stop(t->arg, t, task_stop_grace_ns(t));
}

static bool may_start(const struct task *t)
{
    return t->assigned->desired == STATE(RUNNING) || t->assigned->desired == STATE(COMPLETE);
}

bool task_is_ending(const struct task *t)
{
    return t->verdict != STATE(NEW) || has_ended(t) || t->forgotten || t->unhealthy ||
           t->assigned->desired >= STATE(SHUTDOWN);
}

bool task_is_about_to_start(const struct task *t)
{
    return (t->phase == PREPARED || t->paused) && may_start(t) && !task_is_ending(t);
}

void task_block_start(struct task *t, enum sw_task_reason reason, const char *why)
{
    t->blocked = why != NULL;
    if (why == NULL)
        return;
    set_status(t, STATE(READY), "prepared", "");
    explain(t, reason, why);
}

bool task_is_blocked(const struct task *t)
{
    return t->blocked;
}

void task_on_prepare_paused(struct task *t)
{
    t->paused = true;
    set_status(t, STATE(READY), "prepared", "");
}

bool task_resume_prepare(struct task *t)
{
    if (!t->paused || t->blocked || !task_is_about_to_start(t))
        return false;
    t->paused = false;
    return true;
}

static void run(struct task *t)
{
    if (t->again && t->status->state == STATE(RUNNING)) { /* the same state, with a new process */
        set_error(t, SW_REASON_NONE, "");
        t->status->stopping = false;
        t->status->timestamp_ns = 0;
        t->unreported = true;
    }
    t->again = false;
    set_status(t, STATE(RUNNING), "started", "");
}

/* On the way up. Return: true when something changed, so look again. */
static bool climb(struct task *t)
{
    if (t->restart && !t->unhealthy && (t->phase == PREPARED || t->phase == STARTED)) {
        if (t->status->state == STATE(RUNNING))
            begin_restart(t);
        stop(t);
        return true;
    }
    switch (t->phase) {
    case IDLE:
        if (t->assigned->desired <= STATE(ACCEPTED) || t->held || t->restart_waits)
            return false;
        set_status(t, STATE(PREPARING), "preparing", "");
        go(t, PREPARING);
        t->order_open = true;
        t->ops->prepare(t->arg, t);
        return true;
    case PREPARED:
        if (t->blocked)
            return false;
        set_status(t, STATE(READY), "prepared", "");
        if (!may_start(t))
            return false;
        set_status(t, STATE(STARTING), "starting", "");
        go(t, STARTING);
        t->order_open = true;
        t->ops->start(t->arg, t);
        return true;
    case STARTED:
        set_status(t, STATE(STARTING), "starting", "");
        if (t->unhealthy) {
            decide_because(t, STATE(FAILED), "started", SW_REASON_UNHEALTHY, SW_TASK_UNHEALTHY);
        } else if (t->healthy && !t->unready) {
            run(t);
        }
        return t->unhealthy;
    case PREPARING:
    case STARTING:
    case STOPPING:
    case STOPPED:
    case REMOVING:
    case GONE:
    case PHASES:
        break;
    }
    return false;
}

/* On the way down. Return: true when something changed. */
static bool descend(struct task *t)
{
    switch (t->phase) {
    case IDLE:
    case PREPARING:
    case PREPARED:
    case STARTING:
    case STARTED:
        stop(t);
        return true;
    case STOPPED:
        if (!has_ended(t)) {
            set_status(t, t->verdict, t->verdict_message, t->verdict_err);
            t->status->reason = t->verdict_reason;
        }
        if (!t->forgotten)
            return false;
        go(t, REMOVING);
        t->ops->remove(t->arg, t);
        return true;
    case STOPPING:
    case REMOVING:
    case GONE:
    case PHASES:
        break;
    }
    return false;
}

static void order_again(struct task *t)
{
    if (t->phase == STOPPING)
        t->ops->stop(t->arg, t, 0);
    else if (t->phase == REMOVING)
        t->ops->remove(t->arg, t);
}

static void lose_patience(struct task *t, int64_t now_ns)
{
    t->impatient = false;
    if (t->stuck_ns == 0)
        t->stuck_ns = now_ns;
    else if (now_ns - t->stuck_ns >= TASK_PATIENCE_NS)
        refuse(t, SW_REASON_START_FAILED, t->status->err);
}

/* Return: the time until which an interrupted task waits for the managers, or 0. */
static int64_t hold(struct task *t, int64_t now_ns)
{
    if (t->held && t->held_till_ns == 0)
        t->held_till_ns = now_ns + TASK_INTERRUPTED_NS;
    if (t->held && now_ns >= t->held_till_ns) {
        if (t->restart_waits && !task_is_ending(t))
            explain(t, SW_REASON_NONE, "");
        t->held = t->restart_waits = false;
    }
    return t->held && t->phase == IDLE ? t->held_till_ns : 0;
}

int64_t task_step(struct task *t, int64_t now_ns)
{
    int64_t held_till_ns = hold(t, now_ns);
    bool again = true;

    if (t->impatient)
        lose_patience(t, now_ns);
    if (t->failed_once) {
        t->failed_once = false;
        t->retry_ns = now_ns + t->backoff_ns;
        t->backoff_ns = SW_MIN(2 * t->backoff_ns, TASK_RETRY_LONGEST_NS);
    }
    if (t->forgotten || t->assigned->desired >= STATE(SHUTDOWN))
        decide(t, STATE(SHUTDOWN), "shutdown", "");
    while (again) {
        bool down = t->verdict != STATE(NEW) || has_ended(t);

        /* Going down does not wait for the back-off of going up. */
        if (t->retry_ns > now_ns && (!down || t->phase == STOPPING || t->phase == REMOVING))
            break;
        if (t->retry_ns != 0) {
            t->retry_ns = 0;
            if (down || t->restart)
                order_again(t);
        }
        again = down ? descend(t) : climb(t);
        report(t, now_ns);
        if (t->forgotten || t->assigned->desired >= STATE(SHUTDOWN))
            decide(t, STATE(SHUTDOWN), "shutdown", "");
    }
    report(t, now_ns);
    return t->held && t->phase == IDLE && t->retry_ns == 0 ? held_till_ns : t->retry_ns;
}
