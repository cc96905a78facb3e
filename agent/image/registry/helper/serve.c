/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/registry/helper/serve.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/image/registry/helper/retry.h"
#include "agent/image/registry/protocol.h"
#include "agent/image/unpack/frame.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/unixsock.h"
#include "common/json/member.h"

#define MANIFEST_MAX ((size_t)4 << 20)
#define TAGS_MAX     ((size_t)8 << 20)

struct pass_on {
    struct lane *lane;
    uint64_t left; /* bytes until the size limit */
    bool exceeded; /* the server sent more than the limit */
};

static int on_piece(void *arg, const void *data, size_t n)
{
    struct pass_on *p = arg;

    if (n > p->left) {
        p->exceeded = true;
        return -1;
    }
    p->left -= n;
    return frame_write_data(p->lane->report, data, n);
}

static int too_large(const struct pass_on *p, uint64_t limit, const char *what, struct sw_err *err)
{
    return p->exceeded ? sw_err_set(err, SW_E_INVALID, "%s is larger than %llu bytes", what,
                                    (unsigned long long)limit)
                       : err->code;
}

/* ---- requests -------------------------------------------------------------------------------- */

static int do_manifest(struct lane *l, const struct request *o, json_t *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/v2/%s/manifests/%s", o->repo, o->what);
    struct pass_on to = { .lane = l, .left = MANIFEST_MAX };
    struct lane_call c = { .method = "GET",
                           .path = path,
                           .accept = SERVE_MANIFESTS,
                           .repo = o->repo,
                           .actions = "pull",
                           .file = -1,
                           .take = on_piece,
                           .arg = &to };
    int r = lane_ask(l, &c, err);

    if (r < 0)
        r = too_large(&to, MANIFEST_MAX, "the manifest", err);
    (void)json_object_set_new(out, "type", json_string(c.http_client.media_type));
    return r;
}

/* Reports the digest of a manifest, or "" if the registry does not tell. Docker Hub does not count
 * a HEAD request against the rate limit. The response has no body that could explain an error, so
 * errors are left to the GET that follows, unless it would only repeat them after a long wait or
 * with the same wrong password. */
static int do_resolve(struct lane *l, const struct request *o, json_t *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/v2/%s/manifests/%s", o->repo, o->what);
    struct lane_call c = { .method = "HEAD",
                           .path = path,
                           .accept = SERVE_MANIFESTS,
                           .repo = o->repo,
                           .actions = "pull",
                           .file = -1,
                           .once = true };
    int r = lane_ask(l, &c, err);

    (void)json_object_set_new(out, "digest", json_string(r == 0 ? c.http_client.digest : ""));
    if (r == SW_E_UNAUTHORIZED && l->pass == NULL)
        return r;
    return r == SW_E_CANCELED || r == SW_E_DEADLINE || r == -EHOSTUNREACH ? r : 0;
}

static int do_blob(struct lane *l, const struct request *o, json_t *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/v2/%s/blobs/%s", o->repo, o->what);
    uint64_t from = (uint64_t)json_integer_value(json_object_get(o->all, "from"));
    struct pass_on to = { .lane = l, .left = o->size - from };
    struct lane_call c = { .method = "GET",
                           .path = path,
                           .repo = o->repo,
                           .actions = "pull",
                           .file = -1,
                           .from = from,
                           .size = o->size,
                           .take = on_piece,
                           .arg = &to };

    (void)out;
    return lane_ask(l, &c, err) < 0 ? too_large(&to, o->size, o->what, err) : 0;
}

static int send_tags(struct lane *l, const struct sw_buf *text, struct sw_err *err)
{
    json_t *o = json_loadb(sw_buf_str(text), text->len, 0, NULL);
    const json_t *tags = json_object_get(o, "tags");
    int r = o != NULL
                ? 0
                : sw_err_set(err, SW_E_PROTOCOL, "the registry's list of tags is not valid JSON");

    for (size_t i = 0; r == 0 && i < json_array_size(tags); i++) {
        const char *tag = json_string_value(json_array_get(tags, i));

        if (tag != NULL && frame_write(l->report, FRAME_DATA, tag, strlen(tag) + 1) < 0)
            r = sw_err_set(err, SW_E_CANCELED, "canceled");
    }
    json_decref(o);
    return r;
}

/* The list is paginated; the Link header gives the next page. */
static int do_tags(struct lane *l, const struct request *o, json_t *out, struct sw_err *err)
{
    char path[HTTP_URL_MAX];
    int r = 0;

    (void)out;
    (void)snprintf(path, sizeof(path), "/v2/%s/tags/list", o->repo);
    for (unsigned pages = 0; r == 0 && path[0] != '\0' && pages < 1000; pages++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
        struct lane_call c = { .method = "GET",
                               .path = path,
                               .repo = o->repo,
                               .actions = "pull",
                               .file = -1,
                               .text = &text,
                               .text_max = TAGS_MAX };

        r = lane_ask(l, &c, err);
        if (r == 0)
            r = send_tags(l, &text, err);
        (void)snprintf(path, sizeof(path), "%s", lane_next_page(l, &c));
    }
    return r;
}

/* Checks the credentials. The server may issue a refresh token to be stored instead of them. */
static int do_login(struct lane *l, const struct request *o, json_t *out, struct sw_err *err)
{
    char *refresh = NULL;
    struct lane_call c = {
        .method = "GET", .path = "/v2/", .file = -1, .refresh = &refresh, .once = true
    };
    int r = lane_ask(l, &c, err);

    (void)o;
    (void)json_object_set_new(out, "identity", json_string(refresh != NULL ? refresh : ""));
    sw_free(refresh);
    return r;
}

/* Posts a message to the webhook @o->what. The request also has "headers" and "body". */
static int do_post(struct lane *l, const struct request *o, json_t *out, struct sw_err *err)
{
    struct http_client_post p = { .url = o->what,
                                  .headers = json_object_get(o->all, "headers"),
                                  .body = json_string_value(json_object_get(o->all, "body")) };

    if (p.url == NULL || p.body == NULL)
        return sw_err_set(err, SW_E_PROTOCOL, "the request has no URL or no body");
    if (http_client_post(&l->http_client, l->endpoints, &p, err) < 0)
        return err->code;
    (void)json_object_set_new(out, "status", json_integer(p.status));
    (void)json_object_set_new(out, "retry_after", json_integer(p.retry_after_s));
    return 0;
}

/* Downloads the URL @o->what from any web server, for ADD and remote build contexts. */
static int do_get(struct lane *l, const struct request *o, json_t *out, struct sw_err *err)
{
    struct pass_on to = { .lane = l, .left = UINT64_MAX };
    struct lane_call c = {
        .method = "GET", .path = o->what, .file = -1, .take = on_piece, .arg = &to
    };
    int r = lane_ask(l, &c, err);

    (void)json_object_set_new(out, "modified", json_integer(c.http_client.modified_s));
    (void)json_object_set_new(out, "type", json_string(c.http_client.media_type));
    return r;
}

static const struct {
    const char *name;
    int (*run)(struct lane *l, const struct request *o, json_t *out, struct sw_err *err);
    bool mirrors; /* a mirror may serve it */
} handlers[] = {
    { "resolve", do_resolve, true },
    { "manifest", do_manifest, true },
    { "blob", do_blob, true },
    { "tags", do_tags, true },
    { "login", do_login, false },
    { "has", upload_has, false },
    { "upload", upload_blob, false },
    { "put", upload_manifest, false },
    { "copy", copy_manifest, false },
    { "search", search, false }, /* a mirror's TLS settings may be insecure */
    { "clone", clone_repository, false },
    { "get", do_get, false },
    { "post", do_post, false },
};

/* ---- dispatch -------------------------------------------------------------------------------- */

/* Adopts the endpoint and authorization that another lane has established. */
static void take_pass(struct lane *l, const json_t *pass)
{
    const char *text = json_string_value(json_object_get(pass, "authorization"));
    size_t end = (size_t)json_integer_value(json_object_get(pass, "end"));

    if (pass == NULL || l->answered || end >= l->endpoints->n_ends)
        return;
    lane_forget(l);
    l->end = end;
    l->answered = true;
    l->pass = sw_strdup(text);
    l->renew_ns = json_integer_value(json_object_get(pass, "renew_ns"));
    (void)snprintf(l->challenge.realm, CHALLENGE_TEXT_MAX, "%s", sw_json_text(pass, "realm"));
    (void)snprintf(l->challenge.service, CHALLENGE_TEXT_MAX, "%s", sw_json_text(pass, "service"));
}

static void give_pass(const struct lane *l, json_t *out)
{
    if (!l->answered)
        return;
    (void)json_object_set_new(out, "pass",
                              json_pack("{s:I, s:s?, s:I, s:s, s:s}", "end", (json_int_t)l->end,
                                        "authorization", l->pass, "renew_ns",
                                        (json_int_t)l->renew_ns, "realm", l->challenge.realm,
                                        "service", l->challenge.service));
}

static int run(struct lane *l, const json_t *all, int file, json_t *out, struct sw_err *err)
{
    const char *name = json_string_value(json_object_get(all, "do"));
    struct request o = { .all = all,
                         .repo = json_string_value(json_object_get(all, "repo")),
                         .what = json_string_value(json_object_get(all, "what")),
                         .size = (uint64_t)json_integer_value(json_object_get(all, "size")),
                         .file = file };

    take_pass(l, json_object_get(all, "pass"));
    for (size_t i = 0; name != NULL && i < SW_ARRAY_LEN(handlers); i++) {
        if (strcmp(handlers[i].name, name) != 0)
            continue;
        if (!handlers[i].mirrors)
            lane_skip_mirrors(l);
        return handlers[i].run(l, &o, out, err);
    }
    return sw_err_set(err, SW_E_PROTOCOL, "unknown request");
}

static void report(const struct lane *l, int r, json_t *out, const struct sw_err *err)
{
    char text[SW_ERR_MSG_MAX + 16 + sizeof(l->error_code)];
    char *json;

    if (r < 0) {
        int len = snprintf(text, sizeof(text), "%d %s%c%s", r, err->msg, '\0', l->error_code);

        (void)frame_write(l->report, FRAME_ERROR, text, (size_t)len);
        return;
    }
    give_pass(l, out);
    json = sw_allocated(json_dumps(out, JSON_COMPACT));
    (void)frame_write(l->report, FRAME_DONE, json, strlen(json));
    free(json); /* allocated by jansson */
}

static void serve(struct lane *l, const char *text, size_t n, int file)
{
    json_t *request = json_loadb(text, n, 0, NULL);
    json_t *out = json_object();
    struct sw_err err = { 0 };

    l->reported_ns = sw_mono_ns();
    l->error_code[0] = '\0';
    report(l, run(l, request, file, out, &err), out, &err);
    json_decref(out);
    json_decref(request);
}

void serve_lane(const struct endpoints *s, int socket)
{
    struct lane l = { .endpoints = s };
    SW_CLEANUP(sw_free_ptr) char *text = sw_malloc(REGISTRY_REQUEST_MAX);
    struct sw_err err;
    int fds[SW_UNIX_FDS_MAX];
    size_t n = 0;
    ssize_t r;

    if (http_client_init(&l.http_client, &err) == 0) {
        while ((r = sw_unix_recv(socket, text, REGISTRY_REQUEST_MAX, fds, &n)) > 0 && n > 0) {
            l.report = fds[0];
            serve(&l, text, (size_t)r, n > 1 ? fds[1] : -1);
            for (size_t i = 0; i < n; i++)
                (void)close(fds[i]);
        }
        http_client_fini(&l.http_client);
    }
    (void)close(socket);
    lane_forget(&l);
    sw_free(l.redirect_url);
    sw_free(l.redirect_pass);
}
