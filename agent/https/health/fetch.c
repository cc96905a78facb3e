/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/health/fetch.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#include "agent/net/net_https.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/hostport.h"
#include "common/io/run.h"
#include "common/rules/https/health.h"

#define FETCH_MS       3000
#define CONNECT_MS     1500 /* allows for one lost SYN */
#define RESPONSE_BYTES 2048
#define REQUEST        "GET " SW_HEALTH_PATH " HTTP/1.0\r\n\r\n"

static int wait_for(int fd, short events, int64_t deadline_ms, struct sw_err *err)
{
    struct pollfd p = { .fd = fd, .events = events };
    int n;

    do
        n = poll(&p, 1, (int)SW_MAX(deadline_ms - sw_mono_ms(), 0));
    while (n < 0 && errno == EINTR);
    return n > 0 ? 0 : sw_err_set(err, SW_E_DEADLINE, "no answer in time");
}

/* The routing mesh masquerades the loopback address, and no proxy then expects a PROXY header. */
static int bind_source(int fd, struct health_target to)
{
    struct sockaddr_storage sa;
    struct sw_ip loopback;

    if (to.is_task)
        return net_ingress_bind(fd);
    (void)sw_ip_parse(to.ip.len == 4 ? "127.0.0.1" : "::1", &loopback);
    return bind(fd, (const struct sockaddr *)&sa, sw_ip_sockaddr(loopback, 0, &sa));
}

/* Return: a connected, non-blocking socket; a negative error. */
static int open_connection(struct health_target to, int64_t deadline_ms, struct sw_err *err)
{
    struct sockaddr_storage sa;
    const socklen_t sa_len = sw_ip_sockaddr(to.ip, to.port, &sa);
    SW_CLEANUP(sw_close_ptr)
    int fd = socket(sa.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    socklen_t len = sizeof(int);
    int error = 0;

    if (fd < 0 || bind_source(fd, to) < 0)
        return sw_err_set(err, SW_E_INTERNAL, "cannot prepare a socket: %s", strerror(errno));
    if (connect(fd, (const struct sockaddr *)&sa, sa_len) < 0 && errno != EINPROGRESS)
        return sw_err_errno(err, errno, "connect");
    if (wait_for(fd, POLLOUT, deadline_ms, err) < 0)
        return err->code;
    (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len);
    return error == 0 ? sw_steal_fd(&fd) : sw_err_errno(err, error, "connect");
}

int health_connect(struct health_target to, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = open_connection(to, sw_mono_ms() + CONNECT_MS, err);

    return fd < 0 ? fd : 0;
}

static int fetch_plain(int fd, int64_t deadline_ms, struct sw_err *err)
{
    char text[RESPONSE_BYTES + 1] = "";
    size_t len = 0;

    if (send(fd, REQUEST, strlen(REQUEST), MSG_NOSIGNAL) < 0)
        return sw_err_errno(err, errno, "send the request");
    while (len < RESPONSE_BYTES) {
        ssize_t n;

        if (wait_for(fd, POLLIN, deadline_ms, err) < 0)
            return err->code;
        n = recv(fd, text + len, RESPONSE_BYTES - len, 0);
        if (n <= 0)
            break;
        len += (size_t)n;
    }
    return health_response_parse(text, err);
}

/* swarmd has no TLS code, and must not run any on the bytes of an unknown server. */
static int fetch_tls(int fd, const char *program, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    const char *const argv[] = { program, "--request", (REQUEST), NULL };
    const struct sw_run_options run = { .argv = argv,
                                        .input_fd = fd,
                                        .output = &output,
                                        .max_bytes = RESPONSE_BYTES,
                                        .timeout_ms = FETCH_MS };
    struct sw_err why;
    const int r = sw_run(&run, &why);

    if (r == 0 || r == -EFBIG)
        return health_response_parse(sw_buf_str(&output), err);
    if (r == SW_E_DEADLINE)
        return sw_err_set(err, r, "no answer in time");
    if (r == SW_HEALTH_TLS_REFUSED)
        return sw_err_set(err, SW_E_PROTOCOL, "the TLS handshake has failed");
    return r < 0 ? sw_err_set(err, SW_E_INTERNAL, "%s", why.msg)
                 : sw_err_set(err, SW_E_INTERNAL, "%s has ended with status %d", program, r);
}

int health_fetch(struct health_target to, const char *tls_program, struct sw_err *err)
{
    const int64_t deadline_ms = sw_mono_ms() + FETCH_MS;
    SW_CLEANUP(sw_close_ptr) int fd = open_connection(to, deadline_ms, err);

    if (fd < 0)
        return fd;
    return tls_program != NULL ? fetch_tls(fd, tls_program, err)
                               : fetch_plain(fd, deadline_ms, err);
}
