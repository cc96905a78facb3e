/* SPDX-License-Identifier: Apache-2.0
 * liveness.c - see liveness.h.
 *
 * The pings are the sealed probes of "swarm node ping", which cross NAT and relays. A node whose
 * kernel has stopped acknowledging data on its session is not pinged. */
#include "manager/dispatcher/liveness.h"

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "manager/dispatcher/session.h"
#include "manager/dispatcher/tables.h"
#include "manager/view/predicates.h"
#include "swarm/v1/paths.pb-c.h"

#define PINGS       2 /* so that one slow or failed peer does not delay the result */
#define TICK_MS     200
#define INTERVAL_NS (950 * SW_NS_PER_MS) /* five ticks */
#define WAIT_MS     700                  /* a peer sends a probe every 100 ms */
#define DEADLINE_MS 4000
#define PROBES_MIN  3   /* fewer unanswered ones only show that the peer is slow */
#define SEARCH_MAX  256 /* nodes examined by one search for a peer */

struct ping {
    struct liveness *check;
    uint64_t peer; /* 0: none was found */
    struct node_request request;
    int64_t started_ns;
    bool answered;
    bool manager_only;
};

struct liveness {
    struct dispatcher *d;
    struct session *session;
    uint64_t node;
    struct sw_timer timer;
    struct ping pings[PINGS];
    size_t network, position;       /* where the next search continues */
    int64_t answered_ns, failed_ns; /* the start of the last ping with that result */
    bool stopping;
    bool confirmed;
};

/* ---- choosing peers -------------------------------------------------------------------------- */

static bool has_data_keys(const struct view_node *n)
{
    return n != NULL && n->n->n_data_keys > 0;
}

static bool can_be_asked(const struct liveness *c, uint64_t peer)
{
    const struct session *s = sw_map_get(&c->d->by_node, peer);

    return peer != c->node && s != NULL && lease_is_responsive(s) &&
           has_data_keys(view_node(c->d->view, peer));
}

static bool is_manager(const struct liveness *c, uint64_t peer)
{
    const struct view_node *n = view_node(c->d->view, peer);

    return n != NULL && n->n->manager != NULL;
}

static bool is_chosen(const struct liveness *c, uint64_t peer)
{
    for (size_t i = 0; i < PINGS; i++) {
        if (c->pings[i].peer == peer)
            return true;
    }
    return false;
}

static uint64_t search_feed(const struct ping *p, const struct feed *f, size_t *budget)
{
    struct liveness *c = p->check;
    uint64_t peer;

    for (size_t i = 0; i <= f->n_live && *budget > 0; i++, --*budget) {
        if (!feed_next_key(f, &c->position, &peer))
            c->position = 0;
        else if (!is_chosen(c, peer) && can_be_asked(c, peer) &&
                 (!p->manager_only || is_manager(c, peer)))
            return peer;
    }
    return 0;
}

/* Two nodes have each other's keys if they are in each other's tables (table/subscription.h).
 * Return: the key of a further peer, or 0. */
static uint64_t search(const struct ping *p)
{
    struct liveness *c = p->check;
    const struct push *push = &c->d->push;
    const struct catalog_user *user = catalog_user(push->catalog, c->node);
    size_t budget = SEARCH_MAX;
    uint64_t peer = 0;

    /* Otherwise every node's check would use up its budget each second. */
    if (!leases_any_responsive(c->d))
        return 0;
    for (size_t i = 0; user != NULL && i < user->n_uses && budget > 0 && peer == 0; i++) {
        const struct catalog_use *use = &user->uses[c->network++ % user->n_uses];
        const struct catalog_network *n = use->network;
        bool reduced = push->large && !catalog_needs_all_members(user, use);

        if (n->usable)
            peer = search_feed(p, reduced ? &n->backends : &n->members, &budget);
    }
    return peer;
}

/* ---- pings ----------------------------------------------------------------------------------- */

static void on_report(void *arg, const void *reply, const struct sw_err *failed)
{
    const Swarm__V1__PathsReport *report = reply;
    const Swarm__V1__PeerPath *path;
    struct ping *p = arg;
    struct liveness *c = p->check;

    if (failed != NULL)
        return; /* this says nothing about the node; the next ping uses another peer */
    path = report->n_paths == 1 && report->paths[0]->node == c->node ? report->paths[0] : NULL;
    /* Without a key no probe was sent, and the counters are those of an earlier ping. */
    if (path == NULL || path->kind == SWARM__V1__PEER_PATH__KIND__NO_KEY ||
        (path->received == 0 && path->sent >= PROBES_MIN)) {
        c->failed_ns = SW_MAX(c->failed_ns, p->started_ns);
    } else if (path->received > 0) {
        p->answered = true;
        c->answered_ns = SW_MAX(c->answered_ns, p->started_ns);
        c->stopping |= path->stopping;
        c->confirmed |= is_manager(c, p->peer);
        if (path->stopping)
            lease_on_stopping(c->session);
    }
}

static void ping_start(struct ping *p, int64_t now_ns)
{
    struct liveness *c = p->check;
    Swarm__V1__PathsRequest request = SWARM__V1__PATHS_REQUEST__INIT;
    struct node_request_options o = { .conns = &c->d->conns,
                                      .method = SWARM__V1__METHOD__METHOD_PING_PEERS,
                                      .priority = SW_RPC_URGENT,
                                      .deadline_ms = DEADLINE_MS,
                                      .message = &request,
                                      .reply_type = &swarm__v1__paths_report__descriptor,
                                      .done = on_report,
                                      .arg = p };
    uint64_t other = p->answered ? 0 : search(p);

    if (other != 0)
        p->peer = other;
    p->started_ns = now_ns;
    p->answered = false;
    request.n_nodes = 1;
    request.nodes = &c->node;
    request.wait_ms = WAIT_MS;
    o.node = p->peer;
    if (p->peer != 0)
        node_request_start(&p->request, &o);
}

static void ping_cancel(struct ping *p)
{
    node_request_cancel(&p->request);
    *p = (struct ping){ .check = p->check, .manager_only = p->manager_only };
}

/* @search_now: a ping without a peer does not wait for its interval. Return: true if any has one. */
static bool start_due_pings(struct liveness *c, bool search_now)
{
    int64_t now_ns = sw_mono_ns();
    bool has_peer = false;

    for (struct ping *p = c->pings; p < c->pings + PINGS; p++) {
        if (p->peer != 0 && !can_be_asked(c, p->peer))
            ping_cancel(p);
        if (!node_request_in_flight(&p->request) &&
            (now_ns - p->started_ns >= INTERVAL_NS || (search_now && p->peer == 0)))
            ping_start(p, now_ns);
        has_peer |= p->peer != 0;
    }
    return has_peer;
}

static void on_tick(void *arg)
{
    struct liveness *c = arg;
    const struct dispatcher_options *o = &c->d->o;

    sw_timer_start(&c->timer, TICK_MS);
    /* An overloaded leader extends the leases anyway, and needs no further work. */
    if (o->is_behind == NULL || !o->is_behind(o->arg))
        (void)start_due_pings(c, false);
}

struct liveness *liveness_new(struct session *s, enum liveness_peers peers)
{
    const struct view_node *n = view_node(s->d->view, s->node);
    struct liveness *c;

    if (!has_data_keys(n) || node_is_down(n->n))
        return NULL;
    c = sw_calloc(1, sizeof(*c));
    c->d = s->d;
    c->session = s;
    c->node = s->node;
    c->position = sw_hash_u64(s->node) % s->d->by_node.len; /* spreads the calls over the peers */
    for (size_t i = 0; i < PINGS; i++)
        c->pings[i].check = c;
    c->pings[0].manager_only = peers == LIVENESS_WITH_MANAGER;
    sw_timer_init(&c->timer, c->d->loop, on_tick, c);
    on_tick(c);
    return c;
}

void liveness_free(struct liveness *c)
{
    if (c == NULL)
        return;
    for (size_t i = 0; i < PINGS; i++)
        ping_cancel(&c->pings[i]);
    sw_timer_fini(&c->timer);
    sw_free(c);
}

struct liveness_result liveness_poll(struct liveness *c)
{
    if (c->stopping)
        return (struct liveness_result){ .failed = true };
    return (struct liveness_result){ .answered_ns = c->answered_ns,
                                     .failed = c->failed_ns > c->answered_ns,
                                     .has_peer = start_due_pings(c, true),
                                     .confirmed = c->confirmed };
}
