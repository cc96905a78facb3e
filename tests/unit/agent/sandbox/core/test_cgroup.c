/* SPDX-License-Identifier: Apache-2.0
 * test_cgroup.c - what is written for version 2, into a directory that only looks like one; version
 * 1 and, where the machine mounts it, version 2 for real. */
#include <errno.h>
#include <fcntl.h>
#include <linux/sched.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/sandbox/container.h"
#include "agent/sandbox/core/cgroup.h"
#include "agent/sandbox/process_limit.h"
#include "common/io/remove.h"

#define ID "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"

struct fake { /* a directory with the files a kernel would make */
    char root[64];
    struct cgroup cg;
    struct sw_err err;
};

static void put(const char *dir, const char *name, const char *text)
{
    char path[512];
    FILE *f;

    (void)snprintf(path, sizeof(path), "%s/%s", dir, name);
    f = fopen(path, "w");
    assert_non_null(f);
    assert_true(fputs(text, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

static void expect(const struct fake *f, const char *sub, const char *name, const char *want)
{
    char path[512];
    char got[256] = "";
    FILE *in;

    (void)snprintf(path, sizeof(path), "%s/%s/%s", f->root, sub, name);
    in = fopen(path, "r");
    assert_non_null(in);
    got[fread(got, 1, sizeof(got) - 1, in)] = '\0';
    (void)fclose(in);
    assert_string_equal(got, want);
}

static int fake_setup(void **state)
{
    static const char *const files[] = { "memory.max",  "memory.low",  "memory.swap.max",
                                         "cpu.max",     "cpu.weight",  "pids.max",
                                         "cpuset.cpus", "cpuset.mems", "cgroup.freeze",
                                         "cgroup.procs" };
    struct fake *f = calloc(1, sizeof(*f));
    char dir[256];

    assert_non_null(f);
    (void)snprintf(f->root, sizeof(f->root), "/tmp/swarm-box-cgroup-XXXXXX");
    assert_non_null(mkdtemp(f->root));
    put(f->root, "cgroup.controllers", "cpuset cpu io memory hugetlb pids rdma\n");
    put(f->root, "cgroup.subtree_control", "cpu memory\n");
    (void)snprintf(dir, sizeof(dir), "%s/swarm", f->root);
    assert_int_equal(mkdir(dir, 0755), 0);
    put(dir, "cgroup.controllers", "cpuset cpu io memory pids\n");
    put(dir, "cgroup.subtree_control", "");
    (void)snprintf(dir, sizeof(dir), "%s/swarm/" ID, f->root);
    assert_int_equal(mkdir(dir, 0755), 0);
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++)
        put(dir, files[i], "");
    assert_int_equal(cgroup_init(&f->cg, f->root, "swarm", ID, &f->err), 0);
    assert_int_equal(f->cg.version, 2);
    *state = f;
    return 0;
}

static int fake_teardown(void **state)
{
    struct fake *f = *state;

    assert_int_equal(sw_remove_tree(f->root, &f->err), 0);
    free(f);
    return 0;
}

static void v2_turns_controllers_on_from_the_root_down(void **state)
{
    struct fake *f = *state;
    const struct container_resources none = { 0 };

    assert_int_equal(cgroup_create(&f->cg, &none, &f->err), 0);
    /* Each controller is a separate write, so the fake file contains only the last. */
    expect(f, ".", "cgroup.subtree_control", "+pids");
    expect(f, "swarm", "cgroup.subtree_control", "+pids");
    expect(f, "swarm/" ID, "memory.max", "");
    expect(f, "swarm/" ID, "cpu.max", "");
    expect(f, "swarm/" ID, "pids.max", "");
}

/* The kernel refuses "cpu" while real-time processes run, and may lack other controllers. */
static void v2_missing_controllers_are_reported_and_not_fatal(void **state)
{
    struct fake *f = *state;
    const struct container_resources none = { 0 };
    char path[512];
    char off[64];

    put(f->root, "swarm/cgroup.controllers", "cpuset cpu memory pids\n");
    put(f->root, "swarm/cgroup.subtree_control", "memory pids\n");
    assert_string_equal(cgroup_v2_enable(&f->cg, off, sizeof(off)), "io");
    (void)snprintf(path, sizeof(path), "%s/swarm/cgroup.subtree_control", f->root);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(symlink("/dev/full", path), 0); /* refuses every write */
    assert_string_equal(cgroup_v2_enable(&f->cg, off, sizeof(off)),
                        "cpu, cpuset, io, memory, pids");
    assert_int_equal(cgroup_create(&f->cg, &none, &f->err), 0);
}

/* A process that outlives swarmd leaves the cgroup of swarmd's unit. */
static void helper_process_moves_to_the_programs_cgroup(void **state)
{
    struct cgroup cg;
    struct sw_err err;
    char name[32];
    char text[64] = "";
    pid_t pid;
    int status;

    (void)state;
    (void)snprintf(name, sizeof(name), "swarm-box-%d", (int)getpid());
    if (geteuid() != 0 || cgroup_init(&cg, CGROUP_ROOT, name, CGROUP_SHELTER, &err) < 0 ||
        !(cgroup_has(&cg, CGROUP_SYSTEMD) || cgroup_has(&cg, CGROUP_UNIFIED)))
        skip(); /* no hierarchy that systemd tracks */
    pid = fork();
    if (pid == 0) {
        (void)pause();
        _exit(0);
    }
    assert_true(pid > 0);
    assert_int_equal(cgroup_shelter(&cg, pid), 0);
    assert_true(cgroup_read(&cg, cgroup_has(&cg, CGROUP_UNIFIED) ? CGROUP_UNIFIED : CGROUP_SYSTEMD,
                            "cgroup.procs", text, sizeof(text)) > 0);
    assert_int_equal(atoi(text), pid);
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    cg.id[0] = '\0';
    assert_int_equal(cgroup_remove(&cg), 0);
    assert_false(cgroup_exists(&cg));
}

static void v2_prioritized_group_has_100_times_the_default_weight(void **state)
{
    struct fake *f = *state;

    assert_int_equal(cgroup_prioritize(&f->cg, 4711, &f->err), 0);
    expect(f, "swarm/" ID, "cgroup.procs", "4711");
    expect(f, "swarm/" ID, "cpu.weight", "10000");
}

static void v2_process_is_moved_even_without_the_cpu_controller(void **state)
{
    struct fake *f = *state;
    char path[256];

    (void)snprintf(path, sizeof(path), "%s/swarm/" ID "/cpu.weight", f->root);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(cgroup_prioritize(&f->cg, 4711, &f->err), -ENOENT);
    assert_string_equal(f->err.msg, "the cgroup swarm has no cpu controller");
    expect(f, "swarm/" ID, "cgroup.procs", "4711");
}

static void v2_limits_have_the_kernels_form(void **state)
{
    struct fake *f = *state;
    struct container_resources r = { .memory_bytes = 64 << 20,
                                     .nano_cpus = 500000000,
                                     .pids = 50,
                                     .cpu_shares = 1024,
                                     .memory_low_bytes = 1 << 20,
                                     .cpuset_cpus = "0-1" };

    assert_int_equal(cgroup_limit(&f->cg, &r, &f->err), 0);
    expect(f, "swarm/" ID, "memory.max", "67108864");
    expect(f, "swarm/" ID, "memory.low", "1048576");
    expect(f, "swarm/" ID, "memory.swap.max", "67108864"); /* as much again */
    expect(f, "swarm/" ID, "cpu.max", "50000 100000");
    expect(f, "swarm/" ID, "cpu.weight", "100");
    expect(f, "swarm/" ID, "pids.max", "50");
    expect(f, "swarm/" ID, "cpuset.cpus", "0-1");
    r = (struct container_resources){ .memory_bytes = -1, .nano_cpus = -1, .pids = -1 };
    assert_int_equal(cgroup_limit(&f->cg, &r, &f->err), 0);
    expect(f, "swarm/" ID, "memory.max", "max");
    expect(f, "swarm/" ID, "memory.swap.max", "max");
    expect(f, "swarm/" ID, "cpu.max", "max 100000");
    expect(f, "swarm/" ID, "pids.max", "max");
    r = (struct container_resources){ .memory_bytes = 8 << 20, .memory_swap_bytes = 8 << 20 };
    assert_int_equal(cgroup_limit(&f->cg, &r, &f->err), 0);
    expect(f, "swarm/" ID, "memory.swap.max", "0");
    r = (struct container_resources){ .memory_bytes = 8 << 20, .memory_swap_bytes = 4 << 20 };
    assert_int_equal(cgroup_limit(&f->cg, &r, &f->err), SW_E_INVALID);
}

static void v2_cpu_shares_map_to_weights(void **state)
{
    static const struct {
        uint64_t shares;
        const char *weight;
    } cases[] = { { 1, "1" },      { 2, "1" },          { 512, "59" },       { 1024, "100" },
                  { 2048, "174" }, { 262144, "10000" }, { 1000000, "10000" } };
    struct fake *f = *state;

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct container_resources r = { .cpu_shares = cases[i].shares };

        assert_int_equal(cgroup_limit(&f->cg, &r, &f->err), 0);
        expect(f, "swarm/" ID, "cpu.weight", cases[i].weight);
    }
}

static void v2_pin_is_a_child_with_the_controllers_enabled(void **state)
{
    struct fake *f = *state;
    struct cgroup parent = f->cg;

    parent.id[0] = '\0';
    assert_int_equal(cgroup_v2_pin_controllers(&parent), 0);
    put(f->root, "swarm/" CGROUP_PIN "/cgroup.controllers", "memory\n");
    put(f->root, "swarm/" CGROUP_PIN "/cgroup.subtree_control", "");
    assert_int_equal(cgroup_v2_pin_controllers(&parent), 0);
    expect(f, "swarm/" CGROUP_PIN, "cgroup.subtree_control", "+memory");
}

static void v2_without_the_memory_controller_applies_the_other_limits(void **state)
{
    struct fake *f = *state;
    const struct container_resources r = { .memory_bytes = 64 << 20,
                                           .memory_low_bytes = 1 << 20,
                                           .pids = 50 };

    assert_true(cgroup_has_memory(&f->cg));
    put(f->root, "cgroup.controllers", "cpuset cpu io pids\n");
    assert_false(cgroup_has_memory(&f->cg));
    assert_int_equal(cgroup_limit(&f->cg, &r, &f->err), 0);
    expect(f, "swarm/" ID, "memory.max", "");
    expect(f, "swarm/" ID, "memory.low", "");
    expect(f, "swarm/" ID, "pids.max", "50");
}

static void a_thousandth_of_a_cpu_is_within_the_kernels_range(void **state)
{
    const struct container_resources tiny = { .nano_cpus = 1000000 };
    const struct container_resources own = { .cpu_quota_us = 20000, .cpu_period_us = 50000 };
    const struct container_resources none = { 0 };
    uint64_t period;
    int64_t quota;

    (void)state;
    assert_true(cgroup_cpu_quota(&tiny, &quota, &period));
    assert_int_equal(quota, 1000);
    assert_int_equal(period, 1000000);
    assert_true(cgroup_cpu_quota(&own, &quota, &period));
    assert_int_equal(quota, 20000);
    assert_int_equal(period, 50000);
    assert_false(cgroup_cpu_quota(&none, &quota, &period));
}

static void v2_numbers_are_read(void **state)
{
    struct fake *f = *state;
    struct container_stats st;
    char dir[256];

    (void)snprintf(dir, sizeof(dir), "%s/swarm/" ID, f->root);
    put(dir, "cpu.stat",
        "usage_usec 1500\nuser_usec 1000\nsystem_usec 500\nnr_periods 3\n"
        "nr_throttled 2\nthrottled_usec 7\n");
    put(dir, "memory.current", "4096\n");
    put(dir, "memory.max", "max\n");
    put(dir, "memory.stat", "anon 100\nfile 200\ninactive_file 50\n");
    put(dir, "memory.events", "low 0\nhigh 0\nmax 3\noom 1\noom_kill 2\noom_group_kill 0\n");
    put(dir, "pids.current", "5\n");
    put(dir, "pids.max", "50\n");
    put(dir, "io.stat",
        "8:0 rbytes=10 wbytes=20 rios=1 wios=2 dbytes=0 dios=0\n"
        "8:16 rbytes=1 wbytes=2 rios=3 wios=4 dbytes=0 dios=0\n");
    assert_int_equal(cgroup_stats(&f->cg, &st, &f->err), 0);
    assert_int_equal(st.cpu_ns, 1500000);
    assert_int_equal(st.cpu_system_ns, 500000);
    assert_int_equal(st.cpu_throttled_ns, 7000);
    assert_int_equal(st.memory_bytes, 4096);
    assert_true(st.memory_limit_bytes == UINT64_MAX);
    assert_int_equal(st.memory_inactive_file_bytes, 50);
    assert_int_equal(st.oom_kills, 2);
    assert_int_equal(st.pids, 5);
    assert_int_equal(st.pids_limit, 50);
    assert_int_equal(st.blk_read_bytes, 11);
    assert_int_equal(st.blk_writes, 6);
}

/* Each scrape of the metrics calls cgroup_stats() on a thread of its own, while the loop may call it
 * too. The position of strtok() is shared by all threads. */
static void stats_do_not_use_the_global_state_of_strtok(void **state)
{
    static const char *const v1_dirs[] = { "blkio", "blkio/swarm", ("blkio/swarm/" ID) };
    struct fake *f = *state;
    struct cgroup cg = f->cg;
    char dir[256];

    (void)snprintf(dir, sizeof(dir), "%s/swarm/" ID, f->root);
    put(dir, "io.stat", "8:0 rbytes=10 wbytes=20 rios=1 wios=2 dbytes=0 dios=0\n");
    for (size_t i = 0; i < sizeof(v1_dirs) / sizeof(v1_dirs[0]); i++) {
        (void)snprintf(dir, sizeof(dir), "%s/%s", f->root, v1_dirs[i]);
        assert_int_equal(mkdir(dir, 0755), 0);
    }
    put(dir, "blkio.throttle.io_service_bytes", "8:0 Read 10\n8:0 Write 20\nTotal 30\n");
    cg.present = 1u << CGROUP_BLKIO;
    for (cg.version = 1; cg.version <= 2; cg.version++) {
        char words[] = "one two";
        struct container_stats st;

        assert_ptr_equal(strtok(words, " "), words);
        assert_int_equal(cgroup_stats(&cg, &st, &f->err), 0);
        assert_int_equal(st.blk_write_bytes, 20);
        assert_ptr_equal(strtok(NULL, " "), words + 4);
    }
}

/* cgroup.procs is a FIFO for the first read. For the second it is a file that lacks one of the two
 * pids. */
static void pid_that_has_left_the_cgroup_is_not_killed(void **state)
{
    struct fake *f = *state;
    char list[256];
    char next[256];
    char text[32];
    pid_t pids[3];
    int status;

    for (int i = 0; i < 2; i++) {
        pids[i] = fork();
        if (pids[i] == 0) {
            (void)alarm(60);
            for (;;)
                (void)pause();
        }
    }
    (void)snprintf(list, sizeof(list), "%s/swarm/" ID "/cgroup.procs", f->root);
    (void)snprintf(next, sizeof(next), "%s/next", f->root);
    (void)snprintf(text, sizeof(text), "%d\n", (int)pids[0]);
    put(f->root, "next", text);
    assert_int_equal(unlink(list), 0);
    assert_int_equal(mkfifo(list, 0600), 0);
    pids[2] = fork();
    if (pids[2] == 0) {
        (void)alarm(60);
        (void)dprintf(open(list, O_WRONLY), "%d\n%d\n", (int)pids[0], (int)pids[1]);
        _exit(rename(next, list));
    }
    assert_int_equal(cgroup_kill(&f->cg), 2);
    assert_int_equal(waitpid(pids[2], NULL, 0), pids[2]);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(kill(pids[i], SIGTERM), 0);
        assert_int_equal(waitpid(pids[i], &status, 0), pids[i]);
        assert_int_equal(WTERMSIG(status), i == 0 ? SIGKILL : SIGTERM);
    }
}

static void no_control_groups_is_an_error(void **state)
{
    struct cgroup cg;
    struct sw_err err;

    (void)state;
    assert_int_equal(cgroup_init(&cg, "/nosuch", "swarm", ID, &err), -ENOENT);
}

/* ---- for real ---- */

/* As the shim does it. */
static pid_t fork_into(const struct cgroup *cg)
{
    struct clone_args ca = { .exit_signal = SIGCHLD };
    int fd = cgroup_fd(cg);

    if (fd >= 0) {
        ca.flags = CLONE_INTO_CGROUP;
        ca.cgroup = (unsigned)fd;
    }
    return (pid_t)syscall(SYS_clone3, &ca, sizeof(ca));
}

/* Of this process alone: the same test may run from another checkout at the same time. */
static const char *own_parent(const char *below)
{
    static char name[48];

    (void)snprintf(name, sizeof(name), "swarm-box-%d%s", (int)getpid(), below);
    return name;
}

static void join_and_leave_for_real(const char *root)
{
    const struct container_resources r = { .pids = 5 };
    struct sw_err err = { 0 };
    struct cgroup cg;
    int status;
    pid_t pid;
    pid_t *pids = NULL;
    size_t n = 0;
    int joined[2];

    if (cgroup_init(&cg, root, own_parent("/sub"), ID, &err) != 0)
        skip();            /* the cgroup hierarchy is not mounted */
    if (cg.version == 2) { /* beside version 1 it has no controllers */
        const struct container_resources none = { 0 };

        assert_int_equal(cgroup_create(&cg, &none, &err), 0);
    } else if (cgroup_create(&cg, &r, &err) != 0) {
        fail_msg("%s", err.msg);
    }
    assert_true(cgroup_exists(&cg));
    assert_int_equal(pipe(joined), 0);
    pid = fork_into(&cg);
    if (pid == 0) {
        if (cgroup_join(&cg, &err) != 0)
            _exit(1);
        (void)close(joined[1]);
        for (;;)
            (void)pause();
    }
    (void)close(joined[1]);
    assert_int_equal(poll(&(struct pollfd){ .fd = joined[0] }, 1, 20000), 1);
    (void)close(joined[0]);
    assert_int_equal(cgroup_pids(&cg, &pids, &n, &err), 0);
    free(pids);
    assert_int_equal(n, 1);
    assert_int_equal(cgroup_remove(&cg), -EBUSY);
    assert_int_equal(cgroup_freeze(&cg, true, &err) >= 0, 1);
    assert_int_equal(cgroup_kill(&cg), 1);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFSIGNALED(status));
    for (int i = 0; i < 500 && cgroup_remove(&cg) != 0; i++)
        (void)usleep(2000);
    assert_false(cgroup_exists(&cg));
    cg.id[0] = '\0';
    assert_int_equal(cgroup_remove(&cg), 0);
    (void)snprintf(cg.parent, sizeof(cg.parent), "%s", own_parent(""));
    assert_int_equal(cgroup_remove(&cg), 0);
}

/* Where version 2 is mounted: alone, or beside version 1. */
static const char *unified_root(void)
{
    return access(CGROUP_ROOT "/cgroup.controllers", F_OK) == 0 ? CGROUP_ROOT
                                                                : CGROUP_ROOT "/unified";
}

/* What a crash left behind, killed and frozen, does not harm the next container of that name. */
static void a_left_over_group_is_made_anew(void **state)
{
    const struct container_resources none = { 0 };
    struct sw_err err = { 0 };
    struct cgroup cg;
    int status;
    pid_t pid;

    (void)state;
    if (geteuid() != 0 || cgroup_init(&cg, unified_root(), own_parent(""), ID, &err) != 0)
        skip(); /* needs root and cgroup v2 */
    assert_int_equal(cgroup_create(&cg, &none, &err), 0);
    assert_int_equal(cgroup_kill(&cg), 0);
    assert_true(cgroup_freeze(&cg, true, &err) >= 0);
    assert_int_equal(cgroup_create(&cg, &none, &err), 0);
    pid = fork_into(&cg);
    if (pid == 0)
        _exit(7);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 7);
    for (int i = 0; i < 500 && cgroup_remove(&cg) != 0; i++)
        (void)usleep(2000);
    cg.id[0] = '\0';
    assert_int_equal(cgroup_remove(&cg), 0);
}

/* A container with the right capabilities makes groups below its own. */
static void groups_inside_are_removed_too(void **state)
{
    const struct container_resources none = { 0 };
    struct sw_err err = { 0 };
    char path[CGROUP_PATH_MAX];
    char inner[CGROUP_PATH_MAX + 16];
    struct cgroup cg;

    (void)state;
    if (geteuid() != 0)
        skip(); /* needs root */
    assert_int_equal(cgroup_init(&cg, CGROUP_ROOT, own_parent(""), ID, &err), 0);
    assert_int_equal(cgroup_create(&cg, &none, &err), 0);
    for (unsigned i = 0; i < CGROUP_CONTROLLERS; i++) {
        assert_int_equal(cgroup_dir(&cg, (enum cgroup_controller)i, path), 0);
        (void)snprintf(inner, sizeof(inner), "%s/a", path);
        if (mkdir(inner, 0755) < 0)
            continue; /* no such controller, or version 2: made already */
        (void)snprintf(inner, sizeof(inner), "%s/a/b", path);
        assert_int_equal(mkdir(inner, 0755), 0);
    }
    assert_int_equal(cgroup_remove(&cg), 0);
    assert_false(cgroup_exists(&cg));
    cg.id[0] = '\0';
    assert_int_equal(cgroup_remove(&cg), 0);
}

static void the_machines_own_hierarchies_work(void **state)
{
    (void)state;
    if (geteuid() != 0)
        skip(); /* needs root */
    join_and_leave_for_real(CGROUP_ROOT);
}

static void the_unified_hierarchy_works(void **state)
{
    (void)state;
    if (geteuid() != 0 || access(CGROUP_ROOT "/unified/cgroup.controllers", F_OK) != 0)
        skip(); /* needs root and a hybrid cgroup hierarchy */
    join_and_leave_for_real(CGROUP_ROOT "/unified");
}

/* The device policy of version 2 is a BPF program: attached, it must refuse and allow. */
static void the_device_program_decides(void **state)
{
    static const char *const rules[] = { "c 1:11 r", NULL }; /* kmsg, for reading */
    static const char *const bad[] = { "x 1:1 r", NULL };
    const struct container_resources none = { 0 };
    struct sw_err err = { 0 };
    struct cgroup cg;
    int status;
    pid_t pid;

    (void)state;
    if (geteuid() != 0 || cgroup_init(&cg, unified_root(), own_parent(""), ID, &err) != 0)
        skip(); /* needs root and cgroup v2 */
    assert_int_equal(cgroup_create(&cg, &none, &err), 0);
    assert_int_equal(cgroup_devices(&cg, bad, &err), SW_E_INVALID);
    if (cgroup_devices(&cg, rules, &err) != 0)
        fail_msg("%s", err.msg);
    pid = fork_into(&cg);
    if (pid == 0) {
        int wrong = 0;

        if (cgroup_join(&cg, &err) != 0)
            _exit(100);
        wrong |= open("/dev/null", O_RDWR) < 0 ? 1 : 0;
        wrong |= open("/dev/kmsg", O_WRONLY) >= 0 || errno != EPERM ? 2 : 0;
        wrong |= open("/dev/kmsg", O_RDONLY | O_NONBLOCK) < 0 ? 4 : 0;
        wrong |= open("/dev/mem", O_RDONLY) >= 0 ? 8 : 0;
        wrong |= open("/dev/zero", O_RDONLY) < 0 ? 16 : 0;
        _exit(wrong);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(WEXITSTATUS(status), 0);
    for (int i = 0; i < 500 && cgroup_remove(&cg) != 0; i++)
        (void)usleep(2000);
    cg.id[0] = '\0';
    assert_int_equal(cgroup_remove(&cg), 0);
}

static void require_xattrs(const struct fake *f)
{
    if (setxattr(f->root, "user.test", "1", 1, 0) < 0)
        skip(); /* /tmp has no extended attributes */
}

static void reserve_follows_the_kernel_and_keeps_an_administrators_limit(void **state)
{
    struct fake *f = *state;
    struct cgroup parent = f->cg;

    require_xattrs(f);
    parent.id[0] = '\0';
    put(f->root, "swarm/pids.max", "max\n");
    process_limit_reserve(&parent, 7000);
    expect(f, "swarm", "pids.max", "6300");
    process_limit_reserve(&parent, 104096);
    expect(f, "swarm", "pids.max", "100000");
    put(f->root, "pids.max", "2000\n");
    process_limit_reserve(&parent, 104096);
    expect(f, "swarm", "pids.max", "1800");
    put(f->root, "swarm/pids.max", "1999");
    process_limit_reserve(&parent, 104096);
    expect(f, "swarm", "pids.max", "1999");
}

static void nearest_process_limit_has_the_fewest_free(void **state)
{
    struct fake *f = *state;

    put(f->root, "swarm/pids.max", "100\n");
    put(f->root, "swarm/pids.current", "50\n");
    assert_int_equal(process_limit_nearest(&f->cg, (struct process_usage){ 900, 1000 }).limit, 100);
    assert_int_equal(process_limit_nearest(&f->cg, (struct process_usage){ 990, 1000 }).limit,
                     1000);
    put(f->root, "pids.max", "200\n");
    put(f->root, "pids.current", "201\n");
    assert_int_equal(process_limit_nearest(&f->cg, (struct process_usage){ 990, 1000 }).limit, 200);
}

static void container_is_restricted_only_while_it_has_most_processes(void **state)
{
    struct fake *f = *state;

    require_xattrs(f);
    put(f->root, "swarm/pids.max", "100\n");
    put(f->root, "swarm/pids.current", "90\n");
    put(f->root, "swarm/" ID "/pids.max", "max");
    put(f->root, "swarm/" ID "/pids.current", "75\n");
    assert_true(process_limit_restrict(&f->cg));
    expect(f, "swarm/" ID, "pids.max", "80");
    put(f->root, "swarm/" ID "/pids.current", "74\n");
    assert_false(process_limit_restrict(&f->cg));
    assert_true(process_limit_unrestrict(&f->cg));
    expect(f, "swarm/" ID, "pids.max", "max");
    put(f->root, "swarm/" ID "/pids.max", "80");
    assert_true(process_limit_unrestrict(&f->cg));
    expect(f, "swarm/" ID, "pids.max", "80");
}

static void lack_of_descriptors_does_not_make_a_limit_permanent(void **state)
{
    struct fake *f = *state;
    struct cgroup parent = f->cg;
    struct rlimit files;
    bool is_unrestricted;

    require_xattrs(f);
    parent.id[0] = '\0';
    put(f->root, "swarm/pids.max", "max\n");
    process_limit_reserve(&parent, 7000);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, files.rlim_max }), 0);
    process_limit_reserve(&parent, UINT64_MAX);
    is_unrestricted = process_limit_unrestrict(&f->cg);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
    assert_false(is_unrestricted);
    process_limit_reserve(&parent, 104096);
    expect(f, "swarm", "pids.max", "100000");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(v2_turns_controllers_on_from_the_root_down, fake_setup,
                                        fake_teardown),
        cmocka_unit_test_setup_teardown(v2_missing_controllers_are_reported_and_not_fatal,
                                        fake_setup, fake_teardown),
        cmocka_unit_test(helper_process_moves_to_the_programs_cgroup),
        cmocka_unit_test_setup_teardown(v2_prioritized_group_has_100_times_the_default_weight,
                                        fake_setup, fake_teardown),
        cmocka_unit_test_setup_teardown(v2_process_is_moved_even_without_the_cpu_controller,
                                        fake_setup, fake_teardown),
        cmocka_unit_test_setup_teardown(v2_limits_have_the_kernels_form, fake_setup, fake_teardown),
        cmocka_unit_test_setup_teardown(v2_cpu_shares_map_to_weights, fake_setup, fake_teardown),
        cmocka_unit_test_setup_teardown(v2_pin_is_a_child_with_the_controllers_enabled, fake_setup,
                                        fake_teardown),
        cmocka_unit_test_setup_teardown(v2_without_the_memory_controller_applies_the_other_limits,
                                        fake_setup, fake_teardown),
        cmocka_unit_test(a_thousandth_of_a_cpu_is_within_the_kernels_range),
        cmocka_unit_test_setup_teardown(v2_numbers_are_read, fake_setup, fake_teardown),
        cmocka_unit_test_setup_teardown(stats_do_not_use_the_global_state_of_strtok, fake_setup,
                                        fake_teardown),
        cmocka_unit_test_setup_teardown(pid_that_has_left_the_cgroup_is_not_killed, fake_setup,
                                        fake_teardown),
        cmocka_unit_test_setup_teardown(
            reserve_follows_the_kernel_and_keeps_an_administrators_limit, fake_setup,
            fake_teardown),
        cmocka_unit_test_setup_teardown(nearest_process_limit_has_the_fewest_free, fake_setup,
                                        fake_teardown),
        cmocka_unit_test_setup_teardown(container_is_restricted_only_while_it_has_most_processes,
                                        fake_setup, fake_teardown),
        cmocka_unit_test_setup_teardown(lack_of_descriptors_does_not_make_a_limit_permanent,
                                        fake_setup, fake_teardown),
        cmocka_unit_test(no_control_groups_is_an_error),
        cmocka_unit_test(a_left_over_group_is_made_anew),
        cmocka_unit_test(groups_inside_are_removed_too),
        cmocka_unit_test(the_machines_own_hierarchies_work),
        cmocka_unit_test(the_unified_hierarchy_works),
        cmocka_unit_test(the_device_program_decides),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
