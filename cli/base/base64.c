/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/base/base64.h"

#include <string.h>

#include "common/base/base64.h"

char *base64_encode(const void *p, size_t n, bool url)
{
    char *text = cli_alloc(SW_BASE64_SIZE(n));

    sw_base64_format(p, n, text);
    for (char *c = text; url && (c = strpbrk(c, "+/")) != NULL;)
        *c = *c == '+' ? '-' : '_';
    return text;
}

bool base64_decode(const char *s, struct sw_buf *out)
{
    char end = s[sw_base64_scan(s, out)];

    return end == '\0' || end == '=';
}
