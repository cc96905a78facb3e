/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "cli/base/text.h"
#include "cli/deploy/select/choices.h"
#include "cli/deploy/select/questions.h"
#include "common/base/macro.h"

static void nearest_option_decides_about_a_path(void **)
{
    static const struct {
        const char *upload, *no_upload, *path; /* below the untracked directory /p/v */
        enum choice expected;
    } cases[] = {
        { "", "", "/p/v", CHOICE_OPEN },
        { "/p/v", "", "/p/v", CHOICE_SEND },
        { "/p/vendor", "", "/p/v", CHOICE_OPEN },
        { "/p", "", "/p/v", CHOICE_SEND },
        { "", "/p/v", "/p/v", CHOICE_OMIT },
        { "", "/p", "/p/v", CHOICE_OPEN },
        { "/p", "/p/v", "/p/v", CHOICE_OMIT },
        { "/p/v", "/p/v", "/p/v", CHOICE_OMIT },
        { "/p/v/a", "", "/p/v", CHOICE_BY_ENTRY },
        { "/p/v/a", "", "/p/v/b", CHOICE_OPEN },
        { "/p/v/a", "/p/v", "/p/v", CHOICE_BY_ENTRY },
        { "/p/v/a", "/p/v", "/p/v/a", CHOICE_SEND },
        { "/p/v/a", "/p/v", "/p/v/b", CHOICE_OMIT },
        { "/p/v", "/p/v/a", "/p/v", CHOICE_BY_ENTRY },
        { "/p/v", "/p/v/a", "/p/v/a", CHOICE_OMIT },
        { "/p/v", "/p/v/a", "/p/v/b", CHOICE_SEND },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(choices_fini) struct deploy_choices c = { 0 };

        if (*cases[i].upload != '\0')
            strv_add(&c.upload, cases[i].upload);
        if (*cases[i].no_upload != '\0')
            strv_add(&c.no_upload, cases[i].no_upload);
        assert_int_equal(choice_by_path(&c, "/p/v", cases[i].path), cases[i].expected);
    }
}

static void pattern_holds_only_for_its_own_file(void **)
{
    SW_CLEANUP(choices_fini) struct deploy_choices c = { 0 };

    strv_add(&c.patterns, "logs/.gitignore:*");
    assert_int_equal(choice_for_untracked(&c, "/p/a", "logs/.gitignore:*"), CHOICE_OMIT);
    assert_int_equal(choice_for_untracked(&c, "/p/a", "keys/.gitignore:*"), CHOICE_OPEN);
    assert_int_equal(choice_for_untracked(&c, "/p/a", nullptr), CHOICE_OPEN);
    strv_add(&c.untracked, "/p/a");
    assert_int_equal(choice_for_untracked(&c, "/p/a/b", nullptr), CHOICE_OMIT);
    assert_int_equal(choice_for_untracked(&c, "/p/ab", nullptr), CHOICE_OPEN);
}

static void ask(struct questions *all, const char *path, const char *pattern, const char *line)
{
    questions_add(all,
                  (struct question){
                      .path = cli_strndup(path, strlen(path) - text_suffix(path, "/")),
                      .is_directory = text_suffix(path, "/"),
                      .pattern = pattern != nullptr ? cli_strdup(pattern) : nullptr,
                      .ignore_file = line != nullptr ? cli_strdup("/p/.dockerignore") : nullptr,
                      .ignore_line = line != nullptr ? cli_strdup(line) : nullptr });
}

/* Return: for sw_free(). */
static char *refusal(const struct questions *of_mounts, const struct questions *of_builds)
{
    struct deploy_refusals refusals = { 0 };
    const struct deploy_command c = { .cli = &(struct cli){ .program = "swarm" },
                                      .name = "deploy",
                                      .typed = &(struct args){ 0 },
                                      .refusals = &refusals };
    char *text;

    questions_refuse(&c, "/p", of_mounts, of_builds, &(struct strv){ 0 });
    assert_in_range(refusals.texts.n, 0, 1);
    text = strv_join(&refusals.texts, "");
    strv_fini(&refusals.texts);
    return text;
}

static void all_questions_are_one_refusal_with_a_line_for_each_pattern(void **)
{
    SW_CLEANUP(questions_fini) struct questions mounts = { 0 };
    SW_CLEANUP(questions_fini) struct questions builds = { 0 };
    SW_CLEANUP(sw_free_ptr) char *none = refusal(&mounts, &builds);
    SW_CLEANUP(sw_free_ptr) char *text = nullptr;

    assert_string_equal(none, "");
    ask(&mounts, "/p/my notes", nullptr, nullptr);
    ask(&mounts, "/p/vendor/", ".gitignore:/vendor", nullptr);
    ask(&builds, "/p/vendor/", ".gitignore:/vendor", "vendor");
    for (int name = 'a'; name <= 'e'; name++) {
        SW_CLEANUP(sw_free_ptr) char *path = cli_printf("/p/%c/c/", name);

        ask(&builds, path, ".gitignore:c/", "**/c");
    }
    text = refusal(&mounts, &builds);
    assert_string_equal(
        text,
        "a mount or a build would take paths that Git does not track:\n"
        "    ./my notes\n"
        "    ./vendor/\n"
        "    ./a/c/, ./b/c/, ./c/c/ and 2 more like them\n"
        "  To leave them out: swarm deploy --no-upload './my notes' --no-upload ./vendor "
        "--no-upload ./a/c --no-upload ./b/c --no-upload ./c/c\n"
        "  To send one, write --upload in place of its --no-upload, or add it to Git. The stack "
        "remembers both options.\n"
        "  To leave them out of the build, you can also append to ./.dockerignore:\n"
        "    **/c\n"
        "    vendor");
}

static void refusal_stays_short_and_has_no_command_that_would_be_incomplete(void **)
{
    SW_CLEANUP(questions_fini) struct questions mounts = { 0 };
    SW_CLEANUP(sw_free_ptr) char *text = nullptr;

    for (unsigned i = 0; i < 1000; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = cli_printf("/p/%u", i);

        ask(&mounts, path, nullptr, nullptr);
    }
    text = refusal(&mounts, &(struct questions){ 0 });
    assert_non_null(strstr(text, "    ./29\n    and 970 more\n"));
    assert_null(strstr(text, "swarm deploy"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nearest_option_decides_about_a_path),
        cmocka_unit_test(pattern_holds_only_for_its_own_file),
        cmocka_unit_test(all_questions_are_one_refusal_with_a_line_for_each_pattern),
        cmocka_unit_test(refusal_stays_short_and_has_no_command_that_would_be_incomplete),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
