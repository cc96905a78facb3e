/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/daemon/confine.h"

#include <errno.h>
#include <linux/netlink.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <seccomp.h>

#include "common/base/macro.h"

/* With the names that 32-bit machines have for them. Each ends in a blank. */
static const char allowed[] =
    /* files */
    "open openat close read readv pread64 preadv write writev pwrite64 pwritev pwritev2 lseek "
    "_llseek stat stat64 lstat lstat64 fstat fstat64 newfstatat fstatat64 statx statfs statfs64 "
    "fstatfs fstatfs64 access faccessat faccessat2 readlink readlinkat getdents64 getcwd mkdir "
    "mkdirat rmdir link linkat unlink unlinkat rename renameat renameat2 chmod fchmod fchmodat "
    "umask fsync fdatasync fallocate ftruncate ftruncate64 flock fcntl fcntl64 dup dup2 dup3 pipe2 "
    /* libraft's log */
    "io_setup io_submit io_getevents io_destroy "
    /* sockets */
    "socketpair bind listen accept accept4 connect shutdown getsockname getpeername getsockopt "
    "setsockopt send sendto sendmsg sendmmsg recv recvfrom recvmsg "
    /* waiting */
    "epoll_create1 epoll_ctl epoll_wait epoll_pwait eventfd2 poll ppoll ppoll_time64 futex "
    "futex_time64 nanosleep clock_nanosleep clock_nanosleep_time64 sched_yield restart_syscall "
    "clock_gettime clock_gettime64 clock_getres clock_getres_time64 gettimeofday time "
    /* memory; libc loads what looks up names */
    "brk mmap mmap2 mremap munmap mprotect madvise mlock munlock mlockall munlockall "
    /* the process itself */
    "getrandom getpid getppid gettid getuid getuid32 geteuid geteuid32 getgid getgid32 getegid "
    "getegid32 uname sysinfo getrusage getrlimit ugetrlimit sched_getaffinity set_robust_list rseq "
    "rt_sigaction rt_sigprocmask rt_sigreturn sigreturn exit exit_group ";

static int allow_plainly(scmp_filter_ctx f)
{
    char name[32];
    int r = 0;

    for (const char *at = allowed; r == 0 && *at != '\0'; at += strlen(name) + 1) {
        (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(at, " "), at);
        r = seccomp_rule_add(f, SCMP_ACT_ALLOW, seccomp_syscall_resolve_name(name), 0);
    }
    return r;
}

/* clone3(2) hides its flags from a filter; after ENOSYS libc takes clone(2). */
static int allow_by_argument(scmp_filter_ctx f)
{
    const struct {
        int call;
        struct scmp_arg_cmp is;
    } rules[] = {
        { SCMP_SYS(clone), SCMP_A0(SCMP_CMP_MASKED_EQ, CLONE_THREAD, CLONE_THREAD) },
        { SCMP_SYS(socket), SCMP_A0_32(SCMP_CMP_EQ, AF_UNIX, 0) },
        { SCMP_SYS(socket), SCMP_A0_32(SCMP_CMP_EQ, AF_INET, 0) },
        { SCMP_SYS(socket), SCMP_A0_32(SCMP_CMP_EQ, AF_INET6, 0) },
        { SCMP_SYS(ioctl), SCMP_A1_32(SCMP_CMP_EQ, FIONBIO, 0) },
        { SCMP_SYS(ioctl), SCMP_A1_32(SCMP_CMP_EQ, FIONREAD, 0) },
        { SCMP_SYS(ioctl), SCMP_A1_32(SCMP_CMP_EQ, FIOCLEX, 0) },
        { SCMP_SYS(ioctl), SCMP_A1_32(SCMP_CMP_EQ, TIOCOUTQ, 0) },
        { SCMP_SYS(prlimit64), SCMP_A0_32(SCMP_CMP_EQ, 0, 0) },
        { SCMP_SYS(tgkill), SCMP_A0_32(SCMP_CMP_EQ, (unsigned)getpid(), 0) }, /* abort() */
    };
    /* getaddrinfo(3) asks for the machine's addresses */
    int r = seccomp_rule_add(f, SCMP_ACT_ALLOW, SCMP_SYS(socket), 2,
                             SCMP_A0_32(SCMP_CMP_EQ, AF_NETLINK, 0),
                             SCMP_A2_32(SCMP_CMP_EQ, NETLINK_ROUTE, 0));

    for (size_t i = 0; r == 0 && i < SW_ARRAY_LEN(rules); i++)
        r = seccomp_rule_add_array(f, SCMP_ACT_ALLOW, rules[i].call, 1, &rules[i].is);
    return r;
}

int manager_confine(struct sw_err *err)
{
    scmp_filter_ctx f;
    int r;

    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
    f = seccomp_init(SCMP_ACT_ERRNO(ENOSYS));
    r = f != NULL ? allow_plainly(f) : -ENOMEM;
    if (r == 0)
        r = allow_by_argument(f);
    if (r == 0)
        r = seccomp_load(f);
    seccomp_release(f);
    return r < 0 ? sw_err_errno(err, -r, "load the filter of system calls") : 0;
}
