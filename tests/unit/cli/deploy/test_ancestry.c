/* SPDX-License-Identifier: Apache-2.0
 * The commits a, b, c and d follow each other, and f is on a branch from a. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/deploy/read/ancestry.h"
#include "common/base/macro.h"
#include "tests/unit/cli/deploy/quoted.h"

#define KNOWN "'Inputs':{'Ancestry':{'Commits':['c','b','a']}}"
#define HISTORY                                                                                    \
    "'Revisions':[{'Number':1,'Commit':'f'},{'Number':2,'Commit':'b'},{'Number':3,'Commit':'c-"    \
    "dirty'}"
#define RUNS_C         "{'Revision':3," HISTORY "]," KNOWN "}"
#define WITHDRAWN_TO_B "{'Revision':2," HISTORY "]," KNOWN "}"
#define ROLLED_BACK_TO_B                                                                           \
    "{'Revision':4," HISTORY ",{'Number':4,'Commit':'b','Restores':2}]," KNOWN "}"
#define OF_2_0           "{'Revision':3," HISTORY "]}"
#define OF_2_0_BACK_TO_B "{'Revision':4," HISTORY ",{'Number':4,'Commit':'b','Restores':2}]}"
#define REMOVED          "{'State':'removed','Commit':'c'," KNOWN "}"

static struct project_checkout checkout(const char *commits, const char *branch)
{
    const struct strv list = words(commits);

    return (struct project_checkout){ .commit = cli_strdup(list.n > 0 ? list.v[0] : ""),
                                      .branch = cli_strdup(branch),
                                      .commits = list };
}

static void only_an_older_commit_is_older(void **)
{
    static const struct {
        const char *name, *record, *commits;
        bool is_older;
        enum ancestry_answer git;
    } rows[] = {
        { "a first deploy", nullptr, "a", false, ANCESTRY_UNKNOWN },
        { "no Git", RUNS_C, nullptr, false, ANCESTRY_UNKNOWN },
        { "the same commit, which was dirty", RUNS_C, "c b", false, ANCESTRY_UNKNOWN },
        { "a newer one", RUNS_C, "d c", false, ANCESTRY_UNKNOWN },
        { "a stale clone", RUNS_C, "b a", true, ANCESTRY_UNKNOWN },
        { "a commit that was never deployed", RUNS_C, "a", true, ANCESTRY_UNKNOWN },
        { "a branch that was deployed before", RUNS_C, "f a", false, ANCESTRY_UNKNOWN },
        { "an ancestor that only Git knows", RUNS_C, "x", true, ANCESTRY_OLDER },
        { "Git overrules the history", OF_2_0, "f a", false, ANCESTRY_NOT_OLDER },
        { "the running one after a withdrawal", WITHDRAWN_TO_B, "b", false, ANCESTRY_UNKNOWN },
        { "the withdrawn one", WITHDRAWN_TO_B, "c", false, ANCESTRY_UNKNOWN },
        { "an older one after a withdrawal", WITHDRAWN_TO_B, "a", true, ANCESTRY_UNKNOWN },
        { "the running one after a rollback", ROLLED_BACK_TO_B, "b", false, ANCESTRY_UNKNOWN },
        { "the one that was rolled back", ROLLED_BACK_TO_B, "c", false, ANCESTRY_UNKNOWN },
        { "an older one after a rollback", ROLLED_BACK_TO_B, "a", true, ANCESTRY_UNKNOWN },
        { "the history of 2.0", OF_2_0, "b", true, ANCESTRY_UNKNOWN },
        { "not in that history", OF_2_0, "d", false, ANCESTRY_UNKNOWN },
        { "rolled back by 2.0", OF_2_0_BACK_TO_B, "c", false, ANCESTRY_UNKNOWN },
        { "before that rollback", OF_2_0_BACK_TO_B, "f", true, ANCESTRY_UNKNOWN },
        { "a removed stack with data", REMOVED, "b a", true, ANCESTRY_UNKNOWN },
        { "its last commit", REMOVED, "c b", false, ANCESTRY_UNKNOWN },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        json_auto_t *record = quoted(rows[i].record);
        SW_CLEANUP(checkout_fini) struct project_checkout c = checkout(rows[i].commits, "");

        if (ancestry_is_older(record, &c, rows[i].git) != rows[i].is_older)
            fail_msg("%s", rows[i].name);
    }
}

static void shallow_checkouts_continue_the_known_commits(void **)
{
    static const struct {
        const char *name, *commits, *branch;
        int64_t time_s;
        bool is_shallow;
        const char *expected;
    } rows[] = {
        { "a full clone", "x", "main", 9, false, "['x']" },
        { "no Git", nullptr, "", 0, false, "['c','b','a']" },
        { "the next commit", "d c", "main", 9, true, "['d','c','b','a']" },
        { "the same", "c b", "main", 5, true, "['c','b','a']" },
        { "back", "b a", "main", 4, true, "['b','a']" },
        { "an amended commit", "x b", "main", 9, true, "['x','b','a']" },
        { "after several commits", "y x", "main", 9, true, "['y','x','c','b','a']" },
        { "likewise, detached", "y x", "", 9, true, "['y','x','c','b','a']" },
        { "another branch", "y x", "topic", 9, true, "['y','x']" },
        { "a late job that was not recognized", "y x", "main", 4, true, "['y','x']" },
    };
    json_auto_t *known = quoted("{'Commits':['c','b','a'],'Time':5,'Branch':'main'}");

    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        SW_CLEANUP(checkout_fini)
        struct project_checkout c = checkout(rows[i].commits, rows[i].branch);
        json_auto_t *next = nullptr;

        c.time_s = rows[i].time_s;
        c.is_shallow = rows[i].is_shallow;
        next = ancestry_remember(known, &c);
        assert_quoted(rows[i].name, json_incref(js_get(next, "Commits")), rows[i].expected);
    }
}

static void list_of_commits_stops_growing(void **)
{
    json_auto_t *known = nullptr;

    for (size_t i = 1; i <= 2 * CHECKOUT_COMMITS_MAX; i++) {
        SW_CLEANUP(sw_free_ptr) char *commits = cli_printf("%zu %zu", i, i - 1);
        SW_CLEANUP(checkout_fini) struct project_checkout c = checkout(commits, "");
        json_auto_t *before = known;

        c.is_shallow = true;
        known = ancestry_remember(before, &c);
    }
    assert_int_equal(js_len(known, "Commits"), CHECKOUT_COMMITS_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_an_older_commit_is_older),
        cmocka_unit_test(shallow_checkouts_continue_the_known_commits),
        cmocka_unit_test(list_of_commits_stops_growing),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
