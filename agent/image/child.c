/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/child.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/path.h"
#include "common/io/unixsock.h"

int child_spawn(const char *path, char *const env[], int socket, pid_t *pid)
{
    char *argv[] = { (char *)(uintptr_t)sw_path_base(path), NULL };
    posix_spawn_file_actions_t fa;
    posix_spawnattr_t at;
    sigset_t set;
    int r = posix_spawn_file_actions_init(&fa);

    if (r != 0)
        return r;
    r = posix_spawnattr_init(&at);
    if (r != 0) {
        (void)posix_spawn_file_actions_destroy(&fa);
        return r;
    }
    (void)posix_spawn_file_actions_adddup2(&fa, socket, 0);
    (void)posix_spawn_file_actions_addopen(&fa, 1, "/dev/null", O_RDWR, 0);
    if (!SW_SANITIZED) /* sanitizers report on stderr */
        (void)posix_spawn_file_actions_addopen(&fa, 2, "/dev/null", O_RDWR, 0);
    (void)sigfillset(&set);
    (void)posix_spawnattr_setsigdefault(&at, &set);
    (void)sigemptyset(&set);
    (void)posix_spawnattr_setsigmask(&at, &set);
    (void)posix_spawnattr_setflags(&at, POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK);
    r = posix_spawn(pid, path, &fa, &at, argv, env);
    (void)posix_spawn_file_actions_destroy(&fa);
    (void)posix_spawnattr_destroy(&at);
    return r;
}

int child_open(struct child *c, const char *path, struct sw_err *err)
{
    char *env[] = { NULL };
    int ends[2];
    pid_t pid;
    int r;

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return sw_err_errno(err, errno, "start archive reader");
    r = child_spawn(path, env, ends[1], &pid);
    close(ends[1]);
    if (r != 0) {
        close(ends[0]);
        return sw_err_errno(err, r, "start '%s'", path);
    }
    *c = (struct child){ pid, ends[0], -1, 0 };
    return 0;
}

/* These jobs write a tar to a client, which may read it arbitrarily slowly. */
static bool takes_time(const struct child_job *job)
{
    return job->job == UNPACK_PACK || job->job == UNPACK_COPY_OUT || job->job == UNPACK_VOLUME_OUT;
}

static bool put(char *to, size_t size, const char *text)
{
    return (size_t)snprintf(to, size, "%s", text != NULL ? text : "") < size;
}

static int send_order(const struct child *c, const struct child_job *job, int report,
                      struct sw_err *err)
{
    struct unpack_order order = {
        .job = job->job,
        .alive_ms = (uint32_t)c->silence_ms / 4,
        .bytes = job->limits.archive_bytes,
        .files = job->limits.entries,
        .flags = job->flags,
        .uid = job->uid,
        .gid = job->gid,
        .mode = job->mode,
        .ids = job->ids,
    };
    const struct iovec message = { &order, sizeof(order) };
    const int fds[] = { job->in, report, job->out, job->root };
    bool list = job->job == UNPACK_COPY_OUT && (job->flags & (UNPACK_DIFF | UNPACK_WITHOUT)) != 0;
    size_t n = job->job == UNPACK_COPY_IN || list                  ? 4
               : takes_time(job) || job->job == UNPACK_VOLUME_LIST ? 3
                                                                   : 2;
    ssize_t r;

    if (!put(order.dir, sizeof(order.dir), job->dir) ||
        !put(order.name, sizeof(order.name), job->name) ||
        !put(order.as, sizeof(order.as), job->as))
        return sw_err_set(err, -ENAMETOOLONG, "start archive reader");
    r = sw_unix_send(c->socket, &message, 1, fds, n);
    return r < 0 ? sw_err_errno(err, (int)-r, "start archive reader") : 0;
}

static int wait_ready(struct child *c, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct frame *f = sw_malloc(sizeof(*f));
    int r;

    r = child_read(c, -1, f, err);
    return r == 0 && f->type != FRAME_READY
               ? sw_err_set(err, SW_E_PROTOCOL, "archive reader sent an unexpected frame")
               : r;
}

int child_start(struct child *c, const struct child_job *job, struct sw_err *err)
{
    int report[2];
    int r;

    if (pipe2(report, O_CLOEXEC) < 0)
        return sw_err_errno(err, errno, "start archive reader");
    c->out = report[0];
    c->silence_ms = job->silence_ms > 0 ? job->silence_ms : CHILD_SILENCE_MS;
    r = send_order(c, job, report[1], err);
    close(report[1]);
    if (r == 0)
        r = wait_ready(c, err);
    if (takes_time(job))
        c->silence_ms = -1;
    return r;
}

int child_read(struct child *c, int cancel_fd, struct frame *out, struct sw_err *err)
{
    const struct frame_wait wait = { cancel_fd, c->silence_ms };
    int r;

    do
        r = frame_read(c->out, &wait, out, err);
    while (r == 0 && out->type == FRAME_ALIVE);
    return r == 0 && out->type == FRAME_ERROR
               ? sw_err_set(err, SW_E_INVALID, "%s", (const char *)out->payload)
               : r;
}

int child_wait(struct child *c, int cancel_fd, struct sw_err *err)
{
    const struct frame_wait wait = { cancel_fd,
                                     c->silence_ms > 0 ? c->silence_ms : CHILD_SILENCE_MS };
    int fds[SW_UNIX_FDS_MAX];
    size_t n;
    int status = 0;
    int r;

    close(sw_steal_fd(&c->out));
    r = frame_await(c->socket, &wait, err); /* its last frame is only what it says */
    if (r < 0)
        return r;
    if (sw_unix_recv(c->socket, &status, sizeof(status), fds, &n) != sizeof(status))
        return sw_err_set(err, SW_E_PROTOCOL, "archive reader vanished");
    if (WIFSIGNALED(status))
        return sw_err_set(err, SW_E_PROTOCOL, "archive reader was killed by signal %d",
                          WTERMSIG(status));
    return WEXITSTATUS(status) == 0
               ? 0
               : sw_err_set(err, SW_E_PROTOCOL, "archive reader ended with status %d",
                            WEXITSTATUS(status));
}

/* The job's process ends with the program, and with it the last other end of its pipe. */
static void wait_for_end(int out)
{
    char rest[4096];
    ssize_t n;

    do
        n = read(out, rest, sizeof(rest));
    while (n > 0 || (n < 0 && errno == EINTR));
}

void child_close(struct child *c)
{
    if (c->pid > 0) {
        kill(c->pid, SIGKILL);
        while (waitpid(c->pid, NULL, 0) < 0 && errno == EINTR)
            continue;
    }
    if (c->out >= 0)
        wait_for_end(c->out);
    sw_close_ptr(&c->out);
    sw_close_ptr(&c->socket);
    c->pid = 0;
}
