/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/schema/normalize.h"

#include <math.h>
#include <stdckdint.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/spec/hostconfig.h"
#include "common/base/path.h"
#include "common/base/text.h"
#include "common/base/time.h"

char *normalize_path(const char *path, const char *dir)
{
    return *path == '/' ? cli_strdup(path) : sw_path_join(dir, path);
}

char *normalize_source(const char *s, const char *dir, const struct compose_world *w)
{
    const char *home = w->getenv(w->arg, "HOME");

    if (*s == '~' && home != NULL && (s[1] == '\0' || s[1] == '/')) {
        SW_CLEANUP(sw_free_ptr) char *joined = cli_printf("%s%s", home, s + 1);

        return normalize_path(joined, dir);
    }
    return normalize_path(s, dir);
}

/* ---- scalars --------------------------------------------------------------------------------- */

/* @text: owned. */
static int set_string(struct yn *n, char *text)
{
    sw_free(n->text);
    n->text = text;
    n->kind = YN_STRING;
    return 0;
}

/* Compose also has weeks and days, which come first. */
static bool parse_duration(const char *text, enum file_format format, int64_t *ns)
{
    const char *at = text;
    int64_t total = 0, term = 0;

    for (const char *unit = "wd"; format == COMPOSE_FILE && *unit != '\0'; unit++) {
        const size_t n = strspn(at, "0123456789.");
        SW_CLEANUP(sw_free_ptr) char *hours = cli_printf("%.*sh", (int)n, at);

        if (at[n] != *unit)
            continue;
        if (!sw_duration_parse(hours, &term) || ckd_mul(&term, term, *unit == 'w' ? 7 * 24 : 24) ||
            ckd_add(&total, total, term))
            return false;
        at += n + 1;
    }
    return sw_duration_parse(at > text && *at == '\0' ? "0" : at, &term) &&
           !ckd_add(ns, total, term);
}

/* Docker Compose converts the parsed value back to a string, so 1.50 becomes "1.5". Stack files
 * keep the text as it was written. */
static int normalize_string(const struct normalizer *x, struct yn *n, const char *choices)
{
    SW_CLEANUP(sw_free_ptr) char *all = cli_printf(", %s,", choices != NULL ? choices : "");
    int64_t ns;
    const bool is_period = text_prefix(n->text, "every_") &&
                           parse_duration(n->text + strlen("every_"), x->format, &ns);
    SW_CLEANUP(sw_free_ptr) char *one = cli_printf(", %s,", is_period ? "every_DURATION" : n->text);

    if (x->format == STACK_FILE)
        return set_string(n, cli_strdup(n->text));
    if (choices != NULL && strstr(all, one) == NULL)
        return yn_fail(n, x->err, "\"%s\" is not supported; valid values: %s", n->text, choices);
    if (n->kind == YN_INT)
        return set_string(n, cli_printf("%lld", (long long)n->number));
    if (n->kind == YN_FLOAT && strlen(n->text) <= 15)
        return set_string(n, cli_printf("%.15g", n->real));
    return set_string(n, n->kind == YN_BOOL ? text_lower(n->text) : cli_strdup(n->text));
}

static int normalize_client_path(const struct normalizer *x, struct yn *n, const struct schema *s)
{
    if (x->format == STACK_FILE)
        return set_string(n, normalize_path(n->text, x->dir));
    if (text_prefix(n->text, "service:"))
        return strcmp(s->key, "additional_contexts") == 0
                   ? 0
                   : yn_fail(n, x->err, "a service can only be one of the additional_contexts");
    return text_is_remote(n->text) ? 0 : set_string(n, normalize_source(n->text, x->dir, x->world));
}

static int normalize_number(struct yn *n, enum schema_type type, struct sw_err *err)
{
    uint32_t mode = (uint32_t)n->number;
    struct sw_err why;

    if (type == SCHEMA_FILE_MODE) {
        if (n->kind != YN_INT && text_mode(n->text, &mode, &why) < 0)
            return yn_fail(n, err, "%s", why.msg);
        return set_string(n, cli_printf("0%o", mode));
    }
    yn_type_scalar(n);
    if (n->kind == YN_INT || (type == SCHEMA_REAL && n->kind == YN_FLOAT && isfinite(n->real)))
        return 0;
    return yn_fail(n, err, "\"%s\" is not %s", n->text,
                   type == SCHEMA_INT ? "an integer" : "a number");
}

static int normalize_scalar(const struct normalizer *x, struct yn *n, const struct schema *s)
{
    char duration[SW_DURATION_MAX];
    struct sw_err why;
    int64_t number = 0;

    switch (s->type) {
    case SCHEMA_PATH:
        return normalize_client_path(x, n, s);
    case SCHEMA_INT:
    case SCHEMA_REAL:
    case SCHEMA_FILE_MODE: /* validation has already cast the numbers of a stack file */
        return x->format == STACK_FILE ? 0 : normalize_number(n, s->type, x->err);
    case SCHEMA_BOOL:
        return yn_cast_bool(n) ? 0 : yn_fail(n, x->err, "%s must be a boolean", n->path);
    case SCHEMA_SIZE: /* only compose files may use -1 for "unlimited" */
        if ((x->format == STACK_FILE ? text_bytes : swap_parse)(n->text, &number, &why) < 0)
            return yn_fail(n, x->err, "%s", why.msg);
        return set_string(n, cli_printf("%lld", (long long)number));
    case SCHEMA_DURATION:
        if (!parse_duration(n->text, x->format, &number))
            return yn_fail(n, x->err, "\"%s\" is not a duration such as 1m30s", n->text);
        sw_duration_format(number, duration);
        return set_string(n, cli_strdup(duration));
    case SCHEMA_STRING:
    case SCHEMA_MAP:
        break;
    }
    if (x->format == STACK_FILE && (s->stack.flags & STACK_ANY_CASE) != 0)
        return set_string(n, text_lower(n->text));
    return normalize_string(x, n, s->choices);
}

/* ---- lists and mappings ---------------------------------------------------------------------- */

static bool is_scalar(const struct yn *n)
{
    return n->kind != YN_MAP && n->kind != YN_SEQ && n->kind != YN_NULL;
}

/* A scalar is short for a list of one item, or for a mapping with only the row's short key. */
static void wrap_scalar(const struct normalizer *x, struct yn **n, const struct schema *s)
{
    struct yn *outer;

    if (s->container == SCHEMA_LIST && (s->type != SCHEMA_MAP || s->short_key != NULL)) {
        outer = yn_new(YN_SEQ, *n);
        yn_append(outer, yn_copy(*n));
        yn_replace(n, outer);
    } else if (s->container == SCHEMA_SINGLE && s->short_key != NULL &&
               schema_member(s, s->short_key, x->format) != NULL) {
        outer = yn_new(YN_MAP, *n);
        yn_set(outer, s->short_key, yn_copy(*n));
        yn_replace(n, outer);
    }
}

static int normalize_list(const struct normalizer *x, struct yn *n, const struct schema *item)
{
    if (n->kind != YN_SEQ)
        return yn_fail(n, x->err, "must be a list");
    for (size_t i = 0; i < n->n; i++) {
        n->items[i].value->tag = YN_MERGE;
        if (normalize(x, &n->items[i].value, item) < 0)
            return x->err->code;
    }
    return 0;
}

/* ["a=1", "b"] becomes {a: "1", b: null}. A stack file's network names are not split. */
static int list_to_map(const struct normalizer *x, struct yn **n, const struct schema *entry)
{
    SW_CLEANUP(yn_free_ptr) struct yn *map = yn_new(YN_MAP, *n);

    for (size_t i = 0; i < (*n)->n; i++) {
        const struct yn *item = (*n)->items[i].value;
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        const char *value = text_cut(yn_text(item), '=', &name);

        if (x->format == COMPOSE_FILE && (!is_scalar(item) || *name == '\0'))
            return yn_fail(item, x->err, "must be a string: NAME or NAME=value");
        if (value == NULL || (x->format == STACK_FILE && entry->type == SCHEMA_MAP))
            yn_set(map, yn_text(item), yn_new(YN_NULL, item));
        else
            yn_set(map, name, yn_string(value, item));
    }
    yn_replace(n, sw_steal(map));
    return 0;
}

static int normalize_named(const struct normalizer *x, struct yn **n, const struct schema *entry)
{
    if ((*n)->kind == YN_SEQ && list_to_map(x, n, entry) < 0)
        return x->err->code;
    if ((*n)->kind != YN_MAP)
        return yn_fail(*n, x->err, "must be a mapping");
    for (size_t i = 0; i < (*n)->n; i++) {
        struct yn **v = &(*n)->items[i].value;

        if (x->format == COMPOSE_FILE && entry->type == SCHEMA_MAP &&
            !schema_is_name((*n)->items[i].key))
            return yn_fail(*v, x->err, "a name may contain only letters, digits, '.', '_' and '-'");
        if ((*v)->kind == YN_NULL && (entry->flags & SCHEMA_NULLABLE) != 0)
            continue;
        if ((*v)->kind == YN_NULL)
            yn_replace(v, entry->type == SCHEMA_MAP ? yn_new(YN_MAP, *v) : yn_string("", *v));
        if (normalize(x, v, entry) < 0)
            return x->err->code;
    }
    return 0;
}

/* Compose files lose their null values here, and their extensions ("x-foo") except at the top level.
 * Stack files keep both. */
static int normalize_members(const struct normalizer *x, struct yn *n, const struct schema *s)
{
    if (n->kind != YN_MAP)
        return x->format == STACK_FILE ? 0 : yn_fail(n, x->err, "must be a mapping");
    for (size_t i = 0; i < n->n;) {
        struct yn_item *item = &n->items[i];
        const struct schema *member = schema_member(s, item->key, x->format);
        bool is_null = item->value->kind == YN_NULL && item->value->tag != YN_RESET;

        if (member == NULL && !text_prefix(item->key, "x-"))
            return yn_fail(item->value, x->err, "additional property %s is not allowed%s",
                           item->key, sw_text_hides(item->key) ? " (" YN_HIDDEN ")" : "");
        if (x->format == COMPOSE_FILE && (member == NULL ? s != &schema_root : is_null))
            yn_del(n, item->key);
        else if (member != NULL && normalize(x, &item->value, member) < 0)
            return x->err->code;
        else
            i++;
    }
    return 0;
}

int normalize(const struct normalizer *x, struct yn **n, const struct schema *s)
{
    const struct schema item = schema_item(s);
    bool verbatim = x->format == STACK_FILE && (s->stack.flags & STACK_VERBATIM) != 0;

    if (x->format == COMPOSE_FILE && (*n)->tag == YN_RESET) {
        yn_replace(n, yn_new(YN_NULL, *n));
        return 0;
    }
    if (x->format == COMPOSE_FILE && s->unsupported != NULL)
        return yn_fail(*n, x->err, "%s is not supported: %s", s->key, s->unsupported);
    if (!verbatim && s->expand != NULL && s->expand(x, n) < 0)
        return x->err->code;
    if (is_scalar(*n))
        wrap_scalar(x, n, s);
    if (verbatim)
        return 0;
    if (s->container == SCHEMA_LIST)
        return normalize_list(x, *n, &item);
    if (s->container == SCHEMA_NAMED)
        return normalize_named(x, n, &item);
    if (s->type == SCHEMA_MAP)
        return normalize_members(x, *n, s);
    return is_scalar(*n) ? normalize_scalar(x, *n, s)
                         : yn_fail(*n, x->err, "must be a single value");
}
