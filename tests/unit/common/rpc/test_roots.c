/* SPDX-License-Identifier: Apache-2.0
 * Handshakes between nodes that trust different roots of one cluster. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/common/rpc/world.h"

/* Creates a manager whose root is @rotations later than the fixture's. It trusts only that root. */
static struct sw_identity *later_manager(struct world *w, unsigned rotations)
{
    struct sw_succession chain = { 0 };
    struct sw_root_key root = w->root;
    struct sw_identity *id;

    for (unsigned i = 0; i < rotations; i++) {
        struct sw_root_key last = root;

        assert_int_equal(sw_root_key_make(&root, &last.root.cluster_id, sw_now_ns(), &w->err), 0);
        assert_int_equal(sw_succession_extend(&chain, &last, &root.root, &w->err), 0);
    }
    id = world_identity(w, &root, SW_ROLE_MANAGER, sw_now_ns());
    id->succession = chain;
    return id;
}

/* @id: owned. */
static void listen_as(struct fixture *f, struct sw_identity *id, bool outdated)
{
    struct sw_rpc_listen o = { .identity = id, .allow_outdated = outdated };

    f->server = world_listen(&f->w, &o, &f->at_server, f->address);
    sw_identity_unref(id);
}

static void node_that_missed_seven_rotations_may_only_renew(void **state)
{
    struct fixture *f = *state;
    struct sw_rpc_conn *c;
    struct answer a;

    listen_as(f, later_manager(&f->w, 7), true);
    c = dial_up(f, &(struct sw_rpc_dial){ 0 });
    ask(&f->w, c, METHOD_ECHO, "x", &a);
    assert_int_equal(a.err.code, SW_E_PRECONDITION);
    assert_true(f->at_server.peer.retired);
    assert_false(f->at_dialer.peer.outdated);
    sw_rpc_conn_close(c);
}

static void node_that_missed_eight_rotations_gets_a_clear_error(void **state)
{
    struct fixture *f = *state;

    listen_as(f, later_manager(&f->w, 8), true);
    dial_fails(f, &(struct sw_rpc_dial){ 0 }, SW_E_PERMISSION,
               "root changed while this node was away");
}

static void retired_root_is_refused_without_allow_outdated(void **state)
{
    struct fixture *f = *state;

    listen_as(f, later_manager(&f->w, 1), false);
    dial_fails(f, &(struct sw_rpc_dial){ 0 }, SW_E_PERMISSION, "unknown root");
}

static void retired_root_is_refused_for_raft(void **state)
{
    struct fixture *f = *state;

    listen_as(f, later_manager(&f->w, 1), true);
    dial_fails(f, &(struct sw_rpc_dial){ .purpose = SW_RPC_RAFT, .identity = f->w.manager },
               SW_E_PERMISSION, "unknown root");
}

static void forked_chain_from_a_retired_root_is_refused(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_identity_unref_ptr) struct sw_identity *id = later_manager(&f->w, 1);

    listen_as(f, later_manager(&f->w, 1), true);
    dial_fails(f, &(struct sw_rpc_dial){ .identity = id, .allow_outdated = true }, SW_E_PERMISSION,
               "unknown root");
}

static void chain_with_any_byte_changed_is_refused(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_identity_unref_ptr) struct sw_identity *id = later_manager(&f->w, 2);
    ProtobufCBinaryData chain = sw_succession_chain(&id->succession);
    struct sw_root root;

    for (size_t i = 0; i < chain.len; i++) {
        chain.data[i] ^= 1;
        assert_false(sw_succession_reach(chain, &f->w.root.root, 1, id->cert.issuer, &root));
        chain.data[i] ^= 1;
    }
    assert_true(sw_succession_reach(chain, &f->w.root.root, 1, id->cert.issuer, &root));
    /* trust does not extend backwards */
    assert_false(sw_succession_reach(chain, id->roots, 1, f->w.root.root.digest, &root));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(node_that_missed_seven_rotations_may_only_renew),
        T(node_that_missed_eight_rotations_gets_a_clear_error),
        T(retired_root_is_refused_without_allow_outdated),
        T(retired_root_is_refused_for_raft),
        T(forked_chain_from_a_retired_root_is_refused),
        T(chain_with_any_byte_changed_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
