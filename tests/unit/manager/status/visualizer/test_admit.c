/* SPDX-License-Identifier: Apache-2.0
 * Access control of the visualizer: host names, cross-site requests and the password. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "manager/status/visualizer/admit.h"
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

static void other_names_are_refused(void **state)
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

static void password_is_accepted_as_basic_or_bearer(void **state)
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

static void only_navigation_is_allowed_cross_site(void **state)
{
    (void)state;
    assert_true(admit_site(NULL, NULL)); /* not a browser, or an old one */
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
        cmocka_unit_test(other_names_are_refused),
        cmocka_unit_test(addresses_nodes_and_given_names_are_served),
        cmocka_unit_test(password_is_accepted_as_basic_or_bearer),
        cmocka_unit_test(only_navigation_is_allowed_cross_site),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
