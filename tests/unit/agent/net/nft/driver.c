/* SPDX-License-Identifier: Apache-2.0
 * driver.c - the program behind test_compare.py.
 *
 *   nft_driver record FILE   makes a node generate every kind of rule, and writes its transactions
 *   nft_driver apply         runs the NUL-terminated transactions on stdin, and answers each with a
 *                            line: "ok", "rejected: ..." by the kernel, or "error: ..." */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/net/address/handover.h"
#include "agent/net/kernel/kern_priv.h"
#include "agent/net/kernel/proxy.h"
#include "agent/net/netlink/nft.h"
#include "tests/unit/agent/net/kern_lab.h"

#define TEXT(s) ((char *)(uintptr_t)(s))
#define OPTION  "com.docker.network."

static FILE *record;
static struct sw_map namespaces; /* context -> the inode number of its namespace */
static const char *unsupported;  /* transactions that contain this fail, to reach a fallback */

struct nft_ctx *__real_nft_open(void);
struct nft_ctx *__wrap_nft_open(void);
int __real_nft_run(struct nft_ctx *c, const struct sw_buf *text, struct sw_err *err);
int __wrap_nft_run(struct nft_ctx *c, const struct sw_buf *text, struct sw_err *err);

struct nft_ctx *__wrap_nft_open(void)
{
    struct nft_ctx *c = __real_nft_open();
    struct stat st;

    assert_int_equal(stat("/proc/thread-self/ns/net", &st), 0);
    sw_map_set(&namespaces, (uintptr_t)c, (void *)(uintptr_t)st.st_ino);
    return c;
}

int __wrap_nft_run(struct nft_ctx *c, const struct sw_buf *text, struct sw_err *err)
{
    fprintf(record, "# %p\n%s\n", sw_map_get(&namespaces, (uintptr_t)c), sw_buf_str(text));
    fflush(record);
    if (unsupported != NULL && strstr(sw_buf_str(text), unsupported) != NULL)
        return sw_err_set(err, -EINVAL, "not supported");
    return __real_nft_run(c, text, err);
}

static void check(struct fixture *f, int result)
{
    lab_out(&f->lab);
    if (result < 0)
        fail_msg("%s", f->err.msg);
}

static void apply_table(struct fixture *f)
{
    Swarm__V1__NetworkTableDiff d = table_as_diff(&f->b.t);
    Swarm__V1__NetworkTableDiff *diffs[] = { &d };

    check(f, kern_apply(lab_in(&f->lab, 0), diffs, 1, &f->err));
    f->b.t.version++;
}

/* An unencrypted dual-stack network with a service that then loses its tasks one by one. */
static void overlay(struct fixture *f, uint64_t key, uint32_t subnet)
{
    bool ingress = key == MESH;
    int fds[NETD_DNS_FDS];

    build_start(&f->b, key, subnet, 24);
    f->b.t.ingress = ingress;
    f->b.t.subnet6 = TEXT(ingress ? "" : "fd00:1::/64");
    build_node(&f->b, 1, "198.51.100.1", ingress ? subnet + 2 : 0);
    build_node(&f->b, 2, "198.51.100.2", ingress ? subnet + 3 : 0);
    f->b.no[0].ipv6 = f->b.no[1].ipv6 = true;
    build_service(&f->b, SERVICE, subnet + 4);
    if (ingress)
        build_port(&f->b, SWARM__V1__PORT_CONFIG__PROTOCOL__TCP, 8080, 80);
    f->b.po[0].source = SWARM__V1__PORT_CONFIG__SOURCE__DEFAULT;
    f->lab.nodes[0].k->firewall[0] = f->lab.nodes[0].k->firewall[1] = "ufw";
    for (unsigned i = 0; i < 3; i++)
        build_endpoint(&f->b, SERVICE, i == 0 ? 1 : 2, subnet + 5 + i);
    apply_table(f);
    attach(f, ingress, 0, ingress ? 0 : subnet + 5, ingress ? subnet + 5 : 0);
    check(f, kern_resolver(lab_in(&f->lab, 0), ingress ? "c1" : "c0", fds, &f->err));
    for (size_t i = 0; i < NETD_DNS_FDS; i++)
        close(fds[i]);
    f->b.sv[0].replacing = true;
    while (f->b.t.n_endpoints > 0) {
        f->b.t.n_endpoints--;
        apply_table(f);
    }
    f->b.t.n_nodes = 1;
    f->b.sv[0].replacing = false;
    apply_table(f);
}

static void ip6_proxy(struct fixture *f)
{
    struct net_port port = { .proto = NET_TCP, .target = 80 };
    struct net_attach a = { .mesh_ports = &port, .n_mesh_ports = 1 };
    struct kern *k = lab_in(&f->lab, 0);
    struct net_result result = { 0 };

    kern_proxy_open(k, kern_cont_find(k, "c1"), &a, &result);
    kern_proxy_close(&result);
    lab_out(&f->lab);
}

static void host_listeners(struct fixture *f)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct kern *k = lab_in(&f->lab, 0);

    rules_listeners_flush(&b, &k->mesh_rules.balancers);
    rules_listener_add(&b, sw_ip4(NODE1), NET_TCP, 22);
    rules_listener_add(&b, (struct sw_ip){ .len = 16 }, NET_UDP, 53);
    check(f, kern_nft(k, k->nft, &b, &f->err));
}

static const struct local {
    const char *link;
    const char *options[3][2];
    bool internal, no_ip4;
    unsigned container; /* the index of one with published ports; 0: none */
} locals[] = {
    { .link = "routed",
      .options = { { OPTION "bridge.gateway_mode_ipv4", "routed" },
                   { OPTION "bridge.gateway_mode_ipv6", "routed" },
                   { OPTION "bridge.trusted_host_interfaces", "u0" } },
      .container = 2 },
    { .link = "unprotected",
      .options = { { OPTION "bridge.gateway_mode_ipv4", "nat-unprotected" },
                   { OPTION "bridge.gateway_mode_ipv6", "nat-unprotected" } } },
    { .link = "snat",
      .options = { { OPTION "host_ipv4", "198.51.100.1" },
                   { OPTION "host_ipv6", "2001:db8::1" } } },
    { .link = "internal", .internal = true },
    { .link = "only6", .no_ip4 = true, .container = 3 },
};

/* @network 0 is the default bridge network. */
static void publish(struct fixture *f, const char *id, int ns, uint64_t network)
{
    struct net_port ports[] = {
        { .proto = NET_TCP, .target = 80, .follows_firewall = true },
        { .proto = NET_UDP, .target = 53, .family = NET_IP6, .host_ip6 = { 0xfd, [15] = 1 } },
    };
    struct net_attachment at = { .network = network };
    struct net_attach a = { .container_id = id,
                            .attachments = &at,
                            .n_attachments = network != 0,
                            .bridge = network == 0,
                            .ports = ports,
                            .n_ports = SW_ARRAY_LEN(ports) };
    struct kern_spec s = { .a = &a, .ns = dup(ns) };
    struct kern_cont *c;

    if (network == 0)
        ports[1] = (struct net_port){
            .proto = NET_UDP, .target = 53, .family = NET_IP4, .host_addr = NODE1
        };
    check(f, kern_attach(lab_in(&f->lab, 0), &s, &c, &f->err));
}

static void local_network(struct fixture *f, const struct local *l, unsigned key)
{
    Swarm__V1__LocalNetwork local = SWARM__V1__LOCAL_NETWORK__INIT;
    Swarm__V1__LocalSubnet subnet = SWARM__V1__LOCAL_SUBNET__INIT, *subnets[] = { &subnet };
    Swarm__V1__Label labels[3], *options[3];
    char subnet6[32];

    snprintf(subnet6, sizeof(subnet6), "fd00:%u::/64", key);
    subnet.subnet = subnet6;
    for (size_t i = 0; i < SW_ARRAY_LEN(labels) && l->options[i][0] != NULL; i++) {
        swarm__v1__label__init(&labels[i]);
        labels[i].key = TEXT(l->options[i][0]);
        labels[i].value = TEXT(l->options[i][1]);
        options[local.n_options++] = &labels[i];
    }
    local.options = options;
    local.driver = TEXT("bridge");
    local.link = TEXT(l->link);
    local.subnets = subnets;
    local.n_subnets = 1;
    local.ipv6 = true;
    local.ipv4_disabled = l->no_ip4;
    build_start(&f->b, key, IP(10, 1, key, 0), 24);
    f->b.t.internal = l->internal;
    f->b.t.local = &local;
    apply_table(f);
    if (l->container != 0)
        publish(f, l->link, f->c[l->container] = lab_ns(&f->lab), key);
}

/* The rules of a node in a user namespace. */
static void user_namespace(struct fixture *f)
{
    SW_CLEANUP(rules_balancers_fini) struct rules_balancers lb = { .promiscuous = true };
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    const struct rules_vip_net net = { .bridge = "swB1", .refusing_port = "swR1", .mark = 1 };
    struct table_service service = { .vip = IP(10, 0, 1, 4) };
    const struct table t = { .services = &service, .n_services = 1 };
    struct kern *k = lab_in(&f->lab, 0);

    rules_return_routed(&b, "eth0");
    rules_vip_base(&b, &lb, true, 0);
    rules_vip_network(&b, &lb, &net, true);
    rules_vip(&b, &lb, &net, NULL, &t);
    check(f, kern_nft(k, k->nft, &b, &f->err));
}

static void task_that_only_replies(struct fixture *f)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct rules_return_addrs addrs[RULES_FAMILIES] = { 0 };
    struct kern *k = lab_in(&f->lab, 0);

    assert_true(sw_ip_parse("10.0.0.5", &addrs[RULES_IP4].own));
    assert_true(sw_ip_parse("fd00:1::5", &addrs[RULES_IP6].own));
    rules_return(&b, "eth0", addrs);
    rules_return_only(&b, "eth0", true);
    rules_hold_egress(&b, "eth1", true);
    check(f, kern_nft(k, k->nft, &b, &f->err));
}

static void server_on_its_host_name(struct fixture *f)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct kern *k = lab_in(&f->lab, 0);

    rules_host_name_table(&b);
    rules_host_name(&b, IP(10, 0, 0, 5), 0, IP(10, 0, 1, 5));
    rules_host_name(&b, IP(172, 18, 0, 2), 3000, IP(10, 0, 1, 5));
    check(f, kern_nft(k, k->nft, &b, &f->err));
}

static void replicated_volumes(struct fixture *f)
{
    const struct net_replication_link links[] = { { 7000, IP(10, 0, 0, 3) }, { 7001, 0 } };
    struct kern *k = lab_in(&f->lab, 0);
    const bool encrypted = k->mesh->t->encrypted;

    check(f, kern_replication_set(k, links, 1, &f->err));
    k->mesh->t->encrypted = true;
    check(f, kern_replication_set(k, links, 2, &f->err));
    k->mesh->t->encrypted = encrypted;
    check(f, kern_replication_set(k, NULL, 0, &f->err));
}

static void https_proxy(struct fixture *f, const char *container)
{
    char *const host_ips[] = { (char[]){ "192.0.2.10" }, (char[]){ "2001:db8::10" } };
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct kern *k = lab_in(&f->lab, 0);

    kern_cont_find(k, container)->https_proxy = k->node_dirty = true;
    check(f, kern_repair(k, &f->err));
    rules_https_filter(&b, true);
    rules_https_destination(&b, "10.0.0.5 . 80", true);
    rules_https_destination(&b, "10.0.0.6 . 8080", true);
    rules_https_destination(&b, "10.0.0.5 . 80", false);
    rules_https_drain(&b, 4, sw_ip4(IP(10, 0, 0, 5)), NULL, 0);
    rules_https_drain(&b, 4, sw_ip4(IP(10, 0, 0, 6)), host_ips, 2);
    rules_https_drain(&b, 16, sw_ip6_embed(sw_prefix_unique_local("a"), 5), host_ips, 2);
    check(f, kern_nft(k, k->nft, &b, &f->err));
}

static void floating_address(struct fixture *f, const char *address)
{
    const struct address_interface interface = { .name = "u0", .mac = { { 2, 0, 0, 0, 0, 1 } } };
    const struct address_mac previous = { { 2, 0, 0, 0, 0, 2 } };
    struct sw_ip ip;

    assert_true(sw_ip_parse(address, &ip));
    (void)lab_in(&f->lab, 0);
    check(f, address_handover_start(ip, &interface, previous, &f->err));
    (void)lab_in(&f->lab, 0);
    address_handover_stop(ip);
    lab_out(&f->lab);
}

static void generate_all_rules(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_close_ptr) int standalone = lab_ns(&f->lab);

    /* A new namespace inherits the setting, and forwarding is restricted only if it was off. */
    assert_int_equal(lab_run(f->lab.nodes[0].ns, "echo 0 >/proc/sys/net/ipv4/ip_forward && "
                                                 "ip addr add fd00::1/64 dev u0 nodad"),
                     0);
    lab_kern_start(&f->lab, 0);
    f->lab.nodes[0].k->defaults.iscsi = NET_ISCSI_ALLOW;
    overlay(f, MESH, IP(10, 0, 0, 0));
    ip6_proxy(f);
    f->lab.nodes[0].k->defaults.iscsi = NET_ISCSI_DROP;
    f->lab.nodes[0].k->drop_link_local = f->lab.nodes[0].k->node_dirty = true;
    check(f, kern_repair(lab_in(&f->lab, 0), &f->err));
    host_listeners(f);
    replicated_volumes(f);
    unsupported = "add chain netdev swarm_refuse";
    overlay(f, NET, IP(10, 0, 1, 0));
    publish(f, "standalone", standalone, 0);
    for (unsigned i = 0; i < SW_ARRAY_LEN(locals); i++)
        local_network(f, &locals[i], 100 + i);
    https_proxy(f, "standalone");
    kern_detach(lab_in(&f->lab, 0), (const char *[]){ "c0", "standalone", "routed" }, 3);
    check(f, kern_remove(lab_in(&f->lab, 0), NET, &f->err));
    check(f, kern_remove(lab_in(&f->lab, 0), 102, &f->err));
    floating_address(f, "192.0.2.10");
    floating_address(f, "2001:db8::10");
    user_namespace(f);
    task_that_only_replies(f);
    server_on_its_host_name(f);
    check(f, net_probe(&f->err));
}

static int setup(void **state)
{
    struct fixture *f = *state = calloc(1, sizeof(*f));

    lab_start(&f->lab, false);
    return 0;
}

static int apply_stdin(void)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct nft_ctx *c = __real_nft_open();
    struct sw_err err;

    for (int r, ch; (ch = getchar()) != EOF;) {
        if (ch != '\0') {
            sw_buf_putc(&b, (char)ch);
            continue;
        }
        r = __real_nft_run(c, &b, &err);
        if (r == 0)
            puts("ok");
        else
            printf("%s: %s\n", r == -EINVAL ? "rejected" : "error", err.msg);
        fflush(stdout);
        sw_buf_clear(&b);
    }
    nft_close(c);
    return 0;
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(generate_all_rules, setup, kern_lab_teardown),
    };

    if (argc == 2 && strcmp(argv[1], "apply") == 0)
        return apply_stdin();
    if (argc != 3 || strcmp(argv[1], "record") != 0 || (record = fopen(argv[2], "we")) == NULL)
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
