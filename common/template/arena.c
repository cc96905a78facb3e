/* SPDX-License-Identifier: Apache-2.0 */
#include "common/template/arena.h"

#include <stdint.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/bytes.h"
#include "common/base/macro.h"

#define ALIGNMENT       sizeof(uint64_t)
#define CHUNK_BYTES_MIN ((size_t)2048)
#define CHUNK_BYTES_MAX ((size_t)256 * 1024)

struct sw_tmpl_chunk {
    struct sw_tmpl_chunk *previous;
    size_t len, cap;
    _Alignas(uint64_t) unsigned char bytes[];
};

static bool add_chunk(struct sw_tmpl_arena *a, size_t len)
{
    size_t usual = SW_MIN(a->used_bytes + CHUNK_BYTES_MIN, CHUNK_BYTES_MAX);
    size_t cap = SW_MAX(len, usual);
    struct sw_tmpl_chunk *c = a->allocator != NULL ? a->allocator->alloc(sizeof(*c) + cap)
                                                   : sw_try_malloc(sizeof(*c) + cap);

    if (c == NULL)
        return false;
    *c = (struct sw_tmpl_chunk){ .previous = a->chunk, .cap = cap };
    a->chunk = c;
    return true;
}

void *sw_tmpl_arena_alloc(struct sw_tmpl_arena *a, size_t n, size_t size)
{
    size_t len;

    if (a->exceeded || a->failed)
        return NULL;
    if (a->used_bytes > a->max_bytes || n > (a->max_bytes - a->used_bytes) / size) {
        a->exceeded = true;
        return NULL;
    }
    len = (n * size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    if ((a->chunk == NULL || len > a->chunk->cap - a->chunk->len) && !add_chunk(a, len)) {
        a->failed = true;
        return NULL;
    }
    a->used_bytes += len;
    a->chunk->len += len;
    return a->chunk->bytes + a->chunk->len - len;
}

void sw_tmpl_arena_fini(struct sw_tmpl_arena *a)
{
    while (a->chunk != NULL) {
        struct sw_tmpl_chunk *c = a->chunk;

        a->chunk = c->previous;
        sw_explicit_bzero(c->bytes, c->len);
        if (a->allocator != NULL)
            a->allocator->free(c, sizeof(*c) + c->cap);
        else
            sw_free(c);
    }
    a->used_bytes = 0;
}
