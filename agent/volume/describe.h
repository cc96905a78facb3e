/* SPDX-License-Identifier: Apache-2.0
 * describe.h - the volumes in the description that a node sends to the leader. Loop thread only. */
#ifndef SWARM_AGENT_VOLUME_DESCRIBE_H
#define SWARM_AGENT_VOLUME_DESCRIBE_H

#include "agent/volume/volume.h"
#include "common/base/strs.h"

struct volumes_describe_options {
    size_t max_bytes; /* by which the encoded description may grow */
    /** preferred() - append the names to report first, the most important one at the front. Called
     * only if not all volumes fit. Names may be repeated or unknown. */
    void (*preferred)(void *arg, struct sw_strs *names);
    void *arg;
};

/** volumes_describe() - set `volumes`, sorted by name, and `removed_volumes` of @d, which owns them.
 * Return: the number of volumes that did not fit. */
size_t volumes_describe(const struct volumes *all, const struct volumes_describe_options *o,
                        Swarm__V1__NodeDescription *d);

#endif
