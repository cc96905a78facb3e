/* SPDX-License-Identifier: Apache-2.0
 * natural.h - the order of names in lists: "web.2" before "web.10". Pure. */
#ifndef SWARM_CLI_CMD_NATURAL_H
#define SWARM_CLI_CMD_NATURAL_H

#include "cli/base/js.h"
#include "cli/base/order.h"

/** natural_sort() - order the objects of @array by the string at @path, stable. */
void natural_sort(json_t *array, const char *path);

#endif
