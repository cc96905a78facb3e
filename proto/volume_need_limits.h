/* SPDX-License-Identifier: Apache-2.0
 * volume_need_limits.h - the limits of the messages in volume_need.proto. */
#ifndef SWARM_PROTO_VOLUME_NEED_LIMITS_H
#define SWARM_PROTO_VOLUME_NEED_LIMITS_H

#define OWN_VOLUMES_MAX     4096 /* entries of OwnVolumes */
#define OWN_VOLUME_NAME_MAX 255  /* bytes */
#define FIND_VOLUMES_MAX    32   /* names of a FindVolumesRequest */

#endif
