/* SPDX-License-Identifier: Apache-2.0
 * preference.h - the groups into which placement preferences divide the nodes. Pure. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_PREFERENCE_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_PREFERENCE_H

#include <stddef.h>
#include <stdint.h>

#include "swarm/v1/objects.pb-c.h"

#define PLACE_PREFERENCES_MAX 15

/** preference_value() - the value that node @n has for the label in @descriptor, borrowed from @n;
 * "" if it has none; NULL if @descriptor names no label, in which case it is ignored. */
const char *preference_value(const char *descriptor, const Swarm__V1__Node *n);

/** preference_levels() - the number of preferences in @p that count. @p may be NULL. */
size_t preference_levels(const Swarm__V1__Placement *p);

/** preference_group() - a hash that is the same for the nodes that agree in the preferences 0 to
 * @level of @p. @level is less than preference_levels(). */
uint64_t preference_group(const Swarm__V1__Placement *p, size_t level, const Swarm__V1__Node *n);

#endif
