/* SPDX-License-Identifier: Apache-2.0
 * sealer.h - encrypt Raft log entries and snapshots with the cluster's data keys.
 *
 * Snapshots are encrypted on a worker thread while the loop may be adding a key. This is safe
 * without locks because a key is never changed or removed once it is added. Ciphertext is bound to
 * its cluster and to its position in the log. */
#ifndef SWARM_MANAGER_TRUST_KEYS_SEALER_H
#define SWARM_MANAGER_TRUST_KEYS_SEALER_H

#include "common/base/id.h"
#include "manager/state/consensus/consensus.h"
#include "manager/trust/keys/keyring.h"

struct sealer; /* opaque; holds secrets */

/** sealer_new() - create a sealer without keys. Release it with sealer_free(), after consensus
 * has been closed. */
struct sealer *sealer_new(const struct sw_id *cluster);
void sealer_free(struct sealer *s); /* also wipes the keys */
/** sealer_learn() - add copies of all keys of @ring for decryption, and encrypt with its last key
 * from now on.
 * Return: 0; -ENOMEM, in which case the encryption key is unchanged. */
[[nodiscard]] int sealer_learn(struct sealer *s, const Swarm__V1__Keyring *ring,
                               struct sw_err *err);
/** sealer_hooks() - the callbacks for consensus_options. They borrow @s, which must have a key. */
struct consensus_seal sealer_hooks(struct sealer *s);

#endif
