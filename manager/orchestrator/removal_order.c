/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/orchestrator/removal_order.h"

#include <errno.h>

#include "common/base/alloc.h"
#include "common/base/map.h"

#define NO_NODE UINT32_MAX /* as a rank */

struct item {
    struct removal_candidate c;
    uint32_t rank; /* n for the nth slot that its node would keep */
};

struct heap { /* binary; the first item is the least according to @before */
    struct item *v;
    size_t n, cap;
    bool (*before)(const struct item *a, const struct item *b);
};

struct removal_order {
    struct heap unranked, ranked;
    struct sw_map counts; /* node -> the number of its slots that are ranked */
};

static bool is_kept_longer(const struct item *a, const struct item *b)
{
    if (a->rank != b->rank)
        return a->rank < b->rank;
    if (a->c.running != b->c.running)
        return a->c.running;
    return a->c.slot < b->c.slot;
}

static bool goes_sooner(const struct item *a, const struct item *b)
{
    return is_kept_longer(b, a);
}

static int heap_push(struct heap *h, struct item item)
{
    size_t i;

    if (h->n == h->cap) {
        size_t cap = h->cap != 0 ? h->cap * 2 : 16;
        struct item *grown = sw_realloc(h->v, cap * sizeof(*grown));

        if (grown == NULL)
            return -ENOMEM;
        h->v = grown;
        h->cap = cap;
    }
    for (i = h->n++; i > 0 && h->before(&item, &h->v[(i - 1) / 2]); i = (i - 1) / 2)
        h->v[i] = h->v[(i - 1) / 2];
    h->v[i] = item;
    return 0;
}

static struct item heap_pop(struct heap *h)
{
    struct item top = h->v[0];
    struct item last = h->v[--h->n];
    size_t i = 0;

    for (size_t k = 1; k < h->n; i = k, k = 2 * k + 1) {
        if (k + 1 < h->n && h->before(&h->v[k + 1], &h->v[k]))
            k++;
        if (!h->before(&h->v[k], &last))
            break;
        h->v[i] = h->v[k];
    }
    h->v[i] = last;
    return top;
}

struct removal_order *removal_order_new(void)
{
    struct removal_order *o = sw_calloc(1, sizeof(*o));

    if (o == NULL)
        return NULL;
    o->unranked.before = is_kept_longer;
    o->ranked.before = goes_sooner;
    sw_map_init(&o->counts);
    return o;
}

void removal_order_free(struct removal_order *o)
{
    if (o == NULL)
        return;
    sw_free(o->unranked.v);
    sw_free(o->ranked.v);
    sw_map_fini(&o->counts);
    sw_free(o);
}

int removal_order_add(struct removal_order *o, struct removal_candidate c)
{
    if (c.node == 0)
        return heap_push(&o->ranked, (struct item){ c, NO_NODE });
    return heap_push(&o->unranked, (struct item){ c, 0 });
}

int removal_order_rank(struct removal_order *o)
{
    struct item item;

    if (o->unranked.n == 0)
        return 0;
    item = heap_pop(&o->unranked);
    item.rank = (uint32_t)(uintptr_t)sw_map_get(&o->counts, item.c.node) + 1;
    if (sw_map_put(&o->counts, item.c.node, (void *)(uintptr_t)item.rank) < 0 ||
        heap_push(&o->ranked, item) < 0)
        return -ENOMEM;
    return 1;
}

bool removal_order_next(struct removal_order *o, uint64_t *slot)
{
    if (o->ranked.n == 0)
        return false;
    *slot = heap_pop(&o->ranked).c.slot;
    return true;
}
