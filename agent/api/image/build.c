/* SPDX-License-Identifier: Apache-2.0
 * build.c - the build routes. POST /build with the classic builder's protocol is translated here
 * for agent/build; BuildKit's requests are passed to agent/build/buildkit.
 *
 * A classic client sends the context as a tar and reads lines of JSON. An error before the first
 * line gets an HTTP error status. A later one is sent as the last line of the 200 response.
 *
 * Source: Engine API 1.51, ImageBuild; docker-cli's image build. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/api/image/build_query.h"
#include "agent/build/build.h"
#include "agent/build/buildkit/buildkit.h"
#include "agent/image/registry/registry.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/crypto/secret.h"
#include "common/json/member.h"

#define HELD_MAX ((size_t)1 << 20) /* bytes; see building.held */

struct building {
    struct http_request *req;
    struct build *build;
    char *logins;       /* X-Registry-Config */
    struct sw_buf rest; /* an incomplete UTF-8 character at the end of the last output */
    struct image_ref *tags;
    size_t n_tags;
    bool started; /* the response has begun */
    bool quiet;
    bool classic;       /* build_options.classic */
    struct sw_buf held; /* a quiet classic build: its latest output, which is sent if it fails */
    char container[13]; /* of the running step, or "" */
    char image[IMAGE_DIGEST_LEN + 1]; /* the current stage so far, or "" */
};

/* ---- the response ---- */

static size_t send_line(struct building *t, json_t *line)
{
    if (!t->started)
        http_stream_start(t->req, 200, "application/json");
    t->started = true;
    return http_stream_json(t->req, line);
}

static void hold(struct building *t, const struct sw_buf *text)
{
    if (t->held.len > HELD_MAX)
        sw_buf_clear(&t->held);
    sw_buf_add(&t->held, text->data, text->len);
}

/* Sends only complete UTF-8 characters. Invalid bytes become U+FFFD. */
static void send_text(struct building *t, const char *text, size_t len, bool red)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf in = t->rest;
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    const char *s;

    sw_buf_init(&t->rest);
    sw_buf_add(&in, text, len);
    s = sw_buf_str(&in);
    for (size_t at = 0; at < in.len;) {
        size_t n = sw_text_char_len(s + at);

        if (n == 0 && in.len - at < 4 && (s[at] & 0xc0) == 0xc0) {
            sw_buf_add(&t->rest, s + at, in.len - at);
            break;
        }
        if (n > 0)
            sw_buf_add(&out, s + at, n);
        else
            sw_buf_puts(&out, s[at] != '\0' ? "\xef\xbf\xbd" : "");
        at += n > 0 ? n : 1;
    }
    if (out.len == 0)
        return;
    if (t->quiet)
        hold(t, &out);
    else if (send_line(t, json_pack("{s:s++}", "stream", red ? "\033[91m" : "", sw_buf_str(&out),
                                    red ? "\033[0m" : "")) > HTTP_STREAM_HIGH &&
             t->build != NULL)
        build_pause(t->build, true); /* the client is slower than the command */
}

static void send_format(struct building *t, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

static void send_format(struct building *t, const char *fmt, ...)
{
    char text[1024];
    va_list ap;
    int n;

    va_start(ap, fmt);
    n = vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    if (n >= (int)sizeof(text)) { /* a long instruction */
        n = (int)sizeof(text) - 1;
        text[n - 1] = '\n';
    }
    if (n > 0)
        send_text(t, text, (size_t)n, false);
}

static void send_image_id(struct building *t, const char *image)
{
    send_line(t, json_pack("{s:{s:s}}", "aux", "ID", image));
}

/* Docker reports the ID of every stage. That of the last one follows in on_done(). */
static void end_stage(struct building *t)
{
    if (t->classic && !t->quiet && t->image[0] != '\0')
        send_image_id(t, t->image);
    t->image[0] = '\0';
}

static void on_step(void *arg, const struct build_step *s, enum build_step_state state)
{
    struct building *t = arg;

    if (s->at == 0)
        return;
    if (state == STEP_STARTED && s->number == 1)
        end_stage(t);
    if (state == STEP_STARTED)
        send_format(t, "Step %u/%u : %s\n", s->at, s->all, s->text);
    else if (state == STEP_RUNNING)
        send_format(t, " ---> Running in %.12s\n", s->container);
    else if (state == STEP_CACHED)
        send_format(t, " ---> Using cache\n");
    else if (t->classic && t->container[0] != '\0' && !s->kept)
        send_format(t, "Removing intermediate container %s\n", t->container);
    (void)snprintf(t->container, sizeof(t->container), "%.12s",
                   state == STEP_RUNNING ? s->container : "");
    if (s->image != NULL) {
        send_format(t, " ---> %.12s\n", s->image + strlen("sha256:"));
        memcpy(t->image, s->image, sizeof(t->image));
    }
    if (s->triggers > 0)
        send_format(t, "# Executing %zu build trigger%s\n", s->triggers,
                    s->triggers > 1 ? "s" : "");
}

static void on_output(void *arg, unsigned step, int stream, const void *p, size_t len)
{
    struct building *t = arg;

    (void)step;
    send_text(t, p, len, t->classic && stream == 2);
}

static void on_warning(void *arg, const char *text, unsigned line)
{
    if (line == 0) /* warnings with a line are build checks, which only BuildKit shows */
        send_format(arg, "%s\n", text);
}

static void on_output_sent(struct http_request *req, void *arg)
{
    (void)req;
    build_pause(((struct building *)arg)->build, false);
}

static void on_ask(void *arg, struct build_ask *ask)
{
    const struct building *t = arg;
    char *login = ask->kind == BUILD_ASK_LOGIN && t->logins != NULL
                      ? registry_auth_of(t->logins, ask->name)
                      : NULL;

    build_answer(t->build, ask, login, login != NULL ? strlen(login) : 0, NULL);
    if (login != NULL)
        sw_wipe(login, strlen(login));
    sw_free(login);
}

static void building_free(struct building *t)
{
    if (t->logins != NULL)
        sw_wipe(t->logins, strlen(t->logins));
    sw_free(t->logins);
    sw_buf_fini(&t->rest);
    sw_buf_fini(&t->held);
    sw_free(t->tags);
    sw_free(t);
}

static void report_success(struct building *t, const char *image)
{
    char name[IMAGE_REF_MAX + 32];

    send_image_id(t, image);
    send_format(t, "Successfully built %.12s\n", image + strlen("sha256:"));
    for (size_t i = 0; i < t->n_tags; i++) {
        image_ref_familiar(&t->tags[i], name);
        send_format(t, "Successfully tagged %s\n", name);
    }
}

static void on_done(void *arg, const char *image, const struct sw_err *err, int code)
{
    struct building *t = arg;

    t->build = NULL;
    if (err != NULL && t->classic && t->held.len > 0)
        send_line(t, json_pack("{s:s}", "stream", sw_buf_str(&t->held)));
    if (err != NULL && !t->started) {
        http_reply_err(t->req, err);
        building_free(t);
        return;
    }
    if (err != NULL) {
        json_t *detail = json_pack("{s:s}", "message", err->msg);

        if (code != 0)
            (void)json_object_set_new(detail, "code", json_integer(code));
        send_line(t, json_pack("{s:o, s:s}", "errorDetail", detail, "error", err->msg));
    } else {
        report_success(t, image);
        if (t->quiet)
            send_line(t, json_pack("{s:s+}", "stream", image, "\n"));
    }
    http_stream_end(t->req);
    building_free(t);
}

static void on_drained(void *arg)
{
    http_body_resume(((struct building *)arg)->req);
}

static void on_gone(struct http_request *req, void *arg)
{
    struct building *t = arg;

    build_cancel(t->build);
    building_free(t);
    http_abort(req);
}

static void on_body(struct http_request *req, const void *data, size_t len, void *arg)
{
    struct building *t = arg;

    if (len == 0)
        build_context_end(t->build);
    else if (build_context(t->build, data, len) > BUILD_CONTEXT_HIGH)
        http_body_pause(req);
}

static void build_classic(struct http_request *req, void *arg)
{
    static const struct build_events events = { .step = on_step,
                                                .output = on_output,
                                                .warning = on_warning,
                                                .drained = on_drained,
                                                .ask = on_ask,
                                                .done = on_done };
    const struct agent_api *n = arg;
    struct image_ref *tags = sw_calloc(BUILD_QUERY_TAGS_MAX, sizeof(*tags));
    struct building *t = sw_calloc(1, sizeof(*t));
    const char *logins = http_header(req, "X-Registry-Config");
    struct build_options o = { 0 };
    struct sw_err err;
    int r = build_query_read(req, &o, tags, &err);

    if (r == 0) {
        t->req = req;
        t->quiet = http_query_bool(req, "q", false);
        t->tags = sw_steal(tags);
        t->n_tags = o.n_tags;
        t->classic = o.classic;
        t->logins = sw_strdup(logins);
        r = build_start(&t->build, n->builds, &o, &events, t, &err);
    }
    build_options_fini(&o);
    sw_free(tags);
    if (r < 0) {
        building_free(t);
        http_reply_err(req, &err);
        return;
    }
    http_on_close(req, on_gone, t);
    http_on_drain(req, on_output_sent, t);
    http_on_body(req, on_body, t);
    if (http_body_length(req) == 0)
        build_context_end(t->build);
}

/* ---- routes ---------------------------------------------------------------------------------- */

static void on_build(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    const char *version = http_query(req, "version");
    struct sw_err err;

    if (build_query_check(req, &err) < 0)
        http_reply_err(req, &err);
    else if (version != NULL && strcmp(version, "2") == 0)
        buildkit_build(a->buildkit, req);
    else
        build_classic(req, arg);
}

static void on_cancel(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;

    buildkit_cancel(a->buildkit, req);
}

static void on_session(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;

    buildkit_session(a->buildkit, req);
}

static void on_grpc(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;

    buildkit_grpc(a->buildkit, req);
}

static const struct http_route routes[] = {
    { "POST", "/build", on_build, HTTP_BODY_STREAM, 0 },
    { "POST", "/build/cancel", on_cancel, HTTP_BODY_WHOLE, 0 },
    { "POST", "/session", on_session, HTTP_BODY_WHOLE, 0 },
    { "POST", "/grpc", on_grpc, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_build = { routes, SW_ARRAY_LEN(routes) };
