/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/system/acme.h"

#include <string.h>

#include "common/base/parse.h"
#include "common/base/time.h"
#include "manager/https/certs/policy/policy.h"
#include "manager/https/certs/records.h"
#include "proto/pb.h"
#include "tests/sim/system/cluster.h"

#define PEM(label) "-----BEGIN " label "-----\nAAAA\n-----END " label "-----\n"
#define NAMES      10 /* h0.test to h9.test */

static unsigned orders;        /* an order's number is its URL, its token and its fingerprint */
static uint64_t issued[NAMES]; /* the order from which a name has a certificate */

static uint64_t *issued_for(const char *name)
{
    return &issued[sw_uint_or(name + 1, 0) % NAMES];
}

static Swarm__V1__TlsKeyPair *pair_new(const char *name, const char *fingerprint)
{
    Swarm__V1__TlsKeyPair *p = pb_new(&swarm__v1__tls_key_pair__descriptor);

    p->chain = sw_strdup(PEM("CERTIFICATE"));
    p->key = sw_strdup(PEM("PRIVATE KEY"));
    p->fingerprint = sw_strdup(fingerprint);
    p->not_before_ms = sw_now_ns() / SW_NS_PER_MS;
    p->not_after_ms = p->not_before_ms + 365 * CERT_DAY_MS;
    pb_add(&p->n_names, &p->names, sw_strdup(name));
    return p;
}

static void complete_order(const Swarm__V1__AcmeRequest *q, Swarm__V1__AcmeReply *r)
{
    uint64_t order = sw_uint_or(q->order->url, 0);

    if (*issued_for(q->name) != 0 && *issued_for(q->name) != order)
        sim_fail("O16: a second certificate was issued for %s", q->name);
    *issued_for(q->name) = order;
    if (sim_chance(30))
        r->outcome = CERT_OUTCOME(PENDING);
    else
        r->pair = pair_new(q->name, q->order->url);
}

static void on_call(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeReply *r = pb_new(&swarm__v1__acme_reply__descriptor);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeRequest *q = NULL;
    const struct node *n = sim.current->owner;
    struct sw_err err;

    (void)arg;
    if (!n->is_manager || pb_unpack(&swarm__v1__acme_request__descriptor, bytes, len, &q, &err) < 0)
        sim_fail("O16: %s got an ACME step that is malformed or only for managers", n->host.name);
    r->outcome = CERT_OUTCOME(OK);
    r->key = sw_strdup(PEM("PRIVATE KEY"));
    r->account_url = sw_strdup("account");
    if (q->step == CERT_STEP(CREATE_CA)) {
        r->pair = pair_new("ca.test", "ca");
    } else if (q->step == CERT_STEP(SIGN)) {
        r->pair = pair_new(q->name, "signed");
    } else if (q->step == CERT_STEP(CREATE_ORDER)) {
        r->order = pb_new(&swarm__v1__acme_order__descriptor);
        r->order->url = sw_asprintf("%u", ++orders);
        r->order->key = sw_strdup(r->key);
        r->order->token = sw_strdup(r->order->url);
        r->order->key_authorization = sw_asprintf("%u.account", orders);
    } else if (q->step == CERT_STEP(COMPLETE_ORDER)) {
        complete_order(q, r);
    }
    sw_rpc_reply_msg(s, &r->base);
}

const struct sw_rpc_method acme_method = { .method = SWARM__V1__ACME_METHOD__METHOD_ACME,
                                           .name = "node.acme",
                                           .allow = SW_RPC_MANAGER | SW_RPC_LOCAL,
                                           .on_call = on_call };

/* Return: a name in use that lacks its certificate, or NULL. */
static const char *find_missing(void)
{
    for (const Swarm__V1__TlsName *r = NULL;
         (r = cert_record_next(cluster.committed, r)) != NULL;) {
        if (r->in_use && (r->issued == NULL || cert_is_temporary(r) ||
                          sw_uint_or(r->issued->fingerprint, 0) != *issued_for(r->name)))
            return r->name;
    }
    return NULL;
}

void acme_check(void)
{
    for (int waited_s = 0; find_missing() != NULL; waited_s += 5) {
        if (waited_s > 300)
            sim_fail("O16: %s has no certificate", find_missing());
        sim_run(SIM_S(5));
    }
    sim_run(SIM_S(2)); /* for the last one to reach the nodes */
}
