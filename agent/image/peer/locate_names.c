/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/peer/locate_names.h"

#include <string.h>

#include "agent/image/peer/locate.h"
#include "common/base/alloc.h"
#include "common/base/map.h"
#include "common/base/time.h"
#include "proto/pb.h"

#define LISTED_MAX 12000 /* newest first; more than the swarm stores, yet fits in one message */

struct note {
    char digest[IMAGE_DIGEST_LEN + 1];
    int64_t given_ns; /* 0 if the tag was copied from the swarm */
    bool listed;
    char name[];
};

struct image_names {
    const struct image_store *images;
    struct sw_map notes; /* by name */
    char engine[];
};

struct image_names *image_names_new(const struct image_store *images, const char *engine)
{
    struct image_names *all = sw_calloc(1, sizeof(*all) + strlen(engine) + 1);

    all->images = images;
    sw_map_init(&all->notes);
    strcpy(all->engine, engine);
    return all;
}

static void drop_unlisted(struct image_names *all)
{
    struct note *n;

    for (size_t it = 0; (n = sw_map_next(&all->notes, &it)) != NULL;) {
        if (n->listed)
            n->listed = false;
        else
            sw_free(sw_strmap_del(&all->notes, n->name));
    }
}

void image_names_free(struct image_names *all)
{
    if (all == NULL)
        return;
    drop_unlisted(all);
    sw_map_fini(&all->notes);
    sw_free(all);
}

static void note(struct image_names *all, const char *name, int64_t given_ns)
{
    char full[IMAGE_REF_MAX + 32];
    const struct image *img;
    struct sw_err ignored;
    struct note *n;

    if (image_locate_key(name, full, &ignored) < 0 ||
        image_find(all->images, name, &img, &ignored) < 0)
        return;
    sw_free(sw_strmap_del(&all->notes, full));
    n = sw_calloc(1, sizeof(*n) + strlen(full) + 1);
    strcpy(n->name, full);
    strcpy(n->digest, img->manifest);
    n->given_ns = given_ns;
    sw_strmap_set(&all->notes, n->name, n);
}

void image_names_given(struct image_names *all, const char *name)
{
    note(all, name, sw_now_ns());
}

void image_names_taken_over(struct image_names *all, const char *name)
{
    note(all, name, 0);
}

static void add(struct image_names *all, const struct image *img, const char *name,
                Swarm__V1__ImageNames *list)
{
    Swarm__V1__GivenName *g = pb_new(&swarm__v1__given_name__descriptor);
    struct note *n = sw_strmap_get(&all->notes, name);

    pb_set_string(&g->name, name);
    pb_set_string(&g->digest, img->manifest);
    pb_add(&list->n_names, &list->names, g);
    g->given_ns = (uint64_t)img->tagged_ns;
    if (n != NULL && strcmp(n->digest, img->manifest) == 0) {
        n->listed = true;
        g->given_ns = (uint64_t)n->given_ns;
        g->exact = n->given_ns != 0;
    }
}

Swarm__V1__ImageNames *image_names_list(void *arg)
{
    Swarm__V1__ImageNames *list = pb_new(&swarm__v1__image_names__descriptor);
    struct image_names *all = arg;

    pb_set_string(&list->engine, all->engine);
    for (size_t i = 0; i < image_count(all->images); i++) {
        const struct image *img = image_at(all->images, i);

        for (size_t k = 0; k < img->names.n && list->n_names < LISTED_MAX; k++)
            add(all, img, img->names.v[k], list);
    }
    drop_unlisted(all);
    return list;
}
