/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/socket/holder.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <linux/sockios.h>

#include "agent/api/socket/protocol.h"
#include "common/base/alloc.h"
#include "common/io/helper.h"
#include "common/io/unixsock.h"
#include "common/log/log.h"

#ifndef SIOCUNIXFILE /* <linux/un.h> conflicts with <sys/un.h> */
#define SIOCUNIXFILE SIOCPROTOPRIVATE
#endif

#define HANDOVER_MS 5000
#define SOCKET_MODE 0660

_Static_assert(SOCKET_HELD_MAX <= SW_UNIX_FDS_MAX, "one message carries all sockets");

static const struct sw_restart_policy policy = { .first_ms = 100,
                                                 .longest_ms = 60000,
                                                 .stable_ms = 2000 };

struct handover {
    int connection;               /* to the previous swarm-socket; -1: none */
    int sockets[SW_UNIX_FDS_MAX]; /* -1: in use again */
    size_t n;
};

struct held_socket {
    int fd;
    struct sockaddr_un address;
};

struct socket_holder {
    struct socket_holder_options o;
    char control_path[PATH_MAX];
    struct handover previous;
    struct held_socket held[SOCKET_HELD_MAX];
    size_t n_held;
    struct sw_helper *process;
    int process_stdin; /* write end of a pipe; swarm-socket waits for it to be closed */
    struct sw_restart restart;
};

/* ---- socket files ---- */

/* Is @path the file to which @fd is bound? The name alone does not tell: it may have been reused. */
static bool is_bound_to(int fd, const char *path)
{
    SW_CLEANUP(sw_close_ptr) int file = ioctl(fd, SIOCUNIXFILE);
    struct stat a, b;

    return file >= 0 && fstat(file, &a) == 0 && lstat(path, &b) == 0 && a.st_dev == b.st_dev &&
           a.st_ino == b.st_ino;
}

static struct sockaddr_un address_of(int fd)
{
    struct sockaddr_un address = { 0 };
    socklen_t len = sizeof(address) - 1;

    (void)getsockname(fd, (struct sockaddr *)&address, &len);
    return address;
}

static void remove_file_of(int fd)
{
    const struct sockaddr_un address = address_of(fd);

    if (is_bound_to(fd, address.sun_path))
        (void)unlink(address.sun_path);
}

/* ---- the previous swarm-socket ---- */

static void handover_begin(struct handover *p, const char *control_path)
{
    struct pollfd reply = { .events = POLLIN };
    struct sw_err err;
    char byte;

    *p = (struct handover){ .connection = -1 };
    if (sw_unix_connect(control_path, &p->connection, &err) < 0)
        return;
    reply.fd = p->connection;
    if (poll(&reply, 1, HANDOVER_MS) != 1 ||
        sw_unix_recv(p->connection, &byte, 1, p->sockets, &p->n) != 1)
        log_warn("swarm-socket has not handed over the API socket control=%s", control_path);
}

/* Return: the descriptor, which the caller closes; -1 if no socket is bound to @path. */
static int handover_take(struct handover *p, const char *path)
{
    for (size_t i = 0; i < p->n; i++)
        if (p->sockets[i] >= 0 && is_bound_to(p->sockets[i], path))
            return sw_steal_fd(&p->sockets[i]);
    return -1;
}

/* The previous swarm-socket exits now, provided that its control socket has been removed. */
static void handover_end(struct handover *p)
{
    for (size_t i = 0; i < p->n; i++) {
        if (p->sockets[i] >= 0)
            remove_file_of(p->sockets[i]);
        sw_close_ptr(&p->sockets[i]);
    }
    sw_close_ptr(&p->connection);
    *p = (struct handover){ .connection = -1 };
}

/* ---- our own swarm-socket ---- */

static void on_process_exit(void *arg, int64_t status, int signo)
{
    struct socket_holder *h = arg;

    log_warn("swarm-socket ended status=%lld signal=%d", (long long)status, signo);
    (void)close(sw_steal_fd(&h->process_stdin));
    (void)sw_restart_later(&h->restart);
}

static int process_spawn(struct socket_holder *h, int stdin_fd, int control, struct sw_err *err)
{
    char program[PATH_MAX];
    char count[24];
    const char *argv[] = { program, "--control", h->control_path, "--sockets", count, NULL };
    int fds[1 + SOCKET_HELD_MAX] = { control };
    const struct sw_helper_options o = { .loop = h->o.loop,
                                         .argv = argv,
                                         .stdin_fd = stdin_fd,
                                         .fds = fds,
                                         .n_fds = 1 + h->n_held,
                                         .on_exit = on_process_exit,
                                         .arg = h };

    (void)snprintf(program, sizeof(program), "%s/swarm-socket", h->o.libexec_dir);
    (void)snprintf(count, sizeof(count), "%zu", h->n_held);
    for (size_t i = 0; i < h->n_held; i++)
        fds[1 + i] = h->held[i].fd;
    return sw_helper_spawn(&h->process, &o, err);
}

static int process_start(struct socket_holder *h, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int control = -1;
    int ends[2];
    int r;

    (void)unlink(h->control_path);
    if (sw_unix_listen(h->control_path, 0600, &control, err) < 0)
        return err->code;
    if (pipe2(ends, O_CLOEXEC) < 0)
        return sw_err_errno(err, errno, "create a pipe");
    r = process_spawn(h, ends[0], control, err);
    (void)close(ends[0]);
    if (r < 0) {
        (void)close(ends[1]);
        return r;
    }
    h->process_stdin = ends[1];
    sw_restart_started(&h->restart);
    h->o.on_started(h->o.arg, sw_helper_pid(h->process));
    return 0;
}

static void on_restart(void *arg)
{
    struct socket_holder *h = arg;
    struct sw_err err;

    if (process_start(h, &err) == 0)
        return;
    log_warn("the API socket will be closed while swarmd restarts: %s", err.msg);
    if (err.code != -ENOENT)
        (void)sw_restart_later(&h->restart);
}

/* ---- public ---- */

struct socket_holder *socket_holder_new(const struct socket_holder_options *o)
{
    struct socket_holder *h = sw_calloc(1, sizeof(*h));

    sw_restart_init(&h->restart, o->loop, &policy, on_restart, h);
    h->o = *o;
    h->process_stdin = -1;
    (void)snprintf(h->control_path, sizeof(h->control_path), "%s/" SOCKET_CONTROL_NAME, o->run_dir);
    handover_begin(&h->previous, h->control_path);
    return h;
}

int socket_holder_listen(struct socket_holder *h, const char *path, gid_t gid, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = handover_take(&h->previous, path);
    int copy;

    if (fd < 0 && sw_unix_listen(path, 0600, &fd, err) < 0)
        return err->code;
    if (chown(path, (uid_t)-1, gid) < 0 || chmod(path, SOCKET_MODE) < 0)
        return sw_err_errno(err, errno, "set the group and mode of '%s'", path);
    /* Clients get the process that last called listen(2) from SO_PEERCRED. */
    if (listen(fd, SOMAXCONN) < 0)
        return sw_err_errno(err, errno, "listen on '%s'", path);
    if (h->n_held == SOCKET_HELD_MAX) {
        log_warn("too many sockets: %s will be closed while swarmd restarts", path);
        return sw_steal_fd(&fd);
    }
    copy = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (copy < 0)
        return sw_err_errno(err, errno, "listen on '%s'", path);
    h->held[h->n_held++] = (struct held_socket){ copy, address_of(fd) };
    return sw_steal_fd(&fd);
}

void socket_holder_start(struct socket_holder *h)
{
    on_restart(h);
    handover_end(&h->previous);
}

const char *socket_holder_path(const struct socket_holder *h, size_t i)
{
    return i < h->n_held ? h->held[i].address.sun_path : NULL;
}

/* process_stdin stays open until swarmd has exited, so that the time for which clients wait begins
 * only then. */
void socket_holder_free(struct socket_holder *h)
{
    if (h == NULL)
        return;
    for (size_t i = 0; i < h->n_held; i++) {
        if (h->process == NULL)
            remove_file_of(h->held[i].fd);
        (void)close(h->held[i].fd);
    }
    sw_helper_close(h->process);
    sw_timer_fini(&h->restart.timer);
    sw_free(h);
}

/* SO_PEERCRED would give the swarmd that created the control socket, so this takes the sender of the
 * handover. The kernel drops the descriptors, for which the buffer has no room (unix(7)). */
pid_t socket_holder_find(const char *run_dir)
{
    SW_CLEANUP(sw_close_ptr)
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    struct pollfd reply = { .fd = fd, .events = POLLIN };
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct ucred))];
    struct msghdr m = { .msg_iov = &(struct iovec){ (char[1]){ 0 }, 1 },
                        .msg_iovlen = 1,
                        .msg_control = control,
                        .msg_controllen = sizeof(control) };
    const struct cmsghdr *c;
    struct ucred sender;

    (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s/" SOCKET_CONTROL_NAME, run_dir);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_PASSCRED, &(int){ 1 }, sizeof(int)) < 0 ||
        connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0 ||
        poll(&reply, 1, HANDOVER_MS) != 1 || recvmsg(fd, &m, 0) != 1 ||
        (c = CMSG_FIRSTHDR(&m)) == NULL || c->cmsg_type != SCM_CREDENTIALS)
        return 0;
    memcpy(&sender, c + 1, sizeof(sender));
    return sender.pid;
}

void socket_holder_stop(const char *run_dir)
{
    char control_path[PATH_MAX];
    struct handover previous;

    (void)snprintf(control_path, sizeof(control_path), "%s/" SOCKET_CONTROL_NAME, run_dir);
    handover_begin(&previous, control_path);
    (void)unlink(control_path);
    handover_end(&previous);
}
