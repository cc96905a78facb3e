/* SPDX-License-Identifier: Apache-2.0
 * confine.h - drop a process's privileges and restrict its system calls with seccomp.
 *
 * Every program of swarm that parses untrusted input without needing root uses these two steps.
 * Neither can be undone. Containers are confined by agent/sandbox instead. */
#ifndef SWARM_COMMON_CONFINE_CONFINE_H
#define SWARM_COMMON_CONFINE_CONFINE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/base/err.h"

#define SW_NOBODY 65534 /* uid and gid */

struct sw_privileges {
    bool change_user; /* to @uid and @gid, without supplementary groups; needs root */
    uid_t uid;
    gid_t gid;
    uint32_t keep_caps; /* 1u << CAP_x; all other capabilities are dropped */
    bool ambient;       /* the program that it executes gets @keep_caps too */
    bool no_ptrace;     /* other processes of the same user cannot read its memory */
    pid_t parent;       /* it is killed when this parent exits; 0: it outlives its parent */
};

/**
 * sw_confine_privileges() - change the user, drop capabilities, set no_new_privs, disable core dumps
 *
 * Call it before the first thread is created: capabilities are attributes of a thread.
 * Return: 0; -ESRCH: @p->parent has exited already; -errno. After a failure the process must exit.
 * syscalls: prctl, setrlimit, setgroups, setresgid, setresuid, capset
 */
[[nodiscard]] int sw_confine_privileges(const struct sw_privileges *p, struct sw_err *err);

/* A condition on a system call: (argument @index & @mask) == @value. A @mask of 0: no condition. */
struct sw_call_arg {
    unsigned index;
    uint32_t mask;
    uint32_t value;
};
#define SW_ARG_IS(index, value)                                                                    \
    {                                                                                              \
        index, UINT32_MAX, value                                                                   \
    }

/* One row of a table of allowed system calls. A row of zeros ends the table. */
struct sw_calls {
    const char *names; /* separated by spaces; those that this architecture lacks are skipped */
    struct sw_call_arg when[2];
    int fail_with; /* not 0: the calls are not allowed, and fail with this errno */
};

/** What a client needs for DNS, TLS and libcurl: read-only files, outgoing connections, threads. */
extern const struct sw_calls sw_calls_network_client[];

#define SW_CONFINE_KILL 0

/**
 * sw_confine_calls() - allow only the listed system calls, in all threads
 * @tables:    NULL-terminated; borrowed for the call
 * @otherwise: the errno of any other call, or SW_CONFINE_KILL to kill the process
 *
 * Every process may also read, write, poll and close its descriptors, manage its heap, read the
 * clock, abort and exit. Does nothing in a build with a sanitizer, whose runtime needs other calls.
 * Return: 0; -EINVAL: a name is unknown; -errno.
 * syscalls: prctl, seccomp
 */
[[nodiscard]] int sw_confine_calls(const struct sw_calls *const *tables, int otherwise,
                                   struct sw_err *err);

/**
 * sw_confine_no_io_uring() - make the io_uring system calls fail with ENOSYS, in all threads
 *
 * For a program that creates its event loop before sw_confine_calls(): call this before the loop.
 * Since version 1.45, libuv opens an io_uring for each loop if it can, and then cannot do without
 * io_uring_enter(2). No table may allow that call, because the operations submitted through it
 * bypass seccomp. Sets no_new_privs.
 * Return: 0; -errno.
 * syscalls: prctl, seccomp
 */
[[nodiscard]] int sw_confine_no_io_uring(struct sw_err *err);

#endif
