/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/alloc.h"

#include <errno.h>
#include <stdarg.h>
#include <stdckdint.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* glibc's calloc() bypasses the per-thread cache of blocks up to this size. */
#define CACHED_BYTES_MAX 1024

typedef void *realloc_fn(void *p, size_t size);

static const struct sw_allocator libc_allocator = { realloc, realloc, free };
static struct sw_allocator allocator = { realloc, realloc, free };

void sw_allocator_set(const struct sw_allocator *a)
{
    allocator = a != NULL ? *a : libc_allocator;
}

void sw_out_of_memory(void)
{
#ifdef _GNU_SOURCE
    fprintf(stderr, "%s: out of memory\n", program_invocation_short_name);
#else
    fputs("out of memory\n", stderr);
#endif
    _exit(1); /* other threads may still use what exit handlers would release */
}

void *sw_allocated(void *p)
{
    if (p == NULL)
        sw_out_of_memory();
    return p;
}

static void *resize(realloc_fn *hook, void *p, size_t size)
{
    return hook(p, size != 0 ? size : 1);
}

static void *zeroed(realloc_fn *hook, size_t n, size_t size)
{
    size_t total;
    void *p;

    if (ckd_mul(&total, n, size))
        return NULL;
    if (hook == libc_allocator.realloc && total > CACHED_BYTES_MAX)
        return calloc(total, 1); /* fresh pages are zero, and stay untouched */
    p = resize(hook, NULL, total);
    if (p != NULL)
        memset(p, 0, total);
    return p;
}

static void *copy_bytes(realloc_fn *hook, const void *p, size_t n)
{
    void *copy = resize(hook, NULL, n);

    if (copy != NULL && n != 0)
        memcpy(copy, p, n);
    return copy;
}

static char *copy_text(realloc_fn *hook, const char *s, size_t len)
{
    char *copy = resize(hook, NULL, len + 1);

    if (copy == NULL)
        return NULL;
    memcpy(copy, s, len);
    copy[len] = '\0';
    return copy;
}

__attribute__((format(printf, 2, 0))) static char *format(realloc_fn *hook, const char *fmt,
                                                          va_list ap)
{
    char text[256]; /* most results fit, and are then formatted only once */
    va_list first;
    char *s;
    int n;

    va_copy(first, ap);
    n = vsnprintf(text, sizeof(text), fmt, first);
    va_end(first);
    if (n < 0)
        return NULL;
    if ((size_t)n < sizeof(text))
        return copy_text(hook, text, (size_t)n);
    s = resize(hook, NULL, (size_t)n + 1);
    if (s != NULL)
        (void)vsnprintf(s, (size_t)n + 1, fmt, ap);
    return s;
}

void *sw_malloc(size_t size)
{
    return sw_allocated(resize(allocator.realloc, NULL, size));
}

void *sw_calloc(size_t n, size_t size)
{
    return sw_allocated(zeroed(allocator.realloc, n, size));
}

void *sw_realloc(void *p, size_t size)
{
    return sw_allocated(resize(allocator.realloc, p, size));
}

char *sw_strdup(const char *s)
{
    return s != NULL ? sw_allocated(copy_text(allocator.realloc, s, strlen(s))) : NULL;
}

char *sw_strndup(const char *s, size_t n)
{
    return sw_allocated(copy_text(allocator.realloc, s, strnlen(s, n)));
}

void *sw_memdup(const void *p, size_t n)
{
    return sw_allocated(copy_bytes(allocator.realloc, p, n));
}

char *sw_asprintf(const char *fmt, ...)
{
    va_list ap;
    char *s;

    va_start(ap, fmt);
    s = format(allocator.realloc, fmt, ap);
    va_end(ap);
    return sw_allocated(s);
}

void *sw_try_malloc(size_t size)
{
    return resize(allocator.try_realloc, NULL, size);
}

void *sw_try_calloc(size_t n, size_t size)
{
    return zeroed(allocator.try_realloc, n, size);
}

void *sw_try_realloc(void *p, size_t size)
{
    return resize(allocator.try_realloc, p, size);
}

char *sw_try_strdup(const char *s)
{
    return s != NULL ? copy_text(allocator.try_realloc, s, strlen(s)) : NULL;
}

void *sw_try_memdup(const void *p, size_t n)
{
    return copy_bytes(allocator.try_realloc, p, n);
}

char *sw_try_asprintf(const char *fmt, ...)
{
    va_list ap;
    char *s;

    va_start(ap, fmt);
    s = format(allocator.try_realloc, fmt, ap);
    va_end(ap);
    return s;
}

void sw_free(void *p)
{
    if (p != NULL)
        allocator.free(p);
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
