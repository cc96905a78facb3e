/* SPDX-License-Identifier: Apache-2.0
 * test_net_large.c - one node with the real swarm-netd in a cluster of 5,000 nodes and 10,000
 * published services. The tests build on each other, and count the work that each change causes.
 *
 * The whole process enters the node's namespace before libuv starts its threads. */
#include <netinet/in.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/base/problem/problem.h"
#include "agent/net/net_priv.h"
#include "common/base/time.h"
#include "common/crypto/keys.h"
#include "common/log/log.h"
#include "proto/pb.h"
#include "tests/unit/agent/net/lab.h"

#define NODES    5000
#define SERVICES 10000
#define PIECE    1000
#define KEY      3
#define SUBNET   IP(10, 128, 0, 0)

static struct {
    struct lab lab;
    uv_loop_t loop;
    struct net *net;
    uint64_t version;
    uint64_t installed_epoch;
    size_t netd_bytes;   /* of all requests with tables or peers */
    bool corrupt_tables; /* make swarm-netd refuse the changes of tables */
    struct sw_sign_key signer;
    struct sw_err err;
} f;

/* What a change has cost. */
struct cost {
    uint64_t netlink, nft, netd_bytes, journal_bytes;
};

int __real_netd_client_request(struct netd_client *c, Swarm__V1__NetdRequest *req, const int *fds,
                               size_t n_fds, netd_client_reply_fn *reply, void *ctx,
                               struct sw_err *err);
__typeof__(__real_netd_client_request) __wrap_netd_client_request;

/* The peers do not exist, so swarm-netd reports them after some seconds. That is not the cost of a change. */
__typeof__(net_node_silent) __real_net_node_silent, __wrap_net_node_silent;

void __wrap_net_node_silent(struct net *net, uint64_t node, enum kern_reach reach)
{
    (void)net;
    (void)node;
    (void)reach;
}

int __wrap_netd_client_request(struct netd_client *c, Swarm__V1__NetdRequest *req, const int *fds,
                               size_t n_fds, netd_client_reply_fn *reply, void *ctx,
                               struct sw_err *err)
{
    if (req->what_case != SWARM__V1__NETD_REQUEST__WHAT__NOT_SET)
        f.netd_bytes += swarm__v1__netd_request__get_packed_size(req);
    if (f.corrupt_tables && req->what_case == SWARM__V1__NETD_REQUEST__WHAT_CHANGE_TABLE)
        req->change_table->key = 0;
    return __real_netd_client_request(c, req, fds, n_fds, reply, ctx, err);
}

static bool has_notifications(const uv_poll_t *watch)
{
    struct pollfd p = { .events = POLLIN };

    return watch != NULL && uv_fileno((const uv_handle_t *)watch, &p.fd) == 0 && poll(&p, 1, 0) > 0;
}

static bool is_busy(void)
{
    const struct net *net = f.net;

    return !net->netd.up || net->running != NULL || net->netd.n_pieces + net->netd.telling > 0 ||
           sw_timer_is_running(&net->flush) || sw_timer_is_running(&net->save) ||
           sw_timer_is_running(&net->netd.send) || has_notifications(net->watch) ||
           has_notifications(net->watch_rules);
}

/* The periodic check of the firewall writes the ingress routes again, which is not the cost of a
 * change. A large table overflows the socket for notifications, and that brings the check forward. */
static void run_once(void)
{
    sw_timer_stop(&f.net->guard);
    uv_run(&f.loop, UV_RUN_ONCE);
    sw_timer_stop(&f.net->guard);
}

static void run_until_idle(void)
{
    int64_t deadline = sw_mono_ns() + 200 * SW_NS_PER_S;

    while (is_busy()) {
        assert_true(sw_mono_ns() < deadline);
        run_once();
    }
}

/* Run the loop until all work is done. Return: its cost. */
static struct cost settle(void)
{
    static struct cost before;
    struct cost now, spent;
    struct net_stats stats;
    struct stat st = { 0 };
    char path[128];

    run_until_idle();
    net_stats(f.net, &stats);
    assert_int_equal(stats.failures, 0);
    assert_false(sw_timer_is_running(&f.net->netd.retry));
    snprintf(path, sizeof(path), "%s/net/%d.journal", f.lab.nodes[0].dir, KEY);
    (void)stat(path, &st);
    now = (struct cost){ stats.netlink_changes, stats.nft_transactions, f.netd_bytes,
                         (uint64_t)st.st_size };
    spent = (struct cost){ now.netlink - before.netlink, now.nft - before.nft,
                           now.netd_bytes - before.netd_bytes,
                           now.journal_bytes - before.journal_bytes };
    before = now;
    return spent;
}

static void append(size_t *n, void *array, void *item)
{
    assert_int_equal(pb_add(n, array, item), 0);
}

/* The other nodes are in 198.18.0.0/15 (RFC 2544), to which the lab has no route. */
static char *data_addr_of(unsigned node)
{
    return sw_asprintf("198.18.%u.%u", node / 256, node % 256);
}

static void add_node(Swarm__V1__NetworkTableDiff *d, unsigned key)
{
    Swarm__V1__NetworkNode *n = pb_new(&swarm__v1__network_node__descriptor);

    n->key = key;
    n->addr = SUBNET + 1 + key;
    n->data_addr = data_addr_of(key);
    append(&d->n_nodes, &d->nodes, n);
}

static void add_endpoint(Swarm__V1__NetworkTableDiff *d, unsigned task, unsigned service,
                         unsigned node)
{
    Swarm__V1__NetworkEndpoint *e = pb_new(&swarm__v1__network_endpoint__descriptor);

    e->task_id = sw_asprintf("%025u", task);
    e->container_name = sw_asprintf("service%u.1.%025u", service, task);
    e->service = service;
    e->node = node;
    e->addr = SUBNET + 30000 + task;
    e->serving = true;
    append(&d->n_endpoints, &d->endpoints, e);
}

/* A service with one task, or with two if @key is a multiple of four. */
static void add_service(Swarm__V1__NetworkTableDiff *d, unsigned key)
{
    Swarm__V1__NetworkService *s = pb_new(&swarm__v1__network_service__descriptor);
    Swarm__V1__PortConfig *p = pb_new(&swarm__v1__port_config__descriptor);

    p->published = 10000 + key;
    p->target = 80;
    s->key = key;
    s->name = sw_asprintf("service%u", key);
    s->vip = SUBNET + 10000 + key;
    append(&s->n_ports, &s->ports, p);
    append(&d->n_services, &d->services, s);
    add_endpoint(d, key, key, 2 + key % (NODES - 1));
    if (key % 4 == 0)
        add_endpoint(d, 2 * SERVICES + key, key, 2);
}

static Swarm__V1__NetworkTableDiff *diff_new(void)
{
    Swarm__V1__NetworkTableDiff *d = pb_new(&swarm__v1__network_table_diff__descriptor);

    d->key = KEY;
    d->base_version = f.version;
    d->version = ++f.version;
    return d;
}

static void apply(Swarm__V1__NetworkTableDiff *d)
{
    if (net_apply_network_diff(f.net, d, &f.err) < 0)
        fail_msg("%s", f.err.msg);
    pb_free(d);
}

static void apply_complete_table(void)
{
    for (unsigned first = 1; first <= SERVICES; first += PIECE) {
        Swarm__V1__NetworkTableDiff *d = diff_new();

        d->complete = first == 1;
        d->more = first + PIECE <= SERVICES;
        d->settings = pb_new(&swarm__v1__network_table__descriptor);
        d->settings->subnet = SUBNET;
        d->settings->subnet_len = 16;
        d->settings->vni = 4096;
        d->settings->ingress = d->settings->encrypted = true;
        for (unsigned key = first; key < first + PIECE; key++) {
            add_service(d, key);
            if (key <= NODES)
                add_node(d, key);
        }
        apply(d);
    }
}

static void add_peer(Swarm__V1__DataPlaneKeysDiff *d, unsigned node)
{
    Swarm__V1__DataPeer *p = pb_new(&swarm__v1__data_peer__descriptor);
    Swarm__V1__NodeDataKey *key = pb_new(&swarm__v1__node_data_key__descriptor);
    const uint8_t start_key[32] = { 9 };
    uint8_t message[NETD_KEY_MSG_BYTES];
    uint8_t signature[SW_SIGNATURE_BYTES];
    struct sw_id id = { { (uint8_t)(node >> 8), (uint8_t)node } };

    key->epoch = 1;
    key->suites = 3;
    netd_key_message(&id, key->epoch, start_key, key->suites, message);
    assert_int_equal(sw_sign(&f.signer, NETD_KEY_DOMAIN, message, sizeof(message), signature), 0);
    assert_int_equal(pb_set_bytes(&key->start_key, start_key, sizeof(start_key)), 0);
    assert_int_equal(pb_set_bytes(&key->signature, signature, sizeof(signature)), 0);
    assert_int_equal(pb_set_bytes(&p->node_id, id.b, sizeof(id.b)), 0);
    assert_int_equal(pb_set_bytes(&p->public_key, f.signer.public_key, SW_KEY_BYTES), 0);
    p->node = node;
    p->data_addr = data_addr_of(node);
    p->data_port = NET_DATA_PORT;
    append(&p->n_keys, &p->keys, key);
    append(&d->n_peers, &d->peers, p);
}

static void apply_complete_keys(void)
{
    const uint8_t secret[32] = { 1 };

    f.installed_epoch = 0;
    for (unsigned first = 1; first <= NODES; first += PIECE) {
        Swarm__V1__DataPlaneKeysDiff *d = pb_new(&swarm__v1__data_plane_keys_diff__descriptor);
        Swarm__V1__EpochSecret *epoch = pb_new(&swarm__v1__epoch_secret__descriptor);

        d->complete = first == 1;
        d->more = first + PIECE <= NODES;
        d->settings = pb_new(&swarm__v1__data_plane_keys__descriptor);
        d->settings->send_epoch = epoch->epoch = epoch->known_ns = 1;
        assert_int_equal(pb_set_bytes(&epoch->secret, secret, sizeof(secret)), 0);
        append(&d->settings->n_epochs, &d->settings->epochs, epoch);
        for (unsigned node = first; node < first + PIECE; node++)
            add_peer(d, node);
        assert_int_equal(net_apply_keys_diff(f.net, d, &f.err), 0);
        pb_free(d);
    }
}

static void on_stats(void *ctx, const struct sw_err *status, const Swarm__V1__NetdReply *reply)
{
    long *usable = ctx;

    *usable = 0;
    for (size_t i = 0; status->code == 0 && i < reply->stats->n_peers; i++)
        *usable += reply->stats->peers[i]->tx_epoch == 1;
}

/* Return: how many peers netd can send to. */
static long usable_peers(void)
{
    Swarm__V1__NetdRequest q = SWARM__V1__NETD_REQUEST__INIT;
    Swarm__V1__NetdGetStats get = SWARM__V1__NETD_GET_STATS__INIT;
    long usable = -1;

    q.what_case = SWARM__V1__NETD_REQUEST__WHAT_GET_STATS;
    q.get_stats = &get;
    assert_int_equal(
        __real_netd_client_request(f.net->netd.client, &q, NULL, 0, on_stats, &usable, &f.err), 0);
    while (usable < 0)
        run_once();
    return usable;
}

static void complete_copy_is_accepted(void **state)
{
    (void)state;
    apply_complete_table();
    apply_complete_keys();
    assert_true(settle().netlink >= 2 * (NODES - 1 + SERVICES));
    assert_int_equal(f.installed_epoch, 1);
    assert_int_equal(usable_peers(), NODES - 1);
    assert_true(problem_is_set("neighbor-limit", 0)); /* the mock of /proc/sys has no such file */
}

static void equal_complete_copy_costs_nothing(void **state)
{
    const struct cost nothing = { 0 };
    struct cost spent;

    (void)state;
    apply_complete_table();
    apply_complete_keys();
    spent = settle();
    assert_memory_equal(&spent, &nothing, sizeof(spent));
    assert_int_equal(f.installed_epoch, 1); /* a new leader is told again */
}

static void one_more_service_costs_only_its_own_entries(void **state)
{
    Swarm__V1__NetworkTableDiff *d = diff_new();
    struct cost spent;

    (void)state;
    add_service(d, SERVICES + 1);
    add_endpoint(d, SERVICES + 2, SERVICES + 1, NODES);
    apply(d);
    spent = settle();
    assert_int_equal(spent.netlink, 6); /* each task: IPv4 and IPv6 neighbors, and an FDB entry */
    assert_int_equal(spent.nft, 1);
    assert_in_range(spent.netd_bytes, 1, 400);
    assert_in_range(spent.journal_bytes, 1, 400);
}

static void one_more_node_costs_only_its_own_entries(void **state)
{
    Swarm__V1__DataPlaneKeysDiff *keys = pb_new(&swarm__v1__data_plane_keys_diff__descriptor);
    Swarm__V1__NetworkTableDiff *d = diff_new();
    struct cost spent;

    (void)state;
    add_node(d, NODES + 1);
    apply(d);
    add_peer(keys, NODES + 1);
    assert_int_equal(net_apply_keys_diff(f.net, keys, &f.err), 0);
    pb_free(keys);
    spent = settle();
    assert_int_equal(spent.netlink, 3);
    assert_int_equal(spent.nft, 1); /* tasks accept frames from the new gateway */
    assert_in_range(spent.netd_bytes, 1, 400);
    assert_in_range(spent.journal_bytes, 1, 100);
    assert_int_equal(usable_peers(), NODES);
}

static void silent_node_changes_only_the_services_that_have_other_backends(void **state)
{
    const struct cost one_transaction = { .nft = 1 };
    const struct cost nothing = { 0 };
    struct cost spent;

    (void)state;
    __real_net_node_silent(f.net, 100, KERN_SILENT);
    spent = settle();
    assert_memory_equal(&spent, &nothing, sizeof(spent));
    __real_net_node_silent(f.net, NODES, KERN_NO_PATH); /* enough for an encrypted network */
    spent = settle();
    assert_memory_equal(&spent, &one_transaction, sizeof(spent));
}

static void data_path_sockets_are_opened_once_their_port_is_free(void **state)
{
    struct net_identity id = { .node_key = 1, .data_addr = f.lab.nodes[0].addr, .data_port = 4795 };
    const struct sockaddr_in sa = { .sin_family = AF_INET, .sin_port = htons(4795) };
    int64_t deadline_ns = sw_mono_ns() + 60 * SW_NS_PER_S;
    int other = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    (void)state;
    assert_int_equal(bind(other, (const struct sockaddr *)&sa, sizeof(sa)), 0);
    assert_int_equal(net_set_identity(f.net, &id, &f.err), 0);
    (void)settle();
    assert_int_equal(f.net->netd.udp_port, 4789);
    close(other);
    while (f.net->netd.udp_port != 4795 && sw_mono_ns() < deadline_ns)
        (void)uv_run(&f.loop, UV_RUN_ONCE);
    assert_int_equal(f.net->netd.udp_port, 4795);
    id.data_port = 4789;
    assert_int_equal(net_set_identity(f.net, &id, &f.err), 0);
    (void)settle();
}

static void invalid_difference_is_a_problem_until_one_is_accepted(void **state)
{
    Swarm__V1__NetworkTableDiff *d = diff_new();

    (void)state;
    add_node(d, 2);
    d->nodes[0]->addr = IP(192, 0, 2, 1);
    assert_int_equal(net_apply_network_diff(f.net, d, &f.err), SW_E_INVALID);
    assert_true(problem_is_set("network-table", KEY));
    d->nodes[0]->addr = SUBNET + 3;
    apply(d);
    assert_false(problem_is_set("network-table", KEY));
}

static void table_that_netd_refuses_is_a_problem_until_a_retry_succeeds(void **state)
{
    Swarm__V1__NetworkTableDiff *d;

    (void)state;
    (void)settle();
    d = diff_new();
    add_service(d, SERVICES + 2);
    f.corrupt_tables = true;
    apply(d);
    run_until_idle();
    assert_true(problem_is_set("netd-table", KEY));
    assert_true(sw_timer_is_running(&f.net->netd.retry));

    f.corrupt_tables = false;
    sw_timer_stop(&f.net->netd.retry);
    net_tell_retry_fire(f.net);
    (void)settle();
    assert_false(problem_is_set("netd-table", KEY));
}

static void netd_is_a_problem_after_ten_seconds_without_it(void **state)
{
    static struct net net;

    (void)state;
    for (unsigned ms = 0; ms < 10000; ms += NET_WATCHDOG_MS) {
        assert_false(problem_is_set("netd-down", 0));
        net_problem_netd(&net);
    }
    assert_true(problem_is_set("netd-down", 0));
    net.netd.up = true;
    net_problem_netd(&net);
    assert_false(problem_is_set("netd-down", 0));
}

static void netd_that_keeps_crashing_is_a_problem_until_it_stays_up(void **state)
{
    static struct net net = { .netd.up = true };

    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        net_problem_netd_exited(&net, 0, SIGKILL);
        net_problem_netd(&net);
        assert_false(problem_is_set("netd-down", 0));
        net_problem_netd_exited(&net, 0, SIGSYS);
    }
    for (unsigned ms = NET_WATCHDOG_MS; ms < 2000; ms += NET_WATCHDOG_MS) {
        net_problem_netd(&net);
        assert_true(problem_is_set("netd-down", 0));
    }
    net_problem_netd(&net);
    assert_false(problem_is_set("netd-down", 0));
}

static void on_installed(void *arg, uint64_t epoch)
{
    (void)arg;
    f.installed_epoch = epoch;
}

static void on_adopted(void *arg)
{
    (void)arg;
}

static void on_purged(void *arg, const struct sw_err *err)
{
    (void)arg;
    f.err = *err;
}

static int setup(void **state)
{
    const char *dir = f.lab.nodes[0].dir;
    const struct net_options o = {
        .state_dir = dir, .run_dir = dir, .sysctl_dir = dir, .netd_path = SWARM_NETD_PROGRAM
    };
    const struct net_callbacks cb = { .on_epoch_installed = on_installed };
    const struct net_identity id = { .node_key = 1, .data_addr = f.lab.nodes[0].addr };

    (void)state;
    lab_start(&f.lab, false);
    (void)lab_in(&f.lab, 0);
    sw_sign_key_make(&f.signer);
    assert_int_equal(uv_loop_init(&f.loop), 0);
    assert_int_equal(net_new(&f.net, &f.loop, &o, &cb, &f.err), 0);
    assert_int_equal(net_set_identity(f.net, &id, &f.err), 0);
    assert_int_equal(net_readopt(f.net, NULL, 0, NULL, on_adopted, NULL, &f.err), 0);
    (void)settle();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    net_purge(f.net, on_purged, NULL);
    net_free(f.net, NULL, NULL); /* at once, so that no new swarm-netd is started */
    uv_run(&f.loop, UV_RUN_DEFAULT);
    lab_out(&f.lab);
    lab_stop(&f.lab);
    return f.err.code < 0 ? -1 : uv_loop_close(&f.loop);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(data_path_sockets_are_opened_once_their_port_is_free),
        cmocka_unit_test(complete_copy_is_accepted),
        cmocka_unit_test(equal_complete_copy_costs_nothing),
        cmocka_unit_test(one_more_service_costs_only_its_own_entries),
        cmocka_unit_test(one_more_node_costs_only_its_own_entries),
        cmocka_unit_test(silent_node_changes_only_the_services_that_have_other_backends),
        cmocka_unit_test(invalid_difference_is_a_problem_until_one_is_accepted),
        cmocka_unit_test(table_that_netd_refuses_is_a_problem_until_a_retry_succeeds),
        cmocka_unit_test(netd_is_a_problem_after_ten_seconds_without_it),
        cmocka_unit_test(netd_that_keeps_crashing_is_a_problem_until_it_stays_up),
    };

    sw_log_init("test_net_large", getenv("NET_TEST_DEBUG") != NULL ? SW_LOG_DEBUG : SW_LOG_ERROR);
    if (!lab_possible()) {
        print_message("skipped: needs root and network namespaces\n");
        return 0;
    }
    return cmocka_run_group_tests(tests, setup, teardown);
}
