/* SPDX-License-Identifier: Apache-2.0
 * Tests bridge.c with buildx's calls in every possible order. The connection and the build itself
 * are faked. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "agent/build/buildkit/control_priv.h"
#include "common/base/alloc.h"
#include "proto/pb.h"
#include "tests/lib/test_clock.h"

#define OPEN (-1)

struct grpc_call {
    const char *ref;
    int status; /* OPEN: not answered yet */
    char text[200];
    struct sw_buf message; /* the last one that was sent */
    size_t sent, details;
    struct control_call *c;
};

static const struct solve_host node = { .loop = NULL };
static struct control control = { .host = &node };
static struct grpc_call calls[16];
static size_t n_calls;

/* The only build that can run at a time. */
static struct solve {
    const struct solve_events *events;
    void *arg;
    Buildkit__SolveRequest *req;
} build;
static unsigned begun, canceled;
static bool paused;
static size_t waiting; /* unsent bytes that grpc_send() reports */

/* ---- the build ------------------------------------------------------------------------------- */

int solve_start(struct solve **out, const struct solve_host *host, Buildkit__SolveRequest *req,
                const struct solve_events *events, void *arg, struct sw_err *err)
{
    (void)host;
    if (strcmp(req->session, "refuse") == 0)
        return sw_err_set(err, SW_E_UNSUPPORTED, "not here");
    build = (struct solve){ events, arg, req };
    begun++;
    *out = &build;
    return 0;
}

void solve_pause(struct solve *s, bool pause)
{
    (void)s;
    paused = pause;
}

static void send_progress(const char *step)
{
    Buildkit__StatusResponse m = BUILDKIT__STATUS_RESPONSE__INIT;
    Buildkit__Vertex v = BUILDKIT__VERTEX__INIT;
    Buildkit__Vertex *all[] = { &v };
    char name[64];

    (void)snprintf(name, sizeof(name), "%s", step);
    v.name = name;
    m.vertexes = all;
    m.n_vertexes = 1;
    build.events->progress(build.arg, &m);
}

void solve_cancel(struct solve *s)
{
    canceled++;
    send_progress("context canceled");
    pb_free(s->req);
    s->req = NULL;
}

static void succeed(void)
{
    pb_free(build.req);
    build.req = NULL;
    build.events->done(build.arg, "sha256:abc", "docker.io/library/x:latest", NULL, NULL);
}

/* ---- the connection -------------------------------------------------------------------------- */

const char *grpc_meta(const struct grpc_call *c, const char *key, size_t nth, size_t *len)
{
    (void)len;
    assert_string_equal(key, "buildkit-controlapi-buildid");
    return nth == 0 ? c->ref : NULL;
}

size_t grpc_send(struct grpc_call *c, const void *p, size_t len)
{
    sw_buf_clear(&c->message);
    sw_buf_add(&c->message, p, len);
    c->sent++;
    return waiting;
}

void grpc_cancel(struct grpc_call *c)
{
    c->status = GRPC_CANCELLED;
    c->c = NULL;
}

void control_end(struct control_call *c, int status, const char *text, const struct sw_buf *details)
{
    struct grpc_call *call = c->grpc;

    sw_list_del(&c->link);
    sw_free(c);
    call->c = NULL;
    call->status = status;
    (void)snprintf(call->text, sizeof(call->text), "%s", text != NULL ? text : "");
    call->details = details != NULL ? details->len : 0;
}

void control_refuse(struct control_call *c, int status, const char *text)
{
    control_end(c, status, text, NULL);
}

void control_reply(struct control_call *c, const void *message)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;

    assert_int_equal(pb_pack(message, &out), 0);
    (void)grpc_send(c->grpc, out.data, out.len);
    control_end(c, GRPC_OK, NULL, NULL);
}

void *control_read(struct control_call *c, const void *desc, const void *p, size_t len)
{
    void *message = NULL;
    struct sw_err err;

    (void)c;
    assert_int_equal(pb_unpack(desc, p, len, &message, &err), 0);
    return message;
}

void *control_worker(void)
{
    static Buildkit__Worker w;

    buildkit__worker__init(&w);
    return &w;
}

static struct grpc_call *call(const char *method, const char *ref, const void *message)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf m = SW_BUF_INIT;
    struct grpc_call *g = &calls[n_calls++];
    struct control_call *c = sw_calloc(1, sizeof(*c));

    assert_true(n_calls < 16);
    *g = (struct grpc_call){ .ref = ref, .status = OPEN, .c = c };
    sw_list_init(&c->link);
    c->all = &control;
    c->grpc = g;
    for (size_t i = 0; bridge_methods[i].path != NULL; i++)
        if (strstr(bridge_methods[i].path, method) != NULL)
            c->method = &bridge_methods[i];
    assert_int_equal(pb_pack(message, &m), 0);
    c->method->run(c, m.data, m.len);
    return g;
}

/* Cancels a call the way control.c does. */
static void leave(struct grpc_call *g)
{
    struct control_call *c = g->c;

    sw_list_del(&c->link);
    c->method->left(c);
    sw_free(c);
    g->c = NULL;
}

/* ---- client calls ---------------------------------------------------------------------------- */

static struct grpc_call *solve(char *ref, char *session)
{
    Buildkit__SolveRequest m = BUILDKIT__SOLVE_REQUEST__INIT;

    m.ref = ref;
    m.session = session;
    return call("Control/Solve", ref, &m);
}

static struct grpc_call *status(char *ref)
{
    Buildkit__StatusRequest m = BUILDKIT__STATUS_REQUEST__INIT;

    m.ref = ref;
    return call("Control/Status", ref, &m);
}

static struct grpc_call *frontend_solve(char *ref, char *key, char *value)
{
    Buildkit__FrontendRequest m = BUILDKIT__FRONTEND_REQUEST__INIT;
    Buildkit__Pair pair = BUILDKIT__PAIR__INIT;
    Buildkit__Pair *all[] = { &pair };
    static char frontend[] = "dockerfile.v0";

    pair.key = key;
    pair.value = value;
    m.frontend = frontend;
    m.frontend_opt = all;
    m.n_frontend_opt = 1;
    return call("LLBBridge/Solve", ref, &m);
}

/* @answer is the LLBBridge.Solve call whose result is returned, or NULL for an empty build. */
static struct grpc_call *return_result(char *ref, const struct grpc_call *answer)
{
    Buildkit__ReturnRequest m = BUILDKIT__RETURN_REQUEST__INIT;
    Buildkit__Result nothing = BUILDKIT__RESULT__INIT;
    Buildkit__Ref no_id = BUILDKIT__REF__INIT;
    Buildkit__FrontendResponse *r = NULL;
    struct grpc_call *g;
    struct sw_err err;

    nothing.ref = &no_id;
    m.result = &nothing;
    if (answer != NULL) {
        assert_int_equal(pb_unpack(&buildkit__frontend_response__descriptor, answer->message.data,
                                   answer->message.len, &r, &err),
                         0);
        m.result = r->result;
    }
    g = call("LLBBridge/Return", ref, &m);
    pb_free(r);
    return g;
}

static char a[] = "a1", target[] = "target", last[] = "last", session[] = "s", none[] = "";

static int setup(void **state)
{
    (void)state;
    test_clock_reset();
    for (size_t i = 0; i < n_calls; i++)
        sw_buf_fini(&calls[i].message);
    n_calls = 0;
    begun = canceled = 0;
    waiting = 0;
    sw_list_init(&control.jobs);
    return 0;
}

static int teardown(void **state)
{
    jobs_free(&control);
    return setup(state);
}

/* ---- tests ----------------------------------------------------------------------------------- */

static void is_done(const struct grpc_call *s)
{
    assert_int_equal(begun, 1);
    assert_string_equal(build.req->frontend, "dockerfile.v0");
    assert_string_equal(build.req->frontend_attrs[0]->value, "last");
    assert_int_equal(s->status, OPEN);
    succeed();
    assert_int_equal(s->status, GRPC_OK);
    assert_non_null(memmem(s->message.data, s->message.len, "containerimage.digest", 21));
}

static void build_starts_whatever_the_order_of_calls(void **state)
{
    const struct grpc_call *s;
    struct grpc_call *w;

    s = solve(a, session);
    w = frontend_solve(a, target, last);
    (void)return_result(a, w);
    is_done(s);
    teardown(state);

    w = frontend_solve(a, target, last);
    s = solve(a, session);
    assert_int_equal(begun, 0);
    (void)return_result(a, w);
    is_done(s);
    teardown(state);

    w = frontend_solve(a, target, last);
    (void)return_result(a, w);
    assert_int_equal(begun, 0);
    s = solve(a, session);
    is_done(s);
}

static void empty_capability_build_succeeds_without_building(void **state)
{
    struct grpc_call *st = status(a);
    struct grpc_call *s = solve(a, session);

    (void)state;
    (void)return_result(a, NULL);
    assert_int_equal(begun, 0);
    assert_int_equal(s->status, GRPC_OK);
    assert_int_equal(st->status, GRPC_OK);
    assert_int_equal(st->sent, 0);
}

static void late_status_call_receives_earlier_progress(void **state)
{
    struct grpc_call *w = frontend_solve(a, target, last);
    struct grpc_call *st;

    (void)state;
    (void)solve(a, session);
    (void)return_result(a, w);
    send_progress("one");
    send_progress("two");
    st = status(a);
    assert_int_equal(st->sent, 2);
    send_progress("three");
    assert_int_equal(st->sent, 3);
    succeed();
    assert_int_equal(st->status, GRPC_OK);
    assert_int_equal(status(a)->status, GRPC_OK);
}

static void canceled_build_still_reports_its_steps(void **state)
{
    struct grpc_call *w = frontend_solve(a, target, last);
    struct grpc_call *st = status(a);
    struct grpc_call *s = solve(a, session);

    (void)state;
    (void)return_result(a, w);
    leave(s);
    assert_int_equal(canceled, 1);
    assert_non_null(memmem(st->message.data, st->message.len, "context canceled", 16));
    assert_int_equal(st->status, GRPC_OK);
}

static void canceled_slow_status_call_resumes_the_build(void **state)
{
    struct grpc_call *w = frontend_solve(a, target, last);
    struct grpc_call *st = status(a);
    struct grpc_call *s = solve(a, session);

    (void)state;
    (void)return_result(a, w);
    waiting = GRPC_HIGH + 1;
    send_progress("more than the client reads");
    assert_true(paused);
    leave(st);
    assert_false(paused);
    succeed();
    assert_int_equal(s->status, GRPC_OK);
}

static void errors_are_returned_by_control_solve(void **state)
{
    static const struct solve_failure why = { .err = { SW_E_INVALID, "exit code: 3" },
                                              .source = { "Dockerfile", "FROM x\nRUN y\n", 13 },
                                              .line = 2,
                                              .end_line = 2 };
    static char request[] = "requestid", lint[] = "frontend.lint", refused[] = "refuse";
    Buildkit__ReturnRequest m = BUILDKIT__RETURN_REQUEST__INIT;
    Buildkit__Status broken = BUILDKIT__STATUS__INIT;
    static char text[] = "the client's own";
    struct grpc_call *w = frontend_solve(a, target, last);
    struct grpc_call *s = solve(a, session);

    (void)return_result(a, w);
    pb_free(build.req);
    build.events->done(build.arg, NULL, NULL, NULL, &why);
    assert_int_equal(s->status, GRPC_UNKNOWN);
    assert_string_equal(s->text, "exit code: 3");
    assert_true(s->details > 0);
    teardown(state);

    w = frontend_solve(a, request, lint);
    assert_int_equal(w->status, GRPC_UNKNOWN);
    assert_non_null(strstr(w->text, "unsupported request frontend.lint"));
    s = solve(a, session);
    broken.code = 2;
    broken.message = text;
    m.error = &broken;
    (void)call("LLBBridge/Return", a, &m);
    assert_int_equal(s->status, GRPC_UNKNOWN);
    assert_string_equal(s->text, "the client's own");
    teardown(state);

    w = frontend_solve(a, target, last);
    (void)return_result(a, w);
    assert_string_equal(solve(a, refused)->text, "not here");
}

static void finished_job_is_freed_after_ten_seconds(void **state)
{
    struct grpc_call *w = frontend_solve(a, target, last);

    (void)state;
    (void)solve(a, session);
    test_clock_pass(60000); /* a job with a pending Control.Solve does not expire */
    (void)return_result(a, w);
    test_clock_pass(60000);
    succeed();
    assert_int_equal(solve(a, none)->status, GRPC_INVALID_ARGUMENT);
    test_clock_pass(9000);
    assert_false(sw_list_empty(&control.jobs));
    test_clock_pass(2000);
    assert_true(sw_list_empty(&control.jobs));
}

int main(void)
{
#define T(t) cmocka_unit_test_setup_teardown(t, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(build_starts_whatever_the_order_of_calls),
        T(empty_capability_build_succeeds_without_building),
        T(late_status_call_receives_earlier_progress),
        T(canceled_build_still_reports_its_steps),
        T(canceled_slow_status_call_resumes_the_build),
        T(errors_are_returned_by_control_solve),
        T(finished_job_is_freed_after_ten_seconds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
