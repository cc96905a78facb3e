/* SPDX-License-Identifier: Apache-2.0
 * volume_hold.h - delay the creation of sandboxes with a volume whose directory is about to be replaced.
 *
 * The prepare operation of such a container waits in CTR_RESOLVING. Holds are counted, and end with swarmd. */
#ifndef SWARM_AGENT_CONTAINER_VOLUME_HOLD_H
#define SWARM_AGENT_CONTAINER_VOLUME_HOLD_H

#include "agent/container/ctr.h"

/** ctr_table_hold_volume() - @name: copied. Existing sandboxes are not affected. */
void ctr_table_hold_volume(struct ctr_table *table, const char *name);
/** ctr_table_release_volume() - end one hold, and continue the prepare operations that have waited. */
void ctr_table_release_volume(struct ctr_table *table, const char *name);

#endif
