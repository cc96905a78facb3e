/* SPDX-License-Identifier: Apache-2.0
 * build.c - the build routes. POST /build with the classic builder's protocol is translated here
 * for agent/build; BuildKit's requests are passed to agent/buildkit.
 *
 * A classic client sends the context as a tar and reads lines of JSON. An error before the first
 * line gets an HTTP error status. A later one is sent as the last line of the 200 response.
 *
 * Source: Engine API 1.44, ImageBuild; docker-cli's image build. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/build/build.h"
#include "agent/buildkit/buildkit.h"
#include "agent/registry/registry.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/crypto/secret.h"
#include "common/json/member.h"

#define TAGS_MAX 64

struct building {
    struct http_request *req;
    struct build *build;
    char *logins;       /* X-Registry-Config */
    struct sw_buf rest; /* an incomplete UTF-8 character at the end of the last output */
    struct image_ref *tags;
    size_t n_tags;
    bool started; /* the response has begun */
    bool quiet;
};

/* ---- the response ---- */

static size_t send_line(struct building *t, json_t *line)
{
    if (!t->started)
        http_stream_start(t->req, 200, "application/json");
    t->started = true;
    return http_stream_json(t->req, line);
}

/* Sends only complete UTF-8 characters. Invalid bytes become U+FFFD. */
static void send_text(struct building *t, const char *text, size_t len)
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
    if (out.len > 0 &&
        send_line(t, json_pack("{s:s}", "stream", sw_buf_str(&out))) > HTTP_STREAM_HIGH)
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
    if (!t->quiet && n > 0)
        send_text(t, text, (size_t)n);
}

static void on_step(void *arg, const struct build_step *s, enum build_step_state state)
{
    struct building *t = arg;

    if (s->at == 0)
        return;
    if (state == STEP_STARTED)
        send_format(t, "Step %u/%u : %s\n", s->at, s->all, s->text);
    else if (state == STEP_RUNNING)
        send_format(t, " ---> Running in %.12s\n", s->container);
    else if (state == STEP_CACHED)
        send_format(t, " ---> Using cache\n");
    if (s->image != NULL)
        send_format(t, " ---> %.12s\n", s->image + strlen("sha256:"));
    if (s->triggers > 0)
        send_format(t, "# Executing %zu build trigger%s\n", s->triggers,
                    s->triggers > 1 ? "s" : "");
}

static void on_output(void *arg, unsigned step, int stream, const void *p, size_t len)
{
    struct building *t = arg;

    (void)step;
    (void)stream;
    if (!t->quiet)
        send_text(t, p, len);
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
    sw_free(t->tags);
    sw_free(t);
}

static void report_success(struct building *t, const char *image)
{
    char name[IMAGE_REF_MAX + 32];

    send_format(t, "Successfully built %.12s\n", image + strlen("sha256:"));
    for (size_t i = 0; i < t->n_tags; i++) {
        image_ref_familiar(&t->tags[i], name);
        send_format(t, "Successfully tagged %s\n", name);
    }
}

static void on_done(void *arg, const char *image, const struct sw_err *err, int code)
{
    struct building *t = arg;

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
        send_line(t, json_pack("{s:{s:s}}", "aux", "ID", image));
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

/* ---- the options ---- */

/* Parses {"NAME":"value"}. Entries with a null value are skipped. */
static int read_pairs(const struct http_request *req, const char *name, struct sw_strs *out,
                      struct sw_err *err)
{
    const char *text = http_query(req, name);
    json_t *o =
        text != NULL && *text != '\0' ? json_loads(text, JSON_DECODE_ANY, NULL) : json_null();
    const char *key;
    json_t *value;

    if (o == NULL || (!json_is_object(o) && !json_is_null(o))) {
        json_decref(o);
        return sw_err_set(err, SW_E_INVALID, "%s: must be a JSON object with string values", name);
    }
    json_object_foreach(o, key, value)
    {
        if (json_is_string(value))
            sw_strs_take(out, sw_asprintf("%s=%s", key, json_string_value(value)));
    }
    json_decref(o);
    return sw_strs_failed(out) ? sw_err_set(err, -ENOMEM, "out of memory") : 0;
}

static bool is_among(const char *words, const char *word)
{
    size_t n = strlen(word);

    for (const char *s = strstr(words, word); s != NULL; s = strstr(s + 1, word)) {
        if ((s == words || s[-1] == ' ') && (s[n] == ' ' || s[n] == '\0'))
            return true;
    }
    return false;
}

/* Refuses the options that are not implemented, instead of silently ignoring them. */
static int refuse_unsupported(const struct http_request *req, struct sw_err *err)
{
    const char *platform = http_query(req, "platform");
    static const struct {
        const char *name;
        const char *accepted; /* space-separated values that are accepted */
    } others[] = {
        { "cpuperiod", "0" },
        { "cpuquota", "0" },
        { "cpushares", "0" },
        { "cpusetcpus", "" },
        { "cpusetmems", "" },
        { "cgroupparent", "" },
        { "memswap", "0" },
        { "ulimits", "null []" },
        { "outputs", "null []" },
        { "networkmode", "default bridge host none" }, /* other networks are not supported */
        { "securityopt", "null []" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(others); i++) {
        const char *value = http_query(req, others[i].name);

        if (value != NULL && *value != '\0' && !is_among(others[i].accepted, value))
            return sw_err_set(err, SW_E_UNSUPPORTED, "%s of a build is not supported by swarmd",
                              others[i].name);
    }
    if (platform != NULL && *platform != '\0' && strcmp(platform, "linux") != 0 &&
        !build_is_here(platform))
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "building for platform %s is not supported by swarmd: this node is %s",
                          platform, build_platform());
    return 0;
}

static int read_tags(const struct http_request *req, struct image_ref *tags, size_t *n,
                     struct sw_err *err)
{
    const char *name;

    for (size_t i = 0; (name = http_query_nth(req, "t", i)) != NULL; i++) {
        if (*name == '\0')
            continue;
        if (*n == TAGS_MAX)
            return sw_err_set(err, SW_E_INVALID, "more than %d tags", TAGS_MAX);
        if (image_ref_parse(&tags[*n], name, err) < 0)
            return err->code;
        image_ref_default_tag(&tags[(*n)++]);
    }
    return 0;
}

static int read_options(const struct http_request *req, struct build_options *o,
                        struct image_ref *tags, struct sw_err *err)
{
    const char *host;
    int r = refuse_unsupported(req, err);

    o->dockerfile = http_query(req, "dockerfile");
    o->remote = http_query(req, "remote");
    o->squash = http_query_bool(req, "squash", false);
    o->target = http_query(req, "target");
    o->network = http_query(req, "networkmode");
    o->no_cache = http_query_bool(req, "nocache", false);
    o->pull = http_query_bool(req, "pull", false);
    o->tags = tags;
    for (size_t i = 0; r == 0 && (host = http_query_nth(req, "extrahosts", i)) != NULL; i++) {
        sw_strs_add(&o->hosts, host);
        if (strchr(host, ':') == NULL)
            r = sw_err_set(err, SW_E_INVALID, "bad format for add-host: \"%s\"", host);
    }
    if (r == 0)
        r = read_pairs(req, "buildargs", &o->args, err);
    if (r == 0)
        r = read_pairs(req, "labels", &o->labels, err);
    if (r == 0)
        r = http_query_int(req, "memory", 0, &o->memory_bytes, err);
    if (r == 0)
        r = http_query_int(req, "shmsize", 0, &o->shm_bytes, err);
    return r == 0 ? read_tags(req, tags, &o->n_tags, err) : r;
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
    struct image_ref *tags = sw_calloc(TAGS_MAX, sizeof(*tags));
    struct building *t = sw_calloc(1, sizeof(*t));
    const char *logins = http_header(req, "X-Registry-Config");
    struct build_options o = { .serial = true };
    struct sw_err err;
    int r = t != NULL && tags != NULL ? read_options(req, &o, tags, &err)
                                      : sw_err_set(&err, -ENOMEM, "out of memory");

    if (r == 0) {
        t->req = req;
        t->quiet = http_query_bool(req, "q", false);
        t->tags = sw_steal(tags);
        t->n_tags = o.n_tags;
        t->logins = logins != NULL ? sw_strdup(logins) : NULL;
        r = build_start(&t->build, n->builds, &o, &events, t, &err);
    }
    sw_strs_fini(&o.args);
    sw_strs_fini(&o.labels);
    sw_strs_fini(&o.hosts);
    sw_free(tags);
    if (r < 0) {
        if (t != NULL)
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

    if (version != NULL && strcmp(version, "2") == 0)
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
