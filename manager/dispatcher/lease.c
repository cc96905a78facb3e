/* SPDX-License-Identifier: Apache-2.0
 * lease.c - see lease.h.
 *
 * The full lease is 1.32 times the heartbeat period. If the user raises the period, there are no
 * short leases. A lease also grows by three times the recent peak of the lateness of the node's
 * heartbeats, by at most 6.6 s. Between 2,500 and 5,000 nodes, the heartbeat interval grows to 2
 * s. After an election, the node of the failed leader gets only 2.8 s, plus three times the
 * delay that Raft measured.
 *
 * A lease does not expire while input of its node waits to be processed. It is also extended, by
 * a minute at most, while a new session waits for the leader's first message, and while a node
 * has no connection and the leader is too busy to accept one or many other nodes are
 * reconnecting.
 *
 * When a lease expires, the pings of the node's data plane decide:
 *
 * - A ping of the last 3.8 s was answered: the node is disconnected until that answer is too
 *   old.
 * - Later pings failed, or an answer said that the node is stopping its tasks: it is down.
 * - The peers have not reported yet: the leader waits for up to 4 s.
 * - There are other nodes, but none has a session: it is disconnected.
 * - No peer can be asked for another reason: it is down.
 *
 * A new leader gives a disconnected node a grace period of 3.8 s. If the user has raised the
 * heartbeat period, the full lease replaces the 3.8 s. */
#include "manager/dispatcher/lease.h"

#include <assert.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/rules/https/health.h"
#include "manager/dispatcher/liveness.h"
#include "manager/dispatcher/session.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"

#define CHECK_MS  200
#define CHECK_NS  (CHECK_MS * SW_NS_PER_MS)
#define CHECK_MAX 512 /* leases, and deferred writes, handled by one check */
#define PERIOD_NS (5 * SW_NS_PER_S)
#define MARGIN_NS (2800 * SW_NS_PER_MS) /* of the short lease */
/* Where the interval is longer than a second, the margin shrinks so that the short lease is at most
 * SHORT_MAX_NS, but not below MARGIN_MIN_NS. That still covers three retransmissions. */
#define SHORT_MAX_NS  (3900 * SW_NS_PER_MS)
#define MARGIN_MIN_NS (2000 * SW_NS_PER_MS)
#define PROBE_NS      SW_NS_PER_S /* the part of the margin that follows the probe */
#define LATE_MAX      (2200 * SW_NS_PER_MS)
#define LATE_TIMES    3
/* caps the heartbeat period, which users may set freely */
#define PERIOD_MAX_NS (24 * 3600 * SW_NS_PER_S)

/* Nodes send a heartbeat each second, unless that makes more than this many per second in all. */
#define HEARTBEATS_PER_S 2500
/* Each node that returns after an election stops the lease clock for RETURN_NS, because the others
 * may be waiting behind its handshake. BUSY_MAX_NS covers their longest back-off. */
#define RETURN_NS       (10 * SW_NS_PER_MS)
#define LARGE_RETURN_NS (100 * SW_NS_PER_MS) /* above DISPATCHER_SMALL_CLUSTER nodes */
#define BUSY_MAX_NS     (4 * SW_NS_PER_S)
/* Anybody who can reach the port can keep the handshake slots in use. That must not hide the failure
 * of a node for long. */
#define EXTENDED_MAX_NS (60 * SW_NS_PER_S)

/* The check of the data plane starts this long before a lease expires, so that its result does not
 * delay the expiry. */
#define LIVENESS_LEAD_NS   (2600 * SW_NS_PER_MS)
#define ANSWER_VALID_NS    (3800 * SW_NS_PER_MS) /* three further pings */
#define REPORT_WAIT_MAX_NS (4 * SW_NS_PER_S)
#define REFUSED_NS         (30 * SW_NS_PER_S) /* several attempts of a node that is refused */
/* Nothing restarts the failed tasks of a disconnected node, so it must not keep them forever. */
#define DISCONNECTED_MAX_NS (90 * SW_NS_PER_S)
static_assert(SW_SHUTDOWN_DELAY_MAX_S * SW_NS_PER_S < DISCONNECTED_MAX_NS,
              "the tasks of a node must not be replaced during its shutdown delay");

/* ---- durations ------------------------------------------------------------------------------- */

static int64_t period_ns(const struct dispatcher *d)
{
    const Swarm__V1__Cluster *c = view_cluster(d->view);

    if (c == NULL || c->spec == NULL || c->spec->heartbeat_period_ns <= 0)
        return PERIOD_NS;
    return SW_MIN(c->spec->heartbeat_period_ns, PERIOD_MAX_NS);
}

static int64_t interval_ms(const struct dispatcher *d)
{
    return SW_MAX(period_ns(d) * 2 / 5 / SW_NS_PER_MS, 100);
}

/* A user who has raised the period wants silent nodes to be kept for longer. */
static bool allows_short(const struct dispatcher *d)
{
    return period_ns(d) <= PERIOD_NS;
}

static int64_t full_ns(const struct dispatcher *d)
{
    return interval_ms(d) * 11 / 10 * 3 * SW_NS_PER_MS;
}

static int64_t short_ns(const struct lease *l)
{
    int64_t margin_ns = SW_MIN(MARGIN_NS, SHORT_MAX_NS - l->interval_ns);

    return l->interval_ns + SW_MAX(MARGIN_MIN_NS, margin_ns);
}

static int64_t answer_valid_ns(const struct dispatcher *d)
{
    return allows_short(d) ? ANSWER_VALID_NS : full_ns(d);
}

/* Return: how long before the due time of @state the check of the data plane starts; 0: never. */
static int64_t liveness_lead_ns(const struct session *s, enum lease_state state)
{
    if (s->stream == NULL)
        return state == LEASE_SHORT ? LIVENESS_LEAD_NS - PROBE_NS : LIVENESS_LEAD_NS;
    /* With a short lease, TCP shows whether the machine is alive. With a full one, the check must not
     * start between two punctual heartbeats. */
    return state == LEASE_FULL ? SW_MIN(LIVENESS_LEAD_NS, full_ns(s->d) * 2 / 5) : 0;
}

void lease_fill_info(const struct dispatcher *d, Swarm__V1__SessionInfo *info)
{
    int64_t fast_ms = SW_MAX((int64_t)d->by_node.len * 1000 / HEARTBEATS_PER_S, 1000);

    info->heartbeat_ms = (uint64_t)interval_ms(d);
    info->fast_heartbeat_ms =
        (uint64_t)(allows_short(d) ? SW_MIN(fast_ms, interval_ms(d)) : interval_ms(d));
}

/* ---- the timer wheel ------------------------------------------------------------------------- */

/* The lease clock does not run ahead of the next check, which may find that this process was
 * stalled. */
static int64_t clock_ns(const struct leases *all)
{
    return SW_MIN(sw_mono_ns(), all->looked_ns + CHECK_NS) - all->paused_ns;
}

static void visit_at(struct session *s, int64_t at_ns)
{
    struct leases *all = &s->d->leases;
    int64_t slot = SW_MAX(at_ns / CHECK_NS, all->next_slot);

    sw_list_del(&s->lease.slot);
    sw_list_push_back(&all->wheel[slot % LEASE_SLOTS], &s->lease.slot);
}

static void schedule(struct session *s, enum lease_state state, int64_t due_ns)
{
    s->lease.state = state;
    s->lease.due_ns = due_ns;
    visit_at(s, s->lease.liveness != NULL ? due_ns : due_ns - liveness_lead_ns(s, state));
}

static void move_all(struct sw_list *to, struct sw_list *from)
{
    if (sw_list_empty(from))
        return;
    from->next->prev = to->prev;
    to->prev->next = from->next;
    from->prev->next = to;
    to->prev = from->prev;
    sw_list_init(from);
}

/* ---- one lease ------------------------------------------------------------------------------- */

void lease_init(struct session *s)
{
    sw_list_init(&s->lease.slot);
    sw_list_init(&s->lease.deferred);
}

static void stop_liveness(struct lease *l)
{
    liveness_free(sw_steal(l->liveness));
    l->report_wait_ns = 0;
}

bool lease_is_responsive(const struct session *s)
{
    return s->up && s->lease.liveness == NULL &&
           (s->lease.state == LEASE_SHORT || s->lease.state == LEASE_FULL);
}

void lease_fini(struct session *s)
{
    stop_liveness(&s->lease);
    s->lease.state = LEASE_NONE;
    sw_list_del(&s->lease.slot);
    sw_list_del(&s->lease.deferred);
}

static void grant_full(struct session *s)
{
    schedule(s, LEASE_FULL, s->lease.heard_ns + full_ns(s->d) + LATE_TIMES * s->lease.late_ns);
}

static int64_t add_return(const struct dispatcher *d, int64_t ns)
{
    return SW_MIN(ns + (d->by_node.len > DISPATCHER_SMALL_CLUSTER ? LARGE_RETURN_NS : RETURN_NS),
                  BUSY_MAX_NS);
}

void lease_on_join(struct session *s)
{
    s->lease.heard_ns = clock_ns(&s->d->leases);
    schedule(s, LEASE_FULL, s->lease.heard_ns + 2 * full_ns(s->d));
}

/* Unlike a return after an election, a node can repeat this at will. So it does not stop the clock,
 * and only leads to the bounded extension in waits_for_leader(). */
void lease_on_open(struct session *s)
{
    struct leases *all = &s->d->leases;

    all->reconnects_ns = add_return(s->d, all->reconnects_ns);
    session_touch(s);
}

void session_touch(struct session *s)
{
    struct leases *all = &s->d->leases;
    struct lease *l = &s->lease;

    if (l->state == LEASE_GRACE)
        all->busy_ns = add_return(s->d, all->busy_ns);
    l->heard_ns = clock_ns(all);
    l->extended_ns = 0;
    stop_liveness(l);
    if (l->interval_ns == 0 || l->interval_ns + MARGIN_NS >= full_ns(s->d) || !allows_short(s->d))
        grant_full(s);
    else
        schedule(s, LEASE_SHORT, l->heard_ns + short_ns(l) - PROBE_NS + LATE_TIMES * l->late_ns);
}

static bool is_blocked(const struct session *s)
{
    return s->stream != NULL && (s->out.full || sw_rpc_stream_queued(s->stream) > 0);
}

/* An empty SessionDown has no sequence number, and tells the node only that the leader is alive.
 * Queued messages do that as well. Empty messages add no queued bytes, so only the stream's credit
 * bounds their number. */
static void send_empty(struct session *s)
{
    struct sw_err ignored; /* the node then asks the other managers who leads */

    if (s->stream != NULL && !is_blocked(s))
        s->out.full = sw_rpc_stream_send(s->stream, "", 0, &ignored) == SW_RPC_FULL;
}

void lease_on_heartbeat(struct session *s, const Swarm__V1__Heartbeat *heartbeat)
{
    struct lease *l = &s->lease;
    int64_t now_ns = sw_mono_ns();
    int64_t late_ns = l->interval_ns != 0 ? now_ns - l->heartbeat_ns - l->interval_ns : 0;

    l->late_ns = SW_MAX(l->late_ns - l->late_ns / 32, SW_MIN(late_ns, LATE_MAX));
    l->heartbeat_ns = now_ns;
    l->interval_ns = heartbeat->next_ms * SW_NS_PER_MS;
    session_touch(s);
    if (heartbeat->next_ms != 0)
        send_empty(s);
}

void lease_on_close(struct session *s, const struct sw_err *err)
{
    bool orderly = err == NULL || err->code == SW_E_CANCELED || err->code == SW_E_PERMISSION;

    if (orderly)
        s->lease.interval_ns = 0;
    /* A killed agent gets the whole short lease to be restarted. */
    if (s->lease.state == LEASE_SHORT || s->lease.state == LEASE_PROBED)
        session_touch(s);
    s->lease.interval_ns = 0;
}

void lease_on_refused(struct session *s)
{
    stop_liveness(&s->lease);
    schedule(s, LEASE_FULL, clock_ns(&s->d->leases) + SW_MAX(REFUSED_NS, full_ns(s->d)));
}

void lease_retry(struct session *s)
{
    if (s->lease.state == LEASE_NONE)
        schedule(s, LEASE_FULL, 0);
    else if (s->lease.state == LEASE_DISCONNECTED)
        schedule(s, LEASE_DISCONNECTED, 0);
}

void lease_on_stopping(struct session *s)
{
    if (s->lease.state == LEASE_DISCONNECTED && s->lease.liveness != NULL)
        schedule(s, LEASE_DISCONNECTED, clock_ns(&s->d->leases));
}

void lease_defer(struct session *s)
{
    if (sw_list_empty(&s->lease.deferred))
        sw_list_push_back(&s->d->leases.deferred, &s->lease.deferred);
}

/* A kernel acknowledges TCP segments even while the process that should read them is stalled. */
static bool probe_was_acknowledged(const struct session *s, int64_t now_ns)
{
    struct sw_rpc_tcp_info tcp;

    return s->stream != NULL && sw_rpc_conn_tcp_info(sw_rpc_stream_conn(s->stream), &tcp) &&
           tcp.ack_age_ms * SW_NS_PER_MS <= now_ns - s->lease.probed_ns + CHECK_NS;
}

static bool manager_is_reachable(const struct session *s)
{
    const struct dispatcher_options *o = &s->d->o;
    const struct view_node *n = view_node(s->d->view, s->node);

    return n != NULL && n->n->manager != NULL && o->is_reachable != NULL &&
           o->is_reachable(o->arg, n->n->manager->raft_id);
}

static void end_session(struct session *s)
{
    struct sw_err err;

    (void)sw_err_set(&err, SW_E_DEADLINE, "no heartbeat");
    session_close(s, &err);
    register_down(s);
}

static void keep_disconnected(struct session *s, int64_t ns)
{
    struct lease *l = &s->lease;
    int64_t clock = clock_ns(&s->d->leases);
    bool first = l->state != LEASE_DISCONNECTED;

    if (first)
        l->limit_ns = clock + DISCONNECTED_MAX_NS;
    l->report_wait_ns = 0;
    schedule(s, LEASE_DISCONNECTED, SW_MIN(clock + ns, l->limit_ns));
    if (first || !node_is_disconnected(view_node(s->d->view, s->node)->n))
        end_session(s);
}

bool leases_any_responsive(struct dispatcher *d)
{
    struct leases *all = &d->leases;

    if (all->scanned_ns == all->looked_ns)
        return all->any_responsive;
    all->scanned_ns = all->looked_ns;
    sw_list_each(l, &d->sessions)
    {
        all->any_responsive = lease_is_responsive(sw_list_entry(l, struct session, link));
        if (all->any_responsive)
            break;
    }
    return all->any_responsive;
}

/* Return: true if the lease, which is due, has been extended because the machine may be alive. */
static bool extend_by_liveness(struct session *s, int64_t now_ns)
{
    struct lease *l = &s->lease;
    int64_t clock = clock_ns(&s->d->leases);
    struct liveness_result r;

    if (l->liveness == NULL || (l->state == LEASE_DISCONNECTED && clock >= l->limit_ns))
        return false;
    r = liveness_poll(l->liveness);
    if (r.answered_ns != 0 && r.answered_ns + answer_valid_ns(s->d) > now_ns) {
        keep_disconnected(s, r.answered_ns + answer_valid_ns(s->d) - now_ns);
        return true;
    }
    if (r.failed || l->report_wait_ns >= REPORT_WAIT_MAX_NS)
        return false;
    if (r.has_peer) {
        l->report_wait_ns += CHECK_NS;
        schedule(s, l->state, clock + CHECK_NS / 2);
        return true;
    }
    /* No peer can be asked. If swarmd is away on all nodes, none could take the tasks now, and the
     * first one to return must not be given all of them. */
    if (s->d->by_node.len == 1 || leases_any_responsive(s->d))
        return false;
    keep_disconnected(s, PROBE_NS);
    return true;
}

/* Return: true if the node's silence may be the fault of the leader. */
static bool waits_for_leader(const struct session *s)
{
    const struct dispatcher_options *o = &s->d->o;

    if (s->stream != NULL && sw_rpc_conn_has_input(sw_rpc_stream_conn(s->stream)))
        return true;
    if (s->lease.extended_ns >= EXTENDED_MAX_NS)
        return false;
    if (s->stream == NULL)
        return s->d->leases.reconnects_ns > 0 || (o->is_behind != NULL && o->is_behind(o->arg));
    /* A node sends no heartbeats before it has received the first message of its session. */
    return s->greeted && s->out.sequence == 0;
}

static void on_due(struct session *s, int64_t now_ns)
{
    struct lease *l = &s->lease;

    if (waits_for_leader(s)) {
        l->extended_ns += CHECK_NS;
        schedule(s, l->state, clock_ns(&s->d->leases) + CHECK_NS);
    } else if (l->state == LEASE_SHORT) {
        l->probed_ns = now_ns;
        send_empty(s);
        schedule(s, LEASE_PROBED, clock_ns(&s->d->leases) + PROBE_NS);
    } else if (l->state == LEASE_PROBED &&
               (probe_was_acknowledged(s, now_ns) || is_blocked(s) || manager_is_reachable(s))) {
        grant_full(s); /* a blocked stream carries no probe, so the silence proves nothing */
    } else if (!extend_by_liveness(s, now_ns)) {
        s->lease.state = LEASE_NONE;
        stop_liveness(&s->lease);
        end_session(s);
    }
}

static void visit(struct session *s, int64_t clock, int64_t now_ns)
{
    struct lease *l = &s->lease;
    int64_t lead_ns = liveness_lead_ns(s, l->state);

    if (l->due_ns - lead_ns > clock) { /* later in this slot, or in a later round of the wheel */
        schedule(s, l->state, l->due_ns);
        return;
    }
    /* A due time of 0 is set by lease_retry(), when the decision has already been made. */
    if (lead_ns > 0 && l->liveness == NULL && l->due_ns != 0)
        l->liveness = liveness_new(s, LIVENESS_ANY_PEERS);
    if (l->due_ns > clock)
        visit_at(s, l->due_ns);
    else
        on_due(s, now_ns);
}

/* ---- all leases ------------------------------------------------------------------------------ */

/* Time by which the check is late is not counted, as on an overloaded machine or a paused VM:
 * heartbeats that were sent meanwhile have not been read yet. Return: the lease clock. */
static int64_t advance_clock(struct leases *all, int64_t now_ns)
{
    int64_t passed_ns = now_ns - all->looked_ns;
    int64_t counted_ns = SW_MIN(passed_ns, CHECK_NS);
    int64_t busy_ns = SW_MIN(all->busy_ns, counted_ns);

    all->busy_ns -= busy_ns;
    all->reconnects_ns -= SW_MIN(all->reconnects_ns, counted_ns);
    all->paused_ns += passed_ns - counted_ns + busy_ns;
    all->looked_ns = now_ns;
    return now_ns - all->paused_ns;
}

static void retry_deferred(struct leases *all)
{
    struct sw_list now;
    struct sw_list *l;

    sw_list_init(&now);
    move_all(&now, &all->deferred);
    for (unsigned n = 0; n < CHECK_MAX && (l = sw_list_pop_front(&now)) != NULL; n++) {
        struct session *s = sw_list_entry(l, struct session, lease.deferred);

        if (s->put_off && s->lease.state != LEASE_NONE)
            register_node(s);
    }
    move_all(&now, &all->deferred);
    move_all(&all->deferred, &now);
}

void dispatcher_look(struct dispatcher *d, int64_t now_ns)
{
    struct leases *all = &d->leases;
    int64_t clock = advance_clock(all, now_ns);
    struct sw_list *l;

    while (all->next_slot <= clock / CHECK_NS)
        move_all(&all->due, &all->wheel[all->next_slot++ % LEASE_SLOTS]);
    for (unsigned n = 0; n < CHECK_MAX && (l = sw_list_pop_front(&all->due)) != NULL; n++) {
        all->visits++;
        visit(sw_list_entry(l, struct session, lease.slot), clock, now_ns);
    }
    retry_deferred(all);
}

static void on_timer(void *arg)
{
    struct dispatcher *d = arg;

    sw_timer_start(&d->leases.timer, CHECK_MS);
    dispatcher_look(d, sw_mono_ns());
    status_queue_look(d->statuses);
}

void leases_init(struct dispatcher *d)
{
    struct leases *all = &d->leases;

    for (size_t i = 0; i < LEASE_SLOTS; i++)
        sw_list_init(&all->wheel[i]);
    sw_list_init(&all->due);
    sw_list_init(&all->deferred);
    sw_timer_init(&all->timer, d->loop, on_timer, d);
}

void leases_fini(struct dispatcher *d)
{
    sw_timer_fini(&d->leases.timer);
}

void leases_start(struct dispatcher *d)
{
    struct leases *all = &d->leases;
    int64_t now_ns = sw_mono_ns();

    all->looked_ns = now_ns;
    all->paused_ns = all->busy_ns = all->reconnects_ns = 0;
    all->next_slot = now_ns / CHECK_NS;
    view_each_node(n, d->view)
    {
        struct session *s;

        if (node_is_down(n->n))
            continue;
        s = session_get(d, n->o->key);
        if (node_is_disconnected(n->n))
            schedule(s, LEASE_GRACE, now_ns + answer_valid_ns(d));
        else /* twice the full lease, because it has to find the new leader first */
            schedule(s, LEASE_GRACE, now_ns + 2 * full_ns(d));
    }
    sw_timer_start(&all->timer, CHECK_MS);
}

void leases_stop(struct dispatcher *d)
{
    sw_timer_stop(&d->leases.timer);
}

void dispatcher_leader_failed(struct dispatcher *d, uint64_t raft_id, int64_t delay_ns)
{
    int64_t due_ns = clock_ns(&d->leases) + MARGIN_NS + LATE_TIMES * delay_ns;

    if (raft_id == 0 || !allows_short(d))
        return;
    sw_list_each(l, &d->sessions)
    {
        struct session *s = sw_list_entry(l, struct session, link);
        const struct view_node *n = view_node(d->view, s->node);

        if (n != NULL && n->n->manager != NULL && n->n->manager->raft_id == raft_id &&
            s->lease.state == LEASE_GRACE)
            schedule(s, LEASE_GRACE, SW_MIN(due_ns, s->lease.due_ns));
    }
}

void dispatcher_end_lease(struct dispatcher *d, uint64_t node)
{
    struct session *s = sw_map_get(&d->by_node, node);

    if (s == nullptr || s->stream != nullptr || s->lease.state == LEASE_NONE)
        return;
    lease_fini(s);
    register_down(s);
}

void dispatcher_wait_longer(struct dispatcher *d, int64_t ns)
{
    sw_list_each(l, &d->sessions)
    {
        struct session *s = sw_list_entry(l, struct session, link);

        if (s->lease.state != LEASE_NONE)
            schedule(s, s->lease.state, s->lease.due_ns + ns);
    }
}
