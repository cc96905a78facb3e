/* SPDX-License-Identifier: Apache-2.0
 * force_new_cluster.c - "swarm init --force-new-cluster": recover from a permanent loss of quorum.
 *
 * The manager process is replaced by one that makes itself the only Raft member
 * (manager/daemon/manager_force_new_cluster.c). The request is answered when this node has a
 * session with it. */

#include "agent/cluster/member/address.h"
#include "agent/cluster/member/files.h"
#include "agent/cluster/member/member_priv.h"
#include "common/base/alloc.h"
#include "common/json/member.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define LEADER_SEARCH_MS 7000 /* must be less than the timeout of member_request_wait() */

/* Forget the other managers and connect the session to the local one. */
static int only_this_manager(struct member *m, struct sw_err *err)
{
    const char *const own[] = { m->node->advertise_addr };

    for (size_t i = 0; i < m->node->n_managers; i++)
        sw_free(m->node->managers[i]);
    m->node->n_managers = 0;
    pb_add(&m->node->n_managers, &m->node->managers, sw_strdup(own[0]));
    if (member_files_save(&m->files, m->identity, m->node, err) < 0)
        return err->code;
    session_start(m->session, own, 1);
    return 0;
}

/* The manager removes the other Raft members early, so a failure or timeout usually comes after
 * that, and the manager then completes the operation later. swarmd cannot tell which case applies,
 * so the message tells the user how to find out. */
static void add_retry_hint(struct sw_err *err)
{
    struct sw_err why = *err;

    (void)sw_err_set(err, why.code,
                     "%.250s. If the other managers had already been removed, this one will "
                     "complete the operation, and \"node ls\" will work shortly. If it still "
                     "reports that there is no leader, nothing has changed: try again",
                     why.msg);
}

static void on_forced(void *arg, const Swarm__V1__ManagerLocalStatus *st, const struct sw_err *err)
{
    struct member *m = arg;
    member_answer *answer = m->member_request.answer;
    Swarm__V1__ManagerSetup *setup;
    struct sw_err local = *err;

    (void)st;
    m->member_request.answer = NULL;
    if (local.code == 0)
        (void)only_this_manager(m, &local);
    if (local.code == 0) {
        log_warn("this node is the only manager of its swarm now");
        if (answer != NULL)
            member_request_wait(m, answer, m->member_request.answer_arg);
        return;
    }
    add_retry_hint(&local);
    log_error("force a new cluster: %s", local.msg);
    if (answer != NULL)
        answer(m->member_request.answer_arg, NULL, &local);
    if (promote_setup(m, SWARM__V1__MANAGER_SETUP__MODE__OPEN, &setup, &local) == 0)
        manager_process_replace(m->manager, setup, NULL); /* restart it with its current state */
    else
        log_error("%s", local.msg);
}

static int check(const struct member *m, struct sw_err *err)
{
    if (m->state != MEMBER_IN || m->member_request.answer != NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE,
                          "this node is still starting, or another swarm operation is in progress: "
                          "try again in a moment");
    if (!m->node->manager)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "this node is a worker: only a manager has a copy of the swarm's state. "
                          "Use --force-new-cluster on a surviving manager");
    if (session_is_up(m->session) && m->node->n_managers > 1)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "this swarm has a leader and other managers, which a new cluster would "
                          "remove: --force-new-cluster is for a permanent loss of quorum. (If "
                          "quorum has just been lost, try again in half a minute.) To remove "
                          "managers, use \"node demote\"");
    return 0;
}

static int begin(struct member *m, const json_t *body, struct sw_err *err)
{
    const char *wish = docker_json_str(body, "AdvertiseAddr");
    Swarm__V1__ManagerSetup *setup;
    int r = 0;

    if (wish != NULL && wish[0] != '\0')
        r = address_update(m->node, wish, err);
    if (r == 0)
        r = promote_setup(m, SWARM__V1__MANAGER_SETUP__MODE__FORCE_NEW, &setup, err);
    if (r == 0)
        manager_process_replace(m->manager, setup, on_forced);
    return r;
}

/* Just after a start or during an election, there may be a leader that this node has not found yet.
 * Forcing a new cluster then would split the swarm and lose the log entries that only the other
 * managers have. */
static bool may_have_leader(const struct member *m)
{
    return m->node->n_managers > 1 && !session_is_up(m->session) &&
           session_down_ms(m->session) < LEADER_SEARCH_MS;
}

/* Repeat the request, now that a session is up or the search for a leader has timed out. */
static void retry(struct member *m)
{
    SW_CLEANUP(json_decrefp) json_t *body = json_incref(m->member_request.body);
    member_answer *answer = m->member_request.answer;
    void *arg = m->member_request.answer_arg;

    member_request_clear(m);
    force_new_cluster_start(m, body, answer, arg);
}

void force_new_cluster_start(struct member *m, const json_t *body, member_answer *answer, void *arg)
{
    struct sw_err err;
    int r;

    if (member_request_defer(m, force_new_cluster_start, body, answer, arg))
        return;
    if (member_is_duplicate(m) && m->node->manager && m->member_request.answer == NULL &&
        only_this_manager(m, &err) == 0)
        duplicate_override(m);
    r = check(m, &err);
    if (r == 0 && may_have_leader(m)) {
        member_request_wait(m, answer, arg);
        m->member_request.on_timeout = m->member_request.on_session_up = retry;
        m->member_request.body = json_deep_copy(body);
    } else if (r == 0) {
        r = begin(m, body, &err);
        if (r == 0) {
            m->member_request.answer = answer;
            m->member_request.answer_arg = arg;
        }
    }
    if (r < 0)
        answer(arg, NULL, &err);
}
