/* SPDX-License-Identifier: Apache-2.0
 * Who may do what: the store's word against the certificate's. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "manager/trust/ca/ca.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

struct fixture {
    struct model m;
    uint64_t node;
    struct sw_rpc_peer peer;
    struct sw_err err;
};

static void edit(struct fixture *f, Swarm__V1__NodeRole role, uint64_t min_serial)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(f->m.view, f->node));

    n->role = role;
    if (n->certificate == NULL)
        n->certificate = pb_new(&swarm__v1__node_certificate__descriptor);
    n->certificate->min_serial = min_serial;
    model_commit(&f->m, x);
}

static int setup(void **state)
{
    static struct fixture f;

    memset(&f, 0, sizeof(f));
    model_init(&f.m, 1);
    if (view_cluster(f.m.view) == NULL)
        (void)model_create(&f.m, VIEW_CLUSTER, pb_new(&swarm__v1__cluster__descriptor));
    f.node = model_node(&f.m, "n1", 1000000000ll, 1ll << 30);
    f.peer.kind = SW_RPC_MANAGER;
    f.peer.role = SW_ROLE_MANAGER;
    f.peer.serial = 5;
    memcpy(f.peer.node_id.b, view_node(f.m.view, f.node)->n->meta->id.data, SW_ID_BYTES);
    edit(&f, SWARM__V1__NODE_ROLE__MANAGER, 0);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    model_fini(&((struct fixture *)*state)->m);
    return 0;
}

static void a_manager_is_one(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(ca_verify(f->m.view, &f->peer, &f->err), 0);
    assert_int_equal(f->peer.kind, SW_RPC_MANAGER);
}

static void a_demoted_one_with_its_old_certificate_is_a_worker(void **state)
{
    struct fixture *f = *state;

    edit(f, SWARM__V1__NODE_ROLE__WORKER, 6);
    assert_int_equal(ca_verify(f->m.view, &f->peer, &f->err), 0);
    assert_int_equal(f->peer.kind, SW_RPC_WORKER);
    assert_int_equal(f->peer.role, SW_ROLE_WORKER);
}

static void so_is_one_that_was_promoted_again_until_it_has_a_new_certificate(void **state)
{
    struct fixture *f = *state;

    edit(f, SWARM__V1__NODE_ROLE__MANAGER, 6);
    assert_int_equal(ca_verify(f->m.view, &f->peer, &f->err), 0);
    assert_int_equal(f->peer.kind, SW_RPC_WORKER);
    f->peer.kind = SW_RPC_MANAGER;
    f->peer.role = SW_ROLE_MANAGER;
    f->peer.serial = 6;
    assert_int_equal(ca_verify(f->m.view, &f->peer, &f->err), 0);
    assert_int_equal(f->peer.kind, SW_RPC_MANAGER);
}

static void a_workers_certificate_makes_no_manager(void **state)
{
    struct fixture *f = *state;

    f->peer.kind = SW_RPC_WORKER;
    f->peer.role = SW_ROLE_WORKER;
    assert_int_equal(ca_verify(f->m.view, &f->peer, &f->err), 0);
    assert_int_equal(f->peer.kind, SW_RPC_WORKER);
}

static void a_node_that_is_not_in_the_store_is_refused(void **state)
{
    struct fixture *f = *state;

    f->peer.node_id.b[0] ^= 1;
    assert_int_equal(ca_verify(f->m.view, &f->peer, &f->err), SW_E_PERMISSION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_manager_is_one, setup, teardown),
        cmocka_unit_test_setup_teardown(a_demoted_one_with_its_old_certificate_is_a_worker, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(
            so_is_one_that_was_promoted_again_until_it_has_a_new_certificate, setup, teardown),
        cmocka_unit_test_setup_teardown(a_workers_certificate_makes_no_manager, setup, teardown),
        cmocka_unit_test_setup_teardown(a_node_that_is_not_in_the_store_is_refused, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
