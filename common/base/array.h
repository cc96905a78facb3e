/* SPDX-License-Identifier: Apache-2.0
 * array.h - growing an array on the heap, with a check that its size does not overflow; and large arrays
 * on the stack.
 *
 * The macros for growing assign to @array, and take the size of an element from its type. @array may be
 * nullptr at first, and is released with sw_free(). New elements are not initialized, and pointers into the
 * array become invalid. The arguments are evaluated more than once.
 *
 *     sw_array_grow(list->v, list->n, 1);
 *     list->v[list->n++] = item;
 *
 * As in alloc.h, a failure or an overflow ends the process, unless the name has "try". Those macros return
 * false instead, and change nothing. */
#ifndef SWARM_COMMON_BASE_ARRAY_H
#define SWARM_COMMON_BASE_ARRAY_H

#include <stdckdint.h>

#include "common/base/alloc.h"

/** sw_array_grow() - give @array room for exactly @n + @more elements. */
#define sw_array_grow(array, n, more)                                                              \
    ((void)((array) = sw_allocated(sw_array_resize_(sw_realloc, array, n, more, sizeof(*(array))))))

#define sw_array_try_grow(array, n, more)                                                          \
    ({                                                                                             \
        void *sw_array_new_ = sw_array_resize_(sw_try_realloc, array, n, more, sizeof(*(array)));  \
                                                                                                   \
        if (sw_array_new_ != nullptr)                                                              \
            (array) = sw_array_new_;                                                               \
        sw_array_new_ != nullptr;                                                                  \
    })

/** sw_array_reserve() - make room for the element at index @n, by doubling @capacity if the array is full.
 * @capacity is a variable of an unsigned type. Use this for arrays that can become long. */
#define sw_array_reserve(array, n, capacity)                                                       \
    do {                                                                                           \
        if (!sw_array_reserve_(sw_realloc, array, n, capacity))                                    \
            sw_out_of_memory();                                                                    \
    } while (false)

#define sw_array_try_reserve(array, n, capacity)                                                   \
    sw_array_reserve_(sw_try_realloc, array, n, capacity)

/** SW_UNINITIALIZED - exempt a local array from -ftrivial-auto-var-init=zero, which clears it each time that
 * its scope is entered. Use it only for a large one on a hot path, of which nothing reads more than was written:
 *
 *     SW_UNINITIALIZED uint8_t chunk[32768];
 *     ssize_t n = read(fd, chunk, sizeof(chunk));
 */
#define SW_UNINITIALIZED __attribute__((uninitialized))

/* The rest is private. */

static inline void *sw_array_resize_(void *(*resize)(void *, size_t), void *array, size_t n,
                                     size_t more, size_t element_bytes)
{
    size_t total;

    if (ckd_add(&total, n, more) || ckd_mul(&total, total, element_bytes))
        return nullptr;
    return resize(array, total);
}

#define sw_array_reserve_(resize, array, n, capacity)                                              \
    ({                                                                                             \
        typeof(capacity) sw_array_cap_ = 0;                                                        \
        void *sw_array_new_ = nullptr;                                                             \
                                                                                                   \
        if ((n) >= (capacity) && !ckd_mul(&sw_array_cap_, (n) > 2 ? (n) : 2, 2))                   \
            sw_array_new_ = sw_array_resize_(resize, array, sw_array_cap_, 0, sizeof(*(array)));   \
        if (sw_array_new_ != nullptr) {                                                            \
            (array) = sw_array_new_;                                                               \
            (capacity) = sw_array_cap_;                                                            \
        }                                                                                          \
        (n) < (capacity);                                                                          \
    })

#endif
