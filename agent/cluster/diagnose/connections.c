/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/cluster/diagnose/job.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/hostport.h"
#include "proto/pb.h"

#define CONNECT_MS 2500 /* allows for one lost SYN, which is repeated after a second (RFC 6298) */
#define UNRESOLVED (-1)

struct connections {
    Swarm__V1__DiagnoseRequest *request;
    size_t n;
    int errors[CONNECTIONS_MAX]; /* an errno, UNRESOLVED, or 0 if the port is open */
};

static void connections_free(void *data)
{
    struct connections *c = data;

    pb_free(c->request);
    sw_free(c);
}

/* Sets @error to the result so far. Return: the socket if the connection is in progress, or -1. */
static int begin_connect(const char *addr, int *error)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct addrinfo *found;
    struct sw_hostport to;
    struct sw_err ignored;
    char port[8];
    int fd;

    *error = UNRESOLVED;
    if (sw_hostport_parse(addr, 0, &to, &ignored) < 0)
        return -1;
    (void)snprintf(port, sizeof(port), "%u", to.port);
    if (getaddrinfo(to.host, port, &hints, &found) != 0)
        return -1;
    fd = socket(found->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    *error = fd < 0 || connect(fd, found->ai_addr, found->ai_addrlen) < 0 ? errno : 0;
    freeaddrinfo(found);
    if (*error != EINPROGRESS) {
        sw_close_ptr(&fd);
        return -1;
    }
    *error = ETIMEDOUT;
    return fd;
}

static int connect_all(void *data, struct sw_err *err)
{
    struct connections *c = data;
    struct pollfd fds[CONNECTIONS_MAX];
    size_t pending = 0;
    int64_t left_ms;
    int64_t end_ns;

    (void)err;
    for (size_t i = 0; i < c->n; i++) {
        fds[i] = (struct pollfd){ .fd = begin_connect(c->request->targets[i]->addr, &c->errors[i]),
                                  .events = POLLOUT };
        pending += fds[i].fd >= 0;
    }
    end_ns = sw_mono_ns() + CONNECT_MS * SW_NS_PER_MS;
    while (pending > 0 && (left_ms = (end_ns - sw_mono_ns()) / SW_NS_PER_MS) > 0) {
        if (poll(fds, c->n, (int)left_ms) <= 0)
            continue;
        for (size_t i = 0; i < c->n; i++) {
            socklen_t len = sizeof(c->errors[i]);

            if (fds[i].revents == 0)
                continue;
            (void)getsockopt(fds[i].fd, SOL_SOCKET, SO_ERROR, &c->errors[i], &len);
            (void)close(fds[i].fd);
            fds[i].fd = -1;
            pending--;
        }
    }
    for (size_t i = 0; i < c->n; i++)
        sw_close_ptr(&fds[i].fd);
    return 0;
}

static const char *result_text(int error)
{
    switch (error) {
    case 0:
        return "open";
    case ECONNREFUSED:
        return "refused";
    case ETIMEDOUT:
        return "timeout";
    case UNRESOLVED:
        return "unresolved";
    case EHOSTUNREACH:
    case ENETUNREACH:
    case EACCES:
    case EPERM:
        return "unreachable";
    default: /* a local error, such as EMFILE, which says nothing about the target */
        return "untested";
    }
}

static json_t *connections_json(void *data)
{
    const struct connections *c = data;
    json_t *list = json_array();

    for (size_t i = 0; i < c->n; i++) {
        const Swarm__V1__DiagnoseTarget *t = c->request->targets[i];

        (void)json_array_append_new(list,
                                    json_pack("{s:o,s:o,s:b,s:s}", "Addr", diagnosis_text(t->addr),
                                              "NodeID", diagnosis_text(t->node_id), "Manager",
                                              t->manager, "Result", result_text(c->errors[i])));
    }
    return json_pack("{s:o}", "Targets", list);
}

struct part_job connections_job(const Swarm__V1__DiagnoseRequest *request)
{
    struct connections *c = sw_calloc(1, sizeof(*c));

    c->request = pb_clone(request);
    c->n = SW_MIN(request->n_targets, (size_t)CONNECTIONS_MAX);
    return (struct part_job){ connect_all, connections_json, connections_free, c,
                              "connect to other nodes" };
}
