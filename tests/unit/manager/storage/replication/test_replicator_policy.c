/* SPDX-License-Identifier: Apache-2.0
 * test_replicator_policy.c - what decides the nodes of a volume, and what users are told about it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "manager/api/control/replicated/mounts.h"
#include "proto/pb.h"
#include "tests/unit/manager/storage/replication/fixture.h"

static void set_option(Swarm__V1__Service *s, const char *key, const char *value)
{
    Swarm__V1__Mount *m = s->spec->task->container->mounts[0];
    Swarm__V1__Label *option = pb_new(&swarm__v1__label__descriptor);

    pb_set_string(&option->key, key);
    pb_set_string(&option->value, value);
    pb_add(&m->n_volume_driver_opts, &m->volume_driver_opts, option);
}

static void task_names_the_invalid_option_of_its_mount(void **state)
{
    Swarm__V1__Service *s = service_with("db", "data");

    (void)state;
    set_option(s, "copies", "3");
    replicated_mounts_resolve(w.m.view, s->spec, NULL, NULL);
    assert_string_equal(task(deploy(s))->status->err,
                        "waiting for replicated volume data: invalid option \"copies\": a "
                        "replicated volume has only \"size\"");
}

/* ---- jobs ---- */

/* @constraint may be NULL. */
static Swarm__V1__Service *job_with(const char *volume, const char *constraint)
{
    Swarm__V1__Service *s = build_job("dump", 1, 1);

    (void)add_mount(s, volume, true);
    if (constraint != NULL)
        build_constraint(s, constraint);
    return s;
}

static const Swarm__V1__Task *task_of_job(uint64_t job)
{
    return sw_list_entry(view_service(w.m.view, job)->tasks.prev, struct view_task, of_service)->t;
}

/* Return: all warnings for @s, in a static buffer. */
static const char *warnings_for(Swarm__V1__Service *s)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };
    static char text[2000];

    replicated_mounts_resolve(w.m.view, s->spec, NULL, &warnings);
    text[0] = '\0';
    for (size_t i = 0, at = 0; i < warnings.n; i++)
        at += snprintf(text + at, sizeof(text) - at, "%s\n", warnings.v[i]);
    return text;
}

static void assert_job_leaves_the_service_alone(const char *constraint)
{
    uint64_t db = deploy(service_with("db", "data"));
    uint64_t first = task(db)->meta->key;
    uint64_t epoch = record("data")->config->epoch;
    Swarm__V1__Service *s = job_with("data", constraint);
    uint64_t job;

    assert_contains(warnings_for(s), "stays with its service on n0, which the job's constraints");
    job = deploy(s);
    world_run(&w, 700);
    assert_int_equal(record("data")->config->epoch, epoch);
    assert_int_equal(task(db)->meta->key, first);
    assert_string_equal(
        task_of_job(job)->status->err,
        "its replicated volume is on n0, which is ruled out by the service's placement");
}

static void job_that_is_pinned_to_the_standby_moves_nothing(void **state)
{
    (void)state;
    assert_job_leaves_the_service_alone("node.hostname == n1");
}

static void job_that_is_pinned_to_a_third_node_replaces_no_standby(void **state)
{
    (void)state;
    assert_job_leaves_the_service_alone("node.hostname == n2");
}

static void job_that_is_pinned_to_the_primary_does_not_prevent_a_drain(void **state)
{
    uint64_t db = deploy(service_with("db", "data"));
    Swarm__V1__Service *s = job_with("data", "node.hostname == n0");

    (void)state;
    assert_null(strstr(warnings_for(s), "stays with"));
    model_report(&w.m, task_of_job(deploy(s))->meta->key, TASK_STATE(COMPLETE));
    model_node_availability(&w.m, w.nodes[0].key, DRAIN);
    world_run(&w, 10);
    assert_int_equal(runs_on(db), 1);
}

static void job_without_room_does_not_move_the_volume_of_a_stopped_service(void **state)
{
    Swarm__V1__Service *large = build_service("large", 1);
    Swarm__V1__Service *db = service_with("db", "data");
    Swarm__V1__Service *s = job_with("data", NULL);
    uint64_t job;

    (void)state;
    db = model_edit(&w.m, deploy(db));
    db->spec->replicated->replicas = 0;
    model_update(&w.m, db);
    build_reserve(large, 3000000000, 0);
    build_constraint(large, "node.hostname == n0");
    (void)deploy(large);
    build_reserve(s, 3000000000, 0);
    job = deploy(s);
    world_run(&w, 60);
    assert_string_equal(summary("data"), "protected n0 n1");
    assert_contains(task_of_job(job)->status->err, "insufficient resources");
}

static void volume_that_only_a_job_uses_follows_its_constraints(void **state)
{
    Swarm__V1__Service *s = job_with("data", "node.hostname == n1");

    (void)state;
    assert_int_equal(request(REPLICATOR_CREATE, "data", -1, 0), 0);
    world_run(&w, 10);
    assert_null(strstr(warnings_for(s), "stays with"));
    assert_int_equal(task_of_job(deploy(s))->node, w.nodes[1].key);
}

static void own_volume_of_a_job_follows_that_of_the_service(void **state)
{
    Swarm__V1__Service *s = job_with("archive", NULL);
    uint64_t db, first;

    (void)state;
    assert_int_equal(request(REPLICATOR_CREATE, "archive", -1, 0), 0);
    world_run(&w, 10);
    db = deploy(service_with("db", "data"));
    first = task(db)->meta->key;
    assert_int_not_equal(record("archive")->config->primary, task(db)->node);
    (void)add_mount(s, "data", true);
    assert_int_equal(task_of_job(deploy(s))->node, record("data")->config->primary);
    assert_int_equal(task(db)->meta->key, first);
}

static void job_does_not_bring_two_services_together(void **state)
{
    uint64_t db = deploy(service_with("db", "data"));
    uint64_t queue = deploy(service_with("queue", "messages"));
    Swarm__V1__Service *s = job_with("data", NULL);
    int node = runs_on(queue);
    uint64_t job;

    (void)state;
    (void)add_mount(s, "messages", true);
    assert_contains(warnings_for(s), "lacks the job's other volumes");
    job = deploy(s);
    world_run(&w, 60);
    assert_int_equal(runs_on(db), 0);
    assert_int_equal(runs_on(queue), node);
    assert_contains(task_of_job(job)->status->err, "swarm volume move");
    assert_int_equal(request(REPLICATOR_MOVE, "messages", 0, 0), 0);
    world_run(&w, 20);
    assert_int_equal(task_of_job(job)->node, w.nodes[0].key);
}

static void new_volume_prefers_a_primary_that_its_job_allows(void **state)
{
    uint64_t db = model_create(&w.m, VIEW_SERVICE, service_with("db", "data"));

    (void)state;
    (void)deploy(job_with("data", "node.hostname == n2"));
    assert_int_equal(runs_on(db), 2);
    assert_true(replicated_volume_is_paired(record("data")));
}

/* ---- disk space ---- */

/* Nodes report only once there is a volume. This one is on n0 and n1. */
static void set_free_gib(uint64_t n0, uint64_t n1, uint64_t n2)
{
    assert_int_equal(request(REPLICATOR_CREATE, "first", -1, GIB), 0);
    world_run(&w, 10);
    w.nodes[0].free_bytes = n0 * GIB;
    w.nodes[1].free_bytes = n1 * GIB;
    w.nodes[2].free_bytes = n2 * GIB;
    world_run(&w, 1);
}

/* Return: the number of warnings. request_err.msg gets the first one. */
static size_t warn(enum replicator_action action, const char *name, uint64_t size)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Annotations *a = pb_new(&swarm__v1__annotations__descriptor);
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };
    const struct replicator_request q = { .action = action, .volume = a, .size_bytes = size };

    pb_set_string(&a->name, name);
    replicator_request_warn(w.replicator, &q, &warnings);
    (void)snprintf(request_err.msg, sizeof(request_err.msg), "%s",
                   warnings.n > 0 ? warnings.v[0] : "");
    return warnings.n;
}

static void nodes_that_keep_a_reserve_are_preferred_to_one_with_fewer_copies(void **state)
{
    (void)state;
    set_free_gib(100, 100, 52);
    assert_int_equal(warn(REPLICATOR_CREATE, "data", 50 * GIB), 0);
    assert_int_equal(request(REPLICATOR_CREATE, "data", -1, 50 * GIB), 0);
    world_run(&w, 10);
    assert_string_equal(summary("data"), "protected n1 n0");
}

static void volume_that_takes_the_whole_disk_is_created_with_a_warning(void **state)
{
    (void)state;
    set_free_gib(100, 10, 5);
    assert_int_equal(warn(REPLICATOR_CREATE, "data", 10 * GIB - (3 << 20)), 1);
    assert_contains(request_err.msg, "volume data leaves only 3 MiB of free disk space on n1");
    assert_int_equal(request(REPLICATOR_CREATE, "data", -1, 10 * GIB - (3 << 20)), 0);
    world_run(&w, 10);
    assert_string_equal(summary("data"), "protected n0 n1");
}

static void resize_and_conversion_warn_of_the_nodes_that_they_must_use(void **state)
{
    (void)state;
    set_free_gib(100, 10, 100);
    assert_int_equal(warn(REPLICATOR_RESIZE, "first", 5 * GIB), 0);
    assert_int_equal(warn(REPLICATOR_RESIZE, "first", 11 * GIB), 1);
    assert_contains(request_err.msg, "0 MiB of free disk space on n1");
    assert_int_equal(warn(REPLICATOR_CREATE, "data", 0), 0);
    world_list_local(&w, 1, "data");
    assert_int_equal(warn(REPLICATOR_FROM_LOCAL, "data", 0), 0);
    assert_int_equal(warn(REPLICATOR_FROM_LOCAL, "data", 10 * GIB), 1);
    assert_contains(request_err.msg, "on n1");
}

static void service_is_warned_of_the_nodes_that_its_constraints_allow(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = service_with("db", "data");
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };

    (void)state;
    set_free_gib(100, 21, 100);
    set_option(s, "size", "20G");
    replicated_mounts_warn_reserve(w.m.view, w.replicator, s->spec, &warnings);
    assert_int_equal(warnings.n, 0);
    build_constraint(s, "node.hostname != n2");
    replicated_mounts_warn_reserve(w.m.view, w.replicator, s->spec, &warnings);
    assert_int_equal(warnings.n, 1);
    assert_contains(warnings.v[0], "1024 MiB of free disk space on n1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(task_names_the_invalid_option_of_its_mount),
        TEST(job_that_is_pinned_to_the_standby_moves_nothing),
        TEST(job_that_is_pinned_to_a_third_node_replaces_no_standby),
        TEST(job_that_is_pinned_to_the_primary_does_not_prevent_a_drain),
        TEST(job_without_room_does_not_move_the_volume_of_a_stopped_service),
        TEST(volume_that_only_a_job_uses_follows_its_constraints),
        TEST(own_volume_of_a_job_follows_that_of_the_service),
        TEST(job_does_not_bring_two_services_together),
        TEST(new_volume_prefers_a_primary_that_its_job_allows),
        TEST(nodes_that_keep_a_reserve_are_preferred_to_one_with_fewer_copies),
        TEST(volume_that_takes_the_whole_disk_is_created_with_a_warning),
        TEST(resize_and_conversion_warn_of_the_nodes_that_they_must_use),
        TEST(service_is_warned_of_the_nodes_that_its_constraints_allow),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
