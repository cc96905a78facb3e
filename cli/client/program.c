/* SPDX-License-Identifier: Apache-2.0
 * program.c - start helper programs and collect their output. */
#include "cli/client/program.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/base/mem.h"
#include "common/base/fd.h"
#include "common/base/time.h"

#define TIMEOUT_S  300
#define OUTPUT_MAX (1u << 20)

/* @tied sets no_new_privs in the child. Without it, executing a set-group-ID program such as
 * ssh-agent would clear the parent-death signal (prctl(2)). */
static pid_t spawn(const char *const *argv, const char *variable, bool tied, int *in, int *out,
                   struct sw_err *err)
{
    int to[2] = { -1, -1 }, from[2] = { -1, -1 };
    pid_t pid = pipe2(to, O_CLOEXEC) < 0 || pipe2(from, O_CLOEXEC) < 0 ? -1 : fork();

    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGTERM);
        if (tied)
            (void)prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
        if (variable != NULL)
            (void)putenv(cli_strdup(variable));
        if (dup2(to[0], STDIN_FILENO) >= 0 && dup2(from[1], STDOUT_FILENO) >= 0)
            (void)execvp(argv[0], (char *const *)(uintptr_t)argv);
        _exit(PROGRAM_ABSENT);
    }
    if (pid < 0) {
        pid = sw_err_errno(err, errno, "start %s", argv[0]);
        sw_close_ptr(&to[1]);
        sw_close_ptr(&from[0]);
    } else {
        *in = to[1];
        *out = from[0];
    }
    sw_close_ptr(&to[0]);
    sw_close_ptr(&from[1]);
    return pid;
}

pid_t program_start(const char *const *argv, int *in, int *out, struct sw_err *err)
{
    return spawn(argv, NULL, true, in, out, err);
}

void program_stop(pid_t pid)
{
    (void)kill(pid, SIGKILL);
    (void)waitpid(pid, NULL, 0);
}

/* Reads until EOF. Returns false if the time limit or the size limit is reached first. */
static bool collect(int fd, struct sw_buf *output)
{
    int64_t deadline_ns = sw_mono_ns() + TIMEOUT_S * SW_NS_PER_S;

    while (output->len < OUTPUT_MAX && sw_mono_ns() < deadline_ns) {
        struct pollfd p = { .fd = fd, .events = POLLIN };
        char block[4096];
        ssize_t n;

        if (poll(&p, 1, 1000) <= 0)
            continue;
        n = read(fd, block, sizeof(block));
        if (n <= 0)
            return true;
        sw_buf_add(output, block, (size_t)n);
    }
    return false;
}

int program_ask(const char *const *argv, const char *variable, const char *input,
                struct sw_buf *output, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int out = -1;
    int in = -1, status = 0;
    pid_t pid = spawn(argv, variable, false, &in, &out, err);
    sighandler_t before;

    if (pid < 0)
        return pid;
    before = signal(SIGPIPE, SIG_IGN); /* the child may exit without reading */
    (void)sw_write_all(in, input, strlen(input));
    (void)signal(SIGPIPE, before);
    (void)close(in);
    if (!collect(out, output)) {
        program_stop(pid);
        return sw_err_set(err, SW_E_DEADLINE, "%s timed out or produced too much output", argv[0]);
    }
    if (waitpid(pid, &status, 0) < 0)
        return sw_err_errno(err, errno, "wait for %s", argv[0]);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}
