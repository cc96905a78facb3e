/* SPDX-License-Identifier: Apache-2.0
 * overlay.c - mappings merge, lists grow, anything else is replaced.
 * Source: the Compose Specification, "Merge and override". */
#include <string.h>

#include "cli/composefile/shape.h"

static struct shape shape_below(const struct shape *s, const char *key)
{
    const struct shape *member =
        (s->flags & (SHAPE_LIST | SHAPE_NAMED)) == 0 ? shape_member(s, key) : NULL;

    return member != NULL ? *member : shape_one(s);
}

/* Options of one log driver mean nothing to another. */
static bool is_other_driver(const struct yn *base, const struct yn *over, const struct shape *s)
{
    const struct yn *a = yn_get(base, "driver"), *b = yn_get(over, "driver");

    return strcmp(s->key, "logging") == 0 && a != NULL && b != NULL &&
           strcmp(yn_text(a), yn_text(b)) != 0;
}

void overlay(struct yn **base, const struct yn *over, const struct shape *s)
{
    bool whole = (s->flags & (SHAPE_WHOLE | SHAPE_NAMED)) == SHAPE_WHOLE || over->tag != YN_MERGE;

    if (!whole && over->kind == YN_NULL && yn_is(*base, YN_MAP))
        return; /* a network that is only named again */
    if (whole || !yn_is(*base, over->kind) || (over->kind != YN_MAP && over->kind != YN_SEQ) ||
        is_other_driver(*base, over, s)) {
        yn_free(*base);
        *base = yn_copy(over);
        return;
    }
    for (size_t i = 0; i < over->n; i++) {
        const struct yn_item *item = &over->items[i];
        const struct shape below = shape_below(s, item->key);
        struct yn *value = yn_take(*base, item->key);

        overlay(&value, item->value, &below);
        if (over->kind == YN_SEQ)
            yn_append(*base, value);
        else
            yn_set(*base, item->key, value);
    }
}

static void drop_doubles(struct yn *list, const struct shape *s)
{
    json_auto_t *places = json_object();
    size_t kept = 0;

    for (size_t i = 0; i < list->n; i++) {
        struct yn *item = list->items[i].value;
        SW_CLEANUP(sw_free_ptr)
        char *identity = s->identity != NULL ? s->identity(item) : cli_strdup(item->text);
        const json_t *earlier = json_object_get(places, identity);

        if (earlier != NULL) {
            shape_replace(&list->items[json_integer_value(earlier)].value, item);
        } else {
            json_object_set_new_nocheck(places, identity, json_integer((json_int_t)kept));
            list->items[kept++].value = item;
        }
    }
    list->n = kept;
}

int overlay_end(struct yn *n, const struct shape *s, struct sw_err *err)
{
    for (size_t i = 0; i < n->n;) {
        const struct shape below = shape_below(s, n->items[i].key);

        if (n->kind == YN_MAP && n->items[i].value->tag == YN_RESET)
            yn_del(n, n->items[i].key);
        else if (overlay_end(n->items[i++].value, &below, err) < 0)
            return err->code;
    }
    if (n->kind == YN_SEQ && (s->flags & SHAPE_WHOLE) == 0 &&
        (s->form != FORM_MAP || s->identity != NULL))
        drop_doubles(n, s);
    if (n->kind != YN_MAP || (s->flags & SHAPE_NAMED) != 0)
        return 0;
    for (const struct shape *m = s->members; m->key != NULL; m++) {
        if ((m->flags & SHAPE_NEEDED) != 0 && *yn_text(yn_get(n, m->key)) == '\0')
            return yn_fail(n, err, "%s is required", m->key);
    }
    return 0;
}
