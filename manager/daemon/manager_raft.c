/* SPDX-License-Identifier: Apache-2.0
 * manager_raft.c - consensus with this manager's store, keys and network; what happens when
 * leadership comes and goes. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "manager/daemon/manager_members.h"
#include "manager/daemon/manager_priv.h"
#include "manager/migrate/migrate.h"
#include "manager/status/problems/monitor.h"
#include "manager/trust/ca/cert_status.h"
#include "manager/view/each.h"
#include "manager/view/node_index.h"
#include "proto/pb.h"

/* The timeout applies only if TCP gives no evidence about the leader; see consensus/README.md. */
#define ELECTION_MS     800
#define ELECTION_MAX_MS 4000

#define DISCOVERY_DELAY_MS 1500 /* an ordinary election ends sooner */

/* ---- managers with new addresses ------------------------------------------------------------- */

static bool on_manager_answer(void *arg, const struct sw_rpc_peer *peer, const char *address)
{
    struct manager *m = arg;
    uint64_t member = manager_members_raft_id(m->view, m->file, manager_is_current(m), peer, 0);

    if (member == 0 || member == m->file->raft_id)
        return false;
    if (!raft_peers_is_up(m->peers, member)) /* otherwise this may be a copy of its machine */
        consensus_moved(m->consensus, member, address);
    return true;
}

static void update_discovery(struct manager *m)
{
    if (m->discovery == NULL || m->leader_id != 0) {
        discovery_clear(m->discovery);
        return;
    }
    for (size_t i = 0; i < m->file->n_members; i++) {
        if (strcmp(m->file->members[i]->addr, m->file->advertise_addr) != 0)
            (void)discovery_add(m->discovery, m->file->members[i]->addr, DISCOVERY_DELAY_MS);
    }
}

void manager_on_discover(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__DiscoverRequest *req = NULL;
    Swarm__V1__Empty empty = SWARM__V1__EMPTY__INIT;
    struct manager *m = arg;
    bool found = m->leader_id != 0;
    struct sw_err err;

    if (pb_unpack(&swarm__v1__discover_request__descriptor, bytes, len, &req, &err) < 0) {
        sw_rpc_stream_fail(s, &err);
        return;
    }
    for (size_t i = 0; m->discovery != NULL && m->leader_id == 0 && i < req->n_addrs; i++)
        found = discovery_add(m->discovery, req->addrs[i], 0) || found;
    if (found)
        sw_rpc_reply_msg(s, &empty.base);
    else
        manager_refuse(s, SW_E_UNAVAILABLE, "no other manager has answered yet");
}

/* ---- leadership ------------------------------------------------------------------------------ */

void manager_take_over(struct manager *m)
{
    unsigned delay_ms;
    uint64_t failed = consensus_failed_leader(m->consensus, &delay_ms);

    if (m->taken_over)
        return;
    m->taken_over = true;
    dispatcher_start(m->dispatcher);
    dispatcher_leader_failed(m->dispatcher, failed, delay_ms * SW_NS_PER_MS);
    if (!m->file->force_new_cluster) /* otherwise manager_drop_others() starts them */
        runner_set_leading(m->runner, true);
    leader_announce_start(m->leader_announce);
    manager_drop_others(m);
    api_leader_found(m->api);
}

static void on_leader(void *arg, bool is_leader, uint64_t term)
{
    struct manager *m = arg;

    log_info("raft leadership %s term=%llu", is_leader ? "gained" : "lost",
             (unsigned long long)term);
    m->leading = is_leader;
    m->taken_over = false;
    runner_set_leading(m->migration, is_leader);
    if (is_leader) {
        if (m->excluded.opened_ns == 0)
            m->excluded.opened_ns = view_time(m->view);
        manager_keys_update(m);
        if (!migrate_is_needed(m->view)) /* otherwise the migration's loop does it */
            manager_take_over(m);
    } else {
        if (m->leader_announce != NULL)
            leader_announce_stop(m->leader_announce);
        runner_set_leading(m->runner, false);
        dispatcher_stop(m->dispatcher);
    }
    manager_setup_progress(m);
}

static void on_leader_changed(void *arg, uint64_t member, const char *address)
{
    struct manager *m = arg;
    bool self = member == m->file->raft_id;

    m->leader_id = member;
    update_discovery(m);
    (void)snprintf(m->leader_addr, sizeof(m->leader_addr), "%s", address);
    leader_link_set(m->link, self ? "" : address);
    problem_monitor_set_leader(m->problems, member != 0, sw_now_ns() / SW_NS_PER_MS);
    manager_unconfirmed_set_leader(m, member != 0);
    alerts_set_leader(m->alerts, member != 0);
    visualizer_set_raft(m->visualizer, m->file->raft_id, member);
    dispatcher_managers_changed(m->dispatcher);
    manager_setup_progress(m);
}

static void on_members(void *arg)
{
    struct manager *m = arg;

    manager_keys_update(m);
    dispatcher_managers_changed(m->dispatcher);
    manager_setup_progress(m);
}

static void on_removed(void *arg)
{
    struct manager *m = arg;

    log_info("this manager was removed from the cluster");
    if (m->on_removed != NULL)
        m->on_removed(m->run_dir);
    manager_stop(m);
}

static void on_fatal(void *arg, const struct sw_err *err)
{
    log_error("raft can't go on, ending: %s", err->msg);
    manager_writable_failed(arg, err);
    _Exit(70); /* nothing more may be written: a restart is safe, going on is not */
}

/* ---- who the managers are -------------------------------------------------------------------- */

void manager_list_managers(void *arg, size_t *n, Swarm__V1__ManagerPeer ***out)
{
    const struct manager *m = arg;

    view_each_manager(node, m->view)
    {
        Swarm__V1__ManagerPeer *p;

        if (node->n->manager == NULL)
            continue;
        p = pb_new(&swarm__v1__manager_peer__descriptor);
        p->raft_id = node->n->manager->raft_id;
        p->leader = p->raft_id == m->leader_id;
        pb_set_bytes(&p->node_id, node->n->meta->id.data, SW_ID_BYTES);
        pb_set_string(&p->addr, node->n->manager->addr);
        pb_add(n, out, p);
    }
}

static void move_members(Swarm__V1__ManagerFile *to, const Swarm__V1__ManagerFile *from)
{
    to->members = from->members;
    to->n_members = from->n_members;
    to->managers = from->managers;
}

/* Who is who must be known before the log tells it again: after a restart nothing is applied until
 * the leader has been heard, and the leader is only heard when its node is known as a member. */
static void keep_members(struct manager *m)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ManagerFile *now = pb_new(&swarm__v1__manager_file__descriptor);
    Swarm__V1__ManagerFile kept = SWARM__V1__MANAGER_FILE__INIT;
    struct sw_err err;

    now->managers = cert_status_node_list(m->view, true);
    manager_list_managers(m, &now->n_members, &now->members);
    for (size_t i = 0; i < now->n_members; i++)
        now->members[i]->leader = false; /* changes too often to be kept */
    move_members(&kept, m->file);
    if (pb_equal(now, &kept))
        return;
    move_members(m->file, now);
    move_members(now, &kept);
    m->file->members_ns = (uint64_t)view_time(m->view);
    if (manager_file_save(m->state_dir, m->file, &err) < 0)
        log_error("%s", err.msg);
}

void manager_tell_address(struct manager *m, const Swarm__V1__Node *n)
{
    if (m->consensus != NULL && n->manager != NULL)
        consensus_moved(m->consensus, n->manager->raft_id, n->manager->addr);
}

void manager_keep_members(struct manager *m)
{
    if (m->file != NULL && manager_is_current(m))
        keep_members(m);
}

bool manager_is_current(struct manager *m)
{
    struct consensus_status st;

    if (m->current || m->consensus == NULL || m->file == NULL)
        return m->current;
    consensus_status(m->consensus, &st);
    m->current = manager_members_is_current(m->view, m->file, &m->identity->cert.node_id,
                                            st.applied_index, m->start_index);
    if (!m->current)
        return false;
    manager_judge_again(m); /* those in the list were welcome until now, whatever they are */
    keep_members(m);
    return true;
}

/* The end of the log may be uncommitted, so without a leader the store may never become current. */
bool manager_is_loaded(void *arg)
{
    struct manager *m = arg;
    struct consensus_status st;

    if (m->leading || manager_is_current(m))
        return true;
    if (m->consensus == NULL || m->file == NULL)
        return false;
    consensus_status(m->consensus, &st);
    return st.replay_index != 0 &&
           manager_members_is_current(m->view, m->file, &m->identity->cert.node_id,
                                      st.applied_index, st.replay_index);
}

size_t manager_raft_members(const struct manager *m, uint64_t ids[CONSENSUS_MEMBERS_MAX])
{
    struct consensus_member members[CONSENSUS_MEMBERS_MAX];
    size_t n = consensus_members(m->consensus, members, CONSENSUS_MEMBERS_MAX);

    n = SW_MIN(n, (size_t)CONSENSUS_MEMBERS_MAX);
    for (size_t i = 0; i < n; i++)
        ids[i] = members[i].member;
    return n;
}

struct consensus_member manager_raft_member(const struct manager *m, uint64_t raft_id)
{
    struct consensus_member members[CONSENSUS_MEMBERS_MAX];
    size_t n =
        m->consensus != NULL ? consensus_members(m->consensus, members, CONSENSUS_MEMBERS_MAX) : 0;

    for (size_t i = 0; i < n && i < CONSENSUS_MEMBERS_MAX; i++) {
        if (members[i].member == raft_id)
            return members[i];
    }
    return (struct consensus_member){ 0 };
}

static bool may_claim(const struct manager *m, uint64_t claimed)
{
    uint64_t ids[CONSENSUS_MEMBERS_MAX];
    size_t n = manager_raft_members(m, ids);

    return manager_members_may_claim(m->file, m->leader_id, ids, n, claimed);
}

/* A Raft connection's peer: the member id that belongs to an authenticated node. 0: none. */
static uint64_t member_of_peer(void *arg, const struct sw_rpc_peer *peer, uint64_t claimed)
{
    struct manager *m = arg;

    if (m->consensus == NULL || consensus_is_removed(m->consensus, claimed))
        claimed = 0;
    else if (!may_claim(m, claimed))
        return 0;
    return manager_members_raft_id(m->view, m->file, manager_is_current(m), peer, claimed);
}

#define KNOB_MAX 1000000u /* entries: more would keep the whole log in memory for ever */

static unsigned knob(uint64_t n)
{
    return (unsigned)SW_MIN(n, (uint64_t)KNOB_MAX);
}

void manager_raft_configure(struct manager *m)
{
    const Swarm__V1__Cluster *c = view_cluster(m->view);

    if (m->consensus != NULL && c != NULL && c->spec != NULL)
        consensus_set_snapshots(m->consensus, knob(c->spec->snapshot_interval),
                                knob(c->spec->log_entries_for_slow_followers));
}

static void on_started(void *arg, const struct sw_err *err)
{
    struct manager *m = arg;
    struct consensus_status st;

    if (err != NULL) {
        m->loading = NULL;
        manager_setup_failed(m, err);
        return;
    }
    m->consensus = sw_steal(m->loading);
    consensus_status(m->consensus, &st);
    m->start_index = st.last_index;
    for (size_t i = 0; i < m->file->n_members; i++)
        consensus_moved(m->consensus, m->file->members[i]->raft_id, m->file->members[i]->addr);
    raft_peers_attach(m->peers, m->consensus);
    m->discovery = discovery_new(
        &(struct discovery_options){ m->loop, manager_identity, on_manager_answer, m });
    update_discovery(m);
    manager_raft_configure(m);
    proposer_attach(m->proposer, m->consensus);
    manager_writable_start(m);
    alerts_set_leader(m->alerts, m->leader_id != 0);
}

/* The history has names, errors and output from the log, so it is encrypted with the same keys. */
static void keep_visualizer_history(struct manager *m, const struct consensus_seal *seal)
{
    const struct visualizer_storage storage = { .state_dir = m->state_dir,
                                                .run_dir = m->run_dir,
                                                .raft_id = m->file->raft_id,
                                                .arg = seal->arg,
                                                .overhead = seal->overhead,
                                                .seal = seal->seal,
                                                .open = seal->open };

    visualizer_keep_history(m->visualizer, &storage);
}

int manager_raft_open(struct manager *m, struct sw_err *err)
{
    struct consensus_options o = CONSENSUS_OPTIONS_INIT;
    struct raft_peers_options po = {
        .loop = m->loop,
        .member = m->file->raft_id,
        .identity = manager_identity,
        .member_of_peer = member_of_peer,
        .preface = manager_keys_preface,
        .on_preface = manager_keys_on_preface,
        .on_revoked = manager_excluded_on_revoked,
        .arg = m,
    };
    int r = manager_keys_start(m, err);

    if (r == 0)
        r = raft_peers_new(&m->peers, &po, err);
    if (r < 0)
        return r;
    o.loop = m->loop;
    o.turns = m->turns;
    o.election_ms = ELECTION_MS;
    o.election_max_ms = ELECTION_MAX_MS;
    o.dir = m->raft_dir;
    o.member = m->file->raft_id;
    o.address = m->file->advertise_addr;
    o.fsm = proposer_fsm(m->proposer);
    o.seal = sealer_hooks(m->keys.sealer);
    o.transport = raft_peers_transport(m->peers);
    o.events = (struct consensus_events){ m,          on_leader,  on_leader_changed,
                                          on_members, on_removed, on_fatal };
    keep_visualizer_history(m, &o.seal);
    return consensus_start(&m->loading, &o, on_started, m, err);
}

/* ---- requests that wait for a read barrier --------------------------------------------------- */

struct held_stream {
    struct manager *m;
    struct sw_rpc_stream *stream; /* NULL once it has been closed */
    manager_held_cb *done;
    void *request;
};

static void on_held_closed(struct sw_rpc_stream *stream, const struct sw_err *err, void *arg)
{
    (void)stream;
    (void)err;
    ((struct held_stream *)arg)->stream = NULL;
}

static void on_barrier(void *arg, int status, uint64_t index, int result)
{
    struct held_stream *h = arg;

    (void)index;
    (void)result;
    if (h->stream != NULL) {
        sw_rpc_stream_set_cb(h->stream, NULL, NULL);
        h->done(h->m, h->stream, status == 0, h->request);
    }
    pb_free(h->request);
    sw_free(h);
}

void manager_hold_stream(struct manager *m, struct sw_rpc_stream *s, manager_held_cb *done,
                         void *request)
{
    static const struct sw_rpc_stream_cb waiting = { .on_close = on_held_closed };
    struct held_stream *h = sw_malloc(sizeof(*h));
    struct sw_err err;
    int r;

    *h = (struct held_stream){ m, s, done, request };
    sw_rpc_stream_set_cb(s, &waiting, h);
    r = consensus_read_barrier(m->consensus, on_barrier, h, &err);
    if (r != 0)
        on_barrier(h, r == CONSENSUS_READ_NOW ? 0 : r, 0, 0);
}
