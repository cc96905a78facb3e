/* SPDX-License-Identifier: Apache-2.0
 * exec.c - "exec", "attach" and "top". */
#include "cli/cmd/container/container.h"

#include <stdio.h>
#include <string.h>

#include "cli/cmd/container/foreground.h"
#include "cli/cmd/terminal.h"
#include "cli/render/escape.h"
#include "cli/render/tabs.h"
#include "cli/spec/parts.h"

/* ---- exec ------------------------------------------------------------------------------------ */

static int create_exec(struct cli *cli, const struct args *args, const struct exec_target *t,
                       char **id, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv env = { 0 };
    json_auto_t *body = json_object();
    json_auto_t *answer = NULL;
    bool detach = args_bool(args, "detach");

    if (cmd_env(cli, args, &env, err) < 0)
        return err->code;
    for (size_t i = t->separator ? 2 : 1; i < args->pos.n; i++)
        js_append_str(js_arr(body, "Cmd"), args->pos.v[i]);
    js_set_bool(body, "AttachStdin", !detach && t->interactive);
    js_set_bool(body, "AttachStdout", !detach);
    js_set_bool(body, "AttachStderr", !detach);
    js_set_bool(body, "Tty", t->tty);
    js_set_bool(body, "Privileged", args_bool(args, "privileged"));
    js_set_str(body, "User", args_str(args, "user"));
    js_set_str(body, "WorkingDir", args_str(args, "workdir"));
    row_take(body, "DetachKeys", terminal_keys(args));
    if (env.n > 0)
        js_set(body, "Env", js_strings(&env));
    if (cmd_call(cli, "POST /containers/{}/exec", t->container, body, &answer, err) < 0)
        return err->code;
    *id = cli_strdup(js_str(answer, "Id"));
    return 0;
}

/* Starts the exec instance and relays its streams. Returns the exit status of the process. */
static int follow(struct cli *cli, struct client *c, const struct args *args,
                  const struct exec_target *t, const char *id, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *start = cli_printf("/exec/%s/start", id);
    SW_CLEANUP(sw_free_ptr) char *resize = cli_printf("/exec/%s/resize", id);
    SW_CLEANUP(sw_free_ptr) char *kill = cli_printf("/exec/%s/kill", id);
    SW_CLEANUP(sw_free_ptr) char *keys = terminal_keys(args);
    struct terminal s = { .in = t->interactive,
                          .tty = t->tty,
                          .resize = resize,
                          .kill = t->signals ? kill : NULL,
                          .keys = keys };
    json_auto_t *how = json_pack("{s:b,s:b}", "Detach", 0, "Tty", s.tty);
    json_auto_t *answer = NULL;
    int r = hijack_open(&s.h, c, start, how, err);

    if (r < 0)
        return r;
    r = terminal_run(cli, &s, err);
    hijack_close(s.h);
    if (r == TERMINAL_DETACHED)
        return sw_err_set(err, SW_E_INVALID, TERMINAL_DETACHED_TEXT);
    if (r == 0)
        r = cmd_call(cli, "GET /exec/{}/json", id, NULL, &answer, err);
    if (r == 0 && js_bool(answer, "Running")) /* a manager on the way to its node has restarted */
        return sw_err_set(err, SW_E_UNAVAILABLE,
                          "lost the connection; the command is still running");
    return r < 0 ? r : (int)js_int(answer, "ExitCode");
}

int exec_in(struct cli *cli, const struct args *args, const struct exec_target *t,
            struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *id = NULL;
    bool detach = args_bool(args, "detach");
    struct client *c = NULL;

    if (!detach && terminal_check(t->interactive, t->tty, err) < 0)
        return err->code;
    if (cli_client(cli, &c, err) < 0 || create_exec(cli, args, t, &id, err) < 0)
        return err->code;
    if (detach) {
        json_auto_t *how = json_pack("{s:b,s:b}", "Detach", 1, "Tty", t->tty);

        return cmd_call(cli, "POST /exec/{}/start", id, how, NULL, err);
    }
    return follow(cli, c, args, t, id, err);
}

int exec_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const struct exec_target t = { .container = args->pos.v[0],
                                   .interactive = args_bool(args, "interactive"),
                                   .tty = args_bool(args, "tty") };

    return exec_in(cli, args, &t, err);
}

const struct option exec_options[] = {
    OPTION_BOOL("detach", 'd', "Detached mode: run command in the background"),
    OPTION_STRING("detach-keys", 0, DETACH_KEYS_HELP),
    { "env", 'e', OPT_LIST, NULL, "Set environment variables", NULL, env_check, false },
    OPTION_LIST("env-file", 0, "Read in a file of environment variables"),
    OPTION_BOOL("interactive", 'i', "Keep STDIN open even if not attached"),
    OPTION_BOOL("privileged", 0, "Give extended privileges to the command"),
    OPTION_BOOL("tty", 't', "Allocate a pseudo-TTY"),
    OPTION_STRING("user", 'u', "Username or UID (format: \"<name|uid>[:<group|gid>]\")"),
    OPTION_STRING("workdir", 'w', "Working directory inside the container"),
    OPTION_END,
};

/* ---- attach ---------------------------------------------------------------------------------- */

static int check_state(const json_t *container, struct sw_err *err)
{
    const char *state = !js_bool(container, "State.Running") ? "stopped container, start it first"
                        : js_bool(container, "State.Paused") ? "paused container, unpause it first"
                        : js_bool(container, "State.Restarting")
                            ? "restarting container, wait until it is running"
                            : NULL;

    return state == NULL ? 0 : sw_err_set(err, SW_E_CONFLICT, "You cannot attach to a %s", state);
}

int attach_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *keys = terminal_keys(args);
    struct foreground f = { .out = true, .err = true, .runs = true, .keys = keys };
    json_auto_t *container = NULL;
    int status = 0;
    int r;

    if (container_get(cli, args->pos.v[0], &container, err) < 0 || check_state(container, err) < 0)
        return err->code;
    f.id = js_str(container, "Id");
    f.tty = js_bool(container, "Config.Tty");
    if (terminal_check(!args_bool(args, "no-stdin"), f.tty, err) < 0)
        return err->code;
    f.in = !args_bool(args, "no-stdin") && js_bool(container, "Config.OpenStdin");
    f.signals = !f.tty && (!args_set(args, "sig-proxy") || args_bool(args, "sig-proxy"));
    r = foreground(cli, &f, &status, err);
    if (r == TERMINAL_DETACHED)
        return sw_err_set(err, SW_E_INVALID, TERMINAL_DETACHED_TEXT);
    return r < 0 ? r : status;
}

const struct option attach_options[] = {
    OPTION_STRING("detach-keys", 0, DETACH_KEYS_HELP),
    OPTION_BOOL("no-stdin", 0, "Do not attach STDIN"),
    { "sig-proxy", 0, OPT_BOOL, NULL, "Proxy all received signals to the process", "true", NULL,
      false },
    OPTION_END,
};

/* ---- top ------------------------------------------------------------------------------------- */

static void add_line(struct sw_buf *text, const json_t *cells)
{
    const json_t *cell;
    size_t i;

    json_array_foreach(cells, i, cell)
    {
        if (i > 0)
            sw_buf_putc(text, '\t');
        escape_value(text, json_string_value(cell));
    }
    sw_buf_putc(text, '\n');
}

int top_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr)
    char *options = strv_join(&(struct strv){ .v = args->pos.v + 1, .n = args->pos.n - 1 }, " ");
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    json_auto_t *answer = NULL;
    const json_t *row;
    size_t i;

    url_path(&url, "/containers/", args->pos.v[0], "/top");
    if (*options != '\0')
        url_query(&url, "ps_args", options);
    if (cli_get(cli, sw_buf_str(&url), &answer, err) < 0)
        return err->code;
    add_line(&text, js_get(answer, "Titles"));
    json_array_foreach(js_get(answer, "Processes"), i, row) add_line(&text, row);
    tabs_align(&out, sw_buf_str(&text), 20, 3);
    (void)fputs(sw_buf_str(&out), stdout);
    return 0;
}
