/* SPDX-License-Identifier: Apache-2.0
 * task_places.h - find the paths of the host and the slot volumes that a task can write to.
 * Private to the folder. It blocks only on the state directory, when it meets a new volume. */
#ifndef SWARM_AGENT_CLUSTER_MOUNTS_TASK_PLACES_H
#define SWARM_AGENT_CLUSTER_MOUNTS_TASK_PLACES_H

#include "agent/cluster/mounts/place.h"

struct path_changes;
struct scanner;
struct sw_strs;
struct volumes;
struct worker_task;

struct task_places {
    struct sw_map *places; /* all borrowed */
    struct path_changes *changes;
    struct scanner *scanner;
    struct volumes *volumes;
};

/** task_places_list() - add or update the places of @t, and mark them as listed. */
void task_places_list(struct task_places *f, const struct worker_task *t);
/** task_places_may_start() - @t is about to start: take the checksums of its paths of the host, or count them as
 * changed if @timed_out. Return: false while that is in progress. */
bool task_places_may_start(struct task_places *f, const struct worker_task *t, bool timed_out);
/** task_places_find_written() - implements worker_options.find_written. The table must have the named volumes of @t. */
bool task_places_find_written(struct task_places *f, const struct worker_task *t, int64_t since_ns,
                              struct sw_strs *out);
/** task_places_list_data() - implements worker_options.list_data. */
bool task_places_list_data(struct task_places *f, const struct worker_task *t, struct sw_strs *out);

#endif
