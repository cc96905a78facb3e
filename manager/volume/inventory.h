/* SPDX-License-Identifier: Apache-2.0
 * inventory.h - bring the list of copies in a record in line with what the nodes report. Private to
 * this folder and manager/migrate. Pure. */
#ifndef SWARM_MANAGER_VOLUME_INVENTORY_H
#define SWARM_MANAGER_VOLUME_INVENTORY_H

#include "manager/volume/batch.h"
#include "manager/volume/holders.h"

/** volume_inventory_open() - like volume_batch_edit(), but a new record lists the reported copies. */
Swarm__V1__Volume *volume_inventory_open(struct volume_batch *b, const struct volume_holders *h,
                                         const char *name);
/** volume_inventory_update() - add, lose, recognize and forget copies of the volume @name. It is
 * idempotent. A volume without a record gets one only if it is being moved. */
void volume_inventory_update(struct volume_batch *b, const struct volume_holders *h,
                             const char *name);

#endif
