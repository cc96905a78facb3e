/* SPDX-License-Identifier: Apache-2.0
 * Rotating a secret's content: races, nodes with earlier versions, and which revisions are kept. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/view/revision.h"
#include "proto/pb.h"
#include "tests/unit/manager/api/control/fake.h"

static uint64_t secret, node;
static struct outcome outcome;
static struct sw_err err;

static int setup(void **state)
{
    Swarm__V1__Secret *s;

    fake_setup(state);
    s = pb_new(&swarm__v1__secret__descriptor);
    s->spec = pb_new(&swarm__v1__secret_spec__descriptor);
    s->spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    s->spec->annotations->name = sw_strdup("key");
    assert_int_equal(pb_set_bytes(&s->spec->data, "a", 1), 0);
    secret = model_create(&f.m, VIEW_SECRET, s);
    node = model_node(&f.m, "n1", 1, 1);
    return 0;
}

static void decide_all(void)
{
    struct txn *x;

    while (f.n > 0)
        decide();
    x = model_begin(&f.m);
    revision_sweep(f.m.view, x);
    model_commit(&f.m, x);
}

static void post_user(Swarm__V1__Service *s)
{
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__SecretReference *ref = pb_new(&swarm__v1__secret_reference__descriptor);

    ref->id = sw_strdup(id_of(secret));
    ref->name = sw_strdup("key");
    assert_int_equal(pb_add(&c->n_secrets, &c->secrets, ref), 0);
    assert_int_equal(create_anonymously(&f.c, spec_of(s), on_done, &outcome, &err), 0);
}

static const Swarm__V1__Service *user(void)
{
    return view_by_name(f.m.view, VIEW_SERVICE, "user")->msg;
}

static void run_user(Swarm__V1__Service *s)
{
    post_user(s);
    decide_all();
    model_run(&f.m);
}

static int rotate(uint8_t content, uint32_t signal)
{
    const Swarm__V1__SecretSpec *was = view_secret(f.m.view, secret)->spec;
    const struct control_data_update u = { .kind = VIEW_SECRET,
                                           .version = version_of(secret),
                                           .annotations = was->annotations,
                                           .has_data = true,
                                           .data = { 1, &content },
                                           .templating = was->templating,
                                           .signal = signal };

    return control_data_update(&f.c, "key", &u, on_done, &outcome, &err);
}

/* Return: the first byte of that revision; 0 if it was deleted. */
static int content_of(uint64_t revision)
{
    const struct view_object *o = revision_find(f.m.view, secret, revision);

    return o != NULL ? revision_fields(o->kind, o->msg).data->data[0] : 0;
}

static void revisions_are_kept_only_for_specs_and_live_tasks(void **state)
{
    (void)state;
    run_user(build_service("user", 1));
    for (uint8_t c = 'b'; c <= 'd'; c++) {
        assert_int_equal(rotate(c, 0), 0);
        decide_all();
    }
    assert_int_equal(content_of(1), 'a');
    assert_int_equal(content_of(2), 0);
    assert_int_equal(content_of(3), 'c');
    assert_int_equal(content_of(4), 'd');
    model_run(&f.m);
    decide_all();
    assert_int_equal(content_of(1), 'a'); /* the last one that worked */
    model_advance(&f.m, MODEL_S(5));
    decide_all();
    assert_int_equal(content_of(1), 0);
    model_delete(&f.m, user()->meta->key);
    model_delete(&f.m, secret);
    decide_all();
    assert_int_equal(view_count(f.m.view, VIEW_SECRET), 0);
}

static void concurrently_updated_service_gets_the_new_revision(void **state)
{
    (void)state;
    run_user(build_service("user", 1));
    assert_int_equal(rotate('b', 0), 0);
    touch(user()->meta->key);
    decide_all();
    assert_int_equal(outcome.err.code, 0);
    assert_int_equal(revision_ref_to(user()->spec->task, secret).number, 2);
}

static void service_is_not_created_with_a_superseded_revision(void **state)
{
    (void)state;
    assert_int_equal(rotate('b', 0), 0);
    post_user(build_service("user", 1));
    decide_all();
    assert_int_equal(outcome.err.code, SW_E_SEQUENCE);
}

static void a_job_is_not_run_again(void **state)
{
    (void)state;
    run_user(build_job("user", 1, 1));
    assert_int_equal(rotate('b', 0), 0);
    decide_all();
    assert_int_equal(user()->spec_version, 1);
    assert_int_equal(content_of(1), 'a');
}

#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, fake_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(revisions_are_kept_only_for_specs_and_live_tasks),
        T(concurrently_updated_service_gets_the_new_revision),
        T(service_is_not_created_with_a_superseded_revision),
        T(a_job_is_not_run_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
