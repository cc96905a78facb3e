/* SPDX-License-Identifier: Apache-2.0
 * A task of a project takes over the files of its slot's earlier container. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <uv.h>

#include "agent/volume/local.h"
#include "common/crypto/anonymous_volume.h"
#include "common/io/file.h"
#include "proto/pb.h"
#include "tests/unit/agent/cluster/worker/world.h"

static uv_loop_t loop;
static char image_volume[] = "/cache", service_name[] = "redis", none[] = "", first[] = "task1";
static Swarm__V1__Label compose = SWARM__V1__LABEL__INIT, disposable = SWARM__V1__LABEL__INIT;
static Swarm__V1__Label *labels[] = { &compose, &disposable };

static bool users(void *, const char *name, void (*seen)(void *seen_arg, const char *id),
                  void *seen_arg)
{
    return ctr_table_volume_users(world.ctr_table, name, seen, seen_arg);
}

static int setup(void **state)
{
    static char compose_key[] = "swarm.compose", yes[] = "true";
    static char mount_key[] = "swarm.mount./cache", use[] = "disposable";
    char dir[96];
    const struct volumes_options o = { .loop = &loop, .dir = dir, .users = users };
    struct sw_err err;

    (void)world_setup(state);
    assert_int_equal(uv_loop_init(&loop), 0);
    (void)snprintf(dir, sizeof(dir), "%s/volumes", world.dir);
    world_end(&world);
    assert_int_equal(volumes_new(&world.volumes, &o, &err), 0);
    compose.key = compose_key;
    compose.value = yes;
    disposable.key = mount_key;
    disposable.value = use;
    world.image_volume = image_volume;
    world.task.service_name = service_name;
    world.task.service_labels = labels;
    world.task.n_service_labels = 2;
    world.task.slot = 1;
    world_begin(&world);
    world_settle(&world);
    return 0;
}

static int teardown(void **state)
{
    world_end(&world);
    volumes_free(sw_steal(world.volumes));
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    return world_teardown(state);
}

static void settle(void)
{
    world_settle(&world);
    test_clock_pass(1000);
    world_settle(&world);
    world.calls[0] = world.states[0] = '\0';
}

static void announce(uint64_t task, char *first_task, Swarm__V1__TaskState desired)
{
    static char id[32];

    (void)snprintf(id, sizeof(id), "task%d", (int)task);
    world.task.key = task;
    world.task.id = id;
    world.task.first_task = first_task;
    world_assign(&world, desired);
}

static void assign(uint64_t task, char *first_task, Swarm__V1__TaskState desired)
{
    announce(task, first_task, desired);
    settle();
}

static void delete_task(uint64_t task)
{
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;

    a.removed = &task;
    a.n_removed = 1;
    worker_assign(world.worker, &a);
    settle();
}

/* Return: the file "rows" in the layer or in the volume of the @nth container. */
static const char *rows(size_t nth, bool in_volume)
{
    static char path[400];
    const char *id = world.sandbox[nth].id;
    char volume[SW_ANONYMOUS_VOLUME_BYTES];

    assert_true(nth < world.n_sandboxes);
    sw_anonymous_volume_name(id, image_volume, volume);
    if (in_volume)
        (void)snprintf(path, sizeof(path), "%s/containers/%s/volumes/%s/_data/rows", world.dir, id,
                       volume);
    else
        (void)snprintf(path, sizeof(path), "%s/containers/%s/upper/rows", world.dir, id);
    return path;
}

static bool has_rows(size_t nth)
{
    const bool in_layer = access(rows(nth, false), F_OK) == 0;

    assert_int_equal(access(rows(nth, true), F_OK) == 0, in_layer);
    return in_layer;
}

/* The fake sandbox creates no layer. */
static void run_first_task(void)
{
    char layer[200];
    struct sw_err err;

    assign(1, none, STATE(RUNNING));
    (void)snprintf(layer, sizeof(layer), "%s/containers/%s/upper", world.dir, world.sandbox[0].id);
    assert_int_equal(sw_dir_make(layer, 0755, &err), 0);
    assert_int_equal(sw_file_write(rows(0, false), "x", 1, 0600, &err), 0);
    assert_int_equal(sw_file_write(rows(0, true), "x", 1, 0600, &err), 0);
}

static void files_move_only_when_the_next_task_is_to_start(void **)
{
    run_first_task();
    assign(2, first, STATE(READY));
    assert_int_equal(world.n_sandboxes, 1);
    assign(1, none, STATE(SHUTDOWN));
    world_end(&world);
    world_begin(&world);
    settle();
    assert_true(has_rows(0));
    assign(2, first, STATE(RUNNING));
    assert_int_equal(world.sandbox[1].state, CONTAINER_RUNNING);
    assert_true(has_rows(1));
    assert_false(has_rows(0));
}

static void next_task_waits_for_a_container_that_is_still_stopping(void **)
{
    run_first_task();
    assign(2, first, STATE(READY));
    announce(1, none, STATE(SHUTDOWN));
    assign(2, first, STATE(RUNNING));
    assert_true(has_rows(1));
}

static void running_container_and_another_series_keep_their_files(void **)
{
    run_first_task();
    assign(2, first, STATE(RUNNING));
    assert_false(has_rows(1));
    assign(1, none, STATE(SHUTDOWN));
    assign(3, none, STATE(RUNNING));
    assert_false(has_rows(2));
    assert_true(has_rows(0));
}

static void files_outlive_a_later_task_that_is_deleted(void **)
{
    run_first_task();
    assign(1, none, STATE(SHUTDOWN));
    assign(2, first, STATE(RUNNING));
    assign(2, first, STATE(SHUTDOWN));
    assert_true(has_rows(1));
    delete_task(2);
    assign(3, first, STATE(RUNNING));
    assert_true(has_rows(2));
    delete_task(1);
    assert_true(has_rows(2));
}

static void task_starts_if_the_earlier_container_is_gone(void **)
{
    run_first_task();
    delete_task(1);
    assign(2, first, STATE(RUNNING));
    assert_int_equal(world.sandbox[1].state, CONTAINER_RUNNING);
    assert_false(has_rows(1));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(files_move_only_when_the_next_task_is_to_start),
        TEST(next_task_waits_for_a_container_that_is_still_stopping),
        TEST(running_container_and_another_series_keep_their_files),
        TEST(files_outlive_a_later_task_that_is_deleted),
        TEST(task_starts_if_the_earlier_container_is_gone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
