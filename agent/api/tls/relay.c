/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/tls/relay.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <uv.h>

#include <openssl/err.h>

#define ROUNDS 16 /* limit per call, so that other connections are not starved */

/* The four steps return 1 after progress, 0 without, and -1 if the client has disconnected or
 * violated the protocol. */
static int read_client(struct relay *r)
{
    struct relay_direction *w = &r->up;
    int n;

    if (w->len > 0 || w->ended)
        return 0;
    ERR_clear_error();
    r->wants_write = false;
    n = SSL_read(r->client, w->data, sizeof(w->data));
    if (n > 0) {
        w->at = 0;
        w->len = (size_t)n;
        return 1;
    }
    switch (SSL_get_error(r->client, n)) {
    case SSL_ERROR_ZERO_RETURN: /* close_notify; a truncated connection is an error instead */
        w->ended = true;
        return 1;
    case SSL_ERROR_WANT_READ:
        return 0;
    case SSL_ERROR_WANT_WRITE:
        r->wants_write = true;
        return 0;
    default:
        return -1;
    }
}

static int write_daemon(struct relay *r)
{
    struct relay_direction *w = &r->up;
    ssize_t n;

    if (w->len > 0 && !r->discard_input) {
        n = send(r->daemon, w->data + w->at, w->len, MSG_NOSIGNAL);
        if (n < 0 && (errno == EAGAIN || errno == EINTR))
            return 0;
        r->discard_input = n < 0;
        w->at += n > 0 ? (size_t)n : 0;
        w->len -= n > 0 ? (size_t)n : 0;
        return 1;
    }
    if (w->len > 0) {
        w->len = 0;
        return 1;
    }
    if (!w->ended || w->end_sent)
        return 0;
    (void)shutdown(r->daemon, SHUT_WR);
    w->end_sent = true;
    return 1;
}

static int read_daemon(struct relay *r)
{
    struct relay_direction *w = &r->down;
    ssize_t n;

    if (w->len > 0 || w->ended)
        return 0;
    n = recv(r->daemon, w->data, sizeof(w->data), 0);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return 0;
    w->at = 0;
    w->len = n > 0 ? (size_t)n : 0;
    w->ended = n <= 0;
    return 1;
}

static int write_client(struct relay *r)
{
    struct relay_direction *w = &r->down;
    int n;
    int e;

    if (w->len == 0 && (!w->ended || w->end_sent))
        return 0;
    ERR_clear_error();
    n = w->len > 0 ? SSL_write(r->client, w->data + w->at, (int)w->len) : SSL_shutdown(r->client);
    if (n > 0 && w->len > 0) {
        w->at += (size_t)n;
        w->len -= (size_t)n;
        return 1;
    }
    if (n >= 0 && w->len == 0) { /* 0: the client has not sent its close_notify yet */
        w->end_sent = true;
        return 1;
    }
    e = SSL_get_error(r->client, n);
    return e == SSL_ERROR_WANT_WRITE || e == SSL_ERROR_WANT_READ ? 0 : -1;
}

static bool daemon_hung_up(const struct relay *r)
{
    struct pollfd p = { .fd = r->daemon };

    return poll(&p, 1, 0) == 1 && (p.revents & (POLLHUP | POLLERR)) != 0;
}

enum relay_result relay_run(struct relay *r)
{
    static int (*const steps[])(struct relay * r) = { read_client, write_daemon, read_daemon,
                                                      write_client };
    bool moved = true;

    for (int i = 0; i < ROUNDS && moved; i++) {
        moved = false;
        for (size_t k = 0; k < sizeof(steps) / sizeof(*steps); k++) {
            int n = steps[k](r);

            if (n < 0)
                return RELAY_CLIENT_GONE;
            moved |= n > 0;
        }
    }
    return r->down.end_sent && (r->up.end_sent || daemon_hung_up(r)) ? RELAY_DONE : RELAY_ACTIVE;
}

int relay_client_events(const struct relay *r)
{
    int events = r->up.len > 0 ? 0 : r->up.ended ? UV_PRIORITIZED : UV_READABLE;

    if (r->wants_write || r->down.len > 0 || (r->down.ended && !r->down.end_sent))
        events |= UV_WRITABLE;
    return events;
}

/* poll(2) reports a hangup continuously. To avoid a busy loop, the socket of swarmd is not watched
 * while data or the close_notify waits for a slow client. */
int relay_daemon_events(const struct relay *r)
{
    const struct relay_direction *w = &r->down;
    int events = w->end_sent ? UV_PRIORITIZED : w->len > 0 || w->ended ? 0 : UV_READABLE;

    return r->up.len > 0 ? events | UV_WRITABLE : events;
}
