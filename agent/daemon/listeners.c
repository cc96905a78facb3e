/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/daemon/listeners.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/api/api.h"
#include "agent/api/tls/address.h"
#include "agent/api/tls/protocol.h"
#include "agent/api/tls/supervisor.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/http/peer.h"
#include "common/http/server.h"
#include "common/log/log.h"

#define BIND_WAIT_MS 2000

struct listeners {
    struct listeners_with with;
    const struct agent_options *o;
    int sockets[TLS_SOCKETS_MAX]; /* owned until they are passed to the supervisor */
    size_t n_sockets;
    struct tls_supervisor *tls_supervisor; /* NULL if no address uses TLS */
};

/* After a restart of swarmd, the previous swarm-tls may hold the address for a moment. */
static int bind_with_retry(int fd, const struct sockaddr_storage *a)
{
    int r = bind(fd, (const struct sockaddr *)a, sizeof(*a));

    for (int ms = 0; r < 0 && errno == EADDRINUSE && ms < BIND_WAIT_MS; ms += 20) {
        (void)usleep(20000);
        r = bind(fd, (const struct sockaddr *)a, sizeof(*a));
    }
    return r;
}

static int listen_tcp(const char *text, const struct sw_hostport *at, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    struct sockaddr_storage a;
    const int on = 1;

    if (sw_hostport_numeric(at, &a, err) < 0)
        return err->code;
    fd = socket(a.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0 ||
        bind_with_retry(fd, &a) < 0 || listen(fd, SOMAXCONN) < 0)
        return sw_err_errno(err, errno, "host: listen on %s", text);
    return sw_steal_fd(&fd);
}

static bool is_same_file(const char *a, const char *b)
{
    struct stat x, y;

    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

static int open_host(struct listeners *h, const char *text, const char *socket, struct sw_err *err)
{
    struct host_address a;
    int fd;

    if (host_address_parse(text, h->o->tlsverify, &a, err) < 0)
        return err->code;
    if (a.path != NULL)
        return is_same_file(a.path, socket) ? 0
                                            : agent_api_listen(h->with.http, h->with.holder, a.path,
                                                               h->o->socket_group, err);
    if (h->o->tlsverify && h->n_sockets == TLS_SOCKETS_MAX)
        return sw_err_set(err, SW_E_INVALID, "host: more than %d addresses", TLS_SOCKETS_MAX);
    fd = listen_tcp(text, &a.at, err);
    if (fd < 0)
        return fd;
    if (h->o->tlsverify) {
        h->sockets[h->n_sockets++] = fd;
        return 0;
    }
    log_warn(
        "%s gives root access to every local program: use --tlsverify to require a certificate",
        text);
    return http_server_listen_fd(h->with.http, fd, err);
}

static void on_client(void *arg, int fd, const struct tls_client *client)
{
    const struct listeners *h = arg;
    struct http_peer peer = { .kind = HTTP_PEER_TLS };
    struct sw_err err;

    (void)snprintf(peer.address, sizeof(peer.address), "%s", client->address);
    (void)snprintf(peer.name, sizeof(peer.name), "%s", client->name);
    if (http_server_adopt(client->read_only ? h->with.read_only : h->with.http, fd, &peer, &err) <
        0)
        log_warn("can't accept a client: %s", err.msg);
}

static int start_tls(struct listeners *h, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *program = sw_asprintf("%s/swarm-tls", h->o->libexec_dir);
    const struct tls_supervisor_options o = { .loop = h->with.loop,
                                              .program = program,
                                              .ca = h->o->tlscacert,
                                              .read_only_ca = h->o->tlscacert_read_only,
                                              .cert = h->o->tlscert,
                                              .key = h->o->tlskey,
                                              .log_level = h->o->log_level,
                                              .on_client = on_client,
                                              .arg = h };
    size_t n = h->n_sockets;

    h->n_sockets = 0;
    return tls_supervisor_start(&h->tls_supervisor, &o, h->sockets, n, err);
}

int listeners_open(struct listeners **out, const struct listeners_with *with,
                   const struct agent_options *o, const char *socket, struct sw_err *err)
{
    struct listeners *h;
    int r = 0;

    if (o->hosts.n == 0)
        return 0;
    h = sw_calloc(1, sizeof(*h));
    h->with = *with;
    h->o = o;
    for (size_t i = 0; r == 0 && i < o->hosts.n; i++)
        r = open_host(h, o->hosts.items[i], socket, err);
    if (r == 0 && h->n_sockets > 0)
        r = start_tls(h, err);
    if (r < 0) {
        listeners_close(h);
        if (!o->hosts_from_daemon_json)
            return r;
        log_warn("%s/daemon.json: \"hosts\" is ignored: %s", o->registry_config, err->msg);
        return 0;
    }
    *out = h;
    return 0;
}

void listeners_renew(struct listeners *h)
{
    if (h != NULL && h->tls_supervisor != NULL)
        tls_supervisor_renew(h->tls_supervisor);
}

const struct tls_supervisor *listeners_tls(const struct listeners *h)
{
    return h != NULL ? h->tls_supervisor : NULL;
}

void listeners_close(struct listeners *h)
{
    if (h == NULL)
        return;
    tls_supervisor_stop(h->tls_supervisor);
    for (size_t i = 0; i < h->n_sockets; i++)
        (void)close(h->sockets[i]);
    sw_free(h);
}
