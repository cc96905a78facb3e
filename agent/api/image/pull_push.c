/* SPDX-License-Identifier: Apache-2.0
 * pull_push.c - docker pull, docker push and docker login. */
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/api/image/platform_query.h"
#include "agent/image/registry/registry.h"
#include "common/base/alloc.h"

/* ---- pull ------------------------------------------------------------------------------------ */

struct transfer { /* a pull or push in progress */
    struct http_request *req;
    struct image_op *op;
    bool begun;                    /* the response has begun */
    const struct agent_api *pulls; /* set only for the pull of a single tag */
    char name[IMAGE_REF_MAX + 32]; /* the name being pulled */
};

static void on_lines(const char *text, size_t len, void *arg)
{
    struct transfer *m = arg;

    if (!m->begun)
        http_stream_start(m->req, 200, "application/json");
    m->begun = true;
    (void)http_stream_write(m->req, text, len);
}

/* An error before the first line gets an HTTP error status. A later one is sent as the last JSON
 * object. */
static void on_done(const struct sw_err *err, void *arg)
{
    struct transfer *m = arg;

    if (err == NULL && m->pulls != NULL)
        api_image_tagged(m->pulls, m->name, true);
    if (err != NULL && !m->begun) {
        http_reply_err(m->req, err);
    } else {
        if (err != NULL)
            (void)http_stream_json(m->req, json_pack("{s:{s:s}, s:s}", "errorDetail", "message",
                                                     err->msg, "error", err->msg));
        http_stream_end(m->req);
    }
    sw_free(m);
}

static void on_gone(struct http_request *req, void *arg)
{
    struct transfer *m = arg;

    image_op_cancel(m->op);
    sw_free(m);
    http_abort(req);
}

static const struct image_lines_cb transfer_cb = { on_lines, on_done };

/* @tag may also be a digest. Some clients send "name:" to pull all tags. */
static int read_ref(const char *name, const char *tag, struct image_ref *out, struct sw_err *err)
{
    size_t n = strlen(name);
    SW_CLEANUP(sw_free_ptr)
    char *bare = sw_strndup(name, n > 0 && name[n - 1] == ':' ? n - 1 : n);
    int r = image_ref_parse(out, bare, err);

    if (r < 0 || tag == NULL || *tag == '\0')
        return r;
    if (!image_digest_is_valid(tag))
        return image_ref_set_tag(out, tag, err);
    strcpy(out->digest, tag);
    return 0;
}

void api_pull(struct http_request *req, const struct agent_api *a)
{
    const char *name = http_query(req, "fromImage");
    struct image_ref ref;
    struct image_pull what = { .ref = &ref, .platform = http_query(req, "platform") };
    struct transfer *m = sw_calloc(1, sizeof(*m));
    struct sw_err err = { 0 };
    int r = read_ref(name != NULL ? name : "", http_query(req, "tag"), &ref, &err);

    if (r == 0 && strcmp(sw_image_name_familiar(ref.name), "scratch") == 0)
        r = sw_err_set(&err, SW_E_FORBIDDEN, "'scratch' is a reserved name");
    if (r == 0)
        r = registry_remote(&what.from, a->registry, &ref, http_header(req, "X-Registry-Auth"),
                            &err);
    if (r == 0) {
        m->req = req;
        m->pulls = ref.tag[0] != '\0' && ref.digest[0] == '\0' ? a : NULL;
        image_ref_full(&ref, m->name);
        r = image_pull(a->images, &m->op, &what, &transfer_cb, m, &err);
    }
    if (r < 0) {
        sw_free(m);
        http_reply_err(req, &err);
        return;
    }
    http_on_close(req, on_gone, m);
}

/* ---- push ------------------------------------------------------------------------------------ */

/* With a platform, the image must be for it, and only its manifest is pushed. */
static int read_push_platform(const struct http_request *req, const struct agent_api *a,
                              struct image_push *what, struct sw_err *err)
{
    char name[IMAGE_REF_MAX + 32];
    const struct image *img;
    struct platform want;
    int r = platform_query_read(req, "platform", 146, &want, err);

    if (r < 0 || want.os[0] == '\0')
        return r;
    if (what->ref->tag[0] == '\0')
        return sw_err_set(err, SW_E_INVALID, "platform cannot be used when all tags are pushed");
    what->one_platform = true;
    image_ref_familiar(what->ref, name);
    return platform_query_find(a, name, &want, &img, err);
}

static void on_push(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct image_ref ref;
    struct image_push what = { .ref = &ref };
    struct transfer *m = sw_calloc(1, sizeof(*m));
    struct sw_err err = { 0 };
    int r = read_ref(http_arg(req, "name"), http_query(req, "tag"), &ref, &err);

    if (r == 0 && ref.digest[0] != '\0')
        r = sw_err_set(&err, SW_E_INVALID, "cannot push a digest reference");
    if (r == 0)
        r = read_push_platform(req, a, &what, &err);
    if (r == 0)
        r = registry_remote(&what.to, a->registry, &ref, http_header(req, "X-Registry-Auth"), &err);
    if (r == 0) {
        m->req = req;
        r = image_push(a->images, &m->op, &what, &transfer_cb, m, &err);
    }
    if (r < 0) {
        sw_free(m);
        http_reply_err(req, &err);
        return;
    }
    http_on_close(req, on_gone, m);
}

/* ---- login ----------------------------------------------------------------------------------- */

struct login_wait {
    struct http_request *req;
    struct registry_query *login;
};

static void on_login(void *arg, const json_t *answer, const struct sw_err *err)
{
    struct login_wait *e = arg;

    if (err != NULL)
        http_reply_err(e->req, err);
    else
        http_reply_json(e->req, 200,
                        json_pack("{s:O, s:s}", "IdentityToken",
                                  json_object_get(answer, "identity"), "Status",
                                  "Login Succeeded"));
    sw_free(e);
}

static void on_left(struct http_request *req, void *arg)
{
    struct login_wait *e = arg;

    registry_ask_cancel(e->login);
    sw_free(e);
    http_abort(req);
}

static void on_auth(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct login_wait *e = sw_calloc(1, sizeof(*e));
    struct sw_err err = { 0 };
    size_t len;
    int r =
        registry_login(&e->login, a->registry, a->loop, http_body(req, &len), on_login, e, &err);

    if (r < 0) {
        sw_free(e);
        http_reply_err(req, &err);
        return;
    }
    e->req = req;
    http_on_close(req, on_left, e);
}

static const struct http_route routes[] = {
    { "POST", "/images/{name:.*}/push", on_push, HTTP_BODY_WHOLE, 0 },
    { "POST", "/auth", on_auth, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_registry = { routes, SW_ARRAY_LEN(routes) };
