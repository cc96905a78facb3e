/* SPDX-License-Identifier: Apache-2.0
 * untied.h - volumes whose files are not data, such as logs. Pure.
 *
 * Such a volume has a home, so the tasks that mount it run together and an update finds the files. But the home stays
 * free, as if nothing had been written, and the copies that are left behind hold nothing. */
#ifndef SWARM_MANAGER_VOLUME_LOGS_UNTIED_H
#define SWARM_MANAGER_VOLUME_LOGS_UNTIED_H

#include "manager/volume/batch.h"

/** volume_untied_update() - set @record->ties_nothing if all of its users that write have LOCAL_NOT_DATA, and clear it if
 * one has not. It is not set while a user is gone, because that may have written data. If it is set, no copy has data
 * afterwards. When it is cleared, the copies that were left behind become diverged. */
void volume_untied_update(const struct volume_batch *b, Swarm__V1__Volume *record);
/** volume_ties_nothing() - that field of the stored record of @name; false if there is none. */
bool volume_ties_nothing(const struct view *v, const char *name);

#endif
