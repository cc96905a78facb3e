/* SPDX-License-Identifier: Apache-2.0
 * When a stopping task's node is told that no other node routes to the task. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "proto/pb.h"
#include "swarm/v1/proxy.pb-c.h"
#include "tests/lib/test_clock.h"
#include "tests/unit/manager/dispatcher/cluster.h"

#define OWNER  (&c->n[0]) /* runs the tasks of `web` */
#define CLIENT (&c->n[1]) /* is on the same network */
#define OTHER  (&c->n[2]) /* is not */

static struct cluster *c;
static uint64_t web;

static uint64_t run_service(const char *name, uint64_t replicas, uint64_t network, unsigned node)
{
    Swarm__V1__Service *s = build_service(name, replicas);
    char constraint[64];
    uint64_t key;

    (void)snprintf(constraint, sizeof(constraint), "node.hostname==n%u", node);
    build_constraint(s, constraint);
    build_network(s, network);
    key = model_create(&c->m, VIEW_SERVICE, s);
    model_run(&c->m);
    return key;
}

static int setup(void **state)
{
    uint64_t network;

    (void)state;
    c = cluster_new(1, 3, DISPATCHER_SMALL_CLUSTER);
    network = model_network(&c->m, "front", "");
    web = run_service("web", 20, network, 0);
    (void)run_service("client", 1, network, 1);
    cluster_check(c);
    cluster_reset_counts(c);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    cluster_free(sw_steal(c));
    return 0;
}

/* The tasks are told to stop, but keep running. */
static void scale_to(uint64_t replicas)
{
    model_scale(&c->m, web, replicas);
    model_settle(&c->m);
    cluster_check(c);
}

static void acknowledge(struct node *n)
{
    Swarm__V1__NodeUp up = SWARM__V1__NODE_UP__INIT;
    struct sw_err err;

    assert_int_not_equal(n->to_acknowledge, 0);
    up.what_case = SWARM__V1__NODE_UP__WHAT_APPLIED;
    up.applied = n->to_acknowledge;
    n->to_acknowledge = 0;
    assert_int_equal(sw_rpc_stream_send_msg(n->stream, &up.base, &err), 0);
    cluster_flush(c);
}

/* Without running the timers, which would also end the leases. */
static void reach_deadline(void)
{
    int64_t deadline_ns = drains_run(c->d, 0);

    assert_int_not_equal(deadline_ns, INT64_MAX);
    (void)drains_run(c->d, deadline_ns);
    cluster_flush(c);
}

static void task_is_drained_when_all_members_have_acknowledged(void **state)
{
    uint64_t index;

    (void)state;
    scale_to(19);
    index = view_index(c->m.view);
    assert_int_equal(OWNER->draining, 1);
    assert_int_equal(CLIENT->messages, 1); /* the request travels with the change */
    assert_int_equal(OTHER->messages, 0);
    acknowledge(OWNER);
    assert_int_equal(OWNER->drained, 0);
    acknowledge(CLIENT);
    assert_int_equal(OWNER->drained, 1);
    assert_int_equal(view_index(c->m.view), index);
}

/* Lists the first @count tasks of `web`. */
static void report_busy(const struct node *n, size_t count)
{
    Swarm__V1__ProxyBusyTasks busy = SWARM__V1__PROXY_BUSY_TASKS__INIT;
    uint64_t tasks[20];

    busy.tasks = tasks;
    sw_list_each(l, &view_service(c->m.view, web)->tasks)
    {
        if (busy.n_tasks < count)
            tasks[busy.n_tasks++] = sw_list_entry(l, struct view_task, of_service)->t->meta->key;
    }
    drain_on_busy(c->d, n->key, &busy);
    cluster_flush(c);
}

static void only_busy_tasks_wait_until_no_proxy_lists_them(void **state)
{
    (void)state;
    scale_to(0);
    report_busy(CLIENT, 4);
    report_busy(CLIENT, 3);
    report_busy(OWNER, 1);
    assert_int_equal(OWNER->drained, 0);
    acknowledge(OWNER);
    acknowledge(CLIENT);
    assert_int_equal(OWNER->drained, 17);
    report_busy(CLIENT, 0);
    assert_int_equal(OWNER->drained, 19);
    report_busy(OWNER, 0);
    assert_int_equal(OWNER->drained, 20);
    report_busy(CLIENT, 2); /* freed with the session */
}

static void announce(struct node *n)
{
    uint64_t network = view_by_name(c->m.view, VIEW_NETWORK, "front")->key;
    Swarm__V1__Announcement a = SWARM__V1__ANNOUNCEMENT__INIT;
    Swarm__V1__NodeUp up = SWARM__V1__NODE_UP__INIT;
    struct sw_err err;

    a.number = 7;
    a.n_networks = 1;
    a.networks = &network;
    up.what_case = SWARM__V1__NODE_UP__WHAT_ANNOUNCEMENT;
    up.announcement = &a;
    assert_int_equal(sw_rpc_stream_send_msg(n->stream, &up.base, &err), 0);
    cluster_check(c);
}

static void announcement_is_answered_when_all_members_have_acknowledged(void **state)
{
    (void)state;
    announce(OTHER);
    assert_int_equal(c->d->drains.rounds, 0);
    announce(OWNER);
    acknowledge(OWNER);
    assert_int_equal(OWNER->announced, 0);
    acknowledge(CLIENT);
    assert_int_equal(OWNER->announced, 1);
    assert_int_equal(OWNER->drained, 0);
}

static void rounds_for_announcements_are_spaced(void **state)
{
    int64_t pause_end_ns;

    (void)state;
    announce(OWNER);
    announce(OWNER);
    acknowledge(OWNER);
    acknowledge(CLIENT);
    pause_end_ns = drains_run(c->d, 0);
    assert_int_equal(c->d->drains.rounds, 1);
    (void)drains_run(c->d, pause_end_ns);
    assert_int_equal(c->d->drains.rounds, 2);
}

static void announcement_on_an_encrypted_network_starts_no_round(void **state)
{
    struct txn *x = model_begin(&c->m);
    Swarm__V1__Network *n = txn_edit(x, view_by_name(c->m.view, VIEW_NETWORK, "front"));

    (void)state;
    n->spec->encrypted = true;
    model_commit(&c->m, x);
    announce(OWNER);
    assert_int_equal(c->d->drains.rounds, 0);
    assert_int_equal(OWNER->announced, 1);
}

static void tasks_that_stop_during_a_round_share_the_next_one(void **state)
{
    (void)state;
    for (uint64_t replicas = 19; replicas >= 10; replicas--)
        scale_to(replicas);
    acknowledge(OWNER);
    acknowledge(CLIENT);
    assert_int_equal(OWNER->drained, 1);
    acknowledge(OWNER);
    acknowledge(CLIENT);
    assert_int_equal(OWNER->drained, 10);
    assert_int_equal(c->d->drains.rounds, 2);
}

static void acknowledgement_that_was_not_asked_for_is_ignored(void **state)
{
    (void)state;
    scale_to(19);
    acknowledge(OWNER);
    CLIENT->to_acknowledge++;
    acknowledge(CLIENT);
    assert_int_equal(OWNER->drained, 0);
}

static void stalled_node_delays_only_one_round_until_it_answers(void **state)
{
    (void)state;
    scale_to(19);
    acknowledge(OWNER);
    reach_deadline();
    assert_int_equal(OWNER->drained, 1);
    scale_to(18);
    acknowledge(OWNER);
    assert_int_equal(OWNER->drained, 2);
    acknowledge(CLIENT);
    scale_to(17);
    acknowledge(OWNER);
    assert_int_equal(OWNER->drained, 2);
    acknowledge(CLIENT);
    assert_int_equal(OWNER->drained, 3);
}

static void node_is_awaited_across_a_restart_of_its_session(void **state)
{
    (void)state;
    cluster_disconnect(CLIENT);
    scale_to(19);
    acknowledge(OWNER);
    cluster_connect(c, CLIENT);
    cluster_check(c);
    assert_int_equal(OWNER->drained, 0);
    acknowledge(CLIENT);
    assert_int_equal(OWNER->drained, 1);
}

static void node_that_goes_down_is_no_longer_awaited(void **state)
{
    (void)state;
    scale_to(19);
    acknowledge(OWNER);
    model_node_state(&c->m, CLIENT->key, NODE_STATE(DOWN));
    cluster_check(c);
    assert_int_equal(OWNER->drained, 1);
}

static void task_that_its_node_stops_is_drained(void **state)
{
    uint64_t task = model_in_slot(&c->m, web, 1);
    Swarm__V1__TaskStatus *status = pb_clone(model_task(&c->m, task)->status);
    struct txn *x = model_begin(&c->m);

    (void)state;
    status->stopping = true;
    txn_task_status(x, task, status);
    model_commit(&c->m, x);
    cluster_check(c);
    assert_int_equal(OWNER->draining, 1);
    acknowledge(OWNER);
    acknowledge(CLIENT);
    assert_int_equal(OWNER->drained, 1);
}

static void leader_that_steps_down_forgets_its_rounds(void **state)
{
    (void)state;
    scale_to(19);
    scale_to(18);
    cluster_elect(c);
    assert_true(sw_list_empty(&c->d->drains.networks));
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(task_is_drained_when_all_members_have_acknowledged),
        T(announcement_is_answered_when_all_members_have_acknowledged),
        T(only_busy_tasks_wait_until_no_proxy_lists_them),
        T(rounds_for_announcements_are_spaced),
        T(announcement_on_an_encrypted_network_starts_no_round),
        T(tasks_that_stop_during_a_round_share_the_next_one),
        T(acknowledgement_that_was_not_asked_for_is_ignored),
        T(stalled_node_delays_only_one_round_until_it_answers),
        T(node_is_awaited_across_a_restart_of_its_session),
        T(node_that_goes_down_is_no_longer_awaited),
        T(task_that_its_node_stops_is_drained),
        T(leader_that_steps_down_forgets_its_rounds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
