/* SPDX-License-Identifier: Apache-2.0
 * copy.c - copy a manifest and its blobs from one repository of a registry to another.
 *
 * The blobs are mounted by the registry, so no layer data is transferred. Source: OCI distribution
 * specification 1.1, "Mounting a blob from another repository". */
#include <string.h>

#include "agent/image/registry/helper/retry.h"
#include "agent/image/registry/helper/serve.h"
#include "common/base/alloc.h"

#define DOCUMENT_MAX ((size_t)4 << 20)

/* With a NULL @document, only checks that the manifest exists. @type receives its media type. */
static int get(struct lane *l, const struct request *o, const char *repo, const char *from,
               struct sw_buf *document, char type[256], struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/v2/%s/manifests/%s", repo, o->what);
    struct lane_call c = { .method = document != NULL ? "GET" : "HEAD",
                           .path = path,
                           .accept = SERVE_MANIFESTS,
                           .repo = o->repo,
                           .also = from,
                           .actions = SERVE_PUSH,
                           .file = -1,
                           .text = document,
                           .text_max = DOCUMENT_MAX };
    int r = lane_ask(l, &c, err);

    (void)snprintf(type, 256, "%s", c.http_client.media_type);
    return r;
}

static int put(struct lane *l, const struct request *o, const struct sw_buf *document,
               const char *type, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/v2/%s/manifests/%s", o->repo, o->what);
    struct lane_call c = { .method = "PUT",
                           .path = path,
                           .type = type,
                           .repo = o->repo,
                           .actions = SERVE_PUSH,
                           .form = sw_buf_str(document),
                           .file = -1 };

    return lane_ask(l, &c, err);
}

static int mount(struct lane *l, const struct request *o, const json_t *blob, const char *from,
                 struct sw_err *err)
{
    const char *digest = json_string_value(json_object_get(blob, "digest"));
    char where[HTTP_URL_MAX];
    int r = digest == NULL
                ? sw_err_set(err, SW_E_PROTOCOL, "a manifest has a blob without a digest")
                : upload_begin(l, o->repo, digest, from, where, err);

    return r == 0 && where[0] != '\0'
               ? sw_err_set(err, SW_E_NOT_FOUND, "the registry cannot mount %s from %s", digest,
                            from)
               : r;
}

int copy_manifest(struct lane *l, const struct request *o, json_t *out, struct sw_err *err)
{
    const char *from = json_string_value(json_object_get(o->all, "from"));
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_t *document;
    const json_t *layers;
    char type[256];
    int r = get(l, o, o->repo, NULL, NULL, type, err);

    (void)out;
    if (r != SW_E_NOT_FOUND || from == NULL || *from == '\0')
        return r;
    lane_forget(l); /* the token must cover both repositories */
    r = get(l, o, from, from, &text, type, err);
    if (r < 0)
        return r;
    document = json_loadb(sw_buf_str(&text), text.len, 0, NULL);
    layers = json_object_get(document, "layers");
    if (!json_is_array(layers))
        r = sw_err_set(err, SW_E_PROTOCOL, "%s is not an image manifest", o->what);
    if (r == 0)
        r = mount(l, o, json_object_get(document, "config"), from, err);
    for (size_t i = 0; r == 0 && i < json_array_size(layers); i++)
        r = mount(l, o, json_array_get(layers, i), from, err);
    json_decref(document);
    return r == 0 ? put(l, o, &text, type, err) : r;
}
