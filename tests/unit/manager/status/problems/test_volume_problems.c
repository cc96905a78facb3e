/* SPDX-License-Identifier: Apache-2.0
 * What the problems and "service why" say about diverged copies, missing copies and drains. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "manager/status/problems/diverged.h"
#include "manager/status/problems/failed_drain.h"
#include "manager/status/problems/problems.h"
#include "manager/status/why/report.h"
#include "manager/storage/move/volume_move.h"
#include "manager/storage/use/use.h"
#include "proto/pb.h"
#include "tests/sim/model.h"
#include "tests/unit/manager/volume/defaults.h"

static struct model m;
static uint64_t n[2];
static struct failures failures;
static struct problems *problems;
static json_t *found;

static void on_change(void *arg, struct model *model, const struct view_change *c)
{
    (void)arg;
    failures_add(&failures, model->view, c);
    problems_note(problems, c);
}

static int setup(void **state)
{
    (void)state;
    model_init(&m, 6);
    n[0] = model_node(&m, "n0", 4000000000, 1ll << 33);
    n[1] = model_node(&m, "n1", 4000000000, 1ll << 33);
    failures = (struct failures){ 0 };
    problems = problems_new(m.view, &failures);
    m.watch = on_change;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    m.watch = NULL;
    json_decref(sw_steal(found));
    problems_free(problems);
    failures_fini(&failures);
    model_fini(&m);
    return 0;
}

static void run(void)
{
    model_run(&m);
    model_advance(&m, MODEL_S(6));
    model_run(&m);
}

/* Return: the error of the first problem of @kind, or "". */
static const char *problem(const char *kind)
{
    json_t *p;
    size_t i;

    run();
    assert_int_equal(problems_find(problems, m.now_ns / MODEL_MS(1), 0, &p), 0);
    if (p != NULL) {
        json_decref(found);
        found = p;
    }
    json_array_foreach(found, i, p)
    {
        if (strcmp(json_string_value(json_object_get(p, "kind")), kind) == 0)
            return json_string_value(json_object_get(p, "error"));
    }
    return "";
}

static void expect_part(const char *text, const char *part)
{
    if (strstr(text, part) == NULL)
        fail_msg("no '%s' in '%s'", part, text);
}

static void expect_why(uint64_t service, const char *part)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct why_report *r = why_report_new(m.view, &(struct why_options){ .service = service });
    struct sw_err err;

    while (why_report_step(r, m.now_ns, &text, &err) == WHY_MORE)
        continue;
    why_report_free(r);
    expect_part(sw_buf_str(&text), part);
}

static uint64_t create(const char *name, const char *volume, const char *policy)
{
    Swarm__V1__Service *s = build_service(name, 1);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    uint64_t key;

    pb_add(&c->n_mounts, &c->mounts, pb_new(&swarm__v1__mount__descriptor));
    c->mounts[0]->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    c->mounts[0]->source = sw_strdup(volume);
    build_label(s, "swarm.lost-volume", policy);
    key = model_create(&m, VIEW_SERVICE, s);
    assert_string_equal(problem("volume"), "");
    return key;
}

static void report_volume(uint64_t node)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(m.view, node))->description;

    pb_add(&d->n_volumes, &d->volumes, pb_new(&swarm__v1__node_volume__descriptor));
    d->volumes[0]->name = sw_strdup("data");
    model_commit(&m, x);
    run();
}

static void use(uint64_t node, const char *from)
{
    const struct volume_use_request request = {
        .volume = "data", .node = node, .from = from, .now_ns = m.now_ns
    };
    struct txn *x = model_begin(&m);
    struct sw_err err;

    assert_int_equal(volume_use(m.view, &request, x, NULL, &err), 0);
    model_commit(&m, x);
}

static void set_label(uint64_t service, const char *key, const char *value)
{
    Swarm__V1__Service *s = model_edit(&m, service);

    build_label(s, key, value);
    model_update(&m, s);
}

static const struct view_task *task(uint64_t service)
{
    return view_task(m.view, model_in_slot(&m, service, 1));
}

static void diverged_copy_is_a_problem_until_a_user_decides(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    uint64_t db = create("DB", "data", "new");

    (void)state;
    model_node_state(&m, n[0], NODE_STATE(DOWN));
    expect_part(problem("volume"), "bring the node back");
    expect_why(db, "its data is on n0, which is down");
    model_node_state(&m, n[0], NODE_STATE(READY));
    assert_string_equal(
        problem("volume"),
        "it uses volume data on n1, without the data on n0; to switch to that copy, "
        "run \"swarm volume use n0/data\"; to keep the present copy, run \"swarm "
        "volume use n1/data\"");
    problems_reset(problems);
    expect_part(problem("volume"), "n0/data");
    expect_why(db, "swarm volume use n0/data");
    expect_part(diverged_task_note(m.view, task(db), &text), "its data is on n0, which was down");
    use(n[1], NULL);
    assert_string_equal(problem("volume"), "");
    assert_null(diverged_task_note(m.view, task(db), &text));
}

static void lost_copy_is_a_problem_while_the_service_follows_the_volume(void **state)
{
    uint64_t db = create("db", "data{{.Task.Slot}}", NULL);

    (void)state;
    allow_leaving_data(&m);
    model_node_remove(&m, n[0]);
    assert_string_equal(problem("volume"), "");
    model_advance(&m, MODEL_S(600));
    expect_part(problem("volume"),
                "data1 on n1, without the data that was on n0, which was removed");
    set_label(db, "swarm.follow-volume", "false");
    assert_string_equal(problem("volume"), "");
    set_label(db, "swarm.follow-volume", NULL);
    expect_part(problem("volume"), "n1/data1");
    model_delete(&m, db);
    assert_string_equal(problem("volume"), "");
}

static void advice_for_separate_copies_keeps_the_other_service_on_its_data(void **state)
{
    uint64_t db = create("db", "data", NULL);
    Swarm__V1__Service *web = model_edit(&m, create("web", "data", NULL));

    (void)state;
    allow_leaving_data(&m);
    build_constraint(web, "node.hostname==n1");
    model_update(&m, web);
    expect_part(problem("volume"), "change the service's constraints");
    expect_part(problem("volume"), "swarm volume use --from n1 n1/data");
    use(n[1], "n1");
    assert_string_equal(problem("volume"), "");
    assert_int_equal(task(db)->t->node, n[0]);
}

static void waiting_task_names_the_node_and_the_other_copies(void **state)
{
    uint64_t db = create("db", "data", "wait");

    (void)state;
    model_node_state(&m, n[0], NODE_STATE(DOWN));
    expect_part(problem("waiting"), "waiting for volume data: it is on n0, which is down");
    expect_part(problem("service-down"), "0 of 1 tasks running: waiting for volume data");
    assert_string_equal(problem("volume"), "");
    expect_why(db, "the task's data is on n0");
    expect_why(db, "swarm volume import");
    expect_why(db, "both lack the later writes");
    report_volume(n[1]);
    model_node_remove(&m, n[0]);
    run();
    expect_why(db, "no node has the task's data; this node has another copy of volume data");
    expect_why(db, "other copies: n1 (unused)");
    expect_why(db, "swarm volume use n1/data");
    expect_why(db, "which leaves the current data behind");
}

static void advice_on_starting_without_the_data_ends_the_wait(void **state)
{
    uint64_t db = create("db", "data", NULL);

    (void)state;
    model_node_state(&m, n[0], NODE_STATE(DOWN));
    run();
    expect_why(db, "swarm service update --label-add swarm.lost-volume=new db");
    set_label(db, "swarm.lost-volume", "new");
    run();
    assert_int_equal(task(db)->t->node, n[1]);
}

static void why_knows_that_a_new_leader_waits_again(void **state)
{
    uint64_t db = create("db", "data", NULL);

    (void)state;
    model_node_state(&m, n[0], NODE_STATE(DOWN));
    run();
    m.now_ns += MODEL_S(3600);
    model_new_leader(&m);
    run();
    expect_why(db, "the task's data is on n0");
}

static void drain_that_cannot_move_a_volume_is_a_problem(void **state)
{
    uint64_t db = create("db", "data", NULL);
    struct volume_moves *moves = volume_moves_new(m.sched);
    struct txn *x;

    (void)state;
    report_volume(n[0]);
    set_label(db, "swarm.drain-volume", "move");
    model_node_availability(&m, n[1], SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    model_node_availability(&m, n[0], SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
    assert_string_equal(problem("drain"), "");
    x = model_begin(&m);
    (void)volume_moves_step(moves, m.view, m.now_ns, x);
    model_commit(&m, x);
    volume_moves_free(moves);
    expect_part(problem("drain"), "volume data of service db cannot be moved: ");
    model_delete(&m, db);
    assert_string_equal(problem("drain"), "");
}

static int64_t step_moves(void *arg, struct model *model, struct txn *x)
{
    struct volume_moves *moves = volume_moves_new(model->sched);

    (void)arg;
    (void)volume_moves_step(moves, model->view, model->now_ns, x);
    volume_moves_free(moves);
    return 0;
}

static void blocked_drain_shows_the_present_reason(void **state)
{
    uint64_t db = create("db", "data", NULL);

    (void)state;
    report_volume(n[0]);
    report_volume(n[1]);
    set_label(db, "swarm.drain-volume", "move");
    m.step = step_moves;
    model_node_availability(&m, n[0], SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
    expect_part(problem("drain"), "no suitable node");
    model_node_availability(&m, n[1], SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    expect_part(problem("drain"), "no other node is active");
    assert_int_equal(view_cluster(m.view)->n_volume_moves, 1);
}

static void suggested_command_omits_a_hostname_with_shell_syntax(void **state)
{
    uint64_t db = create("db", "data", NULL);
    struct txn *x = model_begin(&m);

    (void)state;
    pb_set_string(&txn_edit_node(x, view_node(m.view, n[1]))->description->hostname, "a;b");
    model_commit(&m, x);
    report_volume(n[0]);
    report_volume(n[1]);
    set_label(db, "swarm.drain-volume", "move");
    m.step = step_moves;
    model_node_availability(&m, n[0], SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
    expect_part(problem("drain"), view_node(m.view, n[1])->o->id);
}

static void new_task_of_the_only_replica_fits_only_where_its_data_is(void **state)
{
    uint64_t db = create("db", "data", "wait");

    (void)state;
    run();
    expect_why(db, "\"TotalNodes\":2,\"AcceptingNodes\":1");
    expect_why(db, "the task's data is on n");
    expect_why(db, "\"Notes\":[]");
    model_scale(&m, db, 2);
    run();
    expect_why(db, "\"AcceptingNodes\":2");
}

static void each_of_many_blocked_drains_is_a_problem(void **state)
{
    enum { BLOCKED = VOLUME_MOVES_KEPT + 4 };
    uint64_t nodes[BLOCKED];

    (void)state;
    for (size_t i = 0; i < 2; i++)
        model_node_availability(&m, n[i], SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    for (size_t i = 0; i < BLOCKED; i++) {
        const char name[] = { 'v', (char)('a' + i), '\0' };

        nodes[i] = model_node(&m, name, 0, 0);
        set_label(create(name, name, NULL), "swarm.drain-volume", "move");
        model_node_availability(&m, nodes[i], SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
    }
    m.step = step_moves;
    run();
    for (size_t i = 0; i < BLOCKED; i++)
        assert_non_null(failed_drain_find(m.view, view_node(m.view, nodes[i]), NULL));
    assert_int_equal(view_cluster(m.view)->n_volume_moves, BLOCKED);
}

#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(diverged_copy_is_a_problem_until_a_user_decides),
        T(lost_copy_is_a_problem_while_the_service_follows_the_volume),
        T(advice_for_separate_copies_keeps_the_other_service_on_its_data),
        T(waiting_task_names_the_node_and_the_other_copies),
        T(advice_on_starting_without_the_data_ends_the_wait),
        T(why_knows_that_a_new_leader_waits_again),
        T(blocked_drain_shows_the_present_reason),
        T(suggested_command_omits_a_hostname_with_shell_syntax),
        T(new_task_of_the_only_replica_fits_only_where_its_data_is),
        T(each_of_many_blocked_drains_is_a_problem),
        T(drain_that_cannot_move_a_volume_is_a_problem),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
