/* SPDX-License-Identifier: Apache-2.0
 * The task of "service run", from its creation to its removal. */
#include "tests/unit/manager/service/orchestrator/updates.h"

#include "manager/view/job/one_off.h"

static uint64_t run_command(struct fixture *f, uint64_t service)
{
    SW_CLEANUP(one_off_request_fini)
    struct one_off_request r = { .user = sw_strdup(""), .dir = sw_strdup("") };
    struct txn *x = model_begin(&f->m);
    char id[SW_ID_CHARS + 1];
    struct sw_err err;

    sw_strs_add(&r.args, "repair");
    assert_int_equal(one_off_create(x, f->m.view, view_service(f->m.view, service), &r, id, &err),
                     0);
    model_commit(&f->m, x);
    model_run(&f->m);
    return view_by_id(f->m.view, VIEW_TASK, id)->key;
}

static uint64_t create(struct fixture *f, Swarm__V1__Service *s)
{
    const uint64_t key = model_create(&f->m, VIEW_SERVICE, s);

    model_run(&f->m);
    return key;
}

static uint64_t node_of(struct fixture *f, uint64_t service)
{
    return model_task(&f->m, model_in_slot(&f->m, service, 1))->node;
}

static Swarm__V1__Service *with_volume(Swarm__V1__Service *s)
{
    Swarm__V1__ContainerSpec *c = s->spec->task->container;

    pb_add(&c->n_mounts, &c->mounts, pb_new(&swarm__v1__mount__descriptor));
    c->mounts[0]->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    pb_set_string(&c->mounts[0]->source, "rows");
    pb_set_string(&c->mounts[0]->target, "/data");
    return s;
}

static void it_runs_beside_a_replica_that_fills_its_node_and_is_removed_at_its_end(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = with_volume(build_service("db", 1));
    uint64_t db, task;

    build_reserve(s, 8 * CPU, 7 * GIB);
    build_publish(s, 5432, 5432, true);
    db = create(f, s);
    task = run_command(f, db);
    assert_int_equal(model_task(&f->m, task)->node, node_of(f, db));
    assert_int_equal(model_task(&f->m, task)->n_ports, 0);
    assert_int_equal(model_task(&f->m, task)->volume->n_claims, 1);
    assert_int_equal(view_service(f->m.view, db)->n_tasks, 1);
    model_new_leader(&f->m);
    model_advance(&f->m, MODEL_S(600));
    assert_int_equal(model_task(&f->m, task)->desired, TASK_STATE(RUNNING));
    model_report(&f->m, task, TASK_STATE(COMPLETE));
    model_settle(&f->m);
    assert_null(model_task(&f->m, task));
    assert_int_equal(running(f, db), 1);
}

static void it_never_starts_without_the_data(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = with_volume(build_service("db", 1));
    uint64_t db, task, home;

    build_label(s, "swarm.lost-volume", "0s");
    db = create(f, s);
    home = node_of(f, db);
    model_scale(&f->m, db, 0);
    model_run(&f->m);
    model_node_state(&f->m, home, NODE_STATE(DOWN));
    task = run_command(f, db);
    assert_int_equal(status_state(model_task(&f->m, task)), TASK_STATE(REJECTED));
    assert_non_null(strstr(model_task(&f->m, task)->status->err, "which is down"));
    model_advance(&f->m, MODEL_S(12));
    assert_null(model_task(&f->m, task));
}

static void it_ends_with_its_service_and_is_not_replaced_with_its_node(void **state)
{
    struct fixture *f = *state;
    const uint64_t web = create(f, build_service("web", 1));
    const uint64_t lost = run_command(f, web);
    uint64_t task;

    model_node_state(&f->m, model_task(&f->m, lost)->node, NODE_STATE(DOWN));
    model_run(&f->m);
    assert_int_equal(model_task(&f->m, lost)->desired, TASK_STATE(REMOVE));
    task = run_command(f, web);
    assert_int_equal(status_state(model_task(&f->m, task)), TASK_STATE(RUNNING));
    model_delete(&f->m, web);
    model_advance(&f->m, MODEL_S(2));
    model_run(&f->m);
    assert_null(model_task(&f->m, task));
}

static int try_command(struct fixture *f, uint64_t service, uint64_t slot)
{
    SW_CLEANUP(one_off_request_fini)
    struct one_off_request r = { .slot = slot, .user = sw_strdup(""), .dir = sw_strdup("") };
    struct txn *x = model_begin(&f->m);
    char id[SW_ID_CHARS + 1];
    struct sw_err err;
    const int result = one_off_create(x, f->m.view, view_service(f->m.view, service), &r, id, &err);

    txn_free(x);
    return result;
}

static void it_is_refused_until_the_run_of_an_exclusive_job_has_ended(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_job("import", 1, 2);
    uint64_t job;

    s->spec->task->container->exclusive_lease_ns = MODEL_S(10);
    job = create(f, s);
    model_report(&f->m, model_in_slot(&f->m, job, 0), TASK_STATE(COMPLETE));
    assert_int_equal(model_in_slot(&f->m, job, 1), 0);
    assert_int_equal(try_command(f, job, 0), SW_E_CONFLICT);
    model_settle(&f->m);
    assert_int_equal(try_command(f, job, 0), SW_E_CONFLICT);
    model_report(&f->m, model_in_slot(&f->m, job, 1), TASK_STATE(RUNNING));
    assert_int_equal(try_command(f, job, 0), SW_E_CONFLICT);
    model_report(&f->m, model_in_slot(&f->m, job, 1), TASK_STATE(COMPLETE));
    assert_int_equal(try_command(f, job, 0), 0);
    assert_int_equal(try_command(f, job, 1), SW_E_CONFLICT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(it_runs_beside_a_replica_that_fills_its_node_and_is_removed_at_its_end),
        T(it_is_refused_until_the_run_of_an_exclusive_job_has_ended),
        T(it_never_starts_without_the_data),
        T(it_ends_with_its_service_and_is_not_replaced_with_its_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
