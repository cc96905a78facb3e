/* SPDX-License-Identifier: Apache-2.0
 * alloc.h - the allocator every module uses, and scope-bound cleanup.
 *
 * sw_malloc() and its relatives never return NULL: if they fail, the process ends with a message.
 * The daemons are then restarted, and containers keep running. Use them for objects, strings and
 * arrays that are no larger than what the process already holds.
 *
 * The sw_try_*() functions return NULL instead. Use them for a size that comes from a request, a
 * peer or a file, for snapshots, and in code that the shim or the packet workers call, because
 * those cannot be restarted without harm to containers.
 *
 * All heap memory goes through these functions so that tests can count it (tests/lib/test_heap.h).
 * Memory from a library (libc's strdup, libuv, sqlite) goes back to that library, never to
 * sw_free(). */
#ifndef SWARM_COMMON_BASE_ALLOC_H
#define SWARM_COMMON_BASE_ALLOC_H

#include <stddef.h>

#define SW_NEVER_NULL __attribute__((returns_nonnull))

/** sw_malloc() and the like - as in libc, but a failure or an overflow ends the process. Returned
 * memory goes to sw_free(). Any thread. */
void *sw_malloc(size_t size) SW_NEVER_NULL;
void *sw_calloc(size_t n, size_t size) SW_NEVER_NULL;
void *sw_realloc(void *p, size_t size) SW_NEVER_NULL;
char *sw_strdup(const char *s);                          /* NULL only if @s is NULL */
char *sw_strndup(const char *s, size_t n) SW_NEVER_NULL; /* at most @n bytes, always terminated */
void *sw_memdup(const void *p, size_t n) SW_NEVER_NULL;
char *sw_asprintf(const char *fmt, ...) __attribute__((format(printf, 1, 2))) SW_NEVER_NULL;

/** sw_try_malloc() and the like - the same, but return NULL on a failure or an overflow. A failed
 * sw_try_realloc() leaves @p valid. */
void *sw_try_malloc(size_t size);
void *sw_try_calloc(size_t n, size_t size);
void *sw_try_realloc(void *p, size_t size);
char *sw_try_strdup(const char *s);
void *sw_try_memdup(const void *p, size_t n);
char *sw_try_asprintf(const char *fmt, ...) __attribute__((format(printf, 1, 2)));

/** sw_free() - NULL is fine. */
void sw_free(void *p);

/** sw_out_of_memory() - write "PROGRAM: out of memory" to standard error and exit with status 1,
 * without running exit handlers. Any thread. */
_Noreturn void sw_out_of_memory(void);
/** sw_allocated() - return @p, the result of a small allocation by a library or by a function that
 * can fail. If it is NULL, call sw_out_of_memory(). */
void *sw_allocated(void *p) SW_NEVER_NULL;

/** The hooks tests replace; NULL restores libc's. Not thread-safe: set before threads start. */
struct sw_allocator {
    void *(*realloc)(void *p, size_t size);     /* p == NULL: malloc */
    void *(*try_realloc)(void *p, size_t size); /* the same, for sw_try_*() */
    void (*free)(void *p);
};
/** sw_allocator_set() - @a is borrowed until it is replaced. */
void sw_allocator_set(const struct sw_allocator *a);

/* SW_CLEANUP(fn) int fd = -1;   runs fn(&fd) when the scope is left. Initialise where declared. */
#define SW_CLEANUP(fn) __attribute__((cleanup(fn)))

/* Take the value out of a cleanup variable: *out = sw_steal(s); */
#define sw_steal(p)                                                                                \
    ({                                                                                             \
        __typeof__(p) *sw_steal_p_ = &(p);                                                         \
        __typeof__(p) sw_steal_v_ = *sw_steal_p_;                                                  \
        *sw_steal_p_ = NULL;                                                                       \
        sw_steal_v_;                                                                               \
    })

/* SW_DEFINE_CLEANUP(x_free, struct x *) makes x_free_ptr() for SW_CLEANUP. */
#define SW_DEFINE_CLEANUP(fn, type)                                                                \
    static inline void fn##_ptr(type *p)                                                           \
    {                                                                                              \
        if (*p != NULL)                                                                            \
            fn(*p);                                                                                \
    }                                                                                              \
    struct sw_swallow_semicolon_

/** sw_heap_frugal() - for daemons, once at the start: what a burst of work takes is given back to
 * the system after it. */
void sw_heap_frugal(void);
/** sw_heap_trim() - return free heap memory to the kernel. Takes about 0.1 ms per megabyte. */
void sw_heap_trim(void);
/** sw_heap_discard() - return the whole pages within @len bytes at @p to the kernel. The memory stays
 * allocated and its content becomes undefined. Freeing a large block takes about 0.1 ms per
 * megabyte, unless a worker thread has called this first. Any thread. syscalls: madvise */
void sw_heap_discard(void *p, size_t len);

void sw_free_ptr(void *pp); /* SW_CLEANUP(sw_free_ptr) char *s = NULL; */
void sw_close_ptr(int *fd); /* SW_CLEANUP(sw_close_ptr) int fd = -1; keeps errno */
int sw_steal_fd(int *fd);   /* returns *fd and leaves -1 */

#endif
