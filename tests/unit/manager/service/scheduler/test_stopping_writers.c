/* SPDX-License-Identifier: Apache-2.0
 * A task is not placed while a stopping task may still write to the same data from another node. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/rules/task_status.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define GIB (1ll << 30)
#define CPU 1000000000ll

enum kind { NFS, BIND, LOCAL, READ_ONLY };

static struct model m;

static int setup(void **state)
{
    (void)state;
    model_init(&m, 6);
    (void)model_node(&m, "n0", 4 * CPU, 8 * GIB);
    (void)model_node(&m, "n1", 4 * CPU, 8 * GIB);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    model_run(&m);
    model_advance(&m, MODEL_S(1));
    model_run(&m);
    assert_true(model_is_quiet(&m));
    model_fini(&m);
    return 0;
}

static Swarm__V1__Service *writer(const char *name, uint64_t replicas, enum kind kind,
                                  const char *source)
{
    Swarm__V1__Service *s = build_service(name, replicas);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__Mount *mount = pb_new(&swarm__v1__mount__descriptor);

    mount->type = kind == BIND ? SWARM__V1__MOUNT__TYPE__BIND : SWARM__V1__MOUNT__TYPE__VOLUME;
    mount->source = sw_strdup(source);
    mount->read_only = kind == READ_ONLY;
    if (kind == NFS || kind == READ_ONLY) {
        Swarm__V1__Label *option = pb_new(&swarm__v1__label__descriptor);

        option->key = sw_strdup("type");
        option->value = sw_strdup("nfs");
        assert_int_equal(pb_add(&mount->n_volume_driver_opts, &mount->volume_driver_opts, option),
                         0);
    }
    assert_int_equal(pb_add(&c->n_mounts, &c->mounts, mount), 0);
    return s;
}

/* No agent reports anything, so stopping tasks keep running. */
static uint64_t create(Swarm__V1__Service *s)
{
    uint64_t key = model_create(&m, VIEW_SERVICE, s);

    model_settle(&m);
    return key;
}

static uint64_t start(Swarm__V1__Service *s)
{
    uint64_t key = create(s);

    model_run(&m);
    return key;
}

static const Swarm__V1__Task *in_slot(uint64_t service, uint64_t slot)
{
    return model_task(&m, model_in_slot(&m, service, slot));
}

static bool waits(uint64_t service, uint64_t slot)
{
    return in_slot(service, slot)->node == 0;
}

static void stop(uint64_t task)
{
    model_report(&m, task, TASK_STATE(SHUTDOWN));
    model_advance(&m, MODEL_S(1));
}

/* Return: the task of the removed service. */
static uint64_t start_and_remove(const char *name, enum kind kind, const char *source)
{
    uint64_t service = start(writer(name, 1, kind, source));
    uint64_t task = model_in_slot(&m, service, 1);

    model_delete(&m, service);
    return task;
}

static void new_service_waits_for_the_task_of_a_removed_one(void **state)
{
    uint64_t old = start_and_remove("blue", NFS, "data");
    uint64_t next = create(writer("green", 1, NFS, "data"));

    (void)state;
    assert_true(waits(next, 1));
    assert_non_null(strstr(in_slot(next, 1)->status->err, "waiting for volume data: task "));
    assert_non_null(strstr(in_slot(next, 1)->status->err, " is still stopping on n0"));
    assert_int_equal(in_slot(next, 1)->status->reason, SW_REASON_WRITER_STOPPING);
    model_new_leader(&m);
    model_advance(&m, MODEL_S(30));
    assert_true(waits(next, 1));
    stop(old);
    assert_false(waits(next, 1));
    assert_string_equal(in_slot(next, 1)->status->err, "");
}

static void scaling_to_zero_and_back_waits(void **state)
{
    uint64_t db = start(writer("db", 1, BIND, "/mnt/db"));
    uint64_t old = model_in_slot(&m, db, 1);

    (void)state;
    model_scale(&m, db, 0);
    model_settle(&m);
    model_scale(&m, db, 1);
    model_settle(&m);
    assert_true(waits(db, 1));
    stop(old);
    assert_false(waits(db, 1));
}

static void bind_mount_is_compared_only_within_a_service_name(void **state)
{
    (void)state;
    (void)start_and_remove("proxy", BIND, "/run/docker.sock");
    assert_false(waits(create(writer("monitor", 1, BIND, "/run/docker.sock")), 1));
    assert_true(waits(create(writer("proxy", 1, BIND, "/run/docker.sock")), 1));
}

static void expired_writer_of_the_same_name_does_not_hide_a_renamed_one(void **state)
{
    uint64_t files, old, next;
    Swarm__V1__Service *built;

    (void)state;
    (void)start_and_remove("archive", BIND, "/srv/files");
    model_advance(&m, MODEL_S(71));
    files = create(writer("files", 1, BIND, "/srv/files"));
    assert_false(waits(files, 1));
    old = model_in_slot(&m, files, 1);
    model_report(&m, old, TASK_STATE(RUNNING));
    model_delete(&m, files);
    built = writer("archive", 1, BIND, "/srv/files");
    pb_set_string(&built->spec->task->container->image, "shop_archive:1");
    next = create(built);
    assert_true(waits(next, 1));
    stop(old);
    assert_false(waits(next, 1));
}

static void readers_and_other_volumes_do_not_wait(void **state)
{
    (void)state;
    (void)start_and_remove("db", NFS, "data");
    assert_false(waits(create(writer("backup", 1, READ_ONLY, "data")), 1));
    assert_false(waits(create(writer("db", 1, NFS, "other")), 1));
}

static void local_volume_is_left_to_its_node(void **state)
{
    (void)state;
    (void)start_and_remove("db", LOCAL, "data");
    assert_false(waits(create(writer("db", 1, LOCAL, "data")), 1));
}

static void report_mounted(uint64_t service, const char *volume)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d =
        txn_edit_node(x, view_node(m.view, in_slot(service, 1)->node))->description;
    Swarm__V1__NodeVolume *v = pb_new(&swarm__v1__node_volume__descriptor);

    v->name = sw_strdup(volume);
    v->mounted = true;
    assert_int_equal(pb_add(&d->n_volumes, &d->volumes, v), 0);
    model_commit(&m, x);
}

static void volume_that_the_node_reports_as_mounted_is_waited_for(void **state)
{
    uint64_t db = start(writer("db", 1, LOCAL, "data"));
    uint64_t by_slot = start(writer("slots", 1, LOCAL, "data-{{.Task.Slot}}"));

    (void)state;
    report_mounted(db, "data");
    report_mounted(by_slot, "data-1");
    model_delete(&m, db);
    model_delete(&m, by_slot);
    assert_true(waits(create(writer("db", 1, LOCAL, "data")), 1));
    assert_true(waits(create(writer("slots", 1, LOCAL, "data-{{.Task.Slot}}")), 1));
}

static void replicas_wait_only_if_each_has_its_own_volume(void **state)
{
    uint64_t shared = start(writer("web", 2, NFS, "media"));
    uint64_t own = start(writer("db", 2, NFS, "data-{{.Task.Slot}}"));
    uint64_t removed;

    (void)state;
    model_scale(&m, shared, 1);
    model_scale(&m, own, 1);
    model_settle(&m);
    removed = model_in_slot(&m, own, 1) == 0 ? 1 : 2;
    model_scale(&m, shared, 2);
    model_scale(&m, own, 3);
    model_settle(&m);
    assert_false(waits(shared, 1) || waits(shared, 2));
    assert_true(waits(own, removed));
    assert_false(waits(own, 3));
}

static void wait_ends_when_the_node_is_down(void **state)
{
    uint64_t old = start_and_remove("db", NFS, "data");
    uint64_t next = create(writer("db", 1, NFS, "data"));
    uint64_t node = model_task(&m, old)->node;

    (void)state;
    model_node_state(&m, node, NODE_STATE(DOWN));
    model_advance(&m, MODEL_S(1));
    assert_false(waits(next, 1));
    model_node_state(&m, node, NODE_STATE(READY));
}

static void wait_ends_a_minute_after_the_grace_period(void **state)
{
    uint64_t next;

    (void)state;
    (void)start_and_remove("db", NFS, "data");
    next = create(writer("db", 1, NFS, "data"));
    model_advance(&m, MODEL_S(69));
    assert_true(waits(next, 1));
    model_advance(&m, MODEL_S(2));
    assert_false(waits(next, 1));
}

static void task_that_moves_with_a_node_label_ends_before_its_replacement_starts(void **state)
{
    Swarm__V1__Service *s = writer("db", 1, NFS, "data");
    uint64_t db, old, next;

    (void)state;
    build_constraint(s, "node.labels.db!=no");
    db = start(s);
    old = model_in_slot(&m, db, 1);
    model_node_label(&m, model_task(&m, old)->node, "db", "no");
    model_advance(&m, MODEL_S(6));
    next = model_in_slot(&m, db, 1);
    assert_int_not_equal(next, old);
    model_report(&m, next, TASK_STATE(READY));
    model_advance(&m, MODEL_S(6));
    assert_int_equal(model_task(&m, old)->desired, TASK_STATE(SHUTDOWN));
    assert_int_equal(model_task(&m, next)->desired, TASK_STATE(READY));
    stop(old);
    assert_int_equal(model_task(&m, next)->desired, TASK_STATE(RUNNING));
}

#define CASE(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(new_service_waits_for_the_task_of_a_removed_one),
        CASE(scaling_to_zero_and_back_waits),
        CASE(bind_mount_is_compared_only_within_a_service_name),
        CASE(expired_writer_of_the_same_name_does_not_hide_a_renamed_one),
        CASE(readers_and_other_volumes_do_not_wait),
        CASE(local_volume_is_left_to_its_node),
        CASE(volume_that_the_node_reports_as_mounted_is_waited_for),
        CASE(replicas_wait_only_if_each_has_its_own_volume),
        CASE(wait_ends_when_the_node_is_down),
        CASE(wait_ends_a_minute_after_the_grace_period),
        CASE(task_that_moves_with_a_node_label_ends_before_its_replacement_starts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
