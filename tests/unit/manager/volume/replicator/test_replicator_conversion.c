/* SPDX-License-Identifier: Apache-2.0
 * test_replicator_conversion.c - conversions that fail while no client waits for them. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "manager/control/replicated/volume.h"
#include "manager/problems/resources.h"
#include "manager/volume/replicated/conversion.h"
#include "tests/unit/manager/volume/replicator/fixture.h"

static uint64_t deploy(bool replicated)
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
    uint64_t db = deploy(false);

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
    uint64_t db = deploy(true);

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
    uint64_t db = deploy(false);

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
    uint64_t db = deploy(false);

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
    uint64_t db = deploy(true);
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
        TEST(failing_conversion_to_replicated_is_canceled),
        TEST(failing_conversion_to_local_is_canceled_and_can_be_repeated),
        TEST(conversion_is_canceled_if_its_node_cannot_hold_a_copy),
        TEST(conversion_outlasts_a_short_failure),
        TEST(failing_restore_is_not_canceled),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
