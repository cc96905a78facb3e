/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/keys/keyring.h"

#include <errno.h>
#include <string.h>

#include "common/base/id.h"
#include "common/base/level.h"
#include "common/base/macro.h"
#include "common/crypto/secret.h"
#include "common/crypto/token.h"
#include "proto/pb.h"

static int no_memory(struct sw_err *err)
{
    return sw_err_set(err, -ENOMEM, "update the keyring");
}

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

static int insert(Swarm__V1__Keyring *ring, size_t at, const Swarm__V1__SealKey *key,
                  struct sw_err *err)
{
    Swarm__V1__SealKey *copy = pb_clone(key);

    if (copy == NULL || pb_add(&ring->n_keys, &ring->keys, copy) < 0) {
        pb_free(copy);
        return no_memory(err);
    }
    for (size_t i = ring->n_keys - 1; i > at; i--)
        ring->keys[i] = ring->keys[i - 1];
    ring->keys[at] = copy;
    return 0;
}

/* If @bytes is NULL, a random key is generated. */
static int append(Swarm__V1__Keyring *ring, uint32_t id, const ProtobufCBinaryData *bytes,
                  struct sw_err *err)
{
    Swarm__V1__SealKey key = SWARM__V1__SEAL_KEY__INIT;
    uint8_t fresh[SW_KEY_BYTES];
    int r;

    sw_random(fresh, sizeof(fresh));
    key.generation = ring->n_keys > 0 ? keyring_sealing(ring)->generation + 1 : 1;
    key.id = id;
    key.key = bytes != NULL ? *bytes : (ProtobufCBinaryData){ sizeof(fresh), fresh };
    r = insert(ring, ring->n_keys, &key, err);
    sw_wipe(fresh, sizeof(fresh));
    return r;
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
    ring->feature_level = SW_MAX(ring->feature_level, (uint32_t)SW_LEVEL_ROTATION);
    return append(ring, id, NULL, err);
}

bool keyring_has_holder(const Swarm__V1__Keyring *ring, uint64_t member)
{
    for (size_t i = 0; i < ring->n_holders; i++) {
        if (ring->holders[i] == member)
            return true;
    }
    return false;
}

int keyring_add_holders(Swarm__V1__Keyring *ring, const uint64_t *members, size_t n,
                        struct sw_err *err)
{
    for (size_t i = 0; i < n; i++) {
        uint64_t *more;

        if (keyring_has_holder(ring, members[i]))
            continue;
        more = sw_realloc(ring->holders, (ring->n_holders + 1) * sizeof(*more));
        if (more == NULL)
            return no_memory(err);
        ring->holders = more;
        more[ring->n_holders++] = members[i];
    }
    return 0;
}

/* ---- unlock keys ---- */

static int take_newer(Swarm__V1__UnlockKey **own, const Swarm__V1__UnlockKey *other,
                      struct sw_err *err)
{
    Swarm__V1__UnlockKey *copy;

    if (keyring_generation(other) <= keyring_generation(*own))
        return 0;
    copy = pb_clone(other);
    if (copy == NULL)
        return no_memory(err);
    if (*own != NULL)
        wipe(&(*own)->key);
    pb_free(*own);
    *own = copy;
    return 0;
}

int keyring_show(Swarm__V1__Keyring *ring, struct sw_err *err)
{
    return take_newer(&ring->shown, ring->latest, err);
}

int keyring_commit(Swarm__V1__Keyring *ring, const Swarm__V1__UnlockKey *key, struct sw_err *err)
{
    int r = take_newer(&ring->latest, key, err);

    /* Turning autolock off takes effect at once, since there is no key to show. */
    return r < 0 || keyring_locks(key) ? r : take_newer(&ring->shown, key, err);
}

/* ---- whole keyrings ---- */

int keyring_first(Swarm__V1__Keyring **out, const ProtobufCBinaryData *key, struct sw_err *err)
{
    SW_CLEANUP(keyring_free_ptr) Swarm__V1__Keyring *ring = pb_new(&swarm__v1__keyring__descriptor);
    int r = ring != NULL ? append(ring, 1, key, err) : no_memory(err);

    if (r == 0)
        r = keyring_check(ring, err);
    if (r == 0)
        *out = sw_steal(ring);
    return r;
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

    if (ring != NULL && ring->feature_level > SW_LEVEL_OWN)
        return sw_err_set(
            err, SW_E_UNSUPPORTED,
            "this swarm uses feature level %u, and this version of swarm supports level "
            "%d: upgrade it",
            ring->feature_level, SW_LEVEL_OWN);
    for (size_t i = 0; sound && i < ring->n_keys; i++)
        sound = ring->keys[i]->id != 0 && ring->keys[i]->key.len == SW_KEY_BYTES &&
                (i == 0 || compare(ring->keys[i - 1], ring->keys[i]) < 0);
    return sound ? 0
                 : sw_err_set(err, SW_E_CORRUPT, "the manager's data key is missing or damaged");
}

int keyring_merge(Swarm__V1__Keyring *ring, const Swarm__V1__Keyring *other, struct sw_err *err)
{
    int ahead = compare(keyring_sealing(other), keyring_sealing(ring));
    size_t at = 0;
    int r = 0;

    for (size_t i = 0; r == 0 && i < other->n_keys; i++) {
        while (at < ring->n_keys && compare(ring->keys[at], other->keys[i]) < 0)
            at++;
        if (at == ring->n_keys || compare(ring->keys[at], other->keys[i]) != 0)
            r = insert(ring, at, other->keys[i], err);
    }
    if (ahead > 0)
        ring->n_holders = 0;
    if (r == 0 && ahead >= 0)
        r = keyring_add_holders(ring, other->holders, other->n_holders, err);
    if (r == 0)
        r = take_newer(&ring->latest, other->latest, err);
    if (r == 0)
        r = take_newer(&ring->shown, other->shown, err);
    ring->feature_level = SW_MAX(ring->feature_level, other->feature_level);
    return r;
}
