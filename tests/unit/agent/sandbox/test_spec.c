/* SPDX-License-Identifier: Apache-2.0
 * test_spec.c - spec_write() passes every field of a container's specification to the shim. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "agent/sandbox/host.h"
#include "agent/sandbox/spec.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "swarm/v1/shim.pb-c.h"

#define ID        "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define LIST(...) ((const char *const[]){ __VA_ARGS__, NULL })
#define CAP(x)    (1ull << CAP_##x)

struct fixture {
    char dir[64];
    int fd;
    struct container_host host;
    struct container_spec spec;
    Swarm__V1__ShimSpec *read;
    struct sw_err err;
};

static const char *const argv[] = { "sh", "-c", "x", NULL };
static const char *const lower[] = { "/base", "/top", NULL };

static int setup(void **state)
{
    static struct fixture f;

    memset(&f, 0, sizeof(f));
    (void)snprintf(f.dir, sizeof(f.dir), "/tmp/swarm-spec-XXXXXX");
    assert_non_null(mkdtemp(f.dir));
    f.fd = open(f.dir, O_DIRECTORY | O_CLOEXEC);
    assert_true(f.fd >= 0);
    container_spec_init(&f.spec);
    f.spec.id = ID;
    f.spec.bundle = f.dir;
    f.spec.argv = argv;
    f.spec.lower = lower;
    f.spec.upper = "/upper";
    f.spec.work = "/work";
    f.spec.seccomp = CONTAINER_SECCOMP_UNCONFINED;
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    if (f->read != NULL)
        swarm__v1__shim_spec__free_unpacked(f->read, NULL);
    (void)close(f->fd);
    return sw_remove_tree(f->dir, &f->err);
}

/* Write the specification and decode it as the shim does. */
static const Swarm__V1__ShimSpec *written(struct fixture *f)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    char path[96];

    assert_int_equal(spec_write(&f->host, &f->spec, f->fd, &f->err), 0);
    (void)snprintf(path, sizeof(path), "%s/spec.pb", f->dir);
    assert_int_equal(sw_file_read(path, 1 << 20, &b, &f->err), 0);
    if (f->read != NULL)
        swarm__v1__shim_spec__free_unpacked(f->read, NULL);
    f->read = swarm__v1__shim_spec__unpack(NULL, b.len, b.data);
    assert_non_null(f->read);
    return f->read;
}

static void empty_specification_has_dockers_defaults(void **state)
{
    struct fixture *f = *state;
    const Swarm__V1__ShimSpec *m = written(f);

    assert_int_equal(m->n_argv, 3);
    assert_string_equal(m->argv[2], "x");
    assert_int_equal(m->n_lower, 2);
    assert_string_equal(m->lower[0], "/base");
    assert_string_equal(m->upper, "/upper");
    assert_string_equal(m->work, "/work");
    assert_string_equal(m->cwd, "/");
    assert_string_equal(m->user, "");
    assert_string_equal(m->hostname, "0123456789ab");
    assert_int_equal(m->stop_grace_ms, 10000);
    assert_int_equal(m->shm_bytes, 64 << 20);
    assert_int_equal(m->log_bytes, 10 << 20);
    assert_int_equal(m->log_files, 3);
    assert_false(m->read_only || m->privileged || m->no_new_privs || m->unmask || m->tty);
    assert_true(m->capabilities ==
                (CAP(CHOWN) | CAP(DAC_OVERRIDE) | CAP(FSETID) | CAP(FOWNER) | CAP(MKNOD) |
                 CAP(NET_RAW) | CAP(SETGID) | CAP(SETUID) | CAP(SETFCAP) | CAP(SETPCAP) |
                 CAP(NET_BIND_SERVICE) | CAP(SYS_CHROOT) | CAP(KILL) | CAP(AUDIT_WRITE)));
}

static void the_process_is_as_specified(void **state)
{
    struct fixture *f = *state;
    const Swarm__V1__ShimSpec *m;

    f->spec.env = LIST("A=1", "B=2");
    f->spec.groups = LIST("audio");
    f->spec.user = "1000:50";
    f->spec.cwd = "/srv";
    f->spec.hostname = "web";
    f->spec.domainname = "example";
    f->spec.stop_signal = SIGINT;
    f->spec.stop_grace_ms = 0;
    f->spec.tty = true;
    f->spec.tty_rows = 24;
    f->spec.tty_cols = 80;
    f->spec.log_bytes = 4096;
    f->spec.log_files = 7;
    f->spec.pid_ns = CONTAINER_NS_HOST;
    f->spec.net_ns = CONTAINER_NS_JOIN;
    f->spec.net_pid = 42;
    m = written(f);
    assert_int_equal(m->n_env, 2);
    assert_string_equal(m->env[1], "B=2");
    assert_int_equal(m->n_groups, 1);
    assert_string_equal(m->groups[0], "audio");
    assert_string_equal(m->user, "1000:50");
    assert_string_equal(m->cwd, "/srv");
    assert_string_equal(m->hostname, "web");
    assert_string_equal(m->domainname, "example");
    assert_int_equal(m->stop_signal, SIGINT);
    assert_int_equal(m->stop_grace_ms, 0);
    assert_true(m->tty);
    assert_false(m->open_stdin || m->init || m->log_none);
    assert_int_equal(m->tty_rows, 24);
    assert_int_equal(m->tty_cols, 80);
    assert_int_equal(m->log_bytes, 4096);
    assert_int_equal(m->log_files, 7);
    assert_int_equal(m->pid_ns, SWARM__V1__SHIM_SPEC__NS__HOST);
    assert_int_equal(m->net_ns, SWARM__V1__SHIM_SPEC__NS__JOIN);
    assert_int_equal(m->ipc_ns, SWARM__V1__SHIM_SPEC__NS__PRIVATE);
    assert_int_equal(m->net_pid, 42);
    f->spec.tty = false;
    f->spec.open_stdin = f->spec.init = f->spec.log_none = true;
    m = written(f);
    assert_false(m->tty);
    assert_true(m->open_stdin && m->init && m->log_none);
}

static void the_confinement_is_as_specified(void **state)
{
    struct fixture *f = *state;
    const Swarm__V1__ShimSpec *m;

    f->spec.cap_drop = LIST("ALL");
    f->spec.cap_add = LIST("CAP_CHOWN", "kill");
    f->spec.read_only = f->spec.no_new_privs = true;
    m = written(f);
    assert_true(m->capabilities == (CAP(CHOWN) | CAP(KILL)));
    assert_true(m->read_only && m->no_new_privs);
    assert_false(m->unmask);
    assert_int_equal(m->seccomp.len, 0);
    f->spec.read_only = f->spec.no_new_privs = false;
    f->spec.unmask = true;
    f->spec.seccomp = CONTAINER_SECCOMP_CUSTOM;
    f->spec.seccomp_profile =
        "{\"defaultAction\":\"SCMP_ACT_ALLOW\","
        "\"syscalls\":[{\"names\":[\"mkdir\"],\"action\":\"SCMP_ACT_ERRNO\"}]}";
    m = written(f);
    assert_false(m->read_only || m->no_new_privs);
    assert_true(m->unmask);
    assert_int_not_equal(m->seccomp.len, 0);
}

static void limits_are_as_specified(void **state)
{
    struct fixture *f = *state;
    const struct container_ulimit ulimits[] = { { "nofile", 512, 1024 }, { "core", 0, -1 } };
    const struct container_pair sysctl = { "net.core.somaxconn", "99" };
    const Swarm__V1__ShimSpec *m;

    f->spec.resources = (struct container_resources){ .nano_cpus = 1,
                                                      .memory_bytes = 2,
                                                      .memory_swap_bytes = 3,
                                                      .memory_low_bytes = 4,
                                                      .swappiness_set = true,
                                                      .swappiness = 5,
                                                      .pids = 6,
                                                      .cpu_shares = 7,
                                                      .cpu_period_us = 8,
                                                      .cpu_quota_us = 9,
                                                      .cpuset_cpus = "0-1",
                                                      .cpuset_mems = "0",
                                                      .oom_kill_disable = true };
    f->spec.ulimits = ulimits;
    f->spec.ulimits_len = 2;
    f->spec.sysctls = &sysctl;
    f->spec.sysctls_len = 1;
    f->spec.oom_score_adj_set = true;
    f->spec.oom_score_adj = -500;
    f->spec.shm_bytes = 4096;
    m = written(f);
    assert_int_equal(m->resources->nano_cpus, 1);
    assert_int_equal(m->resources->memory_bytes, 2);
    assert_int_equal(m->resources->memory_swap_bytes, 3);
    assert_int_equal(m->resources->memory_low_bytes, 4);
    assert_true(m->resources->swappiness_set);
    assert_int_equal(m->resources->swappiness, 5);
    assert_int_equal(m->resources->pids, 6);
    assert_int_equal(m->resources->cpu_shares, 7);
    assert_int_equal(m->resources->cpu_period_us, 8);
    assert_int_equal(m->resources->cpu_quota_us, 9);
    assert_string_equal(m->resources->cpuset_cpus, "0-1");
    assert_string_equal(m->resources->cpuset_mems, "0");
    assert_true(m->resources->oom_kill_disable);
    assert_int_equal(m->n_rlimits, 2);
    assert_int_equal(m->rlimits[0]->resource, RLIMIT_NOFILE);
    assert_int_equal(m->rlimits[0]->soft, 512);
    assert_int_equal(m->rlimits[0]->hard, 1024);
    assert_int_equal(m->rlimits[1]->resource, RLIMIT_CORE);
    assert_true(m->rlimits[1]->hard == RLIM_INFINITY);
    assert_int_equal(m->n_sysctls, 1);
    assert_string_equal(m->sysctls[0]->key, "net.core.somaxconn");
    assert_string_equal(m->sysctls[0]->value, "99");
    assert_true(m->oom_score_adj_set);
    assert_int_equal(m->oom_score_adj, -500);
    assert_int_equal(m->shm_bytes, 4096);
}

static void mounts_are_as_specified_and_parents_come_first(void **state)
{
    struct fixture *f = *state;
    const struct container_mount mounts[] = {
        { .type = CONTAINER_MOUNT_BIND,
          .source = "/etc",
          .target = "/a/b",
          .read_only = true,
          .non_recursive = true,
          .propagation = "rslave" },
        { .type = CONTAINER_MOUNT_FS,
          .source = ":/x",
          .target = "/c/d",
          .fs_type = "nfs",
          .fs_options = "addr=10.0.0.9" },
        { .type = CONTAINER_MOUNT_BIND,
          .source = "/tmp",
          .target = "/a",
          .copy_up = true,
          .read_only_top = true,
          .create_source = true },
    };
    const Swarm__V1__ShimSpec *m;

    f->spec.mounts = mounts;
    f->spec.mounts_len = 3;
    m = written(f);
    assert_int_equal(m->n_mounts, 3);
    assert_string_equal(m->mounts[0]->target, "/a");
    assert_string_equal(m->mounts[0]->source, "/tmp");
    assert_true(m->mounts[0]->copy_up && m->mounts[0]->read_only_top &&
                m->mounts[0]->create_source);
    assert_false(m->mounts[0]->read_only || m->mounts[0]->non_recursive || m->mounts[0]->tmpfs);
    assert_string_equal(m->mounts[1]->target, "/a/b");
    assert_true(m->mounts[1]->read_only && m->mounts[1]->non_recursive);
    assert_false(m->mounts[1]->copy_up || m->mounts[1]->read_only_top ||
                 m->mounts[1]->create_source);
    assert_string_equal(m->mounts[1]->propagation, "rslave");
    assert_string_equal(m->mounts[2]->fs_type, "nfs");
    assert_string_equal(m->mounts[2]->source, ":/x");
    assert_string_equal(m->mounts[2]->options, "addr=10.0.0.9");
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(empty_specification_has_dockers_defaults),
        T(the_process_is_as_specified),
        T(the_confinement_is_as_specified),
        T(limits_are_as_specified),
        T(mounts_are_as_specified_and_parents_come_first),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
