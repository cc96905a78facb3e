/* SPDX-License-Identifier: Apache-2.0
 * test_replicator_placement.c - which mounts get a replicated volume, on which nodes, and for how long. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/rules/task_status.h"
#include "manager/api/control/replicated/mounts.h"
#include "proto/pb.h"
#include "tests/unit/manager/storage/replication/fixture.h"

static struct sw_err err;

static void protected_volume_causes_no_writes_even_after_an_election(void **state)
{
    uint64_t index;

    (void)state;
    (void)deploy_db();
    index = w.m.index;
    world_new_leader(&w);
    world_run(&w, 60);
    assert_int_equal(w.m.index, index);
}

static void standby_is_asked_for_the_image_that_runs(void **state)
{
    Swarm__V1__Service *s = model_edit(&w.m, deploy_db());

    (void)state;
    build_image(s, "db:2");
    model_update(&w.m, s);
    world_run(&w, 10);
    assert_int_equal(w.nodes[1].orders->images->n_images, 1);
    assert_string_equal(w.nodes[1].orders->images->images[0]->reference, "db:2");
    assert_null(w.nodes[2].orders->images);
}

static void copies_are_in_different_zones(void **state)
{
    (void)state;
    for (int n = 0; n < DRBD_NODES; n++)
        model_node_label(&w.m, w.nodes[n].key, "zone", n < 2 ? "a" : "b");
    (void)deploy(service_with("db", "data"));
    assert_volume("data", "protected n0 n2");
}

static void copies_follow_the_constraints_of_the_service(void **state)
{
    Swarm__V1__Service *s = service_with("db", "data");
    uint64_t db;

    (void)state;
    build_constraint(s, "node.hostname != n0");
    db = deploy(s);
    assert_volume("data", "protected n1 n2");
    s = model_edit(&w.m, db);
    pb_set_string(&s->spec->task->placement->constraints[0], "node.hostname != n1");
    model_update(&w.m, s);
    world_run(&w, 20);
    assert_volume("data", "protected n2 n0");
    assert_int_equal(runs_on(db), 2);
}

static void nodes_without_drbd_or_space_are_named(void **state)
{
    uint64_t db;

    (void)state;
    w.nodes[0].unsupported = w.nodes[1].unsupported = "install drbd-utils";
    w.nodes[2].free_bytes = 48 << 20;
    db = deploy(service_with("db", "data"));
    assert_string_equal(task(db)->status->err,
                        "waiting for replicated volume data: n0: install drbd-utils; n1: install "
                        "drbd-utils; n2 has less than 64 MiB of free disk space");
    w.nodes[2].unsupported = "install drbd-utils";
    world_run(&w, 5);
    assert_contains(task(db)->status->err, "data: no node can hold a copy: n0: install drbd-utils");
    assert_int_equal(task(db)->status->reason, SW_REASON_REPLICA_UNSUPPORTED);
    w.nodes[1].unsupported = NULL;
    world_run(&w, 5);
    assert_int_equal(runs_on(db), 1);
    assert_contains(record("data")->degraded, "it has no standby; n0: install drbd-utils");
    w.nodes[0].unsupported = NULL;
    world_run(&w, 5);
    assert_volume("data", "protected n1 n0");
}

static void volumes_of_slots_are_spread(void **state)
{
    Swarm__V1__Service *s = service_with("db", "data{{.Task.Slot}}");
    uint64_t db;

    (void)state;
    s->spec->replicated->replicas = 3;
    build_placement(s)->max_replicas = 1;
    db = deploy(s);
    assert_int_equal(model_count(&w.m, db, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 3);
}

static void volumes_that_one_task_mounts_are_brought_together(void **state)
{
    uint64_t db = deploy_db();
    uint64_t other = deploy(service_with("other", "logs"));
    Swarm__V1__Service *s = model_edit(&w.m, db);

    (void)state;
    assert_int_equal(runs_on(other), 2);
    (void)add_mount(s, "logs", true);
    model_update(&w.m, s);
    world_run(&w, 30);
    assert_volume("logs", "protected n0 n1");
    power(0, false, 3);
    assert_int_equal(runs_on(db), 1);
    assert_int_equal(runs_on(other), 1);
}

static void volume_outlives_its_service_until_it_is_removed(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    assert_int_equal(request(REPLICATOR_REMOVE, "data", -1, 0), SW_E_CONFLICT);
    model_delete(&w.m, db);
    power(1, false, 30);
    assert_true(has_files(0));
    assert_int_equal(request(REPLICATOR_REMOVE, "data", -1, 0), 0);
    world_run(&w, 5);
    assert_false(has_files(0));
    power(1, true, 5);
    assert_false(has_files(1));
    assert_null(replicator_orders(w.replicator, w.nodes[0].key));
}

/* Return: whether the first mount is replicated. err.msg gets the first warning. */
static bool resolves(Swarm__V1__Service *s, const Swarm__V1__Service *was)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };

    replicated_mounts_resolve(w.m.view, s->spec, was != NULL ? was->spec : NULL, &warnings);
    (void)snprintf(err.msg, sizeof(err.msg), "%s", warnings.n > 0 ? warnings.v[0] : "");
    return s->spec->task->container->mounts[0]->replicated;
}

static void service_of_an_earlier_release_keeps_its_plugin(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *was = service_with("db", "data");
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = pb_clone(was);

    (void)state;
    assert_true(resolves(s, was));
    was->spec->task->container->mounts[0]->replicated = false;
    assert_false(resolves(s, was));
    assert_contains(err.msg, "uses a plugin");
}

static Swarm__V1__Service *without_driver(const Swarm__V1__Service *was)
{
    Swarm__V1__Service *s = pb_clone(was);
    Swarm__V1__Mount *m = s->spec->task->container->mounts[0];

    pb_set_string(&m->volume_driver, "");
    while (m->n_volume_driver_opts > 0)
        pb_free(m->volume_driver_opts[--m->n_volume_driver_opts]);
    return s;
}

static void removing_the_driver_from_a_mount_gets_a_warning(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *was = service_with("db", "data");
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = without_driver(was);

    (void)state;
    w.nodes[0].unsupported = w.nodes[1].unsupported = w.nodes[2].unsupported = "install drbd-utils";
    (void)deploy(service_with("db", "data"));
    assert_true(resolves(s, was));
    assert_contains(err.msg, "no node has created it: remove the service");
    w.nodes[0].unsupported = NULL;
    world_run(&w, 5);
    assert_true(resolves(s, was));
    assert_contains(err.msg, "volume data stays replicated: run \"swarm volume convert");
    assert_true(resolves(s, s));
    assert_null(strstr(err.msg, "stays replicated"));
}

static void volume_that_was_created_after_the_backup_is_not_called_uncreated(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *was = service_with("db", "data");
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = without_driver(was);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *saved = NULL;

    (void)state;
    w.nodes[0].unsupported = w.nodes[1].unsupported = w.nodes[2].unsupported = "install drbd-utils";
    (void)deploy(service_with("db", "data"));
    saved = pb_clone(record("data"));
    w.nodes[0].unsupported = NULL;
    world_run(&w, 5);
    assert_true(has_files(0));
    world_restore(&w, "data", saved);
    assert_int_equal(record("data")->config->primary, 0);
    assert_true(resolves(s, was));
    assert_contains(err.msg, "volume data stays replicated: run \"swarm volume convert");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(protected_volume_causes_no_writes_even_after_an_election),
        TEST(standby_is_asked_for_the_image_that_runs),
        TEST(copies_are_in_different_zones),
        TEST(copies_follow_the_constraints_of_the_service),
        TEST(nodes_without_drbd_or_space_are_named),
        TEST(volumes_of_slots_are_spread),
        TEST(volumes_that_one_task_mounts_are_brought_together),
        TEST(volume_outlives_its_service_until_it_is_removed),
        TEST(service_of_an_earlier_release_keeps_its_plugin),
        TEST(removing_the_driver_from_a_mount_gets_a_warning),
        TEST(volume_that_was_created_after_the_backup_is_not_called_uncreated),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
