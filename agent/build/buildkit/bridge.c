/* SPDX-License-Identifier: Apache-2.0
 * bridge.c - builds that a client drives through the Control and LLBBridge gRPC services.
 *
 * How it works: a struct job collects the calls that carry the same build ID, and the first of them
 * creates it. A Control.Solve that names a frontend starts the build at once. Otherwise the build
 * starts when three calls have arrived, in any order: LLBBridge.Solve (the frontend and its
 * options), LLBBridge.Return (the result that the client selects) and Control.Solve (the exporter).
 * If Return selects no result, the job succeeds without building; clients send such an empty build
 * first to query the capabilities.
 *
 *   collecting calls --complete--> BUILDING -> ENDED --10 s, for a late Status call--> freed
 *
 * Source: moby/buildkit client/{solve,build}.go, frontend/gateway/grpcclient/client.go. */
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "agent/build/buildkit/control_priv.h"
#include "agent/build/buildkit/options.h"
#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/io/timer.h"
#include "proto/pb.h"

#define KEEP_MS      10000             /* an idle job is freed after this time */
#define EARLY_MAX    ((size_t)4 << 20) /* limit on progress buffered before the first Status call */
#define REQUESTS_MAX 16

struct job {
    struct sw_list link;
    struct control *all;
    char *ref;
    struct sw_timer idle;

    struct control_call *solve; /* Control.Solve, until it is answered */
    Buildkit__SolveRequest *req;
    /* LLBBridge.Solve requests; the result ID of each is @ref followed by its index */
    Buildkit__FrontendRequest *requests[REQUESTS_MAX];
    size_t n_requests;
    bool returned;
    size_t selected;          /* index of the request that Return selected; REQUESTS_MAX if none */
    Buildkit__Status *failed; /* the error that the client reported in Return, or NULL */

    struct solve *build;
    struct sw_list watchers; /* Control.Status */
    /* progress from before the first Status call: 4-byte length, message, ... */
    struct sw_buf early;
    bool watched;
    bool ended;
};

/* ---- jobs ------------------------------------------------------------------------------------ */

static void abort_call(struct control_call *c)
{
    sw_list_del(&c->link);
    grpc_cancel(c->grpc);
    sw_free(c);
}

static void job_free(struct job *j)
{
    sw_list_del(&j->link);
    if (j->build != NULL)
        solve_cancel(j->build);
    if (j->solve != NULL)
        abort_call(j->solve);
    sw_list_each_safe(l, &j->watchers) abort_call(sw_list_entry(l, struct control_call, link));
    for (size_t i = 0; i < j->n_requests; i++)
        pb_free(j->requests[i]);
    sw_timer_fini(&j->idle);
    sw_buf_fini(&j->early);
    pb_free(j->failed);
    pb_free(j->req);
    sw_free(j->ref);
    sw_free(j);
}

void jobs_free(struct control *all)
{
    sw_list_each_safe(l, &all->jobs) job_free(sw_list_entry(l, struct job, link));
}

static void on_idle(void *arg)
{
    job_free(arg);
}

/* Runs the idle timer while the job has neither a pending Control.Solve nor a running build. */
static void update_idle_timer(struct job *j)
{
    if (j->solve == NULL && j->build == NULL)
        sw_timer_start(&j->idle, KEEP_MS);
    else
        sw_timer_stop(&j->idle);
}

/* Returns the job for @ref, which is created if necessary. */
static struct job *job_find(struct control *all, const char *ref)
{
    struct job *j;

    sw_list_each(l, &all->jobs)
    {
        j = sw_list_entry(l, struct job, link);
        if (strcmp(j->ref, ref) == 0)
            return j;
    }
    j = sw_calloc(1, sizeof(*j));
    j->all = all;
    j->selected = REQUESTS_MAX;
    sw_list_init(&j->watchers);
    sw_list_push_back(&all->jobs, &j->link);
    j->ref = sw_strdup(ref);
    sw_timer_init(&j->idle, all->host->loop, on_idle, j);
    update_idle_timer(j);
    return j;
}

/* Returns the job that an LLBBridge call belongs to. On NULL the call has been failed and freed. */
static struct job *job_of(struct control_call *c)
{
    const char *ref = grpc_meta(c->grpc, "buildkit-controlapi-buildid", 0, NULL);
    struct job *j = ref != NULL ? job_find(c->all, ref) : NULL;

    if (ref == NULL)
        control_refuse(c, GRPC_INVALID_ARGUMENT, "the call has no build ID");
    return j;
}

/* ---- Control.Status -------------------------------------------------------------------------- */

static void keep_early(struct job *j, const struct sw_buf *m)
{
    uint32_t len = (uint32_t)m->len;

    if (j->early.len + m->len > EARLY_MAX ||
        sw_buf_reserve(&j->early, sizeof(len) + m->len) == NULL)
        return;
    sw_buf_add(&j->early, &len, sizeof(len));
    sw_buf_add(&j->early, m->data, m->len);
}

static void on_progress(void *arg, const Buildkit__StatusResponse *status)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf m = SW_BUF_INIT;
    struct job *j = arg;
    bool high = false;

    if (pb_pack(status, &m) < 0)
        return;
    if (!j->watched)
        keep_early(j, &m);
    sw_list_each(l, &j->watchers)
    {
        const struct control_call *c = sw_list_entry(l, struct control_call, link);

        high = grpc_send(c->grpc, m.data, m.len) > GRPC_HIGH || high;
    }
    if (high && j->build != NULL)
        solve_pause(j->build, true); /* backpressure: the client reads too slowly */
}

/* A Status call has drained or ended. If another one is still slow, the next progress message
 * pauses the build again. */
static void resume_build(struct control_call *c)
{
    if (c->job != NULL && c->job->build != NULL)
        solve_pause(c->job->build, false);
}

static void end_watchers(struct job *j)
{
    sw_list_each_safe(l, &j->watchers)
        control_end(sw_list_entry(l, struct control_call, link), GRPC_OK, NULL, NULL);
}

static void on_status(struct control_call *c, const void *p, size_t len)
{
    Buildkit__StatusRequest *req = control_read(c, &buildkit__status_request__descriptor, p, len);
    struct job *j = req != NULL ? job_find(c->all, req->ref) : NULL;
    uint32_t n = 0;

    if (req == NULL)
        return;
    pb_free(req);
    c->job = j;
    sw_list_push_back(&j->watchers, &c->link);
    j->watched = true;
    for (size_t at = 0; at + sizeof(n) <= j->early.len; at += sizeof(n) + n) {
        memcpy(&n, j->early.data + at, sizeof(n));
        (void)grpc_send(c->grpc, j->early.data + at + sizeof(n), n);
    }
    sw_buf_fini(&j->early);
    if (j->ended)
        end_watchers(j);
}

/* ---- completion ------------------------------------------------------------------------------ */

/* Encodes a google.rpc.Status that carries the Dockerfile and the failing line range, which clients
 * print as an excerpt. @out stays empty if the failure has no line. */
static void encode_error_source(const struct solve_failure *f, struct sw_buf *out)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_base64_encode(f->source.text, f->source.len);
    Buildkit__Status status = BUILDKIT__STATUS__INIT;
    Buildkit__Any any = BUILDKIT__ANY__INIT;
    Buildkit__Any *details[] = { &any };
    static char url[] = "github.com/moby/buildkit/errdefs.Source+json";
    json_t *o;
    char *json;

    if (f->line == 0)
        return;
    o = json_pack("{s:{s:s, s:s, s:s}, s:[{s:{s:i}, s:{s:i}}]}", "info", "filename", f->source.name,
                  "data", text, "language", "Dockerfile", "ranges", "start", "line", (int)f->line,
                  "end", "line", (int)f->end_line);
    json = json_dumps(o, JSON_COMPACT);
    json_decref(o);
    if (json == NULL)
        return;
    any.type_url = url;
    any.value.data = (uint8_t *)json;
    any.value.len = strlen(json);
    status.code = GRPC_UNKNOWN;
    status.message = (char *)(uintptr_t)f->err.msg;
    status.details = details;
    status.n_details = 1;
    (void)pb_pack(&status, out);
    free(json); /* allocated by jansson */
}

static void answer_failure(struct control_call *c, const struct solve_failure *f)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf details = SW_BUF_INIT;

    encode_error_source(f, &details);
    control_end(c, GRPC_UNKNOWN, f->err.msg, details.len > 0 ? &details : NULL);
}

static void answer_success(struct control_call *c, const char *image, const char *names,
                           const char *report)
{
    const char *const values[] = { image, image, names, report };
    Buildkit__SolveResponse m = BUILDKIT__SOLVE_RESPONSE__INIT;
    static char keys[][32] = { "containerimage.digest", "containerimage.config.digest",
                               "image.name", "swarm.build" };
    Buildkit__Pair pairs[SW_ARRAY_LEN(keys)];
    Buildkit__Pair *all[SW_ARRAY_LEN(keys)];

    for (size_t i = 0; *image != '\0' && i < SW_ARRAY_LEN(keys); i++) {
        buildkit__pair__init(&pairs[i]);
        pairs[i].key = keys[i];
        pairs[i].value = (char *)(uintptr_t)values[i];
        if (values[i] != NULL && *values[i] != '\0')
            all[m.n_exporter_response++] = &pairs[i];
    }
    m.exporter_response = all;
    control_reply(c, &m);
}

static void end(struct job *j)
{
    j->ended = true;
    end_watchers(j);
    update_idle_timer(j);
}

static void on_done(void *arg, const char *image, const char *names, const char *report,
                    const struct solve_failure *failure)
{
    struct job *j = arg;
    struct control_call *c = sw_steal(j->solve);

    j->build = NULL;
    if (c != NULL && failure != NULL)
        answer_failure(c, failure);
    else if (c != NULL)
        answer_success(c, image, names, report);
    end(j);
}

/* ---- starting a build ------------------------------------------------------------------------ */

static void begin(struct job *j)
{
    static const struct solve_events events = { .progress = on_progress, .done = on_done };
    struct solve_failure f = { .line = 0 };

    if (j->selected < j->n_requests) { /* use the frontend and options of LLBBridge.Solve */
        Buildkit__FrontendRequest *selected = j->requests[j->selected];
        const Buildkit__SolveRequest old = *j->req;

        j->req->frontend = selected->frontend;
        j->req->frontend_attrs = selected->frontend_opt;
        j->req->n_frontend_attrs = selected->n_frontend_opt;
        selected->frontend = old.frontend;
        selected->frontend_opt = old.frontend_attrs;
        selected->n_frontend_opt = old.n_frontend_attrs;
    }
    if (solve_start(&j->build, j->all->host, j->req, &events, j, &f.err) == 0)
        j->req = NULL;
    else
        on_done(j, NULL, NULL, NULL, &f);
}

static void begin_if_complete(struct job *j)
{
    struct control_call *c = j->solve;

    if (c == NULL || j->build != NULL || j->req == NULL)
        return;
    if (*j->req->frontend != '\0') {
        begin(j);
        return;
    }
    if (!j->returned)
        return;
    if (j->failed != NULL) {
        j->solve = NULL;
        control_refuse(c, j->failed->code != 0 ? j->failed->code : GRPC_UNKNOWN,
                       j->failed->message);
        end(j);
    } else if (j->selected < j->n_requests) {
        begin(j);
    } else {
        on_done(j, "", "", NULL, NULL);
    }
}

static void on_solve(struct control_call *c, const void *p, size_t len)
{
    Buildkit__SolveRequest *req = control_read(c, &buildkit__solve_request__descriptor, p, len);
    struct job *j = req != NULL ? job_find(c->all, req->ref) : NULL;

    if (req == NULL)
        return;
    if (j->solve != NULL || j->build != NULL || j->ended) {
        pb_free(req);
        control_refuse(c, GRPC_INVALID_ARGUMENT, "a build with this ID has already been started");
        return;
    }
    c->job = j;
    j->solve = c;
    j->req = req;
    update_idle_timer(j);
    begin_if_complete(j);
}

/* The client canceled Control.Solve (Ctrl-C) or disconnected. */
static void on_solve_left(struct control_call *c)
{
    struct job *j = c->job;
    struct solve *build = j != NULL ? j->build : NULL;

    if (j == NULL)
        return;
    j->solve = NULL;
    if (build != NULL)
        solve_cancel(build); /* also reports the running steps as ended to Status calls */
    j->build = NULL;
    end(j);
}

/* ---- LLBBridge ------------------------------------------------------------------------------- */

/* Announces the frontend capabilities. Without "return" the client never calls Return. For the
 * capabilities that are omitted, the client itself rejects the features that depend on them. */
static void on_ping(struct control_call *c, const void *p, size_t len)
{
    static char names[][32] = { "solve.base",
                                "return",
                                "proto.refarray",
                                "frontend.caps",
                                "importcaches",
                                "gateway.solve.metadata",
                                "gateway.solve.evaluate" };
    static char free_space[] = "gc.freespacefilter"; /* prune --max-used-space, --min-free-space */
    Buildkit__Capability solver = BUILDKIT__CAPABILITY__INIT;
    Buildkit__Capability *of_solver[] = { &solver };
    Buildkit__PongResponse m = BUILDKIT__PONG_RESPONSE__INIT;
    Buildkit__Capability caps[SW_ARRAY_LEN(names)];
    Buildkit__Capability *all[SW_ARRAY_LEN(names)];
    Buildkit__Worker *workers[] = { control_worker() };

    (void)p;
    (void)len;
    if (job_of(c) == NULL)
        return;
    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        buildkit__capability__init(&caps[i]);
        caps[i].id = names[i];
        caps[i].enabled = true;
        all[i] = &caps[i];
    }
    solver.id = free_space;
    solver.enabled = true;
    m.llb = of_solver;
    m.n_llb = 1;
    m.frontend = all;
    m.n_frontend = SW_ARRAY_LEN(names);
    m.workers = workers;
    m.n_workers = 1;
    control_reply(c, &m);
}

static int check(const Buildkit__FrontendRequest *w, struct sw_err *err)
{
    struct options o = { 0 };
    int r = w->definition.len > 0 || w->n_frontend_inputs > 0
                ? sw_err_set(err, SW_E_UNSUPPORTED, "building from LLB is not supported by swarmd")
                : options_read(&o, w->frontend, w->frontend_opt, w->n_frontend_opt, err);

    options_fini(&o);
    return r;
}

/* LLBBridge.Solve only records the request and returns a result ID. A failure of the build is
 * reported later, by Control.Solve. */
static void on_frontend_solve(struct control_call *c, const void *p, size_t len)
{
    Buildkit__FrontendResponse m = BUILDKIT__FRONTEND_RESPONSE__INIT;
    Buildkit__Result result = BUILDKIT__RESULT__INIT;
    Buildkit__Ref ref = BUILDKIT__REF__INIT;
    struct job *j = job_of(c);
    Buildkit__FrontendRequest *w =
        j != NULL ? control_read(c, &buildkit__frontend_request__descriptor, p, len) : NULL;
    SW_CLEANUP(sw_free_ptr) char *id = NULL;
    struct sw_err err;

    if (w == NULL)
        return;
    if (check(w, &err) < 0 || j->n_requests == REQUESTS_MAX) {
        pb_free(w);
        control_refuse(c, GRPC_UNKNOWN,
                       j->n_requests == REQUESTS_MAX ? "too many results in one build" : err.msg);
        return;
    }
    id = sw_asprintf("%s%zu", j->ref, j->n_requests);
    j->requests[j->n_requests++] = w;
    ref.id = id;
    result.ref = &ref;
    m.result = &result;
    control_reply(c, &m);
}

static size_t selected_index(const struct job *j, const Buildkit__Result *r)
{
    const char *id = r == NULL ? "" : r->ref != NULL ? r->ref->id : r->old_ref;
    size_t n = strlen(j->ref);
    uint64_t i = strncmp(id, j->ref, n) == 0 ? sw_uint_or(id + n, REQUESTS_MAX) : REQUESTS_MAX;

    return i < j->n_requests ? (size_t)i : REQUESTS_MAX;
}

static void on_return(struct control_call *c, const void *p, size_t len)
{
    Buildkit__Ref empty = BUILDKIT__REF__INIT; /* encodes as an empty message */
    struct job *j = job_of(c);
    Buildkit__ReturnRequest *req =
        j != NULL ? control_read(c, &buildkit__return_request__descriptor, p, len) : NULL;

    if (req == NULL)
        return;
    control_reply(c, &empty);
    if (!j->returned) {
        j->returned = true;
        j->selected = selected_index(j, req->result);
        j->failed = req->error;
        req->error = NULL;
    }
    pb_free(req);
    begin_if_complete(j);
}

const struct control_method bridge_methods[] = {
    { "/moby.buildkit.v1.Control/Solve", on_solve, on_solve_left, NULL },
    { "/moby.buildkit.v1.Control/Status", on_status, resume_build, resume_build },
    { "/moby.buildkit.v1.frontend.LLBBridge/Ping", on_ping, NULL, NULL },
    { "/moby.buildkit.v1.frontend.LLBBridge/Solve", on_frontend_solve, NULL, NULL },
    { "/moby.buildkit.v1.frontend.LLBBridge/Return", on_return, NULL, NULL },
    { 0 },
};
