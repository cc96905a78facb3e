/* SPDX-License-Identifier: Apache-2.0
 * net_flush.c - sends the changes of tables and of the set of unreachable nodes to the kernel.
 *
 * Changes wait in the replicas until the flush timer fires or a container needs them. One job then
 * takes all of them. The loop only copies their encoding; the job decodes it. */
#include <errno.h>
#include <string.h>

#include "agent/net/net_paths.h"
#include "agent/net/net_priv.h"
#include "common/base/alloc.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define FLUSH_MS 20

struct flush_table {
    uint64_t key;
    struct sw_buf diff; /* an encoded NetworkTableDiff */
    uint32_t mtu;       /* result */
};

struct flush_job {
    struct net_job job;
    struct flush_table *tables;
    size_t n;
    uint64_t *nodes;        /* whose reachability has changed */
    enum kern_reach *reach; /* of each of them */
    size_t n_nodes;
    bool identity;
    bool identity_failed; /* result: no table was applied */
    bool data_addr_found; /* result */
    uint64_t node_key;
    struct sw_ip data_ip;
    uint16_t data_port;
    struct sw_buf lost; /* result: the keys of the networks that need a complete copy */
};

static void flush_free(struct flush_job *f)
{
    for (size_t i = 0; i < f->n; i++)
        sw_buf_fini(&f->tables[i].diff);
    sw_buf_fini(&f->lost);
    sw_free(f->tables);
    sw_free(f->nodes);
    sw_free(f->reach);
}

/* ---- in the job ------------------------------------------------------------------------------ */

static int apply_tables(struct flush_job *f, struct kern *k, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    Swarm__V1__NetworkTableDiff **diffs = sw_calloc(f->n + 1, sizeof(*diffs));
    size_t n = 0;
    int r;

    while (n < f->n && pb_unpack(&swarm__v1__network_table_diff__descriptor, f->tables[n].diff.data,
                                 f->tables[n].diff.len, &diffs[n], err) == 0)
        n++;
    for (size_t i = n; i < f->n; i++)
        kern_net_needs_copy(k, f->tables[i].key);
    r = kern_apply(k, diffs, n, err);
    for (size_t i = 0; i < n; i++)
        pb_free(diffs[i]);
    return n < f->n ? sw_err_set(err, -ENOMEM, "network tables") : r;
}

static void collect_results(struct flush_job *f, const struct kern *k, bool failed)
{
    const struct kern_net *n;

    for (size_t i = 0; i < f->n; i++) {
        n = kern_net_find(k, f->tables[i].key);
        if (n == NULL || n->gone)
            sw_buf_add(&f->lost, &f->tables[i].key, sizeof(uint64_t));
        else if (n->uplink != 0 || n->t->local != NULL)
            f->tables[i].mtu = n->mtu;
    }
    for (size_t it = 0; failed && (n = sw_map_next(&k->nets, &it)) != NULL;)
        if (n->needs_copy)
            sw_buf_add(&f->lost, &n->key, sizeof(n->key));
}

static void flush_run(struct net_job *j)
{
    struct flush_job *f = (struct flush_job *)j;
    struct kern *k = j->net->kern;
    struct sw_err err;

    if (f->n_nodes > 0)
        j->result = kern_silence(k, f->nodes, f->reach, f->n_nodes, &j->err);
    f->identity_failed =
        f->identity && kern_identity(k, f->node_key, &f->data_ip, f->data_port, &err) < 0;
    for (size_t i = 0; f->identity_failed && i < f->n; i++)
        kern_net_needs_copy(k, f->tables[i].key);
    if (f->identity_failed || ((f->n > 0 || f->identity) && apply_tables(f, k, &err) < 0)) {
        j->result = err.code;
        j->err = err;
    }
    f->data_addr_found = k->data_addr_here;
    collect_results(f, k, j->result < 0);
    net_problem_kernel(j->net, NULL);
}

/* ---- on the loop ----------------------------------------------------------------------------- */

static void flush_done(struct net_job *j)
{
    struct flush_job *f = (struct flush_job *)j;
    const uint64_t *lost = (const void *)f->lost.data;
    struct net *net = j->net;
    struct net_table *t;

    net->flushing = false;
    if (j->result < 0)
        net_failed(net, "networks not set up", &j->err);
    else
        sw_backoff_reset(&net->repair_pause);
    net->identity_new = net->identity_new || f->identity_failed;
    net->data_addr_found = f->data_addr_found && !net->identity_new;
    if (f->identity_failed || sw_buf_failed(&f->lost))
        net_flush_again(net);
    for (size_t i = 0; i < f->lost.len / sizeof(*lost); i++)
        if ((t = sw_map_get(&net->tables, lost[i])) != NULL)
            replica_rewind(t->replica, REPLICA_KERNEL);
    for (size_t i = 0; i < f->n; i++) {
        t = sw_map_get(&net->tables, f->tables[i].key);
        if (t == NULL)
            continue;
        t->mtu = f->tables[i].mtu;
        net_netd_table(net, t);
        net_https_flushed(net, t, &f->tables[i].diff);
    }
    for (size_t i = 0; i < f->n_nodes; i++)
        net_https_silent(net, f->nodes[i], f->reach[i] != KERN_REACHABLE);
    flush_free(f);
    net_problem_limits(net, false);
    net_flush_soon(net); /* for changes that arrived meanwhile */
}

static bool table_is_waiting(const struct net *net, const struct net_table *t)
{
    return replica_has_unread(t->replica, REPLICA_KERNEL) && net_table_is_usable(net, t);
}

static size_t count_waiting(const struct net *net)
{
    const struct net_table *t;
    size_t n = 0;

    for (size_t it = 0; (t = sw_map_next(&net->tables, &it)) != NULL;)
        n += table_is_waiting(net, t);
    return n;
}

static bool identity_is_pending(const struct net *net)
{
    return net->identity_new && net->data_addr != NULL;
}

static bool flush_is_needed(const struct net *net)
{
    return identity_is_pending(net) || net->silent_changed.len > 0 || count_waiting(net) > 0;
}

static enum kern_reach reach_of(const struct net *net, uint64_t node)
{
    if (sw_map_get(&net->silent, node) == NULL)
        return KERN_REACHABLE;
    return sw_map_get(&net->no_path, node) != NULL ? KERN_NO_PATH : KERN_SILENT;
}

static void take_silent_nodes(struct net *net, struct flush_job *f)
{
    uint64_t node;

    for (size_t it = 0; sw_map_next_key(&net->silent_changed, &it, &node) != NULL;) {
        f->nodes[f->n_nodes] = node;
        f->reach[f->n_nodes++] = reach_of(net, node);
    }
    sw_map_fini(&net->silent_changed);
}

static struct flush_job *flush_new(struct net *net)
{
    struct flush_job *f = sw_calloc(1, sizeof(*f));
    struct net_table *t;

    f->tables = sw_calloc(count_waiting(net) + 1, sizeof(*f->tables));
    f->nodes = sw_calloc(net->silent_changed.len + 1, sizeof(*f->nodes));
    f->reach = sw_calloc(net->silent_changed.len + 1, sizeof(*f->reach));
    for (size_t it = 0; (t = sw_map_next(&net->tables, &it)) != NULL;) {
        struct flush_table *to = &f->tables[f->n];

        if (!table_is_waiting(net, t))
            continue;
        to->key = t->key;
        if (replica_read(t->replica, REPLICA_KERNEL, SIZE_MAX, &to->diff) == 0)
            f->n++;
        else
            sw_buf_fini(&to->diff); /* the next flush gets a complete copy */
    }
    take_silent_nodes(net, f);
    f->identity = identity_is_pending(net);
    f->node_key = net->node_key;
    f->data_ip = net->data_ip;
    f->data_port = net->data_port;
    net->identity_new = net->identity_new && !f->identity;
    return f;
}

void net_flush_now(struct net *net)
{
    struct flush_job *f;

    if (net->closing || !net->adopted || !flush_is_needed(net))
        return;
    f = flush_new(net);
    sw_timer_stop(&net->flush);
    net->flushing = true;
    net_job_submit(net, &f->job, flush_run, flush_done);
}

void net_flush_soon(struct net *net)
{
    if (!net->closing && !net->flushing && !sw_timer_is_running(&net->flush) &&
        flush_is_needed(net))
        sw_timer_start(&net->flush, FLUSH_MS);
}

void net_flush_fire(void *arg)
{
    net_flush_now(arg);
}

void net_flush_again(struct net *net)
{
    struct net_table *t;

    for (size_t it = 0; (t = sw_map_next(&net->tables, &it)) != NULL;)
        replica_rewind(t->replica, REPLICA_KERNEL);
    net_flush_soon(net);
}

static void log_silence(const struct net *net, uint64_t node, bool silent)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__DataPeer *peer = net_find_peer(net, node);
    char text[SW_ID_CHARS + 1];
    struct sw_id id;

    if (peer == NULL || peer->node_id.len != SW_ID_BYTES)
        return; /* it is no longer a peer, so no connection goes there */
    memcpy(id.b, peer->node_id.data, SW_ID_BYTES);
    sw_id_format(&id, text);
    if (silent)
        log_warn("node does not answer: new connections go elsewhere node=%s addr=%s hostname=%s",
                 text, peer->data_addr, peer->hostname);
    else
        log_info("node answers again node=%s addr=%s hostname=%s", text, peer->data_addr,
                 peer->hostname);
}

void net_node_silent(struct net *net, uint64_t node, enum kern_reach reach)
{
    enum kern_reach was = reach_of(net, node);
    bool silent = reach != KERN_REACHABLE;

    if (reach == was)
        return;
    if (was == KERN_REACHABLE || !silent)
        log_silence(net, node, silent);
    (void)sw_map_del(&net->no_path, node);
    sw_map_set(&net->silent_changed, node, net);
    if (reach == KERN_NO_PATH)
        sw_map_set(&net->no_path, node, net);
    if (silent)
        sw_map_set(&net->silent, node, net);
    else
        (void)sw_map_del(&net->silent, node);
    if (was == KERN_REACHABLE || !silent)
        net_reset_node(net, node, silent);
    net_flush_soon(net);
}
