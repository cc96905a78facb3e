/* SPDX-License-Identifier: Apache-2.0
 * A task's specification as the sandbox gets it: grace periods, signals, logs. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/cluster/worker/translate.h"
#include "agent/container/spec/probe.h"
#include "agent/container/spec/spec.h"
#include "common/base/macro.h"
#include "common/rules/signal_name.h"
#include "proto/pb.h"

struct fixture {
    Swarm__V1__AssignedTask task;
    Swarm__V1__TaskSpec spec;
    Swarm__V1__ContainerSpec container;
    Swarm__V1__OptionalInt64 grace;
    Swarm__V1__LogDriver log;
    struct image_config image;
    Swarm__V1__ContainerConfig *ctr;
    struct spec *out;
    struct sw_err err;
};

static char empty[] = "";
static char sleep_arg[] = "sleep";
static char *entrypoint[] = { sleep_arg };
static char layer[] = "/layer";
static char *lower[] = { layer };

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));

    assert_non_null(f);
    f->task = (Swarm__V1__AssignedTask)SWARM__V1__ASSIGNED_TASK__INIT;
    f->spec = (Swarm__V1__TaskSpec)SWARM__V1__TASK_SPEC__INIT;
    f->container = (Swarm__V1__ContainerSpec)SWARM__V1__CONTAINER_SPEC__INIT;
    f->grace = (Swarm__V1__OptionalInt64)SWARM__V1__OPTIONAL_INT64__INIT;
    f->log = (Swarm__V1__LogDriver)SWARM__V1__LOG_DRIVER__INIT;
    f->task.spec = &f->spec;
    f->spec.container = &f->container;
    f->image.entrypoint = entrypoint;
    f->image.n_entrypoint = 1;
    f->image.user = f->image.workdir = f->image.stop_signal = empty;
    f->image.lower = lower;
    f->image.n_lower = 1;
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    spec_free(f->out);
    pb_free(f->ctr);
    free(f);
    return 0;
}

static int build(struct fixture *f)
{
    static const struct template_node node = { "node1", "linux", "x86_64" };
    struct spec_input in = { .image = &f->image,
                             .node_hostname = node.hostname,
                             .container_id = "c0ffee",
                             .bundle = "/containers/c0ffee",
                             .volumes_dir = "/volumes" };

    spec_free(f->out);
    f->out = NULL;
    pb_free(f->ctr);
    f->ctr = NULL;
    if (translate_task(&f->ctr, &f->task, &node, &f->err) < 0)
        return f->err.code;
    in.ctr = f->ctr;
    return spec_build(&f->out, &in, &f->err);
}

static void no_grace_period_is_the_default_and_zero_is_none(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(build(f), 0);
    assert_int_equal(spec_container(f->out)->stop_grace_ms, -1);
    f->container.stop_grace_ns = &f->grace;
    assert_int_equal(build(f), 0);
    assert_int_equal(spec_container(f->out)->stop_grace_ms, 0);
    f->grace.value = 2500000000;
    assert_int_equal(build(f), 0);
    assert_int_equal(spec_container(f->out)->stop_grace_ms, 2500);
}

static void signals_have_names_and_numbers(void **state)
{
    (void)state;
    assert_int_equal(sw_signal("SIGTERM"), SIGTERM);
    assert_int_equal(sw_signal("term"), SIGTERM);
    assert_int_equal(sw_signal("9"), SIGKILL);
    assert_int_equal(sw_signal("SIGRTMIN+3"), 37);
    assert_int_equal(sw_signal("RTMIN+30"), 64);
    assert_int_equal(sw_signal("RTMIN+31"), 0);
    assert_int_equal(sw_signal("RTMIN+999"), 0);
    assert_int_equal(sw_signal("RTMIN+-3"), 0);
    assert_int_equal(sw_signal("RTMIN+x"), 0);
    assert_int_equal(sw_signal("65"), 0);
    assert_int_equal(sw_signal("0"), 0);
    assert_int_equal(sw_signal("SIGNOSUCH"), 0);
}

static void an_unknown_stop_signal_is_refused(void **state)
{
    struct fixture *f = *state;
    char name[] = "RTMIN+999";

    f->container.stop_signal = name;
    assert_int_equal(build(f), SW_E_INVALID);
    assert_string_equal(f->err.msg, "invalid signal: RTMIN+999");
}

static void logs_are_bounded_whatever_is_asked_for(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Label file = SWARM__V1__LABEL__INIT;
    Swarm__V1__Label size = SWARM__V1__LABEL__INIT;
    Swarm__V1__Label *options[] = { &file, &size };
    char driver[] = "json-file";
    char keys[2][16] = { "max-file", "max-size" };
    char values[][24] = { "3", "10m", "4000000000", "1e300g" };

    f->log.name = driver;
    f->log.options = options;
    f->log.n_options = 2;
    f->spec.log_driver = &f->log;
    file.key = keys[0];
    size.key = keys[1];
    file.value = values[0];
    size.value = values[1];
    assert_int_equal(build(f), 0);
    assert_int_equal(spec_container(f->out)->log_files, 3);
    assert_int_equal(spec_container(f->out)->log_bytes, 10 << 20);
    file.value = values[2];
    size.value = values[3];
    assert_int_equal(build(f), 0);
    assert_int_equal(spec_container(f->out)->log_files, 1000);
    assert_true(spec_container(f->out)->log_bytes == 1000000000000000);
}

/* They go with their container: nobody else could name them. */
static void a_volume_without_name_is_in_the_bundle_and_the_same_whenever_asked(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Mount volumes[2] = { SWARM__V1__MOUNT__INIT, SWARM__V1__MOUNT__INIT };
    Swarm__V1__Mount *mounts[] = { &volumes[0], &volumes[1] };
    char targets[][8] = { "/a", "/b" };
    char first[128];

    for (int i = 0; i < 2; i++) {
        volumes[i].type = SWARM__V1__MOUNT__TYPE__VOLUME;
        volumes[i].target = targets[i];
    }
    f->container.mounts = mounts;
    f->container.n_mounts = 2;
    assert_int_equal(build(f), 0);
    snprintf(first, sizeof(first), "%s", spec_container(f->out)->mounts[0].source);
    assert_memory_equal(first, "/containers/c0ffee/volumes/", 27);
    assert_int_equal(strlen(first), 27 + 64 + strlen("/_data"));
    assert_string_not_equal(spec_container(f->out)->mounts[1].source, first);
    assert_int_equal(build(f), 0);
    assert_string_equal(spec_container(f->out)->mounts[0].source, first);
}

static void swap_is_counted_beside_memory(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__ResourceRequirements rr = SWARM__V1__RESOURCE_REQUIREMENTS__INIT;
    Swarm__V1__Resources limits = SWARM__V1__RESOURCES__INIT;
    Swarm__V1__OptionalInt64 swap = SWARM__V1__OPTIONAL_INT64__INIT;

    limits.memory_bytes = 100;
    rr.limits = &limits;
    f->spec.resources = &rr;
    assert_int_equal(build(f), 0);
    assert_int_equal(spec_container(f->out)->resources.memory_swap_bytes, 0);
    rr.swap_bytes = &swap;
    swap.value = 20;
    assert_int_equal(build(f), 0);
    assert_int_equal(spec_container(f->out)->resources.memory_swap_bytes, 120);
    swap.value = -1;
    assert_int_equal(build(f), 0);
    assert_int_equal(spec_container(f->out)->resources.memory_swap_bytes, -1);
}

/* A Dockerfile's VOLUME applies unless the service mounts something at that path. */
static void volumes_of_the_image_become_anonymous_volumes(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Mount own = SWARM__V1__MOUNT__INIT;
    Swarm__V1__Mount *mounts[] = { &own };
    char data[] = "/data";
    char log[] = "/log";
    char *volumes[] = { data, log };
    const struct container_spec *c;

    own.type = SWARM__V1__MOUNT__TYPE__TMPFS;
    own.target = data;
    f->container.mounts = mounts;
    f->container.n_mounts = 1;
    f->image.volumes = volumes;
    f->image.n_volumes = 2;
    assert_int_equal(build(f), 0);
    c = spec_container(f->out);
    assert_int_equal(c->mounts_len, 2);
    assert_int_equal(c->mounts[0].type, CONTAINER_MOUNT_TMPFS);
    assert_string_equal(c->mounts[1].target, "/log");
    assert_true(c->mounts[1].copy_up);
    assert_memory_equal(c->mounts[1].source, "/containers/c0ffee/volumes/", 27);

    own.target = (char[]){ "/log/" };
    assert_int_equal(build(f), 0);
    c = spec_container(f->out);
    assert_int_equal(c->mounts_len, 2);
    assert_string_equal(c->mounts[1].target, volumes[0]);
}

/* A volume with type, o and device never uses a local directory of its name. */
static void volume_with_a_device_mounts_that_device(void **state)
{
    static const struct {
        const char *type, *o, *device;
        enum container_mount_type want;
        bool read_only;
    } cases[] = {
        /* the volume's own "ro" */
        { "nfs", "addr=10.0.0.9,ro", ":/export", CONTAINER_MOUNT_FS, false },
        { "none", "ro,bind", "/srv/data", CONTAINER_MOUNT_BIND, true },
        { "tmpfs", "size=1m", "tmpfs", CONTAINER_MOUNT_FS, false },
    };
    struct fixture *f = *state;
    Swarm__V1__Mount m = SWARM__V1__MOUNT__INIT;
    Swarm__V1__Mount *mounts[] = { &m };
    Swarm__V1__Label l[3] = { SWARM__V1__LABEL__INIT, SWARM__V1__LABEL__INIT,
                              SWARM__V1__LABEL__INIT };
    Swarm__V1__Label *opts[] = { &l[0], &l[1], &l[2] };
    char names[][8] = { "type", "o", "device" };
    char target[] = "/data";
    char name[] = "shared";

    m.type = SWARM__V1__MOUNT__TYPE__VOLUME;
    m.source = name;
    m.target = target;
    m.volume_driver_opts = opts;
    m.n_volume_driver_opts = 3;
    f->container.mounts = mounts;
    f->container.n_mounts = 1;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        char text[3][32];
        const struct container_mount *got;
        const char *const *dirs;

        snprintf(text[0], 32, "%s", cases[i].type);
        snprintf(text[1], 32, "%s", cases[i].o);
        snprintf(text[2], 32, "%s", cases[i].device);
        for (int k = 0; k < 3; k++) {
            l[k].key = names[k];
            l[k].value = text[k];
        }
        assert_int_equal(build(f), 0);
        got = &spec_container(f->out)->mounts[0];
        assert_int_equal(got->type, cases[i].want);
        assert_string_equal(got->source, cases[i].device);
        assert_int_equal(got->read_only, cases[i].read_only);
        /* A tmpfs is shared through a lock file in the volume's directory. */
        assert_int_equal(got->share_lock != NULL, strcmp(cases[i].type, "tmpfs") == 0);
        assert_int_equal(spec_volumes(f->out, &dirs), got->share_lock != NULL);
    }
}

static void the_images_health_check_fills_in_what_the_service_leaves_out(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__HealthConfig given = SWARM__V1__HEALTH_CONFIG__INIT;
    char shell_form[] = "CMD-SHELL";
    char none[] = "NONE";
    char text[] = "curl localhost";
    char bash[] = "/bin/bash";
    char *test[] = { shell_form, text };
    char *off[] = { none };
    char *shell[] = { bash };
    struct probe_config c;
    char **argv;

    f->image.health = (struct image_health){ .test = test, .n_test = 2, .retries = 7 };
    given.interval_ns = 5;
    probe_merge(&c, &given, &f->image);
    assert_int_equal(c.retries, 7);
    assert_int_equal(c.interval_ns, 5);
    argv = probe_argv(&c, &f->image);
    assert_string_equal(argv[0], "/bin/sh");
    assert_string_equal(argv[2], text);
    assert_null(argv[3]);
    probe_argv_free(argv);
    f->image.shell = shell;
    f->image.n_shell = 1;
    argv = probe_argv(&c, &f->image);
    assert_string_equal(argv[0], "/bin/bash");
    assert_string_equal(argv[1], text);
    probe_argv_free(argv);
    given.test = off;
    given.n_test = 1;
    probe_merge(&c, &given, &f->image);
    argv = probe_argv(&c, &f->image);
    assert_null(argv);
}

static void task_on_the_host_network_shares_the_nodes_namespace(void **state)
{
    Swarm__V1__NetworkAttachment at = SWARM__V1__NETWORK_ATTACHMENT__INIT;
    Swarm__V1__NetworkAttachment *list = &at;
    static char given[] = "edge";
    struct fixture *f = *state;

    f->task.n_networks = 1;
    f->task.networks = &list;
    assert_int_equal(build(f), 0);
    assert_int_equal(spec_container(f->out)->net_ns, CONTAINER_NS_PRIVATE);
    assert_null(spec_container(f->out)->hostname);
    at.kind = SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST;
    assert_int_equal(build(f), 0);
    assert_int_equal(spec_container(f->out)->net_ns, CONTAINER_NS_HOST);
    assert_string_equal(spec_container(f->out)->hostname, "node1");
    f->container.hostname = given;
    assert_int_equal(build(f), 0);
    assert_string_equal(spec_container(f->out)->hostname, "edge");
    at.kind = SWARM__V1__NETWORK_ATTACHMENT__KIND__NONE;
    assert_int_equal(build(f), 0);
    assert_int_equal(spec_container(f->out)->net_ns, CONTAINER_NS_PRIVATE);
    assert_int_equal(spec_network(f->ctr), SWARM__V1__NETWORK_ATTACHMENT__KIND__NONE);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(no_grace_period_is_the_default_and_zero_is_none),
        T(signals_have_names_and_numbers),
        T(task_on_the_host_network_shares_the_nodes_namespace),
        T(an_unknown_stop_signal_is_refused),
        T(logs_are_bounded_whatever_is_asked_for),
        T(a_volume_without_name_is_in_the_bundle_and_the_same_whenever_asked),
        T(swap_is_counted_beside_memory),
        T(volumes_of_the_image_become_anonymous_volumes),
        T(volume_with_a_device_mounts_that_device),
        T(the_images_health_check_fills_in_what_the_service_leaves_out),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
