/* SPDX-License-Identifier: Apache-2.0
 * restore_volumes.h - the transfer for "swarm volume restore" (manager/backup/volume_restore). */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_RESTORE_VOLUMES_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_RESTORE_VOLUMES_H

#include "agent/storage/backup/helper/operation.h"
#include "common/backup/messages.h"

#define RESTORE_COMMIT_S 3900 /* longer than a node waits for its containers to stop */

/** restore_volumes() - stage the Volumes (each with a Name, and an Item unless it is Empty) on the node Target, and
 * commit them under the ID Restore. It may be repeated. The result is the node's reply to the commit. */
operation_fn restore_volumes;

/** restore_room_ask() - send @request to the route @path. @answer: returned. Return: as engine_send(). */
[[nodiscard]] int restore_room_ask(struct operation *op, const char *path,
                                   Swarm__V1__RoomRequest *request, Swarm__V1__RoomReply **answer,
                                   struct sw_err *err);

#endif
