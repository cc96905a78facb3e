/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/schema/merge.h"

#include <string.h>

#include "cli/base/js.h"

/* The options of one log driver are meaningless to another. */
static bool changes_log_driver(const struct yn *base, const struct yn *over,
                               enum file_format format)
{
    const struct yn *a = yn_get(base, "driver"), *b = yn_get(over, "driver");

    if (format == STACK_FILE && (*yn_text(a) == '\0' || *yn_text(b) == '\0'))
        return false;
    return a != NULL && b != NULL && strcmp(yn_text(a), yn_text(b)) != 0;
}

/* Whether @over replaces the earlier value even if the two could be merged. */
static bool always_replaces(const struct yn *over, const struct schema *s, enum file_format format)
{
    bool replace = (s->flags & SCHEMA_REPLACE) != 0;

    if (format == STACK_FILE)
        replace = (s->stack.flags & STACK_REPLACE) != 0 ||
                  (replace && (s->stack.flags & STACK_APPEND) == 0);
    else if (over->tag != YN_MERGE)
        return true;
    return replace && s->container != SCHEMA_NAMED;
}

/* Members may be numbers (ports) or text. Ports without a published one differ by their target. */
static int compare_member(const struct yn *a, const struct yn *b, const char *member)
{
    const struct yn *x = yn_get(a, member), *y = yn_get(b, member);

    if (x == NULL && y == NULL && strcmp(member, "published") == 0)
        return compare_member(a, b, "target");
    if (strcmp(member, "published") == 0 || yn_is(x, YN_INT))
        return (yn_number(x) > yn_number(y)) - (yn_number(x) < yn_number(y));
    return strcmp(yn_text(x), yn_text(y));
}

/* In stack files, an item replaces the one with the same @member, and the result is sorted. */
static void merge_by_key(struct yn *base, const struct yn *over, const char *member)
{
    for (size_t i = 0; i < over->n; i++) {
        struct yn *value = yn_copy(over->items[i].value);
        size_t k = 0;

        while (k < base->n && compare_member(base->items[k].value, value, member) != 0)
            k++;
        if (k < base->n)
            yn_replace(&base->items[k].value, value);
        else
            yn_append(base, value);
    }
    for (size_t i = 1; i < base->n; i++) { /* sorted, few and stable */
        struct yn_item item = base->items[i];
        size_t k = i;

        for (; k > 0 && compare_member(base->items[k - 1].value, item.value, member) > 0; k--)
            base->items[k] = base->items[k - 1];
        base->items[k] = item;
    }
}

void merge(struct yn **base, const struct yn *over, const struct schema *s, enum file_format format)
{
    bool replace = always_replaces(over, s, format);

    if (format == COMPOSE_FILE && !replace && over->kind == YN_NULL && yn_is(*base, YN_MAP))
        return; /* listing a network again keeps its earlier settings */
    if (replace || !yn_is(*base, over->kind) || (over->kind != YN_MAP && over->kind != YN_SEQ) ||
        (strcmp(s->key, "logging") == 0 && changes_log_driver(*base, over, format))) {
        yn_free(*base);
        *base = yn_copy(over);
        return;
    }
    if (format == STACK_FILE && s->stack.merge_key != NULL) {
        merge_by_key(*base, over, s->stack.merge_key);
        return;
    }
    for (size_t i = 0; i < over->n; i++) {
        const struct yn_item *item = &over->items[i];
        const struct schema child = schema_child(s, item->key, format);

        if (over->kind == YN_SEQ)
            yn_append(*base, yn_copy(item->value));
        else
            merge(yn_slot(*base, item->key), item->value, &child, format);
    }
}

/* The last of several equal items wins, at the position of the first. */
static void remove_duplicates(struct yn *list, const struct schema *s)
{
    json_auto_t *positions = json_object();
    size_t kept = 0;

    for (size_t i = 0; i < list->n; i++) {
        struct yn *item = list->items[i].value;
        SW_CLEANUP(sw_free_ptr)
        char *identity = s->identity != NULL ? s->identity(item) : cli_strdup(item->text);
        const json_t *earlier = json_object_get(positions, identity);

        if (earlier != NULL) {
            yn_replace(&list->items[json_integer_value(earlier)].value, item);
        } else {
            json_object_set_new_nocheck(positions, identity, json_integer((json_int_t)kept));
            list->items[kept++].value = item;
        }
    }
    list->n = kept;
}

int merge_finish(struct yn *n, const struct schema *s, struct sw_err *err)
{
    for (size_t i = 0; i < n->n;) {
        const struct schema child = schema_child(s, n->items[i].key, COMPOSE_FILE);

        if (n->kind == YN_MAP && n->items[i].value->tag == YN_RESET)
            yn_del(n, n->items[i].key);
        else if (*child.key == '\0' /* an extension */ || (child.flags & SCHEMA_OVERRIDES) != 0)
            i++;
        else if (merge_finish(n->items[i++].value, &child, err) < 0)
            return err->code;
    }
    if (n->kind == YN_SEQ && (s->flags & SCHEMA_REPLACE) == 0 &&
        (s->type != SCHEMA_MAP || s->identity != NULL))
        remove_duplicates(n, s);
    if (n->kind != YN_MAP || s->container == SCHEMA_NAMED)
        return 0;
    for (const struct schema *m = s->members; m != NULL && m->key != NULL; m++) {
        if ((m->flags & SCHEMA_REQUIRED) != 0 && *yn_text(yn_get(n, m->key)) == '\0')
            return yn_fail(n, err, "%s is required", m->key);
    }
    return 0;
}
