/* SPDX-License-Identifier: Apache-2.0
 * load.h - the usage that tasks report: either none, or four times their autoscaling target. */
#ifndef SWARM_TESTS_SIM_SYSTEM_COMBINATION_LOAD_H
#define SWARM_TESTS_SIM_SYSTEM_COMBINATION_LOAD_H

#include <stdbool.h>

struct container_stats;

void load_set(bool busy);
/** load_read_cgroup() - the counters of any running task. */
void load_read_cgroup(struct container_stats *out);

#endif
