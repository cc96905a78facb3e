/* SPDX-License-Identifier: Apache-2.0
 *
 * service stop, start, restart and promote. */
#include <string.h>

#include "cli/cmd/service/service.h"
#include "cli/cmd/service/wait.h"
#include "cli/cmd/watch.h"
#include "cli/render/escape.h"
#include "cli/stackfile/compose.h"
#include "common/base/macro.h"
#include "common/base/time.h"

/* how long a node may take, beyond the grace period, to report that a task has ended */
#define STOP_SLACK_NS (60 * SW_NS_PER_S)
#define STOP_GRACE_NS (10 * SW_NS_PER_S)

typedef int wait_function(struct cli *cli, const struct wait_request *request, struct sw_err *err);

static bool is_unreachable(const json_t *nodes, const char *id)
{
    size_t i;
    json_t *node;

    json_array_foreach(nodes, i, node)
    {
        const char *state = js_str(node, "Status.State");

        if (js_is(node, "ID", id))
            return strncmp(state, "down", strlen("down")) == 0 ||
                   strncmp(state, "disconnected", strlen("disconnected")) == 0;
    }
    return true;
}

struct remaining {
    long reachable;
    long unreachable; /* on nodes that are down or disconnected */
    int64_t grace_ns; /* the longest of the reachable ones */
};

/* @stopped: an object whose keys are the IDs of the services that count. */
static int count_remaining(struct cli *cli, const json_t *filters, const json_t *stopped,
                           struct remaining *out, struct sw_err *err)
{
    json_auto_t *tasks = NULL;
    json_auto_t *nodes = NULL;
    json_t *task;
    size_t i;

    if (cmd_list(cli, "/tasks", filters, &tasks, err) < 0 ||
        cmd_list(cli, "/nodes", NULL, &nodes, err) < 0)
        return err->code;
    *out = (struct remaining){ .grace_ns = STOP_GRACE_NS };
    json_array_foreach(tasks, i, task)
    {
        if (task_has_ended(task) || *js_str(task, "NodeID") == '\0' || js_bool(task, "OneOff") ||
            json_object_get(stopped, js_str(task, "ServiceID")) == NULL)
            continue;
        if (is_unreachable(nodes, js_str(task, "NodeID"))) {
            out->unreachable++;
            continue;
        }
        out->reachable++;
        out->grace_ns = SW_MAX(out->grace_ns, js_int(task, "Spec.ContainerSpec.StopGracePeriod"));
    }
    return 0;
}

struct stopping {
    struct cli *cli;
    const char *name;
    bool is_stack;
    int64_t since_ns;
    struct remaining left;
};

/* Sets @filters to those of the tasks, and adds the IDs of the stopped services to the object @stopped. */
static int find_stopped(const struct stopping *s, json_t *filters, json_t *stopped,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *label = cli_printf(STACK_LABEL "=%s", s->name);
    json_auto_t *found = NULL;

    if (s->is_stack)
        filters_set(filters, "label", label);
    if ((s->is_stack ? cmd_list(s->cli, "/services", filters, &found, err)
                     : cmd_get(s->cli, "/services/", s->name, &found, err)) < 0)
        return err->code;
    if (!s->is_stack) {
        filters_set(filters, "service", js_str(found, "ID"));
        found = json_pack("[o]", found);
    }
    for (size_t i = 0; i < json_array_size(found); i++) {
        if (js_get(json_array_get(found, i), "StoppedAt") != NULL)
            json_object_set(stopped, js_str(json_array_get(found, i), "ID"), json_true());
    }
    return 0;
}

static int check_stopped(void *arg, struct sw_err *err)
{
    struct stopping *s = arg;
    json_auto_t *filters = json_object();
    json_auto_t *stopped = json_object();
    const long before = s->left.reachable;

    if (find_stopped(s, filters, stopped, err) < 0 ||
        count_remaining(s->cli, filters, stopped, &s->left, err) < 0) {
        s->since_ns = sw_mono_ns(); /* without a leader, no node can report */
        return poll_request_failed(err);
    }
    if (json_object_size(stopped) == 0 && (!s->is_stack || before > 0))
        return sw_err_set(err, SW_E_CONFLICT, "the %s has been started again",
                          s->is_stack ? "stack" : "service");
    if (s->left.reachable < before) /* the services of a stack stop one after another */
        s->since_ns = sw_mono_ns();
    if (s->left.reachable == 0)
        return 0;
    if (sw_mono_ns() - s->since_ns - STOP_SLACK_NS > s->left.grace_ns)
        return sw_err_set(err, SW_E_INTERNAL, "tasks that have not stopped in time: %ld",
                          s->left.reachable);
    return POLL_PENDING;
}

int service_wait_stopped(struct cli *cli, const char *name, bool is_stack, struct sw_err *err)
{
    struct stopping s = {
        .cli = cli, .name = name, .is_stack = is_stack, .since_ns = sw_mono_ns()
    };
    const struct poll_options poll = { .client = cli->client, .check = check_stopped, .arg = &s };

    if (watch_until(&poll, err) < 0)
        return err->code;
    if (s.left.unreachable > 0)
        fprintf(stderr,
                "WARNING: %s has tasks on nodes that are down or disconnected. They stop when "
                "their nodes return.\n",
                name);
    return 0;
}

static int wait_stopped(struct cli *cli, const struct wait_request *request, struct sw_err *err)
{
    return service_wait_stopped(cli, request->service, false, err);
}

/* Sends the request for all services before it waits for any. @verb: the last part of the path. */
static int act(struct cli *cli, const struct args *args, const char *verb, wait_function *wait)
{
    SW_CLEANUP(strv_fini) struct strv accepted = { 0 };
    SW_CLEANUP(verdict_fini) struct verdict verdict = { 0 };
    json_auto_t *were = json_array(); /* for each accepted name, the service before the request */
    struct sw_err err;
    int status = 0;

    if (verdict_check_options(args, &err) < 0) {
        cli_report(cli, &err);
        return 1;
    }
    for (size_t i = 0; i < args->pos.n; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
        json_auto_t *before = NULL;
        json_auto_t *answer = NULL;

        url_path(&url, "/services/", args->pos.v[i], verb);
        if ((!args_bool(args, "detach") &&
             cmd_get(cli, "/services/", args->pos.v[i], &before, &err) < 0) ||
            cli_call(cli, "POST", sw_buf_str(&url), NULL, &answer, &err) < 0) {
            cli_report(cli, &err);
            status = 1;
            continue;
        }
        cmd_warnings(answer);
        printf("%s\n", args->pos.v[i]);
        fflush(stdout);
        strv_add(&accepted, args->pos.v[i]);
        json_array_append(were, before);
        verdict_expect(&verdict, cli, args,
                       &(struct verdict_request){
                           .id = js_str(before, "ID"), .name = args->pos.v[i], .before = before });
    }
    if (verdict_is_requested(args))
        return verdict_wait(&verdict, cli, args) | status;
    for (size_t i = 0; i < accepted.n && !args_bool(args, "detach"); i++) {
        const struct wait_request request = { accepted.v[i], json_array_get(were, i),
                                              args_bool(args, "quiet"), false };

        if (wait(cli, &request, &err) < 0) {
            fflush(stdout);
            escape_printf(stderr, "%s: %s\n", accepted.v[i], err.msg);
            status = 1;
        }
    }
    return status;
}

int service_run_stop(struct cli *cli, const struct args *args, struct sw_err *err)
{
    (void)err;
    return act(cli, args, "/stop", wait_stopped);
}

int service_run_start(struct cli *cli, const struct args *args, struct sw_err *err)
{
    (void)err;
    return act(cli, args, "/start", wait_change);
}

int service_run_restart(struct cli *cli, const struct args *args, struct sw_err *err)
{
    (void)err;
    return act(cli, args, "/restart", wait_change);
}

int service_run_promote(struct cli *cli, const struct args *args, struct sw_err *err)
{
    (void)err;
    return act(cli, args, "/promote", wait_change);
}
