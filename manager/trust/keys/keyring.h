/* SPDX-License-Identifier: Apache-2.0
 * keyring.h - the keys that encrypt the cluster state at rest, and how they are rotated safely.
 *
 * Data keys encrypt ("seal") the Raft log and snapshots; all managers store the same ciphertext. A
 * new data key cannot be distributed through the log, because the old key would decrypt it. Instead
 * each manager sends its keyring at the start of every Raft stream, and again whenever it changes.
 * Three rules keep all data readable:
 * 1. A manager writes a key to disk before it encrypts with it, sends it, or accepts the next
 *    message. So a manager that has ciphertext also has its key, after any crash or absence.
 * 2. No key is ever dropped, because a log or snapshot may stay on a disk indefinitely.
 * 3. Merging keyrings gives the same result in any order. A rotation therefore needs no consensus,
 *    and two managers that both think they are the leader do no harm.
 *
 * Unlock keys protect the keyring on disk (autolock). A new one is committed through the log,
 * encrypted with a new data key, and becomes `latest`. It becomes `shown` once a user has fetched
 * it. Either key unlocks a manager, and while `shown` is empty no key is needed. A crash therefore
 * never leaves a manager locked with a key that nobody has seen.
 *
 * A function that fails may leave the keyring partly changed, so work on a copy. */
#ifndef SWARM_MANAGER_TRUST_KEYS_KEYRING_H
#define SWARM_MANAGER_TRUST_KEYS_KEYRING_H

#include <stdbool.h>

#include "common/base/alloc.h"
#include "common/base/err.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define KEYRING_KEYS_MAX 8000 /* one per day for 20 years; 45 bytes each */

/**
 * keyring_first() - create the keyring of a new cluster, with one data key
 * @out: returned; release with keyring_free()
 * @key: copied; NULL to generate a random key
 *
 * Return: 0; the errors of keyring_check().
 */
[[nodiscard]] int keyring_first(Swarm__V1__Keyring **out, const ProtobufCBinaryData *key,
                                struct sw_err *err);
void keyring_free(Swarm__V1__Keyring *ring); /* also wipes the keys */
SW_DEFINE_CLEANUP(keyring_free, Swarm__V1__Keyring *);

/** keyring_check() - validate a keyring that was read or received, before any other function uses
 * it.
 * Return: 0; SW_E_CORRUPT; SW_E_UNSUPPORTED if its cluster needs a later release. */
[[nodiscard]] int keyring_check(const Swarm__V1__Keyring *ring, struct sw_err *err);
/** keyring_merge() - merge a copy of @other into @ring. */
void keyring_merge(Swarm__V1__Keyring *ring, const Swarm__V1__Keyring *other);

/** keyring_sealing() - the current data key, which encrypts new data. Borrowed. */
const Swarm__V1__SealKey *keyring_sealing(const Swarm__V1__Keyring *ring);
/** keyring_rotate() - generate a new current data key, with no holders yet.
 * Return: 0; SW_E_EXHAUSTED at KEYRING_KEYS_MAX. */
[[nodiscard]] int keyring_rotate(Swarm__V1__Keyring *ring, struct sw_err *err);
/** keyring_add_holders() - record that these @n Raft members receive the current data key. */
void keyring_add_holders(Swarm__V1__Keyring *ring, const uint64_t *members, size_t n);
bool keyring_has_holder(const Swarm__V1__Keyring *ring, uint64_t member);

/** keyring_commit() - record the unlock key that was committed to the log (copied; may be NULL). An
 * older generation is ignored, because the log is replayed at every start. */
void keyring_commit(Swarm__V1__Keyring *ring, const Swarm__V1__UnlockKey *key);
/** keyring_show() - record that a user has fetched the latest unlock key. */
void keyring_show(Swarm__V1__Keyring *ring);

/* Return: true if @key enables autolock. Here and below, @key may be NULL. */
static inline bool keyring_locks(const Swarm__V1__UnlockKey *key)
{
    return key != NULL && key->key.len > 0;
}

static inline uint64_t keyring_generation(const Swarm__V1__UnlockKey *key)
{
    return key != NULL ? key->generation : 0;
}

#endif
