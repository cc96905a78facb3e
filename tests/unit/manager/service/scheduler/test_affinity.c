/* SPDX-License-Identifier: Apache-2.0
 * Affinity and anti-affinity between services. */
#include "manager/service/scheduler/policy/affinity_names.h"
#include "proto/pb.h"
#include "tests/unit/manager/service/scheduler/placement.h"

static const char *reason(uint64_t service, uint64_t slot)
{
    return model_task(&m, model_in_slot(&m, service, slot))->status->err;
}

static void tasks_wait_for_the_service_of_their_affinity(void **state)
{
    uint64_t web = create(labeled("web", 2, "swarm.affinity", "db"));

    (void)state;
    assert_string_equal(reason(web, 1), "no suitable node (affinity not satisfied on 3 nodes)");
    (void)create(constrained("db", "node.hostname==n2"));
    assert_string_equal(layout(web), "002");
}

static void every_affinity_must_hold(void **state)
{
    (void)state;
    (void)create(build_service("db", 3));
    (void)create(constrained("cache", "node.hostname==n1"));
    assert_string_equal(layout(create(labeled("web", 3, "swarm.affinity", "db,cache"))), "030");
}

static void anti_affinity_holds_in_both_directions(void **state)
{
    uint64_t db = create(build_service("db", 1));
    uint64_t batch = create(labeled("batch", 4, "swarm.anti-affinity", "db"));

    (void)state;
    assert_string_equal(layout(batch), "022");
    model_new_leader(&m);
    model_scale(&m, db, 3);
    run_to_rest();
    assert_string_equal(layout(db), "300");
    set_label(batch, "swarm.anti-affinity", NULL);
    model_scale(&m, db, 5);
    run_to_rest();
    assert_string_equal(layout(db), "311");
}

static void anti_affinity_to_itself_allows_one_task_per_node_and_updates(void **state)
{
    uint64_t web = create(labeled("web", 3, "swarm.anti-affinity", "web"));
    uint64_t first = model_in_slot(&m, web, 1);
    Swarm__V1__Service *s = model_edit(&m, web);

    (void)state;
    build_image(s, "nginx:2");
    model_update(&m, s);
    run_to_rest();
    assert_int_not_equal(model_in_slot(&m, web, 1), first);
    assert_int_equal(model_count(&m, web, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 3);
    model_scale(&m, web, 4);
    run_to_rest();
    assert_string_equal(layout(web), "111");
    assert_string_equal(reason(web, 4),
                        "no suitable node (anti-affinity not satisfied on 3 nodes)");
}

static void node_is_vacated_for_an_avoided_service_that_fits_nowhere_else(void **state)
{
    Swarm__V1__Service *s = labeled("batch", 6, "swarm.anti-affinity", "db");
    uint64_t batch;
    uint64_t db;

    (void)state;
    build_label(s, "swarm.rebalance", "true");
    batch = create(s);
    db = model_create(&m, VIEW_SERVICE, constrained("db", "node.hostname==n1"));
    model_run(&m);
    assert_string_equal(layout(db), "000");
    run_to_rest();
    assert_string_equal(layout(batch), "303");
    assert_string_equal(layout(db), "010");
}

/* The avoided service fits only next to the one that avoids it, so it can never run. */
static void check_node_is_not_vacated(const char *needed)
{
    uint64_t a = create(labeled("a", 1, "swarm.anti-affinity", "b"));
    uint64_t task = model_in_slot(&m, a, 1);

    (void)create(labeled("c", 1, "swarm.affinity", "a"));
    assert_string_equal(layout(create(labeled("b", 1, "swarm.affinity", needed))), "000");
    assert_int_equal(model_in_slot(&m, a, 1), task);
}

static void node_is_not_vacated_for_a_service_that_needs_this_one(void **state)
{
    (void)state;
    check_node_is_not_vacated("a");
}

static void node_is_not_vacated_for_a_service_that_needs_this_one_through_a_third(void **state)
{
    (void)state;
    check_node_is_not_vacated("c");
}

static void global_service_is_not_kept_from_its_nodes(void **state)
{
    uint64_t web = create(labeled("web", 1, "swarm.anti-affinity", "probe"));
    Swarm__V1__Service *s = build_global("probe");

    (void)state;
    build_constraint(s, "node.hostname!=n2");
    assert_string_equal(layout(create(s)), "110");
    assert_string_equal(layout(web), "001");
}

static void global_task_is_assigned_before_tasks_that_avoid_it(void **state)
{
    uint64_t probe = create(build_global("probe"));
    uint64_t web =
        model_create(&m, VIEW_SERVICE, labeled("web", 1, "swarm.anti-affinity", "probe"));

    (void)state;
    model_settle(&m);
    add_node("east");
    (void)model_round(&m);
    model_new_leader(&m); /* it queues the older task first */
    run_to_rest();
    assert_string_equal(layout(probe), "1111");
    assert_string_equal(layout(web), "0000");
}

static void name_refers_to_the_own_stack_first(void **state)
{
    Swarm__V1__Service *s = labeled("shop_web", 1, "swarm.affinity", "db");
    uint64_t web;
    uint64_t db;

    (void)state;
    build_label(s, "com.docker.stack.namespace", "shop");
    (void)create(constrained("db", "node.hostname==n1"));
    web = create(s);
    assert_string_equal(layout(web), "010");
    db = create(constrained("shop_db", "node.hostname==n2"));
    assert_string_equal(layout(web), "001");
    model_delete(&m, db);
    run_to_rest();
    assert_string_equal(layout(web), "010");
}

static void task_follows_in_the_update_order_and_stays_if_no_node_fits(void **state)
{
    uint64_t db = create(constrained("db", "node.hostname==n0"));
    uint64_t web = create(labeled("web", 2, "swarm.affinity", "db"));
    uint64_t old = model_in_slot(&m, web, 2);
    Swarm__V1__Service *s = model_edit(&m, db);
    uint64_t next;

    (void)state;
    assert_int_equal(pb_set_string(&build_placement(s)->constraints[0], "node.hostname==n1"), 0);
    model_update(&m, s);
    model_run(&m);
    model_advance(&m, MODEL_S(10));
    next = model_in_slot(&m, web, 2);
    assert_string_equal(layout(web), "210");
    assert_int_equal(model_task(&m, next)->desired, TASK_STATE(READY));
    model_report(&m, next, TASK_STATE(READY));
    model_settle(&m);
    assert_int_equal(model_task(&m, old)->desired, TASK_STATE(SHUTDOWN));
    assert_int_equal(model_task(&m, next)->desired, TASK_STATE(READY));
    run_to_rest();
    assert_string_equal(layout(web), "020");

    model_delete(&m, db);
    run_to_rest();
    assert_int_equal(model_count(&m, web, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 2);
}

static void replacement_stays_with_the_tasks_that_follow_it(void **state)
{
    uint64_t db = create(build_service("db", 1));
    uint64_t web = create(labeled("web", 2, "swarm.affinity", "db"));
    Swarm__V1__Service *s = model_edit(&m, db);

    (void)state;
    build_image(s, "postgres:2");
    model_update(&m, s);
    run_to_rest();
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(FAILED));
    run_to_rest();
    assert_string_equal(layout(db), "100");
    assert_int_equal(view_service(m.view, web)->n_tasks, 2);
}

static void drain_places_the_follower_in_the_same_round(void **state)
{
    uint64_t web = create(labeled("web", 1, "swarm.affinity", "db"));
    uint64_t db = create(build_service("db", 1));
    uint64_t old = model_in_slot(&m, web, 1);

    (void)state;
    model_node_availability(&m, nodes[0], AVAILABILITY(DRAIN));
    model_advance(&m, MODEL_S(1));
    assert_int_equal(model_task(&m, old)->desired, TASK_STATE(RUNNING));
    run_to_rest();
    assert_string_equal(layout(db), "010");
    assert_string_equal(layout(web), "010");
}

static void cycle_of_affinities_is_found(void **state)
{
    Swarm__V1__Service *s = labeled("c", 1, "swarm.affinity", "a");

    (void)state;
    (void)create(labeled("a", 0, "swarm.affinity", "b"));
    assert_null(affinity_names_follower(m.view, s->spec, "c"));
    (void)create(labeled("b", 0, "swarm.affinity", "c"));
    assert_string_equal(affinity_names_follower(m.view, s->spec, "c"), "b");
    pb_free(s);
}

static Swarm__V1__Service *member(const char *name, uint64_t replicas, const char *constraint)
{
    Swarm__V1__Service *s = labeled(name, replicas, "swarm.node-group", "shop");

    if (constraint != NULL)
        build_constraint(s, constraint);
    return s;
}

static void node_group_follows_the_member_with_the_socket(void **state)
{
    Swarm__V1__Service *proxy = member("proxy", 1, "node.hostname==n2");
    Swarm__V1__ContainerSpec *c = proxy->spec->task->container;
    Swarm__V1__Mount *mount = pb_new(&swarm__v1__mount__descriptor);
    uint64_t db = create(member("db", 2, "node.hostname==n1"));
    uint64_t web = create(member("web", 2, NULL));

    (void)state;
    assert_string_equal(layout(web), "020");
    mount->type = SWARM__V1__MOUNT__TYPE__BIND;
    pb_set_string(&mount->source, "/var/run/docker.sock");
    pb_set_string(&mount->target, "/var/run/docker.sock");
    pb_add(&c->n_mounts, &c->mounts, mount);
    assert_string_equal(layout(create(proxy)), "001");
    assert_string_equal(layout(web), "002");
    assert_string_equal(layout(db), "020");

    model_node_availability(&m, nodes[2], AVAILABILITY(PAUSE));
    web = create(member("api", 1, NULL));
    assert_string_equal(layout(web), "000");
    model_node_availability(&m, nodes[2], AVAILABILITY(ACTIVE));
    run_to_rest();
    assert_string_equal(layout(web), "001");
}

static void new_member_starts_elsewhere_while_the_node_of_its_group_is_paused(void **state)
{
    uint64_t web, app;

    (void)state;
    (void)create(member("db", 1, "node.hostname==n1"));
    app = create(member("app", 1, NULL));
    model_node_availability(&m, nodes[1], AVAILABILITY(PAUSE));
    web = create(member("web", 2, NULL));
    assert_string_equal(layout(web), "101");
    assert_string_equal(layout(app), "010");
    model_node_availability(&m, nodes[1], AVAILABILITY(ACTIVE));
    run_to_rest();
    assert_string_equal(layout(web), "020");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(tasks_wait_for_the_service_of_their_affinity),
        TEST(every_affinity_must_hold),
        TEST(anti_affinity_holds_in_both_directions),
        TEST(anti_affinity_to_itself_allows_one_task_per_node_and_updates),
        TEST(node_is_vacated_for_an_avoided_service_that_fits_nowhere_else),
        TEST(node_is_not_vacated_for_a_service_that_needs_this_one),
        TEST(node_is_not_vacated_for_a_service_that_needs_this_one_through_a_third),
        TEST(global_service_is_not_kept_from_its_nodes),
        TEST(global_task_is_assigned_before_tasks_that_avoid_it),
        TEST(name_refers_to_the_own_stack_first),
        TEST(task_follows_in_the_update_order_and_stays_if_no_node_fits),
        TEST(replacement_stays_with_the_tasks_that_follow_it),
        TEST(drain_places_the_follower_in_the_same_round),
        TEST(node_group_follows_the_member_with_the_socket),
        TEST(new_member_starts_elsewhere_while_the_node_of_its_group_is_paused),
        TEST(cycle_of_affinities_is_found),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
