/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/item.h"

#include <string.h>

#include "agent/storage/backup/helper/restic.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/crypto/secret.h"
#include "common/json/member.h"

#define TAIL_BYTES 16384 /* more than the end-of-archive marker of tar with its padding */
#define SYNC_S     1800  /* a node syncs what it has received before it responds */

struct stream {
    struct operation *op;
    const Swarm__V1__ManifestEntry *entry;
    char *name; /* for progress messages */
    struct restic *restic;
    struct sw_sha256 hash;
    int64_t bytes;
    /* writing */
    const char *file;
    const char *tags;
    bool restic_failed;
    /* reading */
    const char *status;
    struct sw_buf tail;
    bool verified;
};

static struct stream stream_for(struct operation *op, const Swarm__V1__ManifestEntry *entry)
{
    struct stream s = { .op = op, .entry = entry, .name = manifest_entry_name(entry) };

    sw_sha256_init(&s.hash);
    return s;
}

static void stream_fini(struct stream *s)
{
    restic_free(s->restic);
    sw_buf_fini(&s->tail);
    sw_free(s->name);
}

static void count(struct stream *s, const void *data, size_t len)
{
    sw_sha256_add(&s->hash, data, len);
    s->bytes += (int64_t)len;
}

static void final_digest(struct stream *s, char out[2 * SW_SHA256_BYTES + 1])
{
    uint8_t digest[SW_SHA256_BYTES];

    sw_sha256_final(&s->hash, digest);
    sw_hex(digest, sizeof(digest), out);
}

/* ---- writing ---- */

/* restic starts with the first byte, so that a refused request leaves no lock behind. --force saves
 * the search for a parent snapshot, which is of no use for a stream. */
static int write_data(struct stream *s, const void *data, size_t len, struct sw_err *err)
{
    if (s->restic == NULL &&
        restic_start(&s->restic, s->op,
                     RESTIC_ARGS("backup", "--json", "--quiet", "--force", "--host", "swarm",
                                 "--tag", s->tags, "--stdin", "--stdin-filename", s->file),
                     err) < 0)
        return err->code;
    count(s, data, len);
    return restic_write(s->restic, data, len, err);
}

static int on_response_data(void *arg, const void *data, size_t len, struct sw_err *err)
{
    struct stream *s = arg;
    int64_t estimate = s->entry->bytes;

    operation_progress(s->op, s->name, "saving", SW_MIN(s->bytes, estimate), estimate);
    s->restic_failed = write_data(s, data, len, err) < 0;
    return s->restic_failed ? err->code : 0;
}

static int commit(struct stream *s, Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    char digest[2 * SW_SHA256_BYTES + 1];
    SW_CLEANUP(sw_free_ptr) char *file = sw_asprintf("/%s", s->file);
    json_auto_t *summary = NULL;
    const char *line;

    if (restic_finish(s->restic, &output, err) < 0)
        return err->code;
    line = strstr(sw_buf_str(&output), "{\"message_type\":\"summary\"");
    if (line != NULL)
        summary = json_loads(line, JSON_DISABLE_EOF_CHECK, NULL);
    if (strlen(sw_json_text(summary, "snapshot_id")) < MANIFEST_ID_CHARS ||
        sw_json_int(summary, "total_bytes_processed") != s->bytes)
        return sw_err_set(err, SW_E_PROTOCOL, "restic did not confirm that it has stored %s",
                          s->file);
    final_digest(s, digest);
    pb_set_string(&entry->snapshot, sw_json_text(summary, "snapshot_id"));
    pb_set_string(&entry->file, file);
    pb_set_string(&entry->sha256, digest);
    entry->size = s->bytes;
    return 0;
}

int item_save(struct operation *op, const struct engine_request *source, const char *file,
              Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    SW_CLEANUP(stream_fini) struct stream s = stream_for(op, entry);
    struct engine_request req = *source;
    struct sw_err failure;
    int r;

    s.file = file;
    s.tags = TAG_DATA;
    req.write = on_response_data;
    req.arg = &s;
    r = engine_send(op, &req, NULL, &failure);
    if (s.restic_failed || r == SW_E_CANCELED)
        return sw_err_set(err, r, "%s", failure.msg);
    if (r < 0 || s.bytes == 0) {
        operation_set_text(&entry->error, r < 0 ? failure.msg : "the archive is empty");
        return ITEM_SOURCE_FAILED;
    }
    if (commit(&s, entry, err) < 0)
        return err->code;
    operation_status(op, s.name, "saved");
    return 0;
}

int item_save_text(struct operation *op, const char *text, const char *file, const char *tags,
                   Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    SW_CLEANUP(stream_fini) struct stream s = stream_for(op, entry);

    s.file = file;
    s.tags = tags;
    return write_data(&s, text, strlen(text), err) < 0 ? err->code : commit(&s, entry, err);
}

/* ---- reading ---- */

static int start_dump(struct stream *s, const char *status, struct sw_err *err)
{
    if (!manifest_has_item(s->entry))
        return sw_err_set(err, SW_E_NOT_FOUND, "the backup has no copy of %s", s->name);
    s->status = status;
    return restic_start(
        &s->restic, s->op,
        RESTIC_ARGS("dump", "--no-lock", "--quiet", s->entry->snapshot, s->entry->file), err);
}

static int verify_with_tail(struct stream *s, struct sw_err *err)
{
    char digest[2 * SW_SHA256_BYTES + 1];

    if (restic_finish(s->restic, &s->tail, err) < 0)
        return err->code;
    count(s, sw_buf_str(&s->tail), s->tail.len);
    final_digest(s, digest);
    s->verified = s->bytes == s->entry->size && strcmp(digest, s->entry->sha256) == 0;
    return s->verified
               ? 0
               : sw_err_set(err, SW_E_CORRUPT,
                            "the length or the digest of %s differs from the manifest", s->name);
}

static ssize_t read_data(void *arg, void *data, size_t room, struct sw_err *err)
{
    struct stream *s = arg;
    int64_t size = s->entry->size;
    int64_t before_tail = size - TAIL_BYTES - s->bytes;
    ssize_t n =
        before_tail > 0 ? restic_read(s->restic, data, SW_MIN(room, (size_t)before_tail), err) : 0;

    if (n > 0) {
        count(s, data, (size_t)n);
        operation_progress(s->op, s->name, s->status, s->bytes, size);
    }
    if (n != 0)
        return n;
    if (!s->verified && verify_with_tail(s, err) < 0)
        return err->code;
    room = SW_MIN(room, s->tail.len);
    memcpy(data, sw_buf_str(&s->tail), room);
    sw_buf_consume(&s->tail, room);
    return (ssize_t)room;
}

int item_verify(struct operation *op, const Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    SW_CLEANUP(stream_fini) struct stream s = stream_for(op, entry);
    char data[65536];
    ssize_t n;

    if (start_dump(&s, "reading", err) < 0)
        return err->code;
    while ((n = read_data(&s, data, sizeof(data), err)) > 0)
        continue;
    return (int)n;
}

int item_restore(struct operation *op, const Swarm__V1__ManifestEntry *entry, const char *path,
                 json_t **out, struct sw_err *err)
{
    SW_CLEANUP(stream_fini) struct stream s = stream_for(op, entry);
    const struct engine_request req = { .method = "POST",
                                        .path = path,
                                        .with_state_key =
                                            strncmp(path, "/swarm/", strlen("/swarm/")) == 0,
                                        .idle_s = SYNC_S,
                                        .read = read_data,
                                        .arg = &s };
    json_auto_t *response = NULL;

    if (start_dump(&s, "restoring", err) < 0 || engine_send(op, &req, &response, err) < 0)
        return err->code;
    if (*sw_json_text(response, "error") != '\0') /* /images/load fails with status 200 */
        return sw_err_set(err, SW_E_INTERNAL, "%s", sw_json_text(response, "error"));
    if (!s.verified)
        return sw_err_set(err, SW_E_PROTOCOL, "the daemon did not read all of %s", s.name);
    if (out != NULL)
        *out = json_incref(response);
    return 0;
}
