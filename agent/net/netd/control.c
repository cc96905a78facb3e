/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netd/control.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <uv.h>

#include "agent/net/netd/control_priv.h"
#include "agent/net/netd/liveness.h"
#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/crypto/secret.h"
#include "common/io/unixsock.h"
#include "common/log/log.h"

#define TICK_MS     1000u
#define RECLAIM_MS  20u
#define BACKLOG_MAX 1024u /* events are dropped when swarmd does not read */
static_assert(NETD_LIVENESS_NEWS < BACKLOG_MAX, "the events of one tick fit");

struct conn { /* freed when its poll handle has closed */
    uv_poll_t poll;
    struct netd_control *control; /* NULL: given up */
    struct netd_pipe pipe;
    bool greeted;
};

/* -------------------------------------------------------------------------------------- tables */

static int64_t now_us(void)
{
    return sw_mono_ns() / SW_NS_PER_US;
}

static int publish(struct netd_control *c)
{
    struct vtep_table *t = vtep_table_new(netd_networks_slots(c->networks));

    if (t == NULL || netd_keyring_fill(c->keys, t) < 0) {
        vtep_table_free(t);
        return -ENOMEM;
    }
    netd_networks_fill(c->networks, t);
    netd_workers_publish(c->workers, t);
    netd_networks_watch(c->networks);
    return 0;
}

static void reclaim_later(struct netd_control *c)
{
    if (netd_workers_reclaim(c->workers))
        sw_timer_start(&c->reclaim, RECLAIM_MS);
}

static void on_reclaim(void *arg)
{
    struct netd_control *c = arg;

    if (c->dirty && publish(c) == 0)
        c->dirty = false;
    if (c->dirty)
        sw_timer_start(&c->reclaim, RECLAIM_MS);
    else
        reclaim_later(c);
}

static void settle(struct netd_control *c)
{
    if (!c->dirty)
        return;
    if (publish(c) == 0)
        c->dirty = false;
    else
        log_error("out of memory for a table, the former one stays in force");
    sw_timer_start(&c->reclaim, RECLAIM_MS);
}

/* --------------------------------------------------------------------------------------- paths */

/* Publish changed routes. The timer runs only while some peer is being probed. */
static void settle_paths(struct netd_control *c)
{
    c->dirty = c->dirty || netd_keyring_has_changes(c->keys);
    settle(c);
    if (netd_prober_is_busy(c->prober) && !sw_timer_is_running(&c->probe))
        sw_timer_start(&c->probe, PATH_STEP_MS);
}

static void on_probe_timer(void *arg)
{
    struct netd_control *c = arg;

    netd_prober_step(c->prober, now_us());
    settle_paths(c);
}

static void on_path_packet(void *ctx, const struct netd_path_packet *p)
{
    struct netd_control *c = ctx;

    netd_prober_receive(c->prober, now_us(), p->node, p->from, p->plain, p->size);
}

static void on_inbox(uv_poll_t *h, int status, int events)
{
    struct netd_control *c = sw_container_of(h, struct netd_control, inbox);

    (void)status;
    (void)events;
    netd_workers_read_inbox(c->workers, on_path_packet, c);
    settle_paths(c);
}

/* ---------------------------------------------------------------------------------- connection */

static void conn_on_closed(uv_handle_t *h)
{
    struct conn *n = sw_container_of((uv_poll_t *)h, struct conn, poll);

    (void)close(n->pipe.fd);
    netd_pipe_fini(&n->pipe);
    sw_free(n);
}

static void conn_drop(struct netd_control *c)
{
    if (c->conn == NULL)
        return;
    c->conn->control = NULL;
    uv_close((uv_handle_t *)&c->conn->poll, conn_on_closed);
    c->conn = NULL;
}

static void conn_on_poll(uv_poll_t *h, int status, int events);

static int conn_flush(struct conn *n, struct sw_err *err)
{
    int r = netd_pipe_flush(&n->pipe, err);

    if (r < 0)
        return r;
    if (r == 0 && n->control != NULL)
        n->control->events_waiting = 0; /* while the pipe is full they wait, BACKLOG_MAX at most */
    r = uv_poll_start(&n->poll, UV_READABLE | (r == 1 ? UV_WRITABLE : 0), conn_on_poll);
    return r < 0 ? sw_err_set(err, r, "control socket") : 0;
}

static int conn_send(struct conn *n, const Swarm__V1__NetdReply *m, struct sw_err *err)
{
    size_t len = swarm__v1__netd_reply__get_packed_size(m);
    SW_CLEANUP(sw_free_ptr) uint8_t *bytes = sw_try_malloc(len);

    if (bytes == NULL)
        return sw_err_set(err, -ENOMEM, "answer to swarmd");
    (void)swarm__v1__netd_reply__pack(m, bytes);
    return netd_pipe_write(&n->pipe, bytes, len, NULL, 0, err);
}

static int reply(struct conn *n, uint64_t seq, struct netd_answer *a, int code,
                 const struct sw_err *why, struct sw_err *err)
{
    Swarm__V1__NetdReply *m = &a->m;

    m->seq = seq;
    m->code = code;
    if (code < 0) {
        m->what_case = SWARM__V1__NETD_REPLY__WHAT__NOT_SET;
        m->error = (char *)(uintptr_t)why->msg;
    }
    return conn_send(n, m, err);
}

static int conn_on_frame(void *ctx, struct netd_pipe *pipe, const uint8_t *bytes, size_t n,
                         struct sw_err *err)
{
    struct conn *conn = ctx;
    Swarm__V1__NetdRequest *m = NULL;
    struct netd_answer a;
    int fds[SW_UNIX_FDS_MAX];
    struct sw_err why;
    int code;
    int r;

    if (conn->control == NULL)
        return sw_err_set(err, SW_E_CANCELED, "connection given up");
    m = swarm__v1__netd_request__unpack(NULL, n, bytes);
    if (m == NULL || m->seq == 0 || m->fds > SW_UNIX_FDS_MAX) {
        r = sw_err_set(err, SW_E_PROTOCOL, "malformed message from swarmd");
    } else if ((r = netd_pipe_take(pipe, fds, m->fds, err)) == 0) {
        netd_answer_init(&a);
        if (!conn->greeted && m->what_case != SWARM__V1__NETD_REQUEST__WHAT_HELLO) {
            netd_close_fds(fds, m->fds);
            code = sw_err_set(&why, SW_E_PROTOCOL, "say hello first");
        } else {
            code = netd_control_do(conn->control, m, fds, m->fds, &a, &why);
        }
        if (code == 0 && !conn->greeted)
            netd_keyring_liveness_again(conn->control->keys);
        if (code == 0)
            conn->greeted = true;
        r = reply(conn, m->seq, &a, code, &why, err);
        netd_answer_fini(&a);
    }
    if (m != NULL)
        netd_request_free(m);
    return r;
}

static void conn_on_poll(uv_poll_t *h, int status, int events)
{
    struct conn *conn = sw_container_of(h, struct conn, poll);
    struct netd_control *c = conn->control;
    struct sw_err err;
    int r = 0;

    if (c == NULL)
        return;
    if (status < 0)
        r = sw_err_set(&err, status, "control socket");
    if (r == 0 && (events & UV_READABLE) != 0) {
        r = netd_pipe_read(&conn->pipe, conn_on_frame, conn, &err);
        settle_paths(c); /* what was taken in before a failure counts too */
    }
    if (r == 0)
        r = conn_flush(conn, &err);
    if (r < 0) {
        log_info("swarmd disconnected err=\"%s\"", err.msg);
        conn_drop(c);
    }
}

/* root, and who made the socket (the kernel notes it at listen()): not the user we became, who has
 * other processes, too. */
static bool peer_allowed(int listen_fd, int fd)
{
    struct sw_unix_cred owner;
    struct sw_unix_cred cred;
    struct sw_err err;

    if (sw_unix_cred(fd, &cred, &err) < 0)
        return false;
    if (cred.uid == 0 || (sw_unix_cred(listen_fd, &owner, &err) == 0 && cred.uid == owner.uid))
        return true;
    log_warn("control connection refused uid=%d", (int)cred.uid);
    return false;
}

static void on_listen(uv_poll_t *h, int status, int events)
{
    struct netd_control *c = h->data;
    struct conn *n = NULL;
    int fd;

    (void)events;
    fd = status == 0 ? accept4(c->listen_fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK) : -1;
    if (fd < 0)
        return;
    if (peer_allowed(c->listen_fd, fd))
        n = sw_try_calloc(1, sizeof(*n));
    if (n == NULL || uv_poll_init(c->loop, &n->poll, fd) < 0) {
        sw_free(n);
        (void)close(fd);
        return;
    }
    conn_drop(c);
    c->events_waiting = 0;
    c->paths = (struct netd_path_summary){ 0 };
    netd_pipe_init(&n->pipe, fd);
    n->control = c;
    c->conn = n;
    (void)uv_poll_start(&n->poll, UV_READABLE, conn_on_poll);
}

/* -------------------------------------------------------------------------------------- events */

/* Return: false if swarmd is away or does not read. */
static bool send_event(struct netd_control *c, Swarm__V1__NetdEvent *ev)
{
    Swarm__V1__NetdReply m = SWARM__V1__NETD_REPLY__INIT;
    struct sw_err err;

    if (c->conn == NULL || !c->conn->greeted || c->events_waiting >= BACKLOG_MAX)
        return false;
    m.what_case = SWARM__V1__NETD_REPLY__WHAT_EVENT;
    m.event = ev;
    sw_timer_start(&c->flush, 0);
    if (conn_send(c->conn, &m, &err) < 0)
        return false;
    c->events_waiting++;
    return true;
}

void netd_control_event(struct netd_control *c, Swarm__V1__NetdEvent__Kind kind, uint64_t node,
                        uint64_t value, const char *text)
{
    Swarm__V1__NetdEvent ev = SWARM__V1__NETD_EVENT__INIT;

    if (kind != SWARM__V1__NETD_EVENT__KIND__PEER_HEARD &&
        kind != SWARM__V1__NETD_EVENT__KIND__PEER_NO_PATH &&
        kind != SWARM__V1__NETD_EVENT__KIND__ROLLED_BACK &&
        kind != SWARM__V1__NETD_EVENT__KIND__PEER_SILENT) /* swarmd logs these itself */
        log_warn("%s%s%s value=%llu", text, node != 0 ? " node=" : "",
                 node != 0 ? netd_keyring_name(c->keys, node) : "", (unsigned long long)value);
    ev.kind = kind;
    ev.node = node;
    ev.value = value;
    ev.text = (char *)(uintptr_t)text;
    (void)send_event(c, &ev);
}

static bool send_path_summary(struct netd_control *c, const struct netd_path_summary *s)
{
    Swarm__V1__NetdPathSummary m = SWARM__V1__NETD_PATH_SUMMARY__INIT;
    Swarm__V1__NetdEvent ev = SWARM__V1__NETD_EVENT__INIT;
    struct sw_ip_text unreachable = sw_ip_text(s->unreachable_addr);
    struct sw_ip_text blocked = sw_ip_text(s->blocked_addr);
    struct sw_ip_text nat = sw_ip_text(s->nat_addr);

    m.reachable = s->reachable;
    m.unreachable = s->unreachable;
    m.one_way = s->one_way;
    m.unreachable_addr = unreachable.s;
    m.blocked = s->blocked;
    m.blocked_addr = blocked.s;
    m.nat_addr = nat.s;
    ev.kind = SWARM__V1__NETD_EVENT__KIND__PATHS;
    ev.paths = &m;
    return send_event(c, &ev);
}

/* The number of reachable peers matters only next to unreachable ones. */
static bool summary_equal(const struct netd_path_summary *a, const struct netd_path_summary *b)
{
    return a->unreachable == b->unreachable && a->one_way == b->one_way &&
           a->blocked == b->blocked && (a->unreachable == 0 || a->reachable == b->reachable) &&
           sw_ip_equal(a->nat_addr, b->nat_addr);
}

static void tick_paths(struct netd_control *c)
{
    struct netd_path_summary now;
    struct sw_ip own;

    (void)sw_ip_parse(c->udp_addr, &own);
    netd_prober_tick(c->prober, now_us(), own, netd_networks_max_mtu(c->networks), &now);
    if (!summary_equal(&now, &c->paths) && send_path_summary(c, &now))
        c->paths = now;
}

static void on_flush(void *arg)
{
    struct netd_control *c = arg;
    struct sw_err err;

    if (c->conn != NULL && conn_flush(c->conn, &err) < 0)
        conn_drop(c);
}

static void report_liveness(void *ctx, uint64_t node, enum liveness_change news)
{
    if (news == LIVENESS_HEARD)
        netd_control_event(ctx, SWARM__V1__NETD_EVENT__KIND__PEER_HEARD, node, 0, "node answers");
    else if (news == LIVENESS_NO_PATH)
        netd_control_event(ctx, SWARM__V1__NETD_EVENT__KIND__PEER_NO_PATH, node, 0,
                           "no path to node");
    else
        netd_control_event(ctx, SWARM__V1__NETD_EVENT__KIND__PEER_SILENT, node, 0,
                           "node does not answer");
}

/* Once a second: epochs that are over, a path that became narrower, packets that should not be. */
static void on_tick(void *arg)
{
    static const struct {
        enum vtep_verdict v;
        const char *text;
    } bad[] = {
        { VTEP_BAD_TAG, "packets with a wrong tag" },
        { VTEP_REPLAYED, "packets seen before" },
        { VTEP_BAD_NETWORK, "packets for a network that is not here" },
        { VTEP_BAD_SOURCE, "packets from a source that is not their sender's" },
        { VTEP_SEND_FULL, "packets that the socket did not take" },
        { VTEP_TOO_BIG, "packets above the MTU" },
    };
    struct netd_control *c = arg;
    uint64_t node;
    uint32_t mtu = netd_workers_path_mtu(c->workers, &node);

    static_assert(TICK_MS == LIVENESS_TICK_MS, "one heartbeat per tick");
    static_assert(SW_ARRAY_LEN(bad) <= SW_ARRAY_LEN(c->last_drops), "one memory a row");
    if (mtu != 0)
        netd_control_event(
            c, SWARM__V1__NETD_EVENT__KIND__PATH_MTU, node, mtu,
            "the path MTU is too small for the network's MTU: packets go in fragments");
    for (size_t i = 0; i < SW_ARRAY_LEN(bad); i++) {
        uint64_t n = netd_workers_drops(c->workers, bad[i].v);

        if (n != c->last_drops[i])
            netd_control_event(c, SWARM__V1__NETD_EVENT__KIND__DROPPING, 0, n - c->last_drops[i],
                               bad[i].text);
        c->last_drops[i] = n;
    }
    if (netd_keyring_check_rollback(c->keys))
        netd_control_event(c, SWARM__V1__NETD_EVENT__KIND__ROLLED_BACK, 0, 0, "");
    tick_paths(c);
    netd_workers_beat(c->workers, netd_keyring_liveness(c->keys, sw_mono_ms(), report_liveness, c));
    if (netd_keyring_expire(c->keys, sw_mono_ms()))
        c->dirty = true;
    settle_paths(c);
    sw_timer_start(&c->tick, TICK_MS);
}

/* ------------------------------------------------------------------------------------ lifetime */

static void hook_retire(void *ctx, struct netd_garbage *g)
{
    netd_workers_retire(((struct netd_control *)ctx)->workers, g);
}

static void hook_no_key(void *ctx, uint64_t node, const char *text)
{
    netd_control_event(ctx, SWARM__V1__NETD_EVENT__KIND__NO_KEY, node, 0, text);
}

static void hook_send(void *ctx, bool from_data_port, struct path_addr to, const uint8_t *packet,
                      size_t n)
{
    netd_workers_send(((struct netd_control *)ctx)->workers, from_data_port, to, packet, n);
}

static const struct dns_names *hook_names(void *ctx, uint64_t network)
{
    return netd_networks_names(((struct netd_control *)ctx)->networks, network);
}

static int control_init(struct netd_control *c, struct sw_err *err)
{
    const struct netd_keyring_hooks hooks = { c, hook_retire, hook_no_key };
    const struct netd_prober_hooks prober_hooks = { c, hook_send };
    int r = netd_workers_new(&c->workers, c->n_workers, err);

    if (r == 0)
        r = netd_keyring_new(&c->keys, c->n_workers, &hooks, err);
    if (r == 0)
        r = netd_prober_new(&c->prober, c->keys, &prober_hooks, err);
    if (r == 0)
        r = netd_networks_new(&c->networks, c->workers, c->n_workers, err);
    if (r == 0)
        r = dns_server_new(&c->dns, c->loop, hook_names, c, err);
    if (r == 0)
        r = sw_timer_try_init(&c->tick, c->loop, on_tick, c, err);
    if (r == 0)
        r = sw_timer_try_init(&c->reclaim, c->loop, on_reclaim, c, err);
    if (r == 0)
        r = sw_timer_try_init(&c->flush, c->loop, on_flush, c, err);
    if (r == 0)
        r = sw_timer_try_init(&c->probe, c->loop, on_probe_timer, c, err);
    return r;
}

static void handle_on_closed(uv_handle_t *h)
{
    struct netd_control *c = h->data;

    if (--c->open_handles == 0)
        sw_free(c);
}

static int watch(struct netd_control *c, uv_poll_t *h, int fd, uv_poll_cb cb, struct sw_err *err)
{
    int r = uv_poll_init(c->loop, h, fd);

    if (r < 0)
        return sw_err_set(err, r, "control socket");
    h->data = c;
    c->open_handles++;
    (void)uv_poll_start(h, UV_READABLE, cb);
    return 0;
}

/* Frees @c, now or when its handles have closed. */
static void control_close(struct netd_control *c)
{
    if (c->listen.data != NULL)
        uv_close((uv_handle_t *)&c->listen, handle_on_closed);
    if (c->inbox.data != NULL)
        uv_close((uv_handle_t *)&c->inbox, handle_on_closed);
    conn_drop(c);
    sw_timer_fini(&c->tick);
    sw_timer_fini(&c->reclaim);
    sw_timer_fini(&c->flush);
    sw_timer_fini(&c->probe);
    dns_server_free(c->dns);
    netd_networks_free(c->networks);
    netd_prober_free(c->prober);
    netd_keyring_free(c->keys);
    netd_workers_free(c->workers);
    if (c->open_handles == 0)
        sw_free(c);
}

int netd_control_new(struct netd_control **out, struct uv_loop_s *loop, int listen_fd,
                     unsigned cpus, struct sw_err *err)
{
    struct netd_control *c = sw_try_calloc(1, sizeof(*c));
    int r;

    if (c == NULL)
        return sw_err_set(err, -ENOMEM, "control");
    c->loop = loop;
    c->listen_fd = listen_fd;
    c->n_workers = netd_workers_count(cpus);
    sw_random(c->instance, sizeof(c->instance));
    r = control_init(c, err);
    if (r == 0)
        r = watch(c, &c->inbox, netd_workers_inbox_fd(c->workers), on_inbox, err);
    if (r == 0)
        r = watch(c, &c->listen, listen_fd, on_listen, err);
    if (r < 0) {
        control_close(c);
        return r;
    }
    sw_timer_start(&c->tick, TICK_MS);
    *out = c;
    return 0;
}

void netd_control_free(struct netd_control *c)
{
    int listen_fd = c->listen_fd;

    control_close(c);
    (void)close(listen_fd);
}
