/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/base/hook/hook.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/strs.h"
#include "common/base/text.h"
#include "common/io/timer.h"
#include "common/rules/name.h"

#define LINE_BYTES     200
#define READS_PER_TURN 16 /* of 4 KiB, which together are the capacity of a pipe */

struct hook {
    uv_process_t process;
    uv_poll_t poll;
    unsigned open_handles;
    int output; /* the read end of its standard output and standard error */
    struct sw_timer deadline;
    struct hook_options o; /* only timeout_ms, done and arg stay valid */
    struct sw_strs argv;
    bool timed_out;
    char line[LINE_BYTES + 1]; /* the last line that is not empty */
    size_t column;
};

int hook_check(const char *dir, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    struct stat st;

    if (!sw_name_is_data(name))
        return sw_err_set(err, SW_E_INVALID, "invalid name of a hook");
    path = sw_asprintf("%s/%s", dir, name);
    if (stat(path, &st) < 0 || !S_ISREG(st.st_mode))
        return sw_err_set(err, SW_E_NOT_FOUND, "the hook %s does not exist", path);
    if (st.st_uid != geteuid() || (st.st_mode & (S_IXUSR | S_IWGRP | S_IWOTH)) != S_IXUSR)
        return sw_err_set(err, SW_E_PERMISSION,
                          "the hook %s must be executable, and writable only by root", path);
    return 0;
}

static void keep_last_line(struct hook *h, const char *data, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (data[i] == '\n' || data[i] == '\r') {
            h->column = 0;
        } else if (h->column < LINE_BYTES) {
            h->line[h->column++] = (char)((unsigned char)data[i] < ' ' ? ' ' : data[i]);
            h->line[h->column] = '\0';
        }
    }
}

static void read_output(struct hook *h)
{
    char data[4096];
    ssize_t n = 0;

    for (int i = 0; i < READS_PER_TURN && (n = read(h->output, data, sizeof(data))) > 0; i++)
        keep_last_line(h, data, (size_t)n);
    if (n == 0)
        (void)uv_poll_stop(&h->poll);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    read_output(poll->data);
}

static void on_closed(uv_handle_t *handle)
{
    struct hook *h = handle->data;

    if (--h->open_handles > 0)
        return;
    (void)close(h->output);
    sw_strs_fini(&h->argv);
    sw_free(h);
}

static void close_hook(struct hook *h)
{
    sw_timer_fini(&h->deadline);
    h->open_handles = 2;
    uv_close((uv_handle_t *)&h->process, on_closed);
    uv_close((uv_handle_t *)&h->poll, on_closed);
}

/* It does not wait for the end of the output, because a background process may keep the pipe open. */
static void on_process_exit(uv_process_t *process, int64_t status, int signo)
{
    struct hook *h = process->data;
    struct sw_err err = { 0 };
    const char *colon;

    read_output(h);
    sw_text_repair(h->line);
    colon = h->line[0] != '\0' ? ": " : "";
    if (h->timed_out)
        (void)sw_err_set(&err, SW_E_DEADLINE, "the hook %s did not finish within %g s%s%s",
                         h->argv.v[0], (double)h->o.timeout_ms / 1000, colon, h->line);
    else if (status != 0 || signo != 0)
        (void)sw_err_set(&err, SW_E_UNAVAILABLE, "the hook %s ended with %s %d%s%s", h->argv.v[0],
                         signo != 0 ? "signal" : "status", signo != 0 ? signo : (int)status, colon,
                         h->line);
    close_hook(h);
    if (h->o.done != NULL)
        h->o.done(h->o.arg, err.code != 0 ? &err : NULL);
}

/* The ID of the group cannot have been reused, because its leader is not yet reaped. */
static void kill_group(void *arg)
{
    struct hook *h = arg;

    h->timed_out = true;
    (void)kill(-h->process.pid, SIGKILL);
}

static int spawn(struct hook *h, int output)
{
    static char path[] = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
    static char home[] = "HOME=/root"; /* where the clients of providers keep their credentials */
    uv_stdio_container_t io[] = { { .flags = UV_IGNORE },
                                  { .flags = UV_INHERIT_FD, .data.fd = output },
                                  { .flags = UV_INHERIT_FD, .data.fd = output } };
    const uv_process_options_t options = { .exit_cb = on_process_exit,
                                           .file = h->argv.v[0],
                                           .args = h->argv.v,
                                           .env = (char *[]){ path, home, NULL },
                                           .flags = UV_PROCESS_DETACHED,
                                           .stdio_count = SW_ARRAY_LEN(io),
                                           .stdio = io };

    h->process.data = h->poll.data = h;
    return uv_spawn(h->o.loop, &h->process, &options);
}

int hook_start(struct hook **out, const struct hook_options *o, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int write_end = -1;
    struct hook *h;
    int fds[2];
    int r;

    if (hook_check(o->dir, o->name, err) < 0)
        return err->code;
    if (pipe2(fds, O_CLOEXEC) < 0)
        return sw_err_errno(err, errno, "start the hook %s", o->name);
    write_end = fds[1];
    h = sw_calloc(1, sizeof(*h));
    *h = (struct hook){ .o = *o, .output = fds[0] };
    r = uv_poll_init(o->loop, &h->poll, h->output); /* also makes it non-blocking */
    if (r < 0) {
        (void)close(h->output);
        sw_free(h);
        return sw_err_errno(err, -r, "start the hook %s", o->name);
    }
    sw_strs_take(&h->argv, sw_asprintf("%s/%s", o->dir, o->name));
    for (size_t i = 0; o->args[i] != NULL; i++)
        sw_strs_add(&h->argv, o->args[i]);
    r = spawn(h, write_end);
    if (r < 0) {
        close_hook(h);
        if (r == UV_ENOENT) /* the file exists, so its interpreter does not */
            return sw_err_set(err, r, "the hook %s: line 1 names no program, or ends with CR LF",
                              h->argv.v[0]);
        return sw_err_errno(err, -r, "start the hook %s", h->argv.v[0]);
    }
    (void)uv_poll_start(&h->poll, UV_READABLE, on_readable);
    sw_timer_init(&h->deadline, o->loop, kill_group, h);
    sw_timer_start(&h->deadline, o->timeout_ms);
    *out = h;
    return 0;
}

void hook_cancel(struct hook *h)
{
    if (h == NULL)
        return;
    h->o.done = NULL;
    kill_group(h);
}
