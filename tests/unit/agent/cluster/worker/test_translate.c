/* SPDX-License-Identifier: Apache-2.0
 * An assigned task becomes a self-contained container configuration. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "agent/cluster/worker/translate.h"
#include "common/base/macro.h"
#include "proto/pb.h"

#define TEXT(s)   ((char[]){ s })
#define LIST(...) ((char *[]){ __VA_ARGS__ })

static const struct template_node node = { "node1", "linux", "x86_64" };

static struct {
    Swarm__V1__AssignedTask task;
    Swarm__V1__TaskSpec spec;
    Swarm__V1__ContainerSpec container;
    Swarm__V1__ContainerConfig *out;
    struct sw_err err;
} f;

static int setup(void **state)
{
    static char id[] = "t1";
    static char name[] = "web.3.t1";
    static char service[] = "web";
    static char service_id[] = "s1";
    static char node_id[] = "n1";

    (void)state;
    memset(&f, 0, sizeof(f));
    swarm__v1__assigned_task__init(&f.task);
    swarm__v1__task_spec__init(&f.spec);
    swarm__v1__container_spec__init(&f.container);
    f.task.spec = &f.spec;
    f.spec.container = &f.container;
    f.task.key = 7;
    f.task.slot = 3;
    f.task.id = id;
    f.task.name = name;
    f.task.service_name = service;
    f.task.service_id = service_id;
    f.task.node_id = node_id;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    pb_free(f.out);
    return 0;
}

static int translate(void)
{
    pb_free(f.out);
    f.out = NULL;
    return translate_task(&f.out, &f.task, &node, &f.err);
}

static void container_has_the_name_and_key_of_its_task(void **state)
{
    static const char *const labels[][2] = { { "com.docker.swarm.task", "" },
                                             { "com.docker.swarm.task.id", "t1" },
                                             { "com.docker.swarm.task.name", "web.3.t1" },
                                             { "com.docker.swarm.node.id", "n1" },
                                             { "com.docker.swarm.service.id", "s1" },
                                             { "com.docker.swarm.service.name", "web" } };
    const Swarm__V1__ContainerSpec *c;

    (void)state;
    assert_int_equal(translate(), 0);
    assert_string_equal(f.out->name, "web.3.t1");
    assert_string_equal(f.out->owner, "task");
    assert_int_equal(f.out->key, 7);
    c = f.out->container;
    assert_int_equal(c->n_labels, SW_ARRAY_LEN(labels));
    for (size_t i = 0; i < SW_ARRAY_LEN(labels); i++) {
        assert_string_equal(c->labels[i]->key, labels[i][0]);
        assert_string_equal(c->labels[i]->value, labels[i][1]);
    }
}

static void placeholders_are_filled_in(void **state)
{
    Swarm__V1__Mount bind = SWARM__V1__MOUNT__INIT;
    Swarm__V1__Mount volume = SWARM__V1__MOUNT__INIT;

    (void)state;
    bind.source = TEXT("/srv/{{.Service.Name}}");
    bind.target = TEXT("/{{.Node.Hostname}}");
    volume.type = SWARM__V1__MOUNT__TYPE__VOLUME;
    volume.source = TEXT("data-{{.Task.Slot}}");
    volume.target = TEXT("/data");
    f.container.hostname = TEXT("web-{{.Task.Slot}}");
    f.container.env = LIST(TEXT("AT={{.Node.Hostname}}"), TEXT("KEEP"));
    f.container.n_env = 2;
    f.container.mounts = (Swarm__V1__Mount *[]){ &bind, &volume };
    f.container.n_mounts = 2;
    assert_int_equal(translate(), 0);
    assert_string_equal(f.out->container->hostname, "web-3");
    assert_string_equal(f.out->container->env[0], "AT=node1");
    assert_string_equal(f.out->container->env[1], "KEEP");
    assert_string_equal(f.out->container->mounts[0]->source, "/srv/web");
    assert_string_equal(f.out->container->mounts[0]->target, "/node1");
    assert_string_equal(f.out->container->mounts[1]->source, "data-3");
}

static void error_names_the_placeholder_without_a_value(void **state)
{
    (void)state;
    f.container.hostname = TEXT("{{.Service.Labels.zone}}");
    assert_int_equal(translate(), SW_E_INVALID);
    assert_non_null(strstr(f.err.msg, "no value for \".Service.Labels.zone\""));
    assert_int_equal(translate_task(&f.out, &f.task, NULL, &f.err), 0);
    assert_string_equal(f.out->container->hostname, "{{.Service.Labels.zone}}");
}

/* Otherwise it would be an anonymous volume, which is removed with the container. */
static void volume_name_that_expands_to_nothing_is_refused(void **state)
{
    Swarm__V1__Mount volume = SWARM__V1__MOUNT__INIT;

    (void)state;
    volume.type = SWARM__V1__MOUNT__TYPE__VOLUME;
    f.task.service_id = TEXT("");
    volume.source = TEXT("{{.Service.ID}}");
    volume.target = TEXT("/data");
    f.container.mounts = (Swarm__V1__Mount *[]){ &volume };
    f.container.n_mounts = 1;
    assert_int_equal(translate(), SW_E_INVALID);
    assert_string_equal(f.err.msg, "the name of the volume at /data is empty");
}

static void reserved_resources_appear_in_the_environment(void **state)
{
    Swarm__V1__GenericResource gpu = SWARM__V1__GENERIC_RESOURCE__INIT;
    Swarm__V1__GenericResource ssd = SWARM__V1__GENERIC_RESOURCE__INIT;
    Swarm__V1__GenericResource second = SWARM__V1__GENERIC_RESOURCE__INIT;

    (void)state;
    gpu.kind = second.kind = TEXT("gpu");
    second.value = TEXT("b");
    gpu.value = TEXT("GPU-1");
    ssd.kind = TEXT("ssd");
    ssd.count = 2;
    f.task.generic = (Swarm__V1__GenericResource *[]){ &gpu, &ssd, &second };
    f.task.n_generic = 3;
    assert_int_equal(translate(), 0);
    assert_int_equal(f.out->container->n_env, 2);
    assert_string_equal(f.out->container->env[0], "DOCKER_RESOURCE_GPU=GPU-1,b");
    assert_string_equal(f.out->container->env[1], "DOCKER_RESOURCE_SSD=2");
}

static void container_gets_only_the_host_mode_ports(void **state)
{
    Swarm__V1__PortConfig mesh = SWARM__V1__PORT_CONFIG__INIT;
    Swarm__V1__PortConfig host = SWARM__V1__PORT_CONFIG__INIT;

    (void)state;
    mesh.target = 443;
    host.target = 80;
    host.mode = SWARM__V1__PORT_CONFIG__MODE__HOST;
    f.task.ports = (Swarm__V1__PortConfig *[]){ &mesh, &host };
    f.task.n_ports = 1;
    f.task.in_place = true;
    assert_int_equal(translate(), 0);
    assert_int_equal(f.out->n_ports, 0);
    assert_false(f.out->ports_at_start); /* there is no host port to wait for */
    f.task.n_ports = 2;
    assert_int_equal(translate(), 0);
    assert_int_equal(f.out->n_ports, 1);
    assert_int_equal(f.out->ports[0]->target, 80);
    assert_true(f.out->ports_at_start);
}

static void references_to_secrets_and_configs_are_dropped(void **state)
{
    Swarm__V1__SecretReference secret = SWARM__V1__SECRET_REFERENCE__INIT;
    Swarm__V1__ConfigReference config = SWARM__V1__CONFIG_REFERENCE__INIT;

    (void)state;
    f.container.secrets = (Swarm__V1__SecretReference *[]){ &secret };
    f.container.configs = (Swarm__V1__ConfigReference *[]){ &config };
    f.container.n_secrets = f.container.n_configs = 1;
    assert_int_equal(translate(), 0);
    assert_int_equal(f.out->container->n_secrets + f.out->container->n_configs, 0);
    assert_int_equal(f.container.n_secrets, 1);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(container_has_the_name_and_key_of_its_task),
        T(placeholders_are_filled_in),
        T(error_names_the_placeholder_without_a_value),
        T(volume_name_that_expands_to_nothing_is_refused),
        T(reserved_resources_appear_in_the_environment),
        T(container_gets_only_the_host_mode_ports),
        T(references_to_secrets_and_configs_are_dropped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
