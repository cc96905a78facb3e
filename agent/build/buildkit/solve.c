/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/buildkit/solve.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/build/buildkit/ask.h"
#include "agent/build/buildkit/filesync/files_kept.h"
#include "agent/build/buildkit/output.h"
#include "agent/build/buildkit/session.h"
#include "agent/build/buildkit/solve_priv.h"
#include "agent/build/buildkit/upload.h"
#include "agent/image/image.h"
#include "common/base/alloc.h"
#include "common/base/path.h"
#include "common/dockerfile/dockerfile.h"
#include "proto/pb.h"

static void solve_free(struct solve *s)
{
    sw_turn_fini(&s->begin);
    if (s->build != NULL)
        build_cancel(s->build);
    questions_end(s);
    folders_end(s);
    upload_end(s->upload);
    output_cancel(s->output);
    build_hold_end(&s->hold);
    ask_end(s->policy);
    sessions_unwait(s->waiting);
    session_unref(s->session);
    status_free(s->status);
    options_fini(&s->o);
    sw_strs_fini(&s->ignore);
    sw_buf_fini(&s->text);
    json_decref(s->report);
    pb_free(s->req);
    sw_free(s);
}

/* If no step failed, the cause may be a syntax error. Parse the Dockerfile again to get its
 * line. */
static void find_line(struct solve *s)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct dockerfile file = { 0 };
    unsigned line = 0;
    struct sw_err ignored;

    sw_buf_add(&text, s->text.data, s->text.len);
    if (!sw_buf_failed(&text) && (dockerfile_read(&text, &file, &line, &ignored) < 0 ||
                                  dockerfile_check(&file, &line, &ignored) < 0))
        s->line = s->end_line = line;
    dockerfile_fini(&file);
}

static void solve_fail(struct solve *s, const struct sw_err *err)
{
    struct solve_failure why = { .err = *err };

    if (s->line == 0 && s->text.len > 0)
        find_line(s);
    why.source = (struct status_source){ s->o.filename, s->text.data, s->text.len };
    why.line = s->line;
    why.end_line = s->end_line;
    /* If a step failed, it already carries the error, and the others were merely canceled. */
    status_end_all(s->status, s->why.code != 0 ? "context canceled" : err->msg);
    s->events->done(s->arg, NULL, NULL, NULL, &why);
    solve_free(s);
}

void solve_cancel(struct solve *s)
{
    if (s->build != NULL)
        build_cancel(s->build);
    s->build = NULL;
    status_end_all(s->status, "context canceled");
    solve_free(s);
}

void solve_pause(struct solve *s, bool pause)
{
    if (s->build != NULL)
        build_pause(s->build, pause);
}

bool solve_context(struct solve *s, const void *p, size_t len)
{
    if (s->build != NULL && len == 0)
        build_context_end(s->build);
    return s->build == NULL || len == 0 || build_context(s->build, p, len) <= BUILD_CONTEXT_HIGH;
}

unsigned solve_begin_step(struct solve *s, const char *name)
{
    unsigned number = OWN_STEPS + s->steps++;

    status_begin(s->status, number, name);
    return number;
}

/* ---- the result ------------------------------------------------------------------------------ */

static void on_source(void *arg, const char *name, const char *digest)
{
    const struct solve *s = arg;

    if (name == NULL)
        (void)json_object_set_new(s->report, "Downloads", json_true());
    else
        (void)json_object_set_new(json_object_get(s->report, "Sources"), name, json_string(digest));
}

static void on_base(void *arg, const char *digest)
{
    const struct solve *s = arg;

    (void)json_object_set_new(s->report, "Base", json_string(digest));
}

/* Return: a text for free(); NULL if the result is not an image. */
static char *make_report(const struct solve *s)
{
    const struct image *img = NULL;
    struct sw_err ignored;

    if (s->o.output != OPTIONS_IMAGE || image_find(s->host->images, s->image, &img, &ignored) < 0)
        return NULL;
    (void)json_object_set_new(s->report, "Digest", json_string(img->manifest));
    (void)json_object_set_new(
        s->report, "Platform",
        json_pack("{s:s, s:s}", "os", img->os, "architecture", img->architecture));
    return json_dumps(s->report, JSON_COMPACT);
}

static void succeed(struct solve *s)
{
    char *report = make_report(s);
    SW_CLEANUP(sw_buf_fini) struct sw_buf names = SW_BUF_INIT;
    char name[IMAGE_REF_MAX + 32];

    for (size_t i = 0; i < s->o.build.n_tags; i++) {
        image_ref_full(&s->o.tags[i], name);
        sw_buf_printf(&names, "%s%s", i > 0 ? "," : "", name);
    }
    s->events->done(s->arg, s->o.output == OPTIONS_IMAGE ? s->image : "", sw_buf_str(&names),
                    report, NULL);
    free(report); /* allocated by jansson */
    solve_free(s);
}

static void on_sent(void *arg, uint64_t bytes)
{
    struct solve *s = arg;

    s->sent = bytes;
    status_bar(s->status, s->exporting, "copying files", bytes, 0, false);
}

static void on_output(void *arg, const struct sw_err *err)
{
    struct solve *s = arg;

    s->output = NULL;
    if (err != NULL) {
        solve_fail(s, err);
        return;
    }
    status_bar(s->status, s->exporting, "copying files", s->sent, 0, true);
    status_end(s->status, s->exporting, false, NULL);
    succeed(s);
}

static void send_files(struct solve *s)
{
    static const struct output_events events = { on_sent, on_output };
    const struct output_options o = { .kept = s->host->kept,
                                      .images = s->host->images,
                                      .image = s->image,
                                      .tar = s->o.output == OPTIONS_TAR };
    struct sw_err err;

    s->exporting = solve_begin_step(s, o.tar ? "exporting to client tarball"
                                             : "exporting to client directory");
    build_hold_begin(&s->hold, s->host->builds, s->image);
    if (output_start(&s->output, s->session, &o, &events, s, &err) < 0)
        solve_fail(s, &err);
}

static void on_done(void *arg, const char *image, const struct sw_err *err, int code)
{
    struct solve *s = arg;

    (void)code;
    s->build = NULL;
    if (err != NULL) {
        solve_fail(s, s->why.code != 0 ? &s->why : err);
        return;
    }
    (void)snprintf(s->image, sizeof(s->image), "%s", image);
    if (s->o.output == OPTIONS_FOLDER || s->o.output == OPTIONS_TAR)
        send_files(s);
    else
        succeed(s);
}

/* ---- events from agent/build ----------------------------------------------------------------- */

/* "[2/5] RUN make", "[build 2/5] RUN make" */
static void name_step(const struct build_step *step, char *out, size_t size)
{
    if (step->number == 0)
        (void)snprintf(out, size, "%s", step->text);
    else
        (void)snprintf(out, size, "[%s%s%u/%u] %s", step->stage, step->stage[0] != '\0' ? " " : "",
                       step->number, step->steps, step->text);
}

/* Reports the lines that dockerd prints below "exporting to image". */
static void report_image_names(const struct solve *s, const struct build_step *step)
{
    char name[IMAGE_REF_MAX + 32];
    char text[sizeof(name) + 32];

    (void)snprintf(text, sizeof(text), "writing image %s", step->image);
    status_bar(s->status, step->id, text, 0, 0, true);
    for (size_t i = 0; i < s->o.build.n_tags; i++) {
        image_ref_full(&s->o.tags[i], name);
        (void)snprintf(text, sizeof(text), "naming to %s", name);
        status_bar(s->status, step->id, text, 0, 0, true);
    }
}

static void on_failed(struct solve *s, const struct build_step *step)
{
    s->line = step->line;
    s->end_line = step->end_line;
    s->why = *step->err;
    if (step->command != NULL)
        (void)sw_err_set(&s->why, step->err->code,
                         "process \"%.*s\" did not complete successfully: exit code: %d%s",
                         BUILD_COMMAND_SHOWN - (int)strlen(step->cause), step->command, step->code,
                         step->cause);
    status_end(s->status, step->id, false, s->why.msg);
}

static void on_step(void *arg, const struct build_step *step, enum build_step_state state)
{
    struct solve *s = arg;
    char name[1024];

    if (step->number == 0 && step->at != 0 && state != STEP_FAILED)
        return; /* metadata-only instructions such as ENV are not shown */
    name_step(step, name, sizeof(name));
    status_begin(s->status, step->id, name);
    switch (state) {
    case STEP_STARTED:
    case STEP_RUNNING:
        break;
    case STEP_CACHED:
    case STEP_DONE:
        if (step->number == 0 && step->image != NULL)
            report_image_names(s, step);
        status_end(s->status, step->id, state == STEP_CACHED, NULL);
        break;
    case STEP_FAILED:
        on_failed(s, step);
        break;
    }
}

static void on_printed(void *arg, unsigned step, int stream, const void *p, size_t len)
{
    const struct solve *s = arg;

    status_output(s->status, step, stream, p, len);
}

static void on_warning(void *arg, const char *text, unsigned line)
{
    const struct solve *s = arg;
    const struct status_source source = { s->o.filename, s->text.data, s->text.len };

    status_warning(s->status, s->definition, text, &source, line);
}

/* ---- the Dockerfile -------------------------------------------------------------------------- */

static void on_drained(void *arg)
{
    const struct solve *s = arg;

    s->events->context(s->arg);
}

static void begin_build(struct solve *s)
{
    static const struct build_events events = { .step = on_step,
                                                .output = on_printed,
                                                .warning = on_warning,
                                                .source = on_source,
                                                .base = on_base,
                                                .drained = on_drained,
                                                .ask = solve_ask,
                                                .done = on_done };
    struct build_options *o = &s->o.build;
    struct sw_err err;

    for (size_t i = 0; i < s->o.warnings.n; i++)
        on_warning(s, s->o.warnings.v[i], 0);
    s->report = sw_allocated(json_pack("{s:{}, s:b}", "Sources", "Downloads", o->remote != NULL));
    o->dockerfile = s->o.filename;
    o->no_image = s->o.output != OPTIONS_IMAGE;
    o->ask_for_files = !s->o.streamed;
    /* Otherwise agent/build reads the Dockerfile from the streamed or remote context. */
    if (!s->o.streamed && (o->remote == NULL || s->o.has_dockerfile)) {
        o->text = sw_buf_str(&s->text);
        o->text_len = s->text.len;
    }
    if (build_start(&s->build, s->host->builds, o, &events, s, &err) < 0)
        solve_fail(s, &err);
    else if (s->o.streamed)
        s->events->context(s->arg);
}

static void on_ignore(void *arg, const char *dir, const struct sw_err *err)
{
    struct solve *s = arg;
    struct sw_err why;
    bool found;

    if (err != NULL)
        solve_fail(s, err);
    else if (folder_read_ignore(dir, ".dockerignore", &s->ignore, &found, &why) < 0)
        solve_fail(s, &why);
    else
        begin_build(s);
}

static void load_ignore(struct solve *s)
{
    struct sw_strs only = { 0 };
    const struct folder_request w = { .name = s->o.context,
                                      .follow = &only,
                                      .title = "[internal] load .dockerignore",
                                      .bar = "transferring context:",
                                      .done = on_ignore,
                                      .arg = s };

    sw_strs_add(&only, ".dockerignore");
    folder_start(s, &w);
    sw_strs_fini(&only);
}

/* "dir/Dockerfile" -> "dir/dockerfile". Returns NULL for any other name. */
static char *lowercase_name(const char *name)
{
    const char *base = sw_path_base(name);

    return strcmp(base, "Dockerfile") == 0 ? sw_asprintf("%.*sdockerfile", (int)(base - name), name)
                                           : NULL;
}

static int read_dockerfile(struct solve *s, const char *dir, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *lower = lowercase_name(s->o.filename);
    SW_CLEANUP(sw_free_ptr) char *ignore = sw_asprintf("%s.dockerignore", s->o.filename);
    int r = folder_read(dir, s->o.filename, &s->text, err);

    if (r == -ENOENT && lower != NULL)
        r = folder_read(dir, lower, &s->text, err);
    if (r < 0)
        return sw_err_wrap(err, "failed to read dockerfile");
    return folder_read_ignore(dir, ignore, &s->ignore, &s->has_ignore, err);
}

static void on_dockerfile(void *arg, const char *dir, const struct sw_err *err)
{
    struct solve *s = arg;
    struct sw_err why;

    if (err != NULL)
        solve_fail(s, err);
    else if (read_dockerfile(s, dir, &why) < 0)
        solve_fail(s, &why);
    else if (s->has_ignore || s->uploaded != NULL || s->o.build.remote != NULL)
        begin_build(s);
    else
        load_ignore(s);
}

static void load_dockerfile(struct solve *s)
{
    struct sw_strs names = { 0 };
    struct folder_request w = { .name = s->o.dockerfile,
                                .follow = &names,
                                .bar = "transferring dockerfile:",
                                .done = on_dockerfile,
                                .arg = s };
    char *lower = lowercase_name(s->o.filename);
    char title[512];

    (void)snprintf(title, sizeof(title), "[internal] load build definition from %s", s->o.filename);
    w.title = title;
    sw_strs_add(&names, s->o.filename);
    sw_strs_take(&names, sw_asprintf("%s.dockerignore", s->o.filename));
    if (lower != NULL)
        sw_strs_take(&names, lower);
    s->definition = OWN_STEPS + s->steps;
    folder_start(s, &w);
    sw_strs_fini(&names);
}

/* ---- starting a build ------------------------------------------------------------------------ */

static void on_upload(void *arg, uint64_t bytes)
{
    const struct solve *s = arg;

    status_bar(s->status, s->definition, "transferring context:", bytes, 0, false);
}

static void on_uploaded(void *arg, const char *dir, const struct sw_err *err)
{
    struct solve *s = arg;

    status_end(s->status, s->definition, false, err != NULL ? err->msg : NULL);
    if (err != NULL) {
        solve_fail(s, err);
        return;
    }
    s->uploaded = dir;
    if (s->o.has_dockerfile)
        load_dockerfile(s);
    else
        on_dockerfile(s, dir, NULL);
}

static void load_archive(struct solve *s)
{
    static const struct upload_events events = { on_upload, on_uploaded };
    const struct upload_options o = { .kept = s->host->kept,
                                      .unpackers = image_unpackers(s->host->images),
                                      .url = s->o.archive };
    struct sw_err err;

    s->definition = solve_begin_step(s, "[internal] load remote build context");
    if (upload_start(&s->upload, s->session, &o, &events, s, &err) < 0)
        solve_fail(s, &err);
}

static void load(struct solve *s)
{
    if (s->o.streamed) {
        s->definition = solve_begin_step(s, "[internal] load remote build context");
        status_end(s->status, s->definition, false, NULL);
        begin_build(s);
    } else if (s->o.archive != NULL) {
        load_archive(s);
    } else if (s->o.build.remote != NULL && !s->o.has_dockerfile) {
        begin_build(s); /* the Dockerfile is in the remote context */
    } else {
        load_dockerfile(s);
    }
}

static void on_policy(void *arg, const void *p, size_t len, const struct sw_err *err)
{
    struct solve *s = arg;

    (void)p;
    (void)len;
    s->policy = NULL;
    if (err != NULL)
        solve_fail(s, err);
    else
        load(s);
}

static void on_session(void *arg, struct session *session, const struct sw_err *err)
{
    struct solve *s = arg;
    struct sw_err why;

    s->waiting = NULL;
    s->session = session;
    if (err != NULL)
        solve_fail(s, err);
    else if (*s->req->source_policy_session == '\0')
        load(s);
    else if (ask_no_policy(&s->policy, session, on_policy, s, &why) < 0)
        solve_fail(s, &why);
}

/* A context that is uploaded or remote needs no session, unless files are sent back. */
static bool needs_session(const struct options *o)
{
    return (!o->streamed && (o->build.remote == NULL || o->has_dockerfile)) || o->folders.n > 0 ||
           o->output == OPTIONS_FOLDER || o->output == OPTIONS_TAR;
}

static void begin(void *arg)
{
    struct solve *s = arg;
    struct session_wait *waiting;

    if (*s->req->session == '\0') {
        load(s);
        return;
    }
    waiting = sessions_wait(s->host->sessions, s->req->session, on_session, s);
    if (waiting != NULL) /* otherwise on_session() has run and may have freed the solve */
        s->waiting = waiting;
}

int solve_start(struct solve **out, const struct solve_host *host, Buildkit__SolveRequest *req,
                const struct solve_events *events, void *arg, struct sw_err *err)
{
    struct solve *s = sw_calloc(1, sizeof(*s));
    int r;

    s->host = host;
    s->events = events;
    s->arg = arg;
    sw_list_init(&s->folders);
    sw_list_init(&s->questions);
    r = req->definition.len > 0
            ? sw_err_set(err, SW_E_UNSUPPORTED, "building from LLB is not supported by swarmd")
            : options_read(&s->o, req->frontend, req->frontend_attrs, req->n_frontend_attrs, err);
    if (r == 0 && s->o.streamed && events->context == NULL)
        r = sw_err_set(err, SW_E_INVALID, "an uploaded build context requires POST /build");
    if (r == 0)
        r = options_read_output(&s->o, req, err);
    if (r == 0 && *req->session == '\0' && needs_session(&s->o))
        r = sw_err_set(err, SW_E_INVALID, "the build has no session to transfer files with");
    if (r < 0) {
        solve_free(s);
        return r;
    }
    s->status = status_new(events->progress, arg);
    sw_turn_init(&s->begin, host->loop, begin, s);
    s->req = req;
    sw_turn_ask(&s->begin);
    *out = s;
    return 0;
}
