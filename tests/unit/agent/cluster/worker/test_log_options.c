/* SPDX-License-Identifier: Apache-2.0
 * Log options from real compose files: their validation, and what `logs --details` shows. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "agent/cluster/worker/translate.h"
#include "agent/container/log/log_driver.h"
#include "agent/container/log/log_options.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "proto/pb.h"

#define MOST 8

static struct {
    Swarm__V1__AssignedTask task;
    Swarm__V1__TaskSpec spec;
    Swarm__V1__ContainerSpec container;
    Swarm__V1__LogDriver log;
    Swarm__V1__Label labels[MOST], options[MOST];
    Swarm__V1__Label *label_list[MOST], *option_list[MOST];
    struct image_config image;
    struct container_spec out;
    struct sw_err err;
} f;

static char driver[] = "json-file";
static char task_id[] = "t1234";
static char task_name[] = "shop_web.1.t1234";
static char service_name[] = "shop_web";
static char image_name[] = "web:1";
static char image_label[] = "os=debian";
static char second_label[] = "org.vendor=Some One";
static char *image_labels[] = { image_label, second_label };
static const char *const env[] = { "LANG=C", "APP_MODE=a,b=c", "APP_KEY=x", NULL };

static int setup(void **state)
{
    (void)state;
    memset(&f, 0, sizeof(f));
    f.task = (Swarm__V1__AssignedTask)SWARM__V1__ASSIGNED_TASK__INIT;
    f.spec = (Swarm__V1__TaskSpec)SWARM__V1__TASK_SPEC__INIT;
    f.container = (Swarm__V1__ContainerSpec)SWARM__V1__CONTAINER_SPEC__INIT;
    f.log = (Swarm__V1__LogDriver)SWARM__V1__LOG_DRIVER__INIT;
    f.task.spec = &f.spec;
    f.task.id = task_id;
    f.task.name = task_name;
    f.task.service_name = service_name;
    f.spec.container = &f.container;
    f.spec.log_driver = &f.log;
    f.container.image = image_name;
    f.container.labels = f.label_list;
    f.log.name = driver;
    f.log.options = f.option_list;
    f.image.labels = image_labels;
    f.image.n_labels = SW_ARRAY_LEN(image_labels);
    (void)strcpy(f.image.id, "sha256:0123456789abcdef");
    return 0;
}

static void add(Swarm__V1__Label *all, Swarm__V1__Label **list, size_t *n, const char *key,
                const char *value)
{
    assert_true(*n < MOST);
    all[*n] = (Swarm__V1__Label)SWARM__V1__LABEL__INIT;
    all[*n].key = (char *)(uintptr_t)key;
    all[*n].value = (char *)(uintptr_t)value;
    list[*n] = &all[*n];
    (*n)++;
}

static void option(const char *key, const char *value)
{
    add(f.options, f.option_list, &f.log.n_options, key, value);
}

/* The configuration that the worker would build. Release with pb_free(). */
static Swarm__V1__ContainerConfig *ctr(void)
{
    Swarm__V1__ContainerConfig *b = NULL;

    assert_int_equal(translate_task(&b, &f.task, NULL, &f.err), 0);
    return b;
}

static int read_options(void)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ContainerConfig *b = ctr();

    return log_options_read(b, &f.out, &f.err);
}

static void shows(const char *what)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ContainerConfig *b = ctr();
    struct log_source s = {
        .ctr = b, .image = &f.image, .env = env, .container_id = "c0ffee0123456789"
    };
    SW_CLEANUP(sw_free_ptr) char *text = log_attributes(&s);

    assert_int_equal(read_options(), 0);
    assert_string_equal(text, what);
}

static void names_and_patterns_choose_labels_and_variables(void **state)
{
    (void)state;
    shows("");
    add(f.labels, f.label_list, &f.container.n_labels, "os", "alpine");
    option("labels", "os, org.vendor ,absent");
    option("env", "LANG");
    option("env-regex", "^APP_M");
    shows("APP_MODE=a%2Cb%3Dc,LANG=C,org.vendor=Some+One,os=alpine");
}

static void a_label_of_the_swarm_can_be_chosen(void **state)
{
    (void)state;
    option("labels-regex", "service\\.name$");
    shows("com.docker.swarm.service.name=shop_web");
}

static void a_tag_names_the_container(void **state)
{
    (void)state;
    option("tag", "{{.ImageName}}|{{ .Name }}|{{.ID}}");
    shows("tag=web%3A1%7Cshop_web.1.t1234%7Cc0ffee012345");
    f.options[0].value = (char *)(uintptr_t) "{{index .ContainerLabels \"os\"}}/x";
    shows("tag=debian%2Fx");
    f.options[0].value = (char *)(uintptr_t) "{{with split .ImageName \":\"}}{{join . "
                                             "\"_\"}}{{end}}.{{slice .ID 0 6}}";
    shows("tag=web_1.c0ffee");
}

static void compression_and_buffer_options_are_accepted(void **state)
{
    (void)state;
    option("compress", "true");
    option("mode", "non-blocking");
    option("max-buffer-size", "4m");
    option("max-size", "10 MB");
    shows("");
    assert_int_equal(f.out.log_bytes, 10 << 20);
}

static void error_names_the_invalid_option(void **state)
{
    static const char *const wrong[][3] = {
        { "tag", "{{.Nam}}", "log option tag \"{{.Nam}}\": no value for \".Nam\"" },
        { "tag", "{{.Name", "log option tag \"{{.Name\": unclosed action" },
        { "mode", "fast", "logger: logging mode not supported: fast" },
        { "max-size", "ten", "log option max-size: \"ten\" is no size" },
        { "max-size", "10 miles", "log option max-size: \"10 miles\" is no size" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(wrong); i++) {
        f.log.n_options = 0;
        option(wrong[i][0], wrong[i][1]);
        assert_int_equal(read_options(), SW_E_INVALID);
        assert_string_equal(f.err.msg, wrong[i][2]);
    }
}

static void a_long_value_is_left_out(void **state)
{
    static char big[LOG_ATTRIBUTES_MAX + 1];

    (void)state;
    memset(big, 'x', sizeof(big) - 1);
    add(f.labels, f.label_list, &f.container.n_labels, "big", big);
    option("labels", "big,os");
    shows("os=debian");
}

static const char *value_of(const Swarm__V1__LogDriver *d, const char *key)
{
    for (size_t i = 0; i < d->n_options; i++) {
        if (strcmp(d->options[i]->key, key) == 0)
            return d->options[i]->value;
    }
    return "";
}

static void node_default_applies_without_a_driver_or_with_the_same_one(void **state)
{
    static const char *const options[] = { "tag=a=b", "syslog-address=udp://logs" };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__LogDriver *def = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__LogDriver *none = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__LogDriver *same = pb_clone(&f.log);

    (void)state;
    assert_int_equal(log_driver_parse("syslog", options, 2, &def, &f.err), 0);
    log_driver_apply_default(&none, NULL);
    assert_null(none); /* as in the records of an older version */
    log_driver_apply_default(&none, def);
    assert_true(pb_equal(none, def));
    assert_string_equal(value_of(none, "tag"), "a=b");

    log_driver_apply_default(&same, def); /* json-file */
    assert_int_equal(same->n_options, 0);
    assert_int_equal(pb_set_string(&same->name, ""), 0);
    log_driver_apply_default(&same, def);
    assert_string_equal(same->name, "syslog");
    assert_int_equal(pb_set_string(&none->options[0]->value, "own"), 0);
    log_driver_apply_default(&none, def);
    assert_string_equal(value_of(none, "tag"), "own");
    assert_int_equal(none->n_options, 2);
}

static void invalid_node_default_is_refused(void **state)
{
    static const char *const options[] = { "tag" };
    Swarm__V1__LogDriver *def = NULL;

    (void)state;
    assert_int_equal(log_driver_parse("syslog", options, 1, &def, &f.err), SW_E_INVALID);
    assert_string_equal(f.err.msg, "log-opt: \"tag\" is not NAME=VALUE");
    assert_int_equal(log_driver_parse("sislog", NULL, 0, &def, &f.err), SW_E_INVALID);
    assert_null(def);
}

static void log_is_readable_only_if_it_is_stored_locally(void **state)
{
    (void)state;
    assert_int_equal(log_driver_readable(NULL, &f.err), 0);
    f.log.name = (char *)(uintptr_t) "gelf";
    assert_int_equal(log_driver_readable(&f.log, &f.err), 0);
    option("cache-disabled", "true");
    assert_int_equal(log_driver_readable(&f.log, &f.err), SW_E_UNSUPPORTED);
    f.log.name = (char *)(uintptr_t) "none";
    assert_int_equal(log_driver_readable(&f.log, &f.err), SW_E_UNSUPPORTED);
    assert_string_equal(f.err.msg, "configured logging driver does not support reading");
}

static void log_target_describes_the_container(void **state)
{
    static const char *const argv[] = { "sh", "-c", "x", NULL };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ContainerConfig *b = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__LogTarget *t = NULL;
    struct log_source s = { .image = &f.image,
                            .env = env,
                            .argv = argv,
                            .container_id = "c0ffee0123456789",
                            .hostname = "node1",
                            .created_ns = 5 };

    (void)state;
    f.log.name = (char *)(uintptr_t) "syslog";
    option("labels", "os");
    option("env", "APP_MODE");
    s.ctr = b = ctr();
    t = log_target(&s);
    assert_string_equal(t->tag, "c0ffee012345");
    assert_string_equal(t->command, "sh -c x");
    assert_string_equal(t->image_name, "web:1");
    assert_string_equal(t->image_id, f.image.id);
    assert_string_equal(t->container_id, "c0ffee0123456789");
    assert_string_equal(t->container_name, b->name);
    assert_string_equal(t->hostname, "node1");
    assert_string_equal(t->driver->name, "syslog");
    assert_int_equal(t->created_ns, 5);
    assert_int_equal(t->n_extra, 2);
    assert_string_equal(t->extra[0]->value, "a,b=c"); /* sorted by name, and not encoded */
    assert_string_equal(t->extra[1]->value, "debian");
    pb_free(t);
    pb_free(b);
    option("tag", "{{.ImageID}} {{.Command}} {{.Hostname}}");
    s.ctr = b = ctr();
    t = log_target(&s);
    assert_string_equal(t->tag, "0123456789ab sh -c x node1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(names_and_patterns_choose_labels_and_variables, setup),
        cmocka_unit_test_setup(a_label_of_the_swarm_can_be_chosen, setup),
        cmocka_unit_test_setup(a_tag_names_the_container, setup),
        cmocka_unit_test_setup(compression_and_buffer_options_are_accepted, setup),
        cmocka_unit_test_setup(error_names_the_invalid_option, setup),
        cmocka_unit_test_setup(a_long_value_is_left_out, setup),
        cmocka_unit_test_setup(node_default_applies_without_a_driver_or_with_the_same_one, setup),
        cmocka_unit_test_setup(invalid_node_default_is_refused, setup),
        cmocka_unit_test_setup(log_is_readable_only_if_it_is_stored_locally, setup),
        cmocka_unit_test_setup(log_target_describes_the_container, setup),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
