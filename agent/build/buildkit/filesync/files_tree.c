/* SPDX-License-Identifier: Apache-2.0
 * files_tree.c - merge the old file list with the new one in a single pass.
 *
 * Without the @like option, the old list describes this directory: unchanged entries are left
 * alone, and entries missing from the new list are removed. With it, the old list describes the
 * other directory, this one starts empty, and unchanged files are hard-linked. Hard links within
 * the list are created last, when their targets are complete. */
#include "agent/build/buildkit/filesync/files_tree.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/build/buildkit/filesync/files_walk.h"
#include "agent/build/copy/tree_digest.h"
#include "agent/image/unpack/room.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/io/file.h"

#define OPEN_MAX_FILES 64 /* clients send four at a time */
/* Free disk space is checked each time this many bytes have been received. */
#define SPACE_CHECK_BYTES ((uint64_t)32 << 20)
#define BLOCK             4096u

/* Tools for reproducible archives give all files a fixed early mtime, which then says nothing about
 * the content. Files without a digest that are dated before 1981 are always transferred; zip cannot
 * go below 1980. */
#define REAL_TIME_NS ((int64_t)347155200 * 1000000000)

/* State of an entry of the new list: unprocessed, on disk, requested, or a pending hard link. */
enum { NOTHING, HERE, ASKED, LINKED };

struct incoming {
    int fd;
    uint32_t id;
    uint64_t got;
    struct sw_sha256 sum;
};

struct files_tree {
    char *dir;
    int root; /* DIR/files */
    int like; /* root of the directory to link from, or -1 */
    struct files_walk at, other;
    struct files_list old, now;
    size_t old_at;
    unsigned number, gone; /* random prefix and counter for unique names in DIR/gone */
    bool changed;
    bool listed;
    size_t asked; /* requested files that are not yet complete */
    struct incoming incoming[OPEN_MAX_FILES];
    size_t n_incoming;
    uint64_t max_bytes, listed_bytes, got_bytes, next_space_check;
};

/* ---- opening and closing --------------------------------------------------------------------- */

static int open_files(const char *dir, bool make, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/files", dir);
    int fd;

    if (make && sw_dir_make(path, 0755, err) < 0)
        return err->code;
    fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 ? sw_err_errno(err, errno, "open %s", path) : fd;
}

static int read_old(struct files_tree *t, const char *dir, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/list", dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    int r;

    r = sw_file_read(path, 2 * FILES_LIST_BYTES, &b, err);
    if (r == SW_FILE_ABSENT || (r == 0 && b.len < sizeof(uint64_t)))
        return 0;
    return r < 0
               ? r
               : files_list_load(&t->old, b.data + sizeof(uint64_t), b.len - sizeof(uint64_t), err);
}

int files_tree_open(struct files_tree **out, const struct files_tree_options *o, struct sw_err *err)
{
    struct files_tree *t = sw_calloc(1, sizeof(*t));
    int r = 0;

    sw_random(&t->number, sizeof(t->number));
    t->max_bytes = o->max_bytes;
    t->like = -1;
    t->dir = sw_strdup(o->dir);
    t->root = open_files(o->dir, true, err);
    if (t->root >= 0 && o->like != NULL)
        t->like = open_files(o->like, false, err);
    files_walk_init(&t->at, t->root);
    files_walk_init(&t->other, t->like);
    r = t->root < 0 ? t->root : read_old(t, t->like >= 0 ? o->like : o->dir, err);
    if (r < 0) {
        files_tree_free(t);
        return r;
    }
    *out = t;
    return 0;
}

void files_tree_free(struct files_tree *t)
{
    if (t == NULL)
        return;
    while (t->n_incoming > 0)
        (void)close(t->incoming[--t->n_incoming].fd);
    files_walk_forget(&t->at);
    files_walk_forget(&t->other);
    sw_close_ptr(&t->root);
    sw_close_ptr(&t->like);
    files_list_fini(&t->old);
    files_list_fini(&t->now);
    sw_free(t->dir);
    sw_free(t);
}

bool files_tree_waits(const struct files_tree *t)
{
    return !t->listed || t->asked > 0;
}

static int fail(const char *path, int r, struct sw_err *err)
{
    return sw_err_errno(err, -r, "write the client's file %.300s", path);
}

/* Call before any modification. Removes DIR/list, which is about to become inaccurate. */
static int invalidate_list(struct files_tree *t, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;

    if (t->changed)
        return 0;
    path = sw_asprintf("%s/list", t->dir);
    if (unlink(path) < 0 && errno != ENOENT)
        return sw_err_errno(err, errno, "remove %s", path);
    t->changed = true;
    return 0;
}

/* ---- removed entries ------------------------------------------------------------------------- */

/* A rename takes constant time even for a large directory; the deletion happens later. */
static int move_away(struct files_tree *t, int dir, const char *name, bool folder,
                     struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *gone = sw_asprintf("%s/gone", t->dir);
    SW_CLEANUP(sw_free_ptr)
    char *to = sw_asprintf("%s/gone/%u-%u", t->dir, t->number, t->gone++);
    int r;

    if (t->gone == 1 && sw_dir_make(gone, 0700, err) < 0)
        return err->code;
    r = renameat(dir, name, AT_FDCWD, to) < 0 && errno != ENOENT ? fail(name, -errno, err) : 0;
    if (folder)
        files_walk_forget(&t->at); /* the cached descriptor may point into the moved directory */
    return r;
}

static int drop_old(struct files_tree *t, struct sw_err *err)
{
    char path[FILES_PATH_MAX];
    struct packet_stat s;
    const char *name;
    const size_t i = t->old_at;
    int dir;

    files_list_stat(&t->old, i, &s);
    t->old_at = S_ISDIR(s.mode) ? files_list_skip_subtree(&t->old, i) : i + 1;
    if (t->like >= 0)
        return 0; /* the entry belongs to the other directory */
    if (invalidate_list(t, err) < 0)
        return err->code;
    files_list_path(&t->old, i, path);
    dir = files_walk_to(&t->at, path, &name);
    if (dir < 0)
        return fail(path, dir, err);
    return move_away(t, dir, name, S_ISDIR(s.mode), err);
}

/* ---- new and changed entries ----------------------------------------------------------------- */

static int create(struct files_tree *t, const char *path)
{
    const char *name;
    int dir = files_walk_to(&t->at, path, &name);
    int fd = dir < 0
                 ? dir
                 : openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);

    return fd < 0 && dir >= 0 ? -errno : fd;
}

static bool link_other(struct files_tree *t, const char *path)
{
    const char *name;
    int to = files_walk_to(&t->at, path, &name);
    int from = files_walk_to(&t->other, path, &name);

    return to >= 0 && from >= 0 && linkat(from, name, to, name, 0) == 0;
}

/* Adds a regular file that is not a hard link to another entry. */
static int add_file(struct files_tree *t, size_t i, const char *path, const struct packet_stat *s,
                    bool same, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    int r;

    if (same && link_other(t, path))
        return 0;
    if (s->size > 0) {
        t->now.v[i].state = ASKED;
        t->asked++;
        return 0;
    }
    fd = create(t, path);
    r = fd < 0 ? fd : files_set_meta(fd, s);
    return r < 0 ? fail(path, r, err) : 0;
}

static int add_new(struct files_tree *t, size_t i, const struct packet_stat *s, bool same,
                   struct sw_err *err)
{
    char path[FILES_PATH_MAX];
    const char *name;
    int r;

    if (invalidate_list(t, err) < 0)
        return err->code;
    if (files_is_link(s)) {
        t->now.v[i].state = LINKED;
        return 0;
    }
    files_list_path(&t->now, i, path);
    if (S_ISREG(s->mode))
        return add_file(t, i, path, s, same, err);
    r = files_walk_to(&t->at, path, &name);
    if (r >= 0)
        r = files_make(r, name, s);
    return r < 0 ? fail(path, r, err) : 0;
}

static int clear_xattrs(struct files_tree *t, size_t i, const struct packet_stat *old,
                        struct sw_err *err)
{
    char path[FILES_PATH_MAX];
    const char *name;
    int r;

    if (t->like >= 0 || old->n_xattrs == 0)
        return 0;
    files_list_path(&t->now, i, path);
    r = files_walk_to(&t->at, path, &name);
    if (r >= 0)
        r = files_clear_xattrs(r, name, old);
    return r < 0 ? fail(path, r, err) : 0;
}

/* Gives the old file the time of entry @i, if nothing else differs. Return: whether it has done so. */
static bool update_time(struct files_tree *t, size_t i, const struct packet_stat *s)
{
    char path[FILES_PATH_MAX];
    struct sw_err ignored; /* the transfer of the file then fails in the same way */
    const char *name;
    int dir;

    if (!files_list_same_content(&t->old, t->old_at, &t->now, i) ||
        invalidate_list(t, &ignored) < 0)
        return false;
    files_list_path(&t->now, i, path);
    dir = files_walk_to(t->like >= 0 ? &t->other : &t->at, path, &name);
    return dir >= 0 && files_set_time(dir, name, s) == 0;
}

static int merge_entry(struct files_tree *t, size_t i, const struct packet_stat *s,
                       struct sw_err *err)
{
    struct packet_stat old;
    int where = 1;
    bool same;

    while (t->old_at < t->old.n && (where = files_list_order(&t->old, t->old_at, &t->now, i)) < 0) {
        if (drop_old(t, err) < 0)
            return err->code;
    }
    if (t->old_at == t->old.n || where > 0)
        return add_new(t, i, s, false, err);
    if (files_list_same(&t->old, t->old_at, &t->now, i))
        same = !S_ISREG(s->mode) || s->sum != NULL || s->mtime_ns >= REAL_TIME_NS;
    else
        same = update_time(t, i, s);
    files_list_stat(&t->old, t->old_at, &old);
    if (t->like >= 0 || (!same && S_ISDIR(s->mode) && S_ISDIR(old.mode))) {
        t->old_at++; /* a directory keeps its content; only its metadata is updated */
        return clear_xattrs(t, i, &old, err) < 0 ? err->code : add_new(t, i, s, same, err);
    }
    if (!same)
        return drop_old(t, err) < 0 ? err->code : add_new(t, i, s, false, err);
    t->now.v[i].state = files_is_link(s) ? LINKED : HERE;
    t->old_at++;
    return 0;
}

int files_tree_add(struct files_tree *t, const struct packet_stat *s, bool *ask, struct sw_err *err)
{
    const size_t i = t->now.n;

    *ask = false;
    if (t->listed)
        return sw_err_set(err, SW_E_INVALID,
                          "the client's list of files continues after its end marker");
    if (S_ISREG(s->mode) && !files_is_link(s))
        t->listed_bytes += SW_MIN(s->size, UINT64_MAX - t->listed_bytes);
    /* checked first, so that the old entry at this path is kept */
    if (t->listed_bytes > t->max_bytes)
        return sw_err_set(err, SW_E_INVALID, "the client's files have more than %llu bytes",
                          (unsigned long long)t->max_bytes);
    if (files_list_add(&t->now, s, err) < 0)
        return sw_err_wrap(err, "the client's list of files");
    if (merge_entry(t, i, s, err) < 0)
        return err->code;
    if (t->now.v[i].state == NOTHING)
        t->now.v[i].state = HERE;
    *ask = t->now.v[i].state == ASKED;
    return 0;
}

int files_tree_end(struct files_tree *t, struct sw_err *err)
{
    while (t->old_at < t->old.n) {
        if (drop_old(t, err) < 0)
            return err->code;
    }
    t->listed = true;
    return 0;
}

/* ---- file content ---------------------------------------------------------------------------- */

static int begin_file(struct files_tree *t, uint32_t id, struct incoming **out, struct sw_err *err)
{
    char path[FILES_PATH_MAX];
    int fd;

    if (id >= t->now.n || t->now.v[id].state != ASKED)
        return sw_err_set(err, SW_E_INVALID, "the client sent a file that was not requested");
    if (t->n_incoming == OPEN_MAX_FILES)
        return sw_err_set(err, SW_E_INVALID, "the client sends too many files at a time");
    files_list_path(&t->now, id, path);
    fd = create(t, path);
    if (fd < 0)
        return fail(path, fd, err);
    *out = &t->incoming[t->n_incoming++];
    **out = (struct incoming){ .fd = fd, .id = id };
    sw_sha256_init(&(*out)->sum);
    return 0;
}

static int end_file(struct files_tree *t, struct incoming *c, struct sw_err *err)
{
    struct incoming file = *c;
    struct packet_stat s;
    int r;

    *c = t->incoming[--t->n_incoming];
    files_list_stat(&t->now, file.id, &s);
    tree_digest_keep(file.fd, &file.sum);
    r = files_set_meta(file.fd, &s);
    (void)close(file.fd);
    if (file.got < s.size)
        return sw_err_set(
            err, SW_E_INVALID,
            "%.*s: the client has sent %llu of %llu bytes: it cannot read the file, or "
            "the file changed during the transfer",
            (int)SW_MIN(s.path_len, (size_t)300), s.path, (unsigned long long)file.got,
            (unsigned long long)s.size);
    if (r < 0)
        return sw_err_errno(err, -r, "write the client's file %.*s",
                            (int)SW_MIN(s.path_len, (size_t)300), s.path);
    t->now.v[file.id].state = HERE;
    t->asked--;
    return 0;
}

static int check_space(struct files_tree *t, struct sw_err *err)
{
    if (t->got_bytes > t->max_bytes)
        return sw_err_set(err, SW_E_INVALID, "the client's files have more than %llu bytes",
                          (unsigned long long)t->max_bytes);
    if (t->got_bytes < t->next_space_check)
        return 0;
    t->next_space_check = t->got_bytes + SPACE_CHECK_BYTES;
    return room_is_left(t->root)
               ? 0
               : sw_err_set(err, -ENOSPC, "the disk is too full for the build's files");
}

int files_tree_data(struct files_tree *t, uint32_t id, const void *p, size_t len,
                    struct sw_err *err)
{
    struct incoming *c = NULL;
    int r;

    for (size_t i = 0; i < t->n_incoming && c == NULL; i++)
        c = t->incoming[i].id == id ? &t->incoming[i] : NULL;
    if (c == NULL && begin_file(t, id, &c, err) < 0)
        return err->code;
    if (len == 0)
        return end_file(t, c, err);
    c->got += len;
    sw_sha256_add(&c->sum, p, len);
    t->got_bytes += len;
    if (check_space(t, err) < 0)
        return err->code;
    r = sw_write_all(c->fd, p, len);
    return r < 0 ? sw_err_errno(err, -r, "write the client's files") : 0;
}

/* ---- finishing ------------------------------------------------------------------------------- */

/* Creates the hard link for entry @i, unless it already points to the right inode. */
static int link_file(struct files_tree *t, size_t i, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *target = NULL;
    char path[FILES_PATH_MAX];
    struct packet_stat s;
    struct stat a, b;
    const char *name, *old;
    int to, from;

    files_list_stat(&t->now, i, &s);
    files_list_path(&t->now, i, path);
    target = sw_strndup(s.link, s.link_len);
    to = files_walk_to(&t->at, path, &name);
    from = files_walk_to(&t->other, target, &old);
    if (to < 0 || from < 0)
        return fail(path, SW_MIN(to, from), err);
    if (fstatat(to, name, &b, AT_SYMLINK_NOFOLLOW) == 0) {
        if (fstatat(from, old, &a, AT_SYMLINK_NOFOLLOW) == 0 && a.st_ino == b.st_ino)
            return 0;
        if (unlinkat(to, name, 0) < 0)
            return fail(path, -errno, err);
    }
    return linkat(from, old, to, name, 0) < 0 ? fail(path, -errno, err) : 0;
}

/* Restores a directory's mtime, which changed when entries were created or removed in it. */
static int set_time(struct files_tree *t, size_t i, const struct packet_stat *s, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    char path[FILES_PATH_MAX];
    const char *name;
    struct stat st;
    int r;

    files_list_path(&t->now, i, path);
    r = files_walk_to(&t->at, path, &name);
    if (r < 0)
        return fail(path, r, err);
    fd = openat(r, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) < 0)
        return fail(path, -errno, err);
    if (st.st_mtim.tv_sec * 1000000000 + st.st_mtim.tv_nsec == s->mtime_ns)
        return 0;
    r = files_set_meta(fd, s);
    return r < 0 ? fail(path, r, err) : 0;
}

static uint64_t disk_usage(const struct packet_stat *s)
{
    const bool file = S_ISREG(s->mode) && !files_is_link(s);

    return BLOCK + (file ? (s->size + BLOCK - 1) / BLOCK * BLOCK : 0);
}

static int write_list(const struct files_tree *t, const struct sw_buf *list, uint64_t bytes,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/list", t->dir);
    SW_CLEANUP(sw_free_ptr) char *tmp = sw_asprintf("%s/list.new", t->dir);
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    int r;

    if (sw_buf_failed(list))
        return sw_err_set(err, -ENOMEM, "a list of files");
    fd = open(tmp, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    r = fd < 0 ? -errno : sw_write_all(fd, &bytes, sizeof(bytes));
    if (r == 0)
        r = sw_write_all(fd, list->data, list->len);
    if (r == 0 && rename(tmp, path) < 0)
        r = -errno;
    return r < 0 ? sw_err_errno(err, -r, "write %s", path) : 0;
}

int files_tree_finish(struct files_tree *t, struct sw_err *err)
{
    uint64_t bytes = 0;
    struct packet_stat s;

    if (!t->changed && t->like < 0 && t->old.n > 0)
        return 0;
    files_walk_forget(&t->other);
    t->other.root = t->root;
    for (size_t i = 0; i < t->now.n; i++) {
        if (t->now.v[i].state == LINKED && link_file(t, i, err) < 0)
            return err->code;
        t->now.v[i].state = HERE;
    }
    for (size_t i = 0; i < t->now.n; i++) {
        files_list_stat(&t->now, i, &s);
        if (S_ISDIR(s.mode) && set_time(t, i, &s, err) < 0)
            return err->code;
        bytes += disk_usage(&s);
    }
    return write_list(t, &t->now.bytes, bytes, err);
}

static void add_record(struct sw_buf *out, const struct files_list *l, size_t i)
{
    const size_t head = sizeof(l->v[i].len);

    sw_buf_add(out, l->bytes.data + l->v[i].at - head, l->v[i].len + head);
}

static int remove_partial(struct files_tree *t, size_t i, struct sw_err *err)
{
    char path[FILES_PATH_MAX];
    const char *name;
    int dir;

    files_list_path(&t->now, i, path);
    dir = files_walk_to(&t->at, path, &name);
    if (dir >= 0 && unlinkat(dir, name, 0) < 0 && errno != ENOENT)
        dir = -errno;
    return dir < 0 ? fail(path, dir, err) : 0;
}

int files_tree_give_up(struct files_tree *t, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf list = SW_BUF_INIT;
    uint64_t bytes = 0;
    struct packet_stat s;

    if (!t->changed)
        return 0;
    for (size_t i = 0; i < t->now.n; i++) {
        files_list_stat(&t->now, i, &s);
        if (t->now.v[i].state != HERE) {
            if (remove_partial(t, i, err) < 0)
                return err->code;
            continue;
        }
        if (S_ISDIR(s.mode) && set_time(t, i, &s, err) < 0)
            return err->code;
        add_record(&list, &t->now, i);
        bytes += disk_usage(&s);
    }
    for (size_t i = t->old_at; t->like < 0 && i < t->old.n; i++) {
        files_list_stat(&t->old, i, &s);
        add_record(&list, &t->old, i);
        bytes += disk_usage(&s);
    }
    return write_list(t, &list, bytes, err);
}

bool files_tree_size(const char *dir, uint64_t *bytes)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/list", dir);
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_CLOEXEC);

    return fd >= 0 && read(fd, bytes, sizeof(*bytes)) == sizeof(*bytes);
}
