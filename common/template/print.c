/* SPDX-License-Identifier: Apache-2.0 */
#include "common/template/print.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/macro.h"
#include "common/template/gojson.h"

#define TEXT_BYTES_MIN ((size_t)32)
#define SORT_STEPS     8   /* for each member */
#define FLOAT_STEPS    256 /* finding the shortest form takes up to 17 conversions */

bool sw_tmpl_spend(struct sw_tmpl_budget *b, size_t steps)
{
    b->steps -= SW_MIN(b->steps, steps);
    return b->steps > 0 && !b->too_long && !b->arena->exceeded && !b->arena->failed;
}

static int by_key(const void *a, const void *b)
{
    return strcmp(((const struct sw_tmpl_member *)a)->key, ((const struct sw_tmpl_member *)b)->key);
}

const struct sw_tmpl_member *sw_tmpl_sorted(struct sw_tmpl_budget *b, struct sw_tmpl_value map)
{
    struct sw_tmpl_member *copy = sw_tmpl_arena_alloc(b->arena, map.len, sizeof(*copy));

    if (copy == NULL || !sw_tmpl_spend(b, SORT_STEPS * map.len))
        return NULL;
    for (size_t i = 0; i < map.len; i++)
        copy[i] = map.members[i];
    qsort(copy, map.len, sizeof(*copy), by_key);
    return copy;
}

char *sw_tmpl_extend(struct sw_tmpl_text *t, size_t n)
{
    struct sw_tmpl_budget *b = t->budget;

    b->too_long |= n > b->max_bytes - t->len;
    if (!sw_tmpl_spend(b, n / TMPL_BYTES_PER_STEP))
        return NULL;
    if (t->len + n >= t->cap) {
        size_t doubled = SW_MIN(2 * t->cap + TEXT_BYTES_MIN, b->max_bytes);
        size_t cap = SW_MAX(doubled, t->len + n) + 1;
        char *bytes = sw_tmpl_arena_alloc(b->arena, cap, 1);

        if (bytes == NULL)
            return NULL;
        if (t->len > 0)
            memcpy(bytes, t->bytes, t->len);
        t->bytes = bytes;
        t->cap = cap;
    }
    t->len += n;
    t->bytes[t->len] = '\0';
    return t->bytes + t->len - n;
}

void sw_tmpl_add(struct sw_tmpl_text *t, const char *bytes, size_t n)
{
    char *to = n > 0 ? sw_tmpl_extend(t, n) : NULL;

    if (to != NULL)
        memcpy(to, bytes, n);
}

void sw_tmpl_puts(struct sw_tmpl_text *t, const char *s)
{
    sw_tmpl_add(t, s, strlen(s));
}

void sw_tmpl_fill(struct sw_tmpl_text *t, char c, size_t n)
{
    char *to = n > 0 ? sw_tmpl_extend(t, n) : NULL;

    if (to != NULL)
        memset(to, c, n);
}

void sw_tmpl_printf(struct sw_tmpl_text *t, const char *format, ...)
{
    va_list ap;
    char *to;
    int n;

    va_start(ap, format);
    n = vsnprintf(NULL, 0, format, ap);
    va_end(ap);
    to = n > 0 ? sw_tmpl_extend(t, (size_t)n) : NULL;
    if (to == NULL)
        return;
    va_start(ap, format);
    (void)vsnprintf(to, (size_t)n + 1, format, ap);
    va_end(ap);
}

struct sw_tmpl_value sw_tmpl_result(const struct sw_tmpl_text *t)
{
    return sw_tmpl_bytes(t->bytes, t->len);
}

/* Booleans and numbers look the same in "%v" and in JSON. */
static void print_scalar(struct sw_tmpl_text *t, struct sw_tmpl_value v, const char *nil)
{
    char number[SW_GOJSON_NUMBER_MAX];

    if (v.type == SW_TMPL_BOOL) {
        sw_tmpl_puts(t, v.boolean ? "true" : "false");
    } else if (v.type == SW_TMPL_INT) {
        sw_tmpl_printf(t, "%lld", (long long)v.integer);
    } else if (v.type != SW_TMPL_FLOAT) {
        sw_tmpl_puts(t, nil);
    } else if (sw_tmpl_spend(t->budget, FLOAT_STEPS)) {
        sw_gojson_number(v.real, number);
        sw_tmpl_puts(t, number);
    }
}

static void print_value(struct sw_tmpl_text *t, struct sw_tmpl_value v, const char *nil)
{
    const struct sw_tmpl_member *members;

    if (v.type == SW_TMPL_STRING) {
        sw_tmpl_add(t, v.bytes, v.len);
    } else if (v.type == SW_TMPL_LIST) {
        sw_tmpl_puts(t, "[");
        for (size_t i = 0; i < v.len && sw_tmpl_spend(t->budget, 1); i++) {
            sw_tmpl_puts(t, i > 0 ? " " : "");
            print_value(t, v.items[i], "<nil>");
        }
        sw_tmpl_puts(t, "]");
    } else if (v.type == SW_TMPL_MAP) {
        members = sw_tmpl_sorted(t->budget, v);
        sw_tmpl_puts(t, "map[");
        for (size_t i = 0; members != NULL && i < v.len; i++) {
            sw_tmpl_printf(t, "%s%s:", i > 0 ? " " : "", members[i].key);
            print_value(t, members[i].value, "<nil>");
        }
        sw_tmpl_puts(t, "]");
    } else {
        print_scalar(t, v, nil);
    }
}

void sw_tmpl_print(struct sw_tmpl_text *t, struct sw_tmpl_value v)
{
    print_value(t, v, v.nil_pointer ? "<nil>" : "<no value>");
}

static void print_quoted(struct sw_tmpl_text *t, struct sw_tmpl_value s)
{
    char escaped[SW_GOJSON_ESCAPE_MAX];

    sw_tmpl_puts(t, "\"");
    for (size_t i = 0; i < s.len && sw_tmpl_spend(t->budget, 1);) {
        i += sw_gojson_escape(s.bytes + i, s.len - i, escaped);
        sw_tmpl_puts(t, escaped);
    }
    sw_tmpl_puts(t, "\"");
}

void sw_tmpl_print_json(struct sw_tmpl_text *t, struct sw_tmpl_value v, bool sort)
{
    const struct sw_tmpl_member *members;

    if (v.type == SW_TMPL_STRING) {
        print_quoted(t, v);
    } else if (v.type == SW_TMPL_LIST) {
        sw_tmpl_puts(t, "[");
        for (size_t i = 0; i < v.len && sw_tmpl_spend(t->budget, 1); i++) {
            sw_tmpl_puts(t, i > 0 ? "," : "");
            sw_tmpl_print_json(t, v.items[i], sort);
        }
        sw_tmpl_puts(t, "]");
    } else if (v.type == SW_TMPL_MAP) {
        members = sort ? sw_tmpl_sorted(t->budget, v) : v.members;
        sw_tmpl_puts(t, "{");
        for (size_t i = 0; members != NULL && i < v.len && sw_tmpl_spend(t->budget, 1); i++) {
            sw_tmpl_puts(t, i > 0 ? "," : "");
            print_quoted(t, sw_tmpl_string(members[i].key));
            sw_tmpl_puts(t, ":");
            sw_tmpl_print_json(t, members[i].value, sort);
        }
        sw_tmpl_puts(t, "}");
    } else {
        print_scalar(t, v, "null");
    }
}
