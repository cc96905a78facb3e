/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/auxv.h>

#include <cmocka.h>

#include "common/crypto/aead.h"

static void every_provider_gives_the_known_answers(void **state)
{
    size_t n = 0;

    (void)state;
    for (const struct sw_aead *a; (a = sw_aead_provider(n)) != NULL; n++) {
        if (!sw_aead_self_test(a))
            fail_msg("%s", a->name);
    }
    assert_true(n >= 1);
    assert_int_not_equal(sw_aead_suites(), 0);
}

/* Libraries must agree with each other at every length, or two nodes could not talk. */
static void providers_of_one_suite_agree_at_every_length(void **state)
{
    static uint8_t plain[1600], one[1616], other[1616], back[1600];
    static const uint8_t nonce[12] = { 9, 8, 7, 6, 5, 4, 3, 2, 1 };
    static const uint8_t key[32] = { 1, 2, 3 };
    static const uint8_t aad[16] = { 4, 5, 6 };

    (void)state;
    for (size_t i = 0; i < sizeof(plain); i++)
        plain[i] = (uint8_t)(i * 7);
    for (size_t i = 0; sw_aead_provider(i) != NULL; i++) {
        const struct sw_aead *a = sw_aead_provider(i);
        const struct sw_aead *b = sw_aead_provider(i + 1);
        struct sw_aead_state sa, sb;

        if (b == NULL || a->suite != b->suite)
            continue;
        a->expand(&sa, key);
        b->expand(&sb, key);
        for (size_t n = 0; n <= sizeof(plain); n++) {
            a->seal(&sa, nonce, aad, sizeof(aad), plain, n, one);
            b->seal(&sb, nonce, aad, sizeof(aad), plain, n, other);
            assert_memory_equal(one, other, n + 16);
            assert_true(a->open(&sa, nonce, aad, sizeof(aad), other, n + 16, back));
            assert_memory_equal(back, plain, n);
            memcpy(one, other, n + 16);
            assert_true(b->open(&sb, nonce, aad, sizeof(aad), one, n + 16, one)); /* in place */
            assert_memory_equal(one, plain, n);
        }
    }
}

/* Nodes of different architectures use different libraries. Each packet has the previous tag as
 * its associated data, so the last tag depends on all of them. The values are from OpenSSL. */
static void providers_agree_with_openssl_at_every_length(void **state)
{
    static const uint8_t gcm[] = "\x83\x05\x4b\xe8\x42\x4e\x32\xa7\x6e\x7f\x87\x1e\xfa\xf4\x9b\x1f";
    static const uint8_t chacha[] =
        "\x67\x0b\x3e\x4b\xd7\x8c\x3a\x15\x56\xed\xc7\xae\xc6\xdb\xea\x2a";
    static const uint8_t nonce[12] = { 9, 8, 7, 6, 5, 4, 3, 2, 1 };
    static const uint8_t key[32] = { 1, 2, 3 };
    static uint8_t plain[1600], packet[1616];

    (void)state;
    for (size_t i = 0; i < sizeof(plain); i++)
        plain[i] = (uint8_t)(i * 7);
    for (size_t i = 0; sw_aead_provider(i) != NULL; i++) {
        const struct sw_aead *a = sw_aead_provider(i);
        uint8_t tag[16] = { 0 }, aad[16];
        struct sw_aead_state st;

        print_message("%s\n", a->name);
        a->expand(&st, key);
        for (size_t n = 0; n <= sizeof(plain); n++) {
            memcpy(aad, tag, sizeof(aad));
            memcpy(packet, plain, n);
            a->seal(&st, nonce, aad, sizeof(aad), packet, n, packet);
            memcpy(tag, packet + n, sizeof(tag));
            assert_true(a->open(&st, nonce, aad, sizeof(aad), packet, n + 16, packet));
            assert_memory_equal(packet, plain, n);
        }
        assert_memory_equal(tag, a->suite == SW_AEAD_AES256_GCM ? gcm : chacha, sizeof(tag));
    }
}

static void aes_gcm_is_offered_if_the_processor_has_it(void **state)
{
    bool has = false;

    (void)state;
#if defined(__aarch64__)
    has = (getauxval(AT_HWCAP) & HWCAP_AES) != 0 && (getauxval(AT_HWCAP) & HWCAP_PMULL) != 0;
#elif defined(__x86_64__)
    has = __builtin_cpu_supports("aes") && __builtin_cpu_supports("pclmul");
#endif
    assert_int_equal(sw_aead_suites(), SW_AEAD_CHACHA20_POLY1305 | (has ? SW_AEAD_AES256_GCM : 0));
}

static void a_packet_with_any_bit_turned_over_is_refused(void **state)
{
    static const uint8_t nonce[12], key[32], aad[16];

    (void)state;
    for (size_t i = 0; sw_aead_provider(i) != NULL; i++) {
        const struct sw_aead *a = sw_aead_provider(i);
        uint8_t sealed[100 + 16] = { 0 }, out[100];
        struct sw_aead_state st;

        a->expand(&st, key);
        a->seal(&st, nonce, aad, sizeof(aad), sealed, 100, sealed);
        for (size_t bit = 0; bit < sizeof(sealed) * 8; bit++) {
            sealed[bit / 8] ^= (uint8_t)(1u << (bit % 8));
            assert_false(a->open(&st, nonce, aad, sizeof(aad), sealed, sizeof(sealed), out));
            sealed[bit / 8] ^= (uint8_t)(1u << (bit % 8));
        }
        assert_true(a->open(&st, nonce, aad, sizeof(aad), sealed, sizeof(sealed), out));
    }
}

static void the_suite_is_one_that_both_ends_can_do(void **state)
{
    (void)state;
    assert_int_equal(sw_aead_best(3, 2)->suite, SW_AEAD_CHACHA20_POLY1305);
    if ((sw_aead_suites() & SW_AEAD_AES256_GCM) != 0)
        assert_int_equal(sw_aead_best(3, 3)->suite, SW_AEAD_AES256_GCM);
    assert_null(sw_aead_best(1, 2));
    assert_null(sw_aead_best(3, 0));
}

int main(void)
{
    struct sw_err err;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_provider_gives_the_known_answers),
        cmocka_unit_test(providers_of_one_suite_agree_at_every_length),
        cmocka_unit_test(providers_agree_with_openssl_at_every_length),
        cmocka_unit_test(aes_gcm_is_offered_if_the_processor_has_it),
        cmocka_unit_test(a_packet_with_any_bit_turned_over_is_refused),
        cmocka_unit_test(the_suite_is_one_that_both_ends_can_do),
    };

    if (sw_aead_init(&err) < 0)
        return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
