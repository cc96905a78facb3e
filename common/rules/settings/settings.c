/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/settings/settings.h"

#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/base/units.h"

static bool matches(const struct sw_setting *s, const char *key)
{
    const char *k = s->key;

    for (; *k != '\0' && *k != '*' && *k == *key; k++)
        key++;
    return *k == '*' || *k == *key;
}

const struct sw_setting *sw_setting_find(const char *key)
{
    for (const struct sw_setting *s = sw_settings; s->key != NULL; s++) {
        if (matches(s, key))
            return s;
    }
    return NULL;
}

static const struct sw_setting *row_of(const char *key)
{
    const struct sw_setting *s = sw_setting_find(key);

    assert(s != NULL);
    return s;
}

static int parse_duration(const struct sw_setting *s, struct sw_label l, int64_t *out,
                          struct sw_label_err *e)
{
    char limit[SW_DURATION_MAX];
    int64_t ns;

    if (!sw_duration_parse(l.value, &ns))
        return sw_label_fail(e, l.key, "must be a duration such as 30s or 1h30m, not \"%.64s\"",
                             l.value);
    if (ns < s->min || ns > s->max) {
        sw_duration_format(ns < s->min ? s->min : s->max, limit);
        return sw_label_fail(e, l.key, "must be at %s %s, not \"%.64s\"",
                             ns < s->min ? "least" : "most", limit, l.value);
    }
    *out = ns;
    return 0;
}

static int parse_choice(const struct sw_setting *s, struct sw_label l, int64_t *out,
                        struct sw_label_err *e)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf all = SW_BUF_INIT;

    for (unsigned i = 0; s->choices[i] != NULL; i++) {
        if ((s->any_case ? strcasecmp : strcmp)(s->choices[i], l.value) == 0) {
            *out = i;
            return 0;
        }
    }
    sw_buf_puts(&all, s->choices[0]);
    for (const char *const *c = s->choices + 1; *c != NULL; c++)
        sw_buf_printf(&all, "%s%s", c[1] != NULL ? ", " : " or ", *c);
    return sw_label_fail(e, l.key, "must be %s, not \"%.64s\"", sw_buf_str(&all), l.value);
}

static int parse(const struct sw_setting *s, struct sw_label l, int64_t *out,
                 struct sw_label_err *e)
{
    bool on = false;

    if (l.value == NULL)
        l.value = s->default_value;
    if (l.value == NULL) {
        *out = 0;
        return 0;
    }
    switch (s->type) {
    case SW_SETTING_NUMBER:
        if (isdigit((unsigned char)*l.value) && sw_int_parse(l.value, s->min, s->max, out) == 0)
            return 0;
        return sw_label_fail(e, l.key,
                             "must be a number from %" PRId64 " to %" PRId64 ", not \"%.64s\"",
                             s->min, s->max, l.value);
    case SW_SETTING_DURATION:
        return parse_duration(s, l, out, e);
    case SW_SETTING_SIZE:
        if (sw_size_parse(l.value, out) == 0)
            return 0;
        return sw_label_fail(e, l.key, "must be a size such as 256m, not \"%.64s\"", l.value);
    case SW_SETTING_CHOICE:
        return parse_choice(s, l, out, e);
    case SW_SETTING_BOOL:
        if (sw_bool_parse(l.value, SW_BOOL_WORDS, &on) == 0)
            break;
        if (s->choices != NULL) /* its own words for false and true */
            return parse_choice(s, l, out, e);
        return sw_label_fail(e, l.key, "must be true or false, not \"%.64s\"", l.value);
    case SW_SETTING_TEXT:
    case SW_SETTING_LIST:
        break;
    }
    *out = on;
    return 0;
}

int sw_setting_read(const struct sw_labels *l, const char *key, int64_t *out,
                    struct sw_label_err *e)
{
    return parse(row_of(key), (struct sw_label){ key, sw_label_get(l, key) }, out, e);
}

int64_t sw_setting_value(const char *key, const char *value)
{
    const struct sw_setting *s = row_of(key);
    struct sw_label_err ignored;
    int64_t n = 0;

    if (parse(s, (struct sw_label){ key, value }, &n, &ignored) < 0)
        (void)parse(s, (struct sw_label){ key, s->safe_value }, &n, &ignored);
    return n;
}

int sw_setting_check_value(const struct sw_labels *l, struct sw_label label, struct sw_label_err *e)
{
    const struct sw_setting *s = row_of(label.key);
    int64_t ignored;

    if (parse(s, label, &ignored, e) < 0)
        return SW_E_INVALID;
    return s->check != NULL ? s->check(l, label, e) : 0;
}

int sw_setting_check(const struct sw_labels *l, struct sw_label label, struct sw_label_err *e)
{
    const struct sw_setting_group *group = row_of(label.key)->group;

    return group != NULL && group->check(l, e) < 0 ? SW_E_INVALID
                                                   : sw_setting_check_value(l, label, e);
}

const char *sw_setting_place_name(unsigned places)
{
    static const char *const names[] = { "service", "container", "node",
                                         "network", "volume",    "image" };

    assert(places != 0);
    return names[__builtin_ctz(places)];
}
