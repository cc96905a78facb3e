/* SPDX-License-Identifier: Apache-2.0
 * sealer.h - the cluster's data keys as consensus' encryption at rest.
 *
 * Consensus seals snapshots on a worker thread while the loop may add a key: a key that is here
 * never changes or goes. What is sealed is bound to its cluster and to its place in the log. */
#ifndef SWARM_MANAGER_KEYS_SEALER_H
#define SWARM_MANAGER_KEYS_SEALER_H

#include "common/base/id.h"
#include "manager/consensus/consensus.h"
#include "manager/keys/keyring.h"

struct sealer; /* opaque, secret */

/** sealer_new() - one without keys. @out: returned, release with sealer_free() after consensus was
 * closed. Return: 0, -ENOMEM. */
int sealer_new(struct sealer **out, const struct sw_id *cluster, struct sw_err *err);
void sealer_free(struct sealer *s); /* wipes */
/** sealer_learn() - all keys of @ring (copied) open from now on, and its last one seals.
 * Return: 0; -ENOMEM: it seals as before. */
int sealer_learn(struct sealer *s, const Swarm__V1__Keyring *ring, struct sw_err *err);
/** sealer_hooks() - for consensus_options; they borrow @s, which must have a key. */
struct consensus_seal sealer_hooks(struct sealer *s);

#endif
