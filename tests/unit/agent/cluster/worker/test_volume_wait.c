/* SPDX-License-Identifier: Apache-2.0
 * A task does not start while a stopping task still writes to one of its volumes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/agent/cluster/worker/pending.h"

#define GRACE_MS 10000 /* the default */
#define KILL_MS  5000

struct test_task {
    Swarm__V1__AssignedTask assigned;
    Swarm__V1__TaskSpec spec;
    Swarm__V1__ContainerSpec container;
    Swarm__V1__Mount mount;
    Swarm__V1__Mount *mounts[1];
    char name[32], volume[32], target[8];
    struct world_sandbox *sandbox;
};

static void task_init(struct test_task *t, uint64_t key, uint64_t service, uint64_t slot)
{
    *t = (struct test_task){ .assigned = SWARM__V1__ASSIGNED_TASK__INIT,
                             .spec = SWARM__V1__TASK_SPEC__INIT,
                             .container = SWARM__V1__CONTAINER_SPEC__INIT,
                             .mount = SWARM__V1__MOUNT__INIT,
                             .mounts = { &t->mount },
                             .volume = "data",
                             .target = "/data" };
    (void)snprintf(t->name, sizeof(t->name), "task%u", (unsigned)key);
    t->assigned.key = key;
    t->assigned.name = t->name;
    t->assigned.service = service;
    t->assigned.slot = slot;
    t->assigned.spec = &t->spec;
    t->spec.container = &t->container;
    t->container.mounts = t->mounts;
    t->container.n_mounts = 1;
    t->mount.type = SWARM__V1__MOUNT__TYPE__VOLUME;
    t->mount.source = t->volume;
    t->mount.target = t->target;
}

/* Completes every request except stops: a container ignores its stop signal until world_exit(). */
static void settle(void)
{
    for (test_clock_pass(0); world.open != NULL; test_clock_pass(0)) {
        struct pending *o = world.open;

        if (o->kind == STOP) {
            world.open = o->next;
            free(o);
        } else {
            world_answer_now(&world);
        }
    }
}

static void pass(uint64_t ms)
{
    test_clock_pass(ms);
    settle();
}

static void assign(struct test_task *t, Swarm__V1__TaskState desired)
{
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;

    t->assigned.desired = desired;
    a.tasks = (Swarm__V1__AssignedTask *[]){ &t->assigned };
    a.n_tasks = 1;
    worker_assign(world.worker, &a);
    settle();
    if (t->sandbox == NULL)
        t->sandbox = &world.sandbox[world.n_sandboxes - 1];
    pass(1);
}

static void add_task(struct test_task *t, uint64_t key, uint64_t service, uint64_t slot)
{
    task_init(t, key, service, slot);
    assign(t, STATE(RUNNING));
}

static void exit_task(struct test_task *t)
{
    world_exit(t->sandbox, 0);
    pass(1);
}

static bool is_running(const struct test_task *t)
{
    return t->sandbox->state == CONTAINER_RUNNING;
}

static void restart_swarmd(void)
{
    world_end(&world);
    world_begin(&world);
    settle();
    pass(50);
}

static void new_service_waits_for_the_task_of_a_removed_one(void **state)
{
    struct world *w = *state;
    struct test_task old, next;

    add_task(&old, 1, 100, 1);
    assign(&old, STATE(REMOVE));
    w->states[0] = '\0';
    add_task(&next, 2, 200, 1);
    pass(GRACE_MS - 100);
    assert_false(is_running(&next));
    world_expect_states(w, "PREPARING, READY, ");
    assert_string_equal(w->why, "waiting for volume data: task task1 is still stopping");
    exit_task(&old);
    assert_true(is_running(&next));
    assert_string_equal(w->why, "");
}

static void task_waits_for_every_stopping_replica(void **state)
{
    struct test_task first, second, next;

    (void)state;
    add_task(&first, 1, 100, 2);
    add_task(&second, 2, 100, 3);
    assign(&first, STATE(REMOVE));
    assign(&second, STATE(REMOVE));
    add_task(&next, 3, 200, 1);
    exit_task(&second);
    assert_false(is_running(&next));
    exit_task(&first);
    assert_true(is_running(&next));
}

static void wait_ends_after_the_grace_period(void **state)
{
    struct test_task old, next;

    (void)state;
    add_task(&old, 1, 100, 1);
    assign(&old, STATE(REMOVE));
    add_task(&next, 2, 200, 1);
    pass(GRACE_MS + KILL_MS - 100);
    assert_false(is_running(&next));
    pass(200);
    assert_true(is_running(&next));
}

static void later_stop_does_not_extend_the_wait(void **state)
{
    struct test_task old, other, next;

    (void)state;
    add_task(&old, 1, 100, 1);
    add_task(&other, 2, 300, 1);
    assign(&old, STATE(REMOVE));
    add_task(&next, 3, 200, 1);
    assign(&other, STATE(SHUTDOWN));
    assert_false(is_running(&next));
    exit_task(&old);
    assert_true(is_running(&next));
}

/* A node that was unreachable receives all changes in one message, in any order. */
static void stop_and_start_in_one_message_are_ordered(void **state)
{
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;
    struct world *w = *state;
    struct test_task old, next;

    add_task(&old, 1, 100, 1);
    task_init(&next, 2, 100, 1);
    assign(&next, STATE(READY));
    old.assigned.desired = STATE(SHUTDOWN);
    next.assigned.desired = STATE(RUNNING);
    a.complete = true;
    a.tasks = (Swarm__V1__AssignedTask *[]){ &next.assigned, &old.assigned };
    a.n_tasks = 2;
    worker_assign(w->worker, &a);
    settle();
    assert_false(is_running(&next));
    exit_task(&old);
    assert_true(is_running(&next));
}

static void wait_for_a_deleted_task_survives_a_restart_of_swarmd(void **state)
{
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;
    struct world *w = *state;
    struct test_task old, next;

    add_task(&old, 2, 100, 1);
    a.removed = &old.assigned.key;
    a.n_removed = 1;
    worker_assign(w->worker, &a);
    add_task(&next, 1, 200, 1); /* the lower key is loaded first */
    restart_swarmd();
    assert_int_equal(w->begun, 2);
    assert_false(is_running(&next));
    exit_task(&old);
    assert_true(is_running(&next));
}

static void ended_task_is_reported_when_a_restored_leader_assigns_it_again(void **state)
{
    struct world *w = *state;
    struct test_task t;

    add_task(&t, 1, 100, 1);
    exit_task(&t);
    w->states[0] = '\0';
    t.assigned.state = STATE(ASSIGNED);
    assign(&t, STATE(RUNNING));
    world_expect_states(w, "COMPLETE, ");
}

static void waiting_task_can_be_stopped(void **state)
{
    struct world *w = *state;
    struct test_task old, next;

    add_task(&old, 1, 100, 1);
    assign(&old, STATE(REMOVE));
    add_task(&next, 2, 200, 1);
    w->calls[0] = w->states[0] = '\0';
    assign(&next, STATE(REMOVE));
    exit_task(&next);
    world_expect_states(w, "SHUTDOWN, ");
    exit_task(&old);
    assert_null(strstr(w->calls, "start"));
}

static void read_only_mounts_and_other_volumes_do_not_wait(void **state)
{
    struct test_task writer, reader, other, second_writer;

    (void)state;
    add_task(&writer, 1, 100, 1);
    assign(&writer, STATE(REMOVE));
    task_init(&reader, 2, 200, 1);
    reader.mount.read_only = true;
    assign(&reader, STATE(RUNNING));
    assert_true(is_running(&reader));
    task_init(&other, 3, 300, 1);
    strcpy(other.volume, "other");
    assign(&other, STATE(RUNNING));
    assert_true(is_running(&other));
    exit_task(&writer);
    assign(&reader, STATE(REMOVE));
    add_task(&second_writer, 4, 400, 1);
    assert_true(is_running(&second_writer));
}

static void start_first_updates_do_not_wait(void **state)
{
    struct test_task first, second, third;

    (void)state;
    add_task(&first, 1, 100, 1);
    add_task(&second, 2, 100, 1);
    assert_true(is_running(&second));
    assign(&first, STATE(SHUTDOWN));
    add_task(&third, 3, 100, 1);
    assert_true(is_running(&third));
}

static void services_that_share_a_volume_are_updated_independently(void **state)
{
    struct test_task web, queue, next_web;

    (void)state;
    add_task(&web, 1, 100, 1);
    add_task(&queue, 2, 200, 1);
    assert_true(is_running(&queue));
    assign(&queue, STATE(SHUTDOWN));
    assign(&web, STATE(SHUTDOWN));
    exit_task(&web);
    add_task(&next_web, 3, 100, 1);
    assert_true(is_running(&next_web));
}

static void services_that_alternate_on_a_volume_wait_for_each_other(void **state)
{
    struct test_task blue, green, next_blue;

    (void)state;
    add_task(&blue, 1, 100, 1);
    assign(&blue, STATE(SHUTDOWN));
    exit_task(&blue);
    add_task(&green, 2, 200, 1);
    assign(&green, STATE(SHUTDOWN));
    add_task(&next_blue, 3, 100, 1);
    assert_false(is_running(&next_blue));
    exit_task(&green);
    assert_true(is_running(&next_blue));
}

static void init_binding_task(struct test_task *t, uint64_t key, char *name, const char *path)
{
    task_init(t, key, 100 * key, 1);
    t->assigned.service_name = name;
    t->mount.type = SWARM__V1__MOUNT__TYPE__BIND;
    (void)snprintf(t->volume, sizeof(t->volume), "%s", path);
}

static void add_binding_task(struct test_task *t, uint64_t key, char *name, const char *path)
{
    init_binding_task(t, key, name, path);
    assign(t, STATE(RUNNING));
}

static void renamed_service_waits_for_its_bind_mount(void **state)
{
    struct world *w = *state;
    struct test_task old, next;

    add_binding_task(&old, 1, TEXT("db"), "/srv/db");
    assign(&old, STATE(REMOVE));
    init_binding_task(&next, 2, TEXT("postgres"), "/srv/db");
    next.container.image = TEXT("shop_postgres:1");
    assign(&next, STATE(RUNNING));
    assert_false(is_running(&next));
    assert_string_equal(w->why, "waiting for volume /srv/db: task task1 is still stopping");
    exit_task(&old);
    assert_true(is_running(&next));
}

static void bind_mount_of_another_service_that_is_updated_is_not_waited_for(void **)
{
    struct test_task worker, web;

    add_binding_task(&worker, 1, TEXT("worker"), "/srv/media");
    assign(&worker, STATE(SHUTDOWN));
    add_binding_task(&web, 2, TEXT("web"), "/srv/media");
    assert_true(is_running(&web));
}

static void system_path_is_waited_for_only_by_a_service_of_the_same_name(void **state)
{
    struct world *w = *state;
    struct test_task old, other, next;

    add_binding_task(&old, 1, TEXT("db"), "/tmp");
    assign(&old, STATE(REMOVE));
    add_binding_task(&other, 2, TEXT("monitor"), "/tmp");
    assert_true(is_running(&other));
    add_binding_task(&next, 3, TEXT("db"), "/tmp");
    assert_false(is_running(&next));
    assert_string_equal(w->why,
                        "waiting for volume /tmp of service db: task task1 is still stopping");
    exit_task(&old);
    assert_true(is_running(&next));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_CASE(new_service_waits_for_the_task_of_a_removed_one),
        WORLD_CASE(task_waits_for_every_stopping_replica),
        WORLD_CASE(wait_ends_after_the_grace_period),
        WORLD_CASE(later_stop_does_not_extend_the_wait),
        WORLD_CASE(stop_and_start_in_one_message_are_ordered),
        WORLD_CASE(wait_for_a_deleted_task_survives_a_restart_of_swarmd),
        WORLD_CASE(ended_task_is_reported_when_a_restored_leader_assigns_it_again),
        WORLD_CASE(waiting_task_can_be_stopped),
        WORLD_CASE(read_only_mounts_and_other_volumes_do_not_wait),
        WORLD_CASE(start_first_updates_do_not_wait),
        WORLD_CASE(services_that_share_a_volume_are_updated_independently),
        WORLD_CASE(services_that_alternate_on_a_volume_wait_for_each_other),
        WORLD_CASE(renamed_service_waits_for_its_bind_mount),
        WORLD_CASE(bind_mount_of_another_service_that_is_updated_is_not_waited_for),
        WORLD_CASE(system_path_is_waited_for_only_by_a_service_of_the_same_name),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
