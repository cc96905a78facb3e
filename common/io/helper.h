/* SPDX-License-Identifier: Apache-2.0
 * helper.h - long-running helper processes: spawn, exit, and restart with back-off.
 *
 * swarmd runs swarm-manager, swarm-netd, swarm-tls and swarm-logger this way. A helper gets a
 * session of its own, so it survives swarmd unless it watches its standard input, and it writes to
 * swarmd's standard error. It does not keep the event loop alive. Everything here runs on the loop
 * thread.
 *
 * The owner keeps a pointer to struct sw_helper, which is non-NULL exactly while the child has not
 * been reaped. The libuv handle closes by itself, so the owner may be freed right after
 * sw_helper_detach() or sw_helper_close(). */
#ifndef SWARM_COMMON_IO_HELPER_H
#define SWARM_COMMON_IO_HELPER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/base/err.h"
#include "common/io/backoff.h"
#include "common/io/timer.h"

#define SW_HELPER_FDS_MAX 32

struct passwd;
struct sw_helper; /* opaque */

struct sw_helper_options { /* all borrowed for the call */
    struct uv_loop_s *loop;
    const char *const *argv; /* NULL-terminated; argv[0] is the program's path */
    const char *const *env;  /* NULL: inherited */
    int stdin_fd;            /* -1: /dev/null */
    const int *fds;          /* passed as descriptors 3, 4, ...; at most SW_HELPER_FDS_MAX */
    size_t n_fds;
    const struct passwd *user; /* NULL: unchanged */
    bool no_new_privs;         /* also empties the capability bounding set */
    /** on_exit() - called once, after the owner's pointer was set to NULL; may free the owner. */
    void (*on_exit)(void *arg, int64_t status, int signo);
    void *arg;
};

/**
 * sw_helper_spawn() - start a process
 * @slot: the owner's pointer, which must be NULL and stay at this address; set on success
 *
 * Return: 0; -errno, and on_exit() is not called.
 * syscalls: fork, setsid, execve, prctl
 */
[[nodiscard]] int sw_helper_spawn(struct sw_helper **slot, const struct sw_helper_options *o,
                                  struct sw_err *err);
pid_t sw_helper_pid(const struct sw_helper *h);
/** sw_helper_kill() - send a signal. The pid cannot have been reused, since it is not yet reaped. */
void sw_helper_kill(struct sw_helper *h, int signo);
/** sw_helper_detach() - cancel on_exit(). The process is still reaped when it exits. NULL is legal. */
void sw_helper_detach(struct sw_helper *h);
/** sw_helper_close() - cancel on_exit() and leave the process running, for a daemon that is about to
 * exit and close its loop. NULL is legal. */
void sw_helper_close(struct sw_helper *h);

/* When to start a helper again. The delay doubles while the helper keeps failing. */
struct sw_restart_policy {
    uint64_t first_ms;
    uint64_t longest_ms;
    uint64_t stable_ms; /* after running this long, the next failure starts at @first_ms again */
};

struct sw_restart {
    struct sw_timer timer; /* the owner may also start and stop it directly */
    struct sw_backoff backoff;
    struct uv_loop_s *loop;
    uint64_t stable_ms;
    uint64_t stable_at_ms; /* loop time; 0: not started since the last failure */
};

/** sw_restart_init() - as sw_timer_init(); release with sw_timer_fini(&r->timer). @policy: copied. */
void sw_restart_init(struct sw_restart *r, struct uv_loop_s *loop,
                     const struct sw_restart_policy *policy, void (*fire)(void *arg), void *arg);
/** sw_restart_started() - the helper runs from now on. */
void sw_restart_started(struct sw_restart *r);
/** sw_restart_later() - the helper failed: fire after the next delay. Return: that delay in ms. */
uint64_t sw_restart_later(struct sw_restart *r);

#endif
