/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/yaml/unset.h"

#include <string.h>

#include "cli/base/text.h"

/* The members of a table. Each is {name: "file:line"}, and VALUES has one such object for each value. */
#define CURRENT "current" /* for the current value's own, whether it has braces */
#define VALUES  "values"
#define MET     "met"
#define USED    "used"

static void add_causes(json_t *table, const char *member, const char *value)
{
    json_t *causes = json_object_get(json_object_get(table, VALUES), value);

    if (causes != NULL)
        (void)json_object_update_missing(js_obj(table, member), causes);
}

void unset_insert(json_t *table, const char *name, const char *value, bool has_braces)
{
    if (table != NULL && value == NULL) {
        (void)json_object_set_new(js_obj(table, CURRENT), name, json_boolean(has_braces));
    } else if (js_len(table, VALUES) > 0) {
        SW_CLEANUP(sw_free_ptr) char *pair = cli_printf("%s=%s", name, value);

        add_causes(table, CURRENT, pair);
    }
}

/* @owner: the variable that has the value, or NULL. */
static void end_value(json_t *table, const char *value, const char *owner, const char *file,
                      unsigned line)
{
    SW_CLEANUP(sw_free_ptr) char *place = cli_printf("%s:%u", file, line);
    SW_CLEANUP(sw_free_ptr)
    char *hidden = cli_printf("the text after \"$\" in %s", owner != NULL ? owner : "");
    json_t *causes = json_object();
    const char *name;
    json_t *origin;

    json_object_foreach(js_get(table, CURRENT), name, origin)
    {
        /* In PASSWORD=abc$def, the name is the rest of the password. */
        bool hide = owner != NULL && json_is_false(origin);

        if (json_is_boolean(origin))
            js_put(causes, hide ? hidden : name, place);
        else
            (void)json_object_set(causes, name, origin);
    }
    (void)json_object_set_new_nocheck(js_obj(table, VALUES), value, causes);
    js_del(table, CURRENT);
}

void unset_end_node(json_t *table, const struct yn *n)
{
    SW_CLEANUP(sw_free_ptr) char *place = NULL;

    if (js_len(table, CURRENT) == 0)
        return;
    place = yn_place(n);
    end_value(table, place, NULL, n->file, n->line);
    if (n->path == NULL || !text_prefix(n->path, "x-"))
        add_causes(table, MET, place);
}

void unset_end_pair(json_t *table, const char *pair, const char *file, unsigned line)
{
    SW_CLEANUP(sw_free_ptr) char *name = cli_strndup(pair, strcspn(pair, "="));

    if (js_len(table, CURRENT) > 0)
        end_value(table, pair, name, file, line);
    else /* a later line says that it is empty */
        (void)json_object_del(json_object_get(table, VALUES), pair);
}

void unset_use_tree(json_t *table, const struct yn *n)
{
    SW_CLEANUP(sw_free_ptr) char *place = NULL;

    if (n == NULL || js_len(table, VALUES) == 0)
        return;
    place = yn_place(n);
    add_causes(table, USED, place);
    for (size_t i = 0; i < n->n; i++)
        unset_use_tree(table, n->items[i].value);
}

void unset_use_pair(json_t *table, const char *pair)
{
    add_causes(table, USED, pair);
}

json_t *unset_found(json_t *table, bool loaded)
{
    if (!loaded)
        (void)json_object_update_missing(js_obj(table, USED), js_obj(table, MET));
    return js_get(table, USED);
}
