/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "common/conf/man.h"

struct options {
    const char *dir;
    const char *config;
    bool all;
    bool secret;
};

static const struct sw_opt rows[] = {
    { .name = "state-dir",
      .letter = 's',
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, dir),
      .arg = "DIR",
      .def = "/var/x",
      .help = ".hidden too, 'a\\b'" },
    { .name = "all", .at = offsetof(struct options, all), .help = "Everything" },
    { .name = "secret",
      .at = offsetof(struct options, secret),
      .help = "Not told",
      .hidden = true },
    { .name = "config",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, config),
      .arg = "FILE",
      .def = "/etc/x/x.conf",
      .help = "The file" },
};

static const struct sw_conf conf = { .program = "x-d",
                                     .usage = "[OPTIONS]",
                                     .summary = "Does x: and more.",
                                     .rows = rows,
                                     .n_rows = SW_ARRAY_LEN(rows) };

static void man_page_lists_visible_options_with_escaped_text(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;

    (void)state;
    sw_conf_man(&conf, "1.2", &out);
    assert_string_equal(
        sw_buf_str(&out),
        ".TH \"X-D\" 8 \"\" \"swarm 1.2\" \"swarm\"\n.SH NAME\nx\\-d \\- Does x\n"
        ".SH SYNOPSIS\n.B x\\-d\n[OPTIONS]\n.SH DESCRIPTION\nDoes x: and more.\n.SH OPTIONS\n"
        ".TP\n\\fB\\-s\\fR, \\fB\\-\\-state\\-dir\\fR \\fIDIR\\fR\n"
        "\\&.hidden too, \\(aqa\\eb\\(aq (default \"/var/x\")\n"
        ".TP\n\\fB\\-\\-all\\fR\nEverything\n"
        ".TP\n\\fB\\-\\-config\\fR \\fIFILE\\fR\nThe file (default \"/etc/x/x.conf\")\n"
        ".SH FILES\n.TP\n.I /etc/x/x.conf\nOptions, one per line: name = value.\n"
        ".SH SEE ALSO\n.BR swarm (1),\n.BR swarmd (8),\n.BR swarmd.conf (5),\n"
        ".BR swarm\\-manager (8),\n.BR swarm\\-netd (8)\n");
}

static void conf_page_shows_options_in_file_syntax(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;

    (void)state;
    sw_conf_man_file(&conf, "1.2", &out);
    assert_non_null(strstr(sw_buf_str(&out), ".TH \"X.CONF\" 5 "));
    assert_non_null(strstr(sw_buf_str(&out), ".TP\n\\fBstate\\-dir\\fR = \\fIDIR\\fR\n"));
    assert_non_null(strstr(sw_buf_str(&out), ".TP\n\\fBall\\fR = \\fItrue\\fR\nEverything\n"));
    assert_null(strstr(sw_buf_str(&out), "The file"));
}

static void help_option_selects_the_man_page(void **state)
{
    char *man[] = { (char[]){ "x" }, (char[]){ "--help=man" }, NULL };
    char *file[] = { (char[]){ "x" }, (char[]){ "--help=conf" }, NULL };
    struct options o;
    struct sw_err err;

    (void)state;
    assert_int_equal(sw_conf_load(&conf, &(struct sw_conf_sources){ 0 }, 2, man, &o, NULL, &err),
                     SW_CONF_MAN);
    assert_int_equal(sw_conf_load(&conf, &(struct sw_conf_sources){ 0 }, 2, file, &o, NULL, &err),
                     SW_CONF_MAN_FILE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(man_page_lists_visible_options_with_escaped_text),
        cmocka_unit_test(conf_page_shows_options_in_file_syntax),
        cmocka_unit_test(help_option_selects_the_man_page),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
