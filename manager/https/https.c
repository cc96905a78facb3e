/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works. Every event only asks for a turn of run(), which brings the table up to date and then
 * sends the differences. Writes to the store come later and in batches, so they never delay a route,
 * and seldom collide with the allocator's write to a new service. */
#include "manager/https/https.h"

#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/io/turn_queue.h"
#include "common/log/log.h"
#include "manager/https/nodes.h"
#include "manager/https/policy/status.h"
#include "manager/view/https/settings.h"
#include "manager/view/key_queue.h"

#define WRITE_DELAY_MS 100
#define POLL_MS        500
#define REFRESH_MS     10000 /* a new leader has heard from the proxies by then */
#define BATCH_SERVICES 32    /* one concurrent change of a service fails the whole batch */

/* Exists during one leadership. */
struct leader {
    struct https *https;
    struct view_observer observer;
    struct sw_turn turn;
    struct sw_timer poll, write_delay, refresh;
    int64_t refresh_ms; /* wall clock: when all statuses are derived again */
    bool awaits_reports;
    struct proxy_state state;
    struct route_table *table;
    struct backend_failures failures;
    struct https_nodes nodes;
    struct keys unwritten;       /* services whose status may be out of date */
    struct sw_map unwritten_set; /* the same keys */
    bool may_write;
};

struct https {
    struct https_options o;
    struct leader *leader; /* or NULL */
    bool leading;
    bool stopped;
    bool proposing;
    uint64_t batch[BATCH_SERVICES];
    size_t n_batch;
};

static void wake(void *arg)
{
    sw_turn_ask(&((struct leader *)arg)->turn);
}

/* ---- writing --------------------------------------------------------------------------------- */

static void on_write_due(void *arg)
{
    struct leader *l = arg;

    l->may_write = true;
    wake(l);
}

static void mark_status(void *arg, uint64_t service)
{
    struct leader *l = arg;

    if (sw_map_get(&l->unwritten_set, service) != NULL)
        return;
    sw_map_set(&l->unwritten_set, service, l);
    keys_push(&l->unwritten, service);
    if (!sw_timer_is_running(&l->write_delay))
        sw_timer_start(&l->write_delay, WRITE_DELAY_MS);
}

static void on_refresh(void *arg)
{
    struct leader *l = arg;

    sw_timer_start(&l->refresh, REFRESH_MS);
    if (sw_now_ns() / SW_NS_PER_MS < l->refresh_ms)
        return;
    l->refresh_ms = INT64_MAX;
    l->awaits_reports = false;
    sw_list_each(link, view_list(l->https->o.view, VIEW_SERVICE))
    {
        const struct view_object *o = sw_list_entry(link, struct view_object, link);

        if (view_as_service(o)->s->n_routes > 0)
            mark_status(l, o->key);
    }
}

static void on_decided(void *arg, uint64_t index, const struct sw_err *err)
{
    struct https *h = arg;
    struct leader *l = h->leader;

    (void)index;
    h->proposing = false;
    if (l == NULL)
        return;
    wake(l);
    if (err->code == SW_E_INVALID) /* a service is too large, and a retry would fail too */
        log_warn("status of routes not stored: %s", err->msg);
    if (err->code == 0 || err->code == SW_E_NOT_MODIFIED || err->code == SW_E_INVALID)
        return;
    for (size_t i = 0; i < h->n_batch; i++)
        mark_status(l, h->batch[i]);
    l->may_write = false;
    sw_timer_start(&l->write_delay, WRITE_DELAY_MS);
}

static void write_batch(struct leader *l)
{
    struct https *h = l->https;
    const struct route_status_input in = {
        h->o.view,     l->table, &l->failures, l->awaits_reports, sw_now_ns() / SW_NS_PER_MS,
        &l->refresh_ms
    };
    struct txn *x = txn_new(proposer_keys(h->o.proposer), sw_now_ns(), proposer_random());
    struct sw_err err;
    uint64_t key;

    h->o.resize_proxy(h->o.view, route_table_backends(l->table), x);
    for (h->n_batch = 0; h->n_batch < BATCH_SERVICES && keys_pop(&l->unwritten, &key);) {
        const struct view_service *s = view_service(h->o.view, key);

        (void)sw_map_del(&l->unwritten_set, key);
        h->batch[h->n_batch++] = key;
        if (s == NULL)
            continue;
        txn_mark(x);
        h->o.attach_service(h->o.view, s, x);
        route_status_update(&in, s, x);
    }
    l->may_write = l->unwritten_set.len > 0;
    h->proposing = true;
    if (proposer_propose_all(h->o.proposer, x, on_decided, h, &err) < 0)
        on_decided(h, 0, &err);
}

/* ---- running --------------------------------------------------------------------------------- */

static void run(void *arg)
{
    struct leader *l = arg;
    bool poll;

    if (route_table_work(l->table)) {
        wake(l);
        return;
    }
    poll = https_nodes_run(&l->nodes);
    poll |= backend_failures_confirm(&l->failures, sw_mono_ns() / SW_NS_PER_MS);
    if (poll)
        sw_timer_start(&l->poll, POLL_MS);
    if (l->may_write && !l->https->proposing)
        write_batch(l);
}

static void add_qualifying_nodes(struct leader *l)
{
    sw_list_each(link, view_list(l->https->o.view, VIEW_NODE))
    {
        const struct view_object *o = sw_list_entry(link, struct view_object, link);

        if (https_node_qualifies(o->msg))
            https_nodes_add(&l->nodes, o->key);
    }
}

static bool qualifies(const Swarm__V1__Node *n)
{
    return n != NULL && https_node_qualifies(n);
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    struct leader *l = arg;

    (void)v;
    if (c->kind == VIEW_NODE && qualifies(c->before) != qualifies(c->after))
        https_nodes_add(&l->nodes, c->key);
    if (c->kind == VIEW_TASK || !route_table_note(l->table, c))
        return;
    if (c->kind == VIEW_CLUSTER)
        add_qualifying_nodes(l);
    wake(l);
}

static void want_certificate(void *arg, const char *host, bool wanted)
{
    const struct https_options *o = &((struct leader *)arg)->https->o;

    o->want_certificate(o->arg, host, wanted);
}

/* It needs no on_reset(), because only a follower loads a snapshot. */
static struct leader *leader_new(struct https *h)
{
    struct leader *l = sw_calloc(1, sizeof(*l));

    l->https = h;
    l->awaits_reports = true;
    sw_turn_init(&l->turn, h->o.loop, run, l);
    sw_turn_share(&l->turn, h->o.turns);
    sw_timer_init(&l->poll, h->o.loop, wake, l);
    sw_timer_init(&l->write_delay, h->o.loop, on_write_due, l);
    sw_timer_init(&l->refresh, h->o.loop, on_refresh, l);
    sw_timer_start(&l->refresh, REFRESH_MS);
    proxy_state_init(&l->state);
    l->table = route_table_new(
        &(struct route_table_options){ h->o.view, &l->state, want_certificate, mark_status, l });
    l->failures = (struct backend_failures){ .changed = mark_status, .arg = l };
    l->nodes = (struct https_nodes){
        .o = &h->o, .state = &l->state, .failures = &l->failures, .wake = wake, .arg = l
    };
    l->observer = (struct view_observer){ .on_change = on_change, .arg = l };
    view_observe(h->o.view, &l->observer);
    add_qualifying_nodes(l);
    wake(l);
    return l;
}

static void leader_free(struct leader *l)
{
    view_unobserve(&l->observer);
    https_nodes_fini(&l->nodes);
    route_table_free(l->table);
    proxy_state_fini(&l->state);
    keys_fini(&l->unwritten);
    sw_map_fini(&l->unwritten_set);
    sw_timer_fini(&l->poll);
    sw_timer_fini(&l->write_delay);
    sw_timer_fini(&l->refresh);
    sw_turn_fini(&l->turn);
    sw_free(l);
}

void https_cluster_changed(struct https *h)
{
    const Swarm__V1__Cluster *c = view_cluster(h->o.view);

    if (h->leading && h->leader == NULL && c != NULL && c->https != NULL)
        h->leader = leader_new(h);
}

void https_set_leader(struct https *h, bool leading)
{
    h->leading = leading && !h->stopped;
    if (h->leader != NULL)
        leader_free(sw_steal(h->leader));
    https_cluster_changed(h);
}

void https_stop(struct https *h)
{
    h->stopped = true;
    https_set_leader(h, false);
}

void https_on_session(struct https *h, uint64_t node)
{
    if (h->leader != NULL)
        https_nodes_add(&h->leader->nodes, node);
}

bool https_node_is_current(const struct https *h, uint64_t node)
{
    return h->leader != NULL && https_nodes_is_current(&h->leader->nodes, node);
}

struct https *https_new(const struct https_options *o)
{
    struct https *h = sw_calloc(1, sizeof(*h));

    h->o = *o;
    return h;
}

void https_free(struct https *h)
{
    sw_free(h);
}
