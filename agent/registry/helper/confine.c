/* SPDX-License-Identifier: Apache-2.0
 * confine.c - but for git, no files are written, nothing else is started, nobody's process is touched.
 *
 * Names are looked up by libraries that the machine's nsswitch.conf chooses, which are loaded when the
 * first name is: files may be read, and mapped to be executed, but no memory that is written to ever
 * is. What is not allowed fails, as such a library may try it without need. */
#include "agent/registry/helper/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <sched.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <seccomp.h>

#include "common/base/macro.h"

static const int allowed[] = {
    /* sockets */
    SCMP_SYS(connect),
    SCMP_SYS(bind), /* netlink: which addresses this machine has decides the order of others' */
    SCMP_SYS(sendto),
    SCMP_SYS(sendmsg),
    SCMP_SYS(sendmmsg),
    SCMP_SYS(recvfrom),
    SCMP_SYS(recvmsg),
    SCMP_SYS(recvmmsg),
    SCMP_SYS(shutdown),
    SCMP_SYS(socketpair),
    SCMP_SYS(getsockopt),
    SCMP_SYS(setsockopt),
    SCMP_SYS(getsockname),
    SCMP_SYS(getpeername),
    /* files, which open with what is below */
    SCMP_SYS(read),
    SCMP_SYS(write),
    SCMP_SYS(readv),
    SCMP_SYS(writev),
    SCMP_SYS(pread64),
    SCMP_SYS(lseek),
    SCMP_SYS(close),
    SCMP_SYS(fstat),
    SCMP_SYS(newfstatat),
    SCMP_SYS(statx),
    SCMP_SYS(fstatfs),
    SCMP_SYS(faccessat),
    SCMP_SYS(faccessat2),
    SCMP_SYS(readlinkat),
    SCMP_SYS(getdents64),
    SCMP_SYS(getcwd),
    /* waiting */
    SCMP_SYS(poll),
    SCMP_SYS(ppoll),
    SCMP_SYS(epoll_create1),
    SCMP_SYS(epoll_ctl),
    SCMP_SYS(epoll_wait),
    SCMP_SYS(epoll_pwait),
    SCMP_SYS(eventfd2),
    SCMP_SYS(pipe2),
    SCMP_SYS(futex),
    SCMP_SYS(nanosleep),
    SCMP_SYS(clock_nanosleep),
    SCMP_SYS(clock_gettime),
    SCMP_SYS(clock_getres),
    SCMP_SYS(gettimeofday),
    SCMP_SYS(restart_syscall),
    SCMP_SYS(sched_yield),
    /* memory */
    SCMP_SYS(munmap),
    SCMP_SYS(mremap),
    SCMP_SYS(brk),
    SCMP_SYS(madvise),
    /* the process itself */
    SCMP_SYS(getrandom),
    SCMP_SYS(getpid),
    SCMP_SYS(getppid),
    SCMP_SYS(gettid),
    SCMP_SYS(getuid),
    SCMP_SYS(geteuid),
    SCMP_SYS(getgid),
    SCMP_SYS(getegid),
    SCMP_SYS(uname),
    SCMP_SYS(sysinfo),
    SCMP_SYS(sched_getaffinity),
    SCMP_SYS(rt_sigaction),
    SCMP_SYS(rt_sigprocmask),
    SCMP_SYS(rt_sigreturn),
    SCMP_SYS(set_robust_list),
    SCMP_SYS(rseq),
    SCMP_SYS(exit),
    SCMP_SYS(exit_group),
};
static const unsigned families[] = { AF_INET, AF_INET6, AF_UNIX, AF_NETLINK };
static const unsigned ioctls[] = { FIONBIO, FIONREAD };
/* Of fcntl(2). F_SETOWN and F_SETSIG would let it have the kernel kill others. */
static const unsigned commands[] = { F_GETFD, F_SETFD, F_GETFL, F_SETFL, F_DUPFD_CLOEXEC };

static const unsigned uses[] = { 0, PROT_WRITE, PROT_EXEC }; /* of memory, never both */

static int fill(scmp_filter_ctx f)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < SW_ARRAY_LEN(allowed); i++)
        r = seccomp_rule_add(f, SCMP_ACT_ALLOW, allowed[i], 0);
    for (size_t i = 0; r == 0 && i < SW_ARRAY_LEN(families); i++)
        r = seccomp_rule_add(f, SCMP_ACT_ALLOW, SCMP_SYS(socket), 1,
                             SCMP_A0_32(SCMP_CMP_EQ, families[i], 0));
    for (size_t i = 0; r == 0 && i < SW_ARRAY_LEN(ioctls); i++)
        r = seccomp_rule_add(f, SCMP_ACT_ALLOW, SCMP_SYS(ioctl), 1,
                             SCMP_A1_32(SCMP_CMP_EQ, ioctls[i], 0));
    for (size_t i = 0; r == 0 && i < SW_ARRAY_LEN(commands); i++)
        r = seccomp_rule_add(f, SCMP_ACT_ALLOW, SCMP_SYS(fcntl), 1,
                             SCMP_A1_32(SCMP_CMP_EQ, commands[i], 0));
    if (r == 0) /* to read */
        r = seccomp_rule_add(f, SCMP_ACT_ALLOW, SCMP_SYS(openat), 1,
                             SCMP_A2_32(SCMP_CMP_MASKED_EQ, O_ACCMODE | O_CREAT | O_TRUNC, 0));
    for (size_t i = 0; r == 0 && i < SW_ARRAY_LEN(uses); i++)
        r = seccomp_rule_add(f, SCMP_ACT_ALLOW, SCMP_SYS(mmap), 1,
                             SCMP_A2_32(SCMP_CMP_MASKED_EQ, PROT_WRITE | PROT_EXEC, uses[i]));
    if (r == 0)
        r = seccomp_rule_add(f, SCMP_ACT_ALLOW, SCMP_SYS(mprotect), 1,
                             SCMP_A2_32(SCMP_CMP_MASKED_EQ, PROT_EXEC, 0));
    /* Threads; of clone3 nobody sees what it is for, and libc knows the other. */
    if (r == 0)
        r = seccomp_rule_add(f, SCMP_ACT_ALLOW, SCMP_SYS(clone), 1,
                             SCMP_A0_32(SCMP_CMP_MASKED_EQ, CLONE_THREAD, CLONE_THREAD));
    if (r == 0)
        r = seccomp_rule_add(f, SCMP_ACT_ERRNO(ENOSYS), SCMP_SYS(clone3), 0);
    if (r == 0) /* abort() */
        r = seccomp_rule_add(f, SCMP_ACT_ALLOW, SCMP_SYS(tgkill), 1,
                             SCMP_A0_32(SCMP_CMP_EQ, (unsigned)getpid(), 0));
    return r;
}

static int confine_syscalls(void)
{
    scmp_filter_ctx f;
    int r;

    if (SW_SANITIZED)
        return 0;
    f = seccomp_init(SCMP_ACT_ERRNO(EPERM));
    r = f == NULL ? -ENOMEM : fill(f);
    if (r == 0)
        r = seccomp_load(f);
    seccomp_release(f);
    return r;
}

int confine(uint64_t file_bytes)
{
    const struct rlimit none = { 0, 0 };
    const struct rlimit files = { file_bytes, file_bytes };
    pid_t parent = getppid();

    (void)setrlimit(RLIMIT_CORE, &none);
    if (!SW_SANITIZED)
        (void)setrlimit(RLIMIT_FSIZE, &files);
    if (geteuid() == 0 &&
        (setgroups(0, NULL) < 0 || setresgid(CONFINE_USER, CONFINE_USER, CONFINE_USER) < 0 ||
         setresuid(CONFINE_USER, CONFINE_USER, CONFINE_USER) < 0))
        return -errno;
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) < 0)
        return -errno;
    if (getppid() != parent)
        return -ESRCH; /* too late */
    return file_bytes == 0 ? confine_syscalls() : 0;
}
