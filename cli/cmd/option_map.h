/* SPDX-License-Identifier: Apache-2.0
 * option_map.h - options that are one member of a request each: a table says which. */
#ifndef SWARM_CLI_CMD_OPTION_MAP_H
#define SWARM_CLI_CMD_OPTION_MAP_H

#include "cli/base/js.h"
#include "cli/cmd/option.h"

enum place_type {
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
    enum place_type type;
};

/** option_map_apply() - put the options that were given into @object. */
void option_map_apply(json_t *object, const struct args *args, const struct option_map *places,
                      size_t n);
bool option_map_any(const struct args *args, const struct option_map *places, size_t n);

#endif
