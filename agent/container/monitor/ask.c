/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/monitor/ask.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/container/ctr_priv.h"
#include "agent/net/net_https.h"
#include "agent/net/netlink/ns.h"
#include "agent/net/netlink/sock_diag.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/http/status_line.h"
#include "common/io/run.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "common/rules/service/answer.h"

#define REQUEST_VARIABLE "SWARM_CHECK_REQUEST"

constexpr int TIMEOUT_MS = 60000;
constexpr int SLICE_MS = 100;  /* between two looks for a cancellation */
constexpr int CLOSE_MS = 10;   /* in which most servers close a connection that has sent nothing */
constexpr int DISCARD_MS = 50; /* for the rest of a response, so that the server logs no reset */
constexpr size_t HEAD_BYTES = 16384;

struct ctr_ask {
    struct sw_work *work; /* these three are for the loop only */
    void (*done)(void *arg, uint32_t status);
    void *arg;

    atomic_bool is_canceled;
    int pid;
    uint16_t port;
    bool via_ingress;
    uint32_t addrs[NET_IFACE_MAX];
    size_t n_addrs;
    char *request, *tls_program, *server_name;
    int64_t deadline_ms; /* monotonic */
    uint32_t status;
};

/* ---- on the thread --------------------------------------------------------------------------- */

static bool is_over(const struct ctr_ask *a)
{
    return atomic_load(&a->is_canceled) || sw_mono_ms() >= a->deadline_ms;
}

static bool is_ready(int fd, short events, int timeout_ms)
{
    return poll(&(struct pollfd){ .fd = fd, .events = events }, 1, timeout_ms) > 0;
}

static bool wait_for(const struct ctr_ask *a, int fd, short events)
{
    while (!is_over(a)) {
        if (is_ready(fd, events, SLICE_MS))
            return true;
    }
    return false;
}

/* syscalls: setns */
static int open_socket(const struct ctr_ask *a, int ns, int home, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    int error;

    if (!a->via_ingress && ns_enter(ns, err) < 0)
        return err->code;
    fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    error = fd < 0 || (a->via_ingress && net_ingress_bind(fd) < 0) ? errno : 0;
    if (!a->via_ingress)
        ns_leave(home);
    return error == 0 ? sw_steal_fd(&fd) : sw_err_errno(err, error, "open a socket");
}

/* Return: 0 or an errno. */
static int connect_to(const struct ctr_ask *a, int fd, uint32_t addr)
{
    const struct sockaddr_in to = { .sin_family = AF_INET,
                                    .sin_port = htons(a->port),
                                    .sin_addr.s_addr = htonl(addr) };
    socklen_t len = sizeof(int);
    int error = ETIMEDOUT;

    if (connect(fd, (const struct sockaddr *)&to, sizeof(to)) < 0 && errno != EINPROGRESS)
        return errno;
    if (wait_for(a, fd, POLLOUT))
        (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len);
    return error;
}

static struct sockaddr_in own_address(int fd)
{
    struct sockaddr_in own = { 0 };
    socklen_t len = sizeof(own);

    (void)getsockname(fd, (struct sockaddr *)&own, &len);
    return own;
}

struct connection {
    uint16_t local_port, peer_port;
    bool is_accepted;
};

static bool on_connection(void *arg, const struct sock_diag_conn *c)
{
    struct connection *own = arg;

    own->is_accepted |=
        c->local_port == own->local_port && c->peer_port == own->peer_port && c->has_file;
    return false;
}

/* The kernel completes the handshake for a program that hangs. Only one that has accepted the connection sends or closes,
 * and one that does neither has a file for the socket. Closing the listening socket resets the connection instead. */
static uint32_t await_accept(const struct ctr_ask *a, int fd, int ns, int home)
{
    struct connection own = { .local_port = a->port, .peer_port = ntohs(own_address(fd).sin_port) };
    struct sw_err ignored;
    char byte;

    (void)shutdown(fd, SHUT_WR);
    for (int slice_ms = CLOSE_MS; !own.is_accepted && !is_over(a); slice_ms = SLICE_MS) {
        if (is_ready(fd, POLLIN, slice_ms))
            return recv(fd, &byte, 1, 0) >= 0 ? SW_ANSWER_ACCEPTED : SW_ANSWER_NONE;
        (void)sock_diag_visit(ns, home, on_connection, &own, &ignored);
    }
    return own.is_accepted ? SW_ANSWER_ACCEPTED : SW_ANSWER_NONE;
}

static void discard_rest(int fd)
{
    const int64_t until_ms = sw_mono_ms() + DISCARD_MS;
    char bytes[HEAD_BYTES];
    int64_t left_ms;

    while ((left_ms = until_ms - sw_mono_ms()) > 0 && is_ready(fd, POLLIN, (int)left_ms) &&
           recv(fd, bytes, sizeof(bytes), 0) > 0)
        continue;
}

static uint32_t exchange(const struct ctr_ask *a, int fd, const char *request)
{
    char text[HEAD_BYTES + 1];
    size_t len = 0;
    int status = 0;

    /* The send buffer of a new socket has room for it. */
    if (send(fd, request, strlen(request), MSG_NOSIGNAL) < 0)
        return SW_ANSWER_NOT_HTTP;
    while (status == 0 && len < HEAD_BYTES) {
        ssize_t n;

        if (!wait_for(a, fd, POLLIN))
            return SW_ANSWER_NONE;
        n = recv(fd, text + len, HEAD_BYTES - len, 0);
        if (n <= 0)
            break;
        len += (size_t)n;
        text[len] = '\0';
        status = http_final_status(text);
    }
    discard_rest(fd);
    return status > 0 ? (uint32_t)status : SW_ANSWER_NOT_HTTP;
}

/* Return: @entry and our own environment. Release only the array, with sw_free(). */
static const char **environment_with(const char *entry)
{
    const char **env;
    size_t n = 0;

    while (environ[n] != nullptr)
        n++;
    env = sw_calloc(n + 2, sizeof(*env));
    env[0] = entry;
    for (size_t i = 0; i < n; i++)
        env[i + 1] = environ[i];
    return env;
}

/* swarmd has no TLS code, and must not run any on the bytes of a container. A header field of the request can have a token,
 * and every user can read the arguments of a process. */
static uint32_t exchange_with_tls(const struct ctr_ask *a, int fd, const char *request)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *entry = sw_asprintf(REQUEST_VARIABLE "=%s", request);
    SW_CLEANUP(sw_free_ptr) const char **env = environment_with(entry);
    const char *const argv[] = { a->tls_program,  "--request-env", REQUEST_VARIABLE,
                                 "--server-name", a->server_name,  nullptr };
    const struct sw_run_options run = { .argv = argv,
                                        .env = env,
                                        .input_fd = fd,
                                        .output = &output,
                                        .max_bytes = HEAD_BYTES,
                                        .timeout_ms = TIMEOUT_MS };
    struct sw_err ignored;
    const int r = sw_run(&run, &ignored);
    const int status = http_final_status(sw_buf_str(&output));

    if (status > 0)
        return (uint32_t)status;
    return r < 0 ? SW_ANSWER_NONE : SW_ANSWER_NOT_HTTP;
}

static uint32_t send_request(const struct ctr_ask *a, int fd)
{
    const struct sw_ip_text own = sw_ip4_text(ntohl(own_address(fd).sin_addr.s_addr));
    SW_CLEANUP(sw_free_ptr)
    char *request =
        sw_asprintf("%sX-Forwarded-For: %s\r\nX-Real-IP: %s\r\n\r\n", a->request, own.s, own.s);

    return a->tls_program != nullptr ? exchange_with_tls(a, fd, request) : exchange(a, fd, request);
}

static int run(void *data, struct sw_err *err)
{
    struct ctr_ask *a = data;
    SW_CLEANUP(sw_close_ptr) int home = ns_open_self(err);
    SW_CLEANUP(sw_close_ptr) int ns = ns_open_pid(a->pid, err);

    if (home < 0 || ns < 0 || ns_foreign(ns, err) < 0)
        return err->code;
    a->status = SW_ANSWER_REFUSED;
    for (size_t i = 0; i < a->n_addrs && a->status == SW_ANSWER_REFUSED; i++) {
        SW_CLEANUP(sw_close_ptr) int fd = open_socket(a, ns, home, err);
        int error;

        if (fd < 0)
            return fd;
        error = connect_to(a, fd, a->addrs[i]);
        if (error == 0)
            a->status = a->request != nullptr ? send_request(a, fd) : await_accept(a, fd, ns, home);
        else if (error != ECONNREFUSED)
            a->status = SW_ANSWER_NONE;
    }
    return 0;
}

static void ask_free(void *data)
{
    struct ctr_ask *a = data;

    sw_free(a->request);
    sw_free(a->tls_program);
    sw_free(a->server_name);
    sw_free(a);
}

/* ---- on the loop ----------------------------------------------------------------------------- */

static void on_done(void *, void *data, const struct sw_err *err)
{
    const struct ctr_ask *a = data;

    if (err != nullptr) /* usually because the process has just exited */
        log_debug("cannot connect to a container pid=%d error=%s", a->pid, err->msg);
    a->done(a->arg, err == nullptr ? a->status : SW_ANSWER_NONE);
}

struct ctr_ask *ctr_ask(const struct ctr *ctr, const struct ctr_question *q,
                        void (*done)(void *arg, uint32_t status), void *arg)
{
    const struct net_result *net = net_result_of(ctr->table->o.net, ctr->id);
    struct ctr_ask *a = sw_calloc(1, sizeof(*a));
    const struct sw_work_ops ops = {
        .work = run, .done = on_done, .free = ask_free, .data = a, .what = "ask a container"
    };
    struct sw_err ignored;

    a->done = done;
    a->arg = arg;
    a->pid = ctr->pid;
    a->port = q->port;
    a->via_ingress = q->via_ingress;
    a->request = q->request != nullptr ? sw_strdup(q->request) : nullptr;
    a->tls_program = q->tls_program != nullptr ? sw_strdup(q->tls_program) : nullptr;
    a->server_name = q->tls_program != nullptr ? sw_strdup(q->server_name) : nullptr;
    a->deadline_ms = sw_mono_ms() + TIMEOUT_MS;
    for (size_t i = 0; net != nullptr && i < net->n_ifaces; i++) {
        if (net->ifaces[i].ingress == q->via_ingress && net->ifaces[i].addr != 0)
            a->addrs[a->n_addrs++] = net->ifaces[i].addr;
    }
    if (a->n_addrs > 0 && sw_work_start(&a->work, ctr->table->o.loop, &ops, &ignored) == 0)
        return a;
    ask_free(a);
    return nullptr;
}

void ctr_ask_cancel(struct ctr_ask *a)
{
    if (a == nullptr)
        return;
    atomic_store(&a->is_canceled, true);
    sw_work_abandon(a->work);
}
