/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/detach_keys.h"

#include <string.h>
#include <strings.h>

/* Returns the byte that a terminal sends for the key @s, or -1 if there is no such key. */
static int key_of(const char *s, size_t len)
{
    if (len == 1)
        return (uint8_t)*s;
    if (len == 3 && strncasecmp(s, "del", 3) == 0)
        return 127;
    if (len != 6 || strncasecmp(s, "ctrl-", 5) != 0)
        return -1;
    if (s[5] >= 'a' && s[5] <= 'z')
        return s[5] - 'a' + 1;
    /* In ASCII order: @, A to Z, then [ \ ] ^ _ */
    return s[5] >= '@' && s[5] <= '_' ? s[5] - '@' : -1;
}

int sw_detach_keys_parse(struct sw_detach_keys *k, const char *text, struct sw_err *err)
{
    const char *s = text != NULL && *text != '\0' ? text : "ctrl-p,ctrl-q";

    memset(k, 0, sizeof(*k));
    for (;;) {
        size_t n = strcspn(s, ",");
        int key = key_of(s, n);

        if (key < 0 || k->len == SW_DETACH_KEYS_MAX)
            return sw_err_set(err, SW_E_INVALID,
                              "invalid detach keys (%s): Unknown character: '%.*s'", text, (int)n,
                              s);
        k->keys[k->len++] = (uint8_t)key;
        if (s[n] == '\0')
            return 0;
        s += n + 1;
    }
}

bool sw_detach_keys_filter(struct sw_detach_keys *k, const uint8_t *p, size_t len,
                           struct sw_buf *out)
{
    if (k->len == 0) {
        sw_buf_add(out, p, len);
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        uint8_t typed[SW_DETACH_KEYS_MAX + 1];
        size_t n = k->held;
        size_t from = 0;

        memcpy(typed, k->keys, n);
        typed[n++] = p[i];
        /* Find the longest suffix of the input that is a prefix of the sequence. */
        while (memcmp(typed + from, k->keys, n - from) != 0)
            from++;
        sw_buf_add(out, typed, from);
        k->held = n - from;
        if (k->held == k->len) {
            k->held = 0;
            return true;
        }
    }
    return false;
}
