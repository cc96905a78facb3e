/* SPDX-License-Identifier: Apache-2.0
 * reset.c - ends the TCP connections whose other end is gone, including idle ones.
 *
 * refuse.c resets a connection when it sends something. An idle one is made to send an ACK by a probe
 * (model/tcp_probe.h). Connections through a VIP or a published port are found in conntrack
 * (flush.c), and direct ones among the sockets of the containers.
 *
 * The containers are visited only when a node is lost or returns. When a single task ends, its own
 * node closes its connections before it removes the interfaces. */

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/model/rules.h"
#include "agent/net/netlink/sock_diag.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"

/* A probe, the ACK or the reset may be lost, and a node that has rebooted needs some time to start its
 * containers. The pause doubles with each attempt. Linux answers one probe per socket in 500 ms. */
#define RESET_ATTEMPTS 5
#define RESET_RETRY_NS (1000 * SW_NS_PER_MS)

/* Addresses of one network whose connections are probed together. */
struct reset_batch {
    struct sw_list link; /* kern.resets, in the order of creation */
    uint64_t network;
    enum reset_cause cause;
    unsigned attempts;
    int64_t due_ns;      /* monotonic */
    struct sw_map addrs; /* a set */
};

/* ---- the sockets of a container that is removed ---------------------------------------------- */

/* A connection whose FIN is on its way is left alone: some clients discard unread data when a reset
 * follows. */
static bool is_unfinished(void *arg, const struct sock_diag_conn *c)
{
    const struct kern_port *only = arg;

    if (c->closed || sw_ip_equal(c->local, c->peer))
        return false;
    return only == NULL || sw_ip_equal(c->local, sw_ip4(only->addr)) ||
           sw_ip_equal(c->local, table_ip6(only->net->t, only->addr));
}

void reset_container(struct kern *k, const struct kern_cont *c, struct kern_port *only)
{
    struct sw_err err;

    if (sock_diag_visit(c->ns, k->home, is_unfinished, only, &err) < 0)
        log_warn("cannot reset the connections of a container container=%.12s error=%s", c->id,
                 err.msg);
}

/* ---- the sockets of the other containers ----------------------------------------------------- */

struct socket_scan {
    struct kern *k;
    const struct kern_port *port;
    const struct sw_map *addrs;
    struct sw_map by_mark; /* the same addresses by their mark, on the ingress network */
    size_t probes;
};

static bool probe_socket(void *arg, const struct sock_diag_conn *c)
{
    struct socket_scan *s = arg;
    const struct table *t = s->port->net->t;
    struct tcp_probe p = { .from_link = table_addr_of(t, c->peer),
                           .to_link = s->port->addr,
                           .from = c->peer,
                           .to = c->local,
                           .from_port = c->peer_port,
                           .to_port = c->local_port };

    if (table_addr_of(t, c->local) != s->port->addr)
        return false;
    /* The peer of a connection through the mesh is the client. The mark names the entry node. */
    if (sw_map_get(s->addrs, p.from_link) == NULL)
        p.from_link = (uint32_t)(uintptr_t)sw_map_get(&s->by_mark, c->mark);
    if (p.from_link != 0)
        s->probes += refuse_send_probe(s->k, s->port->net, &p);
    return false;
}

/* Return: the number of probes sent. */
static size_t probe_containers(struct kern *k, const struct kern_net *n, const struct sw_map *addrs)
{
    struct socket_scan s = { .k = k, .addrs = addrs };
    struct sw_err err = { 0 };
    const struct kern_cont *c;
    uint64_t addr;

    for (size_t it = 0; n->t->ingress && sw_map_next_key(addrs, &it, &addr) != NULL;)
        sw_map_set(&s.by_mark, rules_mark((uint32_t)addr), (void *)(uintptr_t)addr);
    for (size_t it = 0; (c = sw_map_next(&k->conts, &it)) != NULL;) {
        for (s.port = c->ports; s.port < c->ports + c->n_ports; s.port++) {
            if (s.port->net == n)
                (void)sock_diag_visit(c->ns, k->home, probe_socket, &s, &err);
        }
    }
    sw_map_fini(&s.by_mark);
    if (err.code < 0)
        log_warn("cannot list the connections of a container error=%s", err.msg);
    return s.probes;
}

/* ---- batches --------------------------------------------------------------------------------- */

static void batch_free(struct reset_batch *b)
{
    sw_list_del(&b->link);
    sw_map_fini(&b->addrs);
    sw_free(b);
}

/* Addresses of one change are scheduled one after another, so only the last batch is considered. */
static struct reset_batch *batch_get(struct kern *k, uint64_t network, enum reset_cause cause)
{
    struct reset_batch *b;

    if (!sw_list_empty(&k->resets)) {
        b = sw_list_entry(k->resets.prev, struct reset_batch, link);
        if (b->network == network && b->cause == cause && b->attempts == 0)
            return b;
    }
    b = sw_calloc(1, sizeof(*b));
    b->network = network;
    b->cause = cause;
    b->due_ns = sw_mono_ns() + (cause == RESET_ENDED ? RESET_RETRY_NS : 0);
    sw_list_push_back(&k->resets, &b->link);
    return b;
}

void reset_schedule(struct kern *k, const struct kern_net *n, enum reset_cause cause, uint32_t addr)
{
    struct reset_batch *b = batch_get(k, n->key, cause);

    sw_map_set(&b->addrs, addr, b);
}

/* An address may have been reused since the last attempt, or its node may be back. */
static void drop_live_addrs(struct reset_batch *b, const struct kern_net *n)
{
    uint64_t addr;

    for (size_t it = 0; sw_map_next_key(&b->addrs, &it, &addr) != NULL;) {
        if (!refuse_has(n, (uint32_t)addr))
            (void)sw_map_del(&b->addrs, addr);
    }
}

/* Return: true if another attempt is needed. */
static bool attempt(struct kern *k, struct reset_batch *b)
{
    struct kern_net *n = kern_net_find(k, b->network);
    const bool last = ++b->attempts == RESET_ATTEMPTS;
    enum flush_mode mode = last ? FLUSH_DELETE : FLUSH_RESET;
    size_t probes;

    if (n == NULL)
        return false;
    if (b->cause == RESET_RETURNED)
        mode = FLUSH_PROBE;
    else
        drop_live_addrs(b, n);
    if (b->addrs.len == 0 || !refuse_can_probe(k, n))
        return false;
    probes = flush_backends(k, n, &b->addrs, mode);
    if (b->cause != RESET_ENDED)
        probes += probe_containers(k, n, &b->addrs);
    if (b->cause == RESET_LOST && b->attempts == 1 && probes > 0)
        log_info("resetting the connections to a node that is down network=%llu connections=%zu",
                 (unsigned long long)n->key, probes);
    return probes > 0 && !last;
}

void kern_reset_run(struct kern *k)
{
    sw_list_each_safe(l, &k->resets)
    {
        struct reset_batch *b = sw_list_entry(l, struct reset_batch, link);

        if (b->due_ns > sw_mono_ns())
            continue;
        if (attempt(k, b))
            b->due_ns = sw_mono_ns() + (RESET_RETRY_NS << (b->attempts - 1));
        else
            batch_free(b);
    }
}

int64_t kern_reset_due_ns(const struct kern *k)
{
    int64_t due_ns = INT64_MAX;

    sw_list_each(l, &k->resets)
    {
        due_ns = SW_MIN(due_ns, sw_list_entry(l, struct reset_batch, link)->due_ns);
    }
    return due_ns;
}

void reset_forget(struct kern *k)
{
    sw_list_each_safe(l, &k->resets) batch_free(sw_list_entry(l, struct reset_batch, link));
    sw_map_fini(&k->unreachable);
    sw_close_ptr(&k->probe_socket);
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static int follow_nodes(struct kern *k, struct kern_net *n, const uint64_t *nodes, size_t count,
                        struct sw_err *err)
{
    SW_CLEANUP(table_free_ptr) struct table *t = table_index_nodes_view(n->index, nodes, count);
    int r = refuse_apply(k, n, NULL, t, err);

    n->dirty |= r < 0;
    /* The other node may have rebooted. Or this one was cut off, and the other has reset its ends. */
    for (size_t i = 0; i < t->n_owners; i++) {
        if (sw_map_get(&k->unreachable, t->owners[i].node) == NULL)
            reset_schedule(k, n, RESET_RETURNED, t->owners[i].addr);
    }
    return r;
}

int kern_reset_nodes(struct kern *k, const uint64_t *nodes, size_t n_unreachable, size_t n_returned,
                     struct sw_err *err)
{
    struct kern_net *n;
    int r = 0;

    for (size_t i = 0; i < n_unreachable + n_returned; i++) {
        if (i >= n_unreachable)
            (void)sw_map_del(&k->unreachable, nodes[i]);
        else
            sw_map_set(&k->unreachable, nodes[i], k);
    }
    for (size_t it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;) {
        if (!n->gone && n->uplink != 0 &&
            follow_nodes(k, n, nodes, n_unreachable + n_returned, err) < 0)
            r = err->code;
    }
    return r;
}
