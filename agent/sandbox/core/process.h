/* SPDX-License-Identifier: Apache-2.0
 * process.h - the last steps of a container's process: who it is, what it may, execve(2).
 *
 * Order matters and is the same for the first process and for later ones: working directory while
 * still root; limits; seccomp (before capabilities go, unless no_new_privs lets it be last); the
 * bounding set; groups and ids; capabilities; lookup and execve as the user. */
#ifndef SWARM_AGENT_SANDBOX_CORE_PROCESS_H
#define SWARM_AGENT_SANDBOX_CORE_PROCESS_H

#include <stdbool.h>
#include <stdint.h>
#include <swarm/v1/shim.pb-c.h>

#include "agent/sandbox/core/userns.h"
#include "common/base/err.h"

#define PROCESS_EXIT_NOT_FOUND 127
#define PROCESS_EXIT_CANNOT    126
#define PROCESS_EXIT_SETUP     128

struct process_options {
    char *const *argv;
    size_t argv_len; /* >= 1 */
    char *const *env;
    size_t env_len;
    char *const *env_more; /* of an exec: replaces what has the same name */
    size_t env_more_len;
    const char *cwd;
    const char *user;
    char *const *groups;
    size_t groups_len;
    const char *hostname;
    uint64_t capabilities;
    const void *seccomp;    /* struct sock_filter[], NULL: none */
    size_t seccomp_len;     /* bytes */
    uint32_t seccomp_flags; /* SECCOMP_FILTER_FLAG_* */
    bool has_apparmor;      /* a profile was requested */
    bool no_new_privs;
    bool tty; /* adds TERM */
    Swarm__V1__ShimRlimit *const *rlimits;
    size_t rlimits_len;
};

/** process_ids() - the ID mapping of the container's user namespace; all zero if it has none. */
struct userns_map process_ids(const Swarm__V1__ShimSpec *spec);

/** process_apparmor() - apply @profile ("" for none) at the next execve(2) of this process or its
 * children. Call it while /proc is still the node's, over which no container can have mounted
 * anything (CVE-2025-52881). Return: 0 or -errno. */
[[nodiscard]] int process_apparmor(const char *profile, struct sw_err *err);

/**
 * process_request_apparmor() - arrange for the profile of @spec; call it as early as process_apparmor()
 * @attr: returned, for process_enter_userns(); -1 if that has nothing to do for the profile
 *
 * With kernel.apparmor_restrict_unprivileged_unconfined=1, as on Ubuntu, a process needs CAP_MAC_OVERRIDE
 * in the initial user namespace when its profile changes. Otherwise the profile is stacked with
 * "unconfined", through which the node's profiles attach to programs in the container.
 *
 * process_prepare() therefore keeps that capability until execve(2). That is impossible with a user
 * namespace, so the default profile is applied just before entering one. This does not suit the other
 * cases: a custom profile may forbid the remaining steps, and without a user namespace, a container with
 * CAP_SYS_PTRACE could trace this process while it has all capabilities.
 *
 * Return: 0 or -errno.
 * Source: Linux, security/apparmor/domain.c.
 */
[[nodiscard]] int process_request_apparmor(const Swarm__V1__ShimSpec *spec, int *attr,
                                           struct sw_err *err);

/**
 * process_enter_userns() - enter the user namespace; call just before process_prepare()
 * @fd:    as for userns_enter(); ignored when @spec has no user namespace
 * @attr:  owned; from process_request_apparmor() in the same process
 * @stdio: those that are pipes are given to the container's root
 * Return: 0; negative with @err: the process must exit.
 */
[[nodiscard]] int process_enter_userns(const Swarm__V1__ShimSpec *spec, int fd, int attr,
                                       const int stdio[3], struct sw_err *err);

/**
 * process_prepare() - become the user and confine; the root directory is the container's
 * @env_out: returned, NULL-terminated, never freed: execve or exit follows
 *
 * Return: 0; negative with @err: the process must exit.
 */
[[nodiscard]] int process_prepare(const struct process_options *o, char ***env_out,
                                  struct sw_err *err);

/**
 * process_exec() - look up argv[0] in PATH of @env and execute; returns on failure only
 * @exit_code: returned, 126 or 127
 * Return: negative; @err in Docker's words: exec: "x": executable file not found in $PATH
 */
[[nodiscard]] int process_exec(const struct process_options *o, char *const *env, int *exit_code,
                               struct sw_err *err);

/** process_make_cwd() - make the working directory when it is missing. @root: the root's
 * descriptor. */
[[nodiscard]] int process_make_cwd(int root, const char *cwd, struct sw_err *err);

#endif
