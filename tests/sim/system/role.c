/* SPDX-License-Identifier: Apache-2.0
 * role.c - promotion and demotion on a simulated node. agent/cluster/member/role.h decides; the renewal of
 * the certificate is a short version of agent/cluster/member/renew.c. */
#include "agent/cluster/member/role.h"

#include "proto/pb.h"
#include "tests/sim/system/cluster.h"

#define RETRY_NS SIM_S(5)

static void renew(void *arg);

static void apply_certificate(struct node *n)
{
    enum role_step step = role_by_certificate(&n->identity->cert, n->is_manager);

    if (step != ROLE_STAYS)
        node_set_manager(n, step == ROLE_MANAGER_BEGINS);
}

static int install(struct node *n, const uint8_t *bytes, size_t len, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__JoinReply *reply = NULL;
    struct sw_cert cert;

    if (pb_unpack(&swarm__v1__join_reply__descriptor, bytes, len, &reply, err) < 0 ||
        sw_cert_decode(&cert, reply->certificate.data, reply->certificate.len, err) < 0 ||
        sw_cert_check_time(&cert, host_wall_ns(&n->host), err) < 0)
        return err->code;
    return sw_identity_renew(&n->identity, n->identity, &cert, NULL, 0, err);
}

static void on_renewed(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    struct node *n = arg;
    struct sw_err local;

    if (err != NULL || install(n, bytes, len, &local) < 0) {
        sim_note("certificate not renewed: %s", err != NULL ? err->msg : local.msg);
        (void)sim_post(sim.current, RETRY_NS, renew, n);
        return;
    }
    n->renewing = false;
    manager_process_new_identity(n);
    apply_certificate(n);
    session_renew(n->session);
}

static void renew(void *arg)
{
    struct node *n = arg;
    Swarm__V1__RenewRequest request = SWARM__V1__RENEW_REQUEST__INIT;
    const struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_RENEW,
                                      .deadline_ms = 10000,
                                      .msg = &request.base,
                                      .done = on_renewed,
                                      .arg = n };
    uint8_t bytes[SW_CERT_REQUEST_MAX];
    struct sw_err err;

    request.request.data = bytes;
    if (sw_cert_request_make(&n->identity->sign, &n->identity->dh, bytes, &request.request.len,
                             &err) < 0 ||
        session_call(n->session, &call, &err) < 0)
        on_renewed(NULL, 0, &err, n);
}

void role_follow(struct node *n, const Swarm__V1__SessionInfo *info)
{
    struct role_news news = role_by_leader(&n->identity->cert, n->is_manager, info);

    if (news.manager_ends)
        node_set_manager(n, false);
    if (!news.renew) {
        apply_certificate(n);
    } else if (!n->renewing) {
        n->renewing = true;
        renew(n);
    }
}
