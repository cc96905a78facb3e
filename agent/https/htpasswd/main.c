/* SPDX-License-Identifier: Apache-2.0
 * main.c - swarm-htpasswd: starts the server that verifies passwords, and then executes HAProxy. */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <uv.h>

#include "agent/https/htpasswd/server.h"
#include "common/base/macro.h"
#include "common/base/version.h"
#include "common/confine/confine.h"
#include "common/io/unixsock.h"

#define RESTART_DELAY_S 1

static const char usage[] =
    "Usage: swarm-htpasswd SOCKET PROGRAM [ARGUMENT...]\n\n"
    "Executes PROGRAM, and verifies password hashes for it on a Unix socket until it exits.\n"
    "swarmd starts the HTTPS proxy with it.\n\n"
    "Options:\n"
    "  -h, --help                  Print this help and exit\n"
    "      --version               Print the version and exit\n";

/* The server has the user of HAProxy. It must not open files or sockets, or read that process. */
static const struct sw_calls calls[] = {
    { .names = "accept4 sendto epoll_ctl epoll_wait epoll_pwait" },
    { .names = "rt_sigaction set_robust_list rseq sched_getaffinity sched_yield" },
    { .names = "fcntl", .when = { SW_ARG_IS(1, F_SETFL) } },
    { .names = "ioctl", .when = { SW_ARG_IS(1, FIONBIO) } },
    { .names = "mmap mprotect", .when = { { 2, PROT_EXEC, 0 } } },
    { .names = "clone", .when = { { 0, CLONE_THREAD, CLONE_THREAD } } },
    { .names = "clone3", .fail_with = ENOSYS },
    { 0 },
};

static int report(const struct sw_err *err)
{
    (void)fprintf(stderr, "swarm-htpasswd: %s\n", err->msg);
    return 1;
}

/* Return: as fork(2). The child has no privileges, and is killed when this process exits. */
static pid_t fork_confined(struct sw_err *err)
{
    const struct sw_privileges p = { .no_ptrace = !SW_SANITIZED, .parent = getpid() };
    const pid_t pid = fork();

    if (pid < 0)
        return sw_err_errno(err, errno, "fork");
    if (pid == 0 && sw_confine_privileges(&p, err) < 0)
        _exit(report(err));
    return pid;
}

static int serve(int listener, struct sw_err *err)
{
    static uv_loop_t loop;
    int r = sw_confine_no_io_uring(err);

    if (r < 0)
        return r;
    r = uv_loop_init(&loop);
    if (r < 0)
        return sw_err_errno(err, -r, "create the event loop");
    r = sw_confine_calls((const struct sw_calls *[]){ calls, NULL }, EPERM, err);
    return r < 0 ? r : htpasswd_serve(&loop, listener, err);
}

/* Between two servers, connections wait in the queue of @listener. */
static _Noreturn void supervise(int listener)
{
    struct sw_err err;

    for (;;) {
        const pid_t pid = fork_confined(&err);

        if (pid == 0) {
            (void)serve(listener, &err);
            _exit(report(&err));
        }
        if (pid > 0) {
            (void)waitpid(pid, NULL, 0);
            (void)sw_err_set(&err, -ECHILD, "the server has exited, starting it again");
        }
        (void)report(&err);
        (void)sleep(RESTART_DELAY_S);
    }
}

static int start(const char *path, struct sw_err *err)
{
    int listener;
    pid_t pid;

    if (sw_unix_listen(path, 0600, &listener, err) < 0)
        return err->code;
    pid = fork_confined(err);
    if (pid == 0)
        supervise(listener);
    (void)close(listener);
    return pid < 0 ? pid : 0;
}

int main(int argc, char **argv)
{
    struct sw_err err;

    if (argc == 2 && strcmp(argv[1], "--version") == 0)
        return printf("swarm-htpasswd %s\n", sw_version) < 0;
    if (argc == 2 && (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0))
        return fputs(usage, stdout) < 0;
    if (argc < 3 || argv[1][0] == '-') {
        (void)fputs("swarm-htpasswd: needs a socket and a program\nSee 'swarm-htpasswd --help'.\n",
                    stderr);
        return 2;
    }
    /* Without the server, only the users with hashes are refused. */
    if (start(argv[1], &err) < 0)
        (void)report(&err);
    (void)execv(argv[2], argv + 2);
    (void)sw_err_errno(&err, errno, "execute '%s'", argv[2]);
    return report(&err);
}
