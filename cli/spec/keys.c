/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/spec/keys.h"

#include <string.h>

#include "cli/base/text.h"

/* Returns the byte that a terminal sends for the key @s, or -1 if there is no such key. */
static int key_of(const char *s)
{
    if (strlen(s) == 1)
        return (unsigned char)*s;
    if (!text_prefix(s, "ctrl-") || strlen(s) != 6)
        return -1;
    if (s[5] >= 'a' && s[5] <= 'z')
        return s[5] - 'a' + 1;
    return s[5] != '\0' && strchr("@[\\]^_", s[5]) != NULL ? s[5] - '@' : -1;
}

int keys_parse(const char *s, struct keys *out, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv names = { 0 };

    *out = (struct keys){ .n = 0 };
    text_split(*s != '\0' ? s : "ctrl-p,ctrl-q", ',', &names);
    for (size_t i = 0; i < names.n; i++) {
        int key = key_of(names.v[i]);

        if (key < 0 || out->n == KEYS_MAX)
            return sw_err_set(err, SW_E_INVALID,
                              "invalid detach keys (%s): Unknown character: '%s'", s, names.v[i]);
        out->sequence[out->n++] = (char)key;
    }
    return 0;
}

bool keys_filter(struct keys *k, const char *typed, size_t n, struct sw_buf *out)
{
    for (size_t i = 0; i < n; i++) {
        if (typed[i] != k->sequence[k->seen] && k->seen > 0) {
            sw_buf_add(out, k->sequence, k->seen);
            k->seen = 0;
        }
        if (typed[i] != k->sequence[k->seen])
            sw_buf_add(out, &typed[i], 1);
        else if (++k->seen == k->n)
            return true;
    }
    return false;
}
