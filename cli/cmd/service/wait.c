/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works: at each check the service, its tasks and the nodes are read. Once all tasks are as
 * asked a clock starts; when they stay so for the monitor time (5 s, or the update's) the service
 * has converged. A failure in between stops the clock. The update's own verdict ends it at once. */
#include "cli/cmd/service/wait.h"

#include <signal.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/common.h"
#include "cli/cmd/service/converge.h"
#include "cli/cmd/verdict/finding.h"
#include "cli/cmd/verdict/requests.h"
#include "cli/cmd/watch.h"
#include "cli/render/escape.h"
#include "common/base/time.h"
#include "common/rules/port_conflict.h"
#include "common/rules/service/verdict.h"
#include "common/rules/task_status.h"

#define MONITOR_NS   (5 * SW_NS_PER_S)
#define UNHEALTHY_NS (600 * SW_NS_PER_S) /* the default of --wait-timeout */

static volatile sig_atomic_t interrupted;

static void on_interrupt(int sig)
{
    (void)sig;
    interrupted = 1;
}

struct waiter {
    struct cli *cli;
    const char *service;
    const json_t *before; /* see struct wait_request */
    struct progress progress;
    struct converge converge;
    bool until_complete;
    bool rollback;
    bool undone; /* by a rollback that began after the request */
    bool converged;
    bool finished;
    bool saw_update; /* the state has been other than "completed" */
    int64_t failed_ns, unhealthy_ns;
    int64_t since_ns; /* monotonic; 0: not converged */
    int64_t read_ns;  /* monotonic; when the tasks were last read */
    int64_t monitor_ns;
    char *port_conflict; /* what a node last reported about a port of the service, or NULL */
    char *last_word;     /* printed behind "converged" */
};

static json_t *active_nodes(json_t *nodes)
{
    json_t *active = json_object();
    size_t i;
    json_t *n;

    json_array_foreach(nodes, i, n)
    {
        if (js_is(n, "Status.State", "down"))
            continue;
        /* For Docker's client, all other nodes are alike. */
        js_set_str(n, "Status.State", "ready");
        js_set_str(n, "Spec.Availability", "active");
        json_object_set(active, js_str(n, "ID"), n);
    }
    return active;
}

static char *find_port_conflict(const json_t *service, const json_t *nodes)
{
    const json_t *node, *problem;
    size_t i, j;

    json_array_foreach(nodes, i, node)
    {
        json_array_foreach(js_get(node, "Status.Problems"), j, problem)
        {
            const char *message = js_str(problem, "Message");

            if (sw_port_conflict_is_of(js_str(problem, "Kind"), message,
                                       js_str(service, "Spec.Name")))
                return cli_printf("node %s: %s", js_str(node, "Description.Hostname"), message);
        }
    }
    return NULL;
}

static bool is_rolled_back(const json_t *service)
{
    return text_prefix(js_str(service, "UpdateStatus.State"), "rollback");
}

/* What the update says of itself. Return: 0 go on, 1 finished, < 0 failed. */
static int update_verdict(struct waiter *w, const json_t *service, struct sw_err *err)
{
    const char *state = js_str(service, "UpdateStatus.State");
    const char *message = js_str(service, "UpdateStatus.Message");

    if (js_bool(service, "UpdateStatus.AwaitsPromotion")) {
        SW_CLEANUP(sw_free_ptr)
        char *hint = cli_printf("%s: run `%s service promote %s`", message, w->cli->program,
                                js_str(service, "Spec.Name"));

        progress_message(&w->progress, "", hint);
        return 1;
    }
    if (js_get(service, "StoppedAt") != NULL) {
        progress_message(&w->progress, "", "The service is stopped.");
        return 1;
    }
    /* A request that changes nothing keeps the state of an earlier update. */
    w->saw_update |= strcmp(state, "completed") != 0;
    w->undone =
        w->before != NULL && is_rolled_back(service) &&
        !(is_rolled_back(w->before) && json_equal(js_get(service, "UpdateStatus.StartedAt"),
                                                  js_get(w->before, "UpdateStatus.StartedAt")));
    if (strcmp(state, "updating") == 0) {
        w->rollback = false;
    } else if (strcmp(state, "completed") == 0) {
        return w->converged || w->until_complete || !w->saw_update ? 0 : 1;
    } else if (strcmp(state, "paused") == 0) {
        return sw_err_set(err, SW_E_INTERNAL, "service update paused: %s", message);
    } else if (strcmp(state, "rollback_started") == 0) {
        if (!w->rollback && *message != '\0')
            progress_put(&w->progress, "rollback", message, 0, 0);
        w->rollback = true;
    } else if (strcmp(state, "rollback_paused") == 0) {
        return sw_err_set(err, SW_E_INTERNAL, "service rollback paused: %s", message);
    } else if (strcmp(state, "rollback_completed") == 0) {
        if (!w->converged) {
            sw_free(w->last_word);
            w->last_word = cli_strdup(message);
        }
        w->rollback = true;
    }
    return 0;
}

static void say_converged(struct waiter *w)
{
    SW_CLEANUP(sw_free_ptr) char *text = cli_printf("Service %s converged", w->service);

    progress_put(&w->progress, "verify", text, 0, 0);
    if (w->last_word != NULL)
        progress_message(&w->progress, "rollback", w->last_word);
}

/* After a step: start, show or reset the clock. Return: 1 when a job is complete. */
static int judge(struct waiter *w, const json_t *service)
{
    int64_t now = sw_mono_ns();

    if (!w->converged) {
        if (w->since_ns != 0)
            progress_put(&w->progress, "verify", "Detected task failure", 0, 0);
        w->since_ns = 0;
        return 0;
    }
    if (converge_is_job(service) || w->until_complete) {
        progress_message(&w->progress, "", w->until_complete ? "service complete" : "job complete");
        return 1;
    }
    if (w->since_ns == 0)
        w->since_ns = now;
    if (now - w->since_ns <= w->monitor_ns) {
        SW_CLEANUP(sw_free_ptr)
        char *text =
            cli_printf("Waiting %lld seconds to verify that tasks are stable...",
                       (long long)((w->monitor_ns - (now - w->since_ns) - 1) / SW_NS_PER_S + 1));

        progress_put(&w->progress, "verify", text, 0, 0);
    }
    return 0;
}

static int check_final_failure(struct waiter *w, const struct converge_input *in,
                               struct sw_err *err)
{
    const json_t *task = w->converged ? NULL : w->converge.not_restarted;

    if (!finding_lasts(&w->failed_ns, task != NULL, sw_mono_ns(), SW_SETTLE_NS))
        return 0;
    return sw_err_set(err, SW_E_INTERNAL, "%s failed: task %.12s is not restarted after: %s",
                      converge_is_job(in->service) ? "job" : "service", js_str(task, "ID"),
                      *js_str(task, "Status.Err") != '\0' ? js_str(task, "Status.Err")
                                                          : js_str(task, "Status.State"));
}

/* Its node does not stop such a task, so no failure would end the wait. */
static int check_health(struct waiter *w, const json_t *tasks, struct sw_err *err)
{
    const json_t *task, *found = NULL;
    size_t i;

    json_array_foreach(tasks, i, task)
    {
        if (sw_reason_parse(js_str(task, "Status.Reason")) == SW_REASON_NOT_HEALTHY_YET &&
            !js_is(task, "DesiredState", "shutdown"))
            found = task;
    }
    if (!finding_lasts(&w->unhealthy_ns, found != NULL, sw_mono_ns(), UNHEALTHY_NS))
        return 0;
    return sw_err_set(err, SW_E_INTERNAL, "timed out after 10m: task %.12s is %s",
                      js_str(found, "ID"), js_str(found, "Status.Err"));
}

/* Tasks may fail unseen during an outage, so the monitor time starts again. */
static int request_failed(struct waiter *w, const struct sw_err *err)
{
    w->converged = false;
    w->since_ns = w->failed_ns = 0;
    return poll_request_failed(err);
}

/* Return: 0 go on, 1 finished, POLL_NO_ANSWER, < 0 failed. */
static int round_of(struct waiter *w, struct sw_err *err)
{
    json_auto_t *service = NULL;
    json_auto_t *tasks = NULL;
    json_auto_t *nodes = NULL;
    json_auto_t *active = NULL;
    struct converge_input in;
    bool is_stable;
    int r;

    if (cmd_get(w->cli, "/services/", w->service, &service, err) < 0)
        return request_failed(w, err);
    if (js_get(service, "CronStatus") != NULL) {
        /* A job with a schedule has no tasks to wait for. */
        const char *next = js_str(service, "CronStatus.NextRunAt");
        SW_CLEANUP(sw_free_ptr) char *text = cli_printf("job scheduled, next run at %s", next);

        progress_message(&w->progress, "", *next != '\0' ? text : "job has no next run");
        return 1;
    }
    if (js_int(service, "Spec.UpdateConfig.Monitor") != 0)
        w->monitor_ns = js_int(service, "Spec.UpdateConfig.Monitor");
    w->until_complete &= converge_runs_once(service);
    r = update_verdict(w, service, err);
    if (r != 0)
        return r;
    is_stable = w->converged && sw_mono_ns() - w->since_ns >= w->monitor_ns;
    /* After a connection has been silent, the tasks are read once more. */
    if (is_stable && sw_mono_ns() - w->read_ns < SW_NS_PER_S) {
        say_converged(w);
        return 1;
    }
    if (verdict_get_tasks(w->cli, "service", js_str(service, "ID"), "true", &tasks, err) < 0 ||
        cmd_list(w->cli, "/nodes", NULL, &nodes, err) < 0)
        return request_failed(w, err);
    w->read_ns = sw_mono_ns();
    active = active_nodes(nodes);
    sw_free(w->port_conflict);
    w->port_conflict = find_port_conflict(service, nodes);
    in = (struct converge_input){ service, tasks, active, w->rollback, w->until_complete };
    if (converge_step(&w->converge, &in, &w->progress, &w->converged, err) < 0 ||
        check_final_failure(w, &in, err) < 0 || check_health(w, tasks, err) < 0)
        return err->code;
    if (is_stable && w->converged) {
        say_converged(w);
        return 1;
    }
    return judge(w, service);
}

static void say_interrupted(struct waiter *w)
{
    SW_CLEANUP(sw_free_ptr)
    char *hint =
        cli_printf("Use `%s service ps %s` to check progress.", w->cli->program, w->service);

    if (w->converged)
        return;
    progress_message(&w->progress, "", "Operation continuing in background.");
    progress_message(&w->progress, "", hint);
}

/* Only the history says why the change was undone. Docker's daemon has none. */
static int explain_rollback(struct cli *cli, const char *service, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *history = NULL;
    const char *reason;

    url_path(&url, "/services/", service, "/history");
    (void)cmd_list(cli, sw_buf_str(&url), NULL, &history, err);
    reason = js_str(json_array_get(history, json_array_size(history) - 1), "Reason");
    return sw_err_set(err, SW_E_INTERNAL, "the change was undone: %s",
                      *reason != '\0' ? reason : "the service was rolled back");
}

static int check(void *arg, struct sw_err *err)
{
    struct waiter *w = arg;
    int r;

    if (interrupted) {
        say_interrupted(w);
        return 0;
    }
    r = round_of(w, err);
    w->finished = r == 1;
    if (w->finished)
        return 0;
    return r == 0 ? POLL_PENDING : r;
}

int wait_change(struct cli *cli, const struct wait_request *request, struct sw_err *err)
{
    struct sigaction act = { .sa_handler = on_interrupt };
    struct sigaction old;
    struct waiter w = { .cli = cli,
                        .service = request->service,
                        .before = request->before,
                        .until_complete = request->until_complete,
                        .monitor_ns = MONITOR_NS };
    const struct poll_options poll = { .client = cli->client, .check = check, .arg = &w };
    int r;

    progress_init(&w.progress, stdout, request->quiet);
    w.progress.once = strcmp(cli->program, "swarm") == 0; /* docker repeats itself in a log */
    interrupted = 0;
    sigaction(SIGINT, &act, &old);
    r = watch_until(&poll, err);
    sigaction(SIGINT, &old, NULL);
    progress_fini(&w.progress);
    if (w.finished && w.undone)
        r = explain_rollback(cli, w.service, err);
    converge_fini(&w.converge);
    sw_free(w.last_word);
    if (w.port_conflict != NULL)
        escape_printf(stderr, "WARNING: %s\n", w.port_conflict);
    sw_free(w.port_conflict);
    return r;
}

int wait_service(struct cli *cli, const char *service, bool quiet, struct sw_err *err)
{
    return wait_change(cli, &(struct wait_request){ .service = service, .quiet = quiet }, err);
}
