/* SPDX-License-Identifier: Apache-2.0
 * Replacing the ingress network, and subnet conflicts when a node joins. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "manager/trust/ca/subnet_check.h"
#include "proto/pb.h"
#include "tests/unit/manager/api/control/fake.h"

#define GIB (1ll << 30)
#define CPU 1000000000ll

static const char *ingress_name(void)
{
    sw_list_each(l, view_list(f.m.view, VIEW_NETWORK))
    {
        const struct view_object *o = sw_list_entry(l, struct view_object, link);

        if (((const Swarm__V1__Network *)o->msg)->spec->ingress)
            return o->name;
    }
    return NULL;
}

static Swarm__V1__NetworkSpec *ingress_spec(const char *name, const char *subnet)
{
    Swarm__V1__NetworkSpec *s = pb_new(&swarm__v1__network_spec__descriptor);
    Swarm__V1__IpamConfig *c = pb_new(&swarm__v1__ipam_config__descriptor);

    s->annotations = pb_new(&swarm__v1__annotations__descriptor);
    s->ipam = pb_new(&swarm__v1__ipam_options__descriptor);
    assert_int_equal(pb_set_string(&s->annotations->name, name), 0);
    assert_int_equal(pb_set_string(&s->driver, "overlay"), 0);
    assert_int_equal(pb_set_string(&c->subnet, subnet), 0);
    assert_int_equal(pb_add(&s->ipam->n_configs, &s->ipam->configs, c), 0);
    s->ingress = true;
    return s;
}

static void ingress_can_be_replaced_when_no_service_needs_it(void **state)
{
    Swarm__V1__Service *web = build_service("web", 1);
    struct outcome o[4] = { 0 };
    struct sw_err err = { 0 };
    char text[200];
    uint64_t key;

    (void)state;
    is_refused(
        control_network_create(&f.c, ingress_spec("mesh", "10.99.0.0/22"), on_done, &o[0], &err),
        &err, SW_E_CONFLICT,
        "rpc error: code = AlreadyExists desc = ingress network (ingress) is already "
        "present");
    build_publish(web, 8080, 80, false);
    key = model_create(&f.m, VIEW_SERVICE, web);
    (void)snprintf(text, sizeof(text),
                   "rpc error: code = FailedPrecondition desc = ingress network cannot be removed "
                   "because service %s depends on it",
                   id_of(key));
    is_refused(control_network_remove(&f.c, "ingress", on_done, &o[0], &err), &err,
               SW_E_PRECONDITION, text);
    model_delete(&f.m, key);
    assert_int_equal(control_network_remove(&f.c, "ingress", on_done, &o[1], &err), 0);
    decide();
    assert_int_equal(o[1].err.code, 0);
    assert_null(ingress_name());
    web = build_service("web", 1);
    build_publish(web, 8080, 80, false);
    is_refused(create_anonymously(&f.c, spec_of(web), on_done, &o[0], &err), &err,
               SW_E_PRECONDITION,
               "rpc error: code = FailedPrecondition desc = service needs ingress network, but no "
               "ingress network is present");
    assert_int_equal(
        control_network_create(&f.c, ingress_spec("mesh", "10.99.0.0/22"), on_done, &o[2], &err),
        0);
    decide();
    assert_string_equal(ingress_name(), "mesh");
    web = build_service("web", 1);
    build_publish(web, 8080, 80, false);
    assert_int_equal(create_anonymously(&f.c, spec_of(web), on_done, &o[3], &err), 0);
    decide();
    assert_int_equal(o[3].err.code, 0);
}

static int join_from(uint32_t subnet, uint32_t len, struct sw_err *err)
{
    Swarm__V1__NodeDescription d = SWARM__V1__NODE_DESCRIPTION__INIT;
    Swarm__V1__SiteSubnet s = SWARM__V1__SITE_SUBNET__INIT;
    Swarm__V1__SiteSubnet *list = &s;

    s.subnet = subnet;
    s.subnet_len = len;
    s.link = (char *)(uintptr_t) "eth0";
    d.n_site_subnets = 1;
    d.site_subnets = &list;
    return subnet_check(f.m.view, &d, err);
}

static void node_whose_subnet_collides_with_a_network_is_refused(void **state)
{
    struct sw_err err = { 0 };

    (void)state;
    (void)model_node(&f.m, "n1", CPU, GIB);
    model_settle(&f.m); /* ingress gets 10.0.0.0/24 */
    assert_int_equal(subnet_check(f.m.view, NULL, &err), 0);
    assert_int_equal(join_from(0x0a000100, 24, &err), 0);
    assert_int_equal(join_from(0x0a000000, 8, &err), 0);
    assert_int_equal(join_from(0x0a000000, 24, &err), SW_E_CONFLICT);
    assert_non_null(
        strstr(err.msg, "10.0.0.0/24 (eth0) collides with the swarm's network ingress"));
    assert_int_equal(join_from(0x0a000080, 25, &err), SW_E_CONFLICT);
}

static void added_subnet_counts_for_new_networks_and_nodes(void **state)
{
    Swarm__V1__NetworkSpec *spec = ingress_spec("inside", "10.200.7.0/24");
    struct outcome o = { 0 };
    struct sw_err err = { 0 };

    (void)state;
    model_settle(&f.m);
    (void)model_network(&f.m, "shop", NULL);
    is_refused(control_network_enlarge(&f.c, "shop", "", on_done, &o, &err), &err, SW_E_INVALID,
               "network shop is not the ingress network; no other network can be enlarged");
    assert_int_equal(control_network_enlarge(&f.c, "ingress", "10.200.0.0/16", on_done, &o, &err),
                     0);
    decide();
    assert_int_equal(o.err.code, 0);
    spec->ingress = false;
    is_refused(control_network_create(&f.c, spec, on_done, &o, &err), &err, SW_E_INVALID,
               "rpc error: code = InvalidArgument desc = subnet 10.200.7.0/24 overlaps with "
               "network ingress");
    assert_int_equal(join_from(0x0ac80700, 24, &err), SW_E_CONFLICT);
}

#define T(fn) cmocka_unit_test_setup_teardown(fn, fake_setup, fake_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(ingress_can_be_replaced_when_no_service_needs_it),
        T(node_whose_subnet_collides_with_a_network_is_refused),
        T(added_subnet_counts_for_new_networks_and_nodes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
