/* SPDX-License-Identifier: Apache-2.0 */
#include "common/pax/pax.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/types.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/pax/xattr.h"

#ifdef __APPLE__
#define st_mtim st_mtimespec
#else
#include <sys/sysmacros.h>
#endif

#define COMPACT_MARK   ':' /* no user name contains it (passwd(5)) */
#define COMPACT_DIGITS 10  /* octal */

struct ustar {
    char name[100], mode[8], uid[8], gid[8], size[12], mtime[12], checksum[8];
    char type;
    char link[100], magic[6], version[2], user[32], group[32], major[8], minor[8];
    char unused[167];
};
static_assert(sizeof(struct ustar) == PAX_BLOCK, "a header is one block");

void pax_add_padding(struct sw_buf *out, uint64_t len)
{
    static const uint8_t zeros[PAX_BLOCK];

    sw_buf_add(out, zeros, (size_t)(-len % PAX_BLOCK));
}

/* ---- records --------------------------------------------------------------------------------- */

static size_t digits(size_t n)
{
    return n < 10 ? 1 : 1 + digits(n / 10);
}

/* "LENGTH KEY=VALUE\n", where the length includes its own digits. */
static void add_record(struct sw_buf *records, const char *key, const void *value, size_t len)
{
    const size_t rest = strlen(key) + len + 3;

    sw_buf_printf(records, "%zu %s=", rest + digits(rest + digits(rest)), key);
    sw_buf_add(records, value, len);
    sw_buf_putc(records, '\n');
}

static void add_text(struct sw_buf *records, const char *key, const char *text)
{
    add_record(records, key, text, strlen(text));
}

static void add_number(struct sw_buf *records, const char *key, uint64_t n)
{
    char text[24];

    (void)snprintf(text, sizeof(text), "%" PRIu64, n);
    add_text(records, key, text);
}

static void add_mtime(struct sw_buf *records, const struct timespec *t)
{
    char text[48];

    if (t->tv_sec < 0 && t->tv_nsec > 0)
        (void)snprintf(text, sizeof(text), "-%lld.%09ld", -(long long)(t->tv_sec + 1),
                       1000000000L - t->tv_nsec);
    else
        (void)snprintf(text, sizeof(text), "%lld.%09ld", (long long)t->tv_sec, t->tv_nsec);
    add_text(records, "mtime", text);
}

#ifdef __linux__
void pax_add_xattr(struct sw_buf *records, const char *name, const void *value, size_t len)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf key = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf acl = SW_BUF_INIT;
    const bool is_default = strcmp(name, XATTR_ACL_DEFAULT) == 0;

    sw_buf_puts(&key, "SCHILY.xattr.");
    for (const char *p = name; *p != '\0'; p++) {
        if (*p == '%' || *p == '=')
            sw_buf_printf(&key, "%%%02X", (unsigned)*p);
        else
            sw_buf_putc(&key, *p);
    }
    add_record(records, sw_buf_str(&key), value, len);
    if ((is_default || strcmp(name, XATTR_ACL_ACCESS) == 0) && xattr_acl_text(value, len, &acl))
        add_text(records, is_default ? "SCHILY.acl.default" : "SCHILY.acl.access",
                 sw_buf_str(&acl));
    records->failed |= sw_buf_failed(&key) || sw_buf_failed(&acl);
}
#endif

void pax_decode_xattr_name(char *name)
{
    const char *from = name;

    while (*from != '\0') {
        if (strncmp(from, "%25", 3) == 0 || strncmp(from, "%3D", 3) == 0) {
            *name++ = from[1] == '2' ? '%' : '=';
            from += 3;
        } else {
            *name++ = *from++;
        }
    }
    *name = '\0';
}

/* ---- the ustar block ------------------------------------------------------------------------- */

/* Return: false if @n does not fit, in which case the field is zero. */
static bool put_octal(char *field, size_t size, uint64_t n)
{
    const bool fits = n >> (3 * (size - 1)) == 0;

    for (size_t i = size - 1; i-- > 0; n >>= 3)
        field[i] = (char)('0' + (fits ? n & 7 : 0));
    return fits;
}

/* Return: false if @text was cut. */
static bool put_text(char *field, size_t size, const char *text)
{
    const size_t len = strlen(text);

    memcpy(field, text, SW_MIN(len, size));
    return len <= size;
}

static void add_block(struct sw_buf *out, struct ustar *h)
{
    unsigned sum = 0;

    memcpy(h->magic, "ustar", sizeof(h->magic));
    memset(h->version, '0', sizeof(h->version));
    memset(h->checksum, ' ', sizeof(h->checksum));
    for (size_t i = 0; i < sizeof(*h); i++)
        sum += ((const uint8_t *)h)[i];
    (void)put_octal(h->checksum, 7, sum);
    h->checksum[6] = '\0';
    sw_buf_add(out, h, sizeof(*h));
}

static void add_extended_header(struct sw_buf *out, const struct sw_buf *records)
{
    struct ustar h = { .name = "./PaxHeaders/entry", .mode = "0000644", .type = 'x' };

    (void)put_octal(h.uid, sizeof(h.uid), 0);
    (void)put_octal(h.gid, sizeof(h.gid), 0);
    (void)put_octal(h.mtime, sizeof(h.mtime), 0);
    (void)put_octal(h.size, sizeof(h.size), records->len);
    add_block(out, &h);
    sw_buf_add(out, records->data, records->len);
    pax_add_padding(out, records->len);
}

static char type_of(const struct pax_entry *e)
{
    if (e->hard_link)
        return '1';
    switch (e->st->st_mode & S_IFMT) {
    case S_IFLNK:
        return '2';
    case S_IFCHR:
        return '3';
    case S_IFBLK:
        return '4';
    case S_IFDIR:
        return '5';
    case S_IFIFO:
        return '6';
    default:
        return '0';
    }
}

long pax_compact_nanoseconds(const char *user)
{
    long ns = 0;

    if (user == NULL || user[0] != COMPACT_MARK || strspn(user + 1, "01234567") != COMPACT_DIGITS)
        return 0;
    for (size_t i = 1; i <= COMPACT_DIGITS; i++)
        ns = ns * 8 + (user[i] - '0');
    return ns < 1000000000 ? ns : 0;
}

static void put_attributes(struct ustar *h, struct sw_buf *records, const struct pax_entry *e)
{
    const struct stat *st = e->st;

    (void)put_octal(h->mode, sizeof(h->mode), st->st_mode & 07777);
    (void)put_octal(h->major, sizeof(h->major), (uint64_t)major(st->st_rdev));
    (void)put_octal(h->minor, sizeof(h->minor), (uint64_t)minor(st->st_rdev));
    if (!put_octal(h->uid, sizeof(h->uid), st->st_uid))
        add_number(records, "uid", st->st_uid);
    if (!put_octal(h->gid, sizeof(h->gid), st->st_gid))
        add_number(records, "gid", st->st_gid);
    if (!put_octal(h->mtime, sizeof(h->mtime), (uint64_t)st->st_mtim.tv_sec) ||
        (st->st_mtim.tv_nsec != 0 && !e->compact)) {
        add_mtime(records, &st->st_mtim);
    } else if (st->st_mtim.tv_nsec != 0) {
        h->user[0] = COMPACT_MARK;
        (void)put_octal(h->user + 1, COMPACT_DIGITS + 1, (uint64_t)st->st_mtim.tv_nsec);
    }
}

/* Format 1.0: the data begins with the list of extents, and the header has a substitute name, so that
 * a reader without support does not take that data for the file. The list ends with an empty extent
 * at the end of the file. Return: the size of the entry's data. */
static uint64_t put_sparse(struct ustar *h, struct sw_buf *records, struct sw_buf *map,
                           const struct pax_entry *e)
{
    const char *slash = strrchr(e->path, '/');
    uint64_t size = 0;

    (void)snprintf(h->name, sizeof(h->name), "./GNUSparseFile.0/%.80s",
                   slash != NULL ? slash + 1 : e->path);
    add_text(records, "GNU.sparse.major", "1");
    add_text(records, "GNU.sparse.minor", "0");
    add_text(records, "GNU.sparse.name", e->path);
    add_number(records, "GNU.sparse.realsize", (uint64_t)e->st->st_size);
    sw_buf_printf(map, "%zu\n", e->n_extents + 1);
    for (size_t i = 0; i < e->n_extents; i++) {
        sw_buf_printf(map, "%" PRIu64 "\n%" PRIu64 "\n", e->extents[i].offset, e->extents[i].len);
        size += e->extents[i].len;
    }
    sw_buf_printf(map, "%" PRIu64 "\n0\n", (uint64_t)e->st->st_size);
    pax_add_padding(map, map->len);
    return size + map->len;
}

/* GNU tar 1.34 takes a "size" record of a sparse file for the size of the whole file. A large size is
 * therefore written in base 256, which it and libarchive read in any header. */
static void put_size(struct ustar *h, uint64_t size)
{
    if (put_octal(h->size, sizeof(h->size), size))
        return;
    for (size_t i = sizeof(h->size); i-- > 1; size >>= 8)
        h->size[i] = (char)(size & 0xff);
    h->size[0] = (char)0x80;
}

int pax_add_header(struct sw_buf *out, const struct pax_entry *e)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf records = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf map = SW_BUF_INIT;
    struct ustar h = { .type = type_of(e) };
    const uint64_t size = h.type == '0' ? (uint64_t)e->st->st_size : 0;

    if (e->sparse) {
        put_size(&h, put_sparse(&h, &records, &map, e));
    } else {
        if (!put_text(h.name, sizeof(h.name), e->path))
            add_text(&records, "path", e->path);
        if (!put_octal(h.size, sizeof(h.size), size))
            add_number(&records, "size", size);
    }
    if (e->link != NULL && !put_text(h.link, sizeof(h.link), e->link))
        add_text(&records, "linkpath", e->link);
    put_attributes(&h, &records, e);
    sw_buf_add(&records, sw_buf_str(e->xattrs), e->xattrs->len);
    if (sw_buf_failed(e->xattrs) || sw_buf_failed(&records) || sw_buf_failed(&map))
        return -ENOMEM;
    if (records.len > PAX_RECORDS_MAX)
        return -E2BIG;
    if (records.len > 0)
        add_extended_header(out, &records);
    add_block(out, &h);
    sw_buf_add(out, sw_buf_str(&map), map.len);
    return sw_buf_failed(out) ? -ENOMEM : 0;
}
