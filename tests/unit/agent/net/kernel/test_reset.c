/* SPDX-License-Identifier: Apache-2.0
 * test_reset.c - connections to ended tasks and to lost nodes, in the real kernel. */
#include <errno.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/log/log.h"
#include "tests/unit/agent/net/kern_lab.h"

#define HERE  IP(10, 0, 1, 5) /* container 0, on node 1 */
#define THERE IP(10, 0, 1, 6) /* container 1, on node 2; the only backend of VIP */

struct pair {
    int client, server;
};

static void plain_network(struct fixture *f)
{
    build_start(&f->b, NET, IP(10, 0, 1, 0), 24);
    build_node(&f->b, 1, "198.51.100.1", 0);
    build_node(&f->b, 2, "198.51.100.2", 0);
    build_service(&f->b, SERVICE, VIP);
    build_endpoint(&f->b, 0, 1, HERE);
    build_endpoint(&f->b, SERVICE, 2, THERE);
    apply(f);
    attach(f, 0, 0, HERE, 0);
    attach(f, 1, 1, THERE, 0);
}

/* The server listens on port 80 in @server_ns. */
static struct pair connect_pair(int ns, uint32_t addr, uint16_t port, int server_ns)
{
    int listener = lab_listen(server_ns, 0, 80);
    struct pair p = { .client = lab_connect(ns, addr, port) };

    p.server = lab_accept(listener, NULL);
    close(listener);
    assert_true(p.client >= 0 && p.server >= 0);
    assert_true(lab_echo(p.client, p.server));
    return p;
}

static void close_pair(struct pair p)
{
    close(p.client);
    close(p.server);
}

static bool is_reset_within(int fd, int ms)
{
    struct pollfd p = { .fd = fd };
    socklen_t len = sizeof(int);
    int error = 0;

    return poll(&p, 1, ms) == 1 && getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) == 0 &&
           error == ECONNRESET;
}

/* Runs what is scheduled, for up to two seconds or until @fd is reset. */
static bool gets_reset(struct fixture *f, unsigned node, int fd)
{
    for (unsigned i = 0; i < 40; i++) {
        kern_reset_run(lab_in(&f->lab, node));
        lab_out(&f->lab);
        if (is_reset_within(fd, 50))
            return true;
    }
    return false;
}

static void set_unreachable(struct fixture *f, unsigned node, uint64_t peer, bool unreachable)
{
    struct kern *k = lab_in(&f->lab, node);

    assert_int_equal(kern_reset_nodes(k, &peer, unreachable, !unreachable, &f->err), 0);
    kern_reset_run(k);
    lab_out(&f->lab);
}

static void set_down(struct fixture *f, uint64_t node, bool down)
{
    f->b.no[node - 1].down = down;
    apply(f);
}

static void connections_are_reset_when_a_node_is_down_and_unreachable(void **state)
{
    struct fixture *f = *state;
    struct pair direct, vip, inbound;

    plain_network(f);
    direct = connect_pair(f->c[0], THERE, 80, f->c[1]);
    vip = connect_pair(f->c[0], VIP, 80, f->c[1]);
    inbound = connect_pair(f->c[1], HERE, 80, f->c[0]);
    set_unreachable(f, 0, 2, true);
    set_down(f, 2, true);
    assert_true(gets_reset(f, 0, direct.client));
    assert_true(gets_reset(f, 0, vip.client));
    assert_true(gets_reset(f, 0, inbound.server));
    assert_int_equal(lab_connect(f->c[0], THERE, 80), -ECONNREFUSED);
    close_pair(direct);
    close_pair(vip);
    close_pair(inbound);
}

static void connections_survive_if_a_node_is_only_down_or_only_unreachable(void **state)
{
    struct fixture *f = *state;
    struct pair direct, vip;

    plain_network(f);
    direct = connect_pair(f->c[0], THERE, 80, f->c[1]);
    vip = connect_pair(f->c[0], VIP, 80, f->c[1]);
    set_unreachable(f, 0, 2, true);
    assert_true(lab_echo(direct.client, direct.server));
    set_unreachable(f, 0, 2, false); /* probes both connections */
    set_down(f, 2, true);
    kern_reset_run(lab_in(&f->lab, 0));
    lab_out(&f->lab);
    assert_true(lab_echo(direct.client, direct.server));
    assert_true(lab_echo(vip.client, vip.server));
    close_pair(direct);
    close_pair(vip);
}

static void node_that_returns_finds_out_which_connections_were_reset(void **state)
{
    struct fixture *f = *state;
    struct pair inbound;

    plain_network(f);
    inbound = connect_pair(f->c[1], HERE, 80, f->c[0]);
    set_unreachable(f, 1, 1, true);
    set_down(f, 2, true);
    set_unreachable(f, 0, 2, true);
    assert_true(gets_reset(f, 0, inbound.server));
    assert_false(is_reset_within(inbound.client, 0));
    set_unreachable(f, 0, 2, false);
    set_unreachable(f, 1, 1, false);
    assert_true(gets_reset(f, 1, inbound.client));
    close_pair(inbound);
    close_pair(connect_pair(f->c[0], THERE, 80, f->c[1]));
}

static void client_of_a_published_port_is_reset_when_the_node_of_the_task_is_lost(void **state)
{
    struct fixture *f = *state;
    struct pair p;

    mesh_network(f);
    p = connect_pair(f->lab.client, NODE1, 8080, f->c[1]);
    set_down(f, 2, true);
    set_unreachable(f, 0, 2, true);
    assert_true(gets_reset(f, 0, p.client));
    close_pair(p);
}

static void task_is_reset_when_the_entry_node_of_its_client_is_lost(void **state)
{
    struct fixture *f = *state;
    struct pair lost, kept;

    mesh_network(f);
    lost = connect_pair(f->lab.client, NODE1, 8080, f->c[1]);
    kept = connect_pair(f->lab.client, NODE2, 8080, f->c[1]);
    set_down(f, 1, true);
    set_unreachable(f, 1, 1, true);
    assert_true(gets_reset(f, 1, lost.server));
    assert_true(lab_echo(kept.client, kept.server));
    close_pair(lost);
    close_pair(kept);
}

static void idle_client_of_a_vip_is_reset_when_the_task_ends_without_a_fin(void **state)
{
    struct fixture *f = *state;
    struct pair vip;

    plain_network(f);
    vip = connect_pair(f->c[0], VIP, 80, f->c[1]);
    f->b.t.n_endpoints--;
    apply(f);
    assert_true(is_reset_within(vip.client, 500));
    close_pair(vip);
}

static void direct_connection_is_reset_when_a_task_is_removed_from_a_node_that_is_down(void **state)
{
    struct fixture *f = *state;
    struct pair direct;

    plain_network(f);
    direct = connect_pair(f->c[0], THERE, 80, f->c[1]);
    set_down(f, 2, true);
    f->b.t.n_endpoints--;
    apply(f);
    assert_true(gets_reset(f, 0, direct.client));
    close_pair(direct);
}

static void removing_a_container_resets_what_it_has_not_closed(void **state)
{
    static const char data[65536];
    struct fixture *f = *state;
    struct pair open, unsent, closed;
    char c;

    plain_network(f);
    open = connect_pair(f->c[0], THERE, 80, f->c[1]);
    unsent = connect_pair(f->c[0], THERE, 80, f->c[1]);
    closed = connect_pair(f->c[0], THERE, 80, f->c[1]);
    for (unsigned i = 0; send(unsent.server, data, sizeof(data), MSG_DONTWAIT) > 0; i++)
        assert_true(i < 10000);
    close(unsent.server); /* its FIN waits behind the data */
    close(closed.server);
    kern_detach(lab_in(&f->lab, 1), &(const char *){ "c1" }, 1);
    lab_out(&f->lab);
    assert_true(is_reset_within(open.client, 1000));
    assert_true(is_reset_within(unsent.client, 1000));
    assert_false(is_reset_within(closed.client, 0));
    assert_int_equal(recv(closed.client, &c, 1, 0), 0);
    close_pair(open);
    close(unsent.client);
    close(closed.client);
}

static void address_is_refused_from_the_end_of_its_task_until_it_is_reused(void **state)
{
    struct fixture *f = *state;

    plain_network(f);
    attach(f, 2, 1, IP(10, 0, 1, 7), 0);
    build_endpoint(&f->b, 0, 2, IP(10, 0, 1, 7));
    apply(f);
    kern_detach(lab_in(&f->lab, 1), &(const char *){ "c2" }, 1);
    lab_out(&f->lab);
    f->b.t.n_endpoints--;
    apply(f);
    assert_int_equal(lab_connect(f->c[0], IP(10, 0, 1, 7), 80), -ECONNREFUSED);
    assert_int_equal(lab_connect(f->c[1], IP(10, 0, 1, 7), 80), -ECONNREFUSED);

    lab_kern_stop(&f->lab, 0);
    lab_kern_start(&f->lab, 0);
    apply(f);
    assert_int_equal(lab_run(f->c[0], "ip neigh flush all"), 0);
    assert_int_equal(lab_connect(f->c[0], IP(10, 0, 1, 7), 80), -ECONNREFUSED);

    f->b.t.n_endpoints++;
    apply(f);
    attach(f, 3, 1, IP(10, 0, 1, 7), 0);
    close_pair(connect_pair(f->c[0], IP(10, 0, 1, 7), 80, f->c[3]));
    close_pair(connect_pair(f->c[1], IP(10, 0, 1, 7), 80, f->c[3]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(connections_are_reset_when_a_node_is_down_and_unreachable),
        T(connections_survive_if_a_node_is_only_down_or_only_unreachable),
        T(node_that_returns_finds_out_which_connections_were_reset),
        T(client_of_a_published_port_is_reset_when_the_node_of_the_task_is_lost),
        T(task_is_reset_when_the_entry_node_of_its_client_is_lost),
        T(idle_client_of_a_vip_is_reset_when_the_task_ends_without_a_fin),
        T(direct_connection_is_reset_when_a_task_is_removed_from_a_node_that_is_down),
        T(removing_a_container_resets_what_it_has_not_closed),
        T(address_is_refused_from_the_end_of_its_task_until_it_is_reused),
    };

    sw_log_init("test_reset", SW_LOG_WARN);
    if (!lab_possible()) {
        print_message("skipped: needs root and network namespaces\n");
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
