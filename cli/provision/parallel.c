/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/provision/parallel.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/client/os.h"
#include "cli/client/watchdog.h"
#include "cli/provision/control_socket.h"
#include "common/base/macro.h"

#define POLL_US 10000

static_assert(sizeof(struct sw_err) <= 4096,
              "a result fits into an empty pipe, which has at least a page");

struct child {
    pid_t pid; /* 0: this element is free */
    int fd;    /* has its result */
    struct sw_err *result;
    struct watchdog watchdog;
};

static _Noreturn void run_child(parallel_job *job, void *arg, size_t index, int fd)
{
    struct sw_err err = { 0 };

    control_socket_forget_all();
    if (job(arg, index, &err) >= 0)
        err.code = 0; /* the job may have handled an error */
    (void)fflush(NULL);
    _exit(write(fd, &err, sizeof(err)) < 0);
}

static void start(struct child *c, parallel_job *job, void *arg, size_t index,
                  struct sw_err *result)
{
    struct watchdog watchdog = { 0 };
    int fds[2];
    pid_t pid;

    if (os_pipe(fds, O_NONBLOCK) < 0) {
        (void)sw_err_errno(result, errno, "create a pipe");
        return;
    }
    (void)fflush(NULL); /* otherwise the child would print it again */
    pid = watchdog_fork(&watchdog);
    if (pid == 0)
        run_child(job, arg, index, fds[1]);
    if (pid < 0) {
        (void)sw_err_errno(result, errno, "start a process");
        (void)close(fds[0]);
    } else {
        *c = (struct child){ pid, fds[0], result, watchdog };
    }
    (void)close(fds[1]);
}

static void reap(struct child *c)
{
    if (c->pid == 0 || waitpid(c->pid, NULL, WNOHANG) == 0)
        return;
    watchdog_stop(&c->watchdog);
    if (read(c->fd, c->result, sizeof(*c->result)) != (ssize_t)sizeof(*c->result))
        (void)sw_err_set(c->result, SW_E_INTERNAL, "the process for this machine has ended early");
    (void)close(c->fd);
    c->pid = 0;
}

void parallel_run(size_t n, parallel_job *job, void *arg, struct sw_err *results)
{
    struct child children[PARALLEL_JOBS] = { 0 };
    size_t next = 0;

    for (;;) {
        bool running = false;

        for (size_t i = 0; i < SW_ARRAY_LEN(children); i++) {
            reap(&children[i]);
            for (; children[i].pid == 0 && next < n; next++) {
                if (results[next].code == 0)
                    start(&children[i], job, arg, next, &results[next]);
            }
            running |= children[i].pid != 0;
        }
        if (!running)
            return;
        (void)usleep(POLL_US);
    }
}
