/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/doctor/fault_report.h"
#include "cli/doctor/redact.h"

/* @expected: NULL if @text is to be kept */
static void check(const char *text, const char *expected)
{
    SW_CLEANUP(redactor_free_ptr) struct redactor *r = redactor_new();
    SW_CLEANUP(sw_free_ptr) char *got = NULL;

    redactor_allow(r, "shop_db");
    got = redact(r, text);
    assert_string_equal(got, expected != NULL ? expected : text);
}

static void own_messages_stay_readable(void **state)
{
    (void)state;
    check("2026-01-02T03:04:05.678+0000 swarmd[71]: swarmd: manager process started pid=1234567",
          NULL);
    check("can't start: 10.0.0.1:2377, [fd00::1]:2377 (7946/tcp): No route to host", NULL);
    check("container=0123456789ab volume=shop_db error=\"Permission denied\"", NULL);
    check("volume \"shop_db\" not found", NULL);
}

static void unknown_and_quoted_words_are_removed(void **state)
{
    (void)state;
    check("cannot open https://ann:secret@host/path: timeout", "cannot open ***: timeout");
    check("mount addr=10.0.0.1,password=secret failed", "mount addr=*** failed");
    check("password=secret PIN=1234 123456 0123456789abcdef failed", "*** failed");
    check("exec: \"open the secret\": not found", "exec: \"***\": not found");
    check("error=\"open 'secret' failed\"", "error=\"open '***' failed\"");
    check("the last probe exited with 1: secret 1234", "the last probe exited with 1: ***");
    check("the hook ended with status 1: secret 1234", "the hook ended with status 1: ***");
    check("the hook ended with signal 9: secret 1234", "the hook ended with signal 9: ***");
    check("the hook did not finish within 9 s: 1234", "the hook did not finish within 9 s: ***");
}

/* @text: JSON with single quotation marks */
static json_t *report_of(const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *copy = cli_strdup(text);
    json_auto_t *facts = NULL;

    for (char *c = copy; (c = strchr(c, '\'')) != NULL;)
        *c = '"';
    facts = json_loads(copy, 0, NULL);
    assert_non_null(facts);
    return fault_report_new(facts);
}

static void unlisted_fields_and_values_of_variables_are_left_out(void **state)
{
    json_auto_t *report =
        report_of("{'Tasks':[{'ID':'t','New':'x','Spec':{'Env':['A=secret','B=4711']},"
                  "'Status':{'Err':'invalid secret or 4711 at 4712'}}]}");
    SW_CLEANUP(sw_free_ptr) char *text = json_dumps(js_get(report, "Tasks"), JSON_COMPACT);

    (void)state;
    assert_string_equal(text,
                        "[{\"ID\":\"t\",\"Status\":{\"Err\":\"invalid *** or *** at 4712\"}}]");
}

static void nodes_without_a_log_are_named(void **state)
{
    static const char *const reasons[] = { "down", "version", "policy", "failed" };
    json_auto_t *report =
        report_of("{'Nodes':[{'ID':'down','Selected':true,'Reason':'disconnected'},"
                  "{'ID':'version','Selected':true,'Facts':{}},"
                  "{'ID':'policy','Selected':true,'Facts':{'Details':{'Restricted':true}}},"
                  "{'ID':'failed','Selected':true,'Reason':'failed'},{'ID':'other'},"
                  "{'ID':'complete','Selected':true,'Facts':{'Details':{'Log':['ready']}}}]}");

    (void)state;
    assert_int_equal(js_len(report, "Nodes"), 5);
    assert_int_equal(js_len(report, "Missing"), 4);
    for (size_t i = 0; i < 4; i++) {
        const json_t *missing = json_array_get(js_get(report, "Missing"), i);

        assert_string_equal(js_str(missing, "What"), reasons[i]);
        assert_non_null(strstr(js_str(missing, "Reason"), reasons[i]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(own_messages_stay_readable),
        cmocka_unit_test(unknown_and_quoted_words_are_removed),
        cmocka_unit_test(unlisted_fields_and_values_of_variables_are_left_out),
        cmocka_unit_test(nodes_without_a_log_are_named),
    };

    js_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
