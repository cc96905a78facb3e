/* SPDX-License-Identifier: Apache-2.0
 * force_new_cluster.c - the way out when most managers are lost for ever.
 *
 *   force: the manager process is replaced by one that makes itself the only member
 *          (manager/daemon/manager_force_new_cluster.c) -> answered when this node has a session with it */
#include <errno.h>

#include "agent/member/address.h"
#include "agent/member/files.h"
#include "agent/member/member_priv.h"
#include "common/base/alloc.h"
#include "common/json/member.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define PATIENCE_MS 7000 /* less than member_request_wait() takes */

static int only_this_manager(struct member *m, struct sw_err *err)
{
    const char *const own[] = { m->node->advertise_addr };
    char *copy = sw_strdup(own[0]);

    for (size_t i = 0; i < m->node->n_managers; i++)
        sw_free(m->node->managers[i]);
    m->node->n_managers = 0;
    if (copy == NULL || pb_add(&m->node->n_managers, &m->node->managers, copy) < 0) {
        sw_free(copy);
        return sw_err_set(err, -ENOMEM, "out of memory");
    }
    if (member_files_save(&m->files, m->identity, m->node, err) < 0)
        return err->code;
    return session_start(m->session, own, 1, err);
}

/* The others are cut off early, and what fails or takes too long comes after that as a rule: then
 * the manager goes on alone as soon as it can. This node can't tell, but whoever asks it can. */
static void is_uncertain(struct sw_err *err)
{
    struct sw_err why = *err;

    (void)sw_err_set(err, why.code,
                     "%.250s. If the other managers were cut off by then, this one goes on alone: "
                     "\"node ls\" answers in a while. If that still says that there is no leader, "
                     "nothing has changed: try again",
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
        if (answer == NULL ||
            member_request_wait(m, answer, m->member_request.answer_arg, &local) == 0)
            return;
    }
    is_uncertain(&local);
    log_error("force a new cluster: %s", local.msg);
    if (answer != NULL)
        answer(m->member_request.answer_arg, NULL, &local);
    if (promote_setup(m, SWARM__V1__MANAGER_SETUP__MODE__OPEN, &setup, &local) == 0)
        manager_process_replace(m->manager, setup, NULL); /* with what it has now */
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
                          "Use --force-new-cluster on one that is left");
    if (session_is_up(m->session) && m->node->n_managers > 1)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "this swarm has a leader, and other managers, which a new cluster would "
                          "cut off: --force-new-cluster is for when most managers are lost for "
                          "ever. (If that has just happened, try again in half a minute.) To "
                          "remove managers, use \"node demote\"");
    return 0;
}

static int begin(struct member *m, const json_t *body, struct sw_err *err)
{
    const char *wish = docker_json_str(body, "AdvertiseAddr");
    Swarm__V1__ManagerSetup *setup;
    int r = 0;

    if (wish != NULL && wish[0] != '\0')
        r = address_follow(m->node, wish, err);
    if (r == 0)
        r = promote_setup(m, SWARM__V1__MANAGER_SETUP__MODE__FORCE_NEW, &setup, err);
    if (r == 0)
        manager_process_replace(m->manager, setup, on_forced);
    return r;
}

/* Right after a start, or while another manager takes over, there is a leader that this node has
 * yet to find. Without it the swarm would be split, and what others know and this one doesn't is
 * lost. */
static bool may_have_leader(const struct member *m)
{
    return m->node->n_managers > 1 && !session_is_up(m->session) &&
           session_down_ms(m->session) < PATIENCE_MS;
}

/* Now that it is known whether there is a leader. */
static void again(struct member *m)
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
    int r = check(m, &err);

    if (r == 0 && may_have_leader(m)) {
        r = member_request_wait(m, answer, arg, &err);
        if (r == 0) {
            m->member_request.late = m->member_request.up = again;
            m->member_request.body = json_deep_copy(body);
        }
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
