/* SPDX-License-Identifier: Apache-2.0
 * service_run.c - "service run": start a run of a job, and wait until it has ended and its output
 * is printed. Only the output of the tasks goes to stdout. */
#include <signal.h>

#include "cli/cmd/service/run_result.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/service/task_output.h"
#include "cli/cmd/watch.h"
#include "cli/render/escape.h"
#include "cli/spec/parts.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define POLL_MS    250
#define IDLE_POLLS 8 /* in a row, after which an idle run has ended */
#define REQUEST_MS 30000
/* How long to wait for more output after the end of a run, beyond the grace period of its tasks. */
#define OUTPUT_WAIT_NS (20 * SW_NS_PER_S)

struct run {
    struct cli *cli;
    const char *id, *name; /* of the service */
    long long iteration;
    int64_t grace_ns;
    bool quiet;
    struct task_output *output;
    json_t *reported; /* task id -> the last error that was printed */
    struct run_result result;
    unsigned idle_polls;
    int64_t active_ns; /* when the run was last active or had output; monotonic */
};

static volatile sig_atomic_t interrupted;

static void on_interrupt(int sig)
{
    (void)sig;
    interrupted = 1;
}

/* The request is never repeated, because the job could then run twice. */
static int start(struct run *r, struct sw_err *err)
{
    json_auto_t *answer = NULL;

    if (cmd_call(r->cli, "POST /services/{}/run", r->id, NULL, &answer, err) < 0)
        return err->code;
    r->iteration = js_int(answer, "JobIteration.Index");
    return 0;
}

/* @out: returned, json_decref(). */
static int list_tasks(const struct run *r, json_t **out, struct sw_err *err)
{
    json_auto_t *filters = json_object();
    json_auto_t *all = NULL;
    json_t *task;
    size_t i;

    filters_set(filters, "service", r->id);
    if (cmd_list(r->cli, "/tasks", filters, &all, err) < 0)
        return err->code;
    *out = json_array();
    json_array_foreach(all, i, task)
    {
        if (js_int(task, "JobIteration.Index") == r->iteration)
            json_array_append(*out, task);
    }
    return 0;
}

/* Says why a task waits or is retried. The run would otherwise seem to hang. */
static void report_error(struct run *r, const json_t *task)
{
    const char *id = js_str(task, "ID");
    const char *error = js_str(task, "Status.Err");

    if (*error == '\0' || js_is(r->reported, id, error))
        return;
    js_set_str(r->reported, id, error);
    escape_printf(stderr, "task %.12s (%s): %s\n", id, js_str(task, "Status.State"), error);
}

/* The tasks are read after the service, so that an ended run has all of them. */
static int poll_run(struct run *r, struct sw_err *err)
{
    json_auto_t *service = NULL;
    json_auto_t *tasks = NULL;
    json_t *task;
    size_t i;

    if (cmd_get(r->cli, "/services/", r->id, &service, err) < 0 || list_tasks(r, &tasks, err) < 0)
        return err->code;
    if (r->result.progress != RUN_ENDED) {
        r->active_ns = sw_mono_ns();
        r->result = run_result(service, r->iteration, tasks);
        r->idle_polls = r->result.progress == RUN_IDLE ? r->idle_polls + 1 : 0;
        if (r->idle_polls >= IDLE_POLLS)
            r->result.progress = RUN_ENDED;
    }
    json_array_foreach(tasks, i, task)
    {
        if (r->result.progress == RUN_ACTIVE)
            report_error(r, task);
        if (!r->quiet)
            task_output_note(r->output, task);
    }
    return 0;
}

static bool is_finished(const struct run *r)
{
    return r->result.progress == RUN_ENDED &&
           (task_output_is_complete(r->output) ||
            sw_mono_ns() - r->active_ns - OUTPUT_WAIT_NS > r->grace_ns);
}

static int check_run(void *arg, struct sw_err *err)
{
    struct run *r = arg;

    if (interrupted || is_finished(r))
        return 0;
    if (poll_run(r, err) < 0 && r->result.progress != RUN_ENDED)
        return poll_request_failed(err);
    return is_finished(r) ? 0 : POLL_PENDING;
}

static int print_output(void *arg, unsigned ms, struct sw_err *err)
{
    const int64_t until_ns = sw_mono_ns() + ms * SW_NS_PER_MS;
    struct run *r = arg;

    (void)err;
    while (!interrupted && !is_finished(r) && sw_mono_ns() < until_ns) {
        if (task_output_poll(r->output, (int)ms))
            r->active_ns = sw_mono_ns();
    }
    return 0;
}

static int wait_for_end(struct run *r, struct sw_err *err)
{
    const struct poll_options poll = { .client = r->cli->client,
                                       .check = check_run,
                                       .sleep = print_output,
                                       .arg = r,
                                       .interval_ms = POLL_MS };

    if (watch_until(&poll, err) < 0)
        return sw_err_wrap(err, "the result of run %lld is unknown", r->iteration);
    return 0;
}

/* Return: the exit status. */
static int report_result(const struct run *r)
{
    if (r->result.progress != RUN_ENDED) {
        fprintf(stderr,
                "Run %lld continues in the background. Use `%s service logs --follow %s` to see "
                "its output.\n",
                r->iteration, r->cli->program, r->name);
        return 128 + SIGINT;
    }
    if (!task_output_is_complete(r->output))
        fputs("WARNING: the output may be incomplete\n", stderr);
    if (r->result.status != 0)
        escape_printf(stderr, "run %lld of %s: %s\n", r->iteration, r->name, r->result.message);
    return r->result.status;
}

/* Return: the exit status; < 0. */
static int follow(struct run *r, struct client *c, const json_t *service, struct sw_err *err)
{
    bool several = js_get(service, "Spec.Mode.GlobalJob") != NULL ||
                   js_int(service, "Spec.Mode.ReplicatedJob.TotalCompletions") > 1;
    /* A second Ctrl-C ends a request that hangs. */
    struct sigaction act = { .sa_handler = on_interrupt, .sa_flags = (int)SA_RESETHAND };
    struct sigaction old;
    int status;

    r->grace_ns = js_int(service, "Spec.TaskTemplate.ContainerSpec.StopGracePeriod");
    r->output = task_output_new(r->cli, c, several);
    r->reported = json_object();
    client_set_timeout(c, REQUEST_MS);
    interrupted = 0;
    sigaction(SIGINT, &act, &old);
    status = wait_for_end(r, err) < 0 ? err->code : report_result(r);
    sigaction(SIGINT, &old, NULL);
    client_set_timeout(c, 0);
    json_decref(r->reported);
    task_output_free(r->output);
    return status;
}

/* Return: the exit status; < 0. */
static int run_job(struct cli *cli, const struct args *args, struct sw_err *err)
{
    struct run r = { .cli = cli, .quiet = args_bool(args, "quiet") };
    json_auto_t *service = NULL;
    struct client *c;

    if (cli_client(cli, &c, err) < 0 ||
        cmd_get(cli, "/services/", args->pos.v[0], &service, err) < 0)
        return err->code;
    r.id = js_str(service, "ID");
    r.name = js_str(service, "Spec.Name");
    if (start(&r, err) < 0)
        return err->code;
    if (!args_bool(args, "detach"))
        return follow(&r, c, service, err);
    printf("%lld\n", r.iteration);
    return 0;
}

/* clang-format off */
#define JOB_OPTIONS                                                                                \
    OPTION_BOOL("detach", 'd', "For a job: print the number of the run and exit immediately"), \
    OPTION_BOOL("quiet", 'q', "For a job: wait for the run without printing its output")
/* clang-format on */

const struct option service_run_options[] = {
    JOB_OPTIONS,
    OPTION_STRING("entrypoint", 0, "Override the entrypoint of the service and its image"),
    { "env", 'e', OPT_LIST, NULL, "Set environment variables", NULL, env_check, false },
    OPTION_LIST("env-file", 0, "Read in a file of environment variables"),
    { "interactive", 'i', OPT_BOOL, NULL, "Forward STDIN", "true", NULL, false },
    OPTION_BOOL("no-tty", 'T', "Do not allocate a pseudo-TTY"),
    { "rm", 0, OPT_BOOL, NULL, "Accepted for compatibility", NULL, NULL, true },
    OPTION_BOOL("tty", 't',
                "Allocate a pseudo-TTY (the default if STDIN and STDOUT are terminals)"),
    OPTION_STRING("user", 'u', "Username or UID (format: \"<name|uid>[:<group|gid>]\")"),
    OPTION_STRING("workdir", 'w', "Working directory inside the container"),
    OPTION_END,
};

/* In "service run JOB --detach", the last word is no command. Return: the exit status; < 0. */
static int run_either(struct cli *cli, const struct args *args, struct sw_err *err)
{
    static const struct option job_options[] = { JOB_OPTIONS, OPTION_END };
    static const char *const of_command[] = { "env", "env-file", "user", "workdir" };
    SW_CLEANUP(strv_fini) struct strv words = { 0 };
    SW_CLEANUP(args_fini) struct args job = { 0 };
    int r;

    args_pass_on(args, job_options, &words);
    cmd_append(&words, &args->pos);
    r = args_parse(&job, job_options, options_count(job_options), words.v, words.n, true, err);
    if (r != 0 || job.pos.n > 1 || args_set(args, "entrypoint"))
        return one_off_run(cli, args, err);
    for (size_t i = 0; i < SW_ARRAY_LEN(of_command); i++) {
        if (args_set(args, of_command[i]))
            return sw_err_set(err, SW_E_INVALID, "--%s needs a command", of_command[i]);
    }
    return run_job(cli, &job, err);
}

int service_run_job(struct cli *cli, const struct args *args, struct sw_err *err)
{
    int status = run_either(cli, args, err);

    if (status >= 0)
        return status;
    cli_report(cli, err);
    return RUN_EXIT_ERROR;
}
