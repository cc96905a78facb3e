/* SPDX-License-Identifier: Apache-2.0
 * calls.c - build a seccomp filter from tables of system calls. */
#include "common/confine/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <seccomp.h>

#include "common/base/macro.h"

/* libc loads the name service modules that nsswitch.conf selects at the first lookup, so files may be
 * read and mapped as code. No memory may be writable and executable at once. */
const struct sw_calls sw_calls_network_client[] = {
    /* getaddrinfo(3) binds a netlink socket to learn the machine's addresses. */
    { .names = "connect bind sendto sendmsg sendmmsg recvfrom recvmsg recvmmsg shutdown socketpair "
               "getsockopt setsockopt getsockname getpeername" },
    { .names = "socket", .when = { SW_ARG_IS(0, AF_INET) } },
    { .names = "socket", .when = { SW_ARG_IS(0, AF_INET6) } },
    { .names = "socket", .when = { SW_ARG_IS(0, AF_UNIX) } },
    { .names = "socket", .when = { SW_ARG_IS(0, AF_NETLINK) } },
    { .names = "ioctl", .when = { SW_ARG_IS(1, FIONBIO) } },
    { .names = "ioctl", .when = { SW_ARG_IS(1, FIONREAD) } },
    { .names = "fcntl", .when = { SW_ARG_IS(1, F_SETFL) } },
    { .names = "fcntl", .when = { SW_ARG_IS(1, F_DUPFD_CLOEXEC) } },
    { .names = "openat", .when = { { 2, O_ACCMODE | O_CREAT | O_TRUNC, O_RDONLY } } },
    { .names = "pread64 lseek fstat newfstatat statx fstatfs faccessat faccessat2 readlinkat "
               "getdents64 getcwd" },
    { .names = "epoll_create1 epoll_ctl epoll_wait epoll_pwait eventfd2 pipe2 nanosleep "
               "clock_nanosleep clock_getres sched_yield" },
    { .names = "mmap mprotect", .when = { { 2, PROT_EXEC, 0 } } },
    { .names = "mmap", .when = { { 2, PROT_WRITE | PROT_EXEC, PROT_EXEC } } },
    { .names = "getppid getuid geteuid getgid getegid uname sysinfo sched_getaffinity rt_sigaction "
               "set_robust_list rseq" },
    /* A filter cannot see the flags of clone3(2). After ENOSYS, libc falls back to clone(2). */
    { .names = "clone", .when = { { 0, CLONE_THREAD, CLONE_THREAD } } },
    { .names = "clone3", .fail_with = ENOSYS },
    { 0 },
};

static int add_row(scmp_filter_ctx filter, const struct sw_calls *row, struct sw_err *err)
{
    uint32_t action =
        row->fail_with != 0 ? SCMP_ACT_ERRNO((unsigned)row->fail_with) : SCMP_ACT_ALLOW;
    struct scmp_arg_cmp when[SW_ARRAY_LEN(row->when)];
    unsigned n = 0;

    for (; n < SW_ARRAY_LEN(when) && row->when[n].mask != 0; n++) {
        const struct sw_call_arg *a = &row->when[n];

        when[n] = a->mask == UINT32_MAX
                      ? SCMP_CMP64(a->index, SCMP_CMP_EQ, a->value, 0)
                      : SCMP_CMP64(a->index, SCMP_CMP_MASKED_EQ, a->mask, a->value);
    }
    for (const char *at = row->names; *at != '\0'; at += strspn(at, " ")) {
        size_t len = strcspn(at, " ");
        char name[32];
        int r;

        (void)snprintf(name, sizeof(name), "%.*s", (int)len, at);
        r = seccomp_rule_add_array(filter, action, seccomp_syscall_resolve_name(name), n, when);
        if (r < 0)
            return sw_err_errno(err, -r, "add %s to the seccomp filter", name);
        at += len;
    }
    return 0;
}

static int add_table(scmp_filter_ctx filter, const struct sw_calls *table, struct sw_err *err)
{
    int r = 0;

    for (; r == 0 && table->names != NULL; table++)
        r = add_row(filter, table, err);
    return r;
}

static int load(scmp_filter_ctx filter, struct sw_err *err)
{
    int r = seccomp_attr_set(filter, SCMP_FLTATR_CTL_TSYNC, 1);

    if (r == 0) /* a binary tree instead of a list: swarm-netd makes a call for every few packets */
        r = seccomp_attr_set(filter, SCMP_FLTATR_CTL_OPTIMIZE, 2);
    if (r == 0)
        r = seccomp_load(filter);
    return r < 0 ? sw_err_errno(err, -r, "load the seccomp filter") : 0;
}

int sw_confine_calls(const struct sw_calls *const *tables, int otherwise, struct sw_err *err)
{
    const struct sw_calls always[] = {
        { .names =
              "read write readv writev close poll ppoll futex restart_syscall brk munmap mremap "
              "madvise clock_gettime gettimeofday getrandom getpid gettid rt_sigprocmask "
              "rt_sigreturn exit exit_group" },
        /* Not all of fcntl(2): F_SETOWN and F_SETSIG make the kernel signal other processes. */
        { .names = "fcntl", .when = { SW_ARG_IS(1, F_GETFD) } },
        { .names = "fcntl", .when = { SW_ARG_IS(1, F_SETFD) } },
        { .names = "fcntl", .when = { SW_ARG_IS(1, F_GETFL) } },
        { .names = "tgkill", .when = { SW_ARG_IS(0, (uint32_t)getpid()) } }, /* abort(3) */
        { 0 },
    };
    scmp_filter_ctx filter;
    int r;

    if (SW_SANITIZED)
        return 0;
    filter = seccomp_init(otherwise == SW_CONFINE_KILL ? SCMP_ACT_KILL_PROCESS
                                                       : SCMP_ACT_ERRNO((unsigned)otherwise));
    if (filter == NULL)
        return sw_err_errno(err, ENOMEM, "create a seccomp filter");
    r = add_table(filter, always, err);
    for (; r == 0 && *tables != NULL; tables++)
        r = add_table(filter, *tables, err);
    if (r == 0)
        r = load(filter, err);
    seccomp_release(filter);
    return r;
}

int sw_confine_no_io_uring(struct sw_err *err)
{
    static const struct sw_calls row = { .names = "io_uring_setup io_uring_enter io_uring_register",
                                         .fail_with = ENOSYS };
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
    int r;

    if (filter == NULL)
        return sw_err_errno(err, ENOMEM, "create a seccomp filter");
    r = add_row(filter, &row, err);
    if (r == 0)
        r = load(filter, err);
    seccomp_release(filter);
    return r;
}
