/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/fdio.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/buf.h"
#include "common/base/list.h"
#include "common/base/macro.h"
#include "common/io/unixsock.h"

#define FDIO_CHUNK 32768

/* Descriptors that are sent with one byte of the stream. */
struct attachment {
    struct sw_list link; /* fdio.attachments */
    uint64_t position;   /* of that byte */
    size_t n;
    int fds[FDIO_FDS];
};

struct fdio {
    uv_poll_t poll;
    int fd;
    struct fdio_events events;
    struct sw_buf tx;
    uint64_t sent;              /* the position of tx.data[0] in the stream */
    struct sw_list attachments; /* in order of position */
    bool reads, paused, ended, shut, dead;
    bool poll_closed; /* the struct is released once this and @dead are both set */
};

static void on_poll(uv_poll_t *handle, int status, int events);

static void watch(struct fdio *io)
{
    int want = UV_DISCONNECT;

    if (io->dead || io->ended || io->fd < 0)
        return;
    if (io->reads && !io->paused)
        want |= UV_READABLE;
    if (io->tx.len > 0)
        want |= UV_WRITABLE;
    if (io->paused)
        want &= ~UV_DISCONNECT; /* it would come again and again: the end waits behind the data */
    if (want == 0)
        (void)uv_poll_stop(&io->poll);
    else
        (void)uv_poll_start(&io->poll, want, on_poll);
}

int fdio_new(struct fdio **out, struct uv_loop_s *loop, int fd, bool reads,
             const struct fdio_events *events, struct sw_err *err)
{
    struct fdio *io = sw_calloc(1, sizeof(*io));
    int r;

    r = uv_poll_init(loop, &io->poll, fd); /* also makes it non-blocking */
    if (r < 0) {
        (void)close(fd);
        sw_free(io);
        return sw_err_set(err, r, "watch descriptor: %s", uv_strerror(r));
    }
    io->poll.data = io;
    sw_list_init(&io->attachments);
    io->fd = fd;
    io->reads = reads;
    io->events = *events;
    watch(io);
    *out = io;
    return 0;
}

static struct attachment *attachment_at(const struct fdio *io, struct sw_list *l)
{
    return l != &io->attachments ? sw_list_entry(l, struct attachment, link) : NULL;
}

static void attachment_free(struct attachment *a)
{
    for (size_t i = 0; i < a->n; i++)
        (void)close(a->fds[i]);
    sw_list_del(&a->link);
    sw_free(a);
}

static void close_fds(struct fdio *io)
{
    sw_list_each_safe(l, &io->attachments) attachment_free(attachment_at(io, l));
}

static void release_if_unused(struct fdio *io)
{
    if (!io->dead || !io->poll_closed)
        return;
    sw_buf_fini(&io->tx);
    sw_free(io);
}

static void on_closed(uv_handle_t *handle)
{
    struct fdio *io = handle->data;

    io->poll_closed = true;
    release_if_unused(io);
}

/* The handle must be closed first. uv_close() removes the descriptor's number from the epoll set,
 * even for a stopped handle, and after close() that number may belong to another connection. */
static void close_descriptor(struct fdio *io)
{
    if (io->fd < 0)
        return;
    uv_close((uv_handle_t *)&io->poll, on_closed);
    (void)close(io->fd);
    io->fd = -1;
}

void fdio_free(struct fdio *io)
{
    if (io == NULL || io->dead)
        return;
    io->dead = true;
    close_descriptor(io);
    close_fds(io);
    release_if_unused(io);
}

static void finish(struct fdio *io, int status)
{
    if (io->ended || io->dead)
        return;
    io->ended = true;
    (void)uv_poll_stop(&io->poll);
    sw_buf_clear(&io->tx);
    close_fds(io);
    if (io->events.end != NULL)
        io->events.end(io, status, io->events.arg);
}

static void do_shut(struct fdio *io)
{
    if (shutdown(io->fd, SHUT_WR) == 0 || errno != ENOTSOCK)
        return;
    if (io->reads)
        return; /* a terminal has no half that could be closed */
    io->ended = true;
    close_descriptor(io);
}

/* Sends the bytes up to the next attachment, with the descriptors that belong to the first byte. */
static ssize_t send_some(struct fdio *io)
{
    struct attachment *first = attachment_at(io, io->attachments.next);
    bool with_fds = first != NULL && first->position == io->sent;
    const struct attachment *next = with_fds ? attachment_at(io, first->link.next) : first;
    size_t len = next != NULL ? (size_t)(next->position - io->sent) : io->tx.len;
    struct iovec iov = { io->tx.data, len };
    ssize_t n;

    if (with_fds) {
        n = sw_unix_send(io->fd, &iov, 1, first->fds, first->n);
        if (n > 0)
            attachment_free(first);
        return n;
    }
    n = send(io->fd, io->tx.data, len, MSG_NOSIGNAL);
    if (n < 0 && errno == ENOTSOCK)
        n = write(io->fd, io->tx.data, len);
    return n < 0 ? -errno : n;
}

/* Return: 0, or -errno when the descriptor is of no more use. */
static int flush(struct fdio *io)
{
    while (io->tx.len > 0) {
        ssize_t n = send_some(io);

        if (n == -EAGAIN || n == -EINTR)
            return 0;
        if (n < 0)
            return (int)n;
        io->sent += (size_t)n;
        sw_buf_consume(&io->tx, (size_t)n);
    }
    sw_buf_fini(&io->tx);
    if (io->shut)
        do_shut(io);
    return 0;
}

/* Return: 0, after taking @fds over; -ENOMEM. */
static int enqueue(struct fdio *io, const void *p, size_t len, const int *fds, size_t n_fds)
{
    uint64_t position = io->sent + io->tx.len;

    sw_buf_add(&io->tx, p, len);
    if (sw_buf_failed(&io->tx)) {
        io->tx.failed = false;
        return -ENOMEM;
    }
    if (n_fds > 0) {
        struct attachment *a = sw_malloc(sizeof(*a));

        *a = (struct attachment){ .position = position, .n = n_fds };
        memcpy(a->fds, fds, n_fds * sizeof(*fds));
        sw_list_push_back(&io->attachments, &a->link);
    }
    return 0;
}

int fdio_write(struct fdio *io, const void *p, size_t len, const int *fds, size_t n_fds,
               struct sw_err *err)
{
    int r = io->ended || io->shut || io->fd < 0 ? -EPIPE : enqueue(io, p, len, fds, n_fds);

    if (r < 0) {
        for (size_t i = 0; i < n_fds; i++)
            (void)close(fds[i]);
        return sw_err_errno(err, -r, "write");
    }
    if (flush(io) < 0)
        return 0; /* the end is told from the loop */
    watch(io);
    return 0;
}

size_t fdio_queued(const struct fdio *io)
{
    return io->tx.len;
}

void fdio_shutdown(struct fdio *io)
{
    if (io->shut || io->ended || io->fd < 0)
        return;
    io->shut = true;
    if (io->tx.len == 0)
        do_shut(io);
}

void fdio_pause(struct fdio *io, bool pause)
{
    if (io->paused == pause)
        return;
    io->paused = pause;
    watch(io);
}

int fdio_fd(const struct fdio *io)
{
    return io->fd;
}

static void read_some(struct fdio *io)
{
    SW_UNINITIALIZED uint8_t chunk[FDIO_CHUNK];
    ssize_t n = read(io->fd, chunk, sizeof(chunk));

    if (n > 0 && io->events.data != NULL)
        io->events.data(io, chunk, (size_t)n, io->events.arg);
    else if (n == 0 || (n < 0 && errno == EIO)) /* EIO: a terminal whose last user has gone */
        finish(io, 0);
    else if (n < 0 && errno != EAGAIN && errno != EINTR)
        finish(io, -errno);
}

static void on_poll(uv_poll_t *handle, int status, int events)
{
    struct fdio *io = handle->data;
    bool had = io->tx.len > 0;
    int r = 0;

    if (status < 0) {
        /* epoll reports errors of pipes and terminals this way; reading tells which */
        events = UV_READABLE | UV_DISCONNECT;
    }
    if (had && (events & UV_WRITABLE) != 0)
        r = flush(io);
    if (r < 0 && !io->reads) {
        finish(io, r);
        return;
    }
    if (r < 0) {
        sw_buf_clear(&io->tx); /* what it still says can be read */
        close_fds(io);
        io->shut = true;
    }
    if (io->fd < 0)
        return;
    if (io->reads && !io->paused && (events & (UV_READABLE | UV_DISCONNECT)) != 0) {
        read_some(io);
    } else if (!io->reads && (events & UV_DISCONNECT) != 0) {
        finish(io, -EPIPE);
    }
    if (io->dead || io->ended)
        return;
    if (had && io->tx.len == 0 && io->events.drained != NULL)
        io->events.drained(io, io->events.arg);
    watch(io);
}
