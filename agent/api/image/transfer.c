/* SPDX-License-Identifier: Apache-2.0
 * transfer.c - images in and out: load, import and save, streamed between client and store. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/api/image/platform_query.h"
#include "agent/image/registry/fetch_url.h"
#include "common/base/alloc.h"
#include "common/log/log.h"
#include "common/rules/shown_url.h"

#define LOADED "Loaded image: " /* followed by a name; Docker's clients parse this line too */

struct transfer {
    struct http_request *req;
    struct image_op *op;
    json_t *lines;                   /* for the answer, which starts when the upload is complete */
    struct registry_query *download; /* while an import reads from a URL */
    const struct agent_api *loads;   /* NULL for an import */
};

static void on_line(const char *text, void *arg)
{
    struct transfer *t = arg;

    if (t->loads != NULL && strncmp(text, LOADED, strlen(LOADED)) == 0) {
        const char *rest = text + strlen(LOADED);
        SW_CLEANUP(sw_free_ptr) char *name = sw_strndup(rest, strcspn(rest, "\n"));

        api_image_tagged(t->loads, name, false);
    }
    json_array_append_new(t->lines,
                          json_pack("{s:s}", t->loads == NULL ? "status" : "stream", text));
}

static void on_drain(void *arg)
{
    struct transfer *t = arg;

    http_body_resume(t->req);
}

static void transfer_free(struct transfer *t)
{
    if (t->download != NULL)
        registry_ask_cancel(t->download);
    json_decref(t->lines);
    sw_free(t);
}

/* As docker does it: status 200, and a failure is the last object. */
static void on_done(const struct sw_err *err, void *arg)
{
    struct transfer *t = arg;
    json_t *line;
    size_t i;

    http_stream_start(t->req, 200, "application/json");
    json_array_foreach(t->lines, i, line) http_stream_json(t->req, json_incref(line));
    if (err != NULL)
        http_stream_json(t->req, json_pack("{s:{s:s}, s:s}", "errorDetail", "message", err->msg,
                                           "error", err->msg));
    http_stream_end(t->req);
    transfer_free(t);
}

static const struct image_op_cb op_cb = { on_line, on_drain, on_done };

static void on_gone(struct http_request *req, void *arg)
{
    struct transfer *t = arg;

    image_op_cancel(t->op);
    transfer_free(t);
    http_abort(req);
}

static void on_body(struct http_request *req, const void *data, size_t len, void *arg)
{
    struct transfer *t = arg;

    if (len == 0)
        image_input_end(t->op);
    else if (image_input(t->op, data, len) > IMAGE_INPUT_HIGH)
        http_body_pause(req);
}

static struct transfer *transfer_new(struct http_request *req)
{
    struct transfer *t = sw_calloc(1, sizeof(*t));

    t->lines = json_array();
    t->req = req;
    return t;
}

static void transfer_start(struct transfer *t, int r, const struct sw_err *err)
{
    if (r < 0) {
        http_reply_err(t->req, err);
        transfer_free(t);
        return;
    }
    http_on_close(t->req, on_gone, t);
    http_on_body(t->req, on_body, t);
    if (http_body_length(t->req) == 0)
        image_input_end(t->op);
}

static void on_load(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct transfer *t = transfer_new(req);
    struct platform want;
    struct sw_err err = { 0 };
    int r;

    t->loads = a;
    r = platform_query_read(req, "platform", 148, &want, &err);
    if (r == 0)
        r = image_load(a->images, &t->op, want.os[0] != '\0' ? &want : NULL, &op_cb, t, &err);
    transfer_start(t, r, &err);
}

/* ---- import ---------------------------------------------------------------------------------- */

int api_import_query_read(struct api_import_query *q, const struct http_request *req,
                          struct image_import *what, struct sw_err *err)
{
    const char *repo = http_query(req, "repo");
    const char *tag = http_query(req, "tag");

    what->changes = q->changes;
    for (const char *change; (change = http_query_nth(req, "changes", what->n_changes)) != NULL;) {
        if (what->n_changes == SW_ARRAY_LEN(q->changes))
            return sw_err_set(err, SW_E_INVALID, "more than %zu changes", what->n_changes);
        q->changes[what->n_changes++] = change;
    }
    if (repo == NULL || *repo == '\0')
        return 0;
    what->ref = &q->ref;
    if (image_ref_parse(&q->ref, repo, err) < 0)
        return err->code;
    return tag != NULL && *tag != '\0' ? image_ref_set_tag(&q->ref, tag, err) : 0;
}

/* The input stays open until the download has succeeded, so a truncated file is never imported. */
static void on_downloaded(void *arg, const json_t *answer, const struct sw_err *err)
{
    struct transfer *t = arg;

    (void)answer;
    t->download = NULL;
    if (err == NULL || err->code == -EPIPE) { /* a reader that has stopped reports the reason */
        image_input_end(t->op);
        return;
    }
    image_op_cancel(t->op);
    http_reply_err(t->req, err);
    transfer_free(t);
}

static void download_start(struct transfer *t, const struct agent_api *a, const char *url)
{
    struct sw_err err = { 0 };
    int r = image_input_fd(t->op, &err);

    if (r >= 0)
        r = registry_stream_url(&t->download, a->registry, a->loop, url, r, on_downloaded, t, &err);
    if (r < 0) {
        on_downloaded(t, NULL, &err);
        return;
    }
    json_array_append_new(
        t->lines,
        json_pack("{s:o}", "status", json_sprintf("Downloading from %s", sw_shown_url(url).s)));
    http_on_close(t->req, on_gone, t);
}

/* @source is "-" for the request's body, or a URL. */
static void import_start(struct http_request *req, const struct agent_api *a, const char *source)
{
    struct api_import_query query;
    char origin[sizeof(struct sw_shown_url) + 16];
    const char *message = http_query(req, "message");
    struct image_import what = {
        .message = message != NULL && *message != '\0' ? message : origin,
        .platform = http_query(req, "platform"),
    };
    struct transfer *t = transfer_new(req);
    struct sw_err err = { 0 };
    int r;

    /* The comment is pushed with the image, so it must not contain the URL's credentials. */
    (void)snprintf(origin, sizeof(origin), "Imported from %s", sw_shown_url(source).s);
    r = api_import_query_read(&query, req, &what, &err);
    if (r == 0)
        r = image_import(a->images, &t->op, &what, &op_cb, t, &err);
    if (r == 0 && strcmp(source, "-") != 0)
        download_start(t, a, source);
    else
        transfer_start(t, r, &err);
}

static void on_create(struct http_request *req, void *arg)
{
    const char *source = http_query(req, "fromSrc");
    SW_CLEANUP(sw_free_ptr) char *url = NULL;

    if (source == NULL || *source == '\0') {
        api_pull(req, arg);
        return;
    }
    if (strcmp(source, "-") != 0 && strstr(source, "://") == NULL)
        url = sw_asprintf("http://%s", source);
    import_start(req, arg, url != NULL ? url : source);
}

/* ---- save ------------------------------------------------------------------------------------ */

struct saving {
    struct http_request *req;
    struct image_save *save;
};

static void save_data(const void *data, size_t len, void *arg)
{
    struct saving *s = arg;

    if (http_stream_write(s->req, data, len) > HTTP_STREAM_HIGH)
        image_save_read(s->save, false);
}

static void save_done(const struct sw_err *err, void *arg)
{
    struct saving *s = arg;

    if (err == NULL) {
        http_stream_end(s->req);
    } else {
        log_warn("image not saved: %s", err->msg);
        http_abort(s->req); /* an archive that is cut off must not look complete */
    }
    sw_free(s);
}

static const struct image_save_cb save_cb = { save_data, save_done };

static void save_drained(struct http_request *req, void *arg)
{
    (void)req;
    image_save_read(((struct saving *)arg)->save, true);
}

static void save_gone(struct http_request *req, void *arg)
{
    struct saving *s = arg;

    image_save_cancel(s->save);
    sw_free(s);
    http_abort(req);
}

/* A repository without a tag or digest stands for all its tags, and for its images that have only a
 * digest. */
static void add_name(struct sw_strs *out, const struct image_store *images, const char *name)
{
    size_t before = out->n;
    struct image_ref ref;
    struct sw_err ignored;
    bool repository =
        image_ref_parse(&ref, name, &ignored) == 0 && ref.tag[0] == '\0' && ref.digest[0] == '\0';

    for (size_t i = 0; repository && i < image_count(images); i++) {
        const struct image *img = image_at(images, i);
        size_t n = strlen(ref.name);

        for (size_t k = 0; k < img->names.n + img->digests.n; k++) {
            const char *full =
                k < img->names.n ? img->names.v[k] : img->digests.v[k - img->names.n];

            if (strncmp(full, ref.name, n) == 0 && (full[n] == ':' || full[n] == '@'))
                sw_strs_add(out, full);
        }
    }
    if (out->n == before)
        sw_strs_add(out, name);
}

static int check_names(const struct http_request *req, const struct agent_api *a,
                       const struct sw_strs *names, struct sw_err *err)
{
    const struct image *img;
    struct platform want;
    int r = platform_query_read(req, "platform", 148, &want, err);

    if (r == 0 && names->n == 0)
        r = sw_err_set(err, SW_E_INVALID, "names of images are required");
    for (size_t i = 0; r == 0 && want.os[0] != '\0' && i < names->n; i++)
        r = platform_query_find(a, names->v[i], &want, &img, err);
    return r;
}

static void save_start(struct http_request *req, const struct agent_api *a,
                       const struct sw_strs *names)
{
    struct saving *s = sw_calloc(1, sizeof(*s));
    struct sw_err err = { 0 };

    s->req = req;
    if (check_names(req, a, names, &err) < 0 ||
        image_save(a->images, &s->save, (const char *const *)names->v, names->n, &save_cb, s,
                   &err) < 0) {
        sw_free(s);
        http_reply_err(req, &err);
        return;
    }
    http_on_close(req, save_gone, s);
    http_on_drain(req, save_drained, s);
    http_stream_start(req, 200, "application/x-tar");
}

static void on_get_many(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    const char *name;

    for (size_t i = 0; (name = http_query_nth(req, "names", i)) != NULL; i++)
        add_name(&names, a->images, name);
    save_start(req, a, &names);
}

static void on_get_one(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    add_name(&names, a->images, http_arg(req, "name"));
    save_start(req, a, &names);
}

static const struct http_route routes[] = {
    { "GET", "/images/get", on_get_many, HTTP_BODY_WHOLE, 0 },
    { "GET", "/images/{name:.*}/get", on_get_one, HTTP_BODY_WHOLE, 0 },
    { "POST", "/images/load", on_load, HTTP_BODY_STREAM, 0 },
    { "POST", "/images/create", on_create, HTTP_BODY_STREAM, 0 },
};
const struct api_table api_transfer = { routes, SW_ARRAY_LEN(routes) };
