/* SPDX-License-Identifier: Apache-2.0
 * Each option of a service reaches the sandbox and overrides the image's setting. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "agent/cluster/worker/translate.h"
#include "agent/container/spec/spec.h"
#include "common/base/macro.h"
#include "proto/pb.h"

#define TEXT(s)   ((char[]){ s })
#define LIST(...) ((char *[]){ __VA_ARGS__ })

struct fixture {
    Swarm__V1__AssignedTask task;
    Swarm__V1__TaskSpec spec;
    Swarm__V1__ContainerSpec container;
    struct image_config image;
    Swarm__V1__ContainerConfig *ctr;
    struct spec *out;
};

static const struct image_config image = { .entrypoint = LIST(TEXT("entry"), TEXT("-e")),
                                           .n_entrypoint = 2,
                                           .cmd = LIST(TEXT("serve")),
                                           .n_cmd = 1,
                                           .env = LIST(TEXT("MODE=image"), TEXT("KEEP=1")),
                                           .n_env = 2,
                                           .user = TEXT("www"),
                                           .workdir = TEXT("/srv"),
                                           .stop_signal = TEXT("SIGQUIT"),
                                           .lower = LIST(TEXT("/base"), TEXT("/top")),
                                           .n_lower = 2 };

static int setup(void **state)
{
    static struct fixture f;

    f = (struct fixture){ SWARM__V1__ASSIGNED_TASK__INIT,
                          SWARM__V1__TASK_SPEC__INIT,
                          SWARM__V1__CONTAINER_SPEC__INIT,
                          image,
                          NULL,
                          NULL };
    f.task.spec = &f.spec;
    f.spec.container = &f.container;
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    spec_free(f->out);
    pb_free(f->ctr);
    return 0;
}

static const struct container_spec *built(struct fixture *f)
{
    static const struct template_node node = { "node1", "linux", "x86_64" };
    struct spec_input in = { .image = &f->image,
                             .node_hostname = node.hostname,
                             .container_id = "c0ffee",
                             .bundle = "/containers/c0ffee",
                             .volumes_dir = "/volumes" };
    struct sw_err err;

    spec_free(f->out);
    f->out = NULL;
    pb_free(f->ctr);
    f->ctr = NULL;
    assert_int_equal(translate_task(&f->ctr, &f->task, &node, &err), 0);
    in.ctr = f->ctr;
    assert_int_equal(spec_build(&f->out, &in, &err), 0);
    return spec_container(f->out);
}

/* @want: the items, each followed by a space. */
static void assert_list(const char *const *list, const char *want)
{
    char all[256] = "";

    for (size_t i = 0; list != NULL && list[i] != NULL; i++)
        strcat(strcat(all, list[i]), " ");
    assert_string_equal(all, want);
}

static void image_supplies_what_the_service_does_not_set(void **state)
{
    const struct container_spec *c = built(*state);

    assert_list(c->argv, "entry -e serve ");
    assert_list(c->env, "MODE=image KEEP=1 ");
    assert_list(c->lower, "/base /top ");
    assert_string_equal(c->upper, "/containers/c0ffee/upper");
    assert_string_equal(c->work, "/containers/c0ffee/work");
    assert_string_equal(c->user, "www");
    assert_string_equal(c->cwd, "/srv");
    assert_int_equal(c->stop_signal, SIGQUIT);
    assert_false(c->tty || c->open_stdin || c->init || c->read_only || c->no_new_privs);
    assert_int_equal(c->seccomp, CONTAINER_SECCOMP_DEFAULT);
}

static void a_command_replaces_the_entrypoint_and_arguments_only_the_arguments(void **state)
{
    struct fixture *f = *state;

    f->container.args = LIST(TEXT("-c"), TEXT("x"));
    f->container.n_args = 2;
    assert_list(built(f)->argv, "entry -e -c x ");
    f->container.command = LIST(TEXT("sh"));
    f->container.n_command = 1;
    assert_list(built(f)->argv, "sh -c x ");
    f->container.n_args = 0;
    assert_list(built(f)->argv, "sh ");
}

static void the_process_runs_as_the_service_says(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__OptionalBool init = SWARM__V1__OPTIONAL_BOOL__INIT;
    const struct container_spec *c;

    f->container.env = LIST(TEXT("MODE=service"), TEXT("KEEP"), TEXT("NEW=2"));
    f->container.n_env = 3;
    f->container.user = TEXT("1000:50");
    f->container.groups = LIST(TEXT("audio"), TEXT("7"));
    f->container.n_groups = 2;
    f->container.dir = TEXT("/work");
    f->container.hostname = TEXT("web");
    f->container.stop_signal = TEXT("SIGINT");
    f->container.tty = true;
    f->container.init = &init;
    c = built(f);
    assert_list(c->env, "MODE=service NEW=2 ");
    assert_string_equal(c->user, "1000:50");
    assert_list(c->groups, "audio 7 ");
    assert_string_equal(c->cwd, "/work");
    assert_string_equal(c->hostname, "web");
    assert_int_equal(c->stop_signal, SIGINT);
    assert_true(c->tty);
    assert_false(c->open_stdin);
    assert_false(c->init);
    f->container.tty = false;
    f->container.open_stdin = init.value = true;
    c = built(f);
    assert_false(c->tty);
    assert_true(c->open_stdin);
    assert_true(c->init);
}

static void the_container_is_confined_as_the_service_says(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Privileges p = SWARM__V1__PRIVILEGES__INIT;
    const struct container_spec *c;

    f->container.cap_add = LIST(TEXT("SYS_TIME"));
    f->container.n_cap_add = 1;
    f->container.cap_drop = LIST(TEXT("MKNOD"), TEXT("CHOWN"));
    f->container.n_cap_drop = 2;
    f->container.read_only = true;
    f->container.privileges = &p;
    p.no_new_privileges = true;
    p.seccomp_mode = TEXT("custom");
    p.seccomp_profile = (ProtobufCBinaryData){ 2, (uint8_t[]){ '{', '}' } };
    c = built(f);
    assert_list(c->cap_add, "SYS_TIME ");
    assert_list(c->cap_drop, "MKNOD CHOWN ");
    assert_true(c->read_only);
    assert_true(c->no_new_privs);
    assert_int_equal(c->seccomp, CONTAINER_SECCOMP_CUSTOM);
    assert_string_equal(c->seccomp_profile, "{}");
    p.no_new_privileges = false;
    p.seccomp_mode = TEXT("unconfined");
    c = built(f);
    assert_false(c->no_new_privs);
    assert_int_equal(c->seccomp, CONTAINER_SECCOMP_UNCONFINED);
}

static void the_container_is_limited_as_the_service_says(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__ResourceRequirements rr = SWARM__V1__RESOURCE_REQUIREMENTS__INIT;
    Swarm__V1__Resources limits = SWARM__V1__RESOURCES__INIT;
    Swarm__V1__Resources kept = SWARM__V1__RESOURCES__INIT;
    Swarm__V1__Ulimit files = SWARM__V1__ULIMIT__INIT;
    Swarm__V1__Ulimit core = SWARM__V1__ULIMIT__INIT;
    Swarm__V1__Label somaxconn = SWARM__V1__LABEL__INIT;
    Swarm__V1__OptionalInt64 oom = SWARM__V1__OPTIONAL_INT64__INIT;
    const struct container_spec *c;

    limits.nano_cpus = 1500000000;
    limits.memory_bytes = 64 << 20;
    limits.pids = 20;
    kept.memory_bytes = 32 << 20;
    kept.nano_cpus = 1;
    rr.limits = &limits;
    rr.reservations = &kept;
    f->spec.resources = &rr;
    files.name = TEXT("nofile");
    files.soft = 512;
    files.hard = 1024;
    core.name = TEXT("core");
    f->container.ulimits = (Swarm__V1__Ulimit *[]){ &files, &core };
    f->container.n_ulimits = 2;
    somaxconn.key = TEXT("net.core.somaxconn");
    somaxconn.value = TEXT("99");
    f->container.sysctls = (Swarm__V1__Label *[]){ &somaxconn };
    f->container.n_sysctls = 1;
    oom.value = -500;
    f->container.oom_score_adj = &oom;
    c = built(f);
    assert_int_equal(c->resources.nano_cpus, 1500000000);
    assert_int_equal(c->resources.memory_bytes, 64 << 20);
    assert_int_equal(c->resources.memory_low_bytes, 32 << 20);
    assert_int_equal(c->resources.pids, 20);
    assert_int_equal(c->ulimits_len, 2);
    assert_string_equal(c->ulimits[0].name, "nofile");
    assert_int_equal(c->ulimits[0].soft, 512);
    assert_int_equal(c->ulimits[0].hard, 1024);
    assert_string_equal(c->ulimits[1].name, "core");
    assert_int_equal(c->sysctls_len, 1);
    assert_string_equal(c->sysctls[0].key, "net.core.somaxconn");
    assert_string_equal(c->sysctls[0].value, "99");
    assert_true(c->oom_score_adj_set);
    assert_int_equal(c->oom_score_adj, -500);
}

static void mounts_have_the_options_of_the_service(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Mount bind = SWARM__V1__MOUNT__INIT;
    Swarm__V1__Mount tmpfs = SWARM__V1__MOUNT__INIT;
    Swarm__V1__Mount volume = SWARM__V1__MOUNT__INIT;
    const struct container_mount *m;

    bind.type = SWARM__V1__MOUNT__TYPE__BIND;
    bind.source = TEXT("/etc");
    bind.target = TEXT("/host");
    bind.propagation = TEXT("rslave");
    bind.read_only = bind.non_recursive = bind.create_mountpoint = true;
    tmpfs.type = SWARM__V1__MOUNT__TYPE__TMPFS;
    tmpfs.target = TEXT("/tmp");
    tmpfs.tmpfs_size = 4096;
    tmpfs.tmpfs_mode = 0700;
    volume.type = SWARM__V1__MOUNT__TYPE__VOLUME;
    volume.source = TEXT("data");
    volume.target = TEXT("/data");
    volume.read_only = volume.volume_nocopy = true;
    f->container.mounts = (Swarm__V1__Mount *[]){ &bind, &tmpfs, &volume };
    f->container.n_mounts = 3;
    m = built(f)->mounts;
    assert_int_equal(m[0].type, CONTAINER_MOUNT_BIND);
    assert_string_equal(m[0].source, "/etc");
    assert_string_equal(m[0].target, "/host");
    assert_string_equal(m[0].propagation, "rslave");
    assert_true(m[0].read_only && m[0].non_recursive && m[0].create_source);
    assert_false(m[0].read_only_top);
    assert_int_equal(m[1].type, CONTAINER_MOUNT_TMPFS);
    assert_string_equal(m[1].target, "/tmp");
    assert_int_equal(m[1].tmpfs_bytes, 4096);
    assert_int_equal(m[1].tmpfs_mode, 0700);
    assert_false(m[1].read_only);
    assert_int_equal(m[2].type, CONTAINER_MOUNT_BIND);
    assert_string_equal(m[2].source, "/volumes/data/_data");
    assert_string_equal(m[2].target, "/data");
    assert_true(m[2].read_only);
    assert_false(m[2].copy_up);
    volume.read_only = volume.volume_nocopy = false;
    m = built(f)->mounts;
    assert_false(m[2].read_only);
    assert_true(m[2].copy_up);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(image_supplies_what_the_service_does_not_set),
        T(a_command_replaces_the_entrypoint_and_arguments_only_the_arguments),
        T(the_process_runs_as_the_service_says),
        T(the_container_is_confined_as_the_service_says),
        T(the_container_is_limited_as_the_service_says),
        T(mounts_have_the_options_of_the_service),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
