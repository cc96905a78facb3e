/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/map.h"

#include <assert.h>
#include <errno.h>
#include <stdbool.h>
#include <string.h>

#include "common/base/alloc.h"

enum { SLOT_FREE = 0, SLOT_DELETED = 1 };

/* Slots of the previous table that each insert moves. The new table is at most half full with all
 * of them, so the move ends long before it must be replaced in turn. */
#define MOVED_PER_INSERT 64

struct sw_map_old {
    struct sw_map_slot *table;
    size_t cap;
    size_t moved; /* slots below this index hold no entries */
};

uint64_t sw_hash_u64(uint64_t x) /* finaliser of splitmix64 */
{
    x ^= x >> 30;
    x *= 0xbf58476d1ce4e5b9u;
    x ^= x >> 27;
    x *= 0x94d049bb133111ebu;
    return x ^ (x >> 31);
}

uint64_t sw_hash_bytes(const void *p, size_t n) /* FNV-1a, mixed */
{
    const uint8_t *b = p;
    uint64_t h = 0xcbf29ce484222325u;

    for (size_t i = 0; i < n; i++)
        h = (h ^ b[i]) * 0x100000001b3u;
    return sw_hash_u64(h);
}

void sw_map_init(struct sw_map *m)
{
    memset(m, 0, sizeof(*m));
}

static void free_old(struct sw_map *m)
{
    if (m->old != NULL)
        sw_free(m->old->table);
    sw_free(m->old);
    m->old = NULL;
}

void sw_map_fini(struct sw_map *m)
{
    free_old(m);
    sw_free(m->table);
    sw_map_init(m);
}

static uint64_t usable(uint64_t h)
{
    return h <= SLOT_DELETED ? h + 2 : h;
}

static bool same(const struct sw_map_slot *s, uint64_t hash, const char *str, uint64_t num)
{
    if (s->hash != hash)
        return false;
    return str != NULL ? strcmp(s->key.str, str) == 0 : s->key.num == num;
}

static struct sw_map_slot *find_in(struct sw_map_slot *table, size_t cap, uint64_t hash,
                                   const char *str, uint64_t num)
{
    if (cap == 0)
        return NULL;
    for (size_t i = hash & (cap - 1); table[i].hash != SLOT_FREE; i = (i + 1) & (cap - 1)) {
        if (same(&table[i], hash, str, num))
            return &table[i];
    }
    return NULL;
}

static struct sw_map_slot *find(const struct sw_map *m, uint64_t hash, const char *str,
                                uint64_t num)
{
    struct sw_map_slot *s = find_in(m->table, m->cap, hash, str, num);

    if (s == NULL && m->old != NULL)
        s = find_in(m->old->table, m->old->cap, hash, str, num);
    return s;
}

static void place(struct sw_map *m, const struct sw_map_slot *entry)
{
    size_t i = entry->hash & (m->cap - 1);

    while (m->table[i].hash > SLOT_DELETED)
        i = (i + 1) & (m->cap - 1);
    if (m->table[i].hash == SLOT_FREE)
        m->used++;
    m->table[i] = *entry;
}

/* Return: true when @old has no entries left. */
static bool move_entries(struct sw_map *m, struct sw_map_old *old)
{
    size_t end = old->moved + MOVED_PER_INSERT;

    for (; old->moved < old->cap && old->moved < end; old->moved++) {
        struct sw_map_slot *s = &old->table[old->moved];

        if (s->hash > SLOT_DELETED) {
            place(m, s);
            s->hash = SLOT_DELETED;
        }
    }
    return old->moved == old->cap;
}

typedef void *calloc_fn(size_t n, size_t size);

static int grow(struct sw_map *m, calloc_fn *allocate)
{
    size_t cap = m->cap == 0 ? 16 : (m->len * 2 >= m->cap ? m->cap * 2 : m->cap);
    struct sw_map_slot *table = allocate(cap, sizeof(*table));
    struct sw_map_old old = { m->table, m->cap, 0 };

    assert(m->old == NULL);
    if (table == NULL)
        return -ENOMEM;
    if (old.cap > MOVED_PER_INSERT) {
        m->old = allocate(1, sizeof(old));
        if (m->old == NULL) {
            sw_free(table);
            return -ENOMEM;
        }
        *m->old = old;
    }
    m->table = table;
    m->cap = cap;
    m->used = 0;
    if (m->old == NULL) {
        (void)move_entries(m, &old);
        sw_free(old.table);
    }
    return 0;
}

static int put(struct sw_map *m, uint64_t hash, const char *str, uint64_t num, void *value,
               calloc_fn *allocate)
{
    struct sw_map_slot entry = { .hash = hash, .key.num = num, .value = value };
    struct sw_map_slot *s = find(m, hash, str, num);

    if (str != NULL)
        entry.key.str = str;
    if (s != NULL) {
        *s = entry;
        return 0;
    }
    if ((m->used + 1) * 4 > m->cap * 3 && grow(m, allocate) < 0)
        return -ENOMEM;
    if (m->old != NULL && move_entries(m, m->old))
        free_old(m);
    place(m, &entry);
    m->len++;
    return 0;
}

static void *del(struct sw_map *m, struct sw_map_slot *s)
{
    if (s == NULL)
        return NULL;
    s->hash = SLOT_DELETED;
    m->len--;
    return sw_steal(s->value);
}

static void *value_of(const struct sw_map_slot *s)
{
    return s != NULL ? s->value : NULL;
}

void *sw_map_get(const struct sw_map *m, uint64_t key)
{
    return value_of(find(m, usable(sw_hash_u64(key)), NULL, key));
}

int sw_map_put(struct sw_map *m, uint64_t key, void *value)
{
    return put(m, usable(sw_hash_u64(key)), NULL, key, value, sw_try_calloc);
}

void sw_map_set(struct sw_map *m, uint64_t key, void *value)
{
    (void)put(m, usable(sw_hash_u64(key)), NULL, key, value, sw_calloc);
}

void *sw_map_del(struct sw_map *m, uint64_t key)
{
    return del(m, find(m, usable(sw_hash_u64(key)), NULL, key));
}

static uint64_t hash_str(const char *key)
{
    return usable(sw_hash_bytes(key, strlen(key)));
}

void *sw_strmap_get(const struct sw_map *m, const char *key)
{
    return value_of(find(m, hash_str(key), key, 0));
}

int sw_strmap_put(struct sw_map *m, const char *key, void *value)
{
    return put(m, hash_str(key), key, 0, value, sw_try_calloc);
}

void sw_strmap_set(struct sw_map *m, const char *key, void *value)
{
    (void)put(m, hash_str(key), key, 0, value, sw_calloc);
}

void *sw_strmap_del(struct sw_map *m, const char *key)
{
    return del(m, find(m, hash_str(key), key, 0));
}

static const struct sw_map_slot *next_slot(const struct sw_map *m, size_t *it)
{
    size_t end = m->cap + (m->old != NULL ? m->old->cap : 0);

    while (*it < end) {
        size_t i = (*it)++;
        const struct sw_map_slot *s = i < m->cap ? &m->table[i] : &m->old->table[i - m->cap];

        if (s->hash > SLOT_DELETED)
            return s;
    }
    return NULL;
}

void *sw_map_next(const struct sw_map *m, size_t *it)
{
    return value_of(next_slot(m, it));
}

void *sw_map_next_key(const struct sw_map *m, size_t *it, uint64_t *key)
{
    const struct sw_map_slot *s = next_slot(m, it);

    if (s != NULL)
        *key = s->key.num;
    return value_of(s);
}
