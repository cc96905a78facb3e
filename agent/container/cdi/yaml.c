/* SPDX-License-Identifier: Apache-2.0
 * yaml.c - converts a YAML document to JSON values. */
#include <stdint.h>
#include <string.h>

#include "agent/container/cdi/priv.h"
#include "common/yaml/yaml.h"

static bool is_null(const struct sw_yaml_node *n)
{
    return n->plain && (n->len == 0 || strcmp(n->text, "~") == 0 || strcmp(n->text, "null") == 0);
}

static int invalid(unsigned line, const char *why, struct sw_err *err)
{
    return sw_err_set(err, SW_E_INVALID, "invalid YAML at line %u: %s", line, why);
}

static int convert(const struct sw_yaml_node *n, json_t **out, struct sw_err *err)
{
    json_auto_t *collection = NULL;

    if (n->kind == SW_YAML_ALIAS)
        return sw_err_set(err, SW_E_INVALID, "YAML aliases are not supported (line %u)", n->line);
    if (n->kind == SW_YAML_SCALAR) {
        *out = is_null(n) ? json_null() : json_stringn(n->text, n->len);
        return 0;
    }
    collection = n->kind == SW_YAML_MAPPING ? json_object() : json_array();
    for (const struct sw_yaml_node *item = n->first; item != NULL; item = item->next) {
        const char *key = NULL;
        json_t *value = NULL;

        if (n->kind == SW_YAML_MAPPING) {
            if (item->kind != SW_YAML_SCALAR || is_null(item))
                return invalid(item->line, "a key is not a string", err);
            key = item->text;
            item = item->next;
        }
        if (convert(item, &value, err) < 0)
            return err->code;
        if (key != NULL)
            (void)json_object_set_new(collection, key, value);
        else
            (void)json_array_append_new(collection, value);
    }
    *out = sw_steal(collection);
    return 0;
}

int cdi_yaml_load(json_t **out, const char *text, size_t len, struct sw_err *err)
{
    /* Without aliases, the size of the file limits the number of nodes. */
    SW_CLEANUP(sw_yaml_free_ptr)
    struct sw_yaml *y = sw_yaml_new(text, strnlen(text, len), SIZE_MAX);
    const struct sw_yaml_node *root = NULL;
    struct sw_err why;
    int r = sw_yaml_next(y, &root, &why);

    if (r == SW_YAML_END)
        return invalid(1, "the file is empty", err);
    return r < 0 ? invalid(sw_yaml_error_line(y), why.msg, err) : convert(root, out, err);
}
