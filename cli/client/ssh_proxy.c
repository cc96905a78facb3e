/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/ssh_proxy.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/client/mux.h"
#include "cli/client/os.h"
#include "cli/client/ssh.h"
#include "cli/client/ssh_masters.h"
#include "cli/client/ssh_session.h"
#include "common/base/array.h"
#include "common/base/macro.h"

#define TEMPLATE               "/tmp/swarm-proxy-XXXXXX" /* $TMPDIR may be too long for a socket's path */
#define EXIT_WAIT_MS           2000
#define PROXY_WAIT_MS          10000
#define SILENCE_MS             10000
#define INTERACTIVE_SILENCE_MS 60000
#define SHARED_SESSIONS        9u /* sshd's default MaxSessions, less one that it may still be closing */

struct shared {        /* in memory that both processes share */
    atomic_int status; /* for ssh_proxy_status() */
    atomic_bool logged_in, interactive;
};

struct ssh_proxy {
    atomic_uint refs;
    pid_t client, pid;
    int stop_fd; /* the proxy ends when the client's end of this pipe is closed */
    struct shared *shared;
    struct sockaddr_un address;
    char dir[sizeof(TEMPLATE)]; /* "" if /tmp is not writable */
    char control_path[sizeof(TEMPLATE "/control")];
};

static void remove_files(const struct ssh_proxy *p)
{
    if (p->dir[0] == '\0')
        return;
    (void)unlink(p->address.sun_path);
    (void)rmdir(p->dir);
}

/* ---- the proxy process ----------------------------------------------------------------------- */

enum { WATCH_STOP, WATCH_LISTENER, WATCH_CHILDREN, WATCHES };

struct server {
    const struct ssh_proxy *proxy;
    struct ssh_target target;
    struct pollfd watch[WATCHES];
};

static bool is_stopping(const struct server *s)
{
    return s->watch[WATCH_STOP].revents != 0;
}

/* Any local user can connect to an abstract socket, so it needs the peer credentials of Linux. */
static bool is_client(const struct ssh_proxy *p, int fd)
{
#ifdef _GNU_SOURCE
    struct ucred peer;
    socklen_t len = sizeof(peer);

    return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0 && peer.pid == p->client;
#else
    (void)fd;
    return p->dir[0] != '\0'; /* it has mode 0700 */
#endif
}

/* Return: a connection of the client, or -1. */
static int accept_client(const struct server *s)
{
    int fd = os_set_flags(accept(s->watch[WATCH_LISTENER].fd, NULL, NULL), 0);

    if (fd >= 0 && !is_client(s->proxy, fd))
        sw_close_ptr(&fd);
    return fd;
}

static bool is_silent(const struct server *s, const struct mux *m)
{
    return !s->target.has_keepalive &&
           mux_silence_ms(m) >=
               (s->proxy->shared->interactive ? INTERACTIVE_SILENCE_MS : SILENCE_MS);
}

/* @fd: the first connection; owned */
static void serve_mux(struct server *s, struct ssh_session *session, int fd)
{
    SW_CLEANUP(mux_free_ptr) struct mux *m = mux_new(session->fd, session->fd, NULL, NULL);
    struct sw_err err;
    int r;

    s->proxy->shared->status = SSH_PROXY_CONNECTED;
    s->proxy->shared->logged_in = true;
    r = mux_open_first(m, fd, session->sent, &session->received, &err);
    while (r == 0 && !is_stopping(s) && !is_silent(s, m)) {
        r = mux_poll(m, s->watch, WATCH_CHILDREN, MUX_POLL_MS, &err);
        if (r == 0 && s->watch[WATCH_LISTENER].revents != 0 && (fd = accept_client(s)) >= 0)
            mux_open(m, fd);
    }
    s->proxy->shared->logged_in = false;
    if (r < 0)
        (void)dprintf(STDERR_FILENO, "%s\n", err.msg);
    s->proxy->shared->status = ssh_session_end(session, r == MUX_ENDED ? EXIT_WAIT_MS : 0);
    if (r == 0 && !is_stopping(s)) {
        s->proxy->shared->status = SSH_PROXY_SILENT;
        ssh_retire_master(&s->target);
    }
}

/* Removes the children that have exited from the @n in @pids. Return: how many are left. */
static size_t reap_sessions(const struct server *s, pid_t *pids, size_t n)
{
    char signals[64];
    int status;

    if (read(s->watch[WATCH_CHILDREN].fd, signals, sizeof(signals)) < 0)
        return n;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        for (size_t i = 0; i < n; i++) {
            if (pids[i] != pid)
                continue;
            pids[i] = pids[--n];
            s->proxy->shared->status = WIFEXITED(status) ? WEXITSTATUS(status) : SSH_NO_STATUS;
        }
    }
    return n;
}

/* Runs one ssh process for each connection. @fd: the first one; owned */
static void serve_plain(struct server *s, int fd)
{
    SW_CLEANUP(sw_free_ptr) pid_t *pids = NULL;
    size_t n = 0;
    sigset_t child;

    (void)sigemptyset(&child);
    (void)sigaddset(&child, SIGCHLD);
    s->watch[WATCH_CHILDREN].fd = os_signals_open(&child);
    s->proxy->shared->logged_in = true;
    for (;; fd = accept_client(s)) {
        if (fd >= 0) {
            s->proxy->shared->status = SSH_NO_STATUS;
            sw_array_grow(pids, n, 1);
            pids[n] = ssh_start_plain(&s->target, fd, n >= SHARED_SESSIONS);
            n += pids[n] > 0;
            sw_close_ptr(&fd);
        }
        if ((poll(s->watch, WATCHES, -1) < 0 && errno != EINTR) || is_stopping(s))
            break;
        n = reap_sessions(s, pids, n);
    }
    os_signals_close(&child);
    for (size_t i = 0; i < n; i++)
        (void)ssh_stop(pids[i], 0);
}

/* Connections that have waited for a failed login fail with it, without a login of their own. The
 * @first is closed last, because the client may connect again as soon as it is. */
static void refuse_waiting(const struct server *s, int first)
{
    for (int fd; (fd = accept_client(s)) >= 0;)
        (void)close(fd);
    (void)close(first);
}

static void serve(struct server *s)
{
    while (poll(s->watch, WATCH_CHILDREN, -1) > 0 && !is_stopping(s)) {
        struct ssh_session session;
        int fd = accept_client(s);
        int status = SSH_NO_STATUS;

        if (fd < 0)
            continue;
        switch (ssh_log_in(&s->target, fd, &session, &status)) {
        case SSH_LOGIN_MUX:
            serve_mux(s, &session, fd);
            break;
        case SSH_LOGIN_PLAIN:
            serve_plain(s, fd);
            break;
        case SSH_LOGIN_FAILED:
            s->proxy->shared->status = status;
            refuse_waiting(s, fd);
            break;
        }
    }
}

static _Noreturn void run_proxy(const struct ssh_proxy *p, const struct ssh_target *t, int listener)
{
    struct server s = { .proxy = p, .target = *t };

    (void)close(p->stop_fd);
    /* The client's other children must see EOF when it closes their pipes. */
    os_close_inherited(t->cancel_fd, listener);
    (void)signal(SIGCHLD, SIG_DFL);
    s.watch[WATCH_STOP].fd = t->cancel_fd;
    s.watch[WATCH_LISTENER].fd = listener;
    for (size_t i = 0; i < WATCHES; i++)
        s.watch[i].events = POLLIN;
    serve(&s);
    ssh_log_out(&s.target);
    remove_files(p);
    _exit(0);
}

/* ---- the client's side ----------------------------------------------------------------------- */

/* An abstract socket is only the fallback, because libcurl 7.88 and 8.5 never reuse a connection to
 * one. Binding without a name chooses a unique one (unix(7)). Return: false, with errno. */
static bool bind_and_listen(struct ssh_proxy *p, int fd)
{
    struct sockaddr *address = (struct sockaddr *)&p->address;
    socklen_t len = sizeof(p->address);
    bool has_dir;

    (void)snprintf(p->dir, sizeof(p->dir), TEMPLATE);
    has_dir = mkdtemp(p->dir) != NULL;
    p->address.sun_family = AF_UNIX;
    if (has_dir) {
        (void)snprintf(p->address.sun_path, sizeof(p->address.sun_path), "%s/api", p->dir);
        (void)snprintf(p->control_path, sizeof(p->control_path), "%s/control", p->dir);
    } else {
        p->dir[0] = '\0';
    }
    return bind(fd, address, has_dir ? len : (socklen_t)sizeof(sa_family_t)) == 0 &&
           getsockname(fd, address, &len) == 0 && listen(fd, SOMAXCONN) == 0;
}

static int start(struct ssh_proxy *p, struct ssh_target *t, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr)
    int listener = os_set_flags(socket(AF_UNIX, SOCK_STREAM, 0), O_NONBLOCK);
    int stop[2];
    int r;

    p->shared =
        mmap(NULL, sizeof(*p->shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (p->shared == MAP_FAILED || listener < 0 || !bind_and_listen(p, listener) ||
        os_pipe(stop, 0) < 0)
        return sw_err_errno(err, errno, "create a socket for ssh");
    p->shared->status = SSH_NO_STATUS;
    t->control_path = p->control_path;
    t->cancel_fd = stop[0];
    p->stop_fd = stop[1];
    p->pid = fork();
    if (p->pid == 0)
        run_proxy(p, t, listener);
    r = p->pid < 0 ? sw_err_errno(err, errno, "start ssh") : 0;
    (void)close(stop[0]);
    return r;
}

int ssh_proxy_new(struct ssh_proxy **out, const char *destination, const char *command,
                  const struct ssh_policy *policy, struct sw_err *err)
{
    struct ssh_target target = { .destination = destination,
                                 .command = command,
                                 .policy = *policy };
    SW_CLEANUP(strv_fini) struct strv unused = { 0 };
    sigset_t all, previous;
    struct ssh_proxy *p;
    int r;

    if (ssh_add_destination(&unused, destination, err) < 0)
        return err->code;
    p = cli_alloc(sizeof(*p));
    p->refs = 1;
    p->client = getpid();
    p->stop_fd = -1;
    /* The proxy keeps this mask, so it can clean up after a signal to the whole process group. */
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_SETMASK, &all, &previous);
    r = start(p, &target, err);
    (void)sigprocmask(SIG_SETMASK, &previous, NULL);
    if (r < 0) {
        ssh_proxy_unref(p);
        return r;
    }
    ssh_masters_add(destination, p->control_path);
    *out = p;
    return 0;
}

struct ssh_proxy *ssh_proxy_ref(struct ssh_proxy *p)
{
    if (p != NULL)
        p->refs++;
    return p;
}

void ssh_proxy_unref(struct ssh_proxy *p)
{
    if (p == NULL || --p->refs > 0)
        return;
    ssh_masters_remove(p->control_path);
    sw_close_ptr(&p->stop_fd);
    if (ssh_stop(p->pid, PROXY_WAIT_MS) != 0)
        remove_files(p);
    if (p->shared != MAP_FAILED)
        (void)munmap(p->shared, sizeof(*p->shared));
    sw_free(p);
}

const char *ssh_proxy_socket(const struct ssh_proxy *p, bool *abstract)
{
    *abstract = p->address.sun_path[0] == '\0';
    return &p->address.sun_path[*abstract ? 1 : 0];
}

bool ssh_proxy_is_logged_in(const struct ssh_proxy *p)
{
    return p->shared->logged_in;
}

void ssh_proxy_set_interactive(struct ssh_proxy *p)
{
    if (p != NULL)
        p->shared->interactive = true;
}

int ssh_proxy_status(const struct ssh_proxy *p)
{
    for (int ms = 0; p->shared->status == SSH_NO_STATUS && ms < EXIT_WAIT_MS; ms += 10)
        (void)usleep(10000);
    return p->shared->status;
}
