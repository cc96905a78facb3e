/* SPDX-License-Identifier: Apache-2.0
 * import.c - create an image from a tar: a root file system, or a new layer on another image. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <jansson.h>

#include "agent/image/changes.h"
#include "agent/image/op.h"
#include "agent/image/platform.h"
#include "agent/image/plugin.h"
#include "agent/image/stage.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/file.h"

struct import {
    char *name;                  /* full reference, "" for none */
    json_t *root;                /* the image's config; lacks the new layer */
    struct manifest_desc *items; /* the parent's layers, with space for one more */
    size_t n_lower;
    char parent[IMAGE_DIGEST_LEN + 1]; /* see struct image */
    char *step;
    char *upper;
    int (*opaque)(int upper, struct sw_err *err);
    bool no_layer;
    image_plugin_parse *parse_plugin; /* NULL for an image */
};

static void import_free(void *params)
{
    struct import *p = params;

    for (size_t i = 0; i < p->n_lower; i++)
        sw_free(p->items[i].media_type);
    sw_free(p->items);
    sw_free(p->name);
    sw_free(p->step);
    sw_free(p->upper);
    json_decref(p->root);
    sw_free(p);
}

/* @layer is NULL if no layer is added. */
static int make_image(struct image_op *op, struct stage *s, const struct staged_blob *layer,
                      struct sw_err *err)
{
    struct import *p = op->params;
    SW_CLEANUP(config_facts_fini) struct config_facts facts = { 0 };
    SW_CLEANUP(sw_free_ptr) char *json = NULL;
    struct staged_blob config_blob, manifest_blob;
    char docker_manifest[] = MEDIA_DOCKER_MANIFEST;
    char docker_config[] = MEDIA_DOCKER_CONFIG;
    char docker_plugin[] = MEDIA_DOCKER_PLUGIN;
    char docker_layer[] = MEDIA_DOCKER_LAYER;
    struct manifest m = { .media_type = docker_manifest, .items = p->items, .n_items = p->n_lower };
    const struct staged_blob *layers[MANIFEST_LAYERS_MAX] = {
        NULL
    }; /* the others are in the store */
    struct stage_image what = { &m, manifest_blob.digest, 0, &facts, layers };
    json_t *diff_ids = json_object_get(json_object_get(p->root, "rootfs"), "diff_ids");
    struct image *img = NULL;
    char *config;
    size_t len = 0;
    int r;

    if (layer != NULL) {
        layers[m.n_items] = layer;
        m.items[m.n_items] =
            (struct manifest_desc){ .media_type = docker_layer, .size = layer->size };
        strcpy(m.items[m.n_items++].digest, layer->digest);
        (void)json_array_append_new(diff_ids, json_string(layer->digest));
    }
    config = sw_allocated(json_dumps(p->root, JSON_COMPACT));
    r = config_facts_parse(&facts, config, strlen(config), err);
    if (r == 0)
        r = stage_document(s, &config_blob, config, strlen(config), err);
    free(config); /* jansson's */
    if (r < 0)
        return r;
    strcpy(m.config.digest, config_blob.digest);
    m.config.media_type = p->parse_plugin != NULL ? docker_plugin : docker_config;
    m.config.size = config_blob.size;
    json = manifest_make(&m.config, m.items, m.n_items, &len);
    what.manifest_size = len;
    if (stage_document(s, &manifest_blob, json, len, err) < 0 ||
        stage_image(s, &what, &img, err) < 0)
        return err->code;
    img->step = sw_steal(p->step);
    strcpy(img->parent, p->parent);
    op_found(op, img, &p->name, *p->name != '\0');
    return 0;
}

static int import_run(struct image_op *op, struct stage *stage, struct sw_err *err)
{
    const struct import *p = op->params;
    struct staged_blob layer = { .fd = -1 };
    int r;

    if (p->no_layer)
        return make_image(op, stage, NULL, err);
    if (p->upper != NULL) {
        r = stage_folder(stage, p->upper, p->opaque, &layer, err);
    } else {
        /* The layer is stored without compression, so its digest is the diff ID. */
        r = stage_blob_inflate(stage, op->in_fd, &layer, err);
        sw_close_ptr(&op->in_fd);
    }
    return r == 0 ? make_image(op, stage, &layer, err) : r;
}

/* A NULL @platform means this machine's. */
static int fresh_root(const char *platform, json_t **out, struct sw_err *err)
{
    struct platform is;
    int r = 0;

    platform_here(&is);
    if (platform != NULL && *platform != '\0')
        r = platform_parse(&is, platform, err);
    if (r < 0)
        return r;
    *out = json_pack("{s:s, s:s, s:{s:s, s:[]}, s:[]}", "architecture", is.arch, "os", is.os,
                     "rootfs", "type", "layers", "diff_ids", "history");
    if (is.variant[0] != '\0')
        (void)json_object_set_new(*out, "variant", json_string(is.variant));
    return 0;
}

/* Copies the configuration and the layers that the new image inherits from its parent. */
static int take_parent(const struct image_store *s, const struct image_import *what,
                       struct import *p, struct sw_err *err)
{
    static const char *const not_inherited[] = { "author",           "comment", "container",
                                                 "container_config", "id",      "parent" };
    const struct image *img = NULL;
    size_t n;
    int r = image_find(s, what->parent, &img, err);

    if (r == 0)
        r = image_config_load(s, img, &p->root, err);
    if (r < 0)
        return r;
    if (img->n_layers >= MANIFEST_LAYERS_MAX)
        return sw_err_set(err, SW_E_INVALID, "max depth exceeded: the image has %zu layers",
                          img->n_layers);
    strcpy(p->parent, img->id);
    if (!json_is_array(json_object_get(json_object_get(p->root, "rootfs"), "diff_ids")))
        return sw_err_set(err, SW_E_CORRUPT, "the config of image %s is damaged", img->id);
    for (size_t i = 0; i < sizeof(not_inherited) / sizeof(not_inherited[0]); i++)
        (void)json_object_del(p->root, not_inherited[i]);
    if (!json_is_array(json_object_get(p->root, "history")))
        (void)json_object_set_new(p->root, "history", json_array());
    n = what->parent_layers > 0 ? SW_MIN(what->parent_layers, img->n_layers) : img->n_layers;
    for (; p->n_lower < n; p->n_lower++) {
        const struct image_layer *l = &img->layers[p->n_lower];
        struct manifest_desc *d = &p->items[p->n_lower];

        strcpy(d->digest, l->digest);
        d->size = l->size;
        d->media_type = sw_strdup(l->media_type);
    }
    return 0;
}

static void set_text(json_t *o, const char *key, const char *value)
{
    if (value != NULL && *value != '\0')
        (void)json_object_set_new(o, key, json_string(value));
}

static int describe(struct import *p, const struct image_import *what, struct sw_err *err)
{
    json_t *config;
    json_t *step;
    char created[SW_RFC3339_MAX];

    if (what->document != NULL) {
        json_decref(p->root);
        p->root = json_loads(what->document, 0, NULL);
        return p->root != NULL ? 0 : sw_err_set(err, SW_E_INTERNAL, "import image: no document");
    }
    config = what->config != NULL ? json_loads(what->config, 0, NULL) : json_object();
    step = json_object();
    sw_rfc3339(sw_now_ns(), created);
    set_text(p->root, "author", what->author);
    set_text(p->root, "comment", what->message);
    set_text(p->root, "created", created);
    set_text(p->root, "container", what->container);
    if (what->container_config != NULL)
        (void)json_object_set_new(p->root, "container_config",
                                  json_loads(what->container_config, 0, NULL));
    set_text(step, "created", created);
    set_text(step, "author", what->author);
    set_text(step, "created_by", what->created_by);
    (void)json_object_set_new(step, "comment",
                              json_string(what->message != NULL ? what->message : ""));
    if (json_array_append_new(json_object_get(p->root, "history"), step) < 0 ||
        json_object_set_new(p->root, "config", config) < 0)
        return sw_err_set(err, -ENOMEM, "import image");
    return changes_apply(config, what->changes, what->n_changes, err);
}

int image_import(struct image_store *s, struct image_op **out, const struct image_import *what,
                 const struct image_op_cb *cb, void *arg, struct sw_err *err)
{
    struct import *p = sw_calloc(1, sizeof(*p));
    struct op_options opt = { .run = import_run,
                              .params = p,
                              .free_params = import_free,
                              .cb = cb,
                              .arg = arg,
                              .kind = OP_CLIENT,
                              .later = what->later };
    char full[IMAGE_REF_MAX + 32] = "";
    int r;

    if (what->ref != NULL) {
        struct image_ref ref = *what->ref;

        image_ref_default_tag(&ref);
        image_ref_full(&ref, full);
    }
    p->name = sw_strdup(full);
    p->step = sw_strdup(what->step);
    p->upper = sw_strdup(what->upper);
    p->opaque = what->opaque;
    p->no_layer = what->no_layer;
    p->items = sw_calloc(MANIFEST_LAYERS_MAX, sizeof(*p->items));
    r = what->parent != NULL ? take_parent(s, what, p, err)
                             : fresh_root(what->platform, &p->root, err);
    if (r == 0)
        r = describe(p, what, err);
    if (r < 0) {
        import_free(p);
        return r;
    }
    r = op_new(s, out, &opt, err);
    if (r == 0)
        (*out)->show_id = true;
    return r;
}

/* ---- plugins --------------------------------------------------------------------------------- */

static int no_opaque_directories(int dir, struct sw_err *err)
{
    int fd = memfd_create("opaque", MFD_CLOEXEC);

    (void)dir;
    return fd >= 0 ? fd : sw_err_errno(err, errno, "read the plugin's rootfs");
}

/* A symbolic link in the archive would refer to a file of the host. */
static bool has_type(const char *path, mode_t type)
{
    struct stat st;

    return lstat(path, &st) == 0 && (st.st_mode & S_IFMT) == type;
}

/* Splits the archive of "docker plugin create": config.json is appended to @config, and the directory
 * rootfs is staged as the layer @b. */
static int stage_plugin(struct stage *s, int in, struct sw_buf *config, struct staged_blob *b,
                        struct sw_err *err)
{
    char dir[DISK_PATH_MAX];
    char path[DISK_PATH_MAX + 16];

    if (stage_extract(s, in, dir, err) < 0)
        return err->code;
    (void)snprintf(path, sizeof(path), "%s/config.json", dir);
    if (!has_type(path, S_IFREG))
        return sw_err_set(err, SW_E_INVALID,
                          "config not found: config.json must be a regular file");
    if (sw_file_read(path, MANIFEST_JSON_MAX, config, err) < 0)
        return err->code;
    (void)snprintf(path, sizeof(path), "%s/rootfs", dir);
    if (!has_type(path, S_IFDIR))
        return sw_err_set(err, SW_E_INVALID, "no rootfs found: rootfs must be a directory");
    return stage_folder(s, path, no_opaque_directories, b, err);
}

static int import_plugin_run(struct image_op *op, struct stage *stage, struct sw_err *err)
{
    struct import *p = op->params;
    SW_CLEANUP(sw_buf_fini) struct sw_buf config = SW_BUF_INIT;
    SW_CLEANUP(sw_close_ptr) int in = sw_steal_fd(&op->in_fd);
    struct staged_blob layer = { .fd = -1 };

    if (stage_plugin(stage, in, &config, &layer, err) < 0 ||
        p->parse_plugin(&p->root, sw_buf_str(&config), config.len, err) < 0)
        return err->code;
    (void)json_object_set_new(p->root, "rootfs",
                              json_pack("{s:s, s:[]}", "type", "layers", "diff_ids"));
    return make_image(op, stage, &layer, err);
}

int image_import_plugin(struct image_store *s, struct image_op **out, image_plugin_parse *parse,
                        const struct image_op_cb *cb, void *arg, struct sw_err *err)
{
    struct import *p = sw_calloc(1, sizeof(*p));
    const struct op_options opt = { .run = import_plugin_run,
                                    .params = p,
                                    .free_params = import_free,
                                    .cb = cb,
                                    .arg = arg,
                                    .kind = OP_CLIENT };

    p->name = sw_strdup("");
    p->items = sw_calloc(1, sizeof(*p->items));
    p->parse_plugin = parse;
    if (op_new(s, out, &opt, err) < 0)
        return err->code;
    (*out)->show_id = true;
    return 0;
}
