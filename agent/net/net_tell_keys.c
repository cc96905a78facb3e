/* SPDX-License-Identifier: Apache-2.0
 * net_tell_keys.c - requests start keys from swarm-netd, and sends it the epochs and the peers.
 *
 * netd verifies a signature and derives keys for each peer that it is sent, which takes about
 * 0.15 ms for each epoch. It is therefore sent a few peers at a time, and only those that have
 * changed. A change of the epochs concerns all peers. */
#include <errno.h>
#include <string.h>

#include "agent/net/net_priv.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define PIECE_PEERS 16

typedef Swarm__V1__NetdRequest request;

/* Return: the epochs; NULL until the managers have sent them. */
static const Swarm__V1__DataPlaneKeys *epochs_of(const struct net_netd *d)
{
    return d->keys != NULL ? replica_settings(d->keys) : NULL;
}

static void keys_report(struct net *net)
{
    struct net_netd *d = &net->netd;

    if (d->making == 0 && net->cb.on_data_keys != NULL)
        net->cb.on_data_keys(net->cb.arg, d->made, d->n_made);
}

static bool keys_have(const struct net_netd *d, uint64_t epoch)
{
    for (size_t i = 0; i < d->n_made; i++)
        if (d->made[i].epoch == epoch)
            return true;
    return false;
}

static bool keys_wanted(const struct net_netd *d, uint64_t epoch)
{
    const Swarm__V1__DataPlaneKeys *k = epochs_of(d);

    for (size_t i = 0; k != NULL && i < k->n_epochs; i++)
        if (k->epochs[i]->epoch == epoch)
            return true;
    return false;
}

void net_tell_add_key(struct net *net, const Swarm__V1__NetdEpochReply *e)
{
    struct net_netd *d = &net->netd;
    struct net_data_key *made;

    if (e->start_key.len != sizeof(made->start_key) || keys_have(d, e->epoch))
        return;
    sw_array_grow(d->made, d->n_made, 1);
    made = &d->made[d->n_made++];
    *made = (struct net_data_key){ .epoch = e->epoch, .suites = e->suites };
    memcpy(made->start_key, e->start_key.data, e->start_key.len);
}

/* Keys of epochs that nobody uses any more are of no interest to the managers either. */
static void keys_prune(struct net_netd *d)
{
    size_t n = 0;

    for (size_t i = 0; i < d->n_made; i++)
        if (keys_wanted(d, d->made[i].epoch))
            d->made[n++] = d->made[i];
    d->n_made = n;
}

static void keys_on_made(void *ctx, const struct sw_err *status, const Swarm__V1__NetdReply *reply)
{
    struct net *net = ctx;

    net->netd.making--;
    if (status->code == 0 && reply->what_case == SWARM__V1__NETD_REPLY__WHAT_EPOCH)
        net_tell_add_key(net, reply->epoch);
    else if (status->code != SW_E_CANCELED && status->code != SW_E_UNAVAILABLE)
        log_warn("swarm-netd made no key error=%s", status->msg);
    if (net->netd.up)
        keys_report(net);
}

static void keys_make(struct net *net, uint64_t epoch)
{
    Swarm__V1__NetdNewEpoch m = SWARM__V1__NETD_NEW_EPOCH__INIT;
    request q = SWARM__V1__NETD_REQUEST__INIT;
    struct sw_err err;

    m.epoch = epoch;
    q.what_case = SWARM__V1__NETD_REQUEST__WHAT_NEW_EPOCH;
    q.new_epoch = &m;
    if (netd_client_request(net->netd.client, &q, NULL, 0, keys_on_made, net, &err) == 0)
        net->netd.making++;
}

static void report_installed(struct net *net)
{
    struct net_netd *d = &net->netd;
    const Swarm__V1__DataPlaneKeys *k = epochs_of(d);
    uint64_t newest = 0;

    d->report_installed = false;
    if (k == NULL)
        return;
    for (size_t i = 0; i < k->n_epochs; i++)
        if (k->epochs[i]->known_ns != 0 && keys_have(d, k->epochs[i]->epoch))
            newest = SW_MAX(newest, k->epochs[i]->epoch);
    if (newest != 0 && net->cb.on_epoch_installed != NULL)
        net->cb.on_epoch_installed(net->cb.arg, newest);
}

static void peers_failed(struct net *net, const struct sw_err *err)
{
    if (net->netd.keys != NULL)
        replica_rewind(net->netd.keys, REPLICA_NETD);
    if (net_tell_retry_later(net, err))
        log_warn("cannot send the peers to swarm-netd error=%s", err->msg);
}

static void peers_on_reply(void *ctx, const struct sw_err *status,
                           const Swarm__V1__NetdReply *reply)
{
    struct net *net = ctx;

    (void)reply;
    net->netd.telling--;
    if (status->code < 0)
        peers_failed(net, status);
    else
        net_tell_more_soon(net);
}

static void wipe_epochs(const Swarm__V1__DataPlaneKeys *k)
{
    for (size_t i = 0; k != NULL && i < k->n_epochs; i++)
        if (k->epochs[i]->secret.len > 0)
            explicit_bzero(k->epochs[i]->secret.data, k->epochs[i]->secret.len);
}

static void wiped_buf_fini(struct sw_buf *b)
{
    if (b->data != NULL)
        explicit_bzero(b->data, b->len);
    sw_buf_fini(b);
}

static int peers_send_piece(struct net *net, struct sw_err *err)
{
    SW_CLEANUP(wiped_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    Swarm__V1__NetdChangePeers m = SWARM__V1__NETD_CHANGE_PEERS__INIT;
    request q = SWARM__V1__NETD_REQUEST__INIT;
    int r;

    if (replica_read(net->netd.keys, REPLICA_NETD, PIECE_PEERS, &bytes) < 0 ||
        pb_unpack(&swarm__v1__data_plane_keys_diff__descriptor, bytes.data, bytes.len, &m.diff,
                  err) < 0)
        return sw_err_set(err, -ENOMEM, "out of memory");
    m.node = net->node_key;
    m.node_id = (ProtobufCBinaryData){ sizeof(net->node_id.b), net->node_id.b };
    q.what_case = SWARM__V1__NETD_REQUEST__WHAT_CHANGE_PEERS;
    q.change_peers = &m;
    r = netd_client_request(net->netd.client, &q, NULL, 0, peers_on_reply, net, err);
    wipe_epochs(m.diff->settings);
    pb_free(m.diff);
    return r;
}

void net_tell_more_peers(struct net *net)
{
    struct net_netd *d = &net->netd;
    struct sw_err err;

    if (!d->up || net->data_addr == NULL || epochs_of(d) == NULL || d->telling > 0)
        return;
    if (!replica_has_unread(d->keys, REPLICA_NETD)) {
        if (d->report_installed)
            report_installed(net);
    } else if (peers_send_piece(net, &err) == 0) {
        d->telling++;
    } else {
        peers_failed(net, &err);
    }
}

void net_netd_keys(struct net *net)
{
    struct net_netd *d = &net->netd;
    const Swarm__V1__DataPlaneKeys *k = epochs_of(d);

    if (!d->up || net->data_addr == NULL || k == NULL)
        return;
    keys_prune(d);
    for (size_t i = 0; i < k->n_epochs; i++) {
        if (keys_have(d, k->epochs[i]->epoch))
            continue;
        keys_make(net, k->epochs[i]->epoch);
        replica_rewind(d->keys, REPLICA_NETD); /* the new key has to be paired with every peer */
    }
    if (d->n_made > 0)
        keys_report(net);
    d->report_installed = true;
    net_tell_more_peers(net);
}

void net_tell_forget_keys(struct net *net)
{
    replica_free(sw_steal(net->netd.keys));
}

static bool concerns_this_node(const struct net *net, const Swarm__V1__DataPlaneKeysDiff *diff)
{
    for (size_t i = 0; i < diff->n_peers; i++)
        if (diff->peers[i]->node == net->node_key)
            return true;
    for (size_t i = 0; i < diff->n_removed_peers; i++)
        if (diff->removed_peers[i] == net->node_key)
            return true;
    return diff->settings != NULL;
}

int net_apply_keys_diff(struct net *net, const Swarm__V1__DataPlaneKeysDiff *diff,
                        struct sw_err *err)
{
    struct net_netd *d = &net->netd;
    bool in_copy = d->keys_copying;
    int r;

    if (d->keys == NULL)
        d->keys = replica_new_keys();
    r = replica_apply_keys(d->keys, diff, err);
    d->keys_copying = r == 0 && diff->more;
    if (r < 0 || diff->more)
        return r;
    /* If only other nodes have changed, this node's keys need not be reported again. */
    if (in_copy || concerns_this_node(net, diff))
        net_netd_keys(net);
    else
        net_tell_more_peers(net);
    net_problem_limits(net, false);
    return 0;
}
