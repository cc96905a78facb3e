/* SPDX-License-Identifier: Apache-2.0
 * backup.h - the format of the file that `swarm backup` writes.
 *
 *   "swarm backup 1\n" | encrypted: u32 length, head, state | SHA-256 of everything before
 *
 * The middle part is encrypted and authenticated like a snapshot (seal.h). The digest adds no
 * security; it can be checked without the key, and so distinguishes a damaged file from a wrong
 * key. The head is an encoded BackupHead and the state is a snapshot of the store. These functions
 * may be called from any thread. */
#ifndef SWARM_COMMON_CRYPTO_BACKUP_H
#define SWARM_COMMON_CRYPTO_BACKUP_H

#include "common/base/buf.h"
#include "common/crypto/token.h"

#define SW_BACKUP_MAX_BYTES ((size_t)1 << 30)
/* HTTP request header; the value is formatted by sw_unlock_key_format(). */
#define SW_BACKUP_KEY_HEADER "X-Backup-Key"

/* Holds secrets. Initialize with zeros and release with sw_backup_fini(). */
struct sw_backup {
    struct sw_buf head;
    struct sw_buf state;
};

void sw_backup_fini(struct sw_backup *b); /* also wipes the contents */

/** sw_backup_seal() - encrypt @b into @file, which must be empty.
 * Return: 0; -EFBIG if the file would exceed SW_BACKUP_MAX_BYTES; -ENOMEM. */
[[nodiscard]] int sw_backup_seal(const struct sw_backup *b, const uint8_t key[SW_UNLOCK_KEY_BYTES],
                                 struct sw_buf *file, struct sw_err *err);
/** sw_backup_check() - check the magic line and the digest, which needs no key.
 * Return: 0; SW_E_INVALID if the file is not a backup, has a later format or is damaged. */
[[nodiscard]] int sw_backup_check(const void *file, size_t len, struct sw_err *err);
/** sw_backup_open() - decrypt @file into @out, which must be empty.
 * Return: 0; the errors of sw_backup_check(); SW_E_UNAUTHORIZED for a wrong key; -ENOMEM. */
[[nodiscard]] int sw_backup_open(const void *file, size_t len,
                                 const uint8_t key[SW_UNLOCK_KEY_BYTES], struct sw_backup *out,
                                 struct sw_err *err);

#endif
