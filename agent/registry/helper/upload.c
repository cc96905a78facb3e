/* SPDX-License-Identifier: Apache-2.0
 * upload.c - upload blobs and manifests to a registry.
 *
 * Source: distribution docs/spec/api.md ("Pushing An Image"), OCI distribution specification
 * 1.1. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/registry/helper/retry.h"
#include "agent/registry/helper/serve.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"

#define CHUNK_BYTES     ((uint64_t)64 << 20)
#define RESUMES         3u /* attempts without progress */
#define UPLOAD_ATTEMPTS 3u

int upload_has(struct lane *l, const struct request *o, json_t *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/v2/%s/blobs/%s", o->repo, o->what);
    struct lane_call c = {
        .method = "HEAD", .path = path, .repo = o->repo, .actions = SERVE_PUSH, .file = -1
    };
    int r = path == NULL ? sw_err_set(err, -ENOMEM, "ask for a blob") : lane_ask(l, &c, err);

    lane_call_fini(&c);
    (void)json_object_set_new(out, "has", json_boolean(r == 0));
    return r == SW_E_NOT_FOUND ? 0 : r;
}

int upload_begin(struct lane *l, const char *repo, const char *digest, const char *mount,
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
    int r;

    if (mounting) /* the token must cover both repositories */
        lane_forget(l);
    r = path == NULL ? sw_err_set(err, -ENOMEM, "send a blob") : lane_ask(l, &c, err);
    if (r == 0 && c.http_client.status != 201 && c.http_client.where[0] == '\0')
        r = sw_err_set(err, SW_E_PROTOCOL, "the registry returned no upload location");
    (void)snprintf(where, HTTP_URL_MAX, "%s",
                   c.http_client.status == 201 ? "" : c.http_client.where);
    lane_call_fini(&c);
    return r;
}

static void follow(char where[HTTP_URL_MAX], const struct lane_call *c)
{
    if (c->http_client.where[0] != '\0')
        (void)snprintf(where, HTTP_URL_MAX, "%s", c->http_client.where);
}

/* Content-Range is omitted if the blob fits in one chunk, because not all registries support it. */
static int send_chunk(struct lane *l, const struct request *o, uint64_t from, uint64_t n,
                      char where[HTTP_URL_MAX], struct sw_err *err)
{
    struct lane_call c = { .method = "PATCH",
                           .path = where,
                           .type = "application/octet-stream",
                           .repo = o->repo,
                           .actions = SERVE_PUSH,
                           .file = o->file,
                           .file_from = from,
                           .file_size = n,
                           .ranged = n < o->size,
                           .once = true };
    int r = lane_ask(l, &c, err);

    if (r == 0)
        follow(where, &c);
    lane_call_fini(&c);
    return r;
}

static int finish(struct lane *l, const struct request *o, const char *where, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *path =
        sw_asprintf("%s%sdigest=%s", where, strchr(where, '?') != NULL ? "&" : "?", o->what);
    struct lane_call c = { .method = "PUT",
                           .path = path,
                           .repo = o->repo,
                           .actions = SERVE_PUSH,
                           .file = -1,
                           .once = true };
    int r = path == NULL ? sw_err_set(err, -ENOMEM, "send a blob") : lane_ask(l, &c, err);

    lane_call_fini(&c);
    return r;
}

/* After an interrupted chunk, asks for the offset to resume at.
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
    lane_call_fini(&c);
    return r;
}

static int send_all(struct lane *l, const struct request *o, char where[HTTP_URL_MAX],
                    struct sw_err *err)
{
    uint64_t at = 0;
    uint64_t best = 0; /* highest offset that the registry has confirmed */

    for (unsigned failed = 0; at < o->size;) {
        uint64_t n = SW_MIN(CHUNK_BYTES, o->size - at);
        struct sw_err ignored;
        int r = send_chunk(l, o, at, n, where, err);

        if (r == 0)
            at += n;
        else if (r != SW_E_UNAVAILABLE || ++failed > RESUMES ||
                 ask_received(l, o, &at, where, &ignored) < 0)
            return r;
        if (at > best)
            failed = 0;
        best = SW_MAX(at, best);
    }
    return finish(l, o, where, err);
}

/* A registry may drop an interrupted upload, as Docker's does. The blob is then uploaded again. */
int upload_blob(struct lane *l, const struct request *o, json_t *out, struct sw_err *err)
{
    const char *mount = json_string_value(json_object_get(o->all, "mount"));
    char where[HTTP_URL_MAX];
    int r = SW_E_UNAVAILABLE;

    for (unsigned i = 0; r == SW_E_UNAVAILABLE && i < UPLOAD_ATTEMPTS; i++) {
        r = upload_begin(l, o->repo, o->what, mount, where, err);
        (void)json_object_set_new(out, "mounted", json_boolean(r == 0 && where[0] == '\0'));
        if (r == 0 && where[0] != '\0')
            r = send_all(l, o, where, err);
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
    int r = path == NULL ? sw_err_set(err, -ENOMEM, "send a manifest") : lane_ask(l, &c, err);

    (void)out;
    lane_call_fini(&c);
    return r;
}
