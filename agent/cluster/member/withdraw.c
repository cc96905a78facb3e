/* SPDX-License-Identifier: Apache-2.0
 * withdraw.c - tell the leader that this node is gone. It removes the record of a node that was
 * admitted but failed to start, and notes in that of any other that it has left. When it is told
 * again, it marks that node as down, and answers once the node is no member of Raft.
 *
 * The managers are tried for only a few seconds, because the user is waiting. If none is
 * reachable, the leader later removes the record of a node that never connected
 * (manager/leader/roles.h), and marks any other as down. */
#include <string.h>

#include "agent/cluster/member/member_priv.h"
#include "common/log/log.h"
#include "swarm/v1/dispatcher.pb-c.h"

static constexpr uint64_t LIMIT_MS = 2500;
static constexpr uint64_t MANAGER_LIMIT_MS = 6000; /* a leader first transfers its leadership */
static constexpr uint64_t ROUND_MS = 100;

static void on_asked(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    struct member *m = arg;
    void (*done)(struct member *, int) = m->member_request.withdrawn;

    (void)bytes;
    (void)len;
    m->member_request.withdrawal = NULL;
    if (err != NULL && err->code != SW_E_PRECONDITION)
        log_warn("could not tell the managers in time that this node is gone: %s", err->msg);
    done(m, err != NULL ? err->code : 0);
}

void withdraw_cancel(struct member *m)
{
    ask_cancel(m->member_request.withdrawal);
    m->member_request.withdrawal = NULL;
}

void withdraw(struct member *m, void (*done)(struct member *m, int status))
{
    const bool votes = m->state == MEMBER_LEAVING && m->node->manager;
    Swarm__V1__LeaveRequest req = SWARM__V1__LEAVE_REQUEST__INIT;
    struct ask_options o = { .loop = m->o.loop,
                             .identity = m->identity,
                             .node = &m->node,
                             .method = SWARM__V1__METHOD__METHOD_LEAVE,
                             .msg = &req.base,
                             .limit_ms = votes ? MANAGER_LIMIT_MS : LIMIT_MS,
                             .round_ms = ROUND_MS,
                             .done = on_asked,
                             .arg = m };
    struct sw_err err;

    m->member_request.withdrawn = done;
    /* After a failed init this node was the only manager, so no cluster is left to tell. The same
     * list results if the only manager listed is an earlier member at this node's address. */
    if (m->node == NULL || m->identity == NULL || m->node->n_managers == 0 ||
        (m->node->n_managers == 1 && strcmp(m->node->managers[0], m->node->advertise_addr) == 0)) {
        done(m, SW_E_PRECONDITION);
    } else if (ask_start(&m->member_request.withdrawal, &o, &err) < 0) {
        log_warn("%s", err.msg);
        done(m, err.code);
    }
}
