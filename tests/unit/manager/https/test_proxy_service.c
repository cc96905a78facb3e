/* SPDX-License-Identifier: Apache-2.0
 * The proxy's specification, and whom the proxies trust. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "manager/https/policy/proxy_service.h"
#include "manager/https/policy/trust.h"
#include "manager/view/https/settings.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

static struct model m;
static uint64_t a, b, proxy;

static uint64_t add_node(const char *name)
{
    const uint64_t node = model_node(&m, name, 0, 0);

    model_node_label(&m, node, "swarm.https", "true");
    return node;
}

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
    proxy = model_create(&m, VIEW_SERVICE, s);
    model_run(&m);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    model_fini(&m);
    return 0;
}

/* Another value would replace the tasks. */
static void variable_of_the_format_is_kept_as_it_is_stored(void **state)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ServiceSpec *was = pb_clone(view_service(m.view, proxy)->s->spec);
    Swarm__V1__ContainerSpec *c = was->task->container;

    (void)state;
    assert_string_equal(c->env[1], "PROXY_FORMAT=2");
    pb_set_string(&c->env[1], "PROXY_FORMAT=3");
    for (int i = 0; i < 2; i++) {
        Swarm__V1__ServiceSpec *next = proxy_service_spec(https_settings(m.view), was, 0);

        assert_true(pb_equal(next, was));
        pb_free(next);
        if (i == 0)
            sw_free(c->env[--c->n_env]);
    }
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
        TEST(variable_of_the_format_is_kept_as_it_is_stored),
        TEST(list_that_covers_containers_gets_a_warning),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
