/* SPDX-License-Identifier: Apache-2.0
 * When a process is ended for lack of progress. A function takes the place of restic, and /proc that of a
 * full file system, because it has no free block. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/storage/backup/helper/child.h"
#include "agent/storage/backup/helper/restic.h"
#include "common/backup/key.h"
#include "common/base/time.h"

#define FULL "/proc"

static struct sw_err err;

static int hang(struct operation *op, void *data, struct sw_err *failure)
{
    (void)op;
    (void)data;
    (void)failure;
    return pause();
}

/* For longer than the timeouts of the tests, and than the time after which a deadlock is assumed. */
static int compute(struct operation *op, void *data, struct sw_err *failure)
{
    const int64_t end_ns = sw_mono_ns() + 3 * SW_NS_PER_S;

    (void)op;
    (void)data;
    (void)failure;
    while (sw_mono_ns() < end_ns)
        continue;
    return 0;
}

int __wrap_jail_exec(const struct operation *op, const struct jail_files *files,
                     const char *const *args, pid_t parent, struct sw_err *failure);
int __wrap_jail_exec(const struct operation *op, const struct jail_files *files,
                     const char *const *args, pid_t parent, struct sw_err *failure)
{
    (void)op;
    (void)files;
    (void)parent;
    _exit((strcmp(args[1], "hang") == 0 ? hang : compute)(NULL, NULL, failure));
}

static int run_restic(const char *repository, const char *command, const char *behaviour,
                      int timeout_s)
{
    json_auto_t *key = json_pack("{s:s}", BACKUP_KEY_REPOSITORY, repository);
    struct operation op = {
        .key = key, .writes = true, .output_fd = -1, .timeout_ns = timeout_s * SW_NS_PER_S
    };

    return restic_run(&op, RESTIC_ARGS(command, behaviour), NULL, &err);
}

static void restic_that_hangs_in_a_full_directory_fails_with_the_cause(void **state)
{
    (void)state;
    assert_int_equal(run_restic(FULL, "backup", "hang", 20), -ENOSPC);
    assert_string_equal(err.msg, "restic backup failed: no space left on the device of /proc");
}

static void restic_that_hangs_in_a_directory_with_room_times_out(void **state)
{
    (void)state;
    assert_int_equal(run_restic("/tmp", "prune", "hang", 3), SW_E_DEADLINE);
}

static void restic_that_works_in_a_full_directory_is_not_ended(void **state)
{
    (void)state;
    assert_int_equal(run_restic(FULL, "backup", "compute", 20), 0);
}

static void child_is_ended_only_if_it_makes_no_progress(void **state)
{
    struct operation op = { .output_fd = -1, .timeout_ns = 2 * SW_NS_PER_S };
    struct child_options o = { .run = hang, .what = "list the files" };

    (void)state;
    assert_int_equal(child_run(&op, &o, &err), SW_E_DEADLINE);
    o.run = compute;
    assert_int_equal(child_run(&op, &o, &err), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(restic_that_hangs_in_a_full_directory_fails_with_the_cause),
        cmocka_unit_test(restic_that_hangs_in_a_directory_with_room_times_out),
        cmocka_unit_test(restic_that_works_in_a_full_directory_is_not_ended),
        cmocka_unit_test(child_is_ended_only_if_it_makes_no_progress),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
