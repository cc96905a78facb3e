/* SPDX-License-Identifier: Apache-2.0
 * backup.h - the file that `swarm backup` writes.
 *
 *   "swarm backup 1\n" | sealed as a snapshot (seal.h): u32 length | head | state | SHA-256 of all
 *
 * The seal is what protects it. The digest needs no key, and so tells a damaged file from a wrong
 * key. The head is an encoded BackupHead, the state a snapshot of the store. Threads: any. */
#ifndef SWARM_COMMON_CRYPTO_BACKUP_H
#define SWARM_COMMON_CRYPTO_BACKUP_H

#include "common/base/buf.h"
#include "common/crypto/token.h"

#define SW_BACKUP_MAX_BYTES  ((size_t)1 << 30)
#define SW_BACKUP_KEY_HEADER "X-Backup-Key" /* of requests; as sw_unlock_key_format() writes it */

/* Secret. Begin with zeros, end with sw_backup_fini(). */
struct sw_backup {
    struct sw_buf head;
    struct sw_buf state;
};

void sw_backup_fini(struct sw_backup *b); /* wipes */

/** sw_backup_seal() - @file: empty, filled. Return: 0; -EFBIG beyond SW_BACKUP_MAX_BYTES; -ENOMEM. */
int sw_backup_seal(const struct sw_backup *b, const uint8_t key[SW_UNLOCK_KEY_BYTES],
                   struct sw_buf *file, struct sw_err *err);
/** sw_backup_check() - what can be told without the key.
 * Return: 0; SW_E_INVALID: no backup, one of a later format, or damaged. */
int sw_backup_check(const void *file, size_t len, struct sw_err *err);
/** sw_backup_open() - @out: empty, filled. Return: 0; as sw_backup_check(); SW_E_UNAUTHORIZED: not
 * its key; -ENOMEM. */
int sw_backup_open(const void *file, size_t len, const uint8_t key[SW_UNLOCK_KEY_BYTES],
                   struct sw_backup *out, struct sw_err *err);

#endif
