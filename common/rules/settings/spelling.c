/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/settings/spelling.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "common/base/macro.h"

#define KEY_MAX          80 /* bytes that are compared */
#define LETTERS_PER_TYPO 7
#define ENDING_MAX       3 /* additional letters, as in "crontab" */
#define UNRELATED        SIZE_MAX

/* The letters and digits of a key in lower case, without a final 's'. */
struct letters {
    char s[KEY_MAX];
    size_t n;
};

static struct letters letters_of(const char *key, size_t len)
{
    struct letters l = { 0 };

    for (size_t i = 0; i < len && i < KEY_MAX; i++) {
        if (isalnum((unsigned char)key[i]))
            l.s[l.n++] = (char)tolower((unsigned char)key[i]);
    }
    l.n -= l.n > 0 && l.s[l.n - 1] == 's';
    return l;
}

/* Levenshtein distance. */
static size_t edit_distance(const struct letters *a, const struct letters *b)
{
    size_t row[KEY_MAX + 1];

    for (size_t k = 0; k <= KEY_MAX; k++)
        row[k] = k;
    for (size_t i = 0; i < a->n; i++) {
        size_t diagonal = row[0]++;

        for (size_t k = 0; k < b->n; k++) {
            size_t replaced = diagonal + (a->s[i] != b->s[k]);
            size_t inserted = SW_MIN(row[k], row[k + 1]) + 1;

            diagonal = row[k + 1];
            row[k + 1] = SW_MIN(replaced, inserted);
        }
    }
    return row[b->n];
}

size_t sw_spelling_distance(const char *a, const char *b)
{
    const struct letters x = letters_of(a, strlen(a));
    const struct letters y = letters_of(b, strlen(b));

    return edit_distance(&x, &y);
}

static size_t distance(const struct letters *given, const struct sw_setting *s, bool typos)
{
    const struct letters known = letters_of(s->key, strlen(s->key));
    size_t d;

    if (given->n >= known.n && given->n - known.n <= (typos ? ENDING_MAX : 0) &&
        memcmp(given->s, known.s, known.n) == 0)
        return given->n - known.n;
    d = typos ? edit_distance(given, &known) : UNRELATED;
    return d <= known.n / LETTERS_PER_TYPO ? d : UNRELATED;
}

const struct sw_setting *sw_setting_resembling(const char *key, const char **suffix)
{
    bool typos = strncasecmp(key, SW_SETTING_PREFIX, strlen(SW_SETTING_PREFIX)) == 0;
    size_t len = SW_MIN(strcspn(key, ":="), (size_t)KEY_MAX); /* "KEY:VALUE" in a list is one key */
    const struct sw_setting *best = NULL;
    size_t least = UNRELATED;

    *suffix = "";
    if (strncmp(letters_of(key, len).s, "swarm", strlen("swarm")) != 0)
        return NULL;
    /* A key with '*' is compared with the text before each separator, the others with all of it. */
    for (size_t end = len; end > 0; end--) {
        struct letters given;

        if (end < len && strchr(".-_", key[end]) == NULL)
            continue;
        given = letters_of(key, end);
        for (const struct sw_setting *s = sw_settings; s->key != NULL; s++) {
            bool comparable = !s->internal && (strchr(s->key, '*') != NULL) == (end < len);
            size_t d = comparable ? distance(&given, s, typos) : UNRELATED;

            if (d < least) {
                least = d;
                best = s;
                *suffix = end < len ? key + end + 1 : "";
            }
        }
    }
    return best;
}
