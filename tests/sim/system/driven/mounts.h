/* SPDX-License-Identifier: Apache-2.0
 * mounts.h - the mounts of the containers in the scenario --driven, whatever their specifications are.
 *
 * It replaces volume/tasks.h, which knows only the services of its workload, and uses the same copies. The driver keeps
 * the files: a copy has only a number for its content, which a move takes along. Arguments are borrowed. */
#ifndef SWARM_TESTS_SIM_SYSTEM_DRIVEN_MOUNTS_H
#define SWARM_TESTS_SIM_SYSTEM_DRIVEN_MOUNTS_H

#include <jansson.h>

#include "tests/sim/system/cluster.h"

struct unit;

/** driven_add_image() - the image @name, without a digest, has a VOLUME for each string in @paths. */
void driven_add_image(const char *name, json_t *paths);

/** driven_create() - the container @spec of the task @u is created on @n, after copies_provide(). */
void driven_create(const struct node *n, struct unit *u, const Swarm__V1__ContainerSpec *spec);
/** driven_start() - it starts. */
void driven_start(const struct node *n, const struct unit *u);
/** driven_find_written() - for struct worker_options. */
bool driven_find_written(void *node, const struct worker_task *t, int64_t since_ns,
                         struct sw_strs *out);
/** driven_has_volume() - true if @task has mounted the volume @name on @n. */
bool driven_has_volume(const struct node *n, uint64_t task, const char *name);
/** driven_describe() - add the folders of the tasks of @n to @d. */
void driven_describe(const struct node *n, Swarm__V1__NodeDescription *d);

/** driven_list_mounts() - the number of the content at each target of @task, or 0 if it is empty.
 * Return: an object, for json_decref(). */
json_t *driven_list_mounts(uint64_t task);
/** driven_write() - @task writes to its mount at @target, which gets a number unless it has one. */
void driven_write(uint64_t task, const char *target);

#endif
