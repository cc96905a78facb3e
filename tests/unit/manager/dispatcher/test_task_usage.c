/* SPDX-License-Identifier: Apache-2.0
 * The bounds on requests for the usage of tasks, and on a node's reports. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "tests/unit/manager/dispatcher/cluster.h"

static struct cluster *c;
static unsigned reports;

static void on_usage(void *arg, uint64_t node, const Swarm__V1__TaskUsageReport *report)
{
    (void)arg;
    (void)report;
    assert_int_equal(node, c->n[0].key);
    reports++;
}

static int setup(void **state)
{
    (void)state;
    reports = 0;
    c = cluster_new(1, 1, DISPATCHER_SMALL_CLUSTER);
    c->d->o.on_usage = on_usage;
    cluster_check(c);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    cluster_free(sw_steal(c));
    return 0;
}

static void request(size_t tasks)
{
    for (size_t i = 1; i <= tasks; i++)
        dispatcher_request_usage(c->d, c->n[0].key, i);
    cluster_flush(c);
}

static void answer(size_t tasks)
{
    task_usage_on_report(cluster_session(c, &c->n[0]),
                         &(Swarm__V1__TaskUsageReport){ .n_tasks = tasks });
    cluster_flush(c);
}

static void next_request_waits_for_the_answer(void **state)
{
    (void)state;
    request(100);
    assert_int_equal(c->n[0].sampled, 64);
    answer(64);
    assert_int_equal(c->n[0].sampled, 100);
    answer(0);
    assert_int_equal(reports, 2);
}

static void unrequested_and_oversized_reports_are_dropped(void **state)
{
    (void)state;
    answer(1);
    request(2);
    answer(3);
    answer(2);
    assert_int_equal(reports, 0);
}

static void queue_of_a_node_that_never_answers_is_bounded(void **state)
{
    (void)state;
    request(10000);
    request(10000);
    assert_int_equal(c->n[0].sampled, 64);
    assert_int_equal(cluster_session(c, &c->n[0])->usage.queue.n, 4096);
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(next_request_waits_for_the_answer),
        T(unrequested_and_oversized_reports_are_dropped),
        T(queue_of_a_node_that_never_answers_is_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
