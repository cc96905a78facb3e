/* SPDX-License-Identifier: Apache-2.0 */
#include "common/grpc/packet.h"

#include <string.h>
#include <sys/stat.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/grpc/field.h"

#define FIELD_SUM 100 /* far from the numbers that fsutil may assign */

/* The bits of Go's io/fs.FileMode. The lowest nine are the permissions. */
#define GO_DIR       (1u << 31)
#define GO_LINK      (1u << 27)
#define GO_DEVICE    (1u << 26)
#define GO_FIFO      (1u << 25)
#define GO_SOCKET    (1u << 24)
#define GO_SETUID    (1u << 23)
#define GO_SETGID    (1u << 22)
#define GO_CHAR      (1u << 21)
#define GO_STICKY    (1u << 20)
#define GO_IRREGULAR (1u << 19)

static const struct {
    uint32_t go;
    mode_t mode;
} kinds[] = { { GO_DIR, S_IFDIR },    { GO_LINK, S_IFLNK }, { GO_DEVICE | GO_CHAR, S_IFCHR },
              { GO_DEVICE, S_IFBLK }, { GO_FIFO, S_IFIFO }, { 0, S_IFREG } },
  bits[] = { { GO_SETUID, S_ISUID }, { GO_SETGID, S_ISGID }, { GO_STICKY, S_ISVTX } };

/* Return: the stat(2) mode, or 0 for an unsupported file type. */
static mode_t mode_of(uint32_t go)
{
    const uint32_t kind =
        go & (GO_DIR | GO_LINK | GO_DEVICE | GO_CHAR | GO_FIFO | GO_SOCKET | GO_IRREGULAR);
    mode_t mode = go & 0777;

    for (size_t i = 0; i < SW_ARRAY_LEN(bits); i++)
        mode |= (go & bits[i].go) != 0 ? bits[i].mode : 0;
    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++) {
        if (kind == kinds[i].go)
            return mode | kinds[i].mode;
    }
    return 0;
}

static uint32_t go_mode(mode_t mode)
{
    uint32_t go = mode & 0777;

    for (size_t i = 0; i < SW_ARRAY_LEN(bits); i++)
        go |= (mode & bits[i].mode) != 0 ? bits[i].go : 0;
    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++)
        go |= (mode & S_IFMT) == kinds[i].mode ? kinds[i].go : 0;
    return go;
}

bool packet_read(const void *p, size_t len, struct packet *out)
{
    const uint8_t *at = p;
    const uint8_t *end = at + len;
    struct field f;
    int r;

    *out = (struct packet){ 0 };
    while ((r = field_next(&at, end, &f)) > 0) {
        if (f.no == 1 && f.p == NULL) {
            out->type = f.num <= PACKET_ERR ? (unsigned)f.num : PACKET_ERR + 1;
        } else if (f.no == 2 && f.p != NULL) {
            out->stat = f.p;
            out->stat_len = f.len;
        } else if (f.no == 3 && f.p == NULL) {
            out->id = (uint32_t)f.num;
        } else if (f.no == 4 && f.p != NULL) {
            out->data = f.p;
            out->len = f.len;
        } else if (f.no == PACKET_FIELD_CHUNK && f.p != NULL) {
            out->chunk = f.p;
            out->chunk_len = f.len;
        }
    }
    return r == 0 && out->type <= PACKET_ERR;
}

/* ---- extended attributes --------------------------------------------------------------------- */

static bool xattr_is(const struct packet_xattr *x, const char *name)
{
    return x->name_len == strlen(name) && memcmp(x->name, name, x->name_len) == 0;
}

/* The same attributes are kept as in image layers. A client must not set "trusted.*", which
 * overlayfs interprets. */
static bool xattr_is_kept(const struct packet_xattr *x)
{
    return (x->name_len > 5 && x->name_len < 256 && memcmp(x->name, "user.", 5) == 0 &&
            memchr(x->name, '\0', x->name_len) == NULL) ||
           xattr_is(x, "security.capability") || xattr_is(x, "system.posix_acl_access") ||
           xattr_is(x, "system.posix_acl_default");
}

static int xattr_order(const struct packet_xattr *a, const struct packet_xattr *b)
{
    int r = memcmp(a->name, b->name, SW_MIN(a->name_len, b->name_len));

    return r != 0 ? r : (a->name_len > b->name_len) - (a->name_len < b->name_len);
}

/* Inserts in sorted order, because Go serializes a map in arbitrary order. */
static const char *add_xattr(struct packet_stat *s, const struct field *f)
{
    struct packet_xattr x = { .name = "", .value = "" };
    struct field part;
    size_t i;

    if (field_find(f->p, f->len, 1, &part) > 0 && part.p != NULL) {
        x.name = (const char *)part.p;
        x.name_len = part.len;
    }
    if (field_find(f->p, f->len, 2, &part) > 0 && part.p != NULL) {
        x.value = part.p;
        x.len = part.len;
    }
    if (!xattr_is_kept(&x))
        return NULL;
    if (s->n_xattrs == PACKET_XATTRS)
        return "too many extended attributes";
    for (i = s->n_xattrs++; i > 0 && xattr_order(&s->xattrs[i - 1], &x) > 0; i--)
        s->xattrs[i] = s->xattrs[i - 1];
    s->xattrs[i] = x;
    return NULL;
}

/* ---- stat ------------------------------------------------------------------------------------ */

static const char *add_text(struct packet_stat *s, const struct field *f)
{
    switch (f->no) {
    case 1:
        s->path = (const char *)f->p;
        s->path_len = f->len;
        return NULL;
    case 7:
        s->link = (const char *)f->p;
        s->link_len = f->len;
        return NULL;
    case 10:
        return add_xattr(s, f);
    case FIELD_SUM:
        s->sum = f->len == PACKET_SUM_BYTES ? f->p : NULL;
        return NULL;
    default:
        return NULL;
    }
}

static const char *add_number(struct packet_stat *s, const struct field *f)
{
    switch (f->no) {
    case 2:
        s->mode = mode_of((uint32_t)f->num);
        return s->mode == 0 ? "unknown file type" : NULL;
    case 3:
        s->uid = (uint32_t)f->num;
        return NULL;
    case 4:
        s->gid = (uint32_t)f->num;
        return NULL;
    case 5:
        s->size = f->num;
        return f->num > INT64_MAX ? "negative size" : NULL;
    case 6:
        s->mtime_ns = (int64_t)f->num;
        return NULL;
    case 8:
        s->major = (uint32_t)f->num;
        return NULL;
    case 9:
        s->minor = (uint32_t)f->num;
        return NULL;
    default:
        return NULL;
    }
}

const char *packet_stat(const void *p, size_t len, struct packet_stat *out)
{
    const uint8_t *at = p;
    const uint8_t *end = at + len;
    const char *wrong = NULL;
    struct field f;
    int r = 0;

    memset(out, 0, offsetof(struct packet_stat, xattrs));
    out->n_xattrs = 0;
    out->path = out->link = "";
    out->mode = S_IFREG;
    while (wrong == NULL && (r = field_next(&at, end, &f)) > 0)
        wrong = f.p != NULL ? add_text(out, &f) : add_number(out, &f);
    return r < 0 ? "malformed message" : wrong;
}

/* ---- writing --------------------------------------------------------------------------------- */

void packet_put(struct sw_buf *out, enum packet_type type, uint32_t id, const void *p, size_t len)
{
    field_put_num(out, 1, type);
    field_put_num(out, 3, id);
    field_put(out, 4, p, len);
}

void packet_put_stat(struct sw_buf *out, const struct packet_stat *s)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf x = SW_BUF_INIT;

    field_put(out, 1, s->path, s->path_len);
    field_put_num(out, 2, go_mode(s->mode));
    field_put_num(out, 3, s->uid);
    field_put_num(out, 4, s->gid);
    field_put_num(out, 5, s->size);
    field_put_num(out, 6, (uint64_t)s->mtime_ns);
    field_put(out, 7, s->link, s->link_len);
    field_put_num(out, 8, s->major);
    field_put_num(out, 9, s->minor);
    for (size_t i = 0; i < s->n_xattrs; i++) {
        sw_buf_clear(&x);
        field_put(&x, 1, s->xattrs[i].name, s->xattrs[i].name_len);
        field_put(&x, 2, s->xattrs[i].value, s->xattrs[i].len);
        out->failed = out->failed || sw_buf_failed(&x);
        field_put(out, 10, x.data, x.len);
    }
    if (s->sum != NULL)
        field_put(out, FIELD_SUM, s->sum, PACKET_SUM_BYTES);
}

/* ---- batches --------------------------------------------------------------------------------- */

size_t packet_begin(struct sw_buf *out)
{
    const uint32_t len = 0;

    sw_buf_add(out, &len, sizeof(len));
    return out->len;
}

void packet_end(struct sw_buf *out, size_t begun)
{
    const uint32_t len = (uint32_t)(out->len - begun);

    if (!sw_buf_failed(out))
        memcpy(out->data + begun - sizeof(len), &len, sizeof(len));
}

bool packet_next(const struct sw_buf *b, size_t *at, const void **p, size_t *len)
{
    uint32_t n;

    if (*at >= b->len)
        return false;
    memcpy(&n, b->data + *at, sizeof(n));
    *p = b->data + *at + sizeof(n);
    *len = n;
    *at += sizeof(n) + n;
    return true;
}
