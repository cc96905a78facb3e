/* SPDX-License-Identifier: Apache-2.0
 * What the problems say about drains that cannot move a volume. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "manager/status/problems/failed_drain.h"
#include "manager/status/problems/problems.h"
#include "manager/storage/move/volume_move.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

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

static uint64_t create(const char *name, const char *volume)
{
    Swarm__V1__Service *s = build_service(name, 1);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    uint64_t key;

    pb_add(&c->n_mounts, &c->mounts, pb_new(&swarm__v1__mount__descriptor));
    c->mounts[0]->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    c->mounts[0]->source = sw_strdup(volume);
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

static void set_label(uint64_t service, const char *key, const char *value)
{
    Swarm__V1__Service *s = model_edit(&m, service);

    build_label(s, key, value);
    model_update(&m, s);
}

static void drain_that_cannot_move_a_volume_is_a_problem(void **state)
{
    uint64_t db = create("db", "data");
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
    uint64_t db = create("db", "data");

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
    uint64_t db = create("db", "data");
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
        set_label(create(name, name), "swarm.drain-volume", "move");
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
        T(blocked_drain_shows_the_present_reason),
        T(suggested_command_omits_a_hostname_with_shell_syntax),
        T(each_of_many_blocked_drains_is_a_problem),
        T(drain_that_cannot_move_a_volume_is_a_problem),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
