/* SPDX-License-Identifier: Apache-2.0
 * server.c - see server.h.
 *
 * A connection first reads its line and then waits in the queue, until finish() ends it. The thread
 * works on a copy of the first request, so a connection may end at any time. Its verdict answers
 * every request in the queue that is the same. */
#include "agent/https/htpasswd/server.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <uv.h>

#include "agent/https/htpasswd/queue.h"
#include "agent/https/htpasswd/verify.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/timer.h"
#include "common/io/work.h"

#define WAIT_MS         5000                     /* HAProxy gives up after 10 s */
#define CONNECTIONS_MAX (2 * HTPASSWD_QUEUE_MAX) /* below the usual RLIMIT_NOFILE */

struct server {
    uv_poll_t poll;
    int listener;
    unsigned n_connections;
    struct htpasswd_queue queue;
    bool is_verifying; /* the thread has the next two members */
    struct htpasswd_request request;
    enum htpasswd_verdict verdict;
};

struct connection {
    struct server *server;
    uv_poll_t poll;
    int fd;
    struct sw_timer deadline;
    bool is_queued;
    struct htpasswd_entry entry;
    size_t len;
    char line[HTPASSWD_LINE_MAX];
};

static void on_closed(uv_handle_t *handle)
{
    struct connection *c = handle->data;

    explicit_bzero(c, sizeof(*c));
    sw_free(c);
}

static void answer(int fd, const char *line)
{
    (void)send(fd, line, strlen(line), MSG_NOSIGNAL); /* the socket's buffer is empty */
    (void)close(fd);
}

static void finish(struct connection *c, const char *line)
{
    htpasswd_queue_remove(&c->server->queue, &c->entry);
    c->server->n_connections--;
    sw_timer_fini(&c->deadline);
    uv_close((uv_handle_t *)&c->poll, on_closed);
    answer(c->fd, line);
}

/* ---- verifying ------------------------------------------------------------------------------- */

static void verify(void *arg)
{
    struct server *s = arg;

    s->verdict = htpasswd_verify(s->request.hash, s->request.password);
}

static void verify_next(struct server *s);

static void on_verified(void *arg)
{
    static const char *const lines[] = { [HTPASSWD_INVALID] = "invalid\n",
                                         [HTPASSWD_VALID] = "valid\n",
                                         [HTPASSWD_FAILED] = "failed\n" };
    struct server *s = arg;

    for (size_t i = s->queue.n; i-- > 0;) {
        struct htpasswd_entry *e = s->queue.entries[i];

        if (htpasswd_request_is_same(&e->request, &s->request))
            finish(sw_container_of(e, struct connection, entry), lines[s->verdict]);
    }
    explicit_bzero(&s->request, sizeof(s->request));
    s->is_verifying = false;
    verify_next(s);
}

static void verify_next(struct server *s)
{
    if (s->is_verifying || s->queue.n == 0)
        return;
    s->is_verifying = true;
    s->request = s->queue.entries[0]->request;
    (void)sw_work_queue(s->poll.loop, SW_WORK_SHORT, verify, on_verified, s);
}

/* ---- connections ----------------------------------------------------------------------------- */

static void on_line(struct connection *c)
{
    struct server *s = c->server;
    struct htpasswd_entry *dropped;

    if (!htpasswd_request_parse(c->line, &c->entry.request)) {
        finish(c, "invalid\n");
        return;
    }
    c->is_queued = true;
    dropped = htpasswd_queue_add(&s->queue, &c->entry);
    if (dropped != NULL)
        finish(sw_container_of(dropped, struct connection, entry), "busy\n");
    verify_next(s);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct connection *c = poll->data;
    ssize_t n = 0;
    char *end;

    (void)events;
    /* HAProxy sends nothing after its line, so it has closed the connection. */
    if (status == 0 && !c->is_queued)
        n = read(c->fd, c->line + c->len, sizeof(c->line) - c->len);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (n <= 0) {
        finish(c, "failed\n");
        return;
    }
    c->len += (size_t)n;
    end = memchr(c->line, '\n', c->len);
    if (end != NULL) {
        *end = '\0';
        on_line(c);
    } else if (c->len == sizeof(c->line)) {
        finish(c, "invalid\n");
    }
}

static void on_deadline(void *arg)
{
    finish(arg, "busy\n");
}

/* One connection in each turn of the loop, so that lines are read as fast as connections arrive. */
static void on_connection(uv_poll_t *poll, int status, int events)
{
    struct server *s = poll->data;
    const int fd = accept4(s->listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    struct connection *c;

    (void)status;
    (void)events;
    if (fd < 0)
        return;
    c = sw_calloc(1, sizeof(*c));
    if (s->n_connections == CONNECTIONS_MAX || uv_poll_init(poll->loop, &c->poll, fd) < 0) {
        sw_free(c);
        answer(fd, "busy\n");
        return;
    }
    s->n_connections++;
    c->server = s;
    c->fd = fd;
    c->poll.data = c;
    (void)uv_poll_start(&c->poll, UV_READABLE, on_readable);
    sw_timer_init(&c->deadline, poll->loop, on_deadline, c);
    sw_timer_start(&c->deadline, WAIT_MS);
}

int htpasswd_serve(struct uv_loop_s *loop, int listener, struct sw_err *err)
{
    static struct server s;
    int r = uv_poll_init(loop, &s.poll, listener);

    s.listener = listener;
    s.poll.data = &s;
    if (r == 0)
        r = uv_poll_start(&s.poll, UV_READABLE, on_connection);
    if (r < 0)
        return sw_err_errno(err, -r, "watch the socket");
    (void)uv_run(loop, UV_RUN_DEFAULT);
    return sw_err_set(err, -EIO, "the socket has failed");
}
