/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/watchdog.h"

#include <errno.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/client/os.h"
#include "common/base/alloc.h"

/* All signals are blocked. */
static _Noreturn void watch(int fd)
{
    pid_t child;
    char unused;

    os_close_all(fd); /* the sockets of libcurl are not close-on-exec */
    if (read(fd, &child, sizeof(child)) == (ssize_t)sizeof(child) && read(fd, &unused, 1) == 0)
        (void)kill(child, SIGTERM);
    _exit(0);
}

static bool start(struct watchdog *w)
{
    sigset_t all, previous;
    int fds[2];

    if (os_pipe(fds, 0) < 0)
        return false;
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_SETMASK, &all, &previous);
    *w = (struct watchdog){ .pid = fork(), .fd = fds[1] };
    if (w->pid == 0)
        watch(fds[0]);
    (void)sigprocmask(SIG_SETMASK, &previous, NULL);
    sw_close_ptr(&fds[0]);
    if (w->pid < 0)
        sw_close_ptr(&w->fd);
    else /* It must survive a SIGKILL to our process group, which the child may leave. */
        (void)setpgid(w->pid, w->pid);
    return w->pid > 0;
}

pid_t watchdog_fork(struct watchdog *w)
{
    pid_t pid;

    if (!start(w))
        return -1;
    pid = fork();
    if (pid < 0)
        watchdog_stop(w);
    if (pid != 0)
        return pid;
    /* The child sends its PID itself, because the parent may already have been killed. */
    pid = getpid();
    if (write(w->fd, &pid, sizeof(pid)) < 0)
        _exit(1);
    sw_close_ptr(&w->fd);
    w->pid = 0;
    return 0;
}

void watchdog_stop(struct watchdog *w)
{
    const int saved = errno;

    if (w->pid <= 0)
        return;
    (void)kill(w->pid, SIGKILL);
    while (waitpid(w->pid, NULL, 0) < 0 && errno == EINTR)
        continue;
    sw_close_ptr(&w->fd);
    w->pid = 0;
    errno = saved;
}
