/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/daemon/confine.h"

#include <errno.h>
#include <linux/netlink.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "common/confine/confine.h"

/* Includes the names that 32-bit architectures use. */
static const struct sw_calls calls[] = {
    /* files */
    { .names =
          "open openat pread64 preadv pwrite64 pwritev pwritev2 lseek _llseek stat stat64 lstat "
          "lstat64 fstat fstat64 newfstatat fstatat64 statx statfs statfs64 fstatfs fstatfs64 "
          "access faccessat faccessat2 readlink readlinkat getdents64 getcwd mkdir mkdirat "
          "rmdir link linkat unlink unlinkat rename renameat renameat2 chmod fchmod fchmodat "
          "umask fsync fdatasync fallocate ftruncate ftruncate64 flock fcntl fcntl64 dup dup2 "
          "dup3 pipe2" },
    /* libraft's log */
    { .names = "io_setup io_submit io_getevents io_destroy" },
    /* sockets; getaddrinfo(3) reads the machine's addresses through netlink */
    { .names = "socketpair bind listen accept accept4 connect shutdown getsockname getpeername "
               "getsockopt setsockopt send sendto sendmsg sendmmsg recv recvfrom recvmsg" },
    { .names = "socket", .when = { SW_ARG_IS(0, AF_UNIX) } },
    { .names = "socket", .when = { SW_ARG_IS(0, AF_INET) } },
    { .names = "socket", .when = { SW_ARG_IS(0, AF_INET6) } },
    { .names = "socket", .when = { SW_ARG_IS(0, AF_NETLINK), SW_ARG_IS(2, NETLINK_ROUTE) } },
    { .names = "socket", .when = { SW_ARG_IS(0, AF_NETLINK), SW_ARG_IS(2, NETLINK_SOCK_DIAG) } },
    { .names = "ioctl", .when = { SW_ARG_IS(1, FIONBIO) } },
    { .names = "ioctl", .when = { SW_ARG_IS(1, FIONREAD) } },
    { .names = "ioctl", .when = { SW_ARG_IS(1, FIOCLEX) } },
    { .names = "ioctl", .when = { SW_ARG_IS(1, TIOCOUTQ) } },
    /* waiting */
    { .names = "epoll_create1 epoll_ctl epoll_wait epoll_pwait eventfd2 ppoll_time64 futex_time64 "
               "nanosleep clock_nanosleep clock_nanosleep_time64 sched_yield clock_gettime64 "
               "clock_getres clock_getres_time64 time" },
    /* memory; libc maps name service modules as code */
    { .names = "mmap mmap2 mprotect mlock munlock mlockall munlockall" },
    /* the process itself */
    { .names = "getppid getuid getuid32 geteuid geteuid32 getgid getgid32 getegid getegid32 uname "
               "sysinfo getrusage getrlimit ugetrlimit sched_getaffinity set_robust_list rseq "
               "rt_sigaction sigreturn" },
    { .names = "prlimit64", .when = { SW_ARG_IS(0, 0) } },
    /* A filter cannot see the flags of clone3(2). After ENOSYS, libc falls back to clone(2). */
    { .names = "clone", .when = { { 0, CLONE_THREAD, CLONE_THREAD } } },
    { 0 },
};

int manager_confine(struct sw_err *err)
{
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
    return sw_confine_calls((const struct sw_calls *[]){ calls, NULL }, ENOSYS, err);
}
