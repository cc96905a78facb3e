/* SPDX-License-Identifier: Apache-2.0
 * room.h - find out whether the node has room for a restore, and make room by discarding the present files.
 *
 * After a discard the users stay stopped until room_free(), which follows the commit. If the restore fails
 * instead, the volume itself refuses them (volume_discard_files()). */
#ifndef SWARM_AGENT_API_BACKUP_ROOM_H
#define SWARM_AGENT_API_BACKUP_ROOM_H

#include "agent/api/backup/priv.h"

struct room; /* opaque */

/** room_new() - for one restore. Release with room_free(). */
struct room *room_new(const struct node_backup *b);
/** room_free() - end a request in progress, and let the users start. @r may be NULL. */
void room_free(struct room *r);

/** room_answer() - answer POST /nodes/{id}/restores/{restore}/room, in place of an earlier such request. */
void room_answer(struct room *r, struct http_request *req);
/** room_is_busy() - whether a request is in progress. @r may be NULL. */
bool room_is_busy(const struct room *r);

/** room_usable_bytes() - how much a restore may take on the file system of @path. Any thread. */
uint64_t room_usable_bytes(const char *path);

/** room_check_transfer() - while the files of the volume @name arrive. Return: 0; SW_E_CONFLICT if their disk is
 * almost full. */
[[nodiscard]] int room_check_transfer(const struct node_backup *b, const char *name,
                                      struct sw_err *err);

#endif
