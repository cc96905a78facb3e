/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/storage/backup/helper/diagnostics.h"
#include "common/base/macro.h"

static void add_failure(struct diagnostics *d, int pack)
{
    char line[200];

    diagnostics_add(d, line,
                    (size_t)snprintf(line, sizeof(line),
                                     "Load(<data/%d>, 9, 0) returned error, retrying after %zums: "
                                     "unexpected HTTP response (503)\n",
                                     pack, d->n_failed));
}

static void requests_that_fail_once_or_twice_do_not_count_as_retrying(void **state)
{
    struct diagnostics d = { 0 };

    (void)state;
    for (int i = 0; i < 1000; i++)
        add_failure(&d, i / 2);
    assert_false(d.retrying);
    for (int i = 0; i < 20; i++)
        add_failure(&d, 1000 + i % 5);
    assert_true(d.retrying);
}

static void the_code_tells_damage_from_a_failing_server(void **state)
{
    static const struct {
        const char *line;
        int code;
        bool permanent;
    } cases[] = {
        { "Fatal: cannot dump file: ReadFull(<data/12>): unexpected HTTP response (503)", -EIO,
          false },
        { "Fatal: unable to open config file: <config/> does not exist", -EIO, false },
        { "Fatal: cannot dump file: ReadFull(<data/12>): <data/12> does not exist", SW_E_CORRUPT,
          false },
        { "Fatal: decrypting blob 12 failed: ciphertext verification failed", SW_E_CORRUPT, false },
        { "Fatal: cannot dump file: id 12 not found in repository", SW_E_CORRUPT, false },
        { "Save(<data/12>) returned error, retrying after 1s: 507 Insufficient Storage (507)",
          -ENOSPC, true },
        { "Fatal: unable to save snapshot: write x: no space left on device", -ENOSPC, true },
        { "error: open /volumes/a/no space left: permission denied", -EIO, false },
        { "Remove(<snapshot/12>) failed: unexpected HTTP response (403): 403 Forbidden",
          SW_E_FORBIDDEN, true },
        { "Remove(<lock/12>) failed: client.RemoveObject: Access Denied.", -EIO, false },
        { "Save(<lock/12>) failed: unexpected HTTP response (403): 403 Forbidden", -EIO, false },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        struct diagnostics d = { 0 };
        struct sw_err err;

        diagnostics_add(&d, cases[i].line, strlen(cases[i].line));
        assert_int_equal(diagnostics_error(&d, NULL, "failed", &err), cases[i].code);
        assert_int_equal(d.permanent, cases[i].permanent);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_that_fail_once_or_twice_do_not_count_as_retrying),
        cmocka_unit_test(the_code_tells_damage_from_a_failing_server),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
