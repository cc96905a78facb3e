/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/candidates.h"

#include <assert.h>

#include "common/base/alloc.h"
#include "common/base/array.h"

static bool is_fuller(const struct candidate *a, const struct candidate *b)
{
    if (a->load != b->load)
        return a->load > b->load;
    if (a->active != b->active)
        return a->active > b->active;
    if (a->of_service != b->of_service)
        return a->of_service > b->of_service;
    return a->node < b->node;
}

static bool better(const struct candidate *a, const struct candidate *b)
{
    if (a->failures != b->failures)
        return a->failures < b->failures;
    if (a->pack)
        return is_fuller(a, b);
    if (a->of_service != b->of_service)
        return a->of_service < b->of_service;
    if (a->active != b->active)
        return a->active < b->active;
    if (a->load != b->load)
        return a->load < b->load;
    return a->node < b->node;
}

static void put(struct candidates *h, size_t i, struct candidate c)
{
    h->v[i] = c;
    if (h->position != NULL)
        h->position[c.node] = (uint32_t)i;
}

void candidates_replace(struct candidates *h, size_t i, struct candidate c)
{
    assert(i < h->n);
    for (; i > 0 && better(&c, &h->v[(i - 1) / 2]); i = (i - 1) / 2)
        put(h, i, h->v[(i - 1) / 2]);
    for (size_t child; (child = 2 * i + 1) < h->n; i = child) {
        if (child + 1 < h->n && better(&h->v[child + 1], &h->v[child]))
            child++;
        if (!better(&h->v[child], &c))
            break;
        put(h, i, h->v[child]);
    }
    put(h, i, c);
}

void candidates_push(struct candidates *h, struct candidate c)
{
    sw_array_reserve(h->v, h->n, h->cap);
    h->n++;
    candidates_replace(h, h->n - 1, c);
}

void candidates_remove(struct candidates *h, size_t i)
{
    assert(i < h->n);
    if (h->position != NULL)
        h->position[h->v[i].node] = CANDIDATE_ABSENT;
    if (i < --h->n)
        candidates_replace(h, i, h->v[h->n]);
}

void candidates_fini(struct candidates *h)
{
    sw_free(sw_steal(h->v));
    h->n = h->cap = 0;
}
