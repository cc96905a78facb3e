/* SPDX-License-Identifier: Apache-2.0
 * tasks.h - the writes of simulated containers, and the simulated agent/cluster/mounts, which notices them after
 * a delay or at the end of the container. Tasks that are not of workload.h are ignored. */
#ifndef SWARM_TESTS_SIM_SYSTEM_VOLUME_TASKS_H
#define SWARM_TESTS_SIM_SYSTEM_VOLUME_TASKS_H

#include "tests/sim/system/volume/copies.h"

struct unit;

/** tasks_create() - the container of the task @u is created on @n, after copies_provide().
 * Return: 0; SW_E_CONFLICT if a slot volume is being moved. */
int tasks_create(const struct node *n, struct unit *u, struct sw_err *err);
/** tasks_start() - it starts. Checks V1. */
void tasks_start(const struct node *n, const struct unit *u);
/** tasks_end() - its process ends, and may write first. */
void tasks_end(const struct node *n, uint64_t task);
/** tasks_find_written() - for struct worker_options. An unwritten project volume is deleted soon afterwards. */
bool tasks_find_written(void *node, const struct worker_task *t, int64_t since_ns,
                        struct sw_strs *out);
/** tasks_has_slot_volume() - true if it has mounted the slot volume @name. */
bool tasks_has_slot_volume(const struct node *n, uint64_t task, const char *name);
/** tasks_examine() - let @n notice all writes so far, as before a move. */
void tasks_examine(const struct node *n);
/** tasks_describe() - add the folders of the tasks of @n to @d. */
void tasks_describe(const struct node *n, Swarm__V1__NodeDescription *d);
/** tasks_check_at_rest() - V2 for all running containers, unless a machine is still off. */
void tasks_check_at_rest(void);

#endif
