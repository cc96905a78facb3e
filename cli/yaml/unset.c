/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/yaml/unset.h"

#include <string.h>

#include "cli/base/text.h"

/* The members of a table. Each is {name: "file:line"}, and VALUES has one such object for each value. */
#define CURRENT "current" /* for the current value's own, whether it has braces */
#define VALUES  "values"
#define MET     "met"
#define USED    "used"

/* The same for all variables that are read. Each is {name: use}, as in unset_uses(). */
#define CURRENT_READS "current-reads" /* a use is false until the position is known */
#define VALUE_READS   "value-reads"
#define USED_READS    "used-reads"
#define FILES         "files" /* the result of unset_file_uses() */

/* Return: the object @key of @parent, borrowed. Unlike for js_obj(), @key may have dots and any bytes. */
static json_t *object_at(json_t *parent, const char *key)
{
    if (!json_is_object(json_object_get(parent, key)))
        (void)json_object_set_new_nocheck(parent, key, json_object());
    return json_object_get(parent, key);
}

/* One use with a value suffices. */
static void add_use(json_t *uses, const char *name, json_t *use)
{
    if (json_is_true(use) || json_object_get(uses, name) == nullptr)
        (void)json_object_set(uses, name, use);
}

static json_t *use_of(const char *value, const char *file, unsigned line)
{
    SW_CLEANUP(sw_free_ptr) char *place = nullptr;

    if (value != nullptr && *value != '\0')
        return json_true();
    place = cli_printf("%s:%u", file != nullptr ? file : "", line);
    return js_string(place);
}

static void add_reads(json_t *table, const char *member, const char *value)
{
    const char *name;
    json_t *use;

    json_object_foreach(json_object_get(json_object_get(table, VALUE_READS), value), name, use)
        add_use(object_at(table, member), name, use);
}

static void end_reads(json_t *table, const char *value, const char *file, unsigned line)
{
    const char *name;
    json_t *use;

    json_object_foreach(json_object_get(table, CURRENT_READS), name, use)
    {
        json_auto_t *placed = json_is_false(use) ? use_of(nullptr, file, line) : json_incref(use);

        add_use(object_at(object_at(table, VALUE_READS), value), name, placed);
    }
    (void)json_object_del(table, CURRENT_READS);
}

void unset_read(json_t *table, const char *name, const char *value)
{
    SW_CLEANUP(sw_free_ptr) char *pair = nullptr;

    if (table == nullptr)
        return;
    add_use(object_at(table, CURRENT_READS), name,
            json_boolean(value != nullptr && *value != '\0'));
    if (value == nullptr)
        return;
    pair = cli_printf("%s=%s", name, value);
    add_reads(table, CURRENT_READS, pair);
}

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

    if (js_len(table, CURRENT) + js_len(table, CURRENT_READS) == 0)
        return;
    place = yn_place(n);
    end_reads(table, place, n->file, n->line);
    if (js_len(table, CURRENT) == 0)
        return;
    end_value(table, place, NULL, n->file, n->line);
    if (n->path == NULL || !text_prefix(n->path, "x-"))
        add_causes(table, MET, place);
}

void unset_end_pair(json_t *table, const char *pair, const char *file, unsigned line)
{
    SW_CLEANUP(sw_free_ptr) char *name = cli_strndup(pair, strcspn(pair, "="));

    (void)json_object_del(json_object_get(table, VALUE_READS), pair); /* of an earlier line */
    end_reads(table, pair, file, line);
    if (js_len(table, CURRENT) > 0)
        end_value(table, pair, name, file, line);
    else /* a later line says that it is empty */
        (void)json_object_del(json_object_get(table, VALUES), pair);
}

void unset_use_tree(json_t *table, const struct yn *n)
{
    SW_CLEANUP(sw_free_ptr) char *place = NULL;

    if (n == NULL || js_len(table, VALUES) + js_len(table, VALUE_READS) == 0)
        return;
    place = yn_place(n);
    add_causes(table, USED, place);
    add_reads(table, USED_READS, place);
    for (size_t i = 0; i < n->n; i++)
        unset_use_tree(table, n->items[i].value);
}

void unset_use_pair(json_t *table, const char *pair)
{
    add_causes(table, USED, pair);
    add_reads(table, USED_READS, pair);
}

void unset_use_variable(json_t *table, const char *name, const char *value, const char *file,
                        unsigned line)
{
    json_auto_t *use = use_of(value, file, line);

    if (table != nullptr)
        add_use(object_at(table, USED_READS), name, use);
}

void unset_use_entry(json_t *table, const char *path, const char *name, const char *value,
                     const struct yn *at)
{
    json_auto_t *use = use_of(value, at->file, at->line);

    if (table != nullptr)
        add_use(object_at(object_at(table, FILES), path), name, use);
}

void unset_use_empty_file(json_t *table, const char *path, const struct yn *at)
{
    if (table != nullptr && json_object_get(object_at(table, FILES), path) == nullptr)
        (void)json_object_set_new_nocheck(object_at(table, FILES), path,
                                          use_of(nullptr, at->file, at->line));
}

static const char *look_up(void *arg, const char *name)
{
    const struct unset_lookup *l = arg;
    const char *value = l->outer.lookup(l->outer.arg, name);

    unset_use_variable(l->table, name, value, l->at->file, l->at->line);
    return value;
}

static void warn(void *arg, const char *text)
{
    const struct unset_lookup *l = arg;

    l->outer.warn(l->outer.arg, text);
}

struct env_source unset_env_source(struct unset_lookup *l)
{
    return (struct env_source){ look_up, l->outer.warn != nullptr ? warn : nullptr, l };
}

json_t *unset_uses(json_t *table)
{
    return json_object_get(table, USED_READS);
}

json_t *unset_file_uses(json_t *table)
{
    return json_object_get(table, FILES);
}

json_t *unset_found(json_t *table, bool loaded)
{
    if (!loaded)
        (void)json_object_update_missing(js_obj(table, USED), js_obj(table, MET));
    return js_get(table, USED);
}
