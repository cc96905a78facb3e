/* SPDX-License-Identifier: Apache-2.0
 * option_map.h - tables that map each command line option to one member of a JSON request. */
#ifndef SWARM_CLI_CMD_OPTION_MAP_H
#define SWARM_CLI_CMD_OPTION_MAP_H

#include "cli/base/js.h"
#include "cli/cmd/option.h"

enum option_map_type {
    AS_STRING,
    AS_BOOL,
    AS_INT,
    AS_NS,
    AS_BYTES,
    AS_NANO,
    AS_FLOAT,
    AS_LIST, /* an array of all values */
    AS_MAP,  /* an object of all "K=V" */
};

struct option_map {
    const char *option;
    const char *path;
    enum option_map_type type;
};

/** option_map_apply() - set the members of @object for those options that were given. */
void option_map_apply(json_t *object, const struct args *args, const struct option_map *places,
                      size_t n);
bool option_map_any(const struct args *args, const struct option_map *places, size_t n);

/** option_map_pairs() - set a member of @object for each "K=V" of @pairs. Return: @object. */
json_t *option_map_pairs(json_t *object, const struct strv *pairs);
/** option_map_parse() - append each of @values, converted by @parse, to the array at @path of @object. Without
 * values, no array is created. */
[[nodiscard]] int option_map_parse(json_t *object, const char *path, const struct strv *values,
                                   int (*parse)(const char *s, json_t **out, struct sw_err *err),
                                   struct sw_err *err);

#endif
