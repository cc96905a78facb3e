/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/output_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#ifdef __APPLE__
#include <sys/acl.h>
#else
#include <sys/xattr.h>
#endif

#include "cli/base/text.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/path.h"
#include "common/base/time.h"

#define SYMLINKS_MAX 40 /* path_resolution(7) */

/* ---- paths ---- */

/* Return: the path of @name in the directory of @path; release with sw_free(). */
static char *sibling(const char *path, const char *name)
{
    return sw_asprintf("%.*s%s", (int)(sw_path_base(path) - path), path, name);
}

static int open_parent(const char *path, int flags, mode_t mode)
{
    SW_CLEANUP(sw_free_ptr) char *parent = sibling(path, ".");

    return open(parent, flags | O_CLOEXEC, mode);
}

/* Return: N if @path is /dev/fd/N, /proc/PID/fd/N or a link to one, otherwise -1. stat(2)
 * cannot tell: with redirected output, /dev/stderr appears to be a regular file. */
static int descriptor_of(const char *path, unsigned depth)
{
    SW_CLEANUP(sw_free_ptr) char *parent = sibling(path, ".");
    SW_CLEANUP(sw_free_ptr) char *next = NULL;
    char target[PATH_MAX] = "";
    char dir[PATH_MAX];
    uint64_t n;

    if (realpath(parent, dir) != NULL &&
        (strcmp(dir, "/dev/fd") == 0 || text_prefix(dir, "/proc/")))
        return sw_uint_parse(sw_path_base(path), INT_MAX, &n) == 0 ? (int)n : -1;
    if (depth == SYMLINKS_MAX || readlink(path, target, sizeof(target) - 1) < 0)
        return -1;
    next = *target == '/' ? sw_strdup(target) : sibling(path, target);
    return descriptor_of(next, depth + 1);
}

/* ---- opening; these functions return a descriptor, or -1 with errno set ---- */

static int duplicate(int fd)
{
    (void)fflush(stdout);
    return fcntl(fd, F_DUPFD_CLOEXEC, 3);
}

static int open_in_place(const char *path, int flags)
{
    return open(path, O_WRONLY | O_NOCTTY | O_CLOEXEC | flags, 0666);
}

/* One of our own descriptors is duplicated, because opening it again would lose its offset. */
static int open_descriptor(const char *path, int fd)
{
    struct stat named, own;

    if (stat(path, &named) == 0 && fstat(fd, &own) == 0 && named.st_dev == own.st_dev &&
        named.st_ino == own.st_ino)
        return duplicate(fd);
    return open_in_place(path, O_TRUNC);
}

static int open_exclusive(struct output_file *f, const char *path, mode_t mode)
{
    const int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, mode);

    if (fd >= 0)
        f->partial = path;
    return fd;
}

static int open_temporary(struct output_file *f, mode_t mode)
{
#ifdef O_TMPFILE
    const int fd =
        access("/proc/self/fd", X_OK) == 0 ? open_parent(f->path, O_TMPFILE | O_RDWR, mode) : -1;
#else
    const int fd = -1;
#endif
    char name[64];

    (void)snprintf(name, sizeof(name), "swarm.part-%ld-%lld", (long)getpid(),
                   (long long)sw_now_ns());
    f->temporary = sibling(f->path, name);
    return fd >= 0 ? fd : open_exclusive(f, f->temporary, mode);
}

static void discard(struct output_file *f)
{
    if (f->partial != NULL)
        (void)unlink(sw_steal(f->partial));
    sw_free(sw_steal(f->temporary));
}

static bool has_acl(const char *path)
{
#ifdef __APPLE__
    acl_t acl = acl_get_file(path, ACL_TYPE_EXTENDED);

    return acl != NULL && acl_free(acl) == 0;
#else
    return getxattr(path, "system.posix_acl_access", NULL, 0) >= 0;
#endif
}

static bool is_replaceable(const char *path, const struct stat *st)
{
#ifdef STATX_ATTR_MOUNT_ROOT
    struct statx extended;

    if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, 0, &extended) == 0 &&
        (extended.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0)
        return false;
#endif
    return S_ISREG(st->st_mode) && st->st_nlink == 1 && access(path, W_OK) == 0 && !has_acl(path);
}

static int open_preserving(struct output_file *f)
{
    struct stat st;

    if (lstat(f->path, &st) < 0)
        return errno == ENOENT ? open_temporary(f, 0666) : -1;
    if (is_replaceable(f->path, &st)) {
        SW_CLEANUP(sw_close_ptr) int fd = open_temporary(f, 0600);

        if (fd < 0 && errno != EACCES && errno != EPERM)
            return -1;
        if (fd >= 0 && fchown(fd, st.st_uid, st.st_gid) == 0 && fchmod(fd, st.st_mode & 0777) == 0)
            return sw_steal_fd(&fd);
        discard(f);
    }
    return open_in_place(f->path, O_CREAT | O_TRUNC);
}

static int open_path(struct output_file *f, unsigned flags)
{
    const bool is_private = (flags & OUTPUT_PRIVATE) != 0;
    const int descriptor = descriptor_of(f->path, 0);
    struct stat st;

    if ((flags & OUTPUT_EXCLUSIVE) != 0)
        return open_exclusive(f, f->path, is_private ? 0600 : 0666);
    if (descriptor >= 0)
        return open_descriptor(f->path, descriptor);
    if (stat(f->path, &st) == 0 && !S_ISREG(st.st_mode))
        return open_in_place(f->path, 0);
    return is_private ? open_temporary(f, 0600) : open_preserving(f);
}

/* ---- the file ---- */

int output_file_open(struct output_file *f, const char *path, unsigned flags, struct sw_err *err)
{
    const bool is_stdout = *path == '\0' || strcmp(path, "/dev/stdout") == 0 ||
                           ((flags & OUTPUT_DASH) != 0 && strcmp(path, "-") == 0);

    f->path = is_stdout ? "standard output" : path;
    f->fd = is_stdout ? duplicate(STDOUT_FILENO) : open_path(f, flags);
    if (f->fd < 0)
        return sw_err_errno(err, errno, "open %s", f->path);
    if ((flags & OUTPUT_PRIVATE) != 0 && isatty(f->fd))
        return sw_err_set(err, SW_E_INVALID,
                          "cowardly refusing to save to a terminal. Use the -o flag or redirect");
    return 0;
}

int output_file_write(struct output_file *f, const void *data, size_t len, struct sw_err *err)
{
    const int r = sw_write_all(f->fd, data, len);

    return r < 0 ? sw_err_errno(err, -r, "write %s", f->path) : 0;
}

/* Pipes, most devices and some file systems cannot be synced. */
static bool sync_if_supported(int fd)
{
    return fsync(fd) == 0 || errno == EINVAL || errno == ENOTSUP;
}

int output_file_sync(struct output_file *f, struct sw_err *err)
{
    return sync_if_supported(f->fd) ? 0 : sw_err_errno(err, errno, "write %s", f->path);
}

static int rename_temporary(struct output_file *f, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *unnamed = sw_asprintf("/proc/self/fd/%d", f->fd);

    if (f->partial == NULL &&
        linkat(AT_FDCWD, unnamed, AT_FDCWD, f->temporary, AT_SYMLINK_FOLLOW) < 0)
        return sw_err_errno(err, errno, "create %s", f->path);
    f->partial = f->temporary;
    return rename(f->temporary, f->path) < 0 ? sw_err_errno(err, errno, "create %s", f->path) : 0;
}

int output_file_commit(struct output_file *f, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int parent = -1;

    if (output_file_sync(f, err) < 0 || (f->temporary != NULL && rename_temporary(f, err) < 0))
        return err->code;
    if (f->partial == NULL) /* written in place */
        return 0;
    f->partial = NULL;
    parent = open_parent(f->path, O_RDONLY | O_DIRECTORY, 0); /* it need not be readable */
    if (parent >= 0 && !sync_if_supported(parent))
        return sw_err_errno(err, errno, "sync the directory of %s", f->path);
    return 0;
}

void output_file_fini(struct output_file *f)
{
    discard(f);
    if (f->path != NULL)
        sw_close_ptr(&f->fd);
}

int output_file_save(const char *path, unsigned flags, const void *data, size_t len,
                     struct sw_err *err)
{
    SW_CLEANUP(output_file_fini) struct output_file f = { 0 };

    if (output_file_open(&f, path, flags, err) < 0 || output_file_write(&f, data, len, err) < 0)
        return err->code;
    return output_file_commit(&f, err);
}

void output_file_check_tar_name(const char *path)
{
    static const char *const suffixes[] = { ".gz",  ".tgz", ".bz2",  ".tbz2", ".xz",
                                            ".txz", ".zst", ".tzst", ".zip" };

    for (size_t i = 0; i < SW_ARRAY_LEN(suffixes); i++) {
        if (text_suffix(path, suffixes[i]))
            fprintf(stderr,
                    "WARNING: %s will be an uncompressed tar archive; to compress it, pipe "
                    "standard output through a program such as gzip\n",
                    path);
    }
}
