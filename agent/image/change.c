/* SPDX-License-Identifier: Apache-2.0
 * change.c - names given and taken, images removed. Texts are docker's. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/image/store.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"

static bool remove_name(struct sw_strs *l, const char *name)
{
    size_t i = sw_strs_index(l, name);

    if (i == l->n)
        return false;
    sw_strs_remove(l, i);
    return true;
}

int store_name(struct image_store *s, struct image *img, const char *full, struct image **loser,
               struct sw_err *err)
{
    *loser = NULL;
    /* it would be mistaken for an image ID */
    if (strncmp(sw_image_name_familiar(full), "sha256:", 7) == 0)
        return sw_err_set(err, SW_E_INVALID,
                          "refusing to create an ambiguous tag using digest algorithm as name");
    sw_strs_insert(&img->names, full);
    for (size_t i = 0; i < s->n_images; i++) {
        struct image *other = s->images[i];

        if (other != img && remove_name(&other->names, full))
            *loser = other;
    }
    if (*loser != NULL && (*loser)->deployed_in != 0) {
        image_touch(s, (*loser)->id); /* a deploy may just have resolved the tag */
        if (img->result && !img->needed) {
            img->deployed_in = (*loser)->deployed_in;
            img->awaits_deploy = true;
        }
    }
    img->tagged_ns = sw_now_ns();
    return 0;
}

static bool is_named(const struct image_store *s, const char *id, struct image_ref ref)
{
    const struct image *img = store_by_id(s, id);
    char full[IMAGE_REF_MAX + 32];

    image_ref_default_tag(&ref);
    image_ref_full(&ref, full);
    return img != NULL && sw_strs_has(&img->names, full);
}

/* The caller still has to commit the change. */
static int add_tag(struct image_store *s, const char *what, const struct image_ref *ref,
                   bool by_user, struct sw_err *err)
{
    char full[IMAGE_REF_MAX + 32];
    struct image_ref named = *ref;
    struct image *img = NULL;
    struct image *loser;
    const char *by_name;
    int r = store_find(s, what, &img, &by_name, err);

    if (r < 0)
        return r;
    if (ref->digest[0] != '\0')
        return sw_err_set(err, SW_E_INVALID, "refusing to create a tag with a digest reference");
    image_ref_default_tag(&named);
    image_ref_full(&named, full);
    r = store_name(s, img, full, &loser, err);
    if (r < 0)
        return r;
    img->automatic = img->automatic && !by_user;
    store_emit_on_commit(s, img, "tag", NULL, sw_image_name_familiar(full));
    return 0;
}

int image_tag(struct image_store *s, const char *what, const struct image_ref *ref,
              image_done *done, void *arg, struct sw_err *err)
{
    if (add_tag(s, what, ref, true, err) < 0)
        return err->code;
    store_commit(s, done, arg);
    return 0;
}

int image_tag_all(struct image_store *s, const char *what, const struct image_ref *refs, size_t n,
                  image_done *done, void *arg, struct sw_err *err)
{
    bool changed = false;

    for (size_t i = 0; i < n; i++) {
        if (is_named(s, what, refs[i]))
            continue;
        if (add_tag(s, what, &refs[i], true, err) < 0) {
            if (changed) /* also takes back image_mark_result() */
                store_abandon(s);
            return err->code;
        }
        changed = true;
    }
    if (!changed)
        return image_settle(s, done, arg);
    store_commit(s, done, arg);
    return 0;
}

int image_tag_fetched(struct image_store *s, const char *what, const struct image_ref *ref,
                      image_done *done, void *arg, struct sw_err *err)
{
    if (add_tag(s, what, ref, false, err) < 0)
        return err->code;
    store_commit(s, done, arg);
    return 0;
}

/* ---- removing -------------------------------------------------------------------------------- */

void image_removed_fini(struct image_removed *r)
{
    sw_strs_fini(&r->untagged);
    sw_strs_fini(&r->deleted);
    memset(r, 0, sizeof(*r));
}

static void untag(struct image_store *s, struct image *img, const char *full,
                  struct image_removed *out)
{
    sw_strs_add(&out->untagged, sw_image_name_familiar(full));
    if (!remove_name(&img->names, full))
        remove_name(&img->digests, full);
    store_emit_on_commit(s, img, "untag", NULL, img->id);
}

static bool layer_is_shared(const struct image_store *s, const struct image *img,
                            const char *digest)
{
    for (size_t i = 0; i < s->n_images; i++)
        for (size_t k = 0; s->images[i] != img && k < s->images[i]->n_layers; k++)
            if (strcmp(s->images[i]->layers[k].digest, digest) == 0)
                return true;
    return false;
}

static void drop(struct image_store *s, struct image *img, struct image_removed *out)
{
    sw_strs_add(&out->deleted, img->id);
    for (size_t i = img->n_layers; i-- > 0;) {
        if (layer_is_shared(s, img, img->layers[i].digest))
            continue;
        out->bytes += image_layer_stored_bytes(&img->layers[i]);
        sw_strs_add(&out->deleted, img->layers[i].diff_id);
    }
    store_emit_on_commit(s, img, "delete", NULL, img->id);
    store_drop(s, img);
}

/* The short form of an id, as docker's texts have it. */
#define SHORT_ID(id) ((strncmp((id), "sha256:", 7) == 0) ? (id) + 7 : (id))

static const char *user_of(const struct image_store *s, const struct image *img, bool *running)
{
    *running = false;
    return s->opt.in_use == NULL ? NULL : s->opt.in_use(img->id, running, s->opt.arg);
}

bool image_is_used(const struct image_store *s, const struct image *img)
{
    bool running;

    return user_of(s, img, &running) != NULL;
}

static int check_in_use(const struct image_store *s, const struct image *img, const char *by_name,
                        bool force, struct sw_err *err)
{
    bool running;
    const char *container = user_of(s, img, &running);

    if (container == NULL)
        return 0;
    if (by_name != NULL && !force)
        return sw_err_set(err, SW_E_CONFLICT,
                          "conflict: unable to remove repository reference \"%.200s\" (must force) "
                          "- container %.12s is using its referenced image %.12s",
                          sw_image_name_familiar(by_name), container, SHORT_ID(img->id));
    if (by_name != NULL)
        return 0; /* the name goes, the image stays */
    return sw_err_set(
        err, SW_E_CONFLICT,
        "conflict: unable to delete %.12s (cannot be forced) - image is being used by "
        "%s container %.12s",
        SHORT_ID(img->id), running ? "running" : "stopped", container);
}

static void remove_names(struct image_store *s, struct image *img, struct image_removed *out)
{
    while (img->names.n > 0)
        untag(s, img, img->names.v[0], out);
    while (img->digests.n > 0)
        untag(s, img, img->digests.v[0], out);
}

static bool is_in_repository(const char *name, const char *full, char separator)
{
    size_t n = (size_t)(strrchr(full, ':') - full);

    return strncmp(name, full, n) == 0 && name[n] == separator;
}

/* The last tag of a repository takes the repository's digests with it, as in Docker. They stay
 * while a container uses the image, because its service may be pinned to one. */
static void untag_digests(struct image_store *s, struct image *img, const char *tag,
                          struct image_removed *out)
{
    if (strchr(tag, '@') != NULL || image_is_used(s, img))
        return;
    for (size_t i = 0; i < img->names.n; i++)
        if (is_in_repository(img->names.v[i], tag, ':'))
            return;
    for (size_t i = img->digests.n; i-- > 0;)
        if (is_in_repository(img->digests.v[i], tag, '@'))
            untag(s, img, img->digests.v[i], out);
}

static int remove_found(struct image_store *s, struct image *img, const char *by_name, bool force,
                        struct image_removed *out, struct sw_err *err)
{
    bool by_digest = by_name != NULL && strchr(by_name, '@') != NULL;
    bool last = img->names.n + (by_digest ? img->digests.n : 0) <= 1;
    int r;

    if (by_name != NULL && !last) {
        untag(s, img, by_name, out);
        untag_digests(s, img, by_name, out);
        return 0;
    }
    if (by_name == NULL && img->names.n > 1 && !force)
        return sw_err_set(err, SW_E_CONFLICT,
                          "conflict: unable to delete %.12s (must be forced) - image is referenced "
                          "in multiple repositories",
                          SHORT_ID(img->id));
    r = check_in_use(s, img, by_name, force, err);
    if (r < 0)
        return r;
    if (by_name != NULL && image_is_used(s, img))
        untag(s, img, by_name, out);
    else
        remove_names(s, img, out);
    if (!image_is_used(s, img))
        drop(s, img, out);
    return 0;
}

int image_remove(struct image_store *s, const char *what, bool force, struct image_removed *out,
                 image_done *done, void *arg, struct sw_err *err)
{
    struct image_removed removed = { 0 };
    SW_CLEANUP(sw_free_ptr) char *name = NULL; /* the record's own text goes away */
    struct image *img = NULL;
    const char *by_name;
    int r = store_find(s, what, &img, &by_name, err);

    if (r < 0)
        return r;
    name = sw_strdup(by_name);
    r = remove_found(s, img, name, force, &removed, err);
    if (r < 0) {
        image_removed_fini(&removed);
        return r;
    }
    store_commit(s, done, arg);
    *out = removed;
    return 0;
}

void image_prune(struct image_store *s, bool all, bool (*keep)(const struct image *img, void *arg),
                 void *keep_arg, struct image_removed *out, image_done *done, void *arg)
{
    struct image_removed removed = { 0 };

    for (size_t i = s->n_images; i-- > 0;) {
        struct image *img = s->images[i];

        if ((img->names.n > 0 && !all) || image_is_used(s, img) ||
            (keep != NULL && keep(img, keep_arg)))
            continue;
        remove_names(s, img, &removed);
        drop(s, img, &removed);
    }
    store_emit_prune(s, removed.bytes);
    store_commit(s, done, arg);
    s->sweep_wanted = s->sweep_partial = true;
    *out = removed;
}
