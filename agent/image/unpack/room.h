/* SPDX-License-Identifier: Apache-2.0
 * room.h - images never take the last of a disk.
 *
 * A small archive may unpack to more than there is. Managers, containers and the node's own records
 * write on the same disk and fail when it is full, so an image gives up before that. */
#ifndef SWARM_AGENT_IMAGE_UNPACK_ROOM_H
#define SWARM_AGENT_IMAGE_UNPACK_ROOM_H

#include <stdbool.h>

#define ROOM_KEPT_BYTES (256ull << 20) /* but no more than a twentieth of the disk */
#define ROOM_NONE       "the disk is too full for the image"

/** room_is_left() - may an image grow on the file system of @fd? */
bool room_is_left(int fd);

#endif
