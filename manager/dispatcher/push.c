/* SPDX-License-Identifier: Apache-2.0
 * push.c - see push.h.
 *
 * Above 100 nodes and under sustained load, the rate limit may delay a changed task by one
 * millisecond for each node of the cluster. */
#include "manager/dispatcher/push.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/turn_queue.h"
#include "common/log/log.h"
#include "manager/dispatcher/session.h"
#include "manager/dispatcher/tables.h"
#include "manager/trust/ca/cert_status.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"

#define BURST_MS 1 /* changes of one burst travel together */

/* The budgets of one turn. A unit of work is about a microsecond. */
#define CATALOG_WORK 2000
#define SEND_WORK    3000
#define WAKE_READERS 20000
#define FREE_RECORDS 20000

/* A feed wakes its readers at most once in this time per reader, which is about what a message to
 * each costs. The changes of a table with 5000 readers thus go out every 125 ms. */
#define WAKE_NS_PER_READER 25000

/* The sustained rate of messages for changed tasks is 1000 a second. The burst is two messages to
 * each session, so that a single change of a global service is not delayed. */
#define PACED_NS          SW_NS_PER_MS
#define PACED_BURST       2
#define PACED_INTERVAL_NS (10 * SW_NS_PER_MS)
/* After this time without a changed task, waiting would not make the messages any larger. */
#define PACED_QUIET_NS (100 * SW_NS_PER_MS)

/* ---- marking --------------------------------------------------------------------------------- */

void push_arm(struct dispatcher *d)
{
    if (d->push.armed)
        return;
    d->push.armed = true;
    sw_timer_start(&d->push.timer, BURST_MS);
}

void push_task(struct dispatcher *d, const Swarm__V1__Task *t)
{
    struct session *s = sw_map_get(&d->by_node, t->node);

    if (s != NULL)
        outbox_mark_task(s, t->meta->key);
}

void push_info(struct dispatcher *d)
{
    sw_list_each(l, &d->sessions) outbox_mark_info(sw_list_entry(l, struct session, link));
}

void push_review_heartbeat(struct dispatcher *d)
{
    Swarm__V1__SessionInfo info = SWARM__V1__SESSION_INFO__INIT;
    uint64_t sent_ms = d->push.fast_heartbeat_ms;

    lease_fill_info(d, &info);
    if (4 * SW_MAX(info.fast_heartbeat_ms, sent_ms) < 5 * SW_MIN(info.fast_heartbeat_ms, sent_ms))
        return;
    d->push.fast_heartbeat_ms = info.fast_heartbeat_ms;
    push_info(d);
}

/* ---- the cluster object ---------------------------------------------------------------------- */

/* Replaces @kept with the encoding of @msg. Return: true if that differs. */
static bool keep_encoded(struct sw_buf *kept, const void *msg)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf was = *kept;

    sw_buf_init(kept);
    if (pb_pack(msg, kept) < 0)
        sw_out_of_memory();
    return was.len != kept->len || memcmp(sw_buf_str(&was), sw_buf_str(kept), was.len) != 0;
}

static bool refresh_epochs(struct dispatcher *d)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__DataPlaneKeys *epochs = tables_epochs(d->view);
    SW_CLEANUP(sw_free_ptr) ProtobufCBinaryData *removed = NULL;
    Swarm__V1__SessionDown down = SWARM__V1__SESSION_DOWN__INIT;
    Swarm__V1__NodeList revoked = SWARM__V1__NODE_LIST__INIT;
    const Swarm__V1__Cluster *c = view_cluster(d->view);

    revoked.n_removed = c != NULL ? c->n_removed_nodes : 0;
    revoked.removed = removed = sw_calloc(revoked.n_removed + 1, sizeof(*removed));
    for (size_t i = 0; c != NULL && i < revoked.n_removed; i++)
        removed[i] = c->removed_nodes[i]->node_id;
    down.epochs = epochs;
    down.revoked = &revoked;
    return keep_encoded(&d->push.cluster, &down);
}

static bool refresh_trust(struct dispatcher *d)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__SessionInfo *i = pb_new(&swarm__v1__session_info__descriptor);

    cert_status_roots(d->view, &i->n_roots, &i->roots, &i->succession);
    lease_fill_info(d, i);
    i->fast_heartbeat_ms = 0; /* see push_review_heartbeat() */
    return keep_encoded(&d->push.trust, i);
}

/* Every join changes the cluster object, but nothing in it that other nodes need. */
static void refresh_cluster(struct dispatcher *d)
{
    bool epochs_changed = refresh_epochs(d);

    if (refresh_trust(d))
        push_info(d);
    if (!epochs_changed)
        return;
    sw_list_each(l, &d->sessions) outbox_mark_epochs(sw_list_entry(l, struct session, link));
}

/* ---- the catalog ----------------------------------------------------------------------------- */

static void on_node(void *arg, uint64_t node)
{
    struct session *s = sw_map_get(&((struct dispatcher *)arg)->by_node, node);

    if (s != NULL)
        outbox_review(s);
}

static void on_task(void *arg, const Swarm__V1__Task *t)
{
    push_task(arg, t);
}

static bool is_large(const struct dispatcher *d)
{
    return view_count(d->view, VIEW_NODE) >
           (d->o.small_cluster != 0 ? d->o.small_cluster : DISPATCHER_SMALL_CLUSTER);
}

static void open_catalog(struct dispatcher *d)
{
    const struct catalog_options o = { d->view, on_node, on_task, d };

    d->push.large = is_large(d);
    d->push.catalog = catalog_new(&o);
    refresh_cluster(d);
}

static void close_catalog(struct push *p)
{
    if (p->catalog == NULL)
        return;
    catalog_close(p->catalog);
    sw_list_push_back(&p->closed, &sw_steal(p->catalog)->link);
}

void push_on_change(struct dispatcher *d, const struct view_change *change)
{
    struct push *p = &d->push;
    struct catalog *c = p->catalog;

    if (c == NULL)
        return;
    catalog_on_change(c, change);
    if (p->large && change->after != NULL &&
        resource_changed(change, RESOURCE_REPLICATED_VOLUME) != NULL) {
        on_node(d, replicated_volume_of(d->view, change->after)->config->primary);
        on_node(d, replicated_volume_of(d->view, change->after)->config->standby);
    }
    if (change->kind == VIEW_CLUSTER)
        refresh_cluster(d);
    if (change->kind == VIEW_NODE && p->large != is_large(d)) {
        p->large = !p->large;
        catalog_refresh_nodes(c);
    }
    if (catalog_has_work(c) || !sw_list_empty(&c->changed))
        push_arm(d);
}

static void work_on_catalog(struct dispatcher *d)
{
    struct catalog *c = d->push.catalog;
    bool was_ready = c->ready;

    (void)catalog_work(c, CATALOG_WORK);
    if (was_ready || !c->ready)
        return;
    sw_list_each(l, &d->sessions) outbox_wake(sw_list_entry(l, struct session, link));
}

/* ---- one turn -------------------------------------------------------------------------------- */

/* Return: the monotonic time at which the next feed is due; INT64_MAX if none is waiting. */
static int64_t wake_readers(struct catalog *c, int64_t now_ns)
{
    int64_t next_ns = INT64_MAX;
    size_t woken = 0;

    sw_list_each_safe(l, &c->changed)
    {
        struct feed *f = sw_list_entry(l, struct feed, link);

        if (woken >= WAKE_READERS)
            return now_ns;
        if (f->wake_ns > now_ns) {
            next_ns = SW_MIN(next_ns, f->wake_ns);
            continue;
        }
        sw_list_del(l);
        /* The push timer already spaces the messages of a feed with few readers. */
        if ((int64_t)f->n_readers * WAKE_NS_PER_READER > BURST_MS * SW_NS_PER_MS)
            f->wake_ns = now_ns + (int64_t)f->n_readers * WAKE_NS_PER_READER;
        woken += f->n_readers;
        sw_list_each(k, &f->readers)
        {
            struct feed_reader *r = sw_list_entry(k, struct feed_reader, link);

            if (feed_is_behind(r))
                outbox_wake(r->owner);
        }
    }
    return next_ns;
}

/* Return: the monotonic time at which more sessions are due; INT64_MAX if none is waiting. */
static int64_t wake_paced(struct dispatcher *d, int64_t now_ns)
{
    struct push *p = &d->push;
    struct sw_list *l;

    if (p->marked)
        p->marked_ns = now_ns;
    p->marked = false;
    while (now_ns - p->marked_ns >= PACED_QUIET_NS && (l = sw_list_pop_front(&p->paced)) != NULL)
        outbox_wake(sw_list_entry(l, struct session, out.paced_link));
    p->paced_ns = SW_MAX(p->paced_ns, now_ns - (int64_t)d->by_node.len * PACED_BURST * PACED_NS);
    while (p->paced_ns + PACED_NS <= now_ns && (l = sw_list_pop_front(&p->paced)) != NULL) {
        p->paced_ns += PACED_NS;
        outbox_wake(sw_list_entry(l, struct session, out.paced_link));
    }
    return sw_list_empty(&p->paced) ? INT64_MAX : now_ns + PACED_INTERVAL_NS;
}

/* Return: the time in milliseconds after which there is more to do; 0 at once; -1 never. */
static int64_t lead(struct dispatcher *d)
{
    struct push *p = &d->push;
    int64_t now_ns = sw_mono_ns();
    int64_t drains_ns;
    int64_t paced_ns;
    int64_t next_ns;
    struct sw_list *l;

    if (p->catalog == NULL)
        open_catalog(d);
    work_on_catalog(d);
    drains_ns = drains_run(d, now_ns); /* first, because waking a feed renews its rate limit */
    next_ns = wake_readers(p->catalog, now_ns);
    next_ns = SW_MIN(next_ns, drains_ns);
    paced_ns = wake_paced(d, now_ns);
    next_ns = SW_MIN(next_ns, paced_ns);
    for (size_t work = 0; work < SEND_WORK && (l = sw_list_pop_front(&p->queue)) != NULL;) {
        p->visits++;
        work += outbox_send(sw_list_entry(l, struct session, out.link));
    }
    if (sw_list_empty(&p->queue))
        sw_buf_fini(&p->message);
    if (next_ns <= now_ns || !sw_list_empty(&p->queue) || catalog_has_work(p->catalog))
        return 0;
    return next_ns == INT64_MAX ? -1 : (next_ns - now_ns) / SW_NS_PER_MS + 1;
}

void push_run(struct dispatcher *d)
{
    struct push *p = &d->push;
    int64_t wait_ms = -1;

    p->armed = true; /* what is woken during this turn is found below */
    sw_timer_stop(&p->timer);
    if (d->leading)
        wait_ms = lead(d);
    if (!sw_list_empty(&p->closed)) {
        (void)catalog_dispose(sw_list_entry(p->closed.next, struct catalog, link), FREE_RECORDS);
        if (!sw_list_empty(&p->closed))
            wait_ms = 0;
    }
    p->armed = wait_ms == 0;
    if (wait_ms == 0)
        sw_turn_ask(&p->turn);
    else if (wait_ms > 0)
        sw_timer_start(&p->timer, (uint64_t)wait_ms);
}

static void on_due(void *arg)
{
    push_run(arg);
}

static void wait_for_turn(void *arg)
{
    sw_turn_ask(&((struct dispatcher *)arg)->push.turn);
}

/* ---- start and stop -------------------------------------------------------------------------- */

void push_init(struct dispatcher *d)
{
    struct push *p = &d->push;

    sw_list_init(&p->queue);
    sw_list_init(&p->paced);
    p->paced_ns = INT64_MIN;
    sw_list_init(&p->closed);
    sw_timer_init(&p->timer, d->loop, d->o.turns != NULL ? wait_for_turn : on_due, d);
    sw_turn_init(&p->turn, d->loop, on_due, d);
    sw_turn_share(&p->turn, d->o.turns);
}

void push_stop(struct dispatcher *d)
{
    struct push *p = &d->push;

    close_catalog(p);
    spec_cache_clear(&p->specs);
    sw_buf_fini(&p->cluster);
    sw_buf_fini(&p->trust);
    sw_buf_fini(&p->message);
    push_arm(d);
}

void push_fini(struct dispatcher *d)
{
    struct push *p = &d->push;

    while (!sw_list_empty(&p->closed))
        (void)catalog_dispose(sw_list_entry(p->closed.next, struct catalog, link), SIZE_MAX);
    sw_timer_fini(&p->timer);
    sw_turn_fini(&p->turn);
}
