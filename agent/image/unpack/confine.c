/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/unpack/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/capability.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/image/unpack/copies.h"
#include "agent/image/unpack/jobs.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/confine/confine.h"

/* Creating files of any owner and mode, device nodes and file capabilities. */
#define UNPACK_CAPS                                                                                \
    ((1u << CAP_CHOWN) | (1u << CAP_DAC_OVERRIDE) | (1u << CAP_FOWNER) | (1u << CAP_FSETID) |      \
     (1u << CAP_MKNOD))

/* What malloc, libarchive and all jobs call. */
static const struct sw_calls calls[] = {
    { .names = "pread64 lseek fstat newfstatat statx mmap mprotect" },
    { .names = "fcntl", .when = { SW_ARG_IS(1, F_DUPFD_CLOEXEC) } },
    { 0 },
};
static const struct sw_calls calls_to_make_files[] = {
    { .names =
          "openat mkdirat mknodat symlinkat linkat unlinkat fchown fchownat lchown fchmod "
          "fchmodat utimensat setxattr fsetxattr lsetxattr ftruncate getdents64 readlinkat dup "
          "fstatfs" },
    { 0 },
};
static const struct sw_calls calls_to_read_files[] = {
    { .names = "openat getdents64 readlinkat fgetxattr lgetxattr llistxattr fstatfs" },
    { 0 },
};

static int fail_errno(const char *what)
{
    return job_fail("prepare the archive reader: %s: %s", what, strerror(errno));
}

/* Enters a container's directory by descriptor, because its mounts are not in this mount namespace.
 * No other directory stays open, and the right to chroot is dropped next. */
static int enter_root(const struct confine_options *opt)
{
    SW_CLEANUP(userns_close) struct userns users = USERNS_INIT;
    struct sw_err err;

    if (userns_open(&users, &opt->ids, 0, 0, &err) < 0)
        return job_fail("%s", err.msg);
    if (fchdir(opt->root) < 0 || chroot(".") < 0 || chdir("/") < 0 || fchdir(opt->cwd) < 0)
        return fail_errno("change root");
    if (userns_enter(users.fd, &err) < 0)
        return job_fail("%s", err.msg);
    (void)close(opt->root);
    if (opt->cwd != opt->root)
        (void)close(opt->cwd);
    return 0;
}

static int confine_root(const struct confine_options *opt)
{
    unsigned long flags = MS_BIND | MS_REMOUNT | MS_NOSUID | MS_NODEV | MS_NOEXEC;
    char cwd[PATH_MAX];
    struct sw_err err;

    if (!opt->make_files)
        flags |= MS_RDONLY;
    if (unshare(CLONE_NEWNS | CLONE_FS) < 0)
        return fail_errno("mount namespace");
    if (mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
        mount(opt->dir, opt->dir, NULL, MS_BIND, NULL) < 0 ||
        mount(NULL, opt->dir, NULL, flags, NULL) < 0)
        return fail_errno("bind mount");
    if (chdir(opt->dir) < 0)
        return fail_errno("working folder");
    if (opt->no_links && (getcwd(cwd, sizeof(cwd)) == NULL || strcmp(cwd, opt->dir) != 0))
        return job_fail("the directory was replaced by a symbolic link");
    if (copies_mount(AT_FDCWD, opt->copies, &err) < 0)
        return job_fail("%s", err.msg);
    if (syscall(SYS_pivot_root, ".", ".") == 0) {
        if (umount2(".", MNT_DETACH) < 0)
            return fail_errno("detach the old root");
    } else if (errno != EINVAL || mount(".", "/", NULL, MS_MOVE, NULL) < 0 || chroot(".") < 0) {
        return fail_errno("change root"); /* EINVAL: the root is an initramfs, which cannot move */
    }
    return chdir("/") < 0 ? fail_errno("change root") : 0;
}

static void limit(int what, rlim_t max)
{
    struct rlimit r = { max, max };

    setrlimit((__rlimit_resource_t)what, &r);
}

static void confine_limits(const struct confine_options *opt)
{
    limit(RLIMIT_NPROC, 0);
    limit(RLIMIT_NOFILE, opt->read_files ? 4096 : 64);
    limit(RLIMIT_FSIZE, (rlim_t)opt->file_bytes);
    if (!SW_SANITIZED)
        limit(RLIMIT_AS, (rlim_t)1 << 30); /* xz and zstd windows are bounded by this */
}

static int confine_process(const struct confine_options *opt, struct sw_err *err)
{
    struct sw_privileges p = { .change_user = !opt->make_files && !opt->read_files,
                               .uid = SW_NOBODY,
                               .gid = SW_NOBODY,
                               .parent = opt->parent };
    const struct sw_calls *tables[4] = { calls };
    size_t n = 1;
    int r;

    if (opt->read_files) {
        p.keep_caps = 1u << CAP_DAC_READ_SEARCH;
        tables[n++] = calls_to_read_files;
    }
    if (opt->make_files) {
        p.keep_caps = UNPACK_CAPS | (1u << CAP_SETFCAP);
        tables[n++] = calls_to_make_files;
    }
    if (opt->all_xattrs) /* the filter refuses mount(2) and the other calls that this permits */
        p.keep_caps |= 1u << CAP_SYS_ADMIN;
    r = sw_confine_privileges(&p, err);
    return r < 0 ? r : sw_confine_calls(tables, EPERM, err);
}

int confine(const struct confine_options *opt)
{
    int r = opt->root >= 0 ? enter_root(opt) : confine_root(opt);
    struct sw_err err;

    umask(0);
    confine_limits(opt);
    if (r == 0 && confine_process(opt, &err) < 0)
        return job_fail("prepare the archive reader: %s", err.msg);
    return r;
}
