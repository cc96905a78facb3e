/* SPDX-License-Identifier: Apache-2.0
 * A new manager asks to be a Raft member while its node is being changed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/time.h"
#include "manager/leader/roles_priv.h"
#include "proto/pb.h"
#include "tests/unit/common/rpc/world.h"
#include "tests/unit/manager/api/control/fake.h"

/* ---- consensus: one member more each time ---- */

static struct {
    consensus_done_cb *done;
    void *arg;
    uint64_t member;
} added;

int consensus_member_add(struct consensus *c, uint64_t member, const char *address,
                         consensus_done_cb *done, void *arg, struct sw_err *err)
{
    (void)c;
    (void)address;
    (void)err;
    added.done = done;
    added.arg = arg;
    added.member = member;
    return 0;
}

int consensus_member_remove(struct consensus *c, uint64_t member, consensus_done_cb *done,
                            void *arg, struct sw_err *err)
{
    (void)c;
    (void)member;
    (void)done;
    (void)arg;
    return sw_err_set(err, SW_E_NOT_FOUND, "no such member");
}

int consensus_transfer(struct consensus *c, uint64_t member, consensus_done_cb *done, void *arg,
                       struct sw_err *err)
{
    return consensus_member_remove(c, member, done, arg, err);
}

size_t consensus_members(const struct consensus *c, struct consensus_member *out, size_t max)
{
    (void)c;
    (void)out;
    (void)max;
    return 0;
}

bool consensus_is_removed(const struct consensus *c, uint64_t member)
{
    (void)c;
    (void)member;
    return false;
}

void consensus_status(const struct consensus *c, struct consensus_status *out)
{
    (void)c;
    memset(out, 0, sizeof(*out));
}

/* ---- the leader, without its loop ---- */

void leader_loop_wake(struct leader_loop *l, int64_t delay_ms)
{
    (void)l;
    (void)delay_ms;
}

static struct {
    struct world w;
    struct roles *roles;
    struct sw_rpc_server *leader, *joiner;
    struct seen dialed, probed;
    struct sw_rpc_conn *conn;
    char leader_at[64], joiner_at[64];
    uint64_t node;
    unsigned answers;
    struct sw_err err;
    uint64_t raft_id;
} t;

static struct sw_identity *identity(void *arg)
{
    (void)arg;
    return t.w.manager;
}

static void managers(void *arg, size_t *n, Swarm__V1__ManagerPeer ***out)
{
    (void)arg;
    (void)n;
    (void)out;
}

static Swarm__V1__NodeList *node_list(void *arg)
{
    (void)arg;
    return pb_new(&swarm__v1__node_list__descriptor);
}

static int data_key(void *arg, Swarm__V1__RaftJoinReply *reply)
{
    (void)arg;
    (void)reply;
    return 0;
}

static uint64_t joining_node(const struct sw_identity *id)
{
    Swarm__V1__Node *n = pb_new(&swarm__v1__node__descriptor);

    n->meta = pb_new(&swarm__v1__meta__descriptor);
    n->spec = pb_new(&swarm__v1__node_spec__descriptor);
    n->status = pb_new(&swarm__v1__node_status__descriptor);
    (void)pb_set_bytes(&n->meta->id, id->cert.node_id.b, SW_ID_BYTES);
    n->role = n->spec->desired_role = SWARM__V1__NODE_ROLE__MANAGER;
    n->status->since_ns = 1;
    return model_create(&f.m, VIEW_NODE, n);
}

static int begin(void **state)
{
    static struct consensus *const consensus = NULL;
    static struct sw_rpc_method method;
    struct sw_rpc_listen listen;
    struct roles_options o = { .loop = &t.w.loop,
                               .consensus = &consensus,
                               .identity = identity,
                               .managers = managers,
                               .node_list = node_list,
                               .data_key = data_key };

    memset(&t, 0, sizeof(t));
    (void)fake_setup(state);
    world_init(&t.w);
    o.view = f.m.view;
    t.roles = roles_new(NULL, &o);
    roles_loop_ops.start(t.roles);
    method = (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_RAFT_JOIN,
                                     .name = "raft.join",
                                     .allow = SW_RPC_MEMBER,
                                     .on_call = roles_on_raft_join,
                                     .arg = t.roles };
    listen = (struct sw_rpc_listen){ .loop = &t.w.loop,
                                     .address = "127.0.0.1:0",
                                     .identity = t.w.manager,
                                     .methods = &method,
                                     .n_methods = 1 };
    assert_int_equal(sw_rpc_server_new(&t.leader, &listen, &t.err), 0);
    (void)snprintf(t.leader_at, sizeof(t.leader_at), "127.0.0.1:%u", sw_rpc_server_port(t.leader));
    t.joiner = world_listen(&t.w, &(struct sw_rpc_listen){ .identity = t.w.worker }, &t.probed,
                            t.joiner_at);
    t.node = joining_node(t.w.worker);
    t.conn =
        world_dial(&t.w, &(struct sw_rpc_dial){ .identity = t.w.worker }, &t.dialed, t.leader_at);
    run_until(&t.w, &t.dialed.ups, 1);
    return 0;
}

static int end(void **state)
{
    sw_rpc_conn_close(t.conn);
    sw_rpc_server_free(t.leader);
    sw_rpc_server_free(t.joiner);
    world_fini(&t.w);
    roles_loop_ops.free(t.roles);
    return fake_teardown(state);
}

static void on_reply(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__RaftJoinReply *reply = NULL;

    (void)arg;
    t.answers++;
    if (err != NULL) {
        t.err = *err;
        return;
    }
    assert_int_equal(pb_unpack(&swarm__v1__raft_join_reply__descriptor, bytes, len, &reply, &t.err),
                     0);
    t.raft_id = reply->raft_id;
}

/* What the runner does with the loop. */
static void step(void)
{
    struct txn *x = txn_new(proposer_keys(NULL), sw_now_ns(), proposer_random());

    (void)roles_loop_ops.step(t.roles, x);
    if (txn_len(x) > 0)
        model_commit(&f.m, x);
    else
        txn_free(x);
}

static void ask_to_join(void)
{
    Swarm__V1__RaftJoinRequest req = SWARM__V1__RAFT_JOIN_REQUEST__INIT;
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_RAFT_JOIN,
                                .msg = &req.base,
                                .done = on_reply };

    req.addr = t.joiner_at;
    assert_int_equal(sw_rpc_call(t.conn, &call, &t.err), 0);
    run_until(&t.w, &f.n, 1);
}

/* The allocator gives a new node its addresses at the same time. */
static void a_node_that_changes_meanwhile_is_still_admitted(void **state)
{
    (void)state;
    ask_to_join();
    touch(t.node);
    decide();
    run_until(&t.w, &f.n, 1);
    decide();
    assert_non_null(added.done);
    assert_int_equal(view_node(f.m.view, t.node)->n->manager->raft_id, added.member);
    added.done(added.arg, 0, 1, 0);
    run_until(&t.w, &t.answers, 1);
    assert_int_equal(t.err.code, 0);
    assert_int_equal(t.raft_id, added.member);
}

static void one_that_was_removed_meanwhile_is_not(void **state)
{
    (void)state;
    ask_to_join();
    model_delete(&f.m, t.node);
    decide();
    run_until(&t.w, &t.answers, 1);
    assert_int_not_equal(t.err.code, 0);
    assert_null(added.done);
}

/* By the stored timestamp the node was admitted decades ago, but this manager has only just become
 * the leader. */
static void new_leader_does_not_remove_a_joining_node(void **state)
{
    struct txn *x = model_begin(&f.m);

    (void)state;
    txn_edit_node(x, view_node(f.m.view, t.node))->status->since_ns = 0;
    model_commit(&f.m, x);
    step();
    assert_non_null(view_node(f.m.view, t.node));
    t.roles->since_ms -= 10 * 60 * 1000;
    step();
    assert_null(view_node(f.m.view, t.node));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(new_leader_does_not_remove_a_joining_node, begin, end),
        cmocka_unit_test_setup_teardown(one_that_was_removed_meanwhile_is_not, begin, end),
        cmocka_unit_test_setup_teardown(a_node_that_changes_meanwhile_is_still_admitted, begin,
                                        end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
