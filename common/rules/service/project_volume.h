/* SPDX-License-Identifier: Apache-2.0
 * project_volume.h - how a node tells the leader that it has deleted an unwritten project volume. */
#ifndef SWARM_COMMON_RULES_SERVICE_PROJECT_VOLUME_H
#define SWARM_COMMON_RULES_SERVICE_PROJECT_VOLUME_H

/* The entry of NodeDescription.removed_volumes for the copy @id. The ID itself means that a user has removed it. */
#define SW_REMOVED_UNWRITTEN(id) (~(id))

#endif
