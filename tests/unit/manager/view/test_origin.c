/* SPDX-License-Identifier: Apache-2.0
 * What tasks keep of a service that is removed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "proto/pb.h"
#include "tests/sim/model.h"

struct fixture {
    struct model m;
    uint64_t web;
    uint64_t task;
};

static int setup(void **state)
{
    static struct fixture f;
    Swarm__V1__Service *s = build_service("web", 1);

    model_init(&f.m, 1);
    (void)model_node(&f.m, "n1", 1000000000ll, 1ll << 30);
    s->spec->task->container->stop_grace_ns = pb_new(&swarm__v1__optional_int64__descriptor);
    s->spec->task->container->stop_grace_ns->value = 1000000000;
    f.web = model_create(&f.m, VIEW_SERVICE, s);
    model_run(&f.m);
    f.task = model_in_slot(&f.m, f.web, 1);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    model_fini(&((struct fixture *)*state)->m);
    return 0;
}

static void remove_service(struct fixture *f, bool edit_task_too, bool delete_task_first)
{
    struct txn *x = model_begin(&f->m);
    const struct view_task *vt = view_task(f->m.view, f->task);

    if (delete_task_first)
        txn_delete(x, VIEW_TASK, vt->t);
    if (edit_task_too)
        txn_edit_task(x, vt)->desired = TASK_STATE(REMOVE);
    txn_delete(x, VIEW_SERVICE, view_service(f->m.view, f->web)->s);
    model_commit(&f->m, x);
}

static void a_task_keeps_its_specification_name_and_id(void **state)
{
    struct fixture *f = *state;
    char id[SW_ID_CHARS + 1];
    char before[SW_ID_CHARS + 1];
    const struct view_task *vt = view_task(f->m.view, f->task);

    (void)view_task_service_id(vt, before);
    assert_int_equal(strlen(before), SW_ID_CHARS);
    remove_service(f, false, false);
    vt = view_task(f->m.view, f->task);
    assert_non_null(vt);
    assert_null(vt->service);
    assert_non_null(view_task_spec(vt, NULL));
    assert_int_equal(view_task_spec(vt, NULL)->container->stop_grace_ns->value, 1000000000);
    assert_string_equal(view_task_service(vt)->name, "web");
    assert_string_equal(view_task_service_id(vt, id), before);
}

static void a_change_of_the_task_in_the_same_transaction_counts(void **state)
{
    struct fixture *f = *state;
    const struct view_task *vt;

    remove_service(f, true, false);
    vt = view_task(f->m.view, f->task);
    assert_int_equal(vt->t->desired, TASK_STATE(REMOVE));
    assert_non_null(view_task_spec(vt, NULL));
}

static void a_task_deleted_with_it_stays_deleted(void **state)
{
    struct fixture *f = *state;

    remove_service(f, false, true);
    assert_null(view_task(f->m.view, f->task));
    assert_null(view_service(f->m.view, f->web));
}

static void an_old_task_keeps_the_version_it_was_made_from(void **state)
{
    struct fixture *f = *state;
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Service *s = txn_edit_service(x, view_service(f->m.view, f->web));
    Swarm__V1__ServiceSpecVersion *old = pb_new(&swarm__v1__service_spec_version__descriptor);

    old->spec_version = s->spec_version;
    old->task = pb_clone(s->spec->task);
    assert_int_equal(pb_add(&s->n_history, &s->history, old), 0);
    s->spec_version++;
    s->spec->task->container->stop_grace_ns->value = 7;
    model_commit(&f->m, x);
    remove_service(f, false, false);
    assert_int_equal(
        view_task_spec(view_task(f->m.view, f->task), NULL)->container->stop_grace_ns->value,
        1000000000);
}

static void an_ended_task_needs_none(void **state)
{
    struct fixture *f = *state;

    model_report(&f->m, f->task, TASK_STATE(COMPLETE));
    remove_service(f, false, false);
    assert_null(view_task(f->m.view, f->task)->t->origin);
}

static void nothing_follows_from_nothing(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Transaction t = SWARM__V1__TRANSACTION__INIT;

    view_expand(f->m.view, &t);
    assert_int_equal(t.n_changes, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_task_keeps_its_specification_name_and_id, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_change_of_the_task_in_the_same_transaction_counts, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_task_deleted_with_it_stays_deleted, setup, teardown),
        cmocka_unit_test_setup_teardown(an_old_task_keeps_the_version_it_was_made_from, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(an_ended_task_needs_none, setup, teardown),
        cmocka_unit_test_setup_teardown(nothing_follows_from_nothing, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
