/* SPDX-License-Identifier: Apache-2.0
 * attach.c - POST /containers/{id}/attach and GET .../attach/ws: connects a client to the stdio of
 * a container's main process.
 *
 *   [send the log, with logs=1] --> attached, if the container is running
 *                               \-> wait for its start --> attached
 *
 * A client may attach before the process starts, as docker run does; its input is buffered until
 * then, and the process waits for it however slowly it reads. The session ends when the output ends, the client disconnects or the detach keys are typed.
 * The process keeps running. */
#include "agent/api/container/attach.h"

#include <stdio.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/api/container/console.h"
#include "agent/container/ctr.h"
#include "common/base/alloc.h"

struct attach {
    const struct agent_api *n;
    struct console *console;
    char id[CONTAINER_ID_CHARS + 1];
    bool stream;               /* false: only the log is sent */
    struct container_log *log; /* NULL once it has been read */
    struct ctr_client wait;
    bool waits;
    struct container_attach_options o;
    struct container_stream *joined; /* NULL until attached */
    bool paused;                     /* the client must read pending output first */
    struct sw_buf early;             /* input received before attaching */
    bool input_ended, has_left;
    struct attach_observer observer; /* or zero */
    uint64_t n_bytes;                /* of output */
};

static void attach_free(struct attach *t)
{
    if (t->waits)
        ctr_client_end(&t->wait);
    container_log_close(t->log);
    container_stream_close(t->joined);
    sw_buf_fini(&t->early);
    if (t->observer.ended != NULL)
        t->observer.ended(t->observer.arg, t->n_bytes, t->has_left);
    sw_free(t);
}

static void attach_end(struct attach *t)
{
    console_end(t->console);
    attach_free(t);
}

/* ---- the process ---- */

static void on_output(struct container_stream *s, enum container_stdio which, const uint8_t *p,
                      size_t len, void *data)
{
    struct attach *t = data;

    (void)s;
    t->n_bytes += len;
    console_output(t->console, which, p, len);
}

static void on_drained(struct container_stream *s, void *data)
{
    (void)s;
    console_drained(((struct attach *)data)->console);
}

static void on_end(struct container_stream *s, int status, void *data)
{
    (void)s;
    (void)status;
    attach_end(data);
}

/* Return: < 0 if the process is not running. */
static int join(struct attach *t, struct container *c)
{
    const struct container_stream_events ev = { on_output, on_drained, on_end, t };
    struct sw_err err;
    int r = container_attach(&t->joined, c, &t->o, &ev, &err);

    if (r < 0)
        return r;
    if (t->paused)
        container_stream_pause(t->joined, true);
    if (t->early.len > 0)
        (void)container_stream_write(t->joined, t->early.data, t->early.len, &err);
    sw_buf_fini(&t->early);
    sw_buf_init(&t->early);
    if (t->input_ended)
        container_stream_shutdown(t->joined);
    if (container_stream_queued(t->joined) == 0)
        console_drained(t->console); /* reading from the client may have been paused */
    return 0;
}

static void on_start(struct ctr_client *w, struct container *c)
{
    struct attach *t = sw_container_of(w, struct attach, wait);

    t->waits = false;
    t->o.lossless = true;
    if (c == NULL || join(t, c) < 0)
        attach_end(t);
}

static void join_or_wait(struct attach *t)
{
    struct container_ref c = { 0 };
    struct sw_err err;
    struct ctr *b;

    if (!t->stream || api_container_find(t->n, t->id, &c, &err) < 0) {
        attach_end(t);
        return;
    }
    if (c.container != NULL && join(t, c.container) == 0)
        return;
    b = ctr_table_find(t->n->ctr_table, t->id);
    if (b == NULL) {
        attach_end(t);
        return;
    }
    t->wait.joined = on_start;
    t->waits = true;
    ctr_client_wait(b, &t->wait);
}

/* ---- the log ---- */

static void on_entries(struct container_log *log, int status,
                       const struct container_log_entry *entries, size_t n, void *data)
{
    struct attach *t = data;

    (void)status;
    if (n == 0) {
        t->log = NULL;
        container_log_close(log);
        join_or_wait(t);
        return;
    }
    for (size_t i = 0; i < n; i++)
        console_output(t->console, entries[i].stream, entries[i].p, entries[i].len);
    if (!t->paused)
        container_log_next(log, on_entries, t);
}

/* ---- the client ---- */

static int client_write(void *arg, const void *p, size_t len, struct sw_err *err)
{
    struct attach *t = arg;

    if (t->joined != NULL)
        return container_stream_write(t->joined, p, len, err);
    sw_buf_add(&t->early, p, len);
    return 0;
}

static size_t client_queued(void *arg)
{
    const struct attach *t = arg;

    return t->joined != NULL ? container_stream_queued(t->joined) : t->early.len;
}

static void client_shutdown(void *arg)
{
    struct attach *t = arg;

    t->input_ended = true;
    if (t->joined != NULL)
        container_stream_shutdown(t->joined);
}

static void client_pause(void *arg, bool pause)
{
    struct attach *t = arg;

    t->paused = pause;
    if (t->joined != NULL)
        container_stream_pause(t->joined, pause);
    else if (t->log != NULL && !pause)
        container_log_next(t->log, on_entries, t);
}

static void client_left(void *arg)
{
    struct attach *t = arg;

    t->has_left = true;
    api_container_event(t->n, t->id, "detach", NULL, 0);
    attach_free(t);
}

/* ---- the request ---- */

static int check(const struct agent_api *n, struct http_request *req, const char *name,
                 struct container_ref *c, struct console_options *o, struct sw_err *err)
{
    if (api_container_find(n, name, c, err) < 0)
        return err->code;
    if (c->container != NULL && container_is_paused(c->container))
        return sw_err_set(err, SW_E_CONFLICT,
                          "Container %s is paused, unpause the container before attach", c->id);
    *o = (struct console_options){ .raw = c->tty,
                                   .in = http_query_bool(req, "stdin", false),
                                   .out = http_query_bool(req, "stdout", false),
                                   .err = http_query_bool(req, "stderr", false),
                                   .websocket = strcmp(http_method(req), "GET") == 0 };
    return c->tty ? console_parse_keys(&o->keys, http_query(req, "detachKeys"), err) : 0;
}

/* Return: NULL if @req has been answered. */
static struct attach *attach_new(struct http_request *req, const struct agent_api *n,
                                 bool with_logs)
{
    const char *name = http_arg(req, "id");
    static const struct console_ops ops = { client_write, client_queued, client_shutdown,
                                            client_pause, client_left };
    struct attach *t = sw_calloc(1, sizeof(*t));
    struct console_options o = { 0 };
    json_auto_t *inspected = NULL;
    struct container_ref c = { 0 };
    struct sw_err err;
    int r = check(n, req, name, &c, &o, &err);

    if (r == 0 && o.in && !c.tty)
        r = api_container_inspect(n, c.id, &inspected, &err);
    if (r == 0 && with_logs) {
        const struct container_log_options all = { .out = o.out, .err = o.err, .tail = -1 };

        r = container_log_open(&t->log, n->host, c.bundle, &all, &err);
    }
    if (r < 0) {
        sw_free(t);
        http_reply_err(req, &err);
        return NULL;
    }
    t->n = n;
    memcpy(t->id, c.id, sizeof(t->id));
    t->stream = http_query_bool(req, "stream", false);
    t->o = (struct container_attach_options){ .in = o.in, .out = o.out, .err = o.err };
    /* StdinOnce (docker run -i): the container's stdin is closed when the first client's input ends. */
    t->o.close_stdin =
        json_is_true(json_object_get(json_object_get(inspected, "Config"), "StdinOnce"));
    t->console = console_new(req, &o, &ops, t);
    if (t->console == NULL) {
        attach_free(t);
        return NULL;
    }
    api_container_event(n, t->id, "attach", NULL, 0);
    return t;
}

static void on_attach(struct http_request *req, void *arg)
{
    struct attach *t = attach_new(req, arg, http_query_bool(req, "logs", false));

    if (t != NULL && t->log != NULL)
        container_log_next(t->log, on_entries, t);
    else if (t != NULL)
        join_or_wait(t);
}

struct attach *attach_observed(struct http_request *req, const struct agent_api *n,
                               const struct attach_observer *o)
{
    struct attach *t = attach_new(req, n, false);

    if (t == NULL)
        return NULL;
    t->observer = *o;
    t->o.aborts = t->o.close_stdin = t->waits = true;
    t->wait.joined = on_start;
    ctr_client_wait(ctr_table_find(n->ctr_table, t->id), &t->wait);
    return t;
}

void attach_cancel(struct attach *t)
{
    if (t->joined == NULL)
        attach_end(t);
}

static const struct http_route routes[] = {
    { "POST", "/containers/{id:.*}/attach", on_attach, HTTP_BODY_WHOLE, 0 },
    { "GET", "/containers/{id:.*}/attach/ws", on_attach, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_attach = { routes, SW_ARRAY_LEN(routes) };
