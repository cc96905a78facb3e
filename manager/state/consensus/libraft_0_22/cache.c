/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/state/consensus/libraft_0_22/cache.h"

#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"

static void unref(struct cons_cached *item)
{
    if (--item->refs > 0)
        return;
    raft_free(item->entry.buf.base);
    sw_free(item);
}

void cons_cache_reset(struct cons_cache *cache, uint64_t first)
{
    (void)cons_cache_truncate(cache, cache->first);
    sw_free(cache->items);
    *cache = (struct cons_cache){ .first = first };
}

const struct cons_cached *cons_cache_get(const struct cons_cache *cache, uint64_t index)
{
    if (index < cache->first || index - cache->first >= cache->n)
        return NULL;
    return cache->items[index - cache->first];
}

void cons_cache_push(struct cons_cache *cache, const struct raft_entry *e, raft_term core_term)
{
    struct cons_cached *item = sw_malloc(sizeof(*item));

    sw_array_reserve(cache->items, cache->n, cache->cap);
    *item = (struct cons_cached){ .entry = *e, .core_term = core_term, .refs = 1 };
    item->entry.batch = item;
    cache->items[cache->n++] = item;
}

bool cons_cache_truncate(struct cons_cache *cache, uint64_t index)
{
    size_t before = cache->n;

    while (cache->n > 0 && cache->first + cache->n > index)
        unref(cache->items[--cache->n]);
    return cache->n < before;
}

void cons_cache_compact(struct cons_cache *cache, uint64_t index)
{
    size_t n;

    if (cons_cache_get(cache, index) == NULL)
        return;
    n = (size_t)(index - cache->first) + 1;
    for (size_t i = 0; i < n; i++)
        unref(cache->items[i]);
    cache->n -= n;
    cache->first += n;
    memmove(cache->items, cache->items + n, cache->n * sizeof(struct cons_cached *));
}

void cons_cache_acquire(struct cons_cache *cache, uint64_t index, struct raft_entry out[],
                        unsigned n)
{
    assert(n == 0 || (index >= cache->first && index + n <= cache->first + cache->n));
    for (unsigned i = 0; i < n; i++) {
        struct cons_cached *item = cache->items[index - cache->first + i];

        item->refs++;
        out[i] = item->entry;
    }
}

void cons_cache_release(const struct raft_entry entries[], unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        unref(entries[i].batch);
}
