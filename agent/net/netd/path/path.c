/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netd/path/path.h"

#include <assert.h>

#include "common/base/macro.h"

#define CHECK_ROUNDS  3u
#define SEARCH_ROUNDS 9u
#define RELAY_ROUND   2u /* the first with relays, so that a direct route usually answers first */
#define RELAY_ROUNDS  4u /* for one choice of relays */
#define ROUND_MIN_MS  200
#define ROUND_MAX_MS  1000
#define ACK_AGE_US    5000000 /* an older acknowledgement says nothing about the present */

#define RECHECK_MS         900  /* minimum age of the last acknowledgement, for another check */
#define CONFIRM_MS         2900 /* between checks of a route that carries data */
#define SEARCH_FIRST_MS    1000
#define SEARCH_DOWN_MAX_MS 8000
#define SEARCH_UP_MAX_MS   64000

static const unsigned next_states[PATH_STATES] = {
    [PATH_UNKNOWN] = SW_BIT(PATH_UP) | SW_BIT(PATH_LOST),
    [PATH_UP] = SW_BIT(PATH_UP) | SW_BIT(PATH_LOST),
    [PATH_LOST] = SW_BIT(PATH_UP) | SW_BIT(PATH_DOWN),
    [PATH_DOWN] = SW_BIT(PATH_UP) | SW_BIT(PATH_DOWN),
};

static void go(struct path *p, enum path_state next)
{
    assert(next_states[p->state] & SW_BIT(next));
    p->state = next;
}

static int64_t now_ms(const struct path_env *env)
{
    return env->now_us / 1000;
}

bool path_route_equal(const struct path_route *a, const struct path_route *b)
{
    return a->way == b->way && a->relay == b->relay && path_addr_equal(a->addr, b->addr);
}

void path_init(struct path *p, uint64_t node, struct path_addr advertised)
{
    *p = (struct path){ .node = node, .current.route = { PATH_PLAIN, advertised, 0 } };
    p->candidates[PATH_ADVERTISED].route = p->current.route;
}

/* ---- candidates ------------------------------------------------------------------------------ */

static void candidate_set(struct path *p, const struct path_env *env, unsigned slot,
                          struct path_route route)
{
    struct path_candidate *c = &p->candidates[slot];

    if (c->nonce == 0 || !path_route_equal(&c->route, &route))
        *c = (struct path_candidate){ route, env->random(env->ctx) | 1 };
}

/* Nonces are drawn at the first use, which never comes for most peers of a large cluster. */
static void candidates_prepare(struct path *p, const struct path_env *env)
{
    struct path_route plain = p->candidates[PATH_ADVERTISED].route;

    if (p->current.nonce != 0)
        return;
    candidate_set(p, env, PATH_ADVERTISED, plain);
    candidate_set(p, env, PATH_ADVERTISED_DATA_PORT,
                  (struct path_route){ PATH_DATA_PORT, plain.addr, 0 });
    p->current = p->candidates[PATH_ADVERTISED];
}

/* Each call takes the next relays, because the peer may not reach the best ones. */
static void choose_relays(struct path *p, const struct path_env *env)
{
    for (size_t i = 0; i < PATH_RELAYS_TRIED && i < env->n_relays; i++) {
        uint64_t relay = env->relays[p->next_relay++ % env->n_relays];

        if (relay != p->node)
            candidate_set(p, env, PATH_OWN_RELAYS + (unsigned)i,
                          (struct path_route){ .way = PATH_RELAY, .relay = relay });
    }
}

static bool is_worth_probing(const struct path *p, unsigned slot)
{
    const struct path_candidate *c = &p->candidates[slot];

    if (c->nonce == 0 || path_route_equal(&c->route, &p->current.route))
        return false;
    for (unsigned i = 0; i < slot; i++) {
        if (p->candidates[i].nonce != 0 && path_route_equal(&p->candidates[i].route, &c->route))
            return false;
    }
    if (p->state == PATH_UP)
        return c->route.way < p->current.route.way;
    return c->route.way != PATH_RELAY || p->search_round >= RELAY_ROUND;
}

/* ---- sending --------------------------------------------------------------------------------- */

static void probe(const struct path *p, const struct path_env *env, const struct path_candidate *c,
                  unsigned flags, size_t size)
{
    struct path_msg m = {
        .type = PATH_PROBE,
        .way = c->route.way,
        .flags = (uint8_t)(flags | (env->behind_nat ? PATH_F_NAT : 0)),
        .nonce = c->nonce,
        .time_us = (uint64_t)env->now_us,
        .relay = c->route.relay,
    };

    env->send(env->ctx, p->node, &c->route, &m, size);
}

static void search_begin(struct path *p, bool invited)
{
    if (p->search_round != 0)
        return;
    p->search_round = 1;
    p->invited = invited;
}

static void route_failed(struct path *p, const struct path_env *env)
{
    go(p, PATH_LOST);
    p->failed_ms = now_ms(env);
    p->check_round = 0;
    p->search_round = 0;
    p->search_wait_ms = 0;
    p->next_relay = 0;
    p->mtu.phase = PATH_MTU_IDLE;
    search_begin(p, false);
}

static void check_round(struct path *p, const struct path_env *env)
{
    if (p->check_round++ <= CHECK_ROUNDS)
        probe(p, env, &p->current, 0, 0);
    else
        route_failed(p, env);
}

static void search_end(struct path *p, const struct path_env *env)
{
    int64_t longest = p->state == PATH_UP ? SEARCH_UP_MAX_MS : SEARCH_DOWN_MAX_MS;

    if (p->state != PATH_UP)
        go(p, PATH_DOWN);
    p->search_round = 0;
    p->searched_ms = now_ms(env);
    p->search_wait_ms = SW_MIN(SW_MAX(2 * p->search_wait_ms, SEARCH_FIRST_MS), longest);
}

static void search_round(struct path *p, const struct path_env *env)
{
    unsigned flags = PATH_F_SEARCH | (p->state != PATH_UP ? PATH_F_FAILED : 0) |
                     (p->invited ? PATH_F_INVITED : 0);

    if (p->search_round > SEARCH_ROUNDS) {
        search_end(p, env);
        return;
    }
    if (p->search_round % RELAY_ROUNDS == RELAY_ROUND && p->state != PATH_UP)
        choose_relays(p, env);
    probe(p, env, &p->current, flags, 0);
    for (unsigned i = 0; i < PATH_CANDIDATES; i++) {
        if (is_worth_probing(p, i))
            probe(p, env, &p->candidates[i], flags, 0);
    }
    p->search_round++;
}

static void mtu_round(struct path *p, const struct path_env *env)
{
    uint16_t sizes[PATH_MTU_ROUND_MAX];
    size_t n = path_mtu_round(&p->mtu, now_ms(env), sizes);

    for (size_t i = 0; i < n; i++)
        probe(p, env, &p->current, 0, sizes[i]);
}

static void run_round(struct path *p, const struct path_env *env)
{
    if (now_ms(env) < p->round_ms)
        return;
    p->round_ms = now_ms(env) + SW_MIN(SW_MAX(p->rtt_us / 500, ROUND_MIN_MS), ROUND_MAX_MS);
    if (p->check_round != 0)
        check_round(p, env);
    if (p->search_round != 0)
        search_round(p, env);
    mtu_round(p, env);
}

static bool has_rounds(const struct path *p)
{
    return p->check_round != 0 || p->search_round != 0 || p->mtu.phase != PATH_MTU_IDLE;
}

bool path_is_busy(const struct path *p)
{
    return has_rounds(p) || p->ping.left != 0;
}

void path_step(struct path *p, const struct path_env *env)
{
    if (p->ping.left != 0) {
        p->ping.left--;
        p->ping.sent++;
        probe(p, env, &(struct path_candidate){ p->current.route, p->ping.nonce }, 0, 0);
    }
    if (has_rounds(p))
        run_round(p, env);
}

/* ---- when to probe --------------------------------------------------------------------------- */

static bool search_is_due(const struct path *p, const struct path_env *env)
{
    return now_ms(env) - p->searched_ms >= p->search_wait_ms;
}

static bool wants_better_route(const struct path *p, const struct path_env *env)
{
    return p->state == PATH_UP && p->current.route.way != PATH_PLAIN && search_is_due(p, env);
}

enum path_need path_need(const struct path *p, const struct path_env *env, struct path_traffic t)
{
    enum path_need need = t.sent ? PATH_NEEDS_URGENT : PATH_NEEDS_ROUTINE;
    int64_t age_ms = now_ms(env) - p->confirmed_ms;

    if (p->check_round != 0 || p->state == PATH_LOST)
        return PATH_NEEDS_NOTHING;
    if (p->state == PATH_UNKNOWN)
        return t.sent || t.overdue || env->eager ? need : PATH_NEEDS_NOTHING;
    if (p->state == PATH_DOWN)
        return p->search_round == 0 && (t.heard || search_is_due(p, env)) ? need
                                                                          : PATH_NEEDS_NOTHING;
    if (age_ms >= RECHECK_MS && (t.overdue || (t.sent && !t.heard)))
        return need;
    if ((t.sent && age_ms >= CONFIRM_MS) || (p->search_round == 0 && wants_better_route(p, env)))
        return PATH_NEEDS_ROUTINE;
    return PATH_NEEDS_NOTHING;
}

static void check_begin(struct path *p)
{
    if (p->check_round == 0 && (p->state == PATH_UNKNOWN || p->state == PATH_UP))
        p->check_round = 1;
}

void path_start(struct path *p, const struct path_env *env)
{
    candidates_prepare(p, env);
    if (p->state == PATH_DOWN || wants_better_route(p, env))
        search_begin(p, false);
    check_begin(p);
    run_round(p, env);
}

void path_ping(struct path *p, const struct path_env *env)
{
    p->ping.left = PATH_PING_PROBES;
    p->ping.sent = p->ping.received = 0;
    p->ping.rtt_sum_us = 0;
    p->ping.nonce = env->random(env->ctx) | 1;
    p->mtu.raise_ms = 0; /* the user may have just repaired a path with a small MTU */
    path_start(p, env);
}

/* ---- receiving ------------------------------------------------------------------------------- */

static void acknowledge(const struct path *p, const struct path_env *env, const struct path_msg *m,
                        struct path_addr from, size_t size)
{
    struct path_route back = { .way = m->way, .relay = m->relay };
    struct path_msg ack = *m;

    ack.type = PATH_ACK;
    ack.flags =
        (uint8_t)((env->behind_nat ? PATH_F_NAT : 0) | (env->stopping ? PATH_F_STOPPING : 0));
    ack.size = (uint16_t)SW_MIN(size, UINT16_MAX);
    ack.addr = from;
    if (m->way == PATH_PLAIN)
        back = p->candidates[PATH_ADVERTISED].route;
    else if (m->way == PATH_DATA_PORT)
        back.addr = from;
    env->send(env->ctx, p->node, &back, &ack, 0);
}

/* A reported address is only the peer's claim. No NAT has one that is unspecified, loopback,
 * link-local or multicast, and an IPv4-mapped one could hide those. */
static bool may_be_a_mapping(struct path_addr a)
{
    const uint8_t *b = a.ip.b;

    if (a.port == 0 || a.ip.len == 0)
        return false;
    if (a.ip.len == 4)
        return b[0] != 0 && b[0] != 127 && b[0] < 224 && !(b[0] == 169 && b[1] == 254);
    return (b[0] & 0xe0) == 0x20 || (b[0] & 0xfe) == 0xfc; /* 2000::/3, fc00::/7 */
}

static void learn_candidates(struct path *p, const struct path_env *env, const struct path_msg *m,
                             struct path_addr from)
{
    if (m->way == PATH_DATA_PORT)
        candidate_set(p, env, PATH_SOURCE, (struct path_route){ PATH_DATA_PORT, from, 0 });
    if (m->way != PATH_RELAY) {
        p->direct_ms = now_ms(env);
        return;
    }
    candidate_set(p, env, PATH_PEERS_RELAY,
                  (struct path_route){ .way = PATH_RELAY, .relay = m->relay });
    if (may_be_a_mapping(m->addr))
        candidate_set(p, env, PATH_REPORTED, (struct path_route){ PATH_DATA_PORT, m->addr, 0 });
}

/* The peer's probe may show that this node's own route is broken, or that there is a better one. */
static void react(struct path *p, const struct path_env *env, const struct path_msg *m,
                  struct path_addr from)
{
    const struct path_route *route = &p->current.route;
    bool moved = m->way == PATH_DATA_PORT && route->way == PATH_DATA_PORT &&
                 !path_addr_equal(from, route->addr);
    bool may_improve = p->state == PATH_UP && route->way == PATH_RELAY &&
                       (m->way != PATH_RELAY || (m->flags & PATH_F_SEARCH) != 0);

    if ((m->flags & PATH_F_INVITED) != 0)
        return;
    if (p->state == PATH_DOWN || may_improve)
        search_begin(p, true);
    if (moved || (m->flags & PATH_F_FAILED) != 0)
        check_begin(p);
    if (has_rounds(p))
        run_round(p, env);
}

static void adopt(struct path *p, const struct path_candidate *c)
{
    p->current = *c;
    p->mtu = (struct path_mtu){ .limit = PATH_MTU_BASE };
    p->observed = (struct path_addr){ 0 };
    p->rtt_us = 0;
    p->search_wait_ms = 0;
}

static const struct path_candidate *candidate_of(const struct path *p, uint64_t nonce)
{
    if (nonce == p->current.nonce)
        return &p->current;
    for (unsigned i = 0; nonce != 0 && i < PATH_CANDIDATES; i++) {
        if (p->candidates[i].nonce == nonce)
            return &p->candidates[i];
    }
    return NULL;
}

static void confirmed(struct path *p, const struct path_env *env, const struct path_msg *m,
                      uint32_t rtt_us)
{
    bool was_checked = p->check_round != 0 || p->state != PATH_UP || p->mtu.max == 0;

    go(p, PATH_UP);
    p->check_round = 0;
    p->confirmed_ms = now_ms(env);
    p->rtt_us = p->rtt_us == 0 ? rtt_us : (7 * p->rtt_us + rtt_us) / 8; /* RFC 6298, 2.3 */
    if (p->current.route.way == PATH_PLAIN)
        p->search_round = 0;
    if (p->current.route.way == PATH_DATA_PORT)
        p->observed = m->addr;
    path_mtu_acked(&p->mtu, m->size, now_ms(env));
    if (was_checked)
        path_mtu_begin(&p->mtu, env->max_size);
}

static void on_ack(struct path *p, const struct path_env *env, const struct path_msg *m)
{
    uint64_t rtt_us = (uint64_t)env->now_us - m->time_us;
    const struct path_candidate *c = candidate_of(p, m->nonce);

    if (rtt_us > ACK_AGE_US)
        return;
    if (m->nonce == p->ping.nonce && p->ping.received < p->ping.sent) {
        p->ping.received++;
        p->ping.rtt_sum_us += rtt_us;
        p->ping.stopping = (m->flags & PATH_F_STOPPING) != 0;
    }
    if (c == NULL)
        return;
    p->acks++;
    if (!path_route_equal(&c->route, &p->current.route)) {
        if (p->state == PATH_UP && c->route.way >= p->current.route.way)
            return;
        adopt(p, c);
    }
    confirmed(p, env, m, (uint32_t)rtt_us);
}

void path_receive(struct path *p, const struct path_env *env, const struct path_msg *m,
                  struct path_addr from, size_t size)
{
    candidates_prepare(p, env);
    p->peer_behind_nat = (m->flags & PATH_F_NAT) != 0;
    if (m->type == PATH_ACK) {
        on_ack(p, env, m);
        return;
    }
    acknowledge(p, env, m, from, size);
    learn_candidates(p, env, m, from);
    react(p, env, m, from);
}
