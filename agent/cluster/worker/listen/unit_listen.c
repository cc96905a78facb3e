/* SPDX-License-Identifier: Apache-2.0
 * unit_listen.c - watches the ports and answers of a task whose service has SW_LABEL_LISTEN_TIMEOUT.
 *
 * How it works. Each turn lists the ports, continues the checks (answers.h), and for a new task decides whether it is
 * ready (readiness.h). Afterwards the ports are listed at growing intervals, about 80 times on the first day and 50
 * times in the rest of a year, and only a change is reported. A running task is checked again only when the leader
 * raises its question, or while an answer is not good.
 *
 * Nothing is stored: the status says whether the task still waits, and which question it has answered. */
#include "agent/cluster/worker/listen/awaited_ports.h"
#include "agent/cluster/worker/listen/readiness.h"
#include "agent/cluster/worker/unit.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "common/rules/service/answer.h"
#include "common/rules/service/project_labels.h"

#define WAITING_MIN_MS   20
#define WAITING_MAX_MS   100
#define RUNNING_MIN_MS   250
#define AGE_PER_INTERVAL 6

/* Most first answers arrive sooner, and then need no status of their own. */
constexpr int64_t UNREPORTED_NS = 300 * SW_NS_PER_MS;

struct unit_listen {
    struct sw_timer next;
    struct ctr_listening_query *query; /* or NULL */
    bool is_due;                       /* the next turn follows that query at once */
    int64_t started_ns;                /* of the process, by sw_mono_ns() */
    bool timed_out;
    struct answers *answers; /* while checks are in progress or will be repeated; or NULL */
    int64_t asked_ns;        /* when they began */
    uint64_t question;       /* the AssignedTask.question at that time */
    struct log_tail *tail;   /* for a wrong answer; or NULL */
    bool has_tail;
};

static int64_t timeout_ns(const Swarm__V1__AssignedTask *t)
{
    return translate_setting(t, SW_LABEL_LISTEN_TIMEOUT);
}

static bool is_running(const struct unit *u)
{
    return task_status(u->task)->state == SWARM__V1__TASK_STATE__TASK_RUNNING &&
           !task_is_restarting(u->task);
}

void unit_listen_hold(struct unit *u)
{
    if (!is_running(u) && readiness_applies(task_assigned(u->task), task_status(u->task)))
        task_await_readiness(u->task);
}

static void hurry(void *arg)
{
    struct unit *u = arg;

    u->listen->is_due = true;
    if (u->listen->query == NULL)
        sw_timer_start(&u->listen->next, 0);
}

/* ---- the checks ------------------------------------------------------------------------------ */

static bool has_open_question(const struct unit *u)
{
    return task_assigned(u->task)->question != task_status(u->task)->answered && is_running(u);
}

/* The checks that an earlier swarmd was repeating. */
static bool has_bad_answer(const struct unit *u)
{
    const Swarm__V1__TaskStatus *s = task_status(u->task);
    const int64_t expected = translate_setting(task_assigned(u->task), SW_LABEL_EXPECTED_STATUS);

    for (size_t i = 0; i < s->n_answers && is_running(u); i++) {
        if (sw_answer_class(s->answers[i]->status, expected) != SW_ANSWER_IS_GOOD)
            return true;
    }
    return false;
}

static void begin_checks_if_due(struct unit *u, const struct readiness_input *in)
{
    struct unit_listen *l = u->listen;

    if (has_open_question(u) && l->question != in->task->question)
        answers_free(sw_steal(l->answers));
    if (l->answers != NULL || !(has_open_question(u) || has_bad_answer(u) ||
                                (task_awaits_readiness(u->task) && readiness_needs_answers(in))))
        return;
    l->answers = answers_new(hurry, u);
    l->asked_ns = sw_mono_ns();
    l->question = in->task->question;
}

static bool awaits_accept(const struct answers_result *answers)
{
    for (size_t i = 0; answers != NULL && i < answers->n; i++) {
        if (answers->v[i]->route[0] == '\0' && answers->v[i]->status != SW_ANSWER_ACCEPTED)
            return true;
    }
    return false;
}

/* ---- a new task ------------------------------------------------------------------------------ */

static void on_tail(void *arg, const char *text)
{
    struct unit *u = arg;

    task_set_output(u->task, text);
    log_tail_free(sw_steal(u->listen->tail));
    hurry(u);
}

static void continue_wait(struct unit *u, const struct readiness_input *in)
{
    struct unit_listen *l = u->listen;
    struct readiness r = { 0 };

    readiness_judge(in, &r);
    if (r.reason == SW_REASON_WRONG_ANSWER && !l->has_tail) {
        l->has_tail = true;
        l->tail = log_tail_read(u->w->o.loop, u->ctr, on_tail, u);
    }
    if (r.reason == SW_REASON_NONE) {
        l->timed_out = r.lacks_port;
        if (r.text.len > 0) {
            task_add_notice(u->task, sw_buf_str(&r.text));
            log_info("task counts as running although it is not ready task=%s", in->task->id);
        }
        log_tail_free(sw_steal(l->tail));
        task_on_ready(u->task);
    } else if (l->tail == NULL && (r.reason != SW_REASON_NOT_ANSWERING ||
                                   sw_mono_ns() - l->asked_ns >= UNREPORTED_NS)) {
        task_on_not_ready(u->task, r.reason, sw_buf_str(&r.text));
    }
    sw_buf_fini(&r.text);
}

/* ---- one turn -------------------------------------------------------------------------------- */

/* A task of a project that listens but fails its check may be waiting for a peer; see NetworkEndpoint.listens. */
static bool may_await_peer(const struct unit *u)
{
    return task_probe_has_failed(u->task) &&
           translate_setting(task_assigned(u->task), SW_LABEL_COMPOSE);
}

static void report_ports(struct unit *u, const struct readiness_input *in)
{
    /* Its page may send a request to its own service. */
    const bool is_healthy = task_is_healthy(u->task) && task_awaits_readiness(u->task);
    struct ctr_listening selected;

    if (!is_running(u) && ((in->has_health_check && !is_healthy && !may_await_peer(u)) ||
                           (task_awaits_readiness(u->task) && awaits_accept(in->answers)) ||
                           awaited_ports_missing(in->task, in->status, in->found) != 0))
        return;
    awaited_ports_select(in->task, u->listen->timed_out, in->found, &selected);
    /* A server that is about to exit or reloads has closed its ports, but its replacement will have them. */
    if (selected.n > 0)
        task_set_listening(u->task, selected.ports, selected.n);
}

/* Return: when the checks need the next turn, by sw_mono_ns(). */
static int64_t examine(struct unit *u, const struct ctr_listening *found, int64_t now_ns)
{
    struct unit_listen *l = u->listen;
    const bool has_check = unit_info(u).health != NULL;
    struct answers_result answers = { .next_ns = INT64_MAX };
    struct readiness_input in = { .task = task_assigned(u->task),
                                  .status = task_status(u->task),
                                  .found = found,
                                  .age_ns = now_ns - l->started_ns,
                                  .has_health_check = has_check };
    const struct answers_input question = {
        .ctr = u->ctr,
        .libexec_dir = u->w->o.libexec_dir,
        .task = in.task,
        .status = in.status,
        .found = found,
        .now_ns = now_ns,
        .is_unhealthy = has_check && !is_running(u) && !task_is_healthy(u->task),
    };

    begin_checks_if_due(u, &in);
    if (l->answers != NULL) {
        answers_step(l->answers, &question, &answers);
        in.answers = &answers;
    }
    if (task_awaits_readiness(u->task))
        continue_wait(u, &in);
    report_ports(u, &in);
    if (l->answers == NULL || task_awaits_readiness(u->task))
        return answers.next_ns;
    if (answers.is_complete)
        task_set_answers(u->task, answers.v, answers.n, l->question);
    if (answers.is_final)
        answers_free(sw_steal(l->answers));
    return answers.next_ns;
}

/* @found: NULL if the task has no ports of its own. */
static void on_found(void *arg, const struct ctr_listening *found)
{
    struct unit *u = arg;
    struct unit_listen *l = u->listen;
    const int64_t now_ns = sw_mono_ns();
    int64_t pause_ms = (now_ns - l->started_ns) / SW_NS_PER_MS / AGE_PER_INTERVAL;
    int64_t due_ns = INT64_MAX;

    l->query = NULL;
    if (found != NULL) {
        due_ns = examine(u, found, now_ns);
    } else {
        l->question = task_assigned(u->task)->question;
        task_on_ready(u->task);
        task_set_answers(u->task, NULL, 0, l->question);
    }
    pause_ms = task_awaits_readiness(u->task)
                   ? SW_MIN(SW_MAX(pause_ms, WAITING_MIN_MS), WAITING_MAX_MS)
                   : SW_MAX(pause_ms, RUNNING_MIN_MS);
    pause_ms = SW_MIN(pause_ms, SW_MAX(due_ns - now_ns, 0) / SW_NS_PER_MS + 1);
    sw_timer_start(&l->next, l->is_due ? 1 : (uint64_t)pause_ms);
    unit_run(u);
}

static void on_next(void *arg)
{
    struct unit *u = arg;

    u->listen->is_due = false;
    u->listen->query = ctr_listening_query(u->ctr, false, on_found, u);
    if (u->listen->query == NULL)
        on_found(u, NULL);
}

static bool must_watch(const struct unit *u, const struct ctr_info *i)
{
    /* With stop-first, the question is followed at once by the order to stop. The stop signal waits for the answer. */
    if (task_is_ending(u->task))
        return has_open_question(u);
    if (is_running(u))
        return timeout_ns(task_assigned(u->task)) != 0;
    /* A wait is also ended by the watch if the label has been removed since it began. */
    return i->health == NULL || task_awaits_readiness(u->task) || may_await_peer(u) ||
           (u->listen != NULL && u->listen->answers != NULL);
}

void unit_listen_update(struct unit *u)
{
    struct ctr_info i = { .stage = CTR_IDLE };

    if (u->ctr != NULL && !unit_is_proxy(u))
        ctr_get_info(u->ctr, &i);
    if (i.stage != CTR_RUNNING || !must_watch(u, &i)) {
        unit_listen_free(u);
        return;
    }
    if (u->listen == NULL) {
        u->listen = sw_calloc(1, sizeof(*u->listen));
        u->listen->started_ns = sw_mono_ns() - SW_MAX(sw_now_ns() - i.started_ns, 0);
        sw_timer_init(&u->listen->next, u->w->o.loop, on_next, u);
        sw_timer_start(&u->listen->next, is_running(u) ? WAITING_MAX_MS : WAITING_MIN_MS);
    }
    if (has_open_question(u) && u->listen->question != task_assigned(u->task)->question)
        hurry(u);
}

void unit_listen_free(struct unit *u)
{
    if (u->listen == NULL)
        return;
    ctr_listening_cancel(u->listen->query);
    answers_free(u->listen->answers);
    log_tail_free(u->listen->tail);
    sw_timer_fini(&u->listen->next);
    sw_free(sw_steal(u->listen));
}
