/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/option_map.h"

json_t *option_map_pairs(json_t *object, const struct strv *pairs)
{
    for (size_t i = 0; i < pairs->n; i++)
        js_map_set(object, pairs->v[i]);
    return object;
}

static json_t *value_of(const struct args *args, const struct option_map *p)
{
    switch (p->type) {
    case AS_STRING:
        return js_string(args_str(args, p->option));
    case AS_BOOL:
        return json_boolean(args_bool(args, p->option));
    case AS_INT:
        return json_integer(args_int(args, p->option));
    case AS_NS:
        return json_integer(args_ns(args, p->option));
    case AS_BYTES:
        return json_integer(args_bytes(args, p->option));
    case AS_NANO:
        return json_integer(args_nano(args, p->option));
    case AS_LIST:
        return js_strings(args_list(args, p->option));
    case AS_MAP:
        return option_map_pairs(json_object(), args_list(args, p->option));
    case AS_FLOAT:
        break;
    }
    return json_real(args_float(args, p->option));
}

void option_map_apply(json_t *object, const struct args *args, const struct option_map *places,
                      size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (args_set(args, places[i].option))
            js_set(object, places[i].path, value_of(args, &places[i]));
    }
}

bool option_map_any(const struct args *args, const struct option_map *places, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (args_set(args, places[i].option))
            return true;
    }
    return false;
}

int option_map_parse(json_t *object, const char *path, const struct strv *values,
                     int (*parse)(const char *s, json_t **out, struct sw_err *err),
                     struct sw_err *err)
{
    for (size_t i = 0; i < values->n; i++) {
        json_t *one = NULL;

        if (parse(values->v[i], &one, err) < 0)
            return err->code;
        json_array_append_new(js_arr(object, path), one);
    }
    return 0;
}
