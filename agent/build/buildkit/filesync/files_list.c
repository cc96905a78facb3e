/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/buildkit/filesync/files_list.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/grpc/field.h"

struct path {
    const char *p;
    size_t len;
};

static struct path path_of(const struct files_list *l, size_t i)
{
    const uint8_t *at = l->bytes.data + l->v[i].at;
    struct field f = { 0 };

    (void)field_next(&at, at + l->v[i].len, &f); /* packet_put_stat() writes the path first */
    return f.p != NULL ? (struct path){ (const char *)f.p, f.len } : (struct path){ "", 0 };
}

/* Bytewise order, except that "/" sorts first: "a", "a/b", "a-b". */
static int order(struct path a, struct path b)
{
    for (size_t i = 0; i < a.len && i < b.len; i++) {
        if (a.p[i] == b.p[i])
            continue;
        if (a.p[i] == '/' || b.p[i] == '/')
            return a.p[i] == '/' ? -1 : 1;
        return (uint8_t)a.p[i] < (uint8_t)b.p[i] ? -1 : 1;
    }
    return (a.len > b.len) - (a.len < b.len);
}

static bool is_inside(struct path p, struct path folder)
{
    return p.len > folder.len && p.p[folder.len] == '/' && memcmp(p.p, folder.p, folder.len) == 0;
}

bool files_is_link(const struct packet_stat *s)
{
    return s->link_len > 0 && !S_ISLNK(s->mode) && !S_ISDIR(s->mode);
}

/* ---- validation: each check returns the reason for rejecting an entry, or NULL --------------- */

static const char *check_path(struct path p)
{
    size_t begin = 0;

    if (p.len == 0 || memchr(p.p, '\0', p.len) != NULL)
        return "invalid file name";
    if (p.len >= FILES_PATH_MAX)
        return "the name is too long";
    if (p.p[0] == '/')
        return "the path is absolute";
    for (size_t i = 0; i <= p.len; i++) {
        if (i < p.len && p.p[i] != '/')
            continue;
        if (i - begin == 2 && memcmp(p.p + begin, "..", 2) == 0)
            return "the path escapes the directory";
        if (i == begin || (i - begin == 1 && p.p[begin] == '.'))
            return "not a clean path";
        begin = i + 1;
    }
    return NULL;
}

/* The previous entry passed the same check, so all of its ancestors are known to be in the list. */
static const char *check_position(const struct files_list *l, struct path p)
{
    const char *slash = memrchr(p.p, '/', p.len);
    const struct path folder = { p.p, slash != NULL ? (size_t)(slash - p.p) : 0 };
    struct packet_stat before;
    struct path last;

    if (l->n == 0)
        return slash != NULL ? "its parent directory is not in the list" : NULL;
    files_list_stat(l, l->n - 1, &before);
    last = (struct path){ before.path, before.path_len };
    if (order(last, p) >= 0)
        return "the entry is out of order";
    if (slash == NULL || is_inside(last, folder))
        return NULL;
    if (order(last, folder) == 0 && S_ISDIR(before.mode))
        return NULL;
    return "its parent directory is not in the list";
}

static const char *check_link(const struct files_list *l, const struct packet_stat *s)
{
    struct packet_stat to;
    size_t i;

    if (S_ISLNK(s->mode) && (s->link_len == 0 || s->link_len >= FILES_PATH_MAX ||
                             memchr(s->link, '\0', s->link_len) != NULL))
        return "invalid symbolic link target";
    if (!files_is_link(s))
        return NULL;
    i = files_list_find(l, s->link, s->link_len);
    if (i == SIZE_MAX)
        return "the hard link target is not an earlier entry";
    files_list_stat(l, i, &to);
    return (to.mode & S_IFMT) != (s->mode & S_IFMT) || files_is_link(&to)
               ? "the hard link target has another type or is itself a link"
               : NULL;
}

/* ---- entries --------------------------------------------------------------------------------- */

static int append(struct files_list *l, const struct packet_stat *s, struct sw_err *err)
{
    const size_t before = l->bytes.len;
    uint32_t len = 0;

    if (!sw_array_try_reserve(l->v, l->n, l->cap))
        return sw_err_set(err, -ENOMEM, "a list of files");
    sw_buf_add(&l->bytes, &len, sizeof(len));
    packet_put_stat(&l->bytes, s);
    if (sw_buf_failed(&l->bytes))
        return sw_err_set(err, -ENOMEM, "a list of files");
    len = (uint32_t)(l->bytes.len - before - sizeof(len));
    memcpy(l->bytes.data + before, &len, sizeof(len));
    l->v[l->n++] = (struct files_entry){ .at = (uint32_t)(before + sizeof(len)), .len = len };
    return 0;
}

int files_list_add(struct files_list *l, const struct packet_stat *s, struct sw_err *err)
{
    const struct path p = { s->path, s->path_len };
    const char *wrong = check_path(p);

    if (wrong == NULL)
        wrong = check_position(l, p);
    if (wrong == NULL)
        wrong = check_link(l, s);
    if (wrong != NULL)
        return sw_err_set(err, SW_E_INVALID, "\"%.*s\": %s", (int)SW_MIN(p.len, (size_t)300), p.p,
                          wrong);
    if (l->n == FILES_LIST_MAX || l->bytes.len > FILES_LIST_BYTES)
        return sw_err_set(err, SW_E_INVALID, "more than %u files: too many for a build",
                          (unsigned)l->n);
    return append(l, s, err);
}

int files_list_load(struct files_list *l, const void *bytes, size_t len, struct sw_err *err)
{
    uint32_t n = 0;

    sw_buf_add(&l->bytes, bytes, len);
    if (sw_buf_failed(&l->bytes))
        return sw_err_set(err, -ENOMEM, "a list of files");
    for (size_t at = 0; at < len; at += n) {
        if (len - at < sizeof(n))
            return sw_err_set(err, SW_E_CORRUPT, "a cached file list is truncated");
        memcpy(&n, l->bytes.data + at, sizeof(n));
        at += sizeof(n);
        if (n == 0 || n > len - at || len > UINT32_MAX)
            return sw_err_set(err, SW_E_CORRUPT, "a cached file list is truncated");
        if (!sw_array_try_reserve(l->v, l->n, l->cap))
            return sw_err_set(err, -ENOMEM, "a list of files");
        l->v[l->n++] = (struct files_entry){ .at = (uint32_t)at, .len = n };
    }
    return 0;
}

void files_list_fini(struct files_list *l)
{
    sw_buf_fini(&l->bytes);
    sw_free(l->v);
    *l = (struct files_list){ 0 };
}

/* ---- queries --------------------------------------------------------------------------------- */

void files_list_stat(const struct files_list *l, size_t i, struct packet_stat *out)
{
    (void)packet_stat(l->bytes.data + l->v[i].at, l->v[i].len, out); /* encoded by append() */
}

void files_list_path(const struct files_list *l, size_t i, char out[FILES_PATH_MAX])
{
    const struct path p = path_of(l, i);
    const size_t n = SW_MIN(p.len, (size_t)FILES_PATH_MAX - 1);

    memcpy(out, p.p, n);
    out[n] = '\0';
}

size_t files_list_find(const struct files_list *l, const char *path, size_t len)
{
    size_t low = 0;
    size_t high = l->n;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        const int r = order(path_of(l, middle), (struct path){ path, len });

        if (r == 0)
            return middle;
        if (r < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return SIZE_MAX;
}

int files_list_order(const struct files_list *a, size_t i, const struct files_list *b, size_t k)
{
    return order(path_of(a, i), path_of(b, k));
}

bool files_list_same(const struct files_list *a, size_t i, const struct files_list *b, size_t k)
{
    return a->v[i].len == b->v[k].len &&
           memcmp(a->bytes.data + a->v[i].at, b->bytes.data + b->v[k].at, a->v[i].len) == 0;
}

bool files_list_same_content(const struct files_list *a, size_t i, const struct files_list *b,
                             size_t k)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf retimed = SW_BUF_INIT;
    struct packet_stat s, other;

    files_list_stat(a, i, &s);
    if (s.sum == NULL || !S_ISREG(s.mode) || files_is_link(&s))
        return false;
    files_list_stat(b, k, &other);
    s.mtime_ns = other.mtime_ns;
    packet_put_stat(&retimed, &s);
    return !sw_buf_failed(&retimed) && retimed.len == b->v[k].len &&
           memcmp(retimed.data, b->bytes.data + b->v[k].at, retimed.len) == 0;
}

size_t files_list_skip_subtree(const struct files_list *l, size_t i)
{
    const struct path folder = path_of(l, i);
    size_t at = i + 1;

    while (at < l->n && is_inside(path_of(l, at), folder))
        at++;
    return at;
}
