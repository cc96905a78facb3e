/* SPDX-License-Identifier: Apache-2.0 */
#include "common/json/spec_diff.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/compare.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/json/member.h"

#define OPTION_LEN_MAX 64

enum kind {
    KIND_PLAIN,    /* an object is compared by member, anything else as a whole */
    KIND_OPTIONAL, /* zero differs from absent */
    KIND_MAP,      /* an object whose keys the user chooses */
    KIND_SET,      /* a list without order */
    KIND_ENV,      /* a list of NAME=VALUE */
    KIND_KEYED,    /* a list of objects without order, which one member identifies */
    KIND_SEQUENCE, /* likewise, but the order matters */
};

static const struct rule {
    const char *path; /* the last components */
    enum kind kind;
    const char *key;    /* the member that identifies an entry */
    const char *subkey; /* the member of @key, if that is an object */
} rules[] = {
    { "StopGracePeriod", KIND_OPTIONAL, NULL, NULL },
    { "RestartPolicy.Delay", KIND_OPTIONAL, NULL, NULL },
    { "SwapBytes", KIND_OPTIONAL, NULL, NULL },
    { "Init", KIND_OPTIONAL, NULL, NULL },
    { "Labels", KIND_MAP, NULL, NULL },
    { "Sysctls", KIND_MAP, NULL, NULL },
    { "Options", KIND_MAP, NULL, NULL },
    { "DriverOpts", KIND_MAP, NULL, NULL },
    { "Groups", KIND_SET, NULL, NULL },
    { "CapabilityAdd", KIND_SET, NULL, NULL },
    { "CapabilityDrop", KIND_SET, NULL, NULL },
    { "Constraints", KIND_SET, NULL, NULL },
    { "Platforms", KIND_SET, NULL, NULL },
    { "Ports", KIND_SET, NULL, NULL },
    { "Aliases", KIND_SET, NULL, NULL },
    { "Env", KIND_ENV, NULL, NULL },
    { "Mounts", KIND_KEYED, "Target", NULL },
    { "Secrets", KIND_KEYED, "File", "Name" },
    { "Configs", KIND_KEYED, "File", "Name" },
    { "Ulimits", KIND_KEYED, "Name", NULL },
    { "Networks", KIND_SEQUENCE, "Target", NULL },
};

/* Jansson's iterators and reference counts need a pointer that is not const. */
static json_t *unconst(const json_t *v)
{
    return (json_t *)(uintptr_t)v;
}

static bool path_ends_with(const char *path, const char *components)
{
    size_t len = strlen(path);
    size_t n = strlen(components);

    return len >= n && strcmp(path + len - n, components) == 0 &&
           (len == n || path[len - n - 1] == '.');
}

static const struct rule *rule_of(const char *path)
{
    static const struct rule plain = { "", KIND_PLAIN, NULL, NULL };

    for (size_t i = 0; i < SW_ARRAY_LEN(rules); i++) {
        if (path_ends_with(path, rules[i].path))
            return &rules[i];
    }
    return &plain;
}

static bool is_empty(const json_t *v)
{
    if (json_is_number(v))
        return json_number_value(v) == 0;
    return !json_is_true(v) && json_string_length(v) == 0 && json_array_size(v) == 0 &&
           json_object_size(v) == 0;
}

static bool is_equal(const json_t *a, const json_t *b)
{
    if (a == NULL || b == NULL)
        return a == b;
    if (json_typeof(a) != json_typeof(b) && json_is_number(a) && json_is_number(b))
        return json_number_value(a) == json_number_value(b);
    return json_equal(a, b);
}

/* Return: a copy of @v without the empty members of its objects. */
static json_t *without_empty(const json_t *v)
{
    json_t *copy = json_is_object(v) ? json_object() : json_incref(unconst(v));
    const char *name;
    json_t *member;

    json_object_foreach(unconst(v), name, member)
    {
        json_auto_t *kept =
            rule_of(name)->kind == KIND_MAP ? json_incref(member) : without_empty(member);

        if (!is_empty(kept))
            (void)json_object_set(copy, name, kept);
    }
    return copy;
}

static void compare_whole(json_t *changes, const char *path, const json_t *a, const json_t *b)
{
    if (!is_equal(a, b))
        (void)json_array_append_new(changes, json_pack("{s:s,s:O*,s:O*}", "Path", path, "Old",
                                                       unconst(a), "New", unconst(b)));
}

/* Return: the sorted keys of both objects, ending with NULL, for sw_free(). */
static const char **keys_of(const json_t *a, const json_t *b)
{
    const char **keys = sw_calloc(json_object_size(a) + json_object_size(b) + 1, sizeof(*keys));
    const char *key;
    json_t *value;
    size_t n = 0;

    json_object_foreach(unconst(a), key, value) keys[n++] = key;
    json_object_foreach(unconst(b), key, value)
    {
        if (json_object_get(a, key) == NULL)
            keys[n++] = key;
    }
    qsort(keys, n, sizeof(*keys), sw_compare_strings);
    return keys;
}

static void compare(json_t *changes, const char *path, const json_t *a, const json_t *b);

/* @a and @b are objects or NULL. */
static void compare_members(json_t *changes, const char *path, enum kind kind, const json_t *a,
                            const json_t *b)
{
    SW_CLEANUP(sw_free_ptr) const char **keys = keys_of(a, b);

    for (const char **key = keys; *key != NULL; key++) {
        const json_t *was = json_object_get(a, *key);
        const json_t *is = json_object_get(b, *key);
        SW_CLEANUP(sw_free_ptr)
        char *inner = kind == KIND_PLAIN
                          ? sw_asprintf("%s%s%s", path, path[0] != '\0' ? "." : "", *key)
                          : sw_asprintf("%s[%s]", path, *key);

        if (kind == KIND_PLAIN || (json_is_object(was) && json_is_object(is)))
            compare(changes, inner, was, is);
        else
            compare_whole(changes, kind == KIND_SET ? path : inner, was, is);
    }
}

/* Adds one entry of a list to @index under its key. */
static void index_entry(json_t *index, const struct rule *r, const json_t *entry)
{
    json_auto_t *value = without_empty(entry);
    const json_t *id = r->key != NULL ? json_object_get(value, r->key) : value;
    const char *text = json_string_value(r->subkey != NULL ? json_object_get(id, r->subkey) : id);

    if (text == NULL) {
        const size_t flags = JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY;
        const size_t len = json_dumpb(value, NULL, 0, flags);
        SW_CLEANUP(sw_free_ptr) char *key = sw_malloc(len);

        (void)json_object_setn(index, key, json_dumpb(value, key, len, flags), value);
    } else if (r->kind == KIND_ENV) { /* a name without "=" unsets the variable */
        const size_t len = strcspn(text, "=");

        (void)json_object_setn_new(index, text, len,
                                   text[len] == '=' ? json_string(text + len + 1) : json_null());
    } else {
        (void)json_object_set(index, text, value);
    }
}

/* Return: a new object with the entries of @list under their keys, in the order of the list. */
static json_t *index_list(const struct rule *r, const json_t *list)
{
    json_t *index = json_object();

    for (size_t i = 0; i < json_array_size(list); i++)
        index_entry(index, r, json_array_get(list, i));
    return index;
}

/* Return: a new array of the keys of @index that @other has too. */
static json_t *common_keys(const json_t *index, const json_t *other)
{
    json_t *keys = json_array();
    const char *key;
    json_t *value;

    json_object_foreach(unconst(index), key, value)
    {
        if (json_object_get(other, key) != NULL)
            (void)json_array_append_new(keys, json_string(key));
    }
    return keys;
}

static void compare_lists(json_t *changes, const char *path, const struct rule *r, const json_t *a,
                          const json_t *b)
{
    json_auto_t *was = index_list(r, a);
    json_auto_t *is = index_list(r, b);

    if (r->kind == KIND_SEQUENCE) {
        json_auto_t *old_order = common_keys(was, is);
        json_auto_t *new_order = common_keys(is, was);

        compare_whole(changes, path, old_order, new_order);
    }
    compare_members(changes, path, r->kind, was, is);
}

static void compare(json_t *changes, const char *path, const json_t *a, const json_t *b)
{
    const struct rule *r = rule_of(path);

    a = json_is_null(a) ? NULL : a;
    b = json_is_null(b) ? NULL : b;
    if (r->kind != KIND_OPTIONAL && is_empty(a) && is_empty(b))
        return;
    if ((a == NULL || json_is_object(a)) && (b == NULL || json_is_object(b)))
        compare_members(changes, path, r->kind == KIND_MAP ? KIND_MAP : KIND_PLAIN, a, b);
    else if (r->kind >= KIND_SET && (a == NULL || json_is_array(a)) &&
             (b == NULL || json_is_array(b)))
        compare_lists(changes, path, r, a, b);
    else
        compare_whole(changes, path, a, b);
}

json_t *spec_diff(const json_t *before, const json_t *after)
{
    json_t *changes = json_array();

    compare(changes, "", before, after);
    return changes;
}

bool spec_diff_replaces_tasks(const json_t *changes)
{
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const char *path = sw_json_text(json_array_get(changes, i), "Path");

        if (sw_text_starts(path, "EndpointSpec.") ||
            (sw_text_starts(path, "TaskTemplate.") &&
             !sw_text_starts(path, "TaskTemplate.Placement.")))
            return true;
    }
    return false;
}

/* ---- text ------------------------------------------------------------------------------------ */

static const char *short_path(const char *path)
{
    static const char *const prefixes[] = { "TaskTemplate.ContainerSpec.", "TaskTemplate.",
                                            "Mode.Replicated.", "Mode.ReplicatedJob." };

    if (sw_text_starts(path, "TaskTemplate.ContainerSpec.Labels"))
        return path + strlen("TaskTemplate."); /* the service has Labels too */
    for (size_t i = 0; i < SW_ARRAY_LEN(prefixes); i++) {
        if (sw_text_starts(path, prefixes[i]))
            return path + strlen(prefixes[i]);
    }
    return path;
}

static bool is_duration(const char *path)
{
    static const char *const names[] = { "StopGracePeriod", "Delay",        "Monitor",
                                         "Window",          "Interval",     "Timeout",
                                         "StartPeriod",     "StartInterval" };

    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        if (path_ends_with(path, names[i]))
            return true;
    }
    return false;
}

static int put_text(const char *text, size_t len, void *out)
{
    for (size_t i = 0; i < len; i++) {
        unsigned char c = (unsigned char)text[i];

        if (c < ' ' || c == 0x7f)
            sw_buf_printf(out, "\\x%02x", c);
        else
            sw_buf_putc(out, text[i]);
    }
    return 0;
}

static void put_value(struct sw_buf *out, const char *path, const json_t *v)
{
    char duration[SW_DURATION_MAX];

    if (json_string_length(v) > 0) {
        (void)put_text(json_string_value(v), json_string_length(v), out);
    } else if (json_is_integer(v) && is_duration(path)) {
        sw_duration_format(json_integer_value(v), duration);
        sw_buf_puts(out, duration);
    } else {
        (void)json_dump_callback(v, put_text, out,
                                 JSON_COMPACT | JSON_ENCODE_ANY | JSON_REAL_PRECISION(15));
    }
}

/* Whether the value at the short @path may have a password. */
static bool is_confidential(const char *path)
{
    static const char *const names[] = { "Env[", "Args", "Command", "Healthcheck.Test",
                                         "LogDriver.Options[" };

    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        if (sw_text_starts(path, names[i]))
            return true;
    }
    return strstr(path, "Labels[") != NULL || strstr(path, "DriverConfig.Options[") != NULL;
}

/* Return: a copy of @v, such as a whole mount, that has only the keys of its labels and options. */
static json_t *without_confidential(const json_t *v)
{
    json_t *copy = json_is_object(v) ? json_object() : json_incref(unconst(v));
    const char *name;
    json_t *member;

    json_object_foreach(unconst(v), name, member)
    {
        bool hide = strcmp(name, "Options") == 0 || strcmp(name, "Labels") == 0;

        (void)json_object_set_new(
            copy, name, hide ? common_keys(member, member) : without_confidential(member));
    }
    return copy;
}

/* Return: the length of the long option that @argument begins with, if @end follows it; else 0. */
static int option_len(const json_t *argument, char end)
{
    const char *text = json_is_string(argument) ? json_string_value(argument) : "";
    size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyz-.");

    return sw_text_starts(text, "--") && len > 2 && len < OPTION_LEN_MAX && text[len] == end
               ? (int)len
               : 0;
}

/* Names the arguments that differ by their position, and by the option that they are the value of. */
static void put_arguments(struct sw_buf *out, const json_t *was, const json_t *is)
{
    bool shifted = json_array_size(was) != json_array_size(is);
    const char *separator = ": ";

    for (size_t i = 0; i < SW_MAX(json_array_size(was), json_array_size(is)); i++) {
        const json_t *argument = json_array_get(is, i);
        const json_t *option = option_len(argument, '=') > 0 ? argument : json_array_get(is, i - 1);
        int len = option_len(option, option == argument ? '=' : '\0');

        if (is_equal(json_array_get(was, i), argument))
            continue;
        sw_buf_printf(out, "%s%sargument %zu", separator, shifted ? "from " : "", i + 1);
        if (shifted)
            return;
        if (len > 0)
            sw_buf_printf(out, " (%.*s)", len, json_string_value(option));
        separator = ", ";
    }
}

void spec_diff_format(struct sw_buf *out, const json_t *change)
{
    const char *path = short_path(sw_json_text(change, "Path"));
    json_auto_t *was = without_confidential(json_object_get(change, "Old"));
    json_auto_t *is = without_confidential(json_object_get(change, "New"));

    (void)put_text(path, strlen(path), out);
    if (is_confidential(path)) {
        sw_buf_puts(out, was == NULL ? " added" : is == NULL ? " removed" : " changed");
        if (json_is_array(was) && json_is_array(is))
            put_arguments(out, was, is);
        return;
    }
    sw_buf_puts(out, was == NULL ? " added: " : is == NULL ? " removed: " : ": ");
    if (was != NULL)
        put_value(out, path, was);
    if (was != NULL && is != NULL)
        sw_buf_puts(out, " -> ");
    if (is != NULL)
        put_value(out, path, is);
}
