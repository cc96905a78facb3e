/* SPDX-License-Identifier: Apache-2.0
 * manager_removed.h - how swarmd learns that swarm-manager has exited because of a demotion. */
#ifndef SWARM_COMMON_RULES_NODE_MANAGER_REMOVED_H
#define SWARM_COMMON_RULES_NODE_MANAGER_REMOVED_H

/* An empty file in the manager's run directory. A manager that was removed from Raft creates it
 * before it closes its control socket, and swarmd deletes it. An exit status would not reach a
 * swarmd that has adopted the process. */
#define SW_MANAGER_REMOVED_FILE "removed"

#endif
