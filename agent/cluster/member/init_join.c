/* SPDX-License-Identifier: Apache-2.0
 * init_join.c - "swarm init" and "swarm join". Both succeed completely or leave the node unchanged.
 *
 *   init: create the root CA and this node's certificate -> bootstrap the manager -> save the
 *         files -> session -> ingress network
 *   join: try each given manager -> certificate -> save the files -> (as a manager: join Raft)
 *         -> session
 *
 * If a join fails after the cluster has admitted the node, the files are removed again and the node
 * withdraws from the cluster (withdraw.c). */
#include <stdio.h>
#include <string.h>

#include "agent/cluster/member/address.h"
#include "agent/cluster/member/files.h"
#include "agent/cluster/member/member_priv.h"
#include "common/base/alloc.h"
#include "common/crypto/secret.h"
#include "common/json/member.h"
#include "common/log/log.h"
#include "proto/pb.h"

static void fail_request(struct member *m, const struct sw_err *err)
{
    m->state = MEMBER_INACTIVE;
    renew_set_identity(m, NULL);
    pb_free(sw_steal(m->node));
    member_request_end(m, NULL, err);
}

static void fail_still_starting(struct member *m)
{
    fail_request(m, &(struct sw_err){ SW_E_UNAVAILABLE, MEMBER_STILL_STARTING });
}

int enter_check(const struct member *m, struct sw_err *err)
{
    if (member_active_belongs(m) && member_is_duplicate(m) && m->trouble.code != 0)
        return sw_err_set(err, SW_E_UNAVAILABLE, "This node is already part of a swarm, but %s",
                          m->trouble.msg);
    if (member_active_belongs(m))
        return sw_err_set(
            err, SW_E_UNAVAILABLE,
            "This node is already part of a swarm. Use \"docker swarm leave\" to leave "
            "this swarm and join another one.");
    if (m->state != MEMBER_INACTIVE)
        return sw_err_set(err, SW_E_UNAVAILABLE,
                          "another swarm operation is in progress on this node");
    return 0;
}

void enter_begin(struct member *m, const json_t *body, member_answer *answer, void *arg,
                 int (*how)(struct member *m, const json_t *body, struct sw_err *err))
{
    struct sw_err err = { 0 };

    if (enter_check(m, &err) < 0) {
        answer(arg, NULL, &err);
        return;
    }
    member_request_take(m, answer, arg);
    m->state = MEMBER_ENTERING;
    if (!m->worker_ready) {
        m->member_request.begin = how;
        m->member_request.body = json_deep_copy(body);
        m->member_request.on_timeout = fail_still_starting;
        sw_timer_start(&m->member_request.limit, MEMBER_START_WAIT_MS);
    } else if (how(m, body, &err) < 0) {
        fail_request(m, &err);
    }
}

void enter_ready(struct member *m)
{
    int (*how)(struct member * m, const json_t *body, struct sw_err *err) = m->member_request.begin;
    SW_CLEANUP(json_decrefp) json_t *body = m->member_request.body;
    struct sw_err err;

    if (how == NULL)
        return;
    m->member_request.begin = NULL;
    m->member_request.on_timeout = NULL;
    m->member_request.body = NULL;
    sw_timer_stop(&m->member_request.limit);
    if (how(m, body, &err) < 0)
        fail_request(m, &err);
}

static void on_withdrawn(struct member *m, int)
{
    struct sw_err err = m->member_request.why;

    fail_request(m, &err);
}

/* Roll back after the cluster has admitted this node, so that it keeps no record of it. */
static void roll_back(struct member *m, const struct sw_err *err)
{
    member_files_remove(&m->files);
    member_active_end(m);
    m->member_request.why = *err;
    withdraw(m, on_withdrawn);
}

/* Commit the membership: save the files and start the session. */
static void enter(struct member *m)
{
    struct sw_err err;

    if (machine_identity_load(&m->machine, &err) < 0 ||
        machine_identity_note_member(&m->machine, &err) < 0 ||
        member_files_save(&m->files, m->identity, m->node, &err) < 0 ||
        member_active_begin(m, &err) < 0) {
        m->state = MEMBER_ENTERING;
        manager_process_end(m->manager, NULL);
        roll_back(m, &err);
        return;
    }
    member_request_continue(m);
}

/* ---- init ---- */

static void on_bootstrapped(void *arg, const Swarm__V1__ManagerLocalStatus *st,
                            const struct sw_err *err)
{
    struct member *m = arg;
    struct sw_err local = *err;

    if (err->code != 0) {
        manager_process_end(m->manager, NULL);
        fail_request(m, &local);
        return;
    }
    m->node->node_key = st->node_key;
    enter(m);
}

int enter_as_first(struct member *m, const json_t *body, struct sw_err *err)
{
    char addr[300];
    int r;

    m->node = pb_new(&swarm__v1__node_file__descriptor);
    m->node->manager = true;
    address_fill_listen(m->node, body);
    r = address_pick(docker_json_str(body, "AdvertiseAddr"), address_listen_port(m->node), addr,
                     sizeof(addr), err);
    if (r < 0)
        return r;
    pb_set_string(&m->node->advertise_addr, addr);
    pb_add(&m->node->n_managers, &m->node->managers, sw_strdup(addr));
    return address_fill_data(m->node, body, err);
}

void enter_start_first(struct member *m, Swarm__V1__ManagerSetup *setup)
{
    manager_process_end(m->manager, NULL); /* remove any state that a crash has left */
    manager_process_start(m->manager, setup, on_bootstrapped);
}

static int begin_init(struct member *m, const json_t *body, struct sw_err *err)
{
    Swarm__V1__ManagerSetup *setup = NULL;
    struct sw_root_key root;
    int r = enter_as_first(m, body, err);

    if (r == 0)
        r = bootstrap_cluster(m, body, &root, err);
    if (r == 0)
        r = promote_setup(m, SWARM__V1__MANAGER_SETUP__MODE__BOOTSTRAP, &setup, err);
    if (r == 0) {
        setup->bootstrap = pb_new(&swarm__v1__bootstrap__descriptor);
        r = bootstrap_fill(m, body, &root, setup->bootstrap, err);
    }
    sw_wipe(&root, sizeof(root));
    if (r < 0) {
        pb_free(setup);
        return r;
    }
    m->member_request.awaits_ingress = true;
    enter_start_first(m, setup);
    return 0;
}

void member_init(struct member *m, const json_t *body, member_answer *answer, void *arg)
{
    const struct sw_err locked = { SW_E_UNAVAILABLE, SW_LOCKED_TEXT };

    if (lock_is_locked(m))
        answer(arg, NULL, &locked);
    else if (docker_json_bool(body, "ForceNewCluster", false) && member_active_belongs(m))
        force_new_cluster_start(m, body, answer, arg);
    else
        enter_begin(m, body, answer, arg, begin_init);
}

/* ---- join ---- */

static void try_next(struct member *m, const struct sw_err *last);

static void on_raft_joined(void *arg, const Swarm__V1__ManagerLocalStatus *st,
                           const struct sw_err *err)
{
    struct member *m = arg;
    struct sw_err local = *err;

    (void)st;
    if (err->code != 0) {
        manager_process_end(m->manager, NULL);
        roll_back(m, &local);
        return;
    }
    enter(m);
}

static void apply_join_reply(struct member *m, const Swarm__V1__JoinReply *reply)
{
    m->node = m->member_request.entering;
    m->member_request.entering = NULL;
    m->node->node_key = reply->node_key;
    if (reply->data_path_port != 0 && reply->data_path_port < UINT16_MAX)
        m->node->data_port = reply->data_path_port;
    m->node->manager = reply->role == SWARM__V1__NODE_ROLE__MANAGER;
    for (size_t i = 0; i < reply->n_managers; i++)
        pb_add(&m->node->n_managers, &m->node->managers, sw_strdup(reply->managers[i]->addr));
}

static int start_manager(struct member *m, const Swarm__V1__JoinReply *reply, struct sw_err *err)
{
    Swarm__V1__ManagerSetup *setup;
    int r = promote_setup(m, SWARM__V1__MANAGER_SETUP__MODE__JOIN, &setup, err);

    if (r < 0)
        return r;
    for (size_t i = 0; i < reply->n_managers; i++)
        pb_add(&setup->n_managers, &setup->managers, pb_clone(reply->managers[i]));
    manager_process_end(m->manager, NULL);
    manager_process_start(m->manager, setup, on_raft_joined);
    return 0;
}

static void on_joined(void *arg, struct sw_identity *identity, const Swarm__V1__JoinReply *reply,
                      const struct sw_err *err)
{
    struct member *m = arg;
    struct sw_err local = *err;
    int r;

    m->member_request.join = NULL;
    if (identity == NULL) {
        try_next(m, &local);
        return;
    }
    renew_set_identity(m, identity);
    apply_join_reply(m, reply);
    /* Do everything that can fail before this node joins Raft and is needed for quorum. */
    r = member_files_save(&m->files, m->identity, m->node, &local);
    if (r == 0)
        r = member_active_listen(m, &local);
    if (r == 0 && m->node->manager) {
        r = start_manager(m, reply, &local);
        if (r == 0)
            return;
    }
    if (r < 0)
        roll_back(m, &local);
    else
        enter(m);
}

/* Without an AdvertiseAddr, advertise the source address of the route to a manager. */
static int fill_advertise(struct member *m, struct sw_err *err)
{
    uint16_t port = address_listen_port(m->member_request.entering);
    bool known = false;
    char text[300];

    if (m->member_request.entering->advertise_addr[0] != '\0')
        return 0;
    for (size_t i = 0; i < m->member_request.n_remotes && !known; i++)
        known = address_for_remote(m->member_request.remotes[i], port, text, sizeof(text));
    if (!known && address_pick(NULL, port, text, sizeof(text), err) < 0)
        return err->code;
    pb_set_string(&m->member_request.entering->advertise_addr, text);
    return 0;
}

static void try_next(struct member *m, const struct sw_err *last)
{
    struct join_options o = {
        .loop = m->o.loop, .token = m->member_request.token, .done = on_joined, .arg = m
    };
    struct sw_err err = *last;

    /* Try the next manager only if this one was unreachable. A refusal would be the same from all
     * of them. */
    if (m->member_request.next_remote == m->member_request.n_remotes ||
        (m->member_request.next_remote > 0 &&
         (last->code == SW_E_INVALID || last->code == SW_E_PERMISSION ||
          last->code == SW_E_CRYPTO || last->code == SW_E_SEQUENCE))) {
        if (last->code == SW_E_NO_LEADER)
            (void)sw_err_set(&err, last->code,
                             "%.90s. Try again. If most managers are gone permanently, first run "
                             "\"swarm init --force-new-cluster\" on one that remains.",
                             last->msg);
        fail_request(m, &err);
        return;
    }
    o.manager = m->member_request.remotes[m->member_request.next_remote++];
    o.machine_key = &m->machine.key;
    o.is_copy = m->machine.is_copy;
    o.availability = m->member_request.request->availability;
    o.description = m->member_request.request->description;
    if (join_start(&m->member_request.join, &o, &err) < 0)
        fail_request(m, &err);
}

static int read_remotes(struct member *m, const json_t *body, struct sw_err *err)
{
    const json_t *list = docker_json_get(body, "RemoteAddrs");

    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *s = json_string_value(json_array_get(list, i));
        char text[300];

        if (s == NULL || s[0] == '\0')
            continue;
        address_with_port(s, MEMBER_MANAGER_PORT, text, sizeof(text));
        pb_add(&m->member_request.n_remotes, &m->member_request.remotes, sw_strdup(text));
    }
    if (m->member_request.n_remotes == 0)
        return sw_err_set(err, SW_E_INVALID, "at least 1 RemoteAddr is required to join");
    return 0;
}

static int begin_join(struct member *m, const json_t *body, struct sw_err *err)
{
    const char *token = docker_json_str(body, "JoinToken");
    const char *wish = docker_json_str(body, "AdvertiseAddr");
    char addr[300];
    int r;

    m->member_request.entering = pb_new(&swarm__v1__node_file__descriptor);
    m->member_request.request = pb_new(&swarm__v1__join_request__descriptor);
    m->member_request.token = sw_strdup(token != NULL ? token : "");
    r = read_remotes(m, body, err);
    if (r == 0)
        r = bootstrap_availability(body, &m->member_request.request->availability, err);
    address_fill_listen(m->member_request.entering, body);
    if (r == 0 && wish != NULL && wish[0] != '\0') {
        r = address_pick(wish, address_listen_port(m->member_request.entering), addr, sizeof(addr),
                         err);
        if (r == 0)
            pb_set_string(&m->member_request.entering->advertise_addr, addr);
    }
    if (r == 0)
        r = fill_advertise(m, err);
    if (r == 0)
        r = address_fill_data(m->member_request.entering, body, err);
    if (r == 0)
        r = machine_identity_load(&m->machine, err);
    if (r < 0)
        return r;
    m->member_request.request->description = describe_node(m);
    (void)sw_err_set(err, SW_E_UNAVAILABLE, "no manager answered");
    try_next(m, err);
    return 0;
}

/* A manager that is being added to Raft is not interrupted, because the others may already need its vote. */
bool enter_cancel_join(struct member *m)
{
    const struct sw_err canceled = { SW_E_UNAVAILABLE, "the join was canceled by \"swarm leave\"" };
    const struct member_request *r = &m->member_request;

    if (r->begin == begin_join || r->join != nullptr)
        fail_request(m, &canceled);
    else if (m->state == MEMBER_IN && r->n_remotes > 0)
        member_request_end(m, nullptr, &canceled);
    else
        return false;
    return true;
}

int member_renew_machine(struct member *m, struct sw_err *err)
{
    if (member_active_belongs(m))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "this node is part of a swarm: run \"swarm leave\" first");
    if (enter_check(m, err) < 0)
        return err->code;
    return machine_identity_renew(&m->machine, err);
}

/* No manager at the given addresses has accepted this node: return to the known ones. */
static void on_redirect_timeout(struct member *m)
{
    struct sw_err err;

    session_start(m->session, (const char *const *)m->node->managers, m->node->n_managers);
    (void)sw_err_set(
        &err, SW_E_UNAVAILABLE,
        "This node is already part of a swarm, and no manager of that swarm answers "
        "at %.127s, or this node was removed with \"swarm node rm\". To join again or to "
        "join another swarm, run \"swarm leave\" first, which keeps the node's volumes.",
        m->member_request.remotes[0]);
    member_request_end(m, NULL, &err);
}

/* "swarm join" on a node without a session only gives it new manager addresses. The node keeps
 * its identity, and the certificates prove that the managers belong to the same swarm. */
static int redirect_session(struct member *m, const json_t *body, member_answer *answer, void *arg,
                            struct sw_err *err)
{
    const int r = read_remotes(m, body, err);

    m->member_request.trust_remotes = false;
    if (r < 0)
        return r;
    if (m->node->manager)
        find_managers_start(m);
    else
        session_start(m->session, (const char *const *)m->member_request.remotes,
                      m->member_request.n_remotes);
    member_request_wait(m, answer, arg);
    m->member_request.trust_remotes = !m->node->manager;
    m->member_request.on_timeout = on_redirect_timeout;
    return 0;
}

static bool has_token(const json_t *body)
{
    const char *token = docker_json_str(body, "JoinToken");

    return token != NULL && token[0] != '\0';
}

/* On a manager, the request succeeds as soon as there is a leader again. With a token, which may be
 * that of another swarm, this would be misleading. */
static bool may_redirect(const struct member *m, const json_t *body)
{
    if (m->state != MEMBER_IN || m->member_request.answer != NULL || session_is_up(m->session))
        return false;
    return !m->node->manager || (!has_token(body) && !lock_is_locked(m));
}

void member_join(struct member *m, const json_t *body, member_answer *answer, void *arg)
{
    struct sw_err err;

    if (member_active_belongs(m) && member_request_defer(m, member_join, body, answer, arg))
        return;
    /* A refused manager cannot resume: it lacks the votes and entries of the other machine. */
    if (member_is_duplicate(m) && !m->node->manager && m->member_request.answer == NULL &&
        !has_token(body))
        duplicate_override(m);
    if (!may_redirect(m, body)) {
        enter_begin(m, body, answer, arg, begin_join);
    } else if (redirect_session(m, body, answer, arg, &err) < 0) {
        member_request_clear(m);
        answer(arg, NULL, &err);
    }
}
