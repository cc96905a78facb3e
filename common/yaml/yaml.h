/* SPDX-License-Identifier: Apache-2.0
 * yaml.h - read the documents of a YAML file as trees of untyped nodes. Pure.
 *
 * A reader is used by one thread at a time. */
#ifndef SWARM_COMMON_YAML_YAML_H
#define SWARM_COMMON_YAML_YAML_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/alloc.h"
#include "common/base/err.h"

#define SW_YAML_DEPTH_MAX 64 /* the root has depth 0 */
#define SW_YAML_END       1

enum sw_yaml_kind { SW_YAML_SCALAR, SW_YAML_ALIAS, SW_YAML_SEQUENCE, SW_YAML_MAPPING };

struct sw_yaml_node {
    enum sw_yaml_kind kind;
    unsigned line;                     /* from 1; of a collection, that of its first item */
    bool plain;                        /* a scalar without quotes, "|" or ">" */
    char *text;                        /* the value of a scalar, or the name of an alias */
    size_t len;                        /* of the value, in bytes; it may contain NUL */
    char *tag;                         /* "!reset", "tag:yaml.org,2002:str", or NULL */
    char *anchor;                      /* or NULL */
    struct sw_yaml_node *first;        /* of the items; in a mapping, keys and values alternate */
    struct sw_yaml_node *next;         /* the next item of the parent */
    const struct sw_yaml_node *target; /* of an alias; NULL if unknown. It may contain the alias. */
};

struct sw_yaml; /* opaque */

/** sw_yaml_new() - create a reader; release it with sw_yaml_free().
 * @text:      copied; @len bytes, to which a line break is appended
 * @nodes_max: the limit for all documents together; an alias counts as one node */
struct sw_yaml *sw_yaml_new(const char *text, size_t len, size_t nodes_max);
void sw_yaml_free(struct sw_yaml *y);
SW_DEFINE_CLEANUP(sw_yaml_free, struct sw_yaml *);

/** sw_yaml_next() - read the next document. Do not call it again after an error or the end.
 * @root: borrowed until the next call; an empty document is an empty plain scalar
 * Return: 0; SW_YAML_END; SW_E_INVALID, with a message that does not name the line; -ENOMEM. */
[[nodiscard]] int sw_yaml_next(struct sw_yaml *y, const struct sw_yaml_node **root,
                               struct sw_err *err);
/** sw_yaml_error_line() - the line, from 1, of the error that sw_yaml_next() returned. */
unsigned sw_yaml_error_line(const struct sw_yaml *y);

#endif
