/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/item.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "agent/storage/backup/helper/files/deliver.h"
#include "agent/storage/backup/helper/files/files.h"
#include "agent/storage/backup/helper/restic.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/crypto/secret.h"
#include "common/json/member.h"

#define TAIL_BYTES 16384 /* more than the end-of-archive marker of tar with its padding */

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
    struct spool *spool; /* or NULL */
    struct sw_buf head;  /* all data so far, while it may still go to @spool */
    bool restic_failed;
    /* reading */
    const char *status;
    struct scratch scratch;
    int fd; /* the archive, if it was downloaded in advance; otherwise -1 */
    struct sw_buf tail;
    bool verified;
};

static struct stream stream_for(struct operation *op, const Swarm__V1__ManifestEntry *entry)
{
    struct stream s = { .op = op, .entry = entry, .name = manifest_entry_name(entry), .fd = -1 };

    sw_sha256_init(&s.hash);
    return s;
}

static void stream_fini(struct stream *s)
{
    restic_free(s->restic);
    sw_close_ptr(&s->fd);
    scratch_fini(&s->scratch);
    sw_buf_fini(&s->head);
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

static int give_up_spooling(struct stream *s, struct sw_err *err)
{
    const int r = write_data(s, sw_buf_str(&s->head), s->head.len, err);

    s->spool = NULL;
    sw_buf_fini(&s->head);
    return r;
}

static int take_data(struct stream *s, const void *data, size_t len, struct sw_err *err)
{
    if (s->spool == NULL)
        return write_data(s, data, len, err);
    sw_buf_add(&s->head, data, len);
    if (sw_buf_failed(&s->head))
        sw_out_of_memory();
    return s->head.len > SHARED_VOLUME_BYTES ? give_up_spooling(s, err) : 0;
}

static void set_item(struct stream *s, Swarm__V1__ManifestEntry *entry, const char *snapshot)
{
    SW_CLEANUP(sw_free_ptr) char *file = sw_asprintf("/%s", s->file);
    char digest[2 * SW_SHA256_BYTES + 1];

    final_digest(s, digest);
    pb_set_string(&entry->snapshot, snapshot);
    pb_set_string(&entry->file, file);
    pb_set_string(&entry->sha256, digest);
    entry->size = s->bytes;
}

static int on_response_data(void *arg, const void *data, size_t len, struct sw_err *err)
{
    struct stream *s = arg;
    int64_t estimate = s->entry->bytes;

    operation_progress(s->op, s->name, "saving", SW_MIN(s->bytes, estimate), estimate);
    s->restic_failed = take_data(s, data, len, err) < 0;
    return s->restic_failed ? err->code : 0;
}

static int commit(struct stream *s, Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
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
    set_item(s, entry, sw_json_text(summary, "snapshot_id"));
    return 0;
}

static int save(struct operation *op, struct spool *spool, const struct engine_request *source,
                const char *file, Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    SW_CLEANUP(stream_fini) struct stream s = stream_for(op, entry);
    struct engine_request req = *source;
    struct sw_err failure;
    int r;

    s.file = file;
    s.tags = TAG_DATA;
    s.spool = spool;
    req.write = on_response_data;
    req.arg = &s;
    r = engine_send(op, &req, NULL, &failure);
    if (s.restic_failed || r == SW_E_CANCELED)
        return sw_err_set(err, r, "%s", failure.msg);
    if (r < 0 || (s.bytes == 0 && s.head.len == 0)) {
        operation_set_text(&entry->error, r < 0 ? failure.msg : "the archive is empty");
        return ITEM_SOURCE_FAILED;
    }
    if (s.spool != NULL && spool_add(s.spool, file, &s.head, entry)) {
        count(&s, s.head.data, s.head.len);
        set_item(&s, entry, "");
        return 0;
    }
    if ((s.spool != NULL && give_up_spooling(&s, err) < 0) || commit(&s, entry, err) < 0)
        return err->code;
    operation_status(op, s.name, "saved");
    return 0;
}

int item_save(struct operation *op, const struct engine_request *source, const char *file,
              Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    return save(op, NULL, source, file, entry, err);
}

int item_save_or_spool(struct spool *spool, const struct engine_request *source, const char *file,
                       Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    return save(spool->op, spool, source, file, entry, err);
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

/* @path: as for deliver_prefetch(). */
static int open_archive(struct stream *s, const char *path, const char *status, struct sw_err *err)
{
    int r;

    if (!manifest_has_item(s->entry))
        return sw_err_set(err, SW_E_NOT_FOUND, "the backup has no copy of %s", s->name);
    s->status = status;
    r = deliver_prefetch(s->op, s->entry, path, &s->scratch, &s->fd, err);
    if (r != DELIVER_SKIPPED)
        return r;
    return restic_start(
        &s->restic, s->op,
        RESTIC_ARGS("dump", "--no-lock", "--quiet", s->entry->snapshot, s->entry->file), err);
}

static ssize_t read_archive(const struct stream *s, void *data, size_t room, struct sw_err *err)
{
    ssize_t n;

    if (s->restic != NULL)
        return restic_read(s->restic, data, room, err);
    n = read(s->fd, data, room);
    if (n < 0)
        return sw_err_errno(err, errno, "read the downloaded archive");
    return operation_tick(s->op, err) < 0 ? err->code : n;
}

/* More than the tail is as wrong as less. */
static int read_tail(struct stream *s, struct sw_err *err)
{
    char data[TAIL_BYTES + 1];
    ssize_t n;

    if (s->restic != NULL)
        return restic_finish(s->restic, &s->tail, err);
    n = read_archive(s, data, sizeof(data), err);
    if (n > 0)
        sw_buf_add(&s->tail, data, (size_t)n);
    return n < 0 ? err->code : 0;
}

static int verify_with_tail(struct stream *s, struct sw_err *err)
{
    char digest[2 * SW_SHA256_BYTES + 1];

    if (read_tail(s, err) < 0)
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
    ssize_t n = before_tail > 0 ? read_archive(s, data, SW_MIN(room, (size_t)before_tail), err) : 0;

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

    if (manifest_has_files(entry))
        return deliver_verify_files(op, entry, err);
    if (open_archive(&s, NULL, "reading", err) < 0)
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
                                        .idle_s = DELIVER_SYNC_S,
                                        .read = read_data,
                                        .arg = &s };
    json_auto_t *response = NULL;

    if (manifest_has_files(entry))
        return deliver_files(op, entry, path, out, err);
    if (open_archive(&s, path, "restoring", err) < 0 || engine_send(op, &req, &response, err) < 0)
        return err->code;
    if (*sw_json_text(response, "error") != '\0') /* /images/load fails with status 200 */
        return sw_err_set(err, SW_E_INTERNAL, "%s", sw_json_text(response, "error"));
    if (!s.verified)
        return sw_err_set(err, SW_E_PROTOCOL, "the daemon did not read all of %s", s.name);
    if (out != NULL)
        *out = json_incref(response);
    return 0;
}
