/* SPDX-License-Identifier: Apache-2.0
 * upload.c - upload blobs and manifests to a registry.
 *
 * A blob is sent in a single PATCH, as Docker sends it: ghcr.io refuses chunks above 4 MiB, and
 * Google's Artifact Registry refuses chunked uploads altogether.
 *
 * Source: distribution docs/spec/api.md ("Pushing An Image"), OCI distribution specification
 * 1.1. */
#include <stdio.h>
#include <string.h>

#include "agent/image/registry/helper/retry.h"
#include "agent/image/registry/helper/serve.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"

#define BLOB_TYPE       "application/octet-stream"
#define RESUMES         3u /* attempts without progress */
#define UPLOAD_ATTEMPTS 3u

/* Return: 0 if the repository has the blob; SW_E_NOT_FOUND; another error of lane_ask(). */
static int find_blob(struct lane *l, const char *repo, const char *digest, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/v2/%s/blobs/%s", repo, digest);
    struct lane_call c = {
        .method = "HEAD", .path = path, .repo = repo, .actions = SERVE_PUSH, .file = -1
    };

    return lane_ask(l, &c, err);
}

/* A refusal of the HEAD request has no body. The POST that follows gets the registry's reason. */
int upload_has(struct lane *l, const struct request *o, json_t *out, struct sw_err *err)
{
    int r = find_blob(l, o->repo, o->what, err);

    (void)json_object_set_new(out, "has", json_boolean(r == 0));
    if (r == SW_E_UNAUTHORIZED && l->pass != NULL)
        return 0;
    return r == SW_E_NOT_FOUND || r == SW_E_PERMISSION ? 0 : r;
}

static int post_upload(struct lane *l, const char *repo, const char *digest, const char *mount,
                       char where[], struct sw_err *err)
{
    bool mounting = mount != NULL && *mount != '\0';
    SW_CLEANUP(sw_free_ptr)
    char *path = mounting
                     ? sw_asprintf("/v2/%s/blobs/uploads/?mount=%s&from=%s", repo, digest, mount)
                     : sw_asprintf("/v2/%s/blobs/uploads/", repo);
    struct lane_call c = { .method = "POST",
                           .path = path,
                           .repo = repo,
                           .also = mount,
                           .actions = SERVE_PUSH,
                           .file = -1 };
    bool mounted;
    int r;

    if (mounting) /* the token must cover both repositories */
        lane_forget(l);
    r = lane_ask(l, &c, err);
    mounted = mounting && c.http_client.status == 201;
    if (r == 0 && !mounted && c.http_client.where[0] == '\0')
        r = sw_err_set(err, SW_E_PROTOCOL, "the registry returned no upload location");
    (void)snprintf(where, HTTP_URL_MAX, "%s", mounted ? "" : c.http_client.where);
    return r;
}

int upload_begin(struct lane *l, const char *repo, const char *digest, const char *mount,
                 char where[], struct sw_err *err)
{
    int r = post_upload(l, repo, digest, mount, where, err);

    if (r == 0 || r == SW_E_CANCELED || mount == NULL || *mount == '\0')
        return r;
    /* The specification asks for 202 if a mount is not possible, but Harbor sends 401, and others
     * 403. */
    lane_forget(l);
    return post_upload(l, repo, digest, NULL, where, err);
}

static void follow(char where[HTTP_URL_MAX], const struct lane_call *c)
{
    if (c->http_client.where[0] != '\0')
        (void)snprintf(where, HTTP_URL_MAX, "%s", c->http_client.where);
}

/* Sends the blob from the offset @from to its end, or all of @gzip if that is not NULL. */
static int send_rest(struct lane *l, const struct request *o, struct gzip_stream *gzip,
                     uint64_t from, char where[HTTP_URL_MAX], struct sw_err *err)
{
    struct lane_call c = { .method = "PATCH",
                           .path = where,
                           .type = BLOB_TYPE,
                           .repo = o->repo,
                           .actions = SERVE_PUSH,
                           .file = o->file,
                           .file_from = from,
                           .file_size = o->size - from,
                           .ranged = from > 0,
                           .gzip = gzip,
                           .once = true };
    int r = lane_ask(l, &c, err);

    if (r == 0)
        follow(where, &c);
    return r;
}

static int finish(struct lane *l, const char *repo, const char *digest, const char *where,
                  struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *path =
        sw_asprintf("%s%sdigest=%s", where, strchr(where, '?') != NULL ? "&" : "?", digest);
    struct lane_call c = { .method = "PUT",
                           .path = path,
                           .type = BLOB_TYPE,
                           .repo = repo,
                           .actions = SERVE_PUSH,
                           .file = -1,
                           .once = true };
    int r = lane_ask(l, &c, err);
    struct sw_err ignored;

    /* A gateway may give up while the registry behind it completes the commit. */
    return r == SW_E_UNAVAILABLE && find_blob(l, repo, digest, &ignored) == 0 ? 0 : r;
}

/* After an interruption, asks for the offset to resume at.
 * Return: 0; < 0 if the registry has dropped the upload. */
static int ask_received(struct lane *l, const struct request *o, uint64_t *at,
                        char where[HTTP_URL_MAX], struct sw_err *err)
{
    struct lane_call c = {
        .method = "GET", .path = where, .repo = o->repo, .actions = SERVE_PUSH, .file = -1
    };
    int r = lane_ask(l, &c, err);

    if (r == 0 && c.http_client.received > o->size)
        r = sw_err_set(err, SW_E_PROTOCOL,
                       "the registry reports an upload offset beyond the end of the blob");
    if (r == 0) {
        *at = c.http_client.received;
        follow(where, &c);
    }
    return r;
}

/* Return: 0; SW_E_UNAVAILABLE if a new upload may succeed; another error. */
static int send_file(struct lane *l, const struct request *o, char where[HTTP_URL_MAX],
                     struct sw_err *err)
{
    uint64_t at = 0;
    uint64_t best = 0; /* highest offset that the registry has confirmed */
    bool resumed = false;
    struct sw_err ignored;
    int r = send_rest(l, o, NULL, 0, where, err);

    for (unsigned failed = 0; r == SW_E_UNAVAILABLE && failed < RESUMES;) {
        if (ask_received(l, o, &at, where, &ignored) < 0)
            return r;
        failed = at > best ? 0 : failed + 1;
        best = SW_MAX(at, best);
        resumed = true;
        r = at < o->size ? send_rest(l, o, NULL, at, where, err) : 0;
    }
    if (r == 0)
        r = finish(l, o->repo, o->what, where, err);
    if (resumed && (r == SW_E_PROTOCOL || r == SW_E_NOT_FOUND)) /* it does not support resuming */
        r = err->code = SW_E_UNAVAILABLE;
    return r;
}

/* Compresses the file on the way, and reports the digest and size of the result in @out. */
static int send_compressed(struct lane *l, const struct request *o, char where[HTTP_URL_MAX],
                           json_t *out, struct sw_err *err)
{
    struct gzip_stream *gzip = NULL;
    char digest[GZIP_DIGEST_SIZE];
    uint64_t size;
    int r = gzip_stream_new(&gzip, o->file, o->size, err);

    if (r < 0)
        return r;
    r = send_rest(l, o, gzip, 0, where, err);
    size = gzip_stream_digest(gzip, digest);
    if (r == 0 && gzip_stream_consumed(gzip) < o->size)
        r = sw_err_set(err, SW_E_PROTOCOL, "the registry ended an upload early");
    gzip_stream_free(gzip);
    if (r < 0)
        return r;
    (void)json_object_set_new(out, "digest", json_string(digest));
    (void)json_object_set_new(out, "size", json_integer((json_int_t)size));
    return finish(l, o->repo, digest, where, err);
}

/* A registry may drop an interrupted upload, as Docker's does. The blob is then uploaded again. */
int upload_blob(struct lane *l, const struct request *o, json_t *out, struct sw_err *err)
{
    const char *mount = json_string_value(json_object_get(o->all, "mount"));
    bool compress = json_is_true(json_object_get(o->all, "gzip"));
    char where[HTTP_URL_MAX];
    int r = SW_E_UNAVAILABLE;

    for (unsigned i = 0; r == SW_E_UNAVAILABLE && i < UPLOAD_ATTEMPTS; i++) {
        r = upload_begin(l, o->repo, o->what, mount, where, err);
        (void)json_object_set_new(out, "mounted", json_boolean(r == 0 && where[0] == '\0'));
        if (r == 0 && where[0] != '\0')
            r = compress ? send_compressed(l, o, where, out, err) : send_file(l, o, where, err);
    }
    return r;
}

int upload_manifest(struct lane *l, const struct request *o, json_t *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/v2/%s/manifests/%s", o->repo, o->what);
    struct lane_call c = { .method = "PUT",
                           .path = path,
                           .type = json_string_value(json_object_get(o->all, "type")),
                           .repo = o->repo,
                           .actions = SERVE_PUSH,
                           .file = o->file,
                           .file_size = o->size };

    (void)out;
    return lane_ask(l, &c, err);
}
