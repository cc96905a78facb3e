/* SPDX-License-Identifier: Apache-2.0
 * Tests for the choice of the advertise address, and of the address of the node's own manager. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <sys/socket.h>

#include "agent/cluster/member/address.h"
#include "proto/pb.h"

static struct sw_err err;

static void picks(const char *wish, const char *expected)
{
    char out[300];

    assert_int_equal(address_pick(wish, 2377, out, sizeof(out), &err), 0);
    assert_string_equal(out, expected);
}

static void refuses(const char *wish, const char *why)
{
    char out[300];

    assert_int_equal(address_pick(wish, 2377, out, sizeof(out), &err), SW_E_INVALID);
    assert_non_null(strstr(err.msg, why));
}

static void advertise_addr_is_an_address_or_an_interface(void **state)
{
    (void)state;
    picks("10.0.0.7", "10.0.0.7:2377");
    picks("10.0.0.7:4000", "10.0.0.7:4000");
    picks("fd00:0::7", "[fd00::7]:2377");
    picks("[fd00::7]", "[fd00::7]:2377");
    picks("[fd00::7]:4000", "[fd00::7]:4000");
    refuses("fe80::7", "fe80::7 is link-local");
    refuses("[fd00::7]:x", "invalid port \"x\"");
    picks("lo", "127.0.0.1:2377");
    refuses("nothing0", "\"nothing0\" is neither an address nor an interface with one");
    refuses("10.0.0.7:x", "invalid port \"x\"");
    refuses("10.0.0.7:0", "invalid port \"0\"");
}

static void host_is_split_from_its_port(void **state)
{
    char host[8];

    (void)state;
    address_host("10.0.0.7:2377", host, sizeof(host));
    assert_string_equal(host, "10.0.0."); /* truncated to fit */
    address_host("[::1]:2377", host, sizeof(host));
    assert_string_equal(host, "::1");
    address_host("fd00::7", host, sizeof(host));
    assert_string_equal(host, "fd00::7");
    address_host("node", host, sizeof(host));
    assert_string_equal(host, "node");
}

static void pool_is_parsed_as_a_subnet(void **state)
{
    uint32_t len = 0;

    (void)state;
    assert_int_equal(address_parse_pool("10.20.30.40/16", &len, &err), 0x0a140000);
    assert_int_equal(len, 16);
    assert_int_equal(address_parse_pool("10.0.0.0/25", &len, &err), 0);
    assert_int_equal(address_parse_pool("10.0.0.0/8x", &len, &err), 0);
    assert_int_equal(address_parse_pool("10.0.0.256/8", &len, &err), 0);
    assert_int_equal(address_parse_pool(NULL, &len, &err), 0);
}

static void error_names_the_port_in_use(void **state)
{
    struct sockaddr_in sa = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t len = sizeof(sa);
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    (void)state;
    assert_int_equal(bind(fd, (struct sockaddr *)&sa, sizeof(sa)), 0);
    assert_int_equal(listen(fd, 1), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&sa, &len), 0);
    assert_int_equal(address_port_is_free("127.0.0.1", ntohs(sa.sin_port), false, &err),
                     -EADDRINUSE);
    assert_non_null(strstr(err.msg, "/tcp is in use on this node (address 127.0.0.1)"));
    (void)close(fd);
    assert_int_equal(address_port_is_free("127.0.0.1", ntohs(sa.sin_port), false, &err), 0);
}

static Swarm__V1__NodeFile *node(const char *advertise, const char *listen_addr)
{
    Swarm__V1__NodeFile *n = pb_new(&swarm__v1__node_file__descriptor);

    assert_non_null(n);
    assert_int_equal(pb_set_string(&n->advertise_addr, advertise), 0);
    assert_int_equal(pb_set_string(&n->listen_addr, listen_addr), 0);
    assert_int_equal(pb_set_string(&n->data_addr, "10.0.0.7"), 0);
    return n;
}

/* A manager may advertise the address of a NAT router, which does not work from the inside. */
static void own_manager_is_dialed_at_its_listen_address(void **state)
{
    Swarm__V1__NodeFile *n = node("192.0.2.1:2377", "0.0.0.0:2378");

    (void)state;
    assert_string_equal(address_to_dial(n, "192.0.2.1:2377"), "192.0.2.1:2377"); /* a worker */
    n->manager = true;
    assert_string_equal(address_to_dial(n, "192.0.2.1:2377"), "127.0.0.1:2378");
    assert_string_equal(address_to_dial(n, "192.0.2.2:2377"), "192.0.2.2:2377");
    assert_int_equal(pb_set_string(&n->listen_addr, "10.0.0.7:2378"), 0);
    assert_string_equal(address_to_dial(n, "192.0.2.1:2377"), "10.0.0.7:2378");
    assert_string_equal(address_to_dial(NULL, "192.0.2.1:2377"), "192.0.2.1:2377");
    pb_free(n);
}

static void move_replaces_every_use_of_the_old_address(void **state)
{
    Swarm__V1__NodeFile *n = node("10.0.0.7:2399", "10.0.0.7:2399");
    char *itself = strdup("10.0.0.7:2399");
    char *other = strdup("10.0.0.8:2377");

    (void)state;
    assert_int_equal(pb_add(&n->n_managers, &n->managers, itself), 0);
    assert_int_equal(pb_add(&n->n_managers, &n->managers, other), 0);
    assert_int_equal(address_update(n, "10.0.0.9", &err), 0);
    assert_string_equal(n->advertise_addr, "10.0.0.9:2399");
    assert_string_equal(n->listen_addr, "10.0.0.9:2399");
    assert_string_equal(n->data_addr, "10.0.0.9");
    assert_string_equal(n->managers[0], "10.0.0.9:2399");
    assert_string_equal(n->managers[1], "10.0.0.8:2377");
    pb_free(n);
}

/* An address behind NAT was never on an interface, so its absence does not indicate a move. */
static void only_an_interface_address_is_updated_automatically(void **state)
{
    Swarm__V1__NodeFile *n = node("192.0.2.1:2377", "0.0.0.0:2377");

    (void)state;
    assert_int_equal(address_update(n, NULL, &err), 0);
    assert_string_equal(n->advertise_addr, "192.0.2.1:2377");
    n->own_addr = true;
    assert_int_equal(pb_set_string(&n->interface, "lo"), 0);
    assert_int_equal(address_update(n, NULL, &err), 0);
    assert_string_equal(n->advertise_addr, "127.0.0.1:2377");
    assert_string_equal(n->listen_addr, "0.0.0.0:2377");
    pb_free(n);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(advertise_addr_is_an_address_or_an_interface),
        cmocka_unit_test(host_is_split_from_its_port),
        cmocka_unit_test(pool_is_parsed_as_a_subnet),
        cmocka_unit_test(error_names_the_port_in_use),
        cmocka_unit_test(own_manager_is_dialed_at_its_listen_address),
        cmocka_unit_test(move_replaces_every_use_of_the_old_address),
        cmocka_unit_test(only_an_interface_address_is_updated_automatically),
    };

    return cmocka_run_group_tests_name("address", tests, NULL, NULL);
}
