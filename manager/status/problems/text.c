/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/text.h"

#include <stdint.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"

/* Bytes of the well-formed character at @s, 0: none. Source: Unicode 15, table 3-7. */
static size_t character(const uint8_t *s)
{
    uint8_t low = 0x80;
    uint8_t high = 0xbf;
    size_t n;

    if (s[0] < 0x80)
        return 1;
    if (s[0] < 0xc2 || s[0] > 0xf4)
        return 0;
    n = s[0] < 0xe0 ? 2 : s[0] < 0xf0 ? 3 : 4;
    if (s[0] == 0xe0)
        low = 0xa0;
    else if (s[0] == 0xed)
        high = 0x9f;
    else if (s[0] == 0xf0)
        low = 0x90;
    else if (s[0] == 0xf4)
        high = 0x8f;
    if (s[1] < low || s[1] > high)
        return 0;
    for (size_t i = 2; i < n; i++) {
        if (s[i] < 0x80 || s[i] > 0xbf)
            return 0;
    }
    return n;
}

json_t *text_json(const char *s, size_t max)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    const uint8_t *p = (const uint8_t *)s;
    size_t used = 0;

    while (*p != '\0') {
        size_t n = character(p);
        size_t step = n > 0 ? n : 1;

        if (used + step > max) {
            sw_buf_puts(&b, "\xe2\x80\xa6");
            break;
        }
        if (n > 0)
            sw_buf_add(&b, p, n);
        else
            sw_buf_puts(&b, "\xef\xbf\xbd");
        p += step;
        used += step;
    }
    if (sw_buf_failed(&b))
        sw_out_of_memory();
    return json_string(sw_buf_str(&b));
}

void text_put(json_t *o, const char *key, const char *s, size_t max)
{
    if (s != NULL && *s != '\0')
        (void)json_object_set_new(o, key, text_json(s, max));
}
