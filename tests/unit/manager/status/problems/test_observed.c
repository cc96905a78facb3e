/* SPDX-License-Identifier: Apache-2.0
 * What the leader stores about clocks and managers. A round is 3 s, and node 0 leads. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/status/problems/observed.h"
#include "manager/view/problems.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define NODES 3

static struct model m;
static struct observed *observed;
static uint64_t keys[NODES];
static struct observed_sample samples[NODES];

static void set_manager(size_t i, bool manager)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(m.view, keys[i]));

    pb_free(n->manager);
    n->manager = manager ? pb_new(&swarm__v1__manager_status__descriptor) : NULL;
    model_commit(&m, x);
}

static int setup(void **state)
{
    (void)state;
    model_init(&m, 1);
    observed = observed_new();
    for (size_t i = 0; i < NODES; i++) {
        keys[i] = model_node(&m, (char[]){ (char)('a' + i), '\0' }, 0, 0);
        samples[i] = (struct observed_sample){ .heard = true, .reachable = true };
        set_manager(i, true);
    }
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    observed_free(observed);
    model_fini(&m);
    return 0;
}

static struct observed_sample sample(void *arg, const Swarm__V1__Node *n)
{
    size_t i = 0;

    (void)arg;
    while (keys[i] != n->meta->key)
        i++;
    return samples[i];
}

/* Return: the number of nodes that were written. */
static size_t rounds(unsigned n)
{
    size_t writes = 0;

    while (n-- > 0) {
        struct txn *x = model_begin(&m);

        observed_round(observed, m.view, &(struct observed_source){ sample, NULL }, 1, x);
        writes += txn_len(x);
        if (txn_len(x) > 0)
            model_commit(&m, x);
        else
            txn_free(x);
    }
    return writes;
}

static void elect(void)
{
    observed_free(observed);
    observed = observed_new();
}

static void expect(size_t i, const char *kind, const char *part)
{
    const Swarm__V1__Node *n = view_node(m.view, keys[i])->n;

    if (kind == NULL) {
        assert_null(node_problem_at(n, 0));
        return;
    }
    assert_int_equal(n->status->n_observed, 1);
    assert_string_equal(node_problem_at(n, 0)->kind, kind);
    assert_int_equal(node_problem_at(n, 0)->prevents, 0);
    if (strstr(node_problem_at(n, 0)->message, part) == NULL)
        fail_msg("%s", node_problem_at(n, 0)->message);
}

static void wrong_clock_is_written_once_and_removed_below_two_seconds(void **state)
{
    (void)state;
    samples[1].offset_ns = MODEL_MS(2900);
    assert_int_equal(rounds(200), 0);
    samples[1].offset_ns = MODEL_S(-90);
    assert_int_equal(rounds(4), 0);
    assert_int_equal(rounds(1), 1);
    expect(1, "clock-wrong", "is 1m30s behind those of the other nodes");
    samples[1].offset_ns = MODEL_S(-100);
    assert_int_equal(rounds(200), 0);
    samples[1].offset_ns = MODEL_MS(2900);
    assert_int_equal(rounds(200), 1);
    expect(1, "clock-wrong", "is 3s ahead of");
    samples[1].offset_ns = MODEL_MS(1900);
    assert_int_equal(rounds(2), 1);
    expect(1, NULL, NULL);
}

static void delayed_heartbeats_are_no_wrong_clock(void **state)
{
    (void)state;
    for (int i = 0; i < 50; i++) {
        samples[1].offset_ns = i % 5 == 0 ? 0 : MODEL_S(-6);
        assert_int_equal(rounds(1), 0);
    }
    for (size_t i = 0; i < NODES; i++)
        samples[i].offset_ns = MODEL_S(-20); /* the leader reads all of them late */
    assert_int_equal(rounds(50), 0);
}

static void leader_with_a_wrong_clock_names_itself_also_when_a_node_fails(void **state)
{
    (void)state;
    samples[1].offset_ns = samples[2].offset_ns = MODEL_S(-30);
    assert_int_equal(rounds(5), 1);
    expect(0, "clock-wrong", "is 30s ahead of those");
    model_node_state(&m, keys[2], NODE_STATE(DOWN));
    assert_int_equal(rounds(200), 0);
    model_node_state(&m, keys[1], NODE_STATE(DOWN));
    assert_int_equal(rounds(200), 0);
    model_node_remove(&m, keys[1]);
    model_node_remove(&m, keys[2]);
    assert_int_equal(rounds(2), 1);
    expect(0, NULL, NULL);
}

static void of_two_clocks_either_may_be_wrong(void **state)
{
    (void)state;
    samples[2].heard = false;
    samples[1].offset_ns = MODEL_S(30);
    assert_int_equal(rounds(5), 1);
    expect(1, "clock-wrong", "30s ahead of that of another node, and either may be wrong");
}

static void new_leader_keeps_the_entries_until_it_knows_better(void **state)
{
    (void)state;
    samples[0].offset_ns = MODEL_S(30);
    samples[1].disk_low = true;
    samples[2].reachable = false;
    assert_int_equal(rounds(20), 3);
    elect();
    samples[1] = samples[2] = (struct observed_sample){ 0 };
    assert_int_equal(rounds(19), 0);
    expect(0, "clock-wrong", "30s");
    expect(1, "manager-disk-low", "disk space");
    expect(2, "manager-unreachable", "cannot reach");
    samples[1] = samples[2] = (struct observed_sample){ .heard = true, .reachable = true };
    assert_int_equal(rounds(200), 2);
    expect(0, "clock-wrong", "30s");
    expect(1, NULL, NULL);
    expect(2, NULL, NULL);
}

static void manager_must_be_unreachable_for_a_minute_while_its_node_is_ready(void **state)
{
    (void)state;
    samples[1].reachable = false;
    assert_int_equal(rounds(19), 0);
    model_node_state(&m, keys[1], NODE_STATE(DOWN));
    assert_int_equal(rounds(200), 0);
    model_node_state(&m, keys[1], NODE_STATE(READY));
    assert_int_equal(rounds(19), 0);
    assert_int_equal(rounds(1), 1);
    expect(1, "manager-unreachable", "cannot reach");
    set_manager(1, false);
    assert_int_equal(rounds(200), 1);
    expect(1, NULL, NULL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static void refused_image_copy_is_kept_until_a_new_leader_has_asked_again(void **state)
{
    (void)state;
    set_manager(1, false);
    samples[1].refuses_image = samples[2].refuses_image = true;
    assert_int_equal(rounds(3), 2);
    samples[2].refuses_image = false;
    assert_int_equal(rounds(2), 1);
    elect();
    samples[1].refuses_image = false;
    assert_int_equal(rounds(40), 0);
    expect(1, "image-copy", "no second copy");
    assert_int_equal(rounds(2), 1);
    expect(1, NULL, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(wrong_clock_is_written_once_and_removed_below_two_seconds),
        TEST(delayed_heartbeats_are_no_wrong_clock),
        TEST(leader_with_a_wrong_clock_names_itself_also_when_a_node_fails),
        TEST(of_two_clocks_either_may_be_wrong),
        TEST(new_leader_keeps_the_entries_until_it_knows_better),
        TEST(manager_must_be_unreachable_for_a_minute_while_its_node_is_ready),
        TEST(refused_image_copy_is_kept_until_a_new_leader_has_asked_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
