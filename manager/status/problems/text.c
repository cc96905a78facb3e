/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/text.h"

#include <stdint.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/text.h"
#include "common/base/time.h"

json_t *text_json(const char *s, size_t max)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    const char *p = s;
    size_t used = 0;

    while (*p != '\0') {
        size_t n = sw_text_char_len(p);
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

json_t *text_time_json(int64_t ns)
{
    char text[SW_RFC3339_MAX];

    sw_rfc3339(ns, text);
    return json_string(text);
}
