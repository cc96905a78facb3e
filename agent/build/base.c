/* SPDX-License-Identifier: Apache-2.0
 * base.c - FROM: find or pull the base of a stage, and read its ONBUILD triggers. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "agent/build/priv.h"
#include "agent/image/platform.h"
#include "agent/sandbox/container.h"
#include "common/base/alloc.h"
#include "common/crypto/secret.h"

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
    sw_free(w->pending_workdir);
    *w = (struct stage_work){ .b = w->b }; /* pending callbacks pass w->b to build_waited() */
}

static int no_memory(struct sw_err *err)
{
    return sw_err_set(err, -ENOMEM, "build an image");
}

const char *build_architecture(void)
{
    static struct platform here;

    platform_here(&here);
    return here.arch;
}

const char *build_platform(void)
{
    static char name[96];
    struct platform here;

    platform_here(&here);
    platform_text(&here, name);
    return name;
}

bool build_is_here(const char *platform)
{
    struct platform here;
    struct platform p;
    struct sw_err ignored;

    platform_here(&here);
    return platform_parse(&p, platform, &ignored) == 0 && strcmp(p.os, here.os) == 0 &&
           strcmp(p.arch, here.arch) == 0 && strcmp(p.variant, here.variant) == 0;
}

static json_t *from_scratch(void)
{
    struct platform here;

    platform_here(&here);
    return json_pack("{s:s, s:s*, s:s, s:{s:[s]}, s:{s:s, s:[]}, s:[]}", "architecture", here.arch,
                     "variant", here.variant[0] != '\0' ? here.variant : NULL, "os", "linux",
                     "config", "Env", "PATH=" CONTAINER_PATH, "rootfs", "type", "layers",
                     "diff_ids", "history");
}

int build_document(const struct builds *all, const char *id, json_t **out, struct sw_err *err)
{
    static const char *const not_inherited[] = { "container", "container_config", "id", "parent",
                                                 "docker_version" };
    SW_CLEANUP(sw_free_ptr) char *text = NULL;
    const struct image *img = NULL;
    json_t *o;
    size_t n = 0;
    int r = image_find(all->o.images, id, &img, err);

    if (r == 0)
        r = image_config_json(all->o.images, img, &text, &n, err);
    if (r < 0)
        return r;
    o = json_loadb(text, n, 0, NULL);
    if (!json_is_array(json_object_get(json_object_get(o, "rootfs"), "diff_ids"))) {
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

    if (!build_waited(w->b))
        return;
    sw_free(w->fetching);
    w->fetching = NULL;
    if (err->code != 0)
        stage_fail(w, err, 0);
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

static int fetch(struct stage_work *w, const char *name, bool newest, struct sw_err *err)
{
    const struct builds_options *o = &w->b->all->o;
    const struct question *login = NULL;
    int r = is_being_fetched(w->b, name)
                ? BUILD_WAIT
                : build_need(w->b, BUILD_ASK_LOGIN, name, NULL, &login, err);

    if (r != 0)
        return r;
    w->fetching = sw_strdup(name);
    if (w->fetching == NULL)
        return no_memory(err);
    w->b->waiting++;
    w->fetched = true; /* do not pull again if the image is still missing afterwards */
    r = o->fetch_image(o->arg, name, login->answer, newest, on_fetched, w, err);
    if (r == 0)
        return BUILD_LATER;
    w->b->waiting--;
    return r;
}

int build_find_image(struct stage_work *w, const char *name, bool newest,
                     char id[IMAGE_DIGEST_LEN + 1], struct sw_err *err)
{
    const struct image *img = NULL;
    int r = image_find(w->b->all->o.images, name, &img, err);

    if (r == 0 && newest && !w->fetched)
        return fetch(w, name, true, err);
    if (r == 0) {
        memcpy(id, img->id, IMAGE_DIGEST_LEN + 1);
        w->fetched = false;
        return 0;
    }
    if (r != SW_E_NOT_FOUND || w->fetched || w->b->all->o.fetch_image == NULL)
        return r;
    return fetch(w, name, newest, err);
}

static int check_platform(const struct stage_work *w, const char *platform, const char *name,
                          const char *id, struct sw_err *err)
{
    const struct image *img = NULL;
    const char *slash = platform != NULL ? strchr(platform, '/') : NULL;
    size_t n = slash != NULL ? strcspn(slash + 1, "/") : 0;
    struct sw_err ignored;

    if (slash == NULL || image_find(w->b->all->o.images, id, &img, &ignored) < 0 ||
        (strlen(img->architecture) == n && strncmp(img->architecture, slash + 1, n) == 0))
        return 0;
    return sw_err_set(
        err, SW_E_NOT_FOUND,
        "image with reference %s was found but does not match the specified platform: "
        "wanted %s, actual: %s/%s",
        name, platform, img->os, img->architecture);
}

/* ---- ONBUILD triggers ------------------------------------------------------------------------ */

static int take_triggers(struct stage_work *w, struct sw_err *err)
{
    json_t *config = json_object_get(w->image, "config");
    const json_t *list = json_object_get(config, "OnBuild");
    size_t n = json_array_size(list);

    if (n == 0)
        return 0;
    w->triggers = sw_calloc(n, sizeof(*w->triggers));
    if (w->triggers == NULL)
        return no_memory(err);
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

static int from_stage(struct stage_work *w, const struct stage_work *parent, struct sw_err *err)
{
    w->image = json_deep_copy(parent->image);
    for (size_t i = 0; i < parent->args.n; i++)
        sw_strs_add(&w->args, parent->args.v[i]);
    if (w->image == NULL || sw_strs_failed(&w->args))
        return no_memory(err);
    memcpy(w->base, parent->base, sizeof(w->base));
    memcpy(w->key, parent->key, sizeof(w->key));
    cache_key_add(w->key, "FROM"); /* after FROM, ENTRYPOINT clears the inherited CMD */
    w->changed = parent->changed;
    w->metadata_bytes = parent->metadata_bytes;
    w->b->metadata_bytes += parent->metadata_bytes;
    return 0;
}

/* If @files names a context, a synthetic trigger copies its files into the empty image. */
static int from_nothing(struct stage_work *w, const char *files, struct sw_err *err)
{
    json_t *config;

    w->image = from_scratch();
    w->changed = true;
    cache_key_begin(w->key, "scratch");
    config = json_object_get(w->image, "config");
    if (config == NULL ||
        (files != NULL &&
         json_object_set_new(config, "OnBuild",
                             json_pack("[o]", json_sprintf("COPY --from=%s . /", files))) < 0))
        return no_memory(err);
    return 0;
}

static int from_image(struct stage_work *w, const char *name, struct sw_err *err)
{
    const struct stage *st = &w->b->stages.v[w->stage];
    int r = build_find_image(w, name, w->b->o.pull, w->base, err);

    if (r == 0)
        r = check_platform(w, st->platform, name, w->base, err);
    if (r == 0)
        r = build_document(w->b->all, w->base, &w->image, err);
    cache_key_begin(w->key, w->base);
    return r;
}

int base_begin(struct stage_work *w, struct sw_err *err)
{
    const struct stage *st = &w->b->stages.v[w->stage];
    const char *named = stages_context(&w->b->stages, st->base);
    int r;

    if (named != NULL)
        r = *named != '\0' ? from_image(w, named, err) : from_nothing(w, st->base, err);
    else if (st->parent != STAGE_NONE)
        r = from_stage(w, &w->b->works[st->parent], err);
    else if (strcasecmp(st->base, "scratch") == 0)
        r = from_nothing(w, NULL, err);
    else
        r = from_image(w, st->base, err);
    memcpy(w->from, w->base, sizeof(w->from));
    return r == 0 ? take_triggers(w, err) : r;
}
