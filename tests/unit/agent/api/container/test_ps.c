/* SPDX-License-Identifier: Apache-2.0
 * docker top: the output matches ps(1), for a fake /proc that the test writes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/api/container/ps.h"
#include "agent/image/disk.h"
#include "common/base/macro.h"

static char dir[] = "/tmp/swarm-test-ps-XXXXXX";

static void put(const char *name, const char *text, size_t len)
{
    char path[128];
    FILE *f;

    (void)snprintf(path, sizeof(path), "%s/%s", dir, name);
    f = fopen(path, "w");
    assert_non_null(f);
    assert_int_equal(fwrite(text, 1, len, f), len);
    assert_int_equal(fclose(f), 0);
}

#define PUT(name, text) put(name, text, sizeof(text) - 1)

static int setup(void **state)
{
    char path[128];

    (void)state;
    assert_non_null(mkdtemp(dir));
    (void)snprintf(path, sizeof(path), "%s/7", dir);
    assert_int_equal(mkdir(path, 0755), 0);
    PUT("passwd", "root:x:0:0::/:/bin/sh\nlong-named:x:33:33::/:/bin/sh\n");
    /* started 100 s after boot, has used 25 s of CPU time, has a terminal */
    PUT("7/stat", "7 (a ) b) S 1 7 7 34817 7 4194560 1 0 0 0 1500 1000 0 0 20 0 3 0 10000 8192000 "
                  "250 0 0");
    PUT("7/status", "Name:\ta\nUid:\t0\t33\t0\t0\nGid:\t0\t34\t0\t0\nVmLck:\t       0 kB\n");
    PUT("7/cmdline", "sh\0-c\0echo \"\xff\"\0");
    return 0;
}

static int teardown(void **state)
{
    struct sw_err err;

    (void)state;
    return disk_remove_tree(dir, &err);
}

/* @want: separated by '|' */
static void shows(const char *args, const char *titles, const char *want)
{
    char passwd[64];
    struct ps_world w = { .proc = dir,
                          .passwd = passwd,
                          .now_s = 1700000000, /* 2023-11-14 22:13:20 UTC */
                          .up_s = 1100,
                          .memory_kib = 10000,
                          .ticks = 100 };
    const char *const expected[] = { titles, want };
    struct ps_format f;
    struct sw_err err;
    json_t *lists[2];

    (void)snprintf(passwd, sizeof(passwd), "%s/passwd", dir);
    assert_int_equal(ps_parse(&f, args, &err), 0);
    lists[0] = ps_titles(&f);
    lists[1] = ps_row(&f, &w, 7);
    assert_null(ps_row(&f, &w, 8));
    for (int i = 0; i < 2; i++) {
        char text[512] = "";
        const json_t *s;
        size_t k;

        json_array_foreach(lists[i], k, s)
        {
            strcat(text, k > 0 ? "|" : "");
            strcat(text, json_string_value(s));
        }
        assert_string_equal(text, expected[i]);
        json_decref(lists[i]);
    }
}

static void output_matches_ps(void **state)
{
    (void)state;
    assert_int_equal(setenv("TZ", "UTC", 1), 0);
    /* 2.5 % of 1000 s; it began at 21:56:40 */
    shows(NULL, "UID|PID|PPID|C|STIME|TTY|TIME|CMD",
          "long-na+|7|1|2|21:56|pts/1|00:00:25|sh -c echo \"?\"");
    shows("aux", "USER|PID|%CPU|%MEM|VSZ|RSS|TTY|STAT|START|TIME|COMMAND",
          "long-na+|7|2.5|10.0|8000|1000|pts/1|Ssl+|21:56|0:25|sh -c echo \"?\"");
    shows("-o pid,args", "PID|COMMAND", "7|sh -c echo \"?\"");
    shows("-eo pid,uid,comm,etime", "PID|UID|COMMAND|ELAPSED", "7|33|a ) b|16:40");
    shows("-e", "PID|TTY|TIME|CMD", "7|pts/1|00:00:25|a ) b");
}

static void unsupported_options_and_columns_are_refused_by_name(void **state)
{
    static const struct {
        const char *args, *text;
    } cases[] = {
        { "-o pid,label", "ps: column \"label\" is not supported by swarmd" },
        { "-l", "ps: option \"l\" of \"-l\" is not supported by swarmd" },
        { "--sort=pid", "ps: option \"-\" of \"--sort=pid\" is not supported by swarmd" },
        { "-o", "ps: a list of columns must follow -o" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        struct ps_format f;
        struct sw_err err;

        assert_int_equal(ps_parse(&f, cases[i].args, &err), SW_E_INVALID);
        assert_string_equal(err.msg, cases[i].text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(output_matches_ps),
        cmocka_unit_test(unsupported_options_and_columns_are_refused_by_name),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
