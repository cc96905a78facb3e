/* SPDX-License-Identifier: Apache-2.0
 * manager_setup.c - from an empty process to a running manager, as swarmd orders.
 *
 * The answer to the setup call comes when this manager knows a leader and has its own node in the
 * store: only then can swarmd promise that the node is a manager. One that joins has a vote by
 * then, so that whoever adds three managers and sees the commands succeed can lose one; but when
 * that takes long the answer does not wait for it, and it comes about by itself. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "manager/api/api.h"
#include "manager/api/control/control.h"
#include "manager/daemon/manager_members.h"
#include "manager/daemon/manager_priv.h"
#include "manager/trust/ca/bootstrap.h"
#include "manager/view/each.h"
#include "manager/view/resource/holds.h"
#include "proto/pb.h"

#define JOIN_ROUNDS   5 /* times all known managers are asked */
#define JOIN_AGAIN_MS 1000
#define JOIN_VOTE_MS  5000 /* the longest that an answer waits for the vote */

#define REPORT_POLL_MS 100
#define REPORT_POLLS   200 /* a post times out sooner */

/* ---- answering ------------------------------------------------------------------------------- */

static void setup_clear(struct manager *m)
{
    pb_free(sw_steal(m->setup));
    m->setup_stream = NULL;
    m->joining = false;
    sw_timer_fini(&m->join_timer);
    sw_timer_fini(&m->report_timer);
}

void manager_setup_failed(struct manager *m, const struct sw_err *err)
{
    struct sw_rpc_stream *s = m->setup_stream;

    log_error("setup failed: %s", err->msg);
    manager_writable_failed(m, err);
    m->state = MANAGER_FAILED;
    m->setup_err = *err;
    if (s != NULL) {
        sw_rpc_stream_set_cb(s, NULL, NULL);
        sw_rpc_stream_fail(s, err);
    }
    setup_clear(m);
    /* swarmd ends this process when it has read the answer, or later the status. */
}

void manager_setup_cancel(struct manager *m)
{
    sw_rpc_conn_close(m->join_conn);
    m->join_conn = NULL;
    setup_clear(m);
}

static void propose_first(struct manager *m);

static void answer(struct manager *m)
{
    if (m->setup_stream != NULL) {
        sw_rpc_stream_set_cb(m->setup_stream, NULL, NULL);
        manager_reply_status(m, m->setup_stream);
    }
    setup_clear(m);
}

/* Takes part: knows a leader, and the cluster knows this node. */
static void begin_running(struct manager *m)
{
    struct sw_err err;

    if (m->server == NULL && manager_serve(m, &err) < 0) {
        manager_setup_failed(m, &err);
        return;
    }
    m->state = MANAGER_RUNNING;
    log_info("manager running addr=%s leader=%s", m->file->advertise_addr, m->leader_addr);
    if (m->joining && !manager_votes(m))
        sw_timer_start(&m->join_timer, JOIN_VOTE_MS);
    else
        answer(m);
}

void manager_setup_progress(struct manager *m)
{
    if (m->state == MANAGER_STARTING && m->leading && m->setup != NULL && !m->bootstrapping &&
        m->setup->bootstrap != NULL && view_cluster(m->view) == NULL) {
        m->bootstrapping = true;
        propose_first(m);
    } else if (m->state == MANAGER_STARTING && m->leader_id != 0 && !manager_is_clearing(m) &&
               view_cluster(m->view) != NULL &&
               view_node_by_id(m->view, m->identity->cert.node_id.b) != NULL) {
        begin_running(m);
    } else if (m->state == MANAGER_RUNNING && m->joining && manager_votes(m)) {
        answer(m);
    }
}

/* ---- bootstrap ------------------------------------------------------------------------------- */

static void on_bootstrapped(void *arg, uint64_t index, const struct sw_err *err)
{
    struct manager *m = arg;

    (void)index;
    if (err->code != 0)
        manager_setup_failed(m, err);
    else
        manager_setup_progress(m);
}

/* Called when this manager leads an empty store. */
static void propose_first(struct manager *m)
{
    int64_t now = sw_now_ns();
    struct txn *x = txn_new(proposer_keys(m->proposer), now, proposer_random());
    struct sw_err err;

    if (bootstrap_fill(x, m->setup->bootstrap, m->identity, m->file->raft_id,
                       m->file->advertise_addr, now, &err) == 0) {
        if (proposer_propose_all(m->proposer, x, on_bootstrapped, m, &err) == 0)
            return;
    } else {
        txn_free(x);
    }
    manager_setup_failed(m, &err);
}

static void on_view_commit(void *arg, const struct view *v)
{
    (void)v;
    (void)manager_is_current(arg);
    manager_setup_progress(arg);
}

static void on_cluster_changed(struct manager *m)
{
    manager_raft_configure(m);
    manager_keys_cluster_changed(m);
    alerts_changed(m->alerts);
}

static void on_view_change(void *arg, const struct view *v, const struct view_change *c)
{
    const Swarm__V1__Node *before = c->kind == VIEW_NODE ? c->before : NULL;
    const Swarm__V1__Node *after = c->kind == VIEW_NODE ? c->after : NULL;

    (void)v;
    if (c->kind == VIEW_NODE &&
        !pb_equal(before != NULL ? before->manager : NULL, after != NULL ? after->manager : NULL)) {
        manager_keep_members(arg);
        if (after != NULL)
            manager_tell_address(arg, after);
    }
    if (c->kind == VIEW_NODE)
        manager_watch_node(arg, before, after);
    manager_memory_on_change(arg, c);
    if (holds_changed(c))
        alerts_changed(((struct manager *)arg)->alerts);
    if (c->kind == VIEW_CLUSTER)
        on_cluster_changed(arg);
}

static void on_view_reset(void *arg, const struct view *v)
{
    view_each_node(node, v) manager_tell_address(arg, node->n);
    manager_keep_members(arg);
    manager_judge_again(arg); /* which nodes lost rights on the way here, nobody tells */
    on_cluster_changed(arg);
    on_view_commit(arg, v);
}

static void make_file(struct manager *m)
{
    m->file = pb_new(&swarm__v1__manager_file__descriptor);
    pb_set_string(&m->file->listen_addr, m->setup->listen_addr);
    pb_set_string(&m->file->advertise_addr, m->setup->advertise_addr);
    pb_set_string(&m->file->visualizer_addr, m->setup->visualizer_addr);
    pb_set_bytes(&m->file->cluster_id, m->identity->cert.cluster_id.b, SW_ID_BYTES);
}

static int read_spec(Swarm__V1__Bootstrap *b, struct sw_err *err)
{
    int r = 0;

    if (b->spec == NULL)
        b->spec = bootstrap_spec();
    if (b->spec_json[0] != '\0')
        r = api_read_swarm(b->spec, b->spec_json, err);
    b->spec->autolock |= b->autolock;
    return r < 0 ? r : control_validate_cluster(b->spec, NULL, err);
}

static int bootstrap(struct manager *m, struct sw_err *err)
{
    Swarm__V1__Bootstrap *b = m->setup->bootstrap;

    if (b == NULL)
        return sw_err_set(err, SW_E_INVALID, "bootstrap without a root");
    if (read_spec(b, err) < 0)
        return err->code;
    make_file(m);
    while (m->file->raft_id == 0)
        sw_random(&m->file->raft_id, sizeof(m->file->raft_id));
    /* A port in use must be noticed before anything is written. */
    if ((b->spec->autolock ? manager_autolock_first(m, err) : manager_keys_make(m, NULL, err)) <
            0 ||
        manager_serve(m, err) < 0 ||
        consensus_bootstrap(m->raft_dir, m->file->raft_id, m->file->advertise_addr, err) < 0 ||
        manager_file_save(m->state_dir, m->file, err) < 0)
        return err->code;
    return manager_raft_open(m, err);
}

/* ---- join ------------------------------------------------------------------------------------ */

static void join_failed(struct manager *m, const struct sw_err *err)
{
    /* What the leader objects to is the reason, whatever others say after it. */
    if (m->join_err.code != SW_E_CONFLICT || err->code == SW_E_CONFLICT)
        m->join_err = *err;
    m->join_next++;
    sw_timer_start(&m->join_timer, m->join_next % m->setup->n_managers == 0 ? JOIN_AGAIN_MS : 1);
}

static int keep_reply(struct manager *m, const Swarm__V1__RaftJoinReply *r, struct sw_err *err)
{
    m->file->raft_id = r->raft_id;
    if (manager_keys_take(m, r->keyring, err) < 0)
        return err->code;
    if (r->managers != NULL) {
        m->file->members_ns = r->managers->time_ns;
        m->file->managers = pb_clone(r->managers);
    }
    for (size_t i = 0; i < r->n_members; i++)
        pb_add(&m->file->n_members, &m->file->members, pb_clone(r->members[i]));
    return manager_file_save(m->state_dir, m->file, err);
}

/* A refusal that another try won't change. */
static bool is_final(int code)
{
    return code != SW_E_NO_LEADER && code != SW_E_UNAVAILABLE && code != SW_E_CONFLICT &&
           code != SW_E_DEADLINE;
}

static void on_join_reply(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__RaftJoinReply *reply = NULL;
    struct manager *m = arg;
    struct sw_rpc_peer peer = { 0 };
    struct sw_err local;
    int r;

    if (m->setup == NULL)
        return;
    if (err == NULL)
        peer = *sw_rpc_conn_peer(m->join_conn);
    sw_rpc_conn_close(m->join_conn);
    m->join_conn = NULL;
    if (err != NULL && is_final(err->code)) {
        manager_setup_failed(m, err);
        return;
    }
    if (err != NULL) {
        join_failed(m, err);
        return;
    }
    r = pb_unpack(&swarm__v1__raft_join_reply__descriptor, bytes, len, &reply, &local);
    if (r == 0 && manager_members_may_admit(m->setup, &peer, reply, &local) < 0) {
        join_failed(m, &local);
        return;
    }
    if (r == 0)
        r = keep_reply(m, reply, &local);
    if (r == 0)
        r = manager_raft_open(m, &local);
    if (r < 0)
        manager_setup_failed(m, &local);
}

static void on_join_up(struct sw_rpc_conn *conn, void *arg)
{
    struct manager *m = arg;
    Swarm__V1__RaftJoinRequest req = SWARM__V1__RAFT_JOIN_REQUEST__INIT;
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_RAFT_JOIN,
                                .deadline_ms = 15000,
                                .msg = &req.base,
                                .done = on_join_reply,
                                .arg = m };
    struct sw_err err;

    req.addr = m->file->advertise_addr;
    if (sw_rpc_call(conn, &call, &err) < 0) {
        sw_rpc_conn_close(m->join_conn);
        m->join_conn = NULL;
        join_failed(m, &err);
    }
}

static void on_join_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    struct manager *m = arg;

    (void)conn;
    m->join_conn = NULL;
    join_failed(m, err);
}

static void join_next(struct manager *m)
{
    size_t n = m->setup->n_managers;
    struct sw_rpc_dial d = {
        .loop = m->loop,
        .purpose = SW_RPC_NODE,
        .identity = m->identity,
        .expect = SW_RPC_MANAGER,
        .timeout_ms = 5000,
        .on_up = on_join_up,
        .on_down = on_join_down,
        .arg = m,
    };
    struct sw_err err;

    if (m->join_next >= n * JOIN_ROUNDS) {
        (void)sw_err_wrap(&m->join_err, "no manager admits this one");
        manager_setup_failed(m, &m->join_err);
        return;
    }
    d.address = m->setup->managers[m->join_next % n]->addr;
    if (sw_rpc_dial(&m->join_conn, &d, &err) < 0) {
        m->join_conn = NULL;
        join_failed(m, &err);
    }
}

/* Nobody has admitted this manager yet, or it was admitted and still has no vote. */
static void on_join_timer(void *arg)
{
    struct manager *m = arg;

    if (m->state != MANAGER_RUNNING) {
        join_next(m);
        return;
    }
    log_warn("this manager has no vote yet: it gets one when it has caught up");
    answer(m);
}

static int join(struct manager *m, struct sw_err *err)
{
    make_file(m);
    if (m->setup->n_managers == 0)
        return sw_err_set(err, SW_E_INVALID, "join without managers to ask");
    sw_timer_init(&m->join_timer, m->loop, on_join_timer, m);
    if (manager_serve(m, err) < 0) /* the leader reaches us before it admits us */
        return err->code;
    m->joining = true;
    (void)sw_err_set(&m->join_err, SW_E_UNAVAILABLE, "nobody answered");
    sw_timer_start(&m->join_timer, 1);
    return 0;
}

/* ---- open ------------------------------------------------------------------------------------ */

static int open_state(struct manager *m, struct sw_err *err)
{
    if (m->setup->listen_addr[0] != '\0')
        pb_set_string(&m->file->listen_addr, m->setup->listen_addr);
    if (m->setup->advertise_addr[0] != '\0' &&
        strcmp(m->setup->advertise_addr, m->file->advertise_addr) != 0) {
        log_info("this manager has moved from=%s to=%s", m->file->advertise_addr,
                 m->setup->advertise_addr);
        pb_set_string(&m->file->advertise_addr, m->setup->advertise_addr);
        if (manager_file_save(m->state_dir, m->file, err) < 0)
            return err->code;
    }
    pb_set_string(&m->file->visualizer_addr, m->setup->visualizer_addr);
    if (manager_serve(m, err) < 0 || (m->setup->mode == SWARM__V1__MANAGER_SETUP__MODE__FORCE_NEW &&
                                      manager_force_new_cluster(m, err) < 0))
        return err->code;
    return manager_raft_open(m, err);
}

static void on_report_timer(void *arg)
{
    struct manager *m = arg;
    struct sw_err err;

    if (alerts_is_reporting(m->alerts) && ++m->report_polls < REPORT_POLLS)
        sw_timer_start(&m->report_timer, REPORT_POLL_MS);
    else if (open_state(m, &err) < 0)
        manager_setup_failed(m, &err);
}

static int reopen(struct manager *m, struct sw_err *err)
{
    bool is_restart = m->setup->mode == SWARM__V1__MANAGER_SETUP__MODE__OPEN;
    int r = manager_file_load(m->state_dir, &m->file, err);

    if (r == SW_E_NOT_FOUND && is_restart && m->setup->n_managers > 0)
        return join(m, err); /* promoted, and its last try to join broke off */
    if (r < 0 || manager_excluded_check_file(m, err) < 0 ||
        manager_autolock_open(m, NULL, err) < 0 || manager_keys_start(m, err) < 0)
        return err->code;
    manager_alert_files_load(m);
    manager_writable_load(m);
    if (!is_restart || !alerts_is_reporting(m->alerts))
        return open_state(m, err);
    /* The previous process could not write. Opening the log may end this one too, so the alert is
     * sent first. */
    sw_timer_init(&m->report_timer, m->loop, on_report_timer, m);
    sw_timer_start(&m->report_timer, REPORT_POLL_MS);
    return 0;
}

/* ---- the call -------------------------------------------------------------------------------- */

static void on_caller_gone(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    struct manager *m = arg;

    (void)s;
    (void)err;
    m->setup_stream = NULL; /* go on: swarmd may have restarted and will ask for the status */
}

static const struct sw_rpc_stream_cb setup_cb = { NULL, NULL, NULL, on_caller_gone };

static int begin(struct manager *m, struct sw_err *err)
{
    int r = sw_identity_decode(&m->identity, m->setup->identity.data, m->setup->identity.len, err);

    if (r < 0)
        return r;
    m->observer = (struct view_observer){ .on_change = on_view_change,
                                          .on_commit = on_view_commit,
                                          .on_reset = on_view_reset,
                                          .arg = m };
    view_observe(m->view, &m->observer);
    switch (m->setup->mode) {
    case SWARM__V1__MANAGER_SETUP__MODE__BOOTSTRAP:
        return bootstrap(m, err);
    case SWARM__V1__MANAGER_SETUP__MODE__JOIN:
        return join(m, err);
    case SWARM__V1__MANAGER_SETUP__MODE__RESTORE:
        make_file(m);
        return manager_restore(m, err);
    case SWARM__V1__MANAGER_SETUP__MODE__OPEN:
    case SWARM__V1__MANAGER_SETUP__MODE__FORCE_NEW:
    case _SWARM__V1__MANAGER_SETUP__MODE_IS_INT_SIZE:
        break;
    }
    return reopen(m, err);
}

void manager_on_setup(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct manager *m = arg;
    struct sw_err err;

    if (m->state != MANAGER_WAITING) {
        manager_refuse(s, SW_E_CONFLICT, "this manager is set up already");
        return;
    }
    if (pb_unpack(&swarm__v1__manager_setup__descriptor, bytes, len, &m->setup, &err) < 0) {
        sw_rpc_stream_fail(s, &err);
        return;
    }
    m->state = MANAGER_STARTING;
    m->setup_stream = s;
    sw_rpc_stream_set_cb(s, &setup_cb, m);
    if (begin(m, &err) < 0)
        manager_setup_failed(m, &err);
}

void manager_on_identity(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManagerIdentity *msg = NULL;
    Swarm__V1__Empty empty = SWARM__V1__EMPTY__INIT;
    struct sw_identity *id = NULL;
    struct manager *m = arg;
    struct sw_err err;
    int r = pb_unpack(&swarm__v1__manager_identity__descriptor, bytes, len, &msg, &err);

    if (r == 0) {
        visualizer_configure(m->visualizer, msg->visualizer);
        r = sw_identity_decode(&id, msg->identity.data, msg->identity.len, &err);
    }
    if (r < 0) {
        sw_rpc_stream_fail(s, &err);
        return;
    }
    manager_set_identity(m, id);
    sw_rpc_reply_msg(s, &empty.base);
}
