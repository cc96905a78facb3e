/* SPDX-License-Identifier: Apache-2.0 */
#include "common/tar/tar.h"

#include <stdio.h>
#include <string.h>
#include <sys/types.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"

#define EXTRA_MAX (1u << 20)

/* The offset and length of a header field. */
struct field {
    size_t at, n;
};
static const struct field f_name = { 0, 100 }, f_mode = { 100, 8 }, f_uid = { 108, 8 },
                          f_gid = { 116, 8 }, f_size = { 124, 12 }, f_mtime = { 136, 12 },
                          f_sum = { 148, 8 }, f_link = { 157, 100 }, f_magic = { 257, 8 },
                          f_major = { 329, 8 }, f_minor = { 337, 8 }, f_prefix = { 345, 155 };
#define TYPE_AT 156

enum {
    GIVEN_PATH = 1,
    GIVEN_LINK = 2,
    GIVEN_SIZE = 4,
    GIVEN_UID = 8,
    GIVEN_GID = 16,
    GIVEN_MTIME = 32,
    GIVEN_SPARSE_NAME = 64 /* the real name; "path" is then a placeholder */
};

void tar_entry_fini(struct tar_entry *e)
{
    sw_free(e->path);
    sw_free(e->link);
    e->path = NULL;
    e->link = NULL;
}

size_t tar_padding(uint64_t size)
{
    return (size_t)((TAR_BLOCK - size % TAR_BLOCK) % TAR_BLOCK);
}

static unsigned sum_of(const char *header)
{
    unsigned sum = 0;

    for (size_t i = 0; i < TAR_BLOCK; i++) {
        bool in_sum = i >= f_sum.at && i < f_sum.at + f_sum.n;

        sum += in_sum ? ' ' : (unsigned char)header[i];
    }
    return sum;
}

/* ---- writing --------------------------------------------------------------------------------- */

/* Returns false, and stores zero, if @v does not fit. */
static bool put_number(char *header, struct field f, uint64_t v)
{
    bool fits = f.n - 1 >= 22 || v >> (3 * (f.n - 1)) == 0;

    for (size_t i = f.n - 1; i-- > 0; v >>= 3)
        header[f.at + i] = (char)('0' + (fits ? v & 7 : 0));
    return fits;
}

static bool put_text(char *header, struct field f, const char *s)
{
    size_t n = strlen(s);

    memcpy(header + f.at, s, SW_MIN(n, f.n));
    return n <= f.n;
}

/* Appends a pax record such as "18 path=some/name\n". The length includes its own digits. */
static void put_record(struct sw_buf *records, const char *key, const char *value)
{
    size_t rest = strlen(key) + strlen(value) + 3;
    size_t n = rest + 1;

    for (size_t digits = 1, limit = 10; n >= limit; limit *= 10)
        n = rest + ++digits;
    sw_buf_printf(records, "%zu %s=%s\n", n, key, value);
}

static void put_record_number(struct sw_buf *records, const char *key, uint64_t value)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_asprintf("%llu", (unsigned long long)value);

    put_record(records, key, text);
}

static void put_header(struct sw_buf *out, char *header, char type)
{
    char sum[8];

    header[TYPE_AT] = type;
    memcpy(header + f_magic.at,
           "ustar\0"
           "00",
           f_magic.n);
    (void)snprintf(sum, sizeof(sum), "%06o", sum_of(header));
    memcpy(header + f_sum.at, sum, 7);
    header[f_sum.at + 7] = ' ';
    sw_buf_add(out, header, TAR_BLOCK);
}

static void put_zeros(struct sw_buf *out, size_t n)
{
    static const char zeros[2 * TAR_BLOCK];

    sw_buf_add(out, zeros, n);
}

static void put_extra(struct sw_buf *out, const struct sw_buf *records)
{
    char header[TAR_BLOCK] = { 0 };

    put_text(header, f_name, "pax");
    put_number(header, f_mode, 0644);
    put_number(header, f_uid, 0);
    put_number(header, f_gid, 0);
    put_number(header, f_size, records->len);
    put_number(header, f_mtime, 0);
    put_header(out, header, 'x');
    sw_buf_add(out, records->data, records->len);
    put_zeros(out, tar_padding(records->len));
}

void tar_put(struct sw_buf *out, const struct tar_entry *e)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf records = SW_BUF_INIT;
    char header[TAR_BLOCK] = { 0 };
    uint64_t mtime = e->mtime_s > 0 ? (uint64_t)e->mtime_s : 0;

    if (!put_text(header, f_name, e->path))
        put_record(&records, "path", e->path);
    if (e->link != NULL && !put_text(header, f_link, e->link))
        put_record(&records, "linkpath", e->link);
    if (!put_number(header, f_size, e->size))
        put_record_number(&records, "size", e->size);
    if (!put_number(header, f_uid, e->uid))
        put_record_number(&records, "uid", e->uid);
    if (!put_number(header, f_gid, e->gid))
        put_record_number(&records, "gid", e->gid);
    if (!put_number(header, f_mtime, mtime))
        put_record_number(&records, "mtime", mtime);
    put_number(header, f_mode, e->mode & 07777);
    put_number(header, f_major, e->major);
    put_number(header, f_minor, e->minor);
    if (records.len > 0)
        put_extra(out, &records);
    put_header(out, header, (char)e->type);
}

void tar_put_end(struct sw_buf *out)
{
    put_zeros(out, 2 * TAR_BLOCK);
}

/* ---- reading --------------------------------------------------------------------------------- */

/* Reads an octal number, or GNU's base-256 encoding of a larger one. */
static uint64_t get_number(const char *header, struct field f)
{
    uint64_t v = 0;
    size_t i = f.at;
    size_t end = f.at + f.n;

    if (((unsigned char)header[i] & 0x80) != 0) {
        for (i++; i < end; i++)
            v = v << 8 | (unsigned char)header[i];
        return v;
    }
    while (i < end && header[i] == ' ')
        i++;
    for (; i < end && header[i] >= '0' && header[i] <= '7'; i++)
        v = v << 3 | (uint64_t)(header[i] - '0');
    return v;
}

static char *get_text(const char *header, struct field f)
{
    return sw_strndup(header + f.at, strnlen(header + f.at, f.n));
}

static void keep(struct tar_reader *r, char **member, uint32_t bit, const char *s, size_t n)
{
    sw_free(*member);
    *member = sw_strndup(s, n);
    r->given |= bit;
}

static void take_record(struct tar_reader *r, const char *key, const char *value, size_t n)
{
    if (strcmp(key, "GNU.sparse.name") == 0 && r->list_only)
        keep(r, &r->next.path, GIVEN_PATH | GIVEN_SPARSE_NAME, value, n);
    else if (strcmp(key, "path") == 0 && (r->given & GIVEN_SPARSE_NAME) == 0)
        keep(r, &r->next.path, GIVEN_PATH, value, n);
    else if (strcmp(key, "linkpath") == 0)
        keep(r, &r->next.link, GIVEN_LINK, value, n);
    else if (strcmp(key, "size") == 0) {
        r->next.size = sw_uint_or(value, 0);
        r->given |= GIVEN_SIZE;
    } else if (strcmp(key, "uid") == 0) {
        r->next.uid = (uint32_t)sw_int_or(value, 0);
        r->given |= GIVEN_UID;
    } else if (strcmp(key, "gid") == 0) {
        r->next.gid = (uint32_t)sw_int_or(value, 0);
        r->given |= GIVEN_GID;
    } else if (strcmp(key, "mtime") == 0) {
        r->next.mtime_s = sw_int_or(value, 0);
        r->given |= GIVEN_MTIME;
    }
}

/* Parses pax records of the form "LENGTH KEY=VALUE\n". */
static int take_records(struct tar_reader *r, struct sw_err *err)
{
    const char *p = sw_buf_str(&r->extra);
    const char *end = p + r->extra.len;

    while (p < end) {
        const char *blank = p;
        uint64_t len = 0;
        size_t n = sw_uint_scan(&blank, 10, &len) == 0 && len <= r->extra.len ? (size_t)len : 0;
        const char *equals = memchr(p, '=', (size_t)(end - p));
        SW_CLEANUP(sw_free_ptr) char *key = NULL;

        if (n == 0 || n > (size_t)(end - p) || *blank != ' ' || equals == NULL || equals <= blank ||
            equals >= p + n || p[n - 1] != '\n')
            return sw_err_set(err, SW_E_PROTOCOL, "the archive has a broken pax header");
        key = sw_strndup(blank + 1, (size_t)(equals - blank - 1));
        take_record(r, key, equals + 1, (size_t)(p + n - 1 - (equals + 1)));
        p += n;
    }
    return 0;
}

static int take_extra(struct tar_reader *r, struct sw_err *err)
{
    char type = r->extra_type;
    int result = 0;

    r->extra_type = 0;
    if (type == 'x')
        result = take_records(r, err);
    else if (type == 'L')
        keep(r, &r->next.path, GIVEN_PATH, sw_buf_str(&r->extra), strlen(sw_buf_str(&r->extra)));
    else if (type == 'K')
        keep(r, &r->next.link, GIVEN_LINK, sw_buf_str(&r->extra), strlen(sw_buf_str(&r->extra)));
    sw_buf_clear(&r->extra);
    return result;
}

static char *full_name(const char *header)
{
    SW_CLEANUP(sw_free_ptr) char *name = get_text(header, f_name);
    SW_CLEANUP(sw_free_ptr) char *prefix = NULL;

    if (memcmp(header + f_magic.at, "ustar\0", 6) != 0 || header[f_prefix.at] == '\0')
        return sw_steal(name);
    prefix = get_text(header, f_prefix);
    return sw_asprintf("%s/%s", prefix, name);
}

static int take_entry(struct tar_reader *r, const char *h, struct sw_err *err)
{
    uint32_t given = r->given;
    struct tar_entry e = {
        .type = h[TYPE_AT] == '\0' || h[TYPE_AT] == '7' ? TAR_FILE : (enum tar_type)h[TYPE_AT],
        .path = (given & GIVEN_PATH) != 0 ? sw_steal(r->next.path) : full_name(h),
        .link = (given & GIVEN_LINK) != 0 ? sw_steal(r->next.link) : get_text(h, f_link),
        .mode = (uint32_t)get_number(h, f_mode) & 07777,
        .uid = (given & GIVEN_UID) != 0 ? r->next.uid : (uint32_t)get_number(h, f_uid),
        .gid = (given & GIVEN_GID) != 0 ? r->next.gid : (uint32_t)get_number(h, f_gid),
        .major = (uint32_t)get_number(h, f_major),
        .minor = (uint32_t)get_number(h, f_minor),
        .size = (given & GIVEN_SIZE) != 0 ? r->next.size : get_number(h, f_size),
        .mtime_s = (given & GIVEN_MTIME) != 0 ? r->next.mtime_s : (int64_t)get_number(h, f_mtime),
    };
    size_t n = strlen(e.path);
    int result;

    /* a directory in the pre-ustar format */
    if (e.type == TAR_FILE && n > 0 && e.path[n - 1] == '/')
        e.type = TAR_FOLDER;
    if (e.type >= TAR_LINK && e.type <= TAR_FIFO)
        e.size = 0;
    tar_entry_fini(&r->next);
    r->given = 0;
    r->left = e.size;
    r->busy = true;
    result = r->on_entry(r->arg, &e, err);
    tar_entry_fini(&e);
    return result;
}

static int take_header(struct tar_reader *r, const char *h, struct sw_err *err)
{
    char type = h[TYPE_AT];

    if (h[0] == '\0' && sum_of(h) == 8 * ' ') { /* a zero block ends the archive */
        r->ended = true;
        return 0;
    }
    if (get_number(h, f_sum) != sum_of(h))
        return sw_err_set(err, SW_E_PROTOCOL, "the data is not a valid tar archive");
    if (type != '\0' && strchr("xgLK", type) != NULL) {
        r->extra_type = type;
        r->left = get_number(h, f_size);
        if (r->left > EXTRA_MAX)
            return sw_err_set(err, SW_E_PROTOCOL,
                              "the archive has an oversized pax header of %llu bytes",
                              (unsigned long long)r->left);
        return r->left == 0 ? take_extra(r, err) : 0;
    }
    if (!r->list_only && type != '\0' && (type < '0' || type > '7'))
        return sw_err_set(err, SW_E_PROTOCOL, "the archive has an entry of the unknown type '%c'",
                          type);
    return take_entry(r, h, err);
}

/* Returns the number of bytes consumed, at least one, or a negative error. */
static ssize_t take_data(struct tar_reader *r, const char *data, size_t n, struct sw_err *err)
{
    size_t part = (size_t)SW_MIN((uint64_t)n, r->left);
    int result = 0;

    if (r->extra_type != 0)
        sw_buf_add(&r->extra, data, part);
    else if (!r->list_only)
        result = r->on_data(r->arg, data, part, err);
    r->left -= part;
    return result < 0 ? result : (ssize_t)part;
}

/* Called when all data of the entry has been received. */
static int finish(struct tar_reader *r, struct sw_err *err)
{
    if (r->extra_type != 0)
        return take_extra(r, err);
    r->busy = false;
    return r->list_only ? 0 : r->on_end(r->arg, err);
}

int tar_push(struct tar_reader *r, const char *data, size_t n, struct sw_err *err)
{
    sw_buf_add(&r->pending, data, n);
    for (size_t used = 0; !r->ended; sw_buf_consume(&r->pending, used)) {
        const char *p = sw_buf_str(&r->pending);
        int result = 0;

        if (r->skip > 0 || r->left > 0) {
            ssize_t took;

            if (r->pending.len == 0)
                return 0;
            if (r->left == 0) {
                used = SW_MIN(r->skip, r->pending.len);
                r->skip -= used;
                continue;
            }
            took = take_data(r, p, r->pending.len, err);
            if (took < 0)
                return (int)took;
            used = (size_t)took;
            if (r->left == 0)
                result = finish(r, err);
        } else {
            if (r->pending.len < TAR_BLOCK)
                return 0;
            used = TAR_BLOCK;
            result = take_header(r, p, err);
            r->skip = tar_padding(r->left);
            if (result == 0 && r->busy && r->left == 0)
                result = finish(r, err);
        }
        if (result < 0)
            return result;
    }
    sw_buf_clear(&r->pending); /* only padding follows the end marker */
    return 0;
}

int tar_close(struct tar_reader *r, struct sw_err *err)
{
    if (r->busy || r->left > 0 || r->pending.len > 0)
        return sw_err_set(err, SW_E_PROTOCOL, "the archive ends in the middle of a file");
    return 0;
}

void tar_fini(struct tar_reader *r)
{
    sw_buf_fini(&r->pending);
    sw_buf_fini(&r->extra);
    tar_entry_fini(&r->next);
}
