/* SPDX-License-Identifier: Apache-2.0
 * manager_autolock.c - autolock: unlocking a manager and showing the unlock key to users.
 *
 * A manager that finds its keys locked reports that in its status and waits. swarmd sends the key
 * that a user has entered, and only then the setup. */
#include "common/crypto/secret.h"
#include "common/crypto/token.h"
#include "common/log/log.h"
#include "manager/daemon/manager_priv.h"
#include "proto/pb.h"

#define ANSWER_MS 2 /* time for the response to be sent before the key takes effect */

int manager_autolock_open(struct manager *m, const uint8_t *key, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManagerFile *file = NULL;
    int r;

    if (m->keys.secrets != NULL)
        return 0;
    r = manager_file_load(m->state_dir, &file, err);
    if (r < 0)
        return r;
    r = vault_get(file, key, &m->keys.secrets, err);
    m->keys.locked = r < 0 && file->n_locked > 0;
    return r;
}

int manager_autolock_first(struct manager *m, struct sw_err *err)
{
    Swarm__V1__UnlockKey lock = SWARM__V1__UNLOCK_KEY__INIT;
    uint8_t key[SW_UNLOCK_KEY_BYTES];
    int r;

    sw_unlock_key_make(key);
    lock.generation = 1;
    lock.key = (ProtobufCBinaryData){ sizeof(key), key };
    r = manager_keys_make(m, &lock, err);
    sw_wipe(key, sizeof(key));
    return r;
}

void manager_on_unlock(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__UnlockKey *given = NULL;
    struct manager *m = arg;
    struct sw_err err;
    int r = pb_unpack(&swarm__v1__unlock_key__descriptor, bytes, len, &given, &err);

    if (r == 0 && given->key.len != SW_UNLOCK_KEY_BYTES)
        r = sw_err_set(&err, SW_E_INVALID, "invalid key string");
    if (r == 0) {
        r = manager_autolock_open(m, given->key.data, &err);
        sw_wipe(given->key.data, given->key.len);
    }
    if (r < 0) {
        log_warn("%s", err.msg);
        sw_rpc_stream_fail(s, &err);
        return;
    }
    log_info("manager unlocked");
    manager_reply_status(m, s);
}

void manager_autolock_status(const struct manager *m, Swarm__V1__ManagerLocalStatus *st)
{
    const Swarm__V1__ManagerSecrets *s = m->keys.secrets;
    const Swarm__V1__UnlockKey *shown;

    st->locked = m->keys.locked;
    if (s == NULL)
        return;
    shown = s->keyring->shown;
    if (keyring_locks(shown))
        pb_set_bytes(&st->unlock_key, shown->key.data, shown->key.len);
    pb_set_bytes(&st->identity_key, s->identity_key.data, s->identity_key.len);
}

enum api_lock manager_autolock_state(void *arg)
{
    const struct manager *m = arg;
    const Swarm__V1__Keyring *ring;

    if (m->keys.secrets == NULL)
        return m->keys.locked ? API_LOCKED : API_UNLOCKED;
    ring = m->keys.secrets->keyring;
    return keyring_generation(ring->latest) >
                   SW_MAX(keyring_generation(ring->shown), m->keys.fetched)
               ? API_KEY_UNSEEN
               : API_UNLOCKED;
}

int manager_autolock_fetch(void *arg, bool in_force, char out[SW_UNLOCK_KEY_CHARS + 1],
                           struct sw_err *err)
{
    struct manager *m = arg;
    const Swarm__V1__UnlockKey *k;

    if (manager_keys_follow(m, err) < 0)
        return err->code;
    k = in_force ? m->keys.secrets->keyring->shown : m->keys.secrets->keyring->latest;
    out[0] = '\0';
    if (keyring_locks(k)) {
        sw_unlock_key_format(k->key.data, out);
        m->keys.fetched = k->generation;
        manager_keys_update_soon(m, ANSWER_MS);
    }
    return 0;
}

int manager_autolock_prepare(void *arg, uint64_t *generation, struct sw_err *err)
{
    struct manager *m = arg;

    if (manager_keys_follow(m, err) < 0 || manager_keys_rotate(m, err) < 0)
        return err->code;
    *generation = keyring_generation(m->keys.secrets->keyring->latest) + 1;
    return 0;
}
