/* SPDX-License-Identifier: Apache-2.0
 * Choosing a copy with "volume use" or a constraint. */
#include "tests/unit/manager/volume/defaults.h"
#include "tests/unit/manager/volume/fixture.h"

static void new_constraint_chooses_a_copy_but_a_rollback_does_not(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    allow_leaving_data(&m);
    set_state(n[0], NODE_STATE(DOWN));
    report(n[2], "data", IDENTITY(.id = 7, .imported_ns = m.now_ns + 1));
    run();
    constrain(db, "node.hostname==n2", false);
    set_state(n[0], NODE_STATE(READY));
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_false(task(db, 1)->volume->left);
    constrain(db, "node.hostname==n0", true);
    assert_int_equal(task(db, 1)->node, 0);
    assert_string_equal(state_on(n[2]), "current");
}

static void repeated_deploy_does_not_change_the_current_copy(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db;

    (void)state;
    allow_leaving_data(&m);
    build_label(s, "com.docker.stack.namespace", "shop");
    build_constraint(s, "node.hostname == n0");
    db = create(s, NULL);
    report(n[2], "data", IDENTITY(.id = 7));
    assert_string_equal(use(n[2], NULL),
                        "the constraints of service db exclude n2: change them first");
    constrain(db, NULL, false);
    assert_string_equal(use(n[2], NULL), "");
    scale(db, 1);
    constrain(db, "node.hostname==n0", false);
    pass(3600);
    assert_int_equal(task(db, 1)->node, 0);
    assert_string_equal(state_on(n[2]), "current");
}

static void rollback_of_a_wrong_constraint_waits_for_a_decision(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    allow_leaving_data(&m);
    constrain(db, "node.hostname==n1", false);
    assert_true(task(db, 1)->volume->left);
    constrain(db, "node.hostname==n0", true);
    assert_int_equal(task(db, 1)->node, 0);
    assert_string_equal(use(n[0], NULL), "");
    assert_int_equal(task(db, 1)->node, n[0]);
}

static void choice_needs_all_volumes_of_the_task(void **state)
{
    uint64_t db = create(mounting(build_service("db", 1), "wal"), "wait");

    (void)state;
    report(n[2], "data", IDENTITY(.id = 7));
    assert_non_null(strstr(use(n[2], NULL), "also use volume wal, which n2 does not have"));
    report(n[2], "wal", IDENTITY(.id = 8));
    assert_string_equal(use(n[2], NULL), "");
    assert_int_equal(task(db, 1)->node, n[2]);
}

static void choice_leaves_other_replicas_alone(void **state)
{
    uint64_t db = create(build_service("db", 2), NULL);

    (void)state;
    report(n[2], "data", IDENTITY(.id = 7));
    assert_non_null(strstr(use(n[2], NULL), "has 2 current copies"));
    assert_string_equal(use(n[2], "n1"), "");
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_int_equal(task(db, 2)->node, n[2]);
}

static void constraint_does_not_choose_a_stray_copy(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    allow_leaving_data(&m);
    report(n[2], "data", IDENTITY(.id = 7));
    run();
    constrain(db, "node.hostname==n2", false);
    assert_int_equal(task(db, 1)->node, 0);
}

static void constraint_does_not_choose_an_outdated_copy(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    report(n[2], "data", IDENTITY(.id = 7));
    assert_string_equal(use(n[2], NULL), "");
    run();
    constrain(db, "node.hostname==n0", false);
    assert_string_equal(state_on(n[0]), "outdated");
    assert_string_equal(state_on(n[2]), "current");
}

static void constraint_that_allows_two_outdated_copies_chooses_none_if_one_is_down(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    report(n[1], "data", IDENTITY(.id = 6));
    report(n[2], "data", IDENTITY(.id = 7));
    run();
    assert_string_equal(use(n[2], NULL), "");
    run();
    set_state(n[0], NODE_STATE(DOWN));
    constrain(db, "node.hostname!=n2", false);
    assert_string_equal(state_on(n[1]), "outdated");
    assert_string_equal(state_on(n[2]), "current");
}

static void constraint_does_not_bypass_an_import(void **state)
{
    uint64_t db;

    (void)state;
    report(n[0], "data", IDENTITY(.id = 7, .imported_ns = m.now_ns));
    db = create(on_n2(build_service("db", 1)), "wait");
    assert_int_equal(task(db, 1)->node, 0);
}

static void accepting_the_failover_of_one_service_leaves_the_other_with_its_data(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    (void)create(build_service("web", 1), "new");
    set_state(n[0], NODE_STATE(DOWN));
    assert_string_equal(use(n[1], NULL), "");
    set_state(n[0], NODE_STATE(READY));
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(use(n[1], "n0"), "");
    assert_int_equal(task(db, 1)->node, n[1]);
}

static void outdated_copy_is_not_used_after_the_current_one_was_removed(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    report(n[2], "data", IDENTITY(.id = 7));
    assert_string_equal(use(n[2], NULL), "");
    model_delete(&m, db);
    run();
    vanish(n[2], true);
    db = database(NULL);
    assert_non_null(strstr(task(db, 1)->status->err, "n0, which has only an outdated copy"));
    vanish(n[0], true);
    run();
    assert_int_equal(task(db, 1)->status->state, TASK_STATE(RUNNING));
}

/* An update takes the database from n0 to n1. A task that never ran has stamped a copy on n2 in between.
 * Return: the node of the task after an automatic rollback to @constraint. */
static uint64_t node_after_automatic_rollback(const char *constraint)
{
    Swarm__V1__VolumeStamp stamp = SWARM__V1__VOLUME_STAMP__INIT;
    uint64_t db = database(NULL);
    Swarm__V1__Service *s;

    constrain(db, "node.hostname==n1", false);
    stamp.lineage = 101;
    stamp.failover = true;
    stamp.epoch = volume_record(m.view, "data")->epoch - 1;
    report(n[2], "data", IDENTITY(.id = 7, .stamp = &stamp));
    run();
    assert_string_equal(state_on(n[2]), "diverged");
    s = model_edit(&m, db);
    for (size_t i = 0; i < 2; i++) {
        pb_add(&s->n_spec_history, &s->spec_history,
               pb_new(&swarm__v1__spec_history_entry__descriptor));
        s->spec_history[i]->change = pb_new(&swarm__v1__spec_change__descriptor);
    }
    s->spec_history[1]->change->action = SWARM__V1__SPEC_CHANGE__ACTION__AUTOMATIC_ROLLBACK;
    model_update(&m, s);
    constrain(db, constraint, true);
    return task(db, 1)->node;
}

static void automatic_rollback_returns_to_the_copy_that_the_update_has_left(void **state)
{
    (void)state;
    assert_int_equal(node_after_automatic_rollback("node.hostname==n0"), n[0]);
}

static void automatic_rollback_does_not_go_to_a_copy_that_may_be_empty(void **state)
{
    (void)state;
    allow_leaving_data(&m);
    assert_int_equal(node_after_automatic_rollback("node.hostname==n2"), 0);
}

static void new_constraint_does_not_select_an_empty_leftover(void **state)
{
    uint64_t db = database("wait");
    struct txn *x;

    (void)state;
    report(n[2], "data", IDENTITY(.id = 7));
    x = model_begin(&m);
    describe(x, n[2])->volumes[0]->content = SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY;
    model_commit(&m, x);
    run();
    constrain(db, "node.hostname==n2", false);
    assert_string_equal(state_on(n[0]), "current");
    assert_string_equal(state_on(n[2]), "unused");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(new_constraint_chooses_a_copy_but_a_rollback_does_not),
        T(repeated_deploy_does_not_change_the_current_copy),
        T(rollback_of_a_wrong_constraint_waits_for_a_decision),
        T(choice_needs_all_volumes_of_the_task),
        T(choice_leaves_other_replicas_alone),
        T(constraint_does_not_choose_a_stray_copy),
        T(constraint_does_not_choose_an_outdated_copy),
        T(constraint_that_allows_two_outdated_copies_chooses_none_if_one_is_down),
        T(constraint_does_not_bypass_an_import),
        T(accepting_the_failover_of_one_service_leaves_the_other_with_its_data),
        T(outdated_copy_is_not_used_after_the_current_one_was_removed),
        T(automatic_rollback_returns_to_the_copy_that_the_update_has_left),
        T(automatic_rollback_does_not_go_to_a_copy_that_may_be_empty),
        T(new_constraint_does_not_select_an_empty_leftover),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
