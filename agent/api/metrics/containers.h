/* SPDX-License-Identifier: Apache-2.0
 * containers.h - the usage and limits of each running container.
 *
 * The list is made on the loop thread and refers to nothing else, so the other functions may run on
 * any one thread. */
#ifndef SWARM_AGENT_API_METRICS_CONTAINERS_H
#define SWARM_AGENT_API_METRICS_CONTAINERS_H

#include "common/base/buf.h"
#include "common/base/err.h"

struct ctr_table;
struct metrics_containers; /* opaque */

/** metrics_containers_new() - list the running containers of @table. @out: returned; release with
 * metrics_containers_free(). Return: 0; -ENOMEM. */
[[nodiscard]] int metrics_containers_new(struct metrics_containers **out,
                                         const struct ctr_table *table, struct sw_err *err);
void metrics_containers_free(struct metrics_containers *list); /* NULL is legal */
/** metrics_containers_read() - read their cgroups and network counters. Blocks. A container that has
 * gone meanwhile gets no samples, and neither does a value that cannot be read. */
void metrics_containers_read(struct metrics_containers *list);
/** metrics_containers_write() - append what has been read to @out. */
void metrics_containers_write(const struct metrics_containers *list, struct sw_buf *out);

#endif
