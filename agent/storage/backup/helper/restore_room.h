/* SPDX-License-Identifier: Apache-2.0
 * restore_room.h - make sure that a node has room for a restore, before the transfer begins. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_RESTORE_ROOM_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_RESTORE_ROOM_H

#include "agent/storage/backup/helper/operation.h"
#include "common/backup/messages.h"

/**
 * restore_room_prepare() - ask the node, and let it discard the present files if the request allows that
 * @restore_path: the route /nodes/{id}/restores/{restore}
 * @volumes:      those that are about to be transferred
 * @discarded:    returned, also on failure: the names of those whose files are discarded, for a message; or NULL
 *
 * Nothing is discarded until each of them has been read from the repository without an error.
 * Return: 0; SW_E_CONFLICT for lack of room; the errors of engine_send() and item_verify().
 */
int restore_room_prepare(struct operation *op, const char *restore_path,
                         Swarm__V1__BackupRequestVolume *const *volumes, size_t n, char **discarded,
                         struct sw_err *err);
/** restore_room_ask() - send @request to the route @path. @answer: returned. Return: as engine_send(). */
int restore_room_ask(struct operation *op, const char *path, Swarm__V1__RoomRequest *request,
                     Swarm__V1__RoomReply **answer, struct sw_err *err);

#endif
