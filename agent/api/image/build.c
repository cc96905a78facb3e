/* SPDX-License-Identifier: Apache-2.0
 * build.c - the build routes. POST /build with the classic builder's protocol is translated here
 * for agent/build; BuildKit's requests are passed to agent/build/buildkit.
 *
 * A classic client sends the context as a tar and reads lines of JSON. An error before the first
 * line gets an HTTP error status. A later one is sent as the last line of the 200 response.
 *
 * Source: Engine API 1.51, ImageBuild; docker-cli's image build; moby
 * router/build/build_routes.go. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "agent/api/api_priv.h"
#include "agent/build/build.h"
#include "agent/build/buildkit/buildkit.h"
#include "agent/image/ref.h"
#include "agent/image/registry/registry.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/crypto/secret.h"
#include "common/http/http.h"
#include "common/json/member.h"

#define BUILD_QUERY_TAGS_MAX 64
#define HELD_MAX             ((size_t)1 << 20) /* bytes; see building.held */

struct building {
    struct http_request *req;
    struct build *build;
    char *logins;       /* X-Registry-Config */
    struct sw_buf rest; /* an incomplete UTF-8 character at the end of the last output */
    struct image_ref tags[BUILD_QUERY_TAGS_MAX];
    size_t n_tags;
    bool started; /* the response has begun */
    bool quiet;
    bool classic;       /* build_options.classic */
    struct sw_buf held; /* a quiet classic build: its latest output, which is sent if it fails */
    char container[13]; /* of the running step, or "" */
    char image[IMAGE_DIGEST_LEN + 1]; /* the current stage so far, or "" */
};

/* ---- the query ------------------------------------------------------------------------------- */

/* The value of a parameter, or NULL if it is absent or has one of the empty values. */
static const char *given(const struct http_request *req, const char *name)
{
    const char *value = http_query(req, name);

    return value != NULL && *value != '\0' && strcmp(value, "null") != 0 && strcmp(value, "[]") != 0
               ? value
               : NULL;
}

/* Refuses the parameters that neither builder supports. */
static int build_query_check(const struct http_request *req, struct sw_err *err)
{
    const char *version = given(req, "version");
    const char *isolation = given(req, "isolation");

    if (version != NULL && strcmp(version, "1") != 0 && strcmp(version, "2") != 0)
        return sw_err_set(err, SW_E_INVALID, "invalid version \"%.40s\"", version);
    if (isolation != NULL && strcasecmp(isolation, "default") != 0)
        return sw_err_set(err, SW_E_INVALID, "unsupported isolation: \"%.40s\"", isolation);
    if (given(req, "securityopt") != NULL)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "securityopt of a build is not supported by swarmd");
    return 0;
}

/* Parses {"NAME":"value"}. Entries with a null value are skipped. */
static int read_pairs(const struct http_request *req, const char *name, struct sw_strs *out,
                      struct sw_err *err)
{
    const char *text = http_query(req, name);
    json_auto_t *o =
        text != NULL && *text != '\0' ? json_loads(text, JSON_DECODE_ANY, NULL) : json_null();
    const char *key;
    json_t *value;

    if (!json_is_object(o) && !json_is_null(o))
        return sw_err_set(err, SW_E_INVALID, "%s: must be a JSON object with string values", name);
    json_object_foreach(o, key, value)
    {
        if (json_is_string(value))
            sw_strs_take(out, sw_asprintf("%s=%s", key, json_string_value(value)));
    }
    return 0;
}

static int read_tags(const struct http_request *req, struct image_ref *tags, size_t *n,
                     struct sw_err *err)
{
    const char *name;

    for (size_t i = 0; (name = http_query_nth(req, "t", i)) != NULL; i++) {
        if (*name == '\0')
            continue;
        if (*n == BUILD_QUERY_TAGS_MAX)
            return sw_err_set(err, SW_E_INVALID, "more than %d tags", BUILD_QUERY_TAGS_MAX);
        if (image_ref_parse(&tags[*n], name, err) < 0)
            return err->code;
        image_ref_default_tag(&tags[(*n)++]);
    }
    return 0;
}

static int read_cache_from(const struct http_request *req, struct sw_strs *out, struct sw_err *err)
{
    const char *text = given(req, "cachefrom");
    json_auto_t *list = text != NULL ? json_loads(text, 0, NULL) : NULL;
    bool good = text == NULL || json_is_array(list);

    for (size_t i = 0; good && i < json_array_size(list); i++) {
        good = json_is_string(json_array_get(list, i));
        if (good)
            sw_strs_add(out, json_string_value(json_array_get(list, i)));
    }
    if (!good)
        return sw_err_set(err, SW_E_INVALID, "cachefrom: must be a JSON array of strings");
    return 0;
}

enum kind { NUMBER, TEXT, JSON, REPEATED };

static const struct {
    const char *parameter;
    const char *member;
    enum kind kind;
} host_members[] = {
    { "memory", "Memory", NUMBER },           { "memswap", "MemorySwap", NUMBER },
    { "shmsize", "ShmSize", NUMBER },         { "cpushares", "CpuShares", NUMBER },
    { "cpuperiod", "CpuPeriod", NUMBER },     { "cpuquota", "CpuQuota", NUMBER },
    { "cpusetcpus", "CpusetCpus", TEXT },     { "cpusetmems", "CpusetMems", TEXT },
    { "cgroupparent", "CgroupParent", TEXT }, { "networkmode", "NetworkMode", TEXT },
    { "ulimits", "Ulimits", JSON },           { "extrahosts", "ExtraHosts", REPEATED },
};

/* Return: a new reference; NULL if the parameter is malformed. */
static json_t *value_of(const struct http_request *req, const char *name, enum kind kind)
{
    struct sw_err ignored;
    const char *text;
    json_t *list;
    int64_t n;

    if (kind == NUMBER)
        return http_query_int(req, name, 0, &n, &ignored) == 0 ? json_integer(n) : NULL;
    if (kind != REPEATED)
        return kind == TEXT ? json_string(http_query(req, name))
                            : json_loads(http_query(req, name), 0, NULL);
    list = json_array();
    for (size_t i = 0; (text = http_query_nth(req, name, i)) != NULL; i++) {
        if (json_array_append_new(list, json_string(text)) < 0) {
            json_decref(list);
            return NULL;
        }
    }
    return list;
}

static int read_host_config(const struct http_request *req, json_t *out, struct sw_err *err)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(host_members); i++) {
        const char *name = host_members[i].parameter;
        json_t *value;

        if (given(req, name) == NULL)
            continue;
        value = value_of(req, name, host_members[i].kind);
        if (value == NULL)
            return sw_err_set(err, SW_E_INVALID, "invalid value for %s", name);
        (void)json_object_set_new(out, host_members[i].member, value);
    }
    return 0;
}

static enum build_keep read_keep(const struct http_request *req)
{
    if (http_query_bool(req, "forcerm", false))
        return BUILD_KEEP_NONE;
    return given(req, "rm") == NULL || http_query_bool(req, "rm", true) ? BUILD_KEEP_FAILED
                                                                        : BUILD_KEEP_ALL;
}

/* @out must be zeroed, borrows from @req and @tags, and needs build_options_fini() even after a
 * failure. */
static int build_query_read(const struct http_request *req, struct build_options *out,
                            struct image_ref *tags, struct sw_err *err)
{
    out->dockerfile = http_query(req, "dockerfile");
    out->remote = http_query(req, "remote");
    out->target = http_query(req, "target");
    out->platform = http_query(req, "platform");
    out->squash = http_query_bool(req, "squash", false);
    out->no_cache = http_query_bool(req, "nocache", false);
    out->pull = http_query_bool(req, "pull", false);
    out->keep = read_keep(req);
    out->serial = true;
    out->drop_ignored = true;
    /* Our own parameter: "swarm build" asks for the image that a current "docker build" makes. */
    out->classic = !http_query_bool(req, "buildkitrules", false);
    out->image_per_step = out->classic && !http_query_bool(req, "q", false);
    out->tags = tags;
    out->host_config = json_object();
    if (given(req, "outputs") != NULL)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "outputs of a classic build is not supported by swarmd: use version=2");
    if (read_host_config(req, out->host_config, err) < 0 ||
        read_pairs(req, "buildargs", &out->args, err) < 0 ||
        read_pairs(req, "labels", &out->labels, err) < 0 ||
        read_cache_from(req, &out->cache_from, err) < 0)
        return err->code;
    return read_tags(req, tags, &out->n_tags, err);
}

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
    struct building *t = sw_calloc(1, sizeof(*t));
    const char *logins = http_header(req, "X-Registry-Config");
    struct build_options o = { 0 };
    struct sw_err err;
    int r = build_query_read(req, &o, t->tags, &err);

    if (r == 0) {
        t->req = req;
        t->quiet = http_query_bool(req, "q", false);
        t->n_tags = o.n_tags;
        t->classic = o.classic;
        t->logins = sw_strdup(logins);
        r = build_start(&t->build, n->builds, &o, &events, t, &err);
    }
    build_options_fini(&o);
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
