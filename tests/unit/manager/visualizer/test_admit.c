/* SPDX-License-Identifier: Apache-2.0
 * Names that the page answers to, sites that may ask, and the password. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "manager/visualizer/admit.h"
#include "tests/sim/model.h"

static struct model m;

static int setup(void **state)
{
    (void)state;
    model_init(&m, 1);
    model_node(&m, "one.example.com", 1, 1);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    model_fini(&m);
    return 0;
}

static bool served(const char *host)
{
    return admit_host(host, m.view, (char *[]){ (char[]){ "Wall.example" } }, 1);
}

static void loopback_names_are_served(void **state)
{
    (void)state;
    assert_true(served("localhost"));
    assert_true(served("LocalHost:8080"));
    assert_true(served("swarm.localhost:8080"));
    assert_true(served("127.0.0.1:8080"));
    assert_true(served("127.8.9.10"));
    assert_true(served("[::1]:8080"));
    assert_true(served("[::1]"));
}

static void other_names_are_not(void **state)
{
    (void)state;
    assert_false(served(NULL));
    assert_false(served(""));
    assert_false(served("evil.example"));
    assert_false(served("evil.example:8080"));
    assert_false(served("127.0.0.1.evil.example"));
    assert_false(served("localhost.evil.example"));
    assert_false(served("evillocalhost"));
    assert_false(served(".localhost"));
    assert_false(served("[::1"));
    assert_false(served("localhost:80x"));
    assert_false(served("localhost@evil.example"));
}

static void addresses_nodes_and_given_names_are_served(void **state)
{
    (void)state;
    assert_true(served("192.168.1.1:8080"));
    assert_true(served("[fd00::2]:8080"));
    assert_true(served("One.Example.com:8080"));
    assert_true(served("one.example.com."));
    assert_true(served("one"));
    assert_true(served("wall.example:443"));
    assert_false(served("one.example"));
    assert_false(served("one.evil.example"));
    assert_false(served("my.wall.example"));
    assert_true(admit_host("any.example", m.view, (char *[]){ (char[]){ "*" } }, 1));
}

static void the_password_comes_as_login_or_as_token(void **state)
{
    (void)state;
    assert_true(admit_login(NULL, ""));
    assert_true(admit_login("Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==", "open sesame")); /* RFC 7617 */
    assert_true(admit_login("basic  OmE6Yg==", "a:b"));                            /* ":a:b" */
    assert_true(admit_login("Bearer open sesame", "open sesame"));
    assert_false(admit_login(NULL, "open"));
    assert_false(admit_login("Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==", "open"));
    assert_false(admit_login("Basic b3Blbg==", "open")); /* no colon */
    assert_false(admit_login("Basic ", "open"));
    assert_false(admit_login("Basic !", "open"));
    assert_false(admit_login("Bearer ", "open"));
    assert_false(admit_login("Bearer ope", "open"));
    assert_false(admit_login("Beareropen", "open"));
}

static void other_sites_may_only_link(void **state)
{
    (void)state;
    assert_true(admit_site(NULL, NULL)); /* no browser, or an old one */
    assert_true(admit_site("same-origin", "cors"));
    assert_true(admit_site("none", "navigate"));
    assert_true(admit_site("cross-site", "navigate"));
    assert_false(admit_site("cross-site", "cors"));
    assert_false(admit_site("cross-site", "no-cors"));
    assert_false(admit_site("same-site", "cors"));
    assert_false(admit_site("cross-site", NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(loopback_names_are_served),
        cmocka_unit_test(other_names_are_not),
        cmocka_unit_test(addresses_nodes_and_given_names_are_served),
        cmocka_unit_test(the_password_comes_as_login_or_as_token),
        cmocka_unit_test(other_sites_may_only_link),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
