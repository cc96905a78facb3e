/* SPDX-License-Identifier: Apache-2.0
 * Pause, limits, numbers. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/unit/agent/sandbox/box.h"

static void on_paused(int status, void *data)
{
    assert_int_equal(status, 0);
    *(bool *)data = true;
}

#define TICKS "while :; do echo tick; sleep 0.01; done"

/* Wait for as long as the same loop, running outside a container, takes to print @n lines. */
static void wait_for_ticks(unsigned n)
{
    FILE *other = popen(TICKS, "r");
    char line[16];

    assert_non_null(other);
    while (n-- > 0)
        assert_non_null(fgets(line, sizeof(line), other));
    (void)pclose(other);
}

/* The ticks go to a file, because the shim may append to the log long after a pause. */
static off_t tick_bytes(const struct box *b)
{
    char path[PATH_MAX];
    struct stat st;

    (void)snprintf(path, sizeof(path), "%s/tmp/ticks", b->upper);
    return stat(path, &st) == 0 ? st.st_size : 0;
}

static void wait_for_more_ticks(const struct box *b, off_t bytes)
{
    for (int i = 0; i < 1000 && tick_bytes(b) <= bytes; i++)
        (void)usleep(10000);
    assert_true(tick_bytes(b) > bytes);
}

static void pause_freezes_and_stop_ends_a_frozen_one(void **state)
{
    struct box *b = box_needed(state);
    struct container_spec spec;
    const char *argv[4];
    bool done = false;
    off_t before;

    box_sh(b, &spec, argv, TICKS " >/tmp/ticks");
    box_start(b, &spec);
    wait_for_more_ticks(b, 0);
    assert_int_equal(container_pause(b->c, true, on_paused, &done, &b->err), 0);
    assert_true(box_until(b, &done));
    assert_true(container_is_paused(b->c));
    assert_int_equal(container_pause(b->c, true, on_paused, &done, &b->err), SW_E_CONFLICT);
    before = tick_bytes(b);
    wait_for_ticks(20);
    assert_int_equal(tick_bytes(b), before);
    done = false;
    assert_int_equal(container_pause(b->c, false, on_paused, &done, &b->err), 0);
    assert_true(box_until(b, &done));
    wait_for_more_ticks(b, before);
    done = false;
    assert_int_equal(container_pause(b->c, true, on_paused, &done, &b->err), 0);
    assert_true(box_until(b, &done));
    assert_int_equal(container_stop(b->c, 0, 100, &b->err), 0);
    assert_true(box_until(b, &b->exited));
    assert_int_equal(b->exit.code, 137);
}

/* "docker stop" after "docker pause" must still let a database shut down cleanly. */
static void paused_container_receives_its_stop_signal(void **state)
{
    struct box *b = box_needed(state);
    struct container_spec spec;
    const char *argv[4];
    bool done = false;

    box_sh(b, &spec, argv, "trap 'exit 7' TERM; echo set; while :; do sleep 0.01; done");
    box_start(b, &spec);
    for (int i = 0; i < 1000 && b->out.len == 0; i++) {
        (void)usleep(10000);
        box_read_log(b);
    }
    assert_int_equal(container_pause(b->c, true, on_paused, &done, &b->err), 0);
    assert_true(box_until(b, &done));
    assert_int_equal(container_stop(b->c, 0, 5000, &b->err), 0);
    assert_true(box_until(b, &b->exited));
    assert_int_equal(b->exit.code, 7);
}

static void on_status(int status, void *data)
{
    *(int *)data = status;
}

/* Otherwise "docker pause" would wait forever. */
static void pending_pause_is_answered_when_the_container_stops(void **state)
{
    struct box *b = box_needed(state);
    const char *const argv[] = { "sleep", "1000", NULL };
    struct container_spec spec;
    int status = 0;

    box_spec(b, &spec, argv);
    box_start(b, &spec);
    assert_int_equal(container_pause(b->c, true, on_status, &status, &b->err), 0);
    assert_int_equal(container_stop(b->c, 0, 0, &b->err), 0);
    assert_int_equal(status, -ESRCH);
    assert_false(container_is_paused(b->c));
    assert_true(box_until(b, &b->exited));
}

static void numbers_and_processes_are_read(void **state)
{
    struct box *b = box_needed(state);
    struct container_resources more = { .memory_bytes = 32 << 20, .pids = 9 };
    struct container_stats st;
    struct container_spec spec;
    const char *argv[4];
    pid_t *pids = NULL;
    size_t n = 0;

    box_sh(b, &spec, argv, "sleep 1000 & sleep 1000 & wait");
    spec.resources.memory_bytes = 16 << 20;
    spec.resources.nano_cpus = 500000000;
    spec.resources.pids = 7;
    box_start(b, &spec);
    for (int i = 0; i < 1000 && n < 3; i++) {
        free(pids);
        pids = NULL;
        (void)usleep(10000);
        assert_int_equal(container_pids(b->c, &pids, &n, &b->err), 0);
    }
    assert_int_equal(n, 3);
    assert_int_equal(pids[0], b->pid);
    free(pids);
    assert_int_equal(container_stats(b->c, &st, &b->err), 0);
    assert_int_equal(st.pids, 3);
    assert_int_equal(st.pids_limit, 7);
    assert_int_equal(st.memory_limit_bytes, 16 << 20);
    assert_true(st.cpu_ns > 0);
    assert_true(st.memory_bytes > 0);
    assert_int_equal(container_update(b->c, &more, &b->err), 0);
    assert_int_equal(container_stats(b->c, &st, &b->err), 0);
    assert_int_equal(st.pids_limit, 9);
    assert_int_equal(st.memory_limit_bytes, 32 << 20);
}

/* Without limits, as the controllers of this machine may be bound to version 1. */
static int setup_v2(void **state)
{
    const bool hybrid = access("/sys/fs/cgroup/cgroup.controllers", F_OK) < 0;

    *state = box_new_in(hybrid ? "/sys/fs/cgroup/unified" : "/sys/fs/cgroup");
    return 0;
}

static void it_runs_in_a_version_2_hierarchy(void **state)
{
    struct box *b = box_needed(state);
    struct container_spec spec;
    struct container_stats st;
    const char *argv[4];
    bool done = false;
    pid_t *pids = NULL;
    size_t n = 0;

    assert_int_equal(container_host_cgroup_version(b->host), 2);
    box_sh(b, &spec, argv,
           "cat /proc/self/cgroup | grep ^0:; mknod /tmp/mem c 1 1; cat /tmp/mem; test -e "
           "/sys/fs/cgroup/cgroup.procs && echo seen; mkdir /sys/fs/cgroup/x; sleep 1000");
    box_start(b, &spec);
    for (int i = 0; i < 500 && (strstr(sw_buf_str(&b->out), "seen") == NULL || b->errout.len == 0);
         i++) {
        (void)usleep(10000);
        box_read_log(b);
    }
    assert_string_equal(sw_buf_str(&b->out), "0::/\nseen\n");
    assert_non_null(strstr(sw_buf_str(&b->errout), "Operation not permitted"));
    assert_int_equal(container_pids(b->c, &pids, &n, &b->err), 0);
    assert_true(n >= 1);
    free(pids);
    assert_int_equal(container_stats(b->c, &st, &b->err), 0);
    assert_int_equal(container_pause(b->c, true, on_paused, &done, &b->err), 0);
    assert_true(box_until(b, &done));
    assert_int_equal(container_stop(b->c, 0, 50, &b->err), 0);
    assert_true(box_until(b, &b->exited));
    assert_int_equal(b->exit.code, 137);
}

/* The machine case "cgroup_v2" checks that the mount options of the host do not change. */
static void host_cgroup_namespace_gets_a_read_only_bind_mount(void **state)
{
    struct box *b = box_needed(state);
    struct container_spec spec;
    const char *argv[4];

    box_sh(
        b, &spec, argv,
        "cd /sys/fs/cgroup; grep -qx $$ .$(sed -n 's/^0:://p' /proc/self/cgroup)/cgroup.procs && "
        "awk '$2 == \"/sys/fs/cgroup\" { print $3, substr($4, 1, 22) }' /proc/self/mounts");
    spec.cgroup_ns = CONTAINER_NS_HOST;
    assert_int_equal(box_run(b, &spec), 0);
    assert_string_equal(box_out(b), "cgroup2 ro,nosuid,nodev,noexec");
}

static void four_mebibytes_of_memory_are_enough_to_start(void **state)
{
    struct box *b = box_needed(state);
    const char *const argv[] = { "echo", "small", NULL };
    struct container_spec spec;

    box_spec(b, &spec, argv);
    spec.resources.memory_bytes = 4 << 20;
    assert_int_equal(box_run(b, &spec), 0);
    assert_string_equal(box_out(b), "small");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOX_CASE(pause_freezes_and_stop_ends_a_frozen_one),
        BOX_CASE(paused_container_receives_its_stop_signal),
        BOX_CASE(pending_pause_is_answered_when_the_container_stops),
        BOX_CASE(numbers_and_processes_are_read),
        cmocka_unit_test_setup_teardown(it_runs_in_a_version_2_hierarchy, setup_v2, box_teardown),
        cmocka_unit_test_setup_teardown(host_cgroup_namespace_gets_a_read_only_bind_mount, setup_v2,
                                        box_teardown),
        BOX_CASE(four_mebibytes_of_memory_are_enough_to_start),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
