/* SPDX-License-Identifier: Apache-2.0 */
#include "common/json/member.h"

#include <stdint.h>
#include <strings.h>

static const char *text_or_empty(const json_t *v)
{
    return json_is_string(v) ? json_string_value(v) : "";
}

const char *sw_json_text(const json_t *object, const char *key)
{
    return text_or_empty(json_object_get(object, key));
}

int64_t sw_json_int(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

json_t *docker_json_get(const json_t *object, const char *key)
{
    json_t *v = json_object_get(object, key);
    json_t *o = (json_t *)(uintptr_t)object; /* jansson's iterator is not const-correct */

    if (v == NULL && json_is_object(object)) {
        for (void *it = json_object_iter(o); it != NULL && v == NULL;
             it = json_object_iter_next(o, it))
            if (strcasecmp(json_object_iter_key(it), key) == 0)
                v = json_object_iter_value(it);
    }
    return json_is_null(v) ? NULL : v;
}

const char *docker_json_str(const json_t *object, const char *key)
{
    return json_string_value(docker_json_get(object, key));
}

const char *docker_json_text(const json_t *object, const char *key)
{
    return text_or_empty(docker_json_get(object, key));
}

int64_t docker_json_int(const json_t *object, const char *key, int64_t absent)
{
    const json_t *v = docker_json_get(object, key);

    return json_is_integer(v) ? json_integer_value(v) : absent;
}

bool docker_json_bool(const json_t *object, const char *key, bool absent)
{
    const json_t *v = docker_json_get(object, key);

    return json_is_boolean(v) ? json_boolean_value(v) : absent;
}

/* The names that Go's decoder uses for what it found, and for what it wanted. */
static const struct {
    const char *found, *wanted;
} type_names[] = {
    [JSON_OBJECT] = { "object", "struct" }, [JSON_ARRAY] = { "array", "slice" },
    [JSON_STRING] = { "string", "string" }, [JSON_INTEGER] = { "number", "int64" },
    [JSON_REAL] = { "number", "float64" },  [JSON_TRUE] = { "bool", "bool" },
    [JSON_FALSE] = { "bool", "bool" },      [JSON_NULL] = { "null", "null" },
};

int docker_json_check(const json_t *object, const char *key, json_type type, const char *where,
                      struct sw_err *err)
{
    const json_t *v = docker_json_get(object, key);

    if (v == NULL || json_typeof(v) == type || (type == JSON_TRUE && json_is_false(v)) ||
        (type == JSON_FALSE && json_is_true(v)) || (type == JSON_REAL && json_is_integer(v)))
        return 0;
    return sw_err_set(err, SW_E_INVALID,
                      "json: cannot unmarshal %s into Go struct field %s of type %s",
                      type_names[json_typeof(v)].found, where, type_names[type].wanted);
}
