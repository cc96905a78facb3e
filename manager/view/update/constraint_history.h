/* SPDX-License-Identifier: Apache-2.0
 * constraint_history.h - tell a placement constraint that a user has just added from one that a rollback
 * or a repeated deploy has brought back. Only the former may change which copy of a volume is used.
 *
 * A deploy reaches the API as an ordinary update. For a service of a stack, a constraint therefore counts
 * as brought back if the service has had it before. Service.former_constraints has the hashes of the
 * last CONSTRAINT_HISTORY_MAX that were removed. Pure. */
#ifndef SWARM_MANAGER_VIEW_UPDATE_CONSTRAINT_HISTORY_H
#define SWARM_MANAGER_VIEW_UPDATE_CONSTRAINT_HISTORY_H

#include <stdbool.h>

#include "swarm/v1/objects.pb-c.h"

#define CONSTRAINT_HISTORY_MAX 64

/** constraint_history_adds_new() - true if an update of @was to @next adds constraints, and all of them are new. */
bool constraint_history_adds_new(const Swarm__V1__Service *was, const Swarm__V1__ServiceSpec *next);

/** constraint_history_record() - record the change from @was in @edit, a copy of it with a new
 * specification. Service.constraints_restored is set when a constraint is brought back, and cleared when new ones replace it. */
void constraint_history_record(Swarm__V1__Service *edit, const Swarm__V1__Service *was,
                               bool rollback);

#endif
