/* SPDX-License-Identifier: Apache-2.0
 * The list of problems that a node reports. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "agent/base/problem/problem.h"
#include "common/base/time.h"
#include "proto/pb.h"

#define WALL_NS (1700000000 * SW_NS_PER_S)

static Swarm__V1__NodeDescription *last;
static int64_t now_s;

static int reset(void **state)
{
    (void)state;
    problem_reset();
    pb_free(last);
    last = NULL;
    now_s = 1000;
    return 0;
}

static const Swarm__V1__NodeDescription *described(void)
{
    pb_free(last);
    last = pb_new(&swarm__v1__node_description__descriptor);
    problem_describe(last);
    return last;
}

/* Return: the number of times that the list changed. */
static unsigned advance(unsigned seconds)
{
    unsigned changes = 0;

    for (; seconds > 0; seconds--) {
        now_s++;
        changes += problem_publish(now_s * SW_NS_PER_S, WALL_NS + now_s * SW_NS_PER_S);
    }
    return changes;
}

static void problem_is_reported_at_once_and_withdrawn_after_the_hold_time(void **state)
{
    const Swarm__V1__NodeProblem *p;

    (void)state;
    problem_set("disk-full", 0, PROBLEM_TASKS, "%s is full", "/var");
    assert_int_equal(advance(1), 1);
    assert_int_equal(advance(100), 0);
    p = described()->problems[0];
    assert_string_equal(p->kind, "disk-full");
    assert_string_equal(p->message, "/var is full");
    assert_int_equal(p->prevents, 1);
    assert_int_equal(p->since_ns, WALL_NS + 1001 * SW_NS_PER_S);
    problem_clear("disk-full", 0);
    assert_false(problem_is_set("disk-full", 0));
    assert_int_equal(advance(4), 0);
    assert_int_equal(advance(1), 1);
    assert_int_equal(described()->n_problems, 0);
}

static void problem_that_keeps_returning_does_not_flap(void **state)
{
    unsigned changes = 0;

    (void)state;
    for (unsigned i = 0; i < 120; i++) {
        problem_set("runtime", 0, PROBLEM_TASKS, "broken");
        problem_clear("runtime", 0);
        changes += advance(30);
    }
    assert_int_equal(changes, 7); /* hold times of 5, 10 and 20 s expire; that of 40 s does not */
    assert_int_equal(advance(30), 1);
}

static void changing_message_is_reported_once_a_minute(void **state)
{
    unsigned changes = 0;

    (void)state;
    for (unsigned i = 0; i < 180; i++) {
        problem_set("conntrack", 0, PROBLEM_WARNING, "%u entries", i);
        changes += advance(1);
    }
    assert_int_equal(changes, 3);
    problem_set("conntrack", 0, PROBLEM_OVERLAYS, "full");
    assert_int_equal(advance(1), 1);
    assert_string_equal(described()->problems[0]->message, "full");
}

static void problems_of_many_networks_leave_room_for_one_of_the_node(void **state)
{
    (void)state;
    for (uint64_t network = 1; network <= 100; network++)
        problem_set("network", network, PROBLEM_NETWORK, "cannot apply");
    problem_set("disk-full", 0, PROBLEM_TASKS, "full");
    (void)advance(1);
    assert_int_equal(described()->n_problems, 10);
    assert_string_equal(last->problems[8]->kind, "disk-full");
}

static void problems_beyond_the_limit_are_reported_as_one(void **state)
{
    (void)state;
    for (uint64_t network = 1; network <= 9; network++)
        problem_set("network", network, PROBLEM_NETWORK, "cannot apply %d", (int)network);
    (void)advance(1);
    assert_int_equal(described()->n_problems, 9);
    assert_string_equal(last->problems[8]->kind, "more-problems");
    assert_non_null(strstr(last->problems[8]->message, "cannot apply 9"));
    assert_int_equal(last->problems[8]->prevents, PROBLEM_OVERLAYS);
    assert_int_equal(last->problems[8]->network, 0);
    problem_clear("network", 1);
    assert_int_equal(advance(5), 1);
    assert_int_equal(described()->n_problems, 8);
    assert_int_equal(last->problems[7]->network, 9);
}

static void message_is_cut_and_has_only_printable_characters(void **state)
{
    (void)state;
    problem_set("policy", 0, PROBLEM_TASKS, "a\nb\x1b\xff%1000s", "");
    (void)advance(1);
    assert_int_equal(strlen(described()->problems[0]->message), 319);
    assert_memory_equal(last->problems[0]->message, "a b?? ", 6);
}

static void exact_problem_is_neither_delayed_nor_combined(void **state)
{
    (void)state;
    for (char kind[] = "a"; kind[0] <= 'z'; kind[0]++)
        problem_set(kind, 0, PROBLEM_TASKS, "broken");
    (void)advance(1);
    problem_set("volume-list", 0, PROBLEM_WARNING, "too many");
    problem_publish_exact("volume-list", now_s * SW_NS_PER_S, WALL_NS);
    assert_int_equal(described()->n_problems, 16);
    assert_string_equal(last->problems[14]->kind, "volume-list");
    problem_clear("volume-list", 0);
    problem_publish_exact("volume-list", now_s * SW_NS_PER_S, WALL_NS);
    assert_string_equal(described()->problems[14]->kind, "o");
}

static void completed_message_is_reported_at_once_but_only_once(void **state)
{
    (void)state;
    problem_set("disk-full", 0, PROBLEM_TASKS, "full");
    assert_int_equal(advance(1), 1);
    problem_set("disk-full", 0, PROBLEM_TASKS, "full of images");
    problem_complete("disk-full");
    assert_int_equal(advance(1), 1);
    problem_set("disk-full", 0, PROBLEM_TASKS, "full of logs");
    problem_complete("disk-full");
    assert_int_equal(advance(59), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, reset, reset)
        T(problem_is_reported_at_once_and_withdrawn_after_the_hold_time),
        T(completed_message_is_reported_at_once_but_only_once),
        T(problem_that_keeps_returning_does_not_flap),
        T(changing_message_is_reported_once_a_minute),
        T(problems_of_many_networks_leave_room_for_one_of_the_node),
        T(problems_beyond_the_limit_are_reported_as_one),
        T(message_is_cut_and_has_only_printable_characters),
        T(exact_problem_is_neither_delayed_nor_combined),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
