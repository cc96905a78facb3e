/* SPDX-License-Identifier: Apache-2.0
 * files.c - a failover must also work on a full disk, so the record is not replaced by a new file. Its
 * file has two slots that are overwritten in turn, and the valid one with the higher sequence number
 * counts. */
#include "agent/storage/replication/files.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/storage/replication/drbd/image.h"
#include "agent/storage/replication/drbd/status.h"
#include "common/crypto/secret.h"
#include "common/io/file.h"
#include "proto/pb.h"

#define SLOT_BYTES 4096

struct slot {
    uint8_t digest[SW_SHA256_BYTES]; /* of the encoded record */
    uint32_t len;                    /* little endian */
    uint8_t record[SLOT_BYTES - SW_SHA256_BYTES - sizeof(uint32_t)];
};

bool replica_id_is_valid(const char *id)
{
    return strlen(id) == REPLICA_ID_CHARS && strspn(id, "0123456789abcdef") == REPLICA_ID_CHARS;
}

void replica_ids(const char *root, struct sw_strs *ids)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" REPLICA_DIR, root);
    SW_CLEANUP(sw_close_ptr) int dir = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    if (dir >= 0)
        (void)sw_dir_names(dir, &names);
    for (size_t i = 0; i < names.n; i++) {
        if (replica_id_is_valid(names.v[i]))
            sw_strs_insert(ids, names.v[i]);
    }
}

void replica_device_init(struct drbd_device *d, const char *state_dir, const char *run_dir,
                         const char *id)
{
    *d = (struct drbd_device){ .lock = -1 };
    (void)snprintf(d->resource, sizeof(d->resource), "swarm-%s", id);
    (void)snprintf(d->dir, sizeof(d->dir), "%s/" REPLICA_DIR "/%s", state_dir, id);
    (void)snprintf(d->run_dir, sizeof(d->run_dir), "%s/" REPLICA_DIR "/%s", run_dir, id);
}

void replica_image_size(const struct drbd_device *d, uint64_t *bytes)
{
    SW_CLEANUP(sw_free_ptr) char *meta = sw_asprintf("%s/" DRBD_META_IMAGE, d->dir);
    SW_CLEANUP(sw_free_ptr) char *data = sw_asprintf("%s/" DRBD_DATA_IMAGE, d->dir);
    struct stat st;

    if (stat(meta, &st) == 0 && stat(data, &st) == 0)
        *bytes = (uint64_t)st.st_size;
    else if (errno == ENOENT)
        *bytes = 0;
}

/* ---- the record ---- */

static void digest_of(const struct slot *s, uint8_t digest[SW_SHA256_BYTES])
{
    struct sw_sha256 hash;

    sw_sha256_init(&hash);
    sw_sha256_add(&hash, s->record, le32toh(s->len));
    sw_sha256_final(&hash, digest);
}

/* Return: NULL if the slot is not valid. */
static Swarm__V1__ReplicaRecord *decode_slot(const struct slot *s)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicaRecord *r = NULL;
    uint8_t digest[SW_SHA256_BYTES];
    struct sw_err ignored;

    if (le32toh(s->len) > sizeof(s->record))
        return NULL;
    digest_of(s, digest);
    if (memcmp(digest, s->digest, sizeof(digest)) != 0 ||
        pb_unpack(&swarm__v1__replica_record__descriptor, s->record, le32toh(s->len), &r,
                  &ignored) < 0)
        return NULL;
    return r->order != NULL && r->order->config != NULL ? sw_steal(r) : NULL;
}

int replica_record_load(const struct drbd_device *d, Swarm__V1__ReplicaRecord **record,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/record", d->dir);
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct slot slots[2];
    /* The previous swarmd may have been killed before its sync. */
    const ssize_t n = fd < 0 || fdatasync(fd) < 0 ? -1 : read(fd, slots, sizeof(slots));

    if (n < 0 && errno == ENOENT)
        return 0;
    if (n != sizeof(slots))
        return sw_err_errno(err, n < 0 ? errno : EIO, "read '%s'", path);
    for (size_t i = 0; i < 2; i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicaRecord *r = decode_slot(&slots[i]);

        if (r != NULL && r->sequence > (*record)->sequence) {
            pb_free(*record);
            *record = sw_steal(r);
        }
    }
    return 0;
}

/* The file "name" lets an administrator find a volume's image without swarmd. */
static int create_record(const struct drbd_device *d, const char *path, const char *name,
                         struct sw_err *err)
{
    static const struct slot empty[2];
    SW_CLEANUP(sw_free_ptr) char *name_path = sw_asprintf("%s/name", d->dir);
    SW_CLEANUP(sw_free_ptr) char *line = sw_asprintf("%s\n", name);

    /* On ext4 and XFS, syncing a new directory also makes its entry in the parent durable. */
    if (sw_dir_make(d->dir, 0700, err) < 0 ||
        sw_file_write(name_path, line, strlen(line), 0600, err) < 0)
        return err->code;
    return sw_file_write(path, empty, sizeof(empty), 0600, err);
}

int replica_record_store(const struct drbd_device *d, Swarm__V1__ReplicaRecord *record,
                         struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/record", d->dir);
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    struct slot s = { 0 };
    ssize_t n;

    record->sequence++;
    if (protobuf_c_message_get_packed_size(&record->base) > sizeof(s.record))
        return sw_err_set(err, -EFBIG, "the record is too large");
    s.len = htole32((uint32_t)protobuf_c_message_pack(&record->base, s.record));
    digest_of(&s, s.digest);
    if (access(path, F_OK) < 0 && errno == ENOENT &&
        create_record(d, path, record->order->name, err) < 0)
        return err->code;
    fd = open(path, O_WRONLY | O_DSYNC | O_CLOEXEC);
    n = fd < 0 ? -1 : pwrite(fd, &s, sizeof(s), (off_t)(record->sequence % 2) * SLOT_BYTES);
    return n != sizeof(s) ? sw_err_errno(err, n < 0 ? errno : EIO, "write '%s'", path) : 0;
}

/* ---- the position: numbers in little endian, which one sector's write replaces together ---- */

void replica_position_advance(struct replica_position *position, uint64_t pairing,
                              uint64_t network_kib)
{
    uint64_t added_kib;

    if (position->pairing != pairing)
        *position = (struct replica_position){ .pairing = pairing };
    added_kib = (network_kib - position->kib[0]) % DRBD_COUNTER_KIB;
    if (added_kib == 0)
        return;
    memmove(position->kib + 1, position->kib, sizeof(position->kib) - sizeof(position->kib[0]));
    position->kib[0] += added_kib;
}

struct replica_position replica_position_load(const struct drbd_device *d)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/position", d->dir);
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct replica_position position = { 0 };
    uint64_t numbers[1 + REPLICA_POSITIONS];

    if (fd < 0 || read(fd, numbers, sizeof(numbers)) != sizeof(numbers))
        return position;
    position.pairing = le64toh(numbers[0]);
    for (size_t i = 0; i < REPLICA_POSITIONS; i++)
        position.kib[i] = le64toh(numbers[1 + i]);
    return position;
}

int replica_position_store(const struct drbd_device *d, struct replica_position position,
                           struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/position", d->dir);
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_WRONLY | O_CREAT | O_DSYNC | O_CLOEXEC, 0600);
    uint64_t numbers[1 + REPLICA_POSITIONS] = { htole64(position.pairing) };
    ssize_t n;

    for (size_t i = 0; i < REPLICA_POSITIONS; i++)
        numbers[1 + i] = htole64(position.kib[i]);
    n = fd < 0 ? -1 : write(fd, numbers, sizeof(numbers));
    return n != sizeof(numbers) ? sw_err_errno(err, n < 0 ? errno : EIO, "write '%s'", path) : 0;
}

/* ---- the note ---- */

Swarm__V1__ReplicaNote replica_note_load(struct drbd_device *d)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/note.pb", d->run_dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicaNote *stored = NULL;
    const Swarm__V1__ReplicaNote empty = SWARM__V1__REPLICA_NOTE__INIT;
    Swarm__V1__ReplicaNote note;
    struct sw_err ignored;

    if (sw_file_read(path, SLOT_BYTES, &bytes, &ignored) != 0 ||
        pb_unpack(empty.base.descriptor, bytes.data, bytes.len, &stored, &ignored) < 0)
        return empty;
    note = *stored;
    note.base = empty.base; /* without the unknown fields, which are freed */
    d->minor = note.minor;
    d->port = note.port;
    return note;
}

int replica_note_store(const struct drbd_device *d, const Swarm__V1__ReplicaNote *note,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/note.pb", d->run_dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;

    if (pb_pack(note, &bytes) < 0)
        return sw_err_errno(err, ENOMEM, "write '%s'", path);
    if (sw_dir_make(d->run_dir, 0700, err) < 0)
        return err->code;
    return sw_file_write(path, bytes.data, bytes.len, 0600, err);
}
