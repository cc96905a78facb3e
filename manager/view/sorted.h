/* SPDX-License-Identifier: Apache-2.0
 * sorted.h - an ordered index from 64-bit keys to pointers, private to the view.
 *
 * Entries are kept in sorted blocks of limited size, and one array lists the blocks. An operation
 * moves at most one block and that array. Keys that are added in ascending order fill their blocks
 * completely and take 16 bytes each. Several entries may have the same key. */
#ifndef SWARM_MANAGER_VIEW_SORTED_H
#define SWARM_MANAGER_VIEW_SORTED_H

#include <stddef.h>
#include <stdint.h>

struct sorted_entry {
    uint64_t key;
    void *value; /* borrowed, never NULL */
};

struct sorted { /* {0} is an empty index */
    struct sorted_block *blocks;
    size_t n_blocks;
};

/* A place in the index. It is valid until the next change. */
struct sorted_position {
    size_t block;
    size_t entry;
};

void sorted_fini(struct sorted *s);
/** sorted_add() - Return: 0; -ENOMEM, and the entries are unchanged. */
[[nodiscard]] int sorted_add(struct sorted *s, uint64_t key, void *value);
/** sorted_remove() - remove the entry with @key and @value, if there is one. */
void sorted_remove(struct sorted *s, uint64_t key, const void *value);
/** sorted_get() - the value of the first entry with @key, or NULL. */
void *sorted_get(const struct sorted *s, uint64_t key);
/** sorted_seek() - the position of the first entry whose key is at least @key. */
struct sorted_position sorted_seek(const struct sorted *s, uint64_t key);
/** sorted_next() - advance @at. Return: the entry that was at @at, borrowed; NULL at the end. */
const struct sorted_entry *sorted_next(const struct sorted *s, struct sorted_position *at);

#endif
