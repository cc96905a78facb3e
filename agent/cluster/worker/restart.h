/* SPDX-License-Identifier: Apache-2.0
 * restart.h - restart the container of a task without ending the task. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_RESTART_H
#define SWARM_AGENT_CLUSTER_WORKER_RESTART_H

#include "agent/cluster/worker/worker.h"

/** worker_restart_container() - task_restart() for the task whose container has the full ID @container_id, if
 * there is one. The stop begins in a later iteration of the loop. */
void worker_restart_container(struct worker *w, const char *container_id);

#endif
