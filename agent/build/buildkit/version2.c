/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/buildkit/version2.h"

#include <errno.h>
#include <jansson.h>
#include <string.h>

#include "agent/build/buildkit/session.h"
#include "agent/build/buildkit/solve.h"
#include "agent/build/buildkit/version2_query.h"
#include "agent/image/ref.h"
#include "agent/image/registry/registry.h"
#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/base/list.h"
#include "common/base/macro.h"
#include "common/base/strs.h"
#include "common/http/docker.h"
#include "common/http/http.h"
#include "common/io/timer.h"
#include "proto/pb.h"

#define HELD_MAX  64 /* lines; see building.held */
#define ENDED_MAX 64 /* build IDs; see version2.ended */

struct version2 {
    const struct solve_host *host;
    struct sw_list list;
    struct sw_list uploads;
    struct sw_list refusals;
    struct sw_strs ended; /* IDs of the builds that ended before their upload arrived */
};

/* A context from the client's standard input is sent in a separate POST /build request, which may
 * arrive before or after the request that starts the build. */
struct upload_request {
    struct sw_list link;
    struct http_request *req;
    struct building *to; /* NULL until the build asks for its context */
    struct sw_timer late;
    const char *id; /* build ID; points into @req */
};

struct building {
    struct sw_list link;
    struct version2 *all;
    bool wants_context;
    bool awaits_upload; /* the client announced an upload, and none has been paired yet */
    struct upload_request *upload;
    struct http_request *req;
    struct solve *solve;
    char *id; /* build ID, for POST /build/cancel and uploads */
    bool quiet;
    bool has_context; /* the body of @req is the context */
    /* Lines that wait for the end of that body, since it cannot be read once the response has
     * begun. NULL from then on. */
    json_t *held;
};

/* ---- the response stream --------------------------------------------------------------------- */

static void upload_free(struct upload_request *u)
{
    if (u->to != NULL)
        u->to->upload = NULL;
    sw_list_del(&u->link);
    sw_timer_fini(&u->late);
    sw_free(u);
}

static void upload_answer(struct upload_request *u)
{
    struct http_request *req = u->req;

    upload_free(u);
    http_reply_empty(req, 200);
}

/* The client waits for the responses to both requests, so the upload of a build that has ended
 * without reading it is answered now, or as soon as it arrives. */
static void upload_discard(struct version2 *all, const char *id)
{
    sw_list_each(l, &all->uploads)
    {
        struct upload_request *u = sw_list_entry(l, struct upload_request, link);

        if (u->to == NULL && strcmp(u->id, id) == 0) {
            upload_answer(u);
            return;
        }
    }
    if (all->ended.n == ENDED_MAX)
        sw_strs_remove(&all->ended, 0);
    sw_strs_add(&all->ended, id);
}

static void building_free(struct building *b)
{
    if (b->upload != NULL)
        upload_answer(b->upload);
    else if (b->awaits_upload)
        upload_discard(b->all, b->id);
    sw_list_del(&b->link);
    json_decref(b->held);
    sw_free(b->id);
    sw_free(b);
}

static void start_response(struct building *b)
{
    json_auto_t *held = sw_steal(b->held);

    if (held != NULL)
        http_stream_start(b->req, 200, "application/json");
    for (size_t i = 0; i < json_array_size(held); i++)
        (void)http_stream_json(b->req, json_incref(json_array_get(held, i)));
}

static void on_progress(void *arg, const Buildkit__StatusResponse *status)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf m = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *text = NULL;
    struct building *b = arg;
    json_t *line;

    if (pb_pack(status, &m) < 0)
        return;
    text = sw_base64_encode(m.data, m.len);
    line = json_pack("{s:s, s:s}", "id", "moby.buildkit.trace", "aux", text);
    if (line == NULL)
        return;
    if (json_array_size(b->held) == HELD_MAX) /* the archive has ended, but not the body */
        start_response(b);
    if (b->held != NULL)
        (void)json_array_append_new(b->held, line);
    else if (http_stream_json(b->req, line) > HTTP_STREAM_HIGH)
        solve_pause(b->solve, true); /* backpressure: the client reads too slowly */
}

static void on_drained(struct http_request *req, void *arg)
{
    (void)req;
    solve_pause(((struct building *)arg)->solve, false);
}

static void send_error(struct http_request *req, const char *text)
{
    (void)http_stream_json(
        req, json_pack("{s:{s:s}, s:s}", "errorDetail", "message", text, "error", text));
}

static void on_done(void *arg, const char *image, const char *names, const char *report,
                    const struct solve_failure *failure)
{
    struct building *b = arg;

    (void)report;
    start_response(b);
    if (failure != NULL)
        send_error(b->req, failure->err.msg);
    else if (*image != '\0')
        (void)http_stream_json(
            b->req, json_pack("{s:s, s:{s:s}}", "id", "moby.image.id", "aux", "ID", image));
    if (failure == NULL && b->quiet) /* with --quiet the client prints only "stream" messages */
        (void)http_stream_json(b->req, json_pack("{s:s+}", "stream", image, "\n"));
    while (failure == NULL && !b->quiet && *names != '\0') {
        size_t n = strcspn(names, ",");
        SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("%.*s", (int)n, names);

        (void)http_stream_json(b->req, json_pack("{s:s++}", "stream", "Successfully tagged ",
                                                 sw_image_name_familiar(name), "\n"));
        names += n + (names[n] == ',');
    }
    http_stream_end(b->req);
    building_free(b);
}

static void on_gone(struct http_request *req, void *arg)
{
    struct building *b = arg;

    solve_cancel(b->solve);
    building_free(b);
    http_abort(req);
}

static char *on_login(void *arg, const char *reference)
{
    const char *logins = http_header(((const struct building *)arg)->req, "X-Registry-Config");

    return logins != NULL ? registry_auth_of(logins, reference) : NULL;
}

/* ---- a context in the body of the request ---------------------------------------------------- */

static void on_body(struct http_request *req, const void *data, size_t len, void *arg)
{
    struct building *b = arg;

    if (!solve_context(b->solve, data, len))
        http_body_pause(req);
    if (len == 0)
        start_response(b);
}

/* ---- a context on standard input ------------------------------------------------------------- */

#define UPLOAD         "upload-request:"
#define UPLOAD_WAIT_MS 10000 /* longer than a build waits for its session */

static void on_upload(struct http_request *req, const void *data, size_t len, void *arg)
{
    struct upload_request *u = arg;

    if (!solve_context(u->to->solve, data, len))
        http_body_pause(req);
    if (len == 0)
        upload_answer(u);
}

static void on_upload_gone(struct http_request *req, void *arg)
{
    struct upload_request *u = arg;
    struct building *b = u->to;

    upload_free(u);
    http_abort(req);
    if (b == NULL)
        return;
    solve_cancel(b->solve); /* a partial context is unusable */
    send_error(b->req, "the client did not send the whole build context");
    http_stream_end(b->req);
    building_free(b);
}

/* Pairs each build that is waiting for its context with the upload that has the same ID. */
static void connect_uploads(struct version2 *all)
{
    sw_list_each(l, &all->uploads)
    {
        struct upload_request *u = sw_list_entry(l, struct upload_request, link);

        sw_list_each(k, &all->list)
        {
            struct building *b = sw_list_entry(k, struct building, link);

            if (u->to != NULL || !b->wants_context || b->has_context || b->upload != NULL ||
                strcmp(b->id, u->id) != 0)
                continue;
            u->to = b;
            b->upload = u;
            b->awaits_upload = false;
            sw_timer_stop(&u->late);
            http_on_body(u->req, on_upload, u);
        }
    }
}

static void on_context(void *arg)
{
    struct building *b = arg;
    const bool first = !b->wants_context;

    b->wants_context = true;
    if (b->has_context && first)
        http_on_body(b->req, on_body, b);
    else if (b->has_context)
        http_body_resume(b->req);
    else if (b->upload != NULL)
        http_body_resume(b->upload->req);
    else
        connect_uploads(b->all);
}

static void on_upload_timeout(void *arg)
{
    struct upload_request *u = arg;
    struct http_request *req = u->req;

    upload_free(u);
    http_reply_error(req, 404, "no build has asked for this build context");
}

/* Returns whether @id was in the list. */
static bool ended_remove(struct version2 *all, const char *id)
{
    const size_t i = sw_strs_index(&all->ended, id);

    if (i == all->ended.n)
        return false;
    sw_strs_remove(&all->ended, i);
    return true;
}

static void take_upload(struct version2 *all, struct http_request *req, const char *id)
{
    struct upload_request *u;

    if (ended_remove(all, id)) {
        http_reply_empty(req, 200);
        return;
    }
    u = sw_calloc(1, sizeof(*u));
    *u = (struct upload_request){ .req = req, .id = id };
    sw_list_push_back(&all->uploads, &u->link);
    sw_timer_init(&u->late, all->host->loop, on_upload_timeout, u);
    sw_timer_start(&u->late, UPLOAD_WAIT_MS);
    http_on_close(req, on_upload_gone, u);
    connect_uploads(all);
}

/* ---- starting a build ------------------------------------------------------------------------ */

struct refusal {
    struct sw_list link;
    struct http_request *req;
    struct sw_err err;
    struct session_wait *waiting;
};

static void refusal_end(struct refusal *f, bool gone)
{
    struct http_request *req = f->req;
    const struct sw_err err = f->err;

    sw_list_del(&f->link);
    sessions_unwait(f->waiting);
    sw_free(f);
    if (gone)
        http_abort(req);
    else
        http_reply_err(req, &err);
}

static void on_refused_gone(struct http_request *req, void *arg)
{
    (void)req;
    refusal_end(arg, true);
}

static void on_refused_session(void *arg, struct session *session, const struct sw_err *err)
{
    struct refusal *f = arg;

    (void)err;
    f->waiting = NULL;
    session_unref(session);
    refusal_end(f, false);
}

/* These clients hang forever if they close their session before it has started serving. The error
 * is therefore delayed until sessions_wait() has completed. */
static void refuse(struct version2 *all, struct http_request *req, const struct sw_err *err)
{
    const char *session = http_query(req, "session");
    struct refusal *f = session != NULL && *session != '\0' ? sw_calloc(1, sizeof(*f)) : NULL;
    struct session_wait *waiting;

    if (f == NULL) {
        http_reply_err(req, err);
        return;
    }
    f->req = req;
    f->err = *err;
    sw_list_push_back(&all->refusals, &f->link);
    http_on_close(req, on_refused_gone, f);
    waiting = sessions_wait(all->host->sessions, session, on_refused_session, f);
    if (waiting != NULL) /* otherwise on_refused_session() has run and may have freed f */
        f->waiting = waiting;
}

static void start_build(struct version2 *all, struct http_request *req, const char *id)
{
    static const struct solve_events events = {
        .progress = on_progress, .context = on_context, .login = on_login, .done = on_done
    };
    SW_CLEANUP(pb_free_ptr)
    Buildkit__SolveRequest *m = pb_new(&buildkit__solve_request__descriptor);
    struct building *b = sw_calloc(1, sizeof(*b));
    const char *remote = http_query(req, "remote");
    const bool has_upload = remote != NULL && strcmp(remote, "upload-request") == 0;
    struct sw_err err;
    int r = version2_query(m, req, &err);

    (void)ended_remove(all, id); /* a library may use an ID again */
    sw_list_push_back(&all->list, &b->link);
    if (r == 0) {
        b->all = all;
        b->req = req;
        b->quiet = http_query_bool(req, "q", false);
        b->id = sw_strdup(id);
        b->has_context = version2_has_context(req);
        b->held = json_array();
        r = solve_start(&b->solve, all->host, m, &events, b, &err);
    }
    if (r < 0) {
        building_free(b);
        if (has_upload)
            upload_discard(all, id);
        refuse(all, req, &err);
        return;
    }
    m = NULL;
    b->awaits_upload = has_upload;
    http_on_close(req, on_gone, b);
    http_on_drain(req, on_drained, b);
    if (!b->has_context)
        start_response(b);
}

void version2_build(struct version2 *all, struct http_request *req)
{
    const char *id = http_query(req, "buildid");

    if (id != NULL && strncmp(id, UPLOAD, strlen(UPLOAD)) == 0)
        take_upload(all, req, id + strlen(UPLOAD));
    else
        start_build(all, req, id != NULL ? id : "");
}

/* ---- cancellation and lifecycle -------------------------------------------------------------- */

void version2_cancel(struct version2 *all, struct http_request *req)
{
    const char *id = http_query(req, "id");

    if (id == NULL || *id == '\0') {
        http_reply_error(req, 400, "build ID not provided");
        return;
    }
    sw_list_each_safe(l, &all->list)
    {
        struct building *b = sw_list_entry(l, struct building, link);

        if (strcmp(b->id, id) != 0)
            continue;
        solve_cancel(b->solve);
        start_response(b);
        send_error(b->req, "context canceled");
        http_stream_end(b->req);
        building_free(b);
        break;
    }
    http_reply_empty(req, 200);
}

struct version2 *version2_new(const struct solve_host *host)
{
    struct version2 *all = sw_calloc(1, sizeof(*all));

    all->host = host;
    sw_list_init(&all->list);
    sw_list_init(&all->uploads);
    sw_list_init(&all->refusals);
    return all;
}

void version2_free(struct version2 *all)
{
    if (all == NULL)
        return;
    sw_list_each_safe(l, &all->list)
    {
        struct building *b = sw_list_entry(l, struct building, link);

        on_gone(b->req, b);
    }
    sw_list_each_safe(l, &all->uploads)
    {
        struct upload_request *u = sw_list_entry(l, struct upload_request, link);

        on_upload_gone(u->req, u);
    }
    sw_list_each_safe(l, &all->refusals) refusal_end(sw_list_entry(l, struct refusal, link), true);
    sw_strs_fini(&all->ended);
    sw_free(all);
}
