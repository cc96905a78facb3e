/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/event/swarm.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/http/client.h"
#include "common/io/timer.h"
#include "common/log/log.h"

#define RETRY_MS       100 /* first retry delay; the manager may still be starting */
#define RETRY_MAX_MS   2000
#define LINE_MAX_BYTES ((size_t)16 << 20)
#define ATTRIBUTES_MAX 32
#define CLOCK_SKEW_NS  (60 * SW_NS_PER_S) /* tolerated clock skew between nodes */

struct event_swarm {
    struct uv_loop_s *loop;
    struct event_log *log;
    char *socket_path;
    bool wanted;
    struct http_call *call; /* NULL between attempts */
    struct sw_timer retry;
    uint64_t retry_ms;
    int status;
    struct sw_buf pending; /* an incomplete line */
    uint64_t seen;         /* index of the last transaction received; 0 if none */
    bool live;
    int64_t begun_ns;   /* much older "live" events are a manager's log replay */
    int64_t last_ns;    /* time of the newest emitted event */
    int64_t emitted_ns; /* events up to this time came from an earlier manager; 0 if none */
};

/* ---- parsing the stream ---------------------------------------------------------------------- */

static const char *text(const json_t *o, const char *name)
{
    const char *s = json_string_value(json_object_get(o, name));

    return s != NULL ? s : "";
}

static void emit_json(struct event_swarm *s, const json_t *o)
{
    struct event_attribute attributes[ATTRIBUTES_MAX];
    struct event e = {
        .type = text(o, "type"),
        .action = text(o, "action"),
        .id = text(o, "id"),
        .attributes = attributes,
        .scope = "swarm",
        .time_ns = json_integer_value(json_object_get(o, "time")),
    };
    const char *name;
    json_t *value;

    if (s->emitted_ns != 0 && e.time_ns <= s->emitted_ns)
        return;
    e.late = !s->live || e.time_ns < s->begun_ns - CLOCK_SKEW_NS;
    s->last_ns = SW_MAX(s->last_ns, e.time_ns);
    json_object_foreach(json_object_get(o, "attributes"), name, value)
    {
        if (e.n_attributes < ATTRIBUTES_MAX && json_is_string(value))
            attributes[e.n_attributes++] =
                (struct event_attribute){ name, json_string_value(value) };
    }
    event_emit(s->log, &e);
}

static void on_line(struct event_swarm *s, const char *line, size_t len)
{
    json_t *o = json_loadb(line, len, 0, NULL);
    uint64_t index = (uint64_t)json_integer_value(json_object_get(o, "index"));
    const json_t *e;
    size_t i;

    if (json_is_true(json_object_get(o, "live")))
        s->live = true;
    if (index > s->seen) { /* a manager that has just started replays its log */
        if (json_is_true(json_object_get(o, "lost")) && s->seen != 0)
            event_lost(s->log, "this node's manager was disconnected from the swarm");
        json_array_foreach(json_object_get(o, "events"), i, e) emit_json(s, e);
        s->seen = index;
    }
    json_decref(o);
}

/* ---- the HTTP request ------------------------------------------------------------------------ */

static void on_head(struct http_call *c, const struct http_call_head *head, void *arg)
{
    struct event_swarm *s = arg;

    (void)c;
    s->status = head->status;
    if (head->status == 200)
        s->retry_ms = RETRY_MS;
}

static void on_body(struct http_call *c, const void *data, size_t len, void *arg)
{
    struct event_swarm *s = arg;
    const char *end;

    (void)c;
    if (s->status != 200)
        return;
    sw_buf_add(&s->pending, data, len);
    while ((end = memchr(sw_buf_str(&s->pending), '\n', s->pending.len)) != NULL) {
        size_t n = (size_t)(end - sw_buf_str(&s->pending)) + 1;

        on_line(s, sw_buf_str(&s->pending), n);
        sw_buf_consume(&s->pending, n);
    }
    if (s->pending.len <= LINE_MAX_BYTES && !sw_buf_failed(&s->pending))
        return;
    http_call_cancel(s->call);
    s->call = NULL;
    sw_timer_start(&s->retry, RETRY_MAX_MS);
}

static void on_end(struct http_call *c, const struct sw_err *err, void *arg)
{
    struct event_swarm *s = arg;

    (void)c;
    (void)err; /* an unreachable manager is reported elsewhere */
    s->call = NULL;
    sw_timer_start(&s->retry, s->retry_ms);
    s->retry_ms = SW_MIN(s->retry_ms * 2, (uint64_t)RETRY_MAX_MS);
}

static void on_retry(void *arg)
{
    static const struct http_call_ops ops = { on_head, on_body, NULL, on_end };
    struct event_swarm *s = arg;
    struct http_call_options o = { .to = { .socket_path = s->socket_path }, .method = "GET" };
    struct sw_err err;
    char target[48];

    (void)snprintf(target, sizeof(target), "/events?after=%" PRIu64, s->seen);
    o.target = target;
    s->status = 0;
    s->live = s->seen != 0; /* after a reconnect, every later event is new */
    sw_buf_clear(&s->pending);
    if (http_call_start(&s->call, s->loop, &o, &ops, s, &err) == 0)
        return;
    s->call = NULL;
    log_warn("cannot read the swarm's events: %s", err.msg);
    sw_timer_start(&s->retry, RETRY_MAX_MS);
}

/* ---- lifecycle ------------------------------------------------------------------------------- */

void event_swarm_begin(struct event_swarm *s)
{
    if (s == NULL || s->wanted)
        return;
    s->wanted = true;
    s->begun_ns = event_now(s->log);
    s->retry_ms = RETRY_MS;
    sw_timer_start(&s->retry, 0);
}

void event_swarm_end(struct event_swarm *s)
{
    if (s == NULL)
        return;
    if (s->call != NULL)
        http_call_cancel(s->call);
    s->call = NULL;
    s->wanted = false;
    s->seen = 0;
    s->emitted_ns = s->last_ns;
    sw_timer_stop(&s->retry);
}

int event_swarm_new(struct event_swarm **out, struct uv_loop_s *loop, struct event_log *log,
                    const char *socket_path, struct sw_err *err)
{
    struct event_swarm *s = sw_calloc(1, sizeof(*s));

    if (s == NULL)
        return sw_err_set(err, -ENOMEM, "read the swarm's events");
    s->loop = loop;
    s->log = log;
    s->socket_path = sw_strdup(socket_path);
    if (s->socket_path == NULL || sw_timer_init(&s->retry, loop, on_retry, s, err) < 0) {
        sw_free(s->socket_path);
        sw_free(s);
        return sw_err_set(err, -ENOMEM, "read the swarm's events");
    }
    *out = s;
    return 0;
}

void event_swarm_free(struct event_swarm *s)
{
    if (s == NULL)
        return;
    event_swarm_end(s);
    sw_timer_fini(&s->retry);
    sw_buf_fini(&s->pending);
    sw_free(s->socket_path);
    sw_free(s);
}
