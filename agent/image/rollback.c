/* SPDX-License-Identifier: Apache-2.0
 * rollback.c - undo the changes in memory that could not be written to index.json.
 *
 * A change is made in memory first and answered when the index is on disk. If that write fails,
 * all unanswered changes are refused, because later ones may build on earlier ones. The images are
 * then compared with the last index that was written, so a change needs no undo code of its own.
 * Nothing is swept before the index is on disk, so the files of a removed image still exist. */
#include <stdlib.h>
#include <string.h>

#include "agent/image/store.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

static void swap_strs(struct sw_strs *a, struct sw_strs *b)
{
    const struct sw_strs was = *a;

    *a = *b;
    *b = was;
}

/* @saved: the same image in the last index; owned. */
static void restore(struct image *img, struct image *saved)
{
    swap_strs(&img->names, &saved->names);
    swap_strs(&img->digests, &saved->digests);
    img->tagged_ns = saved->tagged_ns;
    img->result = saved->result;
    img->automatic = saved->automatic;
    image_free(saved);
}

/* A running build needs its step images, and a container may have been created from a new image
 * already. These stay without a name, and the next write records them. */
static void remove_unsaved(struct image_store *s, struct image *img)
{
    if (img->step == NULL && !image_is_used(s, img)) {
        store_drop(s, img);
        return;
    }
    sw_strs_fini(&img->names);
    sw_strs_fini(&img->digests);
    img->result = false;
}

/* Return: the image with @id, which is taken out of @list; NULL if there is none. */
static struct image *take(struct image **list, size_t n, const char *id)
{
    for (size_t i = 0; i < n; i++)
        if (list[i] != NULL && strcmp(list[i]->id, id) == 0)
            return sw_steal(list[i]);
    return NULL;
}

void store_roll_back(struct image_store *s)
{
    struct image **saved = NULL;
    struct sw_err err;
    size_t n = 0;

    store_events_discard(s);
    if (index_decode(s->saved_text, strlen(s->saved_text), &saved, &n, &err) < 0) {
        /* The store would go on serving changes that it has refused. */
        log_error("cannot undo changes of the image store: %s", err.msg);
        abort();
    }
    for (size_t i = s->n_images; i-- > 0;) {
        struct image *was = take(saved, n, s->images[i]->id);

        if (was != NULL)
            restore(s->images[i], was);
        else
            remove_unsaved(s, s->images[i]);
    }
    for (size_t i = 0; i < n; i++)
        if (saved[i] != NULL)
            (void)store_add(s, saved[i]);
    sw_free(saved);
}
