/* SPDX-License-Identifier: Apache-2.0
 * Tasks are scheduled on the node that has the data of their local volumes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "proto/pb.h"
#include "tests/sim/model.h"
#include "tests/unit/manager/volume/defaults.h"

#define GIB             (1ll << 30)
#define CPU             1000000000ll
#define AVAILABILITY(x) SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_##x

static struct model m;
static uint64_t n[3];

static int setup(void **state)
{
    (void)state;
    model_init(&m, 6);
    n[0] = model_node(&m, "n0", 4 * CPU, 8 * GIB);
    n[1] = model_node(&m, "n1", 4 * CPU, 8 * GIB);
    n[2] = model_node(&m, "n2", 4 * CPU, 8 * GIB);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    model_settle(&m);
    assert_true(model_is_quiet(&m));
    model_fini(&m);
    return 0;
}

static void run(void)
{
    model_run(&m);
    model_advance(&m, MODEL_S(6));
    model_run(&m);
}

static Swarm__V1__Service *with_volume(const char *name, uint64_t replicas, const char *volume)
{
    Swarm__V1__Service *s = build_service(name, replicas);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__Mount *mount = pb_new(&swarm__v1__mount__descriptor);

    mount->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    mount->source = sw_strdup(volume);
    assert_int_equal(pb_add(&c->n_mounts, &c->mounts, mount), 0);
    return s;
}

static Swarm__V1__Service *labeled(Swarm__V1__Service *s, const char *key, const char *value)
{
    Swarm__V1__Annotations *a = s->spec->annotations;
    Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);

    l->key = sw_strdup(key);
    l->value = sw_strdup(value);
    assert_int_equal(pb_add(&a->n_labels, &a->labels, l), 0);
    return s;
}

static uint64_t create(Swarm__V1__Service *s)
{
    uint64_t key = model_create(&m, VIEW_SERVICE, s);

    run();
    return key;
}

static void reports(uint64_t node, const char *volume, bool mounted)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(m.view, node))->description;
    Swarm__V1__NodeVolume *v = pb_new(&swarm__v1__node_volume__descriptor);

    v->name = sw_strdup(volume);
    v->mounted = mounted;
    assert_int_equal(pb_add(&d->n_volumes, &d->volumes, v), 0);
    model_commit(&m, x);
}

/* Loads n0, so that only a volume would make the scheduler choose it. */
static uint64_t crowd_n0(int64_t cpus_each)
{
    Swarm__V1__Service *s = build_service("crowd", 4);

    build_constraint(s, "node.hostname==n0");
    build_reserve(s, cpus_each, 0);
    return create(s);
}

static const Swarm__V1__Task *task(uint64_t service, uint64_t slot)
{
    return model_task(&m, model_in_slot(&m, service, slot));
}

static void scale(uint64_t service, uint64_t replicas)
{
    model_scale(&m, service, replicas);
    run();
}

static void task_returns_to_its_volume_after_a_failure_or_scaling_to_zero(void **state)
{
    uint64_t db = create(with_volume("db", 1, "data"));

    (void)state;
    crowd_n0(0);
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(FAILED));
    run();
    assert_string_equal(task(db, 1)->volume->note, "placed on n0, which has volume data");
    scale(db, 0);
    model_new_leader(&m);
    scale(db, 1);
    assert_int_equal(task(db, 1)->node, n[0]);
}

static void replicas_spread_and_each_keeps_its_node(void **state)
{
    uint64_t db = create(with_volume("db", 1, "data"));

    (void)state;
    reports(n[0], "data", false);
    scale(db, 3);
    scale(db, 0);
    crowd_n0(0);
    scale(db, 3);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(task(db, i + 1)->node, n[i]);
}

static void existing_volumes_are_found_by_slot(void **state)
{
    uint64_t db;

    (void)state;
    reports(n[2], "db-1", false);
    reports(n[2], "db-2", false);
    db = create(with_volume("db", 2, "{{.Service.Name}}-{{.Task.Slot}}"));
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_int_equal(task(db, 2)->node, n[2]);
}

static void newer_data_wins_after_a_failover(void **state)
{
    uint64_t db = create(with_volume("db", 1, "data"));

    (void)state;
    allow_leaving_data(&m);
    reports(n[0], "data", false);
    model_node_state(&m, n[0], NODE_STATE(DOWN));
    model_advance(&m, MODEL_S(600));
    run();
    assert_true(task(db, 1)->volume->left);
    assert_string_equal(task(db, 1)->volume->expected, "");
    assert_string_equal(task(db, 1)->volume->note,
                        "started with an empty volume data: its data is on n0, which is down");
    reports(n[1], "data", false);
    model_node_state(&m, n[0], NODE_STATE(READY));
    model_delete(&m, db);
    run();
    assert_int_equal(task(create(with_volume("db", 1, "data")), 1)->node, n[1]);
    assert_int_equal(task(create(with_volume("backup", 1, "data")), 1)->node, n[1]);
}

static void wait_label_holds_through_a_drain_and_a_removal(void **state)
{
    uint64_t db = create(labeled(with_volume("db", 1, "data"), "swarm.lost-volume", "Wait"));
    Swarm__V1__Service *s;

    (void)state;
    allow_leaving_data(&m);
    model_node_availability(&m, n[0], AVAILABILITY(DRAIN));
    run();
    assert_string_equal(
        task(db, 1)->status->err,
        "waiting for volume data: it is on n0, which is drained (swarm.lost-volume=wait)");
    model_node_remove(&m, n[0]);
    run();
    assert_string_equal(
        task(db, 1)->status->err,
        "waiting for volume data: it is on n0, which was removed (swarm.lost-volume=wait)");
    s = model_edit(&m, db);
    assert_int_equal(pb_set_string(&s->spec->annotations->labels[0]->value, "new"), 0);
    model_update(&m, s);
    run();
    assert_int_equal(task(db, 1)->status->state, TASK_STATE(RUNNING));
}

static void a_full_node_is_waited_for_and_an_update_fits_in_place(void **state)
{
    Swarm__V1__Service *s = with_volume("db", 1, "data");
    uint64_t db, crowd;

    (void)state;
    build_reserve(s, 3 * CPU, 0);
    db = create(s);
    s = model_edit(&m, db);
    build_image(s, "db:2");
    model_update(&m, s);
    run();
    assert_true(task(db, 1)->in_place);
    assert_int_equal(task(db, 1)->node, n[0]);
    scale(db, 0);
    crowd = crowd_n0(CPU);
    scale(db, 1);
    assert_string_equal(task(db, 1)->status->err,
                        "waiting for volume data: it is on n0, which has insufficient resources: "
                        "needs 3 CPU; at most 0 CPU free");
    scale(crowd, 0);
    assert_int_equal(task(db, 1)->node, n[0]);
}

static void constraint_does_not_override_the_wait_label(void **state)
{
    uint64_t db = create(labeled(with_volume("db", 1, "data"), "swarm.lost-volume", "wait"));
    Swarm__V1__Service *s = model_edit(&m, db);

    (void)state;
    allow_leaving_data(&m);
    build_constraint(s, "node.hostname==n2");
    model_update(&m, s);
    run();
    assert_int_equal(task(db, 1)->node, 0);
    assert_int_equal(model_count(&m, db, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 1);
}

static void max_replicas_separates_slots_that_shared_a_node(void **state)
{
    uint64_t db = create(with_volume("db", 4, "data"));
    uint64_t fourth = model_node(&m, "n3", 4 * CPU, 8 * GIB);
    Swarm__V1__Service *s;

    (void)state;
    allow_leaving_data(&m);
    scale(db, 0);
    s = model_edit(&m, db);
    build_placement(s)->max_replicas = 1;
    model_update(&m, s);
    scale(db, 4);
    assert_int_equal(task(db, 4)->node, fourth);
}

static void mounted_per_task_and_opted_out_volumes_have_no_affinity(void **state)
{
    uint64_t all[] = {
        create(with_volume("shared", 1, "nfs")),
        create(with_volume("scratch", 1, "of-{{.Task.ID}}")),
        create(labeled(with_volume("cache", 1, "cache"), "swarm.follow-volume", "false")),
    };

    (void)state;
    reports(n[0], "nfs", true);
    for (unsigned i = 0; i < 3; i++) {
        scale(all[i], 0);
        scale(all[i], 1);
        assert_true(task(all[i], 1)->volume == NULL || task(all[i], 1)->volume->note[0] == '\0');
    }
}

static void rejected_task_creates_no_affinity(void **state)
{
    uint64_t db = model_create(&m, VIEW_SERVICE, with_volume("db", 1, "data"));

    (void)state;
    model_settle(&m);
    reports(n[0], "data", false);
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(REJECTED));
    run();
    assert_int_not_equal(task(db, 1)->node, n[0]);
    assert_string_equal(task(db, 1)->volume->note, "");
}

static void record_is_deleted_when_service_and_data_are_gone(void **state)
{
    (void)state;
    reports(n[0], "data", false);
    model_delete(&m, create(with_volume("db", 1, "data")));
    run();
    assert_int_equal(view_count(m.view, VIEW_VOLUME), 1);
    model_node_remove(&m, n[0]);
    run();
    assert_int_equal(view_count(m.view, VIEW_VOLUME), 0);
}

#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)

/* The old task kept running while its node was unreachable. */
static void update_during_an_outage_stops_the_old_task_first(void **state)
{
    uint64_t db = create(labeled(with_volume("db", 1, "data"), "swarm.lost-volume", "wait"));
    uint64_t old = model_in_slot(&m, db, 1);
    uint64_t node = model_task(&m, old)->node;
    Swarm__V1__Service *s;
    uint64_t next;

    (void)state;
    model_node_state(&m, node, NODE_STATE(DOWN));
    model_settle(&m);
    s = model_edit(&m, db);
    build_image(s, "postgres:2");
    model_update(&m, s);
    model_advance(&m, MODEL_S(10));
    model_new_leader(&m);
    model_node_state(&m, node, NODE_STATE(READY));
    model_advance(&m, MODEL_S(10));
    next = model_in_slot(&m, db, 1);
    assert_int_not_equal(next, old);
    assert_int_equal(model_task(&m, next)->node, node);
    assert_int_equal(model_task(&m, next)->desired, TASK_STATE(READY));
    model_report(&m, next, TASK_STATE(READY));
    model_settle(&m);
    assert_int_equal(model_task(&m, old)->desired, TASK_STATE(SHUTDOWN));
    assert_int_equal(model_task(&m, next)->desired, TASK_STATE(READY));
    model_report(&m, old, TASK_STATE(SHUTDOWN));
    model_settle(&m);
    assert_int_equal(model_task(&m, next)->desired, TASK_STATE(RUNNING));
    run();
}

static void replacement_on_another_node_does_not_wait_for_an_unreachable_task(void **state)
{
    uint64_t db = create(labeled(with_volume("db", 1, "data"), "swarm.lost-volume", "new"));
    uint64_t node = model_task(&m, model_in_slot(&m, db, 1))->node;
    const Swarm__V1__Task *next;

    (void)state;
    model_node_state(&m, node, NODE_STATE(DOWN));
    model_settle(&m);
    next = model_task(&m, model_in_slot(&m, db, 1));
    assert_int_not_equal(next->node, node);
    assert_int_equal(next->desired, TASK_STATE(RUNNING));
    run();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(task_returns_to_its_volume_after_a_failure_or_scaling_to_zero),
        T(replicas_spread_and_each_keeps_its_node),
        T(existing_volumes_are_found_by_slot),
        T(newer_data_wins_after_a_failover),
        T(wait_label_holds_through_a_drain_and_a_removal),
        T(a_full_node_is_waited_for_and_an_update_fits_in_place),
        T(constraint_does_not_override_the_wait_label),
        T(max_replicas_separates_slots_that_shared_a_node),
        T(mounted_per_task_and_opted_out_volumes_have_no_affinity),
        T(rejected_task_creates_no_affinity),
        T(record_is_deleted_when_service_and_data_are_gone),
        T(update_during_an_outage_stops_the_old_task_first),
        T(replacement_on_another_node_does_not_wait_for_an_unreachable_task),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
