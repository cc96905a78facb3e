/* SPDX-License-Identifier: Apache-2.0
 * test_replicator_groups.c - volumes that are used together have the same two nodes, and fail over together. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "proto/pb.h"
#include "tests/unit/manager/storage/replication/fixture.h"

static uint64_t first, second; /* the services with xx and yy, and with yy and zz */

static uint64_t create_service(const char *name, const char *one, const char *other)
{
    Swarm__V1__Service *s = service_with(name, one);

    (void)add_mount(s, other, true);
    return model_create(&w.m, VIEW_SERVICE, s);
}

static void deploy_chain(void)
{
    first = create_service("first", "xx", "yy");
    second = create_service("second", "yy", "zz");
    world_run(&w, 10);
}

static void assert_group(const char *expected, int node)
{
    assert_volume("xx", expected);
    assert_volume("yy", expected);
    assert_volume("zz", expected);
    assert_int_equal(runs_on(first), node);
    assert_int_equal(runs_on(second), node);
}

static struct world_volume *volume(const char *name)
{
    struct world_volume *v = w.volumes;

    while (strcmp(v->id, record(name)->id) != 0)
        v++;
    return v;
}

/* Creates a volume of @gib on n0 and @standby. */
static void create_on(const char *name, uint64_t gib, int standby)
{
    const char *unsupported = "install drbd-utils";

    w.nodes[1].unsupported = w.nodes[2].unsupported = unsupported;
    world_run(&w, 1);
    assert_int_equal(request(REPLICATOR_CREATE, name, -1, gib * GIB), 0);
    world_run(&w, 3);
    w.nodes[standby].unsupported = NULL;
    world_run(&w, 5);
    w.nodes[3 - standby].unsupported = NULL;
}

static void chain_is_created_on_two_nodes_and_follows_a_move_and_a_drain(void **state)
{
    (void)state;
    deploy_chain();
    assert_group("protected n0 n1", 0);
    assert_int_equal(request(REPLICATOR_MOVE, "zz", 2, 0), 0);
    world_run(&w, 30);
    assert_group("protected n2 n0", 2);
    model_node_availability(&w.m, w.nodes[2].key, DRAIN);
    world_run(&w, 30);
    assert_group("protected n0 n2", 0);
    world_repair(&w, 2);
    power(0, false, 5);
    assert_group("single n2 n0", 2);
}

static void first_volume_is_placed_where_the_whole_group_has_room(void **state)
{
    Swarm__V1__Service *s = service_with("db", "xx");
    Swarm__V1__Mount *m = add_mount(s, "yy", true);

    (void)state;
    assert_int_equal(request(REPLICATOR_CREATE, "other", -1, GIB), 0);
    w.nodes[2].free_bytes = 30 * GIB;
    world_run(&w, 5);
    pb_add(&m->n_volume_driver_opts, &m->volume_driver_opts, pb_new(&swarm__v1__label__descriptor));
    pb_set_string(&m->volume_driver_opts[0]->key, "size");
    pb_set_string(&m->volume_driver_opts[0]->value, "40G");
    assert_int_equal(runs_on(deploy(s)), 1);
    assert_volume("xx", "protected n1 n0");
    assert_volume("yy", "protected n1 n0");
}

static void new_volumes_are_created_beside_one_that_is_converted(void **state)
{
    (void)state;
    world_list_local(&w, 2, "zz");
    assert_int_equal(request(REPLICATOR_CREATE, "xx", -1, 0), 0);
    assert_int_equal(request(REPLICATOR_CREATE, "yy", -1, 0), 0);
    assert_int_equal(request(REPLICATOR_FROM_LOCAL, "zz", -1, 0), 0);
    w.nodes[2].stuck = REPLICA_UNMOUNT; /* so that no move can correct the choice */
    w.nodes[0].stuck = w.nodes[1].stuck = REPLICA_UNMOUNT;
    deploy_chain();
    assert_group("protected n2 n0", 2);
}

static void split_group_takes_the_standby_that_lacks_the_least(void **state)
{
    (void)state;
    create_on("xx", 1, 1);
    create_on("yy", 20, 2);
    create_on("zz", 1, 1);
    deploy_chain();
    assert_group("protected n0 n2", 0);
}

static void split_group_is_not_protected_until_a_standby_has_room(void **state)
{
    (void)state;
    create_on("xx", 20, 1);
    create_on("yy", 10, 2);
    create_on("zz", 1, 1);
    w.nodes[1].free_bytes = w.nodes[2].free_bytes = 5 * GIB;
    world_run(&w, 1);
    deploy_chain();
    assert_volume("xx", "pinned n0 n1");
    assert_volume("yy", "pinned n0 n2");
    assert_contains(record("xx")->next_step, "used together with volume yy");
    w.nodes[2].free_bytes = 50 * GIB;
    world_run(&w, 15);
    assert_group("protected n0 n2", 0);
}

static void lost_standby_is_replaced_for_all_or_none(void **state)
{
    (void)state;
    deploy_chain();
    w.nodes[2].free_bytes = 25 * GIB;
    power(1, false, 620);
    assert_group("single n0 n1", 0);
    w.nodes[2].free_bytes = 35 * GIB;
    world_run(&w, 15);
    assert_group("protected n0 n2", 0);
}

/* The other connections break after xx has failed over, and no resynchronization can end. */
static void volume_does_not_continue_on_a_primary_that_another_has_left(void **state)
{
    (void)state;
    deploy_chain();
    drbd_fail_disk(&volume("xx")->drbd, 0);
    volume("xx")->cannot_attach[0] = true;
    while (record("xx")->config->primary == w.nodes[0].key)
        world_tick(&w);
    drbd_break_link(&volume("yy")->drbd, 0);
    drbd_break_link(&volume("zz")->drbd, 0);
    w.nodes[0].stuck = w.nodes[1].stuck = REPLICA_CONNECT;
    world_run(&w, 15);
    assert_int_equal(runs_on(first), 1);
    assert_int_equal(runs_on(second), 1);
}

static void report_hanging_disk(int n, const Swarm__V1__ReplicaOrder *order,
                                Swarm__V1__ReplicaReport *r)
{
    (void)order;
    r->disk_hangs = n == 0 && strcmp(r->name, "zz") == 0;
}

static void all_leave_a_disk_that_hangs_for_one(void **state)
{
    (void)state;
    deploy_chain();
    w.edit_report = report_hanging_disk;
    w.nodes[0].stuck = REPLICA_ACCEPT;
    world_run(&w, 10);
    assert_group("single n1 n0", 1);
}

static void report_failing_mount(int n, const Swarm__V1__ReplicaOrder *order,
                                 Swarm__V1__ReplicaReport *r)
{
    if (n != 0 || strcmp(r->name, "zz") != 0 || order->config->primary != order->node)
        return;
    r->total_bytes = 0;
    r->error = (char *)(uintptr_t) "mount: out of memory";
}

static void all_follow_one_that_cannot_be_mounted(void **state)
{
    (void)state;
    deploy_chain();
    w.edit_report = report_failing_mount;
    world_run(&w, 80);
    assert_group("protected n1 n0", 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(chain_is_created_on_two_nodes_and_follows_a_move_and_a_drain),
        TEST(first_volume_is_placed_where_the_whole_group_has_room),
        TEST(new_volumes_are_created_beside_one_that_is_converted),
        TEST(split_group_takes_the_standby_that_lacks_the_least),
        TEST(split_group_is_not_protected_until_a_standby_has_room),
        TEST(lost_standby_is_replaced_for_all_or_none),
        TEST(volume_does_not_continue_on_a_primary_that_another_has_left),
        TEST(all_leave_a_disk_that_hangs_for_one),
        TEST(all_follow_one_that_cannot_be_mounted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
