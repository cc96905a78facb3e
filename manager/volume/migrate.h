/* SPDX-License-Identifier: Apache-2.0
 * migrate.h - convert the slot records that leaders below feature level 8 write. Private to this folder.
 *
 * Such a leader deletes the records of volumes, which it does not understand, and relies on the slot
 * records. These are therefore kept, and follow the current copy, until all managers are upgraded. Pure. */
#ifndef SWARM_MANAGER_VOLUME_MIGRATE_H
#define SWARM_MANAGER_VOLUME_MIGRATE_H

#include "manager/volume/inventory.h"

/** volume_migrate_import() - bind the slot of @old to its copies, unless it is bound already. */
void volume_migrate_import(struct volume_batch *b, const struct volume_holders *h,
                           const Swarm__V1__Volume *old);
/** volume_migrate_retire() - once its import is stored, add to @x the deletion or correction of the slot record @o. */
void volume_migrate_retire(const struct view *v, const struct view_object *o, struct txn *x);

#endif
