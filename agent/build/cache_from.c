/* SPDX-License-Identifier: Apache-2.0
 * cache_from.c - --cache-from: reuse the layers of images that were built elsewhere.
 *
 * An image that is meant for this has the cache key of each layer in the layer's history entry. The
 * images are looked up, and pulled if necessary, at the first miss in the local cache. As in
 * Docker, an image that cannot be used does not fail the build. */
#include <errno.h>
#include <string.h>

#include "agent/build/priv.h"
#include "common/base/alloc.h"
#include "common/dockerfile/config.h"

static void warn(const struct build *b, const char *why)
{
    SW_CLEANUP(sw_free_ptr)
    char *text = sw_asprintf("--cache-from %s is not used: %s",
                             b->o.cache_from.v[b->cache_from.loaded], why);

    b->events->warning(b->arg, text, 0);
}

static void advance(struct cache_from *c)
{
    c->loaded++;
    c->pulled = false;
}

/* Entries are paired with layers from the top, because a base image may have no history. */
static int index_layers(struct build *b, const char *id, struct sw_err *err)
{
    json_auto_t *image = NULL;
    const json_t *history;
    size_t found = 0;
    size_t n;

    if (build_document(b->all, id, &image, err) < 0)
        return err->code;
    history = json_object_get(image, "history");
    n = json_array_size(build_layers(image));
    for (size_t i = json_array_size(history); i > 0 && n > 0; i--) {
        const json_t *entry = json_array_get(history, i - 1);
        const char *key = json_string_value(json_object_get(entry, BUILD_HISTORY_KEY));

        if (json_is_true(json_object_get(entry, "empty_layer")))
            continue;
        n--;
        if (key == NULL)
            continue;
        found++;
        if (json_object_get(b->cache_from.layers, key) == NULL)
            (void)json_object_set_new(b->cache_from.layers, key,
                                      json_pack("[sI]", id, (json_int_t)n));
    }
    return found > 0 ? 0
                     : sw_err_set(err, SW_E_INVALID,
                                  "it was not built by swarmd with BUILDKIT_INLINE_CACHE=1");
}

static void on_pulled(void *arg, const struct sw_err *err)
{
    struct build *b = arg;

    if (!build_waited(b))
        return;
    b->cache_from.pulling = false;
    b->cache_from.pulled = true;
    if (err->code != 0) {
        warn(b, err->msg);
        advance(&b->cache_from);
    }
    sw_turn_ask(&b->all->turn);
}

/* Return: 0; BUILD_WAIT; < 0 if the image cannot be used. */
static int load_next(struct build *b, struct sw_err *err)
{
    const struct builds_options *o = &b->all->o;
    const char *name = b->o.cache_from.v[b->cache_from.loaded];
    const struct question *login = NULL;
    const struct image *img = NULL;
    int r = image_find(o->images, name, &img, err);

    if (r == 0)
        return index_layers(b, img->id, err);
    if (r != SW_E_NOT_FOUND || b->cache_from.pulled || b->o.classic) /* classic: never pulls */
        return r;
    r = build_need(b, BUILD_ASK_LOGIN, name, NULL, &login, err);
    if (r == 0)
        r = o->fetch_image(o->arg, name, login->answer, false, on_pulled, b, err);
    if (r != 0)
        return r;
    b->waiting++;
    b->cache_from.pulling = true;
    return BUILD_WAIT;
}

/* Return: 0; BUILD_WAIT. */
static int load_all(struct build *b)
{
    struct cache_from *c = &b->cache_from;

    if (c->layers == NULL)
        c->layers = json_object();
    while (c->loaded < b->o.cache_from.n) {
        struct sw_err why;
        const int r = c->pulling ? BUILD_WAIT : load_next(b, &why);

        if (r == BUILD_WAIT)
            return r;
        if (r < 0)
            warn(b, why.msg);
        advance(c);
    }
    return 0;
}

bool cache_from_may_have(const struct stage_work *w)
{
    const struct cache_from *c = &w->b->cache_from;

    return c->loaded < w->b->o.cache_from.n || json_object_get(c->layers, w->key) != NULL;
}

/* Whether layer @index of @theirs lies on exactly the layers @ours. */
static bool continues(const json_t *ours, const json_t *theirs, size_t index)
{
    if (json_array_size(ours) != index)
        return false;
    for (size_t i = 0; i < index; i++) {
        if (!json_equal(json_array_get(ours, i), json_array_get(theirs, i)))
            return false;
    }
    return true;
}

static void on_stored(void *arg, const char *image, const struct sw_err *err)
{
    struct stage_work *w = arg;

    w->commit = NULL;
    if (err != NULL)
        stage_fail(w, err, 0);
    else
        step_complete_and_resume(w, image, STEP_CACHED);
}

int cache_from_take(struct stage_work *w, const char *created_by, struct sw_err *err)
{
    json_t *ours = build_layers(w->image);
    json_auto_t *image = NULL;
    struct build_layer layer = { 0 };
    const json_t *entry;
    struct sw_err gone;
    size_t index;
    int r = load_all(w->b);

    if (r != 0)
        return r;
    entry = json_object_get(w->b->cache_from.layers, w->key);
    layer.image = json_string_value(json_array_get(entry, 0));
    index = (size_t)json_integer_value(json_array_get(entry, 1));
    if (layer.image == NULL || build_document(w->b->all, layer.image, &image, &gone) < 0 ||
        !continues(ours, build_layers(image), index)) {
        (void)json_object_del(w->b->cache_from.layers, w->key); /* for cache_from_may_have() */
        return BUILD_MISS;
    }
    if (json_array_append(ours, json_array_get(build_layers(image), index)) < 0)
        return config_invalid(err);
    layer.n_layers = index + 1;
    w->making = true;
    if (step_add_layer_history(w, created_by, err) < 0 ||
        build_commit(w, &layer, on_stored, err) < 0)
        return err->code;
    return BUILD_LATER;
}
