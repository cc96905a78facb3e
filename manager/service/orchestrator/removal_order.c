/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works: the first pass numbers the slots of each node in the order in which it would keep
 * them. Each further pass goes through them in that order and numbers them again within the groups
 * of one preference, from the last preference to the first. The highest number goes first. */
#include "manager/service/orchestrator/removal_order.h"

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/map.h"
#include "common/rules/service/placement.h"
#include "manager/service/scheduler/preference.h"
#include "manager/view/service_labels.h"
#include "proto/pb.h"

#define NO_NODE UINT32_MAX /* as a rank */

struct item {
    struct removal_candidate c;
    uint32_t rank; /* n for the nth slot that its node or group would keep */
    uint64_t tie;  /* decides between equal ranks; less is kept longer */
};

struct heap { /* binary; the first item is the least according to @before */
    struct item *v;
    size_t n, cap;
    bool (*before)(const struct item *a, const struct item *b);
};

struct removal_order {
    struct heap unranked; /* what is left for this pass */
    struct heap next;     /* for the next pass */
    struct heap ranked;   /* by the last pass */
    /* Node or group -> the number of its slots that this pass has ranked. In the first pass of a
     * packed service, the number of all its slots. */
    struct sw_map counts;
    Swarm__V1__Placement *placement; /* NULL if @levels is 0 */
    size_t levels;                   /* of preferences */
    size_t level;                    /* the preference of this pass; @levels in the first pass */
    bool pack;
};

static bool is_kept_longer(const struct item *a, const struct item *b)
{
    if (a->rank != b->rank)
        return a->rank < b->rank;
    if (a->tie != b->tie)
        return a->tie < b->tie;
    if (a->c.running != b->c.running)
        return a->c.running;
    return a->c.slot < b->c.slot;
}

static bool goes_sooner(const struct item *a, const struct item *b)
{
    return is_kept_longer(b, a);
}

static void heap_push(struct heap *h, struct item item)
{
    size_t i;

    sw_array_reserve(h->v, h->n, h->cap);
    for (i = h->n++; i > 0 && h->before(&item, &h->v[(i - 1) / 2]); i = (i - 1) / 2)
        h->v[i] = h->v[(i - 1) / 2];
    h->v[i] = item;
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

struct removal_order *removal_order_new(const Swarm__V1__ServiceSpec *spec)
{
    const Swarm__V1__Placement *placement =
        spec != NULL && spec->task != NULL ? spec->task->placement : NULL;
    struct removal_order *o = sw_calloc(1, sizeof(*o));
    struct sw_labels labels = service_labels(spec);
    struct sw_label_err ignored;
    struct sw_placement settings;

    (void)sw_placement_parse(&labels, &settings, &ignored);
    o->pack = settings.pack;
    o->levels = o->level = preference_levels(placement);
    o->unranked.before = o->next.before = is_kept_longer;
    o->ranked.before = goes_sooner;
    if (o->levels > 0)
        o->placement = pb_clone(placement);
    return o;
}

void removal_order_free(struct removal_order *o)
{
    if (o == NULL)
        return;
    sw_free(o->unranked.v);
    sw_free(o->next.v);
    sw_free(o->ranked.v);
    sw_map_fini(&o->counts);
    pb_free(o->placement);
    sw_free(o);
}

/* Return: the new count of @key. */
static uint32_t count(struct removal_order *o, uint64_t key)
{
    uintptr_t n = (uintptr_t)sw_map_get(&o->counts, key) + 1;

    sw_map_set(&o->counts, key, (void *)n);
    return (uint32_t)n;
}

void removal_order_add(struct removal_order *o, struct removal_candidate c)
{
    if (c.node == 0) {
        heap_push(&o->ranked, (struct item){ .c = c, .rank = NO_NODE });
        return;
    }
    if (o->pack)
        count(o, c.node);
    heap_push(&o->unranked, (struct item){ .c = c });
}

static struct item rank_item(struct removal_order *o, const struct view *v, struct item item)
{
    if (o->level < o->levels) {
        const struct view_node *node = view_node(v, item.c.node);

        item.tie = item.rank;
        item.rank = count(o, node != NULL ? preference_group(o->placement, o->level, node->n) : 0);
    } else if (o->pack) {
        item.tie = item.c.node; /* so that one of two equal nodes becomes empty first */
        item.rank = NO_NODE - (uint32_t)(uintptr_t)sw_map_get(&o->counts, item.c.node);
    } else {
        item.rank = count(o, item.c.node);
    }
    return item;
}

int removal_order_rank(struct removal_order *o, const struct view *v)
{
    struct item item;

    if (o->unranked.n == 0 && o->next.n == 0)
        return 0;
    if (o->unranked.n == 0) {
        struct heap empty = o->unranked;

        o->unranked = o->next;
        o->next = empty;
        o->level--;
        sw_map_fini(&o->counts);
    }
    item = rank_item(o, v, heap_pop(&o->unranked));
    heap_push(o->level > 0 ? &o->next : &o->ranked, item);
    return 1;
}

bool removal_order_next(struct removal_order *o, uint64_t *slot)
{
    if (o->ranked.n == 0)
        return false;
    *slot = heap_pop(&o->ranked).c.slot;
    return true;
}
