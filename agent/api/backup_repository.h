/* SPDX-License-Identifier: Apache-2.0
 * backup_repository.h - operations on a backup repository, for clients that have its key and for the leader. */
#ifndef SWARM_AGENT_API_BACKUP_REPOSITORY_H
#define SWARM_AGENT_API_BACKUP_REPOSITORY_H

#include "common/rpc/rpc.h"

struct agent_api;
struct api_table;

/** The routes below /snapshots. Those that this node does not serve itself go to its manager. */
extern const struct api_table api_backup_repository;

/** api_backup_method() - the row of SNAPSHOT_METHOD_RUN for the session. @a is borrowed. */
struct sw_rpc_method api_backup_method(struct agent_api *a);

#endif
