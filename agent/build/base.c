/* SPDX-License-Identifier: Apache-2.0
 * base.c - FROM: find or pull the base of a stage, and read its ONBUILD triggers. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "agent/build/priv.h"
#include "agent/image/registry/registry.h"
#include "agent/sandbox/container.h"
#include "common/base/alloc.h"
#include "common/crypto/secret.h"
#include "common/dockerfile/config.h"
#include "common/json/member.h"

void stage_work_fini(struct stage_work *w)
{
    files_cancel(w);
    instruction_fini(&w->in);
    json_decref(w->command);
    run_files_fini(&w->files);
    sw_strs_fini(&w->stubs);
    origins_fini(w);
    caches_release(w);
    sw_free(w->name);
    sw_free(w->fetching);
    json_decref(w->image);
    sw_strs_fini(&w->args);
    for (size_t i = 0; i < w->n_triggers; i++)
        instruction_fini(&w->triggers[i]);
    sw_free(w->triggers);
    *w = (struct stage_work){ .b = w->b }; /* pending callbacks pass w->b to build_waited() */
}

const struct platform *build_asked_platform(const struct build *b)
{
    return b->o.platform != NULL ? &b->platform : NULL;
}

/* ---- the configuration document -------------------------------------------------------------- */

int build_set_platform(json_t *image, const struct platform *p)
{
    (void)json_object_del(image, "variant");
    if (json_object_set_new(image, "architecture", json_string(p->arch)) < 0 ||
        json_object_set_new(image, "os", json_string(p->os)) < 0 ||
        (p->variant[0] != '\0' &&
         json_object_set_new(image, "variant", json_string(p->variant)) < 0))
        return SW_E_INVALID;
    return 0;
}

json_t *build_layers(const json_t *image)
{
    return json_object_get(json_object_get(image, "rootfs"), "diff_ids");
}

const char *stage_config(const struct stage_work *w, const char *key)
{
    return sw_json_text(json_object_get(w->image, "config"), key);
}

int build_document(const struct builds *all, const char *id, json_t **out, struct sw_err *err)
{
    static const char *const not_inherited[] = { "container", "container_config", "id", "parent",
                                                 "docker_version" };
    const struct image *img = NULL;
    json_t *o = NULL;
    int r = image_find(all->o.images, id, &img, err);

    if (r == 0)
        r = image_config_load(all->o.images, img, &o, err);
    if (r < 0)
        return r;
    if (!json_is_array(build_layers(o))) {
        json_decref(o);
        return sw_err_set(err, SW_E_CORRUPT, "the configuration of %s is damaged", id);
    }
    for (size_t i = 0; i < sizeof(not_inherited) / sizeof(*not_inherited); i++)
        (void)json_object_del(o, not_inherited[i]);
    if (!json_is_array(json_object_get(o, "history")))
        (void)json_object_set_new(o, "history", json_array());
    if (!json_is_object(json_object_get(o, "config")))
        (void)json_object_set_new(o, "config", json_object());
    *out = o;
    return 0;
}

/* ---- pulling a base image -------------------------------------------------------------------- */

static void on_fetched(void *arg, const struct sw_err *err)
{
    struct stage_work *w = arg;
    const struct image *local = NULL;
    struct sw_err why = *err;
    struct sw_err ignored;

    if (!build_waited(w->b))
        return;
    if (why.code != 0 && !w->b->o.pull &&
        image_find(w->b->all->o.images, w->fetching, &local, &ignored) == 0)
        (void)sw_err_wrap(&why, "the local image %.100s is for %s/%s", w->fetching, local->os,
                          local->architecture);
    sw_free(w->fetching);
    w->fetching = NULL;
    if (why.code != 0)
        stage_fail(w, &why, 0);
    else
        stage_resume(w);
}

/* Whether a stage is already pulling @name. The other stages wait for it. */
static bool is_being_fetched(const struct build *b, const char *name)
{
    for (size_t i = 0; i < b->stages.n; i++) {
        if (b->works[i].fetching != NULL && strcmp(b->works[i].fetching, name) == 0)
            return true;
    }
    return false;
}

static bool is_foreign(const struct platform *p)
{
    struct platform here;

    platform_here(&here);
    return p != NULL && strcmp(p->arch, here.arch) != 0;
}

/* The image gets no name, so the tag keeps referring to an image that can run on this node. */
static int fetch_foreign(struct stage_work *w, const struct platform *platform, const char *auth,
                         struct sw_err *err)
{
    const struct builds_options *o = &w->b->all->o;
    char text[96];
    const struct registry_fetch what = { .reference = w->fetching,
                                         .auth = auth,
                                         .platform = text,
                                         .unnamed_id = w->foreign,
                                         .done = on_fetched,
                                         .arg = w };

    platform_text(platform, text);
    return registry_fetch(o->registry, o->images, &what, err);
}

static int fetch(struct stage_work *w, const char *name, const struct platform *platform,
                 bool newest, struct sw_err *err)
{
    const struct builds_options *o = &w->b->all->o;
    const struct question *login = NULL;
    int r = is_being_fetched(w->b, name)
                ? BUILD_WAIT
                : build_need(w->b, BUILD_ASK_LOGIN, name, NULL, &login, err);

    if (r != 0)
        return r;
    w->fetching = sw_strdup(name);
    w->b->waiting++;
    w->fetched = true; /* do not pull again if the image is still missing afterwards */
    r = is_foreign(platform)
            ? fetch_foreign(w, platform, login->answer, err)
            : o->fetch_image(o->arg, name, login->answer, newest, on_fetched, w, err);
    if (r == 0)
        return BUILD_LATER;
    w->b->waiting--;
    return r;
}

/* An image that names no architecture is taken for any. */
static bool is_for_platform(const struct image *img, const struct platform *platform)
{
    return platform == NULL || img->architecture[0] == '\0' ||
           strcmp(img->architecture, platform->arch) == 0;
}

int build_find_image(struct stage_work *w, const char *name, const struct platform *platform,
                     bool newest, char id[IMAGE_DIGEST_LEN + 1], struct sw_err *err)
{
    const struct image *img = NULL;
    int r = image_find(w->b->all->o.images, w->foreign[0] != '\0' ? w->foreign : name, &img, err);
    const bool fits = r == 0 && is_for_platform(img, platform);

    if (fits && (!newest || w->fetched)) {
        if (w->b->events->source != NULL)
            w->b->events->source(w->b->arg, name, img->manifest);
        memcpy(id, img->id, IMAGE_DIGEST_LEN + 1);
        w->fetched = false;
        w->foreign[0] = '\0';
        return 0;
    }
    if ((r == 0 || r == SW_E_NOT_FOUND) && !w->fetched)
        return fetch(w, name, platform, newest || r == 0, err);
    if (r < 0 || platform == NULL)
        return r;
    return sw_err_set(err, SW_E_NOT_FOUND,
                      "image with reference %s was found but does not match the specified "
                      "platform: wanted %s/%s, actual: %s/%s",
                      name, platform->os, platform->arch, img->os, img->architecture);
}

/* ---- ONBUILD triggers ------------------------------------------------------------------------ */

static int take_triggers(struct stage_work *w, struct sw_err *err)
{
    json_t *config = json_object_get(w->image, "config");
    const json_t *list = json_object_get(config, "OnBuild");
    size_t n = json_array_size(list);

    if (n == 0)
        return 0;
    w->triggers = sw_try_calloc(n, sizeof(*w->triggers));
    if (w->triggers == NULL)
        return sw_err_set(err, -ENOMEM, "read the ONBUILD triggers");
    for (; w->n_triggers < n; w->n_triggers++) {
        const char *text = json_string_value(json_array_get(list, w->n_triggers));
        struct instruction *in = &w->triggers[w->n_triggers];
        int r = instruction_read(text != NULL ? text : "", '\\', in, err);

        if (r == 0)
            r = instruction_check(in, err);
        if (r < 0) {
            w->n_triggers++;
            return sw_err_wrap(err, "ONBUILD %.200s", text != NULL ? text : "");
        }
    }
    w->b->steps += (unsigned)n;
    (void)json_object_del(config, "OnBuild");
    w->changed = true;
    return 0;
}

/* ---- the three kinds of base: a stage, scratch, an image ------------------------------------- */

static void from_stage(struct stage_work *w, const struct stage_work *parent)
{
    w->image = json_deep_copy(parent->image);
    for (size_t i = 0; i < parent->args.n; i++)
        sw_strs_add(&w->args, parent->args.v[i]);
    memcpy(w->base, parent->base, sizeof(w->base));
    memcpy(w->first, parent->first, sizeof(w->first));
    memcpy(w->key, parent->key, sizeof(w->key));
    cache_key_add(w->key, "FROM"); /* after FROM, ENTRYPOINT clears the inherited CMD */
    w->changed = parent->changed;
    w->base_history = parent->base_history;
    w->metadata_bytes = parent->metadata_bytes;
    w->b->metadata_bytes += parent->metadata_bytes;
}

/* If @files names a context, a synthetic trigger copies its files into the empty image. */
static int from_nothing(struct stage_work *w, const struct platform *platform, const char *files,
                        struct sw_err *err)
{
    json_t *config;
    char text[96];

    w->image = json_pack("{s:{s:[s]}, s:{s:s, s:[]}, s:[]}", "config", "Env",
                         "PATH=" CONTAINER_PATH, "rootfs", "type", "layers", "diff_ids", "history");
    w->changed = true;
    platform_text(platform, text);
    cache_key_begin(w->key, "scratch");
    cache_key_add(w->key, text);
    config = json_object_get(w->image, "config");
    if (build_set_platform(w->image, platform) < 0 ||
        (files != NULL &&
         json_object_set_new(config, "OnBuild",
                             json_pack("[o]", json_sprintf("COPY --from=%s . /", files))) < 0))
        return config_invalid(err);
    return 0;
}

/* An imported image has no PATH, and "ENV PATH=/opt/bin:$PATH" would lose the default. */
static int add_default_path(struct stage_work *w, struct sw_err *err)
{
    json_t *config = json_object_get(w->image, "config");
    json_t *env = json_object_get(config, "Env");

    for (size_t i = 0; i < json_array_size(env); i++) {
        const char *pair = json_string_value(json_array_get(env, i));

        if (pair != NULL && strncmp(pair, "PATH=", 5) == 0)
            return 0;
    }
    if (!json_is_array(env) && json_object_set_new(config, "Env", json_array()) < 0)
        return config_invalid(err);
    cache_key_add(w->key, CONTAINER_PATH);
    env = json_object_get(config, "Env");
    (void)json_array_append_new(env, json_string("PATH=" CONTAINER_PATH));
    return 0;
}

static int from_image(struct stage_work *w, const char *name, const struct platform *platform,
                      struct sw_err *err)
{
    const bool newest = w->b->o.pull && strchr(name, '@') == NULL; /* a digest cannot move */
    const struct image *img = nullptr;
    int r = build_find_image(w, name, platform, newest, w->base, err);

    if (r == 0)
        r = image_find(w->b->all->o.images, w->base, &img, err);
    if (r == 0)
        r = build_document(w->b->all, w->base, &w->image, err);
    if (r != 0)
        return r;
    memcpy(w->first, img->manifest, sizeof(w->first));
    cache_key_begin(w->key, w->base);
    w->base_history = json_array_size(json_object_get(w->image, "history"));
    return add_default_path(w, err);
}

static int find_base(struct stage_work *w, struct sw_err *err)
{
    const struct stage *st = &w->b->stages.v[w->stage];
    const char *named = stages_context(&w->b->stages, st->base);
    const bool has_own = st->platform != NULL && st->platform[0] != '\0';
    struct platform platform = w->b->platform;

    if (has_own && platform_parse(&platform, st->platform, err) < 0)
        return err->code;
    if (st->parent != STAGE_NONE) {
        const struct stage_work *parent = &w->b->works[st->parent];

        w->b->stages.expanded.line = st->line;
        for (size_t i = 0; i < parent->args.n; i++) {
            if (expand_total_add(&w->b->stages.expanded, strlen(parent->args.v[i]), err) < 0)
                return err->code;
        }
        from_stage(w, parent);
        return 0;
    }
    if (named != NULL ? *named == '\0' : strcasecmp(st->base, "scratch") == 0)
        return from_nothing(w, &platform, named != NULL ? st->base : NULL, err);
    return from_image(w, named != NULL ? named : st->base,
                      has_own ? &platform : build_asked_platform(w->b), err);
}

int base_begin(struct stage_work *w, struct sw_err *err)
{
    char epoch[32];
    int r = find_base(w, err);

    if (r != 0)
        return r;
    memcpy(w->from, w->base, sizeof(w->from));
    if (timestamps_are_clamped(w)) {
        (void)snprintf(epoch, sizeof(epoch), "%" PRId64, w->b->epoch_s);
        cache_key_add(w->key, epoch);
    }
    return take_triggers(w, err);
}
