/* SPDX-License-Identifier: Apache-2.0
 * relay.c - see relay.h.
 *
 * A connection has no buffer here: data stays in the receiving socket until the other socket has
 * accepted it. A connection that does not end in order is reset, even if this process is killed, so
 * that neither side takes a truncated stream for a complete one. */
#include "agent/sandbox/shim/relay.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/sandbox/shim/shim.h"
#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/base/macro.h"
#include "common/base/time.h"

/* Each flow takes one of about 28,000 ephemeral ports. */
#define TCP_FLOWS_MAX 16384
#define UDP_FLOWS_MAX 4096
#define UDP_BUCKETS   256
#define UDP_IDLE_MS   90000 /* as in docker-proxy */
#define KEEPALIVE_S   60
#define SPARE_FILES   8 /* stdio, epoll, the signalfd, and a client that is being refused */

enum { CLIENT, PROGRAM };

/* A descriptor in the epoll set. The signalfd has no port, and a port's own socket has no flow. */
struct end {
    int fd;
    uint32_t events; /* 0: not in the set */
    const struct relay_port *port;
    struct flow *flow;
    bool blocked; /* TCP: it has data for which the other end has no space */
    bool done;    /* TCP: nothing more is read from it */
};

struct flow {
    struct end ends[2];  /* UDP uses only PROGRAM */
    struct sw_list link; /* in flows.list */
    /* UDP only */
    struct sw_list bucket;
    struct sockaddr_in6 client;
    int64_t used_ms;
};

struct flows {
    struct sw_list list; /* UDP: the least recently used comes first */
    size_t n, max;
};

struct relay {
    int epoll;
    bool draining;
    struct flows tcp, udp;
    struct sw_list buckets[UDP_BUCKETS];
    uint8_t data[65536];
    struct end signal;
    struct end ports[];
};

static bool watch(const struct relay *r, struct end *e, uint32_t events)
{
    struct epoll_event event = { .events = events, .data.ptr = e };
    int op = e->events == 0 ? EPOLL_CTL_ADD : EPOLL_CTL_MOD;

    if (events == e->events)
        return true;
    e->events = events;
    /* A descriptor in the set reports a hangup even if it asks for no events. */
    return epoll_ctl(r->epoll, events == 0 ? EPOLL_CTL_DEL : op, e->fd, &event) == 0;
}

static void set_option(int fd, int level, int name, int value)
{
    (void)setsockopt(fd, level, name, &value, sizeof(value));
}

static void reset_on_close(int fd, bool reset)
{
    const struct linger linger = { .l_onoff = reset };

    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof(linger));
}

/* ---- flows ----------------------------------------------------------------------------------- */

static int connect_to_program(const struct relay_port *port)
{
    const struct sockaddr_in from = { .sin_family = AF_INET, .sin_addr = port->source };
    int type = (port->udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC | SOCK_NONBLOCK;
    SW_CLEANUP(sw_close_ptr) int fd = socket(AF_INET, type, 0);

    if (fd < 0)
        return -errno;
    set_option(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1);
    if (bind(fd, (const struct sockaddr *)&from, sizeof(from)) < 0 ||
        (connect(fd, (const struct sockaddr *)&port->to, sizeof(port->to)) < 0 &&
         errno != EINPROGRESS))
        return -errno;
    return sw_steal_fd(&fd);
}

static void flow_free(struct flows *all, struct flow *f)
{
    sw_close_ptr(&f->ends[CLIENT].fd);
    sw_close_ptr(&f->ends[PROGRAM].fd);
    sw_list_del(&f->link);
    sw_list_del(&f->bucket);
    all->n--;
    sw_free(f);
}

static struct flow *flow_new(struct relay *r, const struct relay_port *port)
{
    struct flows *all = port->udp ? &r->udp : &r->tcp;
    struct flow *f = all->n < all->max ? sw_try_calloc(1, sizeof(*f)) : NULL;

    if (f == NULL)
        return NULL;
    f->ends[CLIENT] = (struct end){ .fd = -1, .port = port, .flow = f };
    f->ends[PROGRAM] = (struct end){ .fd = connect_to_program(port), .port = port, .flow = f };
    sw_list_init(&f->bucket);
    sw_list_push_back(&all->list, &f->link);
    all->n++;
    /* A TCP socket becomes writable when it is connected. */
    if (f->ends[PROGRAM].fd >= 0 && watch(r, &f->ends[PROGRAM], port->udp ? EPOLLIN : EPOLLOUT))
        return f;
    flow_free(all, f);
    return NULL;
}

/* ---- TCP ------------------------------------------------------------------------------------- */

static void tcp_accept(struct relay *r, const struct relay_port *port)
{
    int fd = accept4(port->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    struct flow *f;

    if (fd < 0)
        return;
    reset_on_close(fd, true);
    f = r->draining ? NULL : flow_new(r, port);
    if (f == NULL) {
        (void)close(fd);
        return;
    }
    f->ends[CLIENT].fd = fd;
    reset_on_close(f->ends[PROGRAM].fd, true);
    set_option(f->ends[PROGRAM].fd, IPPROTO_TCP, TCP_NODELAY, 1);
    set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    /* The program's own keepalive probes do not reach the client. */
    set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, KEEPALIVE_S);
}

/* Return: false if @from has failed. */
static bool tcp_copy(struct relay *r, struct end *from, const struct end *to)
{
    ssize_t n = recv(from->fd, r->data, sizeof(r->data), MSG_PEEK);
    ssize_t sent;

    if (n < 0)
        return errno == EAGAIN;
    if (n == 0) {
        from->done = true;
        /* If send(2) has consumed the error of a reset, recv(2) reports an end of file. */
        if (to->done && to->blocked)
            return false;
        (void)shutdown(to->fd, SHUT_WR);
        return true;
    }
    sent = send(to->fd, r->data, (size_t)n, MSG_NOSIGNAL);
    from->blocked = sent < n;
    /* What @to has sent before it failed, such as an HTTP error, is still passed on. */
    from->done = sent < 0 && errno != EAGAIN;
    return sent <= 0 || recv(from->fd, r->data, (size_t)sent, MSG_TRUNC) == sent;
}

static bool tcp_watch(const struct relay *r, struct end *e, const struct end *other)
{
    uint32_t in = !e->done && !e->blocked ? EPOLLIN : 0;
    uint32_t out = !other->done && other->blocked ? EPOLLOUT : 0;

    return watch(r, e, in | out);
}

static void tcp_close_if_done(struct relay *r, struct flow *f)
{
    if (!f->ends[PROGRAM].done || !(f->ends[CLIENT].done || r->draining))
        return;
    /* The kernel still resets a socket that has unread data. */
    reset_on_close(f->ends[CLIENT].fd, false);
    reset_on_close(f->ends[PROGRAM].fd, false);
    flow_free(&r->tcp, f);
}

static void tcp_on_event(struct relay *r, struct end *e)
{
    struct flow *f = e->flow;
    struct end *other = &f->ends[e == &f->ends[CLIENT] ? PROGRAM : CLIENT];
    bool ok = e->done || e->blocked || tcp_copy(r, e, other);

    if (ok && !other->done && other->blocked)
        ok = tcp_copy(r, other, e);
    if (ok && tcp_watch(r, e, other) && tcp_watch(r, other, e))
        tcp_close_if_done(r, f);
    else
        flow_free(&r->tcp, f);
}

/* ---- UDP ------------------------------------------------------------------------------------- */

static void udp_mark_used(struct relay *r, struct flow *f)
{
    f->used_ms = sw_mono_ms();
    sw_list_del(&f->link);
    sw_list_push_back(&r->udp.list, &f->link);
}

/* Remove the idle flows, and then the oldest ones until at most @keep are left. */
static void udp_expire(struct relay *r, size_t keep)
{
    sw_list_each_safe(l, &r->udp.list)
    {
        struct flow *f = sw_list_entry(l, struct flow, link);

        if (r->udp.n <= keep && sw_mono_ms() - f->used_ms < UDP_IDLE_MS)
            break;
        flow_free(&r->udp, f);
    }
}

static struct flow *udp_flow(struct relay *r, const struct relay_port *port,
                             const struct sockaddr_in6 *client)
{
    struct sw_list *bucket =
        &r->buckets[(ntohs(client->sin6_port) ^ client->sin6_addr.s6_addr[15]) % UDP_BUCKETS];
    struct flow *f;

    sw_list_each(l, bucket)
    {
        f = sw_list_entry(l, struct flow, bucket);
        if (f->ends[PROGRAM].port == port && f->client.sin6_port == client->sin6_port &&
            f->client.sin6_scope_id == client->sin6_scope_id &&
            IN6_ARE_ADDR_EQUAL(&f->client.sin6_addr, &client->sin6_addr))
            return f;
    }
    udp_expire(r, r->udp.max - 1);
    f = flow_new(r, port);
    if (f != NULL) {
        f->client = *client;
        sw_list_push_front(bucket, &f->bucket);
    }
    return f;
}

static void udp_from_client(struct relay *r, const struct relay_port *port)
{
    struct sockaddr_in6 client = { 0 };
    socklen_t len = sizeof(client);
    ssize_t n = recvfrom(port->fd, r->data, sizeof(r->data), 0, (struct sockaddr *)&client, &len);
    struct flow *f = n >= 0 ? udp_flow(r, port, &client) : NULL;

    if (f == NULL)
        return;
    udp_mark_used(r, f);
    (void)send(f->ends[PROGRAM].fd, r->data, (size_t)n, 0);
}

static void udp_from_program(struct relay *r, const struct end *e)
{
    struct flow *f = e->flow;
    ssize_t n = recv(e->fd, r->data, sizeof(r->data), 0);

    if (n >= 0) {
        udp_mark_used(r, f);
        (void)sendto(e->port->fd, r->data, (size_t)n, 0, (const struct sockaddr *)&f->client,
                     sizeof(f->client));
    } else if (errno == ECONNREFUSED) {
        flow_free(&r->udp, f); /* its port may be one that the program is about to bind */
    }
}

/* ---- the loop -------------------------------------------------------------------------------- */

/* The limits keep accept4(2) from running out of descriptors, which would make the loop spin. */
static bool set_limits(struct relay *r, size_t n_ports)
{
    struct rlimit files;
    size_t available;

    if (getrlimit(RLIMIT_NOFILE, &files) < 0 || files.rlim_cur < n_ports + SPARE_FILES + 4)
        return false;
    available = files.rlim_cur - n_ports - SPARE_FILES;
    r->udp.max = SW_MIN(available / 4, (size_t)UDP_FLOWS_MAX);
    r->tcp.max = SW_MIN((available - r->udp.max) / 2, (size_t)TCP_FLOWS_MAX);
    return true;
}

static bool relay_init(struct relay *r, const struct relay_port *ports, size_t n)
{
    sigset_t mask;

    sw_list_init(&r->tcp.list);
    sw_list_init(&r->udp.list);
    for (size_t i = 0; i < UDP_BUCKETS; i++)
        sw_list_init(&r->buckets[i]);
    (void)sigemptyset(&mask);
    (void)sigaddset(&mask, RELAY_DRAIN_SIGNAL);
    (void)sigprocmask(SIG_BLOCK, &mask, NULL);
    r->signal.fd = signalfd(-1, &mask, SFD_CLOEXEC);
    r->epoll = epoll_create1(EPOLL_CLOEXEC);
    for (size_t i = 0; i < n; i++) {
        r->ports[i] = (struct end){ .fd = ports[i].fd, .port = &ports[i] };
        if (!watch(r, &r->ports[i], EPOLLIN))
            return false;
    }
    return watch(r, &r->signal, EPOLLIN) && set_limits(r, n);
}

static void start_draining(struct relay *r)
{
    r->draining = true;
    (void)watch(r, &r->signal, 0);
    sw_list_each_safe(l, &r->tcp.list) tcp_close_if_done(r, sw_list_entry(l, struct flow, link));
}

static void on_event(struct relay *r, struct end *e)
{
    if (e->port == NULL)
        start_draining(r);
    else if (e->flow == NULL && e->port->udp)
        udp_from_client(r, e->port);
    else if (e->flow == NULL)
        tcp_accept(r, e->port);
    else if (e->port->udp)
        udp_from_program(r, e);
    else
        tcp_on_event(r, e);
}

_Noreturn void relay_run(const struct relay_port *ports, size_t n)
{
    struct relay *r = sw_try_calloc(1, sizeof(*r) + n * sizeof(r->ports[0]));

    if (r == NULL || !relay_init(r, ports, n))
        _exit(1);
    while (!r->draining || r->tcp.n > 0) {
        struct epoll_event event;

        /* One event at a time, because handling it may free the flow of another. */
        if (epoll_wait(r->epoll, &event, 1, r->udp.n > 0 ? UDP_IDLE_MS / 4 : -1) == 1)
            on_event(r, event.data.ptr);
        udp_expire(r, r->udp.max);
    }
    _exit(0);
}
