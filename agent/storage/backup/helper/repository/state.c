/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/repository/state.h"

#include <errno.h>
#include <string.h>

#include "agent/storage/backup/helper/item.h"
#include "agent/storage/backup/helper/restic.h"
#include "common/base/id.h"
#include "common/crypto/backup.h"
#include "common/crypto/secret.h"
#include "common/json/member.h"

#define KEY_FILE "state.key"

static void hex_digest(const void *data, size_t len, char out[2 * SW_SHA256_BYTES + 1])
{
    uint8_t digest[SW_SHA256_BYTES];

    sw_sha256(data, len, digest);
    sw_hex(digest, sizeof(digest), out);
}

int state_save(struct operation *op, Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    const struct engine_request source = { .method = "GET",
                                           .path = "/swarm/backup",
                                           .with_state_key = true };
    int r = item_save(op, &source, "cluster.backup", entry, err);

    return r == ITEM_SOURCE_FAILED
               ? sw_err_set(err, SW_E_UNAVAILABLE, "read the cluster state: %s", entry->error)
               : r;
}

int state_store_key(struct operation *op, const struct catalog *c, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ManifestEntry *entry = pb_new(&swarm__v1__manifest_entry__descriptor);
    SW_CLEANUP(sw_free_ptr) char *tags = NULL;
    char key[SW_UNLOCK_KEY_CHARS + 1];
    char id[2 * SW_SHA256_BYTES + 1];

    operation_state_key(op, key);
    hex_digest(key, strlen(key), id);
    id[MANIFEST_ID_CHARS] = '\0';
    if (c != NULL && json_object_get(c->keys, id) != NULL)
        return 0;
    tags = sw_asprintf(TAG_KEY "," TAG_KEY_ID "%s", id);
    return item_save_text(op, key, KEY_FILE, tags, entry, err);
}

static int download(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                    struct sw_buf *file, struct sw_err *err)
{
    SW_CLEANUP(restic_free_ptr) struct restic *r = NULL;
    char digest[2 * SW_SHA256_BYTES + 1];
    char data[65536];
    ssize_t n;

    if (!manifest_has_item(entry))
        return sw_err_set(err, SW_E_NOT_FOUND, "the backup has no copy of the cluster state");
    if (restic_start(&r, op,
                     RESTIC_ARGS("dump", "--no-lock", "--quiet", entry->snapshot, entry->file),
                     err) < 0)
        return err->code;
    while ((n = restic_read(r, data, sizeof(data), err)) > 0) {
        sw_buf_add(file, data, (size_t)n);
        if (sw_buf_failed(file) || file->len > SW_BACKUP_MAX_BYTES)
            return sw_err_set(err, -EFBIG, "the cluster state is too large");
    }
    if (n < 0 || restic_finish(r, NULL, err) < 0)
        return err->code;
    hex_digest(sw_buf_str(file), file->len, digest);
    if (strcmp(digest, entry->sha256) != 0)
        return sw_err_set(err, SW_E_CORRUPT,
                          "the digest of the cluster state differs from the manifest");
    return 0;
}

/* Return: as sw_backup_open(). */
static int try_key(struct operation *op, const char *text, const struct sw_buf *file,
                   struct sw_err *err)
{
    SW_CLEANUP(sw_backup_fini) struct sw_backup plain = { 0 };
    uint8_t key[SW_UNLOCK_KEY_BYTES];

    if (sw_unlock_key_parse(text, key, err) < 0)
        return sw_err_set(err, SW_E_UNAUTHORIZED, "a stored key is malformed");
    if (sw_backup_open(file->data, file->len, key, &plain, err) < 0)
        return err->code;
    sw_unlock_key_format(key, op->state_key);
    return 0;
}

/* A key that cannot be read may be the right one, so its error takes precedence. */
static int try_stored_keys(struct operation *op, const struct sw_buf *file, struct sw_err *err)
{
    static const char path[] = "/" KEY_FILE;
    SW_CLEANUP(catalog_fini) struct catalog c = { 0 };
    const json_t *snapshot;
    const char *id;

    if (catalog_load(&c, op, err) < 0)
        return err->code;
    (void)sw_err_set(err, SW_E_UNAUTHORIZED,
                     "the cluster state is encrypted with an earlier password: add that with "
                     "\"restic key add\", and use it as RESTIC_PASSWORD of the recovery key");
    json_object_foreach(c.keys, id, snapshot)
    {
        SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
        struct sw_err failure;
        int r = restic_run(
            op, RESTIC_ARGS("dump", "--no-lock", "--quiet", json_string_value(snapshot), path),
            &text, &failure);

        if (r == 0 && (r = try_key(op, sw_buf_str(&text), file, &failure)) == 0)
            return 0;
        if (r != SW_E_UNAUTHORIZED)
            *err = failure;
    }
    return err->code;
}

int state_open(struct operation *op, const Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf file = SW_BUF_INIT;
    char key[SW_UNLOCK_KEY_CHARS + 1];
    int r;

    if (download(op, entry, &file, err) < 0)
        return err->code;
    operation_state_key(op, key);
    r = try_key(op, key, &file, err);
    return r == SW_E_UNAUTHORIZED ? try_stored_keys(op, &file, err) : r;
}
