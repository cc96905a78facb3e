/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/unpack/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <seccomp.h>

#include "agent/unpack/jobs.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"

/* Creating files of any owner and mode, device nodes and file capabilities. */
#define UNPACK_CAPS                                                                                \
    ((1u << CAP_CHOWN) | (1u << CAP_DAC_OVERRIDE) | (1u << CAP_FOWNER) | (1u << CAP_FSETID) |      \
     (1u << CAP_MKNOD))

#define NOBODY 65534

/* What malloc, libarchive and the jobs call. */
static const int allowed[] = {
    SCMP_SYS(read),       SCMP_SYS(write),         SCMP_SYS(readv),
    SCMP_SYS(writev),     SCMP_SYS(pread64),       SCMP_SYS(lseek),
    SCMP_SYS(close),      SCMP_SYS(fstat),         SCMP_SYS(newfstatat),
    SCMP_SYS(statx),      SCMP_SYS(brk),           SCMP_SYS(mmap),
    SCMP_SYS(munmap),     SCMP_SYS(mremap),        SCMP_SYS(mprotect),
    SCMP_SYS(madvise),    SCMP_SYS(futex),         SCMP_SYS(exit),
    SCMP_SYS(exit_group), SCMP_SYS(rt_sigreturn),  SCMP_SYS(rt_sigprocmask),
    SCMP_SYS(getrandom),  SCMP_SYS(clock_gettime), SCMP_SYS(gettimeofday),
    SCMP_SYS(getpid),     SCMP_SYS(gettid),        SCMP_SYS(restart_syscall),
    SCMP_SYS(poll),       SCMP_SYS(ppoll),
};
/* Of fcntl(2). F_SETOWN and F_SETSIG would let it have the kernel kill others. */
static const unsigned commands[] = { F_GETFD, F_SETFD, F_GETFL, F_DUPFD_CLOEXEC };
static const int allowed_unpack[] = {
    SCMP_SYS(openat),    SCMP_SYS(mkdirat),   SCMP_SYS(mknodat),    SCMP_SYS(symlinkat),
    SCMP_SYS(linkat),    SCMP_SYS(unlinkat),  SCMP_SYS(fchown),     SCMP_SYS(fchownat),
    SCMP_SYS(fchmod),    SCMP_SYS(fchmodat),  SCMP_SYS(utimensat),  SCMP_SYS(fsetxattr),
    SCMP_SYS(lsetxattr), SCMP_SYS(ftruncate), SCMP_SYS(getdents64), SCMP_SYS(readlinkat),
    SCMP_SYS(lchown),    SCMP_SYS(dup),       SCMP_SYS(setxattr),   SCMP_SYS(fstatfs),
};

static const int allowed_read[] = {
    SCMP_SYS(openat),    SCMP_SYS(getdents64), SCMP_SYS(readlinkat),
    SCMP_SYS(fgetxattr), SCMP_SYS(fstatfs),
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
    if (fchdir(opt->root) < 0 || chroot(".") < 0 || fchdir(opt->cwd) < 0)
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
    if (syscall(SYS_pivot_root, ".", ".") == 0) {
        if (umount2(".", MNT_DETACH) < 0)
            return fail_errno("detach the old root");
    } else if (errno != EINVAL || mount(".", "/", NULL, MS_MOVE, NULL) < 0 || chroot(".") < 0) {
        return fail_errno("change root"); /* EINVAL: the root is an initramfs, which cannot move */
    }
    return chdir("/") < 0 ? fail_errno("change root") : 0;
}

static int confine_caps(const struct confine_options *opt)
{
    struct __user_cap_header_struct head = { .version = _LINUX_CAPABILITY_VERSION_3 };
    struct __user_cap_data_struct data[2] = { { 0 } };

    if (opt->make_files) {
        data[0].permitted = UNPACK_CAPS | (1u << CAP_SETFCAP);
        data[0].effective = data[0].permitted;
    } else if (opt->read_files) {
        data[0].permitted = 1u << CAP_DAC_READ_SEARCH;
        data[0].effective = data[0].permitted;
    } else if (setgroups(0, NULL) < 0 || setresgid(NOBODY, NOBODY, NOBODY) < 0 ||
               setresuid(NOBODY, NOBODY, NOBODY) < 0) {
        return fail_errno("drop user");
    }
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 || syscall(SYS_capset, &head, data) < 0)
        return fail_errno("drop capabilities");
    return 0;
}

static void limit(int what, rlim_t max)
{
    struct rlimit r = { max, max };

    setrlimit((__rlimit_resource_t)what, &r);
}

static void confine_limits(const struct confine_options *opt)
{
    limit(RLIMIT_CORE, 0);
    limit(RLIMIT_NPROC, 0);
    limit(RLIMIT_NOFILE, opt->read_files ? 4096 : 64);
    limit(RLIMIT_FSIZE, (rlim_t)opt->file_bytes);
    if (!SW_SANITIZED)
        limit(RLIMIT_AS, (rlim_t)1 << 30); /* xz and zstd windows are bounded by this */
}

static int confine_syscalls(const struct confine_options *opt)
{
    scmp_filter_ctx f;
    int r;

    if (SW_SANITIZED)
        return 0;
    f = seccomp_init(SCMP_ACT_ERRNO(EPERM));
    r = f == NULL ? -ENOMEM : 0;

    for (size_t i = 0; r == 0 && i < SW_ARRAY_LEN(allowed); i++)
        r = seccomp_rule_add(f, SCMP_ACT_ALLOW, allowed[i], 0);
    for (size_t i = 0; r == 0 && opt->make_files && i < SW_ARRAY_LEN(allowed_unpack); i++)
        r = seccomp_rule_add(f, SCMP_ACT_ALLOW, allowed_unpack[i], 0);
    for (size_t i = 0; r == 0 && opt->read_files && i < SW_ARRAY_LEN(allowed_read); i++)
        r = seccomp_rule_add(f, SCMP_ACT_ALLOW, allowed_read[i], 0);
    for (size_t i = 0; r == 0 && i < SW_ARRAY_LEN(commands); i++)
        r = seccomp_rule_add(f, SCMP_ACT_ALLOW, SCMP_SYS(fcntl), 1,
                             SCMP_A1_32(SCMP_CMP_EQ, commands[i], 0));
    /* abort(3) of its own; never a signal to others of the same user */
    if (r == 0)
        r = seccomp_rule_add(f, SCMP_ACT_ALLOW, SCMP_SYS(tgkill), 1,
                             SCMP_A0_32(SCMP_CMP_EQ, (unsigned)getpid(), 0));
    if (r == 0)
        r = seccomp_load(f);
    seccomp_release(f);
    return r < 0 ? job_fail("prepare the archive reader: system call filter: %s", strerror(-r)) : 0;
}

int confine(const struct confine_options *opt)
{
    int r = opt->root >= 0 ? enter_root(opt) : confine_root(opt);

    umask(0);
    confine_limits(opt);
    if (r == 0)
        r = confine_caps(opt);
    /* A change of user turns it off, so not before. */
    if (r == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) < 0)
        r = fail_errno("end with swarmd");
    if (r == 0 && getppid() != opt->parent)
        r = 1; /* too late */
    return r == 0 ? confine_syscalls(opt) : r;
}
