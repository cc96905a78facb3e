/* SPDX-License-Identifier: Apache-2.0
 * parts.h - the parts of data_check(). Private to this folder.
 *
 * For these, the specification in c->next has annotations with a name, and the mode of the service. */
#ifndef SWARM_MANAGER_STORAGE_CHECK_PARTS_H
#define SWARM_MANAGER_STORAGE_CHECK_PARTS_H

#include "manager/storage/check/check.h"

#define CHECK_SLOTS_MAX  64
#define CHECK_MOUNTS_MAX 32
#define CHECK_LINES_MAX  24

/** check_warn() - add @line (owned) unless @a has it already or is full. Return: the stored line, or
 * the last one of a full answer; NULL for a repeated one. */
const char *check_warn(struct data_answer *a, char *line);
/** check_is_declared() - true if the labels of @spec say that its tasks may leave the mount at @target. */
bool check_is_declared(const Swarm__V1__ServiceSpec *spec, const char *target, bool is_host_path);

void check_sharing(const struct data_change *c, const Swarm__V1__Service *stored,
                   struct data_answer *a);

void check_former_volumes(const struct data_change *c, struct data_answer *a);
void check_task_mounts(const struct data_change *c, struct data_answer *a);
void check_service_removal(const struct data_change *c, struct data_answer *a);
void check_node_mounts(const struct data_change *c, struct data_answer *a);
void check_node_update(const struct data_change *c, struct data_answer *a);
void check_node_removal(const struct data_change *c, struct data_answer *a);

#endif
