/* SPDX-License-Identifier: Apache-2.0
 * pull.c - pull an image from a registry: manifest, config and layers, on the operation's
 * thread. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/image/pull/pull.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/shown_text.h"

#define DEPTH_MAX 3 /* limit on nested indexes */

struct pull {
    char *unnamed_id;              /* see struct image_pull */
    char id[IMAGE_DIGEST_LEN + 1]; /* what on_done() writes there */
    struct sw_buf *only_config;    /* see struct image_pull */
    struct sw_buf config;          /* what on_done() appends there */
    bool plugin;
    struct image_op *op;
    struct image_ref ref;
    struct platform want;
    bool asked; /* the platform was requested explicitly */
    struct image_remote from;
    const struct image_lines_cb *cb;
    void *arg;
    struct progress say;
};

/* ---- on the thread --------------------------------------------------------------------------- */

struct small {
    struct sw_buf *out;
    size_t max;
};

static int on_small(void *arg, const void *data, size_t n, struct sw_err *err)
{
    const struct small *s = arg;

    if (s->out->len + n > s->max)
        return sw_err_set(err, SW_E_INVALID, "the blob is larger than the manifest says");
    sw_buf_add(s->out, data, n);
    return 0;
}

static int pull_blob(const struct image_remote *from, const struct manifest_desc *d,
                     struct sw_buf *out, struct sw_err *err)
{
    struct small s = { out, (size_t)d->size };
    char digest[IMAGE_DIGEST_LEN + 1];
    int r;

    if (d->size > MANIFEST_JSON_MAX)
        return sw_err_set(err, SW_E_INVALID, "%s is too large", d->digest);
    r = from->blob(from->arg, 0, d->digest, d->size, 0, on_small, &s, err);
    if (r < 0 || sw_buf_failed(out))
        return r < 0 ? r : sw_err_set(err, -ENOMEM, "pull image");
    disk_digest(out->data, out->len, digest);
    return strcmp(digest, d->digest) == 0
               ? 0
               : sw_err_set(err, SW_E_INVALID, "digest mismatch: expected %s, got %s", d->digest,
                            digest);
}

/* Rejects OCI artifacts that are not images, with their media type in the error. */
static int check_type(const char *what, const char *type, const char *const *known, size_t n,
                      struct sw_err *err)
{
    for (size_t i = 0; i < n; i++)
        if (strcmp(type, known[i]) == 0)
            return 0;
    return sw_err_set(err, SW_E_INVALID, "unsupported media type of %s: %.200s", what, type);
}

static int check_types(const struct manifest *m, bool plugin, struct sw_err *err)
{
    /* Old registries guessed the type of a config. Source: moby distribution/registry.go. */
    static const char *const configs[] = { "",
                                           MEDIA_DOCKER_CONFIG,
                                           MEDIA_OCI_CONFIG,
                                           "application/octet-stream",
                                           "application/json",
                                           "text/html" };
    /* Foreign layers are fetched from the registry like others; their URLs are not used. */
    static const char *const layers[] = {
        "",
        MEDIA_DOCKER_LAYER,
        MEDIA_DOCKER_LAYER_GZ,
        "application/vnd.docker.image.rootfs.diff.tar.zstd",
        "application/vnd.docker.image.rootfs.foreign.diff.tar.gzip",
        "application/octet-stream",
        MEDIA_OCI_LAYER,
        MEDIA_OCI_LAYER_GZ,
        MEDIA_OCI_LAYER_ZSTD,
        "application/vnd.oci.image.layer.nondistributable.v1.tar",
        "application/vnd.oci.image.layer.nondistributable.v1.tar+gzip",
        "application/vnd.oci.image.layer.nondistributable.v1.tar+zstd"
    };
    int r = 0;

    if (!plugin)
        r = check_type("the config", m->config.media_type, configs, SW_ARRAY_LEN(configs), err);
    else if (strcmp(m->config.media_type, MEDIA_DOCKER_PLUGIN) != 0)
        r = sw_err_set(err, SW_E_INVALID, "not a plugin: the media type of its config is %.200s",
                       m->config.media_type);
    for (size_t i = 0; r == 0 && i < m->n_items; i++)
        r = check_type("a layer", m->items[i].media_type, layers, SW_ARRAY_LEN(layers), err);
    return r;
}

struct found {
    struct sw_buf json;
    struct manifest manifest;
    char digest[IMAGE_DIGEST_LEN + 1];
    char top[IMAGE_DIGEST_LEN + 1]; /* digest of the first document, which the tag refers to */
};

static void found_fini(struct found *f)
{
    sw_buf_fini(&f->json);
    manifest_fini(&f->manifest);
}

/* Docker Hub counts each GET of a manifest as a pull, so stored documents are not fetched again.
 * @digest may be "". */
static bool read_stored(const struct stage *s, const char *digest, struct sw_buf *out)
{
    struct sw_err ignored;

    sw_buf_clear(out);
    if (digest[0] != '\0' && disk_read_document(s->dir, digest, out, &ignored) == 0)
        return true;
    sw_buf_clear(out);
    return false;
}

/* @digest is what the registry has said that @what stands for, or "". */
static int get_document(const struct pull *p, const struct stage *s, const char *what,
                        const char *digest, struct found *f, struct sw_err *err)
{
    static const char *const known[] = { MEDIA_DOCKER_MANIFEST, MEDIA_DOCKER_LIST,
                                         MEDIA_OCI_MANIFEST, MEDIA_OCI_INDEX };
    char type[128] = "";
    int r = read_stored(s, digest, &f->json)
                ? 0
                : p->from.manifest(p->from.arg, what, &f->json, type, err);

    if (r < 0)
        return r;
    disk_digest(f->json.data, f->json.len, f->digest);
    if (strncmp(what, "sha256:", 7) == 0 && strcmp(what, f->digest) != 0)
        return sw_err_set(err, SW_E_INVALID, "manifest verification failed for digest %s", what);
    if (strncmp(type, "application/vnd.", 16) == 0) /* a plain web server sends a generic type */
        r = check_type("the manifest", type, known, SW_ARRAY_LEN(known), err);
    if (r == 0)
        r = manifest_parse(&f->manifest, sw_buf_str(&f->json), f->json.len, err);
    if (r == 0 && f->manifest.media_type[0] != '\0')
        r = check_type("the manifest", f->manifest.media_type, known, SW_ARRAY_LEN(known), err);
    return r;
}

static int keep_document(struct stage *s, const struct sw_buf *json, struct sw_err *err)
{
    struct staged_blob b;

    return stage_document(s, &b, json->data, json->len, err);
}

/* Indexes are stored too, so that other nodes can verify that the manifest belongs to them. */
static int get_manifest(const struct pull *p, struct stage *s, const char *what, struct found *f,
                        struct sw_err *err)
{
    char next[IMAGE_DIGEST_LEN + 1];
    char platform[96];
    int r = p->from.resolve(p->from.arg, what, next, err);

    if (r == 0)
        r = get_document(p, s, what, next, f, err);
    strcpy(f->top, f->digest);
    for (unsigned depth = 0; r == 0 && f->manifest.is_index; depth++) {
        const struct manifest_desc *d = manifest_choose(&f->manifest, &p->want);

        platform_text(&p->want, platform);
        if (d == NULL || depth == DEPTH_MAX)
            return sw_err_set(err, SW_E_NOT_FOUND,
                              "no matching manifest for %s in the manifest list entries", platform);
        strcpy(next, d->digest);
        manifest_fini(&f->manifest);
        r = keep_document(s, &f->json, err);
        if (r == 0)
            r = get_document(p, s, next, next, f, err);
    }
    return r == 0 ? check_types(&f->manifest, p->plugin, err) : r;
}

static int check_platform(const struct pull *p, const struct config_facts *facts,
                          struct sw_err *err)
{
    struct platform is = { "", "", "" };
    char wanted[96];
    char actual[96];

    if (facts->os[0] == '\0' ||
        platform_fit(&p->want, facts->os, facts->architecture, facts->variant) >= 0)
        return 0;
    if (!p->asked && strcmp(facts->os, "linux") == 0)
        return 0; /* accept another architecture: binfmt_misc may be able to run it */
    (void)snprintf(is.os, sizeof(is.os), "%s", facts->os);
    (void)snprintf(is.arch, sizeof(is.arch), "%s", facts->architecture);
    (void)snprintf(is.variant, sizeof(is.variant), "%s", facts->variant);
    platform_text(&p->want, wanted);
    platform_text(&is, actual);
    return sw_err_set(err, SW_E_NOT_FOUND,
                      "image was found but does not match the specified platform: wanted %s, "
                      "actual: %s",
                      wanted, actual);
}

static void record_names(struct pull *p, const struct found *f, const char *tag, struct image *img)
{
    char full[IMAGE_REF_MAX + 32];
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    if (p->unnamed_id != NULL) {
        memcpy(p->id, img->id, sizeof(p->id));
        op_found(p->op, img, NULL, 0);
        return;
    }
    if (tag != NULL) {
        (void)snprintf(full, sizeof(full), "%s:%s", p->ref.name, tag);
        sw_strs_insert(&names, full);
    }
    (void)snprintf(full, sizeof(full), "%s@%s", p->ref.name, f->top);
    sw_strs_insert(&names, full);
    op_found(p->op, img, names.v, names.n);
}

static int get_parts(const struct pull *p, struct stage *s, const struct found *f,
                     const struct config_facts *facts, struct image **img, struct sw_err *err)
{
    const struct manifest *m = &f->manifest;
    const struct staged_blob *layers[MANIFEST_LAYERS_MAX] = { NULL };
    SW_CLEANUP(sw_free_ptr)
    struct staged_blob *blobs = sw_calloc(m->n_items + 1, sizeof(*blobs));
    struct stage_image what = { m, f->digest, f->json.len, facts, layers };
    struct pull_layers get = { .stage = s,
                               .from = &p->from,
                               .say = &p->say,
                               .manifest = m,
                               .facts = facts,
                               .known = pull_blob_is_there(s, m->config.digest) };
    int r = 0;

    if (m->n_items != facts->n_diff_ids)
        r = sw_err_set(err, SW_E_INVALID, "the image has %zu layers, its config names %zu",
                       m->n_items, facts->n_diff_ids);
    if (r == 0)
        r = pull_layers(&get, blobs, layers, err);
    return r == 0 ? stage_image(s, &what, img, err) : r;
}

/* Whether no layer has to be downloaded if those are used that the store has uncompressed. */
static bool is_stored_uncompressed(const struct stage *s, const struct manifest *m,
                                   const struct config_facts *facts)
{
    char path[DISK_PATH_MAX];
    bool needed = false;

    for (size_t i = 0; i < m->n_items && m->n_items == facts->n_diff_ids; i++) {
        if (pull_layer_is_there(s, m->items[i].digest))
            continue;
        disk_blob_path(s->dir, facts->diff_ids[i], path, sizeof(path));
        if (!disk_exists(path) || !pull_layer_is_there(s, facts->diff_ids[i]))
            return false;
        needed = true;
    }
    return needed;
}

/* Replaces the manifest of @f with one that refers to the stored layers. This is the case when an
 * image is pulled on the node that has built and pushed it. */
static int use_stored_layers(struct stage *s, struct found *f, const struct config_facts *facts,
                             struct sw_err *err)
{
    struct manifest *m = &f->manifest;
    SW_CLEANUP(sw_free_ptr) char *json = NULL;
    size_t len = 0;

    for (size_t i = 0; i < m->n_items; i++) {
        struct manifest_desc *d = &m->items[i];
        char path[DISK_PATH_MAX];
        struct stat st;

        if (pull_layer_is_there(s, d->digest))
            continue;
        disk_blob_path(s->dir, facts->diff_ids[i], path, sizeof(path));
        if (stat(path, &st) < 0)
            return sw_err_errno(err, errno, "open blob %s", facts->diff_ids[i]);
        strcpy(d->digest, facts->diff_ids[i]);
        d->size = (uint64_t)st.st_size;
        sw_free(d->media_type);
        d->media_type = sw_strdup(MEDIA_DOCKER_LAYER);
    }
    json = manifest_make(&m->config, m->items, m->n_items, &len);
    sw_buf_clear(&f->json);
    sw_buf_add(&f->json, json, len);
    if (f->json.len == 0)
        return sw_err_set(err, -ENOMEM, "pull image");
    disk_digest(json, len, f->digest);
    manifest_fini(m);
    return manifest_parse(m, json, len, err) < 0 ? err->code : keep_document(s, &f->json, err);
}

/* In a plugin's config, dockerd lists the digests of the compressed layers as diff_ids. They
 * identify the content just as well, but the real diff ID is known only after unpacking. */
static void clear_blob_digests(const struct manifest *m, struct config_facts *facts)
{
    for (size_t i = 0; i < SW_MIN(m->n_items, facts->n_diff_ids); i++)
        if (strcmp(facts->diff_ids[i], m->items[i].digest) == 0)
            facts->diff_ids[i][0] = '\0';
}

/* If @tag is NULL, pulls by digest. */
static int pull_one(struct pull *p, struct stage *s, const char *tag, struct sw_err *err)
{
    const char *what = tag != NULL ? tag : p->ref.digest;
    SW_CLEANUP(found_fini) struct found f = { .json = SW_BUF_INIT };
    SW_CLEANUP(config_facts_fini) struct config_facts facts = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf config = SW_BUF_INIT;
    struct image *img = NULL;
    char line[IMAGE_REF_MAX + 32];
    int r = get_manifest(p, s, what, &f, err);

    if (r < 0)
        return r;
    if (p->only_config != NULL)
        return pull_blob(&p->from, &f.manifest.config, &p->config, err);
    (void)snprintf(line, sizeof(line), "Pulling from %s", strchr(p->ref.name, '/') + 1);
    progress_line(&p->say, what, line);
    if (!read_stored(s, f.manifest.config.digest, &config))
        r = pull_blob(&p->from, &f.manifest.config, &config, err);
    if (r == 0)
        r = config_facts_parse(&facts, sw_buf_str(&config), config.len, err);
    if (r == 0)
        r = check_platform(p, &facts, err);
    if (r == 0)
        r = keep_document(s, &f.json, err);
    if (r == 0 && is_stored_uncompressed(s, &f.manifest, &facts))
        r = use_stored_layers(s, &f, &facts, err);
    if (r == 0 && p->plugin)
        clear_blob_digests(&f.manifest, &facts);
    if (r == 0)
        r = get_parts(p, s, &f, &facts, &img, err);
    if (r < 0)
        return r;
    record_names(p, &f, tag, img);
    if (keep_document(s, &config, err) < 0)
        return err->code;
    (void)snprintf(line, sizeof(line), "Digest: %s", f.top);
    progress_line(&p->say, NULL, line);
    return 0;
}

static int pull_all(struct pull *p, struct stage *s, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf tags = SW_BUF_INIT;
    int r = p->from.tags(p->from.arg, &tags, err);

    if (r == 0 && tags.len == 0)
        r = sw_err_set(err, SW_E_NOT_FOUND, "no tags found");
    for (const char *tag = sw_buf_str(&tags); r == 0 && *tag != '\0'; tag += strlen(tag) + 1) {
        struct image_ref checked = p->ref;

        r = image_ref_set_tag(&checked, tag, err);
        if (r == 0)
            r = pull_one(p, s, checked.tag, err);
    }
    return r;
}

/* Rewrites registry errors into Docker's messages, which users search for. */
static int explain(const struct pull *p, int r, struct sw_err *err)
{
    struct sw_err why;
    char full[IMAGE_REF_MAX + 32];
    const char *name = sw_image_name_familiar(p->ref.name);

    sw_shown_text(err->msg, sizeof(err->msg)); /* it may quote a manifest or a file name */
    why = *err;
    image_ref_familiar(&p->ref, full);
    if (r == IMAGE_E_MANIFEST_UNKNOWN)
        return sw_err_set(err, SW_E_NOT_FOUND, "manifest for %.250s not found: %.200s", full,
                          why.msg);
    if (r == IMAGE_E_NAME_UNKNOWN)
        return sw_err_set(err, SW_E_NOT_FOUND, "repository %.200s not found: %.200s", name,
                          why.msg);
    if (r == IMAGE_E_DENIED)
        return sw_err_set(err, SW_E_NOT_FOUND,
                          "pull access denied for %.150s, repository does not exist or may require "
                          "'docker login': %.200s",
                          name, why.msg);
    if (r == SW_E_UNAUTHORIZED) /* status 401 would make the client prompt for a password */
        err->code = SW_E_INTERNAL;
    return err->code;
}

static int pull_run(struct image_op *op, struct stage *s, struct sw_err *err)
{
    struct pull *p = op->params;
    int r;

    p->say.op = op;
    p->say.cancel_fd = op->cancel_fd;
    r = p->from.open(p->from.arg, op->cancel_fd, err);
    if (r == 0 && p->ref.digest[0] != '\0')
        r = pull_one(p, s, NULL, err);
    else if (r == 0 && p->ref.tag[0] != '\0')
        r = pull_one(p, s, p->ref.tag, err);
    else if (r == 0)
        r = pull_all(p, s, err);
    p->from.close(p->from.arg);
    return r < 0 ? explain(p, r, err) : 0;
}

/* ---- on the loop ----------------------------------------------------------------------------- */

static void on_notify(struct image_op *op)
{
    struct pull *p = op->params;

    progress_take(&p->say, p->cb->on_lines, p->arg);
}

static void on_done(const struct sw_err *err, void *arg)
{
    struct pull *p = arg;
    char full[IMAGE_REF_MAX + 32];
    char line[IMAGE_REF_MAX + 96];

    on_notify(p->op); /* drain the pipe, so that the write below cannot block */
    p->say.op = NULL;
    image_ref_familiar(&p->ref, full);
    (void)snprintf(line, sizeof(line), "Status: %s for %s",
                   p->op->changed || p->plugin ? "Downloaded newer image" : "Image is up to date",
                   full);
    if (err == NULL && p->only_config != NULL)
        sw_buf_add(p->only_config, sw_buf_str(&p->config), p->config.len);
    else if (err == NULL)
        progress_line(&p->say, NULL, line);
    on_notify(p->op);
    if (err == NULL && p->unnamed_id != NULL)
        memcpy(p->unnamed_id, p->id, sizeof(p->id));
    p->cb->on_done(err, p->arg);
}

static void pull_free(void *params)
{
    struct pull *p = params;

    if (p->from.free != NULL)
        p->from.free(p->from.arg);
    progress_close(&p->say);
    sw_buf_fini(&p->config);
    sw_free(p);
}

int image_pull(struct image_store *s, struct image_op **out, const struct image_pull *what,
               const struct image_lines_cb *cb, void *arg, struct sw_err *err)
{
    static const struct image_op_cb op_cb = { NULL, NULL, on_done };
    struct pull *p = sw_calloc(1, sizeof(*p));
    struct op_options opt = { pull_run, p, pull_free, &op_cb, p, OP_REGISTRY, on_notify, false };
    int r;

    p->from = what->from;
    p->ref = *what->ref;
    p->unnamed_id = what->unnamed_id;
    p->only_config = what->only_config;
    p->plugin = what->plugin;
    if (p->ref.digest[0] != '\0')
        p->ref.tag[0] = '\0'; /* the digest takes precedence */
    p->asked = what->platform != NULL && what->platform[0] != '\0';
    p->cb = cb;
    p->arg = arg;
    platform_here(&p->want);
    r = progress_open(&p->say, err);
    if (r == 0 && p->asked)
        r = platform_parse(&p->want, what->platform, err);
    if (r < 0) {
        pull_free(p);
        return r;
    }
    r = op_new(s, &p->op, &opt, err);
    if (r < 0)
        return r; /* op_new() has freed p */
    p->op->automatic = what->automatic;
    *out = p->op;
    return 0;
}
