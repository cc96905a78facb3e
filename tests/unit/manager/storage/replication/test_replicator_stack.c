/* SPDX-License-Identifier: Apache-2.0
 * test_replicator_stack.c - what the leader converts for a stack with "--replicate", and when. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "common/rules/label.h"
#include "manager/api/control/replicated/mounts.h"
#include "manager/api/control/replicated/volume.h"
#include "manager/api/stack/conversions.h"
#include "manager/api/stack/replicate.h"
#include "proto/pb.h"
#include "tests/unit/manager/storage/replication/fixture.h"

static struct api api;

static const Swarm__V1__Stack *stack(void)
{
    return stack_find(w.m.view, "shop");
}

static void set(Swarm__V1__Stack__Replication setting, Swarm__V1__StackAttempt__Phase phase)
{
    Swarm__V1__StackAttempt attempt = SWARM__V1__STACK_ATTEMPT__INIT;
    Swarm__V1__Stack s = SWARM__V1__STACK__INIT;
    struct txn *x = model_begin(&w.m);

    api = (struct api){ .view = w.m.view, .o.replicator = w.replicator };
    replicator_set_converter(w.replicator, control_convert_services);
    attempt.phase = phase;
    s.attempt = &attempt;
    s.replication = setting;
    resource_put(x, w.m.view, RESOURCE_STACK, "shop", &s);
    model_commit(&w.m, x);
}

static void run(unsigned seconds)
{
    for (unsigned i = 0; i < seconds; i++) {
        struct stack_step x = { .view = w.m.view,
                                .name = "shop",
                                .stack = pb_clone(stack()),
                                .txn = model_begin(&w.m),
                                .now_ns = w.m.now_ns };

        (void)stack_replicate_step(&api, &x);
        resource_put(x.txn, w.m.view, RESOURCE_STACK, "shop", x.stack);
        model_commit(&w.m, x.txn);
        pb_free(x.stack);
        world_run(&w, 1);
    }
}

static Swarm__V1__Service *of_shop(Swarm__V1__Service *s, const char *volume)
{
    Swarm__V1__Mount *m = add_mount(s, volume, false);

    build_label(s, SW_LABEL_STACK, "shop");
    if (volume[0] == '\0')
        pb_set_string(&m->target, "/queue");
    else
        pb_add(&m->n_volume_labels, &m->volume_labels,
               pb_clone(s->spec->annotations->labels[s->spec->annotations->n_labels - 1]));
    return s;
}

/* Lets n0 list these volumes with data. */
static void list(const char *const *names, size_t n)
{
    struct txn *x = model_begin(&w.m);
    Swarm__V1__NodeDescription *d =
        txn_edit_node(x, view_node(w.m.view, w.nodes[0].key))->description;

    for (size_t i = 0; i < n; i++) {
        Swarm__V1__NodeVolume *v = pb_new(&swarm__v1__node_volume__descriptor);

        pb_set_string(&v->name, names[i]);
        v->content = SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA;
        pb_add(&d->n_volumes, &d->volumes, v);
    }
    model_commit(&w.m, x);
}

static void set_started(uint64_t service, bool listens)
{
    Swarm__V1__TaskStatus *status = pb_clone(task(service)->status);
    struct txn *x = model_begin(&w.m);

    status->running_ns = (uint64_t)sw_now_ns();
    if (listens) {
        status->listening = sw_calloc(1, sizeof(uint32_t));
        status->listening[status->n_listening++] = 5432;
    }
    txn_task_status(x, task(service)->meta->key, status);
    model_commit(&w.m, x);
}

static uint64_t deploy_local_db(void)
{
    uint64_t db;

    list((const char *[]){ "data" }, 1);
    db = deploy(of_shop(build_service("db", 1), "data"));
    assert_int_equal(runs_on(db), 0);
    set_started(db, true);
    set(STACK_REPLICATION(ON), STACK_PHASE(DONE));
    return db;
}

static const Swarm__V1__ServiceSpec *spec(uint64_t service)
{
    return view_service(w.m.view, service)->s->spec;
}

static void assert_delay(const char *text)
{
    SW_CLEANUP(conversions_fini) struct conversions p = { 0 };

    run(5);
    assert_null(record("data"));
    conversions_plan_stored(&p, &api, "shop");
    assert_non_null(conversions_delay(&p, p.v[0]));
    assert_contains(conversions_delay(&p, p.v[0]), text);
}

static void
named_and_slot_volumes_are_converted_in_one_stop_and_the_stack_is_unmodified(void **state)
{
    uint64_t db, fingerprint;
    Swarm__V1__ServiceSpec *given;

    (void)state;
    list((const char *[]){ "data", "db.queue.1" }, 2);
    db = deploy(of_shop(of_shop(build_service("db", 1), "data"), ""));
    given = pb_clone(spec(db));
    fingerprint = stack_fingerprint(given, false);
    set_started(db, true);
    set(STACK_REPLICATION(ON), STACK_PHASE(VERIFYING));
    run(5);
    assert_null(record("data"));
    set(STACK_REPLICATION(ON), STACK_PHASE(DONE));
    run(15);
    assert_volume("data", "protected n0 n1");
    assert_volume("db.queue.1", "protected n0 n1");
    assert_int_equal(runs_on(db), 0);
    assert_int_equal(view_service(w.m.view, db)->n_tasks, 2);
    assert_int_equal(stack_fingerprint(spec(db), false), fingerprint);
    /* As in a rollback. */
    replicated_mounts_resolve(w.m.view, given, NULL, NULL);
    assert_true(pb_equal(given, spec(db)));
    pb_free(given);
}

static void database_is_not_stopped_before_it_listens(void **state)
{
    uint64_t db;

    (void)state;
    list((const char *[]){ "data" }, 1);
    db = deploy(of_shop(build_service("db", 1), "data"));
    set_started(db, false);
    set(STACK_REPLICATION(ON), STACK_PHASE(DONE));
    assert_delay("until service db listens");
    set_started(db, true);
    run(10);
    assert_volume("data", "protected n0 n1");
}

static void slot_volumes_wait_until_each_replica_has_written(void **state)
{
    Swarm__V1__Service *s = of_shop(build_service("db", 2), "");
    uint64_t db;

    (void)state;
    build_constraint(s, "node.hostname!=n2");
    list((const char *[]){ "db.queue.1" }, 1);
    db = deploy(s);
    set_started(db, true);
    set(STACK_REPLICATION(ON), STACK_PHASE(DONE));
    assert_delay("has not written to db.queue.2");
    assert_null(record("db.queue.1"));
}

static void run_of_a_job_is_awaited_and_not_repeated(void **state)
{
    uint64_t job;

    (void)state;
    (void)deploy_local_db();
    job = deploy(of_shop(build_job("dump", 1, 1), "data"));
    assert_delay("the run of dump");
    model_report(&w.m, model_in_slot(&w.m, job, 0), TASK_STATE(COMPLETE));
    run(10);
    assert_volume("data", "protected n0 n1");
    assert_int_equal(view_service(w.m.view, job)->n_tasks, 1);
}

static void nothing_stops_without_a_second_node_or_for_a_shared_volume(void **state)
{
    Swarm__V1__Service *other = build_service("other", 0);
    const uint64_t db = deploy_local_db();

    (void)state;
    w.nodes[1].unsupported = "install drbd-utils";
    w.nodes[2].free_bytes = 16 << 20;
    assert_delay("fewer than two nodes can hold a copy\n  n1: install drbd-utils\n"
                 "  n2 has 16 MiB of free disk space, and needs 64 MiB");
    w.nodes[1].unsupported = NULL;
    (void)add_mount(other, "data", false);
    (void)deploy(other);
    assert_delay("service other of another stack");
    assert_int_equal(view_service(w.m.view, db)->n_tasks, 1);
}

static void failed_conversion_is_not_repeated_after_its_problem_has_ended(void **state)
{
    const uint64_t db = deploy_local_db();
    uint64_t restarted;

    (void)state;
    w.nodes[0].copy_error = "No space left on device";
    run(90);
    assert_contains(stack()->replication_error, "volume data: the conversion was canceled");
    assert_int_equal(runs_on(db), 0);
    restarted = task(db)->meta->key;
    set_started(db, true);
    run(3700);
    assert_null(record("data"));
    assert_int_equal(task(db)->meta->key, restarted);
}

static void undoing_leaves_a_volume_whose_mount_names_the_driver(void **state)
{
    Swarm__V1__Service *named = service_with("named", "stated");
    const uint64_t db = deploy_local_db();

    (void)state;
    build_label(named, SW_LABEL_STACK, "shop");
    (void)deploy(named);
    run(10);
    world_list_local(&w, 0, NULL);
    set_started(db, true);
    set(STACK_REPLICATION(UNDOING), STACK_PHASE(DONE));
    run(5);
    assert_int_not_equal(record("data")->to_local, 0);
    world_list_local(&w, 0, "data");
    run(10);
    assert_null(record("data"));
    assert_int_equal(record("stated")->to_local, 0);
    assert_int_equal(runs_on(db), 0);
    assert_int_equal(stack()->replication, STACK_REPLICATION(OFF));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(named_and_slot_volumes_are_converted_in_one_stop_and_the_stack_is_unmodified),
        TEST(database_is_not_stopped_before_it_listens),
        TEST(slot_volumes_wait_until_each_replica_has_written),
        TEST(run_of_a_job_is_awaited_and_not_repeated),
        TEST(nothing_stops_without_a_second_node_or_for_a_shared_volume),
        TEST(failed_conversion_is_not_repeated_after_its_problem_has_ended),
        TEST(undoing_leaves_a_volume_whose_mount_names_the_driver),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
