/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/os.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <termios.h>
#include <unistd.h>

#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"

#define DESCRIPTORS_MAX 65536 /* tried without /dev/fd; RLIMIT_NOFILE may be a billion */

/* ---- descriptors ---- */

int os_set_flags(int fd, int flags)
{
    if (fd >= 0) {
        (void)fcntl(fd, F_SETFD, FD_CLOEXEC);
        (void)fcntl(fd, F_SETFL, flags);
    }
    return fd;
}

static int set_pair_flags(const int fds[2], int flags)
{
    (void)os_set_flags(fds[0], flags);
    (void)os_set_flags(fds[1], flags);
    return 0;
}

int os_pipe(int fds[2], int flags)
{
    return pipe(fds) < 0 ? -1 : set_pair_flags(fds, flags);
}

int os_socketpair(int fds[2])
{
    return socketpair(AF_UNIX, SOCK_STREAM, 0, fds) < 0 ? -1 : set_pair_flags(fds, 0);
}

int os_terminal_pipe(int fds[2])
{
    SW_CLEANUP(sw_close_ptr) int master = posix_openpt(O_RDWR | O_NOCTTY);
    const char *name =
        master >= 0 && grantpt(master) == 0 && unlockpt(master) == 0 ? ptsname(master) : NULL;
    SW_CLEANUP(sw_close_ptr) int slave = name != NULL ? open(name, O_RDWR | O_NOCTTY) : -1;
    struct termios mode;

    if (slave < 0 || tcgetattr(slave, &mode) < 0)
        return -1;
    cfmakeraw(&mode);
    (void)tcsetattr(slave, TCSANOW, &mode);
    fds[0] = sw_steal_fd(&master);
    fds[1] = sw_steal_fd(&slave);
    return set_pair_flags(fds, 0);
}

int os_temporary_file(void)
{
    FILE *file = tmpfile();
    int fd;

    if (file == NULL)
        return -1;
    fd = fcntl(fileno(file), F_DUPFD_CLOEXEC, 3);
    (void)fclose(file);
    return fd;
}

static int highest_descriptor(void)
{
    DIR *dir = opendir("/dev/fd");
    int highest = 0;

    if (dir == NULL)
        return DESCRIPTORS_MAX;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;)
        highest = SW_MAX(highest, (int)sw_int_or(e->d_name, 0));
    (void)closedir(dir);
    return highest;
}

void os_close_inherited(int a, int b)
{
    for (int fd = highest_descriptor(); fd > STDERR_FILENO; fd--)
        if (fd != a && fd != b && fcntl(fd, F_GETFD) == FD_CLOEXEC)
            (void)close(fd);
}

void os_close_all(int except)
{
    for (int fd = highest_descriptor(); fd >= 0; fd--)
        if (fd != except)
            (void)close(fd);
}

int os_poll(struct pollfd *fds, nfds_t n, int timeout_ms)
{
    struct timeval timeout = { .tv_sec = timeout_ms / 1000,
                               .tv_usec = (suseconds_t)(timeout_ms % 1000) * 1000 };
    fd_set in, out;
    int limit = 0, ready = 0;

    FD_ZERO(&in);
    FD_ZERO(&out);
    for (struct pollfd *p = fds; p < fds + n; p++) {
        if (p->fd >= FD_SETSIZE)
            return poll(fds, n, timeout_ms);
        if (p->fd >= 0 && (p->events & POLLIN) != 0)
            FD_SET(p->fd, &in);
        if (p->fd >= 0 && (p->events & POLLOUT) != 0)
            FD_SET(p->fd, &out);
        limit = SW_MAX(limit, p->fd + 1);
        p->revents = 0;
    }
    if (select(limit, &in, &out, NULL, timeout_ms < 0 ? NULL : &timeout) < 0)
        return errno == EBADF ? poll(fds, n, 0) : -1; /* poll(2) tells which one */
    for (struct pollfd *p = fds; p < fds + n; p++) {
        if (p->fd >= 0)
            p->revents = (short)((FD_ISSET(p->fd, &in) ? POLLIN : 0) |
                                 (FD_ISSET(p->fd, &out) ? POLLOUT : 0));
        ready += p->revents != 0;
    }
    return ready;
}

/* ---- signals ---- */

static int signal_pipe[2] = { -1, -1 };
static struct sigaction previous_actions[NSIG];

static void on_signal(int signo)
{
    const unsigned char number = (unsigned char)signo;
    const int saved = errno;

    if (write(signal_pipe[1], &number, 1) < 0)
        errno = saved;
}

int os_signals_open(const sigset_t *set)
{
    const struct sigaction action = { .sa_handler = on_signal,
                                      .sa_mask = *set,
                                      .sa_flags = SA_RESTART };

    if (os_pipe(signal_pipe, O_NONBLOCK) < 0)
        return -1;
    for (int signo = 1; signo < NSIG; signo++)
        if (sigismember(set, signo) == 1)
            (void)sigaction(signo, &action, &previous_actions[signo]);
    (void)sigprocmask(SIG_UNBLOCK, set, NULL);
    return signal_pipe[0];
}

void os_signals_close(const sigset_t *set)
{
    if (signal_pipe[0] < 0)
        return;
    (void)sigprocmask(SIG_BLOCK, set, NULL);
    for (int signo = 1; signo < NSIG; signo++)
        if (sigismember(set, signo) == 1)
            (void)sigaction(signo, &previous_actions[signo], NULL);
    sw_close_ptr(&signal_pipe[0]);
    sw_close_ptr(&signal_pipe[1]);
}

/* ---- paths ---- */

bool os_program_path(char out[PATH_MAX])
{
    size_t size = PATH_MAX;

    return uv_exepath(out, &size) == 0;
}
