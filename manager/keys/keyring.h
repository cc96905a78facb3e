/* SPDX-License-Identifier: Apache-2.0
 * keyring.h - the keys of a cluster's state, and how they change without losing any of it.
 *
 * Data keys. All managers store the same sealed bytes. A new key can't come through the log, where
 * the old one would open it. So managers send their keyring over each Raft stream ahead of anything
 * else, and again when it has changed. Three rules keep everything readable:
 *  - A key is on a manager's disk before it seals with it, sends it, or takes the next message.
 *    So whoever has sealed bytes has their key, after any crash and any time away.
 *  - No key is ever dropped: a log or snapshot may stay on a disk for any time.
 *  - Keyrings merge to the same whatever the order, so that a change needs no consensus, and two
 *    managers that both believe they lead do no harm.
 *
 * Unlock keys. A new one is committed through the log, under a new data key, and becomes `latest`.
 * It becomes `shown` when a user has fetched it. A disk opens with either, and with none while
 * `shown` is empty: a crash never leaves it locked with a key that nobody has seen.
 *
 * A keyring that a function failed on is half changed: work on a copy. */
#ifndef SWARM_MANAGER_KEYS_KEYRING_H
#define SWARM_MANAGER_KEYS_KEYRING_H

#include <stdbool.h>

#include "common/base/alloc.h"
#include "common/base/err.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define KEYRING_KEYS_MAX 8000 /* one a day for 20 years; 45 bytes each */

/** keyring_first() - with a cluster's first key alone. @key: copied; NULL: a fresh one.
 * @out: returned, release with keyring_free(). Return: 0; as keyring_check(); -ENOMEM. */
int keyring_first(Swarm__V1__Keyring **out, const ProtobufCBinaryData *key, struct sw_err *err);
void keyring_free(Swarm__V1__Keyring *ring); /* wipes */
SW_DEFINE_CLEANUP(keyring_free, Swarm__V1__Keyring *);

/** keyring_check() - for one that was read or received, before any other function gets it.
 * Return: 0; SW_E_CORRUPT; SW_E_UNSUPPORTED: of a feature level that this build does not know. */
int keyring_check(const Swarm__V1__Keyring *ring, struct sw_err *err);
/** keyring_merge() - add to @ring what @other (copied) knows. Return: 0, -ENOMEM. */
int keyring_merge(Swarm__V1__Keyring *ring, const Swarm__V1__Keyring *other, struct sw_err *err);

/** keyring_sealing() - the key that seals; borrowed. */
const Swarm__V1__SealKey *keyring_sealing(const Swarm__V1__Keyring *ring);
/** keyring_rotate() - a fresh key seals, which nobody holds yet. Only builds of SW_LEVEL_ROTATION
 * can follow. Return: 0; SW_E_EXHAUSTED at KEYRING_KEYS_MAX; -ENOMEM. */
int keyring_rotate(Swarm__V1__Keyring *ring, struct sw_err *err);
/** keyring_add_holders() - these @n Raft members get the key that seals. Return: 0, -ENOMEM. */
int keyring_add_holders(Swarm__V1__Keyring *ring, const uint64_t *members, size_t n,
                        struct sw_err *err);
bool keyring_has_holder(const Swarm__V1__Keyring *ring, uint64_t member);

/** keyring_commit() - the log has @key (copied; NULL: none). An older one than known changes
 * nothing: each start replays the log. Return: 0, -ENOMEM. */
int keyring_commit(Swarm__V1__Keyring *ring, const Swarm__V1__UnlockKey *key, struct sw_err *err);
/** keyring_show() - a user has the latest unlock key. Return: 0, -ENOMEM. */
int keyring_show(Swarm__V1__Keyring *ring, struct sw_err *err);

/* Of an unlock key, which may be NULL. */
static inline bool keyring_locks(const Swarm__V1__UnlockKey *key)
{
    return key != NULL && key->key.len > 0;
}

static inline uint64_t keyring_generation(const Swarm__V1__UnlockKey *key)
{
    return key != NULL ? key->generation : 0;
}

#endif
