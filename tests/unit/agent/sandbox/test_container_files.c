/* SPDX-License-Identifier: Apache-2.0
 * test_container_files.c - in-memory files (secrets and configs) are visible only in the
 * container. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "tests/unit/agent/sandbox/box.h"

#define SECRET "perplexing-walrus"

static const struct container_file files[] = {
    { .target = "/run/secrets/password", .data = SECRET, .len = 17, .mode = 0444 },
    { .target = "/etc/app/app.conf", .data = "a\0b", .len = 3, .uid = 33, .gid = 44, .mode = 0440 },
    { .target = "/empty", .data = NULL, .len = 0, .mode = 0400 },
};

static void files_in_memory_have_contents_owner_and_mode(void **state)
{
    struct box *b = box_needed(state);
    struct container_spec spec;
    const char *argv[4];

    box_sh(b, &spec, argv,
           "cat /run/secrets/password; echo; wc -c < /etc/app/app.conf; "
           "stat -c '%u:%g %a %s' /run/secrets/password /etc/app/app.conf /empty; "
           "ls /run/secrets; echo x > /run/secrets/password; rm /run/secrets/password; true");
    spec.files = files;
    spec.files_len = SW_ARRAY_LEN(files);
    assert_int_equal(box_run(b, &spec), 0);
    assert_string_equal(sw_buf_str(&b->out),
                        SECRET "\n3\n0:0 444 17\n33:44 440 3\n0:0 400 0\npassword\n");
    assert_non_null(strstr(sw_buf_str(&b->errout), "Read-only file system"));
}

static void files_in_memory_are_not_visible_on_the_host(void **state)
{
    struct box *b = box_needed(state);
    struct container_spec spec;
    const char *argv[4];
    char command[256];

    box_sh(b, &spec, argv, "grep -q perplexing /run/secrets/password && sleep 100");
    spec.files = files;
    spec.files_len = SW_ARRAY_LEN(files);
    box_start(b, &spec);
    (void)snprintf(command, sizeof(command), "grep -rq '%s' %s", SECRET, b->dir);
    assert_int_not_equal(system(command), 0);
    (void)snprintf(command, sizeof(command), "grep -q '%s' /proc/self/mountinfo", b->id);
    assert_int_not_equal(system(command), 0); /* nothing is mounted on the host either */
    assert_int_equal(container_stop(b->c, 0, 0, &b->err), 0);
    assert_true(box_until(b, &b->exited));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOX_CASE(files_in_memory_have_contents_owner_and_mode),
        BOX_CASE(files_in_memory_are_not_visible_on_the_host),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
