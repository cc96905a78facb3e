/* SPDX-License-Identifier: Apache-2.0
 * Who is a Raft member, for a manager whose store is old and for one whose store is not. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "manager/daemon/manager_members.h"
#include "manager/trust/ca/cert_status.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

struct fixture {
    struct model m;
    Swarm__V1__ManagerFile *file;
    uint64_t self, other;
    struct sw_err err;
};

static struct sw_id id_of(struct fixture *f, uint64_t node)
{
    struct sw_id id;

    memcpy(id.b, view_node(f->m.view, node)->n->meta->id.data, SW_ID_BYTES);
    return id;
}

/* @raft_id 0: a worker. */
static void set_manager(struct fixture *f, uint64_t node, uint64_t raft_id)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(f->m.view, node));

    if (n == NULL)
        abort();
    pb_free(n->manager);
    n->manager = raft_id == 0 ? NULL : pb_new(&swarm__v1__manager_status__descriptor);
    if (n->manager != NULL)
        n->manager->raft_id = raft_id;
    n->role = raft_id == 0 ? SWARM__V1__NODE_ROLE__WORKER : SWARM__V1__NODE_ROLE__MANAGER;
    model_commit(&f->m, x);
}

static void list(struct fixture *f, const struct sw_id *node, uint64_t raft_id)
{
    Swarm__V1__ManagerPeer *p = pb_new(&swarm__v1__manager_peer__descriptor);

    p->raft_id = raft_id;
    assert_int_equal(pb_set_bytes(&p->node_id, node->b, SW_ID_BYTES), 0);
    assert_int_equal(pb_add(&f->file->n_members, &f->file->members, p), 0);
}

static int setup(void **state)
{
    static struct fixture f;

    memset(&f, 0, sizeof(f));
    model_init(&f.m, 1);
    f.self = model_node(&f.m, "self", 1, 1);
    f.other = model_node(&f.m, "other", 1, 1);
    f.file = pb_new(&swarm__v1__manager_file__descriptor);
    f.file->raft_id = 10;
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    pb_free(f->file);
    model_fini(&f->m);
    return 0;
}

static void the_store_is_current_once_it_knows_this_manager_and_the_whole_old_log(void **state)
{
    struct fixture *f = *state;
    struct sw_id self = id_of(f, f->self);

    assert_false(manager_members_is_current(f->m.view, f->file, &self, 5, 5)); /* still a worker */
    set_manager(f, f->self, 9);                                                /* long ago */
    assert_false(manager_members_is_current(f->m.view, f->file, &self, 5, 5));
    set_manager(f, f->self, 10);
    assert_false(manager_members_is_current(f->m.view, f->file, &self, 4, 5));
    assert_true(manager_members_is_current(f->m.view, f->file, &self, 5, 5));
}

/* It joined after the snapshot this manager restarted from, and leads now. */
static void a_leader_the_snapshot_does_not_know_is_heard(void **state)
{
    struct sw_rpc_peer peer = { .purpose = SW_RPC_RAFT,
                                .kind = SW_RPC_MANAGER,
                                .role = SW_ROLE_MANAGER };
    struct fixture *f = *state;

    sw_id_random(&peer.node_id);
    list(f, &peer.node_id, 77);
    assert_int_equal(manager_members_raft_id(f->m.view, f->file, false, &peer, 0), 77);
    assert_int_equal(manager_members_verify(f->m.view, f->file, false, &peer, &f->err), 0);
    assert_int_equal(peer.kind, SW_RPC_MANAGER);
    /* Later the store decides: it was removed. */
    assert_int_equal(manager_members_verify(f->m.view, f->file, true, &peer, &f->err),
                     SW_E_PERMISSION);
}

/* The log is at the time when it was a worker, or a manager under another Raft id. */
static void neither_does_its_past_cut_it_off(void **state)
{
    struct sw_rpc_peer peer = { .purpose = SW_RPC_RAFT,
                                .kind = SW_RPC_MANAGER,
                                .role = SW_ROLE_MANAGER };
    struct fixture *f = *state;

    peer.node_id = id_of(f, f->other);
    list(f, &peer.node_id, 77);
    assert_int_equal(manager_members_verify(f->m.view, f->file, false, &peer, &f->err), 0);
    assert_int_equal(peer.kind, SW_RPC_MANAGER);
    set_manager(f, f->other, 66);
    assert_int_equal(manager_members_raft_id(f->m.view, f->file, false, &peer, 0), 77);
    assert_int_equal(manager_members_raft_id(f->m.view, f->file, true, &peer, 0), 66);
    set_manager(f, f->other, 0);
    assert_int_equal(manager_members_verify(f->m.view, f->file, true, &peer, &f->err), 0);
    assert_int_equal(peer.kind, SW_RPC_WORKER);
}

/* Only Raft, only with a manager's certificate, only who is listed. */
static void nobody_else_gets_in_by_that(void **state)
{
    struct sw_rpc_peer peer = { .purpose = SW_RPC_NODE,
                                .kind = SW_RPC_MANAGER,
                                .role = SW_ROLE_MANAGER };
    struct fixture *f = *state;

    sw_id_random(&peer.node_id);
    list(f, &peer.node_id, 77);
    assert_int_equal(manager_members_verify(f->m.view, f->file, false, &peer, &f->err),
                     SW_E_PERMISSION);
    peer.purpose = SW_RPC_RAFT;
    peer.kind = SW_RPC_WORKER;
    peer.role = SW_ROLE_WORKER;
    assert_int_equal(manager_members_verify(f->m.view, f->file, false, &peer, &f->err),
                     SW_E_PERMISSION);
    peer.kind = SW_RPC_MANAGER;
    peer.role = SW_ROLE_MANAGER;
    peer.node_id.b[0] ^= 1;
    assert_int_equal(manager_members_verify(f->m.view, f->file, false, &peer, &f->err),
                     SW_E_PERMISSION);
    assert_int_equal(manager_members_raft_id(f->m.view, f->file, false, &peer, 0), 0);
}

/* Not in the list, but the store says so: it joined while this one was running behind. */
static void the_store_may_know_more(void **state)
{
    struct fixture *f = *state;
    struct sw_rpc_peer peer = { .purpose = SW_RPC_RAFT };

    peer.node_id = id_of(f, f->other);
    set_manager(f, f->other, 66);
    assert_int_equal(manager_members_raft_id(f->m.view, f->file, false, &peer, 0), 66);
}

/* It joined while this manager was away, and leads now: neither store nor list has it. */
static void a_leader_nobody_told_of_is_heard(void **state)
{
    struct sw_rpc_peer peer = { .purpose = SW_RPC_RAFT,
                                .kind = SW_RPC_MANAGER,
                                .role = SW_ROLE_MANAGER };
    struct fixture *f = *state;

    set_manager(f, f->other, 66);
    sw_id_random(&peer.node_id);
    peer.issued_ns = view_time(f->m.view) + 1;
    for (int current = 0; current < 2; current++) {
        assert_int_equal(manager_members_verify(f->m.view, f->file, current, &peer, &f->err), 0);
        assert_int_equal(manager_members_raft_id(f->m.view, f->file, current, &peer, 77), 77);
        /* It can't be another one, nor this one itself. */
        assert_int_equal(manager_members_raft_id(f->m.view, f->file, current, &peer, 66), 0);
        assert_int_equal(manager_members_raft_id(f->m.view, f->file, current, &peer, 10), 0);
    }
    assert_int_equal(peer.kind, SW_RPC_MANAGER);
}

/* Known as a worker, or as a manager of old that was removed and came back. */
static void a_new_certificate_counts_more_than_an_old_store(void **state)
{
    struct sw_rpc_peer peer = { .purpose = SW_RPC_RAFT,
                                .kind = SW_RPC_MANAGER,
                                .role = SW_ROLE_MANAGER };
    struct fixture *f = *state;

    peer.node_id = id_of(f, f->other);
    peer.issued_ns = view_time(f->m.view) + 1;
    assert_int_equal(manager_members_verify(f->m.view, f->file, true, &peer, &f->err), 0);
    assert_int_equal(peer.kind, SW_RPC_MANAGER);
    set_manager(f, f->other, 66);
    peer.issued_ns = view_time(f->m.view) + 1;
    assert_int_equal(manager_members_raft_id(f->m.view, f->file, true, &peer, 77), 77);
    peer.issued_ns = view_time(f->m.view);
    assert_int_equal(manager_members_raft_id(f->m.view, f->file, true, &peer, 77), 66);
}

/* Its certificate is as good as ever, but the store has heard of later things than that. */
static void one_that_was_removed_stays_out(void **state)
{
    struct sw_rpc_peer peer = { .purpose = SW_RPC_RAFT,
                                .kind = SW_RPC_MANAGER,
                                .role = SW_ROLE_MANAGER };
    struct fixture *f = *state;

    sw_id_random(&peer.node_id);
    set_manager(f, f->other, 66);
    peer.issued_ns = view_time(f->m.view);
    assert_int_equal(manager_members_verify(f->m.view, f->file, true, &peer, &f->err),
                     SW_E_PERMISSION);
    /* Nor when it is dialed, as a member that nobody else is. */
    assert_int_equal(manager_members_raft_id(f->m.view, f->file, true, &peer, 77), 0);
    /* Nor after a start, when the store is older than what is kept beside it. */
    f->file->members_ns = (uint64_t)view_time(f->m.view) + 100;
    peer.issued_ns = view_time(f->m.view) + 100;
    assert_int_equal(manager_members_verify(f->m.view, f->file, false, &peer, &f->err),
                     SW_E_PERMISSION);
}

/* All managers were switched off until their certificates had expired. */
static void expired_certificate_is_accepted_only_from_known_members(void **state)
{
    struct sw_rpc_peer peer = {
        .purpose = SW_RPC_RAFT, .kind = SW_RPC_MANAGER, .role = SW_ROLE_MANAGER, .outdated = true
    };
    struct fixture *f = *state;

    set_manager(f, f->other, 66);
    peer.node_id = id_of(f, f->other);
    assert_int_equal(manager_members_raft_id(f->m.view, f->file, true, &peer, 66), 66);
    sw_id_random(&peer.node_id); /* an unknown node: it joined later or was removed */
    peer.issued_ns = view_time(f->m.view) + 1;
    assert_int_equal(manager_members_verify(f->m.view, f->file, true, &peer, &f->err),
                     SW_E_PERMISSION);
    assert_int_equal(manager_members_raft_id(f->m.view, f->file, true, &peer, 77), 0);
    list(f, &peer.node_id, 77);
    assert_int_equal(manager_members_raft_id(f->m.view, f->file, false, &peer, 77), 77);
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static void managers_outside_the_configuration_are_lost(void **state)
{
    struct fixture *f = *state;
    const uint64_t alone[] = { 10 };
    const uint64_t two[] = { 10, 11 };
    uint64_t worker = model_node(&f->m, "worker", 1, 1);
    struct sw_id self = id_of(f, f->self);

    assert_true(worker != 0);
    set_manager(f, f->self, 10);
    assert_null(manager_members_lost(f->m.view, &self, alone, 1));
    set_manager(f, f->other, 11);
    assert_ptr_equal(manager_members_lost(f->m.view, &self, alone, 1),
                     view_node(f->m.view, f->other));
    assert_null(manager_members_lost(f->m.view, &self, two, 2)); /* it is a member */
    set_manager(f, f->other, 12);
    assert_ptr_equal(manager_members_lost(f->m.view, &self, two, 2),
                     view_node(f->m.view, f->other));
}

static void manager_that_has_just_lost_its_role_is_lost(void **state)
{
    struct fixture *f = *state;
    const uint64_t alone[] = { 10 };
    struct sw_id self = id_of(f, f->self);
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(f->m.view, f->other));

    n->spec->desired_role = SWARM__V1__NODE_ROLE__MANAGER;
    n->role = SWARM__V1__NODE_ROLE__WORKER;
    pb_free(n->certificate);
    n->certificate = pb_new(&swarm__v1__node_certificate__descriptor);
    n->certificate->min_serial = 1;
    model_commit(&f->m, x);
    assert_ptr_equal(manager_members_lost(f->m.view, &self, alone, 1),
                     view_node(f->m.view, f->other));
}

/* After --force-new-cluster this manager's state may not change for a long time. Meanwhile the old
 * cluster admits a new manager, which finds this one's address in its configuration. */
static void forced_new_cluster_refuses_managers_of_the_old_one(void **state)
{
    struct fixture *f = *state;
    const uint64_t alone[] = { 10 };
    const uint64_t three[] = { 10, 11, 12 };

    assert_false(manager_members_may_claim(f->file, 10, alone, 1, 77));
    assert_false(manager_members_may_claim(f->file, 0, alone, 1, 77)); /* while starting */
    /* A manager that this cluster admits is added to the configuration first. */
    assert_true(manager_members_may_claim(f->file, 12, three, 3, 11));
    assert_false(manager_members_may_claim(f->file, 12, three, 3, 77));
    /* A manager that was offline or is joining does not know the members yet. */
    assert_true(manager_members_may_claim(f->file, 0, three, 3, 77));
    assert_true(manager_members_may_claim(f->file, 0, NULL, 0, 77));
    /* The current leader is known, but its snapshot has not arrived. */
    assert_true(manager_members_may_claim(f->file, 77, three, 3, 77));
    assert_true(manager_members_may_claim(f->file, 77, NULL, 0, 77));
}

/* The joiner's store is first empty, and then replays the time when the other node was a
 * manager. */
static void joiner_accepts_only_managers_that_the_leader_listed(void **state)
{
    struct sw_rpc_peer peer = { .purpose = SW_RPC_RAFT,
                                .kind = SW_RPC_MANAGER,
                                .role = SW_ROLE_MANAGER };
    struct fixture *f = *state;
    struct view *empty = view_new();

    peer.node_id = id_of(f, f->other);
    peer.issued_ns = view_time(f->m.view);
    assert_int_equal(manager_members_raft_id(empty, f->file, false, &peer, 77),
                     77); /* an earlier build sent no list */
    set_manager(f, f->self, 10);
    f->file->managers = cert_status_node_list(f->m.view, true);
    f->file->members_ns = (uint64_t)(view_time(f->m.view) + MODEL_S(60));
    set_manager(f, f->other, 77);
    assert_int_equal(manager_members_raft_id(empty, f->file, false, &peer, 77), 0);
    assert_int_equal(manager_members_raft_id(f->m.view, f->file, false, &peer, 77), 0);

    pb_free(f->file->managers);
    f->file->managers =
        cert_status_node_list(f->m.view, true); /* listed, though not a Raft member yet */
    assert_int_equal(manager_members_raft_id(empty, f->file, false, &peer, 77), 77);
    view_free(empty);
}

static void revoked_manager_is_refused_whatever_its_issue_time(void **state)
{
    struct sw_rpc_peer peer = { .purpose = SW_RPC_RAFT,
                                .kind = SW_RPC_MANAGER,
                                .role = SW_ROLE_MANAGER,
                                .issued_ns = INT64_MAX };
    ProtobufCBinaryData id = { SW_ID_BYTES, peer.node_id.b };
    Swarm__V1__NodeList node_list = SWARM__V1__NODE_LIST__INIT;
    struct fixture *f = *state;

    sw_id_random(&peer.node_id);
    assert_int_equal(manager_members_raft_id(f->m.view, f->file, true, &peer, 77), 77);
    node_list.n_removed = 1;
    node_list.removed = &id;
    f->file->managers = pb_clone(&node_list);
    assert_int_equal(manager_members_raft_id(f->m.view, f->file, true, &peer, 77), 0);
    assert_int_equal(manager_members_verify(f->m.view, f->file, true, &peer, &f->err),
                     SW_E_FORBIDDEN);
    peer.purpose = SW_RPC_NODE; /* its swarmd relies on this code */
    assert_int_equal(manager_members_verify(f->m.view, f->file, true, &peer, &f->err),
                     SW_E_PERMISSION);
}

static Swarm__V1__Cluster *edit_cluster(struct fixture *f, struct txn *x)
{
    return txn_edit(x, view_object(f->m.view, view_cluster(f->m.view)->meta->key));
}

static void only_a_later_manager_shows_that_the_state_is_outdated(void **state)
{
    struct sw_rpc_peer peer = { .role = SW_ROLE_MANAGER, .serial = 2, .issued_ns = 100 };
    Swarm__V1__RemovedNode *removed = pb_new(&swarm__v1__removed_node__descriptor);
    struct fixture *f = *state;
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Cluster *c = edit_cluster(f, x);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(f->m.view, f->other));

    sw_id_random(&peer.node_id);
    pb_set_bytes(&removed->node_id, peer.node_id.b, SW_ID_BYTES);
    pb_add(&c->n_removed_nodes, &c->removed_nodes, removed);
    pb_free(n->certificate);
    n->certificate = pb_new(&swarm__v1__node_certificate__descriptor);
    n->certificate->serial = 1;
    model_commit(&f->m, x);
    assert_false(manager_members_is_later(f->m.view, 99, &peer)); /* it was removed */

    peer.node_id = id_of(f, f->other);
    assert_true(manager_members_is_later(f->m.view, 99, &peer)); /* a worker was promoted later */
    set_manager(f, f->other, 11);
    assert_false(manager_members_is_later(f->m.view, 99, &peer));

    sw_id_random(&peer.node_id);
    assert_true(manager_members_is_later(f->m.view, 99, &peer)); /* it joined later */
    assert_false(manager_members_is_later(f->m.view, 100, &peer));
    x = model_begin(&f->m);
    edit_cluster(f, x)->restored_ns = 1;
    model_commit(&f->m, x);
    assert_false(manager_members_is_later(f->m.view, 99, &peer));
}

static void joiner_ignores_replies_from_removed_or_outdated_managers(void **state)
{
    struct fixture *f = *state;
    struct sw_rpc_peer peer = { .role = SW_ROLE_MANAGER, .node_id = id_of(f, f->other) };
    ProtobufCBinaryData id = { SW_ID_BYTES, peer.node_id.b };
    Swarm__V1__RaftJoinReply reply = SWARM__V1__RAFT_JOIN_REPLY__INIT;
    Swarm__V1__ManagerSetup told = SWARM__V1__MANAGER_SETUP__INIT;
    Swarm__V1__NodeList managers = SWARM__V1__NODE_LIST__INIT;
    Swarm__V1__NodeList revoked = SWARM__V1__NODE_LIST__INIT;

    assert_int_equal(manager_members_may_admit(&told, &peer, &reply, &f->err), SW_E_UNAVAILABLE);
    reply.managers = &managers;
    told.revoked = &revoked;
    assert_int_equal(manager_members_may_admit(&told, &peer, &reply, &f->err), 0);
    revoked.n_removed = 1;
    revoked.removed = &id;
    assert_int_equal(manager_members_may_admit(&told, &peer, &reply, &f->err), SW_E_UNAVAILABLE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(the_store_is_current_once_it_knows_this_manager_and_the_whole_old_log),
        T(a_leader_the_snapshot_does_not_know_is_heard),
        T(neither_does_its_past_cut_it_off),
        T(nobody_else_gets_in_by_that),
        T(the_store_may_know_more),
        T(a_leader_nobody_told_of_is_heard),
        T(a_new_certificate_counts_more_than_an_old_store),
        T(expired_certificate_is_accepted_only_from_known_members),
        T(one_that_was_removed_stays_out),
        T(managers_outside_the_configuration_are_lost),
        T(manager_that_has_just_lost_its_role_is_lost),
        T(forced_new_cluster_refuses_managers_of_the_old_one),
        T(joiner_accepts_only_managers_that_the_leader_listed),
        T(joiner_ignores_replies_from_removed_or_outdated_managers),
        T(revoked_manager_is_refused_whatever_its_issue_time),
        T(only_a_later_manager_shows_that_the_state_is_outdated),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
