/* SPDX-License-Identifier: Apache-2.0 */
#include "common/io/remove.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define REMOVE_DEPTH 32 /* one descriptor each */
#define REMOVE_NAMES 10000

struct removal {
    const atomic_bool *stop; /* NULL: it cannot be canceled */
    int top;                 /* root of the tree: what is too deep is moved here first */
    dev_t dev;
    unsigned moved; /* names for those */
    bool again;     /* something was moved: one more pass */
};

static int empty_dir(struct removal *rm, int fd, int depth);

static int rename_directory(int from_dir, const char *from, int to_dir, const char *to)
{
#ifdef RENAME_NOREPLACE
    return renameat2(from_dir, from, to_dir, to, RENAME_NOREPLACE);
#else
    return renameat(from_dir, from, to_dir, to); /* replaces at most an empty directory */
#endif
}

/* A name at the top that the tree itself does not use. */
static int move_up(struct removal *rm, int dir, const char *name)
{
    char to[32];

    for (int i = 0; i < REMOVE_NAMES; i++) {
        (void)snprintf(to, sizeof(to), ".removed-%u", rm->moved++);
        if (rename_directory(dir, name, rm->top, to) == 0) {
            rm->again = true;
            return 0;
        }
        if (errno != EEXIST && errno != ENOTEMPTY && errno != ENOTDIR)
            return -errno;
    }
    return -EEXIST;
}

static int remove_dir(struct removal *rm, int dir, const char *name, int depth)
{
    struct stat st;
    int fd;
    int r;

    if (unlinkat(dir, name, AT_REMOVEDIR) == 0)
        return 0;
    if (errno != ENOTEMPTY && errno != EEXIST)
        return errno == ENOENT ? 0 : -errno;
    if (depth >= REMOVE_DEPTH)
        return move_up(rm, dir, name);
    fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? 0 : -errno;
    if (fstat(fd, &st) < 0 || st.st_dev != rm->dev) {
        (void)close(fd);
        return -EXDEV;
    }
    r = empty_dir(rm, fd, depth + 1);
    if (r == 0 && unlinkat(dir, name, AT_REMOVEDIR) < 0 && errno != ENOENT)
        r = -errno;
    return r;
}

/* @fd: owned */
static int empty_dir(struct removal *rm, int fd, int depth)
{
    DIR *d = fdopendir(fd);
    struct dirent *e;
    int r = 0;

    if (d == NULL) {
        r = -errno;
        (void)close(fd);
        return r;
    }
    while (r == 0 && (e = readdir(d)) != NULL) {
        if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0)
            continue;
        if (rm->stop != NULL && atomic_load(rm->stop)) {
            r = -ECANCELED;
            break;
        }
        if (e->d_type != DT_DIR && unlinkat(fd, e->d_name, 0) == 0)
            continue;
        if (e->d_type == DT_DIR || errno == EISDIR || errno == EPERM)
            r = remove_dir(rm, fd, e->d_name, depth);
        else if (errno != ENOENT)
            r = -errno;
    }
    (void)closedir(d);
    return r;
}

int sw_remove_tree(const char *path, struct sw_err *err)
{
    return sw_remove_tree_until(path, NULL, err);
}

int sw_remove_tree_until(const char *path, const atomic_bool *stop, struct sw_err *err)
{
    struct removal rm = { .stop = stop };
    struct stat st;
    int r = 0;

    rm.top = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (rm.top < 0)
        return errno == ENOENT ? 0 : sw_err_errno(err, errno, "remove '%s'", path);
    if (fstat(rm.top, &st) < 0)
        r = -errno;
    rm.dev = st.st_dev;
    do {
        int fd = openat(rm.top, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        rm.again = false;
        if (r == 0)
            r = fd < 0 ? -errno : empty_dir(&rm, fd, 0);
    } while (r == 0 && rm.again);
    (void)close(rm.top);
    if (r == 0 && rmdir(path) < 0 && errno != ENOENT)
        r = -errno;
    return r < 0 ? sw_err_errno(err, -r, "remove '%s'", path) : 0;
}
