/* SPDX-License-Identifier: Apache-2.0
 * backup.h - this node's part in backing up and restoring volumes: routes for the leader. Loop thread only. */
#ifndef SWARM_AGENT_API_BACKUP_BACKUP_H
#define SWARM_AGENT_API_BACKUP_BACKUP_H

#include "agent/api/api.h"

struct node_backup; /* opaque */

/** node_backup_new() - add the routes to @a->task_router. @a is borrowed. @out: returned; release with
 * node_backup_free() when the loop has ended. Return: 0; -ENOMEM. */
[[nodiscard]] int node_backup_new(struct node_backup **out, const struct agent_api *a,
                                  struct sw_err *err);
void node_backup_free(struct node_backup *b);

/** node_backup_start() - after adoption, run the "after" commands that an earlier swarmd still owed. */
void node_backup_start(struct node_backup *b);
/** node_backup_stop() - end all operations, after agent/storage/replication has stopped and while the containers
 * and volumes still exist. */
void node_backup_stop(struct node_backup *b);

#endif
