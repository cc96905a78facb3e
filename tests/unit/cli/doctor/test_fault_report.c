/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/doctor/fault_report.h"
#include "cli/doctor/redact.h"
#include "common/base/macro.h"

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
static json_t *parse(const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *copy = cli_strdup(text);
    json_t *facts;

    for (char *c = copy; (c = strchr(c, '\'')) != NULL;)
        *c = '"';
    facts = json_loads(copy, 0, NULL);
    assert_non_null(facts);
    return facts;
}

static json_t *report_of(const char *text)
{
    json_auto_t *facts = parse(text);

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

static void state_of_volumes_backups_addresses_and_https_is_kept(void **state)
{
    static const char *const members[] = {
        "'ReplicatedVolumes':[{'Name':'db','Epoch':3,'Primary':{'Hostname':'n1'}}]",
        "'ReplicatedVolumes':[{'Standby':{'Hostname':'n2'},'Degraded':'n2 is down'}]",
        "'Volumes':[{'Name':'db','Status':{'Role':'standby','Peer':'n1'}}]",
        "'VolumeMoves':[{'Stage':'copying','Target':{'Hostname':'n2'}}]",
        "'VolumeRestores':[{'Stage':'failed','Volumes':[{'Name':'db'}]}]",
        "'Backups':{'LastBackup':{'CreatedAt':'2026-01-02T03:04:05Z'}}",
        "'Restore':{'Held':['backups'],'Missing':[{'Name':'db'}]}",
        "'Addresses':[{'Address':'192.0.2.1','Holder':{'Hostname':'n1'}}]",
        "'HTTPS':{'Enabled':true,'Proxies':[{'State':'failed'}]}",
        "'Routes':[{'ServiceName':'web','Port':80,'Cause':'tasks'}]",
        "'Certificates':[{'NotAfter':'2026-01-02T03:04:05Z','Failures':2}]",
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(members); i++) {
        SW_CLEANUP(sw_free_ptr) char *text = cli_printf("{%s}", members[i]);
        json_auto_t *facts = parse(text);
        json_auto_t *report = report_of(text);
        const char *name = json_object_iter_key(json_object_iter(facts));

        if (!json_equal(js_get(report, name), js_get(facts, name)))
            fail_msg("%s differs in the report", name);
    }
}

/* Each @ is replaced by a credential: in messages, in settings, and in fields that the API might
 * gain. */
static void credentials_are_left_out(void **state)
{
    static const char *const credentials[] = {
        "AKIAIOSFODNN7EXAMPLE",                     /* S3 access key ID */
        "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", /* S3 secret key */
        "SWMKEY-1-cGFzc3dvcmQgb2YgdGhlIHRlc3Q",     /* repository password */
        "Xq7example_token-0123456789abcdefghijklm", /* DNS API token */
        "0123456789abcdef0123456789abcdef",         /* DRBD shared secret */
    };
    static const char facts[] =
        "{'Nodes':[{'Selected':true,'Facts':{'Details':{'Log':["
        "'drbdsetup --shared-secret=@','secret=@ error=@','Authorization: Bearer @']}}}],"
        "'ReplicatedVolumes':[{'Secret':'@','Unavailable':'@','Degraded':'@','MoveError':'@',"
        "'Primary':{'Secret':'@','Error':'@'},'Standby':{'Error':'--shared-secret=@'}}],"
        "'Volumes':[{'Status':{'Secret':'@'}}],"
        "'VolumeMoves':[{'Error':'@','Progress':{'Waiting':'@'}}],"
        "'VolumeRestores':[{'Requested':['@'],'Backup':'@','Notes':['@'],'Error':'@'}],"
        "'Backups':{'Repository':'rest:https://host/@','Variables':{'RESTIC_PASSWORD':'@'},"
        "'Problem':'invalid key @','Volumes':[{'Error':'@','Excluded':'@'}]},"
        "'Restore':{'Problem':'@','Missing':[{'Reason':'@'}]},"
        "'Addresses':[{'Constraints':['@'],'Problem':'@','Failures':[{'Error':'@'}]}],"
        "'HTTPS':{'ACME':{'URL':'@','EABKeyID':'@','DNS':'cloudflare:@'},'Directory':'@',"
        "'Warnings':['@'],'Proxies':[{'State':'failed','Error':'@'}]},"
        "'Routes':[{'Name':'@','Label':'@','Redirect':'@','Problem':'@'}],"
        "'Certificates':[{'Name':'@','LastError':'invalid token @','Problem':'@'}],"
        "'Problems':{'Problems':[{'Kind':'certificate-failing','Name':'@','Detail':'@','Summary':'@"
        "'},"
        "{'Kind':'new','Summary':'@','Remedy':'@','Command':'@'}]},"
        "'Errors':{'Backups':'@'}}";

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(credentials); i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf input = SW_BUF_INIT;
        SW_CLEANUP(sw_free_ptr) char *text = NULL;
        json_auto_t *report = NULL;

        for (const char *c = facts; *c != '\0'; c++) {
            if (*c == '@')
                sw_buf_puts(&input, credentials[i]);
            else
                sw_buf_putc(&input, *c);
        }
        report = report_of(sw_buf_str(&input));
        text = json_dumps(report, JSON_COMPACT);
        assert_null(strstr(text, credentials[i]));
        assert_string_equal(js_str(report, "Backups.Problem"), "invalid key ***");
    }
}

static void problems_show_neither_labels_nor_names_of_hosts_and_webhooks(void **state)
{
    json_auto_t *report = report_of(
        "{'Services':[{'Spec':{'Name':'shop'}}],'Problems':{'Problems':["
        "{'Kind':'crash-loop','Name':'shop','Detail':'service failed','Command':'service shop'},"
        "{'Kind':'certificate-failing','Object':'host','Name':'web','Detail':'timeout'},"
        "{'Kind':'webhook-failing','Object':'webhook','Name':'log','Detail':'also "
        "web'}],'Pending':["
        "{'Kind':'node-left','Detail':'lacks the labels node=1'}]}}");
    static const char *const details[] = { "shop: service failed", "timeout", "", "" };

    (void)state;
    assert_int_equal(js_len(report, "Doctor.Findings"), SW_ARRAY_LEN(details));
    for (size_t i = 0; i < SW_ARRAY_LEN(details); i++)
        assert_string_equal(js_str(json_array_get(js_get(report, "Doctor.Findings"), i), "Detail"),
                            details[i]);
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
        cmocka_unit_test(state_of_volumes_backups_addresses_and_https_is_kept),
        cmocka_unit_test(credentials_are_left_out),
        cmocka_unit_test(problems_show_neither_labels_nor_names_of_hosts_and_webhooks),
        cmocka_unit_test(nodes_without_a_log_are_named),
    };

    js_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
