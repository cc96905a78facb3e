/* SPDX-License-Identifier: Apache-2.0
 * test_firewall.c - the iptables planner, the choice of conntrack entries to flush, and the parser
 * of the host's routes. */
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "agent/net/kernel/firewall.h"
#include "agent/net/kernel/flush.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "tests/unit/agent/net/build.h"

#define IP(a, b, c, d)                                                                             \
    ((uint32_t)(a) << 24 | (uint32_t)(b) << 16 | (uint32_t)(c) << 8 | (uint32_t)(d))
#define POLICIES "-P INPUT ACCEPT\n-P FORWARD DROP\n-P OUTPUT ACCEPT\n"
#define OURS                                                                                       \
    "-A FORWARD -o swn+ -j ACCEPT\n-A FORWARD -i swn+ -j ACCEPT\n"                                 \
    "-A FORWARD -o swgw -j ACCEPT\n-A FORWARD -i swgw -j ACCEPT\n"                                 \
    "-A FORWARD -o swe+ -j ACCEPT\n-A FORWARD -i swe+ -j ACCEPT\n"

static void expect(const char *listing, bool add, const char *commands)
{
    struct firewall_step steps[FIREWALL_STEPS_MAX];
    struct sw_buf b = SW_BUF_INIT;
    size_t n = firewall_plan(listing, add, steps);

    for (size_t i = 0; i < n; i++)
        for (size_t j = 0; steps[i].args[j] != NULL; j++)
            sw_buf_printf(&b, "%s%s", steps[i].args[j], steps[i].args[j + 1] != NULL ? " " : "\n");
    assert_string_equal(sw_buf_str(&b), commands);
    sw_buf_fini(&b);
}

static void docker_user_chain_comes_before_swarmd_rules(void **state)
{
    (void)state;
    expect(POLICIES, true,
           "-N DOCKER-USER\n-I FORWARD 1 -j DOCKER-USER\n-I FORWARD 2 -i swe+ -j ACCEPT\n"
           "-I FORWARD 2 -o swe+ -j ACCEPT\n-I FORWARD 2 -i swgw -j ACCEPT\n"
           "-I FORWARD 2 -o swgw -j ACCEPT\n-I FORWARD 2 -i swn+ -j ACCEPT\n"
           "-I FORWARD 2 -o swn+ -j ACCEPT\n");
    expect(POLICIES "-N DOCKER-USER\n-A FORWARD -j DOCKER-USER\n" OURS, true, "");
    /* The rules of a version of swarmd that did not create DOCKER-USER. */
    expect(POLICIES OURS "-A FORWARD -j DOCKER-FORWARD\n", true,
           "-N DOCKER-USER\n-I FORWARD 1 -j DOCKER-USER\n");
    /* Docker's jump is used at its existing position, and one of swarmd's rules is missing. */
    expect(POLICIES "-N DOCKER\n-N DOCKER-USER\n-A FORWARD -i x -j ACCEPT\n"
                    "-A FORWARD -j DOCKER-USER\n-A FORWARD -o swgw -j ACCEPT\n"
                    "-A FORWARD -i swgw -j ACCEPT\n-A FORWARD -i swe+ -j ACCEPT\n"
                    "-A FORWARD -i swn+ -j ACCEPT\n-A FORWARD -o swn+ -j ACCEPT\n",
           true, "-I FORWARD 3 -o swe+ -j ACCEPT\n");
}

static void link_with_a_custom_name_is_accepted_too(void **state)
{
    static const char all[] = POLICIES "-N DOCKER-USER\n-A FORWARD -j DOCKER-USER\n" OURS;
    struct firewall_step steps[FIREWALL_STEPS_MAX];

    (void)state;
    assert_int_equal(firewall_plan_link(all, "lan0", true, steps), 2);
    assert_string_equal(steps[0].args[2], "2");
    assert_string_equal(steps[0].args[4], "lan0");
    assert_int_equal(firewall_plan_link(all, "lan0", false, steps), 0);
    assert_int_equal(firewall_plan_link(all, "swgw", true, steps), 0);
    assert_int_equal(firewall_plan_link(all, "swgw", false, steps), 2);
    assert_string_equal(steps[1].args[0], "-D");
}

static void administrator_rules_are_never_removed(void **state)
{
    (void)state;
    expect(POLICIES "-N DOCKER-USER\n-A FORWARD -j DOCKER-USER\n-A FORWARD -i swgw -j ACCEPT\n",
           false, "-D FORWARD -i swgw -j ACCEPT\n-D FORWARD -j DOCKER-USER\n-X DOCKER-USER\n");
    expect(POLICIES "-N DOCKER-USER\n-A FORWARD -j DOCKER-USER\n"
                    "-A DOCKER-USER -s 192.0.2.1/32 -j DROP\n",
           false, "");
    expect(POLICIES "-N DOCKER\n-N DOCKER-USER\n-A FORWARD -j DOCKER-USER\n", false, "");
}

#define CHAIN(policy, rules)                                                                       \
    "table inet f {\n\tchain x {\n\t\ttype filter hook forward priority filter; policy " policy    \
    ";\n" rules "\t}\n}\n"

static void chain_drops_by_policy_or_by_an_unconditional_rule(void **state)
{
    (void)state;
    assert_true(firewall_drops(CHAIN("drop", "")));
    assert_true(firewall_drops(CHAIN("drop", "\t\tiifname \"eth1\" accept\n")));
    assert_true(firewall_drops(CHAIN("accept", "\t\treject with icmpx admin-prohibited\n")));
    assert_true(firewall_drops(CHAIN("accept", "\t\tcounter packets 3 bytes 180 drop\n")));
    assert_false(firewall_drops(CHAIN("accept", "")));
    assert_false(firewall_drops(CHAIN("accept", "\t\tct state invalid drop\n")));
    assert_false(
        firewall_drops(CHAIN("accept", "\t\tip saddr 1.2.3.4 counter packets 0 bytes 0 drop\n")));
    assert_false(
        firewall_may_accept_new(CHAIN("drop", "\t\tct state established,related accept\n")));
    assert_false(firewall_may_accept_new(CHAIN("accept", "\t\tdrop\n\t\taccept\n")));
    assert_true(firewall_may_accept_new(CHAIN("drop", "\t\tct state established,new accept\n")));
    assert_true(firewall_may_accept_new(CHAIN("drop", "\t\tct state != invalid accept\n")));
    assert_true(firewall_may_accept_new(CHAIN("drop", "\t\tip saddr 172.16.0.0/12 accept\n")));
    assert_true(firewall_may_accept_new(CHAIN("drop", "\t\tjump zones\n")));
    assert_false(firewall_names_our_links(CHAIN("drop", "\t\tiifname \"swp1\" accept\n")));
    assert_true(firewall_names_our_links(CHAIN("drop", "\t\tiifname \"swgw\" accept\n")));
    assert_true(firewall_names_our_links(CHAIN("drop", "\t\toifname \"swe*\" accept\n")));
    assert_true(firewall_names_our_links(CHAIN("drop", "\t\toifname \"sw*\" accept\n")));
}

static void chain_may_drop_if_it_has_any_other_verdict_than_accept(void **state)
{
    (void)state;
    assert_true(firewall_may_drop(CHAIN("drop", "")));
    assert_true(firewall_may_drop(CHAIN("accept", "\t\ttcp dport 2377 drop\n")));
    assert_true(firewall_may_drop(CHAIN("accept", "\t\tjump zones\n")));
    assert_false(firewall_may_drop(CHAIN("accept", "\t\tip saddr @dropbox accept\n")));
    assert_true(firewall_iptables_may_drop("-P INPUT DROP\n", "INPUT"));
    assert_true(firewall_iptables_may_drop("-P INPUT ACCEPT\n-A INPUT -j REJECT\n", "INPUT"));
    assert_false(
        firewall_iptables_may_drop("-P FORWARD DROP\n-A INPUT -i lo -j ACCEPT\n", "INPUT"));
    assert_true(firewall_iptables_drops_input("-P INPUT DROP\n-A INPUT -j ACCEPT\n"));
    assert_true(firewall_iptables_drops_input("-P INPUT ACCEPT\n-A INPUT -j REJECT\n"));
    assert_false(firewall_iptables_drops_input("-P INPUT ACCEPT\n-P FORWARD DROP\n"
                                               "-A INPUT -s 192.0.2.1/32 -j DROP\n"));
    assert_true(firewall_iptables_is_ufw("-P INPUT DROP\n-A ufw-before-input -i lo -j ACCEPT\n"));
    assert_false(firewall_iptables_is_ufw("-N ufw-before-input\n-A INPUT -j ufw-before-input\n"));
}

static struct table *mesh(struct build *b)
{
    struct table *t = NULL;
    struct sw_err err;

    if (build_view(&t, &b->t, NULL, &err) < 0)
        fail_msg("%s", err.msg);
    return t;
}

static void udp_ports_are_flushed_when_their_service_changes(void **state)
{
    struct flush_port *p = NULL;
    struct build b;
    struct table *old;
    struct table *new;
    size_t n = 0;

    (void)state;
    build_start(&b, 3, IP(10, 0, 0, 0), 24);
    b.t.ingress = true;
    build_service(&b, 0x28, 0);
    build_port(&b, SWARM__V1__PORT_CONFIG__PROTOCOL__UDP, 53, 53);
    build_port(&b, SWARM__V1__PORT_CONFIG__PROTOCOL__TCP, 80, 80);
    build_service(&b, 0x29, 0);
    build_port(&b, SWARM__V1__PORT_CONFIG__PROTOCOL__UDP, 514, 514);
    build_endpoint(&b, 0x28, 1, IP(10, 0, 0, 6));
    old = mesh(&b);
    flush_ports(NULL, old, &p, &n);
    assert_int_equal(n, 2);
    assert_int_equal(p[0].id, FLUSH_PORT_ID(IPPROTO_UDP, 53));
    assert_false(p[0].all);
    sw_free(p);
    flush_ports(old, old, &p, &n);
    assert_int_equal(n, 0);
    sw_free(p);
    b.sv[1].key = 0x30; /* 514 moves to another service, and 53/udp is unpublished */
    b.po[0].protocol = SWARM__V1__PORT_CONFIG__PROTOCOL__SCTP;
    new = mesh(&b);
    flush_ports(old, new, &p, &n);
    assert_int_equal(n, 2);
    assert_true(p[0].all && p[1].all);
    sw_free(p);
    table_free(old);
    table_free(new);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(docker_user_chain_comes_before_swarmd_rules),
        cmocka_unit_test(administrator_rules_are_never_removed),
        cmocka_unit_test(link_with_a_custom_name_is_accepted_too),
        cmocka_unit_test(chain_drops_by_policy_or_by_an_unconditional_rule),
        cmocka_unit_test(chain_may_drop_if_it_has_any_other_verdict_than_accept),
        cmocka_unit_test(udp_ports_are_flushed_when_their_service_changes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
