/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/ip.h"
#include "common/base/macro.h"

#define ROUNDS 20000

static uint64_t seed; /* fixed, so that every run uses the same numbers */

static uint32_t number(void)
{
    seed = seed * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(seed >> 33);
}

/* A random IPv4 or IPv6 address, with runs of zeros and ones as in real addresses. */
static struct sw_ip any_ip(void)
{
    struct sw_ip ip = { .len = number() % 2 == 0 ? 4 : 16 };

    for (size_t i = 0; i < ip.len; i++)
        ip.b[i] = (uint8_t)(number() % 3 == 0 ? number() : number() % 4 == 0 ? 0xff : 0);
    return ip;
}

static struct sw_prefix any_prefix(void)
{
    struct sw_prefix p = { .ip = any_ip() };

    p.bits = (uint8_t)(number() % (8u * p.ip.len + 1));
    return p;
}

static bool bit(struct sw_ip ip, unsigned i)
{
    return (ip.b[i / 8] >> (7 - i % 8) & 1) != 0;
}

static int start(void **state)
{
    (void)state;
    seed = 1;
    return 0;
}

static void formatted_addresses_parse_back(void **state)
{
    (void)state;
    for (size_t i = 0; i < ROUNDS; i++) {
        struct sw_prefix p = any_prefix();
        struct sw_prefix back;
        struct sw_ip ip;

        assert_true(sw_ip_parse(sw_ip_text(p.ip).s, &ip));
        assert_memory_equal(&ip, &p.ip, sizeof(ip));
        assert_true(sw_prefix_parse(sw_prefix_text(p).s, &back));
        assert_memory_equal(&back, &p, sizeof(p));
        assert_true(sw_prefix_or_ip_parse(sw_prefix_text(p).s, &back));
        assert_memory_equal(&back, &p, sizeof(p));
        assert_true(sw_prefix_or_ip_parse(sw_ip_text(p.ip).s, &back));
        assert_int_equal(back.bits, 8 * p.ip.len);
    }
}

/* After one character is changed at random, a prefix is either rejected or survives a round
 * trip. */
static void mutated_prefix_is_rejected_or_round_trips(void **state)
{
    static const char letters[] = "0123456789abcf.:/ +-%";
    size_t taken = 0;

    (void)state;
    for (size_t i = 0; i < ROUNDS; i++) {
        struct sw_ip_text t = sw_prefix_text(any_prefix());
        struct sw_prefix p, back;

        t.s[number() % strlen(t.s)] = letters[number() % (sizeof(letters) - 1)];
        if (!sw_prefix_parse(t.s, &p))
            continue;
        taken++;
        assert_null(strpbrk(t.s, " +-%"));
        assert_true(sw_prefix_parse(sw_prefix_text(p).s, &back));
        assert_memory_equal(&back, &p, sizeof(p));
    }
    assert_in_range(taken, ROUNDS / 10, ROUNDS - 1);
}

static void integers_convert_to_ipv4_addresses(void **state)
{
    (void)state;
    assert_string_equal(sw_ip4_text(0x0a000001).s, "10.0.0.1");
    assert_string_equal(sw_prefix_text(sw_prefix4(0xac100000, 12)).s, "172.16.0.0/12");
    for (size_t i = 0; i < ROUNDS; i++) {
        uint32_t n = number();

        assert_int_equal(sw_ip4_number(sw_ip4(n)), n);
    }
}

static void addresses_are_read_strictly(void **state)
{
    static const char *const bad[] = { "",          "10",        "10.0.0",    "10.0.0.256",
                                       "10.0.0.01", " 10.0.0.1", "10.0.0.1 ", "10.0.0.1.",
                                       "::1%lo",    "[::1]",     "1::2::3",   "10.0.0.1/8",
                                       "localhost", "0x0a000001" };
    struct sw_ip ip;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(bad); i++) {
        assert_false(sw_ip_parse(bad[i], &ip));
        assert_string_equal(sw_ip_text(ip).s, "");
    }
    assert_false(sw_ip_parse(NULL, &ip));
}

static void prefixes_are_read_strictly(void **state)
{
    static const char *const bad[] = {
        "",
        "/",
        "10.0.0.0",
        "10.0.0.0/",
        "/8",
        "10.0.0.0/33",
        "10.0.0.0/ 8",
        "10.0.0.0/+8",
        "10.0/8",
        "10.0.0.0/-0",
        "fd00::/129",
        "10.0.0.0/8x",
        "10.0.0.0/8/",
        "fd00::/8.",
        "fd00::%1/8",
        "10.0.0.0/4294967304",
    };
    struct sw_prefix p;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(bad); i++)
        assert_false(sw_prefix_parse(bad[i], &p));
    assert_false(sw_prefix_parse(NULL, &p));
    assert_true(sw_prefix_parse("10.0.0.0/08", &p));
    assert_int_equal(p.bits, 8);
}

static void prefix_operations_match_a_bitwise_model(void **state)
{
    (void)state;
    for (size_t i = 0; i < ROUNDS; i++) {
        struct sw_prefix a = any_prefix();
        struct sw_prefix b = any_prefix();
        unsigned same = 0; /* number of equal leading bits */
        unsigned set = 0;  /* position of the last set bit of a, counted from 1 */

        if (number() % 2 == 0) { /* make b differ from a in one bit */
            b.ip = a.ip;
            b.bits = (uint8_t)SW_MIN(b.bits, 8u * a.ip.len);
            b.ip.b[number() % a.ip.len] ^= (uint8_t)(1u << number() % 8);
        }
        while (same < 8u * SW_MIN(a.ip.len, b.ip.len) && bit(a.ip, same) == bit(b.ip, same))
            same++;
        for (unsigned k = 0; k < 8u * a.ip.len; k++)
            set = bit(a.ip, k) ? k + 1 : set;
        assert_int_equal(sw_prefix_has(a, b.ip), a.ip.len == b.ip.len && same >= a.bits);
        assert_int_equal(sw_prefix_overlap(a, b),
                         a.ip.len == b.ip.len && same >= SW_MIN(a.bits, b.bits));
        assert_int_equal(sw_prefix_overlap(a, b), sw_prefix_overlap(b, a));
        assert_int_equal(sw_prefix_is_subnet(a), set <= a.bits);
        assert_true(sw_prefix_has(a, a.ip));
        assert_int_equal(sw_ip_equal(a.ip, b.ip), a.ip.len == b.ip.len && same == 8u * a.ip.len);
    }
}

static void ipv4_address_is_embedded_in_an_ipv6_subnet(void **state)
{
    static const char *const rows[][2] = { { "fd00:1::/64", "fd00:1::a00:105" },
                                           { "fd00:1::7:0:0/96", "fd00:1::7:a00:105" },
                                           { "fd00:1::7:0/112", "fd00:1::7:105" },
                                           { "fd00:1::700/120", "fd00:1::705" } };
    struct sw_prefix p;
    struct sw_ip ip;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        assert_true(sw_prefix_parse(rows[i][0], &p) && sw_ip_parse(rows[i][1], &ip));
        assert_string_equal(sw_ip_text(sw_ip6_embed(p, 0x0a000105)).s, rows[i][1]);
        assert_int_equal(sw_ip6_extract(p, 0x0a000100, ip), 0x0a000105);
        ip.b[9] ^= 1;
        assert_int_equal(sw_ip6_extract(p, 0x0a000100, ip), 0);
        assert_int_equal(sw_ip6_embed(p, 0).len, 0);
    }
    assert_int_equal(sw_ip6_embed((struct sw_prefix){ 0 }, 1).len, 0);
}

/* FNV-1a of "a" is 0xaf63dc4c8601ec8c. */
static void unique_local_subnet_never_changes(void **state)
{
    (void)state;
    assert_string_equal(sw_prefix_text(sw_prefix_unique_local("a")).s, "fd8c:ec01:864c:dc63::/64");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(formatted_addresses_parse_back, start),
        cmocka_unit_test_setup(mutated_prefix_is_rejected_or_round_trips, start),
        cmocka_unit_test_setup(integers_convert_to_ipv4_addresses, start),
        cmocka_unit_test(addresses_are_read_strictly),
        cmocka_unit_test(prefixes_are_read_strictly),
        cmocka_unit_test(ipv4_address_is_embedded_in_an_ipv6_subnet),
        cmocka_unit_test(unique_local_subnet_never_changes),
        cmocka_unit_test_setup(prefix_operations_match_a_bitwise_model, start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
