/* SPDX-License-Identifier: Apache-2.0
 * Rebalancing: the moves that the scheduler chooses and the orchestrator carries out. */
#include "common/base/alloc.h"
#include "proto/pb.h"
#include "tests/unit/manager/service/scheduler/placement.h"

static Swarm__V1__Service *rebalanced(const char *name, uint64_t replicas)
{
    return labeled(name, replicas, "swarm.rebalance", "true");
}

/* Adds a node and waits for the first moves. Return: the new task there, which has not started. */
static uint64_t begin_move(uint64_t service)
{
    add_node("east");
    model_advance(&m, MODEL_S(10));
    sw_list_each(l, &view_node(m.view, nodes[n_nodes - 1])->tasks)
    {
        const struct view_task *vt = sw_list_entry(l, struct view_task, of_node);

        if (vt->t->service == service)
            return vt->o->key;
    }
    fail_msg("no task was moved");
    return 0;
}

static void only_a_service_with_the_label_is_rebalanced(void **state)
{
    uint64_t plain = create(build_service("plain", 9));
    uint64_t web = create(rebalanced("web", 9));

    (void)state;
    add_node("east");
    model_advance(&m, MODEL_S(9));
    assert_string_equal(layout(web), "3330");
    run_to_rest();
    assert_string_equal(layout(web), "2232");
    assert_string_equal(layout(plain), "3330");
    assert_int_equal(view_service(m.view, web)->n_tasks, 9 + 2);
}

static void old_task_stops_when_the_new_one_runs_also_under_a_new_leader(void **state)
{
    uint64_t web = create(rebalanced("web", 9));
    uint64_t next = begin_move(web);
    uint64_t old = model_task(&m, next)->replaces;

    (void)state;
    model_report(&m, next, TASK_STATE(STARTING));
    model_new_leader(&m);
    model_advance(&m, MODEL_S(60));
    assert_string_equal(layout(web), "3331");
    model_report(&m, next, TASK_STATE(RUNNING));
    model_settle(&m);
    assert_int_equal(model_task(&m, old)->desired, TASK_STATE(SHUTDOWN));
    model_advance(&m, MODEL_S(60)); /* the next move waits until the old task has ended */
    assert_string_equal(layout(web), "2331");
}

static void batch_is_limited_by_parallelism_and_by_room(void **state)
{
    Swarm__V1__Service *s = rebalanced("web", 24);
    uint64_t web;

    (void)state;
    build_label(s, "swarm.rebalance.parallelism", "4");
    build_reserve(s, CPU / 2, 0);
    web = create(s);
    (void)begin_move(web);
    assert_string_equal(layout(web), "8884");
    s = constrained("big", "node.hostname==n3");
    build_reserve(s, 3 * CPU / 2, 0);
    (void)create(s);
    assert_int_equal(layout(web)[3], '5');
    model_delete(&m, view_by_name(m.view, VIEW_SERVICE, "big")->key);
    run_to_rest();
    assert_string_equal(layout(web), "6666");
}

static void node_that_returns_must_stay_ready_for_the_delay(void **state)
{
    uint64_t web = create(rebalanced("web", 6));

    (void)state;
    model_node_state(&m, nodes[2], NODE_STATE(DOWN));
    run_to_rest();
    for (unsigned i = 0; i < 5; i++) {
        model_node_state(&m, nodes[2], NODE_STATE(READY));
        model_run(&m);
        model_advance(&m, MODEL_S(7));
        assert_string_equal(layout(web), "330");
        model_node_state(&m, nodes[2], NODE_STATE(DOWN));
        model_advance(&m, MODEL_S(1));
    }
    model_node_state(&m, nodes[2], NODE_STATE(READY));
    run_to_rest();
    assert_string_equal(layout(web), "222");
}

static void zones_are_balanced_before_nodes(void **state)
{
    Swarm__V1__Service *s = rebalanced("web", 6);
    uint64_t web;

    (void)state;
    build_spread(s, "node.labels.zone");
    web = create(s);
    add_node("west");
    run_to_rest();
    assert_string_equal(layout(web), "1113");
    add_node("west");
    run_to_rest();
    assert_string_equal(layout(web), "11121");
}

static uint64_t create_with_volume(const char *name, const char *source, const char *type)
{
    Swarm__V1__Service *s = rebalanced(name, 6);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__Mount *mount = pb_new(&swarm__v1__mount__descriptor);

    mount->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    assert_int_equal(pb_set_string(&mount->source, source), 0);
    pb_set_string(&mount->target, "/data");
    if (type != NULL) {
        Swarm__V1__Label *option = pb_new(&swarm__v1__label__descriptor);

        option->key = sw_strdup("type");
        option->value = sw_strdup(type);
        assert_int_equal(pb_add(&mount->n_volume_driver_opts, &mount->volume_driver_opts, option),
                         0);
    }
    assert_int_equal(pb_add(&c->n_mounts, &c->mounts, mount), 0);
    return create(s);
}

static void task_is_not_moved_away_from_its_volume(void **state)
{
    uint64_t named = create_with_volume("named", "data{{.Task.Slot}}", NULL);
    uint64_t disk = create_with_volume("disk", "disk", "ext4");
    uint64_t shared = create_with_volume("shared", "share", "nfs");

    (void)state;
    add_node("east");
    run_to_rest();
    assert_string_equal(layout(named), "2220");
    assert_string_equal(layout(disk), "2220");
    assert_string_equal(layout(shared), "1221");
}

static void task_with_an_unwritten_volume_is_moved(void **state)
{
    uint64_t web = create_with_volume("web", "", NULL);

    (void)state;
    add_node("east");
    run_to_rest();
    assert_string_equal(layout(web), "1221");
}

static void node_that_rejects_the_task_is_tried_twice(void **state)
{
    uint64_t web = create(rebalanced("web", 6));
    uint64_t next = begin_move(web);
    uint64_t keys = view_next_key(m.view);

    (void)state;
    for (unsigned i = 0; i < 5; i++) {
        model_report(&m, next++, TASK_STATE(REJECTED));
        model_advance(&m, MODEL_S(600));
    }
    assert_int_equal(view_next_key(m.view), keys + 1);
    assert_string_equal(layout(web), "2220");
    assert_int_equal(view_service(m.view, web)->n_tasks, 6);
    assert_int_equal(m.wake_ns, 0);

    model_scale(&m, web, 6); /* any update makes it try again */
    run_to_rest();
    assert_string_equal(layout(web), "1221");
}

static void update_cancels_a_move(void **state)
{
    uint64_t web = create(rebalanced("web", 6));
    uint64_t next = begin_move(web);
    Swarm__V1__Service *s = model_edit(&m, web);

    (void)state;
    build_image(s, "nginx:2");
    model_update(&m, s);
    model_settle(&m);
    assert_int_equal(model_task(&m, next)->desired, TASK_STATE(REMOVE));
    run_to_rest();
    assert_int_equal(model_count(&m, web, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 6);
    assert_int_equal(view_service(m.view, web)->s->update_status->state,
                     SWARM__V1__UPDATE_STATUS__STATE__COMPLETED);
}

static void move_waits_for_a_dependency(void **state)
{
    uint64_t db = create(build_service("db", 1));
    Swarm__V1__Service *s = rebalanced("web", 6);
    uint64_t next;
    uint64_t web;

    (void)state;
    build_label(s, "swarm.depends-on", "db:healthy");
    web = create(s);
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(FAILED));
    model_settle(&m);
    next = begin_move(web);
    assert_int_equal(model_task(&m, next)->desired, TASK_STATE(READY));
    run_to_rest();
    assert_int_equal(status_state(model_task(&m, next)), TASK_STATE(RUNNING));
    assert_int_equal(model_count(&m, web, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 6);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_a_service_with_the_label_is_rebalanced),
        TEST(old_task_stops_when_the_new_one_runs_also_under_a_new_leader),
        TEST(batch_is_limited_by_parallelism_and_by_room),
        TEST(node_that_returns_must_stay_ready_for_the_delay),
        TEST(zones_are_balanced_before_nodes),
        TEST(task_is_not_moved_away_from_its_volume),
        TEST(task_with_an_unwritten_volume_is_moved),
        TEST(node_that_rejects_the_task_is_tried_twice),
        TEST(update_cancels_a_move),
        TEST(move_waits_for_a_dependency),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
