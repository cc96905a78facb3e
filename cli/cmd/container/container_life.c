/* SPDX-License-Identifier: Apache-2.0
 * container_life.c - lifecycle commands: start, stop, restart, kill, pause, unpause, wait, rename
 * and rm. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/common.h"
#include "cli/cmd/container/container.h"
#include "cli/cmd/container/foreground.h"
#include "cli/cmd/terminal.h"

/* ---- concurrent commands --------------------------------------------------------------------- */

/* Sends the same request for all operands concurrently, so that stopping ten containers takes no
 * longer than stopping one. With @missing_ok, a missing container is reported but does not affect
 * the exit status. */
static int request_all(struct cli *cli, const struct args *args, const char *method,
                       const struct sw_buf *after, bool missing_ok, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };
    SW_CLEANUP(sw_free_ptr) struct sw_err *errs = cli_alloc(args->pos.n * sizeof(*errs));
    struct client *c = NULL;
    int status = 0;

    for (size_t i = 0; i < args->pos.n; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
        const char *name = args->pos.v[i];

        url_path(&url, "/containers/", name + (*name == '/'), sw_buf_str(after));
        strv_take(&paths, cli_take(&url));
    }
    if (cli_client(cli, &c, err) < 0 || client_together(c, method, &paths, errs, NULL, err) < 0)
        return err->code;
    for (size_t i = 0; i < args->pos.n; i++) {
        if (errs[i].code == 0) {
            printf("%s\n", args->pos.v[i]);
            continue;
        }
        cli_report(cli, &errs[i]);
        if (!missing_ok || errs[i].code != SW_E_NOT_FOUND)
            status = 1;
    }
    return status;
}

static int post_action(struct cli *cli, const struct args *args, const char *path,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf after = SW_BUF_INIT;

    sw_buf_puts(&after, path);
    cmd_query_value(&after, "signal", args, "signal");
    cmd_query_value(&after, "t", args, "timeout");
    return request_all(cli, args, "POST", &after, false, err);
}

int container_run_stop(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return post_action(cli, args, "/stop", err);
}

int container_run_restart(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return post_action(cli, args, "/restart", err);
}

int container_run_kill(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return post_action(cli, args, "/kill", err);
}

int container_run_pause(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return post_action(cli, args, "/pause", err);
}

int container_run_unpause(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return post_action(cli, args, "/unpause", err);
}

int container_run_rm(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf after = SW_BUF_INIT;
    bool force = args_bool(args, "force");

    if (force)
        url_query(&after, "force", "1");
    cmd_query_flag(&after, "link", args, "link");
    cmd_query_flag(&after, "v", args, "volumes");
    return request_all(cli, args, "DELETE", &after, force, err);
}

/* ---- sequential commands --------------------------------------------------------------------- */

int container_run_wait(struct cli *cli, const struct args *args, struct sw_err *err)
{
    struct client *c = NULL;
    int status = 0;

    if (cli_client(cli, &c, err) < 0)
        return err->code;
    for (size_t i = 0; i < args->pos.n; i++) {
        json_auto_t *answer = NULL;

        if (cmd_call(cli, "POST /containers/{}/wait", args->pos.v[i], NULL, &answer, err) < 0) {
            cli_report(cli, err);
            status = 1;
            continue;
        }
        printf("%lld\n", (long long)js_int(answer, "StatusCode"));
        (void)fflush(stdout);
    }
    return status;
}

int container_run_rename(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    if (*args->pos.v[0] == '\0' || *args->pos.v[1] == '\0')
        return sw_err_set(err, SW_E_INVALID, "Error: Neither old nor new names may be empty");
    url_path(&url, "/containers/", args->pos.v[0], "/rename");
    url_query(&url, "name", args->pos.v[1]);
    if (cmd_post(cli, sw_buf_str(&url), NULL, err) == 0)
        return 0;
    cli_report(cli, err);
    return sw_err_set(err, err->code, "Error: failed to rename container named %s", args->pos.v[0]);
}

/* ---- start ----------------------------------------------------------------------------------- */

static int start_attached(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *keys = terminal_keys(args);
    struct foreground f = { .out = true, .err = true, .keys = keys };
    json_auto_t *container = NULL;
    int status = 0;
    int r;

    if (args->pos.n > 1)
        return sw_err_set(err, SW_E_INVALID,
                          "you cannot start and attach multiple containers at once");
    if (container_get(cli, args->pos.v[0], &container, err) < 0)
        return err->code;
    f.id = js_str(container, "Id");
    f.tty = js_bool(container, "Config.Tty");
    f.in = args_bool(args, "interactive") && js_bool(container, "Config.OpenStdin");
    f.signals = !f.tty;
    f.auto_remove = js_bool(container, "HostConfig.AutoRemove");
    r = foreground(cli, &f, &status, err);
    return r < 0 ? r : r == TERMINAL_DETACHED ? 0 : status;
}

int container_run_start(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf failed = SW_BUF_INIT;

    if (args_bool(args, "attach") || args_bool(args, "interactive"))
        return start_attached(cli, args, err);
    for (size_t i = 0; i < args->pos.n; i++) {
        if (cmd_call(cli, "POST /containers/{}/start", args->pos.v[i], NULL, NULL, err) == 0) {
            printf("%s\n", args->pos.v[i]);
            continue;
        }
        cli_report(cli, err);
        sw_buf_printf(&failed, failed.len > 0 ? ", %s" : "%s", args->pos.v[i]);
    }
    if (failed.len == 0)
        return 0;
    fprintf(stderr, "Error: failed to start containers: %s\n", sw_buf_str(&failed));
    return 1;
}

/* ---- options --------------------------------------------------------------------------------- */

#define OPTION_SIGNAL OPTION_STRING("signal", 's', "Signal to send to the container")

const struct option container_start_options[] = {
    OPTION_BOOL("attach", 'a', "Attach STDOUT/STDERR and forward signals"),
    OPTION_STRING("detach-keys", 0, DETACH_KEYS_HELP),
    OPTION_BOOL("interactive", 'i', "Attach container's STDIN"),
    OPTION_END,
};
const struct option container_stop_options[] = {
    OPTION_SIGNAL,
    OPTION_ALIAS("time", "timeout"),
    OPTION_INT("timeout", 't', "Seconds to wait before killing the container"),
    OPTION_END,
};
const struct option container_kill_options[] = { OPTION_SIGNAL, OPTION_END };
const struct option container_rm_options[] = {
    OPTION_BOOL("force", 'f', "Force the removal of a running container (uses SIGKILL)"),
    OPTION_BOOL("link", 'l', "Remove the specified link"),
    OPTION_BOOL("volumes", 'v', "Remove anonymous volumes associated with the container"),
    OPTION_END,
};
