/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/buildkit/upgrade.h"

#include <assert.h>
#include <strings.h>

#include <uv.h>

#include "common/base/alloc.h"
#include "common/grpc/grpc.h"
#include "common/http/http.h"
#include "common/io/timer.h"

/* A client sends its file list with one write per entry. Waking the daemon for each write accounts
 * for a fifth of the client's time on a long list. So during a flood of small reads, reading pauses
 * briefly to let them accumulate. Large reads (file content) reset the count, because they would
 * fill the socket buffer during a pause. */
#define SMALL_BYTES 512
#define LARGE_BYTES 16384
#define FLOOD_READS 100 /* small reads since the last large one before pauses begin */
#define PAUSE_READS 3   /* small reads within one millisecond that trigger a pause */
#define PAUSE_MS    2

struct upgrade {
    struct http_request *req;
    struct grpc *grpc;
    const struct upgrade_events *events;
    void *arg;
    uv_loop_t *loop;
    bool started;
    struct sw_timer pause;
    uint64_t small;        /* count of small reads */
    uint64_t small_before; /* that count at the start of millisecond @now_ms */
    uint64_t now_ms;
};

/* Otherwise gRPC could wait for a drain event that the HTTP layer never sends. */
static_assert(GRPC_WRITE_HIGH + 1 > HTTP_STREAM_HIGH, "every gRPC write pause gets a drain event");

static size_t on_write(void *arg, const void *p, size_t len)
{
    const struct upgrade *u = arg;

    return http_stream_write(u->req, p, len);
}

static void on_call(void *arg, struct grpc_call *call)
{
    const struct upgrade *u = arg;

    u->events->call(u->arg, call);
}

void upgrade_end(struct upgrade *u)
{
    sw_timer_fini(&u->pause);
    grpc_free(u->grpc);
    if (http_is_gone(u->req))
        http_abort(u->req);
    else
        http_stream_end(u->req);
    sw_free(u);
}

static void on_closed(void *arg, const struct sw_err *err)
{
    struct upgrade *u = arg;
    const struct upgrade_events *events = u->events;
    void *events_arg = u->arg;

    (void)err; /* an ordinary disconnect is reported as an error too */
    upgrade_end(u);
    events->closed(events_arg);
}

static void on_paused(void *arg)
{
    const struct upgrade *u = arg;

    http_body_resume(u->req);
}

static bool is_flood(struct upgrade *u, size_t len)
{
    if (len >= LARGE_BYTES)
        u->small = u->small_before = 0;
    if (len == 0 || len >= SMALL_BYTES)
        return false;
    if (u->now_ms != uv_now(u->loop)) {
        u->now_ms = uv_now(u->loop);
        u->small_before = u->small;
    }
    return ++u->small > FLOOD_READS && u->small - u->small_before >= PAUSE_READS;
}

static void on_body(struct http_request *req, const void *data, size_t len, void *arg)
{
    struct upgrade *u = arg;

    if (!u->started && len > 0 && u->events->started != NULL) {
        u->started = true;
        u->events->started(u->arg);
    }
    if (is_flood(u, len)) {
        http_body_pause(req);
        sw_timer_start(&u->pause, PAUSE_MS);
    }
    grpc_input(u->grpc, data, len);
}

static void on_gone(struct http_request *req, void *arg)
{
    const struct upgrade *u = arg;

    (void)req;
    grpc_input(u->grpc, NULL, 0);
}

static void on_drained(struct http_request *req, void *arg)
{
    const struct upgrade *u = arg;

    (void)req;
    grpc_drained(u->grpc);
}

struct upgrade *upgrade_start(struct uv_loop_s *loop, struct http_request *req,
                              const struct upgrade_events *events, void *arg)
{
    static const struct grpc_ops server = { on_write, on_call, on_closed };
    static const struct grpc_ops client = { on_write, NULL, on_closed };
    bool serves = events->call != NULL;
    struct upgrade *u;
    struct sw_err ignored;

    if (!http_wants_upgrade(req) || strcasecmp(http_header(req, "Upgrade"), "h2c") != 0) {
        http_reply_error(req, 400, "this request requires an upgrade to h2c");
        return NULL;
    }
    u = sw_calloc(1, sizeof(*u));
    *u = (struct upgrade){ .req = req, .events = events, .arg = arg, .loop = loop };
    http_set_header(req, "Upgrade", "h2c");
    http_hijack(req, NULL);
    sw_timer_init(&u->pause, loop, on_paused, u);
    if (grpc_new(&u->grpc, loop, serves, serves ? &server : &client, u, &ignored) < 0) {
        sw_timer_fini(&u->pause);
        http_abort(req);
        sw_free(u);
        return NULL;
    }
    http_on_close(req, on_gone, u);
    http_on_drain(req, on_drained, u);
    http_on_body(req, on_body, u);
    return u;
}

struct grpc *upgrade_grpc(struct upgrade *u)
{
    return u->grpc;
}
