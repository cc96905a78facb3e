/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/rules/node/release.h"

static void versions_map_to_numbers(void **state)
{
    (void)state;
    assert_int_equal(sw_release_of_version(""), 0);
    assert_int_equal(sw_release_of_version("0.1.0"), 0);
    assert_int_equal(sw_release_of_version("1.9.0+git20270104214452.3836.7031de1"), 0);
    assert_int_equal(sw_release_of_version("2.0.0+git20270110010203.4700.3c3a91c"), 16);
    assert_int_equal(sw_release_of_version("3.0.0"), 17);
    assert_int_equal(sw_release_of_version("3.0.3+git20270105120000.4000.abcdef0"), 17);
    assert_int_equal(sw_release_of_version("3.1.0"), 18);
}

static void previous_release_is_admitted_until_the_cluster_has_the_number(void **state)
{
    struct sw_err err;

    (void)state;
    assert_int_equal(sw_release_admit("n1", 16, 0, &err), 0);
    assert_int_equal(sw_release_admit("n1", 16, 16, &err), 0);
    assert_int_equal(sw_release_admit("n1", 18, 17, &err), 0);
    assert_int_equal(sw_release_admit("n1", 16, 17, &err), SW_E_PRECONDITION);
    assert_string_equal(err.msg,
                        "n1 runs swarm 2.0, but this cluster needs 3.0: install 3.0 there");
}

static void older_release_is_never_admitted(void **state)
{
    struct sw_err err;

    (void)state;
    assert_int_equal(sw_release_admit("n1", 15, 0, &err), SW_E_PRECONDITION);
    assert_string_equal(err.msg, "n1 runs a release before swarm 2.0, which does not work with "
                                 "3.0: upgrade to 2.0 first, or stop swarm there, install 3.0 "
                                 "and reboot");
}

static void refusal_names_four_nodes_and_counts_the_rest(void **state)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs missing = { 0 };
    struct sw_err err;

    (void)state;
    for (const char *name = "abcdef"; *name != '\0'; name++)
        sw_strs_add_n(&missing, name, 1);
    assert_int_equal(sw_release_refuse("a deploy", &missing, &err), SW_E_PRECONDITION);
    assert_string_equal(err.msg, "a deploy needs swarm 3.0 on every node, and it is missing on a, "
                                 "b, c, d and 2 more: run \"swarm node upgrade --all\", or remove "
                                 "nodes that are gone for good");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(versions_map_to_numbers),
        cmocka_unit_test(previous_release_is_admitted_until_the_cluster_has_the_number),
        cmocka_unit_test(older_release_is_never_admitted),
        cmocka_unit_test(refusal_names_four_nodes_and_counts_the_rest),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
