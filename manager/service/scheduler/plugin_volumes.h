/* SPDX-License-Identifier: Apache-2.0
 * plugin_volumes.h - an index of the volumes that nodes report as those of plugins.
 *
 * A mount need not name a driver, as with an external volume of a stack. A node that lacks such a
 * volume would create an empty local one, so the filters keep the task away from it. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_PLUGIN_VOLUMES_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_PLUGIN_VOLUMES_H

#include <stdbool.h>

#include "common/base/map.h"
#include "swarm/v1/objects.pb-c.h"

struct plugin_volume_index { /* {0} is empty */
    struct sw_map by_name;
    struct sw_map by_node;
};

/** plugin_volume_index_put() - replace the volumes of the node with the key @node by those in @d, which
 * may be NULL. Return: whether the set of all names has changed. */
bool plugin_volume_index_put(struct plugin_volume_index *x, uint64_t node,
                             const Swarm__V1__NodeDescription *d);
/** plugin_volume_index_has() - whether any node reports a plugin's volume @name. */
bool plugin_volume_index_has(const struct plugin_volume_index *x, const char *name);
void plugin_volume_index_fini(struct plugin_volume_index *x);

#endif
