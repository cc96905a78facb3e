/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/base/event/swarm.h"

#include <inttypes.h>
#include <stdio.h>

#include "agent/base/event/decoder.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/http/client.h"
#include "common/io/timer.h"
#include "common/log/log.h"

#define RETRY_MS     100 /* first retry delay; the manager may still be starting */
#define RETRY_MAX_MS 2000

struct event_swarm {
    struct uv_loop_s *loop;
    char *socket_path;
    bool wanted;
    struct http_call *call; /* NULL between attempts */
    struct sw_timer retry;
    uint64_t retry_ms;
    int status;
    struct event_decoder decoder;
};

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

    (void)c;
    if (s->status != 200 || event_decoder_write(&s->decoder, data, len))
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

    (void)snprintf(target, sizeof(target), "/events?after=%" PRIu64, s->decoder.seen);
    o.target = target;
    s->status = 0;
    event_decoder_begin_response(&s->decoder);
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
    event_decoder_begin(&s->decoder);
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
    event_decoder_end(&s->decoder);
    sw_timer_stop(&s->retry);
}

struct event_swarm *event_swarm_new(struct uv_loop_s *loop, struct event_log *log,
                                    const char *socket_path)
{
    struct event_swarm *s = sw_calloc(1, sizeof(*s));

    s->loop = loop;
    s->decoder.log = log;
    s->socket_path = sw_strdup(socket_path);
    sw_timer_init(&s->retry, loop, on_retry, s);
    return s;
}

void event_swarm_free(struct event_swarm *s)
{
    if (s == NULL)
        return;
    event_swarm_end(s);
    sw_timer_fini(&s->retry);
    event_decoder_fini(&s->decoder);
    sw_free(s->socket_path);
    sw_free(s);
}
