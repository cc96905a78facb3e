/* SPDX-License-Identifier: Apache-2.0
 * The generic resources of a node: their syntax, and that each has one user at a time. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/cluster/worker/resources.h"
#include "common/base/macro.h"
#include "proto/pb.h"
#include "tests/unit/agent/cluster/worker/pending.h"

struct test_task {
    Swarm__V1__AssignedTask assigned;
    Swarm__V1__GenericResource gpu;
    Swarm__V1__GenericResource *generic[1];
    char name[32];
    struct world_sandbox *sandbox;
};

/* Completes every request except stops: a container ignores its stop signal until world_exit(). */
static void settle(void)
{
    for (test_clock_pass(1); world.open != NULL; test_clock_pass(1)) {
        struct pending *o = world.open;

        if (o->kind == STOP) {
            world.open = o->next;
            free(o);
        } else {
            world_answer_now(&world);
        }
    }
}

static void assign(struct test_task *t, Swarm__V1__TaskState desired)
{
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;

    t->assigned.desired = desired;
    a.tasks = (Swarm__V1__AssignedTask *[]){ &t->assigned };
    a.n_tasks = 1;
    worker_assign(world.worker, &a);
    settle();
    settle();
    if (t->sandbox == NULL && world.n_sandboxes > 0)
        t->sandbox = &world.sandbox[world.n_sandboxes - 1];
}

static void add_task(struct test_task *t, uint64_t key, char *gpu)
{
    static char kind[] = "gpu";

    *t = (struct test_task){ .assigned = SWARM__V1__ASSIGNED_TASK__INIT,
                             .gpu = SWARM__V1__GENERIC_RESOURCE__INIT,
                             .generic = { &t->gpu } };
    (void)snprintf(t->name, sizeof(t->name), "task%u", (unsigned)key);
    t->assigned.key = key;
    t->assigned.name = t->name;
    t->assigned.spec = &world.spec;
    t->assigned.generic = t->generic;
    t->assigned.n_generic = 1;
    t->gpu.kind = kind;
    t->gpu.value = gpu;
    assign(t, STATE(RUNNING));
}

static bool is_running(const struct test_task *t)
{
    return t->sandbox->state == CONTAINER_RUNNING;
}

static void task_waits_until_the_previous_user_has_exited(void **state)
{
    struct world *w = *state;
    struct test_task old, other, next;

    add_task(&old, 1, TEXT("a"));
    assign(&old, STATE(SHUTDOWN));
    add_task(&other, 2, TEXT("b"));
    assert_true(is_running(&other));
    add_task(&next, 3, TEXT("a"));
    assert_string_equal(w->why, "waiting for gpu a: task task1 is still stopping");
    world_end(w);
    world_begin(w);
    settle();
    test_clock_pass(50);
    settle();
    assert_false(is_running(&next));
    world_exit(old.sandbox, 0);
    settle();
    settle();
    assert_true(is_running(&next));
}

static void only_one_of_two_waiting_tasks_starts(void **state)
{
    struct test_task old, first, second;

    (void)state;
    add_task(&old, 1, TEXT("a"));
    add_task(&first, 2, TEXT("a"));
    add_task(&second, 3, TEXT("a"));
    world_exit(old.sandbox, 0);
    settle();
    settle();
    assert_true(is_running(&first) != is_running(&second));
}

static void resource_that_the_node_does_not_offer_is_rejected(void **state)
{
    struct world *w = *state;
    struct test_task t;

    add_task(&t, 1, TEXT("/dev/null"));
    assert_int_equal(w->n_sandboxes, 0);
    assert_string_equal(w->why, "this node does not offer the generic resource gpu=/dev/null");
}

static void option_has_counts_and_names(void **state)
{
    static const char *const items[] = { "ssd = 3", "gpu=a.com/gpu=0", "gpu=GPU-1f" };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Resources *r = NULL;
    struct sw_err err;

    (void)state;
    assert_int_equal(resources_parse(&r, items, SW_ARRAY_LEN(items), &err), 0);
    assert_int_equal(r->n_generic, 3);
    assert_string_equal(r->generic[0]->kind, "ssd");
    assert_string_equal(r->generic[0]->value, "");
    assert_int_equal(r->generic[0]->count, 3);
    assert_string_equal(r->generic[1]->kind, "gpu");
    assert_string_equal(r->generic[1]->value, "a.com/gpu=0");
    assert_string_equal(r->generic[2]->value, "GPU-1f");
}

static void malformed_and_repeated_resources_are_refused(void **state)
{
    static const char *const cases[][2] = {
        { "a=1", "gpu" },     { "a=1", "=x" },      { "a=1", "gpu=" },
        { "a=1", "gpu=-1" },  { "a=1", "gpu=a,b" }, { "gpu=0", "gpu=1" },
        { "gpu=a", "gpu=2" }, { "gpu=a", "gpu=a" }, { "a=/dev/x", "b=/dev/x" },
    };
    Swarm__V1__Resources *r = NULL;
    struct sw_err err;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        assert_int_equal(resources_parse(&r, cases[i], 2, &err), SW_E_INVALID);
        assert_non_null(strstr(err.msg, cases[i][1]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_CASE(task_waits_until_the_previous_user_has_exited),
        WORLD_CASE(only_one_of_two_waiting_tasks_starts),
        WORLD_CASE(resource_that_the_node_does_not_offer_is_rejected),
        cmocka_unit_test(option_has_counts_and_names),
        cmocka_unit_test(malformed_and_repeated_resources_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
