/* SPDX-License-Identifier: Apache-2.0
 * pace.h - the rate of a resynchronization or a comparison. Pure.
 *
 * DRBD's own controller fills the queue of the slowest link or disk, so every write waits behind up to
 * 100 ms of copying. This one finds the rate that the path has left by exceeding it for a moment, and
 * takes only half of it while the node's volumes are being written. */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_DECISION_PACE_H
#define SWARM_AGENT_STORAGE_REPLICATION_DECISION_PACE_H

#include <stdbool.h>
#include <stdint.h>

#define PACE_INTERVAL_MS 1000
#define PACE_MIN_KIB     256 /* each is per second; DRBD's minimum is 250 */
#define PACE_FIRST_KIB   1024
#define PACE_MAX_KIB     (1024 * 1024)

struct pace {
    uint32_t rate_kib; /* the limit to set; initialize with PACE_FIRST_KIB */
    unsigned hold;     /* intervals until the next attempt to go faster */
    uint64_t last_kib; /* achieved before the rate was doubled; 0: it was not */
};

/** pace_update() - set the rate for the next interval.
 * @achieved_kib: per second, in the last interval
 * @written:      a volume of this node was written in that interval */
void pace_update(struct pace *p, uint64_t achieved_kib, bool written);

#endif
