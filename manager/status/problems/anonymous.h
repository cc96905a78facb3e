/* SPDX-License-Identifier: Apache-2.0
 * anonymous.h - services that have data in anonymous volumes. Pure.
 *
 * The nodes report such volumes. The index here finds those nodes by the name of the service. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_ANONYMOUS_H
#define SWARM_MANAGER_STATUS_PROBLEMS_ANONYMOUS_H

#include "common/base/buf.h"
#include "manager/view/view.h"

struct anonymous_index { /* {0} is empty. The members are private. */
    struct sw_map by_service;
};

/** anonymous_index_note() - the node @key has changed from @before to @after; either may be NULL.
 * @mark is called with the name of each service that this may affect, and may be NULL. */
void anonymous_index_note(struct anonymous_index *x, uint64_t key, const Swarm__V1__Node *before,
                          const Swarm__V1__Node *after, void (*mark)(void *arg, const char *name),
                          void *arg);
/** anonymous_index_load() - add all nodes of @v to an empty index. */
void anonymous_index_load(struct anonymous_index *x, const struct view *v);
/** anonymous_index_has() - true if a node reports data of @service. */
bool anonymous_index_has(const struct anonymous_index *x, const Swarm__V1__Service *service);
/** anonymous_index_fini() - free its memory and leave it empty. */
void anonymous_index_fini(struct anonymous_index *x);

/** anonymous_describe() - append the paths of @s that hold such data, the line to add for each, and the
 * volumes. The time is proportional to the entries of the nodes that have them.
 * Return: since when this index has known of the data, in ns; 0 if there is no problem. */
uint64_t anonymous_describe(const struct anonymous_index *x, const struct view *v,
                            const struct view_service *s, struct sw_buf *out);

/** anonymous_has_other_mount() - true if @task, which may be NULL, mounts something else than an anonymous
 * volume at @target. */
bool anonymous_has_other_mount(const Swarm__V1__TaskSpec *task, const char *target);

#endif
