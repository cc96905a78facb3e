/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volume/copy/index.h"

#include <endian.h>
#include <errno.h>
#include <limits.h>
#include <string.h>

struct copy_entry *copy_entry_new(const char *name, enum copy_kind kind)
{
    size_t size = strlen(name) + 1;
    struct copy_entry *e = sw_calloc(1, sizeof(*e) + size);

    e->kind = kind;
    memcpy(e->name, name, size);
    return e;
}

void copy_entry_free(struct copy_entry *e)
{
    if (e == NULL)
        return;
    while (e->children != NULL) {
        struct copy_entry *child = e->children;

        e->children = child->next;
        copy_entry_free(child);
    }
    sw_free(e->blocks);
    sw_free(e);
}

static void hash_entry(struct sw_sha256 *h, const struct copy_entry *e)
{
    const uint64_t head[] = { htole64((uint64_t)e->kind), htole64(e->n_blocks) };

    sw_sha256_add(h, e->name, strlen(e->name) + 1);
    sw_sha256_add(h, head, sizeof(head));
    sw_sha256_add(h, e->metadata, sizeof(e->metadata));
    if (e->n_blocks > 0)
        sw_sha256_add(h, e->blocks, e->n_blocks * sizeof(*e->blocks));
    for (const struct copy_entry *child = e->children; child != NULL; child = child->next)
        hash_entry(h, child);
    sw_sha256_add(h, "", 1); /* no child has an empty name, so this ends the list */
}

void copy_index_digest(const struct copy_entry *root, uint8_t out[SW_SHA256_BYTES])
{
    struct sw_sha256 h;

    sw_sha256_init(&h);
    hash_entry(&h, root);
    sw_sha256_final(&h, out);
}

/* ---- directories ----------------------------------------------------------------------------- */

struct copy_cursor copy_cursor_start(struct copy_entry *dir)
{
    return (struct copy_cursor){ &dir->children, "" };
}

bool copy_cursor_accepts(const struct copy_cursor *c, const char *name)
{
    return strcmp(name, c->last) > 0 && strlen(name) <= NAME_MAX && strchr(name, '/') == NULL &&
           strcmp(name, ".") != 0 && strcmp(name, "..") != 0;
}

static struct copy_entry *take(struct copy_cursor *c)
{
    struct copy_entry *e = *c->at;

    *c->at = sw_steal(e->next);
    return e;
}

struct copy_entry *copy_cursor_take_before(struct copy_cursor *c, const char *name)
{
    return *c->at != NULL && (name == NULL || strcmp((*c->at)->name, name) < 0) ? take(c) : NULL;
}

struct copy_entry *copy_cursor_take(struct copy_cursor *c, const char *name)
{
    return *c->at != NULL && strcmp((*c->at)->name, name) == 0 ? take(c) : NULL;
}

void copy_cursor_put(struct copy_cursor *c, struct copy_entry *e)
{
    e->next = *c->at;
    *c->at = e;
    c->at = &e->next;
    c->last = e->name;
}

/* ---- files ----------------------------------------------------------------------------------- */

/* Return: the index of the first block of @file, from @low on, whose number is at least @number. */
static size_t find_block(const struct copy_entry *file, size_t low, uint64_t number)
{
    size_t high = file->n_blocks;

    while (low < high) {
        size_t mid = low + (high - low) / 2;

        if (le64toh(file->blocks[mid].number_le) < number)
            low = mid + 1;
        else
            high = mid;
    }
    return low;
}

bool copy_entry_has_block(const struct copy_entry *file, uint64_t number, const uint8_t *digest)
{
    size_t i = find_block(file, 0, number);

    if (i == file->n_blocks || le64toh(file->blocks[i].number_le) != number)
        return digest == NULL;
    return digest != NULL && memcmp(file->blocks[i].digest, digest, SW_KEYED_HASH_BYTES) == 0;
}

void copy_edit_fini(struct copy_edit *e)
{
    sw_buf_fini(&e->blocks);
}

static void keep_before(struct copy_edit *e, uint64_t number)
{
    size_t end = find_block(e->file, e->at, number);

    if (end > e->at)
        sw_buf_add(&e->blocks, &e->file->blocks[e->at], (end - e->at) * sizeof(struct copy_block));
    e->at = end;
}

bool copy_edit_clear(struct copy_edit *e, uint64_t first, uint64_t end)
{
    size_t from;

    keep_before(e, first);
    from = e->at;
    e->at = find_block(e->file, from, end);
    return e->at > from;
}

bool copy_edit_set(struct copy_edit *e, uint64_t number, const uint8_t *digest)
{
    struct copy_block block = { .number_le = htole64(number) };

    (void)copy_edit_clear(e, number, number + 1);
    if (digest != NULL) {
        memcpy(block.digest, digest, sizeof(block.digest));
        sw_buf_add(&e->blocks, &block, sizeof(block));
    }
    return !copy_entry_has_block(e->file, number, digest);
}

int copy_edit_commit(struct copy_edit *e, uint64_t count)
{
    struct copy_block *blocks;

    keep_before(e, count);
    blocks = e->blocks.len > 0 ? sw_try_memdup(e->blocks.data, e->blocks.len) : NULL;
    if (sw_buf_failed(&e->blocks) || (blocks == NULL && e->blocks.len > 0)) {
        sw_free(blocks);
        return -ENOMEM;
    }
    sw_free(e->file->blocks);
    e->file->blocks = blocks;
    e->file->n_blocks = e->blocks.len / sizeof(*blocks);
    return 0;
}
