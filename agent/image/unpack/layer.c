/* SPDX-License-Identifier: Apache-2.0
 * layer.c - a layer's tar into the folder that is our root.
 *
 * How it works: the tar is decompressed and hashed on the way (input.h), which gives the diff ID.
 * The root is the layer's folder, hence no link can lead out of it; paths that try are refused all
 * the same, as docker does. Whiteouts become what overlayfs understands; the opaque mark is an
 * attribute we have no right to set and is reported to the parent instead. So are the
 * directories that the tar only implies, which take their attributes from the layers below.
 *
 * Source: OCI image specification, layer.md; kernel Documentation/filesystems/overlayfs.rst. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/types.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <archive.h>
#include <archive_entry.h>

#include "agent/image/unpack/chmod.h"
#include "agent/image/unpack/frame.h"
#include "agent/image/unpack/input.h"
#include "agent/image/unpack/jobs.h"
#include "agent/image/unpack/room.h"
#include "agent/image/unpack/tarpath.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/user_ns.h"

#define PATH_LEN 4096

struct folder { /* its times are set when nothing is created in it any more */
    char *path;
    struct timespec times[2];
};

struct unpack {
    const struct job_limits *limits;
    const struct job_copy *copy; /* NULL when extracting a layer */
    struct input *in;
    struct sw_map implied; /* path -> itself, owned: directories that have had no entry so far */
    struct folder *folders;
    size_t n_folders, cap_folders;
    struct frame_totals totals;
    unsigned long skipped_devices, unmapped_owners; /* see adapts_to_user_ns() */
};

static int fail_entry(const char *path, const char *what)
{
    return job_fail("%.300s: %s: %s", path, what, strerror(errno));
}

static int fail_restricted(const char *path, const char *what, enum sw_user_ns_op op)
{
    return job_fail("%.300s: %s: %s%s", path, what, strerror(errno), sw_user_ns_hint(op, errno));
}

/* In a user namespace, a layer is extracted without the device nodes and owners that cannot exist
 * there, because no container could use them. A copy that the user has asked for fails instead. */
static bool adapts_to_user_ns(const struct unpack *u)
{
    return u->copy == NULL && sw_in_user_ns();
}

/* ---- what is in the way ---------------------------------------------------------------------- */

static int remove_tree(int dir, const char *name, unsigned depth)
{
    struct dirent *d;
    DIR *list;
    int fd;

    if (unlinkat(dir, name, 0) == 0 || errno == ENOENT)
        return 0;
    if (errno != EISDIR && errno != EPERM)
        return -1;
    fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    list = fd < 0 || depth == 0 ? NULL : fdopendir(fd);
    if (list == NULL) {
        if (fd >= 0)
            close(fd);
        return -1;
    }
    while ((d = readdir(list)) != NULL) {
        if (strcmp(d->d_name, ".") == 0 || strcmp(d->d_name, "..") == 0)
            continue;
        if (remove_tree(fd, d->d_name, depth - 1) < 0) {
            closedir(list);
            return -1;
        }
    }
    closedir(list);
    return unlinkat(dir, name, AT_REMOVEDIR);
}

/* Make room for @path: a folder may stay when a folder comes, all else goes. */
static int clear_way(const char *path, bool folder)
{
    struct stat st;

    if (fstatat(AT_FDCWD, path, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return errno == ENOENT ? 0 : -1;
    if (folder && S_ISDIR(st.st_mode))
        return 0;
    return remove_tree(AT_FDCWD, path, 40); /* descriptors are limited to 64 */
}

/* Returns 1, after reporting it, if the entry would replace a directory with a file or vice
 * versa. */
static int changes_kind(const char *path, bool folder)
{
    struct stat st;

    if (fstatat(AT_FDCWD, path, &st, AT_SYMLINK_NOFOLLOW) < 0 || S_ISDIR(st.st_mode) == folder)
        return 0;
    return job_fail(folder ? "cannot overwrite non-directory \"%.300s\" with directory"
                           : "cannot overwrite directory \"%.300s\" with non-directory",
                    path);
}

static void remember_implied(struct unpack *u, const char *dir)
{
    char *copy;

    if (u->copy != NULL || sw_strmap_get(&u->implied, dir) != NULL)
        return;
    copy = sw_strdup(dir);
    sw_strmap_set(&u->implied, copy, copy);
}

static int make_parents(struct unpack *u, const char *path)
{
    char dir[PATH_LEN];

    for (const char *slash = strchr(path, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        struct stat st;

        memcpy(dir, path, (size_t)(slash - path));
        dir[slash - path] = '\0';
        if (mkdirat(AT_FDCWD, dir, 0755) == 0) {
            remember_implied(u, dir);
            continue;
        }
        if (errno != EEXIST)
            return -1;
        /* A link to a folder of this layer will do; a file in the way is replaced. */
        if (fstatat(AT_FDCWD, dir, &st, 0) == 0 && S_ISDIR(st.st_mode))
            continue;
        if (unlinkat(AT_FDCWD, dir, 0) < 0 || mkdirat(AT_FDCWD, dir, 0755) < 0)
            return -1;
    }
    return 0;
}

/* ---- one entry ------------------------------------------------------------------------------- */

/* @size is the size of the file, which is needed because a trailing hole yields no data block. */
static int write_data(struct unpack *u, int fd, const char *path, uint64_t size)
{
    const void *block;
    size_t n;
    int64_t offset;

    if (size > u->limits->bytes)
        return job_fail("the layer is larger than %llu bytes",
                        (unsigned long long)u->limits->bytes);
    for (;;) {
        int r = input_data(u->in, &block, &n, &offset);

        if (r == ARCHIVE_EOF)
            break;
        if (r != ARCHIVE_OK)
            return job_fail("%.300s: %s", path, input_error(u->in));
        u->totals.bytes += n;
        if (u->totals.bytes > u->limits->bytes || (uint64_t)offset > u->limits->bytes)
            return job_fail("the layer is larger than %llu bytes",
                            (unsigned long long)u->limits->bytes);
        if (!room_is_left(fd))
            return job_fail(ROOM_NONE);
        size = SW_MAX(size, (uint64_t)offset + n);
        job_alive(u->limits); /* a little input may be much output */
        if (lseek(fd, offset, SEEK_SET) < 0)
            return fail_entry(path, "seek");
        if (sw_write_all(fd, block, n) < 0)
            return fail_entry(path, "write");
    }
    return ftruncate(fd, (off_t)size) < 0 ? fail_entry(path, "set size") : 0;
}

static int make_file(struct unpack *u, struct archive_entry *e, const char *path)
{
    int fd = openat(AT_FDCWD, path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    int r;

    if (fd < 0)
        return fail_entry(path, "create file");
    r = archive_entry_size(e) <= 0 ? 0 : write_data(u, fd, path, (uint64_t)archive_entry_size(e));
    if (close(fd) < 0 && r == 0)
        return fail_entry(path, "close");
    return r;
}

static int make_hardlink(const struct unpack *u, const char *path, const char *target)
{
    char to[PATH_LEN];

    if (!tarpath_clean(target, to, sizeof(to)) || to[0] == '\0')
        return job_fail("%.300s: the hard link's target '%.200s' is outside of the layer", path,
                        target);
    if (strcmp(to, path) == 0)
        return 0;
    if (clear_way(path, false) < 0)
        return fail_entry(path, "replace");
    if (linkat(AT_FDCWD, to, AT_FDCWD, path, 0) == 0 || (errno == ENOENT && u->skipped_devices > 0))
        return 0;
    return fail_entry(path, "create hard link");
}

static bool xattr_is_kept(const char *name)
{
    if (sw_in_user_ns() && strncmp(name, "user.overlay.", 13) == 0)
        return false; /* overlayfs would interpret it */
    return strncmp(name, "user.", 5) == 0 || strcmp(name, "security.capability") == 0 ||
           strcmp(name, "system.posix_acl_access") == 0 ||
           strcmp(name, "system.posix_acl_default") == 0;
}

static int set_xattrs(struct archive_entry *e, const char *path)
{
    const char *name;
    const void *value;
    size_t size;

    archive_entry_xattr_reset(e);
    while (archive_entry_xattr_next(e, &name, &value, &size) == ARCHIVE_OK) {
        if (!xattr_is_kept(name) || lsetxattr(path, name, value, size, 0) == 0)
            continue;
        /* Links and devices take no user attributes, some file systems none at all. */
        if (errno != EPERM && errno != ENOTSUP && errno != EOPNOTSUPP)
            return fail_restricted(path, "set extended attribute", SW_USER_NS_XATTR);
    }
    return 0;
}

static int remember_folder(struct unpack *u, const char *path, const struct timespec times[2])
{
    if (!sw_array_try_reserve(u->folders, u->n_folders, u->cap_folders))
        return job_fail("out of memory");
    u->folders[u->n_folders].path = sw_strdup(path);
    memcpy(u->folders[u->n_folders++].times, times, 2 * sizeof(*times));
    return 0;
}

/* Give the file to root in place of an unmapped user or group. The mode in @e is changed so that no
 * other user gains access by that. Return: 0, or -1 with errno set. */
static int replace_unmapped_owner(struct archive_entry *e, const char *path)
{
    mode_t mode = archive_entry_perm(e);

    if (fchownat(AT_FDCWD, path, (uid_t)archive_entry_uid(e), 0, AT_SYMLINK_NOFOLLOW) < 0) {
        if (errno != EINVAL || fchownat(AT_FDCWD, path, 0, 0, AT_SYMLINK_NOFOLLOW) < 0)
            return -1;
        mode &= ~(mode_t)S_ISUID;
    }
    if (fchownat(AT_FDCWD, path, (uid_t)-1, (gid_t)archive_entry_gid(e), AT_SYMLINK_NOFOLLOW) < 0) {
        if (errno != EINVAL)
            return -1;
        mode = (mode & ~(mode_t)(S_ISGID | S_IRWXG)) | (mode & S_IRWXO) << 3;
    }
    archive_entry_set_perm(e, mode);
    return 0;
}

static int set_owner(const struct unpack *u, struct archive_entry *e, const char *path)
{
    bool given = u->copy != NULL && u->copy->chown;

    return fchownat(AT_FDCWD, path, given ? u->copy->uid : (uid_t)archive_entry_uid(e),
                    given ? u->copy->gid : (gid_t)archive_entry_gid(e), AT_SYMLINK_NOFOLLOW);
}

static mode_t mode_of(const struct unpack *u, struct archive_entry *e)
{
    mode_t mode = archive_entry_perm(e) & 07777;

    if (u->copy == NULL || !u->copy->chmod)
        return mode;
    return u->copy->as[0] != '\0'
               ? chmod_apply(u->copy->as, mode, archive_entry_filetype(e) == AE_IFDIR)
               : u->copy->mode & 07777;
}

static int set_meta(struct unpack *u, struct archive_entry *e, const char *path)
{
    unsigned type = archive_entry_filetype(e);
    struct timespec times[2] = { { archive_entry_mtime(e), archive_entry_mtime_nsec(e) },
                                 { archive_entry_mtime(e), archive_entry_mtime_nsec(e) } };

    if (set_owner(u, e, path) < 0) {
        if (errno != EINVAL || !adapts_to_user_ns(u) || replace_unmapped_owner(e, path) < 0)
            return fail_restricted(path, "set owner", SW_USER_NS_SET_ID);
        u->unmapped_owners++;
    }
    if (set_xattrs(e, path) != 0)
        return 1;
    if (type != AE_IFLNK && fchmodat(AT_FDCWD, path, mode_of(u, e), 0) < 0)
        return fail_entry(path, "set mode");
    if (type == AE_IFDIR)
        return remember_folder(u, path, times);
    if (utimensat(AT_FDCWD, path, times, AT_SYMLINK_NOFOLLOW) < 0)
        return fail_entry(path, "set time");
    return 0;
}

/* The start of the container would hide a file at @path; see unpack_order.name. */
static bool is_in_absent_mount(const struct unpack *u, const char *path)
{
    for (const char *line = u->copy != NULL ? u->copy->name : ""; *line != '\0';) {
        const size_t n = strcspn(line, "\n");

        if (strncmp(path, line, n) == 0 && (path[n] == '\0' || path[n] == '/'))
            return true;
        line += n + (line[n] != '\0');
    }
    return false;
}

static int make_entry(struct unpack *u, struct archive_entry *e, const char *path)
{
    unsigned type = archive_entry_filetype(e);
    dev_t dev = makedev((unsigned)archive_entry_rdevmajor(e), (unsigned)archive_entry_rdevminor(e));
    int r = 0;

    if (type != AE_IFDIR && is_in_absent_mount(u, path))
        return job_fail("%s is in a mount that is not available while the container is not running",
                        path);
    if (archive_entry_hardlink(e) != NULL)
        return make_hardlink(u, path, archive_entry_hardlink(e));
    if (path[0] == '\0') /* the layer's root */
        return type == AE_IFDIR ? set_meta(u, e, ".") : 0;
    if (u->copy != NULL && u->copy->keep_kind && changes_kind(path, type == AE_IFDIR) != 0)
        return 1;
    if (clear_way(path, type == AE_IFDIR) < 0)
        return fail_entry(path, "replace");
    switch (type) {
    case AE_IFDIR:
        if (mkdirat(AT_FDCWD, path, 0755) < 0 && errno != EEXIST)
            r = fail_entry(path, "create folder");
        break;
    case AE_IFREG:
        r = make_file(u, e, path);
        break;
    case AE_IFLNK:
        if (symlinkat(archive_entry_symlink(e), AT_FDCWD, path) < 0)
            r = fail_entry(path, "create symbolic link");
        break;
    case AE_IFCHR:
    case AE_IFBLK:
    case AE_IFIFO:
        if (mknodat(AT_FDCWD, path, type, type == AE_IFIFO ? 0 : dev) == 0)
            break;
        if (errno != EPERM || !adapts_to_user_ns(u))
            return fail_restricted(path, "create device", SW_USER_NS_MKNOD);
        u->skipped_devices++;
        return 0;
    default: /* sockets */
        return 0;
    }
    return r != 0 ? r : set_meta(u, e, path);
}

static int unpack_entry(struct unpack *u, struct archive_entry *e)
{
    char path[PATH_LEN];
    char target[PATH_LEN];
    const char *name = archive_entry_pathname(e);
    enum tarpath_kind kind;

    if (name == NULL)
        return job_fail("an entry has no valid name");
    if (!tarpath_clean(name, path, sizeof(path)))
        return job_fail("%.300s: the path is outside of the layer", name);
    if (make_parents(u, path) < 0)
        return fail_entry(path, "create its folder");
    sw_free(sw_strmap_del(&u->implied, path));
    kind = u->copy != NULL ? TARPATH_PLAIN : tarpath_kind(path, target, sizeof(target));
    if (kind == TARPATH_PLAIN)
        return make_entry(u, e, path);
    if (kind == TARPATH_OPAQUE)
        return frame_write(1, FRAME_OPAQUE, target, strlen(target)) < 0;
    if (kind == TARPATH_WHITEOUT) {
        if (clear_way(target, false) < 0 ||
            mknodat(AT_FDCWD, target, S_IFCHR | 0600, makedev(0, 0)) < 0)
            return fail_entry(path, "create whiteout");
    }
    return 0;
}

/* ---- the layer ------------------------------------------------------------------------------- */

/* Folders and links take some, too. */
static bool names_have_room(void)
{
    SW_CLEANUP(sw_close_ptr)
    int root = openat(AT_FDCWD, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return room_is_left(root);
}

static int unpack_entries(struct unpack *u)
{
    struct archive_entry *e;
    int status = 0;
    int r;

    while (status == 0 && (r = input_next_header(u->in, &e)) != ARCHIVE_EOF) {
        if (r != ARCHIVE_OK)
            return job_fail("%s", input_error(u->in));
        if (u->copy != NULL && u->copy->look)
            return 0;
        if (++u->totals.entries > u->limits->files)
            return job_fail("the layer has more than %llu files",
                            (unsigned long long)u->limits->files);
        if (u->totals.entries % 64 == 0 && !names_have_room())
            return job_fail(ROOM_NONE);
        status = unpack_entry(u, e);
    }
    if (u->copy != NULL && u->copy->look && input_is_empty(u->in))
        return job_fail("an empty file is not an archive");
    return status;
}

static int finish(struct unpack *u, bool plain)
{
    const uint64_t counts[2] = { u->skipped_devices, u->unmapped_owners };
    const char *dir;

    if (!plain && input_finish(u->in, u->totals.sha256) < 0)
        return job_fail("%s", input_error(u->in));
    for (size_t i = u->n_folders; i-- > 0;)
        utimensat(AT_FDCWD, u->folders[i].path, u->folders[i].times, AT_SYMLINK_NOFOLLOW);
    for (size_t it = 0; (dir = sw_map_next(&u->implied, &it)) != NULL;)
        if (frame_write(1, FRAME_IMPLIED, dir, strlen(dir)) < 0)
            return 1;
    if (counts[0] + counts[1] > 0 && frame_write(1, FRAME_ADAPTED, counts, sizeof(counts)) < 0)
        return 1;
    return job_done(&u->totals);
}

static void unpack_fini(struct unpack *u)
{
    char *dir;

    for (size_t i = 0; i < u->n_folders; i++)
        sw_free(u->folders[i].path);
    sw_free(u->folders);
    for (size_t it = 0; (dir = sw_map_next(&u->implied, &it)) != NULL;)
        sw_free(dir);
    sw_map_fini(&u->implied);
    input_close(u->in);
}

static int unpack(const struct job_limits *limits, const struct job_copy *copy, bool plain)
{
    SW_CLEANUP(unpack_fini) struct unpack u = { .limits = limits, .copy = copy };
    int status;

    sw_map_init(&u.implied);
    u.in = input_open(limits, plain ? INPUT_PLAIN : INPUT_HASH);
    if (u.in == NULL || input_tar(u.in) == NULL)
        return 1;
    status = unpack_entries(&u);
    return status == 0 ? finish(&u, plain) : status;
}

int job_layer(const struct job_limits *limits, bool plain)
{
    return unpack(limits, NULL, plain);
}

int job_copy_in(const struct job_limits *limits, const struct job_copy *c)
{
    return unpack(limits, c, false);
}
