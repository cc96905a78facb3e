/* SPDX-License-Identifier: Apache-2.0
 * The nodes n0 to n2 are restored on machines named new0 and so on. */
#include "common/rules/node/release.h"
#include "common/rules/task_status.h"
#include "manager/backup/cluster_restore/restore.h"
#include "manager/backup/scheduled/policy/status.h"
#include "manager/service/scheduler/constraint.h"
#include "manager/view/predicates.h"
#include "manager/volume/prune/needs.h"
#include "manager/volume/replicated/record.h"
#include "swarm/v1/volume_restore.pb-c.h"
#include "tests/unit/manager/volume/fixture.h"

static uint64_t machines[3];
static struct sw_err err;

static Swarm__V1__RestoreVolume *add_saved(Swarm__V1__Restore *manifest, uint64_t node,
                                           const char *name)
{
    Swarm__V1__RestoreVolume *entry = pb_new(&swarm__v1__restore_volume__descriptor);

    pb_add(&manifest->n_volumes, &manifest->volumes, entry);
    pb_set_string(&entry->name, name);
    pb_set_string(&entry->node_id, view_object(m.view, node)->id);
    pb_set_string(&entry->hostname, view_node_name(view_node(m.view, node)));
    entry->state = RESTORE_VOLUME(SAVED);
    return entry;
}

static void plan(size_t n_machines, const Swarm__V1__Restore *manifest)
{
    struct txn *x = model_begin(&m);

    restore_convert(m.view, "backup", m.now_ns, x);
    model_commit(&m, x);
    model_new_leader(&m);
    for (size_t i = 0; i < n_machines; i++)
        machines[i] = join((const char *[]){ "new0", "new1", "new2" }[i]);
    assert_int_equal(restore_plan(m.view, manifest, x = model_begin(&m), &err), 0);
    model_commit(&m, x);
}

static void finish(void)
{
    struct txn *x = model_begin(&m);

    assert_int_equal(restore_finish(m.view, 1, m.now_ns, x, &err), 0);
    model_commit(&m, x);
    model_run(&m);
}

/* The backup has the volume "data" of the node @saved_on; 0: of none. */
static void restore(size_t n_machines, uint64_t saved_on)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Restore *manifest = pb_new(&swarm__v1__restore__descriptor);

    if (saved_on != 0)
        add_saved(manifest, saved_on, "data")->current = true;
    plan(n_machines, manifest);
    finish();
}

static void plan_is_refused_while_a_machine_runs_the_previous_release(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Restore *manifest = pb_new(&swarm__v1__restore__descriptor);
    struct txn *x = model_begin(&m);
    Swarm__V1__Cluster *c;
    uint64_t machine;

    (void)state;
    restore_convert(m.view, "backup", m.now_ns, x);
    model_commit(&m, x);
    model_new_leader(&m);
    machine = join("new0");
    x = model_begin(&m);
    c = txn_edit(x, view_after(m.view, VIEW_CLUSTER, 0));
    c->release = describe(x, machine)->release = SW_RELEASE_PREVIOUS;
    model_commit(&m, x);
    assert_int_equal(restore_plan(m.view, manifest, x = model_begin(&m), &err), SW_E_PRECONDITION);
    txn_free(x);
    assert_non_null(
        strstr(err.msg, "a restore needs swarm 3.0 on every node, and it is missing on new0"));
}

/* Return: the number of nodes that meet both constraints. */
static unsigned count_nodes(const char *first, const char *second)
{
    SW_CLEANUP(constraint_fini) struct constraint_set set = { 0 };
    char *both[] = { (char *)(uintptr_t)first, (char *)(uintptr_t)second };
    unsigned count = 0;

    assert_int_equal(constraint_parse(both, second != NULL ? 2 : 1, &set, &err), 0);
    sw_list_each(l, view_list(m.view, VIEW_NODE))
    {
        count += constraint_match(&set, sw_list_entry(l, struct view_object, link)->msg);
    }
    return count;
}

static void machine_meets_the_constraints_of_each_node_but_no_mixture(void **state)
{
    (void)state;
    model_node_label(&m, n[0], "zone", "a");
    model_node_label(&m, n[1], "zone", "b");
    model_node_label(&m, n[1], "swarm.ssh", "root@n1");
    restore(1, 0);
    assert_int_equal(count_nodes("node.hostname==N1", "node.labels.zone==b"), 1);
    assert_int_equal(count_nodes("node.labels.zone!=a", "node.labels.zone!=b"), 1);
    assert_int_equal(count_nodes("node.hostname==n0", "node.labels.zone==b"), 0);
    assert_int_equal(count_nodes("node.hostname==new0", NULL), 1);
    assert_int_equal(count_nodes("node.hostname!=new0", NULL), 0);
    assert_null(view_label(view_node(m.view, machines[0])->n->spec->annotations, "swarm.ssh"));
}

static void constraints_survive_a_second_restore(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++) {
        restore(3, 0);
        assert_int_equal(count_nodes("node.hostname==n1", NULL), 1);
        assert_int_equal(count_nodes("node.hostname!=n1", NULL), 2);
    }
}

static void slots_keep_their_numbers(void **state)
{
    uint64_t web = model_create(&m, VIEW_SERVICE, build_service("web", 3));

    (void)state;
    run();
    model_delete(&m, model_in_slot(&m, web, 2));
    scale(web, 2);
    restore(1, 0);
    assert_int_equal(model_in_slot(&m, web, 2), 0);
    assert_int_equal(status_state(task(web, 3)), TASK_STATE(RUNNING));
}

static void volume_that_moved_during_the_backup_is_followed(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    restore(3, task(db, 1)->node == n[1] ? n[2] : n[1]);
    assert_true(task(db, 1)->volume->claims[0]->must_exist);
    assert_false(holds_is_held(m.view, HOLD_MISSING_DATA));
}

static void policy_applies_again_once_a_task_has_run(void **state)
{
    uint64_t db = database("new");
    uint64_t first;

    (void)state;
    restore(2, task(db, 1)->node);
    first = task(db, 1)->node;
    set_state(first, NODE_STATE(DOWN));
    pass(60);
    assert_int_equal(task(db, 1)->node, machines[first == machines[0]]);
}

static void restored_home_is_awaited_whatever_the_policy_until_a_task_has_run(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Restore *manifest = pb_new(&swarm__v1__restore__descriptor);
    const uint64_t db = database("new");
    uint64_t home;

    (void)state;
    add_saved(manifest, task(db, 1)->node, "data")->current = true;
    plan(2, manifest);
    home = restore_get(m.view)->volumes[0]->target;
    report(home, "data", IDENTITY(.id = 7, .token = 7));
    model_node_state(&m, home, NODE_STATE(DOWN));
    finish();
    pass(3600);
    assert_int_equal(task(db, 1)->node, 0);
    set_state(home, NODE_STATE(READY));
    assert_int_equal(task(db, 1)->node, home);
}

/* Each copy gets a new ID and a token, as after an import. */
static void restore_copies(size_t n_machines, size_t n_copies)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Restore *manifest = pb_new(&swarm__v1__restore__descriptor);

    for (size_t i = 0; i < n_copies; i++)
        (void)add_saved(manifest, n[i], "data");
    plan(n_machines, manifest);
    for (size_t i = 0; i < n_copies; i++) {
        const Swarm__V1__RestoreVolume *volume = restore_get(m.view)->volumes[i];

        report(volume->target, volume->target_name, IDENTITY(.id = 7 + i, .token = 7 + i));
    }
    finish();
    run();
}

static size_t count_copies(const char *state)
{
    const Swarm__V1__Volume *record = volume_record(m.view, "data");
    size_t count = 0;

    for (size_t i = 0; i < record->n_copies; i++)
        count += strcmp(volume_copy_state(record->copies[i]), state) == 0;
    return count;
}

static uint64_t database_with_a_diverged_and_an_unused_copy(void)
{
    const uint64_t db = database("new");

    set_state(n[0], NODE_STATE(DOWN));
    assert_int_equal(task(db, 1)->node, n[1]);
    set_state(n[0], NODE_STATE(READY));
    report(n[2], "data", IDENTITY(.id = 3));
    run();
    return db;
}

static void diverged_copy_stays_so_and_an_unused_one_holds_nothing(void **state)
{
    const uint64_t db = database_with_a_diverged_and_an_unused_copy();

    (void)state;
    restore_copies(3, 3);
    assert_int_equal(status_state(task(db, 1)), TASK_STATE(RUNNING));
    assert_int_equal(count_copies("diverged"), 1);
    assert_int_equal(count_copies("outdated"), 1);
}

static void diverged_copy_that_gets_another_name_stays_recorded(void **state)
{
    const uint64_t db = database_with_a_diverged_and_an_unused_copy();

    (void)state;
    restore_copies(1, 3);
    assert_int_equal(status_state(task(db, 1)), TASK_STATE(RUNNING));
    assert_non_null(local_volume_on(view_node(m.view, machines[0]), "data-from-n0"));
    assert_int_equal(count_copies("diverged"), 1);
}

static void on_needs_changed(void *arg, uint64_t node)
{
    (void)arg, (void)node;
}

static bool survives_a_prune(uint64_t node, const char *name)
{
    struct volume_needs *needs = volume_needs_new(m.view, on_needs_changed, NULL);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__OwnVolumes *own = pb_new(&swarm__v1__own_volumes__descriptor);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeNeeds *verdict = NULL;

    pb_add(&own->n_volumes, &own->volumes, pb_new(&swarm__v1__own_volume__descriptor));
    pb_set_string(&own->volumes[0]->name, name);
    volume_needs_report(needs, node, own);
    verdict = volume_needs_of(needs, node);
    volume_needs_free(needs);
    return verdict->n_needed == 1;
}

static void renamed_copy_survives_a_prune_if_it_was_diverged(void **state)
{
    (void)state;
    (void)database_with_a_diverged_and_an_unused_copy();
    restore_copies(1, 3);
    assert_true(survives_a_prune(machines[0], "data-from-n0"));
    assert_false(survives_a_prune(machines[0], "data-from-n2"));
}

static uint64_t two_spread_replicas(void)
{
    Swarm__V1__Service *s = build_service("db", 2);
    Swarm__V1__Placement *p = s->spec->task->placement = pb_new(&swarm__v1__placement__descriptor);
    uint64_t db;

    pb_add(&p->n_spread, &p->spread, sw_strdup("node.labels.zone"));
    db = create(s, "wait");
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_int_equal(task(db, 2)->node, n[1]);
    return db;
}

static void renamed_copy_of_a_replica_survives_a_prune(void **state)
{
    (void)state;
    (void)two_spread_replicas();
    restore_copies(1, 2);
    assert_true(survives_a_prune(machines[0], "data-from-n1"));
}

/* The backup repeats the last copy of the second replica only. */
static void replica_does_not_get_the_lost_copy_of_another(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Restore *manifest = pb_new(&swarm__v1__restore__descriptor);
    const uint64_t db = two_spread_replicas();

    (void)state;
    add_saved(manifest, n[1], "data")->current = true;
    model_delete(&m, n[0]);
    model_delete(&m, n[1]);
    run();
    plan(2, manifest);
    finish();
    assert_int_equal(task(db, 1)->node, 0);
    assert_int_equal(task(db, 2)->node, machines[0]);
}

static void copies_keep_their_states_if_their_nodes_list_them_late(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Restore *manifest = pb_new(&swarm__v1__restore__descriptor);
    const uint64_t db = database_with_a_diverged_and_an_unused_copy();
    uint64_t targets[3];

    (void)state;
    for (size_t i = 0; i < 3; i++)
        (void)add_saved(manifest, n[i], "data");
    plan(3, manifest);
    for (size_t i = 0; i < 3; i++)
        targets[i] = restore_get(m.view)->volumes[i]->target;
    finish();
    for (size_t i = 0; i < 3; i++)
        report(targets[i], "data", IDENTITY(.id = 7 + i, .token = 7 + i));
    run();
    assert_int_equal(status_state(task(db, 1)), TASK_STATE(RUNNING));
    assert_string_equal(state_on(targets[0]), "diverged");
    assert_string_equal(state_on(targets[2]), "outdated");
}

static void volume_that_was_held_is_still_held(void **state)
{
    const uint64_t db = database("wait");

    (void)state;
    report(n[1], "data", IDENTITY(.id = 2, .token = 2));
    run();
    restore_copies(2, 2);
    assert_int_equal(task(db, 1)->status->reason, SW_REASON_VOLUME_HELD);
}

static void external_volume_is_not_replaced_by_an_empty_one(void **state)
{
    struct txn *x;
    uint64_t db;

    (void)state;
    for (size_t i = 0; i < 3; i++) {
        report(n[i], "data", IDENTITY(.id = 1 + i));
        describe(x = model_begin(&m), n[i])->volumes[0]->mounted = true;
        model_commit(&m, x);
    }
    db = model_create(&m, VIEW_SERVICE, mounting(build_service("db", 1), "data"));
    restore(1, 0);
    assert_non_null(strstr(task(db, 1)->status->err, "must be created again"));
    assert_int_equal(holds_get(m.view)->n_missing, 1);
}

static void local_volume_does_not_take_the_name_of_a_replicated_one(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Restore *manifest = pb_new(&swarm__v1__restore__descriptor);
    Swarm__V1__ReplicatedVolume record = SWARM__V1__REPLICATED_VOLUME__INIT;
    Swarm__V1__ReplicaConfig config = SWARM__V1__REPLICA_CONFIG__INIT;
    struct txn *x = model_begin(&m);

    (void)state;
    config.state = REPLICA_STATE(PROTECTED);
    record.config = &config;
    resource_put(x, m.view, RESOURCE_REPLICATED_VOLUME, "data", &record);
    model_commit(&m, x);
    (void)add_saved(manifest, n[0], "data");
    add_saved(manifest, n[1], "data")->current = true;
    plan(1, manifest);
    assert_string_equal(restore_get(m.view)->volumes[0]->target_name, "data-from-n0");
    assert_string_equal(restore_get(m.view)->volumes[1]->target_name, "data");
    finish();
    assert_false(holds_is_held(m.view, HOLD_MISSING_DATA));
}

static void global_task_waits_for_a_volume_that_is_named_after_its_node(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Restore *manifest = pb_new(&swarm__v1__restore__descriptor);
    const uint64_t logs =
        model_create(&m, VIEW_SERVICE, mounting(build_global("logs"), "log-{{.Node.Hostname}}"));
    unsigned held = 0;

    (void)state;
    run();
    (void)add_saved(manifest, n[0], "log-n0");
    (void)add_saved(manifest, n[1], "log-n1");
    add_saved(manifest, n[2], "log-n2")->state = RESTORE_VOLUME(MISSING);
    plan(3, manifest);
    finish();
    for (size_t i = 0; i < 3; i++) {
        const Swarm__V1__Task *t = model_task(&m, model_on_node(&m, logs, machines[i]));

        held += strstr(t->status->err, "volume log-n2 of n2") != NULL;
    }
    assert_int_equal(held, 1);
    assert_int_equal(model_count(&m, logs, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 2);
}

static void global_task_still_waits_after_a_second_restore(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Restore *first = pb_new(&swarm__v1__restore__descriptor);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Restore *second = pb_new(&swarm__v1__restore__descriptor);
    const uint64_t logs = model_create(&m, VIEW_SERVICE, mounting(build_global("logs"), "log"));
    size_t waiting = 0;

    (void)state;
    run();
    (void)add_saved(first, n[0], "log");
    (void)add_saved(first, n[1], "log");
    add_saved(first, n[2], "log")->state = RESTORE_VOLUME(MISSING);
    plan(3, first);
    finish();
    for (size_t i = 0; i < 3; i++) {
        if (machines[i] == holds_get(m.view)->missing[0]->node)
            waiting = i;
        else
            (void)add_saved(second, machines[i], "log");
    }
    plan(3, second);
    finish();
    assert_non_null(strstr(model_task(&m, model_on_node(&m, logs, machines[waiting]))->status->err,
                           "volume log of n2"));
    assert_int_equal(model_count(&m, logs, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 2);
}

static void backup_is_not_late_right_after_the_release(void **state)
{
    static char daily[] = "@daily";
    SW_CLEANUP(sw_buf_fini) struct sw_buf problem = SW_BUF_INIT;
    Swarm__V1__SnapshotSchedule schedule = SWARM__V1__SNAPSHOT_SCHEDULE__INIT;
    struct txn *x = model_begin(&m);

    (void)state;
    schedule.cron = daily;
    schedule.since_ns = m.now_ns;
    resource_put(x, m.view, RESOURCE_BACKUP_SCHEDULE, "", &schedule);
    model_commit(&m, x);
    pass(3 * 86400);
    restore(1, 0);
    assert_int_equal(restore_release(m.view, NULL, 0, x = model_begin(&m), &err), 0);
    model_commit(&m, x);
    assert_int_equal(backup_problem(m.view, m.now_ns, &problem), 0);
    assert_int_not_equal(backup_problem(m.view, m.now_ns + MODEL_S(2 * 86400), &problem), 0);
}

static void restore_that_a_backup_had_is_not_continued(void **state)
{
    Swarm__V1__VolumeRestore in_progress = SWARM__V1__VOLUME_RESTORE__INIT;
    struct txn *x = model_begin(&m);

    (void)state;
    in_progress.stage = SWARM__V1__VOLUME_RESTORE__STAGE__RESTORING;
    resource_put(x, m.view, RESOURCE_VOLUME_RESTORE, "r1", &in_progress);
    model_commit(&m, x);
    assert_non_null(resource_find(m.view, RESOURCE_VOLUME_RESTORE, "r1"));
    restore(1, 0);
    assert_null(resource_find(m.view, RESOURCE_VOLUME_RESTORE, "r1"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(plan_is_refused_while_a_machine_runs_the_previous_release),
        T(machine_meets_the_constraints_of_each_node_but_no_mixture),
        T(constraints_survive_a_second_restore),
        T(slots_keep_their_numbers),
        T(restore_that_a_backup_had_is_not_continued),
        T(volume_that_moved_during_the_backup_is_followed),
        T(policy_applies_again_once_a_task_has_run),
        T(restored_home_is_awaited_whatever_the_policy_until_a_task_has_run),
        T(diverged_copy_stays_so_and_an_unused_one_holds_nothing),
        T(diverged_copy_that_gets_another_name_stays_recorded),
        T(volume_that_was_held_is_still_held),
        T(external_volume_is_not_replaced_by_an_empty_one),
        T(backup_is_not_late_right_after_the_release),
        T(global_task_waits_for_a_volume_that_is_named_after_its_node),
        T(global_task_still_waits_after_a_second_restore),
        T(local_volume_does_not_take_the_name_of_a_replicated_one),
        T(renamed_copy_survives_a_prune_if_it_was_diverged),
        T(renamed_copy_of_a_replica_survives_a_prune),
        T(replica_does_not_get_the_lost_copy_of_another),
        T(copies_keep_their_states_if_their_nodes_list_them_late),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
