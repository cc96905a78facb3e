/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/create/label_warnings.h"

#include "common/base/alloc.h"
#include "common/rules/settings/warnings.h"

static void collect(void *list, const char *key, const char *text)
{
    (void)key;
    (void)json_array_append_new(list, json_string(text));
}

json_t *create_label_warnings(const json_t *body)
{
    json_t *map = json_object_get(body, "Labels");
    SW_CLEANUP(sw_free_ptr) struct sw_label *v = sw_calloc(json_object_size(map) + 1, sizeof(*v));
    struct sw_labels labels = sw_labels_of_array("", SW_SERVICE_REPLICATED, v, 0);
    json_t *list = json_array();
    const json_t *value;
    const char *key;

    json_object_foreach(map, key, value)
    {
        if (json_is_string(value))
            v[labels.n++] = (struct sw_label){ key, json_string_value(value) };
    }
    sw_labels_warn(&labels, SW_ON_CONTAINER, collect, list);
    return list;
}
