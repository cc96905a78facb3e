/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/acme/cert_loop.h"

#include "common/base/alloc.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "manager/https/acme/call.h"
#include "manager/https/certs/planner.h"
#include "manager/https/certs/summary.h"

#define RETRY_MS     200   /* after a refused commit */
#define TIMER_MAX_MS 60000 /* due times are wall clock times, and that clock may be set */

struct job {
    struct acme_call call;
    struct cert_loop *certs;
    const Swarm__V1__AcmeRequest *request; /* borrowed from the planner */
};

struct cert_loop {
    struct cert_loop_options o;
    bool stopped;
    bool proposing;
    struct cert_planner *planner; /* the following exist only together with it */
    struct view_observer observer;
    struct sw_timer timer;
    struct job jobs[CERT_JOBS];
};

/* A timer of 0 ms that restarts itself would keep the loop from polling. */
static void wake(struct cert_loop *c, int64_t delay_ms)
{
    if (c->planner != NULL)
        sw_timer_start(&c->timer, (uint64_t)SW_MAX(SW_MIN(delay_ms, TIMER_MAX_MS), 1));
}

static void log_reply(const Swarm__V1__AcmeRequest *q, const Swarm__V1__AcmeReply *reply)
{
    const char *step = protobuf_c_enum_descriptor_get_value(
                           &swarm__v1__acme_request__step__descriptor, (int)q->step)
                           ->name;

    if (q->step == SWARM__V1__ACME_REQUEST__STEP__CHECK ||
        reply->outcome == SWARM__V1__ACME_REPLY__OUTCOME__PENDING)
        return; /* these are polls */
    if (reply->outcome != SWARM__V1__ACME_REPLY__OUTCOME__OK)
        log_warn("certificate step failed name=%s step=%s: %s", q->name, step, reply->error);
    else if (q->step == SWARM__V1__ACME_REQUEST__STEP__REVOKE)
        log_info("certificate revoked name=%s fingerprint=%.16s", q->name, q->pair->fingerprint);
    else if (q->step == SWARM__V1__ACME_REQUEST__STEP__SIGN ||
             q->step == SWARM__V1__ACME_REQUEST__STEP__COMPLETE_ORDER)
        log_info("certificate issued name=%s fingerprint=%.16s expires=%s", q->name,
                 reply->pair->fingerprint, cert_time_text(reply->pair->not_after_ms).s);
}

static void on_step_done(struct acme_call *call, Swarm__V1__AcmeReply *reply)
{
    struct job *j = sw_container_of(call, struct job, call);

    log_reply(j->request, reply);
    cert_planner_finish(j->certs->planner, (unsigned)(j - j->certs->jobs), reply);
    wake(j->certs, 0);
}

static void start_step(void *arg, unsigned job, const Swarm__V1__AcmeRequest *request,
                       uint32_t failures)
{
    struct cert_loop *c = arg;
    struct job *j = &c->jobs[job];

    *j = (struct job){ .call.done = on_step_done, .certs = c, .request = request };
    acme_call_start(&j->call, c->o.conns, failures, request);
}

static void on_decided(void *arg, uint64_t index, const struct sw_err *err)
{
    struct cert_loop *c = arg;

    (void)index;
    c->proposing = false;
    if (err->code != 0)
        log_debug("certificates not stored: %s", err->msg);
    wake(c, err->code == 0 ? 0 : RETRY_MS);
}

static void run(void *arg)
{
    struct cert_loop *c = arg;
    int64_t now_ns = sw_now_ns();
    struct sw_err err;
    int64_t due_ms;
    struct txn *x;

    if (c->proposing)
        return;
    x = txn_new(proposer_keys(c->o.proposer), now_ns, proposer_random());
    due_ms = cert_planner_run(c->planner, now_ns / SW_NS_PER_MS, x);
    if (txn_len(x) == 0) {
        txn_free(x);
        if (due_ms != 0)
            wake(c, due_ms - now_ns / SW_NS_PER_MS);
    } else if (proposer_propose_all(c->o.proposer, x, on_decided, c, &err) == 0) {
        c->proposing = true;
    } else {
        on_decided(c, 0, &err);
    }
}

static void on_change(void *arg, const struct view *v, const struct view_change *change)
{
    struct cert_loop *c = arg;

    (void)v;
    if (cert_planner_note(c->planner, change))
        wake(c, 0);
}

static void start_planner(struct cert_loop *c)
{
    c->planner = cert_planner_new(&(struct cert_planner_options){
        .view = c->o.view, .now_ms = sw_now_ns() / SW_NS_PER_MS, .start = start_step, .arg = c });
    c->observer = (struct view_observer){ .on_change = on_change, .arg = c };
    view_observe(c->o.view, &c->observer);
    sw_timer_init(&c->timer, c->o.loop, run, c);
    wake(c, 0);
}

static void stop_planner(struct cert_loop *c)
{
    for (size_t i = 0; i < CERT_JOBS; i++)
        node_request_cancel(&c->jobs[i].call.request);
    sw_timer_fini(&c->timer);
    view_unobserve(&c->observer);
    cert_planner_free(sw_steal(c->planner));
}

void cert_loop_changed(struct cert_loop *c)
{
    const Swarm__V1__Cluster *cluster = view_cluster(c->o.view);
    bool leads = !c->stopped && c->o.is_leader(c->o.arg);

    if (c->planner == NULL && leads && cluster != NULL && cluster->https != NULL)
        start_planner(c);
    else if (c->planner != NULL && !leads)
        stop_planner(c);
}

void cert_loop_want(struct cert_loop *c, const char *host, bool wanted)
{
    cert_loop_changed(c);
    if (c->planner != NULL)
        cert_planner_want(c->planner, host, wanted);
    wake(c, 0);
}

struct cert_loop *cert_loop_new(const struct cert_loop_options *o)
{
    struct cert_loop *c = sw_calloc(1, sizeof(*c));

    c->o = *o;
    return c;
}

void cert_loop_stop(struct cert_loop *c)
{
    c->stopped = true;
    cert_loop_changed(c);
}

void cert_loop_free(struct cert_loop *c)
{
    sw_free(c);
}
