/* SPDX-License-Identifier: Apache-2.0
 * shortage.h - which resources a node lacks for a task, and how much of them is free. Pure.
 *
 * "Free" means not reserved by other tasks. It says nothing about what those tasks really use. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_SHORTAGE_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_SHORTAGE_H

#include "manager/service/scheduler/filter.h"

/** shortage_describe() - append each resource that @node lacks, as in "needs 4GiB memory, 1.5GiB of
 * 8GiB free". */
void shortage_describe(const struct filter_run *f, uint32_t node, struct sw_buf *out);

/**
 * shortage_summarize() - append what is lacking on the nodes that FILTER_RESOURCES rejects
 * @first, @end: the range of node indexes to consider; @end is excluded
 *
 * The text is ": needs 4GiB memory; at most 1.5GiB memory free", or nothing if there is no such
 * node.
 *
 * Return: the length of @out before the free amounts, which change more often than the rest.
 */
size_t shortage_summarize(const struct filter_run *f, uint32_t first, uint32_t end,
                          struct sw_buf *out);

#endif
