/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/table_journal.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/net/model/table.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/io/file.h"
#include "proto/pb.h"

#define RECORD_HEADER  8u
#define FILE_BYTES_MAX ((size_t)INT32_MAX) /* the limit of a protobuf message */

struct paths {
    char *snapshot;
    char *journal;
};

static void paths_fini(struct paths *p)
{
    sw_free(p->snapshot);
    sw_free(p->journal);
}

static struct paths paths_of(const char *dir, uint64_t key)
{
    return (struct paths){ .snapshot = sw_asprintf("%s/%" PRIu64 ".table", dir, key),
                           .journal = sw_asprintf("%s/%" PRIu64 ".journal", dir, key) };
}

/* ---- records --------------------------------------------------------------------------------- */

/* Continue the CRC-32C @crc, which is 0 at the start, over @n bytes. */
static uint32_t crc32c(uint32_t crc, const void *data, size_t n)
{
    static const uint32_t nibbles[16] = { 0x00000000, 0x105ec76f, 0x20bd8ede, 0x30e349b1,
                                          0x417b1dbc, 0x5125dad3, 0x61c69362, 0x7198540d,
                                          0x82f63b78, 0x92a8fc17, 0xa24bb5a6, 0xb21572c9,
                                          0xc38d26c4, 0xd3d3e1ab, 0xe330a81a, 0xf36e6f75 };
    const uint8_t *bytes = data;

    crc = ~crc;
    for (size_t i = 0; i < n; i++) {
        crc ^= bytes[i];
        crc = crc >> 4 ^ nibbles[crc & 15];
        crc = crc >> 4 ^ nibbles[crc & 15];
    }
    return ~crc;
}

/* The checksum covers the length, in little-endian order, and the data. */
static uint32_t record_checksum(const void *data, size_t len)
{
    const uint8_t length[4] = { len & 0xff, len >> 8 & 0xff, len >> 16 & 0xff, len >> 24 & 0xff };

    return crc32c(crc32c(0, length, sizeof(length)), data, len);
}

static void record_put(struct sw_buf *out, const void *data, size_t len)
{
    uint32_t header[2] = { htole32((uint32_t)len), htole32(record_checksum(data, len)) };

    sw_buf_add(out, header, sizeof(header));
    sw_buf_add(out, data, len);
}

/* Read the record at *@at and advance past it. Return: its data; NULL if there is no valid one. */
static const uint8_t *record_next(const struct sw_buf *journal, size_t *at, size_t *len)
{
    uint32_t header[2];
    const uint8_t *data;

    if (journal->len - *at < RECORD_HEADER)
        return NULL;
    memcpy(header, journal->data + *at, sizeof(header));
    data = journal->data + *at + RECORD_HEADER;
    *len = le32toh(header[0]);
    if (*len > journal->len - *at - RECORD_HEADER ||
        le32toh(header[1]) != record_checksum(data, *len))
        return NULL;
    *at += RECORD_HEADER + *len;
    return data;
}

static void snapshot_id(const struct sw_buf *snapshot, uint32_t id[2])
{
    id[0] = htole32((uint32_t)snapshot->len);
    id[1] = htole32(crc32c(0, snapshot->data, snapshot->len));
}

/* ---- reading --------------------------------------------------------------------------------- */

int table_journal_replay(struct replica *r, const struct sw_buf *snapshot,
                         const struct sw_buf *journal, struct sw_err *err)
{
    size_t at = 0;
    size_t len = 0;
    const uint8_t *data = record_next(journal, &at, &len);
    uint32_t id[2];
    int result = 0;

    if (data == NULL)
        return 0;
    snapshot_id(snapshot, id);
    if (len != sizeof(id) || memcmp(data, id, sizeof(id)) != 0)
        return 0;
    while (result == 0 && (data = record_next(journal, &at, &len)) != NULL) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTableDiff *d = NULL;

        result = pb_unpack_exact(&swarm__v1__network_table_diff__descriptor, data, len, &d, err);
        if (result == 0)
            result = d->more ? SW_E_CORRUPT : replica_apply_table(r, d, err);
    }
    return result == -ENOMEM ? result : 0;
}

static int snapshot_read(const struct paths *p, struct sw_buf *out, struct sw_err *err)
{
    int r = sw_file_read(p->snapshot, FILE_BYTES_MAX, out, err);

    return r == SW_FILE_ABSENT ? sw_err_set(err, SW_E_NOT_FOUND, "%s is missing", p->snapshot) : r;
}

static int snapshot_apply(struct replica *r, uint64_t key, const struct sw_buf *snapshot,
                          struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTable *t = NULL;
    Swarm__V1__NetworkTableDiff d;
    int result = pb_unpack_exact(&swarm__v1__network_table__descriptor, snapshot->data,
                                 snapshot->len, &t, err);

    if (result == -ENOMEM)
        return result;
    if (result < 0 || t->key != key)
        return sw_err_set(err, SW_E_CORRUPT, "not the table of this network");
    d = table_as_diff(t);
    return replica_apply_table(r, &d, err);
}

int table_journal_load(const char *dir, uint64_t key, struct replica **out, bool *has_journal,
                       struct sw_err *err)
{
    SW_CLEANUP(paths_fini) struct paths p = paths_of(dir, key);
    SW_CLEANUP(sw_buf_fini) struct sw_buf snapshot = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf journal = SW_BUF_INIT;
    SW_CLEANUP(replica_free_ptr) struct replica *replica = replica_new_table(key);
    int r;

    if (snapshot_read(&p, &snapshot, err) < 0 || snapshot_apply(replica, key, &snapshot, err) < 0)
        return err->code;
    r = sw_file_read(p.journal, FILE_BYTES_MAX, &journal, err);
    if (r < 0 || table_journal_replay(replica, &snapshot, &journal, err) < 0)
        return err->code;
    *has_journal = r != SW_FILE_ABSENT;
    *out = sw_steal(replica);
    return 0;
}

/* ---- writing --------------------------------------------------------------------------------- */

int table_journal_write(const char *dir, uint64_t key, const struct sw_buf *table,
                        struct sw_err *err)
{
    SW_CLEANUP(paths_fini) struct paths p = paths_of(dir, key);

    if (sw_dir_make(dir, 0700, err) < 0 ||
        sw_file_write(p.snapshot, table->data, table->len, 0600, err) < 0 ||
        sw_file_remove(p.journal, err) < 0)
        return err->code;
    return 0;
}

int table_journal_remove(const char *dir, uint64_t key, struct sw_err *err)
{
    SW_CLEANUP(paths_fini) struct paths p = paths_of(dir, key);

    if (sw_file_remove(p.snapshot, err) < 0 || sw_file_remove(p.journal, err) < 0)
        return err->code;
    return 0;
}

/* Merge the journal into the snapshot. */
static int journal_compact(const char *dir, uint64_t key, struct sw_err *err)
{
    SW_CLEANUP(paths_fini) struct paths p = paths_of(dir, key);
    SW_CLEANUP(replica_free_ptr) struct replica *replica = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf table = SW_BUF_INIT;
    bool has_journal;

    if (table_journal_load(dir, key, &replica, &has_journal, err) < 0)
        return err->code;
    if (replica_encode(replica, &table) < 0)
        return sw_err_set(err, -ENOMEM, "compact %s", p.journal);
    return table_journal_write(dir, key, &table, err);
}

static int journal_create(const struct paths *p, const struct sw_buf *diff, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf snapshot = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf records = SW_BUF_INIT;
    uint32_t id[2];

    if (snapshot_read(p, &snapshot, err) < 0)
        return err->code;
    snapshot_id(&snapshot, id);
    record_put(&records, id, sizeof(id));
    record_put(&records, diff->data, diff->len);
    if (sw_buf_failed(&records))
        return sw_err_set(err, -ENOMEM, "create %s", p->journal);
    return sw_file_write(p->journal, records.data, records.len, 0600, err);
}

static int journal_extend(const struct paths *p, const struct sw_buf *diff, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(p->journal, O_WRONLY | O_APPEND | O_CLOEXEC);
    SW_CLEANUP(sw_buf_fini) struct sw_buf record = SW_BUF_INIT;
    int r;

    if (fd < 0)
        return errno == ENOENT ? journal_create(p, diff, err)
                               : sw_err_errno(err, errno, "open %s", p->journal);
    record_put(&record, diff->data, diff->len);
    if (sw_buf_failed(&record))
        return sw_err_set(err, -ENOMEM, "append to %s", p->journal);
    r = sw_write_all(fd, record.data, record.len);
    if (r < 0)
        return sw_err_errno(err, -r, "append to %s", p->journal);
    return fdatasync(fd) < 0 ? sw_err_errno(err, errno, "sync %s", p->journal) : 0;
}

int table_journal_append(const char *dir, uint64_t key, const struct sw_buf *diff,
                         struct sw_err *err)
{
    SW_CLEANUP(paths_fini) struct paths p = paths_of(dir, key);
    struct stat snapshot;
    struct stat journal;

    if (journal_extend(&p, diff, err) < 0)
        return err->code;
    if (stat(p.snapshot, &snapshot) < 0 || stat(p.journal, &journal) < 0)
        return sw_err_errno(err, errno, "size of %s", p.snapshot);
    if (journal.st_size > SW_MAX(snapshot.st_size, (off_t)TABLE_JOURNAL_MIN_BYTES))
        return journal_compact(dir, key, err);
    return 0;
}
