/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "manager/api/control/host_ip.h"
#include "proto/pb.h"
#include "tests/unit/manager/api/control/fake.h"

#define ARG "rpc error: code = InvalidArgument desc = "

/* @ports: "8081:80@127.0.0.1 8082:81", the published port and the target, and an address. */
static Swarm__V1__ServiceSpec *spec_with(const char *name, const char *ports, const char *label,
                                         const char *value)
{
    Swarm__V1__Service *s = build_service(name, 0);
    Swarm__V1__Annotations *a = s->spec->annotations;

    for (size_t i = 0; *ports != '\0'; i++) {
        unsigned published, target;
        char ip[64] = "";

        assert_true(sscanf(ports, "%u:%u@%63s", &published, &target, ip) >= 2);
        build_publish(s, published, target, false);
        assert_int_equal(pb_set_string(&s->spec->endpoint->ports[i]->host_ip, ip), 0);
        ports += strcspn(ports, " ");
        ports += *ports == ' ';
    }
    if (label != NULL) {
        Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);

        assert_int_equal(pb_set_string(&l->key, label), 0);
        assert_int_equal(pb_set_string(&l->value, value), 0);
        assert_int_equal(pb_add(&a->n_labels, &a->labels, l), 0);
    }
    return spec_of(s);
}

static void address_comes_from_label_then_field_then_current_port(void **state)
{
    static const struct {
        const char *current, *next, *label, *value, *result;
    } rows[] = {
        { "", "1:80@FD00:0::1 2:81", NULL, NULL, "[fd00::1][]" },
        { "", "1:80@10.0.0.1 0:81", "swarm.host-ip", "10.0.0.2", "[10.0.0.2][10.0.0.2]" },
        { "", "1:80 2:81", "swarm.host-ip.2", "10.0.0.2", "[][10.0.0.2]" },
        { "1:80@10.0.0.1 2:81", "2:81 1:80", NULL, NULL, "[][10.0.0.1]" },
        { "1:80@10.0.0.1 1:80@10.0.0.2", "1:80 1:80", NULL, NULL, "[10.0.0.1][10.0.0.2]" },
        { "1:80@10.0.0.1 1:80@10.0.0.2", "1:80 1:80@10.0.0.1", NULL, NULL, "[10.0.0.2][10.0.0.1]" },
        { "1:80@10.0.0.1", "1:90", NULL, NULL, "[10.0.0.1]" },
        { "1:80@10.0.0.1", "2:80", NULL, NULL, "[10.0.0.1]" },
        { "1:80@10.0.0.1", "2:80 1:80", NULL, NULL, "[][10.0.0.1]" },
        { "0:80@10.0.0.1 0:81", "0:81 0:80", NULL, NULL, "[][10.0.0.1]" },
        { "1:80@10.0.0.1", "1:80@*", NULL, NULL, "[]" },
        { "1:80@10.0.0.1", "1:80", "swarm.host-ip", "*", "[]" },
        { "", "1:80@web", NULL, NULL, ARG "EndpointSpec: invalid IP address: web" },
        { "", "1:80@::1", NULL, NULL,
          ARG "EndpointSpec: the routing mesh cannot publish a port on ::1; use 127.0.0.1 or host "
              "mode" },
        { "", "1:80", "swarm.host-ip.80", "10.0.0.1", "[]" },
        { "1:80@10.0.0.1", "1:80", "swarm.host-ip", "eth0", "[10.0.0.1]" },
        { "", "1:80", "swarm.host-ip", "::1", "[127.0.0.1]" },
        { "", "1:80", "swarm.host-ip", "", "[127.0.0.1]" },
        { "", "1:80", "swarm.host-ip", "fe80::1", "[127.0.0.1]" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        Swarm__V1__ServiceSpec *current = spec_with("a", rows[i].current, NULL, NULL);
        Swarm__V1__ServiceSpec *next = spec_with("a", rows[i].next, rows[i].label, rows[i].value);
        struct sw_err err = { 0 };
        int r = host_ip_resolve(next, current, &err);

        for (size_t k = 0; r == 0 && k < next->endpoint->n_ports; k++)
            (void)sprintf(err.msg + strlen(err.msg), "[%s]", next->endpoint->ports[k]->host_ip);
        assert_string_equal(err.msg, rows[i].result);
        pb_free(current);
        pb_free(next);
    }
}

static int create(const char *name, const char *ports, struct sw_err *err)
{
    struct outcome o = { 0 };
    int r = create_anonymously(&f.c, spec_with(name, ports, NULL, NULL), on_done, &o, err);

    if (r == 0)
        decide();
    return r;
}

static void services_share_a_port_unless_their_addresses_overlap(void **state)
{
    struct sw_err err;

    (void)state;
    assert_int_equal(create("a", "80:80@10.0.0.1 80:80@10.0.0.2", &err), 0);
    assert_int_equal(create("b", "80:80@10.0.0.3 80:80@::", &err), 0);
    assert_int_equal(create("c", "80:80@10.0.0.2", &err), SW_E_INVALID);
    assert_non_null(strstr(err.msg, "as an ingress port on 10.0.0.2"));
    assert_int_equal(create("c", "80:80@0.0.0.0", &err), SW_E_INVALID);
    assert_int_equal(create("c", "80:80@fd00::1", &err), SW_E_INVALID);
    assert_int_equal(create("c", "80:80", &err), SW_E_INVALID);
    assert_int_equal(create("c", "81:80 81:80@10.0.0.1", &err), SW_E_INVALID);
    assert_non_null(strstr(err.msg, "duplicate published ports"));
}

static void set_level(uint64_t node, uint32_t level)
{
    struct txn *x = model_begin(&f.m);

    txn_edit_node(x, view_node(f.m.view, node))->description->feature_level = level;
    model_commit(&f.m, x);
}

static void address_needs_level_4_on_workers_and_then_keeps_earlier_nodes_out(void **state)
{
    Swarm__V1__NodeDescription earlier = SWARM__V1__NODE_DESCRIPTION__INIT;
    uint64_t node = model_node(&f.m, "n1", 1000000000, 1 << 30);
    struct sw_err err;

    (void)state;
    earlier.feature_level = SW_LEVEL_SCALE;
    set_level(node, SW_LEVEL_SCALE);
    assert_int_equal(create("a", "80:80@10.0.0.1", &err), SW_E_PRECONDITION);
    assert_non_null(strstr(err.msg, "upgrade or remove n1"));
    assert_int_equal(level_admit_node(f.m.view, &earlier, &err), 0);
    set_level(node, SW_LEVEL_NETWORK);
    assert_int_equal(create("a", "80:80@10.0.0.1", &err), 0);
    assert_int_equal(level_admit_node(f.m.view, &earlier, &err), SW_E_PRECONDITION);
}

int main(void)
{
#define T(t) cmocka_unit_test_setup_teardown(t, fake_setup, fake_teardown)
    const struct CMUnitTest tests[] = {
        T(address_comes_from_label_then_field_then_current_port),
        T(services_share_a_port_unless_their_addresses_overlap),
        T(address_needs_level_4_on_workers_and_then_keeps_earlier_nodes_out),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
