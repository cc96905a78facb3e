/* SPDX-License-Identifier: Apache-2.0
 * prober.c - see prober.h.
 *
 * Probes have their own security associations.
 *
 * An idle peer on a plain route is probed once; with more than 255 peers, only if its first
 * heartbeat has not arrived by its turn. Each second at most 256 checks or searches begin for
 * peers with unanswered traffic, and 128 for others.
 *
 * Any peer with a direct route can be a relay. During "swarmd --stop-all" and "swarm leave",
 * answers carry PATH_F_STOPPING, so that the leader does not keep this node's tasks. */
#include "agent/net/netd/prober.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/net/netd/keyring_priv.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define RELAYS_MAX     12u
#define NAT_CLAIMS_MAX 8u
#define ETHERNET_MTU   1500u
#define NET_MTU_MAX    65000u

#define OVERDUE_BEATS 2 /* intervals without a packet, after which a peer is checked */
/* A peer whose packets still arrive may only be too busy to acknowledge probes. */
#define ONE_WAY_SILENT_MS 6000
/* Long enough for the leader to mark a dead node as down, which is then nobody else's problem. */
#define REPORT_AFTER_MS  7000
#define PROBED_WITHIN_MS 15000 /* a peer without a route to this node searches more often */

struct budget {
    size_t from; /* position in the list of peers at which the last tick ran out */
    size_t next;
    unsigned left;
};

struct relay_choice {
    size_t n;
    uint64_t nodes[RELAYS_MAX], ranks[RELAYS_MAX]; /* the highest rank first */
};

struct nat_evidence {
    struct sw_ip
        claims[NAT_CLAIMS_MAX]; /* foreign addresses at which peers say they see this node */
    size_t n_claims;
    struct sw_ip confirmed; /* one that two peers have named */
    bool contradicted;      /* a peer with a direct route makes no such claim */
};

struct netd_prober {
    struct netd_keyring *keys;
    struct netd_prober_hooks hooks;
    struct path_env env;
    struct budget urgent, routine;
    struct relay_choice relays;
    uint16_t needed; /* bytes of the largest packet that a network makes */
    uint8_t packet[VTEP_BATCH_MAX];
};

static struct peer *probed_peer(const struct netd_prober *pr, uint64_t node)
{
    struct peer *p = sw_map_get(&pr->keys->by_node, node);

    return p != NULL && p->send != NULL ? p : NULL;
}

static unsigned udp_overhead(struct sw_ip ip)
{
    return ip.len == 16 ? 48u : 28u;
}

/* Return: the largest IP packet that is known to pass; 0 if none is known. Through a relay, the
 * first hop carries VTEP_RELAY_ADD bytes more. */
static unsigned path_mtu_of(const struct path *path)
{
    return path->mtu.size != 0 ? path->mtu.size + udp_overhead(path_advertised(path).ip) : 0;
}

/* ---- sending --------------------------------------------------------------------------------- */

static struct vtep_tx_sa *control_sa(const struct peer *p)
{
    return &p->send->tx[p->send->n_tx - 1];
}

static void send_message(void *ctx, uint64_t node, const struct path_route *route,
                         const struct path_msg *m, size_t size)
{
    struct netd_prober *pr = ctx;
    const struct peer *p = probed_peer(pr, node);
    const struct peer *relay = NULL;
    size_t n = SW_MAX(size, VTEP_HDR + PATH_MSG_BYTES + VTEP_TAG);
    uint8_t *plain = pr->packet + VTEP_HDR;
    struct path_msg msg = *m;

    if (route->way == PATH_RELAY) {
        relay = probed_peer(pr, route->relay);
        if (relay == NULL || relay->path.current.route.way == PATH_RELAY)
            return;
        route = &relay->path.current.route;
        msg.addr = relay->path.observed;
    }
    memset(plain, 0, n - VTEP_HDR - VTEP_TAG);
    path_msg_encode(&msg, plain);
    if (p == NULL ||
        !vtep_seal(control_sa(p), VTEP_C_BEAT, plain, n - VTEP_HDR - VTEP_TAG, pr->packet) ||
        (relay != NULL && !vtep_seal_relayed(control_sa(relay), node, pr->packet, n, pr->packet)))
        return;
    pr->hooks.send(pr->hooks.ctx, route->way == PATH_DATA_PORT, route->addr, pr->packet,
                   n + (relay != NULL ? VTEP_RELAY_ADD : 0));
}

static uint64_t draw_nonce(void *ctx)
{
    uint64_t n;

    (void)ctx;
    sw_random(&n, sizeof(n));
    return n;
}

/* ---- results --------------------------------------------------------------------------------- */

static void log_route(const struct netd_keyring *k, const struct peer *p)
{
    const struct path_route *r = &p->path.current.route;

    if (r->way == PATH_RELAY)
        log_info("path is relayed node=%s relay=%s", p->name, netd_keyring_name(k, r->relay));
    else
        log_info("path is direct node=%s addr=%s port=%u", p->name, sw_ip_text(r->addr.ip).s,
                 r->addr.port);
}

/* Every call into the state machine ends here. */
static void apply(struct netd_prober *pr, struct peer *p)
{
    struct peer_probing *s = &p->probing;
    const struct path *path = &p->path;
    bool moved = !path_route_equal(&s->route, &path->current.route);

    if (moved)
        log_route(pr->keys, p);
    if (moved || s->limit != path->mtu.limit)
        netd_peer_changed(pr->keys, p);
    s->route = path->current.route;
    s->limit = path->mtu.limit;
    if (path->mtu.phase == PATH_MTU_IDLE && path->mtu.size != s->logged_size) {
        s->logged_size = path->mtu.size;
        if (path->mtu.size != 0 && path->mtu.size < pr->needed)
            log_info("the path MTU is too small for the network's MTU: large packets go in "
                     "fragments node=%s mtu=%u",
                     p->name, path_mtu_of(path));
    }
    if (!path_is_busy(path))
        sw_list_del(&p->busy);
    else if (sw_list_empty(&p->busy))
        sw_list_push_back(&pr->keys->busy, &p->busy);
}

bool netd_prober_is_busy(const struct netd_prober *pr)
{
    return !sw_list_empty(&pr->keys->busy);
}

void netd_prober_step(struct netd_prober *pr, int64_t now_us)
{
    pr->env.now_us = now_us;
    sw_list_each_safe(l, &pr->keys->busy)
    {
        struct peer *p = sw_list_entry(l, struct peer, busy);

        path_step(&p->path, &pr->env);
        apply(pr, p);
    }
}

void netd_prober_receive(struct netd_prober *pr, int64_t now_us, uint64_t node,
                         struct path_addr from, const uint8_t plain[PATH_MSG_BYTES], size_t size)
{
    struct peer *p = probed_peer(pr, node);
    struct path_msg m;

    if (p == NULL || !path_msg_decode(plain, PATH_MSG_BYTES, &m))
        return;
    pr->env.now_us = now_us;
    path_receive(&p->path, &pr->env, &m, from, size);
    apply(pr, p);
}

/* ---- once a second --------------------------------------------------------------------------- */

static struct path_traffic traffic_of(struct peer *p, unsigned interval, int64_t now_ms)
{
    struct peer_probing *s = &p->probing;
    unsigned promised = atomic_load_explicit(&p->count[0].beat_promised, memory_order_relaxed);
    int64_t beat_ms = (int64_t)(promised != 0 ? promised : interval) * LIVENESS_TICK_MS;
    struct path_traffic t;
    uint64_t tx = 0, rx = 0;

    for (unsigned w = 0; w < p->n_count; w++) {
        tx += atomic_load_explicit(&p->count[w].tx_packets, memory_order_relaxed);
        rx += atomic_load_explicit(&p->count[w].rx_packets, memory_order_relaxed);
    }
    t.sent = tx != s->tx_packets;
    t.heard = rx != s->rx_packets;
    s->tx_packets = tx;
    s->rx_packets = rx;
    if (t.heard)
        s->heard_ms = now_ms;
    t.overdue = s->heard_ms == 0 || now_ms - s->heard_ms >= OVERDUE_BEATS * beat_ms;
    return t;
}

static void budget_renew(struct budget *b, unsigned n)
{
    *b = (struct budget){ .from = b->next, .left = n };
}

/* When the budget runs out, the next tick continues there, so that every peer gets its turn. */
static bool budget_take(struct budget *b, size_t position)
{
    if (position < b->from || b->left == 0)
        return false;
    if (--b->left == 0)
        b->next = position + 1;
    return true;
}

/* Nodes that are not behind NAT come first. The hash spreads the load over them. */
static void consider_relay(struct relay_choice *c, const struct peer *p, uint64_t self)
{
    const struct path *path = &p->path;
    bool public =
        !path->peer_behind_nat && path_addr_equal(path->current.route.addr, path_advertised(path));
    uint64_t rank = (uint64_t) public << 63 | sw_hash_u64(sw_hash_u64(self) ^ p->node) >> 1;
    size_t at = c->n;

    if (c->n < RELAYS_MAX)
        c->n++;
    else if (rank <= c->ranks[--at])
        return;
    for (; at > 0 && c->ranks[at - 1] < rank; at--) {
        c->ranks[at] = c->ranks[at - 1];
        c->nodes[at] = c->nodes[at - 1];
    }
    c->ranks[at] = rank;
    c->nodes[at] = p->node;
}

static bool can_relay(const struct path *path, struct path_traffic t)
{
    return path->state == PATH_UP ? path->current.route.way != PATH_RELAY
                                  : path->state == PATH_UNKNOWN && !t.overdue;
}

static void summarize(struct netd_path_summary *sum, const struct netd_prober *pr, struct peer *p,
                      struct path_traffic t, int64_t now_ms)
{
    const struct path *path = &p->path;
    bool lasting = now_ms - SW_MAX(path->failed_ms, p->probing.down_ms) >= REPORT_AFTER_MS;

    if (!p->ready) {
        p->probing.down_ms = now_ms;
        return;
    }
    if (path->state == PATH_UP || (path->state == PATH_UNKNOWN && !t.overdue))
        sum->reachable++;
    if (path->state == PATH_DOWN && lasting) {
        sum->one_way += !t.overdue || (path->direct_ms > path->failed_ms &&
                                       now_ms - path->direct_ms < PROBED_WITHIN_MS);
        if (sum->unreachable++ == 0)
            sum->unreachable_addr = path_advertised(path).ip;
    }
    if (path->state == PATH_UP && path->current.route.way == PATH_RELAY && lasting &&
        !pr->env.behind_nat && !path->peer_behind_nat && path->direct_ms < path->failed_ms &&
        sum->blocked++ == 0)
        sum->blocked_addr = path_advertised(path).ip;
}

/* While some peers are failing, it is too early to say how many remain. */
static bool is_undecided(const struct peer *p, int64_t now_ms)
{
    return p->ready && p->path.state != PATH_UP && p->path.state != PATH_UNKNOWN &&
           now_ms - SW_MAX(p->path.failed_ms, p->probing.down_ms) < REPORT_AFTER_MS;
}

static void note_nat_evidence(struct nat_evidence *e, const struct path *path,
                              struct path_traffic t, struct sw_ip own)
{
    struct sw_ip seen = path->observed.ip;

    if (path->state != PATH_UP || seen.len == 0 || sw_ip_equal(seen, own)) {
        e->contradicted = e->contradicted || can_relay(path, t);
        return;
    }
    for (size_t i = 0; i < e->n_claims; i++) {
        if (sw_ip_equal(e->claims[i], seen)) {
            e->confirmed = seen;
            return;
        }
    }
    if (e->n_claims < NAT_CLAIMS_MAX)
        e->claims[e->n_claims++] = seen;
}

/* A claim cannot be verified. That of a single peer counts only if no other peer contradicts it. */
static struct sw_ip nat_addr_of(const struct nat_evidence *e)
{
    return e->confirmed.len != 0 || e->contradicted ? e->confirmed : e->claims[0];
}

static void set_sizes(struct netd_prober *pr, struct sw_ip own, uint32_t net_mtu)
{
    pr->needed = (uint16_t)(SW_MIN(net_mtu, NET_MTU_MAX) + VTEP_ETH + VTEP_PKT_ADD);
    /* A node also relays for networks that it is not on. */
    pr->env.max_size = (uint16_t)SW_MAX(pr->needed, ETHERNET_MTU - udp_overhead(own));
}

static void start_if_needed(struct netd_prober *pr, struct peer *p, struct path_traffic t,
                            size_t position)
{
    enum path_need need = path_need(&p->path, &pr->env, t);

    if (need == PATH_NEEDS_NOTHING ||
        !budget_take(need == PATH_NEEDS_URGENT ? &pr->urgent : &pr->routine, position))
        return;
    path_start(&p->path, &pr->env);
    apply(pr, p);
}

void netd_prober_tick(struct netd_prober *pr, int64_t now_us, struct sw_ip own, uint32_t net_mtu,
                      struct netd_path_summary *summary)
{
    unsigned interval = liveness_interval((unsigned)pr->keys->n_present);
    struct relay_choice relays = { 0 };
    struct nat_evidence nat = { 0 };
    int64_t now_ms = now_us / 1000;
    size_t position = 0;

    memset(summary, 0, sizeof(*summary));
    pr->env.now_us = now_us;
    pr->env.eager = interval == 1;
    set_sizes(pr, own, net_mtu);
    budget_renew(&pr->urgent, NETD_PROBES_URGENT);
    budget_renew(&pr->routine, NETD_PROBES_ROUTINE);
    sw_list_each(l, &pr->keys->peers)
    {
        struct peer *p = sw_list_entry(l, struct peer, link);
        const struct path *path = &p->path;
        struct path_traffic t = traffic_of(p, interval, now_ms);

        p->probing.unreachable =
            p->send != NULL && path->state == PATH_DOWN &&
            (p->probing.unreachable || !t.heard || now_ms - path->failed_ms >= ONE_WAY_SILENT_MS);
        if (p->send == NULL) {
            summary->reachable += p->present && p->ready && !t.overdue;
            nat.contradicted = nat.contradicted || (p->present && !t.overdue);
            continue;
        }
        summarize(summary, pr, p, t, now_ms);
        summary->reachable += is_undecided(p, now_ms);
        if (can_relay(path, t))
            consider_relay(&relays, p, pr->keys->self);
        note_nat_evidence(&nat, path, t, own);
        start_if_needed(pr, p, t, position++);
    }
    pr->relays = relays;
    pr->env.n_relays = relays.n;
    pr->env.behind_nat = nat.n_claims != 0; /* this only ranks relays and suppresses a warning */
    summary->nat_addr = nat_addr_of(&nat);
}

/* ---- "swarm node ping" ----------------------------------------------------------------------- */

/* Return: how many peers @m selects. The first NETD_PING_PEERS of them are in @out. */
static size_t select_peers(const struct netd_prober *pr, const Swarm__V1__PathsRequest *m,
                           struct peer *out[NETD_PING_PEERS])
{
    size_t n = 0;

    for (size_t i = 0; i < m->n_nodes; i++) {
        struct peer *p = sw_map_get(&pr->keys->by_node, m->nodes[i]);

        if (p != NULL && p->present && n++ < NETD_PING_PEERS)
            out[n - 1] = p;
    }
    sw_list_each(l, &pr->keys->peers)
    {
        struct peer *p = sw_list_entry(l, struct peer, link);

        if (m->n_nodes == 0 && p->present && n++ < NETD_PING_PEERS)
            out[n - 1] = p;
    }
    return n;
}

void netd_prober_ping(struct netd_prober *pr, int64_t now_us, const Swarm__V1__PathsRequest *m)
{
    struct peer *peers[NETD_PING_PEERS];
    size_t n = select_peers(pr, m, peers);

    pr->env.now_us = now_us;
    for (size_t i = 0; i < n && i < NETD_PING_PEERS; i++) {
        if (peers[i]->send == NULL)
            continue;
        path_ping(&peers[i]->path, &pr->env);
        apply(pr, peers[i]);
    }
}

void netd_prober_set_stopping(struct netd_prober *pr, bool stopping)
{
    pr->env.stopping = stopping;
}

static Swarm__V1__PeerPath__Kind kind_of(const struct peer *p)
{
    if (p->send == NULL)
        return SWARM__V1__PEER_PATH__KIND__NO_KEY;
    if (p->path.state == PATH_UNKNOWN)
        return SWARM__V1__PEER_PATH__KIND__UNKNOWN;
    if (p->path.state != PATH_UP)
        return SWARM__V1__PEER_PATH__KIND__UNREACHABLE;
    return p->path.current.route.way == PATH_RELAY ? SWARM__V1__PEER_PATH__KIND__RELAYED
                                                   : SWARM__V1__PEER_PATH__KIND__DIRECT;
}

static Swarm__V1__PeerPath *describe(const struct peer *p)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__PeerPath *m = sw_try_malloc(sizeof(*m));
    const struct path *path = &p->path;
    bool up = path->state == PATH_UP;
    struct path_addr a = up ? path->current.route.addr : path_advertised(path);
    char text[sizeof(struct sw_ip_text) + sizeof("[]:65535")] = "";

    if (a.ip.len != 0)
        (void)snprintf(text, sizeof(text), a.ip.len == 16 ? "[%s]:%u" : "%s:%u", sw_ip_text(a.ip).s,
                       a.port);
    if (m == NULL)
        return NULL;
    swarm__v1__peer_path__init(m);
    m->addr = sw_try_strdup(text);
    if (m->addr == NULL)
        return NULL;
    m->node = p->node;
    m->kind = kind_of(p);
    m->relay = up ? path->current.route.relay : 0;
    m->sent = path->ping.sent;
    m->received = path->ping.received;
    m->stopping = m->received != 0 && path->ping.stopping;
    m->rtt_us = m->received != 0 ? (uint32_t)(path->ping.rtt_sum_us / m->received) : 0;
    m->mtu = up ? path_mtu_of(path) : 0;
    return sw_steal(m);
}

Swarm__V1__PathsReport *netd_prober_report(const struct netd_prober *pr,
                                           const Swarm__V1__PathsRequest *m)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__PathsReport *report = sw_try_malloc(sizeof(*report));
    struct peer *peers[NETD_PING_PEERS];
    size_t n = select_peers(pr, m, peers);

    if (report == NULL)
        return NULL;
    swarm__v1__paths_report__init(report);
    report->paths = sw_try_calloc(SW_MIN(n, (size_t)NETD_PING_PEERS), sizeof(*report->paths));
    if (report->paths == NULL)
        return NULL;
    for (size_t i = 0; i < n && i < NETD_PING_PEERS; i++) {
        Swarm__V1__PeerPath *path = describe(peers[i]);

        if (path == NULL)
            return NULL;
        report->paths[report->n_paths++] = path;
    }
    report->omitted = (uint32_t)(n - report->n_paths);
    return sw_steal(report);
}

void netd_prober_stats(const struct netd_prober *pr, Swarm__V1__NetdStats *s)
{
    for (size_t i = 0; i < s->n_peers; i++) {
        const struct peer *p = sw_map_get(&pr->keys->by_node, s->peers[i]->node);

        s->peers[i]->path = kind_of(p);
        s->peers[i]->path_mtu = p->path.state == PATH_UP ? path_mtu_of(&p->path) : 0;
    }
}

/* ---- lifetime -------------------------------------------------------------------------------- */

int netd_prober_new(struct netd_prober **out, struct netd_keyring *k,
                    const struct netd_prober_hooks *hooks, struct sw_err *err)
{
    struct netd_prober *pr = sw_try_calloc(1, sizeof(*pr));

    if (pr == NULL)
        return sw_err_set(err, -ENOMEM, "path prober");
    pr->keys = k;
    pr->hooks = *hooks;
    pr->env = (struct path_env){
        .relays = pr->relays.nodes, .send = send_message, .random = draw_nonce, .ctx = pr
    };
    set_sizes(pr, (struct sw_ip){ 0 }, 0);
    *out = pr;
    return 0;
}

void netd_prober_free(struct netd_prober *pr)
{
    sw_free(pr);
}
