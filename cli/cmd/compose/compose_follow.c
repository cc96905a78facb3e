/* SPDX-License-Identifier: Apache-2.0
 * compose_follow.c - follow the logs of several containers, prefixing each line with the
 * container's name.
 *
 * Each container has a log request, which ends when the container exits. The containers are
 * inspected whenever a request ends, and periodically. If a container has been started again, its
 * log is requested from just after the last line shown, so no line is lost or repeated. Otherwise
 * its exit is reported. New containers are found by the same polling. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/frames.h"
#include "cli/cmd/compose/compose.h"
#include "cli/cmd/container/container.h"
#include "cli/cmd/since.h"
#include "cli/render/escape.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define POLL_MS    500
#define LINE_BYTES (1u << 20) /* longer lines are split */

struct tail {
    struct tail *next;
    const struct follow *all;
    char *id, *name;
    unsigned colour;
    struct sw_err request; /* result of the log request; see streams.h */
    struct frames frames;
    struct sw_buf line; /* the incomplete last line */
    int64_t started_ns; /* State.StartedAt at the last inspection */
    int64_t since_ns;   /* skip output before this time; 0: use --since and --tail */
    bool shown, tty, skipping;
    bool awaited;      /* the command waits for this container to exit */
    bool requested;    /* a log request is open, or its end has not been handled */
    bool exit_pending; /* it has run, and its exit has not been reported yet */
};

struct follow {
    const struct args *args;
    struct strv shown; /* the services whose logs are printed */
    struct tail *first;
    int width; /* length of the longest name */
    bool past, endless, colours;
    int64_t next_poll_ns; /* time of the next poll */
    struct follow_end end;
};

void compose_follow_free(struct follow *f)
{
    if (f == NULL)
        return;
    while (f->first != NULL) {
        struct tail *t = f->first;

        f->first = t->next;
        frames_fini(&t->frames);
        sw_buf_fini(&t->line);
        sw_free(t->id);
        sw_free(t->name);
        sw_free(t);
    }
    strv_fini(&f->shown);
    sw_free(f);
}

const struct follow_end *compose_followed(const struct composing *x)
{
    return &x->follow->end;
}

/* ---- lines ----------------------------------------------------------------------------------- */

static void print_line(struct tail *t)
{
    static const int colours[] = { 36, 33, 32, 35, 34, 96, 93, 92, 95, 94 };
    bool named = !args_bool(t->all->args, "no-log-prefix");

    if (named && t->all->colours)
        printf("\033[%dm%-*s  | \033[0m", colours[t->colour % SW_ARRAY_LEN(colours)], t->all->width,
               t->name);
    else if (named)
        printf("%-*s  | ", t->all->width, t->name);
    (void)fwrite(t->line.data, 1, t->line.len, stdout);
    if (t->line.data[t->line.len - 1] != '\n')
        (void)putchar('\n');
    sw_buf_clear(&t->line);
}

/* Every line, and every fragment of a long line, starts with a timestamp. Records it and returns
 * the number of bytes to skip. */
static size_t take_time(struct tail *t, const char *data, size_t n)
{
    const char *blank = memchr(data, ' ', SW_MIN(n, (size_t)SW_RFC3339_MAX));
    SW_CLEANUP(sw_free_ptr)
    char *text = cli_strndup(data, blank != NULL ? (size_t)(blank - data) : 0);
    int64_t ns;

    if (!sw_rfc3339_parse(text, &ns))
        return 0;
    t->since_ns = SW_MAX(t->since_ns, ns + 1);
    return t->line.len == 0 && args_bool(t->all->args, "timestamps") ? 0 : strlen(text) + 1;
}

static int on_frame(void *arg, enum frame_stream stream, const char *data, size_t n,
                    struct sw_err *err)
{
    struct tail *t = arg;
    size_t skip = take_time(t, data, n);

    (void)stream;
    (void)err;
    if (t->skipping)
        return 0;
    sw_buf_add(&t->line, data + skip, n - skip);
    if (n > skip && (data[n - 1] == '\n' || t->line.len > LINE_BYTES))
        print_line(t);
    return 0;
}

/* The log of a container with a TTY is not multiplexed, so each line is treated as a frame. @all
 * also flushes an incomplete last line. */
static void cut_lines(struct tail *t, bool all)
{
    struct sw_buf *raw = &t->frames.pending;

    while (raw->len > 0) {
        const uint8_t *end = memchr(raw->data, '\n', raw->len);
        size_t n = end != NULL ? (size_t)(end - raw->data) + 1 : raw->len;

        if (end == NULL && !all && n < LINE_BYTES)
            return;
        (void)on_frame(t, FRAME_STDOUT, sw_buf_str(raw), n, &t->request);
        sw_buf_consume(raw, n);
    }
}

static int on_data(void *arg, const char *data, size_t n, struct sw_err *err)
{
    struct tail *t = arg;

    if (!t->tty)
        return frames_push(&t->frames, data, n, err);
    sw_buf_add(&t->frames.pending, data, n);
    cut_lines(t, false);
    return 0;
}

/* ---- one container --------------------------------------------------------------------------- */

/* Sets since_ns past the existing log. It uses the timestamp of the last line, which may be later
 * than the container's exit time. Errors are left for the real log request to report. */
static void skip_past(struct composing *x, struct tail *t)
{
    SW_CLEANUP(sw_free_ptr)
    char *path = cli_printf("/containers/%s/logs?stdout=1&stderr=1&timestamps=1&tail=1", t->id);
    const struct client_stream s = {
        .method = "GET", .path = path, .upload_fd = -1, .on_data = on_data, .arg = t
    };
    struct sw_err ignored;

    t->skipping = true;
    (void)client_stream(x->client, &s, &ignored);
    if (t->tty)
        cut_lines(t, true);
    t->skipping = false;
}

static int request_log(struct composing *x, struct tail *t, struct sw_err *err)
{
    struct client_stream s = { .method = "GET", .upload_fd = -1, .on_data = on_data, .arg = t };
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    sw_buf_printf(&url, "/containers/%s/logs?stdout=1&stderr=1&timestamps=1&follow=%d", t->id,
                  t->all->endless);
    if (t->since_ns > 0)
        sw_buf_printf(&url, "&since=%lld.%09lld", t->since_ns / SW_NS_PER_S,
                      t->since_ns % SW_NS_PER_S);
    else if (since_query(&url, x->args, err) < 0)
        return err->code;
    if (t->since_ns <= 0 && args_set(x->args, "tail"))
        url_query(&url, "tail", args_str(x->args, "tail"));
    s.path = sw_buf_str(&url);
    t->requested = true;
    return streams_add(x->streams, x->client, &s, &t->request, err);
}

static void close_log(struct tail *t)
{
    if (t->tty)
        cut_lines(t, true);
    if (t->line.len > 0)
        print_line(t);
    if (t->request.code < 0 && t->request.code != SW_E_NOT_FOUND)
        escape_printf(stderr, "WARNING: cannot get the logs of %s: %s\n", t->name, t->request.msg);
    sw_buf_clear(&t->frames.pending);
    t->requested = false;
}

static void report_exit(struct follow *f, struct tail *t, int status)
{
    bool any =
        args_bool(f->args, "abort-on-container-exit") ||
        (args_set(f->args, "exit-code-from") && !args_bool(f->args, "abort-on-container-failure"));

    t->exit_pending = false;
    if (t->shown && f->endless)
        printf("%s exited with code %d\n", t->name, status);
    if (!f->end.abort && t->awaited &&
        (any || (status != 0 && args_bool(f->args, "abort-on-container-failure")))) {
        f->end.abort = true;
        f->end.status = status;
    }
}

#define BUSY 1

/* Inspects one container and requests its log or reports its exit. @first is set for the poll
 * before any container is started. Return: 0; BUSY if more output or an exit is expected. */
static int poll_container(struct composing *x, struct tail *t, bool first, struct sw_err *err)
{
    struct follow *f = x->follow;
    json_auto_t *c = NULL;
    bool runs, is_new;

    if (t->requested || (!first && !f->endless))
        return t->requested ? BUSY : 0;
    if (container_get(x->cli, t->id, &c, err) < 0)
        return err->code == SW_E_NOT_FOUND ? 0 : err->code;
    runs = js_bool(c, "State.Running") && !js_bool(c, "State.Restarting");
    is_new = cmd_time(c, "State.StartedAt") > t->started_ns;
    t->started_ns = cmd_time(c, "State.StartedAt");
    t->tty = js_bool(c, "Config.Tty");
    t->exit_pending = t->exit_pending || runs || (is_new && !first);
    if (is_new && t->shown && first && !f->past)
        skip_past(x, t);
    if (is_new && t->shown && (runs || !first || f->past))
        return request_log(x, t, err) < 0 ? err->code : BUSY;
    if (!runs && t->exit_pending) {
        t->since_ns = SW_MAX(t->since_ns, cmd_time(c, "State.FinishedAt"));
        report_exit(f, t, (int)js_int(c, "State.ExitCode"));
    }
    return t->awaited && (runs || js_bool(c, "State.Restarting")) ? BUSY : 0;
}

/* ---- all containers -------------------------------------------------------------------------- */

static struct tail *tail_of(struct composing *x, const json_t *c)
{
    SW_CLEANUP(sw_free_ptr) char *prefix = cli_printf("%s-", x->name);
    const char *name = js_str(c, "Name");
    const char *service = js_str(c, "Service");
    struct follow *f = x->follow;
    struct tail *t = f->first;

    while (t != NULL && strcmp(t->id, js_str(c, "Id")) != 0)
        t = t->next;
    if (t == NULL) {
        t = cli_alloc(sizeof(*t));
        *t = (struct tail){
            .next = f->first,
            .all = f,
            .id = cli_strdup(js_str(c, "Id")),
            .frames = { .on_frame = on_frame, .arg = t },
        };
        t->colour = f->first != NULL ? f->first->colour + 1 : 0;
        t->shown = strv_has(&f->shown, service);
        t->awaited = t->shown || f->shown.n == 0 ||
                     strcmp(args_str(f->args, "exit-code-from"), service) == 0;
        f->first = t;
    }
    sw_free(t->name); /* a replacement container starts with a temporary name */
    t->name = cli_strdup(name + (text_prefix(name, prefix) ? strlen(prefix) : 0));
    if (t->shown)
        f->width = SW_MAX(f->width, (int)strlen(t->name));
    return t;
}

static int poll_containers(struct composing *x, bool first, struct sw_err *err)
{
    json_auto_t *replicas = compose_replicas(x, NULL, NULL);
    int64_t index = args_int(x->args, "index");
    struct follow *f = x->follow;
    const json_t *c;
    size_t i;

    f->end.all = true;
    json_array_foreach(replicas, i, c)
    {
        int r = index == 0 || js_int(c, "Number") == index
                    ? poll_container(x, tail_of(x, c), first, err)
                    : 0;

        if (r < 0)
            return r;
        f->end.all = f->end.all && r != BUSY;
    }
    f->next_poll_ns = sw_mono_ns() + POLL_MS * SW_NS_PER_MS;
    return 0;
}

int compose_follow_refresh(struct composing *x, struct sw_err *err)
{
    return compose_refresh(x, err) < 0 ? err->code : poll_containers(x, false, err);
}

int compose_poll(struct composing *x, int ms, struct sw_err *err)
{
    struct follow *f = x->follow;
    int r = 0;

    streams_turn(x->streams, ms);
    if (f == NULL)
        return 0;
    for (struct tail *t = f->first; t != NULL; t = t->next) {
        if (t->requested && t->request.code != STREAMS_OPEN) {
            close_log(t);
            f->next_poll_ns = 0;
        }
    }
    if (sw_mono_ns() >= f->next_poll_ns)
        r = compose_follow_refresh(x, err);
    return fflush(stdout) != 0 ? sw_err_errno(err, errno, "write the logs") : r;
}

int compose_follow(struct composing *x, const struct strv *services, bool past, struct sw_err *err)
{
    struct follow *f = cli_alloc(sizeof(*f));
    const char *ansi = args_str(x->cli->group, "ansi");

    *f = (struct follow){ .args = x->args,
                          .past = past,
                          .endless = !past || args_bool(x->args, "follow") };
    f->colours =
        !args_bool(x->args, "no-color") &&
        (strcmp(ansi, "always") == 0 ||
         (strcmp(ansi, "never") != 0 && getenv("NO_COLOR") == NULL && isatty(STDOUT_FILENO)));
    cmd_append(&f->shown, services);
    x->follow = f;
    sw_fd_allow(8 * PROJECT_REPLICAS_MAX);
    return poll_containers(x, true, err);
}

int compose_logs(struct composing *x, struct sw_err *err)
{
    int r = compose_follow(x, &x->chosen, true, err);

    while (r == 0 && !x->follow->end.all)
        r = compose_poll(x, POLL_MS, err);
    return r;
}
