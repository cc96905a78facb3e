/* SPDX-License-Identifier: Apache-2.0
 * The sample files in data/ cover the keys of both formats. The expected output beside them was
 * recorded from commit 7a342ee. Users' config hashes depend on it, so existing lines must not
 * change. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "cli/base/text.h"
#include "cli/composefile/project.h"
#include "cli/stackfile/compose.h"
#include "common/base/macro.h"

static const char *inline_text; /* the content of the file "inline" */

static const char *lookup(void *arg, const char *name)
{
    static const char *const variables[][2] = {
        { "SET", "val" },          { "NUM", "5" }, { "YES", "yes" }, { "HOME", "/home/u" },
        { "FROM_CLIENT", "mine" },
    };

    (void)arg;
    for (size_t i = 0; i < SW_ARRAY_LEN(variables); i++) {
        if (strcmp(variables[i][0], name) == 0)
            return variables[i][1];
    }
    return NULL;
}

static void read_sample(const char *name, struct sw_buf *out)
{
    SW_CLEANUP(sw_free_ptr)
    char *path = cli_printf(SWARM_SOURCE_DIR "/tests/unit/cli/schema/data/%s", name);
    FILE *f = fopen(path, "re");
    char block[4096];
    size_t n;

    assert_non_null(f);
    while ((n = fread(block, 1, sizeof(block), f)) > 0)
        sw_buf_add(out, block, n);
    assert_int_equal(fclose(f), 0);
}

/* Relative names are samples. Every file that a sample refers to is an env file. */
static int read_file(void *arg, const char *path, struct sw_buf *out, struct sw_err *err)
{
    (void)arg;
    if (text_suffix(path, "/nosuch"))
        return sw_err_set(err, -ENOENT, "no such file");
    if (strcmp(path, "inline") == 0)
        sw_buf_puts(out, inline_text);
    else if (*path != '/')
        read_sample(path, out);
    else
        sw_buf_printf(out, "A=1\nB=\"file\"\nFROM_CLIENT\nE=\nP=%s\n", path);
    return 0;
}

static const struct compose_world world = { lookup, read_file, NULL, NULL, NULL, NULL };

/* @files: at most three names, separated by spaces. Returns NULL if the files are refused. */
static json_t *load_project(const char *files, struct sw_err *err)
{
    struct project_options o = { .name = "", .dir = "/p", .world = &world };
    json_auto_t *inactive = NULL;
    json_t *model = NULL;

    text_split(files, ' ', &o.files);
    (void)project_load(&o, &model, &inactive, err);
    strv_fini(&o.files);
    return model;
}

static int load_stack(struct compose *c, const char *const *files, size_t n, struct sw_err *err)
{
    struct sw_buf texts[3] = { SW_BUF_INIT, SW_BUF_INIT, SW_BUF_INIT };
    struct compose_source sources[3];
    int r;

    for (size_t i = 0; i < n; i++) {
        assert_int_equal(read_file(NULL, files[i], &texts[i], err), 0);
        sources[i] = (struct compose_source){ files[i], "/p", &texts[i] };
    }
    r = compose_load(c, sources, n, true, &world, err);
    for (size_t i = 0; i < n; i++)
        sw_buf_fini(&texts[i]);
    return r;
}

static void assert_matches_sample(const char *text, const char *name)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf expected = SW_BUF_INIT;

    read_sample(name, &expected);
    assert_string_equal(text, sw_buf_str(&expected));
}

static void assert_json_matches_sample(const json_t *v, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *json = json_dumps(v, JSON_COMPACT);
    SW_CLEANUP(sw_free_ptr) char *line = cli_printf("%s\n", json);

    assert_matches_sample(line, name);
}

static void compose_config_output_is_unchanged(void **state)
{
    struct sw_err err;
    json_auto_t *model = load_project("base.yml override.yml compose_only.yml", &err);
    SW_CLEANUP(sw_buf_fini) struct sw_buf yaml = SW_BUF_INIT;

    (void)state;
    if (model == NULL)
        fail_msg("%s", err.msg);
    assert_json_matches_sample(model, "expected_compose.json");
    project_yaml(model, &yaml);
    assert_matches_sample(sw_buf_str(&yaml), "expected_compose.yml");
}

static void stack_config_output_and_specs_are_unchanged(void **state)
{
    static const char *const files[] = { "base.yml", "override.yml", "stack_only.yml" };
    SW_CLEANUP(compose_fini) struct compose c = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf yaml = SW_BUF_INIT;
    json_auto_t *specs = NULL;
    struct sw_err err;

    (void)state;
    if (load_stack(&c, files, 3, &err) < 0 || compose_convert(&c, "st", &world, &specs, &err) < 0)
        fail_msg("%s", err.msg);
    compose_dump(&c, &yaml);
    assert_matches_sample(sw_buf_str(&yaml), "expected_stack.yml");
    js_del(specs, "places");
    js_del(specs, "settings");
    js_del(specs, "volume_names");
    assert_json_matches_sample(specs, "expected_stack_specs.json");
}

static void compose_config_output_is_accepted_as_a_stack_file(void **state)
{
    static const char *const files[] = { "inline" };
    struct sw_err err;
    json_auto_t *model = load_project("base.yml compose_only.yml", &err);
    SW_CLEANUP(compose_fini) struct compose c = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf yaml = SW_BUF_INIT;
    const struct yn *tool;

    (void)state;
    js_del(model, "services.tool.volumes_from"); /* stack files always refuse these two */
    js_del(model, "services.tool.volume_driver");
    project_yaml(model, &yaml);
    inline_text = sw_buf_str(&yaml);
    if (load_stack(&c, files, 1, &err) < 0)
        fail_msg("%s", err.msg);
    tool = yn_at(c.root, "services.tool");
    assert_string_equal(yn_text(yn_get(tool, "image")), "demo-tool");
    assert_string_equal(yn_text(yn_at(tool, "deploy.resources.limits.memory")), "16777216");
    assert_null(yn_get(tool, "cpu_quota"));
    assert_true(strv_has(&c.unsupported, "cpu_quota"));
    assert_true(strv_has(&c.unsupported, "recursive"));
    assert_true(strv_has(&c.unsupported, "enable_ipv4"));
}

static void each_format_refuses_what_only_the_other_allows(void **state)
{
    static const char *const files[] = { "inline" };
    static const struct {
        const char *line, *compose_error, *stack_error; /* NULL: accepted */
    } cases[] = {
        { "uts: host", NULL, "services.w Additional property uts is not allowed" },
        { "hostname: 5", NULL, "services.w.hostname must be a string" },
        { "cap_add: A", NULL, "services.w.cap_add must be a list" },
        { "dns: [a, a]", NULL, "services.w.dns items[0,1] must be unique" },
        { "user:", NULL, "services.w.user must be a string" },
        { "expose: [x]", "services.w.expose.0: ", "services.w.expose.0 Does not match format" },
        { "deploy: {resources: {reservations: {pids: 1}}}", NULL,
          "services.w.deploy.resources.reservations Additional property pids" },
        { "cgroupns_mode: host", "services.w.cgroupns_mode: additional property", NULL },
        { "credential_spec: {file: f}", "services.w.credential_spec: credential_spec is not",
          NULL },
        { "pull_policy: hourly", "services.w.pull_policy: \"hourly\" is not supported", NULL },
        { "healthcheck: {test: [a]}", "services.w.healthcheck.test: must start with CMD", NULL },
        { "build: {unknown: 1}", "services.w.build.unknown: additional property", NULL },
        { "labels: [=x]", "services.w.labels.0: must be a string", NULL },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(sw_free_ptr)
        char *text = cli_printf("services:\n  w:\n    image: i\n    %s\n", cases[i].line);
        SW_CLEANUP(compose_fini) struct compose c = { 0 };
        const char *expected[2] = { cases[i].compose_error, cases[i].stack_error };
        struct sw_err errors[2] = { { 0 }, { 0 } };

        inline_text = text;
        json_decref(load_project("inline", &errors[0]));
        (void)load_stack(&c, files, 1, &errors[1]);
        for (size_t k = 0; k < 2; k++) {
            SW_CLEANUP(sw_free_ptr)
            char *start = cli_printf("inline:4: %s", expected[k] != NULL ? expected[k] : "");

            if (expected[k] == NULL ? errors[k].code != 0 : !text_prefix(errors[k].msg, start))
                fail_msg("%s: got \"%s\"", cases[i].line, errors[k].msg);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(compose_config_output_is_unchanged),
        cmocka_unit_test(stack_config_output_and_specs_are_unchanged),
        cmocka_unit_test(compose_config_output_is_accepted_as_a_stack_file),
        cmocka_unit_test(each_format_refuses_what_only_the_other_allows),
    };

    js_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
