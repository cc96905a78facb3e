/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/backup/files.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/json/member.h"

static void path_is_made_relative_and_cannot_leave_the_volume(void **state)
{
    static const char *const cases[][2] = {
        { "/a//b/./c/", "a/b/c" }, { "./", "" },   { "..a/...", "..a/..." },
        { "a/../b", NULL },        { "..", NULL },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(sw_free_ptr) char *clean = NULL;
        struct sw_err err;

        assert_int_equal(backup_path_clean(cases[i][0], &clean, &err),
                         cases[i][1] != NULL ? 0 : SW_E_INVALID);
        if (cases[i][1] != NULL)
            assert_string_equal(clean, cases[i][1]);
    }
}

static void list_takes_any_entry_and_says_when_it_is_full(void **state)
{
    const struct backup_file file = { .path = "a\xff", .mode = 0106741, .mtime_s = INT64_MAX };
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__BackupFiles *list = pb_new(&swarm__v1__backup_files__descriptor);
    json_auto_t *json = NULL;
    const json_t *first;

    (void)state;
    for (size_t i = 0; i < BACKUP_FILES_MAX; i++)
        assert_true(backup_files_add(list, &file));
    assert_false(list->truncated);
    assert_false(backup_files_add(list, &file));
    json = codec_write(&backup_files_codec, list);
    first = json_array_get(json_object_get(json, "Files"), 0);
    assert_string_equal(sw_json_text(first, "Path"), "a?");
    assert_string_equal(sw_json_text(first, "Mode"), "-rwsr-S--x");
    assert_true(json_is_true(json_object_get(json, "Truncated")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(path_is_made_relative_and_cannot_leave_the_volume),
        cmocka_unit_test(list_takes_any_entry_and_says_when_it_is_full),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
