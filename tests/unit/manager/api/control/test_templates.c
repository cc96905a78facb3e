/* SPDX-License-Identifier: Apache-2.0
 * The content of a templated config is checked with each service that uses it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/api/control/refusals.h"
#include "manager/api/control/templates.h"
#include "proto/pb.h"
#include "tests/unit/manager/api/control/fake.h"

static struct outcome outcome;
static struct sw_err err;

static int decided(int r)
{
    while (f.n > 0)
        decide();
    return r;
}

static int create_config(const char *name, const char *driver, const char *content)
{
    Swarm__V1__ConfigSpec *spec = pb_new(&swarm__v1__config_spec__descriptor);

    spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    spec->annotations->name = sw_strdup(name);
    spec->templating = sw_strdup(driver);
    assert_int_equal(pb_set_bytes(&spec->data, content, strlen(content)), 0);
    return decided(control_config_create(&f.c, spec, on_done, &outcome, &err));
}

static int create_service(const char *name, const char *config, const char *env)
{
    Swarm__V1__ConfigReference *ref = pb_new(&swarm__v1__config_reference__descriptor);
    Swarm__V1__Service *s = build_service(name, 1);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;

    ref->id = sw_strdup(view_by_name(f.m.view, VIEW_CONFIG, config)->id);
    ref->name = sw_strdup(config);
    assert_int_equal(pb_add(&c->n_configs, &c->configs, ref), 0);
    assert_int_equal(pb_add(&c->n_env, &c->env, sw_strdup(env)), 0);
    return decided(create_anonymously(&f.c, spec_of(s), on_done, &outcome, &err));
}

/* Creates a service with the config "a". @expected is its warning, or NULL for none. */
static void check_warning(const char *name, const char *env, const char *expected)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs found = { 0 };

    assert_int_equal(create_service(name, "a", env), 0);
    templates_warn(f.m.view, NULL,
                   view_as_service(view_by_name(f.m.view, VIEW_SERVICE, name))->s->spec, &found);
    assert_int_equal(found.n, expected != NULL);
    if (expected != NULL)
        assert_string_equal(found.v[0], expected);
}

static void invalid_content_is_accepted_and_its_service_gets_a_warning(void **state)
{
    (void)state;
    assert_int_equal(create_config("a", "golang", "x\n{{if .Task.ID}}{{.Nope}}{{end}}"), 0);
    check_warning(
        "one", "A=1",
        "expanding config a failed: line 2: no value for \".Nope\"; tasks may fail to start");
}

static void content_without_a_template_driver_is_not_checked(void **state)
{
    (void)state;
    assert_int_equal(create_config("a", "", "{{.Nope"), 0);
    check_warning("one", "A=1", NULL);
}

static void service_needs_the_secrets_of_the_branches_that_it_takes(void **state)
{
    (void)state;
    assert_int_equal(create_config("a", "golang", "{{if env \"TLS\"}}{{secret \"key\"}}{{end}}"),
                     0);
    check_warning(
        "one", "TLS=1",
        "expanding config a failed: no value for \"secret \"key\"\"; tasks may fail to start");
    check_warning("two", "TLS=", NULL);
    check_warning("three", "TLS={{.Node.Hostname}}", NULL);
}

static uint64_t create_secret(const char *name, const char *content)
{
    Swarm__V1__SecretSpec *spec = pb_new(&swarm__v1__secret_spec__descriptor);

    spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    spec->annotations->name = sw_strdup(name);
    pb_set_string(&spec->templating, "golang");
    pb_set_bytes(&spec->data, content, strlen(content));
    assert_int_equal(decided(control_secret_create(&f.c, spec, on_done, &outcome, &err)), 0);
    return view_by_name(f.m.view, VIEW_SECRET, name)->key;
}

static void config_that_calls_secret_needs_a_template_driver(void **state)
{
    (void)state;
    assert_int_equal(create_config("a", "", "password={{- secret  'db'}}"), SW_E_INVALID);
    assert_non_null(strstr(err.msg, "template_driver: golang"));
    assert_int_equal(create_config("a", "",
                                   "{{with secret \"db\"}} {{(secret \"db\")}} {{secret}} {{ "
                                   "secret -}} {{secret_key}} {{ secret or b }} {{secret .Path}}"),
                     0);
    assert_int_equal(create_config("b", "golang", "password={{secret \"db\"}}"), 0);
}

static void secret_in_a_command_is_refused_unless_it_is_stored(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *spec = spec_of(build_service("app", 1));
    Swarm__V1__ContainerSpec *c = spec->task->container;
    SW_CLEANUP(sw_strs_fini) struct sw_strs of_a_deploy = { 0 };

    (void)state;
    pb_add(&c->n_args, &c->args, sw_strdup("--requirepass={{secret \"db\"}}"));
    assert_int_equal(control_validate_service(spec, NULL, &err), SW_E_INVALID);
    assert_non_null(strstr(err.msg, "is not expanded in a command"));
    assert_int_equal(control_validate_service(spec, spec, &err), 0);
    control_list_invalid(spec, spec, &of_a_deploy);
    assert_int_equal(of_a_deploy.n, 1);
}

static void secret_in_a_command_is_refused_after_it_was_split(void **state)
{
    static const char *const commands[][4] = {
        { "{{secret", "db}}" },
        { "{{", "secret", "db", "}}" },
        { "--pass={{secret db-2}}" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(commands); i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *spec = spec_of(build_service("app", 1));
        Swarm__V1__ContainerSpec *c = spec->task->container;

        for (size_t k = 0; k < 4 && commands[i][k] != NULL; k++)
            pb_add(&c->n_args, &c->args, sw_strdup(commands[i][k]));
        assert_int_equal(control_validate_service(spec, NULL, &err), SW_E_INVALID);
        assert_non_null(strstr(err.msg, "is not expanded in a command"));
    }
}

/* The service "app" gets all secrets and configs. */
static int create_with_variable(const char *env)
{
    Swarm__V1__Service *s = build_service("app", 1);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;

    sw_list_each(l, view_list(f.m.view, VIEW_SECRET))
    {
        const struct view_object *o = sw_list_entry(l, struct view_object, link);
        Swarm__V1__SecretReference *ref = pb_new(&swarm__v1__secret_reference__descriptor);

        pb_set_string(&ref->id, o->id);
        pb_set_string(&ref->name, o->name);
        pb_add(&c->n_secrets, &c->secrets, ref);
    }
    sw_list_each(l, view_list(f.m.view, VIEW_CONFIG))
    {
        const struct view_object *o = sw_list_entry(l, struct view_object, link);
        Swarm__V1__ConfigReference *ref = pb_new(&swarm__v1__config_reference__descriptor);

        pb_set_string(&ref->id, o->id);
        pb_set_string(&ref->name, o->name);
        pb_add(&c->n_configs, &c->configs, ref);
    }
    pb_add(&c->n_env, &c->env, sw_strdup(env));
    return decided(create_anonymously(&f.c, spec_of(s), on_done, &outcome, &err));
}

static void variable_can_use_only_the_secrets_of_its_service(void **state)
{
    static const char *const refused[][2] = {
        { "A={{secret \"b\"}}",
          "variable A: the service has no secret with the target or name \"b\"" },
        { "A={{if .Task.ID}}{{secret \"b\"}}{{end}}", "has no secret" },
        { "A={{secret \"a\" | nope}}", "function \"nope\" not defined" },
        { "A={{secret \"a\"}}{{config \"a\"}}", "function \"config\" not defined" },
        { "A={{ secret pw }}", "Write {{secret \"NAME\"}} for a secret" },
        { "A={{Secret \"a\"}}", "Write {{secret \"NAME\"}} for a secret" },
        { "{{secret \"a\"}}=1", "function \"secret\" not defined" },
        { "/A={{secret \"a\"}}", "function \"secret\" not defined" },
    };

    (void)state;
    assert_int_equal(create_with_variable("A={{secret .Task.Slot}}"), SW_E_INVALID);
    create_secret("a", "x");
    for (size_t i = 0; i < sizeof(refused) / sizeof(*refused); i++) {
        assert_int_equal(create_with_variable(refused[i][0]), SW_E_INVALID);
        assert_non_null(strstr(err.msg, refused[i][1]));
    }
    assert_int_equal(create_with_variable("A={{secret \"a\"}}"), 0);
}

static void variable_depends_on_the_secrets_that_its_secret_includes(void **state)
{
    const uint64_t password = create_secret("password", "x");
    const uint64_t url = create_secret("url", "db://{{secret \"password\"}}");
    const uint64_t other = create_secret("other", "y");
    const Swarm__V1__ServiceSpec *spec;

    (void)state;
    assert_int_equal(create_with_variable("A={{secret \"url\"}}"), 0);
    spec = view_as_service(view_by_name(f.m.view, VIEW_SERVICE, "app"))->s->spec;
    assert_true(templates_variable_uses(f.m.view, spec, url));
    assert_true(templates_variable_uses(f.m.view, spec, password));
    assert_false(templates_variable_uses(f.m.view, spec, other));
}

static void variable_depends_on_the_configs_that_its_secret_includes(void **state)
{
    const struct view *v = f.m.view;
    const Swarm__V1__ServiceSpec *spec;

    (void)state;
    create_secret("url", "db://{{config \"host\"}}");
    assert_int_equal(create_config("other", "golang", "x"), 0);
    assert_int_equal(create_config("host", "golang", "y"), 0);
    assert_int_equal(create_with_variable("A={{secret \"url\"}}"), 0);
    spec = view_as_service(view_by_name(v, VIEW_SERVICE, "app"))->s->spec;
    assert_true(templates_variable_uses(v, spec, view_by_name(v, VIEW_CONFIG, "host")->key));
    assert_false(templates_variable_uses(v, spec, view_by_name(v, VIEW_CONFIG, "other")->key));
}

#define T(name) cmocka_unit_test_setup_teardown(name, fake_setup, fake_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(invalid_content_is_accepted_and_its_service_gets_a_warning),
        T(content_without_a_template_driver_is_not_checked),
        T(config_that_calls_secret_needs_a_template_driver),
        T(secret_in_a_command_is_refused_unless_it_is_stored),
        T(secret_in_a_command_is_refused_after_it_was_split),
        T(service_needs_the_secrets_of_the_branches_that_it_takes),
        T(variable_can_use_only_the_secrets_of_its_service),
        T(variable_depends_on_the_secrets_that_its_secret_includes),
        T(variable_depends_on_the_configs_that_its_secret_includes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
