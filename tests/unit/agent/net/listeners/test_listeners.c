/* SPDX-License-Identifier: Apache-2.0
 * test_listeners.c - the routing mesh on a node whose own programs listen on published ports. */
#include <arpa/inet.h>
#include <linux/sctp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/net/netlink/ns.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "tests/unit/agent/net/kern_lab.h"

#define HOST     (f->lab.nodes[0].ns)
#define STATE    (&f->lab.nodes[0].k->listeners)
#define LOOPBACK IP(127, 0, 0, 1)
#define FD       SW_CLEANUP(sw_close_ptr) int

static void check_after(struct fixture *f, int64_t seconds)
{
    if (listeners_check(lab_in(&f->lab, 0), sw_mono_ns() / SW_NS_PER_S + seconds, &f->err) < 0)
        fail_msg("%s", f->err.msg);
    lab_out(&f->lab);
}

/* Restart swarmd. @command runs in its state directory meanwhile. */
static void restart(struct fixture *f, const char *command)
{
    lab_kern_stop(&f->lab, 0);
    assert_int_equal(lab_run(HOST, "cd %s && %s", f->lab.nodes[0].dir, command), 0);
    lab_kern_start(&f->lab, 0);
    listeners_add_saved(STATE, f->b.t.services[0]);
    apply(f);
}

static bool client_reaches(struct fixture *f, int listener)
{
    return lab_reaches(f->lab.client, NODE1, 8080, listener, NULL);
}

static void listener_keeps_its_address_and_the_service_gets_the_others(void **state)
{
    struct fixture *f = *state;
    FD host = lab_listen(HOST, LOOPBACK, 8080);
    FD task = -1;

    mesh_network(f);
    task = lab_listen(f->c[1], 0, 80);
    assert_true(lab_reaches(HOST, LOOPBACK, 8080, host, NULL));
    assert_true(client_reaches(f, task));
    f->b.t.n_endpoints = 0;
    apply(f);
    assert_true(lab_reaches(HOST, LOOPBACK, 8080, host, NULL));
    f->b.t.n_services = 0;
    apply(f);
    check_after(f, 0);
    assert_int_equal(lab_nft_lines(HOST, "tcp . 8080"), 0);
    assert_int_equal(listeners_interval_ms(STATE), 0);
}

static void listener_that_starts_after_swarmd_keeps_its_port(void **state)
{
    struct fixture *f = *state;
    FD host = lab_listen(HOST, 0, 8080);

    mesh_network(f);
    close(host);
    restart(f, "nft flush ruleset");
    host = lab_listen(HOST, 0, 8080);
    assert_true(client_reaches(f, host));
    restart(f, "echo damaged >host-listeners");
    assert_true(client_reaches(f, host));
}

static void later_listener_gets_nothing_also_after_an_upgrade(void **state)
{
    struct fixture *f = *state;
    FD host = -1;
    FD task = -1;

    STATE->boot_end_s = 0;
    mesh_network(f);
    task = lab_listen(f->c[1], 0, 80);
    host = lab_listen(HOST, 0, 8080);
    apply(f);
    check_after(f, 0);
    assert_true(client_reaches(f, task));
    restart(f, "rm host-listeners");
    restart(f, "nft flush ruleset");
    check_after(f, 0);
    assert_true(client_reaches(f, task));
}

static void port_published_during_boot_goes_to_a_server_that_starts_later(void **state)
{
    struct fixture *f = *state;
    FD host = -1;

    STATE->boot_end_s = INT64_MAX;
    mesh_network(f);
    host = lab_listen(HOST, 0, 8080);
    check_after(f, 0);
    assert_true(client_reaches(f, host));
}

static void udp_flow_follows_the_owner_of_the_port(void **state)
{
    struct fixture *f = *state;
    FD client = lab_udp(f->lab.client, 0, 4000);
    FD host = lab_udp(HOST, 0, 5353);
    FD task = -1;

    mesh_network(f);
    task = lab_udp(f->c[1], 0, 53);
    assert_true(lab_udp_echo(client, NODE1, 5353, host, CLIENT));
    close(host);
    check_after(f, RESERVATION_RELEASE_S);
    assert_true(lab_udp_echo(client, NODE1, 5353, task, CLIENT));
    host = lab_udp(HOST, 0, 5353);
    check_after(f, RESERVATION_RELEASE_S);
    assert_true(lab_udp_echo(client, NODE1, 5353, host, CLIENT));
}

static void connected_udp_socket_is_no_listener(void **state)
{
    struct fixture *f = *state;
    struct sockaddr_in to = { .sin_family = AF_INET,
                              .sin_port = htons(53),
                              .sin_addr.s_addr = htonl(CLIENT) };
    FD host = lab_udp(HOST, 0, 5353);

    assert_int_equal(connect(host, (struct sockaddr *)&to, sizeof(to)), 0);
    mesh_network(f);
    assert_int_equal(STATE->reservations.n, 0);
}

static void stub_resolver_that_starts_later_has_its_addresses(void **state)
{
    struct fixture *f = *state;

    mesh_network(f);
    build_port(&f->b, SWARM__V1__PORT_CONFIG__PROTOCOL__TCP, 53, 53);
    apply(f);
    for (uint32_t addr = IP(127, 0, 0, 53); addr <= IP(127, 0, 0, 54); addr++) {
        FD stub = lab_listen(HOST, addr, 53);

        assert_true(lab_reaches(HOST, addr, 53, stub, NULL));
    }
}

static int sctp_socket(struct fixture *f, int ns)
{
    const struct timeval timeout = { .tv_sec = 30 };
    int fd;

    assert_int_equal(ns_enter(ns, &f->err), 0);
    fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, IPPROTO_SCTP);
    lab_out(&f->lab);
    if (fd >= 0)
        assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)), 0);
    return fd;
}

static void sctp_listener_keeps_all_its_addresses(void **state)
{
    const struct sockaddr_in addrs[] = { { AF_INET, htons(3868), { htonl(LOOPBACK) }, { 0 } },
                                         { AF_INET, htons(3868), { htonl(NODE1) }, { 0 } } };
    struct fixture *f = *state;
    FD host = sctp_socket(f, HOST);
    FD client = sctp_socket(f, f->lab.client);

    if (host < 0) {
        print_message("skipped: the kernel has no SCTP\n");
        skip();
    }
    assert_int_equal(setsockopt(host, IPPROTO_SCTP, SCTP_SOCKOPT_BINDX_ADD, addrs, sizeof(addrs)),
                     0);
    assert_int_equal(listen(host, 1), 0);
    mesh_network(f);
    build_port(&f->b, SWARM__V1__PORT_CONFIG__PROTOCOL__SCTP, 3868, 3868);
    apply(f);
    restart(f, "grep -q '^sctp 127.0.0.1 3868 ' host-listeners");
    assert_int_equal(STATE->reservations.n, 2);
    assert_int_equal(connect(client, (const struct sockaddr *)&addrs[1], sizeof(addrs[1])), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(listener_keeps_its_address_and_the_service_gets_the_others),
        T(listener_that_starts_after_swarmd_keeps_its_port),
        T(later_listener_gets_nothing_also_after_an_upgrade),
        T(port_published_during_boot_goes_to_a_server_that_starts_later),
        T(udp_flow_follows_the_owner_of_the_port),
        T(connected_udp_socket_is_no_listener),
        T(sctp_listener_keeps_all_its_addresses),
        T(stub_resolver_that_starts_later_has_its_addresses),
    };

    sw_log_init("test_listeners", SW_LOG_ERROR);
    if (!lab_possible()) {
        print_message("skipped: needs root and network namespaces\n");
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
