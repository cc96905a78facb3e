/* SPDX-License-Identifier: Apache-2.0
 * inventory.h - bring the list of copies in a record in line with what the nodes report. A report never gives
 * a volume a home, nor another one. Private to this folder and manager/migrate. Pure. */
#ifndef SWARM_MANAGER_VOLUME_INVENTORY_H
#define SWARM_MANAGER_VOLUME_INVENTORY_H

#include "manager/volume/batch.h"
#include "manager/volume/holders.h"

/** volume_inventory_add() - add the copies that the nodes report and @record lacks. */
void volume_inventory_add(const struct volume_batch *b, const struct volume_holders *h,
                          Swarm__V1__Volume *record);
/** volume_inventory_open() - like volume_batch_edit(), but a new record lists the reported copies. */
Swarm__V1__Volume *volume_inventory_open(struct volume_batch *b, const struct volume_holders *h,
                                         const char *name);
/** volume_inventory_update() - add, lose, find and forget copies of the volume @name. It is
 * idempotent. A volume without a record gets one only if it is being moved. */
void volume_inventory_update(struct volume_batch *b, const struct volume_holders *h,
                             const char *name);

#endif
