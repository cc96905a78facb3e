/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/buildkit/output_tree.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/build/buildkit/filesync/files_list.h"
#include "agent/build/copy/tree_walk.h"
#include "agent/sandbox/core/inroot.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/grpc/field.h"

#define FILL_BYTES ((size_t)1 << 20)
#define PIECE      ((size_t)32 << 10) /* the chunk size that other daemons use */

struct output_tree {
    int root;
    struct files_list list;
    struct sw_map links; /* inode with hard links -> index of its first entry + 1 */
    size_t sent;         /* entries sent; the end marker counts as one more */
    struct sw_buf asked; /* queue of requested IDs */
    size_t asked_at;
    int fd; /* the file being sent, or -1 */
    uint8_t piece[PIECE];
};

/* ---- the list -------------------------------------------------------------------------------- */

/* Every name of an inode after the first is sent as a hard link. @out receives the first name, or
 * "" if this is the first. */
static int find_link(struct output_tree *t, const struct stat *st, char out[FILES_PATH_MAX])
{
    const uint64_t key = sw_hash_u64(st->st_dev) ^ st->st_ino;
    uintptr_t first;

    out[0] = '\0';
    if (st->st_nlink < 2 || S_ISDIR(st->st_mode) || S_ISLNK(st->st_mode))
        return 0;
    first = (uintptr_t)sw_map_get(&t->links, key);
    if (first > 0)
        files_list_path(&t->list, first - 1, out);
    return first > 0 ? 0 : sw_map_put(&t->links, key, (void *)(t->list.n + 1));
}

static int add_entry(void *arg, const struct tree_walk_entry *e, struct sw_err *err)
{
    struct output_tree *t = arg;
    const struct stat *st = e->st;
    struct packet_stat s = { .path = e->path,
                             .path_len = strlen(e->path),
                             .mode = st->st_mode,
                             .uid = st->st_uid,
                             .gid = st->st_gid,
                             .size = S_ISDIR(st->st_mode) ? 0 : (uint64_t)st->st_size,
                             .mtime_ns = st->st_mtim.tv_sec * 1000000000 + st->st_mtim.tv_nsec };
    char link[FILES_PATH_MAX] = "";
    ssize_t n;

    if (S_ISSOCK(st->st_mode))
        return 0;
    if (find_link(t, st, link) < 0)
        return sw_err_set(err, -ENOMEM, "read an image's files");
    if (S_ISLNK(st->st_mode)) {
        n = readlinkat(e->dir, e->name, link, sizeof(link) - 1);
        link[n > 0 ? n : 0] = '\0';
    }
    if (S_ISCHR(st->st_mode) || S_ISBLK(st->st_mode)) {
        s.major = major(st->st_rdev);
        s.minor = minor(st->st_rdev);
    }
    s.link = link;
    s.link_len = strlen(link);
    return files_list_add(&t->list, &s, err);
}

int output_tree_open(struct output_tree **out, int root, struct sw_err *err)
{
    struct output_tree *t = sw_calloc(1, sizeof(*t));

    t->root = root;
    t->fd = -1;
    sw_map_init(&t->links);
    if (tree_walk(root, "", &(struct tree_walker){ .entry = add_entry, .arg = t }, err) < 0) {
        output_tree_free(t);
        return err->code;
    }
    sw_map_fini(&t->links);
    *out = t;
    return 0;
}

void output_tree_free(struct output_tree *t)
{
    if (t == NULL)
        return;
    sw_close_ptr(&t->fd);
    sw_map_fini(&t->links);
    files_list_fini(&t->list);
    sw_buf_fini(&t->asked);
    sw_free(t);
}

/* ---- packets --------------------------------------------------------------------------------- */

void output_tree_ask(struct output_tree *t, uint32_t id)
{
    sw_buf_add(&t->asked, &id, sizeof(id));
}

/* The end of the list is a packet without an entry. */
static void put_entry(struct output_tree *t, struct sw_buf *out)
{
    const size_t begun = packet_begin(out);

    if (t->sent < t->list.n) {
        const struct files_entry *e = &t->list.v[t->sent];

        field_put(out, 2, t->list.bytes.data + e->at, e->len);
    }
    t->sent++;
    packet_end(out, begun);
}

static int open_file(struct output_tree *t, uint32_t id, struct sw_err *err)
{
    char path[FILES_PATH_MAX];
    struct packet_stat s;

    if (id >= t->list.n)
        return sw_err_set(err, SW_E_INVALID, "the client requested a file that is not in the list");
    files_list_stat(&t->list, id, &s);
    files_list_path(&t->list, id, path);
    if (!S_ISREG(s.mode))
        return sw_err_set(err, SW_E_INVALID,
                          "the client requested %.300s, which is not a regular file", path);
    t->fd = inroot_open_plain(t->root, path, O_RDONLY | O_NONBLOCK, false);
    return t->fd < 0 ? sw_err_errno(err, -t->fd, "open %.300s", path) : 0;
}

/* Appends one chunk of the file at the head of the queue. An empty chunk ends the file. */
static int put_data(struct output_tree *t, struct sw_buf *out, struct sw_err *err)
{
    size_t begun;
    uint32_t id;
    ssize_t n;

    memcpy(&id, t->asked.data + t->asked_at, sizeof(id));
    if (t->fd < 0 && open_file(t, id, err) < 0)
        return err->code;
    n = read(t->fd, t->piece, sizeof(t->piece));
    if (n < 0)
        return errno == EINTR ? 0 : sw_err_errno(err, errno, "read an image's files");
    begun = packet_begin(out);
    packet_put(out, PACKET_DATA, id, t->piece, (size_t)n);
    packet_end(out, begun);
    if (n == 0) {
        sw_close_ptr(&t->fd);
        t->fd = -1;
        t->asked_at += sizeof(id);
    }
    return 0;
}

int output_tree_fill(struct output_tree *t, struct sw_buf *out, bool *more, struct sw_err *err)
{
    while (out->len < FILL_BYTES && t->sent <= t->list.n)
        put_entry(t, out);
    while (out->len < FILL_BYTES && t->asked_at < t->asked.len) {
        if (put_data(t, out, err) < 0)
            return err->code;
    }
    if (t->asked_at == t->asked.len) {
        sw_buf_clear(&t->asked);
        t->asked_at = 0;
    }
    *more = t->sent <= t->list.n || t->asked_at < t->asked.len;
    return sw_buf_failed(out) || sw_buf_failed(&t->asked)
               ? sw_err_set(err, -ENOMEM, "read an image's files")
               : 0;
}
