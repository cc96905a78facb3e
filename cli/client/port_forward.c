/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/port_forward.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <openssl/crypto.h>

#include "cli/client/hijack.h"
#include "cli/client/os.h"
#include "cli/render/escape.h"
#include "common/base/time.h"
#include "common/io/chunks.h"
#include "common/io/tcp_owner.h"

#define PROBE_MS   500
#define RETRY_MS   500
#define CONNECT_NS (60 * SW_NS_PER_S)

enum step { STEP_BLOCKED, STEP_PROGRESS, STEP_ENDED }; /* the larger value takes precedence */

struct buffer {
    size_t at, len; /* the part of @data that has not been written yet */
    uint8_t data[64 << 10];
};

struct connection {
    int fd;
    size_t listener;
    struct hijack *remote; /* NULL between attempts */
    bool established;
    bool knows_secret;
    bool ready; /* it has made progress, and TLS may hold data that poll(2) does not see */
    int64_t retry_ns, deadline_ns; /* monotonic; until it is established */
    struct buffer up, down;
    struct sw_chunks chunks;
    unsigned ends_sent;
    bool end_delivered;
};

/* Until the output is complete, any end of the socket is a reset, also that by Ctrl-C. */
static void set_reset_on_close(int fd, bool on)
{
    const struct linger value = { .l_onoff = on };

    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &value, sizeof(value));
}

/* On macOS, SO_REUSEADDR allows binding 127.0.0.1 while another program listens on all addresses. The
 * clients of a local database would then reach that of the cluster. */
static bool has_listener(struct sockaddr_in address)
{
    SW_CLEANUP(sw_close_ptr) int fd = os_set_flags(socket(AF_INET, SOCK_STREAM, 0), O_NONBLOCK);
    socklen_t len = sizeof(address);

    if (fd < 0)
        return false;
    if (connect(fd, (struct sockaddr *)&address, len) < 0 && errno == EINPROGRESS)
        (void)poll(&(struct pollfd){ .fd = fd, .events = POLLOUT }, 1, PROBE_MS);
    return getpeername(fd, (struct sockaddr *)&address, &len) == 0;
}

int port_forward_listen(uint16_t *port, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = { .sin_family = AF_INET,
                                   .sin_port = htons(*port),
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t len = sizeof(address);
    const int on = 1;

    if (*port != 0 && has_listener(address))
        return sw_err_errno(err, EADDRINUSE, "cannot listen on 127.0.0.1:%u", *port);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0 ||
        bind(fd, (struct sockaddr *)&address, len) < 0 || listen(fd, SOMAXCONN) < 0 ||
        getsockname(fd, (struct sockaddr *)&address, &len) < 0)
        return sw_err_errno(err, errno, "cannot listen on 127.0.0.1:%u", *port);
    (void)os_set_flags(fd, O_NONBLOCK);
    *port = ntohs(address.sin_port);
    return sw_steal_fd(&fd);
}

/* ---- one connection -------------------------------------------------------------------------- */

static struct connection *connection_new(int fd, size_t listener)
{
    struct connection *c = cli_alloc(sizeof(*c));
    const int on = 1;

    (void)os_set_flags(fd, O_NONBLOCK);
    set_reset_on_close(fd, true);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    c->fd = fd;
    c->listener = listener;
    c->deadline_ns = sw_mono_ns() + CONNECT_NS;
    return c;
}

static void connection_free(struct connection *c)
{
    hijack_close(c->remote);
    (void)close(c->fd);
    sw_free(c);
}

/* Nothing has been read from the local socket yet, so the request can be repeated. */
static enum step establish(const struct port_forward *o, struct connection *c)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf path = SW_BUF_INIT;
    const bool late = sw_mono_ns() >= c->deadline_ns;
    struct sw_err err;
    bool retries;
    int r = 0;

    if (c->remote == NULL && sw_mono_ns() < c->retry_ns)
        return STEP_BLOCKED;
    if (c->remote == NULL && (r = o->path(o->arg, c->listener, &path, &err)) == 0)
        r = hijack_request(&c->remote, o->client, sw_buf_str(&path), "Upgrade: tcp\r\n", NULL,
                           &err);
    if (r == 0)
        r = hijack_response(c->remote, &err);
    if (r == HIJACK_PENDING && late)
        r = sw_err_set(&err, SW_E_DEADLINE, "timed out");
    c->established = r == 0;
    if (r >= 0)
        return c->established ? STEP_PROGRESS : STEP_BLOCKED;
    retries = !late && (r == SW_E_NOT_FOUND || r == SW_E_CONFLICT || r == SW_E_UNAVAILABLE);
    if (!retries || c->retry_ns == 0)
        escape_printf(stderr, "A connection %s: %s\n", retries ? "is waiting" : "failed", err.msg);
    hijack_close(sw_steal(c->remote));
    c->retry_ns = sw_mono_ns() + RETRY_MS * SW_NS_PER_MS;
    return retries ? STEP_BLOCKED : STEP_ENDED;
}

static enum step after_socket_error(void)
{
    return errno == EAGAIN || errno == EINTR ? STEP_BLOCKED : STEP_ENDED;
}

/* A browser writes the head of a request at once, and sends the next one after the response.
 * Return: the new length of @data; 0 if it does not begin with such a request. */
static size_t remove_secret(const char *secret, uint8_t *data, size_t len)
{
    uint8_t *path = memchr(data, ' ', len);
    const size_t n = strlen(secret);
    const size_t rest = path != NULL ? len - (size_t)(++path - data) : 0;

    if (rest <= n || CRYPTO_memcmp(path, secret, n) != 0 || path[n] != '/')
        return 0;
    memmove(path, path + n, rest - n);
    return len - n;
}

static enum step upload(const struct port_forward *o, struct connection *c)
{
    struct buffer *b = &c->up;
    ssize_t n = 0;

    if (b->len == 0) {
        if (c->ends_sent == (c->end_delivered ? 2 : 1))
            return STEP_BLOCKED;
        if (c->ends_sent == 0)
            n = read(c->fd, b->data + SW_CHUNK_HEADER, sizeof(b->data) - SW_CHUNK_HEADER);
        if (n < 0)
            return after_socket_error();
        if (n > 0 && o->secret_path != NULL) {
            const size_t len = remove_secret(o->secret_path, b->data + SW_CHUNK_HEADER, (size_t)n);

            c->knows_secret |= len > 0;
            if (!c->knows_secret)
                return STEP_ENDED;
            n = len > 0 ? (ssize_t)len : n;
        }
        c->ends_sent += n == 0;
        sw_chunk_header(b->data, (uint32_t)n);
        b->at = 0;
        b->len = SW_CHUNK_HEADER + (size_t)n;
    }
    n = hijack_send(c->remote, b->data + b->at, b->len);
    if (n < 0) /* download() finds the end, after the output that precedes it */
        n = (ssize_t)b->len;
    b->at += (size_t)n;
    b->len -= (size_t)n;
    return n > 0 ? STEP_PROGRESS : STEP_BLOCKED;
}

static enum step download(struct connection *c)
{
    struct buffer *b = &c->down;
    ssize_t n;

    if (b->len == 0) {
        n = hijack_receive(c->remote, b->data, sizeof(b->data));
        if (n <= 0)
            return n == 0 ? STEP_ENDED : STEP_BLOCKED;
        b->at = 0;
        b->len = sw_chunks_decode(&c->chunks, b->data, (size_t)n);
    }
    n = b->len > 0 ? write(c->fd, b->data + b->at, b->len) : 0;
    if (n < 0)
        return after_socket_error();
    b->at += (size_t)n;
    b->len -= (size_t)n;
    if (b->len == 0 && c->chunks.ends > 0) {
        c->end_delivered = true;
        set_reset_on_close(c->fd, false);
        (void)shutdown(c->fd, SHUT_WR);
    }
    return STEP_PROGRESS;
}

static enum step relay(const struct port_forward *o, struct connection *c)
{
    const enum step up = upload(o, c);
    const enum step down = download(c);

    return up > down ? up : down;
}

/* ---- the loop -------------------------------------------------------------------------------- */

struct loop {
    const struct port_forward *o;
    struct connection *connections[PORT_FORWARD_CONNECTIONS];
    size_t n;
    int64_t accept_ns; /* monotonic; no connection is accepted before it */
    /* the listeners, and then two for each connection */
    struct pollfd fds[PORT_FORWARD_PORTS + 2 * PORT_FORWARD_CONNECTIONS];
};

/* POLLHUP cannot be masked, so a socket without events is left out. */
static struct pollfd watch(int fd, bool in, bool out)
{
    return (struct pollfd){ .fd = in || out ? fd : -1,
                            .events = (short)((in ? POLLIN : 0) | (out ? POLLOUT : 0)) };
}

static int wait_for_events(struct loop *l)
{
    const bool accepts = l->n < PORT_FORWARD_CONNECTIONS && sw_mono_ns() >= l->accept_ns;
    bool ready = false;
    nfds_t n = 0;

    for (size_t i = 0; i < l->o->n_listeners; i++)
        l->fds[n++] = watch(l->o->listeners[i], accepts, false);
    for (size_t i = 0; i < l->n; i++) {
        const struct connection *c = l->connections[i];

        l->fds[n++] =
            watch(c->fd, c->established && c->up.len == 0 && c->ends_sent == 0, c->down.len > 0);
        l->fds[n++] =
            watch(c->remote != NULL ? hijack_fd(c->remote) : -1, c->down.len == 0, c->up.len > 0);
        ready |= c->ready;
    }
    return poll(l->fds, n, ready ? 0 : RETRY_MS);
}

/* Under WSL, a program of Windows has no socket in this kernel. A peer that has closed or reset the
 * connection has no owner either, but what it has sent would still be executed. */
static bool refuses_user(int fd)
{
    struct sw_tcp_owner o;
    struct sockaddr_in peer;
    const int r = sw_tcp_owner(fd, &o);

    if ((r == 0 ? o.uid == 0 || o.uid == getuid() : r == -ENOENT) &&
        getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){ sizeof(peer) }) == 0)
        return false;
    fputs("Refused a connection of another user, or one that was already closed\n", stderr);
    return true;
}

/* One for each listener, so that established connections are served between two TLS handshakes. */
static void accept_connections(struct loop *l)
{
    for (size_t i = 0; i < l->o->n_listeners && l->n < PORT_FORWARD_CONNECTIONS; i++) {
        int fd;

        if (l->fds[i].revents == 0)
            continue;
        fd = accept(l->o->listeners[i], NULL, NULL);
        if (fd >= 0 && l->o->own_user && refuses_user(fd))
            (void)close(fd);
        else if (fd >= 0)
            l->connections[l->n++] = connection_new(fd, i);
        else if (errno == EMFILE || errno == ENFILE)
            l->accept_ns = sw_mono_ns() + RETRY_MS * SW_NS_PER_MS;
    }
}

static void serve_connections(struct loop *l)
{
    size_t kept = 0;

    for (size_t i = 0; i < l->n; i++) {
        const struct pollfd *p = &l->fds[l->o->n_listeners + 2 * i];
        struct connection *c = l->connections[i];
        enum step step = STEP_BLOCKED;

        if (!c->established)
            step = establish(l->o, c);
        else if (c->ready || p[0].revents != 0 || p[1].revents != 0)
            step = relay(l->o, c);
        c->ready = step == STEP_PROGRESS;
        if (step == STEP_ENDED)
            connection_free(c);
        else
            l->connections[kept++] = c;
    }
    l->n = kept;
}

int port_forward_run(const struct port_forward *o, struct sw_err *err)
{
    struct loop l = { .o = o };

    (void)signal(SIGPIPE, SIG_IGN);
    while (wait_for_events(&l) >= 0 || errno == EINTR) {
        accept_connections(&l);
        serve_connections(&l);
    }
    (void)sw_err_errno(err, errno, "poll");
    while (l.n > 0)
        connection_free(l.connections[--l.n]);
    return err->code;
}
