/* SPDX-License-Identifier: Apache-2.0
 * init.c - process 1 for containers started with --init: forwards signals and reaps orphans.
 *
 * It runs with the user, capabilities and seccomp filter of the container's program. After the fork
 * its memory is a copy of the shim's, so it is not dumpable. That would also keep the container
 * from opening /proc/1/fd/1, where programs write output for the log. It therefore executes
 * swarm-shim again, through the same read-only mount. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/auxv.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/sandbox/core/caps.h"
#include "agent/sandbox/core/process.h"
#include "agent/sandbox/shim/shim.h"
#include "common/base/parse.h"

_Noreturn static void init_loop(pid_t main_pid, const sigset_t *all)
{
    child_name(INIT_NAME);
    for (;;) {
        siginfo_t info;
        int sig = sigwaitinfo(all, &info);
        pid_t pid;
        int status;

        if (sig > 0 && sig != SIGCHLD && sig != SIGTTIN && sig != SIGTTOU)
            (void)kill(main_pid, sig);
        while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
            if (pid == main_pid)
                _exit(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
    }
}

_Noreturn void init_main(const char *main_pid)
{
    sigset_t all; /* blocked since before the fork */

    (void)sigfillset(&all);
    init_loop((pid_t)sw_int_or(main_pid, 0), &all);
}

/* Execute this program again as INIT_NAME. Returns if that is not possible. A dynamically linked
 * shim (in a sanitizer build) does not try, because its loader is not in the container. */
static void reexec_as_init(pid_t main_pid)
{
    char name[] = INIT_NAME;
    char pid[16];
    char *argv[] = { name, pid, NULL };
    char *env[] = { NULL };

    (void)snprintf(pid, sizeof(pid), "%d", main_pid);
    if (getauxval(AT_BASE) == 0)
        (void)execve("/proc/self/exe", argv, env);
}

int init_run(int sync, uint64_t capabilities, struct sw_err *err)
{
    sigset_t all;
    sigset_t old;
    pid_t pid;

    (void)sigfillset(&all);
    (void)sigprocmask(SIG_SETMASK, &all, &old);
    pid = fork();
    if (pid < 0)
        return sw_err_errno(err, errno, "fork");
    if (pid == 0) {
        /* a process group of its own in the foreground, as a shell would make it */
        (void)setpgid(0, 0);
        (void)tcsetpgrp(0, getpid());
        (void)sigprocmask(SIG_SETMASK, &old, NULL);
        return 0;
    }
    (void)close(sync);
    reexec_as_init(pid);
    if (caps_apply(getuid() == 0 ? capabilities : 0) < 0) /* as execve(2) would have */
        _exit(PROCESS_EXIT_SETUP);
    init_loop(pid, &all);
}
