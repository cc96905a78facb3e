/* SPDX-License-Identifier: Apache-2.0
 * What the managers make of the nodes' health checks, and of the last proxy. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "manager/https/policy/health.h"
#include "manager/https/policy/proxy_service.h"
#include "manager/service/address/request.h"
#include "manager/view/https/settings.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define ADDRESS         "192.0.2.10"
#define AVAILABILITY(x) SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_##x

static struct model m;
static uint64_t a, b; /* a is a manager and has the only proxy */

static const Swarm__V1__Node *node_of(uint64_t key)
{
    return view_node(m.view, key)->n;
}

static void report(uint64_t node, Swarm__V1__HttpsHealth__State state, const char *error)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(m.view, node))->description;

    pb_free(d->https_health);
    d->https_health = pb_new(&swarm__v1__https_health__descriptor);
    d->https_health->state = state;
    pb_set_string(&d->https_health->error, error);
    model_commit(&m, x);
}

static int setup(void **state)
{
    Swarm__V1__Service *proxy = build_global("unused");
    Swarm__V1__Cluster *c;
    Swarm__V1__Node *n;
    struct txn *x;

    (void)state;
    model_init(&m, 1);
    a = model_node(&m, "a", 0, 0);
    b = model_node(&m, "b", 0, 0);
    x = model_begin(&m);
    n = txn_edit_node(x, view_node(m.view, a));
    n->role = n->spec->desired_role = SWARM__V1__NODE_ROLE__MANAGER;
    c = txn_edit(x, view_after(m.view, VIEW_CLUSTER, 0));
    c->https = pb_new(&swarm__v1__https_settings__descriptor);
    c->https->enabled = true;
    model_commit(&m, x);
    pb_free(proxy->spec);
    proxy->spec = proxy_service_spec(https_settings(m.view), NULL, 0);
    (void)model_create(&m, VIEW_SERVICE, proxy);
    model_run(&m);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    model_fini(&m);
    return 0;
}

static bool has_problem(const char *part)
{
    SW_CLEANUP(sw_free_ptr) char *text = https_health_problem(m.view);

    return text != NULL && strstr(text, part) != NULL;
}

static void node_without_a_report_or_a_connection_is_unknown(void **state)
{
    (void)state;
    assert_true(https_ports_of(node_of(b), true).pending);
    assert_string_equal(https_ports_of(node_of(b), true).state, "unknown");
    report(a, HTTPS_HEALTH(SERVING), "");
    assert_string_equal(https_ports_of(node_of(a), true).state, "serving");
    model_node_state(&m, a, NODE_STATE(DISCONNECTED));
    assert_string_equal(https_ports_of(node_of(a), true).state, "unknown");
    assert_false(has_problem("no node"));
}

static void no_node_serves_without_a_proxy(void **state)
{
    (void)state;
    report(a, HTTPS_HEALTH(SERVING), "");
    assert_string_equal(https_ports_of(node_of(a), false).state, "failing");
    assert_string_equal(https_ports_of(node_of(a), false).error, "no proxy is running");
}

static void drained_cluster_is_told_to_make_a_node_active(void **state)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };

    (void)state;
    model_node_availability(&m, a, AVAILABILITY(PAUSE));
    assert_false(proxy_service_has_no_node(m.view));
    model_node_availability(&m, a, AVAILABILITY(DRAIN));
    assert_true(proxy_service_has_no_node(m.view));
    proxy_service_warn(m.view, &warnings);
    assert_non_null(strstr(warnings.v[0], "--availability active a\". Let a worker"));
    model_node_label(&m, b, "swarm.https", "true");
    model_node_availability(&m, b, AVAILABILITY(DRAIN));
    proxy_service_warn(m.view, &warnings);
    assert_non_null(strstr(warnings.v[1], "--availability active"));
    assert_null(strstr(warnings.v[1], "worker"));
}

static void routes_have_a_problem_if_no_node_serves(void **state)
{
    (void)state;
    report(a, HTTPS_HEALTH(FAILING), "port 443 is taken");
    assert_true(has_problem("a: port 443 is taken"));
    report(b, HTTPS_HEALTH(DRAINING), "");
    assert_false(has_problem(""));
}

static void haproxy_that_is_too_old_is_named(void **state)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(m.view, a))->description;

    (void)state;
    d->software = pb_new(&swarm__v1__node_software__descriptor);
    d->software->haproxy = pb_new(&swarm__v1__node_program__descriptor);
    d->software->haproxy->installed = true;
    pb_set_string(&d->software->haproxy->version, "2.4.24");
    model_commit(&m, x);
    model_report(&m, model_on_node(&m, https_proxy_service(m.view)->o->key, a),
                 SWARM__V1__TASK_STATE__TASK_FAILED);
    assert_true(has_problem("HAProxy 2.4.24 on a is too old: install version 2.6 or later"));
}

static bool warns(uint64_t node, Swarm__V1__NodeAvailability availability, Swarm__V1__NodeRole role,
                  const char *part)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeSpec *next = pb_clone(node_of(node)->spec);
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };

    next->availability = availability;
    next->desired_role = role;
    proxy_service_warn_last(m.view, view_node(m.view, node), next, &warnings);
    return warnings.n == 1 && strstr(warnings.v[0], part) != NULL;
}

static void only_a_change_of_the_last_proxy_warns(void **state)
{
    const Swarm__V1__NodeRole manager = SWARM__V1__NODE_ROLE__MANAGER;
    const Swarm__V1__NodeRole worker = SWARM__V1__NODE_ROLE__WORKER;
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };

    (void)state;
    assert_true(warns(a, AVAILABILITY(DRAIN), manager, "stops the last HTTPS proxy"));
    assert_true(warns(a, AVAILABILITY(ACTIVE), worker, "stops the last HTTPS proxy"));
    assert_true(warns(a, AVAILABILITY(PAUSE), manager, "is not replaced"));
    assert_false(warns(a, AVAILABILITY(ACTIVE), manager, ""));
    assert_false(warns(b, AVAILABILITY(DRAIN), worker, ""));
    model_node_label(&m, b, "swarm.https", "true");
    assert_true(warns(a, AVAILABILITY(DRAIN), manager, "stops")); /* that of b does not run yet */
    model_run(&m);
    assert_false(warns(a, AVAILABILITY(DRAIN), manager, ""));
    model_node_availability(&m, a, AVAILABILITY(DRAIN));
    proxy_service_warn_last(m.view, view_node(m.view, b), NULL, &warnings);
    assert_int_equal(warnings.n, 1);
}

static void set_host_ip(const char *address)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__Cluster *c = txn_edit(x, view_after(m.view, VIEW_CLUSTER, 0));

    pb_add(&c->https->n_host_ips, &c->https->host_ips, sw_strdup(address));
    model_commit(&m, x);
}

static void add_address(void)
{
    const Swarm__V1__FloatingAddress settings = SWARM__V1__FLOATING_ADDRESS__INIT;
    struct txn *x = model_begin(&m);
    struct sw_err err;

    assert_int_equal(address_add(m.view, ADDRESS, &settings, m.now_ns, x, &err), 0);
    model_commit(&m, x);
}

static void host_ip_that_no_node_has_is_a_problem_unless_it_is_a_floating_address(void **state)
{
    (void)state;
    set_host_ip(ADDRESS);
    report(a, HTTPS_HEALTH(UNUSED), "");
    assert_false(has_problem(""));
    report(b, HTTPS_HEALTH(UNUSED), "");
    assert_true(has_problem("--host-ip"));
    add_address();
    assert_false(has_problem(""));
}

static uint64_t holder_after(Swarm__V1__FloatingAddress *address, int64_t seconds)
{
    address_plan(m.view, 0, ADDRESS, address, m.now_ns);
    m.now_ns += MODEL_MS(1000 * seconds);
    address_plan(m.view, 0, ADDRESS, address, m.now_ns);
    return address->holder;
}

static void address_leaves_a_failing_holder_only_for_a_node_that_keeps_serving(void **state)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__FloatingAddress *address = pb_new(&swarm__v1__floating_address__descriptor);

    (void)state;
    pb_set_string(&address->hook, "provider");
    address->holder = a;
    report(b, HTTPS_HEALTH(SERVING), "");
    report(a, HTTPS_HEALTH(FAILING), "refused");
    assert_int_equal(holder_after(address, 10), a);
    report(b, HTTPS_HEALTH(FAILING), "refused");
    assert_int_equal(holder_after(address, 100), a);
    assert_int_equal(address_due_ns(m.view, address), INT64_MAX);
    report(b, HTTPS_HEALTH(SERVING), "");
    assert_int_equal(holder_after(address, 14), a);
    assert_int_equal(address_due_ns(m.view, address), m.now_ns + MODEL_MS(1000));
    assert_int_equal(holder_after(address, 1), b);
    set_host_ip("192.0.2.11");
    address->holder = a;
    assert_int_equal(holder_after(address, 100), a);
}

static void move_to_a_failing_node_is_refused_if_another_serves(void **state)
{
    struct sw_err err;
    struct txn *x;

    (void)state;
    add_address();
    report(b, HTTPS_HEALTH(FAILING), "refused");
    x = model_begin(&m);
    assert_int_equal(address_move(m.view, ADDRESS, view_node(m.view, b), m.now_ns, x, &err), 0);
    model_commit(&m, x);
    report(a, HTTPS_HEALTH(SERVING), "");
    x = model_begin(&m);
    assert_int_equal(address_move(m.view, ADDRESS, view_node(m.view, b), m.now_ns, x, &err),
                     SW_E_PRECONDITION);
    assert_int_equal(txn_len(x), 0);
    model_commit(&m, x);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(node_without_a_report_or_a_connection_is_unknown),
        TEST(no_node_serves_without_a_proxy),
        TEST(drained_cluster_is_told_to_make_a_node_active),
        TEST(routes_have_a_problem_if_no_node_serves),
        TEST(haproxy_that_is_too_old_is_named),
        TEST(only_a_change_of_the_last_proxy_warns),
        TEST(host_ip_that_no_node_has_is_a_problem_unless_it_is_a_floating_address),
        TEST(address_leaves_a_failing_holder_only_for_a_node_that_keeps_serving),
        TEST(move_to_a_failing_node_is_refused_if_another_serves),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
