/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/template.h"

static const char *label(const void *arg, const char *key, size_t n)
{
    return n == 3 && memcmp(key, "a.b", 3) == 0 ? arg : NULL;
}

#define VALUES                                                                                     \
    "sid", "web", "nid", "node1", "linux", "x86_64", "tid", "web.3.tid", "3", label, "blue"

static const struct sw_template values = { VALUES, NULL, NULL };

static void is(const char *text, const char *want)
{
    struct sw_err err = { 0 };
    char *got = NULL;

    if (sw_template_expand(text, &values, &got, &err) < 0)
        fail_msg("%s: %s", text, err.msg);
    assert_string_equal(got, want);
    sw_free(got);
}

static void placeholders_become_values(void **state)
{
    (void)state;
    is("plain", "plain");
    is("{{.Service.Name}}-{{ .Task.Slot }}", "web-3");
    is("{{.Node.Hostname}}/{{.Node.Platform.OS}}/{{.Node.Platform.Architecture}}",
       "node1/linux/x86_64");
    is("{{.Service.Labels.a.b}} {{index .Service.Labels \"a.b\"}}", "blue blue");
}

static void what_has_no_value_is_named(void **state)
{
    struct sw_err err = { 0 };
    char *got = NULL;

    (void)state;
    assert_int_equal(sw_template_expand("{{.Foo}}", &values, &got, &err), SW_E_INVALID);
    assert_string_equal(err.msg, "template \"{{.Foo}}\": no value for \".Foo\"");
    assert_int_equal(sw_template_expand("{{index .Service.Labels \"x\"}}", &values, &got, &err),
                     SW_E_INVALID);
    assert_int_equal(sw_template_expand("a{{.Node.ID", &values, &got, &err), SW_E_INVALID);
    assert_null(got);
}

static struct sw_template_data call(const void *arg, const char *function, const char *name,
                                    size_t n)
{
    if (strcmp(function, arg) != 0 || n != 1 || name[0] != 'k')
        return (struct sw_template_data){ NULL, 0 };
    return (struct sw_template_data){ "a\0b", 3 };
}

static void contents_may_have_any_bytes_and_call_functions(void **state)
{
    static const char text[] = "\0{{ secret \"k\" }}-{{.Task.Slot}}";
    const struct sw_template t = { VALUES, call, "secret" };
    struct sw_err err = { 0 };
    char out[8];
    size_t n = 0;

    (void)state;
    assert_int_equal(sw_template_fill(text, sizeof(text) - 1, &t, NULL, &n, &err), 0);
    assert_int_equal(n, 6);
    assert_int_equal(sw_template_fill(text, sizeof(text) - 1, &t, out, &n, &err), 0);
    assert_memory_equal(out, "\0a\0b-3", 6);
}

static void error_does_not_reveal_the_contents(void **state)
{
    static const char text[] = "hidden {{ env \"k\" }}";
    const struct sw_template t = { VALUES, call, "secret" };
    struct sw_err err = { 0 };
    size_t n = 0;

    (void)state;
    assert_int_equal(sw_template_fill(text, sizeof(text) - 1, &t, NULL, &n, &err), SW_E_INVALID);
    assert_string_equal(err.msg, "no value for \"env \"k\"\"");
    /* Outside the contents of secrets and configs, these functions do not exist. */
    assert_int_equal(sw_template_fill("{{secret \"k\"}}", 14, &values, NULL, &n, &err),
                     SW_E_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(placeholders_become_values),
        cmocka_unit_test(what_has_no_value_is_named),
        cmocka_unit_test(contents_may_have_any_bytes_and_call_functions),
        cmocka_unit_test(error_does_not_reveal_the_contents),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
