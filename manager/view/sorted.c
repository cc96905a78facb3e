/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/sorted.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"

#define BLOCK_MAX 256u /* entries */
#define BLOCK_MIN 4u   /* the initial capacity of the first block */

struct sorted_block { /* never empty */
    uint64_t last;    /* the key of its last entry */
    struct sorted_entry *entries;
    uint32_t len;
    uint32_t cap;
};

void sorted_fini(struct sorted *s)
{
    for (size_t i = 0; i < s->n_blocks; i++)
        sw_free(s->blocks[i].entries);
    sw_free(s->blocks);
    *s = (struct sorted){ 0 };
}

static size_t seek_in_block(const struct sorted_block *b, uint64_t key)
{
    size_t low = 0;
    size_t high = b->len;

    /* Object keys are often consecutive, which gives the position without a search. */
    if (b->last - key < b->len) {
        size_t guess = b->len - 1 - (size_t)(b->last - key);

        if (b->entries[guess].key == key && (guess == 0 || b->entries[guess - 1].key < key))
            return guess;
    }
    while (low < high) {
        size_t middle = (low + high) / 2;

        if (b->entries[middle].key < key)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct sorted_position sorted_seek(const struct sorted *s, uint64_t key)
{
    size_t low = 0;
    size_t high = s->n_blocks;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (s->blocks[middle].last < key)
            low = middle + 1;
        else
            high = middle;
    }
    return (struct sorted_position){ low,
                                     low < s->n_blocks ? seek_in_block(&s->blocks[low], key) : 0 };
}

const struct sorted_entry *sorted_next(const struct sorted *s, struct sorted_position *at)
{
    const struct sorted_entry *e;

    if (at->block == s->n_blocks)
        return NULL;
    e = &s->blocks[at->block].entries[at->entry++];
    if (at->entry == s->blocks[at->block].len)
        *at = (struct sorted_position){ at->block + 1, 0 };
    return e;
}

void *sorted_get(const struct sorted *s, uint64_t key)
{
    struct sorted_position at = sorted_seek(s, key);
    const struct sorted_entry *e = sorted_next(s, &at);

    return e != NULL && e->key == key ? e->value : NULL;
}

static bool resize(struct sorted_block *b, uint32_t cap)
{
    if (!sw_array_try_grow(b->entries, cap, 0))
        return false;
    b->cap = cap;
    return true;
}

/* Return: a new block at index @at, which the caller must fill; NULL if memory ran out. */
static struct sorted_block *insert_block(struct sorted *s, size_t at, uint32_t cap)
{
    struct sorted_block b = { 0 };

    /* The array doubles at powers of two. */
    if ((s->n_blocks & (s->n_blocks - 1)) == 0 &&
        !sw_array_try_grow(s->blocks, s->n_blocks, s->n_blocks > 0 ? s->n_blocks : 1))
        return NULL;
    if (!resize(&b, cap))
        return NULL;
    memmove(&s->blocks[at + 1], &s->blocks[at], (s->n_blocks++ - at) * sizeof(b));
    s->blocks[at] = b;
    return &s->blocks[at];
}

static void remove_block(struct sorted *s, size_t at)
{
    sw_free(s->blocks[at].entries);
    memmove(&s->blocks[at], &s->blocks[at + 1], (--s->n_blocks - at) * sizeof(*s->blocks));
}

/* Moves the upper half of the full block at @at into a new one, and adjusts @at. */
static bool split(struct sorted *s, struct sorted_position *at)
{
    const uint32_t half = BLOCK_MAX / 2;
    struct sorted_block *upper = insert_block(s, at->block + 1, BLOCK_MAX);
    struct sorted_block *lower = &s->blocks[at->block];

    if (upper == NULL)
        return false;
    memcpy(upper->entries, lower->entries + half, half * sizeof(*lower->entries));
    upper->len = lower->len = half;
    upper->last = lower->last;
    lower->last = lower->entries[half - 1].key;
    if (at->entry > half)
        *at = (struct sorted_position){ at->block + 1, at->entry - half };
    return true;
}

int sorted_add(struct sorted *s, uint64_t key, void *value)
{
    struct sorted_position at = sorted_seek(s, key);
    struct sorted_block *b;

    if (at.block < s->n_blocks) {
        if (s->blocks[at.block].len == BLOCK_MAX && !split(s, &at))
            return -ENOMEM;
    } else if (at.block > 0 && s->blocks[at.block - 1].len < BLOCK_MAX) {
        at = (struct sorted_position){ at.block - 1, s->blocks[at.block - 1].len };
    } else if (insert_block(s, at.block, at.block == 0 ? BLOCK_MIN : BLOCK_MAX) == NULL) {
        return -ENOMEM;
    }
    b = &s->blocks[at.block];
    if (b->len == b->cap && !resize(b, 2 * b->cap))
        return -ENOMEM;
    memmove(&b->entries[at.entry + 1], &b->entries[at.entry],
            (b->len++ - at.entry) * sizeof(*b->entries));
    b->entries[at.entry] = (struct sorted_entry){ key, value };
    b->last = b->entries[b->len - 1].key;
    return 0;
}

/* Joins the block at @at with the next one if both are nearly empty. */
static void merge(struct sorted *s, size_t at)
{
    struct sorted_block *b = &s->blocks[at];

    if (at + 1 >= s->n_blocks || b[0].len + b[1].len > b->cap / 2)
        return;
    memcpy(b->entries + b->len, b[1].entries, b[1].len * sizeof(*b->entries));
    b->len += b[1].len;
    b->last = b[1].last;
    remove_block(s, at + 1);
}

void sorted_remove(struct sorted *s, uint64_t key, const void *value)
{
    struct sorted_position next = sorted_seek(s, key);
    struct sorted_position at;
    const struct sorted_entry *e;
    struct sorted_block *b;

    do {
        at = next;
        e = sorted_next(s, &next);
        if (e == NULL || e->key != key)
            return;
    } while (e->value != value);
    b = &s->blocks[at.block];
    memmove(&b->entries[at.entry], &b->entries[at.entry + 1],
            (--b->len - at.entry) * sizeof(*b->entries));
    if (b->len == 0) {
        remove_block(s, at.block);
        return;
    }
    b->last = b->entries[b->len - 1].key;
    merge(s, at.block);
    if (at.block > 0)
        merge(s, at.block - 1);
}
