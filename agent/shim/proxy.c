/* SPDX-License-Identifier: Apache-2.0
 * proxy.c - a userland proxy from published ports on the node's IPv6 addresses to the container's
 * IPv4 address.
 *
 * How it works. The agent passes in sockets that are already bound. The shim only polls them until
 * the first client arrives. It then forks one unprivileged process, which relays TCP and UDP for
 * all ports until the container exits. If that process dies, the next client causes a new one to be
 * forked. */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/shim/shim.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"

#define NOBODY    65534
#define FLOWS_MAX 2000
#define CHUNK     16384
#define IDLE_MS   90000 /* timeout of a UDP flow, as in docker-proxy */
#define EXITS_MAX 100   /* unexpected exits of the proxy before the ports are closed */

/* ---- in the shim ----------------------------------------------------------------------------- */

static void kill_proxy(struct shim *s)
{
    if (s->proxy <= 0)
        return;
    (void)kill(s->proxy, SIGKILL);
    (void)waitpid(s->proxy, NULL, 0);
    s->proxy = 0;
}

void proxy_add(struct shim *s, const Swarm__V1__ShimProxy *req, int fd)
{
    struct sockaddr_in to = { .sin_family = AF_INET,
                              .sin_port = htons((uint16_t)req->port),
                              .sin_addr.s_addr = htonl(req->addr) };

    kill_proxy(s); /* the next proxy inherits the new list of ports */
    if (fd < 0 && req->addr == 0) {
        proxy_end(s);
    } else if (fd < 0) {
        for (size_t i = 0; i < s->n_ports; i++)
            s->ports[i].to.sin_addr = to.sin_addr;
    } else {
        struct shim_port *more = sw_try_realloc(s->ports, (s->n_ports + 1) * sizeof(*more));

        if (more == NULL) {
            (void)close(fd);
            return;
        }
        (void)fcntl(fd, F_SETFL, O_NONBLOCK);
        s->ports = more;
        s->ports[s->n_ports++] = (struct shim_port){ .fd = fd, .udp = req->udp, .to = to };
    }
}

size_t proxy_poll(const struct shim *s, struct pollfd *fds)
{
    for (size_t i = 0; i < s->n_ports; i++)
        fds[i] = (struct pollfd){ .fd = s->proxy > 0 ? -1 : s->ports[i].fd, .events = POLLIN };
    return s->n_ports;
}

bool proxy_reaped(struct shim *s, pid_t pid)
{
    if (pid != s->proxy)
        return false;
    s->proxy = 0;
    if (++s->proxy_exits == EXITS_MAX) /* otherwise every client would restart it */
        proxy_end(s);
    return true;
}

void proxy_end(struct shim *s)
{
    kill_proxy(s);
    while (s->n_ports > 0)
        (void)close(s->ports[--s->n_ports].fd);
}

/* ---- in the proxy process -------------------------------------------------------------------- */

struct half {       /* one direction of a TCP connection */
    bool eof;       /* the sender has closed its side */
    bool shut_down; /* and that was passed on to the receiver */
    size_t at, len; /* the part of @data that is not yet sent */
    uint8_t data[CHUNK];
};

struct flow {
    struct flow *next;
    int fd[2];   /* to the client (-1 for UDP) and to the container */
    size_t slot; /* index of the two in the last poll(2) array; 0: none */
    const struct shim_port *port;
    struct sockaddr_in6 client;
    int64_t used_ms;
    struct half half[]; /* TCP only: two, indexed like @fd */
};

struct server {
    const struct shim *shim;
    struct flow *flows;
    size_t n;
};

static struct flow *flow_new(struct server *v, const struct shim_port *port)
{
    int type = (port->udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC | SOCK_NONBLOCK;
    struct flow *f = v->n < FLOWS_MAX
                         ? sw_try_calloc(1, sizeof(*f) + (port->udp ? 0 : 2 * sizeof(struct half)))
                         : NULL;

    if (f == NULL)
        return NULL;
    f->port = port;
    f->fd[0] = -1;
    f->fd[1] = socket(AF_INET, type, 0);
    if (f->fd[1] < 0 ||
        (connect(f->fd[1], (const struct sockaddr *)&port->to, sizeof(port->to)) < 0 &&
         errno != EINPROGRESS)) {
        if (f->fd[1] >= 0)
            (void)close(f->fd[1]);
        sw_free(f);
        return NULL;
    }
    f->next = v->flows;
    v->flows = f;
    v->n++;
    return f;
}

/* Relay data from f->fd[@from] to the other side. Return: false if the connection is finished or
 * has failed. */
static bool relay(struct flow *f, int from)
{
    struct half *h = &f->half[from];
    ssize_t n;

    if (h->len == 0 && !h->eof) {
        n = recv(f->fd[from], h->data, sizeof(h->data), 0);
        if (n < 0 && errno != EAGAIN && errno != EINTR)
            return false;
        h->eof = n == 0;
        h->at = 0;
        h->len = n > 0 ? (size_t)n : 0;
    }
    if (h->len > 0) {
        n = send(f->fd[!from], h->data + h->at, h->len, MSG_NOSIGNAL);
        if (n < 0 && errno != EAGAIN && errno != EINTR)
            return false;
        h->at += n > 0 ? (size_t)n : 0;
        h->len -= n > 0 ? (size_t)n : 0;
    }
    if (h->eof && h->len == 0 && !h->shut_down) {
        (void)shutdown(f->fd[!from], SHUT_WR);
        h->shut_down = true;
    }
    return !f->half[0].shut_down || !f->half[1].shut_down;
}

static struct flow *flow_of(struct server *v, const struct shim_port *port,
                            const struct sockaddr_in6 *client)
{
    for (struct flow *f = v->flows; f != NULL; f = f->next)
        if (f->port == port && f->client.sin6_port == client->sin6_port &&
            f->client.sin6_scope_id == client->sin6_scope_id &&
            memcmp(&f->client.sin6_addr, &client->sin6_addr, sizeof(client->sin6_addr)) == 0)
            return f;
    return NULL;
}

static void relay_from_clients(struct server *v, const struct shim_port *port, int64_t now_ms)
{
    static uint8_t data[65536];
    struct sockaddr_in6 client = { 0 };
    socklen_t len = sizeof(client);
    ssize_t n;

    while ((n = recvfrom(port->fd, data, sizeof(data), 0, (struct sockaddr *)&client, &len)) >= 0) {
        struct flow *f = flow_of(v, port, &client);

        if (f == NULL)
            f = flow_new(v, port);
        if (f != NULL) {
            f->client = client;
            f->used_ms = now_ms;
            (void)send(f->fd[1], data, (size_t)n, MSG_NOSIGNAL);
        }
        len = sizeof(client);
    }
}

static void relay_to_client(const struct flow *f)
{
    static uint8_t data[65536];
    ssize_t n;

    while ((n = recv(f->fd[1], data, sizeof(data), 0)) >= 0)
        (void)sendto(f->port->fd, data, (size_t)n, MSG_NOSIGNAL,
                     (const struct sockaddr *)&f->client, sizeof(f->client));
}

static void accept_clients(struct server *v, const struct shim_port *port)
{
    int fd;

    while ((fd = accept4(port->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK)) >= 0) {
        struct flow *f = flow_new(v, port);

        if (f != NULL)
            f->fd[0] = fd;
        else
            (void)close(fd);
    }
}

static size_t fill_pollfds(struct server *v, struct pollfd *fds)
{
    size_t n = v->shim->n_ports;

    for (size_t i = 0; i < n; i++)
        fds[i] = (struct pollfd){ .fd = v->shim->ports[i].fd, .events = POLLIN };
    for (struct flow *f = v->flows; f != NULL; f = f->next) {
        f->slot = n;
        for (int i = 0; i < 2; i++) {
            short events = f->port->udp ? POLLIN : 0;

            if (!f->port->udp && f->half[i].len == 0 && !f->half[i].eof)
                events |= POLLIN;
            if (!f->port->udp && f->half[!i].len > 0)
                events |= POLLOUT;
            fds[n++] = (struct pollfd){ .fd = events != 0 ? f->fd[i] : -1, .events = events };
        }
    }
    return n;
}

static bool flow_step_is_done(struct flow *f, const struct pollfd *fds, int64_t now_ms)
{
    if (f->port->udp) {
        if (fds[f->slot + 1].revents != 0) {
            f->used_ms = now_ms;
            relay_to_client(f);
        }
        return now_ms - f->used_ms > IDLE_MS;
    }
    return (fds[f->slot].revents | fds[f->slot + 1].revents) != 0 && (!relay(f, 0) || !relay(f, 1));
}

static void poll_once(struct server *v, struct pollfd *fds)
{
    size_t n = fill_pollfds(v, fds);
    int64_t now_ms;

    if (poll(fds, n, IDLE_MS / 4) < 0)
        return;
    now_ms = shim_now_ms();
    for (struct flow **at = &v->flows; *at != NULL;) {
        struct flow *f = *at;

        if (!flow_step_is_done(f, fds, now_ms)) {
            at = &f->next;
            continue;
        }
        *at = f->next;
        for (int i = 0; i < 2; i++)
            if (f->fd[i] >= 0)
                (void)close(f->fd[i]);
        sw_free(f);
        v->n--;
    }
    for (size_t i = 0; i < v->shim->n_ports; i++) {
        const struct shim_port *port = &v->shim->ports[i];

        if (fds[i].revents != 0 && port->udp)
            relay_from_clients(v, port, now_ms);
        else if (fds[i].revents != 0)
            accept_clients(v, port);
    }
}

static int by_descriptor(const void *a, const void *b)
{
    return ((const struct shim_port *)a)->fd - ((const struct shim_port *)b)->fd;
}

static int close_other_descriptors(struct shim *s)
{
    unsigned from = STDERR_FILENO + 1;

    qsort(s->ports, s->n_ports, sizeof(*s->ports), by_descriptor);
    for (size_t i = 0; i < s->n_ports; i++) {
        unsigned fd = (unsigned)s->ports[i].fd;

        if (from < fd && close_range(from, fd - 1, 0) < 0)
            return -1;
        from = SW_MAX(from, fd + 1);
    }
    return close_range(from, ~0u, 0);
}

/* Close all descriptors but stdio and the ports, and drop privileges. */
static int confine(struct shim *s)
{
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &files);
    }
    if (close_other_descriptors(s) < 0 || setgroups(0, NULL) < 0 ||
        setresgid(NOBODY, NOBODY, NOBODY) < 0 || setresuid(NOBODY, NOBODY, NOBODY) < 0 ||
        prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
        return -1;
    return prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0);
}

_Noreturn static void serve(struct shim *s, pid_t parent)
{
    struct server v = { .shim = s };
    struct pollfd *fds = sw_try_calloc(s->n_ports + (size_t)2 * FLOWS_MAX, sizeof(*fds));

    child_reset_signals();
    (void)signal(SIGPIPE, SIG_IGN);
    if (fds == NULL || confine(s) < 0 || getppid() != parent)
        _exit(1);
    child_name("swarm-shim: IPv6");
    for (;;)
        poll_once(&v, fds);
}

void proxy_handle(struct shim *s, const struct pollfd *fds)
{
    pid_t parent = getpid();

    for (size_t i = 0; i < s->n_ports; i++) {
        if (fds[i].revents == 0 || s->proxy > 0)
            continue;
        s->proxy = fork();
        if (s->proxy == 0)
            serve(s, parent);
        if (s->proxy < 0) { /* the client is still queued: retry shortly */
            s->proxy = 0;
            (void)poll(NULL, 0, 10);
        }
    }
}
