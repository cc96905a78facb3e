/* SPDX-License-Identifier: Apache-2.0
 * finish.c - commit a stage's image to the store, and label, squash and tag the final image. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/build/priv.h"
#include "agent/container/changes.h"
#include "agent/container/commit.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/dockerfile/config.h"

/* ---- tags ------------------------------------------------------------------------------------ */

static void on_named(const struct sw_err *err, void *arg)
{
    struct build *b = arg;
    struct stage_work *w = &b->works[b->stages.target];

    if (!build_waited(b))
        return;
    if (err != NULL) {
        stage_fail(w, err, 0);
        return;
    }
    b->named = true;
    stage_resume(w);
}

static void notify_tags(const struct build *b)
{
    const struct builds_options *o = &b->all->o;
    char full[IMAGE_REF_MAX + 32];

    for (size_t i = 0; o->named != NULL && i < b->o.n_tags; i++) {
        image_ref_full(&b->tags[i], full);
        o->named(o->arg, full);
    }
}

/* Applies the tags, and runs again when the store has synced everything to disk. */
static int name_next(struct stage_work *w, struct sw_err *err)
{
    struct build *b = w->b;
    struct image_store *images = b->all->o.images;
    int r = 1;

    if (!b->o.no_image)
        image_mark_result(images, w->base);
    b->waiting++;
    if (!b->named)
        r = image_tag_all(images, w->base, b->tags, b->o.n_tags, on_named, b, err);
    if (r == 0)
        return BUILD_LATER;
    b->waiting--;
    if (r < 0)
        return r;
    if (!b->o.no_image)
        image_emit_create(images, w->base);
    notify_tags(b);
    build_report_export(b, w->base);
    w->state = WORK_DONE;
    return 0;
}

/* ---- the final image ------------------------------------------------------------------------- */

static void on_kept(void *arg, const char *image, const struct sw_err *err)
{
    struct stage_work *w = arg;

    w->commit = NULL;
    if (err != NULL) {
        stage_fail(w, err, 0);
        return;
    }
    w->making = false;
    usage_note(w->b->all->usage, w->key, w->b->export.text);
    memcpy(w->base, image, IMAGE_DIGEST_LEN + 1);
    w->next = name_next;
    stage_resume(w);
}

int build_commit(struct stage_work *w, const struct build_layer *layer,
                 void (*done)(void *arg, const char *image, const struct sw_err *err),
                 struct sw_err *err)
{
    const struct build *b = w->b;
    char *text = json_dumps(w->image, JSON_COMPACT);
    const char *parent = layer->image != NULL ? layer->image : w->base;
    const struct image_import what = { .parent = parent[0] != '\0' ? parent : NULL,
                                       .parent_layers = layer->n_layers,
                                       .document = text,
                                       .step = w->key,
                                       .no_layer = layer->upper == NULL,
                                       .upper = layer->copy ? NULL : layer->upper,
                                       .opaque = changes_opaque,
                                       .later = true };
    const struct commit_events events = { .done = done, .arg = w };
    int r;

    r = text != NULL
            ? commit_start(&w->commit, b->all->o.loop, b->all->o.images, &what, &events, err)
            : config_invalid(err);
    free(text); /* allocated by jansson */
    return r == 0 && layer->copy ? commit_layer(w->commit, layer->upper, err) : r;
}

static int add_labels(struct stage_work *w)
{
    const struct build *b = w->b;
    json_t *config = json_object_get(w->image, "config");
    json_t *labels = json_object_get(config, "Labels");

    if (b->o.labels.n == 0 || b->o.classic) /* classic: see build.labels */
        return 0;
    if (!json_is_object(labels) && json_object_set_new(config, "Labels", json_object()) < 0)
        return SW_E_INVALID;
    labels = json_object_get(config, "Labels");
    for (size_t i = 0; i < b->o.labels.n; i++) {
        char *pair = b->o.labels.v[i];
        char *equals = strchr(pair, '=');

        cache_key_add(w->key, pair);
        *equals = '\0';
        if (json_object_set_new(labels, pair, json_string(equals + 1)) < 0)
            return SW_E_INVALID;
    }
    w->changed = true;
    return 0;
}

/* Dates the image and the history entries of this build at SOURCE_DATE_EPOCH, if that is set. */
static int set_epoch(struct stage_work *w)
{
    const json_t *history = json_object_get(w->image, "history");
    char created[SW_RFC3339_MAX];
    int r;

    if (w->b->epoch_s < 0)
        return 0;
    sw_rfc3339(w->b->epoch_s * SW_NS_PER_S, created);
    r = json_object_set_new(w->image, "created", json_string(created));
    for (size_t i = w->base_history; i < json_array_size(history); i++)
        r |= json_object_set_new(json_array_get(history, i), "created", json_string(created));
    return r < 0 ? SW_E_INVALID : 0;
}

/* Gives the history entries of this build the form that BuildKit exports. The image then differs
 * from every step image, so removing it leaves the build cache intact. */
static int export_history(struct stage_work *w)
{
    const struct build *b = w->b;
    const json_t *history = json_object_get(w->image, "history");
    char settings[64];

    for (size_t i = w->base_history; i < json_array_size(history); i++) {
        json_t *entry = json_array_get(history, i);

        if (json_object_set_new(entry, "comment", json_string("buildkit.dockerfile.v0")) < 0)
            return SW_E_INVALID;
        if (!b->o.inline_cache)
            (void)json_object_del(entry, BUILD_HISTORY_KEY);
    }
    (void)snprintf(settings, sizeof(settings), "export %d %" PRId64, b->o.inline_cache, b->epoch_s);
    cache_key_add(w->key, settings);
    w->changed = w->changed || b->epoch_s >= 0 || json_array_size(history) > w->base_history;
    return set_epoch(w);
}

/* As in BuildKit, the image is for the requested platform even if its base is for another one. */
static int export_platform(struct stage_work *w)
{
    const struct platform *p = build_asked_platform(w->b);
    const char *arch = json_string_value(json_object_get(w->image, "architecture"));
    char text[96];

    if (p == NULL || (arch != NULL && strcmp(arch, p->arch) == 0))
        return 0;
    platform_text(p, text);
    cache_key_add(w->key, text);
    w->changed = true;
    return build_set_platform(w->image, p);
}

static int export_document(struct stage_work *w)
{
    if (w->b->o.classic || w->b->o.no_image)
        return 0;
    return export_history(w) < 0 ? SW_E_INVALID : export_platform(w);
}

static int take_or_keep(struct stage_work *w, struct sw_err *err)
{
    const struct image *img = build_cached_image(w);

    if (img != NULL) {
        usage_note(w->b->all->usage, w->key, w->b->export.text);
        memcpy(w->base, img->id, sizeof(w->base));
        w->next = name_next;
        return 0;
    }
    if (build_key_in_progress(w))
        return BUILD_WAIT;
    w->making = true;
    return build_commit(w, &(struct build_layer){ 0 }, on_kept, err) < 0 ? err->code : BUILD_LATER;
}

/* For --squash: resets the layers to those of the base, marks the later history entries as empty,
 * and adds one entry for the merged layer. */
static int forget_layers(struct stage_work *w, struct sw_err *err)
{
    json_t *history = json_object_get(w->image, "history");
    json_t *rootfs = json_pack("{s:s, s:[]}", "type", "layers", "diff_ids");
    json_t *base = NULL;
    size_t n = 0;
    int r = w->from[0] != '\0' ? build_document(w->b->all, w->from, &base, err) : 0;

    if (base != NULL) {
        json_decref(rootfs);
        rootfs = json_incref(json_object_get(base, "rootfs"));
        n = json_array_size(json_object_get(base, "history"));
    }
    for (; n < json_array_size(history); n++)
        (void)json_object_set_new(json_array_get(history, n), "empty_layer", json_true());
    if (r == 0 && json_object_set_new(w->image, "rootfs", rootfs) < 0)
        r = config_invalid(err);
    json_decref(base);
    if (r == 0)
        r = build_add_history(w, "squash", true, err);
    return r == 0 && set_epoch(w) < 0 ? config_invalid(err) : r;
}

static void on_squashed(struct stage_work *w, const char *upper, const struct sw_err *err)
{
    struct sw_err failed;
    int r = err != NULL ? err->code : forget_layers(w, &failed);

    if (r == 0) {
        memcpy(w->base, w->from, sizeof(w->base));
        r = build_commit(w, &(struct build_layer){ .upper = upper }, on_kept, &failed);
    }
    if (r < 0)
        stage_fail(w, err != NULL ? err : &failed, 0);
}

static int take_or_squash(struct stage_work *w, struct sw_err *err)
{
    const struct image *img = build_cached_image(w);

    if (img == NULL)
        return squash_start(w, on_squashed, err);
    memcpy(w->base, img->id, sizeof(w->base));
    w->next = name_next;
    return 0;
}

int build_finish(struct stage_work *w, struct sw_err *err)
{
    if (add_labels(w) < 0 || export_document(w) < 0)
        return config_invalid(err);
    if (w->b->o.classic)
        build_warn_unused_args(w->b);
    build_report_export(w->b, NULL);
    cache_key_add(w->key, "image");
    w->next = w->changed ? take_or_keep : name_next;
    if (w->b->o.squash && strcmp(w->from, w->base) != 0) {
        cache_key_add(w->key, "squash");
        w->next = take_or_squash;
    }
    return 0;
}
