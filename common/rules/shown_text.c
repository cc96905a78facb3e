/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/shown_text.h"

#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/text.h"

#define ESCAPE_LEN 4

/* The length of the character at @s, or 0 if its first byte must be escaped. */
static size_t printable_len(const char *s)
{
    const unsigned char *u = (const unsigned char *)s;

    if (u[0] < ' ' || u[0] == 0x7f || (u[0] == 0xc2 && u[1] < 0xa0))
        return 0;
    return sw_text_char_len(s);
}

void sw_shown_text(char *s, size_t size)
{
    for (size_t at = 0; s[at] != '\0';) {
        size_t n = printable_len(s + at);
        char escape[ESCAPE_LEN + 1];
        size_t rest;

        if (n > 0) {
            at += n;
            continue;
        }
        if (at + ESCAPE_LEN >= size) {
            s[at] = '\0';
            return;
        }
        (void)snprintf(escape, sizeof(escape), "\\x%02x", (unsigned char)s[at]);
        rest = SW_MIN(strlen(s + at + 1), size - 1 - at - ESCAPE_LEN);
        memmove(s + at + ESCAPE_LEN, s + at + 1, rest);
        memcpy(s + at, escape, ESCAPE_LEN);
        at += ESCAPE_LEN;
        s[at + rest] = '\0';
    }
}

char *sw_shown_copy(const char *s)
{
    size_t len = strlen(s);
    char *copy = sw_calloc(len + 1, ESCAPE_LEN);

    memcpy(copy, s, len + 1);
    sw_shown_text(copy, (len + 1) * ESCAPE_LEN);
    return copy;
}
