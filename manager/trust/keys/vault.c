/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/trust/keys/vault.h"

#include <assert.h>
#include <errno.h>

#include "common/base/macro.h"
#include "common/crypto/seal.h"
#include "common/crypto/secret.h"
#include "common/rules/node/release.h"
#include "proto/pb.h"

#define PURPOSE "swarm/v1 manager secrets"

/* Managers of older releases refuse such a keyring, and with it every Raft message that follows. A
 * manager that joins them therefore never gets a vote. */
static void raise_release(Swarm__V1__Keyring *ring)
{
    ring->release = SW_MAX(ring->release, SW_RELEASE_PREVIOUS);
}

int vault_new(Swarm__V1__ManagerSecrets **out, const Swarm__V1__Keyring *ring, struct sw_err *err)
{
    static const uint8_t room[SW_KEY_BYTES];
    Swarm__V1__ManagerSecrets *s;
    int r = keyring_check(ring, err);

    if (r < 0)
        return r;
    s = pb_new(&swarm__v1__manager_secrets__descriptor);
    s->keyring = pb_clone(ring);
    raise_release(s->keyring);
    pb_set_bytes(&s->identity_key, room, sizeof(room));
    sw_random(s->identity_key.data, s->identity_key.len);
    *out = s;
    return 0;
}

void vault_free(Swarm__V1__ManagerSecrets *s)
{
    if (s == NULL)
        return;
    keyring_free(sw_steal(s->keyring));
    if (s->identity_key.len > 0)
        sw_wipe(s->identity_key.data, s->identity_key.len);
    pb_free(s);
}

static int unwrap(const Swarm__V1__ManagerFile *file, const uint8_t *key,
                  Swarm__V1__ManagerSecrets **out, struct sw_err *err)
{
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf plain = SW_BUF_INIT;
    int r = SW_E_PERMISSION;

    for (size_t i = 0; key != NULL && r == SW_E_PERMISSION && i < file->n_locked; i++)
        r = sw_key_unwrap(key, PURPOSE, file->locked[i].data, file->locked[i].len, &plain, err);
    if (r == SW_E_PERMISSION)
        return sw_err_set(err, SW_E_UNAUTHORIZED,
                          "swarm could not be unlocked: invalid key provided");
    if (r < 0)
        return r;
    return pb_unpack(&swarm__v1__manager_secrets__descriptor, plain.data, plain.len, out, err);
}

int vault_get(const Swarm__V1__ManagerFile *file, const uint8_t *unlock_key,
              Swarm__V1__ManagerSecrets **out, struct sw_err *err)
{
    SW_CLEANUP(vault_free_ptr) Swarm__V1__ManagerSecrets *s = NULL;
    SW_CLEANUP(keyring_free_ptr) Swarm__V1__Keyring *first = NULL;
    int r = 0;

    if (file->n_locked > 0)
        r = unwrap(file, unlock_key, &s, err);
    else if (file->secrets != NULL)
        s = pb_clone(file->secrets);
    else if ((r = keyring_first(&first, &file->data_key, err)) == 0)
        r = vault_new(&s, first, err);
    if (r != 0)
        return r;
    assert(s != NULL);
    if (keyring_check(s->keyring, err) < 0)
        return err->code;
    raise_release(s->keyring);
    *out = sw_steal(s);
    return 0;
}

static int put_locked(Swarm__V1__ManagerFile *file, const Swarm__V1__ManagerSecrets *s,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf plain = SW_BUF_INIT;
    const Swarm__V1__UnlockKey *keys[] = { s->keyring->shown, s->keyring->latest };
    size_t n = keyring_locks(keys[1]) && keys[1]->generation > keys[0]->generation ? 2 : 1;

    file->locked = sw_calloc(n, sizeof(*file->locked));
    if (pb_pack(s, &plain) < 0)
        return sw_err_set(err, -ENOMEM, "store the manager's keys");
    for (size_t i = 0; i < n; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf wrapped = SW_BUF_INIT;

        if (sw_key_wrap(keys[i]->key.data, PURPOSE, plain.data, plain.len, &wrapped, err) < 0)
            return err->code;
        pb_set_bytes(&file->locked[i], wrapped.data, wrapped.len);
        file->n_locked++;
    }
    return 0;
}

static void move_keys(Swarm__V1__ManagerFile *to, const Swarm__V1__ManagerFile *from)
{
    to->data_key = from->data_key;
    to->data_key_id = from->data_key_id;
    to->secrets = from->secrets;
    to->locked = from->locked;
    to->n_locked = from->n_locked;
}

int vault_put(Swarm__V1__ManagerFile *file, const Swarm__V1__ManagerSecrets *s, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ManagerFile *spare = pb_new(&swarm__v1__manager_file__descriptor);
    const Swarm__V1__ManagerFile before = *file;
    int r = 0;

    if (keyring_locks(s->keyring->shown))
        r = put_locked(spare, s, err);
    else
        spare->secrets = pb_clone(s);
    if (r == 0) {
        move_keys(file, spare);
        move_keys(spare, &before);
    }
    vault_free(sw_steal(spare->secrets));
    return r;
}
