/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/dockerfile/address.h"

static void git_repositories_are_distinguished_from_files(void **state)
{
    (void)state;
    assert_int_equal(address_kind("src/a.git"), ADDRESS_NONE);
    assert_int_equal(address_kind("https://host/a/b.tar.gz?x=.git"), ADDRESS_FILE);
    assert_int_equal(address_kind("https://host/a/b.git#v1:docs"), ADDRESS_REPOSITORY);
    assert_int_equal(address_kind("git@host:a/b"), ADDRESS_REPOSITORY);
    assert_int_equal(address_kind("git://host/a"), ADDRESS_REPOSITORY);
}

static void url_is_split_into_its_parts(void **state)
{
    static const struct {
        const char *word, *url, *name, *ref, *folder;
    } cases[] = {
        { "http://h/a/b.txt?v=1#x", "http://h/a/b.txt?v=1", "b.txt", NULL, NULL },
        { "http://h/", "http://h/", "__unnamed__", NULL, NULL },
        { "http://h/a/..", "http://h/a/..", "__unnamed__", NULL, NULL },
        { "http://h", "http://h", "__unnamed__", NULL, NULL },
        { "http://h/a.git", "http://h/a.git", NULL, "", "" },
        { "http://h/a.git#v1:b/c", "http://h/a.git", NULL, "v1", "b/c" },
        { "git@h:a.git#:b", "git@h:a.git", NULL, "", "b" },
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct address a;

        address_parse(cases[i].word, &a);
        assert_string_equal(a.url, cases[i].url);
        if (cases[i].name != NULL) {
            assert_string_equal(a.name, cases[i].name);
        } else {
            assert_string_equal(a.ref, cases[i].ref);
            assert_string_equal(a.folder, cases[i].folder);
        }
        address_fini(&a);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(git_repositories_are_distinguished_from_files),
        cmocka_unit_test(url_is_split_into_its_parts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
