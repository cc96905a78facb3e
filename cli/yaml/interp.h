/* SPDX-License-Identifier: Apache-2.0
 * interp.h - variables in values: $A ${A} ${A:-d} ${A-d} ${A:?e} ${A?e} ${A:+v} ${A+v} $$.
 *
 * Names are [_a-zA-Z][_a-zA-Z0-9]*. What stands behind the operator runs to the first "}" and is
 * not looked into. Keys are never touched. */
#ifndef SWARM_CLI_YAML_INTERP_H
#define SWARM_CLI_YAML_INTERP_H

#include "cli/spec/parts.h"
#include "cli/yaml/tree.h"

#define INTERP_BYTES_MAX (32u << 20) /* that variables may insert, in all uses of a struct interp */

struct interp {
    env_lookup lookup;
    void *arg;                                 /* for lookup and warn */
    struct strv unset;                         /* unset variables, once each; see strv_fini() */
    void (*warn)(void *arg, const char *text); /* for each, unless @table is set; may be NULL */
    /* Follow the Compose Specification: variables after an operator are substituted too, and a '$'
     * that does not start a variable is kept. */
    bool nested;
    json_t *table;         /* for unset.h; borrowed, may be NULL */
    size_t inserted_bytes; /* private */
};

/** interp_string() - @out: returned. @changed: whether anything was substituted.
 * Return: 0; SW_E_INVALID: malformed, with the text to quote; SW_E_NOT_FOUND: a required variable
 * is missing; SW_E_EXHAUSTED: more than INTERP_BYTES_MAX. */
[[nodiscard]] int interp_string(const char *s, struct interp *x, char **out, bool *changed,
                                struct sw_err *err);
/** interp_tree() - all string values below @n in place. @path: what messages call @n. */
[[nodiscard]] int interp_tree(struct yn *n, const char *path, struct interp *x, struct sw_err *err);

#endif
