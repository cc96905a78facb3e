/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes a keyring received from another manager, manager.pb, and backup files with a valid
 * checksum. */
// uses: manager_keys swarm_crypto
#include <stdlib.h>

#include "common/crypto/backup.h"
#include "common/crypto/secret.h"
#include "manager/trust/keys/vault.h"
#include "proto/pb.h"

static const uint8_t key[SW_UNLOCK_KEY_BYTES];
static struct sw_err err;

static void keyring(const uint8_t *data, size_t size)
{
    SW_CLEANUP(keyring_free_ptr) Swarm__V1__Keyring *theirs = NULL;
    SW_CLEANUP(keyring_free_ptr) Swarm__V1__Keyring *ours = NULL;

    if (pb_unpack(&swarm__v1__keyring__descriptor, data, size, &theirs, &err) < 0 ||
        keyring_check(theirs, &err) < 0)
        return;
    if (keyring_first(&ours, NULL, &err) < 0)
        abort();
    keyring_merge(ours, theirs);
    if (keyring_check(ours, &err) < 0)
        abort();
}

static void file(const uint8_t *data, size_t size)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManagerFile *f = NULL;
    SW_CLEANUP(vault_free_ptr) Swarm__V1__ManagerSecrets *s = NULL;

    if (pb_unpack(&swarm__v1__manager_file__descriptor, data, size, &f, &err) == 0 &&
        vault_get(f, key, &s, &err) == 0 && vault_put(f, s, &err) < 0)
        abort();
}

static void backup(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    SW_CLEANUP(sw_backup_fini) struct sw_backup out = { 0 };
    uint8_t digest[SW_SHA256_BYTES];

    (void)sw_backup_check(data, size, &err);
    sw_buf_puts(&b, "swarm backup 1\n");
    sw_buf_add(&b, data, size);
    sw_sha256(b.data, b.len, digest);
    sw_buf_add(&b, digest, sizeof(digest));
    if (sw_backup_open(b.data, b.len, key, &out, &err) == 0)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (sw_crypto_init(&err) < 0)
        return 0;
    keyring(data, size);
    file(data, size);
    backup(data, size);
    return 0;
}
