/* SPDX-License-Identifier: Apache-2.0
 *
 * The transport is always read, so a stream whose reader has stopped never delays another one. The
 * window limits what is buffered for it.
 *
 * OpenSSH leaves Nagle's algorithm on for sessions without a terminal, so the second of two small
 * writes waits for a round trip. Output that is of no use alone is therefore deferred until more
 * follows. */
#include "cli/client/mux.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/base/mem.h"
#include "cli/client/os.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define HEADER_BYTES 8u
#define DATA_MAX     (64u << 10)  /* bytes in one frame */
#define WINDOW_BYTES (2u << 20)   /* the same as that of an OpenSSH session */
#define OUTPUT_HIGH  (128u << 10) /* no stream is read while this much waits for the transport */
#define HEARTBEAT_NS SW_NS_PER_S  /* without other output */

enum frame_type { FRAME_OPEN = 1, FRAME_DATA, FRAME_WINDOW, FRAME_EOF, FRAME_CLOSE };

struct stream {
    uint32_t id;
    int fd;                /* -1: closed, to be removed */
    struct sw_buf pending; /* received; empty if all of it has been written to @fd */
    size_t written;        /* of @pending */
    size_t window;         /* bytes that may still be sent */
    size_t consumed;       /* bytes written to @fd since the last FRAME_WINDOW */
    bool sent_eof, received_eof, received_close;
};

struct mux {
    int in, out;
    mux_connect *on_connect;
    void *arg;
    struct sw_buf input, output;
    struct stream *streams;
    size_t n_streams;
    uint32_t last_id;
    size_t deferred;               /* @output is not written until it has more bytes than this */
    bool has_heartbeats;           /* in the client: it has received the first one */
    int64_t written_ns, polled_ns; /* monotonic */
    int64_t silence_ns;
};

struct mux *mux_new(int in, int out, mux_connect *on_connect, void *arg)
{
    struct mux *m = cli_alloc(sizeof(*m));

    *m = (struct mux){ .in = in, .out = out, .on_connect = on_connect, .arg = arg };
    m->written_ns = m->polled_ns = sw_mono_ns();
    return m;
}

static void close_stream(struct stream *s)
{
    sw_close_ptr(&s->fd);
    sw_buf_fini(&s->pending);
}

void mux_free(struct mux *m)
{
    if (m == NULL)
        return;
    for (size_t i = 0; i < m->n_streams; i++)
        close_stream(&m->streams[i]);
    sw_free(m->streams);
    sw_buf_fini(&m->input);
    sw_buf_fini(&m->output);
    sw_free(m);
}

static void append(struct sw_buf *b, const void *data, size_t len)
{
    sw_buf_add(b, data, len);
    if (sw_buf_failed(b))
        sw_out_of_memory();
}

static uint8_t *reserve(struct sw_buf *b, size_t len)
{
    return sw_allocated(sw_buf_reserve(b, len));
}

static void put_header(uint8_t *out, uint32_t id, enum frame_type type, size_t len)
{
    const uint32_t header[] = { htonl(id), htonl((uint32_t)type << 24 | (uint32_t)len) };

    memcpy(out, header, HEADER_BYTES);
}

static void append_header(struct sw_buf *b, uint32_t id, enum frame_type type, size_t len)
{
    put_header(reserve(b, HEADER_BYTES), id, type, len);
    sw_buf_commit(b, HEADER_BYTES);
}

static void send_header(struct mux *m, uint32_t id, enum frame_type type, size_t len)
{
    append_header(&m->output, id, type, len);
}

/* No stream has the ID 0. */
static void send_heartbeat(struct mux *m)
{
    send_header(m, 0, FRAME_WINDOW, 0);
}

static bool has_output(const struct mux *m)
{
    return m->output.len > m->deferred;
}

static bool would_block(ssize_t result)
{
    return result < 0 && (errno == EAGAIN || errno == EINTR);
}

/* ---- streams --------------------------------------------------------------------------------- */

static void add_stream(struct mux *m, uint32_t id, int fd)
{
    (void)os_set_flags(fd, O_NONBLOCK);
    sw_array_grow(m->streams, m->n_streams, 1);
    m->streams[m->n_streams++] = (struct stream){ .id = id, .fd = fd, .window = WINDOW_BYTES };
}

void mux_open(struct mux *m, int fd)
{
    add_stream(m, ++m->last_id, fd);
    send_header(m, m->last_id, FRAME_OPEN, 0);
    m->deferred += HEADER_BYTES; /* an HTTP client speaks first */
}

static struct stream *find_stream(const struct mux *m, uint32_t id)
{
    for (size_t i = 0; i < m->n_streams; i++)
        if (m->streams[i].id == id && m->streams[i].fd >= 0)
            return &m->streams[i];
    return NULL;
}

static void remove_closed_streams(struct mux *m)
{
    size_t kept = 0;

    for (size_t i = 0; i < m->n_streams; i++)
        if (m->streams[i].fd >= 0)
            m->streams[kept++] = m->streams[i];
    m->n_streams = kept;
}

/* The peer's EOF or close takes effect after the data that preceded it. */
static void finish_if_flushed(struct stream *s)
{
    if (s->pending.len == 0 && s->received_close)
        close_stream(s);
    else if (s->pending.len == 0 && s->received_eof)
        (void)shutdown(s->fd, SHUT_WR);
}

static void write_stream(struct mux *m, struct stream *s)
{
    const size_t left = s->pending.len - s->written;
    ssize_t n = send(s->fd, s->pending.data + s->written, left, MSG_NOSIGNAL);
    /* After an error, the data is dropped but the socket is still read: a daemon that refuses an
     * upload has sent the reason. */
    size_t done = n >= 0 ? (size_t)n : would_block(n) ? 0 : left;

    s->written += done;
    /* Moving the rest after each write would copy a full window many times. */
    if (s->written == s->pending.len || s->written >= WINDOW_BYTES) {
        sw_buf_consume(&s->pending, s->written);
        s->written = 0;
    }
    s->consumed += done;
    if (s->consumed >= WINDOW_BYTES / 8) {
        send_header(m, s->id, FRAME_WINDOW, s->consumed);
        s->consumed = 0;
    }
    finish_if_flushed(s);
}

static void read_stream(struct mux *m, struct stream *s)
{
    /* The data is received where it belongs, behind the room for its header. */
    uint8_t *frame = reserve(&m->output, HEADER_BYTES + DATA_MAX);
    ssize_t n = recv(s->fd, frame + HEADER_BYTES, s->window < DATA_MAX ? s->window : DATA_MAX, 0);

    if (n > 0 && !s->received_close) {
        s->window -= (size_t)n;
        put_header(frame, s->id, FRAME_DATA, (size_t)n);
        sw_buf_commit(&m->output, HEADER_BYTES + (size_t)n);
    } else if (n <= 0 && !would_block(n)) {
        s->sent_eof = true;
        send_header(m, s->id, FRAME_EOF, 0);
    }
}

static struct pollfd stream_events(const struct mux *m, const struct stream *s)
{
    bool reads = !s->sent_eof && s->window > 0 && m->output.len < OUTPUT_HIGH;
    short events = (short)((reads ? POLLIN : 0) | (s->pending.len > 0 ? POLLOUT : 0));

    /* POLLHUP cannot be masked, and matters only when everything has been read. */
    return (struct pollfd){ .fd = events != 0 || s->sent_eof ? s->fd : -1, .events = events };
}

/* macOS reports POLLHUP also if the peer has shut down only its sending side, and never for a
 * socket without requested events. There, a close is found when another event ends the wait. */
static bool can_send(int fd)
{
    const ssize_t n = send(fd, "", 0, MSG_NOSIGNAL);

    return n == 0 || would_block(n);
}

static void serve_stream(struct mux *m, struct stream *s, const struct pollfd *p)
{
    if ((p->events & POLLIN) && (p->revents & ~POLLOUT))
        read_stream(m, s);
    if (s->sent_eof && !can_send(s->fd)) {
        send_header(m, s->id, FRAME_CLOSE, 0);
        close_stream(s);
    } else if ((p->events & POLLOUT) && (p->revents & ~POLLIN)) {
        write_stream(m, s);
    }
}

/* ---- the transport --------------------------------------------------------------------------- */

static void accept_stream(struct mux *m, uint32_t id)
{
    int fd = m->on_connect(m->arg);

    if (fd >= 0)
        add_stream(m, id, fd);
    else
        send_header(m, id, FRAME_CLOSE, 0);
}

/* Return: false if the frame violates the protocol. */
static bool handle_frame(struct mux *m, uint32_t id, unsigned type, const uint8_t *data, size_t len)
{
    struct stream *s = find_stream(m, id);

    if (type == FRAME_OPEN && s == NULL && m->on_connect != NULL) {
        accept_stream(m, id);
        return true;
    }
    m->has_heartbeats |= id == 0;
    if (s == NULL) /* it was closed here while the frame was in transit */
        return type > FRAME_OPEN && type <= FRAME_CLOSE;
    switch (type) {
    case FRAME_DATA:
        append(&s->pending, data, len);
        return s->pending.len - s->written + s->consumed <= WINDOW_BYTES;
    case FRAME_WINDOW:
        s->window += len;
        return s->window <= WINDOW_BYTES;
    case FRAME_EOF:
        s->received_eof = true;
        break;
    case FRAME_CLOSE:
        s->received_close = true;
        s->window = WINDOW_BYTES; /* input is discarded from now on, so that no writer blocks */
        break;
    default:
        return false;
    }
    finish_if_flushed(s);
    return true;
}

static int handle_input(struct mux *m, struct sw_err *err)
{
    size_t at = 0;

    m->silence_ns = 0;
    while (m->input.len - at >= HEADER_BYTES) {
        uint32_t header[2], type, len, payload;

        memcpy(header, m->input.data + at, HEADER_BYTES);
        type = ntohl(header[1]) >> 24;
        len = ntohl(header[1]) & 0xffffff;
        payload = type == FRAME_DATA ? len : 0;
        if (payload <= DATA_MAX && m->input.len - at < HEADER_BYTES + payload)
            break;
        if (payload > DATA_MAX ||
            !handle_frame(m, ntohl(header[0]), type, m->input.data + at + HEADER_BYTES, len))
            return sw_err_set(err, SW_E_PROTOCOL, "invalid data in the SSH session");
        at += HEADER_BYTES + payload;
    }
    sw_buf_consume(&m->input, at);
    return 0;
}

static int read_transport(struct mux *m, struct sw_err *err)
{
    ssize_t n = read(m->in, reserve(&m->input, 2 * DATA_MAX), 2 * DATA_MAX);

    if (n <= 0)
        return would_block(n) ? 0 : MUX_ENDED;
    sw_buf_commit(&m->input, (size_t)n);
    return handle_input(m, err);
}

static int write_transport(struct mux *m)
{
    ssize_t n = write(m->out, m->output.data, m->output.len);

    if (n < 0)
        return would_block(n) ? 0 : MUX_ENDED;
    sw_buf_consume(&m->output, (size_t)n);
    m->deferred = 0;
    m->written_ns = sw_mono_ns();
    return 0;
}

/* Heartbeats come unasked, because a ping would wait behind an upload on a slow link. */
static void advance_time(struct mux *m)
{
    const int64_t now_ns = sw_mono_ns();

    /* The time for which this process was stopped says nothing about the peer. */
    m->silence_ns += SW_MIN(now_ns - m->polled_ns, HEARTBEAT_NS);
    m->polled_ns = now_ns;
    if (m->on_connect != NULL && !has_output(m) && now_ns - m->written_ns >= HEARTBEAT_NS)
        send_heartbeat(m);
}

int64_t mux_silence_ms(const struct mux *m)
{
    return m->has_heartbeats ? m->silence_ns / SW_NS_PER_MS : 0;
}

int mux_poll(struct mux *m, struct pollfd *others, size_t n_others, int timeout_ms,
             struct sw_err *err)
{
    size_t n = 2 + n_others + m->n_streams;
    SW_CLEANUP(sw_free_ptr) struct pollfd *fds = cli_alloc(n * sizeof(*fds));
    struct pollfd *streams = fds + 2 + n_others;
    int r = 0;

    fds[0] = (struct pollfd){ .fd = m->in, .events = POLLIN };
    fds[1] = (struct pollfd){ .fd = has_output(m) ? m->out : -1, .events = POLLOUT };
    for (size_t i = 0; i < n_others; i++)
        fds[2 + i] = (struct pollfd){ .fd = others[i].fd, .events = others[i].events };
    for (size_t i = 0; i < m->n_streams; i++)
        streams[i] = stream_events(m, &m->streams[i]);
    if (poll(fds, (nfds_t)n, timeout_ms) < 0 && errno != EINTR)
        return sw_err_errno(err, errno, "poll");
    for (size_t i = 0; i < n_others; i++)
        others[i].revents = fds[2 + i].revents;
    for (size_t i = 0; i < m->n_streams; i++)
        serve_stream(m, &m->streams[i], &streams[i]);
    advance_time(m);
    if (fds[0].revents != 0)
        r = read_transport(m, err);
    remove_closed_streams(m);
    return r == 0 && has_output(m) ? write_transport(m) : r;
}

/* ---- the start of a session ------------------------------------------------------------------ */

void mux_request(struct sw_buf *out, const void *data, size_t len)
{
    append(out, MUX_REQUEST, strlen(MUX_REQUEST));
    if (len == 0)
        return;
    append_header(out, 1, FRAME_OPEN, 0);
    append_header(out, 1, FRAME_DATA, len);
    append(out, data, len);
}

void mux_respond(struct mux *m, const char *text)
{
    append(&m->output, text, strlen(text));
    append(&m->output, MUX_RESPONSE, strlen(MUX_RESPONSE));
    send_heartbeat(m);
    if (poll(&(struct pollfd){ .fd = m->in, .events = POLLIN }, 1, 0) > 0)
        m->deferred = m->output.len; /* the client has not waited for it */
}

int mux_open_first(struct mux *m, int fd, size_t len, const struct sw_buf *received,
                   struct sw_err *err)
{
    if (len == 0) {
        mux_open(m, fd);
    } else {
        add_stream(m, ++m->last_id, fd);
        m->streams[0].window -= len;
    }
    append(&m->input, sw_buf_str(received), received->len);
    return handle_input(m, err);
}
