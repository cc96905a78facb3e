/* SPDX-License-Identifier: Apache-2.0
 * merge.h - merges a later file into an earlier one, or a service into the one that it extends.
 *
 * By default, mappings are merged key by key, lists are concatenated and any other value is
 * replaced. The schema has the exceptions. Only compose files honour "!override" and "!reset".
 * Source: the Compose Specification, "Merge and override". */
#ifndef SWARM_CLI_SCHEMA_MERGE_H
#define SWARM_CLI_SCHEMA_MERGE_H

#include "cli/schema/schema.h"

/** merge() - merge a copy of @over into @base, which may point to NULL and may be replaced.
 * Both are normalized values of the row @s. */
void merge(struct yn **base, const struct yn *over, const struct schema *s,
           enum file_format format);
/** merge_finish() - after the last compose file: remove the values tagged "!reset" and duplicate
 * list items. Return: 0; SW_E_INVALID if a required key is missing. */
[[nodiscard]] int merge_finish(struct yn *n, const struct schema *s, struct sw_err *err);

#endif
