/* SPDX-License-Identifier: Apache-2.0
 * compare.h - comparison functions for qsort(3) and bsearch(3), in ascending order.
 *
 * They also serve for an array of structures whose first member is the key. */
#ifndef SWARM_COMMON_BASE_COMPARE_H
#define SWARM_COMMON_BASE_COMPARE_H

#include <stdint.h>
#include <string.h>

[[nodiscard]] static inline int sw_compare_u32(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a;
    uint32_t y = *(const uint32_t *)b;

    return (x > y) - (x < y);
}

[[nodiscard]] static inline int sw_compare_u64(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a;
    uint64_t y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

/** sw_compare_strings() - for an array of pointers to strings; bytewise. */
[[nodiscard]] static inline int sw_compare_strings(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

#endif
