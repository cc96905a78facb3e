/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "manager/api/control/host_ip.h"
#include "manager/https/policy/proxy_service.h"
#include "manager/service/scheduler/closed_ports.h"
#include "manager/view/each.h"
#include "manager/view/node/release.h"
#include "manager/view/spec_compare.h"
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
        { "", "16379:6379 0:5432 6379:80", NULL, NULL, "[127.0.0.1][127.0.0.1][127.0.0.1]" },
        { "", "6379:80", NULL, NULL, "[]" },
        { "", "1:15672 2:5672", NULL, NULL, "[127.0.0.1][127.0.0.1]" },
        { "", "1:9300 2:9200@10.0.0.1", NULL, NULL, "[127.0.0.1][10.0.0.1]" },
        { "", "1:15672 2:5672", "swarm.host-ip.1", "*", "[][127.0.0.1]" },
        { "", "1:6379@0.0.0.0 2:6379@*", NULL, NULL, "[0.0.0.0][]" },
        { "", "1:6379 2:6379", "swarm.host-ip.2", "*", "[127.0.0.1][]" },
        { "1:6379", "1:6379 2:5432", NULL, NULL, "[][127.0.0.1]" },
        { "1:6379", "2:6379", NULL, NULL, "[127.0.0.1]" },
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

static void set_firewall(uint64_t node, const char *name)
{
    struct txn *x = model_begin(&f.m);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(f.m.view, node))->description;

    pb_free(sw_steal(d->firewall));
    if (name != NULL) {
        d->firewall = pb_new(&swarm__v1__node_firewall__descriptor);
        pb_set_string(&d->firewall->name, name);
    }
    model_commit(&f.m, x);
}

static const Swarm__V1__Service *stored(void)
{
    return view_by_name(f.m.view, VIEW_SERVICE, "a")->msg;
}

/* As an earlier version has stored it. */
static void store_undecided(const char *ports)
{
    struct sw_err err;
    struct txn *x;
    Swarm__V1__EndpointSpec *e;

    assert_int_equal(create("a", ports, &err), 0);
    x = model_begin(&f.m);
    e = txn_edit_service(x, view_service(f.m.view, stored()->meta->key))->spec->endpoint;
    for (size_t i = 0; i < e->n_ports; i++) {
        e->ports[i]->source = SWARM__V1__PORT_CONFIG__SOURCE__GIVEN;
        pb_set_string(&e->ports[i]->host_ip, "");
    }
    model_commit(&f.m, x);
}

/* @spec: owned; NULL for a rollback. */
static int update(Swarm__V1__ServiceSpec *spec, uint64_t replicas, struct sw_err *err)
{
    struct control_service_update u = {
        .what = "a", .version = stored()->meta->version, .rollback = spec == NULL, .spec = spec
    };
    struct outcome o = { 0 };
    int r;

    if (spec != NULL)
        spec->replicated->replicas = replicas;
    r = control_service_update(&f.c, &u, on_done, &o, err);
    if (r == 0)
        decide();
    return r;
}

static void assert_port(const char *host_ip, bool is_default)
{
    const Swarm__V1__PortConfig *p = stored()->spec->endpoint->ports[0];

    assert_string_equal(p->host_ip, host_ip);
    assert_int_equal(p->source == SWARM__V1__PORT_CONFIG__SOURCE__DEFAULT, is_default);
}

static void stored_database_port_stays_open_until_the_user_chooses(void **state)
{
    Swarm__V1__ServiceSpec *deployed = spec_with("a", "1:6379", NULL, NULL);
    struct sw_err err;

    (void)state;
    store_undecided("1:6379");
    assert_int_equal(update(spec_with("a", "1:6379", NULL, NULL), 2, &err), 0);
    assert_int_equal(update(spec_with("a", "1:6379", NULL, NULL), 2, &err), 0);
    assert_int_equal(update(NULL, 0, &err), 0);
    assert_port("", false);

    assert_int_equal(update(spec_with("a", "1:6379", "a", "b"), 0, &err), SW_E_INVALID);
    assert_string_equal(
        err.msg, "port 1 (Redis) is public, which is no longer the default: keep it open with "
                 "the service label swarm.host-ip.1=* (or 0.0.0.0:1:6379 for IPv4), or "
                 "close it with swarm.host-ip.1=127.0.0.1");
    deployed->endpoint->ports[0]->source = SWARM__V1__PORT_CONFIG__SOURCE__DEFAULT;
    assert_int_equal(update(deployed, 0, &err), SW_E_INVALID);

    assert_int_equal(update(spec_with("a", "1:6379", "swarm.host-ip.1", "*"), 0, &err), 0);
    assert_true(spec_same_tasks(stored()->spec, stored()->previous_spec));
    assert_int_equal(update(NULL, 0, &err), 0);
    assert_port("", false);
    assert_int_equal(update(spec_with("a", "1:6379@127.0.0.1", NULL, NULL), 0, &err), 0);
    assert_int_equal(update(NULL, 0, &err), 0);
    assert_port("127.0.0.1", true);
}

static void stored_port_follows_the_firewall_once_that_closes_nothing(void **state)
{
    uint64_t node = model_node(&f.m, "n1", 1000000000, 1 << 30);
    struct sw_err err;

    (void)state;
    store_undecided("1:80 2:81");
    set_firewall(node, NULL);
    assert_int_equal(update(spec_with("a", "1:80 2:81", "a", "1"), 0, &err), 0);
    assert_port("", false);
    set_firewall(node, "ufw");
    assert_int_equal(update(spec_with("a", "1:80 2:81", "a", "2"), 0, &err), SW_E_INVALID);
    assert_non_null(strstr(err.msg, "port 1 is public despite the firewall of n1, "));
    assert_non_null(strstr(err.msg, "; likewise port 2"));
    set_firewall(node, "");
    assert_int_equal(update(spec_with("a", "1:80 2:81", "a", "2"), 0, &err), 0);
    assert_port("", true);
    assert_true(spec_same_tasks(stored()->spec, stored()->previous_spec));
}

/* As "swarm deploy" sends it. */
static Swarm__V1__ServiceSpec *deployed_with(const char *ports, const char *label,
                                             const char *value)
{
    Swarm__V1__ServiceSpec *spec = spec_with("a", ports, label, value);

    for (size_t i = 0; i < spec->endpoint->n_ports; i++)
        spec->endpoint->ports[i]->source = SWARM__V1__PORT_CONFIG__SOURCE__DEFAULT;
    return spec;
}

/* As 2.0 has stored it: 15672 is open, and 5672 is on loopback. */
static void store_broker_with_open_port(void)
{
    struct sw_err err;
    struct txn *x;
    Swarm__V1__Service *s;

    assert_int_equal(create("a", "1:15672 2:5672", &err), 0);
    x = model_begin(&f.m);
    s = txn_edit_service(x, view_service(f.m.view, stored()->meta->key));
    pb_set_string(&s->spec->endpoint->ports[0]->host_ip, "");
    model_commit(&f.m, x);
}

static void second_port_of_a_database_stays_open_until_the_user_chooses(void **)
{
    struct sw_err err;

    set_firewall(model_node(&f.m, "n1", 1000000000, 1 << 30), "");
    store_broker_with_open_port();
    assert_int_equal(update(spec_with("a", "1:15672 2:5672", NULL, NULL), 2, &err), 0);
    assert_port("", true);
    assert_int_equal(update(deployed_with("1:15672 2:5672", NULL, NULL), 2, &err), SW_E_INVALID);
    assert_string_equal(
        err.msg, "port 1 (same service as AMQP) is public, which is no longer the default: keep it "
                 "open with the service label swarm.host-ip.1=* (or 0.0.0.0:1:15672 for IPv4), or "
                 "close it with swarm.host-ip.1=127.0.0.1");

    assert_int_equal(update(deployed_with("1:15672 2:5672", "swarm.host-ip.1", "*"), 2, &err), 0);
    assert_port("", false);
    assert_int_equal(update(NULL, 0, &err), 0);
    assert_port("", true);
    assert_int_equal(
        update(deployed_with("1:15672 2:5672", "swarm.host-ip.1", "127.0.0.1"), 2, &err), 0);
    assert_int_equal(update(NULL, 0, &err), 0);
    assert_port("127.0.0.1", true);
}

static void second_port_that_firewalls_close_everywhere_needs_no_choice(void **)
{
    struct sw_err err;

    set_firewall(model_node(&f.m, "n1", 1000000000, 1 << 30), "ufw");
    store_broker_with_open_port();
    assert_int_equal(update(deployed_with("1:15672 2:5672", "a", "b"), 0, &err), 0);
    assert_port("", true);
}

static void second_port_is_not_reported_while_the_cluster_is_mixed(void **)
{
    const uint64_t node = model_node(&f.m, "n1", 1000000000, 1 << 30);
    struct txn *x;

    set_firewall(node, "");
    store_broker_with_open_port();
    assert_true(closed_ports_find_undecided(f.m.view, stored()->spec, NULL));
    x = model_begin(&f.m);
    txn_edit_node(x, view_node(f.m.view, node))->description->release = SW_RELEASE_PREVIOUS;
    view_each(o, f.m.view, VIEW_CLUSTER)
    {
        ((Swarm__V1__Cluster *)txn_edit(x, o))->release = SW_RELEASE_PREVIOUS;
    }
    model_commit(&f.m, x);
    assert_false(closed_ports_find_undecided(f.m.view, stored()->spec, NULL));
}

static void added_database_port_does_not_close_a_public_one(void **)
{
    struct sw_err err;

    set_firewall(model_node(&f.m, "n1", 1000000000, 1 << 30), "");
    assert_int_equal(create("a", "1:80", &err), 0);
    assert_int_equal(update(deployed_with("1:80 2:5432", NULL, NULL), 0, &err), SW_E_INVALID);
    assert_non_null(strstr(err.msg, "port 1 (same service as PostgreSQL) is public"));
}

static void removed_database_port_opens_the_others_only_in_a_deploy(void **)
{
    struct sw_err err;

    assert_int_equal(create("a", "1:15672 2:5672", &err), 0);
    assert_int_equal(update(spec_with("a", "1:15672", NULL, NULL), 0, &err), 0);
    assert_port("127.0.0.1", true);
    assert_int_equal(update(deployed_with("1:15672", NULL, NULL), 0, &err), 0);
    assert_port("", true);
}

static void ports_of_the_proxy_are_decided(void **)
{
    const Swarm__V1__HttpsSettings settings = SWARM__V1__HTTPS_SETTINGS__INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *proxy = proxy_service_spec(&settings, NULL, 0);

    set_firewall(model_node(&f.m, "n1", 1000000000, 1 << 30), "ufw");
    assert_false(closed_ports_find_undecided(f.m.view, proxy, NULL));
    assert_false(closed_ports_find(f.m.view, proxy, NULL));
}

int main(void)
{
#define T(t) cmocka_unit_test_setup_teardown(t, fake_setup, fake_teardown)
    const struct CMUnitTest tests[] = {
        T(address_comes_from_label_then_field_then_current_port),
        T(services_share_a_port_unless_their_addresses_overlap),
        T(stored_database_port_stays_open_until_the_user_chooses),
        T(stored_port_follows_the_firewall_once_that_closes_nothing),
        T(second_port_of_a_database_stays_open_until_the_user_chooses),
        T(second_port_that_firewalls_close_everywhere_needs_no_choice),
        T(second_port_is_not_reported_while_the_cluster_is_mixed),
        T(added_database_port_does_not_close_a_public_one),
        T(removed_database_port_opens_the_others_only_in_a_deploy),
        T(ports_of_the_proxy_are_decided),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
