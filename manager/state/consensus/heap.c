/* SPDX-License-Identifier: Apache-2.0
 * heap.c - see heap.h. It uses the C library's allocator, as libraft's default does. */
#include "manager/state/consensus/heap.h"

#include <raft.h>
#include <stdlib.h>

/* More than a configuration of the most members. Larger buffers are filled completely. */
#define ZEROED_BYTES_MAX (32u * 1024u)

static void *heap_malloc(void *data, size_t size)
{
    (void)data;
    return size <= ZEROED_BYTES_MAX ? calloc(1, size) : malloc(size);
}

static void heap_free(void *data, void *p)
{
    (void)data;
    free(p);
}

static void *heap_calloc(void *data, size_t n, size_t size)
{
    (void)data;
    return calloc(n, size);
}

static void *heap_realloc(void *data, void *p, size_t size)
{
    (void)data;
    return realloc(p, size);
}

static void *heap_aligned_alloc(void *data, size_t alignment, size_t size)
{
    (void)data;
    return aligned_alloc(alignment, size);
}

static void heap_aligned_free(void *data, size_t alignment, void *p)
{
    (void)alignment;
    heap_free(data, p);
}

void cons_heap_install(void)
{
    static struct raft_heap heap = { .malloc = heap_malloc,
                                     .free = heap_free,
                                     .calloc = heap_calloc,
                                     .realloc = heap_realloc,
                                     .aligned_alloc = heap_aligned_alloc,
                                     .aligned_free = heap_aligned_free };

    raft_heap_set(&heap);
}
