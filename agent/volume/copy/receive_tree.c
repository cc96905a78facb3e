/* SPDX-License-Identifier: Apache-2.0
 * receive_tree.c - create, replace and remove the entries of a volume on the target.
 *
 * The sender is not trusted. Every system call gets an open directory and one checked name, and
 * follows no symbolic link. A file or directory is opened only if the index says that it is one, and
 * nobody else writes to the copy. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "agent/volume/copy/receiver.h"
#include "common/base/time.h"
#include "common/base/user_ns.h"
#include "common/io/remove.h"
#include "proto/pb.h"

#define INODE_BYTES 4096 /* a rough cost of one entry, for the check of the free space */

static int remove_entry(struct copy_receiver *r, int dir, const struct copy_entry *e,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    char parent[COPY_FD_PATH_MAX];
    int result;

    if (e->kind != COPY_KIND_DIR)
        return unlinkat(dir, e->name, 0) < 0 ? sw_err_errno(err, errno, "remove %s", e->name) : 0;
    path = sw_asprintf("%s/%s", copy_fd_path(dir, parent), e->name);
    result = sw_remove_tree_until(path, &r->c.o.control->cancel, err);
    return result == -ECANCELED ? copy_check_cancel(&r->c, err) : result;
}

/* Removes the entries that sort before @name, or all that are left if it is NULL. */
static int remove_before(struct copy_receiver *r, int dir, struct copy_cursor *cursor,
                         const char *name, struct sw_err *err)
{
    for (;;) {
        SW_CLEANUP(copy_entry_free_ptr)
        struct copy_entry *gone = copy_cursor_take_before(cursor, name);

        if (gone == NULL)
            return 0;
        if (remove_entry(r, dir, gone, err) < 0)
            return err->code;
    }
}

/* Removes *@e, if there is one, and makes it the entry for a new inode. */
static int replace(struct copy_receiver *r, int dir, const char *name, enum copy_kind kind,
                   struct copy_entry **e, struct sw_err *err)
{
    if (*e != NULL && remove_entry(r, dir, *e, err) < 0)
        return err->code;
    copy_entry_free(*e);
    *e = copy_entry_new(name, kind);
    return copy_receiver_reserve(r, INODE_BYTES, err);
}

static bool is_kind(const struct copy_entry *e, enum copy_kind kind)
{
    return e != NULL && e->kind == kind;
}

/* ---- entries other than directories ---------------------------------------------------------- */

static int receive_file(struct copy_receiver *r, int dir, const Swarm__V1__CopyEntry *m,
                        struct copy_entry **e, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    if (m->patch && !is_kind(*e, COPY_KIND_FILE))
        return sw_err_set(err, SW_E_PROTOCOL, "the other node sent changes for an unknown file");
    if (!m->patch && replace(r, dir, m->name, COPY_KIND_FILE, e, err) < 0)
        return err->code;
    fd = openat(dir, m->name, O_RDWR | O_NOFOLLOW | O_CLOEXEC | (m->patch ? 0 : O_CREAT | O_EXCL),
                0600);
    if (fd < 0)
        return sw_err_errno(err, errno, "open");
    if (copy_receive_contents(r, fd, m, *e, err) < 0)
        return err->code;
    return copy_inode_apply(fd, m, err);
}

static int receive_special(struct copy_receiver *r, int dir, const Swarm__V1__CopyEntry *m,
                           struct copy_entry **e, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    if (replace(r, dir, m->name, COPY_KIND_SPECIAL, e, err) < 0)
        return err->code;
    if ((S_ISLNK(m->mode) ? symlinkat(m->target, dir, m->name)
                          : mknodat(dir, m->name, m->mode & S_IFMT, m->device)) < 0) {
        (void)sw_err_errno(err, errno, "create");
        return sw_user_ns_explain(SW_USER_NS_MKNOD, err);
    }
    fd = openat(dir, m->name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return sw_err_errno(err, errno, "open");
    return copy_inode_apply(fd, m, err);
}

/* Opens @path below the volume's root, one name at a time because it may exceed PATH_MAX. Return: an
 * O_PATH descriptor; < 0. */
static int open_link_target(const struct copy_receiver *r, const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(path);
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    const struct copy_cursor any = { .last = "" };
    char *rest = copy;

    while (rest != NULL) {
        const char *name = strsep(&rest, "/");
        int next;

        if (!copy_cursor_accepts(&any, name))
            return sw_err_set(err, SW_E_PROTOCOL, "the other node sent an invalid hard link");
        next = openat(fd >= 0 ? fd : r->root, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
        if (next < 0)
            return sw_err_errno(err, errno, "open the target of the hard link");
        sw_close_ptr(&fd);
        fd = next;
    }
    return sw_steal_fd(&fd);
}

static int receive_link(struct copy_receiver *r, int dir, const Swarm__V1__CopyEntry *m,
                        struct copy_entry **e, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int target = open_link_target(r, m->target, err);
    char path[COPY_FD_PATH_MAX];
    struct stat wanted;
    struct stat now;

    if (target < 0)
        return err->code;
    if (is_kind(*e, COPY_KIND_LINK) && fstat(target, &wanted) == 0 &&
        fstatat(dir, m->name, &now, AT_SYMLINK_NOFOLLOW) == 0 && now.st_ino == wanted.st_ino)
        return 0;
    if (replace(r, dir, m->name, COPY_KIND_LINK, e, err) < 0)
        return err->code;
    if (linkat(AT_FDCWD, copy_fd_path(target, path), dir, m->name, AT_SYMLINK_FOLLOW) < 0)
        return sw_err_errno(err, errno, "create the hard link");
    return 0;
}

/* ---- directories ----------------------------------------------------------------------------- */

static bool has_type_of(const Swarm__V1__CopyEntry *m, unsigned type)
{
    if (type == COPY_SPECIAL)
        return S_ISLNK(m->mode) || S_ISCHR(m->mode) || S_ISBLK(m->mode) || S_ISFIFO(m->mode) ||
               S_ISSOCK(m->mode);
    return type == COPY_LINK || (type == COPY_DIR && S_ISDIR(m->mode)) ||
           (type == COPY_FILE && S_ISREG(m->mode));
}

/* Return: the entry in @f, to be released with pb_free(); NULL, with @err filled. */
static Swarm__V1__CopyEntry *decode(const struct copy_frame *f, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CopyEntry *m = NULL;

    if (pb_unpack(&swarm__v1__copy_entry__descriptor, f->payload, f->len, &m, err) < 0)
        return NULL;
    if (!has_type_of(m, f->type) || m->size > INT64_MAX || m->mtime_ns >= SW_NS_PER_S ||
        m->atime_ns >= SW_NS_PER_S) {
        (void)copy_frame_refuse(f, err);
        return NULL;
    }
    return sw_steal(m);
}

static int receive_children(struct copy_receiver *r, int fd, const Swarm__V1__CopyEntry *m,
                            struct copy_entry *dir, struct sw_err *err);

static int receive_dir(struct copy_receiver *r, int dir, const Swarm__V1__CopyEntry *m,
                       struct copy_entry **e, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    if (!is_kind(*e, COPY_KIND_DIR)) {
        if (replace(r, dir, m->name, COPY_KIND_DIR, e, err) < 0)
            return err->code;
        if (mkdirat(dir, m->name, 0700) < 0)
            return sw_err_errno(err, errno, "create");
    }
    fd = openat(dir, m->name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return sw_err_errno(err, errno, "open");
    return receive_children(r, fd, m, *e, err);
}

static int set_digests(const struct copy_receiver *r, const Swarm__V1__CopyEntry *m,
                       struct copy_entry *e, struct sw_err *err)
{
    if (copy_hash_metadata(&r->c, m, e->metadata, err) < 0)
        return err->code;
    return copy_hash_portable(&r->c, m, e->portable, err);
}

static int apply_entry(struct copy_receiver *r, int dir, unsigned type,
                       const Swarm__V1__CopyEntry *m, struct copy_entry **e, struct sw_err *err)
{
    int result;

    if (type == COPY_DIR)
        return receive_dir(r, dir, m, e, err);
    if (type == COPY_FILE)
        result = receive_file(r, dir, m, e, err);
    else if (type == COPY_SPECIAL)
        result = receive_special(r, dir, m, e, err);
    else
        result = receive_link(r, dir, m, e, err);
    return result < 0 ? result : set_digests(r, m, *e, err);
}

static int receive_entry(struct copy_receiver *r, int dir, struct copy_cursor *cursor,
                         const struct copy_frame *f, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CopyEntry *m = NULL;
    SW_CLEANUP(copy_entry_free_ptr) struct copy_entry *e = NULL;
    const char *name;

    if (f->type != COPY_KEEP && (m = decode(f, err)) == NULL)
        return err->code;
    name = m != NULL ? m->name : copy_frame_name(f);
    if (!copy_cursor_accepts(cursor, name))
        return copy_frame_refuse(f, err);
    if (remove_before(r, dir, cursor, name, err) < 0 || copy_walk_enter(&r->c, name, err) < 0)
        return err->code;
    e = copy_cursor_take(cursor, name);
    if (m == NULL && (e == NULL || e->kind == COPY_KIND_DIR))
        return copy_frame_refuse(f, err);
    if ((m != NULL && apply_entry(r, dir, f->type, m, &e, err) < 0) ||
        copy_walk_charge(&r->c, e->n_blocks * sizeof(*e->blocks), err) < 0)
        return err->code;
    copy_walk_leave(&r->c);
    copy_cursor_put(cursor, sw_steal(e));
    return 0;
}

/* The metadata is set last, because changing an entry changes the directory's mtime. A directory
 * that needs no change is not written to, so that there is less to sync. */
static int receive_children(struct copy_receiver *r, int fd, const Swarm__V1__CopyEntry *m,
                            struct copy_entry *dir, struct sw_err *err)
{
    struct copy_cursor cursor = copy_cursor_start(dir);
    uint8_t before[SW_KEYED_HASH_BYTES];
    struct copy_frame f;
    struct stat st;
    int result;

    while ((result = copy_receiver_get(r, &f, err)) == 0 && f.type != COPY_END) {
        if (receive_entry(r, fd, &cursor, &f, err) < 0)
            return err->code;
    }
    memcpy(before, dir->metadata, sizeof(before));
    if (result < 0 || remove_before(r, fd, &cursor, NULL, err) < 0 ||
        set_digests(r, m, dir, err) < 0)
        return err->code;
    if (memcmp(before, dir->metadata, sizeof(before)) == 0 && fstat(fd, &st) == 0 &&
        (uint64_t)st.st_mtim.tv_sec == m->mtime_s && st.st_mtim.tv_nsec == m->mtime_ns)
        return 0;
    return copy_inode_apply(fd, m, err);
}

int copy_receive_root(struct copy_receiver *r, struct copy_entry *root, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CopyEntry *m = NULL;
    struct copy_frame f;

    if (copy_receiver_get(r, &f, err) < 0)
        return err->code;
    if (f.type != COPY_DIR)
        return copy_frame_refuse(&f, err);
    m = decode(&f, err);
    return m == NULL ? err->code : receive_children(r, r->root, m, root, err);
}
