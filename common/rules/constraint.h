/* SPDX-License-Identifier: Apache-2.0
 * constraint.h - the syntax of a placement constraint, such as "node.labels.zone == east". Pure.
 * Source: SwarmKit manager/constraint. */
#ifndef SWARM_COMMON_RULES_CONSTRAINT_H
#define SWARM_COMMON_RULES_CONSTRAINT_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/err.h"

struct sw_constraint { /* points into the expression; not NUL-terminated */
    const char *key;
    size_t key_len;
    bool equal; /* true for "==", false for "!=" */
    const char *value;
    size_t value_len;
};

/** sw_constraint_split() - split @expr into key, operator and value.
 * Return: 0; SW_E_INVALID "constraint expected one operator from ==, !=", "key 'x' is invalid" or
 * "value 'x' is invalid". */
[[nodiscard]] int sw_constraint_split(const char *expr, struct sw_constraint *out,
                                      struct sw_err *err);

#endif
