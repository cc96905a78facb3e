/* SPDX-License-Identifier: Apache-2.0
 * What the leader keeps of the file systems and the time in heartbeats. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "tests/lib/test_clock.h"
#include "tests/unit/manager/dispatcher/cluster.h"

static struct cluster *c;

static int setup(void **state)
{
    (void)state;
    c = cluster_new(1, 1, DISPATCHER_SMALL_CLUSTER);
    cluster_check(c);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    cluster_free(sw_steal(c));
    return 0;
}

/* Sends @n copies of @fs. */
static void send_disks(Swarm__V1__FileSystemUsage fs, size_t n)
{
    Swarm__V1__FileSystemUsage *list[100];

    for (size_t i = 0; i < n; i++)
        list[i] = &fs;
    session_note_usage(cluster_session(c, &c->n[0]),
                       &(Swarm__V1__Heartbeat){
                           .used_memory_bytes = 7, .n_file_systems = n, .file_systems = list });
}

static void send_time(int64_t offset_s)
{
    session_note_usage(cluster_session(c, &c->n[0]),
                       &(Swarm__V1__Heartbeat){ .time_ns = sw_now_ns() + offset_s * SW_NS_PER_S });
}

static const Swarm__V1__NodeUsage *usage(void)
{
    return dispatcher_node_usage(c->d, c->n[0].key);
}

static void file_systems_are_kept_until_the_session_ends(void **state)
{
    char root[] = "/";
    const Swarm__V1__FileSystemUsage fs = { .mount_point = root, .size_bytes = 9 };

    (void)state;
    assert_null(usage());
    send_disks(fs, 2);
    send_disks(fs, 1);
    send_disks(fs, 0);
    assert_int_equal(usage()->memory_bytes, 7);
    assert_int_equal(usage()->n_file_systems, 1);
    assert_int_equal(usage()->file_systems[0]->size_bytes, 9);
    cluster_disconnect(&c->n[0]);
    cluster_flush(c);
    assert_null(usage());
    cluster_connect(c, &c->n[0]);
    cluster_flush(c);
    send_disks(fs, 0);
    assert_int_equal(usage()->n_file_systems, 0);
}

static void reported_file_systems_are_bounded_and_consistent(void **state)
{
    char path[] = "/a\033\xff";

    (void)state;
    send_disks((Swarm__V1__FileSystemUsage){ .mount_point = path,
                                             .size_bytes = 10,
                                             .available_bytes = 11,
                                             .inodes = UINT64_MAX,
                                             .available_inodes = UINT64_MAX },
               100);
    assert_int_equal(usage()->n_file_systems, 32);
    assert_string_equal(usage()->file_systems[0]->mount_point, "/a??");
    assert_int_equal(usage()->file_systems[0]->available_bytes, 10);
    assert_int_equal(usage()->file_systems[0]->available_inodes, 1ull << 62);
}

static void clock_offset_comes_from_the_least_delayed_heartbeat(void **state)
{
    int64_t offset_ns = 0;

    (void)state;
    send_time(-9);
    send_time(-2);
    send_time(-5);
    test_clock_pass(500);
    assert_true(dispatcher_take_clock(c->d, c->n[0].key, &offset_ns));
    assert_int_equal(offset_ns, -2 * SW_NS_PER_S);
    assert_false(dispatcher_take_clock(c->d, c->n[0].key, &offset_ns));
    send_time(-60);
    (void)dispatcher_take_clock(c->d, c->n[0].key, &offset_ns);
    assert_int_equal(offset_ns, -60 * SW_NS_PER_S);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(file_systems_are_kept_until_the_session_ends),
        TEST(reported_file_systems_are_bounded_and_consistent),
        TEST(clock_offset_comes_from_the_least_delayed_heartbeat),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
