/* SPDX-License-Identifier: Apache-2.0
 * solve.c - call Solve and Status, and run an event loop until both have ended. */
#include "cli/buildkit/solve.h"

#include <errno.h>
#include <signal.h>
#include <string.h>

#include <uv.h>

#include "cli/buildkit/display.h"
#include "cli/buildkit/offer.h"
#include "cli/buildkit/wire.h"
#include "common/base/id.h"
#include "common/grpc/field.h"
#include "common/io/timer.h"
#include "proto/pb.h"
#include "swarm/v1/buildkit.pb-c.h"

#define CONTROL         "/moby.buildkit.v1.Control/"
#define STATUS_GRACE_MS 3000 /* how long to wait for Status to end after Solve has */

struct solving {
    uv_loop_t loop;
    uv_signal_t interrupt;
    struct sw_timer status_timer;
    struct wire *control, *session;
    struct offer offer;
    struct display *display;
    char id[SW_ID_CHARS + 1]; /* used for both the build and its session */
    json_t *result;
    struct sw_err error;
    bool solved, status_ended;
};

void solve_request_init(struct solve_request *o)
{
    *o = (struct solve_request){ .attrs = json_object(),
                                 .folders = json_object(),
                                 .secrets = json_object(),
                                 .agents = json_object(),
                                 .sums = json_object(),
                                 .exporter = "moby" };
}

void solve_request_fini(struct solve_request *o)
{
    json_decref(o->attrs);
    json_decref(o->folders);
    json_decref(o->secrets);
    json_decref(o->agents);
    json_decref(o->sums);
    sw_buf_fini(&o->dockerfile);
    sw_buf_fini(&o->ignore);
    sw_buf_fini(&o->stdin_head);
    strv_fini(&o->tags);
}

/* ---- responses ------------------------------------------------------------------------------- */

static void on_result(void *arg, const void *p, size_t len)
{
    SW_CLEANUP(pb_free_ptr) Buildkit__SolveResponse *m = NULL;
    struct solving *s = arg;

    if (pb_unpack(&buildkit__solve_response__descriptor, p, len, &m, &s->error) < 0)
        return;
    for (size_t i = 0; i < m->n_exporter_response; i++)
        js_put(s->result, m->exporter_response[i]->key, m->exporter_response[i]->value);
}

static void on_solved(void *arg, int status, const char *text)
{
    struct solving *s = arg;

    if (status != GRPC_OK && !s->solved)
        (void)sw_err_set(&s->error, SW_E_INTERNAL, "%s",
                         *text != '\0' ? text : "the connection to the daemon was lost");
    s->solved = true;
    sw_timer_start(&s->status_timer, STATUS_GRACE_MS);
}

static void on_status(void *arg, const void *p, size_t len)
{
    display_put(((struct solving *)arg)->display, p, len);
}

static void on_status_end(void *arg, int status, const char *text)
{
    (void)status; /* only Solve decides the result */
    (void)text;
    ((struct solving *)arg)->status_ended = true;
}

static void on_status_timeout(void *arg)
{
    struct solving *s = arg;

    s->status_ended = true;
    uv_stop(&s->loop);
}

static void on_interrupt(uv_signal_t *handle, int number)
{
    struct solving *s = handle->data;

    (void)number;
    (void)sw_err_set(&s->error, SW_E_CANCELED, "context canceled");
    s->solved = s->status_ended = true;
}

/* ---- requests -------------------------------------------------------------------------------- */

static void add_pair(size_t *n, Buildkit__Pair ***pairs, const char *key, const char *value)
{
    Buildkit__Pair *pair = pb_new(&buildkit__pair__descriptor);

    pb_set_string(&pair->key, key);
    pb_set_string(&pair->value, value);
    pb_add(n, pairs, pair);
}

static int encode_request(const struct solve_request *o, const char *id, struct sw_buf *out)
{
    SW_CLEANUP(pb_free_ptr)
    Buildkit__SolveRequest *m = pb_new(&buildkit__solve_request__descriptor);
    SW_CLEANUP(sw_free_ptr) char *names = strv_join(&o->tags, ",");
    const char *key;
    json_t *value;

    if (*names != '\0')
        add_pair(&m->n_exporter_attrs, &m->exporter_attrs, "name", names);
    if (o->rewrite_timestamps)
        add_pair(&m->n_exporter_attrs, &m->exporter_attrs, "rewrite-timestamp", "true");
    m->ref = cli_strdup(id);
    m->session = cli_strdup(id);
    m->exporter = cli_strdup(o->exporter);
    m->frontend = cli_strdup("dockerfile.v0");
    json_object_foreach(o->attrs, key, value)
    {
        add_pair(&m->n_frontend_attrs, &m->frontend_attrs, key, js_text(value));
    }
    return pb_pack(m, out);
}

static int call_control(struct solving *s, const char *method, const struct sw_buf *m,
                        const struct grpc_events *events, struct sw_err *err)
{
    struct grpc_call *call = NULL;

    if (grpc_call_new(&call, wire_grpc(s->control), method, NULL, 0, events, s, err) < 0)
        return err->code;
    (void)grpc_send(call, m->data, m->len);
    grpc_send_end(call);
    return 0;
}

static int start(struct solving *s, struct client *c, struct sw_err *err)
{
    static const struct grpc_events solve = { .message = on_result, .end = on_solved };
    static const struct grpc_events status = { .message = on_status, .end = on_status_end };
    SW_CLEANUP(sw_free_ptr) char *headers = offer_headers(&s->offer, s->id);
    const struct wire_options session = { "/session", headers, offer_call, &s->offer };
    const struct wire_options control = { "/grpc", "", NULL, NULL };
    SW_CLEANUP(sw_buf_fini) struct sw_buf request = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf which = SW_BUF_INIT;

    if (encode_request(s->offer.request, s->id, &request) < 0)
        return sw_err_set(err, -ENOMEM, "encode the build request");
    field_put(&which, 1, s->id, strlen(s->id));
    sw_timer_init(&s->status_timer, &s->loop, on_status_timeout, s);
    if (wire_open(&s->session, &s->loop, c, &session, err) < 0 ||
        wire_open(&s->control, &s->loop, c, &control, err) < 0 ||
        call_control(s, CONTROL "Solve", &request, &solve, err) < 0)
        return err->code;
    return call_control(s, CONTROL "Status", &which, &status, err);
}

static int run(struct solving *s, struct sw_err *err)
{
    (void)uv_signal_init(&s->loop, &s->interrupt);
    s->interrupt.data = s;
    (void)uv_signal_start_oneshot(&s->interrupt, on_interrupt, SIGINT);
    while (!s->solved || !s->status_ended)
        (void)uv_run(&s->loop, UV_RUN_ONCE);
    uv_close((uv_handle_t *)&s->interrupt, NULL);
    *err = s->offer.failed.code != 0 ? s->offer.failed : s->error;
    return err->code;
}

int solve_run(struct client *c, const struct solve_request *o, json_t **result, struct sw_err *err)
{
    json_auto_t *answer = json_object();
    struct solving s = { .offer = { .loop = &s.loop, .request = o }, .result = answer };
    void (*before)(int);
    struct sw_id id;
    int r = uv_loop_init(&s.loop);

    if (r < 0)
        return sw_err_errno(err, -r, "start the build");
    before = signal(SIGPIPE, SIG_IGN);
    sw_id_random(&id);
    sw_id_format(&id, s.id);
    s.display = display_new(stderr, o->progress);
    r = start(&s, c, err);
    if (r == 0)
        r = run(&s, err);
    wire_close(s.control);
    wire_close(s.session);
    sw_timer_fini(&s.status_timer);
    (void)uv_run(&s.loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&s.loop);
    display_end(s.display);
    (void)signal(SIGPIPE, before);
    if (r == 0)
        *result = json_incref(answer);
    return r;
}
