/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works. There are two channels, each with a notifier (policy/notifier.h). The leader runs
 * one for the problems of nodes and services, whose state is in the cluster object. Every manager
 * runs one for lost quorum, whose state is in its own file. Every event only schedules run(), which
 * steps both and sets the timer to the earliest time that they ask for. */
#include "manager/alerts/alerts.h"

#include <errno.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/io/turn_queue.h"
#include "common/log/log.h"
#include "manager/alerts/policy/findings.h"
#include "manager/alerts/policy/notifier.h"
#include "manager/alerts/policy/quorum.h"
#include "manager/alerts/post.h"
#include "manager/problems/problems.h"
#include "manager/view/resource/holds.h"
#include "proto/pb.h"

#define SEARCH_PAUSE_MS 250   /* between two searches for problems */
#define RETRY_MS        1000  /* after a failure, and for conditions that are polled */
#define TIMER_MAX_MS    60000 /* due times are wall clock times, and that clock may be set */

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

struct alerts {
    struct alerts_options o;
    bool stopped;
    struct sw_timer timer; /* the timer and the turn are created on first use */
    int64_t timer_at_ms;   /* monotonic */
    struct sw_turn turn;

    struct alert_findings *findings; /* NULL unless this manager leads and there is a webhook */
    struct channel *cluster;         /* likewise */
    bool proposing;

    struct channel *quorum; /* NULL until it is needed */
    bool had_leader;        /* at some time since the start */
    int64_t leaderless_ms;  /* since when there has been no leader; 0 if there is one */
};

static void on_timer(void *arg);
static void run(void *arg);

static int64_t wall_ms(void)
{
    return sw_now_ns() / SW_NS_PER_MS;
}

/* Return: NULL if there is no webhook, or alerts are held. */
static const Swarm__V1__Alerts *cluster_state(const struct alerts *a)
{
    const Swarm__V1__Cluster *c = view_cluster(a->o.view);

    return c != NULL && !holds_is_held(a->o.view, HOLD_ALERTS) ? c->alerts : NULL;
}

static void init_timer(struct alerts *a)
{
    if (a->turn.handle == NULL) {
        sw_turn_init(&a->turn, a->o.loop, run, a);
        sw_turn_share(&a->turn, a->o.turns);
    }
    if (a->timer.handle == NULL)
        sw_timer_init(&a->timer, a->o.loop, on_timer, a);
}

/* Schedules run() in @delay_ms at the latest. */
static void wake(struct alerts *a, int64_t delay_ms)
{
    int64_t at_ms = sw_mono_ns() / SW_NS_PER_MS + delay_ms;

    if (a->stopped)
        return;
    init_timer(a);
    if (sw_timer_is_running(&a->timer) && a->timer_at_ms <= at_ms)
        return;
    a->timer_at_ms = at_ms;
    sw_timer_start(&a->timer, (uint64_t)delay_ms);
}

static void on_timer(void *arg)
{
    sw_turn_ask(&((struct alerts *)arg)->turn);
}

/* ---- channels -------------------------------------------------------------------------------- */

static void on_posted(void *arg)
{
    struct slot *s = arg;
    struct alert_delivery *d = s->delivery;
    const Swarm__V1__AlertWebhook *w = alert_webhook_by_id(
        cluster_state(s->channel->alerts), &(ProtobufCBinaryData){ SW_ID_BYTES, d->webhook.b });

    if (w != NULL && d->result.error[0] != '\0')
        log_warn("alert not delivered webhook=%s attempt=%u: %s", w->name, d->result.attempts + 1,
                 d->result.error);
    d->state = ALERT_DELIVERY_DONE;
    wake(s->channel->alerts, 0);
}

static void post(void *arg, struct alert_delivery *d, const Swarm__V1__AlertWebhook *w,
                 const Swarm__V1__AlertMessage *m)
{
    struct channel *c = arg;
    struct alerts *a = c->alerts;
    struct slot *s = &c->slots[d - c->notifier.deliveries];

    *s = (struct slot){ { .result = &d->result, .done = on_posted, .arg = s }, c, d };
    /* Only the cluster's state has the address. */
    if (!alert_post_start(&s->post, a->o.agent_conn(a->o.arg, w->attempts), a->o.view,
                          alert_webhook_by_id(cluster_state(a), &w->id), m))
        on_posted(s);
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
        alert_post_cancel(&c->slots[i].post);
    alert_notifier_fini(&c->notifier);
    sw_free(c);
}

/* ---- the problems of nodes and services ------------------------------------------------------ */

static void on_problems_changed(void *arg)
{
    wake(arg, SEARCH_PAUSE_MS);
}

static void on_decided(void *arg, uint64_t index, const struct sw_err *err)
{
    struct alerts *a = arg;

    (void)index;
    a->proposing = false;
    if (err->code != 0)
        log_debug("alerts not stored: %s", err->msg);
    wake(a, err->code == 0 ? 0 : RETRY_MS);
}

/* @next is owned. The change is conditional on the version of the cluster object. */
static int propose(struct alerts *a, Swarm__V1__Alerts *next)
{
    const struct view_object *o = view_object(a->o.view, view_cluster(a->o.view)->meta->key);
    struct txn *x = txn_new(proposer_keys(a->o.proposer), sw_now_ns(), proposer_random());
    Swarm__V1__Cluster *copy = txn_edit(x, o);
    struct sw_err err;
    int r;

    pb_free(copy->alerts);
    copy->alerts = next;
    r = proposer_propose_all(a->o.proposer, x, on_decided, a, &err);
    a->proposing = r == 0;
    return r;
}

static void stop_cluster(struct alerts *a)
{
    alert_findings_free(sw_steal(a->findings));
    channel_free(sw_steal(a->cluster));
}

static int step_cluster(struct alerts *a, int64_t now_ms, int64_t *due_ms)
{
    const Swarm__V1__Alerts *stored = cluster_state(a);
    Swarm__V1__Alerts *next = NULL;
    struct alert_input in;
    int64_t search_ms = 0;
    int r;

    if (stored == NULL || !a->o.is_leader(a->o.arg)) {
        stop_cluster(a);
        return 0;
    }
    if (a->findings == NULL)
        a->findings = alert_findings_new(a->o.view, on_problems_changed, a);
    if (a->cluster == NULL)
        a->cluster = channel_new(a);
    r = alert_findings_update(a->findings, now_ms, &in, &search_ms);
    if (r == ALERT_FINDINGS_MORE)
        sw_turn_ask(&a->turn);
    if (search_ms != 0)
        alert_note_due(due_ms, SW_MAX(search_ms, now_ms + SEARCH_PAUSE_MS));
    if (r != 0 || a->proposing)
        return 0;
    alert_notifier_step(&a->cluster->notifier, stored, &in, &next, due_ms);
    return next != NULL ? propose(a, next) : 0;
}

/* ---- lost quorum ----------------------------------------------------------------------------- */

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
    return alert_is_due(a->leaderless_ms + PROBLEMS_GRACE_MS, now_ms, due_ms) &&
           a->o.reports_quorum(a->o.arg);
}

static int step_quorum(struct alerts *a, int64_t now_ms, int64_t *due_ms)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Alerts *stored = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AlertProblem *problem = NULL;
    const Swarm__V1__Alerts *own = a->o.own_state(a->o.arg);
    struct alert_input in = { .now_ms = now_ms, .found = &problem };
    Swarm__V1__Alerts *next = NULL;
    const struct view_node *self;

    /* Until the view has caught up, it may have webhooks that were removed long ago. */
    if (!a->had_leader || (own == NULL && a->leaderless_ms == 0 && a->quorum == NULL))
        return 0;
    self = a->o.self(a->o.arg);
    if (self == NULL)
        return -EAGAIN;
    if (cluster_state(a) == NULL) {
        channel_free(sw_steal(a->quorum));
        if (own != NULL)
            a->o.save_own_state(a->o.arg, NULL);
        return 0;
    }
    if (a->quorum == NULL)
        a->quorum = channel_new(a);
    stored = alert_quorum_state(own, cluster_state(a));
    if (is_quorum_lost(a, stored, self->o->key, now_ms, due_ms)) {
        problem = alert_quorum_problem(self, a->leaderless_ms);
        in.n_found = 1;
    }
    alert_notifier_step(&a->quorum->notifier, stored, &in, &next, due_ms);
    if (next != NULL) {
        a->o.save_own_state(a->o.arg, next);
        alert_note_due(due_ms, now_ms);
    }
    return 0;
}

/* ---- running --------------------------------------------------------------------------------- */

static void run(void *arg)
{
    struct alerts *a = arg;
    int64_t now_ms = wall_ms();
    int64_t due_ms = 0;

    if (step_cluster(a, now_ms, &due_ms) < 0)
        wake(a, RETRY_MS);
    if (step_quorum(a, now_ms, &due_ms) < 0)
        wake(a, RETRY_MS);
    if (due_ms != 0)
        wake(a, SW_MIN(due_ms - now_ms, (int64_t)TIMER_MAX_MS));
}

void alerts_changed(struct alerts *a)
{
    if (cluster_state(a) != NULL || a->findings != NULL || a->quorum != NULL ||
        a->o.own_state(a->o.arg) != NULL)
        wake(a, 0);
}

void alerts_set_leader(struct alerts *a, bool has_leader)
{
    a->had_leader |= has_leader;
    if (has_leader)
        a->leaderless_ms = 0;
    else if (a->leaderless_ms == 0)
        a->leaderless_ms = wall_ms();
    alerts_changed(a);
}

struct alerts *alerts_new(const struct alerts_options *o)
{
    struct alerts *a = sw_calloc(1, sizeof(*a));

    a->o = *o;
    return a;
}

void alerts_stop(struct alerts *a)
{
    a->stopped = true;
    stop_cluster(a);
    channel_free(sw_steal(a->quorum));
    sw_timer_fini(&a->timer);
    sw_turn_fini(&a->turn);
}

void alerts_free(struct alerts *a)
{
    sw_free(a);
}
