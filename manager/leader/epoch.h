/* SPDX-License-Identifier: Apache-2.0
 * epoch.h - when the overlay's keys are replaced. Pure.
 *
 * How it works. Make before break: a packet is never sent under a key that its receiver lacks.
 *
 *   ANNOUNCED  the secret is in the cluster object; each node makes a key and publishes its half
 *      |  every node that is up has published, or EPOCH_WAIT_NS are over
 *   KNOWN      nodes are told all halves, install receiving state and acknowledge
 *      |  every node that is up has acknowledged, or EPOCH_WAIT_NS are over
 *   SENT WITH  nodes send with it; the one before is still received
 *      |  EPOCH_KEEP_NS are over and every node that is up has acknowledged
 *   ALONE      the one before is gone from the cluster; nodes wipe their private halves
 *      |  the period is over, or somebody asked (Cluster.rotate_epoch)
 *   a new one is ANNOUNCED; whatever is older than the one in use goes at the latest now
 *
 * All of it is in the cluster object: a new leader goes on where the old one was. At most two
 * epochs live. A node without any key (its data plane does not run) is not waited for. Source:
 * SwarmKit manager/keymanager/keymanager.go (12 h). */
#ifndef SWARM_MANAGER_LEADER_EPOCH_H
#define SWARM_MANAGER_LEADER_EPOCH_H

#include "manager/view/txn.h"
#include "manager/view/view.h"

#define EPOCH_PERIOD_NS (12 * 3600 * 1000000000ll)
#define EPOCH_WAIT_NS   60000000000ll
#define EPOCH_KEEP_NS   300000000000ll

/** epoch_announce() - append a new epoch to @c. A cluster's first epoch is in use at once. */
void epoch_announce(Swarm__V1__Cluster *c, int64_t now_ns, const struct txn_random *rnd);

/** epoch_step() - one look. @x: gets the changed cluster, if any; @rnd: makes the secrets.
 * Return: when to look again, in the same clock; 0: never, without a change. */
int64_t epoch_step(const struct view *v, int64_t now_ns, const struct txn_random *rnd,
                   struct txn *x);

#endif
