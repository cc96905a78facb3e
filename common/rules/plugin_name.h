/* SPDX-License-Identifier: Apache-2.0
 * plugin_name.h - the names of volume drivers, as nodes and managers compare them. */
#ifndef SWARM_COMMON_RULES_PLUGIN_NAME_H
#define SWARM_COMMON_RULES_PLUGIN_NAME_H

#include <stdbool.h>

/** sw_driver_is_plugin() - false if the volume driver @name is NULL, "" or "local". */
bool sw_driver_is_plugin(const char *name);
/** sw_plugin_name_equal() - compare two names, ignoring the default tag ":latest". */
bool sw_plugin_name_equal(const char *a, const char *b);
/** sw_plugin_name_is_valid() - whether @name has 1 to 255 of the characters of an image reference,
 * and begins with a letter or digit. */
bool sw_plugin_name_is_valid(const char *name);

#endif
