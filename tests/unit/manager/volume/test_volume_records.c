/* SPDX-License-Identifier: Apache-2.0
 * Which copy of a volume a task gets after outages, rollbacks, rejoins, restores and upgrades. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/level.h"
#include "manager/view/constraint_history.h"
#include "manager/volume/move/transfer.h"
#include "manager/volume/record.h"
#include "manager/volume/use/use.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

static struct model m;
static uint64_t n[3];
static uint64_t last_id;

static Swarm__V1__NodeDescription *describe(struct txn *x, uint64_t node)
{
    return txn_edit_node(x, view_node(m.view, node))->description;
}

static Swarm__V1__Cluster *edit_cluster(struct txn *x)
{
    return txn_edit(x, view_object(m.view, view_cluster(m.view)->meta->key));
}

static uint64_t join(const char *name)
{
    uint64_t node = model_node(&m, name, 4000000000, 1ll << 33);
    struct txn *x = model_begin(&m);

    describe(x, node)->feature_level = SW_LEVEL_DATA;
    model_commit(&m, x);
    return node;
}

static int setup(void **state)
{
    (void)state;
    model_init(&m, 6);
    m.orchestrator_first = true;
    last_id = 100;
    n[0] = join("n0");
    n[1] = join("n1");
    n[2] = join("n2");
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

#define IDENTITY(...)                                                                              \
    (&(Swarm__V1__VolumeIdentity){                                                                 \
        PROTOBUF_C_MESSAGE_INIT(&swarm__v1__volume_identity__descriptor), __VA_ARGS__ })

static void report(uint64_t node, const char *name, const Swarm__V1__VolumeIdentity *identity)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, node);
    Swarm__V1__NodeVolume *v = pb_new(&swarm__v1__node_volume__descriptor);

    v->name = sw_strdup(name);
    v->identity = identity != NULL ? pb_clone(identity) : NULL;
    pb_add(&d->n_volumes, &d->volumes, v);
    model_commit(&m, x);
}

/* The node's last volume disappears. */
static void vanish(uint64_t node, bool by_user)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, node);

    if (by_user) {
        d->removed_volumes = sw_realloc(d->removed_volumes, sizeof(uint64_t));
        d->removed_volumes[0] = d->volumes[d->n_volumes - 1]->identity->id;
        d->n_removed_volumes = 1;
    }
    pb_free(d->volumes[--d->n_volumes]);
    model_commit(&m, x);
}

/* Nodes create the volumes of their running tasks. The first one gets the ID 101. */
static void run(void)
{
    model_run(&m);
    model_advance(&m, MODEL_S(6));
    model_run(&m);
    sw_list_each(l, view_list(m.view, VIEW_TASK))
    {
        const struct view_task *t = view_as_task(sw_list_entry(l, struct view_object, link));

        for (size_t i = 0; status_state(t->t) == TASK_STATE(RUNNING) && t->t->volume != NULL &&
                           i < t->t->volume->n_claims;
             i++) {
            const Swarm__V1__VolumeClaim *claim = t->t->volume->claims[i];

            if (local_volume_on(t->node, claim->name) == NULL && !claim->must_exist)
                report(t->t->node, claim->name, IDENTITY(.id = ++last_id, .stamp = claim->stamp));
        }
    }
    model_settle(&m);
}

static void pass(int64_t seconds)
{
    model_advance(&m, MODEL_S(seconds));
    run();
}

static void set_state(uint64_t node, Swarm__V1__NodeState state)
{
    model_node_state(&m, node, state);
    run();
}

static Swarm__V1__Service *mounting(Swarm__V1__Service *s, const char *volume)
{
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__Mount *mount = pb_new(&swarm__v1__mount__descriptor);

    mount->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    mount->source = sw_strdup(volume);
    pb_add(&c->n_mounts, &c->mounts, mount);
    return s;
}

static uint64_t create(Swarm__V1__Service *s, const char *policy)
{
    uint64_t key;

    build_label(s, "swarm.lost-volume", policy);
    key = model_create(&m, VIEW_SERVICE, mounting(s, "data"));
    run();
    return key;
}

static Swarm__V1__Service *on_n2(Swarm__V1__Service *s)
{
    build_constraint(s, "node.hostname==n2");
    return s;
}

static Swarm__V1__Service *reader(void)
{
    Swarm__V1__Service *s = mounting(build_service("reader", 1), "data");

    s->spec->task->container->mounts[0]->read_only = true;
    return s;
}

static uint64_t database(const char *policy)
{
    return create(build_service("db", 1), policy);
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

static const char *state_on(uint64_t node)
{
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(volume_record(m.view, "data"), node);

    return copy != NULL ? volume_copy_state(copy) : "none";
}

/* Return: the error's message, or "". */
static const char *use(uint64_t node, const char *from)
{
    static struct sw_err err;
    const struct volume_use_request request = { "data", node, from, m.now_ns };
    struct txn *x = model_begin(&m);

    if (volume_use(m.view, &request, x, NULL, &err) < 0) {
        txn_free(x);
        return err.msg;
    }
    model_commit(&m, x);
    run();
    return "";
}

/* Replaces the constraints as manager/control does. @constraint may be NULL. */
static void constrain(uint64_t service, const char *constraint, bool rollback)
{
    const struct view_service *was = view_service(m.view, service);
    Swarm__V1__Service *s = model_edit(&m, service);
    struct txn *x = model_begin(&m);

    pb_free(sw_steal(s->spec->task->placement));
    if (constraint != NULL)
        build_constraint(s, constraint);
    if (!rollback)
        (void)volume_use_by_constraint(m.view, was, s->spec, m.now_ns, x, NULL);
    model_commit(&m, x);
    constraint_history_record(s, was->s, rollback);
    model_update(&m, s);
    run();
}

/* ---- outages --------------------------------------------------------------------------------- */

static void task_continues_after_an_outage_of_less_than_ten_minutes(void **state)
{
    uint64_t db = database(NULL);
    uint64_t first = model_in_slot(&m, db, 1);

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    pass(580);
    assert_string_equal(task(db, 1)->status->err,
                        "waiting for volume data: it is on n0, which is down; after 10m0s the task "
                        "may start elsewhere without its data (swarm.lost-volume)");
    set_state(n[0], NODE_STATE(READY));
    assert_int_equal(model_in_slot(&m, db, 1), first);
}

static void copy_is_diverged_after_the_wait_until_a_user_decides(void **state)
{
    uint64_t db = database("1m");

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    pass(60);
    set_state(n[0], NODE_STATE(READY));
    assert_int_equal(task(db, 1)->node, n[1]);
    assert_string_equal(state_on(n[0]), "diverged");
    assert_string_equal(use(n[0], NULL), "");
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_int_equal(task(db, 1)->volume->claims[0]->id, 101);
    assert_string_equal(state_on(n[1]), "outdated");
}

static void accepting_a_failover_restarts_nothing(void **state)
{
    uint64_t db = database("new");
    uint64_t second;

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    second = model_in_slot(&m, db, 1);
    assert_string_equal(use(n[1], NULL), "");
    assert_int_equal(model_in_slot(&m, db, 1), second);
    assert_string_equal(state_on(n[0]), "outdated");
}

static void time_without_a_leader_and_clock_jumps_do_not_end_the_wait(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    m.now_ns += MODEL_S(3600);
    model_new_leader(&m);
    pass(60);
    m.now_ns += MODEL_S(3600);
    scheduler_note_clock_jump(m.sched);
    pass(60);
    assert_int_equal(task(db, 1)->node, 0);
    pass(600);
    assert_int_equal(task(db, 1)->node, n[1]);
}

static void first_task_may_have_written_before_it_was_reported(void **state)
{
    uint64_t db = model_create(&m, VIEW_SERVICE, mounting(build_service("db", 1), "data"));

    (void)state;
    model_settle(&m);
    model_node_state(&m, n[0], NODE_STATE(DOWN));
    model_advance(&m, MODEL_S(60));
    assert_int_equal(task(db, 1)->node, 0);
}

static void cluster_default_applies_to_services_without_the_label(void **state)
{
    uint64_t db = database(NULL);
    Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);
    Swarm__V1__Cluster *c;
    struct txn *x;

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    x = model_begin(&m);
    c = edit_cluster(x);
    c->feature_level = SW_LEVEL_DATA;
    l->key = sw_strdup("swarm.lost-volume");
    l->value = sw_strdup("new");
    pb_add(&c->spec->annotations->n_labels, &c->spec->annotations->labels, l);
    model_commit(&m, x);
    run();
    assert_int_equal(task(db, 1)->node, n[1]);
}

static void scaling_down_in_an_outage_keeps_the_slot_with_the_data(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    scale(db, 2);
    scale(db, 1);
    set_state(n[0], NODE_STATE(READY));
    assert_int_equal(task(db, 1)->node, n[0]);
}

/* ---- shared volumes and jobs ----------------------------------------------------------------- */

static void services_that_share_a_new_volume_start_and_fail_over_together(void **state)
{
    uint64_t proxy = model_create(&m, VIEW_SERVICE, mounting(build_service("proxy", 1), "data"));
    uint64_t db = database(NULL);

    (void)state;
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_int_equal(task(proxy, 1)->node, n[0]);
    set_state(n[0], NODE_STATE(DOWN));
    pass(600);
    assert_int_equal(task(db, 1)->node, n[1]);
    assert_int_equal(task(proxy, 1)->node, n[1]);
}

static void service_without_the_label_waits_as_long_as_the_database(void **state)
{
    uint64_t proxy = create(build_service("proxy", 1), NULL);

    (void)state;
    (void)database("wait");
    set_state(n[0], NODE_STATE(DOWN));
    pass(3600);
    assert_int_equal(task(proxy, 1)->node, 0);
}

static void services_on_different_nodes_may_each_have_a_copy(void **state)
{
    Swarm__V1__Service *s = build_service("other", 1);

    (void)state;
    (void)database("wait");
    build_constraint(s, "node.hostname==n2");
    assert_false(task(create(s, "wait"), 1)->volume->left);
    assert_string_equal(state_on(n[0]), "current");
    assert_string_equal(state_on(n[2]), "current");
}

static void job_stays_with_the_data_after_a_failure_and_follows_the_database(void **state)
{
    uint64_t job;

    (void)state;
    (void)database("new");
    job = create(build_job("backup", 1, 1), NULL);
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(FAILED));
    run();
    assert_int_equal(task(job, 0)->node, n[0]);
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    set_state(n[0], NODE_STATE(DOWN));
    set_state(n[0], NODE_STATE(READY));
    model_update(&m, model_edit(&m, job));
    run();
    assert_int_equal(task(job, 0)->node, n[1]);
}

static void check_job_that_ran_first_follows(bool read_only, const char *policy)
{
    Swarm__V1__Service *s = mounting(build_job("backup", 1, 1), "data");
    uint64_t job;

    s->spec->task->container->mounts[0]->read_only = read_only;
    job = model_create(&m, VIEW_SERVICE, s);
    run();
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    assert_int_equal(task(create(on_n2(build_service("db", 1)), policy), 1)->node, n[2]);
    model_update(&m, model_edit(&m, job));
    run();
    assert_int_equal(task(job, 0)->node, n[2]);
}

static void read_only_job_that_ran_first_follows_the_database(void **state)
{
    (void)state;
    check_job_that_ran_first_follows(true, "wait");
}

static void writing_job_that_ran_first_follows_and_its_copy_is_diverged(void **state)
{
    (void)state;
    check_job_that_ran_first_follows(false, NULL);
    assert_string_equal(state_on(n[0]), "diverged");
}

static void end_of_a_run_on_the_former_copy_does_not_bind_the_job_to_it(void **state)
{
    uint64_t db = database(NULL);
    uint64_t job;

    (void)state;
    model_update(&m, on_n2(model_edit(&m, db)));
    model_settle(&m); /* the new task is placed, but does not run yet */
    job = model_create(&m, VIEW_SERVICE, mounting(build_job("backup", 1, 1), "data"));
    model_settle(&m);
    assert_int_equal(task(job, 0)->node, n[0]);
    run();
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    run();
    assert_string_equal(state_on(n[0]), "diverged");
}

static void task_that_fails_over_to_a_current_copy_does_not_create_it(void **state)
{
    uint64_t db = database("new");

    (void)state;
    (void)create(on_n2(build_service("other", 1)), NULL);
    set_state(n[1], NODE_STATE(DOWN));
    set_state(n[0], NODE_STATE(DOWN));
    assert_true(task(db, 1)->volume->claims[0]->must_exist);
    assert_int_equal(task(db, 1)->volume->claims[0]->id, 102);
}

static void rejected_task_stays_with_the_service_that_shares_its_new_volume(void **state)
{
    uint64_t app = model_create(&m, VIEW_SERVICE, mounting(build_service("app", 1), "data"));
    uint64_t other = model_create(&m, VIEW_SERVICE, mounting(build_service("other", 1), "data"));

    (void)state;
    model_settle(&m);
    model_report(&m, model_in_slot(&m, app, 1), TASK_STATE(REJECTED));
    model_settle(&m);
    run();
    assert_int_equal(task(app, 1)->node, task(other, 1)->node);
}

static void job_does_not_run_empty_while_the_database_cannot_leave(void **state)
{
    (void)state;
    constrain(database(NULL), "node.hostname==n0", false);
    set_state(n[0], NODE_STATE(DOWN));
    pass(3600);
    assert_int_equal(task(create(build_job("backup", 1, 1), NULL), 0)->node, 0);
    set_state(n[0], NODE_STATE(READY));
    assert_int_equal(volume_record(m.view, "data")->n_copies, 1);
}

static void volumes_that_differ_by_case_have_their_own_records(void **state)
{
    uint64_t other = model_create(&m, VIEW_SERVICE, mounting(build_service("other", 1), "Data"));
    uint64_t db = database(NULL);

    (void)state;
    assert_int_not_equal(task(db, 1)->node, task(other, 1)->node);
    assert_string_equal(volume_record(m.view, "Data")->name, "Data");
}

static void job_ignores_the_copy_of_a_replica_that_was_scaled_away(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    scale(db, 2);
    scale(db, 1);
    assert_int_equal(task(create(build_job("backup", 1, 1), NULL), 0)->node, n[0]);
}

static void second_completion_of_a_job_waits_for_the_data_of_the_first(void **state)
{
    uint64_t job = create(build_job("dump", 1, 2), "wait");

    (void)state;
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    set_state(n[0], NODE_STATE(DOWN));
    assert_int_equal(task(job, 1)->node, 0);
}

static void reader_that_was_placed_first_joins_the_writer(void **state)
{
    uint64_t first = model_create(&m, VIEW_SERVICE, reader());

    (void)state;
    run();
    (void)create(on_n2(build_service("db", 1)), "wait");
    assert_int_equal(task(first, 1)->node, n[2]);
    assert_string_equal(state_on(n[0]), "outdated");
}

static void job_that_was_placed_first_does_not_block_the_writer(void **state)
{
    uint64_t db;

    (void)state;
    (void)model_create(&m, VIEW_SERVICE, mounting(build_job("backup", 1, 1), "data"));
    model_settle(&m);
    db = create(on_n2(build_service("db", 1)), "wait");
    assert_int_equal(task(db, 1)->node, n[2]);
}

static void reader_with_another_writable_volume_gets_no_copy_of_its_own(void **state)
{
    uint64_t backup;

    (void)state;
    (void)database("wait");
    backup = model_create(&m, VIEW_SERVICE, on_n2(mounting(reader(), "dumps")));
    run();
    assert_int_equal(task(backup, 1)->node, 0);
}

static void new_mount_does_not_take_a_database_from_its_node(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    (void)model_create(&m, VIEW_SERVICE, mounting(build_service("web", 1), "logs"));
    report(n[2], "tmp", IDENTITY(.id = 7));
    set_state(n[2], NODE_STATE(DOWN));
    model_update(&m, mounting(mounting(model_edit(&m, db), "logs"), "tmp"));
    run();
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_int_equal(task(db, 1)->volume->n_claims, 3);
}

static void reader_goes_along_when_the_writer_leaves(void **state)
{
    uint64_t db = database("5s");
    uint64_t sidecar = model_create(&m, VIEW_SERVICE, reader());

    (void)state;
    run();
    set_state(n[0], NODE_STATE(DOWN));
    set_state(n[0], NODE_STATE(READY));
    assert_int_equal(task(db, 1)->node, n[1]);
    assert_int_equal(task(sidecar, 1)->node, n[1]);
    assert_string_equal(state_on(n[0]), "diverged");
    assert_string_equal(use(n[0], NULL), "");
    assert_int_equal(task(sidecar, 1)->node, n[0]);
}

static void new_user_of_a_shared_volume_waits_for_a_disconnected_node(void **state)
{
    uint64_t app;

    (void)state;
    (void)database(NULL);
    set_state(n[0], NODE_STATE(DISCONNECTED));
    app = create(build_service("app", 1), NULL);
    assert_int_equal(task(app, 1)->node, 0);
    set_state(n[0], NODE_STATE(READY));
    assert_int_equal(task(app, 1)->node, n[0]);
}

/* ---- decisions ------------------------------------------------------------------------------- */

static void new_constraint_chooses_a_copy_but_a_rollback_does_not(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    report(n[2], "data", IDENTITY(.id = 7));
    run();
    constrain(db, "node.hostname==n2", false);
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

static void broad_constraint_does_not_choose_a_stray_copy(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    report(n[2], "data", IDENTITY(.id = 7));
    run();
    constrain(db, "node.hostname!=n0", false);
    assert_int_equal(task(db, 1)->node, 0);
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

/* ---- identity -------------------------------------------------------------------------------- */

static void rejoined_node_is_recognized_and_other_copies_are_not(void **state)
{
    uint64_t db = database("wait");
    uint64_t again;

    (void)state;
    report(n[1], "data", IDENTITY(.id = 101)); /* a cloned machine */
    report(n[2], "data", IDENTITY(.id = 7, .imported_ns = m.now_ns));
    pass(3600);
    model_node_remove(&m, n[0]);
    run();
    assert_int_equal(task(db, 1)->node, 0);
    again = join("renamed");
    report(again, "data", IDENTITY(.id = 101));
    run();
    assert_int_equal(task(db, 1)->node, again);
}

static uint64_t rejoin_n0(void)
{
    uint64_t again = join("n0");

    report(again, "data", IDENTITY(.id = 101));
    run();
    return again;
}

/* The model has no loop for moves, so it stays in its first stage. */
static void start_move(uint64_t source, uint64_t target)
{
    Swarm__V1__VolumeMove *move = pb_new(&swarm__v1__volume_move__descriptor);
    struct txn *x = model_begin(&m);
    Swarm__V1__Cluster *c = edit_cluster(x);

    move->id = 1;
    move->source = source;
    move->target = target;
    pb_add(&move->n_volumes, &move->volumes, sw_strdup("data"));
    pb_add(&c->n_volume_moves, &c->volume_moves, move);
    model_commit(&m, x);
}

static void rejoined_node_is_recognized_while_another_copy_is_moved(void **state)
{
    uint64_t db = database(NULL);
    uint64_t again = rejoin_n0();

    (void)state;
    report(n[1], "data", IDENTITY(.id = 7));
    start_move(n[1], n[2]);
    model_node_remove(&m, n[0]);
    run();
    assert_int_equal(task(db, 1)->node, again);
    assert_false(task(db, 1)->volume->left);
}

static void rejoined_node_is_recognized_before_its_move_is_committed(void **state)
{
    struct txn *x = model_begin(&m);

    (void)state;
    (void)database(NULL);
    start_move(rejoin_n0(), n[2]);
    assert_false(transfer_is_possible(m.view, view_cluster(m.view)->volume_moves[0], x));
    set_state(n[0], NODE_STATE(DOWN));
    assert_true(transfer_is_possible(m.view, view_cluster(m.view)->volume_moves[0], x));
    txn_free(x);
}

static void rejoined_node_is_recognized_after_a_decision_for_another_replica(void **state)
{
    uint64_t db = database("wait");
    uint64_t again;

    (void)state;
    scale(db, 2);
    again = rejoin_n0();
    assert_string_equal(use(task(db, 2)->node, NULL), "");
    set_state(n[0], NODE_STATE(DOWN));
    assert_int_equal(task(db, 1)->node, again);
}

static void rejoined_node_is_recognized_after_another_replica_was_placed_there(void **state)
{
    uint64_t db = database("wait");
    uint64_t again = rejoin_n0();

    (void)state;
    scale(db, 2);
    assert_int_equal(task(db, 2)->node, again);
    set_state(n[0], NODE_STATE(DOWN));
    assert_int_equal(task(db, 1)->node, again);
}

static void import_during_an_outage_is_used_when_the_node_is_removed(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    report(n[2], "data", IDENTITY(.id = 7, .imported_ns = m.now_ns));
    pass(3600);
    assert_int_equal(task(db, 1)->node, 0);
    model_node_remove(&m, n[0]);
    run();
    assert_int_equal(task(db, 1)->node, n[2]);
}

static void vanished_volume_is_waited_for_and_a_stray_one_is_not_used(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    scale(db, 0);
    vanish(n[0], false);
    report(n[0], "data", IDENTITY(.id = 7));
    scale(db, 1);
    assert_non_null(strstr(task(db, 1)->status->err, "it was on n0, which no longer has it"));
    vanish(n[0], true);
    report(n[0], "data", IDENTITY(.id = 101));
    run();
    assert_int_equal(task(db, 1)->node, n[0]);
}

static void removed_volume_is_forgotten(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    scale(db, 0);
    vanish(n[0], true);
    scale(db, 1);
    assert_false(task(db, 1)->volume->left);
    assert_int_equal(volume_record(m.view, "data")->n_copies, 1);
}

static void removed_volume_must_be_created_again_for_a_service_that_waits(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    scale(db, 0);
    vanish(n[0], true);
    scale(db, 1);
    assert_int_equal(task(db, 1)->node, 0);
    report(n[0], "data", IDENTITY(.id = 7, .requested = true));
    run();
    assert_int_equal(task(db, 1)->volume->claims[0]->id, 7);
}

/* Return: a service that was on n0 at the time of the backup, and whose task has ended since. */
static uint64_t restored_database(void)
{
    uint64_t db = database("wait");
    struct txn *x = model_begin(&m);

    edit_cluster(x)->restored_ns = m.now_ns;
    model_commit(&m, x);
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(SHUTDOWN));
    run();
    assert_int_equal(task(db, 1)->node, 0);
    return db;
}

static void task_waits_for_a_manager_that_a_restore_has_removed(void **state)
{
    uint64_t db = database(NULL);
    struct txn *x = model_begin(&m);
    uint64_t again;

    (void)state;
    edit_cluster(x)->restored_ns = m.now_ns;
    model_commit(&m, x);
    model_node_remove(&m, n[0]);
    run();
    pass(300);
    assert_int_equal(task(db, 1)->node, 0);
    again = join("n0");
    report(again, "data", IDENTITY(.id = 101));
    run();
    assert_int_equal(task(db, 1)->node, again);
}

static void report_later_choice(uint64_t node)
{
    Swarm__V1__VolumeStamp stamp = SWARM__V1__VOLUME_STAMP__INIT;

    stamp.lineage = 101;
    stamp.epoch = view_cluster(m.view)->restored_ns / 1000000;
    report(node, "data", IDENTITY(.id = 7, .stamp = &stamp));
    pass(30);
}

static void restored_store_learns_of_a_move(void **state)
{
    uint64_t db = restored_database();

    (void)state;
    vanish(n[0], false);
    pass(60);
    report(n[2], "data", IDENTITY(.id = 101, .move = 5));
    run();
    assert_int_equal(task(db, 1)->node, n[2]);
}

static void restored_store_learns_of_a_choice(void **state)
{
    uint64_t db = restored_database();

    (void)state;
    report_later_choice(n[2]);
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_string_equal(state_on(n[0]), "outdated");
}

static void failover_and_return_that_a_restore_has_lost_leave_a_diverged_copy(void **state)
{
    Swarm__V1__VolumeStamp stamp = SWARM__V1__VOLUME_STAMP__INIT;
    uint64_t db = restored_database();

    (void)state;
    stamp.lineage = 101;
    stamp.failover = true;
    stamp.epoch = volume_record(m.view, "data")->epoch + 2;
    vanish(n[0], false);
    report(n[0], "data", IDENTITY(.id = 101, .stamp = &stamp));
    stamp.epoch--;
    report(n[2], "data", IDENTITY(.id = 7, .stamp = &stamp));
    pass(30);
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(state_on(n[2]), "diverged");
    assert_string_equal(use(n[0], NULL), "");
    assert_string_equal(state_on(n[2]), "outdated");
}

static void choice_that_is_reported_too_late_after_a_restore_is_diverged(void **state)
{
    uint64_t db = restored_database();

    (void)state;
    pass(30);
    report_later_choice(n[2]);
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(state_on(n[2]), "diverged");
}

static void stray_volume_without_an_identity_is_not_used(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    scale(db, 0);
    vanish(n[0], false);
    scale(db, 1);
    report(n[0], "data", NULL);
    run();
    assert_int_equal(task(db, 1)->node, 0);
}

static void original_that_returns_after_its_clone_has_joined_is_diverged(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    report(join("n0"), "data", IDENTITY(.id = 101));
    run();
    set_state(n[0], NODE_STATE(READY));
    assert_int_not_equal(task(db, 1)->node, n[0]);
    assert_string_equal(state_on(n[0]), "diverged");
}

static void move_that_is_reported_long_after_a_restore_stops_no_task(void **state)
{
    uint64_t db = database("wait");
    struct txn *x = model_begin(&m);

    (void)state;
    edit_cluster(x)->restored_ns = m.now_ns;
    model_commit(&m, x);
    pass(3600);
    report(n[2], "data", IDENTITY(.id = 101, .move = 5));
    run();
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(state_on(n[2]), "diverged");
}

static void missing_volume_is_still_awaited_when_the_service_is_created_again(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    scale(db, 0);
    vanish(n[0], false);
    model_delete(&m, db);
    run();
    db = database("wait");
    assert_int_equal(task(db, 1)->node, 0);
}

static void last_use_is_known_after_the_node_was_removed(void **state)
{
    int64_t down_ns;

    (void)state;
    (void)database("wait");
    pass(3600);
    down_ns = m.now_ns;
    set_state(n[0], NODE_STATE(DOWN));
    model_node_remove(&m, n[0]);
    run();
    assert_int_equal(volume_record(m.view, "data")->copies[0]->used_ns, down_ns);
}

/* ---- upgrades -------------------------------------------------------------------------------- */

static Swarm__V1__Volume *slot_record(uint64_t node)
{
    Swarm__V1__Volume *old = pb_new(&swarm__v1__volume__descriptor);

    old->annotations = pb_new(&swarm__v1__annotations__descriptor);
    old->annotations->name = sw_strdup("db.1");
    old->service = sw_strdup("db");
    old->node = node;
    pb_add(&old->n_names, &old->names, sw_strdup("data"));
    return old;
}

static void set_manager_level(uint32_t level)
{
    struct txn *x = model_begin(&m);

    txn_edit_node(x, view_node(m.view, n[0]))->role = SWARM__V1__NODE_ROLE__MANAGER;
    describe(x, n[0])->feature_level = level;
    model_commit(&m, x);
}

static void slot_record_is_imported_and_kept_until_all_managers_are_upgraded(void **state)
{
    Swarm__V1__Volume *old = slot_record(n[2]);
    uint64_t db, key;

    (void)state;
    set_manager_level(SW_LEVEL_OPERATIONS);
    report(n[1], "data", IDENTITY(.id = 7));
    report(n[2], "data", IDENTITY(.id = 8));
    key = model_create(&m, VIEW_VOLUME, old);
    model_new_leader(&m);
    db = database(NULL);
    assert_int_equal(task(db, 1)->node, n[2]);
    constrain(db, "node.hostname==n1", false);
    assert_int_equal(((Swarm__V1__Volume *)view_object(m.view, key)->msg)->node, n[1]);
    set_manager_level(SW_LEVEL_DATA);
    run();
    assert_null(view_object(m.view, key));
}

static void record_that_an_earlier_leader_deleted_is_rebuilt_without_a_restart(void **state)
{
    uint64_t db = database("new");
    uint64_t running;

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    set_state(n[0], NODE_STATE(READY));
    running = model_in_slot(&m, db, 1);
    model_delete(&m, volume_record(m.view, "data")->meta->key);
    model_new_leader(&m);
    run();
    assert_int_equal(model_in_slot(&m, db, 1), running);
    assert_string_equal(state_on(n[1]), "current");
}

static void departure_under_an_earlier_leader_is_diverged(void **state)
{
    uint64_t db = database("new");
    Swarm__V1__Volume *old = slot_record(n[1]);
    Swarm__V1__TaskVolume *placed;
    struct txn *x;

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    x = model_begin(&m);
    placed = txn_edit_task(x, view_task(m.view, model_in_slot(&m, db, 1)))->volume;
    pb_free(placed->claims[--placed->n_claims]);
    pb_free(sw_steal(describe(x, n[1])->volumes[0]->identity));
    txn_delete(x, VIEW_VOLUME, volume_record(m.view, "data"));
    (void)txn_create(x, VIEW_VOLUME, old);
    model_commit(&m, x);
    model_new_leader(&m);
    run();
    assert_string_equal(state_on(n[0]), "diverged");
    assert_string_equal(use(n[1], NULL), "");
}

#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(task_continues_after_an_outage_of_less_than_ten_minutes),
        T(copy_is_diverged_after_the_wait_until_a_user_decides),
        T(accepting_a_failover_restarts_nothing),
        T(time_without_a_leader_and_clock_jumps_do_not_end_the_wait),
        T(first_task_may_have_written_before_it_was_reported),
        T(cluster_default_applies_to_services_without_the_label),
        T(services_that_share_a_new_volume_start_and_fail_over_together),
        T(service_without_the_label_waits_as_long_as_the_database),
        T(services_on_different_nodes_may_each_have_a_copy),
        T(job_stays_with_the_data_after_a_failure_and_follows_the_database),
        T(read_only_job_that_ran_first_follows_the_database),
        T(writing_job_that_ran_first_follows_and_its_copy_is_diverged),
        T(end_of_a_run_on_the_former_copy_does_not_bind_the_job_to_it),
        T(task_that_fails_over_to_a_current_copy_does_not_create_it),
        T(rejected_task_stays_with_the_service_that_shares_its_new_volume),
        T(job_does_not_run_empty_while_the_database_cannot_leave),
        T(reader_goes_along_when_the_writer_leaves),
        T(outdated_copy_is_not_used_after_the_current_one_was_removed),
        T(last_use_is_known_after_the_node_was_removed),
        T(new_user_of_a_shared_volume_waits_for_a_disconnected_node),
        T(volumes_that_differ_by_case_have_their_own_records),
        T(new_constraint_chooses_a_copy_but_a_rollback_does_not),
        T(repeated_deploy_does_not_change_the_current_copy),
        T(rollback_of_a_wrong_constraint_waits_for_a_decision),
        T(choice_needs_all_volumes_of_the_task),
        T(choice_leaves_other_replicas_alone),
        T(rejoined_node_is_recognized_and_other_copies_are_not),
        T(rejoined_node_is_recognized_while_another_copy_is_moved),
        T(rejoined_node_is_recognized_before_its_move_is_committed),
        T(rejoined_node_is_recognized_after_a_decision_for_another_replica),
        T(rejoined_node_is_recognized_after_another_replica_was_placed_there),
        T(import_during_an_outage_is_used_when_the_node_is_removed),
        T(vanished_volume_is_waited_for_and_a_stray_one_is_not_used),
        T(removed_volume_is_forgotten),
        T(removed_volume_must_be_created_again_for_a_service_that_waits),
        T(restored_store_learns_of_a_move),
        T(task_waits_for_a_manager_that_a_restore_has_removed),
        T(restored_store_learns_of_a_choice),
        T(failover_and_return_that_a_restore_has_lost_leave_a_diverged_copy),
        T(choice_that_is_reported_too_late_after_a_restore_is_diverged),
        T(slot_record_is_imported_and_kept_until_all_managers_are_upgraded),
        T(record_that_an_earlier_leader_deleted_is_rebuilt_without_a_restart),
        T(stray_volume_without_an_identity_is_not_used),
        T(original_that_returns_after_its_clone_has_joined_is_diverged),
        T(move_that_is_reported_long_after_a_restore_stops_no_task),
        T(missing_volume_is_still_awaited_when_the_service_is_created_again),
        T(broad_constraint_does_not_choose_a_stray_copy),
        T(constraint_does_not_bypass_an_import),
        T(job_ignores_the_copy_of_a_replica_that_was_scaled_away),
        T(second_completion_of_a_job_waits_for_the_data_of_the_first),
        T(reader_that_was_placed_first_joins_the_writer),
        T(job_that_was_placed_first_does_not_block_the_writer),
        T(reader_with_another_writable_volume_gets_no_copy_of_its_own),
        T(new_mount_does_not_take_a_database_from_its_node),
        T(scaling_down_in_an_outage_keeps_the_slot_with_the_data),
        T(accepting_the_failover_of_one_service_leaves_the_other_with_its_data),
        T(departure_under_an_earlier_leader_is_diverged),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
