/* SPDX-License-Identifier: Apache-2.0
 * task_places.h - find the paths of the host and the anonymous volumes that a task can write to.
 * Private to the folder. It blocks only on the state directory, when it meets a new volume or image. */
#ifndef SWARM_AGENT_CLUSTER_MOUNTS_TASK_PLACES_H
#define SWARM_AGENT_CLUSTER_MOUNTS_TASK_PLACES_H

#include "agent/cluster/mounts/place.h"

struct ctr_info;
struct path_changes;
struct image_store;
struct scanner;
struct sw_err;
struct sw_strs;
struct volumes;
struct worker_task;

struct task_places {
    struct sw_map *places; /* all borrowed */
    struct path_changes *changes;
    struct scanner *scanner;
    const struct image_store *images;
    struct volumes *volumes;
    struct sw_map image_volumes; /* a cache by image ID; starts as {0} */
};

/** task_places_list() - add or update the places of @t, and mark them as listed. */
void task_places_list(struct task_places *f, const struct worker_task *t);
/** task_places_may_start() - @t is about to start: take the checksums of its paths of the host, or count them as
 * changed if @timed_out. Return: false while that is in progress. */
bool task_places_may_start(struct task_places *f, const struct worker_task *t, bool timed_out);
/** task_places_keep() - the container of @t is about to be removed: keep its anonymous volumes.
 * Return: 0; -errno if one is still in the bundle. */
int task_places_keep(struct task_places *f, const struct worker_task *t, struct sw_err *err);
/** task_places_trim_cache() - forget the images that no task has had since the last call. After two
 * calls in a row, the cache holds no memory. */
void task_places_trim_cache(struct task_places *f);

#endif
