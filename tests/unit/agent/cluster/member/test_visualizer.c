/* SPDX-License-Identifier: Apache-2.0
 * Tests for the visualizer's options, and for password files as different editors save them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/cluster/member/visualizer.h"
#include "proto/pb.h"

static struct sw_err err;

/* Return: the password read from a file with these bytes, or the error message. */
static const char *saved(const char *bytes, size_t len)
{
    char path[] = "/tmp/swarm-page-XXXXXX";
    Swarm__V1__VisualizerSetup *s = NULL;
    int fd = mkstemp(path);

    assert_int_equal(write(fd, bytes, len), len);
    close(fd);
    if (visualizer_setup_new(&s, &(struct visualizer_options){ .password_file = path }, &err) == 0)
        (void)snprintf(err.msg, sizeof(err.msg), "%s", s->password);
    unlink(path);
    pb_free(s);
    return err.msg;
}

#define SAVED(text) saved(text, sizeof(text) - 1)

static void password_ignores_bom_line_ends_and_comments(void **state)
{
    (void)state;
    assert_string_equal(SAVED("pass #word"), "pass #word");
    assert_string_equal(SAVED("#password\n"), "#password");
    assert_string_equal(SAVED("# the page\r\npassword\r\n #before\r\n"), "password");
    assert_string_equal(SAVED("\xef\xbb\xbf\r\n password \r\n\r\n"), "password");
}

static void invalid_password_file_is_an_error(void **state)
{
    Swarm__V1__VisualizerSetup *s = NULL;

    (void)state;
    assert_non_null(strstr(SAVED(""), "8 to 256"));
    assert_non_null(strstr(SAVED("short\n"), "8 to 256"));
    assert_non_null(strstr(SAVED("the page\npassword\n"), "line 2: only the password"));
    assert_non_null(strstr(SAVED("# the page\n#password\n"), "only comments"));
    assert_non_null(strstr(SAVED("passw\xf6rd\n"), "line 1: not UTF-8"));
    assert_non_null(strstr(SAVED("\xff\xfep\0w\0"), "line 1: unexpected zero byte"));
    assert_non_null(strstr(SAVED("password\u00a0\n"), "line 1: found a no-break"));
    assert_true(visualizer_setup_new(
                    &s, &(struct visualizer_options){ .password_file = "/no/such" }, &err) < 0);
    assert_string_equal(err.msg, "--visualizer-password-file /no/such: no such file");
}

static void host_names_may_have_ports_and_commas_but_no_scheme(void **state)
{
    const char *hosts[] = { "a.example:8080, b.example", "*", "https://c.example/" };
    struct visualizer_options o = { .hosts = hosts, .n_hosts = 2 };
    Swarm__V1__VisualizerSetup *s = NULL;

    (void)state;
    assert_int_equal(visualizer_setup_new(&s, &o, &err), 0);
    assert_int_equal(s->n_hosts, 3);
    assert_string_equal(s->hosts[0], "a.example");
    assert_string_equal(s->hosts[1], "b.example");
    pb_free(s);
    o.n_hosts = 3;
    assert_int_equal(visualizer_setup_new(&s, &o, &err), SW_E_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(password_ignores_bom_line_ends_and_comments),
        cmocka_unit_test(invalid_password_file_is_an_error),
        cmocka_unit_test(host_names_may_have_ports_and_commas_but_no_scheme),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
