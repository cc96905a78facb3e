/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/trust/keys/keyring.h"

#include <string.h>

#include "common/base/array.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/crypto/secret.h"
#include "common/crypto/token.h"
#include "common/rules/node/release.h"
#include "proto/pb.h"

static void wipe(ProtobufCBinaryData *key)
{
    if (key->len > 0)
        sw_wipe(key->data, key->len);
}

/* ---- data keys ---- */

static int compare(const Swarm__V1__SealKey *a, const Swarm__V1__SealKey *b)
{
    if (a->generation != b->generation)
        return a->generation < b->generation ? -1 : 1;
    if (a->id != b->id)
        return a->id < b->id ? -1 : 1;
    return memcmp(a->key.data, b->key.data, SW_KEY_BYTES);
}

static void insert(Swarm__V1__Keyring *ring, size_t at, const Swarm__V1__SealKey *key)
{
    Swarm__V1__SealKey *copy = pb_clone(key);

    pb_add(&ring->n_keys, &ring->keys, copy);
    for (size_t i = ring->n_keys - 1; i > at; i--)
        ring->keys[i] = ring->keys[i - 1];
    ring->keys[at] = copy;
}

/* If @bytes is NULL, a random key is generated. */
static void append(Swarm__V1__Keyring *ring, uint32_t id, const ProtobufCBinaryData *bytes)
{
    Swarm__V1__SealKey key = SWARM__V1__SEAL_KEY__INIT;
    uint8_t fresh[SW_KEY_BYTES];

    sw_random(fresh, sizeof(fresh));
    key.generation = ring->n_keys > 0 ? keyring_sealing(ring)->generation + 1 : 1;
    key.id = id;
    key.key = bytes != NULL ? *bytes : (ProtobufCBinaryData){ sizeof(fresh), fresh };
    insert(ring, ring->n_keys, &key);
    sw_wipe(fresh, sizeof(fresh));
}

const Swarm__V1__SealKey *keyring_sealing(const Swarm__V1__Keyring *ring)
{
    return ring->keys[ring->n_keys - 1];
}

int keyring_rotate(Swarm__V1__Keyring *ring, struct sw_err *err)
{
    uint32_t id = 0;

    if (ring->n_keys >= KEYRING_KEYS_MAX)
        return sw_err_set(err, SW_E_EXHAUSTED,
                          "this swarm has reached the limit of %d data keys. A swarm that is "
                          "restored from a backup starts again with one key",
                          KEYRING_KEYS_MAX);
    while (id == 0)
        sw_random(&id, sizeof(id));
    ring->n_holders = 0;
    append(ring, id, NULL);
    return 0;
}

bool keyring_has_holder(const Swarm__V1__Keyring *ring, uint64_t member)
{
    for (size_t i = 0; i < ring->n_holders; i++) {
        if (ring->holders[i] == member)
            return true;
    }
    return false;
}

void keyring_add_holders(Swarm__V1__Keyring *ring, const uint64_t *members, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (keyring_has_holder(ring, members[i]))
            continue;
        sw_array_grow(ring->holders, ring->n_holders, 1);
        ring->holders[ring->n_holders++] = members[i];
    }
}

/* ---- unlock keys ---- */

static void take_newer(Swarm__V1__UnlockKey **own, const Swarm__V1__UnlockKey *other)
{
    Swarm__V1__UnlockKey *copy;

    if (keyring_generation(other) <= keyring_generation(*own))
        return;
    copy = pb_clone(other);
    if (*own != NULL)
        wipe(&(*own)->key);
    pb_free(*own);
    *own = copy;
}

void keyring_show(Swarm__V1__Keyring *ring)
{
    take_newer(&ring->shown, ring->latest);
}

void keyring_commit(Swarm__V1__Keyring *ring, const Swarm__V1__UnlockKey *key)
{
    take_newer(&ring->latest, key);
    /* Turning autolock off takes effect at once, since there is no key to show. */
    if (!keyring_locks(key))
        take_newer(&ring->shown, key);
}

/* ---- whole keyrings ---- */

int keyring_first(Swarm__V1__Keyring **out, const ProtobufCBinaryData *key, struct sw_err *err)
{
    SW_CLEANUP(keyring_free_ptr) Swarm__V1__Keyring *ring = pb_new(&swarm__v1__keyring__descriptor);

    ring->release = SW_RELEASE_PREVIOUS;
    append(ring, 1, key);
    if (keyring_check(ring, err) < 0)
        return err->code;
    *out = sw_steal(ring);
    return 0;
}

void keyring_free(Swarm__V1__Keyring *ring)
{
    if (ring == NULL)
        return;
    for (size_t i = 0; i < ring->n_keys; i++)
        wipe(&ring->keys[i]->key);
    if (ring->latest != NULL)
        wipe(&ring->latest->key);
    if (ring->shown != NULL)
        wipe(&ring->shown->key);
    pb_free(ring);
}

static bool is_unlock_key(const Swarm__V1__UnlockKey *key)
{
    return !keyring_locks(key) || key->key.len == SW_UNLOCK_KEY_BYTES;
}

int keyring_check(const Swarm__V1__Keyring *ring, struct sw_err *err)
{
    bool sound = ring != NULL && ring->n_keys > 0 && is_unlock_key(ring->latest) &&
                 is_unlock_key(ring->shown);

    if (ring != NULL && ring->release > SW_RELEASE)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "this cluster needs a later release than swarm " SW_RELEASE_NAME
                          ": upgrade this node");
    for (size_t i = 0; sound && i < ring->n_keys; i++)
        sound = ring->keys[i]->id != 0 && ring->keys[i]->key.len == SW_KEY_BYTES &&
                (i == 0 || compare(ring->keys[i - 1], ring->keys[i]) < 0);
    return sound ? 0
                 : sw_err_set(err, SW_E_CORRUPT, "the manager's data key is missing or damaged");
}

void keyring_merge(Swarm__V1__Keyring *ring, const Swarm__V1__Keyring *other)
{
    int ahead = compare(keyring_sealing(other), keyring_sealing(ring));
    size_t at = 0;

    for (size_t i = 0; i < other->n_keys; i++) {
        while (at < ring->n_keys && compare(ring->keys[at], other->keys[i]) < 0)
            at++;
        if (at == ring->n_keys || compare(ring->keys[at], other->keys[i]) != 0)
            insert(ring, at, other->keys[i]);
    }
    if (ahead > 0)
        ring->n_holders = 0;
    if (ahead >= 0)
        keyring_add_holders(ring, other->holders, other->n_holders);
    take_newer(&ring->latest, other->latest);
    take_newer(&ring->shown, other->shown);
    ring->release = SW_MAX(ring->release, other->release);
}
