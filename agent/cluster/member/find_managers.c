/* SPDX-License-Identifier: Apache-2.0
 * find_managers.c - "swarm join ADDRESS" on a manager without a leader: pass the addresses to the
 * local swarm-manager, which looks for the other managers there (manager/daemon/discovery.h).
 *
 * The request succeeds if another manager was found, even if they are still too few for a quorum. */
#include "agent/cluster/member/member_priv.h"
#include "common/log/log.h"

#define POLL_MS 250

static void on_reply(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    struct member *m = arg;
    struct member_request *r = &m->member_request;

    (void)bytes;
    (void)len;
    r->find_call = NULL;
    if (err != NULL) {
        sw_timer_start(&r->find_timer, POLL_MS);
        return;
    }
    r->on_timeout = NULL;
    /* The other known addresses may be outdated, and the local manager will name the leader. */
    session_start(m->session, (const char *const *)&m->node->advertise_addr, 1);
}

static void poll_manager(void *arg)
{
    Swarm__V1__DiscoverRequest req = SWARM__V1__DISCOVER_REQUEST__INIT;
    struct member *m = arg;
    struct member_request *r = &m->member_request;
    struct sw_rpc_conn *conn = manager_process_conn(m->manager);
    const struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_LOCAL_DISCOVER,
                                      .msg = &req.base,
                                      .done = on_reply,
                                      .arg = m,
                                      .handle = &r->find_call };
    struct sw_err err;

    req.addrs = r->remotes;
    req.n_addrs = r->n_remotes;
    if (conn == NULL || sw_rpc_call(conn, &call, &err) < 0) /* it is starting */
        sw_timer_start(&r->find_timer, POLL_MS);
}

void find_managers_start(struct member *m)
{
    sw_timer_init(&m->member_request.find_timer, m->o.loop, poll_manager, m);
    poll_manager(m);
}
