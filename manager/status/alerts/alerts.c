/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works. There are two channels, each with a notifier (policy/notifier.h). The leader runs
 * one for the problems of nodes and services, whose state is in the cluster object. Every manager
 * runs one for what keeps it from committing, whose state is its own (policy/local.h). The leader also
 * pings the heartbeats. The leader's two parts are a loop of manager/leader/runner.h. The local channel
 * has a timer of its own, because it must work without a leader, a view or a commit. */
#include "manager/status/alerts/alerts.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "manager/status/alerts/policy/findings.h"
#include "manager/status/alerts/policy/heartbeat.h"
#include "manager/status/alerts/policy/local.h"
#include "manager/status/alerts/policy/notifier.h"
#include "manager/status/alerts/post.h"
#include "manager/status/problems/problems.h"
#include "manager/view/resource/holds.h"
#include "proto/pb.h"

#define SEARCH_PAUSE_MS 250   /* between two searches for problems */
#define RETRY_MS        1000  /* after a failure, and for conditions that are polled */
#define TIMER_MAX_MS    60000 /* due times are wall clock times, and that clock may be set */
#define FIRST_LEADER_MS 60000 /* after a power failure, the managers do not all start at once */

struct channel;

struct slot {
    struct alert_post post;
    struct channel *channel;
    struct alert_delivery *delivery;
};

struct channel {
    struct alerts *alerts;
    struct alert_notifier notifier;
    struct slot slots[ALERT_WEBHOOKS_MAX]; /* one for each of the notifier's deliveries */
};

struct ping_slot {
    struct alert_post post;
    struct alerts *alerts;
    struct alert_ping *ping;
};

struct heartbeats {
    struct alert_pinger pinger;
    struct ping_slot slots[ALERT_WEBHOOKS_MAX]; /* one for each of its pings */
};

struct alerts {
    struct alerts_options o;
    struct leader_loop *loop;
    struct alert_findings
        *findings;           /* NULL unless this manager leads and a webhook gets messages */
    struct channel *cluster; /* likewise */

    struct heartbeats *heartbeats; /* NULL unless this manager leads and there is a webhook */

    struct sw_timer timer; /* for @local; created on first use */
    struct channel *local; /* NULL until it is needed */
    int64_t leaderless_ms; /* since when there has been no leader; 0 if there is one */
    int64_t unwritable_ms; /* since when this manager cannot write; 0 if it can */
    char unwritable[SW_ERR_MSG_MAX];

    bool stopped;
    bool confirming; /* a read barrier is pending */
    bool had_leader; /* at some time since the start */
    bool knows_writable;
};

static void run_local(void *arg);

/* Return: NULL if there is no webhook, or alerts are held. */
static const Swarm__V1__Alerts *stored_state(const struct view *v)
{
    const Swarm__V1__Cluster *c = view_cluster(v);

    return c != NULL && !holds_is_held(v, HOLD_ALERTS) ? c->alerts : NULL;
}

static const Swarm__V1__Alerts *cluster_state(const struct alerts *a)
{
    return stored_state(a->o.view);
}

static void wake_local(struct alerts *a)
{
    if (a->stopped)
        return;
    if (a->timer.handle == NULL)
        sw_timer_init(&a->timer, a->o.loop, run_local, a);
    sw_timer_start(&a->timer, 0);
}

/* ---- channels -------------------------------------------------------------------------------- */

static void start_post(const struct alerts *a, struct alert_post *p,
                       const Swarm__V1__AlertWebhook *w, const Swarm__V1__AlertMessage *m)
{
    const struct sw_id id = a->o.swarm_id(a->o.arg);
    char swarm_id[SW_ID_CHARS + 1];

    sw_id_format(&id, swarm_id);
    alert_post_start(p, a->o.conns, swarm_id, w, m);
}

/* The local state has no names and addresses. Return: NULL if the webhook has been removed. */
static const Swarm__V1__AlertWebhook *webhook_of(const struct channel *c, struct alert_delivery *d)
{
    const struct alerts *a = c->alerts;

    return alert_webhook_by_id(c == a->local ? a->o.own_webhooks(a->o.arg) : cluster_state(a),
                               &(ProtobufCBinaryData){ SW_ID_BYTES, d->webhook.b });
}

static void on_posted(void *arg)
{
    struct slot *s = arg;
    struct alerts *a = s->channel->alerts;
    struct alert_delivery *d = s->delivery;
    const Swarm__V1__AlertWebhook *w = webhook_of(s->channel, d);

    if (w != NULL && d->result.error[0] != '\0')
        log_warn("alert not delivered webhook=%s attempt=%u: %s", w->name, d->result.attempts + 1,
                 d->result.error);
    d->state = ALERT_DELIVERY_DONE;
    if (s->channel == a->local)
        wake_local(a);
    else
        leader_loop_wake(a->loop, 0);
}

static void post(void *arg, struct alert_delivery *d, const Swarm__V1__AlertWebhook *w,
                 const Swarm__V1__AlertMessage *m)
{
    struct channel *c = arg;
    struct slot *s = &c->slots[d - c->notifier.deliveries];

    (void)w;
    *s = (struct slot){ { .result = &d->result, .done = on_posted, .arg = s }, c, d };
    start_post(c->alerts, &s->post, webhook_of(c, d), m);
}

static struct channel *channel_new(struct alerts *a)
{
    struct channel *c = sw_calloc(1, sizeof(*c));

    c->alerts = a;
    alert_notifier_init(&c->notifier);
    c->notifier.post = post;
    c->notifier.arg = c;
    return c;
}

static void channel_free(struct channel *c)
{
    if (c == NULL)
        return;
    for (size_t i = 0; i < SW_ARRAY_LEN(c->slots); i++)
        node_request_cancel(&c->slots[i].post.request);
    alert_notifier_fini(&c->notifier);
    sw_free(c);
}

/* ---- heartbeats ------------------------------------------------------------------------------ */

static void on_pinged(void *arg)
{
    struct ping_slot *s = arg;
    struct alert_ping *p = s->ping;
    const Swarm__V1__AlertWebhook *w = alert_webhook_by_id(
        cluster_state(s->alerts), &(ProtobufCBinaryData){ SW_ID_BYTES, p->webhook.b });

    if (w != NULL && p->result.error[0] != '\0' && !p->failing)
        log_warn("heartbeat not delivered webhook=%s: %s", w->name, p->result.error);
    alert_ping_done(p);
    leader_loop_wake(s->alerts->loop, 0);
}

static void ping(void *arg, struct alert_ping *p, const Swarm__V1__AlertWebhook *w)
{
    struct alerts *a = arg;
    struct ping_slot *s = &a->heartbeats->slots[p - a->heartbeats->pinger.pings];

    *s = (struct ping_slot){ { .result = &p->result, .done = on_pinged, .arg = s }, a, p };
    start_post(a, &s->post, w, NULL);
}

static bool may_ping(const struct alerts *a)
{
    return a->heartbeats != NULL && cluster_state(a) != NULL && a->knows_writable &&
           a->unwritable_ms == 0;
}

static void on_confirmed(void *arg, int status, uint64_t index, int result)
{
    struct alerts *a = arg;

    (void)index;
    (void)result;
    a->confirming = false;
    if (status == 0 && may_ping(a))
        alert_pinger_start(&a->heartbeats->pinger, cluster_state(a), sw_now_ms());
    leader_loop_wake(a->loop, status == 0 ? 0 : RETRY_MS);
}

/* A leader that is cut off does not know that at once, so a quorum confirms it before each ping. */
static void step_heartbeats(struct alerts *a, int64_t now_ms, int64_t *due_ms)
{
    struct sw_err err;
    int r;

    if (a->heartbeats == NULL) {
        a->heartbeats = sw_calloc(1, sizeof(*a->heartbeats));
        a->heartbeats->pinger.post = ping;
        a->heartbeats->pinger.arg = a;
    }
    if (a->confirming || !may_ping(a) ||
        !alert_pinger_is_due(&a->heartbeats->pinger, cluster_state(a), now_ms, due_ms))
        return;
    r = a->o.read_barrier(a->o.arg, on_confirmed, a, &err);
    a->confirming = r == 0;
    if (r != 0)
        on_confirmed(a, r == CONSENSUS_READ_NOW ? 0 : r, 0, 0);
}

static void stop_heartbeats(struct alerts *a)
{
    for (size_t i = 0; a->heartbeats != NULL && i < SW_ARRAY_LEN(a->heartbeats->slots); i++)
        node_request_cancel(&a->heartbeats->slots[i].post.request);
    sw_free(sw_steal(a->heartbeats));
}

void alerts_describe(const struct alerts *a, Swarm__V1__AlertWebhook *w)
{
    if (a->heartbeats != NULL)
        alert_pinger_describe(&a->heartbeats->pinger, w);
}

/* ---- the problems of nodes and services ------------------------------------------------------ */

static void on_problems_changed(void *arg)
{
    leader_loop_wake(((struct alerts *)arg)->loop, SEARCH_PAUSE_MS);
}

/* @next is owned. The change is conditional on the version of the cluster object. */
static void store_state(const struct view *v, Swarm__V1__Alerts *next, struct txn *x)
{
    Swarm__V1__Cluster *copy = txn_edit(x, view_object(v, view_cluster(v)->meta->key));

    pb_free(copy->alerts);
    copy->alerts = next;
}

static void stop_cluster(struct alerts *a)
{
    alert_findings_free(sw_steal(a->findings));
    channel_free(sw_steal(a->cluster));
}

/* Return: the state to commit, for pb_free(); NULL if nothing changes. */
static Swarm__V1__Alerts *step_cluster(struct alerts *a, bool may_commit, int64_t now_ms,
                                       int64_t *due_ms)
{
    const Swarm__V1__Alerts *stored = cluster_state(a);
    Swarm__V1__Alerts *next = NULL;
    struct alert_input in;
    int64_t search_ms = 0;
    int r;

    if (!alert_has_receiver(stored)) {
        stop_cluster(a);
        return NULL;
    }
    if (a->findings == NULL)
        a->findings = alert_findings_new(a->o.view, a->o.problems, on_problems_changed, a);
    if (a->cluster == NULL)
        a->cluster = channel_new(a);
    r = alert_findings_update(a->findings, now_ms, &in, &search_ms);
    if (r == ALERT_FINDINGS_MORE)
        leader_loop_wake(a->loop, 0);
    if (search_ms != 0)
        alert_note_due(due_ms, SW_MAX(search_ms, now_ms + SEARCH_PAUSE_MS));
    if (r == 0 && may_commit)
        alert_notifier_step(&a->cluster->notifier, stored, &in, &next, due_ms);
    return next;
}

static int64_t step(void *arg, struct txn *x)
{
    struct alerts *a = arg;
    const int64_t now_ms = sw_now_ms();
    Swarm__V1__Alerts *next;
    int64_t due_ms = 0;

    step_heartbeats(a, now_ms, &due_ms);
    next = step_cluster(a, x != NULL, now_ms, &due_ms);
    if (x != NULL)
        alert_pinger_record(&a->heartbeats->pinger, cluster_state(a), &next);
    if (next != NULL)
        store_state(a->o.view, next, x);
    return due_ms != 0 ? due_ms - now_ms : LEADER_LOOP_NEVER;
}

static void stop(void *arg)
{
    stop_cluster(arg);
    stop_heartbeats(arg);
}

static bool is_needed(const struct view *v)
{
    return stored_state(v) != NULL;
}

const struct leader_loop_ops alerts_loop_ops = {
    .is_needed = is_needed,
    .stop = stop,
    .step = step,
    .free = sw_free,
    .steps_while_proposing = true,
};

/* ---- this manager's own problems ------------------------------------------------------------- */

/* Return: -EAGAIN if the view is not loaded. The earlier copy then remains in use. */
static int update_own_webhooks(struct alerts *a)
{
    const struct view_node *self = a->o.self(a->o.arg);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Alerts *copy = NULL;

    if (self == NULL)
        return cluster_state(a) != NULL || a->o.own_webhooks(a->o.arg) != NULL ? -EAGAIN : 0;
    copy = alert_local_webhooks(cluster_state(a), self);
    if (copy == NULL && a->o.own_state(a->o.arg) != NULL)
        a->o.save_own_state(a->o.arg, NULL);
    if (!pb_equal(copy, a->o.own_webhooks(a->o.arg)))
        a->o.save_own_webhooks(a->o.arg, sw_steal(copy));
    return 0;
}

/* A manager that has reported the loss goes on until it has reported the end, even if another one
 * would be chosen now. */
static bool is_quorum_lost(struct alerts *a, const Swarm__V1__Alerts *own, uint64_t self,
                           int64_t now_ms, int64_t *due_ms)
{
    if (a->leaderless_ms == 0)
        return false;
    if (alert_problem_is_open(own, ALERT_QUORUM_KIND, self))
        return true;
    alert_note_due(due_ms, now_ms + RETRY_MS); /* other managers may come and go */
    return alert_is_due(a->leaderless_ms + (a->had_leader ? PROBLEMS_GRACE_MS : FIRST_LEADER_MS),
                        now_ms, due_ms) &&
           a->o.reports_quorum(a->o.arg);
}

/* After a start, a problem has not ended just because it has not been looked for yet. */
static int64_t hold_local(const void *arg, const Swarm__V1__AlertProblem *p)
{
    const struct alerts *a = arg;
    bool is_known = strcmp(p->kind, ALERT_QUORUM_KIND) == 0 ? a->had_leader : a->knows_writable;

    return is_known ? 0 : ALERT_NEVER;
}

static void step_local(struct alerts *a, int64_t now_ms, int64_t *due_ms)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Alerts *stored = NULL;
    const Swarm__V1__Alerts *webhooks = a->o.own_webhooks(a->o.arg);
    const Swarm__V1__Alerts *own = a->o.own_state(a->o.arg);
    Swarm__V1__AlertProblem *found[2];
    struct alert_input in = { now_ms, found, 0, hold_local, a, NULL };
    Swarm__V1__Alerts *next = NULL;

    if (webhooks == NULL) {
        channel_free(sw_steal(a->local));
        return;
    }
    if (own == NULL && a->leaderless_ms == 0 && a->unwritable_ms == 0 && a->local == NULL)
        return;
    if (a->local == NULL)
        a->local = channel_new(a);
    stored = alert_local_state(own, webhooks);
    if (a->unwritable_ms != 0)
        found[in.n_found++] =
            alert_local_problem(webhooks, ALERT_UNWRITABLE_KIND, a->unwritable_ms, a->unwritable);
    if (is_quorum_lost(a, stored, webhooks->problems[0]->key, now_ms, due_ms))
        found[in.n_found++] = alert_local_problem(
            webhooks, ALERT_QUORUM_KIND, a->leaderless_ms,
            "it has no leader, because too few managers are online or it cannot reach them");
    alert_notifier_step(&a->local->notifier, stored, &in, &next, due_ms);
    while (in.n_found > 0)
        pb_free(found[--in.n_found]);
    if (next != NULL) {
        a->o.save_own_state(a->o.arg, next);
        alert_note_due(due_ms, now_ms);
    }
}

bool alerts_is_reporting(const struct alerts *a)
{
    const Swarm__V1__Alerts *webhooks = a->o.own_webhooks(a->o.arg);
    const Swarm__V1__Alerts *own = a->o.own_state(a->o.arg);
    int64_t ignored = 0;

    if (webhooks == NULL || a->unwritable_ms == 0)
        return false;
    if (own == NULL ||
        !alert_problem_is_open(own, ALERT_UNWRITABLE_KIND, webhooks->problems[0]->key))
        return true;
    for (size_t i = 0; i < own->n_webhooks; i++) {
        if (alert_webhook_by_id(webhooks, &own->webhooks[i]->id) != NULL &&
            alert_outbox_next(own, own->webhooks[i], sw_now_ms(), &ignored) != NULL)
            return true;
    }
    return false;
}

/* ---- running --------------------------------------------------------------------------------- */

static void run_local(void *arg)
{
    struct alerts *a = arg;
    const int64_t now_ms = sw_now_ms();
    int64_t due_ms = 0;

    if (update_own_webhooks(a) < 0)
        due_ms = now_ms + RETRY_MS;
    step_local(a, now_ms, &due_ms);
    if (due_ms != 0 && !sw_timer_is_running(&a->timer))
        sw_timer_start(&a->timer, (uint64_t)SW_MIN(SW_MAX(due_ms - now_ms, 1), TIMER_MAX_MS));
}

void alerts_changed(struct alerts *a)
{
    leader_loop_wake(a->loop, 0);
    if (cluster_state(a) != NULL || a->o.own_webhooks(a->o.arg) != NULL ||
        a->o.own_state(a->o.arg) != NULL)
        wake_local(a);
}

void alerts_set_leader(struct alerts *a, bool has_leader)
{
    a->had_leader |= has_leader;
    if (has_leader)
        a->leaderless_ms = 0;
    else if (a->leaderless_ms == 0)
        a->leaderless_ms = sw_now_ms();
    alerts_changed(a);
}

void alerts_set_unwritable(struct alerts *a, int64_t since_ms, const char *error)
{
    a->knows_writable = true;
    a->unwritable_ms = since_ms;
    (void)snprintf(a->unwritable, sizeof(a->unwritable), "%s", error);
    alerts_changed(a);
}

struct alerts *alerts_new(struct leader_loop *loop, const struct alerts_options *o)
{
    struct alerts *a = sw_calloc(1, sizeof(*a));

    a->o = *o;
    a->loop = loop;
    return a;
}

void alerts_stop(struct alerts *a)
{
    a->stopped = true;
    channel_free(sw_steal(a->local));
    sw_timer_fini(&a->timer);
}
