/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/alloc.h"

#include <errno.h>
#include <malloc.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/base/private.h"

/* glibc's calloc() bypasses the per-thread cache of blocks up to this size. */
#define CACHED_BYTES_MAX 1024

static const struct sw_allocator libc_allocator = { realloc, free };
static struct sw_allocator allocator = { realloc, free };

void sw_allocator_set(const struct sw_allocator *a)
{
    allocator = a != NULL ? *a : libc_allocator;
}

void *sw_malloc(size_t size)
{
    return allocator.realloc(NULL, size != 0 ? size : 1);
}

void *sw_calloc(size_t n, size_t size)
{
    size_t total;
    void *p;

    if (__builtin_mul_overflow(n, size, &total))
        return NULL;
    if (allocator.realloc == libc_allocator.realloc && total > CACHED_BYTES_MAX)
        return calloc(total, 1); /* fresh pages are zero, and stay untouched */
    p = sw_malloc(total);
    if (p != NULL)
        memset(p, 0, total);
    return p;
}

void *sw_realloc(void *p, size_t size)
{
    return allocator.realloc(p, size != 0 ? size : 1);
}

void sw_free(void *p)
{
    if (p != NULL)
        allocator.free(p);
}

char *sw_strdup(const char *s)
{
    return s != NULL ? sw_memdup(s, strlen(s) + 1) : NULL;
}

char *sw_strndup(const char *s, size_t n)
{
    size_t len = strnlen(s, n);
    char *copy = sw_malloc(len + 1);

    if (copy == NULL)
        return NULL;
    memcpy(copy, s, len);
    copy[len] = '\0';
    return copy;
}

void *sw_memdup(const void *p, size_t n)
{
    void *copy = sw_malloc(n);

    if (copy != NULL && n != 0)
        memcpy(copy, p, n);
    return copy;
}

char *sw_asprintf(const char *fmt, ...)
{
    char text[256]; /* most results fit, and are then formatted only once */
    va_list ap;
    char *s;
    int n;

    va_start(ap, fmt);
    n = vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    if (n < 0)
        return NULL;
    if ((size_t)n < sizeof(text))
        return sw_memdup(text, (size_t)n + 1);
    s = sw_malloc((size_t)n + 1);
    if (s == NULL)
        return NULL;
    va_start(ap, fmt);
    (void)vsnprintf(s, (size_t)n + 1, fmt, ap);
    va_end(ap);
    return s;
}

void sw_free_ptr(void *pp)
{
    void *p;

    memcpy(&p, pp, sizeof(p));
    sw_free(p);
}

void sw_close_ptr(int *fd)
{
    int saved = errno;

    if (*fd >= 0)
        (void)close(*fd);
    *fd = -1;
    errno = saved;
}

int sw_steal_fd(int *fd)
{
    int v = *fd;

    *fd = -1;
    return v;
}

void sw_heap_frugal(void)
{
    (void)mallopt(M_ARENA_MAX, 1); /* worker threads allocate little: no heap of their own */
    /* libc's values, but fixed: it would raise them with the first large block that is freed. */
    (void)mallopt(M_MMAP_THRESHOLD, 128 * 1024);
    (void)mallopt(M_TRIM_THRESHOLD, 128 * 1024);
    /* libc merges all of its fast bins at once, which takes 100 ms after a million frees. */
    (void)mallopt(M_MXFAST, 0);
}

static void trim(void)
{
    (void)malloc_trim(0);
}

void sw_heap_trim(void)
{
    sw_private_unlocked(trim);
}

void sw_heap_discard(void *p, size_t len)
{
    const size_t step = (size_t)4 << 20; /* other threads cannot map memory during each call */
    size_t page = (size_t)sysconf(_SC_PAGESIZE);
    size_t at = (page - (uintptr_t)p % page) % page;

    while (at + page <= len) {
        size_t n = len - at < step ? (len - at) / page * page : step;

        if (madvise((char *)p + at, n, MADV_DONTNEED) < 0)
            return; /* locked memory: it is returned when it is freed */
        at += n;
    }
}
