/* SPDX-License-Identifier: Apache-2.0
 * predefined.h - the predefined networks that exist on every node: bridge, host and none. Pure.
 *
 * The managers store an object for each of them, so that services can refer to them. */
#ifndef SWARM_COMMON_RULES_PREDEFINED_H
#define SWARM_COMMON_RULES_PREDEFINED_H

#include <stdbool.h>

#define SW_PREDEFINED_MAX 3

struct sw_predefined {
    const char *name;
    const char *driver;
    const char *id; /* node-local id: SHA-256 of "swarm network <name>", equal on all nodes */
};
extern const struct sw_predefined sw_predefined[SW_PREDEFINED_MAX];

/** sw_predefined_find() - look up by name, id, or an id prefix of at least 12 digits. Return: NULL
 * if there is no match. */
const struct sw_predefined *sw_predefined_find(const char *what);
/** sw_predefined_drives() - true if @driver is the driver of a predefined network. */
bool sw_predefined_drives(const char *driver);

#endif
