/* SPDX-License-Identifier: Apache-2.0
 * What the system changes between a request and its commit. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "proto/pb.h"
#include "tests/unit/manager/api/control/fake.h"

#define GIB (1ll << 30)
#define CPU 1000000000ll

/* Who saw the failing specification would bring it back without a word. */
static void an_update_made_before_a_rollback_is_refused_after_it(void **state)
{
    Swarm__V1__Service *s = build_service("web", 1);
    struct control_service_update u = { .what = "web" };
    struct outcome o[2] = { { 0 } };
    struct sw_err err;
    uint64_t web;

    (void)state;
    (void)model_node(&f.m, "n1", 8 * CPU, 8 * GIB);
    build_update(s, 1, 0, MODEL_S(9))->failure_action =
        SWARM__V1__UPDATE_CONFIG__FAILURE_ACTION__ROLLBACK;
    s->spec_base = 1;
    web = model_create(&f.m, VIEW_SERVICE, s);
    model_run(&f.m);
    s = model_edit(&f.m, web);
    build_image(s, "nginx:2");
    u.version = version_of(web);
    u.spec = spec_of(s);
    assert_int_equal(control_service_update(&f.c, &u, on_done, &o[0], &err), 0);
    decide();
    model_run(&f.m);
    u.version = version_of(web);
    u.spec = spec_of(model_edit(&f.m, web));
    u.spec->replicated->replicas = 5;
    assert_int_equal(control_service_update(&f.c, &u, on_done, &o[1], &err), 0);
    model_report(&f.m, model_in_slot(&f.m, web, 1), TASK_STATE(FAILED));
    model_settle(&f.m);
    assert_null(view_service(f.m.view, web)->s->previous_spec);
    decide();
    assert_int_equal(o[1].fired, 1);
    assert_int_equal(o[1].err.code, SW_E_SEQUENCE);
    assert_string_not_equal(view_service(f.m.view, web)->s->spec->task->container->image,
                            "nginx:2");
}

static uint64_t cluster(void)
{
    return view_cluster(f.m.view)->meta->key;
}

static Swarm__V1__ClusterSpec *with_history(int32_t limit)
{
    Swarm__V1__ClusterSpec *s = pb_clone(view_cluster(f.m.view)->spec);

    s->task_history_limit = limit;
    return s;
}

static void prepare_cluster(void)
{
    struct txn *x = model_begin(&f.m);
    Swarm__V1__Cluster *c = txn_edit(x, view_object(f.m.view, cluster()));

    c->root_ca = pb_new(&swarm__v1__root_ca__descriptor);
    c->spec_base = 1; /* as bootstrap does */
    model_commit(&f.m, x);
}

/* The overlay's keys are replaced step by step, each a change of the cluster object; so is a
 * demotion. */
static void what_the_system_changes_fails_no_update_of_the_swarm(void **state)
{
    struct control_cluster_update u = { .rotate_worker_token = true };
    struct outcome o[3] = { { 0 } };
    struct sw_err err;

    (void)state;
    prepare_cluster();
    u.version = version_of(cluster());
    touch(cluster()); /* before the request */
    u.spec = with_history(3);
    assert_int_equal(control_cluster_update(&f.c, &u, on_done, &o[0], &err), 0);
    u.spec = with_history(4); /* somebody else's, made from the same version */
    assert_int_equal(control_cluster_update(&f.c, &u, on_done, &o[1], &err), 0);
    touch(cluster()); /* before the commit */
    while (f.n > 0)
        decide();
    assert_int_equal(o[0].fired, 1);
    assert_int_equal(o[0].err.code, 0);
    assert_int_equal(o[1].fired, 1);
    assert_int_equal(o[1].err.code, SW_E_SEQUENCE);
    assert_int_equal(view_cluster(f.m.view)->spec->task_history_limit, 3);
    assert_int_equal(view_cluster(f.m.view)->root_ca->worker_token_secret.len, 16);
    u.spec = with_history(5);
    is_refused(control_cluster_update(&f.c, &u, on_done, &o[2], &err), &err, SW_E_SEQUENCE,
               "rpc error: code = Unknown desc = update out of sequence");
}

/* A node's tasks are orphaned with it; one that ended is deleted at any time. */
static void a_task_deleted_in_between_fails_no_removal_of_a_node(void **state)
{
    uint64_t n = model_node(&f.m, "n1", 8 * CPU, 8 * GIB);
    uint64_t web = model_create(&f.m, VIEW_SERVICE, build_service("web", 2));
    struct outcome o[2] = { { 0 } };
    struct sw_err err;

    (void)state;
    model_run(&f.m);
    assert_int_equal(control_node_remove(&f.c, id_of(n), true, on_done, &o[0], &err), 0);
    model_delete(&f.m, model_in_slot(&f.m, web, 1));
    while (f.n > 0)
        decide();
    assert_int_equal(o[0].fired, 1);
    assert_int_equal(o[0].err.code, 0);
    assert_null(view_node(f.m.view, n));
}

#define T(fn) cmocka_unit_test_setup_teardown(fn, fake_setup, fake_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(an_update_made_before_a_rollback_is_refused_after_it),
        T(what_the_system_changes_fails_no_update_of_the_swarm),
        T(a_task_deleted_in_between_fails_no_removal_of_a_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
