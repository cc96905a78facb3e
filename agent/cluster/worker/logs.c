/* SPDX-License-Identifier: Apache-2.0
 * logs.c - a task's log for the manager that asks: METHOD_LOGS. */
#include <errno.h>

#include "agent/cluster/worker/unit.h"
#include "common/base/alloc.h"
#include "proto/pb.h"

struct reader {
    struct worker *w;
    struct sw_rpc_stream *stream;
    struct container_log *log;
    char *attributes; /* NULL unless details were requested */
    bool waiting;     /* for credit */
};

static void reader_free(struct reader *r)
{
    sw_free(r->attributes);
    if (r->log != NULL)
        container_log_close(r->log);
    sw_free(r);
}

static void on_batch(struct container_log *log, int status,
                     const struct container_log_entry *entries, size_t n, void *data)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__LogsChunk *c = NULL;
    struct reader *r = data;
    struct sw_err err;
    int rc;

    (void)log;
    if (n == 0) {
        (void)sw_err_set(&err, status < 0 ? status : -EIO, "the log can't be read");
        sw_rpc_stream_set_cb(r->stream, NULL, NULL);
        if (status < 0)
            sw_rpc_stream_fail(r->stream, &err);
        else
            sw_rpc_stream_end(r->stream);
        reader_free(r);
        return;
    }
    c = pb_new(&swarm__v1__logs_chunk__descriptor);
    for (size_t i = 0; i < n; i++) {
        Swarm__V1__LogMessage *m = pb_new(&swarm__v1__log_message__descriptor);

        pb_set_bytes(&m->data, entries[i].p, entries[i].len);
        pb_add(&c->n_messages, &c->messages, m);
        m->stream = entries[i].stream == CONTAINER_STDERR ? 2 : 1;
        m->timestamp_ns = (uint64_t)entries[i].ns;
    }
    if (r->attributes != NULL)
        pb_set_string(&c->attributes, r->attributes);
    rc = sw_rpc_stream_send_msg(r->stream, &c->base, &err);
    if (rc < 0) {
        sw_rpc_stream_fail(r->stream, &err);
        reader_free(r);
    } else if (rc == SW_RPC_FULL) {
        r->waiting = true;
    } else {
        container_log_next(r->log, on_batch, r);
    }
}

static void on_writable(struct sw_rpc_stream *s, void *arg)
{
    struct reader *r = arg;

    (void)s;
    if (!r->waiting)
        return;
    r->waiting = false;
    container_log_next(r->log, on_batch, r);
}

static void on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    (void)s;
    (void)err;
    reader_free(arg);
}

#define NO_LOG 1

/* Return: 0; NO_LOG if the task has ended and its container was removed; < 0. */
static int open_log(struct reader *r, const Swarm__V1__LogsRequest *q, struct sw_err *err)
{
    struct unit *u = sw_map_get(&r->w->by_key, q->task);
    struct container_log_options o = {
        .out = q->want_stdout,
        .err = q->want_stderr,
        .follow = q->follow,
        .since_ns = (int64_t)q->since_ns,
        .tail = q->tail < 0 ? -1 : q->tail,
    };

    if (u != NULL && u->ctr == NULL && u->task != NULL && !task_holds_resources(u->task))
        return NO_LOG;
    if (u == NULL || u->ctr == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "the task has no container on this node");
    if (q->details)
        r->attributes = ctr_log_attributes(u->ctr);
    return ctr_log_open(u->ctr, &r->log, &o, err);
}

static void on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__LogsRequest *q = NULL;
    struct reader *r = arg;
    struct sw_err err;
    int rc;

    if (r->log != NULL)
        return;
    rc = pb_unpack(&swarm__v1__logs_request__descriptor, bytes, len, &q, &err);
    if (rc == 0)
        rc = open_log(r, q, &err);
    if (rc == 0) {
        container_log_next(r->log, on_batch, r);
    } else if (rc == NO_LOG) {
        on_batch(NULL, 0, NULL, 0, r);
    } else {
        sw_rpc_stream_fail(s, &err);
        reader_free(r);
    }
}

static const struct sw_rpc_stream_cb reader_cb = { on_message, NULL, on_writable, on_close };

void worker_on_logs(struct sw_rpc_stream *s, void *arg)
{
    struct reader *r = sw_calloc(1, sizeof(*r));

    r->w = arg;
    r->stream = s;
    sw_rpc_stream_set_cb(s, &reader_cb, r);
}
