/* SPDX-License-Identifier: Apache-2.0
 * test_reload.c - traffic while the rules are replaced by their listing, and then adopted again. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/log/log.h"
#include "tests/unit/agent/net/kern_lab.h"

#define FD SW_CLEANUP(sw_close_ptr) int

static void reload(struct fixture *f, int ns)
{
    assert_int_equal(lab_run(ns,
                             "cd %s && { echo flush ruleset; nft list ruleset; } >saved && "
                             "nft -f ./saved",
                             f->lab.dir),
                     0);
}

static void restart_node2(struct fixture *f, struct net_attachment at)
{
    struct net_attach a = { .container_id = "c1", .attachments = &at, .n_attachments = 1 };
    struct kern_spec spec = { .a = &a, .adopt = true, .ns = dup(f->c[1]) };
    struct kern_cont *c;

    lab_kern_stop(&f->lab, 1);
    lab_kern_start(&f->lab, 1);
    apply(f);
    if (kern_attach(lab_in(&f->lab, 1), &spec, &c, &f->err) < 0)
        fail_msg("%s", f->err.msg);
    lab_out(&f->lab);
}

/* Container 1 is on node 2 and has the attachment @at. With nft 1.1, the reloaded rules derive marks
 * from MACs in the other byte order, as those of an earlier swarmd with libnftables 1.1 do. */
static void check_connections(struct fixture *f, int from, uint32_t addr, int listener,
                              struct net_attachment at)
{
    FD first_client = lab_connect(from, addr, 8080);
    FD first_server = lab_accept(listener, NULL);
    FD second_client = -1;
    FD second_server = -1;

    reload(f, f->c[1]);
    for (unsigned i = 0; i < LAB_NODES; i++) {
        reload(f, f->lab.nodes[i].ns);
        reload(f, f->lab.nodes[i].k->overlay);
    }
    assert_true(lab_echo(first_server, first_client));
    second_client = lab_connect(from, addr, 8080);
    second_server = lab_accept(listener, NULL);
    assert_true(lab_echo(second_server, second_client));

    restart_node2(f, at);
    assert_true(lab_echo(second_server, second_client));
    assert_true(lab_echo(first_server, first_client));
    assert_true(lab_reaches(from, addr, 8080, listener, NULL));
}

static void connections_through_the_mesh_survive(void **state)
{
    struct fixture *f = *state;
    FD listener = -1;

    mesh_network(f);
    listener = lab_listen(f->c[1], 0, 80);
    check_connections(f, f->lab.client, NODE1, listener,
                      (struct net_attachment){ .network = MESH, .addr = IP(10, 0, 0, 6) });
}

static void connections_through_a_vip_survive(void **state)
{
    const uint32_t backend = IP(10, 0, 1, 5), client = IP(10, 0, 1, 6);
    struct fixture *f = *state;
    FD listener = -1;

    build_start(&f->b, NET, IP(10, 0, 1, 0), 24);
    build_node(&f->b, 1, "198.51.100.1", 0);
    build_node(&f->b, 2, "198.51.100.2", 0);
    build_service(&f->b, SERVICE, VIP);
    build_endpoint(&f->b, SERVICE, 1, backend);
    build_endpoint(&f->b, 0, 2, client);
    apply(f);
    attach(f, 0, 0, backend, 0);
    attach(f, 1, 1, client, 0);
    listener = lab_listen(f->c[0], 0, 8080);
    check_connections(f, f->c[1], VIP, listener,
                      (struct net_attachment){ .network = NET, .addr = client });
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(connections_through_the_mesh_survive),
        T(connections_through_a_vip_survive),
    };

    sw_log_init("test_reload", SW_LOG_ERROR);
    if (!lab_possible()) {
        print_message("skipped: needs root and network namespaces\n");
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
