/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/buildkit/filesync/files_walk.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/sandbox/core/inroot.h"
#include "common/base/alloc.h"

void files_walk_init(struct files_walk *w, int root)
{
    w->root = root;
    w->dir = -1;
    w->path[0] = '\0';
}

void files_walk_forget(struct files_walk *w)
{
    sw_close_ptr(&w->dir);
}

int files_walk_to(struct files_walk *w, const char *path, const char **name)
{
    const char *slash = strrchr(path, '/');
    const size_t len = slash != NULL ? (size_t)(slash - path) : 0;

    *name = slash != NULL ? slash + 1 : path;
    if (w->dir >= 0 && strncmp(w->path, path, len) == 0 && w->path[len] == '\0')
        return w->dir;
    files_walk_forget(w);
    memcpy(w->path, path, len);
    w->path[len] = '\0';
    w->dir = inroot_open_plain(w->root, w->path, O_PATH | O_DIRECTORY, true);
    return w->dir;
}

static struct timespec time_of(const struct packet_stat *s)
{
    int64_t sec = s->mtime_ns / 1000000000;
    int64_t ns = s->mtime_ns % 1000000000;

    if (ns < 0) {
        ns += 1000000000;
        sec--;
    }
    return (struct timespec){ .tv_sec = sec, .tv_nsec = ns };
}

static void xattr_name(const struct packet_xattr *x, char out[256])
{
    memcpy(out, x->name, x->name_len);
    out[x->name_len] = '\0';
}

int files_clear_xattrs(int dir, const char *name, const struct packet_stat *s)
{
    SW_CLEANUP(sw_close_ptr)
    int fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    char attribute[256];

    if (fd < 0)
        return -errno;
    for (size_t i = 0; i < s->n_xattrs; i++) {
        xattr_name(&s->xattrs[i], attribute);
        if (fremovexattr(fd, attribute) < 0 && errno != ENODATA && errno != EOPNOTSUPP)
            return -errno;
    }
    return 0;
}

/* Attributes that the file system does not support or permit are skipped. */
static int set_xattrs(int fd, const struct packet_stat *s)
{
    char name[256];

    for (size_t i = 0; i < s->n_xattrs; i++) {
        const struct packet_xattr *x = &s->xattrs[i];

        xattr_name(x, name);
        if (fsetxattr(fd, name, x->value, x->len, 0) < 0 && errno != EOPNOTSUPP && errno != EPERM)
            return -errno;
    }
    return 0;
}

int files_set_meta(int fd, const struct packet_stat *s)
{
    const struct timespec times[2] = { time_of(s), time_of(s) };
    int r;

    if ((s->uid != 0 || s->gid != 0) && fchown(fd, s->uid, s->gid) < 0)
        return -errno;
    r = set_xattrs(fd, s); /* after fchown(), which clears file capabilities */
    if (r == 0 && (fchmod(fd, s->mode & 07777) < 0 || futimens(fd, times) < 0))
        r = -errno;
    return r;
}

static int make_folder(int dir, const char *name, const struct packet_stat *s)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    if (mkdirat(dir, name, 0700) < 0 && errno != EEXIST)
        return -errno;
    fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return fd < 0 ? -errno : files_set_meta(fd, s);
}

static int make_link(int dir, const char *name, const struct packet_stat *s)
{
    SW_CLEANUP(sw_free_ptr) char *to = sw_strndup(s->link, s->link_len);

    return symlinkat(to, dir, name) < 0 ? -errno : 0;
}

int files_set_time(int dir, const char *name, const struct packet_stat *s)
{
    const struct timespec times[2] = { time_of(s), time_of(s) };

    return utimensat(dir, name, times, AT_SYMLINK_NOFOLLOW) < 0 ? -errno : 0;
}

int files_make(int dir, const char *name, const struct packet_stat *s)
{
    int r;

    if (S_ISDIR(s->mode))
        return make_folder(dir, name, s);
    if (S_ISLNK(s->mode))
        r = make_link(dir, name, s);
    else
        r = mknodat(dir, name, s->mode & (S_IFMT | 07777), makedev(s->major, s->minor)) < 0 ? -errno
                                                                                            : 0;
    if (r < 0)
        return r;
    if ((s->uid != 0 || s->gid != 0) &&
        fchownat(dir, name, s->uid, s->gid, AT_SYMLINK_NOFOLLOW) < 0)
        return -errno;
    if (!S_ISLNK(s->mode) && fchmodat(dir, name, s->mode & 07777, 0) < 0)
        return -errno;
    return files_set_time(dir, name, s);
}
