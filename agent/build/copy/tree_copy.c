/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/copy/tree_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/build/copy/tree_walk.h"
#include "agent/image/unpack/chmod.h"
#include "agent/image/unpack/room.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/map.h"
#include "common/base/strs.h"
#include "common/base/user_ns.h"
#include "common/io/remove.h"

#define CAPABILITY "security.capability"
#define PIECE      ((size_t)32 << 20)

struct copy_state {
    const struct tree_copy_options *o;
    atomic_bool use_sendfile; /* copy_file_range() is not supported here */
    pthread_mutex_t lock;
    struct sw_map linked; /* inode with hard links -> its first path; under @lock */
    struct sw_strs names; /* storage for those paths */
};

static int fail(const struct tree_walk_entry *e, int r, struct sw_err *err)
{
    if (r >= 0)
        return 0;
    (void)sw_err_errno(err, -r, "copy %.300s", e->path);
    return sw_user_ns_explain(SW_USER_NS_SET_ID, err);
}

/* Removes an entry that is in the way. No other process writes to the layer, so there is no
 * race. */
static int clear_way(int dir, const char *name)
{
    char path[64 + NAME_MAX];
    struct sw_err err;

    if (unlinkat(dir, name, 0) == 0 || errno == ENOENT)
        return 0;
    if (errno != EISDIR)
        return -errno;
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d/%s", dir, name);
    return sw_remove_tree(path, &err);
}

static mode_t mode_of(const struct copy_state *l, const struct stat *st)
{
    const mode_t own = st->st_mode & 07777;

    if (l->o->chmod == NULL)
        return own;
    return *l->o->chmod == '\0' ? l->o->mode : chmod_apply(l->o->chmod, own, S_ISDIR(st->st_mode));
}

static uid_t owner_of(const struct copy_state *l, const struct stat *st, gid_t *gid)
{
    *gid = l->o->keep_owner ? st->st_gid : l->o->gid;
    return l->o->keep_owner ? st->st_uid : l->o->uid;
}

/* ---- files ----------------------------------------------------------------------------------- */

static ssize_t copy_piece(struct copy_state *l, const struct tree_walk_entry *e, int from, int to)
{
    ssize_t n;

    if (e->st->st_size <= (off_t)TREE_WALK_BLOCK) { /* read and write are faster for small files */
        n = read(from, e->block, TREE_WALK_BLOCK);
        return n > 0 && sw_write_all(to, e->block, (size_t)n) < 0 ? -1 : n;
    }
    n = l->use_sendfile ? -1 : copy_file_range(from, NULL, to, NULL, PIECE, 0);
    if (n < 0 && (l->use_sendfile || errno == EXDEV || errno == EINVAL || errno == EOPNOTSUPP)) {
        l->use_sendfile = true;
        n = sendfile(to, from, NULL, PIECE);
    }
    return n;
}

static int copy_bytes(struct copy_state *l, const struct tree_walk_entry *e, int from, int to)
{
    for (off_t done = 0; done < e->st->st_size;) {
        const ssize_t n = copy_piece(l, e, from, to);

        if (n < 0 && errno != EINTR)
            return -errno;
        if (n == 0)
            return 0;
        done += n > 0 ? n : 0;
        if (l->o->stop != NULL && atomic_load(l->o->stop))
            return -ECANCELED;
        if (done >= (off_t)PIECE && !room_is_left(to))
            return -ENOSPC;
    }
    return 0;
}

/* fchown() clears file capabilities and the set-ID bits, so it comes first. It is skipped if the
 * owner is already right, since fstat() is cheaper; a new file may have inherited its directory's
 * group. */
static int set_meta(const struct copy_state *l, int fd, const struct stat *st)
{
    const struct timespec times[2] = { st->st_mtim, st->st_mtim };
    gid_t gid;
    const uid_t uid = owner_of(l, st, &gid);
    struct stat is;

    if (fstat(fd, &is) < 0 || ((is.st_uid != uid || is.st_gid != gid) && fchown(fd, uid, gid) < 0))
        return -errno;
    return fchmod(fd, mode_of(l, st)) < 0 || futimens(fd, times) < 0 ? -errno : 0;
}

static int copy_capability(int from, int to)
{
    uint8_t value[64];
    const ssize_t n = fgetxattr(from, CAPABILITY, value, sizeof(value));

    return n > 0 && fsetxattr(to, CAPABILITY, value, (size_t)n, 0) < 0 ? -errno : 0;
}

static int create(int dir, const char *name)
{
    const int flags = O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC;
    int fd = openat(dir, name, flags, 0600);
    int r;

    if (fd >= 0 || errno != EEXIST)
        return fd >= 0 ? fd : -errno;
    r = clear_way(dir, name);
    if (r == 0)
        fd = openat(dir, name, flags, 0600);
    return r < 0 ? r : (fd >= 0 ? fd : -errno);
}

#define LINKED (-1 - 4096) /* outside the range of -errno */

/* Called under the lock, so that the first name exists before another thread links to it. */
static int create_or_link(struct copy_state *l, const struct tree_walk_entry *e, int dir,
                          const char *name)
{
    const uint64_t key = sw_hash_u64(e->st->st_dev) ^ e->st->st_ino;
    const char *first = sw_map_get(&l->linked, key);
    int r;

    if (first == NULL) {
        sw_strs_add(&l->names, e->path);
        return sw_map_put(&l->linked, key, l->names.v[l->names.n - 1]) < 0 ? -ENOMEM
                                                                           : create(dir, name);
    }
    r = clear_way(dir, name);
    if (r == 0 && linkat(l->o->to, first, dir, name, 0) < 0)
        r = -errno;
    return r < 0 ? r : LINKED;
}

/* 
 * Return: the descriptor of a new empty file; LINKED if a hard link was created instead; -errno. */
static int begin_file(struct copy_state *l, const struct tree_walk_entry *e, int dir,
                      const char *name)
{
    int fd;

    if (e->st->st_nlink < 2)
        return create(dir, name);
    (void)pthread_mutex_lock(&l->lock);
    fd = create_or_link(l, e, dir, name);
    (void)pthread_mutex_unlock(&l->lock);
    return fd;
}

static int copy_file(struct copy_state *l, const struct tree_walk_entry *e, int dir,
                     const char *name)
{
    SW_CLEANUP(sw_close_ptr)
    int from = openat(e->dir, e->name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    SW_CLEANUP(sw_close_ptr) int to = from < 0 ? -errno : begin_file(l, e, dir, name);
    int r = to < 0 ? to : copy_bytes(l, e, from, to);

    if (r == 0)
        r = set_meta(l, to, e->st);
    if (r == 0)
        r = copy_capability(from, to);
    return r == LINKED ? 0 : r;
}

static int make_other(const struct copy_state *l, const struct tree_walk_entry *e, int dir,
                      const char *name)
{
    const struct timespec times[2] = { e->st->st_mtim, e->st->st_mtim };
    char target[PATH_MAX];
    gid_t gid;
    const uid_t uid = owner_of(l, e->st, &gid);
    ssize_t n;
    int r = clear_way(dir, name);

    if (r < 0)
        return r;
    if (S_ISLNK(e->st->st_mode)) {
        n = readlinkat(e->dir, e->name, target, sizeof(target) - 1);
        target[n > 0 ? n : 0] = '\0';
        if (n < 0 || symlinkat(target, dir, name) < 0)
            return -errno;
    } else if (mknodat(dir, name, e->st->st_mode, e->st->st_rdev) < 0 ||
               fchmodat(dir, name, mode_of(l, e->st), 0) < 0) {
        return -errno;
    }
    return fchownat(dir, name, uid, gid, AT_SYMLINK_NOFOLLOW) < 0 ||
                   utimensat(dir, name, times, AT_SYMLINK_NOFOLLOW) < 0
               ? -errno
               : 0;
}

/* ---- directories ----------------------------------------------------------------------------- */

static int open_folder(int dir, const char *name)
{
    const int fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

    return fd < 0 ? -errno : fd;
}

/* Return: the directory's descriptor; -errno. */
static int make_folder(int dir, const char *name)
{
    int fd;

    if (mkdirat(dir, name, 0700) < 0 && errno != EEXIST)
        return -errno;
    fd = open_folder(dir, name);
    if (fd == -ENOTDIR || fd == -ELOOP) {
        fd = clear_way(dir, name);
        if (fd == 0)
            fd = mkdirat(dir, name, 0700) < 0 ? -errno : open_folder(dir, name);
        if (fd >= 0) /* the replaced entry may have hidden a directory of a lower layer */
            (void)!fsetxattr(fd, sw_overlay_opaque_xattr(), "y", 1, 0);
    }
    return fd;
}

/* A directory's note is the descriptor of its copy. */
static int enter(const struct tree_walk_entry *e, int dir, const char *name)
{
    int *fd = sw_malloc(sizeof(*fd));

    *fd = make_folder(dir, name);
    *e->note = fd;
    return *fd < 0 ? *fd : 0;
}

static void drop(void *note)
{
    sw_close_ptr(note);
    sw_free(note);
}

static int on_entry(void *arg, const struct tree_walk_entry *e, struct sw_err *err)
{
    struct copy_state *l = arg;
    const int dir = *(const int *)e->in;
    const char *name = e->depth == 0 && *l->o->as != '\0' ? l->o->as : e->name;

    if (S_ISDIR(e->st->st_mode))
        return fail(e, enter(e, dir, name), err);
    if (S_ISREG(e->st->st_mode))
        return fail(e, copy_file(l, e, dir, name), err);
    return fail(e, make_other(l, e, dir, name), err);
}

/* A directory's metadata is set last, because adding entries changes its mtime. */
static int on_left(void *arg, const struct tree_walk_entry *e, struct sw_err *err)
{
    return fail(e, set_meta(arg, *(const int *)*e->note, e->st), err);
}

int tree_copy(int dir, const char *name, const struct tree_copy_options *o, struct sw_err *err)
{
    struct copy_state l = { .o = o, .lock = PTHREAD_MUTEX_INITIALIZER };
    int to = o->to;
    const struct tree_walker how = { .without = o->without,
                                     .stop = o->stop,
                                     .threads = tree_walk_threads(),
                                     .entry = on_entry,
                                     .left = on_left,
                                     .drop = drop,
                                     .top = &to,
                                     .arg = &l };
    int r;

    sw_map_init(&l.linked);
    r = tree_walk(dir, name, &how, err);
    sw_map_fini(&l.linked);
    sw_strs_fini(&l.names);
    return r;
}
