/* SPDX-License-Identifier: Apache-2.0
 * unset.h - which unset variables have an effect on a project.
 *
 * Variables are substituted before files are merged and profiles are applied, and a line of ".env" may
 * be for another program. An unset variable is therefore first recorded with the value that it has
 * become part of, and counts only if the loader later uses that value. A value of a tree is identified
 * by its position, which the nodes that are derived from it inherit, and a variable by "NAME=value".
 *
 * @table is a JSON object that is empty at first. If it is NULL, the functions do nothing. */
#ifndef SWARM_CLI_YAML_UNSET_H
#define SWARM_CLI_YAML_UNSET_H

#include "cli/yaml/tree.h"

/** unset_insert() - the variable @name becomes part of the current value. @value: NULL if it is unset. */
void unset_insert(json_t *table, const char *name, const char *value, bool has_braces);
/** unset_end_node() - the current value is that of @n. */
void unset_end_node(json_t *table, const struct yn *n);
/** unset_end_pair() - the current value is that of @pair, "NAME=value", in a file of variables. */
void unset_end_pair(json_t *table, const char *pair, const char *file, unsigned line);

/** unset_use_tree() - @n (may be NULL) and all values below it take effect. */
void unset_use_tree(json_t *table, const struct yn *n);
/** unset_use_pair() - the variable of @pair, "NAME=value", takes effect. */
void unset_use_pair(json_t *table, const char *pair);

/** unset_found() - the unset variables that take effect, as {name: "file:line"}. Borrowed.
 * @loaded: false if an error, perhaps about an empty value, has ended the loading. The result then
 *          has all that were met outside of extensions. */
json_t *unset_found(json_t *table, bool loaded);

#endif
