/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/deploy/read/identity.h"
#include "common/base/macro.h"
#include "tests/unit/cli/deploy/quoted.h"

#define SHOP        "shop--------@example-----"
#define SHOP_MIRROR "shop--------@mirror------"
#define BLOG        "blog--------@example-----"
#define WITH_GIT    "{'Roots':['r1'],'Remotes':['" SHOP "'],'Paths':['a/'],'Directories':['here']}"
#define NO_REMOTE   "{'Roots':['r1'],'Paths':['a/'],'Directories':['here']}"
#define SHALLOW     "{'Remotes':['" SHOP "'],'Paths':['a/'],'Directories':['here']}"
#define NO_GIT      "{'Directories':['here']}"

struct row {
    const char *name, *known;
    const char *path; /* NULL without Git */
    const char *roots, *remotes, *directory;
    enum identity expected;
    bool shares_commit, was_moved;
    const char *remembered;
};

static const struct row rows[] = {
    { "a first deploy", nullptr, "a/", "r1", SHOP, "here", .expected = IDENTITY_SAME,
      .remembered = WITH_GIT },
    { "the same again", WITH_GIT, "a/", nullptr, SHOP, "here", .expected = IDENTITY_SAME,
      .remembered = WITH_GIT },
    { "a clone without a remote", WITH_GIT, "a/", "r1", nullptr, "there",
      .expected = IDENTITY_SAME },
    { "a fork with the last commit", WITH_GIT, "a/", nullptr, BLOG, "there",
      .expected = IDENTITY_SAME, .shares_commit = true },
    { "a rewritten history", WITH_GIT, "a/", "r2", SHOP, "here", .expected = IDENTITY_SAME },
    { "a merged history", NO_REMOTE, "a/", "r2 r1", nullptr, "there", .expected = IDENTITY_SAME },
    { "a shallow checkout", WITH_GIT, "a/", nullptr, SHOP, "there", .expected = IDENTITY_SAME },
    { "one of a mirror", WITH_GIT, "a/", nullptr, SHOP_MIRROR, "there", .expected = IDENTITY_SAME },
    { "one of a remote that is new", NO_REMOTE, "a/", nullptr, SHOP, "here",
      .expected = IDENTITY_SAME, .remembered = WITH_GIT },
    { "a full clone after one", SHALLOW, "a/", "r1", SHOP, "here", .expected = IDENTITY_SAME,
      .remembered = WITH_GIT },
    { "a shallow checkout of another URL", WITH_GIT, "a/", nullptr, BLOG, "there",
      .expected = IDENTITY_OTHER_REMOTE,
      .remembered = "{'Roots':['r1'],'Remotes':['" SHOP "','" BLOG "'],'Paths':['a/'],"
                    "'Directories':['here','there']}" },
    { "another clone of a template", WITH_GIT, "a/", "r1", BLOG, "there",
      .expected = IDENTITY_OTHER_REMOTE },
    { "another repository", WITH_GIT, "a/", "r2", nullptr, "there",
      .expected = IDENTITY_OTHER_HISTORY,
      .remembered = "{'Roots':['r2'],'Paths':['a/'],'Directories':['there']}" },
    { "one in the same directory", NO_REMOTE, "a/", "r2", nullptr, "here",
      .expected = IDENTITY_OTHER_HISTORY },
    { "one with the same path on another server", WITH_GIT, "a/", "r2", SHOP_MIRROR, "there",
      .expected = IDENTITY_OTHER_HISTORY },
    { "another project of a monorepo", WITH_GIT, "ab/", "r1", SHOP, "there",
      .expected = IDENTITY_OTHER_PATH, .shares_commit = true },
    { "a moved one", WITH_GIT, "b/", "r1", SHOP, "there", .expected = IDENTITY_SAME,
      .shares_commit = true, .was_moved = true },
    { "a subdirectory", WITH_GIT, "a/deploy/", "r1", SHOP, "there",
      .expected = IDENTITY_NESTED_PATH, .shares_commit = true },
    { "the top directory", WITH_GIT, "", "r1", SHOP, "there", .expected = IDENTITY_NESTED_PATH,
      .shares_commit = true },
    { "no Git", NO_GIT, nullptr, nullptr, nullptr, "here", .expected = IDENTITY_SAME,
      .remembered = NO_GIT },
    { "no Git, elsewhere", NO_GIT, nullptr, nullptr, nullptr, "there",
      .expected = IDENTITY_OTHER_DIRECTORY },
    { "git init", NO_GIT, "a/", "r1", nullptr, "here", .expected = IDENTITY_SAME,
      .remembered = NO_REMOTE },
    { "Git, elsewhere", NO_GIT, "a/", "r1", nullptr, "there",
      .expected = IDENTITY_OTHER_DIRECTORY },
    { "an archive of the repository", NO_REMOTE, nullptr, nullptr, nullptr, "there",
      .expected = IDENTITY_OTHER_DIRECTORY,
      .remembered = "{'Roots':['r1'],'Paths':['a/'],'Directories':['here','there']}" },
};

static void projects_are_told_apart(void **)
{
    for (const struct row *r = rows; r < rows + SW_ARRAY_LEN(rows); r++) {
        json_auto_t *known = quoted(r->known);
        SW_CLEANUP(checkout_fini)
        struct project_checkout c = { .commit = cli_strdup(r->path != nullptr ? "c" : ""),
                                      .path = cli_strdup(r->path),
                                      .remotes = words(r->remotes) };
        SW_CLEANUP(strv_fini) struct strv roots = words(r->roots);
        const struct identity_facts f = { &c, r->directory, roots, r->shares_commit, r->was_moved };
        json_auto_t *next = identity_remember(known, &f);

        if (identity_compare(known, &f) != r->expected)
            fail_msg("%s: %d", r->name, identity_compare(known, &f));
        if (identity_compare(next, &f) != IDENTITY_SAME)
            fail_msg("%s: refused a second time", r->name);
        if (r->remembered != nullptr)
            assert_quoted(r->name, json_incref(next), r->remembered);
    }
}

static void urls_of_one_repository_have_one_key_without_credentials(void **)
{
    static const char *const same[] = { "git@example.org:Ann/shop.git", "example.org:ann/shop",
                                        "ssh://git@example.org:2222/ann/shop.git/",
                                        "https://ann:p@ss@example.org/ann/shop",
                                        "https://EXAMPLE.org/ann/shop.git?token=x" };
    static const char *const other[] = {
        "https://example.org/ann/blog", "example.com:ann/shop", "/ann/shop", "", ":", "://", ".git"
    };
    SW_CLEANUP(sw_free_ptr) char *key = checkout_remote_key("https://example.org/ann/shop");
    SW_CLEANUP(sw_free_ptr) char *path = checkout_remote_key("/srv/shop/.git");
    SW_CLEANUP(sw_free_ptr) char *file = checkout_remote_key("file:///srv/shop");

    assert_string_equal(
        key, "7f5089e66472@bfabc3743295"); /* the SHA-256 of "ann/shop" and of "example.org" */
    assert_string_equal(path, file);
    for (size_t i = 0; i < SW_ARRAY_LEN(same); i++) {
        SW_CLEANUP(sw_free_ptr) char *each = checkout_remote_key(same[i]);

        assert_string_equal(each, key);
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(other); i++) {
        SW_CLEANUP(sw_free_ptr) char *each = checkout_remote_key(other[i]);

        assert_string_not_equal(each, key);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(projects_are_told_apart),
        cmocka_unit_test(urls_of_one_repository_have_one_key_without_credentials),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
