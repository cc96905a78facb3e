/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "manager/volume/replicated/record.h"
#include "proto/pb.h"
#include "tests/unit/manager/dispatcher/cluster.h"

static struct cluster *c;

static int teardown(void **state)
{
    (void)state;
    cluster_free(c);
    return 0;
}

/* A negative value stands for no state. */
static void *desired(void *arg, uint64_t node)
{
    Swarm__V1__OptionalInt64 message = SWARM__V1__OPTIONAL_INT64__INIT;

    (void)node;
    message.value = *(int *)arg;
    return message.value >= 0 ? pb_clone(&message) : NULL;
}

static void only_changed_states_are_sent(void **state)
{
    static const struct {
        int value;
        size_t messages;
    } steps[] = { { -1, 0 }, { 0, 1 }, { 0, 0 }, { 7, 1 }, { -1, 1 }, { -1, 0 } };
    static int value = -1;

    (void)state;
    c = cluster_new(1, 2, 100);
    dispatcher_set_topic(c->d, SW_TOPIC_REPLICATED_VOLUMES,
                         &(struct dispatcher_topic){ .desired = desired, .arg = &value });
    cluster_flush(c);
    for (size_t i = 0; i < SW_ARRAY_LEN(steps); i++) {
        cluster_reset_counts(c);
        value = steps[i].value;
        dispatcher_mark_topic_all(c->d, SW_TOPIC_REPLICATED_VOLUMES);
        cluster_flush(c);
        assert_int_equal(c->n[0].messages, steps[i].messages);
        assert_int_equal(c->n[1].messages, steps[i].messages);
    }
}

static void *move_orders(void *arg, uint64_t node)
{
    (void)arg, (void)node;
    return pb_new(&swarm__v1__volume_move_orders__descriptor);
}

static void mark_changed_node(void *arg, const struct view_change *change)
{
    (void)arg;
    if (change->kind == VIEW_NODE)
        dispatcher_mark_topic(c->d, SW_TOPIC_VOLUME_MOVES, change->key);
}

static void note_move_report(void *arg, uint64_t node, const void *report)
{
    assert_int_equal(node, c->n[0].key);
    *(uint64_t *)arg = ((const Swarm__V1__VolumeMoveReport *)report)->id;
}

static void volume_moves_use_fields_of_their_own(void **state)
{
    Swarm__V1__VolumeMoveReport report = SWARM__V1__VOLUME_MOVE_REPORT__INIT;
    Swarm__V1__NodeUp up = SWARM__V1__NODE_UP__INIT;
    static uint64_t reported;
    const struct dispatcher_topic topic = { .desired = move_orders,
                                            .on_change = mark_changed_node,
                                            .on_report = note_move_report,
                                            .arg = &reported };
    struct sw_err err;

    (void)state;
    c = cluster_new(1, 2, 100);
    dispatcher_set_topic(c->d, SW_TOPIC_VOLUME_MOVES, &topic);
    cluster_connect(c, &c->n[0]);
    cluster_connect(c, &c->n[1]);
    cluster_flush(c);
    assert_int_equal(c->n[0].volume_moves, 1);
    model_node_label(&c->m, c->n[0].key, "zone", "a");
    cluster_flush(c);
    assert_int_equal(c->n[0].volume_moves, 2); /* although the orders are the same */
    assert_int_equal(c->n[1].volume_moves, 1);
    assert_int_equal(c->n[0].topics, 0);

    report.id = 9;
    up.what_case = SWARM__V1__NODE_UP__WHAT_VOLUME_MOVE;
    up.volume_move = &report;
    assert_int_equal(sw_rpc_stream_send_msg(c->n[0].stream, &up.base, &err), 0);
    cluster_flush(c);
    assert_int_equal(reported, 9);
}

static void nodes_of_a_replicated_volume_are_peers_in_a_large_cluster(void **state)
{
    Swarm__V1__ReplicatedVolume record = SWARM__V1__REPLICATED_VOLUME__INIT;
    Swarm__V1__ReplicaConfig config = SWARM__V1__REPLICA_CONFIG__INIT;
    struct txn *x;

    (void)state;
    c = cluster_new(1, 5, 2);
    record.config = &config;
    config.primary = c->n[0].key;
    config.standby = c->n[1].key;
    x = model_begin(&c->m);
    (void)resource_create(x, RESOURCE_REPLICATED_VOLUME, "data", &record);
    model_commit(&c->m, x);
    cluster_flush(c);
    for (size_t i = 0; i < c->n_nodes; i++)
        assert_int_equal(replica_count(&c->n[i].replica,
                                       view_after(c->m.view, VIEW_NETWORK, 0)->key, REPLICA_NODES),
                         i < 2 ? 5 : 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(only_changed_states_are_sent, teardown),
        cmocka_unit_test_teardown(volume_moves_use_fields_of_their_own, teardown),
        cmocka_unit_test_teardown(nodes_of_a_replicated_volume_are_peers_in_a_large_cluster,
                                  teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
