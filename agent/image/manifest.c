/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/manifest.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "agent/image/config_json.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/json/member.h"

static json_t *load(const char *json, size_t len, const char *what, struct sw_err *err)
{
    json_error_t je;
    json_t *v = len > MANIFEST_JSON_MAX ? NULL : json_loadb(json, len, JSON_REJECT_DUPLICATES, &je);

    if (v == NULL && len > MANIFEST_JSON_MAX)
        sw_err_set(err, SW_E_INVALID, "%s is too large", what);
    else if (v == NULL)
        sw_err_set(err, SW_E_INVALID, "%s is not valid JSON: line %d: %s", what, je.line, je.text);
    return v;
}

/* ---- descriptors, manifests, indexes --------------------------------------------------------- */

static void desc_fini(struct manifest_desc *d)
{
    sw_free(d->media_type);
    sw_free(d->repo_digest);
    sw_free(d->name);
    sw_free(d->os);
    sw_free(d->architecture);
    sw_free(d->variant);
}

static int parse_desc(struct manifest_desc *d, const json_t *o, struct sw_err *err)
{
    const json_t *platform = json_object_get(o, "platform");
    const json_t *notes = json_object_get(o, "annotations");
    const char *digest = sw_json_text(o, "digest");
    const char *name = sw_json_text(notes, "io.containerd.image.name");
    json_int_t size = json_integer_value(json_object_get(o, "size"));

    if (!image_digest_is_valid(digest))
        return sw_err_set(err, SW_E_INVALID, "invalid digest '%.80s'", digest);
    if (size < 0)
        return sw_err_set(err, SW_E_INVALID, "negative size of %s", digest);
    strcpy(d->digest, digest);
    d->size = (uint64_t)size;
    if (image_digest_is_valid(sw_json_text(notes, MANIFEST_ORIGINAL)))
        strcpy(d->original, sw_json_text(notes, MANIFEST_ORIGINAL));
    if (*sw_json_text(notes, MANIFEST_REPO_DIGEST) != '\0')
        d->repo_digest = sw_strdup(sw_json_text(notes, MANIFEST_REPO_DIGEST));
    if (*name == '\0')
        name = sw_json_text(notes, "org.opencontainers.image.ref.name");
    d->media_type = sw_strdup(sw_json_text(o, "mediaType"));
    if (*name != '\0')
        d->name = sw_strdup(name);
    if (platform != NULL) {
        d->os = sw_strdup(sw_json_text(platform, "os"));
        d->architecture = sw_strdup(sw_json_text(platform, "architecture"));
        d->variant = sw_strdup(sw_json_text(platform, "variant"));
    }
    return 0;
}

static int parse_items(struct manifest *m, const json_t *items, struct sw_err *err)
{
    size_t n = json_array_size(items);
    size_t max = m->is_index ? MANIFEST_IMAGES_MAX : MANIFEST_LAYERS_MAX;

    if (n > max)
        return sw_err_set(err, SW_E_INVALID, "more than %zu %s", max,
                          m->is_index ? "manifests" : "layers");
    m->items = sw_calloc(n + 1, sizeof(*m->items));
    for (; m->n_items < n; m->n_items++) {
        int r = parse_desc(&m->items[m->n_items], json_array_get(items, m->n_items), err);

        if (r < 0)
            return sw_err_wrap(err, "%s %zu", m->is_index ? "manifest" : "layer", m->n_items + 1);
    }
    return 0;
}

int manifest_parse(struct manifest *out, const char *json, size_t len, struct sw_err *err)
{
    struct manifest m = { 0 };
    json_t *root = load(json, len, "manifest", err);
    const json_t *manifests = json_object_get(root, "manifests");
    int r = 0;

    if (root == NULL)
        return err->code;
    m.is_index = json_is_array(manifests);
    m.media_type = sw_strdup(sw_json_text(root, "mediaType"));
    if (json_integer_value(json_object_get(root, "schemaVersion")) != 2)
        r = sw_err_set(err, SW_E_INVALID, "manifest: schemaVersion is not 2");
    else if (m.is_index)
        r = parse_items(&m, manifests, err);
    else if (parse_desc(&m.config, json_object_get(root, "config"), err) < 0)
        r = sw_err_wrap(err, "manifest: config");
    else
        r = parse_items(&m, json_object_get(root, "layers"), err);
    json_decref(root);
    if (r < 0) {
        manifest_fini(&m);
        return r;
    }
    *out = m;
    return 0;
}

void manifest_fini(struct manifest *m)
{
    for (size_t i = 0; i < m->n_items; i++)
        desc_fini(&m->items[i]);
    sw_free(m->items);
    desc_fini(&m->config);
    sw_free(m->media_type);
    memset(m, 0, sizeof(*m));
}

const struct manifest_desc *manifest_choose(const struct manifest *index,
                                            const struct platform *want)
{
    const struct manifest_desc *any = NULL;
    const struct manifest_desc *best = NULL;
    int distance = 0;

    for (size_t i = 0; i < index->n_items; i++) {
        const struct manifest_desc *d = &index->items[i];
        int fit;

        if (d->os == NULL || d->architecture == NULL) {
            any = any == NULL ? d : any;
            continue;
        }
        fit = platform_fit(want, d->os, d->architecture, d->variant);
        if (fit >= 0 && (best == NULL || fit < distance)) {
            best = d;
            distance = fit;
        }
    }
    return best != NULL ? best : any;
}

/* ---- docker save's manifest.json ------------------------------------------------------------- */

static int parse_strings(struct sw_strs *out, const json_t *a, size_t max, const char *what,
                         struct sw_err *err)
{
    if (json_array_size(a) > max)
        return sw_err_set(err, SW_E_INVALID, "manifest.json: more than %zu %s", max, what);
    for (size_t i = 0; i < json_array_size(a); i++) {
        const char *s = json_string_value(json_array_get(a, i));

        if (s == NULL)
            return sw_err_set(err, SW_E_INVALID, "manifest.json: %s are not strings", what);
        sw_strs_add(out, s);
    }
    return 0;
}

static int parse_row(struct archive_row *row, const json_t *o, struct sw_err *err)
{
    const char *config = sw_json_text(o, "Config");
    int r;

    if (*config == '\0')
        return sw_err_set(err, SW_E_INVALID, "manifest.json: an image without Config");
    row->config = sw_strdup(config);
    r = parse_strings(&row->tags, json_object_get(o, "RepoTags"), MANIFEST_IMAGES_MAX, "names",
                      err);
    if (r == 0)
        r = parse_strings(&row->layers, json_object_get(o, "Layers"), MANIFEST_LAYERS_MAX, "layers",
                          err);
    return r;
}

int archive_rows_parse(struct archive_row **out, size_t *n_out, const char *json, size_t len,
                       struct sw_err *err)
{
    json_t *root = load(json, len, "manifest.json", err);
    size_t n = json_array_size(root);
    struct archive_row *rows;
    int r = 0;

    if (root == NULL)
        return err->code;
    if (!json_is_array(root) || n > MANIFEST_IMAGES_MAX) {
        json_decref(root);
        return sw_err_set(err, SW_E_INVALID, "manifest.json: a list of images is expected");
    }
    rows = sw_calloc(n + 1, sizeof(*rows));
    for (size_t i = 0; r == 0 && i < n; i++)
        r = parse_row(&rows[i], json_array_get(root, i), err);
    json_decref(root);
    if (r < 0) {
        archive_rows_free(rows, n);
        return r;
    }
    *out = rows;
    *n_out = n;
    return 0;
}

void archive_rows_free(struct archive_row *rows, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        sw_free(rows[i].config);
        sw_strs_fini(&rows[i].tags);
        sw_strs_fini(&rows[i].layers);
    }
    sw_free(rows);
}

/* ---- config ---------------------------------------------------------------------------------- */

int config_facts_parse(struct config_facts *out, const char *json, size_t len, struct sw_err *err)
{
    struct config_facts f = { 0 };
    json_t *root = NULL;
    const json_t *ids;
    int r = len > MANIFEST_JSON_MAX ? sw_err_set(err, SW_E_INVALID, "image config is too large")
                                    : config_json_parse(&root, json, len, err);

    if (r < 0)
        return r;
    ids = json_object_get(json_object_get(root, "rootfs"), "diff_ids");
    f.architecture = sw_strdup(sw_json_text(root, "architecture"));
    f.os = sw_strdup(sw_json_text(root, "os"));
    f.variant = sw_strdup(sw_json_text(root, "variant"));
    f.diff_ids = sw_calloc(SW_MIN(json_array_size(ids), (size_t)MANIFEST_LAYERS_MAX) + 1,
                           sizeof(*f.diff_ids));
    if (!json_is_array(ids))
        r = sw_err_set(err, SW_E_INVALID, "image config has no rootfs.diff_ids");
    else if (json_array_size(ids) > MANIFEST_LAYERS_MAX)
        r = sw_err_set(err, SW_E_INVALID, "more than %d layers", MANIFEST_LAYERS_MAX);
    for (size_t i = 0; r == 0 && i < json_array_size(ids); i++) {
        const char *id = json_string_value(json_array_get(ids, i));

        if (id == NULL || !image_digest_is_valid(id))
            r = sw_err_set(err, SW_E_INVALID, "image config: invalid diff_id of layer %zu", i + 1);
        else
            strcpy(f.diff_ids[f.n_diff_ids++], id);
    }
    if (r == 0 && !sw_rfc3339_parse(sw_json_text(root, "created"), &f.created_ns))
        f.created_ns = 0;
    json_decref(root);
    if (r < 0) {
        config_facts_fini(&f);
        return r;
    }
    *out = f;
    return 0;
}

void config_facts_fini(struct config_facts *f)
{
    sw_free(f->architecture);
    sw_free(f->os);
    sw_free(f->variant);
    sw_free(f->diff_ids);
    memset(f, 0, sizeof(*f));
}

/* ---- making one ------------------------------------------------------------------------------ */

static json_t *desc_json(const struct manifest_desc *d)
{
    return json_pack("{s:s, s:I, s:s}", "mediaType", d->media_type, "size", (json_int_t)d->size,
                     "digest", d->digest);
}

char *manifest_make(const struct manifest_desc *config, const struct manifest_desc *layers,
                    size_t n, size_t *len)
{
    json_t *list = json_array();
    json_auto_t *root =
        json_pack("{s:i, s:s, s:o, s:o}", "schemaVersion", 2, "mediaType", MEDIA_DOCKER_MANIFEST,
                  "config", desc_json(config), "layers", list);
    char *text, *out;

    for (size_t i = 0; i < n; i++)
        json_array_append_new(list, desc_json(&layers[i]));
    text = sw_allocated(json_dumps(root, JSON_INDENT(3)));
    *len = strlen(text);
    out = sw_strdup(text);
    free(text); /* jansson's */
    return out;
}
