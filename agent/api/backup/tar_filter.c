/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/tar_filter.h"

#include <assert.h>
#include <stdbool.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"

#define BLOCK          512
#define SIZE_MAX_BYTES (UINT64_C(1) << 60)
#define PAX_MAX_BYTES  (UINT64_C(1) << 20)
#define NO_SIZE        UINT64_MAX

struct header {
    char name[100], mode[8], uid[8], gid[8], size[12], mtime[12], checksum[8];
    char type;
    char link[100], magic[8], owners[64], device[16], prefix[155], padding[12];
};
static_assert(sizeof(struct header) == BLOCK, "a header is one block");

static const char ustar_magic[8] = { 'u', 's', 't', 'a', 'r', '\0', '0', '0' };
static const uint8_t marker[2 * BLOCK];

struct tar_filter {
    char *prefix;
    struct tar_root root;
    struct header header;
    size_t header_len;
    uint64_t data_left; /* of the current entry, with its padding */
    bool in_pax;        /* that data is collected in @pax */
    struct sw_buf pax;
    uint64_t pax_size; /* overrides the size in the next header; or NO_SIZE */
    bool began, ended;
    char *long_name; /* overrides the name in the next header; or NULL */
    struct tar_sample sample;
};

struct tar_filter *tar_filter_new(const char *prefix, struct tar_root root)
{
    struct tar_filter *f = sw_calloc(1, sizeof(*f));

    f->prefix = sw_strdup(prefix);
    f->root = root;
    f->pax_size = NO_SIZE;
    return f;
}

void tar_filter_free(struct tar_filter *f)
{
    if (f == NULL)
        return;
    sw_free(f->prefix);
    sw_buf_fini(&f->pax);
    sw_free(f->long_name);
    sw_free(f);
}

void tar_sample_add(struct tar_sample *s, const char *path, int64_t mtime_s)
{
    size_t at = s->n;

    if (strlen(path) >= sizeof(s->v[0].path))
        return;
    if (s->n < TAR_SAMPLE_MAX) {
        s->n++;
    } else {
        for (size_t i = at = TAR_SAMPLE_MAX / 2; i < TAR_SAMPLE_MAX; i++)
            at = s->v[i].mtime_s < s->v[at].mtime_s ? i : at;
        if (mtime_s <= s->v[at].mtime_s)
            return;
    }
    memcpy(s->v[at].path, path, strlen(path) + 1);
    s->v[at].mtime_s = mtime_s;
}

const struct tar_sample *tar_filter_sample(const struct tar_filter *f)
{
    return &f->sample;
}

/* ---- the fields of a header ------------------------------------------------------------------ */

/* Octal, or in base 256 after a first byte of 0x80. Return: NO_SIZE if it is invalid. */
static uint64_t get_number(const char *field, size_t len)
{
    const bool binary = (uint8_t)field[0] == 0x80;
    size_t i = binary;
    uint64_t n = 0;

    while (!binary && i < len && field[i] == ' ')
        i++;
    for (; i < len && (binary || (field[i] != '\0' && field[i] != ' ')); i++) {
        if (n >= SIZE_MAX_BYTES >> 8 || (!binary && (field[i] < '0' || field[i] > '7')))
            return NO_SIZE;
        n = binary ? n << 8 | (uint8_t)field[i] : n << 3 | (uint64_t)(field[i] - '0');
    }
    return n;
}

static void put_number(char *field, size_t len, uint64_t n)
{
    const bool binary = n >> (3 * (len - 1)) != 0;

    memset(field, 0, len);
    for (size_t i = binary ? len : len - 1; i-- > 0; n >>= binary ? 8 : 3)
        field[i] = (char)(binary ? n & 0xff : '0' + (n & 7));
    if (binary)
        field[0] = (char)0x80;
}

static uint64_t checksum(struct header h)
{
    uint64_t sum = 0;

    memset(h.checksum, ' ', sizeof(h.checksum));
    for (size_t i = 0; i < BLOCK; i++)
        sum += ((const uint8_t *)&h)[i];
    return sum;
}

static void put_header(struct header *h, struct sw_buf *out)
{
    put_number(h->checksum, sizeof(h->checksum), checksum(*h));
    sw_buf_add(out, h, BLOCK);
}

static bool is_ustar(const struct header *h)
{
    return memcmp(h->magic, ustar_magic, 6) == 0;
}

/* Such a header describes the next entry, or the whole archive. */
static bool is_extension(const struct header *h)
{
    return h->type != '\0' && strchr("xgLK", h->type) != NULL;
}

/* Return: false if "@prefix/" and the field's text do not fit into it. */
static bool prepend(char *field, size_t len, const char *prefix)
{
    SW_CLEANUP(sw_free_ptr)
    char *path = sw_asprintf("%s%s%.*s", prefix, field[0] != '\0' ? "/" : "", (int)len, field);

    if (strlen(path) > len)
        return false;
    memset(field, 0, len);
    memcpy(field, path, strlen(path));
    return true;
}

/* ---- entries --------------------------------------------------------------------------------- */

static void put_directory(const char *path, size_t len, struct tar_root owner, uint64_t mtime,
                          struct sw_buf *out)
{
    struct header h = { .type = '5', .name = "./" };

    memcpy(h.prefix, path, len);
    put_number(h.mode, sizeof(h.mode), owner.mode & 07777);
    put_number(h.uid, sizeof(h.uid), owner.uid);
    put_number(h.gid, sizeof(h.gid), owner.gid);
    put_number(h.size, sizeof(h.size), 0);
    put_number(h.mtime, sizeof(h.mtime), mtime);
    memcpy(h.magic, ustar_magic, sizeof(h.magic));
    put_header(&h, out);
}

/* The directories of the prefix get the owner of the first entry. PostgreSQL requires mode 0700 of the last. */
static void put_directories(const struct tar_filter *f, struct sw_buf *out)
{
    const struct header *first = &f->header;
    const uint64_t mtime = get_number(first->mtime, sizeof(first->mtime)) & UINT32_MAX;
    struct tar_root owner = { (uint32_t)get_number(first->uid, sizeof(first->uid)),
                              (uint32_t)get_number(first->gid, sizeof(first->gid)), 0755 };
    const size_t len = SW_MIN(strlen(f->prefix), sizeof(first->prefix));

    put_directory("", 0, f->root, mtime, out);
    for (size_t i = 1; i <= len; i++) {
        if (i == len)
            owner.mode = 0700;
        if (i == len || f->prefix[i] == '/')
            put_directory(f->prefix, i, owner, mtime, out);
    }
}

static int check_name(struct tar_filter *f, struct sw_err *err)
{
    const struct header *h = &f->header;
    const int prefix_len = is_ustar(h) ? (int)strnlen(h->prefix, sizeof(h->prefix)) : 0;
    SW_CLEANUP(sw_free_ptr)
    char *path = sw_asprintf("/%.*s%s%.*s/", prefix_len, h->prefix, prefix_len > 0 ? "/" : "",
                             (int)sizeof(h->name), h->name);
    SW_CLEANUP(sw_free_ptr) char *long_name = sw_steal(f->long_name);

    if (path[1] == '/' || strstr(path, "/../") != NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "its archive has a path that is absolute or has \"..\"");
    path[strlen(path) - 1] = '\0';
    if (h->type == '0' || h->type == '\0' || h->type == 'S')
        tar_sample_add(&f->sample, long_name != NULL ? long_name : path + 1,
                       (int64_t)get_number(h->mtime, sizeof(h->mtime)));
    return 0;
}

static int add_prefix(struct tar_filter *f, struct sw_err *err)
{
    struct header *h = &f->header;

    if (!is_ustar(h))
        memset(h->prefix, 0, sizeof(h->prefix));
    memcpy(h->magic, ustar_magic, sizeof(h->magic));
    if (is_extension(h) || !prepend(h->prefix, sizeof(h->prefix), f->prefix) ||
        (h->type == '1' && !prepend(h->link, sizeof(h->link), f->prefix)))
        return sw_err_set(
            err, SW_E_INVALID,
            "the archive of a subdirectory must have the ustar format and short paths");
    return 0;
}

/* Each record is "LENGTH KEY=VALUE\n". Files of 8 GiB or more have their size in one. The data of GNU tar's
 * type L is only a name. */
static void read_pax(struct tar_filter *f)
{
    const char *text = sw_buf_str(&f->pax);

    if (f->header.type == 'L' && f->long_name == NULL)
        f->long_name = sw_strdup(text);
    for (size_t at = 0; f->header.type == 'x' && at < f->pax.len;) {
        const char *key = text + at;
        uint64_t len = 0;

        if (sw_uint_scan(&key, 10, &len) < 0 || len == 0 || len > f->pax.len - at)
            break;
        if (strncmp(key, " size=", 6) == 0)
            f->pax_size = SW_MIN(sw_uint_or(key + 6, SIZE_MAX_BYTES), SIZE_MAX_BYTES);
        if (f->long_name == NULL &&
            (strncmp(key, " path=", 6) == 0 || strncmp(key, " GNU.sparse.name=", 17) == 0)) {
            key += strcspn(key, "=") + 1;
            f->long_name = sw_strndup(key, strcspn(key, "\n"));
        }
        at += (size_t)len;
    }
    sw_buf_clear(&f->pax);
}

static int on_header(struct tar_filter *f, struct sw_buf *out, struct sw_err *err)
{
    struct header *h = &f->header;
    uint64_t size = get_number(h->size, sizeof(h->size));

    if (memcmp(h, marker, BLOCK) == 0) {
        f->ended = true;
        return 0;
    }
    if (f->ended)
        return sw_err_set(err, SW_E_INVALID, "its output goes on after the end of the archive");
    if (size == NO_SIZE || get_number(h->checksum, sizeof(h->checksum)) != checksum(*h) ||
        ((h->type == 'x' || h->type == 'L') && size > PAX_MAX_BYTES))
        return sw_err_set(err, SW_E_INVALID, "its output is not an uncompressed tar archive");
    if (!is_extension(h) && check_name(f, err) < 0)
        return err->code;
    if (!is_extension(h) && f->pax_size != NO_SIZE) {
        size = f->pax_size;
        f->pax_size = NO_SIZE;
    }
    if (!f->began)
        put_directories(f, out);
    if (f->prefix[0] != '\0' && add_prefix(f, err) < 0)
        return err->code;
    f->began = true;
    f->in_pax = h->type == 'x' || h->type == 'L';
    f->data_left = h->type >= '2' && h->type <= '6' ? 0 : (size + BLOCK - 1) / BLOCK * BLOCK;
    put_header(h, out);
    return 0;
}

int tar_filter_feed(struct tar_filter *f, const uint8_t *p, size_t len, struct sw_buf *out,
                    struct sw_err *err)
{
    for (size_t n; len > 0; p += n, len -= n) {
        if (f->data_left > 0) {
            n = (size_t)SW_MIN((uint64_t)len, f->data_left);
            f->data_left -= n;
            sw_buf_add(out, p, n);
            if (f->in_pax)
                sw_buf_add(&f->pax, p, n);
            if (f->in_pax && f->data_left == 0)
                read_pax(f);
            continue;
        }
        n = SW_MIN(len, BLOCK - f->header_len);
        memcpy((uint8_t *)&f->header + f->header_len, p, n);
        f->header_len = (f->header_len + n) % BLOCK;
        if (f->header_len == 0 && on_header(f, out, err) < 0)
            return err->code;
    }
    return 0;
}

int tar_filter_finish(struct tar_filter *f, struct sw_buf *out, struct sw_err *err)
{
    if (!f->began)
        return sw_err_set(err, SW_E_INVALID, "its output is not a tar archive with files");
    if (!f->ended || f->header_len != 0)
        return sw_err_set(err, SW_E_INVALID, "its archive is incomplete");
    sw_buf_add(out, marker, sizeof(marker));
    return 0;
}
