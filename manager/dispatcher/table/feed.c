/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/table/feed.h"

#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"

struct record {
    uint64_t key;
    uint64_t version;
    uint32_t len;
    bool removed;
    uint8_t bytes[];
};

struct feed_entry {
    uint64_t version : 63;
    uint64_t removed : 1; /* as in the record, so that a search for tombstones reads only the log */
    struct record *record; /* NULL if it has moved on or was discarded */
};

struct feed_checkpoint {
    uint64_t digest;
    uint64_t version;
};

void feed_init(struct feed *f, struct sw_list *changed)
{
    *f = (struct feed){ .changed = changed };
    sw_list_init(&f->readers);
    sw_list_init(&f->link);
}

size_t feed_shrink(struct feed *f, size_t max)
{
    size_t n = SW_MIN(max, f->n_log);

    for (size_t i = 0; i < n; i++)
        sw_free(f->log[--f->n_log].record);
    return n;
}

void feed_fini(struct feed *f)
{
    assert(f->n_readers == 0);
    (void)feed_shrink(f, SIZE_MAX);
    sw_list_del(&f->link);
    sw_map_fini(&f->by_key);
    sw_free(f->log);
    sw_free(f->checkpoints);
    feed_init(f, f->changed);
}

/* Return: the index of the first entry whose version is greater than @version. */
static size_t index_after(const struct feed *f, uint64_t version)
{
    size_t low = 0;
    size_t high = f->n_log;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (f->log[middle].version <= version)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void compact(struct feed *f)
{
    size_t n = 0;

    for (size_t i = 0; i < f->n_log; i++) {
        if (f->log[i].record != NULL)
            f->log[n++] = f->log[i];
    }
    f->n_log = n;
}

static void reserve_entry(struct feed *f)
{
    if (f->n_log > 2 * (f->n_live + f->n_tombstones))
        compact(f);
    if (f->n_log < f->cap_log)
        return;
    f->cap_log = f->cap_log == 0 ? 2 : 2 * f->cap_log;
    sw_array_grow(f->log, f->cap_log, 0);
}

static void discard_oldest_tombstone(struct feed *f)
{
    struct feed_entry *e = &f->log[index_after(f, f->floor)];

    while (e->record == NULL || !e->removed)
        e++;
    f->floor = e->version;
    f->n_tombstones--;
    (void)sw_map_del(&f->by_key, e->record->key);
    sw_free(sw_steal(e->record));
}

static void retire(struct feed *f, struct record *old)
{
    if (old->removed) {
        f->n_tombstones--;
    } else {
        f->n_live--;
        f->digest -= sw_hash_bytes(old->bytes, old->len);
    }
    f->log[index_after(f, old->version - 1)].record = NULL;
    sw_free(old);
}

static void append(struct feed *f, uint64_t key, const struct sw_buf *bytes, bool removed)
{
    struct record *old = sw_map_get(&f->by_key, key);
    struct record *r = sw_malloc(sizeof(*r) + bytes->len);

    reserve_entry(f);
    sw_map_set(&f->by_key, key, r);
    if (old != NULL)
        retire(f, old);
    *r = (struct record){ key, ++f->version, (uint32_t)bytes->len, removed };
    memcpy(r->bytes, sw_buf_str(bytes), bytes->len);
    f->log[f->n_log++] = (struct feed_entry){ r->version & INT64_MAX, removed, r };
    if (removed) {
        f->n_tombstones++;
    } else {
        f->n_live++;
        f->digest += sw_hash_bytes(r->bytes, r->len);
    }
    while (f->n_tombstones > f->n_live + FEED_TOMBSTONES)
        discard_oldest_tombstone(f);
    if (f->changed != NULL && f->n_readers > 0 && sw_list_empty(&f->link))
        sw_list_push_back(f->changed, &f->link);
}

void feed_put(struct feed *f, uint64_t key, const struct sw_buf *bytes)
{
    const struct record *old = sw_map_get(&f->by_key, key);

    if (old != NULL && !old->removed && old->len == bytes->len &&
        memcmp(old->bytes, sw_buf_str(bytes), bytes->len) == 0)
        return;
    append(f, key, bytes, false);
}

void feed_remove(struct feed *f, uint64_t key, const struct sw_buf *bytes)
{
    if (feed_has(f, key))
        append(f, key, bytes, true);
}

bool feed_has(const struct feed *f, uint64_t key)
{
    const struct record *r = sw_map_get(&f->by_key, key);

    return r != NULL && !r->removed;
}

bool feed_next_key(const struct feed *f, size_t *it, uint64_t *key)
{
    const struct record *r;

    do
        r = sw_map_next_key(&f->by_key, it, key);
    while (r != NULL && r->removed);
    return r != NULL;
}

void feed_checkpoint(struct feed *f)
{
    struct feed_checkpoint *c = f->checkpoints;

    if (f->n_checkpoints > 0 && c[f->n_checkpoints - 1].version == f->version)
        return;
    if (f->n_checkpoints == FEED_CHECKPOINTS) {
        /* The first one stays: it is the state that nodes bring from the previous leader. */
        memmove(c + 1, c + 2, (--f->n_checkpoints - 1) * sizeof(*c));
    } else {
        sw_array_grow(f->checkpoints, f->n_checkpoints, 1);
    }
    f->checkpoints[f->n_checkpoints++] = (struct feed_checkpoint){ f->digest, f->version };
}

/* ---- readers --------------------------------------------------------------------------------- */

void feed_attach(struct feed_reader *r, struct feed *f, void *owner)
{
    *r = (struct feed_reader){ .feed = f, .since = f->version, .owner = owner };
    sw_list_push_back(&f->readers, &r->link);
    f->n_readers++;
}

void feed_detach(struct feed_reader *r)
{
    sw_list_del(&r->link);
    r->feed->n_readers--;
    r->feed = NULL;
}

void feed_rewind(struct feed_reader *r)
{
    r->position = 0;
    r->since = r->feed->version;
}

bool feed_resume(struct feed_reader *r, uint64_t digest)
{
    const struct feed *f = r->feed;

    if (digest == f->digest) {
        r->position = r->since = f->version;
        return true;
    }
    for (size_t i = f->n_checkpoints; i-- > 0 && f->checkpoints[i].version >= f->floor;) {
        if (f->checkpoints[i].digest == digest) {
            r->position = r->since = f->checkpoints[i].version;
            return true;
        }
    }
    return false;
}

bool feed_is_behind(const struct feed_reader *r)
{
    return r->position < r->feed->version;
}

bool feed_has_gap(const struct feed_reader *r)
{
    return SW_MAX(r->position, r->since) < r->feed->floor;
}

bool feed_will_remove(const struct feed_reader *r, uint64_t key)
{
    const struct record *record = sw_map_get(&r->feed->by_key, key);

    return record != NULL && record->removed && record->version > SW_MAX(r->position, r->since);
}

size_t feed_read(struct feed_reader *r, struct sw_buf *out, size_t limit_bytes)
{
    const struct feed *f = r->feed;
    size_t first = index_after(f, r->position);
    size_t i = first;

    assert(!feed_has_gap(r));
    for (; i < f->n_log && out->len < limit_bytes; i++) {
        const struct feed_entry *e = &f->log[i];

        if (e->record != NULL && (!e->removed || e->version > r->since))
            sw_buf_add(out, e->record->bytes, e->record->len);
        r->position = e->version;
    }
    if (i == f->n_log)
        r->position = f->version;
    return i - first;
}
