/* SPDX-License-Identifier: Apache-2.0
 * exhaustion.h - the node problems "process-limit" and "oom-kill", which name containers. */
#ifndef SWARM_AGENT_CONTAINER_MONITOR_EXHAUSTION_H
#define SWARM_AGENT_CONTAINER_MONITOR_EXHAUSTION_H

struct ctr_table;

/** ctr_table_check_exhaustion() - set or clear both problems, and update the limits of
 * agent/sandbox/process_limit.h. Call it on the loop every few seconds. It reads the containers'
 * cgroups only after adoption or an OOM kill, or while the node has few free processes. */
void ctr_table_check_exhaustion(struct ctr_table *table);

#endif
