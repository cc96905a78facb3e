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

#endif
