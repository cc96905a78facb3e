/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "common/conf/program.h"

struct options {
    const char *config;
    const char *dir;
    int64_t port;
    int64_t level;
};

static const char *const levels[] = { "debug", "info", NULL };

static const struct sw_opt rows[] = {
    { .name = "config",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, config),
      .def = "/nonexistent/x.conf",
      .help = "File" },
    { .name = "state-dir",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, dir),
      .def = "/var/x",
      .help = "Where state is kept" },
    { .name = "port",
      .type = SW_OPT_INT,
      .at = offsetof(struct options, port),
      .def = "2377",
      .min = 1,
      .max = 65535,
      .help = "Port" },
    { .name = "log-level",
      .type = SW_OPT_CHOICE,
      .at = offsetof(struct options, level),
      .def = "info",
      .choices = levels,
      .help = "How much to say" },
};

static const struct sw_conf conf = { .program = "x",
                                     .usage = "[OPTIONS]",
                                     .rows = rows,
                                     .n_rows = SW_ARRAY_LEN(rows),
                                     .env_prefix = "X_" };

static struct options o;
static struct sw_err err;
static char text[512];

static int load(const char *file, char *const *env, const char *word)
{
    char first[] = "x";
    static char second[64];
    char *argv[] = { first, word != NULL ? second : NULL, NULL };
    struct sw_conf_sources from = { .file_name = "/etc/x.conf", .env = env };

    (void)snprintf(second, sizeof(second), "%s", word != NULL ? word : "");
    if (file != NULL) {
        (void)snprintf(text, sizeof(text), "%s", file);
        from.file_text = text;
    }
    return sw_conf_load(&conf, &from, word != NULL ? 2 : 1, argv, &o, NULL, &err);
}

static void a_file_is_lines_of_names_and_values(void **state)
{
    (void)state;
    assert_int_equal(
        load("# a comment\n\n  port = 80 \nstate-dir=\"/a b\"\nlog-level = debug", NULL, NULL), 0);
    assert_int_equal(o.port, 80);
    assert_string_equal(o.dir, "/a b");
    assert_int_equal(o.level, 0);
}

static void values_may_have_quotes_and_comments(void **state)
{
    static const struct {
        const char *file, *dir;
    } good[] = {
        { "state-dir = ''", "" },
        { "state-dir = \"\" # nowhere", "" },
        { "state-dir = '/a b' # mine", "/a b" },
        { "state-dir\t=\t/a\t# mine", "/a" },
        { "state-dir=/a#b", "/a#b" }, /* "#" without a blank before it */
        { "state-dir = '/a # b'", "/a # b" },
        { "state-dir = # nothing", "" },
        { "state-dir = \"say \"a\"\"", "say \"a\"" },
        { "STATE_DIR = /A", "/A" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(good); i++) {
        assert_int_equal(load(good[i].file, NULL, NULL), 0);
        assert_string_equal(o.dir, good[i].dir);
    }
    assert_int_equal(load("log-level = 'DEBUG'\n", NULL, NULL), 0);
    assert_int_equal(o.level, 0);
}

static void later_sources_win(void **state)
{
    char e1[] = "X_PORT=81";
    char e2[] = "X_STATE_DIR=/env";
    char e3[] = "X_PORTX=5";
    char *env[] = { e3, e1, e2, NULL };

    (void)state;
    assert_int_equal(load("port = 80\nlog-level = debug\n", env, "--port=82"), 0);
    assert_int_equal(o.port, 82);
    assert_string_equal(o.dir, "/env");
    assert_int_equal(o.level, 0);
    assert_int_equal(load("port = 80\n", env, NULL), 0);
    assert_int_equal(o.port, 81);
    assert_int_equal(load("port = 80\n", NULL, NULL), 0);
    assert_int_equal(o.port, 80);
    assert_int_equal(load(NULL, NULL, NULL), 0);
    assert_int_equal(o.port, 2377);
}

static void mistakes_name_line_or_variable_and_value(void **state)
{
    static const struct {
        const char *file;
        const char *message;
    } bad[] = {
        { "\n#\nport = 70000\n", "/etc/x.conf:3: port: 70000 is not between 1 and 65535" },
        { "log-level = loud", "/etc/x.conf:1: log-level: \"loud\" is none of debug, info" },
        { "prot = 3", "/etc/x.conf:1: unknown option \"prot\"" },
        { "port", "/etc/x.conf:1: \"port\" is not of the form name = value" },
        { "port =", "/etc/x.conf:1: port: \"\" is not a whole number" },
        { "state-dir = 'a", "/etc/x.conf:1: state-dir: the quote is never closed" },
        { "state-dir = /M\xfcll",
          "/etc/x.conf:1: not UTF-8 (an older code page?): save the file as UTF-8" },
    };
    char e[] = "X_LOG_LEVEL=loud";
    char *env[] = { e, NULL };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(bad); i++) {
        assert_int_equal(load(bad[i].file, NULL, NULL), SW_E_INVALID);
        assert_string_equal(err.msg, bad[i].message);
    }
    assert_int_equal(load(NULL, env, NULL), SW_E_INVALID);
    assert_string_equal(err.msg, "X_LOG_LEVEL: \"loud\" is none of debug, info");
}

/* Runs sw_conf_program() with the words. Return: -1 to go on, else the exit status. */
static int program(char *first, char *second)
{
    char name[] = "x";
    char *argv[] = { name, first, second, NULL };
    int argc = first == NULL ? 1 : second == NULL ? 2 : 3;
    int status = -1;

    return sw_conf_program(&conf, "9", argc, argv, &o, &status) ? -1 : status;
}

static void the_file_that_was_named_must_be_there(void **state)
{
    char path[] = "/tmp/test_conf_XXXXXX";
    char option[] = "--config";
    char missing[] = "/nonexistent/y.conf";
    char folder[] = "/tmp";
    int fd = mkstemp(path);

    (void)state;
    assert_true(fd >= 0);
    assert_int_equal(write(fd, "port = 99\n", 10), 10);
    assert_int_equal(close(fd), 0);
    assert_int_equal(program(NULL, NULL), -1); /* the default may be absent */
    assert_int_equal(o.port, 2377);
    assert_int_equal(program(option, path), -1);
    assert_int_equal(o.port, 99);
    assert_int_equal(setenv("X_CONFIG", path, 1), 0);
    assert_int_equal(program(NULL, NULL), -1);
    assert_int_equal(o.port, 99);
    assert_int_equal(unsetenv("X_CONFIG"), 0);
    assert_int_equal(program(option, missing), SW_CONF_EXIT_USAGE);
    assert_int_equal(program(option, folder), SW_CONF_EXIT_USAGE);
    assert_int_equal(unlink(path), 0);
}

static void write_file(const char *path, const void *bytes, size_t n)
{
    FILE *f = fopen(path, "w");

    assert_non_null(f);
    assert_int_equal(fwrite(bytes, 1, n, f), n);
    assert_int_equal(fclose(f), 0);
}

static void file_may_have_a_bom_but_no_zero_byte_or_no_break_space(void **state)
{
    static const char marked[] = "\xef\xbb\xbfport = 98\r\n";
    static const char pasted[] = "state-dir = /a\u00a0\n";
    static const char binary[] = "port = 1\n\0";
    char path[] = "/tmp/test_conf_XXXXXX";
    char option[] = "--config";
    int fd = mkstemp(path);

    (void)state;
    assert_true(fd >= 0);
    assert_int_equal(close(fd), 0);
    write_file(path, marked, sizeof(marked) - 1);
    assert_int_equal(program(option, path), -1);
    assert_int_equal(o.port, 98);
    write_file(path, pasted, sizeof(pasted) - 1);
    assert_int_equal(program(option, path), SW_CONF_EXIT_USAGE);
    write_file(path, binary, sizeof(binary) - 1);
    assert_int_equal(program(option, path), SW_CONF_EXIT_USAGE);
    assert_int_equal(unlink(path), 0);
}

static void help_version_and_plain_words_end_it(void **state)
{
    char help[] = "--help";
    char version[] = "--version";
    char word[] = "word";

    (void)state;
    assert_int_equal(program(help, NULL), 0);
    assert_int_equal(program(version, NULL), 0);
    assert_int_equal(program(word, NULL), SW_CONF_EXIT_USAGE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_is_lines_of_names_and_values),
        cmocka_unit_test(values_may_have_quotes_and_comments),
        cmocka_unit_test(later_sources_win),
        cmocka_unit_test(mistakes_name_line_or_variable_and_value),
        cmocka_unit_test(the_file_that_was_named_must_be_there),
        cmocka_unit_test(file_may_have_a_bom_but_no_zero_byte_or_no_break_space),
        cmocka_unit_test(help_version_and_plain_words_end_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
