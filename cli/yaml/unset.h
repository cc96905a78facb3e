/* SPDX-License-Identifier: Apache-2.0
 * unset.h - which variables have an effect on a project, and which of them are unset.
 *
 * Variables are substituted before files are merged and profiles are applied, and a line of ".env" may
 * be for another program. A variable is therefore first recorded with the value that it has
 * become part of, and counts only if the loader later uses that value. A value of a tree is identified
 * by its position, which the nodes that are derived from it inherit, and a variable by "NAME=value".
 *
 * @table is a JSON object that is empty at first. If it is NULL, the functions do nothing. */
#ifndef SWARM_CLI_YAML_UNSET_H
#define SWARM_CLI_YAML_UNSET_H

#include "cli/spec/parts.h"
#include "cli/yaml/tree.h"

/** unset_read() - the current value depends on the variable @name, also if a default takes its place.
 * @value: NULL if it is unset. */
void unset_read(json_t *table, const char *name, const char *value);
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
/** unset_use_variable() - the variable @name is read at this position, and takes effect. @value may be NULL. */
void unset_use_variable(json_t *table, const char *name, const char *value, const char *file,
                        unsigned line);
/** unset_use_entry() - the entry @name of the file @path takes effect. @at: where "env_file" names the file. */
void unset_use_entry(json_t *table, const char *path, const char *name, const char *value,
                     const struct yn *at);
/** unset_use_empty_file() - likewise for a file that is missing or has no entries. */
void unset_use_empty_file(json_t *table, const char *path, const struct yn *at);

struct unset_lookup {
    struct env_source outer;
    json_t *table;
    const struct yn *at;
};

/** unset_env_source() - l->outer for env_file_parse(), so that the bare names of the file at l->at take effect.
 * @l: borrowed by the result. */
struct env_source unset_env_source(struct unset_lookup *l);

/** unset_uses() - the variables that were read and take effect, as {name: use}. A use is true if the variable has
 * a value that is not empty, and otherwise its position as "file:line". Borrowed; may be NULL. */
json_t *unset_uses(json_t *table);
/** unset_file_uses() - likewise {path: {name: use}} for "env_file". An empty file has only its position. */
json_t *unset_file_uses(json_t *table);

/** unset_found() - the unset variables that take effect, as {name: "file:line"}. Borrowed.
 * @loaded: false if an error, perhaps about an empty value, has ended the loading. The result then
 *          has all that were met outside of extensions. */
json_t *unset_found(json_t *table, bool loaded);

#endif
