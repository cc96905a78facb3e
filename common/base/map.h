/* SPDX-License-Identifier: Apache-2.0
 * map.h - open-addressing hash tables: uint64 -> pointer, and string -> pointer.
 *
 * The table owns its slots, never the values. String keys are borrowed: they must live as long as
 * their entry (usually they are a member of the value). Iteration order is by slot, hence not
 * stable across inserts: decisions that must be deterministic iterate over a list instead.
 *
 * No call takes time proportional to the size of the map. A large table is replaced gradually: each
 * insert moves a few entries from the previous table, and lookups search both. */
#ifndef SWARM_COMMON_BASE_MAP_H
#define SWARM_COMMON_BASE_MAP_H

#include <stddef.h>
#include <stdint.h>

struct sw_map_slot {
    uint64_t hash; /* 0: free, 1: deleted */
    union {
        uint64_t num;
        const char *str;
    } key;
    void *value;
};

struct sw_map {
    size_t len; /* number of entries; the other members are private */
    struct sw_map_slot *table;
    size_t cap;             /* power of two or 0 */
    size_t used;            /* slots of table that are live or deleted */
    struct sw_map_old *old; /* the previous table while it has entries, else NULL */
};

/** sw_map_init() - empty, allocates nothing. One thread at a time for each map. */
void sw_map_init(struct sw_map *m);
/** sw_map_fini() - frees the table; keys and values are their owner's. */
void sw_map_fini(struct sw_map *m);
void *sw_map_get(const struct sw_map *m, uint64_t key); /* NULL when absent */
/** sw_map_put() - insert or replace. Return: 0 or -ENOMEM, the map is then unchanged. */
[[nodiscard]] int sw_map_put(struct sw_map *m, uint64_t key, void *value);
void *sw_map_del(struct sw_map *m, uint64_t key); /* returns the old value or NULL */

/** sw_strmap_get(), _put(), _del() - the same with strings for keys. @key of put is borrowed until
 * the entry is gone. */
void *sw_strmap_get(const struct sw_map *m, const char *key);
[[nodiscard]] int sw_strmap_put(struct sw_map *m, const char *key, void *value);
void *sw_strmap_del(struct sw_map *m, const char *key);

/** sw_map_set(), sw_strmap_set() - like sw_map_put() and sw_strmap_put(), but a failed allocation
 * ends the process. Use these unless alloc.h requires the caller to survive one. */
void sw_map_set(struct sw_map *m, uint64_t key, void *value);
void sw_strmap_set(struct sw_map *m, const char *key, void *value);

/** sw_map_next() - iterate: size_t it = 0; while ((v = sw_map_next(m, &it)) != NULL) ...
 * The entry just returned may be deleted while iterating, nothing may be inserted. */
void *sw_map_next(const struct sw_map *m, size_t *it);
/** sw_map_next_key() - like sw_map_next(), for a map with numeric keys. Sets @key with each value. */
void *sw_map_next_key(const struct sw_map *m, size_t *it, uint64_t *key);

/** sw_hash_u64(), sw_hash_bytes() - spread evenly, but not against an attacker. Pure. */
uint64_t sw_hash_u64(uint64_t x);
uint64_t sw_hash_bytes(const void *p, size_t n);

#endif
