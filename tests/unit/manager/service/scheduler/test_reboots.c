/* SPDX-License-Identifier: Apache-2.0
 * Which tasks leave a node before its planned reboot, and what becomes of the others. */
#include "common/base/macro.h"
#include "manager/view/node/reboot.h"
#include "tests/sim/model_reboot.h"
#include "tests/unit/manager/service/orchestrator/updates.h"

#define AVAILABILITY(x) SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_##x
#define TIMEOUT         MODEL_S(900)

static uint64_t first_node(struct fixture *f)
{
    return view_after(f->m.view, VIEW_NODE, 0)->key;
}

static const Swarm__V1__NodeReboot *record(struct fixture *f)
{
    return node_reboot_of(f->m.view, first_node(f));
}

static unsigned on_first_node(struct fixture *f, uint64_t service)
{
    unsigned n = 0;

    sw_list_each(l, &view_service(f->m.view, service)->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

        n += status_wanted(t) && t->node == first_node(f);
    }
    return n;
}

static void set_other_nodes(struct fixture *f, Swarm__V1__NodeAvailability availability)
{
    uint64_t key = first_node(f);

    for (int i = 0; i < 3; i++) {
        key = view_after(f->m.view, VIEW_NODE, key)->key;
        model_node_availability(&f->m, key, availability);
    }
}

static uint64_t deploy_on_first_node(struct fixture *f, Swarm__V1__Service *s)
{
    uint64_t key;

    set_other_nodes(f, AVAILABILITY(PAUSE));
    key = model_create(&f->m, VIEW_SERVICE, s);
    model_run(&f->m);
    set_other_nodes(f, AVAILABILITY(ACTIVE));
    model_run(&f->m);
    return key;
}

static Swarm__V1__Service *with_mount(const char *name, Swarm__V1__Mount__Type type,
                                      const char *source, const char *driver)
{
    Swarm__V1__Service *s = build_service(name, 1);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);

    m->type = type;
    pb_set_string(&m->source, source);
    pb_set_string(&m->target, "/data");
    if (driver != NULL) {
        Swarm__V1__Label *option = pb_new(&swarm__v1__label__descriptor);

        pb_set_string(&option->key, "type");
        pb_set_string(&option->value, driver);
        pb_add(&m->n_volume_driver_opts, &m->volume_driver_opts, option);
    }
    pb_add(&c->n_mounts, &c->mounts, m);
    return s;
}

struct range {
    unsigned fewest, most; /* running tasks */
};

/* A task needs a second for each change of its state. */
static struct range run_for(struct fixture *f, uint64_t service, unsigned seconds)
{
    struct range r = { UINT32_MAX, 0 };

    for (; seconds > 0; seconds--) {
        unsigned n = 0;

        model_obey(&f->m);
        sw_list_each(l, &view_service(f->m.view, service)->tasks)
        {
            n += status_state(sw_list_entry(l, struct view_task, of_service)->t) ==
                 TASK_STATE(RUNNING);
        }
        r = (struct range){ SW_MIN(r.fewest, n), SW_MAX(r.most, n) };
        if (seconds % 4 == 0)
            model_new_leader(&f->m);
        model_advance(&f->m, MODEL_S(1));
    }
    return r;
}

static void stateless_tasks_move_start_first_and_one_at_a_time(void **state)
{
    struct fixture *f = *state;
    uint64_t web = deploy_on_first_node(f, build_service("web", 3));
    struct range r;

    model_reboot_plan(&f->m, first_node(f), TIMEOUT);
    r = run_for(f, web, 20);
    assert_int_equal(r.fewest, 3);
    assert_int_equal(r.most, 4);
    assert_int_equal(on_first_node(f, web), 0);
    assert_int_equal(record(f)->stage, REBOOT_STAGE(PREPARED));
}

static void task_that_writes_to_a_file_server_moves_stop_first(void **state)
{
    struct fixture *f = *state;
    uint64_t db =
        deploy_on_first_node(f, with_mount("db", SWARM__V1__MOUNT__TYPE__VOLUME, "data", "nfs"));

    model_reboot_plan(&f->m, first_node(f), TIMEOUT);
    assert_int_equal(run_for(f, db, 10).most, 1);
    assert_int_equal(on_first_node(f, db), 0);
    assert_int_equal(running(f, db), 1);
}

static void task_with_an_unwritten_folder_moves_stop_first(void **state)
{
    struct fixture *f = *state;
    uint64_t app =
        deploy_on_first_node(f, with_mount("app", SWARM__V1__MOUNT__TYPE__BIND, "/srv/data", NULL));

    model_reboot_plan(&f->m, first_node(f), TIMEOUT);
    assert_int_equal(run_for(f, app, 10).most, 1);
    assert_int_equal(on_first_node(f, app), 0);
    assert_int_equal(running(f, app), 1);
    assert_int_equal(record(f)->stage, REBOOT_STAGE(PREPARED));
}

static void task_that_first_writes_while_it_stops_returns_with_its_node(void **state)
{
    struct fixture *f = *state;
    uint64_t db =
        deploy_on_first_node(f, with_mount("db", SWARM__V1__MOUNT__TYPE__VOLUME, "", NULL));
    uint64_t first = model_in_slot(&f->m, db, 1);
    Swarm__V1__TaskStatus *status;
    struct txn *x;

    model_reboot_plan(&f->m, first_node(f), TIMEOUT);
    model_advance(&f->m, MODEL_S(2));
    assert_false(status_wanted(model_task(&f->m, first)));
    x = model_begin(&f->m);
    status = txn_edit_task(x, view_task(f->m.view, first))->status;
    status->state = TASK_STATE(SHUTDOWN);
    status->applied_ns = (uint64_t)f->m.now_ns;
    status->data = pb_new(&swarm__v1__task_data__descriptor);
    pb_add(&status->data->n_written, &status->data->written, sw_strdup("/data"));
    model_commit(&f->m, x);
    assert_int_equal(run_for(f, db, 10).most, 0);
    assert_int_equal(record(f)->stage, REBOOT_STAGE(PREPARED));
    model_reboot_stop(&f->m, first_node(f));
    model_reboot_return(&f->m, first_node(f));
    (void)run_for(f, db, 10);
    assert_int_equal(on_first_node(f, db), 1);
}

static void tasks_that_cannot_move_return_with_their_node(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *specs[] = {
        with_mount("named", SWARM__V1__MOUNT__TYPE__VOLUME, "data", NULL),
        build_service("constrained", 1),
    };
    uint64_t services[SW_ARRAY_LEN(specs)];
    uint64_t tasks[SW_ARRAY_LEN(specs)];

    build_label(specs[0], "swarm.lost-volume", "new");
    build_label(specs[0], "swarm.drain-volume", "move");
    build_constraint(specs[1], "node.hostname==n0");
    for (size_t i = 0; i < SW_ARRAY_LEN(specs); i++) {
        services[i] = deploy_on_first_node(f, specs[i]);
        tasks[i] = model_in_slot(&f->m, services[i], 1);
    }
    model_reboot_plan(&f->m, first_node(f), TIMEOUT);
    (void)run_for(f, services[0], 3);
    model_reboot_stop(&f->m, first_node(f));
    model_node_state(&f->m, first_node(f), NODE_STATE(DOWN));
    (void)run_for(f, services[0], 800);
    model_reboot_return(&f->m, first_node(f));
    (void)run_for(f, services[0], 3);
    for (size_t i = 0; i < SW_ARRAY_LEN(specs); i++) {
        assert_int_equal(view_service(f->m.view, services[i])->n_tasks, 1);
        assert_int_equal(model_in_slot(&f->m, services[i], 1), tasks[i]);
    }
}

static void node_that_does_not_return_loses_its_record_and_its_tasks(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = with_mount("app", SWARM__V1__MOUNT__TYPE__VOLUME, "data", NULL);
    uint64_t app;

    build_label(s, "swarm.lost-volume", "new");
    app = deploy_on_first_node(f, s);
    model_reboot_plan(&f->m, first_node(f), MODEL_S(60));
    (void)run_for(f, app, 3);
    model_reboot_stop(&f->m, first_node(f));
    model_node_state(&f->m, first_node(f), NODE_STATE(DOWN));
    (void)run_for(f, app, 70);
    assert_null(record(f));
    assert_int_equal(running(f, app), 1);
    assert_int_equal(on_first_node(f, app), 0);
}

static void node_that_does_not_shut_down_loses_its_record(void **state)
{
    struct fixture *f = *state;

    model_reboot_plan(&f->m, first_node(f), TIMEOUT);
    model_settle(&f->m);
    model_advance(&f->m, MODEL_S(1));
    model_reboot_stop(&f->m, first_node(f));
    model_settle(&f->m);
    model_advance(&f->m, MODEL_S(119));
    assert_non_null(record(f));
    model_advance(&f->m, MODEL_S(2));
    assert_null(record(f));
}

static void task_keeps_running_if_its_replacements_fail(void **state)
{
    struct fixture *f = *state;
    uint64_t web = deploy_on_first_node(f, build_service("web", 1));
    uint64_t old = model_in_slot(&f->m, web, 1);
    unsigned failures = 0;

    model_reboot_plan(&f->m, first_node(f), TIMEOUT);
    for (int i = 0; i < 10; i++) {
        model_settle(&f->m);
        model_advance(&f->m, MODEL_S(1));
        if (model_in_slot(&f->m, web, 1) != old) {
            model_report(&f->m, model_in_slot(&f->m, web, 1), TASK_STATE(REJECTED));
            failures++;
        }
    }
    assert_int_equal(failures, 3);
    assert_int_equal(model_in_slot(&f->m, web, 1), old);
    assert_string_equal(record(f)->error, "task web.1 could not be started on another node");
    assert_int_equal(record(f)->stage, REBOOT_STAGE(PREPARING));
}

static void node_gets_no_new_task_until_it_has_returned(void **state)
{
    struct fixture *f = *state;
    uint64_t global = model_create(&f->m, VIEW_SERVICE, build_global("agent"));
    uint64_t web;

    model_run(&f->m);
    model_reboot_plan(&f->m, first_node(f), TIMEOUT);
    web = service(f, 4, 1, 0, 0, ORDER(STOP_FIRST));
    assert_int_equal(on_first_node(f, web), 0);
    assert_int_equal(running(f, global), 4);
    model_reboot_return(&f->m, first_node(f));
    model_scale(&f->m, web, 5);
    model_run(&f->m);
    assert_int_not_equal(on_first_node(f, web), 0);
}

static void update_that_a_failed_migration_has_paused_does_not_prevent_the_reboot(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("migrate", 1);
    uint64_t migrate, web;

    build_restart(s, CONDITION(NONE), 0, 0, 0);
    migrate = deploy_on_first_node(f, s);
    web = deploy_on_first_node(f, build_service("web", 1));
    set_other_nodes(f, AVAILABILITY(PAUSE));
    s = model_edit(&f->m, web);
    build_image(s, "web:2");
    build_label(s, "swarm.depends-on", "migrate:completed");
    build_update(s, 1, 0, MODEL_S(1))->failure_action = ACTION(PAUSE);
    model_update(&f->m, s);
    model_run(&f->m);
    model_report(&f->m, model_in_slot(&f->m, migrate, 1), TASK_STATE(FAILED));
    set_other_nodes(f, AVAILABILITY(ACTIVE));
    model_run(&f->m);
    assert_int_equal(update_state(f, web), UPDATE(PAUSED));
    assert_int_equal(on_first_node(f, web), 2);

    model_reboot_plan(&f->m, first_node(f), TIMEOUT);
    assert_int_equal(run_for(f, web, 20).fewest, 1);
    assert_int_equal(record(f)->stage, REBOOT_STAGE(PREPARED));
}

#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(stateless_tasks_move_start_first_and_one_at_a_time),
        T(task_that_writes_to_a_file_server_moves_stop_first),
        T(task_with_an_unwritten_folder_moves_stop_first),
        T(task_that_first_writes_while_it_stops_returns_with_its_node),
        T(tasks_that_cannot_move_return_with_their_node),
        T(node_that_does_not_return_loses_its_record_and_its_tasks),
        T(node_that_does_not_shut_down_loses_its_record),
        T(task_keeps_running_if_its_replacements_fail),
        T(node_gets_no_new_task_until_it_has_returned),
        T(update_that_a_failed_migration_has_paused_does_not_prevent_the_reboot),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
