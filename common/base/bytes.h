/* SPDX-License-Identifier: Apache-2.0
 * bytes.h - functions of glibc that POSIX.1-2008 lacks, for code that the client links. */
#ifndef SWARM_COMMON_BASE_BYTES_H
#define SWARM_COMMON_BASE_BYTES_H

#include <string.h>
#include <strings.h>

/** sw_memrchr() - Return: the last byte @c among the @n at @p; NULL if there is none. */
static inline const void *sw_memrchr(const void *p, int c, size_t n)
{
    const unsigned char *bytes = p;

    while (n-- > 0)
        if (bytes[n] == (unsigned char)c)
            return bytes + n;
    return NULL;
}

/** sw_memmem() - Return: the first occurrence of @part in the @n bytes at @p; NULL if there is none. */
static inline const void *sw_memmem(const void *p, size_t n, const void *part, size_t part_len)
{
#ifdef _GNU_SOURCE /* The daemons need its linear time, because templates choose both arguments. */
    return memmem(p, n, part, part_len);
#else
    for (size_t at = 0; at + part_len <= n; at++)
        if (memcmp((const char *)p + at, part, part_len) == 0)
            return (const char *)p + at;
    return NULL;
#endif
}

/** sw_strcasestr() - strstr(3) that ignores case, for a short @part. */
static inline const char *sw_strcasestr(const char *s, const char *part)
{
    while (strncasecmp(s, part, strlen(part)) != 0)
        if (*s++ == '\0')
            return NULL;
    return s;
}

/** sw_explicit_bzero() - clear @n bytes, even if they are never read again. @p may be NULL if @n is 0. */
static inline void sw_explicit_bzero(void *p, size_t n)
{
    static void *(*const volatile set)(void *, int, size_t) = memset;

    if (n > 0)
        (void)set(p, 0, n);
}

#endif
