/* SPDX-License-Identifier: Apache-2.0
 * hook.h - run a program that the node's administrator has put into the hook directory.
 *
 * A manager chooses only the name and the arguments, never the program. Loop thread only. */
#ifndef SWARM_AGENT_BASE_HOOK_HOOK_H
#define SWARM_AGENT_BASE_HOOK_HOOK_H

#include <stdint.h>

#include "common/base/err.h"

struct uv_loop_s;
struct hook; /* opaque */

struct hook_options { /* all borrowed for the call */
    struct uv_loop_s *loop;
    const char *dir;         /* the option hook-dir of swarmd */
    const char *name;        /* untrusted */
    const char *const *args; /* NULL-terminated, without the program; validated by the caller */
    uint64_t timeout_ms;
    /** done() - called once, never from inside hook_start(); the hook is freed afterwards. @err is
     * NULL if the exit status was 0. Otherwise its message ends with the last line of output, and
     * its code is SW_E_DEADLINE or SW_E_UNAVAILABLE. */
    void (*done)(void *arg, const struct sw_err *err);
    void *arg;
};

/** hook_check() - check that @dir has an executable file @name that only this process's user can
 * change. Return: 0; SW_E_INVALID for a malformed name; SW_E_NOT_FOUND; SW_E_PERMISSION. */
[[nodiscard]] int hook_check(const char *dir, const char *name, struct sw_err *err);

/**
 * hook_start() - start the program in a new process group, with only PATH and HOME set
 * @out: valid until done() or hook_cancel()
 *
 * Return: 0; the errors of hook_check(); -errno.
 */
[[nodiscard]] int hook_start(struct hook **out, const struct hook_options *o, struct sw_err *err);

/** hook_cancel() - kill the process group. done() is not called. @h may be NULL. */
void hook_cancel(struct hook *h);

#endif
