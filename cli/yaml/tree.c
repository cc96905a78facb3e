/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/yaml/tree.h"

#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/base/text.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/parse.h"
#include "common/base/text.h"

#define PATH_SHOWN_MAX 200
#define INDEXED_KEYS   32 /* smaller mappings are searched from their first key */

struct yn *yn_new(enum yn_kind kind, const struct yn *at)
{
    struct yn *n = cli_alloc(sizeof(*n));

    n->kind = kind;
    if (at != NULL) {
        n->file = at->file;
        n->line = at->line;
        n->path = at->path != NULL ? cli_strdup(at->path) : NULL;
    }
    return n;
}

struct yn *yn_string(const char *s, const struct yn *at)
{
    struct yn *n = yn_new(YN_STRING, at);

    n->text = cli_strdup(s);
    return n;
}

struct yn *yn_int(int64_t v, const struct yn *at)
{
    struct yn *n = yn_new(YN_INT, at);

    n->number = v;
    n->text = cli_printf("%lld", (long long)v);
    return n;
}

struct yn *yn_bool(bool b, const struct yn *at)
{
    struct yn *n = yn_new(YN_BOOL, at);

    n->flag = b;
    n->text = cli_strdup(b ? "true" : "false");
    return n;
}

static struct yn_item *add_item(struct yn *n)
{
    sw_array_reserve(n->items, n->n, n->cap);
    n->items[n->n] = (struct yn_item){ NULL, NULL };
    return &n->items[n->n++];
}

static void drop_index(struct yn *map)
{
    if (map->index != NULL)
        sw_map_fini(map->index);
    sw_free(sw_steal(map->index));
}

/* Adds the keys from the position @first on. The index maps a key to its position plus one. */
static void index_keys(struct yn *map, size_t first)
{
    if (map->index == NULL) {
        if (map->kind != YN_MAP || map->n < INDEXED_KEYS)
            return;
        map->index = cli_alloc(sizeof(*map->index));
        sw_map_init(map->index);
        first = 0;
    }
    for (size_t i = first; i < map->n; i++)
        sw_strmap_set(map->index, map->items[i].key, (void *)(uintptr_t)(i + 1));
}

struct yn *yn_copy(const struct yn *n)
{
    struct yn *c = NULL;

    if (n == NULL)
        return NULL;
    c = cli_alloc(sizeof(*c));
    *c = *n;
    c->text = n->text != NULL ? cli_strdup(n->text) : NULL;
    c->path = n->path != NULL ? cli_strdup(n->path) : NULL;
    c->items = NULL;
    c->index = NULL;
    c->n = c->cap = 0;
    for (size_t i = 0; i < n->n; i++) {
        struct yn_item *item = add_item(c);

        item->key = n->items[i].key != NULL ? cli_strdup(n->items[i].key) : NULL;
        item->value = yn_copy(n->items[i].value);
    }
    index_keys(c, 0);
    return c;
}

size_t yn_bytes(const struct yn *n)
{
    size_t bytes = sizeof(*n) + strlen(yn_text(n));

    for (size_t i = 0; i < n->n; i++)
        bytes +=
            (n->items[i].key != NULL ? strlen(n->items[i].key) : 0) + yn_bytes(n->items[i].value);
    return bytes;
}

void yn_free(struct yn *n)
{
    if (n == NULL)
        return;
    for (size_t i = 0; i < n->n; i++) {
        sw_free(n->items[i].key);
        yn_free(n->items[i].value);
    }
    drop_index(n);
    sw_free(n->items);
    sw_free(n->text);
    sw_free(n->path);
    sw_free(n);
}

/* Return: the position of @key; @map->n if it is absent. */
static size_t find(const struct yn *map, const char *key)
{
    size_t i = 0;

    if (map->index != NULL) {
        size_t indexed = (uintptr_t)sw_strmap_get(map->index, key);

        if (indexed == 0)
            return map->n;
        /* yn_take() moves later items down without updating their entries. */
        for (i = SW_MIN(indexed, map->n) - 1; strcmp(map->items[i].key, key) != 0;)
            i--;
    }
    while (i < map->n && strcmp(map->items[i].key, key) != 0)
        i++;
    return i;
}

struct yn *yn_get(const struct yn *map, const char *key)
{
    size_t i;

    if (map == NULL || map->kind != YN_MAP)
        return NULL;
    i = find(map, key);
    return i < map->n ? map->items[i].value : NULL;
}

struct yn *yn_at(const struct yn *map, const char *path)
{
    const char *dot = strchr(path, '.');
    SW_CLEANUP(sw_free_ptr) char *key = NULL;

    if (dot == NULL)
        return yn_get(map, path);
    key = cli_strndup(path, (size_t)(dot - path));
    return yn_at(yn_get(map, key), dot + 1);
}

struct yn **yn_slot(struct yn *map, const char *key)
{
    size_t i = find(map, key);

    if (i == map->n) {
        add_item(map)->key = cli_strdup(key);
        index_keys(map, i);
    }
    return &map->items[i].value;
}

void yn_set(struct yn *map, const char *key, struct yn *value)
{
    struct yn **slot = yn_slot(map, key);

    yn_free(*slot);
    *slot = value;
}

void yn_replace(struct yn **slot, struct yn *with)
{
    with->tag = (*slot)->tag;
    yn_free(*slot);
    *slot = with;
}

struct yn *yn_take(struct yn *map, const char *key)
{
    struct yn *v = NULL;
    size_t i;

    if (map == NULL || map->kind != YN_MAP)
        return NULL;
    i = find(map, key);
    if (i == map->n)
        return NULL;
    v = map->items[i].value;
    if (map->index != NULL)
        (void)sw_strmap_del(map->index, map->items[i].key);
    sw_free(map->items[i].key);
    memmove(&map->items[i], &map->items[i + 1], (map->n - i - 1) * sizeof(*map->items));
    map->n--;
    return v;
}

struct yn *yn_ensure(struct yn *map, const char *key, enum yn_kind kind)
{
    struct yn *value = yn_get(map, key);

    if (value == NULL || value->kind == YN_NULL) {
        value = yn_new(kind, map);
        yn_set(map, key, value);
    }
    return value;
}

void yn_set_default(struct yn *map, const char *path, const struct yn *value)
{
    size_t len = strcspn(path, ".");
    SW_CLEANUP(sw_free_ptr) char *key = cli_strndup(path, len);

    if (!yn_is(map, YN_MAP))
        return;
    if (path[len] != '\0')
        yn_set_default(yn_ensure(map, key, YN_MAP), path + len + 1, value);
    else if (yn_get(map, key) == NULL || yn_is(yn_get(map, key), YN_NULL))
        yn_set(map, key, yn_copy(value));
}

void yn_del(struct yn *map, const char *key)
{
    yn_free(yn_take(map, key));
}

void yn_append(struct yn *seq, struct yn *value)
{
    add_item(seq)->value = value;
}

/* The arguments of qsort_r() differ between systems. */
static _Thread_local struct {
    int (*compare)(const void *a, const void *b, void *arg);
    void *arg;
} sorting;

static int compare_items(const void *a, const void *b)
{
    return sorting.compare(a, b, sorting.arg);
}

void yn_sort_items(struct yn *map, int (*compare)(const void *a, const void *b, void *arg),
                   void *arg)
{
    if (!yn_is(map, YN_MAP) || map->n < 2)
        return;
    sorting.compare = compare;
    sorting.arg = arg;
    qsort(map->items, map->n, sizeof(*map->items), compare_items);
    sorting.arg = NULL;
    index_keys(map, 0);
}

static int by_key(const void *a, const void *b, void *unused)
{
    (void)unused;
    return strcmp(((const struct yn_item *)a)->key, ((const struct yn_item *)b)->key);
}

void yn_sort_keys(struct yn *map)
{
    yn_sort_items(map, by_key, NULL);
}

bool yn_is(const struct yn *n, enum yn_kind kind)
{
    return n != NULL && n->kind == kind;
}

const char *yn_text(const struct yn *n)
{
    return n != NULL && n->text != NULL ? n->text : "";
}

int64_t yn_number(const struct yn *n)
{
    if (yn_is(n, YN_FLOAT))
        return js_truncate(n->real);
    return yn_is(n, YN_INT) ? n->number : 0;
}

bool yn_is_true(const struct yn *n)
{
    return yn_is(n, YN_BOOL) && n->flag;
}

json_t *yn_strings(const struct yn *list)
{
    json_t *a = json_array();

    for (size_t i = 0; list != NULL && i < list->n; i++)
        js_append_str(a, yn_text(list->items[i].value));
    return a;
}

static bool one_of(const char *s, const char *const *list)
{
    for (; *list != NULL; list++) {
        if (strcmp(s, *list) == 0)
            return true;
    }
    return false;
}

bool yn_cast_bool(struct yn *n)
{
    const char *word = yn_text(n);
    const bool is_yaml_word = strlen(word) != 1 || strchr("yYnN", *word) != NULL; /* not 1 or t */

    if (n->kind == YN_STRING && is_yaml_word && sw_bool_parse(word, SW_BOOL_ANY, &n->flag) == 0)
        n->kind = YN_BOOL;
    return n->kind == YN_BOOL;
}

/* Integers of YAML: decimal, 0x, 0o, 0b, and the old 0-octal; underscores between digits. */
static bool parse_int(const char *s, int64_t *out)
{
    char digits[72];
    size_t n = 0;
    const char *p = s + (*s == '-' || *s == '+');
    int base = 10;
    const char *end = digits;

    if (!isdigit((unsigned char)*p))
        return false;
    if (*p == '0' && p[1] != '\0') {
        base = p[1] == 'x' ? 16 : p[1] == 'b' ? 2 : 8;
        p += p[1] == 'x' || p[1] == 'b' || p[1] == 'o' ? 2 : 1;
    }
    if (*s == '-')
        digits[n++] = '-';
    for (; *p != '\0'; p++) {
        if (*p == '_')
            continue;
        if (!isalnum((unsigned char)*p) || n + 2 > sizeof(digits))
            return false;
        digits[n++] = *p;
    }
    digits[n] = '\0';
    return sw_int_scan(&end, base, out) == 0 && *end == '\0';
}

static bool parse_float(const char *s, double *out)
{
    static const char *const inf[] = { ".inf", ".Inf", ".INF", "+.inf", "+.Inf", "+.INF", NULL };
    static const char *const minus[] = { "-.inf", "-.Inf", "-.INF", NULL };
    static const char *const nan_words[] = { ".nan", ".NaN", ".NAN", NULL };
    const char *p = s + (*s == '-' || *s == '+');
    char *end = NULL;

    if (one_of(s, inf) || one_of(s, minus)) {
        *out = *s == '-' ? -HUGE_VAL : HUGE_VAL;
        return true;
    }
    if (one_of(s, nan_words)) {
        *out = nan("");
        return true;
    }
    if (strspn(p, "0123456789.eE+-") != strlen(p) || (!isdigit((unsigned char)*p) && *p != '.') ||
        strpbrk(p, "0123456789") == NULL)
        return false;
    *out = strtod(s, &end);
    return *end == '\0' && isfinite(*out);
}

void yn_type_scalar(struct yn *n)
{
    static const char *const nulls[] = { "", "~", "null", "Null", "NULL", NULL };
    const char *s = n->text;

    n->kind = YN_STRING;
    if (one_of(s, nulls)) {
        n->kind = YN_NULL;
    } else if (strlen(s) > 1 && sw_bool_parse(s, SW_BOOL_GO, &n->flag) == 0) {
        n->kind = YN_BOOL;
    } else if (parse_int(s, &n->number)) {
        n->kind = YN_INT;
    } else if (parse_float(s, &n->real)) {
        n->kind = YN_FLOAT;
    }
}

void yn_stamp(struct yn *n, const char *path)
{
    sw_free(n->path);
    n->path = cli_printf("%.*s", PATH_SHOWN_MAX, path);
    for (size_t i = 0; i < n->n; i++) {
        const char *dot = *n->path != '\0' ? "." : "";
        SW_CLEANUP(sw_free_ptr)
        char *below = n->kind == YN_MAP ? cli_printf("%s%s%s", n->path, dot, n->items[i].key)
                                        : cli_printf("%s%s%zu", n->path, dot, i);

        yn_stamp(n->items[i].value, below);
    }
}

char *yn_place(const struct yn *at)
{
    bool path = at != NULL && at->path != NULL && *at->path != '\0';

    if (at == NULL || at->file == NULL || at->line == 0)
        return cli_strdup("");
    return cli_printf("%s:%u%s%s", at->file, at->line, path ? ": " : "", path ? at->path : "");
}

/* Messages that copy Docker's start with the path of the enclosing mapping and name the key
 * later. */
static bool mentions_path(const char *text, const char *path)
{
    const char *dot = strrchr(path, '.');

    return strstr(text, path) != NULL ||
           (dot != NULL && strncmp(text, path, (size_t)(dot - path)) == 0);
}

int yn_fail(const struct yn *at, struct sw_err *err, const char *fmt, ...)
{
    char text[SW_ERR_MSG_MAX];
    va_list ap;

    va_start(ap, fmt);
    vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    if (at == NULL || at->file == NULL || at->line == 0)
        return sw_err_set(err, SW_E_INVALID, "%s", text);
    if (at->text != NULL && sw_text_hides(at->text) && strstr(text, SW_TEXT_INVISIBLE) == NULL) {
        size_t n = strlen(text);

        (void)snprintf(text + n, sizeof(text) - n, " (" YN_HIDDEN ")");
    }
    if (at->path == NULL || *at->path == '\0' || mentions_path(text, at->path))
        return sw_err_set(err, SW_E_INVALID, "%s:%u: %s", at->file, at->line, text);
    return sw_err_set(err, SW_E_INVALID, "%s:%u: %s: %s", at->file, at->line, at->path, text);
}
