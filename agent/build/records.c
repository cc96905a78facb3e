/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/records.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"

/* In records.layers: the layer belongs to an image that was not built here. Other values are an
 * index into records.v, plus 1. */
#define ELSEWHERE UINTPTR_MAX

void records_fini(struct records *rs)
{
    sw_map_fini(&rs->uses);
    sw_map_fini(&rs->layers);
    sw_map_fini(&rs->named);
    sw_free(rs->v);
}

static void fill_usage(struct record *r, int64_t created_ns)
{
    const struct use *u = r->use;

    r->r.created_ns = u != NULL && created_ns == 0 ? u->first_ns : created_ns;
    r->r.used_ns = u != NULL ? u->last_ns : r->r.created_ns;
    r->r.uses = u != NULL ? u->uses : 0;
    r->r.description = u != NULL ? u->text : "";
}

static void add_step(struct records *rs, const struct builds *all, const struct image *img)
{
    struct record *r = &rs->v[rs->n++];
    uint64_t named = 0; /* bytes that a tagged image would keep anyway */
    bool has_more = false;

    *r = (struct record){ .use = sw_strmap_get(&rs->uses, img->step),
                          .img = img,
                          .depth = img->n_layers };
    memcpy(r->image, img->id, sizeof(r->image));
    for (size_t i = 0; i < img->n_layers; i++) {
        const struct image_layer *l = &img->layers[i];
        uintptr_t at = (uintptr_t)sw_strmap_get(&rs->layers, l->digest);
        bool stays = sw_strmap_get(&rs->named, l->digest) != NULL;

        has_more = has_more || (!stays && at != ELSEWHERE);
        r->r.shared = r->r.shared || stays;
        if (at != 0)
            continue;
        sw_strmap_set(&rs->layers, l->digest, (void *)(uintptr_t)rs->n);
        *(stays ? &named : &r->r.bytes) += image_layer_stored_bytes(l);
    }
    if (has_more)
        r->r.shared = false; /* removing it lets lower layers be freed */
    else
        r->r.bytes = named;
    r->r.id = r->image + strlen("sha256:");
    r->r.type = "regular";
    r->r.in_use = builds_use(all, img->id) || image_is_used(all->o.images, img);
    fill_usage(r, img->created_ns);
}

static void add_folder(struct records *rs, const struct builds *all, const char *name)
{
    struct record *r = &rs->v[rs->n++];

    *r = (struct record){ .use = sw_strmap_get(&rs->uses, name) };
    r->r.id = name + 1;
    r->r.type = RECORD_FOLDER;
    r->r.bytes = r->use != NULL ? r->use->bytes : 0;
    r->r.in_use = cache_is_taken(all, name + 1);
    fill_usage(r, 0);
}

/* A use of a step is also a use of the steps that created its lower layers. */
static void use_lower(struct records *rs, const struct record *r)
{
    for (size_t i = 0; r->img != NULL && i < r->img->n_layers; i++) {
        uintptr_t at = (uintptr_t)sw_strmap_get(&rs->layers, r->img->layers[i].digest);
        struct build_record *lower = at != 0 && at != ELSEWHERE ? &rs->v[at - 1].r : NULL;

        if (lower != NULL && lower->used_ns < r->r.used_ns)
            lower->used_ns = r->r.used_ns;
        if (lower != NULL && r->r.in_use)
            lower->in_use = true;
    }
}

/* Least recently used first; on a tie, the later step first. */
static int by_use(const void *a, const void *b)
{
    const struct record *x = a;
    const struct record *y = b;

    if (x->r.used_ns != y->r.used_ns)
        return x->r.used_ns < y->r.used_ns ? -1 : 1;
    if (x->depth != y->depth)
        return x->depth > y->depth ? -1 : 1;
    return x->r.created_ns > y->r.created_ns ? -1 : x->r.created_ns < y->r.created_ns;
}

void records_make(const struct builds *all, const struct uses *uses, const struct sw_strs *folders,
                  struct records *rs)
{
    size_t n = image_count(all->o.images);

    *rs = (struct records){ .v = sw_calloc(n + folders->n + 1, sizeof(*rs->v)) };
    sw_map_init(&rs->uses);
    sw_map_init(&rs->layers);
    sw_map_init(&rs->named);
    for (size_t i = 0; i < uses->n; i++)
        sw_strmap_set(&rs->uses, uses->v[i].key, &uses->v[i]);
    for (size_t i = 0; i < n; i++) {
        const struct image *img = image_at(all->o.images, i);

        for (size_t k = 0; !image_is_step(img) && k < img->n_layers; k++)
            sw_strmap_set(img->step != NULL ? &rs->named : &rs->layers, img->layers[k].digest,
                          (void *)ELSEWHERE);
    }
    for (size_t i = n; i-- > 0;) { /* oldest first, so a layer is charged to its creator */
        const struct image *img = image_at(all->o.images, i);

        if (image_is_step(img))
            add_step(rs, all, img);
    }
    for (size_t i = 0; i < folders->n; i++)
        add_folder(rs, all, folders->v[i]);
    for (size_t i = 0; i < rs->n; i++)
        use_lower(rs, &rs->v[i]);
    if (rs->n > 1)
        qsort(rs->v, rs->n, sizeof(*rs->v), by_use);
    for (size_t i = 0; i < rs->n; i++) {
        if (rs->v[i].image[0] != '\0')
            rs->v[i].r.id = rs->v[i].image + strlen("sha256:"); /* qsort() has moved the record */
    }
}

uint64_t records_bytes_to_keep(const struct build_prune *what, uint64_t used_bytes,
                               uint64_t free_bytes)
{
    const uint64_t missing = what->min_free_bytes - SW_MIN(what->min_free_bytes, free_bytes);
    const uint64_t for_free = used_bytes - SW_MIN(used_bytes, missing);
    uint64_t keep = what->max_used_bytes;

    if (what->min_free_bytes > 0)
        keep = keep > 0 ? SW_MIN(keep, for_free) : for_free;
    return SW_MAX(keep, what->reserved_bytes);
}
