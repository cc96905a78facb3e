/* SPDX-License-Identifier: Apache-2.0
 * network.c - see network.h. The work of the kernel is done in events without a process, so a
 * paused process still accepts connections and receives bytes. Sockets are never freed. */
#include "tests/sim/system/network.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "tests/sim/system/wrap.h"

#define FIRST_ADDRESS     0xac100001u /* 172.16.0.1 */
#define SOCKET_FD         1000000
#define RETRANSMIT_NS     SIM_MS(200)
#define RETRANSMIT_MAX_NS SIM_MS(3200)
#define GIVE_UP_NS        SIM_S(120) /* for a socket that its process has closed */

enum packet_kind { SYN, SYN_ACK, DATA, FIN, RST };

struct packet {
    struct sw_list link; /* socket.in_flight */
    enum packet_kind kind;
    int64_t sent_ns, arrives_ns;
    size_t len;
    uint8_t data[];
};

struct pending_write {
    struct sw_list link; /* socket.writes */
    uv_write_t *req;
    uint64_t end; /* position in the stream after its last byte */
};

struct socket {
    struct sw_list link;    /* process.sockets */
    struct sw_list backlog; /* of a listener: the head; otherwise the link in it */
    struct process *process;
    struct host *host;
    uv_tcp_t *handle; /* NULL until it is accepted */
    struct socket *peer;
    uint16_t port;
    bool listening, announced; /* announced: the first of the backlog was reported */
    bool established, reading, closed;
    bool got_fin, sent_fin, wake_posted;
    int error;
    uv_connect_t *connect;
    uv_shutdown_t *shutdown;
    struct sw_buf unsent, received;
    uint64_t written, sent, read; /* positions in the streams */
    struct sw_list writes;
    struct sw_list in_flight;
    int64_t retransmit_ns;
    int64_t acknowledged_ns; /* when a packet last came from the peer's kernel */
};

struct network_settings network;

static struct host *hosts[SIM_HOSTS_MAX];
static unsigned n_hosts;
static bool blocked[SIM_HOSTS_MAX][SIM_HOSTS_MAX];
static struct sw_map listeners; /* by listener_key() */
static uint16_t last_port;
static const struct socket *last_fileno;

#define SOCKET(h) ((struct socket *)(h)->u.reserved[1])

static void on_wake(void *arg);
static void on_arrival(void *arg);

void network_add(struct host *h)
{
    struct in_addr address = { htonl(FIRST_ADDRESS + n_hosts) };

    if (n_hosts == SIM_HOSTS_MAX)
        sim_fail("too many hosts");
    h->index = n_hosts;
    hosts[n_hosts++] = h;
    (void)snprintf(h->name, sizeof(h->name), "n%u", h->index);
    (void)inet_ntop(AF_INET, &address, h->address, sizeof(h->address));
}

void network_block(const struct host *from, const struct host *to)
{
    blocked[from->index][to->index] = from != to;
}

bool network_is_blocked(const struct host *from, const struct host *to)
{
    return blocked[from->index][to->index];
}

void network_unblock_all(void)
{
    memset(blocked, 0, n_hosts * sizeof(blocked[0]));
}

/* ---- the kernel's part ----------------------------------------------------------------------- */

static struct socket *socket_new(struct host *h)
{
    struct socket *s = sim_alloc(sizeof(*s));

    s->host = h;
    sw_list_init(&s->link);
    sw_list_init(&s->backlog);
    sw_list_init(&s->writes);
    sw_list_init(&s->in_flight);
    return s;
}

static void socket_own(struct socket *s, struct process *p)
{
    s->process = p;
    sw_list_push_back(&p->sockets, &s->link);
}

static void wake(struct socket *s)
{
    if (s->handle == NULL || s->closed || s->wake_posted)
        return;
    s->wake_posted = true;
    (void)sim_post(s->process, SIM_US(2), on_wake, s);
}

static void transmit(struct socket *s, enum packet_kind kind, const void *data, size_t len)
{
    struct packet *p = sim_alloc(sizeof(*p) + len);
    int64_t delay_ns = SIM_US(20);

    if (s->host != s->peer->host) {
        delay_ns = sim_between(network.latency_ns, 2 * network.latency_ns);
        for (int64_t t = RETRANSMIT_NS; t < RETRANSMIT_MAX_NS && sim_chance(network.loss_percent);
             t *= 2)
            delay_ns += t;
    }
    p->kind = kind;
    p->sent_ns = sim.now_ns;
    p->arrives_ns = sim.now_ns + delay_ns;
    p->len = len;
    if (len > 0)
        memcpy(p->data, data, len);
    if (sw_list_empty(&s->in_flight))
        (void)sim_post(NULL, delay_ns, on_arrival, s);
    sw_list_push_back(&s->in_flight, &p->link);
}

static void drop_in_flight(struct socket *s)
{
    struct sw_list *l;

    while ((l = sw_list_pop_front(&s->in_flight)) != NULL)
        free(sw_list_entry(l, struct packet, link));
}

static uint64_t listener_key(const struct socket *s)
{
    return (uint64_t)s->host->index << 16 | s->port;
}

static void receive_syn(struct socket *s)
{
    struct socket *listener = sw_map_get(&listeners, listener_key(s));

    if (listener == NULL || listener->closed) {
        s->closed = true;
        transmit(s, RST, NULL, 0);
        return;
    }
    socket_own(s, listener->process);
    transmit(s, SYN_ACK, NULL, 0);
    s->established = true;
    sw_list_push_back(&listener->backlog, &s->backlog);
    wake(listener);
}

static void receive(struct socket *s, const struct packet *p)
{
    if (p->kind == SYN) {
        receive_syn(s);
    } else if (p->kind == RST) {
        s->error = s->established ? UV_ECONNRESET : UV_ECONNREFUSED;
    } else if (s->closed || s->error != 0) {
        if (p->kind != FIN)
            transmit(s, RST, NULL, 0);
    } else {
        s->established = true;
        s->got_fin |= p->kind == FIN;
        if (p->len > 0)
            sw_buf_add(&s->received, p->data, p->len);
    }
    wake(s);
}

static void on_arrival(void *arg)
{
    struct socket *s = arg;
    const struct host *to = s->peer->host;

    while (!sw_list_empty(&s->in_flight)) {
        struct packet *p = sw_list_entry(s->in_flight.next, struct packet, link);

        if (p->arrives_ns > sim.now_ns) {
            (void)sim_post(NULL, p->arrives_ns - sim.now_ns, on_arrival, s);
            return;
        }
        if (to->powered && !blocked[s->host->index][to->index]) {
            s->retransmit_ns = 0;
            sw_list_del(&p->link);
            s->peer->acknowledged_ns = sim.now_ns;
            if (!blocked[to->index][s->host->index])
                s->acknowledged_ns = sim.now_ns;
            receive(s->peer, p);
            free(p);
        } else if (!s->host->powered ||
                   (s->closed && (p->kind == SYN || sim.now_ns - p->sent_ns > GIVE_UP_NS))) {
            drop_in_flight(s);
        } else {
            s->retransmit_ns = SW_MIN(2 * s->retransmit_ns + RETRANSMIT_NS, RETRANSMIT_MAX_NS);
            p->arrives_ns = sim.now_ns + s->retransmit_ns;
        }
    }
}

static size_t send_room(const struct socket *s)
{
    return network.send_buffer - (size_t)(s->sent - s->peer->read);
}

/* Moves written bytes into the send buffer, as far as it has room. */
static void send_some(struct socket *s)
{
    size_t total = s->error == 0 ? SW_MIN(s->unsent.len, send_room(s)) : 0;

    for (size_t at = 0, n; at < total; at += n) {
        n = SW_MIN(total - at, network.packet_max);
        transmit(s, DATA, s->unsent.data + at, n);
    }
    s->sent += total;
    if (total > 0)
        sw_buf_consume(&s->unsent, total);
}

static void socket_close(struct socket *s)
{
    if (s->closed)
        return;
    s->closed = true;
    sw_list_del(&s->link);
    while (s->listening && !sw_list_empty(&s->backlog)) {
        struct socket *waiting = sw_list_entry(s->backlog.next, struct socket, backlog);

        sw_list_del(&waiting->backlog);
        socket_close(waiting);
    }
    if (s->established && s->host->powered && s->error == 0 && !s->sent_fin)
        transmit(s, s->received.len > 0 ? RST : FIN, NULL, 0);
    sw_buf_fini(&s->unsent);
    sw_buf_fini(&s->received);
}

void network_close_all(struct process *p)
{
    while (!sw_list_empty(&p->sockets))
        socket_close(sw_list_entry(p->sockets.next, struct socket, link));
}

void network_reset(struct process *p, unsigned percent)
{
    sw_list_each(l, &p->sockets)
    {
        struct socket *s = sw_list_entry(l, struct socket, link);

        if (!s->established || !sim_chance(percent))
            continue;
        s->error = UV_ECONNRESET; /* the peer finds out when it next sends something */
        wake(s);
    }
}

/* ---- the process's part ---------------------------------------------------------------------- */

static void complete_writes(struct socket *s, int error)
{
    while (!sw_list_empty(&s->writes)) {
        struct pending_write *w = sw_list_entry(s->writes.next, struct pending_write, link);
        uv_write_t *req = w->req;
        int status = w->end <= s->sent ? 0 : error;

        if (w->end > s->sent && error == 0)
            return;
        sw_list_del(&w->link);
        free(w);
        if (req->cb != NULL)
            req->cb(req, status);
    }
}

static void complete_requests(struct socket *s, int error)
{
    uv_connect_t *connect = s->connect;
    uv_shutdown_t *shutdown;

    if (connect != NULL && (s->established || error != 0)) {
        s->connect = NULL;
        connect->cb(connect, error);
    }
    complete_writes(s, error);
    shutdown = s->shutdown;
    if (shutdown == NULL || !sw_list_empty(&s->writes))
        return;
    s->shutdown = NULL;
    if (error == 0 && !s->closed) {
        s->sent_fin = true;
        transmit(s, FIN, NULL, 0);
    }
    shutdown->cb(shutdown, error);
}

static void read_some(struct socket *s)
{
    uv_stream_t *stream = (uv_stream_t *)s->handle;
    uv_buf_t buf;
    size_t n;

    stream->alloc_cb((uv_handle_t *)stream, 65536, &buf);
    if (s->received.len == 0) {
        s->reading = false;
        stream->read_cb(stream, s->got_fin ? UV_EOF : s->error, &buf);
        return;
    }
    n = SW_MIN(s->received.len, buf.len);
    memcpy(buf.base, s->received.data, n);
    sw_buf_consume(&s->received, n);
    s->read += n;
    sim_trace(buf.base, n);
    if (s->peer->unsent.len > 0)
        wake(s->peer);
    if (s->received.len > 0 || s->got_fin || s->error != 0)
        wake(s);
    stream->read_cb(stream, (ssize_t)n, &buf);
}

static void on_wake(void *arg)
{
    struct socket *s = arg;

    s->wake_posted = false;
    if (s->closed)
        return;
    if (s->listening) {
        if (!s->announced && !sw_list_empty(&s->backlog)) {
            s->announced = true;
            s->handle->connection_cb((uv_stream_t *)s->handle, 0);
        }
        return;
    }
    send_some(s);
    complete_requests(s, s->error);
    if (!s->closed && s->reading && (s->received.len > 0 || s->got_fin || s->error != 0))
        read_some(s);
}

static struct socket *attach(uv_tcp_t *handle, struct socket *s)
{
    handle->u.reserved[1] = s;
    s->handle = handle;
    if (s->process == NULL)
        socket_own(s, sim.current);
    return s;
}

void network_close(uv_tcp_t *handle)
{
    if (SOCKET(handle) != NULL)
        socket_close(SOCKET(handle));
}

void network_cancel_requests(uv_tcp_t *handle)
{
    if (SOCKET(handle) != NULL)
        complete_requests(SOCKET(handle), UV_ECANCELED);
}

int uv_tcp_init(uv_loop_t *loop, uv_tcp_t *handle)
{
    libuv_handle_init(loop, handle, UV_TCP);
    handle->u.reserved[1] = NULL;
    return 0;
}

int uv_tcp_bind(uv_tcp_t *handle, const struct sockaddr *address, unsigned flags)
{
    const struct sockaddr_in *in = (const void *)address;

    (void)flags;
    attach(handle, socket_new(sim.current->host))->port = ntohs(in->sin_port);
    return 0;
}

int uv_listen(uv_stream_t *stream, int backlog, uv_connection_cb cb)
{
    struct socket *s = SOCKET(stream);
    const struct socket *listener = sw_map_get(&listeners, listener_key(s));

    (void)backlog;
    if (listener != NULL && !listener->closed)
        return UV_EADDRINUSE;
    if (sw_map_put(&listeners, listener_key(s), s) < 0)
        return UV_ENOMEM;
    s->listening = true;
    stream->connection_cb = cb;
    return 0;
}

int uv_accept(uv_stream_t *server, uv_stream_t *client)
{
    struct socket *listener = SOCKET(server);
    struct sw_list *l = sw_list_pop_front(&listener->backlog);

    if (l == NULL)
        return UV_EAGAIN;
    (void)attach((uv_tcp_t *)client, sw_list_entry(l, struct socket, backlog));
    listener->announced = false;
    wake(listener);
    return 0;
}

int uv_tcp_connect(uv_connect_t *req, uv_tcp_t *handle, const struct sockaddr *address,
                   uv_connect_cb cb)
{
    const struct sockaddr_in *in = (const void *)address;
    uint32_t index = ntohl(in->sin_addr.s_addr) - FIRST_ADDRESS;
    struct socket *s;

    if (in->sin_family != AF_INET || index >= n_hosts)
        return UV_ENETUNREACH;
    s = attach(handle, socket_new(sim.current->host));
    s->port = (uint16_t)(32768 + last_port++ % 28000);
    s->peer = socket_new(hosts[index]);
    s->peer->peer = s;
    s->peer->port = ntohs(in->sin_port);
    s->connect = req;
    req->handle = (uv_stream_t *)handle;
    req->cb = cb;
    transmit(s, SYN, NULL, 0);
    return 0;
}

int uv_read_start(uv_stream_t *stream, uv_alloc_cb alloc_cb, uv_read_cb read_cb)
{
    stream->alloc_cb = alloc_cb;
    stream->read_cb = read_cb;
    SOCKET(stream)->reading = true;
    wake(SOCKET(stream));
    return 0;
}

int uv_read_stop(uv_stream_t *stream)
{
    if (SOCKET(stream) != NULL)
        SOCKET(stream)->reading = false;
    return 0;
}

static bool is_writable(const struct socket *s)
{
    return s != NULL && s->established && !s->closed && !s->sent_fin && s->shutdown == NULL;
}

static size_t append(struct socket *s, const uv_buf_t bufs[], unsigned n, size_t max)
{
    size_t total = 0;

    for (unsigned i = 0; i < n; i++) {
        size_t len = SW_MIN(bufs[i].len, max - total);

        sw_buf_add(&s->unsent, bufs[i].base, len);
        total += len;
    }
    s->written += total;
    send_some(s);
    return total;
}

int uv_write(uv_write_t *req, uv_stream_t *stream, const uv_buf_t bufs[], unsigned n,
             uv_write_cb cb)
{
    struct socket *s = SOCKET(stream);
    struct pending_write *w;

    if (!is_writable(s))
        return UV_EPIPE;
    (void)append(s, bufs, n, SIZE_MAX);
    req->handle = stream;
    req->cb = cb;
    w = sim_alloc(sizeof(*w));
    w->req = req;
    w->end = s->written;
    sw_list_push_back(&s->writes, &w->link);
    wake(s);
    return 0;
}

int uv_try_write(uv_stream_t *stream, const uv_buf_t bufs[], unsigned n)
{
    struct socket *s = SOCKET(stream);

    if (!is_writable(s) || s->error != 0)
        return UV_EPIPE;
    if (s->unsent.len > 0 || send_room(s) == 0)
        return UV_EAGAIN;
    return (int)append(s, bufs, n, send_room(s));
}

int uv_shutdown(uv_shutdown_t *req, uv_stream_t *stream, uv_shutdown_cb cb)
{
    struct socket *s = SOCKET(stream);

    if (!is_writable(s))
        return UV_ENOTCONN;
    req->handle = stream;
    req->cb = cb;
    s->shutdown = req;
    wake(s);
    return 0;
}

static int address_of(const struct socket *s, struct sockaddr *out, int *len)
{
    struct sockaddr_in in = { .sin_family = AF_INET, .sin_port = htons(s->port) };

    in.sin_addr.s_addr = htonl(FIRST_ADDRESS + s->host->index);
    memcpy(out, &in, sizeof(in));
    *len = sizeof(in);
    return 0;
}

int uv_tcp_getsockname(const uv_tcp_t *handle, struct sockaddr *out, int *len)
{
    return address_of(SOCKET(handle), out, len);
}

int uv_tcp_getpeername(const uv_tcp_t *handle, struct sockaddr *out, int *len)
{
    return address_of(SOCKET(handle)->peer, out, len);
}

int uv_tcp_nodelay(uv_tcp_t *handle, int enable)
{
    (void)handle;
    (void)enable;
    return 0;
}

/* Callers pass the descriptor straight to getsockopt() or setsockopt(), so one is enough. */
int uv_fileno(const uv_handle_t *handle, uv_os_fd_t *out)
{
    last_fileno = SOCKET(handle);
    *out = SOCKET_FD;
    return last_fileno != NULL && !last_fileno->closed ? 0 : UV_EBADF;
}

int __wrap_getsockopt(int fd, int level, int name, void *value, socklen_t *len)
{
    const struct socket *s = last_fileno;
    struct tcp_info info = { 0 };

    if (fd != SOCKET_FD || level != IPPROTO_TCP || name != TCP_INFO)
        sim_fail("socket option %d is not simulated", name);
    info.tcpi_state = s->established && s->error == 0 ? TCP_ESTABLISHED : TCP_CLOSE;
    info.tcpi_rtt = s->host != s->peer->host ? (uint32_t)(3 * network.latency_ns / SIM_US(1)) : 40;
    info.tcpi_last_ack_recv = (uint32_t)((sim.now_ns - s->acknowledged_ns) / SIM_MS(1));
    *len = SW_MIN(*len, (socklen_t)sizeof(info));
    memcpy(value, &info, *len);
    return 0;
}

int __wrap_setsockopt(int fd, int level, int name, const void *value, socklen_t len)
{
    return fd == SOCKET_FD ? 0 : __real_setsockopt(fd, level, name, value, len);
}
