/* SPDX-License-Identifier: Apache-2.0
 * manifest_convert.c - give a manifest the media types that its own type requires. Pure.
 *
 * Source: Docker image manifest version 2 schema 2; OCI image specification, media-types.md. */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "agent/image/manifest.h"
#include "common/json/member.h"

static bool has_text(const json_t *object, const char *key, const char *text)
{
    return strcmp(sw_json_text(object, key), text) == 0;
}

static bool set_text(json_t *object, const char *key, const char *text)
{
    return json_object_set_new(object, key, json_string(text)) == 0;
}

static const char *layer_type(enum layer_format format, bool oci)
{
    assert(format != LAYER_OTHER);
    if (format == LAYER_GZIP)
        return oci ? MEDIA_OCI_LAYER_GZ : MEDIA_DOCKER_LAYER_GZ;
    return format == LAYER_ZSTD ? MEDIA_OCI_LAYER_ZSTD : MEDIA_OCI_LAYER;
}

static const char *config_type(const json_t *root, bool oci)
{
    if (has_text(json_object_get(root, "config"), "mediaType", MEDIA_DOCKER_PLUGIN))
        return MEDIA_DOCKER_PLUGIN;
    return oci ? MEDIA_OCI_CONFIG : MEDIA_DOCKER_CONFIG;
}

/* Other members, such as annotations, stay. Return: false if a descriptor is not an object. */
static bool rewrite(json_t *root, const struct layer_blob *layers, size_t n, bool oci)
{
    bool ok = set_text(root, "mediaType", oci ? MEDIA_OCI_MANIFEST : MEDIA_DOCKER_MANIFEST) &&
              set_text(json_object_get(root, "config"), "mediaType", config_type(root, oci));

    for (size_t i = 0; ok && i < n; i++) {
        json_t *d = json_array_get(json_object_get(root, "layers"), i);

        (void)json_object_del(d, "urls"); /* a foreign layer becomes an ordinary one */
        ok = set_text(d, "mediaType", layer_type(layers[i].format, oci)) &&
             set_text(d, "digest", layers[i].digest) &&
             json_object_set_new(d, "size", json_integer((json_int_t)layers[i].size)) == 0;
    }
    return ok;
}

/* The store makes no OCI manifests, so such a one is left as its author wrote it. */
static bool needs_change(const json_t *root, const struct layer_blob *layers, size_t n, bool oci)
{
    bool docker = has_text(root, "mediaType", MEDIA_DOCKER_MANIFEST);

    if (docker &&
        (oci || !has_text(json_object_get(root, "config"), "mediaType", config_type(root, oci))))
        return true;
    for (size_t i = 0; i < n; i++) {
        const json_t *d = json_array_get(json_object_get(root, "layers"), i);

        if (!has_text(d, "digest", layers[i].digest) ||
            (docker && !has_text(d, "mediaType", MEDIA_DOCKER_LAYER_GZ)))
            return true;
    }
    return false;
}

int manifest_convert(struct converted_manifest *out, const char *json, size_t len,
                     const struct layer_blob *layers, size_t n, struct sw_err *err)
{
    json_auto_t *root = json_loadb(json, len, 0, NULL);
    bool oci = !has_text(root, "mediaType", MEDIA_DOCKER_MANIFEST);
    char *text;

    if (root == NULL || json_array_size(json_object_get(root, "layers")) != n)
        return sw_err_set(err, SW_E_CORRUPT, "a stored manifest is damaged");
    for (size_t i = 0; i < n; i++)
        oci = oci || layers[i].format != LAYER_GZIP;
    out->media_type = oci ? MEDIA_OCI_MANIFEST : MEDIA_DOCKER_MANIFEST;
    if (!needs_change(root, layers, n, oci))
        return 0;
    text = rewrite(root, layers, n, oci) ? json_dumps(root, JSON_INDENT(3)) : NULL;
    if (text != NULL)
        sw_buf_puts(&out->json, text);
    free(text); /* allocated by jansson */
    return out->json.len > 0 ? 0 : sw_err_set(err, -ENOMEM, "convert a manifest");
}
