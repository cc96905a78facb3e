/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/unpack/chmod.h"

#include <stddef.h>
#include <string.h>

#define SET_ID_BITS 06000u /* set-user-id and set-group-id */

/* Parses the "ugoa" part into a mask of the affected bits. Returns the rest of the string. */
static const char *read_who(const char *s, uint32_t *who)
{
    *who = 0;
    for (; *s != '\0' && strchr("ugoa", *s) != NULL; s++)
        *who |= *s == 'u' ? 04700u : *s == 'g' ? 02070u : *s == 'o' ? 01007u : 07777u;
    if (*who == 0)
        *who = 07777;
    return s;
}

/* The bits that permission letter @c stands for, for all classes; the caller masks them. */
static uint32_t bits_of(char c, uint32_t mode, bool folder)
{
    switch (c) {
    case 'r':
        return 0444;
    case 'w':
        return 0222;
    case 'x':
        return 0111;
    case 'X':
        return folder || (mode & 0111) != 0 ? 0111 : 0;
    case 's':
        return SET_ID_BITS;
    case 't':
        return 01000;
    case 'u':
        return (mode >> 6 & 7) * 0111;
    case 'g':
        return (mode >> 3 & 7) * 0111;
    default:
        return (mode & 7) * 0111;
    }
}

/* Applies one clause, such as "u+r-w=x". Returns the rest of the string, or NULL if it is
 * invalid. */
static const char *apply(const char *s, uint32_t *mode, bool folder)
{
    uint32_t who;

    s = read_who(s, &who);
    if (*s == '\0' || strchr("+-=", *s) == NULL)
        return NULL;
    while (*s != '\0' && strchr("+-=", *s) != NULL) {
        char how = *s++;
        uint32_t bits = 0;

        for (; *s != '\0' && strchr("rwxXstugo", *s) != NULL; s++)
            bits |= bits_of(*s, *mode, folder);
        bits &= who;
        if (how == '=') /* as in chmod(1), a directory keeps its set-ID bits */
            *mode &= ~(who & (folder ? ~SET_ID_BITS : 07777u));
        *mode = how == '-' ? *mode & ~bits : *mode | bits;
    }
    return s;
}

static bool run(const char *words, uint32_t *mode, bool folder)
{
    const char *s = words;

    for (;;) {
        s = apply(s, mode, folder);
        if (s == NULL || (*s != ',' && *s != '\0'))
            return false;
        if (*s++ == '\0')
            return true;
    }
}

bool chmod_is_good(const char *words)
{
    uint32_t mode = 0;

    return run(words, &mode, false);
}

uint32_t chmod_apply(const char *words, uint32_t mode, bool folder)
{
    (void)run(words, &mode, folder);
    return mode & 07777;
}
