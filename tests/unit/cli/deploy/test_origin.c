/* SPDX-License-Identifier: Apache-2.0
 * Deploys from real repositories to a stack that exists only as its record. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "cli/client/process.h"
#include "cli/deploy/read/origin.h"
#include "common/base/macro.h"

/* "new DIR" makes a repository, "add DIR PATH" a commit with a file in PATH, and "shallow FROM TO" a checkout of depth 1. */
#define FUNCTIONS                                                                                  \
    "add() { mkdir -p $1/$2; echo $1 >>$1/$2/f; git -C $1 add .; git -C $1 commit -qm $1; };"      \
    "new() { git init -qb main $1; add $1 ${2:-.}; };"                                             \
    "shallow() { git clone -q --depth 1 $3 file://$PWD/$1 $2; };"                                  \
    "url() { git -C $1 config remote.origin.url $2; };"

struct step {
    const char *script, *dir; /* the deploy follows the script */
    enum identity identity;
    bool is_older;
};

static const struct {
    const char *name;
    struct step steps[7];
} rows[] = {
    { "two repositories",
      { { "new a", "a", .identity = IDENTITY_SAME },
        { "new b", "b", .identity = IDENTITY_OTHER_HISTORY },
        { "mv a c", "c", .identity = IDENTITY_SAME },
        { "mkdir d", "d", .identity = IDENTITY_OTHER_DIRECTORY } } },
    { "older commits",
      { { "new a; git clone -q a stale; add a .; add a .", "a", .identity = IDENTITY_SAME },
        { "git -C stale remote remove origin", "stale", .is_older = true },
        { "git -C a checkout -q HEAD~1; echo >>a/f", "a", .is_older = true },
        { "git -C a commit -qam branch", "a", .identity = IDENTITY_SAME },
        { "git -C a checkout -q main", "a", .identity = IDENTITY_SAME },
        { "git -C a commit -q --amend -m other", "a", .identity = IDENTITY_SAME } } },
    { "an amended root",
      { { "new a", "a", .identity = IDENTITY_SAME },
        { "git -C a commit -q --amend -m other", "a", .identity = IDENTITY_SAME } } },
    { "only shallow checkouts",
      { { "new a; shallow a one", "one", .identity = IDENTITY_SAME },
        { "add a .; shallow a late; add a .; shallow a two", "two", .identity = IDENTITY_SAME },
        { "", "late", .is_older = true },
        { "", "one", .is_older = true },
        { "new b; shallow b other", "other", .identity = IDENTITY_OTHER_REMOTE },
        { "", "a", .identity = IDENTITY_SAME } } },
    { "several URLs",
      { { "new a; url a git@example.org:ann/shop.git", "a", .identity = IDENTITY_SAME },
        { "add a .; add a .; shallow a b; url b https://ann:password@example.org/ann/shop", "b",
          .identity = IDENTITY_SAME },
        { "add a .; add a .; shallow a c", "c", .identity = IDENTITY_SAME } } },
    { "clones of a template",
      { { "new t; git clone -q t a; url a example.org:a; add a .", "a", .identity = IDENTITY_SAME },
        { "git clone -q t b; url b example.org:b; add b .", "b",
          .identity = IDENTITY_OTHER_REMOTE } } },
    { "a monorepo",
      { { "new a x/web; add a y/web", "a/x/web", .identity = IDENTITY_SAME },
        { "", "a/y/web", .identity = IDENTITY_OTHER_PATH },
        { "rm -r a/x", "a/y/web", .identity = IDENTITY_OTHER_PATH },
        { "git -C a checkout -q .; git -C a mv x z; git -C a commit -qm moved", "a/z/web",
          .identity = IDENTITY_SAME },
        { "git -C a rm -qr z; git -C a commit -qm gone", "a/y/web",
          .identity = IDENTITY_OTHER_PATH } } },
    { "Git comes later",
      { { "mkdir a", "a", .identity = IDENTITY_SAME },
        { "git init -qb main a", "a", .identity = IDENTITY_SAME },
        { "add a .", "a", .identity = IDENTITY_SAME },
        { "git clone -q a b", "b", .identity = IDENTITY_SAME } } },
};

static void run(const char *dir, const char *script)
{
    SW_CLEANUP(sw_free_ptr) char *text = cli_printf(FUNCTIONS "cd %s; %s", dir, script);
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    struct sw_err err;

    if (process_ask((const char *const[]){ "sh", "-ec", text, nullptr }, nullptr, "", &out, &err) !=
        0)
        fail_msg("%s", script);
}

/* What the leader stores for a deploy. */
static void accept_deploy(json_t *record, const struct deploy_origin *o)
{
    const int64_t number = js_int(record, "Revision") + 1;

    js_set_int(record, "Revision", number);
    json_array_append_new(
        js_arr(record, "Revisions"),
        json_pack("{s:I,s:s}", "Number", (json_int_t)number, "Commit", o->commit));
    json_object_set(js_obj(record, "Inputs"), "Project", o->project);
    json_object_set(js_obj(record, "Inputs"), "Ancestry", o->ancestry);
}

static void deploys_are_compared_with_the_earlier_ones(void **state)
{
    const struct deploy_command command = { .mode = &(struct deploy_mode){ .is_project = true } };

    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        SW_CLEANUP(sw_free_ptr) char *top = cli_printf("%s/%zu", (char *)*state, i);
        json_auto_t *record = json_object();
        const struct deploy_cluster cluster = { &command, .uses_leader = true, .record = record };
        char stored[4096] = "";

        assert_int_equal(mkdir(top, 0700), 0);
        for (const struct step *s = rows[i].steps; s->script != nullptr; s++) {
            SW_CLEANUP(sw_free_ptr) char *dir = cli_printf("%s/%s", top, s->dir);
            SW_CLEANUP(origin_fini) struct deploy_origin o = { 0 };

            run(top, s->script);
            o = origin_read(&cluster, dir);
            if (o.identity != s->identity || o.is_older != s->is_older)
                fail_msg("%s, step %td: identity %d, older %d", rows[i].name, s - rows[i].steps,
                         o.identity, o.is_older);
            if (o.identity == IDENTITY_SAME && !o.is_older)
                accept_deploy(record, &o);
        }
        assert_in_range(json_dumpb(record, stored, sizeof(stored) - 1, 0), 1, sizeof(stored) - 1);
        assert_null(strstr(stored, "password"));
    }
}

static int setup(void **state)
{
    static const char *const variables[][2] = {
        { "GIT_AUTHOR_NAME", "ann" },         { "GIT_AUTHOR_EMAIL", "ann@example.org" },
        { "GIT_COMMITTER_NAME", "ann" },      { "GIT_COMMITTER_EMAIL", "ann@example.org" },
        { "GIT_CONFIG_GLOBAL", "/dev/null" }, { "GIT_CONFIG_NOSYSTEM", "1" },
    };
    static char dir[] = "/tmp/test_origin.XXXXXX";

    for (size_t i = 0; i < SW_ARRAY_LEN(variables); i++)
        assert_int_equal(setenv(variables[i][0], variables[i][1], 1), 0);
    /* These tests may run in a hook. */
    assert_int_equal(unsetenv("GIT_DIR") | unsetenv("GIT_WORK_TREE") | unsetenv("GIT_INDEX_FILE"),
                     0);
    *state = mkdtemp(dir);
    return *state == nullptr;
}

static int teardown(void **state)
{
    SW_CLEANUP(sw_free_ptr) char *script = cli_printf("rm -rf %s", (char *)*state);

    run("/", script);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(deploys_are_compared_with_the_earlier_ones, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
