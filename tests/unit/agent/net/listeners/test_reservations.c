/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/net/listeners/reservations.h"
#include "common/base/alloc.h"

/* Ports and sockets are written like reservations. */
#define ALL4(uid) "tcp 0.0.0.0 22 " #uid " active\n"
#define ONE4(uid) "tcp 10.0.0.5 22 " #uid " active\n"
#define ALL6(uid) "tcp :: 22 " #uid " active\n"
#define VPN       "udp 0.0.0.0 51820 0 active\n"

static struct bindings list;

static int teardown(void **state)
{
    (void)state;
    bindings_fini(&list);
    return 0;
}

static struct bindings parse(const char *text)
{
    struct bindings b = { 0 };

    assert_true(reservations_parse(&b, text, 0));
    for (size_t i = 0; i < b.n; i++)
        b.v[i].confirmed = false;
    return b;
}

static void expect(const char *expected)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    reservations_format(&list, &text);
    assert_string_equal(sw_buf_str(&text), expected);
}

static void publish(const char *ports, const char *sockets, bool system_only)
{
    SW_CLEANUP(bindings_fini) struct bindings p = parse(ports);
    SW_CLEANUP(bindings_fini) struct bindings s = parse(sockets);

    bindings_fini(&list);
    reservations_add(&list, &p, &s, system_only, 0);
}

static bool scan(int64_t now_s, const char *sockets)
{
    SW_CLEANUP(bindings_fini) struct bindings s = parse(sockets);

    return reservations_update(&list, &s, now_s);
}

static void only_common_addresses_are_reserved(void **state)
{
    (void)state;
    publish(ALL4(0) ALL6(0), ONE4(7) "udp :: 22 0 active\ntcp :: 23 0 active", false);
    expect(ONE4(7));
    publish(ONE4(0), ALL4(7) ALL6(7), false);
    expect(ONE4(7));
    publish(ONE4(0), "tcp 127.0.0.1 22 0 active", false);
    expect("");
    publish(ALL4(0) ALL6(0), ALL4(1000) ALL6(999), true);
    expect(ALL6(999));
}

static void system_user_gets_its_port_back_at_any_time(void **state)
{
    (void)state;
    publish(ALL4(0), ALL4(110), false);
    assert_false(scan(4, ""));
    assert_true(scan(5, ""));
    assert_false(scan(100000, ALL4(111)));
    expect("tcp 0.0.0.0 22 110 released\n");
    assert_true(scan(100001, ALL4(110)));
    expect(ALL4(110));
}

static void regular_user_gets_its_port_back_for_five_minutes(void **state)
{
    (void)state;
    publish(ALL4(0), ALL4(1000), false);
    assert_true(scan(299, ""));
    assert_true(scan(300, ALL4(1000)));
    assert_true(scan(600, ""));
    assert_false(scan(601, ALL4(1000)));
    expect("");
}

static void listener_can_give_up_addresses_but_not_gain_any(void **state)
{
    (void)state;
    publish(ALL4(0), ALL4(0), false);
    assert_true(scan(5, ONE4(0)));
    expect("tcp 0.0.0.0 22 0 released\n" ONE4(0));
    publish(ALL4(0), ONE4(0), false);
    assert_false(scan(5, ALL4(0)));
    expect(ONE4(0));
}

static void udp_clients_and_containers_are_forgotten_at_once(void **state)
{
    (void)state;
    publish(VPN ALL6(0), VPN "tcp :: 22 0 container", false);
    assert_int_equal(list.n, 2);
    assert_true(scan(2, ""));
    expect("");
    publish(VPN, VPN, false);
    assert_false(scan(2, VPN));
    assert_false(scan(4, ""));
    expect(VPN);
}

static void malformed_lines_are_skipped(void **state)
{
    (void)state;
    assert_false(reservations_parse(&list,
                                    "tcp :: 65536 0 active\ndccp :: 1 0 active\ntcp x 1 0 active\n"
                                    "tcp :: 1 -1 active\n\n" VPN "tcp :: 1 0 act",
                                    0));
    expect(VPN);
}

#define T(test) cmocka_unit_test_teardown(test, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(only_common_addresses_are_reserved),
        T(system_user_gets_its_port_back_at_any_time),
        T(regular_user_gets_its_port_back_for_five_minutes),
        T(listener_can_give_up_addresses_but_not_gain_any),
        T(udp_clients_and_containers_are_forgotten_at_once),
        T(malformed_lines_are_skipped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
