/* SPDX-License-Identifier: Apache-2.0
 * resource_wait.h - keeps two tasks from running with the same named generic resource.
 *
 * The scheduler assigns such a resource to one task at a time. But the managers can declare a task
 * ended while its process is still running, as when they reject it or give up its node, so the node
 * makes the final check.
 *
 * A task holds its resources from just before its start until it is ending and has no process. The
 * wait has no deadline of its own: the holder is killed after its stop grace period, and a process
 * that survives SIGKILL still has the device open. Nothing is stored, because after a restart of
 * swarmd the holders are the tasks that have a process. Private to the folder; loop thread only. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_RESOURCE_WAIT_H
#define SWARM_AGENT_CLUSTER_WORKER_RESOURCE_WAIT_H

#include <stdbool.h>

struct unit;

/** resource_wait_check() - call before task_step(): if @u is about to start, let it take its
 * resources or block it. Return: true if it is blocked. */
bool resource_wait_check(struct unit *u);

/** resource_wait_update() - note whether @u has a process, or has ended. Tasks that waited for it
 * are run in a later loop iteration. */
void resource_wait_update(struct unit *u);

/** resource_wait_remove() - @u neither holds nor waits for resources any more. */
void resource_wait_remove(struct unit *u);

#endif
