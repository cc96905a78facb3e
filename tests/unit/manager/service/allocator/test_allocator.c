/* SPDX-License-Identifier: Apache-2.0
 * Networks, addresses, virtual IPs, published ports. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <time.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define GIB (1ll << 30)
#define CPU 1000000000ll

struct fixture {
    struct model m;
    uint64_t ingress, node;
};

static int setup(void **state)
{
    static struct fixture f;

    model_init(&f.m, 7);
    f.node = model_node(&f.m, "n1", 100 * CPU, 800 * GIB);
    model_settle(&f.m);
    f.ingress =
        sw_list_entry(view_list(f.m.view, VIEW_NETWORK)->next, struct view_object, link)->key;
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

static const Swarm__V1__Network *net(struct fixture *f, uint64_t key)
{
    return view_network(f->m.view, key);
}

static const Swarm__V1__Service *svc(struct fixture *f, uint64_t key)
{
    return view_service(f->m.view, key)->s;
}

static uint64_t create(struct fixture *f, Swarm__V1__Service *s)
{
    uint64_t key = model_create(&f->m, VIEW_SERVICE, s);

    model_run(&f->m);
    return key;
}

static void ingress_gets_the_first_block_and_each_node_an_address_there(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(net(f, f->ingress)->subnet, 0x0a000000);
    assert_int_equal(net(f, f->ingress)->subnet_len, 24);
    assert_int_equal(net(f, f->ingress)->gateway, 0x0a000001);
    assert_int_equal(net(f, f->ingress)->vni, 4097);
    assert_int_equal(view_node(f->m.view, f->node)->n->ingress_addr, 0x0a000002);
}

static void networks_get_the_next_free_block_and_vni(void **state)
{
    struct fixture *f = *state;
    uint64_t a = model_network(&f->m, "a", NULL);
    uint64_t fixed = model_network(&f->m, "fixed", "10.0.2.0/23");
    uint64_t b;
    uint64_t c;

    model_settle(&f->m);
    b = model_network(&f->m, "b", NULL);
    model_settle(&f->m);
    assert_int_equal(net(f, a)->subnet, 0x0a000100);
    assert_int_equal(net(f, fixed)->subnet, 0x0a000200);
    assert_int_equal(net(f, fixed)->subnet_len, 23);
    assert_int_equal(net(f, b)->subnet, 0x0a000400);
    assert_int_equal(net(f, b)->vni, 4100);
    model_delete(&f->m, a);
    c = model_network(&f->m, "c", NULL);
    model_settle(&f->m);
    assert_int_equal(net(f, c)->subnet, 0x0a000100);
    assert_int_equal(net(f, c)->vni, 4101); /* stopping tasks may still use 4098 */
}

static Swarm__V1__SiteSubnet *new_site(uint32_t subnet, uint32_t len)
{
    Swarm__V1__SiteSubnet *s = pb_new(&swarm__v1__site_subnet__descriptor);

    s->subnet = subnet;
    s->subnet_len = len;
    return s;
}

static void add_site(Swarm__V1__Node *n, uint32_t subnet, uint32_t len)
{
    Swarm__V1__SiteSubnet *s = new_site(subnet, len);

    assert_int_equal(pb_add(&n->description->n_site_subnets, &n->description->site_subnets, s), 0);
}

static uint32_t subnet_with_site(struct fixture *f, const char *name, uint32_t subnet, uint32_t len)
{
    struct txn *x = model_begin(&f->m);
    uint64_t a;

    add_site(txn_edit_node(x, view_node(f->m.view, f->node)), subnet, len);
    model_commit(&f->m, x);
    a = model_network(&f->m, name, NULL);
    model_settle(&f->m);
    return net(f, a)->subnet;
}

static void allocated_subnets_avoid_the_routes_of_nodes(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(subnet_with_site(f, "a", 0x0a000100, 24), 0x0a000200);
    assert_int_equal(subnet_with_site(f, "b", 0x0a010000, 17), 0x0a000300);
    assert_int_equal(subnet_with_site(f, "c", 0x0a000000, 8), 0xac100000);  /* 172.16.0.0 */
    assert_int_equal(subnet_with_site(f, "d", 0xac100000, 12), 0xc0a80000); /* 192.168.0.0 */
    /* If all private ranges are routed, at least the specific routes are avoided. */
    assert_int_equal(subnet_with_site(f, "e", 0xc0a80000, 16), 0x0a000400);
}

static uint32_t subnet_with_nearby(struct fixture *f, const char *name, uint32_t subnet,
                                   uint32_t len)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(f->m.view, f->node))->description;
    uint64_t a;

    pb_add(&d->n_nearby_subnets, &d->nearby_subnets, new_site(subnet, len));
    model_commit(&f->m, x);
    a = model_network(&f->m, name, NULL);
    model_settle(&f->m);
    return net(f, a)->subnet;
}

static void allocated_subnets_avoid_the_nearby_subnets_of_nodes(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(subnet_with_nearby(f, "a", 0x0a000000, 16), 0x0a010000);
    assert_int_equal(subnet_with_nearby(f, "b", 0x0a000000, 8), 0xac100000);
    assert_int_equal(subnet_with_nearby(f, "c", 0xac100000, 12), 0xc0a80000);
    /* If a VPN routes all private ranges, the node's own /16 is still avoided. */
    assert_int_equal(subnet_with_nearby(f, "d", 0xc0a80000, 16), 0x0a010100);
}

/* Thousands of nodes may each have routes of their own. */
static void many_routes_of_nodes_cost_little(void **state)
{
    struct fixture *f = *state;
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(f->m.view, f->node));
    Swarm__V1__NodeDescription *d = n->description;
    const uint32_t blocks = 50000;
    clock_t began;
    uint64_t a;

    /* Not add_site(): AddressSanitizer would copy the array for each element that is added. */
    assert_null(d->site_subnets);
    d->site_subnets = sw_calloc(blocks, sizeof(*d->site_subnets));
    assert_non_null(d->site_subnets);
    for (uint32_t i = 1; i < blocks; i++)
        d->site_subnets[d->n_site_subnets++] = new_site(0x0a000000 + (i << 8), 24);
    model_commit(&f->m, x);
    began = clock();
    a = model_network(&f->m, "a", NULL);
    model_settle(&f->m);
    assert_int_equal(net(f, a)->subnet, 0x0ac35000); /* 10.195.80.0 */
    /* a quadratic algorithm would take several seconds */
    assert_true(clock() - began < CLOCKS_PER_SEC);
}

static void an_overlapping_subnet_is_refused_with_the_reason(void **state)
{
    struct fixture *f = *state;
    uint64_t a = model_network(&f->m, "a", "10.0.0.0/16");
    Swarm__V1__Service *s = build_service("web", 1);
    uint64_t web;

    build_network(s, a);
    web = create(f, s);
    assert_int_equal(net(f, a)->subnet, 0);
    assert_string_equal(model_task(&f->m, model_in_slot(&f->m, web, 1))->status->err,
                        "network a: subnet 10.0.0.0/16 overlaps with network ingress");
}

static void addresses_run_on_and_are_not_used_again_at_once(void **state)
{
    struct fixture *f = *state;
    uint64_t a = model_network(&f->m, "a", NULL);
    Swarm__V1__Service *s = build_service("web", 1);
    uint32_t seen[4];
    uint64_t web;

    build_network(s, a);
    build_restart(s, SWARM__V1__RESTART_POLICY__CONDITION__ANY, 0, 0, 0);
    web = create(f, s);
    for (unsigned i = 0; i < 4; i++) {
        seen[i] = model_task(&f->m, model_in_slot(&f->m, web, 1))->networks[0]->addr;
        if (i == 1)
            model_new_leader(&f->m);
        model_report(&f->m, model_in_slot(&f->m, web, 1), TASK_STATE(FAILED));
        model_run(&f->m);
    }
    assert_int_equal(seen[0], 0x0a000103); /* gateway .1, VIP .2 */
    assert_int_equal(seen[1], 0x0a000105); /* the node took .4 */
    assert_int_equal(seen[2], 0x0a000106);
    assert_int_equal(seen[3], 0x0a000107);
}

static void a_full_network_says_so_and_goes_on_when_something_is_freed(void **state)
{
    struct fixture *f = *state;
    uint64_t a = model_network(&f->m, "a", "192.168.7.0/29"); /* six addresses */
    Swarm__V1__Service *s = build_service("web", 4);
    uint64_t web;

    build_network(s, a);
    web = create(f, s); /* gateway, VIP, node, three tasks */
    assert_int_equal(model_count(&f->m, web, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 4);
    model_scale(&f->m, web, 5);
    model_run(&f->m);
    assert_int_equal(status_state(model_task(&f->m, model_in_slot(&f->m, web, 5))),
                     TASK_STATE(NEW));
    assert_string_equal(model_task(&f->m, model_in_slot(&f->m, web, 5))->status->err,
                        "network a: no free address in 192.168.7.0/29 (5 in use by nodes, services "
                        "and containers); use a network with a larger --subnet");
    assert_string_equal(view_node(f->m.view, f->node)->n->status->problems[0]->kind, "no-address");
    assert_int_equal(view_node(f->m.view, f->node)->n->status->problems[0]->prevents, 0);
    model_scale(&f->m, web, 2);
    model_run(&f->m);
    model_scale(&f->m, web, 3);
    model_run(&f->m);
    assert_int_equal(model_count(&f->m, web, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 3);
}

static void replacement_gets_the_address_of_its_predecessor_before_earlier_waiters(void **state)
{
    struct fixture *f = *state;
    uint64_t a = model_network(&f->m, "a", "192.168.7.0/29");
    Swarm__V1__Service *s = build_service("web", 2);
    uint64_t web, other;

    build_network(s, a);
    web = create(f, s);
    s = build_service("other", 1);
    build_network(s, a);
    s->spec->endpoint = pb_new(&swarm__v1__endpoint_spec__descriptor);
    s->spec->endpoint->mode = SWARM__V1__ENDPOINT_SPEC__MODE__DNSRR;
    other = create(f, s); /* gateway, VIP, node, three tasks */
    model_scale(&f->m, other, 3);
    model_run(&f->m);
    assert_int_equal(model_count(&f->m, other, TASK_STATE(RUNNING), TASK_STATE(PENDING)), 1);

    s = model_edit(&f->m, web);
    build_image(s, "new");
    model_update(&f->m, s);
    model_run(&f->m);
    for (uint64_t slot = 1; slot <= 2; slot++) {
        const Swarm__V1__Task *t = model_task(&f->m, model_in_slot(&f->m, web, slot));

        assert_int_equal(t->spec_version, svc(f, web)->spec_version);
        assert_int_equal(status_state(t), TASK_STATE(RUNNING));
    }
    assert_int_equal(model_count(&f->m, other, TASK_STATE(RUNNING), TASK_STATE(PENDING)), 1);
}

static void a_vip_is_kept_over_updates_and_leaders(void **state)
{
    struct fixture *f = *state;
    uint64_t a = model_network(&f->m, "a", NULL);
    uint64_t b = model_network(&f->m, "b", NULL);
    Swarm__V1__Service *s = build_service("web", 1);
    uint32_t vip;
    uint64_t web;

    build_network(s, a);
    web = create(f, s);
    vip = svc(f, web)->endpoint->vips[0]->addr;
    model_new_leader(&f->m);
    s = model_edit(&f->m, web);
    build_network(s, b);
    model_update(&f->m, s);
    model_run(&f->m);
    assert_int_equal(svc(f, web)->endpoint->n_vips, 2);
    assert_int_equal(svc(f, web)->endpoint->vips[0]->addr, vip);
    assert_int_equal(svc(f, web)->endpoint->vips[1]->network, b);
    model_advance(&f->m, MODEL_S(10));
}

static void dnsrr_services_have_no_vip(void **state)
{
    struct fixture *f = *state;
    uint64_t a = model_network(&f->m, "a", NULL);
    Swarm__V1__Service *s = build_service("web", 1);
    uint64_t web;

    build_network(s, a);
    s->spec->endpoint = pb_new(&swarm__v1__endpoint_spec__descriptor);
    s->spec->endpoint->mode = SWARM__V1__ENDPOINT_SPEC__MODE__DNSRR;
    web = create(f, s);
    assert_int_equal(svc(f, web)->endpoint->n_vips, 0);
    assert_int_equal(model_task(&f->m, model_in_slot(&f->m, web, 1))->n_networks, 1);
}

static void publishing_puts_service_and_tasks_on_ingress(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 1);
    const Swarm__V1__Task *t;
    uint64_t web;

    build_publish(s, 8080, 80, false);
    web = create(f, s);
    t = model_task(&f->m, model_in_slot(&f->m, web, 1));
    assert_int_equal(svc(f, web)->endpoint->n_vips, 1);
    assert_int_equal(svc(f, web)->endpoint->vips[0]->network, f->ingress);
    assert_int_equal(t->n_networks, 1);
    assert_int_equal(t->networks[0]->network, f->ingress);
    assert_int_equal(t->ports[0]->published, 8080);
}

static void dynamic_ports_are_chosen_and_kept(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 1);
    uint64_t web;
    uint64_t other;

    build_publish(s, 0, 80, false);
    build_publish(s, 0, 443, false);
    web = create(f, s);
    assert_int_equal(svc(f, web)->endpoint->ports[0]->published, 30000);
    assert_int_equal(svc(f, web)->endpoint->ports[1]->published, 30001);
    assert_int_equal(svc(f, web)->spec->endpoint->ports[0]->published, 0); /* intent stays */
    s = build_service("other", 1);
    build_publish(s, 0, 80, false);
    other = create(f, s);
    assert_int_equal(svc(f, other)->endpoint->ports[0]->published, 30002);
    model_new_leader(&f->m);
    s = model_edit(&f->m, web);
    build_publish(s, 0, 8443, false);
    model_update(&f->m, s);
    model_run(&f->m);
    assert_int_equal(svc(f, web)->endpoint->ports[0]->published, 30000);
    assert_int_equal(svc(f, web)->endpoint->ports[1]->published, 30001);
    assert_int_equal(svc(f, web)->endpoint->ports[2]->published, 30003);
    model_delete(&f->m, other);
    model_run(&f->m);
    s = build_service("third", 1);
    build_publish(s, 0, 80, false);
    assert_int_equal(svc(f, create(f, s))->endpoint->ports[0]->published, 30002);
    model_advance(&f->m, MODEL_S(10));
}

static uint64_t create_on_address(struct fixture *f, const char *name, const char *host_ip,
                                  uint32_t port)
{
    Swarm__V1__Service *s = build_service(name, 0);

    build_publish(s, port, 80, false);
    assert_int_equal(pb_set_string(&s->spec->endpoint->ports[0]->host_ip, host_ip), 0);
    return create(f, s);
}

static void services_share_a_port_only_on_different_addresses(void **state)
{
    struct fixture *f = *state;
    uint64_t a = create_on_address(f, "a", "192.0.2.1", 30000);
    uint64_t b = create_on_address(f, "b", "192.0.2.2", 30000);
    uint64_t all = create_on_address(f, "all", "", 30000);

    assert_int_equal(svc(f, a)->endpoint->ports[0]->published, 30000);
    assert_int_equal(svc(f, b)->endpoint->ports[0]->published, 30000);
    assert_string_equal(svc(f, all)->allocation_error, "port 30000 is already in use");
    assert_int_equal(svc(f, create_on_address(f, "c", "", 0))->endpoint->ports[0]->published,
                     30001);
    model_delete(&f->m, a);
    model_run(&f->m);
    model_new_leader(&f->m);
    model_run(&f->m);
    assert_null(svc(f, all)->endpoint);
    model_delete(&f->m, b);
    model_run(&f->m);
    assert_int_equal(svc(f, all)->endpoint->ports[0]->published, 30000);
    assert_null(svc(f, create_on_address(f, "late", "192.0.2.1", 30000))->endpoint);
}

static void host_ports_are_no_business_of_the_allocator(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 1);
    uint64_t web;

    build_publish(s, 80, 80, true);
    web = create(f, s);
    assert_int_equal(svc(f, web)->endpoint->n_vips, 0);
    assert_int_equal(model_task(&f->m, model_in_slot(&f->m, web, 1))->n_networks, 0);
    s = build_service("other", 0);
    build_publish(s, 80, 80, true);
    assert_int_equal(svc(f, create(f, s))->endpoint->ports[0]->published, 80);
}

static void a_node_leaves_the_network_with_its_last_task(void **state)
{
    struct fixture *f = *state;
    uint64_t a = model_network(&f->m, "a", NULL);
    Swarm__V1__Service *s = build_service("web", 2);
    uint64_t web;

    build_network(s, a);
    web = create(f, s);
    assert_int_equal(view_node(f->m.view, f->node)->n->n_network_addrs, 2);
    model_scale(&f->m, web, 0);
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(59));
    assert_int_equal(view_node(f->m.view, f->node)->n->n_network_addrs, 2);
    model_advance(&f->m, MODEL_S(2));
    assert_int_equal(view_node(f->m.view, f->node)->n->n_network_addrs, 1);
    assert_int_equal(view_node(f->m.view, f->node)->n->ingress_addr, 0x0a000002);
}

static void the_predefined_networks_need_no_address(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Network *host = pb_new(&swarm__v1__network__descriptor);
    Swarm__V1__Service *s = build_service("web", 1);
    const Swarm__V1__Task *t;
    uint64_t key;
    uint64_t web;

    host->spec = pb_new(&swarm__v1__network_spec__descriptor);
    host->spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    (void)pb_set_string(&host->spec->annotations->name, "host");
    (void)pb_set_string(&host->spec->driver, "host");
    key = model_create(&f->m, VIEW_NETWORK, host);
    build_network(s, key);
    web = create(f, s);
    t = model_task(&f->m, model_in_slot(&f->m, web, 1));
    assert_int_equal(status_state(t), TASK_STATE(RUNNING));
    assert_int_equal(t->networks[0]->network, key);
    assert_int_equal(t->networks[0]->addr, 0);
    assert_int_equal(t->networks[0]->kind, SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST);
    assert_null(view_service(f->m.view, web)->s->endpoint);                 /* no VIP */
    assert_int_equal(view_node(f->m.view, f->node)->n->n_network_addrs, 1); /* on ingress */
    assert_int_equal(net(f, key)->subnet, 0);
}

static void a_network_to_be_deleted_goes_with_its_last_user(void **state)
{
    struct fixture *f = *state;
    uint64_t a = model_network(&f->m, "a", NULL);
    Swarm__V1__Service *s = build_service("web", 1);
    struct txn *x;
    uint64_t web;

    build_network(s, a);
    web = create(f, s);
    model_delete(&f->m, web);
    x = model_begin(&f->m);
    ((Swarm__V1__Network *)txn_edit(x, view_object(f->m.view, a)))->pending_delete = true;
    model_commit(&f->m, x);
    model_settle(&f->m);
    assert_non_null(net(f, a)); /* the task is still stopping */
    model_run(&f->m);
    assert_null(net(f, a));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(ingress_gets_the_first_block_and_each_node_an_address_there),
        T(networks_get_the_next_free_block_and_vni),
        T(allocated_subnets_avoid_the_routes_of_nodes),
        T(allocated_subnets_avoid_the_nearby_subnets_of_nodes),
        T(many_routes_of_nodes_cost_little),
        T(an_overlapping_subnet_is_refused_with_the_reason),
        T(addresses_run_on_and_are_not_used_again_at_once),
        T(a_full_network_says_so_and_goes_on_when_something_is_freed),
        T(replacement_gets_the_address_of_its_predecessor_before_earlier_waiters),
        T(a_vip_is_kept_over_updates_and_leaders),
        T(dnsrr_services_have_no_vip),
        T(publishing_puts_service_and_tasks_on_ingress),
        T(dynamic_ports_are_chosen_and_kept),
        T(services_share_a_port_only_on_different_addresses),
        T(host_ports_are_no_business_of_the_allocator),
        T(a_node_leaves_the_network_with_its_last_task),
        T(the_predefined_networks_need_no_address),
        T(a_network_to_be_deleted_goes_with_its_last_user),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
