/* SPDX-License-Identifier: Apache-2.0
 * main.c - swarm-tls: load the certificate files as root, drop privileges, and accept connections.
 *
 * There is one thread. Standard input is the control socket to swarmd (protocol.h), and the program
 * exits when swarmd closes it. */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include "agent/api/tls/confine.h"
#include "agent/api/tls/conn.h"
#include "agent/api/tls/files.h"
#include "agent/api/tls/protocol.h"
#include "agent/api/tls/request.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/base/version.h"
#include "common/conf/program.h"
#include "common/confine/confine.h"
#include "common/io/unixsock.h"
#include "common/log/log.h"

#define BURST 16 /* connections accepted per callback, so that others are not starved */

struct options {
    struct tls_files files;
    const char *request, *request_env, *server_name;
    int64_t sockets;
    int64_t log_level;
};

static const struct sw_opt rows[] = {
    { .name = "sockets",
      .type = SW_OPT_INT,
      .at = offsetof(struct options, sockets),
      .arg = "NUMBER",
      .def = "1",
      .min = 1,
      .max = TLS_SOCKETS_MAX,
      .help = "Number of inherited listening sockets, starting at descriptor 3" },
    { .name = "tlscacert",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, files.ca),
      .arg = "FILE",
      .help = "CA certificate that client certificates must be signed by" },
    { .name = "tlscacert-read-only",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, files.read_only_ca),
      .arg = "FILE",
      .help = "CA certificate of read-only clients" },
    { .name = "tlscert",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, files.cert),
      .arg = "FILE",
      .help = "TLS certificate of this node" },
    { .name = "tlskey",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, files.key),
      .arg = "FILE",
      .help = "TLS key of this node" },
    { .name = "request",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, request),
      .arg = "TEXT",
      .help = "Instead, send this as a TLS client on standard input, and print the response" },
    { .name = "request-env",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, request_env),
      .arg = "NAME",
      .help = "Like --request, but with the text of this environment variable" },
    { .name = "server-name",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, server_name),
      .arg = "HOST",
      .help = "Server name (SNI) for that request" },
    { .name = "log-level",
      .type = SW_OPT_CHOICE,
      .at = offsetof(struct options, log_level),
      .arg = "LEVEL",
      .def = "info",
      .choices = sw_log_levels,
      .help = "Minimum level of log messages" },
};

static const struct sw_conf conf = {
    .program = "swarm-tls",
    .usage = "[OPTIONS]",
    .summary = "Terminates TLS for the API of swarmd and verifies client certificates. Started by "
               "swarmd, which passes it the listening sockets.",
    .rows = rows,
    .n_rows = SW_ARRAY_LEN(rows),
};

struct listening {
    uv_loop_t loop;
    uv_poll_t control;
    uv_poll_t sockets[TLS_SOCKETS_MAX];
    size_t n;
    bool retired;
    struct tls_server tls_server;
    struct tls_validity validity[TLS_CERT_FILES];
};

static void send_control(char what, const char *detail)
{
    char text[TLS_TEXT_MAX];
    int n = snprintf(text, sizeof(text), "%c%s", what, detail);
    const struct iovec message = { text, SW_MIN((size_t)n, sizeof(text) - 1) };

    (void)sw_unix_send(0, &message, 1, NULL, 0);
}

static void send_ready(const struct listening *l)
{
    char text[TLS_CERT_FILES * 2 * sizeof(" -9223372036854775808")];
    size_t len = 0;

    for (const struct tls_validity *v = l->validity; v < l->validity + TLS_CERT_FILES; v++)
        len += (size_t)snprintf(text + len, sizeof(text) - len, " %" PRId64 " %" PRId64,
                                v->not_before_s, v->not_after_s);
    send_control(TLS_READY, text);
}

static void on_connection(uv_poll_t *p, int status, int events)
{
    struct listening *l = p->data;
    int socket = -1;

    (void)status;
    (void)events;
    (void)uv_fileno((const uv_handle_t *)p, &socket);
    for (int i = 0; i < BURST; i++) {
        struct sockaddr_storage from = { 0 };
        socklen_t len = sizeof(from);
        int fd = accept4(socket, (struct sockaddr *)&from, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);

        if (fd < 0)
            return;
        conn_new(&l->tls_server, fd, &from);
    }
}

static void on_empty(struct tls_server *g)
{
    const struct listening *l = sw_container_of(g, struct listening, tls_server);

    if (l->retired)
        exit(0);
}

static void retire(struct listening *l)
{
    l->retired = true;
    for (size_t i = 0; i < l->n; i++) {
        (void)uv_poll_stop(&l->sockets[i]);
        (void)close(TLS_FIRST_FD + (int)i);
    }
    if (l->tls_server.n_clients + l->tls_server.n_pending == 0)
        exit(0);
}

static void on_control(uv_poll_t *p, int status, int events)
{
    char command = 0;
    ssize_t n = recv(0, &command, 1, MSG_DONTWAIT);

    (void)status;
    (void)events;
    if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
        exit(0); /* swarmd has exited, so no connection can be served */
    if (n == 1 && command == TLS_RETIRE)
        retire(p->data);
}

static int open_all(struct listening *l, const struct options *o, struct sw_err *err)
{
    struct tls_server *s = &l->tls_server;
    int r = tls_files_load(&s->tls, &s->read_only_cas, l->validity, &o->files, err);

    if (r == 0)
        r = sw_confine_no_io_uring(err);
    if (r < 0)
        return r;
    r = uv_loop_init(&l->loop);
    if (r == 0)
        r = uv_poll_init(&l->loop, &l->control, 0);
    for (l->n = 0; r == 0 && l->n < (size_t)o->sockets; l->n += r == 0) {
        r = uv_poll_init(&l->loop, &l->sockets[l->n], TLS_FIRST_FD + (int)l->n);
        l->sockets[l->n].data = l;
    }
    if (r < 0)
        return sw_err_set(err, r, "accept connections: %s", uv_strerror(r));
    l->control.data = l;
    s->loop = &l->loop;
    s->on_empty = on_empty;
    sw_list_init(&s->pending);
    return tls_confine(err);
}

int main(int argc, char **argv)
{
    static struct listening l;
    struct options o;
    struct sw_err err = { 0 };
    socklen_t len = sizeof(int);
    int type = 0;
    int status;

    if (!sw_conf_program(&conf, sw_version, argc, argv, &o, &status))
        return status;
    if (o.request_env != NULL)
        o.request = getenv(o.request_env);
    if (o.request != NULL)
        return tls_request(o.request, o.server_name);
    if (getsockopt(0, SOL_SOCKET, SO_TYPE, &type, &len) < 0 || type != SOCK_SEQPACKET ||
        o.files.ca == NULL || o.files.cert == NULL || o.files.key == NULL) {
        (void)fputs("swarm-tls: this program is started by swarmd; see swarmd's option --host\n"
                    "See 'swarm-tls --help'.\n",
                    stderr);
        return SW_CONF_EXIT_USAGE;
    }
    sw_log_init("swarm-tls", (enum sw_log_level)o.log_level);
    (void)signal(SIGPIPE, SIG_IGN);
    sw_fd_allow(2 * CONN_CLIENTS_MAX + CONN_PENDING_MAX + 64);
    if (open_all(&l, &o, &err) < 0) {
        send_control(TLS_FAILED, err.msg);
        return 1;
    }
    (void)uv_poll_start(&l.control, UV_READABLE, on_control);
    for (size_t i = 0; i < l.n; i++)
        (void)uv_poll_start(&l.sockets[i], UV_READABLE, on_connection);
    send_ready(&l);
    (void)uv_run(&l.loop, UV_RUN_DEFAULT);
    return 0;
}
