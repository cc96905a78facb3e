/* SPDX-License-Identifier: Apache-2.0
 * solve.c - call Solve and Status, and run an event loop until both have ended for a build. */
#include "cli/buildkit/solve.h"

#include <errno.h>
#include <signal.h>
#include <string.h>

#include <uv.h>

#include "cli/buildkit/display.h"
#include "cli/buildkit/offer.h"
#include "cli/buildkit/wire.h"
#include "common/base/id.h"
#include "common/base/list.h"
#include "common/grpc/field.h"
#include "common/io/timer.h"
#include "proto/pb.h"
#include "swarm/v1/buildkit.pb-c.h"

#define CONTROL         "/moby.buildkit.v1.Control/"
#define STATUS_GRACE_MS 3000 /* how long to wait for Status to end after Solve has */

struct solver {
    uv_loop_t loop;
    uv_signal_t interrupt;
    struct display *display; /* NULL before the first build */
    struct sw_list builds;
    void (*on_pipe)(int); /* the former handler of SIGPIPE */
    bool interrupted;
};

struct solving {
    struct sw_list link;
    struct solver *all;
    struct sw_timer status_timer;
    struct wire *control, *session;
    struct offer offer;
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
                                 .sent = json_object(),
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
    json_decref(o->sent);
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
    const struct solving *s = arg;

    display_put(s->all->display, s->offer.request->name, p, len);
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
    uv_stop(&s->all->loop);
}

static void on_interrupt(uv_signal_t *handle, int number)
{
    (void)number;
    ((struct solver *)handle->data)->interrupted = true;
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
    const struct wire_options session = { "/session", headers, offer_call, &s->offer,
                                          &s->offer.failed };
    const struct wire_options control = { "/grpc", "", NULL, NULL, &s->offer.failed };
    SW_CLEANUP(sw_buf_fini) struct sw_buf request = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf which = SW_BUF_INIT;

    if (encode_request(s->offer.request, s->id, &request) < 0)
        return sw_err_set(err, -ENOMEM, "encode the build request");
    field_put(&which, 1, s->id, strlen(s->id));
    sw_timer_init(&s->status_timer, &s->all->loop, on_status_timeout, s);
    if (wire_open(&s->session, &s->all->loop, c, &session, err) < 0 ||
        wire_open(&s->control, &s->all->loop, c, &control, err) < 0 ||
        call_control(s, CONTROL "Solve", &request, &solve, err) < 0)
        return err->code;
    return call_control(s, CONTROL "Status", &which, &status, err);
}

/* ---- the solver ------------------------------------------------------------------------------ */

static void solving_free(struct solving *s)
{
    wire_close(s->control);
    wire_close(s->session);
    sw_timer_fini(&s->status_timer);
    sw_list_del(&s->link);
    json_decref(s->result);
    sw_free(s);
}

int solver_new(struct solver **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct solver *all = cli_alloc(sizeof(*all));
    const int r = uv_loop_init(&all->loop);

    if (r < 0)
        return sw_err_errno(err, -r, "start the build");
    sw_list_init(&all->builds);
    (void)uv_signal_init(&all->loop, &all->interrupt);
    all->interrupt.data = all;
    all->on_pipe = signal(SIGPIPE, SIG_IGN);
    *out = sw_steal(all);
    return 0;
}

void solver_free(struct solver *all)
{
    if (all == NULL)
        return;
    sw_list_each_safe(l, &all->builds) solving_free(sw_list_entry(l, struct solving, link));
    uv_close((uv_handle_t *)&all->interrupt, NULL);
    (void)uv_run(&all->loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&all->loop);
    if (all->display != NULL)
        display_end(all->display);
    (void)signal(SIGPIPE, all->on_pipe);
    sw_free(all);
}

int solver_start(struct solver *all, struct client *c, const struct solve_request *o,
                 struct sw_err *err)
{
    struct solving *s = cli_alloc(sizeof(*s));
    struct sw_id id;

    *s = (struct solving){
        .all = all,
        .offer = { .loop = &all->loop, .request = o, .is_remote = client_is_remote(c) },
        .result = json_object()
    };
    sw_list_init(&s->link);
    sw_list_push_back(&all->builds, &s->link);
    sw_id_random(&id);
    sw_id_format(&id, s->id);
    if (all->display == NULL)
        all->display = display_new(stderr, o->progress);
    if (start(s, c, err) == 0)
        return 0;
    solving_free(s);
    return err->code;
}

static struct solving *find_ended(struct solver *all)
{
    sw_list_each(l, &all->builds)
    {
        struct solving *s = sw_list_entry(l, struct solving, link);

        if (all->interrupted)
            (void)sw_err_set(&s->error, SW_E_CANCELED, "context canceled");
        if (all->interrupted || (s->solved && s->status_ended))
            return s;
    }
    return NULL;
}

int solver_wait(struct solver *all, const struct solve_request **ended, json_t **result,
                struct sw_err *err)
{
    struct solving *s;
    int r;

    (void)uv_signal_start_oneshot(&all->interrupt, on_interrupt, SIGINT);
    while ((s = find_ended(all)) == NULL)
        (void)uv_run(&all->loop, UV_RUN_ONCE);
    *ended = s->offer.request;
    *err = s->offer.failed.code != 0 ? s->offer.failed : s->error;
    r = err->code;
    if (r == 0)
        *result = sw_steal(s->result);
    solving_free(s);
    return r;
}
