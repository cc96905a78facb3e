/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/composefile/shape.h"

#include <string.h>

#include <math.h>

#include "cli/base/text.h"
#include "cli/spec/hostconfig.h"
#include "cli/stackfile/schema.h"
#include "common/base/text.h"
#include "common/base/time.h"

#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

const struct shape *shape_member(const struct shape *s, const char *key)
{
    for (const struct shape *m = s->members; m != NULL && m->key != NULL; m++) {
        if (strcmp(m->key, key) == 0)
            return m;
    }
    return NULL;
}

struct shape shape_one(const struct shape *s)
{
    struct shape one = *s;

    one.flags &= ~(unsigned)(SHAPE_LIST | SHAPE_NAMED);
    one.expand = NULL;
    return one;
}

void shape_replace(struct yn **n, struct yn *with)
{
    with->tag = (*n)->tag;
    yn_free(*n);
    *n = with;
}

/* ---- scalars --------------------------------------------------------------------------------- */

/* @text: owned. */
static int become(struct yn *n, char *text)
{
    sw_free(n->text);
    n->text = text;
    n->kind = YN_STRING;
    return 0;
}

/* Numbers are what YAML makes of them, as in Docker's compose: 1.50 is "1.5". */
static int read_text(struct yn *n, const char *words, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *all = cli_printf(", %s,", words != NULL ? words : "");
    SW_CLEANUP(sw_free_ptr) char *one = cli_printf(", %s,", n->text);

    if (words != NULL && strstr(all, one) == NULL)
        return yn_fail(n, err, "\"%s\" is not supported: there is %s", n->text, words);
    if (n->kind == YN_INT)
        return become(n, cli_printf("%lld", (long long)n->number));
    if (n->kind == YN_FLOAT && strlen(n->text) <= 15)
        return become(n, cli_printf("%.15g", n->real));
    return become(n, n->kind == YN_BOOL ? text_lower(n->text) : cli_strdup(n->text));
}

static int read_number(struct yn *n, bool whole, struct sw_err *err)
{
    yn_type_scalar(n);
    if (n->kind == YN_INT || (!whole && n->kind == YN_FLOAT && isfinite(n->real)))
        return 0;
    return yn_fail(n, err, "\"%s\" is not %s", n->text, whole ? "an integer" : "a number");
}

static int read_scalar(const struct reading *r, struct yn *n, const struct shape *s)
{
    static const struct schema boolean = { .types = SCH(YN_BOOL) };
    char time[SW_DURATION_MAX];
    struct sw_err why;
    int64_t number = 0;
    uint32_t mode = (uint32_t)n->number;

    switch (s->form) {
    case FORM_PATH:
        if (text_prefix(n->text, "service:"))
            return yn_fail(n, r->err,
                           "a service as a context is not supported: use docker-image://");
        return text_is_remote(n->text) ? 0 : become(n, normalize_source(n->text, r->dir, r->world));
    case FORM_INT:
    case FORM_REAL:
        return read_number(n, s->form == FORM_INT, r->err);
    case FORM_BOOL:
        return schema_check(n, &boolean, n->path, r->err);
    case FORM_BYTES:
        if (swap_parse(n->text, &number, &why) < 0)
            return yn_fail(n, r->err, "%s", why.msg);
        return become(n, cli_printf("%lld", (long long)number));
    case FORM_TIME:
        if (!sw_duration_parse(n->text, &number))
            return yn_fail(n, r->err, "\"%s\" is not a duration such as 1m30s", n->text);
        sw_duration_format(number, time);
        return become(n, cli_strdup(time));
    case FORM_MODE:
        if (n->kind != YN_INT && text_mode(n->text, &mode, &why) < 0)
            return yn_fail(n, r->err, "%s", why.msg);
        return become(n, cli_printf("0%o", mode));
    case FORM_TEXT:
    case FORM_MAP:
    case FORM_REFUSED:
        break;
    }
    return read_text(n, s->words, r->err);
}

/* ---- lists and mappings ---------------------------------------------------------------------- */

static bool is_scalar(const struct yn *n)
{
    return n->kind != YN_MAP && n->kind != YN_SEQ && n->kind != YN_NULL;
}

/* @n becomes the only item of a list, or the member @key. */
static void wrap(struct yn **n, const char *key)
{
    struct yn *around = yn_new(key != NULL ? YN_MAP : YN_SEQ, *n);

    if (key != NULL)
        yn_set(around, key, yn_copy(*n));
    else
        yn_append(around, yn_copy(*n));
    shape_replace(n, around);
}

static int read_list(const struct reading *r, struct yn **n, const struct shape *one)
{
    if (is_scalar(*n) && (one->form != FORM_MAP || one->brief != NULL))
        wrap(n, NULL);
    if ((*n)->kind != YN_SEQ)
        return yn_fail(*n, r->err, "must be a list");
    for (size_t i = 0; i < (*n)->n; i++) {
        (*n)->items[i].value->tag = YN_MERGE;
        if (shape_read(r, &(*n)->items[i].value, one) < 0)
            return r->err->code;
    }
    return 0;
}

static int list_to_names(struct yn **n, struct sw_err *err)
{
    SW_CLEANUP(yn_free_ptr) struct yn *map = yn_new(YN_MAP, *n);

    for (size_t i = 0; i < (*n)->n; i++) {
        const struct yn *item = (*n)->items[i].value;
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        const char *value = text_cut(yn_text(item), '=', &name);

        if (!is_scalar(item) || *name == '\0')
            return yn_fail(item, err, "must be a string: NAME or NAME=value");
        yn_set(map, name, value != NULL ? yn_string(value, item) : yn_new(YN_NULL, item));
    }
    shape_replace(n, sw_steal(map));
    return 0;
}

static int read_named(const struct reading *r, struct yn **n, const struct shape *one)
{
    if ((*n)->kind == YN_SEQ && list_to_names(n, r->err) < 0)
        return r->err->code;
    if ((*n)->kind != YN_MAP)
        return yn_fail(*n, r->err, "must be a mapping");
    for (size_t i = 0; i < (*n)->n; i++) {
        const char *name = (*n)->items[i].key;
        struct yn **v = &(*n)->items[i].value;

        if (one->form == FORM_MAP && (*name == '\0' || name[strspn(name, NAME_LETTERS)] != '\0'))
            return yn_fail(*v, r->err, "a name has only letters, digits, '.', '_' and '-'");
        if ((*v)->kind == YN_NULL && (one->flags & SHAPE_NULL) != 0)
            continue;
        if ((*v)->kind == YN_NULL)
            shape_replace(v, one->form == FORM_MAP ? yn_new(YN_MAP, *v) : yn_string("", *v));
        if (shape_read(r, v, one) < 0)
            return r->err->code;
    }
    return 0;
}

static int read_map(const struct reading *r, struct yn **n, const struct shape *s)
{
    if (is_scalar(*n) && s->brief != NULL)
        wrap(n, s->brief);
    if ((*n)->kind != YN_MAP)
        return yn_fail(*n, r->err, "must be a mapping");
    for (size_t i = 0; i < (*n)->n;) {
        struct yn_item *item = &(*n)->items[i];
        const struct shape *member = shape_member(s, item->key);

        if (member == NULL && !text_prefix(item->key, "x-"))
            return yn_fail(item->value, r->err, "additional property %s is not allowed%s",
                           item->key, sw_text_hides(item->key) ? " (" YN_HIDDEN ")" : "");
        if (member == NULL || (item->value->kind == YN_NULL && item->value->tag != YN_RESET))
            yn_del(*n, item->key);
        else if (shape_read(r, &item->value, member) < 0)
            return r->err->code;
        else
            i++;
    }
    return 0;
}

int shape_read(const struct reading *r, struct yn **n, const struct shape *s)
{
    const struct shape one = shape_one(s);

    if ((*n)->tag == YN_RESET) {
        shape_replace(n, yn_new(YN_NULL, *n));
        return 0;
    }
    if (s->form == FORM_REFUSED)
        return yn_fail(*n, r->err, "%s is not supported: %s", s->key, s->words);
    if (s->expand != NULL && s->expand(r, n) < 0)
        return r->err->code;
    if ((s->flags & SHAPE_LIST) != 0)
        return read_list(r, n, &one);
    if ((s->flags & SHAPE_NAMED) != 0)
        return read_named(r, n, &one);
    if (s->form == FORM_MAP)
        return read_map(r, n, s);
    return is_scalar(*n) ? read_scalar(r, *n, s) : yn_fail(*n, r->err, "must be a single value");
}
