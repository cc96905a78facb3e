/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/acme/cert_loop.h"

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "manager/https/acme/call.h"
#include "manager/https/certs/planner.h"
#include "manager/https/certs/summary.h"

struct job {
    struct acme_call call;
    struct cert_loop *certs;
    const Swarm__V1__AcmeRequest *request; /* borrowed from the planner */
};

struct cert_loop {
    struct cert_loop_options o;
    struct leader_loop *loop;
    struct cert_planner *planner; /* NULL unless the loop runs */
    struct job jobs[CERT_JOBS];
};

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
        log_info("certificate issued name=%s fingerprint=%.16s expires=%s source=%s", q->name,
                 reply->pair->fingerprint, cert_time_text(reply->pair->not_after_ms).s,
                 q->order != NULL ? "acme" : "cluster");
}

static void on_step_done(struct acme_call *call, Swarm__V1__AcmeReply *reply)
{
    struct job *j = sw_container_of(call, struct job, call);

    log_reply(j->request, reply);
    cert_planner_finish(j->certs->planner, (unsigned)(j - j->certs->jobs), reply);
    leader_loop_wake(j->certs->loop, 0);
}

static void start_step(void *arg, unsigned job, const Swarm__V1__AcmeRequest *request,
                       uint32_t failures)
{
    struct cert_loop *c = arg;
    struct job *j = &c->jobs[job];

    *j = (struct job){ .call.done = on_step_done, .certs = c, .request = request };
    acme_call_start(&j->call, c->o.conns, failures, request);
}

static int64_t step(void *arg, struct txn *x)
{
    const int64_t now_ms = sw_now_ns() / SW_NS_PER_MS;
    const int64_t due_ms = cert_planner_run(((struct cert_loop *)arg)->planner, now_ms, x);

    return due_ms != 0 && txn_len(x) == 0 ? due_ms - now_ms : LEADER_LOOP_NEVER;
}

static bool on_change(void *arg, const struct view_change *change)
{
    return cert_planner_note(((struct cert_loop *)arg)->planner, change);
}

static void start(void *arg)
{
    struct cert_loop *c = arg;

    c->planner = cert_planner_new(&(struct cert_planner_options){
        .view = c->o.view, .now_ms = sw_now_ns() / SW_NS_PER_MS, .start = start_step, .arg = c });
}

static void stop(void *arg)
{
    struct cert_loop *c = arg;

    for (size_t i = 0; i < CERT_JOBS; i++)
        node_request_cancel(&c->jobs[i].call.request);
    cert_planner_free(sw_steal(c->planner));
}

static bool is_needed(const struct view *v)
{
    return view_cluster(v) != NULL && view_cluster(v)->https != NULL;
}

const struct leader_loop_ops cert_loop_ops = {
    .is_needed = is_needed,
    .start = start,
    .stop = stop,
    .on_change = on_change,
    .step = step,
    .free = sw_free,
};

struct cert_loop *cert_loop_new(struct leader_loop *loop, const struct cert_loop_options *o)
{
    struct cert_loop *c = sw_calloc(1, sizeof(*c));

    c->o = *o;
    c->loop = loop;
    return c;
}

void cert_loop_want(struct cert_loop *c, const char *host, bool wanted)
{
    if (c->planner != NULL)
        cert_planner_want(c->planner, host, wanted);
    leader_loop_wake(c->loop, 0);
}
