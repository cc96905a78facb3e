/* SPDX-License-Identifier: Apache-2.0
 * name_patterns.h - the names of the volumes that a service mounts in any slot and on any node, now or
 * after a rollback. Private to this folder. Pure.
 *
 * A pattern is the source of a mount after the expansion of its template, with VOLUME_PATTERN_ANY for
 * what is not known. Disposable mounts and names that depend on the task's ID have no pattern. */
#ifndef SWARM_MANAGER_VOLUME_PRUNE_NAME_PATTERNS_H
#define SWARM_MANAGER_VOLUME_PRUNE_NAME_PATTERNS_H

#include "common/base/strs.h"
#include "manager/view/view.h"

#define VOLUME_PATTERN_ANY "\x01"

/** volume_pattern_expand() - the pattern of @source, for sw_free(); NULL if it has none. @node may be NULL. */
char *volume_pattern_expand(const char *source, const Swarm__V1__ServiceSpec *spec,
                            const char *service_id, const struct view_node *node);
/** volume_patterns_of() - add the patterns of @s, which may be NULL, to the sorted list @out. With a
 * @node, only the slot number is unknown. */
void volume_patterns_of(const Swarm__V1__Service *s, const struct view_node *node,
                        struct sw_strs *out);
/** volume_pattern_matches() - true if @name is @pattern with a slot number for what is unknown. */
bool volume_pattern_matches(const char *pattern, const char *name);

#endif
