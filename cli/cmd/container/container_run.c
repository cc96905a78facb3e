/* SPDX-License-Identifier: Apache-2.0
 * container_run.c - "run": create a container and start it, attached or detached. */
#include <string.h>

#include "cli/cmd/common.h"
#include "cli/cmd/container/container.h"
#include "cli/cmd/container/container_body.h"
#include "cli/cmd/container/foreground.h"
#include "cli/cmd/terminal.h"
#include "common/base/macro.h"
#include "common/rules/detach_keys.h"

/* Derives the exit status from the daemon's error message, as Docker does: 127 if the command was
 * not found, 126 if it cannot be executed, and 125 otherwise. */
static int status_of(const char *message)
{
    static const struct {
        const char *words;
        int status;
    } known[] = { { "executable file not found", 127 },
                  { "no such file or directory", 127 },
                  { "permission denied", 126 },
                  { "is a directory", 126 } };

    for (size_t i = 0; i < SW_ARRAY_LEN(known); i++) {
        if (strstr(message, known[i].words) != NULL)
            return known[i].status;
    }
    return EXIT_DAEMON;
}

static int fail(const struct cli *cli, const struct sw_err *err)
{
    return container_print_error(cli, "run", status_of(cli_error(cli, err)), err);
}

static int start_detached(struct cli *cli, const char *id, struct sw_err *err)
{
    printf("%s\n", id);
    (void)fflush(stdout);
    if (cmd_call(cli, "POST /containers/{}/start", id, NULL, NULL, err) < 0)
        return fail(cli, err);
    return 0;
}

int container_run_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *id = NULL;
    bool detach = args_bool(args, "detach");
    SW_CLEANUP(sw_free_ptr) char *keys = terminal_keys(args);
    struct foreground f = { .keys = keys, .auto_remove = args_bool(args, "rm") };
    json_auto_t *body = NULL;
    struct sw_detach_keys scratch;
    int status = 0;
    int r;

    if (container_body(cli, args, &body, err) < 0)
        return container_print_error(cli, "run", EXIT_DAEMON, err);
    f.in = js_bool(body, "AttachStdin");
    f.out = js_bool(body, "AttachStdout");
    f.err = js_bool(body, "AttachStderr");
    f.tty = js_bool(body, "Tty");
    f.signals = !args_set(args, "sig-proxy") || args_bool(args, "sig-proxy");
    if (detach && args_set(args, "attach"))
        return sw_err_set(err, SW_E_INVALID,
                          "conflicting options: cannot specify both --attach and --detach");
    if ((!detach && terminal_check(f.in, f.tty, err) < 0) ||
        sw_detach_keys_parse(&scratch, f.keys, err) < 0)
        return err->code;
    if (container_create(cli, args, body, &id, err) < 0)
        return fail(cli, err);
    if (!f.in && !f.out && !f.err)
        return start_detached(cli, id, err);
    f.id = id;
    r = foreground(cli, &f, &status, err);
    if (r < 0)
        return fail(cli, err);
    return r == TERMINAL_DETACHED ? 0 : status;
}
