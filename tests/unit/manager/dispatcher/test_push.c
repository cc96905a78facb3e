/* SPDX-License-Identifier: Apache-2.0
 * What a change costs: which sessions are visited, and how many bytes they are sent. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "manager/dispatcher/image/holders.h"
#include "proto/pb.h"
#include "tests/lib/test_clock.h"
#include "tests/unit/manager/dispatcher/cluster.h"

#define LARGE 4 /* a value of small_cluster that the clusters here exceed */
#define SMALL DISPATCHER_SMALL_CLUSTER

static struct cluster *c;

static int teardown(void **state)
{
    (void)state;
    cluster_free(sw_steal(c));
    return 0;
}

static uint64_t ingress(void)
{
    return view_by_name(c->m.view, VIEW_NETWORK, "ingress")->key;
}

static void settle(void)
{
    model_run(&c->m);
    cluster_check(c);
}

static uint64_t run_service(Swarm__V1__Service *s)
{
    uint64_t key = model_create(&c->m, VIEW_SERVICE, s);

    settle();
    return key;
}

static Swarm__V1__Service *on_node(Swarm__V1__Service *s, unsigned node)
{
    char constraint[64];

    (void)snprintf(constraint, sizeof(constraint), "node.hostname==n%u", node);
    build_constraint(s, constraint);
    return s;
}

static Swarm__V1__Service *on_network(Swarm__V1__Service *s, uint64_t network)
{
    build_network(s, network);
    return s;
}

static Swarm__V1__Service *published(Swarm__V1__Service *s, uint32_t port)
{
    build_publish(s, port, 80, false);
    return s;
}

static Swarm__V1__Service *with_env(Swarm__V1__Service *s, int bytes)
{
    Swarm__V1__ContainerSpec *spec = s->spec->task->container;

    assert_int_equal(pb_add(&spec->n_env, &spec->env, sw_asprintf("A=%*s", bytes, "")), 0);
    return s;
}

/* ---- who gets a change ----------------------------------------------------------------------- */

static void label_change_sends_nothing(void **state)
{
    Swarm__V1__Label *label = pb_new(&swarm__v1__label__descriptor);
    Swarm__V1__Service *s;

    (void)state;
    c = cluster_new(1, 3, SMALL);
    s = model_edit(&c->m, run_service(published(build_service("web", 3), 80)));
    cluster_reset_counts(c);
    assert_int_equal(pb_set_string(&label->key, "a"), 0);
    assert_int_equal(pb_add(&s->spec->annotations->n_labels, &s->spec->annotations->labels, label),
                     0);
    model_update(&c->m, s);
    settle();
    assert_int_equal(c->d->push.visits, 0);
}

static void change_of_a_network_visits_only_its_members(void **state)
{
    uint64_t net, web;

    (void)state;
    c = cluster_new(1, 30, SMALL);
    net = model_network(&c->m, "front", "");
    (void)run_service(on_node(on_network(build_service("db", 100), net), 0));
    web = run_service(on_node(on_network(build_service("web", 1), net), 1));
    cluster_reset_counts(c);
    model_scale(&c->m, web, 2);
    settle();
    assert_in_range(c->d->push.visits, 2, 3);
    assert_in_range(c->n[0].bytes, 1, 200); /* one endpoint of 102 */
    assert_int_equal(c->n[2].messages, 0);
}

static void removed_network_is_kept_until_its_tasks_have_ended(void **state)
{
    uint64_t net, web;

    (void)state;
    c = cluster_new(1, 2, SMALL);
    net = model_network(&c->m, "front", "");
    web = run_service(on_network(build_service("web", 2), net));
    model_delete(&c->m, web);
    model_delete(&c->m, net);
    model_settle(&c->m);
    cluster_flush(c);
    assert_int_equal(replica_count(&c->n[0].replica, net, REPLICA_ENDPOINTS), 2);
    settle();
    assert_int_equal(replica_count(&c->n[0].replica, net, REPLICA_NODES), 0);
    assert_null(sw_map_get(&c->d->push.catalog->networks, net));
}

static void join_costs_each_node_of_a_small_cluster_one_entry(void **state)
{
    (void)state;
    c = cluster_new(1, 40, SMALL);
    cluster_reset_counts(c);
    cluster_connect(c, cluster_add_node(c));
    settle();
    assert_in_range(c->n[0].bytes, 1, 600);
    assert_int_equal(replica_count(&c->n[0].replica, ingress(), REPLICA_NODES), 41);
}

static void join_in_a_large_cluster_reaches_only_nodes_with_published_tasks(void **state)
{
    (void)state;
    c = cluster_new(1, 20, LARGE);
    (void)run_service(on_node(published(build_service("web", 1), 80), 0));
    cluster_reset_counts(c);
    cluster_connect(c, cluster_add_node(c));
    settle();
    assert_int_equal(c->n[1].messages, 0);
    assert_int_equal(replica_count(&c->n[0].replica, ingress(), REPLICA_NODES), 21);
    assert_int_equal(replica_count(&c->n[20].replica, ingress(), REPLICA_NODES), 2);
    assert_int_equal(c->n[20].replica.keys.live.entries[REPLICA_NODES].len, 2);
}

static void tables_follow_the_cluster_across_the_size_limit_in_both_directions(void **state)
{
    struct node *last;

    (void)state;
    c = cluster_new(1, LARGE, LARGE);
    (void)run_service(on_node(published(build_service("web", 1), 80), 0));
    assert_int_equal(replica_count(&c->n[1].replica, ingress(), REPLICA_NODES), LARGE);
    last = cluster_add_node(c);
    cluster_connect(c, last);
    settle();
    assert_int_equal(replica_count(&c->n[0].replica, ingress(), REPLICA_NODES), LARGE + 1);
    assert_int_equal(replica_count(&c->n[1].replica, ingress(), REPLICA_NODES), 2);
    cluster_disconnect(last);
    cluster_disconnect(&c->n[2]); /* it comes back with the digests of a reduced table */
    model_node_remove(&c->m, last->key);
    settle();
    cluster_connect(c, &c->n[2]);
    cluster_check(c);
    assert_int_equal(replica_count(&c->n[1].replica, ingress(), REPLICA_NODES), LARGE);
    assert_int_equal(replica_count(&c->n[2].replica, ingress(), REPLICA_NODES), LARGE);
}

/* Otherwise it could not answer the first packet from one of them. */
static void node_knows_all_ingress_members_before_its_first_published_task(void **state)
{
    struct node *n;

    (void)state;
    c = cluster_new(1, 20, LARGE);
    n = &c->n[3];
    (void)model_create(&c->m, VIEW_SERVICE, on_node(published(build_service("web", 1), 80), 3));
    model_settle(&c->m);
    for (unsigned i = 0; n->replica.tasks.len == 0; i++) {
        assert_true(i < 100);
        cluster_turn(c);
    }
    assert_int_equal(replica_count(&n->replica, ingress(), REPLICA_NODES), 20);
    assert_int_equal(n->replica.keys.live.entries[REPLICA_NODES].len, 20);
}

static void one_turn_visits_a_bounded_number_of_sessions(void **state)
{
    (void)state;
    c = cluster_new(1, 250, LARGE);
    cluster_reset_counts(c);
    dispatcher_managers_changed(c->d);
    push_run(c->d);
    assert_in_range(c->d->push.visits, 1, 200);
    cluster_flush(c);
    assert_int_equal(c->d->push.visits, 250);
}

static void first_message_to_a_manager_is_sent_ahead_of_the_queue(void **state)
{
    struct session *fresh, *established;

    (void)state;
    c = cluster_new(1, 5, LARGE);
    fresh = cluster_session(c, &c->n[3]);
    established = cluster_session(c, &c->n[4]);
    fresh->peer.kind = established->peer.kind = SW_RPC_MANAGER;
    fresh->out.sequence = 0;
    for (unsigned i = 0; i < 5; i++)
        outbox_wake(cluster_session(c, &c->n[i]));
    assert_ptr_equal(c->d->push.queue.next, &fresh->out.link);
    assert_ptr_equal(c->d->push.queue.prev, &established->out.link);
}

static void task_messages_of_a_large_cluster_are_paced(void **state)
{
    (void)state;
    c = cluster_new(1, 20, LARGE);
    (void)run_service(build_service("web", 20));
    cluster_reset_counts(c);
    for (int round = 0; round < 10; round++) {
        sw_list_each(l, view_list(c->m.view, VIEW_TASK))
        {
            push_task(c->d, sw_list_entry(l, struct view_object, link)->msg);
        }
        push_run(c->d);
    }
    assert_int_equal(c->d->push.visits, 40); /* the burst */
    test_clock_pass(15);
    assert_in_range(c->d->push.visits, 50, 55);
    test_clock_pass(100);
    assert_int_equal(c->d->push.visits, 60);
}

static void pacing_ends_when_no_more_tasks_change(void **state)
{
    (void)state;
    c = cluster_new(1, 250, LARGE);
    (void)run_service(build_service("web", 250));
    cluster_reset_counts(c);
    c->d->push.paced_ns = sw_mono_ns(); /* the burst is used up */
    sw_list_each(l, view_list(c->m.view, VIEW_TASK))
    {
        push_task(c->d, sw_list_entry(l, struct view_object, link)->msg);
    }
    test_clock_pass(80);
    assert_in_range(c->d->push.visits, 60, 80);
    test_clock_pass(50);
    assert_true(sw_list_empty(&c->d->push.paced));
}

/* ---- sizes ----------------------------------------------------------------------------------- */

static void specification_is_sent_once(void **state)
{
    uint64_t big;

    (void)state;
    c = cluster_new(1, 1, SMALL);
    cluster_reset_counts(c);
    big = run_service(with_env(build_service("big", 40), 300000)); /* 12 MB as separate tasks */
    assert_in_range(c->n[0].bytes, 300000, 320000);
    cluster_reset_counts(c);
    model_scale(&c->m, big, 20);
    settle();
    assert_in_range(c->n[0].bytes, 1, 20000);
}

static void assignment_above_the_message_limit_arrives_in_pieces(void **state)
{
    (void)state;
    c = cluster_new(1, 1, SMALL);
    cluster_disconnect(&c->n[0]);
    for (unsigned i = 0; i < 300; i++) { /* also more specifications than a node keeps */
        char name[32];

        (void)snprintf(name, sizeof(name), "s%u", i);
        (void)model_create(&c->m, VIEW_SERVICE, with_env(build_service(name, 1), 30000));
    }
    model_run(&c->m);
    cluster_connect(c, &c->n[0]);
    cluster_check(c);
    assert_true(c->n[0].bytes > SW_RPC_MESSAGE_MAX);
    assert_true(c->n[0].largest_bytes < 2 * OUTBOX_PIECE_BYTES);
    assert_int_equal(c->n[0].tasks.common.len, TASK_STREAM_COMMON_MAX);
}

/* ---- slow nodes and new sessions ------------------------------------------------------------- */

static uint64_t large_network(uint64_t *service)
{
    uint64_t net = model_network(&c->m, "wide", "10.64.0.0/16");
    Swarm__V1__Service *b = on_network(build_service("b", 1), net);

    (void)run_service(on_node(on_network(build_service("a", 1), net), 1));
    build_constraint(b, "node.hostname!=n1");
    *service = run_service(b);
    return net;
}

/* The orchestrator spreads a large change over time. */
static void scale(uint64_t service, unsigned replicas)
{
    model_scale(&c->m, service, replicas);
    for (unsigned i = 0; view_service(c->m.view, service)->n_tasks != replicas; i++) {
        assert_true(i < 100);
        model_advance(&c->m, MODEL_S(1));
        model_run(&c->m);
    }
}

static void stalled_node_costs_bounded_memory_and_delays_nobody(void **state)
{
    uint64_t net, service;
    struct session *stalled;

    (void)state;
    c = cluster_new(1, 7, SMALL);
    net = large_network(&service);
    stalled = cluster_session(c, &c->n[1]);
    sw_rpc_stream_pause(c->n[1].stream);
    cluster_reset_counts(c);
    for (unsigned i = 0; i < 3; i++) {
        scale(service, 2000);
        cluster_flush(c);
        assert_int_equal(replica_count(&c->n[0].replica, net, REPLICA_ENDPOINTS), 2001);
        scale(service, 1);
        cluster_flush(c);
    }
    assert_true(stalled->out.full);
    assert_true(sw_rpc_stream_queued(stalled->stream) < 2 * OUTBOX_PIECE_BYTES);
    assert_true(catalog_user(c->d->push.catalog, service)->uses[0].network->entries.n_tombstones <
                FEED_TOMBSTONES + 10);
    sw_rpc_stream_resume(c->n[1].stream);
    cluster_check(c);
    assert_true(c->n[1].replica.copies > 0); /* it had a gap */
}

static void table_that_changes_during_its_copy_arrives_whole(void **state)
{
    uint64_t net, service;
    struct node *n;

    (void)state;
    c = cluster_new(1, 7, SMALL);
    n = &c->n[1];
    net = large_network(&service);
    cluster_disconnect(n);
    table_receiver_reset(&n->tables);
    scale(service, 5000);
    settle();
    cluster_reset_counts(c);
    cluster_connect(c, n);
    for (unsigned i = 0; n->bytes < OUTBOX_PIECE_BYTES; i++) {
        assert_true(i < 100);
        cluster_turn(c);
    }
    assert_int_equal(replica_count(&n->replica, net, REPLICA_ENDPOINTS), 2);
    scale(service, 4000);
    settle();
    assert_true(n->largest_bytes < 2 * OUTBOX_PIECE_BYTES);
}

static void election_causes_no_copy_of_tables(void **state)
{
    uint64_t web;

    (void)state;
    c = cluster_new(1, 10, LARGE);
    web = run_service(on_node(published(build_service("web", 50), 80), 0));
    cluster_elect(c);
    cluster_flush(c);
    model_scale(&c->m, web, 51); /* before the nodes have found the new leader */
    model_run(&c->m);
    cluster_reset_counts(c);
    for (unsigned i = 0; i < 10; i++)
        cluster_connect(c, &c->n[i]);
    cluster_check(c);
    for (unsigned i = 0; i < 10; i++)
        assert_int_equal(c->n[i].replica.copies, 0);
    assert_in_range(c->n[1].bytes, 1, 400);
}

/* The node's own entry is among the backends while it has the task, and is then removed from them. */
static void node_keeps_its_ingress_address_after_a_published_task_that_it_never_saw(void **state)
{
    uint64_t web;

    (void)state;
    c = cluster_new(1, 10, LARGE);
    cluster_disconnect(&c->n[3]);
    web = run_service(on_node(published(build_service("web", 1), 80), 3));
    model_scale(&c->m, web, 0);
    (void)run_service(on_node(published(build_service("other", 1), 81), 0));
    cluster_connect(c, &c->n[3]);
    cluster_check(c);
    assert_int_equal(replica_count(&c->n[3].replica, ingress(), REPLICA_NODES), 2);
}

static void first_build_of_the_catalog_spans_turns_and_sees_changes(void **state)
{
    uint64_t service;

    (void)state;
    c = cluster_new(1, 7, SMALL);
    (void)large_network(&service);
    scale(service, 1500);
    settle();
    cluster_elect(c);
    push_run(c->d);
    assert_false(c->d->push.catalog->ready);
    scale(service, 100);
    cluster_connect(c, &c->n[0]);
    cluster_connect(c, &c->n[1]);
    cluster_check(c);
}

static void node_that_fails_to_apply_a_difference_gets_a_copy(void **state)
{
    (void)state;
    c = cluster_new(1, 1, SMALL);
    cluster_reset_counts(c);
    c->n[0].replica.refuse_diffs = 1;
    (void)run_service(published(build_service("web", 1), 80));
    assert_int_equal(c->n[0].replica.copies, 1);
}

/* ---- what nodes send ------------------------------------------------------------------------- */

static void attach_standalone(const struct node *node, uint64_t network, const char *id)
{
    Swarm__V1__StandaloneEndpoint *e = pb_new(&swarm__v1__standalone_endpoint__descriptor);
    Swarm__V1__StandaloneEndpointAddr *a = pb_new(&swarm__v1__standalone_endpoint_addr__descriptor);
    struct txn *x = model_begin(&c->m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(c->m.view, node->key));

    assert_int_equal(pb_set_string(&e->container_id, id), 0);
    assert_int_equal(pb_set_string(&a->container_id, id), 0);
    a->network = network;
    a->addr = 0x0a400909;
    assert_int_equal(pb_add(&n->n_standalone_endpoints, &n->standalone_endpoints, a), 0);
    assert_int_equal(
        pb_add(&n->description->n_standalone_endpoints, &n->description->standalone_endpoints, e),
        0);
    model_commit(&c->m, x);
    cluster_flush(c);
}

/* Every node would refuse a table that has such an endpoint. */
static void standalone_container_without_an_id_gets_no_endpoint(void **state)
{
    uint64_t net, service;

    (void)state;
    c = cluster_new(1, 2, SMALL);
    net = large_network(&service);
    attach_standalone(&c->n[1], net, "");
    assert_int_equal(replica_count(&c->n[0].replica, net, REPLICA_ENDPOINTS), 2);
}

static void standalone_container_cannot_replace_the_endpoint_of_a_task(void **state)
{
    const struct replica_slot *table;
    const struct view_task *t;
    uint64_t net, service;

    (void)state;
    c = cluster_new(1, 2, SMALL);
    net = large_network(&service);
    t = view_task(c->m.view, model_in_slot(&c->m, service, 1));
    attach_standalone(&c->n[1], net, t->o->id);
    table = sw_map_get(&c->n[0].replica.networks, net);
    assert_int_equal(
        ((Swarm__V1__NetworkEndpoint *)sw_map_get(&table->live.entries[REPLICA_ENDPOINTS],
                                                  sw_hash_bytes(t->o->id, SW_ID_CHARS)))
            ->task,
        t->o->key);
}

static size_t locate(char *digest)
{
    Swarm__V1__LocateImageReply *reply = pb_new(&swarm__v1__locate_image_reply__descriptor);
    Swarm__V1__LocateImageRequest request = SWARM__V1__LOCATE_IMAGE_REQUEST__INIT;
    struct sw_err err;
    size_t n;

    request.reference = digest;
    assert_int_equal(holders_of(c->d, &request, 7, reply, &err), 0);
    n = reply->n_peer_addrs;
    pb_free(reply);
    return n;
}

static void image_that_spreads_is_located_without_visiting_all_nodes_again(void **state)
{
    char digest[] = "sha256:1234";
    uint64_t scans;

    (void)state;
    c = cluster_new(1, 40, SMALL);
    assert_int_equal(locate(digest), 0);
    scans = c->d->images->scans;
    for (unsigned i = 0; i < 40; i++) {
        Swarm__V1__NodeDescription *d = pb_new(&swarm__v1__node_description__descriptor);

        assert_int_equal(pb_add(&d->n_images, &d->images, sw_strdup(digest)), 0);
        register_describe(cluster_session(c, &c->n[i]), d);
        assert_int_equal(locate(digest), SW_MIN(i + 1, HOLDERS_MAX));
    }
    for (unsigned i = 0; i < 38; i++)
        model_node_state(&c->m, c->n[i].key, NODE_STATE(DOWN));
    model_node_remove(&c->m, c->n[38].key);
    assert_int_equal(locate(digest), 1);
    assert_int_equal(c->d->images->scans, scans);
}

static void fail_on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    (void)s;
    (void)bytes;
    (void)arg;
    fail_msg("a removed node received %zu bytes", len);
}

static void store_close_code(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    (void)s;
    *(int *)arg = err != NULL ? err->code : 0;
}

static void removed_node_cannot_open_a_session_on_its_existing_connection(void **state)
{
    static const struct sw_rpc_stream_cb cb = { fail_on_message, NULL, NULL, store_close_code };
    struct node *removed;
    int code = 0;
    struct sw_rpc_open open = { .cb = &cb, .arg = &code };
    Swarm__V1__SessionRequest request = SWARM__V1__SESSION_REQUEST__INIT;
    struct sw_rpc_stream *stream;
    struct sw_err err;

    (void)state;
    c = cluster_new(1, 2, 2);
    removed = &c->n[0];
    open.method = c->method.method;
    cluster_flush(c);
    model_node_remove(&c->m, removed->key);
    cluster_flush(c);
    assert_null(removed->stream);
    assert_int_equal(sw_rpc_stream_open(&stream, removed->ends[1], &open, &err), 0);
    assert_int_equal(sw_rpc_stream_send_msg(stream, &request.base, &err), 0);
    cluster_check(c);
    assert_int_equal(code, SW_E_PERMISSION);
    assert_null(cluster_session(c, removed));
    assert_non_null(c->n[1].stream);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_teardown(x, teardown)
        T(label_change_sends_nothing),
        T(change_of_a_network_visits_only_its_members),
        T(removed_network_is_kept_until_its_tasks_have_ended),
        T(join_costs_each_node_of_a_small_cluster_one_entry),
        T(join_in_a_large_cluster_reaches_only_nodes_with_published_tasks),
        T(tables_follow_the_cluster_across_the_size_limit_in_both_directions),
        T(node_knows_all_ingress_members_before_its_first_published_task),
        T(one_turn_visits_a_bounded_number_of_sessions),
        T(first_message_to_a_manager_is_sent_ahead_of_the_queue),
        T(task_messages_of_a_large_cluster_are_paced),
        T(pacing_ends_when_no_more_tasks_change),
        T(specification_is_sent_once),
        T(assignment_above_the_message_limit_arrives_in_pieces),
        T(stalled_node_costs_bounded_memory_and_delays_nobody),
        T(table_that_changes_during_its_copy_arrives_whole),
        T(election_causes_no_copy_of_tables),
        T(node_keeps_its_ingress_address_after_a_published_task_that_it_never_saw),
        T(first_build_of_the_catalog_spans_turns_and_sees_changes),
        T(node_that_fails_to_apply_a_difference_gets_a_copy),
        T(image_that_spreads_is_located_without_visiting_all_nodes_again),
        T(standalone_container_without_an_id_gets_no_endpoint),
        T(standalone_container_cannot_replace_the_endpoint_of_a_task),
        T(removed_node_cannot_open_a_session_on_its_existing_connection),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
