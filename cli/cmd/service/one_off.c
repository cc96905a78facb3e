/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/service/service.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/client/poll.h"
#include "cli/cmd/service/task_select.h"
#include "cli/cmd/terminal.h"
#include "cli/render/escape.h"
#include "common/rules/task_status.h"

#define POLL_MS 25

struct one_off {
    struct cli *cli;
    const char *id;
    json_t *task; /* as last read */
};

static int build_request(const struct cli *cli, const struct args *args,
                         const struct exec_target *t, json_t *body, struct sw_err *err)
{
    const size_t first = args->pos.n > 1 && strcmp(args->pos.v[1], "--") == 0 ? 2 : 1;
    SW_CLEANUP(strv_fini) struct strv entrypoint = { 0 };
    SW_CLEANUP(strv_fini) struct strv env = { 0 };

    if (args_bool(args, "detach") || args_bool(args, "quiet"))
        return sw_err_set(err, SW_E_INVALID,
                          "--detach and --quiet are only for the run of a job, without a command");
    if (terminal_check(t->interactive, t->tty, err) < 0 || cmd_env(cli, args, &env, err) < 0 ||
        text_words(args_str(args, "entrypoint"), &entrypoint, err) < 0)
        return err->code;
    if (args_set(args, "entrypoint") && entrypoint.n == 0)
        strv_add(&entrypoint, ""); /* none */
    js_set(body, "Command", js_strings(&entrypoint));
    js_set(body, "Args",
           js_strings(&(struct strv){ .v = args->pos.v + first, .n = args->pos.n - first }));
    js_set(body, "Env", js_strings(&env));
    js_set_str(body, "User", args_str(args, "user"));
    js_set_str(body, "Dir", args_str(args, "workdir"));
    js_set_bool(body, "TTY", t->tty);
    js_set_bool(body, "OpenStdin", t->interactive);
    return 0;
}

static int check_prepared(void *arg, struct sw_err *err)
{
    struct one_off *o = arg;
    json_auto_t *before = o->task;
    const char *error;

    o->task = NULL;
    if (cmd_get(o->cli, "/tasks/", o->id, &o->task, err) == SW_E_NOT_FOUND)
        return sw_err_set(
            err, SW_E_NOT_FOUND,
            "the command was not run: it has waited too long, or its service was removed");
    if (o->task == NULL)
        return poll_request_failed(err);
    error = js_str(o->task, "Status.Err");
    if (task_has_ended(o->task))
        return sw_err_set(err, SW_E_CONFLICT, "the command was not run: %s",
                          *error != '\0' ? error : js_str(o->task, "Status.Message"));
    if (js_is(o->task, "DesiredState", "remove"))
        return sw_err_set(err, SW_E_CONFLICT,
                          "the command was not run: its node is down, or its service was removed");
    if (sw_reason_parse(js_str(o->task, "Status.Reason")) == SW_REASON_AWAITS_CLIENT)
        return 0;
    if (*error != '\0' && strcmp(error, js_str(before, "Status.Err")) != 0)
        escape_print_line(stderr, "%s", error);
    return POLL_PENDING;
}

/* Return: the exit status; < 0. */
static int read_result(struct later *end, uint64_t n_output, struct sw_err *err)
{
    json_auto_t *result = NULL;

    if (later_get(end, &result, err) < 0)
        return sw_err_set(err, SW_E_UNAVAILABLE,
                          "lost the connection to the command, which is therefore stopped: its "
                          "result is unknown, and its "
                          "output may be incomplete");
    if (js_get(result, "Error") != NULL)
        escape_print_line(stderr, "%s", js_str(result, "Error.Message"));
    else if ((uint64_t)js_int(result, "OutputBytes") != n_output)
        return sw_err_set(err, SW_E_UNAVAILABLE,
                          "lost the connection to the command: its output is incomplete");
    return (int)js_int(result, "StatusCode");
}

static int run_attached(struct cli *cli, const char *container, const struct exec_target *t,
                        struct sw_err *err)
{
    SW_CLEANUP(later_free_ptr) struct later *end = NULL;
    SW_CLEANUP(sw_free_ptr) char *run = cli_printf("/containers/%s/run", container);
    SW_CLEANUP(sw_free_ptr)
    char *attach = cli_printf("%s-attach?stdout=1&stderr=1&stdin=%d", run, t->interactive);
    SW_CLEANUP(sw_free_ptr) char *resize = cli_printf("/containers/%s/resize", container);
    SW_CLEANUP(sw_free_ptr) char *kill = cli_printf("/containers/%s/kill", container);
    uint64_t n_output = 0;
    struct terminal s = { .in = t->interactive,
                          .tty = t->tty,
                          .resize = resize,
                          .kill = t->signals ? kill : NULL,
                          .n_output = &n_output };
    int r;

    if (client_later(&end, cli->client, "POST", run, err) < 0 ||
        hijack_open(&s.h, cli->client, attach, NULL, err) < 0)
        return err->code;
    r = terminal_run(cli, &s, err);
    hijack_close(s.h);
    return r < 0 ? r : read_result(end, n_output, err);
}

int one_off_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const struct exec_target target = service_exec_target(args);
    SW_CLEANUP(sw_free_ptr) char *service = NULL;
    SW_CLEANUP(sw_free_ptr) char *container = NULL;
    const char *replica = text_cut(args->pos.v[0], '.', &service);
    json_auto_t *body = json_pack("{s:s*}", "Replica", replica);
    json_auto_t *created = NULL;
    struct one_off o = { .cli = cli };
    struct names names;
    struct client *c;
    int r;

    if (build_request(cli, args, &target, body, err) < 0 || cli_client(cli, &c, err) < 0 ||
        cmd_call(cli, "POST /services/{}/one-off", service, body, &created, err) < 0)
        return err->code;
    o.id = js_str(created, "ID");
    r = poll_until(
        &(struct poll_options){
            .client = c, .check = check_prepared, .arg = &o, .interval_ms = POLL_MS },
        err);
    if (r == 0) {
        names_init(&names, cli, false);
        container = task_container(&names, o.task);
        names_fini(&names);
    }
    json_decref(o.task);
    return r < 0 ? r : run_attached(cli, container, &target, err);
}
