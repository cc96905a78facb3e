/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/daemon/dockerd/settings.h"
#include "common/base/buf.h"

static void take(void *arg, const struct dockerd_setting *s)
{
    for (size_t i = 0; i < s->words.n; i += 2)
        sw_buf_printf(arg, "--%s %s%s", s->words.v[i], s->words.v[i + 1],
                      i + 2 < s->words.n ? " " : ";");
}

static void leave(void *arg, const char *key, const char *why)
{
    (void)why;
    sw_buf_printf(arg, "not %s;", key);
}

/* In @file, ' stands for ". */
static void reads_as(const char *file, const char *expected)
{
    struct sw_buf text = SW_BUF_INIT, result = SW_BUF_INIT;
    const struct dockerd_reader reader = { take, leave, &result };
    struct sw_err err;

    for (const char *c = file; *c != '\0'; c++)
        sw_buf_putc(&text, *c == '\'' ? '"' : *c);
    if (dockerd_settings_read(sw_buf_str(&text), &reader, &err) < 0)
        sw_buf_puts(&result, err.msg);
    assert_string_equal(sw_buf_str(&result), expected);
    sw_buf_fini(&text);
    sw_buf_fini(&result);
}

static void keys_become_options(void **state)
{
    (void)state;
    reads_as("{'mtu': 1400, 'dns': ['a', 'b']}", "--dns a --dns b;--mtu 1400;");
    reads_as("{'default-ulimits': {'core': {'Soft': 0, 'hard': -1}}}",
             "--default-ulimit core=0:-1;");
    reads_as("{'builder': {'gc': {'defaultKeepStorage': '2GB'}}}", "--build-cache 2GB;");
}

static void related_keys_are_applied_together_or_not_at_all(void **state)
{
    (void)state;
    reads_as("{'log-opts': {'max-file': 3}, 'log-driver': 'local'}",
             "--log-driver local --log-opt max-file=3;");
    reads_as("{'hosts': ['fd://', 'tcp://:1'], 'tls': true, 'tlsverify': true}",
             "--host tcp://:1 --tlsverify true;");
    reads_as("{'hosts': ['tcp://:1'], 'tlsverify': [true]}", "not tlsverify;");
}

static void only_keys_that_cannot_be_honored_are_reported(void **state)
{
    (void)state;
    reads_as("{'icc': true, 'data-root': '', 'runtimes': {}, 'debug': false}", "");
    reads_as("{'icc': false, 'new': 1, 'dns': 'a'}", "not dns;not icc;not new;");
}

static void syntax_error_reports_its_line(void **state)
{
    (void)state;
    reads_as(" \n", "");
    reads_as("[]", "line 1: '{' expected");
    reads_as("{'mtu': 1400,\n}", "line 2: string or '}' expected near '}'");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_become_options),
        cmocka_unit_test(related_keys_are_applied_together_or_not_at_all),
        cmocka_unit_test(only_keys_that_cannot_be_honored_are_reported),
        cmocka_unit_test(syntax_error_reports_its_line),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
