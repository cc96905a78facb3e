/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/node_index.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "manager/dispatcher/image/copies.h"
#include "manager/dispatcher/session.h"
#include "manager/view/description.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"

struct image_index *image_index_new(void)
{
    struct image_index *index = sw_calloc(1, sizeof(*index));

    sw_list_init(&index->entries);
    return index;
}

static void drop(struct image_index *index, struct image_nodes *e)
{
    sw_list_del(&e->link);
    index->n_entries--;
    sw_free(e->nodes);
    sw_free(e);
}

void image_index_clear(struct image_index *index)
{
    sw_list_each_safe(l, &index->entries) drop(index, sw_list_entry(l, struct image_nodes, link));
}

void image_index_free(struct image_index *index)
{
    if (index != NULL)
        image_index_clear(index);
    sw_free(index);
}

/* Return: the index of the first node whose key is at least @key. */
static size_t position(const struct image_nodes *e, uint64_t key)
{
    size_t low = 0;
    size_t high = e->n;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (e->nodes[middle].key < key)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* @n is NULL if the node is gone. */
static void update(const struct dispatcher *d, struct image_nodes *e, uint64_t key,
                   const Swarm__V1__Node *n)
{
    const Swarm__V1__NodeDescription *said = n != NULL ? dispatcher_description(d, n) : NULL;
    size_t at = position(e, key);
    bool ready;

    if (at < e->n && e->nodes[at].key == key) {
        e->n_ready -= e->nodes[at].ready;
        memmove(e->nodes + at, e->nodes + at + 1, (--e->n - at) * sizeof(*e->nodes));
    }
    if (n == NULL ||
        !(e->truncated ? description_is_full(said) : description_has_image(said, e->reference)))
        return;
    sw_array_reserve(e->nodes, e->n, e->cap);
    ready = node_is_ready(n);
    memmove(e->nodes + at + 1, e->nodes + at, (e->n++ - at) * sizeof(*e->nodes));
    e->nodes[at] = (struct image_node){ key, ready };
    e->n_ready += ready;
}

void image_index_update(const struct dispatcher *d, uint64_t node)
{
    const struct view_node *n = view_node(d->view, node);

    sw_list_each(l, &d->images->entries)
    {
        struct image_nodes *e = sw_list_entry(l, struct image_nodes, link);

        update(d, e, node, n != NULL ? n->n : NULL);
    }
    image_copies_on_node(d, node);
}

static struct image_nodes *scan(const struct dispatcher *d, const char *reference, bool truncated)
{
    struct image_index *index = d->images;
    size_t len = strlen(reference);
    struct image_nodes *e = sw_calloc(1, sizeof(*e) + len + 1);

    memcpy(e->reference, reference, len);
    e->truncated = truncated;
    if (index->n_entries == IMAGE_NODES_CACHED)
        drop(index, sw_list_entry(index->entries.prev, struct image_nodes, link));
    sw_list_push_front(&index->entries, &e->link);
    index->n_entries++;
    index->scans++;
    view_each(o, d->view, VIEW_NODE)
    {
        update(d, e, o->key, o->msg);
    }
    return e;
}

const struct image_nodes *image_index_get(const struct dispatcher *d, const char *reference)
{
    bool truncated = reference == NULL;

    if (truncated)
        reference = "";
    sw_list_each(l, &d->images->entries)
    {
        struct image_nodes *e = sw_list_entry(l, struct image_nodes, link);

        if (e->truncated == truncated && strcmp(e->reference, reference) == 0) {
            sw_list_del(l);
            sw_list_push_front(&d->images->entries, l);
            return e;
        }
    }
    return scan(d, reference, truncated);
}
