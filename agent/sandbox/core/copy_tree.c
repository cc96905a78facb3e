/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/core/copy_tree.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "common/base/alloc.h"

#define DEPTH_MAX 256
#define DIR_FLAGS (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
/* A small tree is synced file by file, because syncfs(2) also waits for the writes of every other
 * container. For a large tree, one syncfs(2) is faster. */
#define FSYNCS_MAX 32

struct copy {
    int to; /* the directory that is being filled */
    int links;
    int depth;
    char *failed;
    unsigned long files; /* regular files and directories so far */
};

int copy_tree_each(int dir, int (*visit)(void *arg, int dir, const char *name), void *arg)
{
    int fd = openat(dir, ".", DIR_FLAGS);
    DIR *d = fd >= 0 ? fdopendir(fd) : NULL;
    const struct dirent *e;
    int r = 0;

    if (d == NULL) {
        sw_close_ptr(&fd);
        return -errno;
    }
    do {
        errno = 0;
        e = readdir(d);
        if (e == NULL)
            r = -errno;
        else if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            r = visit(arg, fd, e->d_name);
    } while (e != NULL && r == 0);
    (void)closedir(d);
    return r;
}

/* ---- attributes ---- */

/* An attribute that the destination does not support or permit is left out. */
static int copy_xattrs(int from, int to)
{
    SW_CLEANUP(sw_free_ptr) char *names = NULL;
    ssize_t n = flistxattr(from, NULL, 0);
    char *value;

    if (n <= 0)
        return 0;
    names = sw_try_malloc(XATTR_LIST_MAX + XATTR_SIZE_MAX);
    if (names == NULL)
        return -ENOMEM;
    value = names + XATTR_LIST_MAX;
    n = flistxattr(from, names, XATTR_LIST_MAX);
    for (char *p = names; n > 0 && p < names + n; p += strlen(p) + 1) {
        ssize_t len;

        if (strncmp(p, "trusted.overlay.", 16) == 0)
            continue;
        len = fgetxattr(from, p, value, XATTR_SIZE_MAX);
        if (len >= 0 && fsetxattr(to, p, value, (size_t)len, 0) < 0 &&
            (errno == ENOSPC || errno == EDQUOT || errno == EIO))
            return -errno;
    }
    return 0;
}

static int copy_attributes(int from, int to, const struct stat *st)
{
    const struct timespec times[2] = { st->st_atim, st->st_mtim };
    int r;

    /* Set the owner first, because chown clears set-user-ID bits and file capabilities. */
    if (fchown(to, st->st_uid, st->st_gid) < 0)
        return -errno;
    r = copy_xattrs(from, to);
    if (r < 0)
        return r;
    return fchmod(to, st->st_mode & 07777) < 0 || futimens(to, times) < 0 ? -errno : 0;
}

int copy_tree_attributes(int from, int to)
{
    struct stat st;

    return fstat(from, &st) < 0 ? -errno : copy_attributes(from, to, &st);
}

/* ---- copying ---- */

/* Some file servers cannot sync a directory. */
static int sync_file(struct copy *c, int fd)
{
    return ++c->files <= FSYNCS_MAX && fsync(fd) < 0 && errno != EINVAL ? -errno : 0;
}

/* Copies the parts of the file that are not holes. */
static int copy_data(int in, int out, off_t size)
{
    off_t at = 0;

    while (at < size && (at = lseek(in, at, SEEK_DATA)) >= 0) {
        off_t end = lseek(in, at, SEEK_HOLE);

        if (end < 0 || lseek(out, at, SEEK_SET) < 0)
            return -errno;
        while (at < end) {
            ssize_t n = sendfile(out, in, &at, (size_t)(end - at));

            if (n <= 0)
                return n < 0 ? -errno : -EIO;
        }
    }
    if (at < 0 && errno != ENXIO) /* ENXIO: the rest is a hole */
        return -errno;
    return at != size && ftruncate(out, size) < 0 ? -errno : 0;
}

static int copy_file(struct copy *c, int dir, const char *name, const struct stat *st)
{
    SW_CLEANUP(sw_close_ptr) int in = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    SW_CLEANUP(sw_close_ptr) int out = -1;
    int r;

    if (in < 0)
        return -errno;
    out = openat(c->to, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    r = out >= 0 ? copy_data(in, out, st->st_size) : -errno;
    if (r == 0)
        r = copy_attributes(in, out, st);
    return r == 0 ? sync_file(c, out) : r;
}

/* A symbolic link, device or FIFO, none of which can be opened to set its attributes. */
static int copy_special(const struct copy *c, int dir, const char *name, const struct stat *st)
{
    const struct timespec times[2] = { st->st_atim, st->st_mtim };
    const bool is_link = S_ISLNK(st->st_mode);
    char target[PATH_MAX] = "";

    if (is_link && readlinkat(dir, name, target, sizeof(target) - 1) < 0)
        return -errno;
    if (is_link ? symlinkat(target, c->to, name) < 0
                : mknodat(c->to, name, st->st_mode, st->st_rdev) < 0)
        return -errno;
    if (fchownat(c->to, name, st->st_uid, st->st_gid, AT_SYMLINK_NOFOLLOW) < 0)
        return -errno;
    /* mknod(2) has applied the umask. Without /proc, glibc cannot do this. */
    if (!is_link && fchmodat(c->to, name, st->st_mode & 07777, AT_SYMLINK_NOFOLLOW) < 0 &&
        errno != EOPNOTSUPP)
        return -errno;
    (void)utimensat(c->to, name, times, AT_SYMLINK_NOFOLLOW);
    return 0;
}

/* c->links remembers the copy of each inode. Where hard links do not work, each name gets a copy. */
static int copy_or_link(struct copy *c, int dir, const char *name, const struct stat *st)
{
    char key[40];
    int r;

    (void)snprintf(key, sizeof(key), "%jx-%jx", (uintmax_t)st->st_dev, (uintmax_t)st->st_ino);
    if (st->st_nlink > 1 && linkat(c->links, key, c->to, name, 0) == 0)
        return 0;
    r = S_ISREG(st->st_mode) ? copy_file(c, dir, name, st) : copy_special(c, dir, name, st);
    if (r == 0 && st->st_nlink > 1 && linkat(c->to, name, c->links, key, 0) < 0 && errno == ENOSPC)
        return -ENOSPC;
    return r;
}

static int copy_entry(void *arg, int dir, const char *name);

static int copy_dir(struct copy *c, int dir, const char *name, const struct stat *st)
{
    SW_CLEANUP(sw_close_ptr) int in = openat(dir, name, DIR_FLAGS);
    SW_CLEANUP(sw_close_ptr) int out = -1;
    const int parent = c->to;
    int r;

    if (c->depth == DEPTH_MAX)
        return -ELOOP;
    if (in < 0 || mkdirat(parent, name, 0700) < 0)
        return -errno;
    out = openat(parent, name, DIR_FLAGS);
    if (out < 0)
        return -errno;
    c->to = out;
    c->depth++;
    r = copy_tree_each(in, copy_entry, c);
    c->depth--;
    c->to = parent;
    if (r == 0) /* after the contents, which change the directory's times */
        r = copy_attributes(in, out, st);
    return r == 0 ? sync_file(c, out) : r;
}

static int copy_entry(void *arg, int dir, const char *name)
{
    struct copy *c = arg;
    struct stat st;
    int r;

    if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return -errno;
    if (S_ISSOCK(st.st_mode))
        return 0;
    r = S_ISDIR(st.st_mode) ? copy_dir(c, dir, name, &st) : copy_or_link(c, dir, name, &st);
    if (r < 0 && c->failed[0] == '\0')
        (void)snprintf(c->failed, COPY_TREE_FAILED_BYTES, "the %s '%.255s'",
                       S_ISLNK(st.st_mode)   ? "symbolic link"
                       : S_ISDIR(st.st_mode) ? "directory"
                                             : "file",
                       name);
    return r;
}

int copy_tree(int from, int to, int links, char failed[COPY_TREE_FAILED_BYTES])
{
    struct copy c = { .to = to, .links = links, .failed = failed };
    int r;

    failed[0] = '\0';
    r = copy_tree_each(from, copy_entry, &c);
    if (r == 0)
        r = sync_file(&c, to);
    return r == 0 && c.files > FSYNCS_MAX && syncfs(to) < 0 ? -errno : r;
}

/* ---- removing ---- */

/* @arg: the depth, an int. */
static int remove_entry(void *arg, int dir, const char *name)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    int depth = *(int *)arg + 1;
    int r;

    if (unlinkat(dir, name, 0) == 0 || errno == ENOENT)
        return 0;
    if (errno != EISDIR)
        return -errno;
    if (depth > 2 * DEPTH_MAX)
        return -ELOOP;
    fd = openat(dir, name, DIR_FLAGS);
    r = fd >= 0 ? copy_tree_each(fd, remove_entry, &depth) : -errno;
    return r == 0 && unlinkat(dir, name, AT_REMOVEDIR) < 0 ? -errno : r;
}

int copy_tree_remove(int dir, const char *name)
{
    return remove_entry(&(int){ 0 }, dir, name);
}
