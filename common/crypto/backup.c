/* SPDX-License-Identifier: Apache-2.0 */
#include "common/crypto/backup.h"

#include <errno.h>
#include <string.h>

#include "common/crypto/seal.h"
#include "common/crypto/sealfmt.h"
#include "common/crypto/secret.h"

#define KIND        "swarm backup "
#define MAGIC       KIND "1\n"
#define MAGIC_BYTES (sizeof(MAGIC) - 1)

void sw_backup_fini(struct sw_backup *b)
{
    sw_secret_buf_fini(&b->head);
    sw_secret_buf_fini(&b->state);
}

/* The key ring has no cluster id, because the cluster is not known until the backup is open. */
static struct sw_seal_ring *ring_of(const uint8_t key[SW_UNLOCK_KEY_BYTES])
{
    struct sw_seal_ring *ring = sw_secret_alloc(sizeof(*ring));

    if (ring != NULL) {
        ring->n = ring->keys[0].id = 1;
        memcpy(ring->keys[0].key, key, SW_UNLOCK_KEY_BYTES);
    }
    return ring;
}

int sw_backup_seal(const struct sw_backup *b, const uint8_t key[SW_UNLOCK_KEY_BYTES],
                   struct sw_buf *file, struct sw_err *err)
{
    SW_CLEANUP(sw_secret_free_ptr) struct sw_seal_ring *ring = ring_of(key);
    SW_CLEANUP(sw_seal_writer_free_ptr) struct sw_seal_writer *w = NULL;
    uint8_t digest[SW_SHA256_BYTES];
    uint8_t length[4];

    seal_put_u32(length, (uint32_t)b->head.len);
    sw_buf_puts(file, MAGIC);
    if (ring == NULL || sw_seal_writer_new(&w, ring, file, err) < 0 ||
        sw_seal_writer_push(w, length, sizeof(length), false, file, err) < 0 ||
        sw_seal_writer_push(w, b->head.data, b->head.len, false, file, err) < 0 ||
        sw_seal_writer_push(w, b->state.data, b->state.len, true, file, err) < 0)
        return sw_err_set(err, -ENOMEM, "seal the backup");
    sw_sha256(file->data, file->len, digest);
    sw_buf_add(file, digest, sizeof(digest));
    if (file->len > SW_BACKUP_MAX_BYTES)
        return sw_err_set(err, -EFBIG, "the backup would exceed the limit of 1 GiB");
    return sw_buf_failed(file) ? sw_err_set(err, -ENOMEM, "seal the backup") : 0;
}

int sw_backup_check(const void *file, size_t len, struct sw_err *err)
{
    const uint8_t *bytes = file;
    uint8_t digest[SW_SHA256_BYTES];

    if (len < MAGIC_BYTES || memcmp(file, KIND, strlen(KIND)) != 0)
        return sw_err_set(err, SW_E_INVALID, "this file was not written by \"swarm backup\"");
    if (len >= MAGIC_BYTES + sizeof(digest))
        sw_sha256(file, len - sizeof(digest), digest);
    if (len < MAGIC_BYTES + sizeof(digest) ||
        memcmp(digest, bytes + len - sizeof(digest), sizeof(digest)) != 0)
        return sw_err_set(err, SW_E_INVALID,
                          "the backup is damaged: it was cut short, altered, or copied as text");
    if (memcmp(file, MAGIC, MAGIC_BYTES) != 0)
        return sw_err_set(err, SW_E_INVALID,
                          "the backup was made by a later version of swarm: upgrade this node");
    return 0;
}

/* Moves the head out of b->state, which holds the whole plaintext at this point. */
static int split(struct sw_backup *b, struct sw_err *err)
{
    struct sw_buf *all = &b->state;

    if (all->len < 4 || seal_get_u32(all->data) > all->len - 4)
        return sw_err_set(err, SW_E_INVALID, "the backup is damaged: its header is missing");
    sw_buf_add(&b->head, all->data + 4, seal_get_u32(all->data));
    if (sw_buf_failed(&b->head))
        return sw_err_set(err, -ENOMEM, "open the backup");
    all->len -= 4 + b->head.len;
    memmove(all->data, all->data + 4 + b->head.len, all->len);
    return 0;
}

int sw_backup_open(const void *file, size_t len, const uint8_t key[SW_UNLOCK_KEY_BYTES],
                   struct sw_backup *out, struct sw_err *err)
{
    SW_CLEANUP(sw_secret_free_ptr) struct sw_seal_ring *ring = ring_of(key);
    SW_CLEANUP(sw_seal_reader_free_ptr) struct sw_seal_reader *reader = NULL;
    int r = sw_backup_check(file, len, err);

    if (r < 0)
        return r;
    if (ring == NULL || sw_buf_reserve(&out->state, len) == NULL ||
        sw_seal_reader_new(&reader, ring, err) < 0)
        return sw_err_set(err, -ENOMEM, "open the backup");
    r = sw_seal_reader_push(reader, (const uint8_t *)file + MAGIC_BYTES,
                            len - MAGIC_BYTES - SW_SHA256_BYTES, &out->state, err);
    if (r == 0)
        r = sw_seal_reader_finish(reader, err);
    if (r < 0 && r != -ENOMEM)
        return sw_err_set(
            err, SW_E_UNAUTHORIZED,
            "this key does not open the backup: use the key that \"swarm backup\" printed or was "
            "given, or else the unlock key that was valid when the backup was made");
    return r < 0 ? r : split(out, err);
}
