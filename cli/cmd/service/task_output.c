/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works. Each task has one request for its log at a time. The end of a response does not show
 * whether the log has ended or the leader has changed, so the request is repeated from the last
 * timestamp, until one that began after the end of the task has succeeded. */
#include "cli/cmd/service/task_output.h"

#include <string.h>

#include "cli/client/concurrent/streams.h"
#include "cli/client/frames.h"
#include "cli/cmd/names.h"
#include "cli/cmd/service/service.h"
#include "cli/render/escape.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define REQUESTS_MAX 32 /* at a time; the other tasks wait */
#define FINAL_TRIES  5
#define RETRY_MAX_S  30
#define INCOMPLETE   "warning: incomplete log stream." /* a line that the manager inserts */

struct source {
    struct task_output *o;
    char *id, *prefix;
    bool tty;
    bool ended; /* the task */
    bool done;
    int64_t last_ns;  /* the timestamp of the last line printed */
    size_t n_at_last; /* printed lines that have this timestamp */
    int64_t retry_ns; /* monotonic */
    unsigned tries;   /* since the last output or the end of the task */

    /* The current request. */
    bool open;
    bool final;  /* it began after the task had ended */
    size_t skip; /* lines with @last_ns that it will repeat */
    struct sw_buf url;
    struct frames frames;
    struct sw_buf line; /* with a terminal: the incomplete last line */
    struct sw_err result, warning;
};

struct task_output {
    struct client *client;
    struct names names;
    struct streams *streams;
    struct source **sources;
    json_t *index; /* task id -> position in @sources */
    size_t n, n_open, n_done;
    bool prefix;
    bool printed;
};

/* ---- lines ----------------------------------------------------------------------------------- */

static void print_line(struct source *s, FILE *out, int64_t time_ns, const char *text, size_t n)
{
    if (time_ns == s->last_ns && s->skip > 0) {
        s->skip--;
        return;
    }
    s->n_at_last = time_ns == s->last_ns ? s->n_at_last + 1 : 1;
    s->last_ns = time_ns;
    s->skip = 0;
    s->tries = 0;
    s->o->printed = true;
    if (s->prefix != NULL)
        fputs(s->prefix, out);
    fwrite(text, 1, n, out);
    if (s->prefix != NULL && (n == 0 || text[n - 1] != '\n'))
        fputc('\n', out);
    fflush(out);
}

static int on_line(void *arg, enum frame_stream stream, const char *data, size_t n,
                   struct sw_err *err)
{
    const char *blank = memchr(data, ' ', n);
    SW_CLEANUP(sw_free_ptr) char *stamp = NULL;
    struct source *s = arg;
    int64_t time_ns;

    if (blank != NULL)
        stamp = cli_strndup(data, (size_t)(blank - data));
    if (stamp == NULL || !sw_rfc3339_parse(stamp, &time_ns))
        return sw_err_set(err, SW_E_PROTOCOL, "a log line has no timestamp");
    n -= (size_t)(blank + 1 - data);
    if ((stream == FRAME_STDERR || s->tty) && n > strlen(INCOMPLETE) &&
        memcmp(blank + 1, INCOMPLETE, strlen(INCOMPLETE)) == 0)
        (void)sw_err_set(&s->warning, SW_E_UNAVAILABLE, "%.*s", (int)n - 1, blank + 1);
    else
        print_line(s, stream == FRAME_STDERR ? stderr : stdout, time_ns, blank + 1, n);
    return 0;
}

static int on_data(void *arg, const char *data, size_t n, struct sw_err *err)
{
    struct source *s = arg;

    if (!s->tty)
        return frames_push(&s->frames, data, n, err);
    for (size_t i = 0; i < n; i++) {
        sw_buf_putc(&s->line, data[i]);
        if (data[i] != '\n')
            continue;
        if (on_line(s, FRAME_STDOUT, sw_buf_str(&s->line), s->line.len, err) < 0)
            return err->code;
        sw_buf_consume(&s->line, s->line.len);
    }
    return 0;
}

/* ---- requests -------------------------------------------------------------------------------- */

static void request_start(struct source *s)
{
    struct client_stream request = {
        .method = "GET", .upload_fd = -1, .on_data = on_data, .arg = s
    };
    struct sw_err err;

    url_path(&s->url, "/tasks/", s->id, "/logs");
    sw_buf_printf(&s->url, "?follow=1&stdout=1&stderr=1&timestamps=1&since=%lld.%09lld",
                  (long long)(s->last_ns / SW_NS_PER_S), (long long)(s->last_ns % SW_NS_PER_S));
    request.path = sw_buf_str(&s->url);
    s->frames = (struct frames){ .on_frame = on_line, .arg = s };
    s->skip = s->n_at_last;
    s->final = s->ended;
    s->warning.code = 0;
    s->open = true;
    s->o->n_open++;
    if (streams_add(s->o->streams, s->o->client, &request, &s->result, &err) < 0)
        s->result = err;
}

static void request_fini(struct source *s)
{
    sw_buf_fini(&s->url);
    sw_buf_fini(&s->line);
    frames_fini(&s->frames);
}

static void request_end(struct source *s)
{
    bool failed = s->result.code != 0 || s->warning.code != 0;

    if (!failed && s->final && s->line.len > 0)
        (void)on_line(s, FRAME_STDOUT, sw_buf_str(&s->line), s->line.len, &s->result);
    request_fini(s);
    s->open = false;
    s->o->n_open--;
    s->retry_ns = sw_mono_ns() + SW_MIN(s->tries, RETRY_MAX_S) * SW_NS_PER_S;
    s->tries++;
    s->done =
        s->result.code == SW_E_NOT_FOUND || (s->final && (!failed || s->tries >= FINAL_TRIES));
    s->o->n_done += s->done;
    if (s->done && failed)
        escape_printf(stderr, "task %.12s: %s\n", s->id,
                      s->result.code != 0 ? s->result.msg : s->warning.msg);
}

/* ---- the set of tasks ------------------------------------------------------------------------ */

struct task_output *task_output_new(struct cli *cli, struct client *client, bool prefix)
{
    struct task_output *o = sw_malloc(sizeof(*o));

    *o = (struct task_output){
        .client = client, .streams = streams_new(), .index = json_object(), .prefix = prefix
    };
    names_init(&o->names, cli, false);
    return o;
}

void task_output_free(struct task_output *o)
{
    if (o == NULL)
        return;
    streams_free(o->streams);
    for (size_t i = 0; i < o->n; i++) {
        request_fini(o->sources[i]);
        sw_free(o->sources[i]->id);
        sw_free(o->sources[i]->prefix);
        sw_free(o->sources[i]);
    }
    names_fini(&o->names);
    json_decref(o->index);
    sw_free(o->sources);
    sw_free(o);
}

static struct source *source_of(struct task_output *o, const json_t *task)
{
    const json_t *position = json_object_get(o->index, js_str(task, "ID"));
    struct source *s;

    if (position != NULL)
        return o->sources[json_integer_value(position)];
    s = sw_calloc(1, sizeof(*s));
    s->o = o;
    s->id = cli_strdup(js_str(task, "ID"));
    s->tty = js_bool(task, "Spec.ContainerSpec.TTY");
    if (o->prefix)
        s->prefix = cli_printf("%.12s@%s | ", s->id, names_node(&o->names, js_str(task, "NodeID")));
    json_object_set_new(o->index, s->id, json_integer((json_int_t)o->n));
    sw_array_grow(o->sources, o->n, 1);
    o->sources[o->n++] = s;
    return s;
}

void task_output_note(struct task_output *o, const json_t *task)
{
    const char *state = js_str(task, "Status.State");
    bool ended = task_has_ended(task);
    struct source *s;

    if (!ended && strcmp(state, "starting") != 0 && strcmp(state, "running") != 0)
        return;
    s = source_of(o, task);
    if (ended && !s->ended) {
        s->ended = true;
        s->tries = 0;
        s->retry_ns = 0;
    }
}

bool task_output_poll(struct task_output *o, int ms)
{
    int64_t now_ns = sw_mono_ns();

    for (size_t i = 0; i < o->n && o->n_open < REQUESTS_MAX; i++) {
        if (!o->sources[i]->open && !o->sources[i]->done && o->sources[i]->retry_ns <= now_ns)
            request_start(o->sources[i]);
    }
    o->printed = false;
    streams_turn(o->streams, ms);
    for (size_t i = 0; i < o->n; i++) {
        if (o->sources[i]->open && o->sources[i]->result.code != STREAMS_OPEN)
            request_end(o->sources[i]);
    }
    return o->printed;
}

bool task_output_is_complete(const struct task_output *o)
{
    return o->n_done == o->n;
}
