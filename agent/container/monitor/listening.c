/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/monitor/listening.h"

#include <netinet/in.h>
#include <string.h>

#include "agent/container/ctr_priv.h"
#include "agent/net/netlink/ns.h"
#include "agent/net/netlink/sock_diag.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/work.h"
#include "common/log/log.h"

#define PAUSE_MAX_MS 500 /* between two parts of a reply */
#define DRAINED_MS                                                                                 \
    1000 /* after the beginning of a stop, by when the last request has usually begun */

struct ctr_listening_query {
    int pid;
    bool with_connections;
    int64_t waited_ms, grace_ms; /* of the stop */
    struct ctr_listening found;
    struct sw_err err;
    void (*done)(void *arg, const struct ctr_listening *found); /* NULL once it is canceled */
    void *arg;
};

static void on_listener(void *arg, const struct sock_diag_listener *l)
{
    static const struct sw_ip loopback6 = { .len = 16, .b[15] = 1 }, any6 = { .len = 16 };
    struct ctr_listening *f = arg;
    size_t at = 0;

    if (l->addr.len == 4 ? l->addr.b[0] == IN_LOOPBACKNET : sw_ip_equal(l->addr, loopback6))
        return;
    if (l->addr.len == 16 && !sw_ip_equal(l->addr, any6) && l->port >= CTR_EPHEMERAL_MIN)
        return;
    while (at < f->n && f->ports[at] < l->port)
        at++;
    if (at == CTR_LISTENING_MAX || (at < f->n && f->ports[at] == l->port))
        return;
    f->n = SW_MIN(f->n + 1, CTR_LISTENING_MAX);
    memmove(f->ports + at + 1, f->ports + at, (f->n - at - 1) * sizeof(f->ports[0]));
    f->ports[at] = l->port;
}

/* One request keeps a connection busy in only one direction. A client that sends one request after another, like a pool of
 * database connections, would never be done. A response in the jiffy of its request leaves the order unknown.
 * A client that has closed its connection without a response has given up, as those of a task that hangs do. */
static bool has_long_request(const struct ctr_listening_query *q, const struct sock_diag_conn *c)
{
    const int64_t since_ms = q->waited_ms - DRAINED_MS;

    if (c->received_ms < c->sent_ms)
        return !c->peer_closed && c->sent_ms >= since_ms &&
               c->received_ms < q->waited_ms + q->grace_ms;
    return c->received_ms >= since_ms && (c->sent_ms < PAUSE_MAX_MS || c->has_unacked_data);
}

/* Idle connections of a pool do not count, and neither do those within the container. */
static bool on_connection(void *arg, const struct sock_diag_conn *c)
{
    struct ctr_listening_query *q = arg;
    const bool is_active = q->waited_ms < CTR_DRAIN_MAX_MS &&
                           c->idle_ms < (c->owes_reply ? CTR_DRAIN_MAX_MS : PAUSE_MAX_MS);

    if (c->closed || sw_ip_equal(c->local, c->peer) || !(is_active || has_long_request(q, c)))
        return false;
    for (size_t i = 0; i < q->found.n; i++)
        q->found.is_busy |= q->found.ports[i] == c->local_port;
    return false;
}

/* Runs on a worker thread. syscalls: setns */
static void list_ports(void *arg)
{
    struct ctr_listening_query *q = arg;
    SW_CLEANUP(sw_close_ptr) int home = ns_open_self(&q->err);
    SW_CLEANUP(sw_close_ptr) int ns = ns_open_pid(q->pid, &q->err);

    if (home < 0 || ns < 0 || ns_foreign(ns, &q->err) < 0 || ns_enter(ns, &q->err) < 0)
        return;
    if (sock_diag_listeners(IPPROTO_TCP, 1, UINT16_MAX, on_listener, &q->found, &q->err) < 0)
        q->found.n = 0;
    ns_leave(home);
    if (q->with_connections && q->found.n > 0)
        (void)sock_diag_visit(ns, home, on_connection, q, &q->err);
}

static void on_listed(void *arg)
{
    struct ctr_listening_query *q = arg;

    if (q->err.code != 0) /* usually because the process has just exited */
        log_debug("cannot list the ports of a container pid=%d error=%s", q->pid, q->err.msg);
    if (q->done != NULL)
        q->done(q->arg, &q->found);
    sw_free(q);
}

struct ctr_listening_query *
ctr_listening_query(const struct ctr *ctr, bool with_connections,
                    void (*done)(void *arg, const struct ctr_listening *found), void *arg)
{
    struct ctr_listening_query *q;

    if (ctr_has_no_interfaces(ctr))
        return NULL;
    q = sw_calloc(1, sizeof(*q));
    q->pid = ctr->pid;
    q->with_connections = with_connections;
    q->waited_ms = (sw_mono_ns() - ctr->delayed_ns) / SW_NS_PER_MS;
    q->grace_ms = ctr->grace_ms;
    q->done = done;
    q->arg = arg;
    (void)sw_work_queue(ctr->table->o.loop, SW_WORK_SHORT, list_ports, on_listed, q);
    return q;
}

void ctr_listening_cancel(struct ctr_listening_query *q)
{
    if (q != NULL)
        q->done = NULL;
}
