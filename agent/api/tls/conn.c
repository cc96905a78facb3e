/* SPDX-License-Identifier: Apache-2.0
 * conn.c - the state machine of a client connection.
 *
 *   handshake --valid certificate--> relay --swarmd has closed--> leaving --> closed
 *       \-----refused with an alert---------------------------------^           ^
 *        \----timeout or disconnect; also from relay ---------------------------/
 *
 * "leaving" is a lingering close: input is discarded until the client closes too. Closing a socket
 * with unread data makes the kernel send a reset, and the client could lose the last response. */
#include "agent/api/tls/conn.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <openssl/err.h>

#include "agent/api/tls/files.h"
#include "agent/api/tls/protocol.h"
#include "agent/api/tls/relay.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/timer.h"
#include "common/io/unixsock.h"
#include "common/log/log.h"

#define LEAVE_MS  2000
#define SILENT_MS 1000 /* minimum interval between logged refusals */

enum conn_state { CONN_HANDSHAKE, CONN_RELAY, CONN_LEAVING, CONN_CLOSED, CONN_STATES };

static const struct sw_state conn_states[] = {
    [CONN_HANDSHAKE] = { "handshake",
                         SW_BIT(CONN_RELAY) | SW_BIT(CONN_LEAVING) | SW_BIT(CONN_CLOSED) },
    [CONN_RELAY] = { "relay", SW_BIT(CONN_LEAVING) | SW_BIT(CONN_CLOSED) },
    [CONN_LEAVING] = { "leaving", SW_BIT(CONN_CLOSED) },
    [CONN_CLOSED] = { "closed", 0 },
};
static_assert(SW_ARRAY_LEN(conn_states) == CONN_STATES, "one row per state");

/* Remembers the events passed to uv_poll_start(), because repeating the call costs system calls. */
struct watch {
    uv_poll_t poll;
    int events;
};

struct conn {
    struct tls_server *g;
    struct sw_list link; /* in tls_server.pending, except in CONN_RELAY */
    enum conn_state state;
    SSL *tls;
    int fd;
    struct watch client;
    struct watch daemon; /* valid while @relay is set */
    unsigned handles;
    struct sw_timer deadline;
    struct relay *relay; /* NULL except in CONN_RELAY */
    char from[INET6_ADDRSTRLEN + 8];
};

static void on_client(uv_poll_t *p, int status, int events);
static void on_daemon(uv_poll_t *p, int status, int events);

static void conn_set_state(struct conn *c, enum conn_state next)
{
    bool was_client = c->state == CONN_RELAY;

    assert(conn_states[c->state].next & SW_BIT(next));
    log_debug("client %s: %s -> %s", c->from, conn_states[c->state].name, conn_states[next].name);
    c->state = next;
    if (next == CONN_RELAY) {
        sw_list_del(&c->link);
        c->g->n_pending--;
        c->g->n_clients++;
    } else if (was_client) {
        c->g->n_clients--;
        c->g->n_pending++;
        sw_list_push_back(&c->g->pending, &c->link);
    }
}

static void wait_for(struct watch *w, int events, uv_poll_cb cb)
{
    if (events == w->events)
        return;
    w->events = events;
    if (events == 0)
        (void)uv_poll_stop(&w->poll);
    else
        (void)uv_poll_start(&w->poll, events, cb);
}

/* ---- closing --------------------------------------------------------------------------------- */

static void on_closed(uv_handle_t *h)
{
    struct conn *c = h->data;
    struct tls_server *g = c->g;

    if (--c->handles > 0)
        return;
    sw_free(c);
    if (g->n_clients + g->n_pending == 0)
        g->on_empty(g);
}

static void end_relay(struct conn *c)
{
    if (c->relay == NULL)
        return;
    uv_close((uv_handle_t *)&c->daemon.poll, on_closed);
    (void)close(c->relay->daemon);
    sw_free(c->relay);
    c->relay = NULL;
}

static void conn_close(struct conn *c)
{
    if (c->state == CONN_CLOSED)
        return;
    conn_set_state(c, CONN_CLOSED);
    sw_list_del(&c->link);
    c->g->n_pending--;
    end_relay(c);
    sw_timer_fini(&c->deadline);
    uv_close((uv_handle_t *)&c->client.poll, on_closed);
    SSL_free(c->tls);
    (void)close(c->fd);
}

static void conn_leave(struct conn *c)
{
    conn_set_state(c, CONN_LEAVING);
    end_relay(c);
    (void)shutdown(c->fd, SHUT_WR);
    sw_timer_start(&c->deadline, LEAVE_MS);
    wait_for(&c->client, UV_READABLE, on_client);
}

static void discard_input(struct conn *c)
{
    char scrap[16384];
    ssize_t n = 1;

    for (int i = 0; i < 16 && n > 0; i++)
        n = recv(c->fd, scrap, sizeof(scrap), 0);
    if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
        conn_close(c);
}

static void on_deadline(void *arg)
{
    struct conn *c = arg;

    if (c->state == CONN_HANDSHAKE)
        log_debug("client too slow from=%s", c->from);
    conn_close(c);
}

/* ---- relay ----------------------------------------------------------------------------------- */

static void run_relay(struct conn *c)
{
    switch (relay_run(c->relay)) {
    case RELAY_DONE:
        conn_leave(c);
        break;
    case RELAY_CLIENT_GONE:
        conn_close(c);
        break;
    case RELAY_ACTIVE:
        wait_for(&c->client, relay_client_events(c->relay), on_client);
        wait_for(&c->daemon, relay_daemon_events(c->relay), on_daemon);
        break;
    }
}

/* If swarmd closes with unread data, poll(2) reports an error and libuv stops watching the socket.
 * The response may still be readable, so the relay continues and the watch is restarted. */
static void on_daemon(uv_poll_t *p, int status, int events)
{
    struct conn *c = p->data;

    (void)events;
    if (status < 0)
        c->daemon.events = 0;
    run_relay(c);
}

/* Fills @text with a TLS_CLIENT or TLS_READ_ONLY_CLIENT message. Return: its length. */
static size_t describe_client(const struct conn *c, char text[TLS_TEXT_MAX])
{
    const X509_NAME *subject = X509_get_subject_name(SSL_get0_peer_certificate(c->tls));
    const X509_NAME_ENTRY *entry =
        X509_NAME_get_entry(subject, X509_NAME_get_index_by_NID(subject, NID_commonName, -1));
    unsigned char *name = NULL;
    int len = entry != NULL ? ASN1_STRING_to_UTF8(&name, X509_NAME_ENTRY_get_data(entry)) : 0;
    const int type =
        tls_is_read_only(c->g->read_only_cas, c->tls) ? TLS_READ_ONLY_CLIENT : TLS_CLIENT;
    size_t n = (size_t)snprintf(text, TLS_TEXT_MAX, "%c%s ", type, c->from);

    /* A NUL must not cut the name down to that of another client. */
    for (int i = 0; i < len && n < TLS_TEXT_MAX; i++)
        text[n++] = (char)(name[i] != '\0' ? name[i] : '?');
    OPENSSL_free(name);
    return n;
}

/* Create a socket pair and pass one end to swarmd. Return: 0; -errno. */
static int open_relay(struct conn *c)
{
    char text[TLS_TEXT_MAX];
    const struct iovec message = { text, describe_client(c, text) };
    int ends[2];
    ssize_t n;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) < 0)
        return -errno;
    n = sw_unix_send(c->g->control, &message, 1, &ends[1], 1);
    (void)close(ends[1]);
    if (n > 0)
        n = uv_poll_init(c->g->loop, &c->daemon.poll, ends[0]);
    if (n < 0) {
        (void)close(ends[0]);
        return (int)n;
    }
    c->daemon.poll.data = c;
    c->handles++;
    c->relay = sw_calloc(1, sizeof(*c->relay));
    c->relay->client = c->tls;
    c->relay->daemon = ends[0];
    return 0;
}

static void start_relay(struct conn *c)
{
    int r = c->g->n_clients < CONN_CLIENTS_MAX ? open_relay(c) : -EMFILE;

    if (r < 0) {
        log_error("can't accept a client from=%s error=%s", c->from, strerror(-r));
        conn_close(c);
        return;
    }
    sw_timer_stop(&c->deadline);
    conn_set_state(c, CONN_RELAY);
    run_relay(c);
}

/* ---- handshake ------------------------------------------------------------------------------- */

static void log_refusal(struct conn *c, const char *why)
{
    struct tls_server *g = c->g;
    uint64_t now = uv_now(g->loop);

    if (g->logged_ms != 0 && now - g->logged_ms < SILENT_MS) {
        g->suppressed++;
        return;
    }
    log_warn("client refused from=%s why=\"%s\"", c->from, why);
    if (g->suppressed > 0)
        log_warn("more clients were refused number=%u", g->suppressed);
    g->logged_ms = now;
    g->suppressed = 0;
}

/* OpenSSL has already sent an alert. A client that speaks plain HTTP cannot read that, so it also
 * gets an HTTP error. */
static void refuse(struct conn *c)
{
    static const char reply[] = "HTTP/1.0 400 Bad Request\r\n\r\n"
                                "Client sent an HTTP request to an HTTPS server.\n";
    long verdict = SSL_get_verify_result(c->tls);
    unsigned long e = ERR_peek_error();
    const char *why = ERR_reason_error_string(e);

    if (verdict != X509_V_OK)
        why = X509_verify_cert_error_string(verdict);
    if (e == 0 || ERR_GET_REASON(e) == SSL_R_UNEXPECTED_EOF_WHILE_READING) {
        conn_close(c); /* the client disconnected */
        return;
    }
    if (ERR_GET_REASON(e) == SSL_R_HTTP_REQUEST)
        (void)send(c->fd, reply, sizeof(reply) - 1, MSG_NOSIGNAL);
    log_refusal(c, why != NULL ? why : "no TLS");
    conn_leave(c);
}

static void handshake(struct conn *c)
{
    int r;

    ERR_clear_error();
    r = SSL_accept(c->tls);
    if (r == 1) {
        start_relay(c);
        return;
    }
    r = SSL_get_error(c->tls, r);
    if (r == SSL_ERROR_WANT_READ || r == SSL_ERROR_WANT_WRITE)
        wait_for(&c->client, r == SSL_ERROR_WANT_READ ? UV_READABLE : UV_WRITABLE, on_client);
    else
        refuse(c);
}

static void on_client(uv_poll_t *p, int status, int events)
{
    struct conn *c = p->data;

    if (status < 0 || (events & UV_PRIORITIZED) != 0) /* a reset, or unexpected urgent data */
        conn_close(c);
    else if (c->state == CONN_HANDSHAKE)
        handshake(c);
    else if (c->state == CONN_RELAY)
        run_relay(c);
    else if (c->state == CONN_LEAVING)
        discard_input(c);
}

/* ---- start ----------------------------------------------------------------------------------- */

/* TCP keepalive detects a client that has vanished, even after it has half-closed the
 * connection. */
static void set_options(int fd)
{
    const struct {
        int level, name, value;
    } options[] = {
        { SOL_SOCKET, SO_KEEPALIVE, 1 },    { IPPROTO_TCP, TCP_KEEPIDLE, 30 },
        { IPPROTO_TCP, TCP_KEEPINTVL, 10 }, { IPPROTO_TCP, TCP_KEEPCNT, 3 },
        { IPPROTO_TCP, TCP_NODELAY, 1 },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(options); i++)
        (void)setsockopt(fd, options[i].level, options[i].name, &options[i].value, sizeof(int));
}

void conn_new(struct tls_server *g, int fd, const struct sockaddr_storage *from)
{
    struct conn *c = sw_calloc(1, sizeof(*c));

    c->tls = SSL_new(g->tls);
    if (c->tls == NULL || SSL_set_fd(c->tls, fd) != 1 ||
        uv_poll_init(g->loop, &c->client.poll, fd) < 0) {
        SSL_free(c->tls);
        sw_free(c);
        (void)close(fd);
        return;
    }
    sw_timer_init(&c->deadline, g->loop, on_deadline, c);
    c->g = g;
    c->fd = fd;
    c->client.poll.data = c;
    c->handles = 1;
    (void)uv_ip_name((const struct sockaddr *)from, c->from, sizeof(c->from));
    set_options(fd);
    if (g->n_pending >= CONN_PENDING_MAX)
        conn_close(sw_list_entry(g->pending.next, struct conn, link));
    sw_list_push_back(&g->pending, &c->link);
    g->n_pending++;
    sw_timer_start(&c->deadline, CONN_HANDSHAKE_MS);
    handshake(c);
}
