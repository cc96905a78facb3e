/* SPDX-License-Identifier: Apache-2.0
 * The leases of exclusive tasks, together with the orchestrator and the scheduler. A lease lasts 20 s
 * here, so the leader waits 22 s for it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/node/release.h"
#include "manager/service/exclusive/exclusive.h"
#include "manager/service/exclusive/labels.h"
#include "manager/view/exclusive.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

static struct model m;
static struct exclusive *leases;
static char reason[256]; /* of the last request */

static void watch(void *arg, struct model *model, const struct view_change *c)
{
    (void)arg;
    (void)model;
    exclusive_note(leases, c);
}

static int64_t step(void *arg, struct model *model, struct txn *x)
{
    int64_t delay_ns = exclusive_step(leases, model->now_ns, x);

    (void)arg;
    return delay_ns != 0 ? model->now_ns + delay_ns : 0;
}

static void elect(void)
{
    exclusive_free(leases);
    leases = exclusive_new(m.view, m.now_ns);
    model_new_leader(&m);
    model_settle(&m);
}

static int setup(void **state)
{
    (void)state;
    model_init(&m, 1);
    leases = exclusive_new(m.view, m.now_ns);
    m.watch = watch;
    m.step = step;
    (void)model_node(&m, "a", 0, 0);
    (void)model_node(&m, "b", 0, 0);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    model_fini(&m);
    exclusive_free(leases);
    return 0;
}

static uint64_t node_of(uint64_t task)
{
    return model_task(&m, task)->node;
}

static bool ask(uint64_t node, uint64_t task, bool running)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__TaskLeaseReply *reply = pb_new(&swarm__v1__task_lease_reply__descriptor);
    Swarm__V1__TaskLeaseRequest request = SWARM__V1__TASK_LEASE_REQUEST__INIT;

    request.running = request.waiting = &task;
    request.n_running = running;
    request.n_waiting = !running;
    (void)exclusive_answer(leases, node, &request, m.now_ns, reply);
    (void)snprintf(reason, sizeof(reason), "%s",
                   reply->n_refused > 0 ? reply->refused[0]->reason : "");
    return reply->n_granted == 1;
}

static bool starts(uint64_t task)
{
    model_report(&m, task, TASK_STATE(READY));
    model_settle(&m);
    (void)ask(node_of(task), task, false);
    model_settle(&m);
    if (!ask(node_of(task), task, false))
        return false;
    model_report(&m, task, TASK_STATE(RUNNING));
    model_settle(&m);
    return true;
}

static Swarm__V1__Service *make_exclusive(Swarm__V1__Service *s)
{
    build_label(s, "swarm.exclusive", "true");
    build_label(s, "swarm.exclusive.lease", "20s");
    exclusive_resolve(m.view, s->spec);
    return s;
}

static uint64_t create(const char *name)
{
    Swarm__V1__Service *s = make_exclusive(build_service(name, 1));

    build_update(s, 1, 0, 0)->order = SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST;
    return model_create(&m, VIEW_SERVICE, s);
}

static uint64_t newest(uint64_t service)
{
    model_settle(&m);
    return model_in_slot(&m, service, 1);
}

static uint64_t run(uint64_t service)
{
    assert_true(starts(newest(service)));
    return newest(service);
}

static void expect_wait(uint64_t task, int seconds, const char *why)
{
    model_advance(&m, MODEL_S(seconds) - MODEL_MS(1));
    assert_false(starts(task));
    assert_non_null(strstr(reason, why));
    model_advance(&m, MODEL_MS(2));
    assert_true(starts(task));
}

static void replacement_waits_from_the_last_renewal(void **state)
{
    uint64_t service = create("db");
    uint64_t old = run(service);

    (void)state;
    model_advance(&m, MODEL_S(15));
    assert_true(ask(node_of(old), old, true));
    model_node_state(&m, node_of(old), NODE_STATE(DOWN));
    expect_wait(newest(service), 22, "the lease (20s)");
    assert_false(ask(node_of(old), old, true));
    assert_false(ask(node_of(old), old, false));
}

static void new_leader_waits_for_a_whole_lease(void **state)
{
    uint64_t service = create("db");

    (void)state;
    model_node_state(&m, node_of(run(service)), NODE_STATE(DOWN));
    model_advance(&m, MODEL_S(15));
    elect();
    expect_wait(newest(service), 22, "to expire");
}

static void lease_is_not_renewed_late_or_for_another_node(void **state)
{
    uint64_t task = run(create("db"));

    (void)state;
    assert_false(ask(node_of(task) + 1, task, true));
    assert_false(ask(node_of(task) + 1, task, false));
    m.now_ns += MODEL_S(22);
    assert_false(ask(node_of(task), task, true));
}

static void update_is_stop_first_and_does_not_wait_for_expiry(void **state)
{
    uint64_t service = create("db");
    uint64_t old = run(service);
    Swarm__V1__Service *s = model_edit(&m, service);

    (void)state;
    build_image(s, "db:2");
    model_update(&m, s);
    assert_false(starts(newest(service)));
    assert_int_equal(model_task(&m, old)->desired, TASK_STATE(SHUTDOWN));
    assert_true(ask(node_of(old), old, true)); /* for a long stop grace period */
    model_report(&m, old, TASK_STATE(SHUTDOWN));
    assert_true(starts(newest(service)));
}

static void lease_outlives_its_node_and_service(void **state)
{
    uint64_t service = create("db");
    uint64_t old = run(service);

    (void)state;
    model_node_remove(&m, node_of(old));
    model_settle(&m);
    model_delete(&m, service);
    elect();
    expect_wait(newest(create("DB")), 22, "a removed node");
    assert_null(model_task(&m, old));
}

static void task_from_before_the_label_is_waited_for_without_limit(void **state)
{
    uint64_t service = model_create(&m, VIEW_SERVICE, build_service("db", 1));
    uint64_t old = newest(service);

    (void)state;
    model_run(&m);
    assert_false(view_cluster(m.view)->has_task_leases);
    (void)run(create("other"));
    model_update(&m, make_exclusive(model_edit(&m, service)));
    model_node_state(&m, node_of(old), NODE_STATE(DOWN));
    model_advance(&m, MODEL_S(3600));
    assert_false(starts(newest(service)));
    assert_non_null(strstr(reason, "has no lease"));
    model_node_remove(&m, node_of(old));
    assert_true(starts(newest(service)));
}

static void restore_delays_starts_but_not_renewals(void **state)
{
    uint64_t task = run(create("db"));
    struct txn *x = model_begin(&m);
    Swarm__V1__Cluster *c = txn_edit(x, view_object(m.view, view_cluster(m.view)->meta->key));

    (void)state;
    c->restored_ns = 1;
    model_commit(&m, x);
    elect();
    assert_true(ask(node_of(task), task, true));
    assert_false(ask(node_of(task), task, false)); /* a successor may be missing from the store */
    expect_wait(newest(create("second")), 22, "restore");
    model_advance(&m, MODEL_S(2 * 3600));
    elect();
    (void)run(create("third"));
}

static void task_that_lost_its_lease_is_replaced_despite_its_restart_policy(void **state)
{
    Swarm__V1__Service *s = make_exclusive(build_service("db", 1));
    uint64_t service;
    uint64_t old;

    (void)state;
    build_restart(s, SWARM__V1__RESTART_POLICY__CONDITION__NONE, 0, 0, 0);
    service = model_create(&m, VIEW_SERVICE, s);
    old = run(service);
    model_node_state(&m, node_of(old), NODE_STATE(DOWN));
    model_advance(&m, MODEL_S(23));
    assert_int_not_equal(run(service), old);
    model_report(&m, newest(service), TASK_STATE(FAILED));
    assert_int_equal(newest(service), 0);
}

static void set_address(uint64_t node, const char *address)
{
    struct txn *x = model_begin(&m);

    pb_set_string(&txn_edit_node(x, view_node(m.view, node))->description->peer_addr, address);
    model_commit(&m, x);
}

static void change_address(uint64_t node)
{
    set_address(node, "192.0.2.9:7946");
}

static void copied_machine_waits_for_the_lease_of_the_original(void **state)
{
    uint64_t task = run(create("db"));

    (void)state;
    assert_true(ask(node_of(task), task, false)); /* a reboot with the same address */
    change_address(node_of(task));
    expect_wait(task, 22, "previous address");
}

static void exit_reported_by_a_copied_machine_does_not_end_the_lease(void **state)
{
    uint64_t service = create("db");
    uint64_t old = run(service);

    (void)state;
    change_address(node_of(old));
    model_report(&m, old, TASK_STATE(FAILED));
    expect_wait(newest(service), 22, "to expire");
}

static void running_task_keeps_its_lease_at_a_new_address(void **state)
{
    uint64_t task = run(create("db"));

    (void)state;
    change_address(node_of(task));
    assert_true(ask(node_of(task), task, true));
    model_report(&m, task, TASK_STATE(FAILED));
    model_settle(&m);
    assert_null(model_task(&m, task)->lease);
}

static uint64_t run_at_first_address(uint64_t service)
{
    set_address(node_of(newest(service)), "192.0.2.1:7946");
    return run(service);
}

static void copied_machine_also_waits_under_a_new_leader(void **state)
{
    uint64_t task = run_at_first_address(create("db"));

    (void)state;
    change_address(node_of(task));
    elect();
    expect_wait(task, 22, "previous address");
}

static void new_leader_ignores_the_exit_on_a_copy_after_the_original_has_returned(void **state)
{
    uint64_t service = create("db");
    uint64_t old = run_at_first_address(service);

    (void)state;
    change_address(node_of(old));
    model_report(&m, old, TASK_STATE(FAILED));
    model_settle(&m);
    set_address(node_of(old), "192.0.2.1:7946");
    elect();
    expect_wait(newest(service), 22, "to expire");
}

static void renewal_stores_the_new_address_of_the_holder(void **state)
{
    uint64_t task = run_at_first_address(create("db"));

    (void)state;
    change_address(node_of(task));
    model_settle(&m);
    assert_true(ask(node_of(task), task, true));
    model_settle(&m);
    elect();
    assert_true(ask(node_of(task), task, false));
}

static void invalid_values_fail_closed(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = build_service("db", 1);

    (void)state;
    build_label(s, "swarm.exclusive", "ture");
    build_label(s, "swarm.exclusive.lease", "0");
    exclusive_resolve(m.view, s->spec);
    assert_int_equal(exclusive_lease_ns(s->spec->task), MODEL_S(60));
    build_label(s, "swarm.exclusive", "false");
    exclusive_resolve(m.view, s->spec);
    assert_false(exclusive_service(s));
}

/* @text NULL: no warning. */
static void expect_warning(const Swarm__V1__Service *s, const char *text)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs found = { 0 };

    exclusive_warn(m.view, s->spec, &found);
    assert_int_equal(found.n, text != NULL);
    if (text != NULL)
        assert_non_null(strstr(found.v[0], text));
}

static int check_order(const Swarm__V1__Service *s, const Swarm__V1__Service *was)
{
    struct sw_err err;

    return exclusive_check_order(m.view, s->spec, was != NULL ? was->spec : NULL, &err);
}

static void start_first_with_a_writable_volume_is_refused(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = build_service("db", 1);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__Mount *mount = pb_new(&swarm__v1__mount__descriptor);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *stored = NULL;

    (void)state;
    mount->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    pb_set_string(&mount->source, "data");
    pb_add(&c->n_mounts, &c->mounts, mount);
    assert_int_equal(check_order(s, NULL), 0);
    build_update(s, 1, 0, 0)->order = SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST;
    assert_int_equal(check_order(s, NULL), SW_E_INVALID);
    s->spec->replicated->replicas = 2;
    assert_int_equal(check_order(s, NULL), 0);

    stored = pb_clone(s);
    s->spec->replicated->replicas = 1;
    assert_int_equal(check_order(s, stored), 0);
    pb_set_string(&c->image, "db:2");
    assert_int_equal(check_order(s, stored), SW_E_INVALID);

    mount->read_only = true;
    assert_int_equal(check_order(s, NULL), 0);
    mount->read_only = false;
    build_label(s, "swarm.exclusive", "false");
    assert_int_equal(check_order(s, NULL), 0);
    expect_warning(s, NULL);
    expect_warning(make_exclusive(s), "uses the order stop-first");
}

/* ---- the default ----------------------------------------------------------------------------- */

static Swarm__V1__Mount *add_volume(Swarm__V1__Service *s, const char *option, const char *value)
{
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__Mount *mount = pb_new(&swarm__v1__mount__descriptor);

    mount->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    pb_set_string(&mount->source, "data");
    pb_set_string(&mount->target, "/data");
    pb_add(&c->n_mounts, &c->mounts, mount);
    if (option != NULL) {
        Swarm__V1__Label *label = pb_new(&swarm__v1__label__descriptor);

        pb_set_string(&label->key, option);
        pb_set_string(&label->value, value);
        pb_add(&mount->n_volume_driver_opts, &mount->volume_driver_opts, label);
    }
    return mount;
}

static Swarm__V1__Service *on_nfs(Swarm__V1__Service *s)
{
    (void)add_volume(s, "type", "nfs");
    build_constraint(s, "node.hostname!=old");
    return s;
}

/* @s: owned. */
static bool becomes_exclusive(Swarm__V1__Service *s)
{
    bool result;

    exclusive_resolve(m.view, s->spec);
    result = exclusive_service(s);
    pb_free(s);
    return result;
}

static void only_a_single_writer_on_network_storage_is_exclusive_by_default(void **state)
{
    static const char *const opt_outs[][2] = { { "swarm.exclusive", "false" },
                                               { "swarm.autoscale.max", "3" },
                                               { "swarm.cron.overlap", "allow" } };
    Swarm__V1__Service *s;

    (void)state;
    assert_true(becomes_exclusive(on_nfs(build_service("db", 1))));
    assert_true(becomes_exclusive(on_nfs(build_job("db", 1, 5))));
    pb_set_string(&add_volume(s = build_service("db", 1), NULL, NULL)->volume_driver, "ceph");
    assert_true(becomes_exclusive(s));
    add_volume(s = build_service("db", 1), NULL, NULL)->type = SWARM__V1__MOUNT__TYPE__BIND;
    build_label(s, "swarm.mount./data", "shared");
    assert_true(becomes_exclusive(s));
    pb_set_string(&add_volume(s = build_service("db", 3), "type", "nfs")->source,
                  "d{{.Task.Slot}}");
    assert_true(becomes_exclusive(s));

    assert_false(becomes_exclusive(on_nfs(build_service("db", 2))));
    assert_false(becomes_exclusive(on_nfs(build_job("db", 2, 5))));
    assert_false(becomes_exclusive(on_nfs(build_global("db"))));
    add_volume(s = build_service("db", 1), "type", "nfs")->read_only = true;
    assert_false(becomes_exclusive(s));
    (void)add_volume(s = build_service("db", 1), "type", "tmpfs");
    assert_false(becomes_exclusive(s));
    (void)add_volume(s = build_service("db", 1), "o", "bind");
    assert_false(becomes_exclusive(s));
    (void)add_volume(s = build_service("db", 1), NULL, NULL);
    assert_false(becomes_exclusive(s));
    add_volume(s = build_service("db", 1), NULL, NULL)->replicated = true;
    assert_false(becomes_exclusive(s));
    build_update(s = on_nfs(build_service("db", 1)), 1, 0, 0)->order =
        SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST;
    assert_false(becomes_exclusive(s));
    for (size_t i = 0; i < SW_ARRAY_LEN(opt_outs); i++) {
        build_label(s = on_nfs(build_service("db", 1)), opt_outs[i][0], opt_outs[i][1]);
        assert_false(becomes_exclusive(s));
    }
}

static bool is_exclusive(uint64_t service)
{
    model_settle(&m);
    return exclusive_service(view_service(m.view, service)->s);
}

static void update(Swarm__V1__Service *s)
{
    exclusive_resolve(m.view, s->spec);
    model_update(&m, s);
    model_settle(&m);
}

static void scaling_changes_the_default_and_keeps_the_first_task(void **state)
{
    Swarm__V1__Service *s = on_nfs(build_service("db", 1));
    uint64_t service, first;

    (void)state;
    exclusive_resolve(m.view, s->spec);
    first = run(service = model_create(&m, VIEW_SERVICE, s));
    for (uint64_t replicas = 2; replicas > 0; replicas--) {
        s = model_edit(&m, service);
        s->spec->replicated->replicas = replicas;
        update(s);
        model_run(&m);
        assert_int_equal(is_exclusive(service), replicas == 1);
        assert_int_equal(newest(service), first);
        assert_true(ask(node_of(first), first, true));
    }
    build_label(s = model_edit(&m, service), "swarm.exclusive", "false");
    update(s);
    model_run(&m);
    assert_false(exclusive_task(view_task(m.view, newest(service))));
}

static void set_release(uint64_t node, uint32_t release)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__Cluster *c = txn_edit(x, view_after(m.view, VIEW_CLUSTER, 0));

    c->release = release;
    txn_edit_node(x, view_node(m.view, node))->description->release = release;
    model_commit(&m, x);
}

static void stored_service_becomes_exclusive_without_a_restart_also_during_an_upgrade(void **state)
{
    const uint64_t last = model_node(&m, "c", 0, 0);
    uint64_t service, old;

    (void)state;
    set_release(last, SW_RELEASE_PREVIOUS);
    old = newest(service = model_create(&m, VIEW_SERVICE, on_nfs(build_service("db", 1))));
    model_run(&m);
    elect();
    assert_true(is_exclusive(service));
    model_run(&m);
    assert_int_equal(newest(service), old);
    assert_null(view_service(m.view, service)->s->update_status);
    model_node_state(&m, node_of(old), NODE_STATE(DOWN));
    model_advance(&m, MODEL_S(3600));
    assert_false(starts(newest(service)));
    assert_non_null(strstr(reason, "has no lease"));
    model_node_remove(&m, node_of(old));
    assert_true(starts(newest(service)));
}

static void folder_that_its_node_finds_on_a_file_server_makes_the_service_exclusive(void **state)
{
    Swarm__V1__NodeMount *found = pb_new(&swarm__v1__node_mount__descriptor);
    Swarm__V1__Service *s = build_service("db", 1);
    Swarm__V1__Mount *mount = add_volume(s, NULL, NULL);
    Swarm__V1__NodeDescription *d;
    uint64_t service, task;
    struct txn *x;

    (void)state;
    mount->type = SWARM__V1__MOUNT__TYPE__BIND;
    pb_set_string(&mount->source, "/mnt/db");
    task = newest(service = model_create(&m, VIEW_SERVICE, s));
    model_run(&m);
    assert_false(is_exclusive(service));
    pb_set_string(&found->service, "db");
    pb_set_string(&found->host_path, "/mnt/db");
    found->remote = true;
    x = model_begin(&m);
    d = txn_edit_node(x, view_node(m.view, node_of(task)))->description;
    pb_add(&d->n_mounts, &d->mounts, found);
    model_commit(&m, x);
    assert_true(is_exclusive(service));
    update(model_edit(&m, service));
    assert_true(is_exclusive(service));
    assert_int_equal(newest(service), task);
}

/* Reading all nodes' reports for each task of this node takes 100 million comparisons. */
static void report_of_a_node_is_not_compared_with_all_tasks_of_a_service(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1000);
    uint64_t node;
    struct txn *x;
    clock_t begun;

    (void)state;
    pb_set_string(&add_volume(s, NULL, NULL)->source, "d{{.Task.Slot}}");
    build_constraint(s, "node.hostname==a");
    node = node_of(newest(model_create(&m, VIEW_SERVICE, s)));
    x = model_begin(&m);
    for (int i = 0; i < 100; i++) {
        Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(m.view, node))->description;
        Swarm__V1__NodeVolume *volume = pb_new(&swarm__v1__node_volume__descriptor);

        volume->name = sw_asprintf("d%03d", i);
        pb_add(&d->n_volumes, &d->volumes, volume);
    }
    model_commit(&m, x);
    begun = clock();
    exclusive_note(leases, &(struct view_change){ .kind = VIEW_NODE,
                                                  .key = node,
                                                  .before = view_node(m.view, node)->n,
                                                  .after = view_node(m.view, node)->n });
    assert_in_range(clock() - begun, 0, CLOCKS_PER_SEC / 20);
}

#define CASE(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(replacement_waits_from_the_last_renewal),
        CASE(new_leader_waits_for_a_whole_lease),
        CASE(lease_is_not_renewed_late_or_for_another_node),
        CASE(update_is_stop_first_and_does_not_wait_for_expiry),
        CASE(lease_outlives_its_node_and_service),
        CASE(task_from_before_the_label_is_waited_for_without_limit),
        CASE(restore_delays_starts_but_not_renewals),
        CASE(task_that_lost_its_lease_is_replaced_despite_its_restart_policy),
        CASE(copied_machine_waits_for_the_lease_of_the_original),
        CASE(exit_reported_by_a_copied_machine_does_not_end_the_lease),
        CASE(running_task_keeps_its_lease_at_a_new_address),
        CASE(copied_machine_also_waits_under_a_new_leader),
        CASE(new_leader_ignores_the_exit_on_a_copy_after_the_original_has_returned),
        CASE(renewal_stores_the_new_address_of_the_holder),
        CASE(invalid_values_fail_closed),
        CASE(report_of_a_node_is_not_compared_with_all_tasks_of_a_service),
        CASE(only_a_single_writer_on_network_storage_is_exclusive_by_default),
        CASE(scaling_changes_the_default_and_keeps_the_first_task),
        CASE(stored_service_becomes_exclusive_without_a_restart_also_during_an_upgrade),
        CASE(folder_that_its_node_finds_on_a_file_server_makes_the_service_exclusive),
        CASE(start_first_with_a_writable_volume_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
