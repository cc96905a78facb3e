/* SPDX-License-Identifier: Apache-2.0
 * pb_limits.h - size limits of messages that both the sender and the receiver must know. */
#ifndef SWARM_PROTO_PB_LIMITS_H
#define SWARM_PROTO_PB_LIMITS_H

#define DESCRIPTION_BYTES_MAX (64 * 1024) /* an encoded NodeDescription */

#define DESCRIPTION_REMOVED_VOLUMES_MAX 64  /* entries of NodeDescription.removed_volumes */
#define VOLUME_IDENTITY_BYTES_MAX       256 /* encoded; leaves room for fields of later builds */
#define VOLUME_IDENTITY_NAMES_MAX       160 /* bytes of its service and target together */

#endif
