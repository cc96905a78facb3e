/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/port_forward.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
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
#define ATTEMPT_NS (12 * SW_NS_PER_S) /* a daemon tries to connect for 10 seconds */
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
    struct sw_buf path;    /* of the last attempt */
    bool established;
    bool knows_secret;
    bool ready; /* it has made progress, and TLS may hold data that poll(2) does not see */
    int64_t requested_ns, retry_ns, deadline_ns; /* monotonic; until it is established */
    struct buffer up, down;
    struct sw_chunks chunks;
    unsigned ends_sent;
    bool end_delivered;
};

/* Each thread has one. A connection belongs to one thread at a time, and its address is passed through
 * a pipe: to the relay when it is established, and back when it has ended. */
struct loop {
    const struct port_forward *o;
    int in, out; /* the pipes */
    struct connection *connections[PORT_FORWARD_CONNECTIONS];
    size_t n;
    /* These are zero in the relay: */
    size_t n_listeners;
    size_t n_relayed;
    struct client *client; /* a clone, which does not check its manager before each request */
    int64_t accept_ns;     /* monotonic; no connection is accepted before it */
    /* the listeners, two for each connection, and @in */
    struct pollfd fds[PORT_FORWARD_PORTS + 2 * PORT_FORWARD_CONNECTIONS + 1];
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
    sw_close_ptr(&c->fd);
    sw_buf_fini(&c->path);
    sw_free(c);
}

static int request(struct loop *l, struct connection *c, struct sw_err *err)
{
    sw_buf_clear(&c->path);
    if (l->o->path(l->o->arg, c->listener, false, &c->path, err) < 0 ||
        (l->client == NULL && client_clone(&l->client, l->o->client, err) < 0))
        return err->code;
    c->requested_ns = sw_mono_ns();
    return hijack_request(&c->remote, l->client, sw_buf_str(&c->path), "Upgrade: tcp\r\n", NULL,
                          err);
}

/* The manager and the target are looked up only after a failure, which saves all other connections
 * those round trips. Return: whether the target has changed. @err is replaced if there is none. */
static bool find_other_target(struct loop *l, const struct connection *c, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf path = SW_BUF_INIT;

    client_free(sw_steal(l->client));
    return l->o->path(l->o->arg, c->listener, true, &path, err) == 0 &&
           strcmp(sw_buf_str(&path), sw_buf_str(&c->path)) != 0;
}

/* Nothing has been read from the local socket yet, so the request can be repeated. */
static enum step establish(struct loop *l, struct connection *c)
{
    const bool late = sw_mono_ns() >= c->deadline_ns;
    struct sw_err err;
    bool retries;
    int r = 0;

    if (c->remote == NULL && sw_mono_ns() < c->retry_ns)
        return STEP_BLOCKED;
    if (c->remote == NULL)
        r = request(l, c, &err);
    if (r == 0)
        r = hijack_response(c->remote, &err);
    if (r == HIJACK_PENDING && sw_mono_ns() - c->requested_ns >= ATTEMPT_NS)
        r = sw_err_set(&err, SW_E_UNAVAILABLE, "timed out");
    c->established = r == 0;
    if (r >= 0)
        return c->established ? STEP_PROGRESS : STEP_BLOCKED;
    hijack_close(sw_steal(c->remote));
    if (!late && find_other_target(l, c, &err))
        return STEP_PROGRESS;
    r = err.code;
    retries = !late && (r == SW_E_NOT_FOUND || r == SW_E_CONFLICT || r == SW_E_UNAVAILABLE);
    if (!retries || c->retry_ns == 0)
        escape_printf(stderr, "A connection %s: %s\n", retries ? "is waiting" : "failed", err.msg);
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

/* POLLHUP cannot be masked, so a socket without events is left out. */
static struct pollfd watch(int fd, bool in, bool out)
{
    return (struct pollfd){ .fd = in || out ? fd : -1,
                            .events = (short)((in ? POLLIN : 0) | (out ? POLLOUT : 0)) };
}

static bool has_room(const struct loop *l)
{
    return l->n + l->n_relayed < PORT_FORWARD_CONNECTIONS;
}

/* Return: false, with errno. */
static bool wait_for_events(struct loop *l)
{
    const bool accepts = has_room(l) && sw_mono_ns() >= l->accept_ns;
    bool ready = false;
    nfds_t n = 0;

    for (size_t i = 0; i < l->n_listeners; i++)
        l->fds[n++] = watch(l->o->listeners[i], accepts, false);
    for (size_t i = 0; i < l->n; i++) {
        const struct connection *c = l->connections[i];

        l->fds[n++] =
            watch(c->fd, c->established && c->up.len == 0 && c->ends_sent == 0, c->down.len > 0);
        l->fds[n++] =
            watch(c->remote != NULL ? hijack_fd(c->remote) : -1, c->down.len == 0, c->up.len > 0);
        ready |= c->ready;
    }
    l->fds[n++] = watch(l->in, true, false);
    return poll(l->fds, n, ready ? 0 : RETRY_MS) >= 0 || errno == EINTR;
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

/* One for each listener, so that responses are read between two TLS handshakes. */
static void accept_connections(struct loop *l)
{
    for (size_t i = 0; i < l->n_listeners && has_room(l); i++) {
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

/* The pipe has room for the addresses of all connections. */
static bool pass_on(const struct loop *l, struct connection *c)
{
    return write(l->out, &c, sizeof(struct connection *)) > 0;
}

/* Takes one connection from the other thread. Return: false at EOF. */
static bool receive(const struct loop *l, struct connection **out)
{
    *out = NULL;
    return read(l->in, out, sizeof(struct connection *)) != 0;
}

static void open_connections(struct loop *l)
{
    size_t kept = 0;

    for (size_t i = 0; i < l->n; i++) {
        struct connection *c = l->connections[i];
        const enum step step = establish(l, c);

        c->ready = step == STEP_PROGRESS;
        if (step != STEP_ENDED && !c->established)
            l->connections[kept++] = c;
        else if (step != STEP_ENDED && pass_on(l, c))
            l->n_relayed++;
        else
            connection_free(c);
    }
    l->n = kept;
}

static void relay_connections(struct loop *l)
{
    size_t kept = 0;

    for (size_t i = 0; i < l->n; i++) {
        const struct pollfd *p = &l->fds[2 * i];
        struct connection *c = l->connections[i];
        enum step step = STEP_BLOCKED;

        if (c->ready || p[0].revents != 0 || p[1].revents != 0)
            step = relay(l->o, c);
        c->ready = step == STEP_PROGRESS;
        /* The reset must not wait for the other thread, which may be blocked. */
        if (step == STEP_ENDED)
            sw_close_ptr(&c->fd);
        if (step != STEP_ENDED || !pass_on(l, c))
            l->connections[kept++] = c;
    }
    l->n = kept;
}

/* It frees no connection, because the last one of an SSH proxy has to stop that process. */
static void *run_relay(void *arg)
{
    struct loop *l = arg;
    struct connection *c;

    while (wait_for_events(l)) {
        const bool has_input = l->fds[2 * l->n].revents != 0;

        relay_connections(l);
        if (has_input && !receive(l, &c))
            break;
        if (has_input && c != NULL)
            l->connections[l->n++] = c;
    }
    sw_close_ptr(&l->out);
    return NULL;
}

static int run_listeners(struct loop *l, struct sw_err *err)
{
    struct connection *c;

    while (wait_for_events(l)) {
        if (!receive(l, &c))
            return sw_err_set(err, SW_E_INTERNAL, "cannot wait for the open connections");
        if (c != NULL) {
            connection_free(c);
            l->n_relayed--;
        }
        accept_connections(l);
        open_connections(l);
    }
    return sw_err_errno(err, errno, "poll");
}

static bool connect_loops(struct loop *from, struct loop *to)
{
    int fds[2];

    if (os_pipe(fds, O_NONBLOCK) < 0)
        return false;
    to->in = fds[0];
    from->out = fds[1];
    return true;
}

static void loop_fini(struct loop *l)
{
    while (l->n > 0)
        connection_free(l->connections[--l->n]);
    client_free(l->client);
    sw_close_ptr(&l->in);
    sw_close_ptr(&l->out);
}

int port_forward_run(const struct port_forward *o, struct sw_err *err)
{
    SW_CLEANUP(loop_fini)
    struct loop opening = { .o = o, .in = -1, .out = -1, .n_listeners = o->n_listeners };
    SW_CLEANUP(loop_fini) struct loop relaying = { .o = o, .in = -1, .out = -1 };
    pthread_t thread;
    int r;

    (void)signal(SIGPIPE, SIG_IGN);
    if (client_clone(&opening.client, o->client, err) < 0)
        return err->code;
    if (!connect_loops(&opening, &relaying) || !connect_loops(&relaying, &opening))
        return sw_err_errno(err, errno, "create a pipe");
    r = pthread_create(&thread, NULL, run_relay, &relaying);
    if (r != 0)
        return sw_err_errno(err, r, "start a thread");
    r = run_listeners(&opening, err);
    sw_close_ptr(&opening.out);
    (void)pthread_join(thread, NULL);
    return r;
}
