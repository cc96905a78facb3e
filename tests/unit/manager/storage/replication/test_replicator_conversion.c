/* SPDX-License-Identifier: Apache-2.0
 * test_replicator_conversion.c - conversions, also those that fail while no client waits for them. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "common/rules/task_status.h"
#include "manager/api/control/replicated/volume.h"
#include "manager/status/problems/resources.h"
#include "manager/volume/replicated/conversion.h"
#include "proto/pb.h"
#include "tests/unit/manager/storage/replication/fixture.h"

static struct sw_err err;

static void local_volume_is_converted_on_request_and_back(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db, first;

    (void)state;
    (void)add_mount(s, "data", false);
    world_list_local(&w, 2, "data");
    db = deploy(s);
    first = task(db)->meta->key;
    set_replicated(db, true);
    world_run(&w, 60);
    assert_null(record("data"));
    assert_contains(task(db)->status->err, "swarm volume convert data replicated");
    assert_int_equal(status_state(model_task(&w.m, first)), TASK_STATE(RUNNING));
    assert_int_equal(request(REPLICATOR_FROM_LOCAL, "data", -1, 0), 0);
    world_run(&w, 5);
    assert_int_equal(runs_on(db), 2);
    world_list_local(&w, 2, NULL);

    assert_int_equal(request(REPLICATOR_MOVE, "data", 0, 0), 0);
    world_run(&w, 10);
    assert_int_equal(request(REPLICATOR_TO_LOCAL, "data", -1, 0), 0);
    set_replicated(db, false);
    world_run(&w, 5);
    assert_contains(task(db)->status->err, "it is being converted");
    assert_int_equal(task(db)->status->reason, SW_REASON_REPLICA_PLANNED);
    world_list_local(&w, 0, "data");
    world_run(&w, 5);
    assert_null(record("data"));
    assert_string_equal(task(db)->status->err, "");
    assert_int_equal(runs_on(db), 0);
}

static void volume_does_not_become_local_on_a_drained_primary(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    world_power(&w, 2, false);
    power(1, false, 10);
    model_node_availability(&w.m, w.nodes[0].key, DRAIN);
    world_run(&w, 10);
    assert_int_equal(runs_on(db), 0);
    assert_int_equal(request(REPLICATOR_TO_LOCAL, "data", -1, 0), SW_E_PRECONDITION);
    assert_contains(request_err.msg, "n0, which is drained");
    world_repair(&w, 0);
    assert_int_equal(request(REPLICATOR_TO_LOCAL, "data", -1, 0), 0);
}

static void volume_is_not_removed_while_it_becomes_local(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    assert_int_equal(request(REPLICATOR_TO_LOCAL, "data", -1, 0), 0);
    set_replicated(db, false);
    world_run(&w, 5);
    assert_int_equal(request(REPLICATOR_REMOVE, "data", -1, 0), SW_E_CONFLICT);
    assert_contains(request_err.msg, "is being converted");
}

/* The service runs with a local volume on n2, and then gets the driver "replicated". */
static uint64_t deploy_db_that_awaits_conversion(void)
{
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db;

    (void)add_mount(s, "data", false);
    world_list_local(&w, 2, "data");
    db = deploy(s);
    set_replicated(db, true);
    world_run(&w, 5);
    return db;
}

static void lost_local_volume_is_replaced_by_an_empty_one_only_on_request(void **state)
{
    uint64_t db = deploy_db_that_awaits_conversion();

    (void)state;
    power(2, false, 5);
    model_node_remove(&w.m, w.nodes[2].key);
    world_run(&w, 60);
    assert_null(record("data"));
    assert_contains(task(db)->status->err, "its data was in a local volume on n2");
    assert_int_equal(request(REPLICATOR_CREATE, "data", -1, 0), 0);
    world_run(&w, 60);
    assert_int_equal(runs_on(db), 0);
}

static void conversion_changes_the_rollback_target_if_the_driver_was_named_first(void **state)
{
    uint64_t db = deploy_db_that_awaits_conversion();
    const Swarm__V1__Service *s = view_service(w.m.view, db)->s;
    struct txn *x = model_begin(&w.m);

    (void)state;
    assert_false(s->previous_spec->task->container->mounts[0]->replicated);
    assert_int_equal(control_convert_services(w.m.view, "data", true, x, &err), 0);
    model_commit(&w.m, x);
    s = view_service(w.m.view, db)->s;
    assert_true(s->previous_spec->task->container->mounts[0]->replicated);
    assert_int_equal(request(REPLICATOR_FROM_LOCAL, "data", -1, 0), 0);
    world_run(&w, 5);
    assert_int_equal(runs_on(db), 2);
}

/* ---- failures ---- */

static uint64_t deploy_with_converter(bool replicated)
{
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db;

    replicator_set_converter(w.replicator, control_convert_services);
    (void)add_mount(s, "data", replicated);
    world_list_local(&w, 0, replicated ? NULL : "data");
    db = model_create(&w.m, VIEW_SERVICE, s);
    world_run(&w, 5);
    assert_int_equal(runs_on(db), 0);
    return db;
}

static void convert(bool to_replicated)
{
    struct txn *x;

    assert_int_equal(
        request(to_replicated ? REPLICATOR_FROM_LOCAL : REPLICATOR_TO_LOCAL, "data", -1, 0), 0);
    x = model_begin(&w.m);
    assert_int_equal(control_convert_services(w.m.view, "data", to_replicated, x, &request_err), 0);
    model_commit(&w.m, x);
}

static bool mounts_replicated(uint64_t service)
{
    return view_service(w.m.view, service)->s->spec->task->container->mounts[0]->replicated;
}

static const char *failure(void)
{
    return replicated_conversion_failure(w.m.view, "data");
}

static void assert_only_problem(const char *kind)
{
    struct resource_problems *p = resource_problems_new(w.m.view);
    json_auto_t *list = NULL;
    int64_t due_ms;

    while (list == NULL)
        list = resource_problems_step(p, w.m.now_ns / MODEL_MS(1), &due_ms);
    resource_problems_free(p);
    assert_int_equal(json_array_size(list), 1);
    assert_string_equal(json_string_value(json_object_get(json_array_get(list, 0), "kind")), kind);
}

static void failing_conversion_to_replicated_is_canceled(void **state)
{
    uint64_t db = deploy_with_converter(false);

    (void)state;
    w.nodes[0].copy_error = "No space left on device";
    convert(true);
    world_run(&w, 20);
    assert_int_equal(runs_on(db), -1);
    world_run(&w, 25);
    assert_null(record("data"));
    assert_false(mounts_replicated(db));
    assert_int_equal(runs_on(db), 0);
    assert_string_equal(failure(), "the conversion was canceled, and the volume stays local: n0: "
                                   "No space left on device");
    assert_only_problem("unconverted");
    world_new_leader(&w);
    world_run(&w, 3600);
    assert_int_equal(replicated_volumes_count(w.m.view), 0);
}

static void failing_conversion_to_local_is_canceled_and_can_be_repeated(void **state)
{
    uint64_t db = deploy_with_converter(true);

    (void)state;
    w.nodes[0].copy_error = "Input/output error";
    convert(false);
    world_run(&w, 20);
    assert_int_equal(runs_on(db), -1);
    world_run(&w, 25);
    assert_string_equal(summary("data"), "protected n0 n1");
    assert_true(mounts_replicated(db));
    assert_int_equal(runs_on(db), 0);
    assert_non_null(strstr(failure(), "stays replicated: n0: Input/output error"));
    w.nodes[0].copy_error = NULL;
    convert(false);
    assert_string_equal(failure(), "");
    world_run(&w, 5);
    world_list_local(&w, 0, "data");
    world_run(&w, 5);
    assert_null(record("data"));
}

static void conversion_is_canceled_if_its_node_cannot_hold_a_copy(void **state)
{
    uint64_t db = deploy_with_converter(false);

    (void)state;
    w.nodes[0].unsupported = "install drbd-utils";
    convert(true);
    world_run(&w, 45);
    assert_null(record("data"));
    assert_int_equal(runs_on(db), 0);
    assert_non_null(strstr(failure(), "stays local: n0: install drbd-utils"));
}

static void conversion_outlasts_a_short_failure(void **state)
{
    uint64_t db = deploy_with_converter(false);

    (void)state;
    w.nodes[0].copy_error = "Device or resource busy";
    convert(true);
    world_run(&w, 20);
    w.nodes[0].copy_error = NULL;
    world_run(&w, 60);
    assert_string_equal(summary("data"), "protected n0 n1");
    assert_int_equal(runs_on(db), 0);
    assert_string_equal(failure(), "");
}

static void failing_restore_is_not_canceled(void **state)
{
    uint64_t db = deploy_with_converter(true);
    struct txn *x = model_begin(&w.m);

    (void)state;
    replicated_volume_rebuild(w.m.view, "data", x);
    model_commit(&w.m, x);
    w.nodes[2].unsupported = "install drbd-utils";
    world_power(&w, 0, false);
    world_power(&w, 1, false);
    world_list_local(&w, 2, "data");
    world_run(&w, 120);
    assert_true(record("data")->from_local);
    assert_true(mounts_replicated(db));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(local_volume_is_converted_on_request_and_back),
        TEST(volume_does_not_become_local_on_a_drained_primary),
        TEST(volume_is_not_removed_while_it_becomes_local),
        TEST(lost_local_volume_is_replaced_by_an_empty_one_only_on_request),
        TEST(conversion_changes_the_rollback_target_if_the_driver_was_named_first),
        TEST(failing_conversion_to_replicated_is_canceled),
        TEST(failing_conversion_to_local_is_canceled_and_can_be_repeated),
        TEST(conversion_is_canceled_if_its_node_cannot_hold_a_copy),
        TEST(conversion_outlasts_a_short_failure),
        TEST(failing_restore_is_not_canceled),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
