/* SPDX-License-Identifier: Apache-2.0
 * Templates of services. The language itself is tested in cli/render/test_template.c. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/template/service.h"
#include "tests/lib/test_heap.h"

#define TEXT(s) ((char[]){ s })
#define LABEL(k, v)                                                                                \
    &(Swarm__V1__Label)                                                                            \
    {                                                                                              \
        .key = TEXT(k), .value = TEXT(v)                                                           \
    }
#define CONTENT_BYTES_MAX 1024000

static Swarm__V1__Label *const labels[] = { LABEL("zone", "east"), LABEL("a.b", "blue"),
                                            LABEL("x/my-key \\n", "odd") };

static const struct sw_template task = {
    "sid", "web",       "nid", "node-1",         "linux",      "x86_64",
    "tid", "web.3.tid", "3",   .labels = labels, .n_labels = 3
};
static const struct sw_template service = { .service_name = "web",
                                            .labels = labels,
                                            .n_labels = 3 };

/* Return: the result, "unknown" or the reason of the error, in a static buffer. */
static const char *filled(const struct sw_template *t, const char *text)
{
    SW_CLEANUP(sw_template_result_fini) struct sw_template_result result = { 0 };
    static struct sw_err err;

    if (sw_template_fill(sw_tmpl_string(text), t, CONTENT_BYTES_MAX, &result, &err) == 0)
        (void)sw_err_set(&err, -1, "%s", result.text.unknown ? "unknown" : result.text.bytes);
    return err.msg;
}

#define expect(t, text, want) assert_string_equal(filled(t, text), want)

static bool call(const void *arg, const char *function, struct sw_tmpl_value name,
                 struct sw_tmpl_value *out)
{
    if (strcmp(function, "secret") != 0 ||
        !(sw_tmpl_equals(name, "k") || sw_tmpl_equals(name, "\\d")))
        return false;
    *out = sw_tmpl_bytes(arg, 3);
    return true;
}

static struct sw_template with_secret(const char *three_bytes)
{
    struct sw_template t = task;

    t.call = call;
    t.call_arg = three_bytes;
    return t;
}

static void placeholders_of_earlier_versions_keep_their_results(void **state)
{
    const struct sw_template t = with_secret("abc");

    (void)state;
    expect(&t, "plain }} {", "plain }} {");
    expect(&t, "{{.Service.Name}}-{{ .Task.Slot }}", "web-3");
    expect(&t, "{{.Node.Hostname}}/{{.Node.Platform.OS}}/{{.Node.Platform.Architecture}}",
           "node-1/linux/x86_64");
    expect(&t, "{{.Service.Labels.a.b}} {{index .Service.Labels  \"a.b\"}}", "blue blue");
    expect(&t, "{{.Service.Labels.x/my-key \\n}} {{index .Service.Labels \"x/my-key \\n\"}}",
           "odd odd");
    expect(&t, "{{secret \"\\d\"}}", "abc");
}

static void actions_of_go_are_evaluated(void **state)
{
    const struct sw_template t = with_secret("a b");

    (void)state;
    expect(&t, "{{\"{{.Level}}\"}} {{`}}`}} {{\"\\x41\\101\\u00e9\"}}", "{{.Level}} }} AA\xc3\xa9");
    expect(&t, "{{if eq .Task.Slot \"1\"}}first{{else}}other{{end}}", "other");
    expect(&t, "a \n{{- printf \"%03s\" .Task.Slot -}}\n b", "a003b");
    expect(&t, "{{range $k, $v := .Service.Labels}}{{$v}},{{end}}", "blue,odd,east,");
    expect(&t, "{{with .Node}}{{.ID}}{{end}} {{join \"-\" .Service.Name .Task.Slot}}", "nid web-3");
    expect(&t, "{{secret \"k\" | urlquery}}", "a+b");
    expect(&t, "{{or (index .Service.Labels \"x\") (env \"X\") \"default\"}}", "default");
}

static void errors_name_the_action_and_its_line(void **state)
{
    const struct sw_template t = with_secret("abc");

    (void)state;
    expect(&t, "hidden\n{{.Foo}}", "line 2: no value for \".Foo\"");
    expect(&t, "{{.task.slot}}", "no value for \".task\"");
    expect(&t, "{{.Service.Labels.x}}", "no value for \".Service.Labels.x\"");
    expect(&t, "hidden {{ secret \"x\" }}", "no value for \"secret \"x\"\"");
    expect(&t, "{{secret \"k\" | config}}", "no value for \"config \"...\"\"");
    expect(&t, "a{{.Node.ID", "unclosed action");
    expect(&task, "{{secret \"k\"}}", "function \"secret\" not defined");
}

static void contents_may_have_any_bytes(void **state)
{
    static const char text[] = "\0\xff{{ secret \"k\" }}-{{secret \"k\" | print}}";
    SW_CLEANUP(sw_template_result_fini) struct sw_template_result result = { 0 };
    const struct sw_template t = with_secret("x\0y");
    struct sw_err err;

    (void)state;
    assert_int_equal(
        sw_template_fill(sw_tmpl_bytes(text, sizeof(text) - 1), &t, 100, &result, &err), 0);
    assert_int_equal(result.text.len, 9);
    assert_memory_equal(result.text.bytes, "\0\xffx\0y-x\0y", 9);
}

static void field_cannot_have_a_zero_byte(void **state)
{
    struct sw_err err;
    char *got = NULL;

    (void)state;
    assert_int_equal(sw_template_expand("{{\"\\x00\"}}", &task, &got, &err), SW_E_INVALID);
    assert_string_equal(err.msg, "template \"{{\"\\x00\"}}\": the result has a zero byte");
}

static void error_names_a_variable_without_its_value(void **state)
{
    struct sw_err err;
    char *got = NULL;

    (void)state;
    assert_int_equal(sw_template_expand("DB=app:secret@{{.X}}", &task, &got, &err), SW_E_INVALID);
    assert_string_equal(err.msg, "template in the value of DB: no value for \".X\"");
}

static void unknown_values_check_every_branch(void **state)
{
    (void)state;
    expect(&service, "{{.Service.Name}}{{if .Service.Labels.zone}}1{{end}}", "web1");
    expect(&service, "{{.Task.Slot}}", "unknown");
    expect(&service, "{{if eq .Node.Hostname \"a\"}}x{{else}}y{{end}}", "unknown");
    expect(&service, "{{if or .Task.ID true}}x{{end}}", "unknown");
    expect(&service, "{{index (split .Node.Hostname \"-\") 5}}{{slice .Task.ID 0 12}}", "unknown");
    expect(&service, "{{if .Task.ID}}{{.Service.Labels.optional}}{{end}}", "unknown");
    expect(&service, "{{if .Task.ID}}{{else}}{{.Task.Foo}}{{end}}", "no value for \".Task.Foo\"");
    expect(&service, "{{range split .Task.ID \"a\"}}{{$.Foo}}{{end}}", "no value for \"$.Foo\"");
    expect(&service, "{{eq .Task.Slot 1}}", "incompatible types for comparison");
    expect(&service, "{{upper .Task.ID 1}}", "wrong number of args: want 1 got 2");
}

#define LOOPS "{{$l := split (printf \"%999s\" \"\") \"\"}}{{range $l}}{{range $l}}{{range $l}}"
#define ENDS  "{{end}}{{end}}{{end}}"

static void time_memory_and_output_are_limited(void **state)
{
    (void)state;
    assert_non_null(strstr(filled(&task, LOOPS ENDS), "evaluation takes too long"));
    expect(&task, "{{$a := printf \"%4000s\" \"\"}}" LOOPS "{{$a}}" ENDS,
           "output too large (more than 1024000 bytes)");
    expect(&task, "{{$a := \"x\"}}" LOOPS "{{$a = print $a $a}}" ENDS, "values too large");
}

static void largest_content_may_consist_of_placeholders(void **state)
{
    SW_CLEANUP(sw_template_result_fini) struct sw_template_result result = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err err;

    (void)state;
    for (int i = 0; i < CONTENT_BYTES_MAX / 13; i++)
        sw_buf_puts(&text, "{{.Task.ID}} ");
    assert_int_equal(sw_template_fill(sw_tmpl_bytes(text.data, text.len), &task, CONTENT_BYTES_MAX,
                                      &result, &err),
                     0);
    assert_int_equal(result.text.len, CONTENT_BYTES_MAX / 13 * 4);
}

static void failed_allocation_is_reported(void **state)
{
    static const char text[] = "{{range .Service.Labels}}{{printf \"%3000s\" .}}{{end}}";
    struct test_heap heap;
    struct sw_err err;
    char *got = NULL;
    int r = -ENOMEM;
    unsigned nth;

    (void)state;
    test_heap_init(&heap);
    for (nth = 1; r == -ENOMEM; nth++) {
        test_heap_fail_nth(&heap, nth);
        r = sw_template_expand(text, &task, &got, &err);
    }
    assert_int_equal(r, 0);
    assert_true(nth > 2);
    assert_int_equal(strlen(got), 9000);
    sw_free(got);
    test_heap_check(&heap);
    test_heap_fini(&heap);
}

static void fields_are_expanded_alike_with_and_without_the_parser(void **state)
{
    static const char *const cases[][2] = {
        { "", "" },
        { "{{.Service.Name}}-{{.Task.Slot}}{{.Node.ID}}}", "web-3nid}" },
        { "a{b}} {{.Task.Slot}}", "a{b}} 3" },
        { "{{.Task.Slot}} {{- .Service.Name}}", "3web" },
        { "{{.Service.Labels.zone}}{{.Task.Slot}}", "east3" },
    };
    struct sw_err err;
    char *out = NULL;

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        expect(&task, cases[i][0], cases[i][1]);
        assert_int_equal(sw_template_expand(cases[i][0], &task, &out, &err), 0);
        assert_string_equal(out, cases[i][1]);
        sw_free(out);
    }
    assert_int_equal(sw_template_expand("{{.Task.Slot}}", &service, &out, &err),
                     SW_TEMPLATE_UNKNOWN);
    assert_int_equal(sw_template_expand("{{.Task.Slot", &task, &out, &err), SW_E_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(fields_are_expanded_alike_with_and_without_the_parser),
        cmocka_unit_test(placeholders_of_earlier_versions_keep_their_results),
        cmocka_unit_test(actions_of_go_are_evaluated),
        cmocka_unit_test(errors_name_the_action_and_its_line),
        cmocka_unit_test(contents_may_have_any_bytes),
        cmocka_unit_test(field_cannot_have_a_zero_byte),
        cmocka_unit_test(error_names_a_variable_without_its_value),
        cmocka_unit_test(unknown_values_check_every_branch),
        cmocka_unit_test(time_memory_and_output_are_limited),
        cmocka_unit_test(largest_content_may_consist_of_placeholders),
        cmocka_unit_test(failed_allocation_is_reported),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
