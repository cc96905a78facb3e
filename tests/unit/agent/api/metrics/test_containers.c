/* SPDX-License-Identifier: Apache-2.0
 * The series of a container, read from a directory with cgroup files in the kernel's format
 * (admin-guide/cgroup-v2). The table of containers is a mock with one task. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/api/metrics/containers.h"
#include "agent/container/ctr.h"
#include "agent/sandbox/core/cgroup.h"
#include "common/io/remove.h"
#include "proto/pb.h"

#define ID     "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define LABELS "{id=\"" ID "\",name=\"web.1\"}"

static char root[64];
static char dir[160];
static struct cgroup cgroup;
static Swarm__V1__ContainerConfig *config;
static struct sw_buf text;
static struct sw_err err;

void __wrap_ctr_table_each(const struct ctr_table *table, const char *owner,
                           void (*visit)(void *arg, struct ctr *ctr), void *arg);
void __wrap_ctr_get_info(const struct ctr *ctr, struct ctr_info *out);
const struct cgroup *__wrap_container_cgroup(const struct container *c);

void __wrap_ctr_table_each(const struct ctr_table *table, const char *owner,
                           void (*visit)(void *arg, struct ctr *ctr), void *arg)
{
    (void)table;
    (void)owner;
    visit(arg, NULL);
}

/* With the test's own PID, the container is on the host's network. */
void __wrap_ctr_get_info(const struct ctr *ctr, struct ctr_info *out)
{
    (void)ctr;
    *out = (struct ctr_info){ .spec = config,
                              .id = ID,
                              .stage = CTR_RUNNING,
                              .container = (void *)&cgroup,
                              .pid = getpid(),
                              .started_ns = 1700000000500000000 };
}

const struct cgroup *__wrap_container_cgroup(const struct container *c)
{
    return (const void *)c;
}

static void put(const char *in, const char *name, const char *contents)
{
    char path[256];
    FILE *f;

    (void)snprintf(path, sizeof(path), "%s/%s", in, name);
    f = fopen(path, "w");
    assert_non_null(f);
    assert_true(fputs(contents, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

static void put_files(void)
{
    put(dir, "cpu.stat",
        "usage_usec 86400123456\nuser_usec 80000000000\nsystem_usec 6400123456\n"
        "core_sched.force_idle_usec 0\nnr_periods 9000\nnr_throttled 40\nthrottled_usec 2500000\n"
        "nr_bursts 0\nburst_usec 0\n");
    put(dir, "memory.current", "5368709120\n");
    put(dir, "memory.peak", "6442450944\n");
    put(dir, "memory.max", "8589934592\n");
    put(dir, "memory.stat",
        "anon 3221225472\nfile 2139095040\nkernel 8388608\nkernel_stack 196608\n"
        "pagetables 6553600\nsec_pagetables 0\npercpu 1440\nsock 4096\nvmalloc 0\nshmem 0\n"
        "zswap 0\nzswapped 0\nfile_mapped 20480000\nfile_dirty 8192\nfile_writeback 0\n"
        "swapcached 0\nanon_thp 0\nfile_thp 0\nshmem_thp 0\ninactive_anon 3221221376\n"
        "active_anon 4096\ninactive_file 1073741824\nactive_file 1065353216\nunevictable 0\n"
        "slab_reclaimable 1300000\nslab_unreclaimable 300000\nslab 1600000\n"
        "workingset_refault_anon 0\nworkingset_refault_file 17\npgfault 800000\npgmajfault 90\n");
    put(dir, "memory.events", "low 0\nhigh 0\nmax 31\noom 4\noom_kill 3\noom_group_kill 1\n");
    put(dir, "pids.current", "12\n");
    put(dir, "pids.max", "100\n");
    /* A device may have no counters, and io.cost adds keys of its own. */
    put(dir, "io.stat",
        "7:0 \n"
        "259:0 rbytes=5000000000 wbytes=8192 rios=70000 wios=2 dbytes=4096 dios=1 cost.usage=815\n"
        "8:16 rbytes=4096 wbytes=1048576 rios=1 wios=256 dbytes=0 dios=0\n");
}

static int setup(void **state)
{
    (void)state;
    (void)snprintf(root, sizeof(root), "/tmp/swarm-metrics-XXXXXX");
    assert_non_null(mkdtemp(root));
    put(root, "cgroup.controllers", "cpuset cpu io memory hugetlb pids rdma misc\n");
    (void)snprintf(dir, sizeof(dir), "%s/swarm", root);
    assert_int_equal(mkdir(dir, 0755), 0);
    (void)snprintf(dir, sizeof(dir), "%s/swarm/" ID, root);
    assert_int_equal(mkdir(dir, 0755), 0);
    put_files();
    assert_int_equal(cgroup_init(&cgroup, root, "swarm", ID, &err), 0);
    assert_int_equal(cgroup.version, 2);
    config = pb_new(&swarm__v1__container_config__descriptor);
    assert_non_null(config);
    config->container = pb_new(&swarm__v1__container_spec__descriptor);
    assert_int_equal(pb_set_string(&config->name, "web.1"), 0);
    assert_int_equal(pb_set_string(&config->owner, "task"), 0);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    pb_free(config);
    sw_buf_fini(&text);
    sw_buf_init(&text);
    return sw_remove_tree(root, &err);
}

static void scrape(void)
{
    struct metrics_containers *list;

    assert_int_equal(metrics_containers_new(&list, NULL, &err), 0);
    metrics_containers_read(list);
    metrics_containers_write(list, &text);
    metrics_containers_free(list);
}

/* @value: NULL if the metric must have no sample. */
static void expect(const char *name, const char *value)
{
    char line[256];

    if (value != NULL)
        (void)snprintf(line, sizeof(line), "\nswarm_container_%s" LABELS " %s\n", name, value);
    else
        (void)snprintf(line, sizeof(line), "\nswarm_container_%s{", name);
    if ((strstr(sw_buf_str(&text), line) != NULL) != (value != NULL))
        fail_msg("%s %s in\n%s", value != NULL ? "missing" : "unexpected", line, sw_buf_str(&text));
}

static void usage_and_limits_are_in_seconds_and_bytes(void **state)
{
    (void)state;
    config->options = pb_new(&swarm__v1__standalone_options__descriptor);
    assert_non_null(config->options);
    config->options->cpu_quota_us = 150000;
    scrape();
    expect("cpu_usage_seconds_total", "86400.123456");
    expect("cpu_throttled_seconds_total", "2.5");
    expect("cpu_limit_cpus", "1.5");
    expect("memory_usage_bytes", "5368709120");
    expect("memory_working_set_bytes", "4294967296");
    expect("memory_limit_bytes", "8589934592");
    expect("oom_kills_total", "3");
    expect("pids", "12");
    expect("pids_limit", "100");
    expect("block_read_bytes_total", "5000004096");
    expect("block_write_bytes_total", "1056768");
    expect("start_time_seconds", "1700000000.5");
    expect("network_receive_bytes_total", NULL);
}

static void limit_that_is_not_set_has_no_sample(void **state)
{
    (void)state;
    put(dir, "memory.max", "max\n");
    put(dir, "pids.max", "max\n");
    put(dir, "io.stat", ""); /* before the first I/O */
    scrape();
    expect("cpu_limit_cpus", NULL);
    expect("memory_limit_bytes", NULL);
    expect("pids_limit", NULL);
    expect("block_read_bytes_total", "0");
}

/* The kernel updates memory.stat later than memory.current. */
static void working_set_is_not_negative(void **state)
{
    (void)state;
    put(dir, "memory.current", "4096\n");
    scrape();
    expect("memory_working_set_bytes", "0");
}

static void remove_file(const char *name)
{
    char path[256];

    (void)snprintf(path, sizeof(path), "%s/%s", dir, name);
    assert_int_equal(unlink(path), 0);
}

static void missing_memory_controller_gives_no_memory_samples(void **state)
{
    (void)state;
    remove_file("memory.current");
    remove_file("memory.max");
    remove_file("memory.stat");
    remove_file("memory.events");
    scrape();
    expect("memory_usage_bytes", NULL);
    expect("memory_working_set_bytes", NULL);
    expect("memory_limit_bytes", NULL);
    expect("oom_kills_total", NULL);
    expect("cpu_usage_seconds_total", "86400.123456");
    expect("pids", "12");
}

static void value_that_needs_a_missing_key_or_file_has_no_sample(void **state)
{
    (void)state;
    put(dir, "cpu.stat", "usage_usec 0\nuser_usec 0\nsystem_usec 0\n"); /* no cpu controller */
    remove_file("memory.stat");
    scrape();
    expect("cpu_usage_seconds_total", "0");
    expect("cpu_throttled_seconds_total", NULL);
    expect("memory_usage_bytes", "5368709120");
    expect("memory_working_set_bytes", NULL);
}

static void expect_no_usage(void)
{
    expect("cpu_usage_seconds_total", NULL);
    expect("cpu_throttled_seconds_total", NULL);
    expect("memory_usage_bytes", NULL);
    expect("memory_working_set_bytes", NULL);
    expect("oom_kills_total", NULL);
    expect("block_read_bytes_total", NULL);
    expect("block_write_bytes_total", NULL);
    expect("start_time_seconds", "1700000000.5");
}

static void emfile_gives_no_usage_samples(void **state)
{
    struct rlimit saved;

    (void)state;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &saved), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, saved.rlim_max }), 0);
    scrape();
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &saved), 0);
    expect_no_usage();
    expect("pids", NULL);
}

static void cgroup_v1_has_samples_only_for_mounted_controllers(void **state)
{
    char path[128];

    (void)state;
    (void)snprintf(path, sizeof(path), "%s/pids", root);
    assert_int_equal(mkdir(path, 0755), 0);
    put(path, "cgroup.procs", "");
    assert_int_equal(symlink("../swarm", strcat(path, "/swarm")), 0);
    (void)snprintf(path, sizeof(path), "%s/cgroup.controllers", root);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(cgroup_init(&cgroup, root, "swarm", ID, &err), 0);
    assert_int_equal(cgroup.version, 1);
    scrape();
    expect_no_usage();
    expect("pids", "12");
}

static void container_whose_cgroup_is_gone_has_no_samples(void **state)
{
    (void)state;
    assert_int_equal(sw_remove_tree(dir, &err), 0);
    scrape();
    assert_null(strstr(sw_buf_str(&text), ID));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(usage_and_limits_are_in_seconds_and_bytes),
        TEST(limit_that_is_not_set_has_no_sample),
        TEST(working_set_is_not_negative),
        TEST(missing_memory_controller_gives_no_memory_samples),
        TEST(value_that_needs_a_missing_key_or_file_has_no_sample),
        TEST(emfile_gives_no_usage_samples),
        TEST(cgroup_v1_has_samples_only_for_mounted_controllers),
        TEST(container_whose_cgroup_is_gone_has_no_samples),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
