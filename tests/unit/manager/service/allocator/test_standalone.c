/* SPDX-License-Identifier: Apache-2.0
 * Address allocation for standalone containers on attachable overlay networks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "proto/pb.h"
#include "tests/sim/model.h"

struct fixture {
    struct model m;
    uint64_t node, lan;
};

static int setup(void **state)
{
    static struct fixture f;
    struct txn *x;

    model_init(&f.m, 7);
    f.node = model_node(&f.m, "n1", 100000000000ll, 800ll << 30);
    f.lan = model_network(&f.m, "lan", NULL);
    (void)model_network(&f.m, "closed", NULL);
    model_settle(&f.m);
    x = model_begin(&f.m);
    ((Swarm__V1__Network *)txn_edit(x, view_object(f.m.view, f.lan)))->spec->attachable = true;
    model_commit(&f.m, x);
    model_settle(&f.m);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    model_settle(&f->m);
    assert_true(model_is_quiet(&f->m));
    model_fini(&f->m);
    return 0;
}

/* Adds a standalone endpoint to the node's description, or removes all of them if @id is NULL. */
static const Swarm__V1__Node *request(struct fixture *f, const char *id, const char *network,
                                      uint32_t addr)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(f->m.view, f->node))->description;
    Swarm__V1__StandaloneEndpoint *g;

    while (d->n_standalone_endpoints > 0 && id == NULL)
        pb_free(d->standalone_endpoints[--d->n_standalone_endpoints]);
    if (id != NULL) {
        g = pb_new(&swarm__v1__standalone_endpoint__descriptor);
        (void)pb_set_string(&g->container_id, id);
        (void)pb_set_string(&g->network, network);
        g->addr = addr;
        assert_int_equal(pb_add(&d->n_standalone_endpoints, &d->standalone_endpoints, g), 0);
    }
    model_commit(&f->m, x);
    model_settle(&f->m);
    return view_node(f->m.view, f->node)->n;
}

static void each_endpoint_gets_an_address_and_keeps_it(void **state)
{
    struct fixture *f = *state;
    const Swarm__V1__Node *n = request(f, "c1", "lan", 0);
    uint32_t first;

    assert_int_equal(n->n_standalone_endpoints, 1);
    assert_int_equal(n->standalone_endpoints[0]->network, f->lan);
    first = n->standalone_endpoints[0]->addr;
    assert_int_equal(first & 0xffffff00, view_network(f->m.view, f->lan)->subnet);
    n = request(f, "c2", "lan", 0);
    assert_int_equal(n->n_standalone_endpoints, 2);
    assert_int_equal(n->standalone_endpoints[0]->addr, first);
    assert_int_not_equal(n->standalone_endpoints[1]->addr, first);
    assert_int_equal(request(f, NULL, NULL, 0)->n_standalone_endpoints, 0);
}

static void static_address_is_granted_only_once(void **state)
{
    struct fixture *f = *state;
    uint32_t static_addr = view_network(f->m.view, f->lan)->subnet + 77;

    assert_int_equal(request(f, "c1", "lan", static_addr)->standalone_endpoints[0]->addr,
                     static_addr);
    assert_string_equal(request(f, "c2", "lan", static_addr)->standalone_endpoints[1]->why,
                        "Address already in use");
    (void)request(f, NULL, NULL, 0);
    assert_int_equal(request(f, "c3", "lan", static_addr)->standalone_endpoints[0]->addr,
                     static_addr);
}

static void refused_endpoint_gets_the_reason(void **state)
{
    struct fixture *f = *state;
    const Swarm__V1__Node *n;

    (void)request(f, "c1", "closed", 0);
    n = request(f, "c2", "nosuch", 0);
    assert_int_equal(n->standalone_endpoints[0]->addr, 0);
    assert_string_equal(n->standalone_endpoints[0]->why,
                        "rpc error: code = PermissionDenied desc = network closed "
                        "not manually attachable");
    assert_string_equal(n->standalone_endpoints[1]->why,
                        "rpc error: code = NotFound desc = network nosuch not found");
}

static void endpoint_on_a_full_network_is_refused_with_the_remedy(void **state)
{
    struct fixture *f = *state;
    uint64_t small = model_network(&f->m, "small", "10.9.0.0/30");
    struct txn *x = model_begin(&f->m);

    ((Swarm__V1__Network *)txn_edit(x, view_object(f->m.view, small)))->spec->attachable = true;
    model_commit(&f->m, x);
    assert_int_equal(request(f, "c1", "small", 0)->standalone_endpoints[0]->addr, 0x0a090002);
    assert_string_equal(request(f, "c2", "small", 0)->standalone_endpoints[1]->why,
                        "network small: no free address in 10.9.0.0/30 (1 in use by nodes, "
                        "services and containers); use a network with a larger --subnet");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(each_endpoint_gets_an_address_and_keeps_it),
        T(static_address_is_granted_only_once),
        T(refused_endpoint_gets_the_reason),
        T(endpoint_on_a_full_network_is_refused_with_the_remedy),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
