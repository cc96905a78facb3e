/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/copies.h"

#include "common/base/alloc.h"
#include "common/io/timer.h"
#include "common/rules/image_ref.h"
#include "manager/dispatcher/image/copy_queue.h"
#include "manager/dispatcher/image/failover.h"
#include "manager/dispatcher/image/keep.h"
#include "manager/dispatcher/image/prefetch.h"
#include "manager/dispatcher/image/unpublished.h"
#include "manager/dispatcher/session.h"
#include "manager/view/loader.h"
#include "manager/view/resource/resource.h"

#define NODES_PER_STEP 32 /* each may list about a thousand images */

struct image_copies {
    struct dispatcher *d;
    struct view_observer observer;
    struct sw_timer step;
    struct inventory *inv;
    struct prefetch *prefetch;
    struct view_loader loader; /* of the names, services and stacks */
    uint64_t loaded_node;      /* the key of the last one */
    /* Both are NULL while loading, because a partial list would unprotect a node's images. */
    struct keep_calls *keep;
    struct copy_queue *queue;
};

static void step_soon(struct image_copies *c)
{
    if (!sw_timer_is_running(&c->step))
        sw_timer_start(&c->step, 1);
}

void image_copies_on_node(const struct dispatcher *d, uint64_t node)
{
    const struct view_node *n = view_node(d->view, node);

    if (d->copies == NULL)
        return;
    inventory_put_node(d->copies->inv, node, n != NULL ? n->n : NULL,
                       n != NULL ? dispatcher_description(d, n->n) : NULL);
    step_soon(d->copies);
}

static void note(void *arg, const struct view_change *change)
{
    struct image_copies *c = arg;

    inventory_note(c->inv, change);
    prefetch_note(c->prefetch, change);
}

/* Return: true when everything is loaded. */
static bool load_some(struct image_copies *c)
{
    if (!view_loader_run(&c->loader, c->d->view, note, c))
        return false;
    for (size_t i = 0; i < NODES_PER_STEP; i++) {
        const struct view_object *o = view_after(c->d->view, VIEW_NODE, c->loaded_node);

        if (o == NULL)
            return true;
        c->loaded_node = o->key;
        image_copies_on_node(c->d, o->key);
    }
    return false;
}

static void on_step(void *arg)
{
    struct image_copies *c = arg;

    if (c->queue == NULL) {
        if (!load_some(c)) {
            step_soon(c);
            return;
        }
        c->keep = keep_calls_new(c->d, c->inv, &c->step);
        c->queue = copy_queue_new(c->d, c->inv);
    }
    keep_calls_step(c->keep);
    copy_queue_step(c->queue);
    prefetch_step(c->prefetch);
}

static void on_change(void *arg, const struct view *v, const struct view_change *change)
{
    struct image_copies *c = arg;

    (void)v;
    if ((change->kind != VIEW_SERVICE && change->kind != VIEW_IMAGE_NAME &&
         resource_changed(change, RESOURCE_STACK) == NULL) ||
        !view_loader_has_passed(&c->loader, change))
        return;
    note(c, change);
    step_soon(c);
}

static void unload(struct image_copies *c)
{
    keep_calls_free(sw_steal(c->keep));
    copy_queue_free(sw_steal(c->queue));
    prefetch_free(sw_steal(c->prefetch));
    inventory_free(sw_steal(c->inv));
}

static void on_reset(void *arg, const struct view *v)
{
    static const enum view_kind kinds[] = { VIEW_IMAGE_NAME, VIEW_SERVICE, VIEW_RESOURCE };
    struct image_copies *c = arg;

    (void)v;
    unload(c);
    c->inv = inventory_new();
    c->prefetch = prefetch_new(c->d, c->inv, &c->step);
    c->loaded_node = 0;
    view_loader_start(&c->loader, kinds, SW_ARRAY_LEN(kinds));
    step_soon(c);
}

void image_copies_start(struct dispatcher *d)
{
    struct image_copies *c;

    if (d->copies != NULL)
        return;
    c = d->copies = sw_calloc(1, sizeof(*c));
    c->d = d;
    sw_timer_init(&c->step, d->loop, on_step, c);
    c->observer = (struct view_observer){ .on_change = on_change, .on_reset = on_reset, .arg = c };
    view_observe(d->view, &c->observer);
    on_reset(c, d->view);
}

void image_copies_stop(struct dispatcher *d)
{
    struct image_copies *c = sw_steal(d->copies);

    if (c == NULL)
        return;
    unload(c);
    view_unobserve(&c->observer);
    sw_timer_fini(&c->step);
    sw_free(c);
}

static const struct inventory *loaded_inventory(struct dispatcher *d)
{
    image_copies_start(d);
    while (!view_loader_run(&d->copies->loader, d->view, note, d->copies))
        continue;
    return d->copies->inv;
}

bool image_copies_is_referenced(struct dispatcher *d, const char *key)
{
    return inventory_is_referenced(loaded_inventory(d), key);
}

bool image_copies_is_reachable(struct dispatcher *d, const char *digest, bool with_history)
{
    const struct inventory_image *image = sw_strmap_get(&loaded_inventory(d)->images, digest);

    return image != NULL && (image->n_tags > 0 || (with_history && image->n_versions > 0));
}

json_t *image_copies_unpublished(struct dispatcher *d)
{
    image_copies_start(d);
    while (d->copies->queue == NULL && !load_some(d->copies))
        continue;
    return unpublished_images(d->copies->inv, image_index_get(d, NULL)->n > 0);
}

bool image_copies_is_missing(const struct dispatcher *d, const char *digest)
{
    const struct inventory_image *image;

    if (d->copies == NULL || d->copies->queue == NULL)
        return false;
    image = sw_strmap_get(&d->copies->inv->images, digest);
    return image == NULL || image->n_ready == 0;
}

bool image_copies_is_pulling(const struct dispatcher *d, uint64_t node, uint64_t service)
{
    return d->copies != NULL && d->copies->queue != NULL &&
           (copy_queue_is_pulling(d->copies->queue, node, service) ||
            prefetch_is_pulling(d->copies->prefetch, node, service));
}

bool image_copies_lacks_space(const struct dispatcher *d, uint64_t node)
{
    return d->copies != NULL && d->copies->queue != NULL &&
           copy_queue_lacks_space(d->copies->queue, node);
}

bool image_copies_needs_node(const struct dispatcher *d, uint64_t service, uint64_t node)
{
    return d->copies == NULL || d->copies->queue == NULL ||
           failover_service_needs(d->copies->inv, d->view, service, node);
}

bool image_copies_only_on(const struct dispatcher *d, uint64_t node, struct sw_strs *out)
{
    const struct inventory_node *n;

    if (d->copies == NULL || d->copies->queue == NULL)
        return false;
    n = sw_map_get(&d->copies->inv->nodes, node);
    for (size_t i = 0; n != NULL && i < n->n_listings; i++) {
        const struct inventory_image *image = n->listings[i].image;
        const struct inventory_image *content =
            image->digest != NULL ? sw_strmap_get(&d->copies->inv->images, image->digest) : image;
        bool only_holder = content != NULL && content->n_ready == (n->ready ? 1u : 0u);

        if (image->n_needs == 0)
            continue;
        /* A tag with a digest is judged by the entry of that digest, which has no uses. */
        if (image->digest != NULL
                ? only_holder && image->n_uses > 0 && content->origin == IMAGE_ORIGIN(REGISTRY)
                : (only_holder && image->origin != IMAGE_ORIGIN(REGISTRY)) ||
                      failover_depends_on(d->view, image, n))
            sw_strs_insert(out, sw_image_name_familiar(image->reference));
    }
    return true;
}
