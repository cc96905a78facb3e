/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works. Every event only asks for a step(), which brings the table up to date and then
 * sends the differences. Writes to the store come later and in batches, so they never delay a route,
 * and seldom collide with the allocator's write to a new service. */
#include "manager/https/https.h"

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "manager/https/nodes.h"
#include "manager/https/policy/answers.h"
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
    int64_t write_ms;   /* monotonic: when the next batch is due; 0 if none is */
    int64_t check_ms;   /* monotonic: when @outcomes and @refresh_ms are looked at */
    int64_t refresh_ms; /* wall clock: when all statuses are derived again */
    bool awaits_reports;
    struct proxy_state state;
    struct route_table *table;
    struct backend_failures failures;
    struct route_outcomes outcomes;
    struct https_nodes nodes;
    struct keys unwritten;          /* services whose status may be out of date */
    struct sw_map unwritten_set;    /* the same keys */
    uint64_t batch[BATCH_SERVICES]; /* those of the last write */
    size_t n_batch;
};

struct https {
    struct https_options o;
    struct leader_loop *loop;
    struct leader *leader; /* or NULL */
};

static void wake(void *arg)
{
    leader_loop_wake(((struct leader *)arg)->https->loop, 0);
}

/* ---- writing --------------------------------------------------------------------------------- */

static void add_unwritten(struct leader *l, uint64_t service)
{
    if (sw_map_get(&l->unwritten_set, service) != NULL)
        return;
    sw_map_set(&l->unwritten_set, service, l);
    keys_push(&l->unwritten, service);
}

static void mark_status(void *arg, uint64_t service)
{
    struct leader *l = arg;

    add_unwritten(l, service);
    if (l->write_ms != 0)
        return;
    l->write_ms = sw_mono_ms() + WRITE_DELAY_MS;
    leader_loop_wake(l->https->loop, WRITE_DELAY_MS);
}

static void refresh(struct leader *l)
{
    l->check_ms = sw_mono_ms() + REFRESH_MS;
    route_outcomes_evaluate(&l->outcomes);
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

static void write_batch(struct leader *l, struct txn *x)
{
    const struct https_options *o = &l->https->o;
    const struct route_status_input in = { o->view,           l->table,
                                           &l->failures,      &l->outcomes,
                                           l->awaits_reports, sw_now_ns() / SW_NS_PER_MS,
                                           &l->refresh_ms };
    uint64_t key;

    o->resize_proxy(o->view, route_table_backends(l->table), x);
    for (l->n_batch = 0; l->n_batch < BATCH_SERVICES && keys_pop(&l->unwritten, &key);) {
        const struct view_service *s = view_service(o->view, key);

        (void)sw_map_del(&l->unwritten_set, key);
        l->batch[l->n_batch++] = key;
        if (s == NULL)
            continue;
        txn_mark(x);
        o->attach_service(o->view, s, x);
        route_status_update(&in, s, x);
    }
    if (l->unwritten_set.len == 0)
        l->write_ms = 0;
}

static void on_outcome(void *arg, const struct sw_err *err)
{
    struct leader *l = ((struct https *)arg)->leader;

    if (err->code == SW_E_INVALID) /* a service is too large, and a retry would fail too */
        log_warn("status of routes not stored: %s", err->msg);
    if (err->code == 0 || err->code == SW_E_INVALID)
        return;
    for (size_t i = 0; i < l->n_batch; i++)
        add_unwritten(l, l->batch[i]);
    l->write_ms = sw_mono_ms();
}

/* ---- running --------------------------------------------------------------------------------- */

static int64_t step(void *arg, struct txn *x)
{
    struct leader *l = ((struct https *)arg)->leader;
    const int64_t now_ms = sw_mono_ms();
    int64_t due_ms;
    bool poll;

    if (route_table_work(l->table)) {
        wake(l);
        return LEADER_LOOP_NEVER;
    }
    poll = https_nodes_run(&l->nodes);
    poll |= backend_failures_confirm(&l->failures, now_ms);
    if (now_ms >= l->check_ms)
        refresh(l);
    if (x != NULL && l->write_ms != 0 && now_ms >= l->write_ms)
        write_batch(l, x);
    due_ms = poll ? SW_MIN(l->check_ms, now_ms + POLL_MS) : l->check_ms;
    if (l->write_ms != 0 && x != NULL && txn_len(x) == 0) /* otherwise an outcome is to come */
        due_ms = SW_MIN(due_ms, l->write_ms);
    return due_ms - now_ms;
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

static bool on_change(void *arg, const struct view_change *c)
{
    struct leader *l = ((struct https *)arg)->leader;

    if (c->kind == VIEW_NODE && qualifies(c->before) != qualifies(c->after))
        https_nodes_add(&l->nodes, c->key);
    if (c->kind == VIEW_TASK && route_answers_may_change(l->https->o.view, c->before, c->after))
        mark_status(l,
                    ((const Swarm__V1__Task *)(c->after != NULL ? c->after : c->before))->service);
    if (!route_table_note(l->table, c))
        return false;
    if (c->kind == VIEW_CLUSTER)
        add_qualifying_nodes(l);
    return true;
}

static void want_certificate(void *arg, const char *host, bool wanted)
{
    const struct https_options *o = &((struct leader *)arg)->https->o;

    o->want_certificate(o->arg, host, wanted);
}

static void start(void *arg)
{
    struct leader *l = sw_calloc(1, sizeof(*l));
    struct https *h = arg;

    h->leader = l;
    l->https = h;
    l->awaits_reports = true;
    l->check_ms = sw_mono_ms() + REFRESH_MS;
    proxy_state_init(&l->state);
    l->table = route_table_new(
        &(struct route_table_options){ h->o.view, &l->state, want_certificate, mark_status, l });
    l->failures = (struct backend_failures){ .changed = mark_status, .arg = l };
    l->outcomes = (struct route_outcomes){
        .view = h->o.view, .table = l->table, .changed = mark_status, .arg = l
    };
    route_outcomes_load(&l->outcomes);
    l->nodes = (struct https_nodes){ .o = &h->o,
                                     .state = &l->state,
                                     .failures = &l->failures,
                                     .outcomes = &l->outcomes,
                                     .wake = wake,
                                     .arg = l };
    add_qualifying_nodes(l);
}

static void stop(void *arg)
{
    struct leader *l = sw_steal(((struct https *)arg)->leader);

    https_nodes_fini(&l->nodes);
    route_outcomes_fini(&l->outcomes);
    route_table_free(l->table);
    proxy_state_fini(&l->state);
    keys_fini(&l->unwritten);
    sw_map_fini(&l->unwritten_set);
    sw_free(l);
}

static bool is_needed(const struct view *v)
{
    return view_cluster(v) != NULL && view_cluster(v)->https != NULL;
}

const struct leader_loop_ops https_loop_ops = {
    .is_needed = is_needed,
    .start = start,
    .stop = stop,
    .on_change = on_change,
    .step = step,
    .on_outcome = on_outcome,
    .free = sw_free,
    .steps_while_proposing = true,
};

void https_on_session(struct https *h, uint64_t node)
{
    if (h->leader != NULL)
        https_nodes_add(&h->leader->nodes, node);
}

bool https_node_is_current(const struct https *h, uint64_t node)
{
    return h->leader != NULL && https_nodes_is_current(&h->leader->nodes, node);
}

bool https_port_is_suspect(const struct https *h, uint64_t service, uint32_t port)
{
    return h->leader == NULL || backend_failures_has(&h->leader->failures, service, port);
}

struct https *https_new(struct leader_loop *loop, const struct https_options *o)
{
    struct https *h = sw_calloc(1, sizeof(*h));

    h->o = *o;
    h->loop = loop;
    return h;
}
