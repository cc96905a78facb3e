/* SPDX-License-Identifier: Apache-2.0
 * test_antispoof.c - maintenance of the anti-spoofing table. tests/security tests what it drops. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/net/netlink/nft.h"
#include "agent/net/netlink/ns.h"
#include "common/log/log.h"
#include "tests/unit/agent/net/kern_lab.h"

#define ADDR(i)     IP(10, 0, 1, 10 + (i))
#define SECOND_ADDR IP(10, 0, 1, 99)

static struct kern *network(struct fixture *f)
{
    build_start(&f->b, NET, IP(10, 0, 1, 0), 24);
    build_node(&f->b, 1, "198.51.100.1", 0);
    apply(f);
    return f->lab.nodes[0].k;
}

static void two_containers(struct fixture *f)
{
    attach(f, 0, 0, ADDR(0), 0);
    attach(f, 1, 0, ADDR(1), 0);
    assert_int_equal(lab_run(f->c[0], "ip addr add 10.0.1.99/24 dev eth0"), 0);
}

static bool first_can_send_from(struct fixture *f, uint32_t source)
{
    int a = lab_udp(f->c[0], source, 0);
    int b = lab_udp(f->c[1], 0, 53);
    bool heard = lab_udp_echo(a, ADDR(1), 53, b, source);

    close(a);
    close(b);
    return heard;
}

static void rebuild_removes_the_elements_of_deleted_ports(void **state)
{
    struct fixture *f = *state;
    struct kern *k = network(f);

    two_containers(f);
    attach(f, 2, 0, ADDR(2), 0);
    assert_int_equal(lab_nft_lines(k->overlay, "10.0.1.12"), 1);
    kern_detach(lab_in(&f->lab, 0), &(const char *){ "c2" }, 1);
    lab_out(&f->lab);
    k->antispoof.spare = 0;
    attach(f, 3, 0, ADDR(3), 0);
    assert_int_equal(lab_nft_lines(k->overlay, "10.0.1.12"), 0);
    assert_true(first_can_send_from(f, ADDR(0)));
    assert_false(first_can_send_from(f, SECOND_ADDR));
}

/* A detached link has lost its link group. */
static void container_adopted_after_a_detach_is_still_checked(void **state)
{
    struct fixture *f = *state;
    struct net_attachment at = { .network = NET, .addr = ADDR(0) };
    struct net_attach a = {
        .container_id = "c0", .attachments = &at, .n_attachments = 1, .egress = NET_EGRESS_NEVER
    };
    struct kern_spec s = { .a = &a, .adopt = true };
    struct kern_cont *c = NULL;

    network(f);
    two_containers(f);
    kern_detach(lab_in(&f->lab, 0), &a.container_id, 1);
    lab_out(&f->lab);
    lab_kern_stop(&f->lab, 0);
    lab_kern_start(&f->lab, 0);
    network(f);
    s.ns = dup(f->c[0]);
    assert_int_equal(kern_attach(lab_in(&f->lab, 0), &s, &c, &f->err), 0);
    lab_out(&f->lab);
    assert_false(c->router);
}

/* The kernel rejects the table here because another netlink socket owns it. */
static void containers_run_on_a_kernel_that_refuses_the_table(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct fixture *f = *state;
    struct kern *k = network(f);
    struct nft_ctx *owner;

    assert_int_equal(ns_enter(k->overlay, &f->err), 0);
    owner = nft_open();
    lab_out(&f->lab);
    sw_buf_puts(&b, "add table bridge swarm_ports { flags owner ; }\n");
    assert_int_equal(nft_run(owner, &b, &f->err), 0);
    two_containers(f);
    assert_true(k->antispoof.unsupported);
    assert_true(first_can_send_from(f, ADDR(0)));
    nft_close(owner);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(rebuild_removes_the_elements_of_deleted_ports),
        T(container_adopted_after_a_detach_is_still_checked),
        T(containers_run_on_a_kernel_that_refuses_the_table),
    };

    sw_log_init("test_antispoof", SW_LOG_ERROR);
    if (!lab_possible()) {
        print_message("skipped: needs root and network namespaces\n");
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
