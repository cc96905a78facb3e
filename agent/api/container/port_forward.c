/* SPDX-License-Identifier: Apache-2.0
 * port_forward.c - each request is one connection, with the framing of common/io/chunks.h.
 *
 *   OPENING --socket created--> CONNECTING --connected--> RELAYING --> CLOSING
 *       \---------------------------\-- error, deadline, client gone --^
 *
 * The socket is created in the container's network namespace, so nothing runs in the container. */

#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <string.h>

#include <uv.h>

#include "agent/api/api_priv.h"
#include "agent/net/netlink/ns.h"
#include "agent/net/netlink/sock_diag.h"
#include "common/base/alloc.h"
#include "common/io/chunks.h"
#include "common/io/hostport.h"
#include "common/io/timer.h"
#include "common/io/work.h"

#define CONNECT_MS 10000
#define WATCH_MS   1000 /* between checks that the container still runs */

enum forward_state { OPENING, CONNECTING, RELAYING, CLOSING, FORWARD_STATES };

static const struct sw_state forward_states[] = {
    [OPENING] = { "opening", SW_BIT(CONNECTING) | SW_BIT(CLOSING) },
    [CONNECTING] = { "connecting", SW_BIT(RELAYING) | SW_BIT(CLOSING) },
    [RELAYING] = { "relaying", SW_BIT(CLOSING) },
    [CLOSING] = { "closing", 0 },
};
static_assert(SW_ARRAY_LEN(forward_states) == FORWARD_STATES, "one row per state");

struct target { /* in OPENING, it belongs to a worker thread */
    int ns, fd;
    uint16_t port;
    struct sw_ip address;
    struct sw_err err;
};

struct forward {
    enum forward_state state;
    struct http_request *req;
    pid_t pid; /* of the container; 0 for the visualizer */
    struct target target;
    union uv_any_handle socket;
    uv_connect_t connecting;
    uv_write_t writing;
    uint8_t *input; /* of @writing; the client is not read meanwhile */
    struct sw_chunks chunks;
    struct sw_timer timer;
    bool input_failed, output_ended;
};

static void forward_go(struct forward *f, enum forward_state next)
{
    assert(forward_states[f->state].next & SW_BIT(next));
    f->state = next;
}

static void on_closed(uv_handle_t *handle)
{
    sw_free(handle->data);
}

static int socket_fd(const struct forward *f)
{
    int fd = -1;

    (void)uv_fileno(&f->socket.handle, &fd);
    return fd;
}

/* The caller finishes the request. A server must not take incomplete input for the whole, so it gets
 * a reset. */
static void forward_close(struct forward *f)
{
    static const struct linger reset = { .l_onoff = 1 };

    forward_go(f, CLOSING);
    if (f->chunks.ends == 0 || f->input != NULL)
        (void)setsockopt(socket_fd(f), SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
    sw_timer_fini(&f->timer);
    uv_close(&f->socket.handle, on_closed);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    forward_close(arg);
    http_abort(req);
}

/* ---- relaying -------------------------------------------------------------------------------- */

static void end_relay(struct forward *f)
{
    forward_close(f);
    http_stream_end(f->req);
}

/* After a failed write, the server's last output is still passed on. */
static void after_input(struct forward *f)
{
    if (f->chunks.ends > 0)
        (void)shutdown(socket_fd(f), SHUT_WR);
    if (f->chunks.ends > 1 || (f->input_failed && f->output_ended))
        end_relay(f);
}

static void on_written(uv_write_t *writing, int status)
{
    struct forward *f = sw_container_of(writing, struct forward, writing);

    sw_free(sw_steal(f->input));
    f->input_failed |= status < 0;
    if (f->state == RELAYING)
        after_input(f);
    if (f->state == RELAYING)
        http_body_resume(f->req);
}

static void on_input(struct http_request *req, const void *data, size_t len, void *arg)
{
    struct forward *f = arg;
    uv_buf_t buf;

    if (len == 0) {
        on_client_gone(req, f);
        return;
    }
    assert(f->input == NULL);
    f->input = memcpy(sw_malloc(len), data, len);
    buf = uv_buf_init((char *)f->input, (unsigned)sw_chunks_decode(&f->chunks, f->input, len));
    if (buf.len > 0 && uv_write(&f->writing, &f->socket.stream, &buf, 1, on_written) == 0) {
        http_body_pause(req);
        return;
    }
    sw_free(sw_steal(f->input));
    f->input_failed |= buf.len > 0;
    after_input(f);
}

static uint8_t output[64 << 10]; /* one loop thread; consumed before the next read */

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    (void)handle;
    (void)suggested;
    *buf = uv_buf_init((char *)output + SW_CHUNK_HEADER, sizeof(output) - SW_CHUNK_HEADER);
}

/* libuv reports a reset as EOF if it comes with the last data, or if a write has taken the error. */
static bool was_reset(const struct forward *f)
{
    int error = 0;
    socklen_t len = sizeof(error);

    (void)getsockopt(socket_fd(f), SOL_SOCKET, SO_ERROR, &error, &len);
    return error != 0 || f->input_failed;
}

static void on_output(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct forward *f = stream->data;
    const uint32_t len = n > 0 ? (uint32_t)n : 0;

    (void)buf;
    if (n == 0)
        return;
    if (n < 0 && (n != UV_EOF || was_reset(f))) {
        end_relay(f);
        return;
    }
    f->output_ended = n == UV_EOF;
    sw_chunk_header(output, len);
    if (http_stream_write(f->req, output, SW_CHUNK_HEADER + len) > HTTP_STREAM_HIGH)
        (void)uv_read_stop(stream);
}

static void read_output(struct http_request *req, void *arg)
{
    struct forward *f = arg;

    (void)req;
    if (!f->output_ended)
        (void)uv_read_start(&f->socket.stream, on_alloc, on_output);
}

/* ---- connecting ------------------------------------------------------------------------------ */

static bool is_check(const struct http_request *req)
{
    return http_query_bool(req, "check", false);
}

static void fail_connect(struct forward *f, const char *reason)
{
    forward_close(f);
    if (f->pid != 0)
        http_reply_error(f->req, 502, "cannot connect to port %u of %s: %s", f->target.port,
                         http_arg(f->req, "id"), reason);
    else
        http_reply_error(f->req, 503,
                         "cannot connect to the visualizer of this manager: %s; check "
                         "\"visualizer-addr\" in its swarmd.conf, and its log",
                         reason);
}

static void on_timer(void *arg)
{
    struct forward *f = arg;

    if (f->state == CONNECTING)
        fail_connect(f, uv_strerror(UV_ETIMEDOUT));
    else if (f->pid != 0 && kill(f->pid, 0) < 0 && errno == ESRCH)
        end_relay(f); /* the socket would keep the container's network namespace in existence */
    else
        sw_timer_start(&f->timer, WATCH_MS);
}

static void on_connected(uv_connect_t *connecting, int status)
{
    struct forward *f = sw_container_of(connecting, struct forward, connecting);

    if (f->state != CONNECTING)
        return;
    if (status < 0) {
        fail_connect(f, uv_strerror(status));
    } else if (is_check(f->req) || http_is_gone(f->req)) {
        forward_close(f);
        http_reply_empty(f->req, 204);
    } else {
        forward_go(f, RELAYING);
        sw_timer_start(&f->timer, WATCH_MS);
        http_on_close(f->req, on_client_gone, f);
        http_hijack(f->req, "application/vnd.docker.raw-stream");
        http_on_drain(f->req, read_output, f);
        http_on_body(f->req, on_input, f);
        read_output(f->req, f);
    }
}

/* A server may listen only on one of the container's addresses, or only with IPv6. Linux connects to
 * the loopback address in place of the unspecified one. */
static void on_listener(void *arg, const struct sock_diag_listener *l)
{
    struct target *t = arg;

    if (t->address.len == 0 || l->addr.len < t->address.len)
        t->address = l->addr;
}

/* Runs on a worker thread. syscalls: setns */
static void open_socket(void *arg)
{
    struct target *t = &((struct forward *)arg)->target;
    SW_CLEANUP(sw_close_ptr) int home = ns_open_self(&t->err);
    struct sw_err ignored; /* a kernel without sock_diag(7) */

    if (home < 0 || ns_enter(t->ns, &t->err) < 0)
        return;
    (void)sock_diag_listeners(IPPROTO_TCP, t->port, t->port, on_listener, t, &ignored);
    if (t->address.len == 0)
        t->address = sw_ip4(INADDR_LOOPBACK);
    t->fd = socket(t->address.len == 4 ? AF_INET : AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (t->fd < 0)
        (void)sw_err_errno(&t->err, errno, "create a socket");
    ns_leave(home);
}

static void on_socket_opened(void *arg)
{
    struct forward *f = arg;
    struct sockaddr_storage address;
    int r;

    sw_close_ptr(&f->target.ns);
    if (f->target.fd < 0) {
        fail_connect(f, f->target.err.msg);
        return;
    }
    forward_go(f, CONNECTING);
    sw_timer_start(&f->timer, CONNECT_MS);
    (void)sw_ip_sockaddr(f->target.address, f->target.port, &address);
    r = uv_tcp_open(&f->socket.tcp, f->target.fd);
    if (r < 0)
        sw_close_ptr(&f->target.fd);
    else
        r = uv_tcp_connect(&f->connecting, &f->socket.tcp, (struct sockaddr *)&address,
                           on_connected);
    if (r < 0)
        fail_connect(f, uv_strerror(r));
}

/* ---- routes ---------------------------------------------------------------------------------- */

/* The caller initializes the socket. */
static struct forward *forward_new(struct http_request *req, const struct agent_api *a)
{
    struct forward *f = sw_calloc(1, sizeof(*f));

    f->req = req;
    f->socket.handle.data = f;
    sw_timer_init(&f->timer, a->loop, on_timer, f);
    return f;
}

/* Return: the PID of the container's first process; < 0. */
static int find_target(const struct http_request *req, const struct agent_api *a,
                       struct target *out, struct sw_err *err)
{
    struct container_ref c;
    int64_t port;
    pid_t pid;

    if (http_query_int(req, "port", 0, &port, err) < 0 || port < 1 || port > UINT16_MAX)
        return sw_err_set(err, SW_E_INVALID, "port must be a number between 1 and 65535");
    if (!is_check(req) && !http_wants_upgrade(req))
        return sw_err_set(err, SW_E_INVALID, "the request needs the header \"Upgrade: tcp\"");
    if (api_container_find(a, http_arg(req, "id"), &c, err) < 0)
        return err->code;
    pid = c.container != NULL ? container_pid(c.container) : 0;
    out->port = (uint16_t)port;
    out->ns = pid > 0 ? ns_open_pid(pid, err) : -ENOENT;
    if (out->ns == -ENOENT)
        return sw_err_set(err, SW_E_CONFLICT, "container %s is not running", c.name + 1);
    return out->ns < 0 ? out->ns : pid;
}

static void on_container(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct target target = { .ns = -1, .fd = -1 };
    struct sw_err err;
    const int pid = find_target(req, a, &target, &err);

    if (pid < 0) {
        http_reply_err(req, &err);
    } else if (is_check(req)) { /* a server would log or count an unused connection */
        sw_close_ptr(&target.ns);
        http_reply_empty(req, 204);
    } else {
        struct forward *f = forward_new(req, a);

        f->pid = pid;
        f->target = target;
        (void)uv_tcp_init(a->loop, &f->socket.tcp);
        (void)uv_tcp_nodelay(&f->socket.tcp, 1);
        (void)sw_work_queue(a->loop, SW_WORK_SHORT, open_socket, on_socket_opened, f);
    }
}

/* It uses the visualizer's Unix socket, because a published port can hide its TCP port. */
static void on_visualizer(struct http_request *req, void *arg)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    const struct agent_api *a = arg;
    struct http_daemon manager;
    struct sw_err err;
    struct forward *f;

    if (!api_manager(a, &manager, &err)) {
        http_reply_err(req, &err);
        return;
    }
    path = sw_asprintf(
        "%.*s/%s.sock", (int)(strrchr(manager.socket_path, '/') - manager.socket_path),
        manager.socket_path, http_query_bool(req, "full", false) ? "page-full" : "visualizer");
    f = forward_new(req, a);
    forward_go(f, CONNECTING);
    (void)uv_pipe_init(a->loop, &f->socket.pipe, 0);
    uv_pipe_connect(&f->connecting, &f->socket.pipe, path, on_connected); /* it never waits */
}

static const struct http_route routes[] = {
    { "POST", "/containers/{id:.*}/forward", on_container, HTTP_BODY_WHOLE, 0 },
    { "POST", "/visualizer/forward", on_visualizer, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_port_forward = { routes, SW_ARRAY_LEN(routes) };
