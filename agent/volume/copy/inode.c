/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volume/copy/inode.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <linux/openat2.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/user_ns.h"
#include "proto/pb.h"

void copy_inode_fini(struct copy_inode *i)
{
    sw_close_ptr(&i->fd);
}

const char *copy_fd_path(int fd, char out[COPY_FD_PATH_MAX])
{
    (void)snprintf(out, COPY_FD_PATH_MAX, "/proc/self/fd/%d", fd);
    return out;
}

static bool is_open_for_io(mode_t mode)
{
    return S_ISREG(mode) || S_ISDIR(mode);
}

/* A container can replace a file with a device at any time, and opening a device has effects. The
 * inode is therefore pinned with O_PATH first, and opened only when its type is known. */
int copy_inode_open(struct copy_inode *out, int dir, const char *name, struct sw_err *err)
{
    struct open_how how = { .flags = O_PATH | O_NOFOLLOW | O_CLOEXEC,
                            .resolve = RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV };
    SW_CLEANUP(sw_close_ptr) int pinned = (int)syscall(SYS_openat2, dir, name, &how, sizeof(how));
    const int flags = O_RDONLY | O_NONBLOCK | O_CLOEXEC;
    char path[COPY_FD_PATH_MAX];

    if (pinned < 0 && errno == EXDEV)
        return sw_err_set(err, SW_E_UNSUPPORTED, "it is a mount point");
    if (pinned < 0 || fstat(pinned, &out->st) < 0)
        return errno == ENOENT ? COPY_GONE : sw_err_errno(err, errno, "open");
    if (!is_open_for_io(out->st.st_mode)) {
        out->fd = sw_steal_fd(&pinned);
        return 0;
    }
    out->fd = open(copy_fd_path(pinned, path), flags | O_NOATIME);
    if (out->fd < 0 && errno == EPERM)
        out->fd = open(path, flags);
    if (out->fd < 0)
        return errno == EWOULDBLOCK ? COPY_LEASED : sw_err_errno(err, errno, "open");
    return 0;
}

/* ---- extended attributes --------------------------------------------------------------------- */

/* The values of these depend on the node's policy, keys or file system, not on the volume. XFS lists
 * each POSIX ACL a second time, in its own format, as trusted.SGI_ACL_FILE or _DEFAULT. Btrfs
 * shows "chattr +c" as btrfs.compression. */
static bool is_node_specific(const char *name)
{
    return strcmp(name, "security.selinux") == 0 || strcmp(name, "security.evm") == 0 ||
           strcmp(name, "security.ima") == 0 || strncmp(name, "trusted.SGI_ACL_", 16) == 0 ||
           strncmp(name, "btrfs.", 6) == 0;
}

/* Return: the length of the list in @names, which has XATTR_LIST_MAX bytes; -errno. */
static ssize_t list_xattrs(int fd, mode_t mode, char *names)
{
    char path[COPY_FD_PATH_MAX];
    ssize_t n =
        is_open_for_io(mode) ? flistxattr(fd, NULL, 0) : listxattr(copy_fd_path(fd, path), NULL, 0);

    if (n > 0) /* the kernel allocates as much as it is offered, and most files have none */
        n = listxattr(copy_fd_path(fd, path), names, XATTR_LIST_MAX);
    if (n < 0)
        return errno == ENOTSUP ? 0 : -errno;
    return n;
}

/* Three entries of an access ACL repeat the permission bits (acl(5)). The two are not read at the same
 * instant, so they differ if a container calls chmod(2) in between. The target cannot store such a
 * pair, and its verification would fail. This changes @acl as chmod(2) does there. */
static void match_acl_to_mode(char *acl, size_t len, mode_t mode)
{
    struct posix_acl_xattr_entry e;

    for (size_t at = sizeof(struct posix_acl_xattr_header); at + sizeof(e) <= len;
         at += sizeof(e)) {
        memcpy(&e, acl + at, sizeof(e));
        if (le16toh(e.e_tag) == ACL_USER_OBJ)
            e.e_perm = htole16((mode >> 6) & 7);
        else if (le16toh(e.e_tag) == ACL_MASK)
            e.e_perm = htole16((mode >> 3) & 7);
        else if (le16toh(e.e_tag) == ACL_OTHER)
            e.e_perm = htole16(mode & 7);
        memcpy(acl + at, &e, sizeof(e));
    }
}

static int add_xattr(int fd, const char *name, Swarm__V1__CopyEntry *m)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CopyXattr *x = pb_new(&swarm__v1__copy_xattr__descriptor);
    char path[COPY_FD_PATH_MAX];
    SW_UNINITIALIZED char value[XATTR_SIZE_MAX];
    ssize_t n = getxattr(copy_fd_path(fd, path), name, value, sizeof(value));

    if (n < 0)
        return errno == ENODATA ? 0 : -errno;
    if (strcmp(name, "system.posix_acl_access") == 0)
        match_acl_to_mode(value, (size_t)n, m->mode);
    pb_set_string(&x->name, name);
    pb_set_bytes(&x->value, value, (size_t)n);
    pb_add(&m->n_xattrs, &m->xattrs, sw_steal(x));
    return 0;
}

static int by_name(const void *a, const void *b)
{
    return strcmp((*(Swarm__V1__CopyXattr *const *)a)->name,
                  (*(Swarm__V1__CopyXattr *const *)b)->name);
}

static int read_xattrs(const struct copy_inode *i, Swarm__V1__CopyEntry *m, struct sw_err *err)
{
    SW_UNINITIALIZED char names[XATTR_LIST_MAX];
    ssize_t len = list_xattrs(i->fd, i->st.st_mode, names);
    int r = len < 0 ? (int)len : 0;

    for (const char *name = names; r == 0 && name < names + len; name += strlen(name) + 1) {
        if (!is_node_specific(name))
            r = add_xattr(i->fd, name, m);
    }
    if (r < 0)
        return sw_err_errno(err, -r, "read the extended attributes");
    if (m->n_xattrs > 1)
        qsort(m->xattrs, m->n_xattrs, sizeof(Swarm__V1__CopyXattr *), by_name);
    return 0;
}

/* Even a new file can have attributes to remove: it inherits the default ACL of its directory. */
static int replace_xattrs(int fd, const Swarm__V1__CopyEntry *m, struct sw_err *err)
{
    SW_UNINITIALIZED char names[XATTR_LIST_MAX];
    char path[COPY_FD_PATH_MAX];
    ssize_t len = list_xattrs(fd, m->mode, names);

    if (len < 0)
        return sw_err_errno(err, (int)-len, "list the extended attributes");
    for (const char *name = names; name < names + len; name += strlen(name) + 1) {
        if (!is_node_specific(name) && removexattr(copy_fd_path(fd, path), name) < 0 &&
            errno != ENODATA)
            return sw_err_errno(err, errno, "remove the extended attribute %s", name);
    }
    for (size_t i = 0; i < m->n_xattrs; i++) {
        const Swarm__V1__CopyXattr *x = m->xattrs[i];

        if (!is_node_specific(x->name) &&
            setxattr(copy_fd_path(fd, path), x->name, x->value.data, x->value.len, 0) < 0) {
            (void)sw_err_errno(err, errno, "set the extended attribute %s", x->name);
            return sw_user_ns_explain(SW_USER_NS_XATTR, err);
        }
    }
    return 0;
}

/* ---- all metadata ---------------------------------------------------------------------------- */

static int read_target(int fd, Swarm__V1__CopyEntry *m, struct sw_err *err)
{
    char target[PATH_MAX + 1];
    ssize_t n = readlinkat(fd, "", target, PATH_MAX);

    if (n < 0)
        return sw_err_errno(err, errno, "read the link");
    target[n] = '\0';
    pb_set_string(&m->target, target);
    return 0;
}

int copy_inode_describe(const struct copy_inode *i, Swarm__V1__CopyEntry **out, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CopyEntry *m = pb_new(&swarm__v1__copy_entry__descriptor);
    const struct stat *st = &i->st;

    m->mode = st->st_mode;
    m->uid = st->st_uid;
    m->gid = st->st_gid;
    m->atime_s = (uint64_t)st->st_atim.tv_sec;
    m->atime_ns = (uint32_t)st->st_atim.tv_nsec;
    m->mtime_s = (uint64_t)st->st_mtim.tv_sec;
    m->mtime_ns = (uint32_t)st->st_mtim.tv_nsec;
    m->size = S_ISREG(st->st_mode) ? (uint64_t)st->st_size : 0;
    m->device = S_ISCHR(st->st_mode) || S_ISBLK(st->st_mode) ? st->st_rdev : 0;
    if ((S_ISLNK(st->st_mode) && read_target(i->fd, m, err) < 0) || read_xattrs(i, m, err) < 0)
        return err->code;
    *out = sw_steal(m);
    return 0;
}

/* The order matters: chown(2) clears file capabilities and the set-ID bits, and setting an ACL
 * changes the permissions. */
int copy_inode_apply(int fd, const Swarm__V1__CopyEntry *m, struct sw_err *err)
{
    const struct timespec times[] = { { (time_t)m->atime_s, (long)m->atime_ns },
                                      { (time_t)m->mtime_s, (long)m->mtime_ns } };
    const bool direct = is_open_for_io(m->mode);
    const mode_t permissions = m->mode & 07777;
    char path[COPY_FD_PATH_MAX];

    if (fchownat(fd, "", m->uid, m->gid, AT_EMPTY_PATH) < 0) {
        (void)sw_err_errno(err, errno, "set the owner");
        return sw_user_ns_explain(SW_USER_NS_SET_ID, err);
    }
    if (replace_xattrs(fd, m, err) < 0)
        return err->code;
    (void)copy_fd_path(fd, path);
    if (!S_ISLNK(m->mode) && (direct ? fchmod(fd, permissions) : chmod(path, permissions)) < 0)
        return sw_err_errno(err, errno, "set the permissions");
    if ((direct ? futimens(fd, times) : utimensat(AT_FDCWD, path, times, 0)) < 0)
        return sw_err_errno(err, errno, "set the times");
    return 0;
}
