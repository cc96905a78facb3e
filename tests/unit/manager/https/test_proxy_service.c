/* SPDX-License-Identifier: Apache-2.0
 * When the proxies are replaced after an upgrade, and whom they trust. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/level.h"
#include "manager/api/control/https/settings.h"
#include "manager/https/policy/proxy_service.h"
#include "manager/https/policy/trust.h"
#include "manager/view/https/settings.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define AVAILABILITY(x) SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_##x

static struct model m;
static uint64_t a, b, proxy;

static void set_level(uint64_t node, uint32_t level)
{
    struct txn *x = model_begin(&m);

    txn_edit_node(x, view_node(m.view, node))->description->feature_level = level;
    model_commit(&m, x);
}

static uint64_t add_node(const char *name)
{
    const uint64_t node = model_node(&m, name, 0, 0);

    set_level(node, SW_LEVEL_AVAILABILITY);
    model_node_label(&m, node, "swarm.https", "true");
    return node;
}

/* The service is that of 1.7.0, and only a has been upgraded. */
static int setup(void **state)
{
    Swarm__V1__Service *s = build_global("unused");
    Swarm__V1__Cluster *c;
    struct txn *x;

    (void)state;
    model_init(&m, 1);
    a = add_node("a");
    b = add_node("b");
    x = model_begin(&m);
    c = txn_edit(x, view_after(m.view, VIEW_CLUSTER, 0));
    c->https = pb_new(&swarm__v1__https_settings__descriptor);
    c->https->enabled = true;
    model_commit(&m, x);
    pb_free(s->spec);
    s->spec = proxy_service_spec(https_settings(m.view), NULL, 0);
    sw_free(s->spec->task->container->env[--s->spec->task->container->n_env]);
    proxy = model_create(&m, VIEW_SERVICE, s);
    model_run(&m);
    set_level(a, SW_LEVEL_OWN);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    model_fini(&m);
    return 0;
}

/* @outdated: the task that @node reports, or 0. Return: true if the service has been updated. */
static bool updates(uint64_t node, uint64_t outdated)
{
    const uint64_t before = view_service(m.view, proxy)->s->spec_version;
    struct txn *x = model_begin(&m);

    control_https_resize(m.view, 0, proxy_task_has_current_format(m.view, node, outdated), x);
    model_commit(&m, x);
    model_run(&m);
    return view_service(m.view, proxy)->s->spec_version != before;
}

static void assert_format_error(const char *text)
{
    struct sw_err err = { 0 };

    assert_int_equal(proxy_service_check_format(m.view, "it", &err),
                     text != NULL ? SW_E_PRECONDITION : 0);
    assert_true(text == NULL || strstr(err.msg, text) != NULL);
}

static void earlier_node_that_is_drained_does_not_delay_the_replacement(void **state)
{
    const uint64_t old = model_on_node(&m, proxy, a);

    (void)state;
    assert_false(updates(a, old));
    assert_format_error("on b is too old");
    model_node_availability(&m, b, AVAILABILITY(DRAIN));
    model_run(&m);
    assert_true(updates(a, 0));
    assert_int_not_equal(model_on_node(&m, proxy, a), old);
    assert_false(updates(a, old));
    assert_format_error(NULL);
}

static void node_that_returns_and_is_upgraded_later_gets_a_new_proxy(void **state)
{
    uint64_t old;

    (void)state;
    model_node_state(&m, b, NODE_STATE(DOWN));
    model_run(&m);
    assert_true(updates(a, 0));
    model_node_state(&m, b, NODE_STATE(READY));
    model_run(&m);
    assert_format_error("on b is too old");
    old = model_on_node(&m, proxy, b);
    set_level(b, SW_LEVEL_OWN);
    assert_false(updates(a, old)); /* not its task */
    assert_true(updates(b, old));
    assert_int_not_equal(model_on_node(&m, proxy, b), old);
    assert_false(updates(b, old));
    assert_format_error(NULL);
}

static void paused_node_is_named_until_its_proxy_is_replaced(void **state)
{
    const uint64_t old = model_on_node(&m, proxy, b);

    (void)state;
    model_node_availability(&m, b, AVAILABILITY(PAUSE));
    set_level(b, SW_LEVEL_OWN);
    assert_true(updates(b, old));
    assert_false(updates(b, old));
    assert_format_error("on b has not been replaced");
    model_node_availability(&m, b, AVAILABILITY(ACTIVE));
    model_advance(&m, MODEL_S(60));
    model_run(&m);
    assert_format_error(NULL);
}

static void assert_warning(bool proxy_protocol, const char *entry, const char *text)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs found = { 0 };
    Swarm__V1__HttpsSettings *s = pb_new(&swarm__v1__https_settings__descriptor);
    struct txn *x = model_begin(&m);
    Swarm__V1__Cluster *c = txn_edit(x, view_after(m.view, VIEW_CLUSTER, 0));

    s->enabled = true;
    if (proxy_protocol)
        pb_add(&s->n_proxy_protocol, &s->proxy_protocol, sw_strdup(entry));
    else
        pb_add(&s->n_trusted_proxies, &s->trusted_proxies, sw_strdup(entry));
    pb_free(c->https);
    c->https = s;
    model_commit(&m, x);
    https_trust_warn(m.view, &found);
    assert_int_equal(found.n, text != NULL);
    assert_true(text == NULL || strstr(found.v[0], text) != NULL);
}

static void add_route(Swarm__V1__NodeDescription *d, uint32_t subnet, uint32_t len)
{
    Swarm__V1__SiteSubnet *s = pb_new(&swarm__v1__site_subnet__descriptor);

    s->subnet = subnet;
    s->subnet_len = len;
    pb_add(&d->n_site_subnets, &d->site_subnets, s);
}

static void list_that_covers_containers_gets_a_warning(void **state)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(m.view, b));

    (void)state;
    pb_set_string(&n->description->data_addr, "192.0.2.2");
    pb_set_string(&n->status->addr, "2001:db8::2");
    add_route(n->description, 0xc0000200, 24);
    add_route(n->description, 0xac140000, 16);
    model_commit(&m, x);
    assert_warning(false, "10.0.0.0/8", "covers the ingress network");
    assert_warning(false, "192.0.2.0/24", "an address of b");
    assert_warning(false, "192.0.2.128/25", NULL);
    assert_warning(true, "10.0.0.0/8", NULL);
    assert_warning(true, "192.0.2.0/24", NULL);
    assert_warning(true, "192.0.2.2/32", "an address of b");
    assert_warning(true, "2001:db8::/64", "an address of b");
    assert_warning(true, "172.20.0.0/16", "an address of b");
    assert_warning(true, "172.20.0.9/32", NULL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(earlier_node_that_is_drained_does_not_delay_the_replacement),
        TEST(node_that_returns_and_is_upgraded_later_gets_a_new_proxy),
        TEST(paused_node_is_named_until_its_proxy_is_replaced),
        TEST(list_that_covers_containers_gets_a_warning),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
