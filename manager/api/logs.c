/* SPDX-License-Identifier: Apache-2.0
 * logs.c - logs of services and tasks: one stream to each node's agent, merged as they arrive.
 *
 * Each line becomes one frame of Docker's multiplexed stream: {stream,0,0,0,length}, then the
 * timestamp and the details that were asked for, then the text. A task with a terminal is sent raw.
 * A node that is not connected, or fails, costs its part of the logs and one line on stderr.
 *
 * Who follows a service goes on when its tasks end: the next ones join in when they start. That
 * ends with the service, with the client, or when this manager leads no more. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "manager/api/api_priv.h"
#include "proto/pb.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct source {
    struct sw_list link;
    struct merge *m;
    struct sw_rpc_stream *stream;
    char details[256];
    char node[SW_ID_CHARS + 1];
    bool tty;
};

struct merge {
    struct sw_list link; /* api.follows; of itself alone when @service is 0 */
    struct api *a;
    uint64_t service; /* whose next tasks are waited for; 0: none */
    struct http_request *req;
    struct sw_list sources;
    struct docker_log_query r;
    bool starting;
    bool paused; /* all sources are paused until the client has read the queued output */
};

static void merge_end(struct merge *m)
{
    if (m->starting || !sw_list_empty(&m->sources) ||
        (m->service != 0 && m->a->o.is_leader(m->a->o.arg)))
        return;
    sw_list_del(&m->link);
    http_stream_end(m->req);
    sw_free(m);
}

static void source_end(struct source *s, const struct sw_err *err)
{
    struct merge *m = s->m;
    char text[SW_ERR_MSG_MAX + 128];

    if (err != NULL && err->code != SW_E_CANCELED) {
        (void)snprintf(text, sizeof(text),
                       "warning: incomplete log stream. some logs could not be "
                       "retrieved for the following reasons: node %s: %s\n",
                       s->node, err->msg);
        (void)docker_log_write(m->req, 2, s->tty, m->r.details ? s->details : "", text,
                               strlen(text));
    }
    sw_list_del(&s->link);
    sw_free(s);
    merge_end(m);
}

/* @details is "" if the client did not ask for them. Return: the bytes queued for the client. */
static size_t write_line(struct source *s, const Swarm__V1__LogMessage *l, const char *details)
{
    SW_CLEANUP(sw_free_ptr) char *prefix = NULL;
    char when[SW_RFC3339_MAX];

    if (s->m->r.timestamps) {
        sw_rfc3339_fixed((int64_t)l->timestamp_ns, when);
        prefix = sw_asprintf("%s %s", when, details);
    }
    return docker_log_write(s->m->req, l->stream, s->tty, prefix != NULL ? prefix : details,
                            l->data.data, l->data.len);
}

/* Pauses every source, not only the current one. Adding the details can multiply the size of what a
 * node has already sent, so one more source could overflow the queue and disconnect a slow
 * client. */
static void pause_all(struct merge *m)
{
    m->paused = true;
    sw_list_each(l, &m->sources) sw_rpc_stream_pause(sw_list_entry(l, struct source, link)->stream);
}

static void on_message(struct sw_rpc_stream *stream, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__LogsChunk *c = NULL;
    SW_CLEANUP(sw_free_ptr) char *details = NULL;
    struct source *s = arg;
    size_t unsent = 0;
    struct sw_err err;

    if (pb_unpack(&swarm__v1__logs_chunk__descriptor, bytes, len, &c, &err) < 0) {
        sw_rpc_stream_cancel(stream);
        source_end(s, &err);
        return;
    }
    /* Our attributes come last, because clients keep the last value of a name. */
    if (s->m->r.details)
        details =
            sw_asprintf("%s%s%s", c->attributes, c->attributes[0] != '\0' ? "," : "", s->details);
    for (size_t i = 0; i < c->n_messages; i++)
        unsent = write_line(s, c->messages[i], details != NULL ? details : "");
    if (unsent > HTTP_STREAM_HIGH)
        pause_all(s->m);
}

static void on_end(struct sw_rpc_stream *stream, void *arg)
{
    sw_rpc_stream_cancel(stream);
    source_end(arg, NULL);
}

static void on_close(struct sw_rpc_stream *stream, const struct sw_err *err, void *arg)
{
    (void)stream;
    source_end(arg, err);
}

static const struct sw_rpc_stream_cb source_cb = { on_message, on_end, NULL, on_close };

static void on_drain(struct http_request *req, void *arg)
{
    struct merge *m = arg;

    (void)req;
    m->paused = false;
    sw_list_each(l, &m->sources)
        sw_rpc_stream_resume(sw_list_entry(l, struct source, link)->stream);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    struct merge *m = arg;

    sw_list_each_safe(l, &m->sources)
    {
        struct source *s = sw_list_entry(l, struct source, link);

        sw_rpc_stream_cancel(s->stream);
        sw_list_del(&s->link);
        sw_free(s);
    }
    http_abort(req);
    sw_list_del(&m->link);
    sw_free(m);
}

static int ask(struct source *s, struct sw_rpc_conn *conn, uint64_t task, struct sw_err *err)
{
    const struct docker_log_query *r = &s->m->r;
    Swarm__V1__LogsRequest q = SWARM__V1__LOGS_REQUEST__INIT;
    struct sw_rpc_open open = { .method = SWARM__V1__METHOD__METHOD_LOGS,
                                .priority = SW_RPC_BULK,
                                .cb = &source_cb,
                                .arg = s };
    int rc;

    if (conn == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "it is not connected");
    q.task = task;
    q.follow = r->follow;
    q.want_stdout = r->want_stdout;
    q.want_stderr = r->want_stderr;
    q.since_ns = (uint64_t)r->since_ns;
    q.tail = r->tail;
    q.details = r->details;
    rc = sw_rpc_stream_open(&s->stream, conn, &open, err);
    if (rc == 0)
        rc = sw_rpc_stream_send_msg(s->stream, &q.base, err);
    return rc < 0 ? rc : 0;
}

static bool has_tty(const struct view_task *t)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, NULL);

    return spec != NULL && spec->container != NULL && spec->container->tty;
}

static void add_source(struct api *a, struct merge *m, const struct view_task *t)
{
    struct source *s = sw_calloc(1, sizeof(*s));
    struct sw_err err;

    if (s == NULL)
        return;
    s->m = m;
    s->tty = has_tty(t);
    (void)snprintf(s->node, sizeof(s->node), "%s", t->node->o->id);
    (void)snprintf(s->details, sizeof(s->details),
                   "com.docker.swarm.node.id=%s,com.docker.swarm.service.id=%s,"
                   "com.docker.swarm.task.id=%s ",
                   t->node->o->id, t->service != NULL ? t->service->o->id : "", t->o->id);
    sw_list_push_back(&m->sources, &s->link);
    if (ask(s, a->o.node_conn(a->o.arg, t->node->o->key), t->o->key, &err) < 0) {
        if (s->stream != NULL)
            sw_rpc_stream_cancel(s->stream);
        source_end(s, &err);
    } else if (m->paused) {
        sw_rpc_stream_pause(s->stream);
    }
}

static bool has_started(const Swarm__V1__Task *t)
{
    return t != NULL && t->status != NULL &&
           t->status->state >= SWARM__V1__TASK_STATE__TASK_STARTING;
}

/* ---- following a service --------------------------------------------------------------------- */

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    struct api *a = arg;
    const struct view_task *t = c->kind == VIEW_TASK ? view_task(v, c->key) : NULL;
    bool starts = t != NULL && t->service != NULL && t->node != NULL && has_started(c->after) &&
                  !has_started(c->before);

    sw_list_each_safe(l, &a->follows)
    {
        struct merge *m = sw_list_entry(l, struct merge, link);

        if (c->kind == VIEW_SERVICE && c->after == NULL && c->key == m->service) {
            m->service = 0;
            merge_end(m); /* or with its last task */
        } else if (starts && t->service->o->key == m->service) {
            m->r.tail = -1; /* whatever it says is new */
            add_source(a, m, t);
        }
    }
}

static void on_commit(void *arg, const struct view *v)
{
    struct api *a = arg;

    (void)v;
    if (sw_list_empty(&a->follows) || a->o.is_leader(a->o.arg))
        return;
    sw_list_each_safe(l, &a->follows) merge_end(sw_list_entry(l, struct merge, link));
}

void api_logs_init(struct api *a)
{
    sw_list_init(&a->follows);
    a->observer =
        (struct view_observer){ .on_change = on_change, .on_commit = on_commit, .arg = a };
    view_observe(a->view, &a->observer);
}

void api_logs_fini(struct api *a)
{
    view_unobserve(&a->observer);
}

void api_logs(struct api *a, struct http_request *req, uint64_t service, const uint64_t *tasks,
              size_t n, const struct docker_log_query *r)
{
    struct merge *m = sw_calloc(1, sizeof(*m));
    bool tty = false;

    if (m == NULL) {
        http_reply_error(req, 500, "out of memory");
        return;
    }
    m->a = a;
    m->req = req;
    m->r = *r;
    sw_list_init(&m->link);
    if (service != 0 && r->follow) {
        m->service = service;
        sw_list_push_back(&a->follows, &m->link);
    }
    m->starting = true;
    sw_list_init(&m->sources);
    for (size_t i = 0; i < n; i++)
        tty = tty || has_tty(view_task(a->view, tasks[i]));
    docker_log_start(req, tty);
    http_on_close(req, on_client_gone, m);
    http_on_drain(req, on_drain, m);
    for (size_t i = 0; i < n; i++) {
        const struct view_task *t = view_task(a->view, tasks[i]);

        if (t != NULL && t->node != NULL && has_started(t->t))
            add_source(a, m, t);
    }
    m->starting = false;
    merge_end(m);
}
