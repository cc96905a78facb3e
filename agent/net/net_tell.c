/* SPDX-License-Identifier: Apache-2.0
 * net_tell.c - what swarm-netd is told: sockets, networks, resolvers.
 *
 * All of it may be said again at any time. Descriptors are passed only when the greeting did not
 * list the thing: a netd that lived on while swarmd was away keeps its queues and sockets. Opening
 * TAP queues and resolver sockets is kernel work, hence a job; when netd was replaced meanwhile
 * (its round is over) the new one has asked for its own and these are closed. */
#include "agent/net/net_priv.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/net/netd/netd_open.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

#define SOCKETS_RETRY_MS 2000

typedef Swarm__V1__NetdRequest request;

static void tell_reply(void *ctx, const struct sw_err *status, const Swarm__V1__NetdReply *reply)
{
    const char *what = ctx;

    (void)reply;
    if (status->code < 0 && status->code != SW_E_CANCELED && status->code != SW_E_UNAVAILABLE)
        log_warn("swarm-netd refused request=%s error=%s", what, status->msg);
}

void net_tell(struct net *net, request *q, const int *fds, size_t n_fds, const char *what)
{
    struct sw_err err;
    int r = netd_client_request(net->netd.client, q, fds, n_fds, tell_reply,
                                (void *)(uintptr_t)what, &err);

    if (r < 0 && r != SW_E_UNAVAILABLE)
        log_warn("swarm-netd not told request=%s error=%s", what, err.msg);
}

/* ------------------------------------------------------------------------------------- sockets */

/* The port may be in use for a while, or the address not usable yet. */
static void sockets_failed(struct net *net, const struct sw_err *err)
{
    if (net->netd.sockets_error.code == 0)
        log_error("data path sockets not set up, retrying error=%s", err->msg);
    net->netd.sockets_error = *err;
    sw_timer_start(&net->netd.sockets_retry, SOCKETS_RETRY_MS);
}

void net_tell_sockets_fire(void *arg)
{
    net_netd_identity(arg);
}

static void sockets_reply(void *ctx, const struct sw_err *status, const Swarm__V1__NetdReply *reply)
{
    struct net *net = ctx;

    (void)reply;
    if (status->code == 0) {
        net->netd.sockets_error.code = 0;
        return;
    }
    net->netd.has_udp = false; /* next time others */
    if (status->code != SW_E_CANCELED && status->code != SW_E_UNAVAILABLE)
        sockets_failed(net, status);
}

void net_netd_identity(struct net *net)
{
    struct net_netd *d = &net->netd;
    Swarm__V1__NetdConfigureUdp m = SWARM__V1__NETD_CONFIGURE_UDP__INIT;
    request q = SWARM__V1__NETD_REQUEST__INIT;
    int fds[2 * NETD_WORKERS_MAX];
    size_t n = 2 * SW_MIN(net->netd.workers, NETD_WORKERS_MAX);
    struct sw_err err;

    sw_timer_stop(&d->sockets_retry);
    if (!d->up || net->data_addr == NULL)
        return;
    if (d->has_udp && strcmp(d->udp_addr, net->data_addr) == 0 && d->udp_port == net->data_port)
        n = 0;
    else if (netd_udp_open(net->data_addr, net->data_port, n / 2, fds, &err) < 0) {
        sockets_failed(net, &err);
        return;
    }
    m.local_addr = net->data_addr;
    m.port = net->data_port;
    q.what_case = SWARM__V1__NETD_REQUEST__WHAT_CONFIGURE_UDP;
    q.configure_udp = &m;
    if (netd_client_request(d->client, &q, fds, n, sockets_reply, net, &err) < 0) {
        sockets_failed(net, &err);
        return;
    }
    d->has_udp = true;
    (void)snprintf(d->udp_addr, sizeof(d->udp_addr), "%s", net->data_addr);
    d->udp_port = net->data_port;
    net_netd_keys(net);
}

/* ------------------------------------------------------------------------------------- networks */

struct taps_job {
    struct net_job job;
    uint64_t key;
    uint64_t round;
    size_t n;
    int fds[NETD_WORKERS_MAX];
};

static void taps_run(struct net_job *j)
{
    struct taps_job *t = (struct taps_job *)j;

    j->result = kern_taps(j->net->kern, t->key, t->n, t->fds, &j->err);
}

static void taps_tell(struct net *net, struct net_table *t, const int *fds, size_t n)
{
    Swarm__V1__NetdAddNetwork m = SWARM__V1__NETD_ADD_NETWORK__INIT;
    request q = SWARM__V1__NETD_REQUEST__INIT;

    m.key = t->key;
    m.vni = t->msg->vni;
    m.mtu = t->mtu;
    q.what_case = SWARM__V1__NETD_REQUEST__WHAT_ADD_NETWORK;
    q.add_network = &m;
    t->tap_told = true;
    t->tap_mtu = t->mtu;
    t->tap_vni = t->msg->vni;
    net_tell(net, &q, fds, n, "add_network");
}

static void taps_done(struct net_job *j)
{
    struct taps_job *f = (struct taps_job *)j;
    struct net *net = j->net;
    struct net_table *t = sw_map_get(&net->tables, f->key);
    bool stale = !net->netd.up || f->round != net->netd.round || t == NULL;

    if (t != NULL)
        t->tap_job = false;
    if (j->result < 0)
        net_failed(net, "TAP queues not opened", &j->err);
    else if (stale)
        for (size_t i = 0; i < f->n; i++)
            close(f->fds[i]);
    else
        taps_tell(net, t, f->fds, f->n);
    if (t != NULL && stale)
        net_netd_table(net, t); /* for the netd that is there now */
}

static void taps_open(struct net *net, struct net_table *t)
{
    struct taps_job *f = sw_calloc(1, sizeof(*f));

    f->key = t->key;
    f->round = net->netd.round;
    f->n = SW_MIN(net->netd.workers, NETD_WORKERS_MAX);
    t->tap_job = true;
    net_job_submit(net, &f->job, taps_run, taps_done);
}

void net_netd_table(struct net *net, struct net_table *t)
{
    if (!net->netd.up || t->mtu == 0)
        return;
    if (t->msg->encrypted && !t->tap_told && !t->tap_job)
        taps_open(net, t);
    else if (t->msg->encrypted && t->tap_told &&
             (t->tap_mtu != t->mtu || t->tap_vni != t->msg->vni))
        taps_tell(net, t, NULL, 0);
    net_tell_table(net, t);
}

bool net_netd_wait_for_taps(struct net_job *j, const struct net_attach *a)
{
    for (size_t i = 0; j->run != NULL && j->result == 0 && i < a->n_attachments; i++) {
        const struct net_table *t = sw_map_get(&j->net->tables, a->attachments[i].network);

        if (t != NULL && t->tap_job) {
            net_job_submit(j->net, j, NULL, j->done); /* jobs run in order */
            return true;
        }
    }
    return false;
}

void net_netd_table_gone(struct net *net, uint64_t key)
{
    Swarm__V1__NetdRemoveNetwork m = SWARM__V1__NETD_REMOVE_NETWORK__INIT;
    request q = SWARM__V1__NETD_REQUEST__INIT;

    if (!net->netd.up)
        return;
    m.key = key;
    q.what_case = SWARM__V1__NETD_REQUEST__WHAT_REMOVE_NETWORK;
    q.remove_network = &m;
    net_tell(net, &q, NULL, 0, "remove_network");
}

/* ------------------------------------------------------------------------------------- greeting */

static void hello_networks(struct net *net, const Swarm__V1__NetdHelloReply *hello)
{
    struct net_table *t;
    size_t it = 0;

    while ((t = sw_map_next(&net->tables, &it)) != NULL) {
        t->tap_told = false;
        sw_list_del(&t->to_netd);
        replica_rewind(t->replica, REPLICA_NETD);
    }
    for (size_t i = 0; i < hello->n_networks; i++) {
        t = sw_map_get(&net->tables, hello->networks[i]->key);
        if (t == NULL) {
            net_netd_table_gone(net, hello->networks[i]->key);
            continue;
        }
        t->tap_told = hello->networks[i]->taps > 0;
        t->tap_mtu = 0; /* say it again, without descriptors */
    }
}

void net_tell_all(struct net *net, const Swarm__V1__NetdHelloReply *hello)
{
    struct net_netd *d = &net->netd;
    struct net_table *t;
    struct net_cont *c;
    size_t it = 0;

    d->has_udp = hello->udp;
    if (d->keys != NULL)
        replica_rewind(d->keys, REPLICA_NETD);
    (void)snprintf(d->udp_addr, sizeof(d->udp_addr), "%s", hello->udp_addr);
    d->udp_port = hello->udp_port;
    d->n_made = 0;
    d->making = 0;
    for (size_t i = 0; i < hello->n_keys; i++)
        net_tell_add_key(net, hello->keys[i]);
    sw_strs_fini(&d->dns);
    for (size_t i = 0; i < hello->n_dns; i++)
        sw_strs_add(&d->dns, hello->dns[i]);
    hello_networks(net, hello);
    net_netd_identity(net);
    while ((t = sw_map_next(&net->tables, &it)) != NULL)
        net_netd_table(net, t);
    for (it = 0; (c = sw_map_next(&net->conts, &it)) != NULL;) {
        c->resolver_told = false;
        net_netd_dns(net, c);
    }
    net_netd_sweep(net);
}

void net_netd_sweep(struct net *net)
{
    struct net_netd *d = &net->netd;

    if (!net->adopted || net->readopt != NULL)
        return; /* it is not yet known who lives */
    for (size_t i = 0; i < d->dns.n; i++)
        if (sw_strmap_get(&net->conts, d->dns.v[i]) == NULL)
            net_netd_dns_gone(net, d->dns.v[i]);
}
