/* SPDX-License-Identifier: Apache-2.0
 * service_exec.c - "service exec" and "service cp". */
#include "cli/cmd/service/service.h"

#include <assert.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/cmd/container/container.h"
#include "cli/cmd/service/task_select.h"
#include "cli/spec/copy.h"
#include "cli/spec/parts.h"

/* Appends the containers of the tasks that @operand names to @out; there is at least one. */
static int find_containers(struct cli *cli, const char *operand, struct strv *out,
                           struct sw_err *err)
{
    json_auto_t *tasks = json_array();
    struct names names;
    const json_t *task;
    size_t i;
    int r = task_select_some(cli, operand, tasks, err);

    if (r < 0)
        return r;
    names_init(&names, cli, false);
    json_array_foreach(tasks, i, task) strv_take(out, task_container(&names, task));
    names_fini(&names);
    assert(out->n > 0 && out->v != NULL);
    return 0;
}

/* ---- exec ------------------------------------------------------------------------------------ */

static bool wants_tty(const struct args *args, bool interactive)
{
    if (args_bool(args, "no-tty"))
        return false;
    if (args_set(args, "tty"))
        return args_bool(args, "tty");
    return interactive && !args_bool(args, "detach") && isatty(STDIN_FILENO) &&
           isatty(STDOUT_FILENO);
}

struct exec_target service_exec_target(const struct args *args)
{
    struct exec_target t = { .interactive =
                                 !args_set(args, "interactive") || args_bool(args, "interactive") };

    t.separator = args->pos.n > 2 && strcmp(args->pos.v[1], "--") == 0; /* as with kubectl */
    t.tty = wants_tty(args, t.interactive);
    if (t.tty && !args_set(args, "interactive") && !isatty(STDIN_FILENO))
        t.interactive = false;
    /* A terminal that gets our input turns Ctrl-C into a signal by itself. */
    t.signals = !(t.tty && t.interactive);
    return t;
}

int service_run_exec(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv containers = { 0 };
    struct exec_target t = service_exec_target(args);

    if (find_containers(cli, args->pos.v[0], &containers, err) < 0)
        return err->code;
    t.container = containers.v[0];
    return exec_in(cli, args, &t, err);
}

const struct option service_exec_options[] = {
    OPTION_BOOL("detach", 'd', "Run the command in the background"),
    OPTION_STRING("detach-keys", 0, DETACH_KEYS_HELP),
    { "env", 'e', OPT_LIST, NULL, "Set environment variables", NULL, env_check, false },
    OPTION_LIST("env-file", 0, "Read in a file of environment variables"),
    { "interactive", 'i', OPT_BOOL, NULL, "Forward STDIN", "true", NULL, false },
    OPTION_BOOL("no-tty", 'T', "Do not allocate a pseudo-TTY"),
    OPTION_BOOL("privileged", 0, "Give extended privileges to the command"),
    OPTION_BOOL("tty", 't',
                "Allocate a pseudo-TTY (the default if STDIN and STDOUT are terminals)"),
    OPTION_STRING("user", 'u', "Username or UID (format: \"<name|uid>[:<group|gid>]\")"),
    OPTION_STRING("workdir", 'w', "Working directory inside the container"),
    OPTION_END,
};

/* ---- cp -------------------------------------------------------------------------------------- */

/* Runs "cp" with @container in the operand number @inside. Return: its exit status. */
static int copy_with(struct cli *cli, const struct args *args, size_t inside, const char *container)
{
    SW_CLEANUP(strv_fini) struct strv words = { 0 };

    strv_add(&words, "cp");
    args_pass_on(args, container_cp_options, &words);
    strv_add(&words, "--");
    for (size_t i = 0; i < 2; i++) {
        const char *path = args->pos.v[i];

        strv_take(&words, i == inside ? cli_printf("%s%s", container, strchr(path, ':'))
                                      : cli_strdup(path));
    }
    return command_call(cli, &words);
}

int service_run_cp(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv containers = { 0 };
    SW_CLEANUP(sw_free_ptr) char *source = NULL;
    SW_CLEANUP(sw_free_ptr) char *destination = NULL;
    struct stat st;
    int status = 0;

    (void)copy_split(args->pos.v[0], &source);
    (void)copy_split(args->pos.v[1], &destination);
    if ((source[0] == '\0') == (destination[0] == '\0'))
        return sw_err_set(err, SW_E_INVALID,
                          "exactly one of the two paths must be SERVICE:PATH or TASK:PATH");
    if (find_containers(cli, source[0] != '\0' ? source : destination, &containers, err) < 0)
        return err->code;
    if (source[0] != '\0')
        return copy_with(cli, args, 0, containers.v[0]);
    if (containers.n > 1 && strcmp(args->pos.v[0], "-") == 0)
        return sw_err_set(err, SW_E_INVALID,
                          "standard input can be copied to only one task, and %s has %zu",
                          destination, containers.n);
    if (containers.n > 1 && lstat(args->pos.v[0], &st) < 0) /* one error, not one for each task */
        return copy_with(cli, args, 1, containers.v[0]);
    for (size_t i = 0; i < containers.n; i++) {
        if (copy_with(cli, args, 1, containers.v[i]) == 0)
            continue;
        if (containers.n > 1)
            fprintf(stderr, "the copy to %s failed\n", containers.v[i]);
        status = 1;
    }
    return status;
}
