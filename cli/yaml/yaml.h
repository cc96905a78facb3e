/* SPDX-License-Identifier: Apache-2.0
 * yaml.h - text to tree: anchors, aliases and merge keys resolved, bounded in depth and size. */
#ifndef SWARM_CLI_YAML_YAML_H
#define SWARM_CLI_YAML_YAML_H

#include "cli/yaml/tree.h"

#define YAML_NODES_MAX 200000 /* after aliases: a file of a few lines cannot become gigabytes */
#define YAML_BYTES_MAX (32u << 20) /* of all keys and values, likewise */

/** yaml_parse() - parse all documents of a file. Duplicate keys are an error.
 * @file: borrowed, must outlive the tree
 * @out:  returned, release with yn_free(): a list of the documents that are not empty. If all are
 *        empty, it has one YN_NULL.
 * Return: 0; SW_E_INVALID "file:line: ...". */
[[nodiscard]] int yaml_parse(const char *file, const char *text, size_t n, struct yn **out,
                             struct sw_err *err);

#endif
