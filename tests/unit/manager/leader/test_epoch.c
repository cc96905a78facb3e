/* SPDX-License-Identifier: Apache-2.0
 * The overlay's keys are replaced without a moment in which a receiver lacks one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "manager/leader/epoch.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define HOUR MODEL_S(3600)

struct fixture {
    struct model m;
    uint64_t a, b;
    int64_t wake;
};

static const Swarm__V1__Cluster *cluster(struct fixture *f)
{
    return view_cluster(f->m.view);
}

static const Swarm__V1__EpochSecret *newest(struct fixture *f)
{
    return cluster(f)->epochs[cluster(f)->n_epochs - 1];
}

/* What the driver does: look, commit, look again until there is nothing to do. */
static void look(struct fixture *f)
{
    for (unsigned i = 0; i < 20; i++) {
        struct txn *x = model_begin(&f->m);

        f->wake = epoch_step(f->m.view, f->m.now_ns, &f->m.rnd, x);
        if (txn_len(x) == 0) {
            txn_free(x);
            return;
        }
        model_commit(&f->m, x);
    }
    fail_msg("it never comes to rest");
}

static void publish(struct fixture *f, uint64_t node, uint64_t epoch)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(f->m.view, node));
    Swarm__V1__NodeDataKey *k = pb_new(&swarm__v1__node_data_key__descriptor);

    k->epoch = epoch;
    assert_int_equal(pb_add(&n->n_data_keys, &n->data_keys, k), 0);
    model_commit(&f->m, x);
    look(f);
}

static void acknowledge(struct fixture *f, uint64_t node, uint64_t epoch)
{
    struct txn *x = model_begin(&f->m);

    txn_edit_node(x, view_node(f->m.view, node))->data_epoch = epoch;
    model_commit(&f->m, x);
    look(f);
}

static void set_period(struct fixture *f, int64_t ns)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Cluster *c = txn_edit(x, view_object(f->m.view, cluster(f)->meta->key));

    c->spec->data_key_period_ns = ns;
    model_commit(&f->m, x);
    look(f);
}

static void ask(struct fixture *f)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Cluster *c = txn_edit(x, view_object(f->m.view, cluster(f)->meta->key));

    c->rotate_epoch = true;
    model_commit(&f->m, x);
    look(f);
}

static void let_pass(struct fixture *f, int64_t ns)
{
    f->m.now_ns += ns;
    look(f);
}

static int setup(void **state)
{
    static struct fixture f;

    memset(&f, 0, sizeof(f));
    model_init(&f.m, 11);
    f.a = model_node(&f.m, "a", 1, 1);
    f.b = model_node(&f.m, "b", 1, 1);
    model_settle(&f.m);
    look(&f);
    publish(&f, f.a, 1);
    publish(&f, f.b, 1);
    acknowledge(&f, f.a, 1);
    acknowledge(&f, f.b, 1);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    model_fini(&((struct fixture *)*state)->m);
    return 0;
}

static void the_first_epoch_is_used_at_once(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(cluster(f)->n_epochs, 1);
    assert_int_equal(newest(f)->epoch, 1);
    assert_int_equal(newest(f)->secret.len, 32);
    assert_true(newest(f)->send_ns != 0);
}

static void after_twelve_hours_a_new_one_is_announced_and_not_yet_used(void **state)
{
    struct fixture *f = *state;
    uint8_t old[32];

    memcpy(old, newest(f)->secret.data, 32);
    assert_int_equal(f->wake, f->m.now_ns + 12 * HOUR);
    let_pass(f, 12 * HOUR - 1);
    assert_int_equal(cluster(f)->n_epochs, 1);
    let_pass(f, 1);
    assert_int_equal(cluster(f)->n_epochs, 2);
    assert_int_equal(newest(f)->epoch, 2);
    assert_memory_not_equal(newest(f)->secret.data, old, 32);
    assert_memory_equal(cluster(f)->epochs[0]->secret.data, old, 32);
    assert_int_equal(newest(f)->known_ns, 0);
    assert_int_equal(newest(f)->send_ns, 0);
}

static void it_is_used_when_every_node_has_published_and_then_acknowledged(void **state)
{
    struct fixture *f = *state;

    ask(f);
    assert_false(cluster(f)->rotate_epoch);
    publish(f, f->a, 2);
    assert_int_equal(newest(f)->known_ns, 0);
    publish(f, f->b, 2);
    assert_true(newest(f)->known_ns != 0);
    acknowledge(f, f->b, 2);
    assert_int_equal(newest(f)->send_ns, 0);
    acknowledge(f, f->a, 2);
    assert_true(newest(f)->send_ns != 0);
    assert_int_equal(cluster(f)->n_epochs, 2);
}

static void an_early_acknowledgement_does_not_skip_the_publishing(void **state)
{
    struct fixture *f = *state;

    ask(f);
    acknowledge(f, f->a, 2);
    acknowledge(f, f->b, 2);
    assert_int_equal(newest(f)->known_ns, 0);
}

static void a_silent_node_delays_each_stage_by_a_minute_at_most(void **state)
{
    struct fixture *f = *state;

    ask(f);
    publish(f, f->a, 2);
    assert_int_equal(f->wake, f->m.now_ns + MODEL_S(60));
    let_pass(f, MODEL_S(60));
    assert_true(newest(f)->known_ns != 0);
    assert_int_equal(newest(f)->send_ns, 0);
    acknowledge(f, f->a, 2);
    let_pass(f, MODEL_S(60) - 1);
    assert_int_equal(newest(f)->send_ns, 0);
    let_pass(f, 1);
    assert_true(newest(f)->send_ns != 0);
}

static void a_node_that_is_down_or_has_no_data_plane_is_not_waited_for(void **state)
{
    struct fixture *f = *state;

    model_node_state(&f->m, f->b, NODE_STATE(DOWN));
    (void)model_node(&f->m, "c", 1, 1);
    ask(f);
    publish(f, f->a, 2);
    acknowledge(f, f->a, 2);
    assert_true(newest(f)->send_ns != 0);
}

static void disconnected_node_is_waited_for(void **state)
{
    struct fixture *f = *state;

    model_node_state(&f->m, f->b, NODE_STATE(DISCONNECTED));
    ask(f);
    publish(f, f->a, 2);
    acknowledge(f, f->a, 2);
    assert_int_equal(newest(f)->send_ns, 0);
}

static void the_one_before_goes_after_five_minutes(void **state)
{
    struct fixture *f = *state;

    ask(f);
    publish(f, f->a, 2);
    publish(f, f->b, 2);
    acknowledge(f, f->a, 2);
    acknowledge(f, f->b, 2);
    assert_int_equal(f->wake, f->m.now_ns + MODEL_S(300));
    let_pass(f, MODEL_S(300));
    assert_int_equal(cluster(f)->n_epochs, 1);
    assert_int_equal(newest(f)->epoch, 2);
    assert_true(newest(f)->send_ns != 0);
    assert_int_equal(f->wake, (int64_t)newest(f)->since_ns + 12 * HOUR);
}

static void the_one_before_stays_for_a_node_that_did_not_acknowledge_until_the_next(void **state)
{
    struct fixture *f = *state;

    ask(f);
    publish(f, f->a, 2);
    publish(f, f->b, 2);
    acknowledge(f, f->a, 2);
    let_pass(f, MODEL_S(60));
    assert_true(newest(f)->send_ns != 0);
    let_pass(f, 11 * HOUR);
    assert_int_equal(cluster(f)->n_epochs, 2);
    let_pass(f, HOUR);
    assert_int_equal(cluster(f)->n_epochs, 2);
    assert_int_equal(cluster(f)->epochs[0]->epoch, 2);
    assert_int_equal(newest(f)->epoch, 3);
}

static void the_operators_period_counts(void **state)
{
    struct fixture *f = *state;

    set_period(f, MODEL_S(10));
    assert_int_equal(f->wake, (int64_t)newest(f)->since_ns + MODEL_S(10));
    let_pass(f, MODEL_S(10));
    assert_int_equal(newest(f)->epoch, 2);
}

static void two_wishes_during_a_rotation_are_one_after_it(void **state)
{
    struct fixture *f = *state;

    ask(f);
    ask(f);
    assert_int_equal(newest(f)->epoch, 2);
    assert_true(cluster(f)->rotate_epoch);
    publish(f, f->a, 2);
    publish(f, f->b, 2);
    acknowledge(f, f->a, 2);
    acknowledge(f, f->b, 2);
    assert_int_equal(newest(f)->epoch, 3);
    assert_false(cluster(f)->rotate_epoch);
    assert_int_equal(cluster(f)->n_epochs, 2);
    assert_true(cluster(f)->epochs[0]->send_ns != 0);
}

static void a_clock_that_was_far_ahead_does_not_stop_rotation(void **state)
{
    struct fixture *f = *state;

    f->m.now_ns += 1000 * HOUR;
    ask(f);
    f->m.now_ns -= 1000 * HOUR;
    look(f);
    assert_true(newest(f)->known_ns != 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        T(the_first_epoch_is_used_at_once),
        T(after_twelve_hours_a_new_one_is_announced_and_not_yet_used),
        T(it_is_used_when_every_node_has_published_and_then_acknowledged),
        T(an_early_acknowledgement_does_not_skip_the_publishing),
        T(a_silent_node_delays_each_stage_by_a_minute_at_most),
        T(a_node_that_is_down_or_has_no_data_plane_is_not_waited_for),
        T(disconnected_node_is_waited_for),
        T(the_one_before_goes_after_five_minutes),
        T(the_one_before_stays_for_a_node_that_did_not_acknowledge_until_the_next),
        T(the_operators_period_counts),
        T(two_wishes_during_a_rotation_are_one_after_it),
        T(a_clock_that_was_far_ahead_does_not_stop_rotation),
#undef T
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
