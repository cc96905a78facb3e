/* SPDX-License-Identifier: Apache-2.0
 * The formats of hashes, their verification, and the order of requests. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "agent/https/htpasswd/queue.h"
#include "agent/https/htpasswd/verify.h"
#include "common/base/base64.h"
#include "common/base/macro.h"

#define SHA         "{SHA}W8r/fyL/UzygmbNAjq2HbA67qac="
#define BCRYPT_TAIL "$abcdefghijklmnopqrstuu/LVz6MZlItEy42I2juLihZ66HnQx/cy"
#define DIGEST_43   "$fn6nUx.sE0fgz/VX03yrwL05pkenQ/0yTOmQ37f3fd4"

static struct sw_err err;

/* From "openssl passwd", Python's hashlib, and crypt(3). */
static void each_method_accepts_only_its_password(void **state)
{
    static const char *const hashes[] = {
        "$2y$04" BCRYPT_TAIL,
        "$2a$04" BCRYPT_TAIL,
        "$2b$04" BCRYPT_TAIL,
        "$apr1$saltSALT$QvIMw70iRswg4Z.57siJ21",
        "$1$saltSALT$UYOFtA7eBR26o969OWV6G/",
        "$5$saltSALT$9cUwgwvHuTc2QlSZBiuepSMwuYb71Ra.FmMJZBFOxz/",
        "$5$rounds=1000$salt" DIGEST_43,
        ("$6$saltSALT$tKcu1STRPVuFOkM7hPZzzF22/.wGa.btjaCKA99/Aok9ixpk1.0MoadVdnC0m5pJsl3Neb1TIBZjy"
         "wKWYGWm0/"),
        "$y$j75$abcdefghijklmnop$.dIGHSiKNORwdMULfaxvH0lrKJjf/sy28FtdLi17aZB",
        SHA,
        "{SSHA}hN5uxFJUEWCPg56kk42tnVCdJ61zYWx0",
    };
    char locked[SW_PASSWORD_HASH_MAX + 1];

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(hashes); i++) {
        (void)snprintf(locked, sizeof(locked), "!%s", hashes[i]);
        assert_true(sw_password_is_hash(hashes[i]) && sw_password_is_hash(locked));
        assert_int_equal(sw_password_hash_check(hashes[i], &err), 0);
        assert_int_equal(sw_password_hash_check(locked, &err), 0);
        assert_int_equal(htpasswd_verify(hashes[i], "open sesame"), HTPASSWD_VALID);
        assert_int_equal(htpasswd_verify(hashes[i], "open sesamE"), HTPASSWD_INVALID);
        assert_int_equal(htpasswd_verify(hashes[i], ""), HTPASSWD_INVALID);
        assert_int_equal(htpasswd_verify(hashes[i], hashes[i]), HTPASSWD_INVALID);
        assert_int_equal(htpasswd_verify(locked, "open sesame"), HTPASSWD_INVALID);
    }
    assert_int_equal(htpasswd_verify("$apr1$s$zhPoytmCFvbflUWT2nv3o/",
                                     "a password that is longer than two digests of MD5: \xc3\xbc"),
                     HTPASSWD_VALID);
}

static void other_hashes_are_recognized_and_refused(void **state)
{
    static const char *const cases[][2] = {
        { "$2y$15" BCRYPT_TAIL, "too costly" },
        { "$5$rounds=1000001$salt" DIGEST_43, "too costly" },
        { "$y$jCT$salt" DIGEST_43, "too costly" },
        { "$2y$03" BCRYPT_TAIL, "damaged" },
        { "$2y$04" BCRYPT_TAIL ",bob", "damaged" },
        { "$5$rounds=01000$salt" DIGEST_43, "damaged" },
        { "$y$j9T$sa" DIGEST_43, "damaged" },
        { "$apr1$x$y", "damaged" },
        { "{SHA}c2hvcnQ=", "damaged" },
        { "$argon2id$v=19$m=65536,t=2,p=1$c29tZXNhbHQ" DIGEST_43, "not supported" },
        { "$P$984478476IagS59wHZvyQMArzfx58u.", "not supported" },
        { "{SSHA256}W8r/fyL/UzygmbNAjq2HbA67qac=", "not supported" },
        { "{CRYPT}abJnggxhB/yWI", "not supported" },
        { "pbkdf2_sha256$600000$salt" DIGEST_43, "not supported" },
        { "realm:939e7578ed9e3c518a452acee763bce9", "not supported" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        if (!sw_password_is_hash(cases[i][0]) || sw_password_hash_check(cases[i][0], &err) == 0 ||
            strstr(err.msg, cases[i][1]) == NULL)
            fail_msg("%s: %s", cases[i][0], err.msg);
    }
    assert_int_equal(sw_password_hash_check("$2y$14" BCRYPT_TAIL, &err), 0);
    assert_int_equal(sw_password_hash_check("$5$rounds=1000000$salt" DIGEST_43, &err), 0);
}

static void passwords_with_such_characters_remain_passwords(void **state)
{
    static const char *const passwords[] = { "",
                                             "$",
                                             "$y$tem1",
                                             "$uper$ecret$",
                                             "{me}2024!",
                                             "{PLAIN}CorrectHorseBatteryStaple1",
                                             "scrypt:hello",
                                             "x7$5$Kq{SHA}2w",
                                             "k{Zr}9!mQ4-xT7&pL2#vB8",
                                             "W8r/fyL/UzygmbNAjq2HbA67qac=",
                                             "939e7578ed9e3c518a452acee763bce9" };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(passwords); i++) {
        if (sw_password_is_hash(passwords[i]) || sw_password_contains_hash(passwords[i]))
            fail_msg("%s", passwords[i]);
    }
}

static bool parse(const char *start, const char *credentials, size_t len,
                  struct htpasswd_request *out)
{
    char line[HTPASSWD_LINE_MAX];

    sw_base64_format((const uint8_t *)credentials, len,
                     line + snprintf(line, sizeof(line), "%s", start));
    return htpasswd_request_parse(line, out);
}

static void a_request_has_a_client_a_valid_hash_and_a_password(void **state)
{
    char longest[2 + HTPASSWD_PASSWORD_MAX + 1];
    struct htpasswd_request r;

    (void)state;
    assert_true(parse("2001:db8:1:2:3::4 " SHA " ", "ann:a:b c", 9, &r));
    assert_string_equal(sw_ip_text(r.client).s, "2001:db8:1:2::");
    assert_string_equal(r.hash, SHA);
    assert_string_equal(r.password, "a:b c");
    assert_false(parse("192.0.2.1 " SHA " ", "ann:a\0b", 7, &r));
    assert_false(parse("192.0.2.1 " SHA " ", "ann", 3, &r));
    assert_false(parse("192.0.2.1 " SHA " ", "", 0, &r));
    assert_false(parse("192.0.2.1 $2y$31" BCRYPT_TAIL " ", "ann:a", 5, &r));
    assert_false(parse("192.0.2.1 ", "ann:a", 5, &r));
    memset(longest, ':', sizeof(longest));
    assert_true(parse("192.0.2.1 " SHA " ", longest, 1 + HTPASSWD_PASSWORD_MAX, &r));
    assert_false(parse("192.0.2.1 " SHA " ", longest, 2 + HTPASSWD_PASSWORD_MAX, &r));
}

static void a_client_that_fills_the_queue_does_not_delay_another(void **state)
{
    static struct htpasswd_entry many[HTPASSWD_QUEUE_MAX + 1];
    struct htpasswd_entry other = { .request.client = sw_ip4(2) };
    struct htpasswd_queue q = { 0 };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(many); i++) {
        many[i].request.client = sw_ip4(1);
        assert_ptr_equal(htpasswd_queue_add(&q, &many[i]),
                         i < HTPASSWD_QUEUE_MAX ? NULL : &many[i]);
    }
    assert_ptr_equal(htpasswd_queue_add(&q, &other), &many[HTPASSWD_QUEUE_MAX - 1]);
    htpasswd_queue_remove(&q, &many[HTPASSWD_QUEUE_MAX - 1]);
    assert_int_equal(q.n, HTPASSWD_QUEUE_MAX);
    htpasswd_queue_remove(&q, &many[0]);
    assert_ptr_equal(q.entries[0], &other);
    assert_ptr_equal(q.entries[1], &many[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_method_accepts_only_its_password),
        cmocka_unit_test(other_hashes_are_recognized_and_refused),
        cmocka_unit_test(passwords_with_such_characters_remain_passwords),
        cmocka_unit_test(a_request_has_a_client_a_valid_hash_and_a_password),
        cmocka_unit_test(a_client_that_fills_the_queue_does_not_delay_another),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
