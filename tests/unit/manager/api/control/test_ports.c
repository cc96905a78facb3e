/* SPDX-License-Identifier: Apache-2.0
 * Whose a published port is. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "proto/pb.h"
#include "tests/unit/manager/api/control/fake.h"

#define ARG "rpc error: code = InvalidArgument desc = "
#define GIB (1ll << 30)
#define CPU 1000000000ll

static void a_published_port_is_one_services(void **state)
{
    Swarm__V1__Service *a = build_service("a", 1);
    Swarm__V1__Service *b = build_service("b", 1);
    struct outcome o = { 0 };
    struct sw_err err;
    uint64_t key;
    char text[160];

    (void)state;
    build_publish(a, 8080, 80, false);
    build_publish(b, 8080, 80, true);
    key = model_create(&f.m, VIEW_SERVICE, a);
    (void)snprintf(text, sizeof(text),
                   ARG "port '8080' is already in use by service 'a' (%s) as an ingress port",
                   id_of(key));
    is_refused(create_anonymously(&f.c, spec_of(b), on_done, &o, &err), &err, SW_E_INVALID, text);
}

/* The mesh would take it away from the nodes, which then find no manager any more. */
static void no_service_gets_a_port_that_the_nodes_need(void **state)
{
    static const struct {
        uint32_t port;
        Swarm__V1__PortConfig__Protocol protocol;
        const char *why; /* NULL: it may have it */
    } rows[] = {
        { 2400, SWARM__V1__PORT_CONFIG__PROTOCOL__TCP, "its managers" },
        { 2400, SWARM__V1__PORT_CONFIG__PROTOCOL__UDP, NULL },
        { 2377, SWARM__V1__PORT_CONFIG__PROTOCOL__TCP, NULL }, /* no manager listens there */
        { 7946, SWARM__V1__PORT_CONFIG__PROTOCOL__TCP, "its nodes" },
        { 4790, SWARM__V1__PORT_CONFIG__PROTOCOL__UDP, "overlay networks" },
        { 4791, SWARM__V1__PORT_CONFIG__PROTOCOL__UDP, "overlay networks" },
        { 4792, SWARM__V1__PORT_CONFIG__PROTOCOL__UDP, NULL },
        { 4790, SWARM__V1__PORT_CONFIG__PROTOCOL__TCP, NULL },
    };
    uint64_t node = model_node(&f.m, "n1", 8 * CPU, 8 * GIB);
    struct txn *x = model_begin(&f.m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(f.m.view, node));
    Swarm__V1__Cluster *c;
    struct sw_list *l;

    (void)state;
    n->manager = pb_new(&swarm__v1__manager_status__descriptor);
    assert_int_equal(pb_set_string(&n->manager->addr, "10.0.0.1:2400"), 0);
    l = view_list(f.m.view, VIEW_CLUSTER)->next;
    c = txn_edit(x, sw_list_entry(l, struct view_object, link));
    c->data_path_port = 4790;
    model_commit(&f.m, x);
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        struct outcome o = { 0 };
        struct sw_err err = { 0 };
        Swarm__V1__Service *s = build_service("web", 1);
        char text[160];
        int r;

        build_publish(s, rows[i].port, 80, false);
        s->spec->endpoint->ports[0]->protocol = rows[i].protocol;
        r = create_anonymously(&f.c, spec_of(s), on_done, &o, &err);
        if (rows[i].why == NULL) {
            assert_int_equal(r, 0);
            f.fail = -ECANCELED; /* not written: the name stays free */
            decide();
            f.fail = 0;
            continue;
        }
        (void)snprintf(text, sizeof(text),
                       ARG "port '%u' is already in use by the swarm itself, for %s", rows[i].port,
                       rows[i].why);
        is_refused(r, &err, SW_E_INVALID, text);
    }
}

static int create_on_port(const char *name, uint32_t port)
{
    Swarm__V1__Service *s = build_service(name, 0);
    struct outcome o = { 0 };
    struct sw_err err;
    int r;

    build_publish(s, port, 80, false);
    r = create_anonymously(&f.c, spec_of(s), on_done, &o, &err);
    if (r == 0)
        decide();
    return r;
}

static void port_check_follows_later_changes_of_services(void **state)
{
    (void)state;
    assert_int_equal(create_on_port("a", 8080), 0);
    assert_int_equal(create_on_port("b", 8080), SW_E_INVALID);
    assert_int_equal(create_on_port("dynamic", 0), 0);
    model_settle(&f.m);
    assert_int_equal(create_on_port("b", 30000), SW_E_INVALID);
    model_delete(&f.m, view_by_name(f.m.view, VIEW_SERVICE, "a")->key);
    assert_int_equal(create_on_port("b", 8080), 0);
}

#define T(fn) cmocka_unit_test_setup_teardown(fn, fake_setup, fake_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(port_check_follows_later_changes_of_services),
        T(a_published_port_is_one_services),
        T(no_service_gets_a_port_that_the_nodes_need),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
