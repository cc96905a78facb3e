/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/net_https.h"

#include <sys/socket.h>

#include "agent/net/model/rules.h"
#include "agent/net/net_priv.h"
#include "agent/net/netlink/nft.h"
#include "agent/net/netlink/ns.h"
#include "proto/pb.h"

static void report_table(const struct net_ingress_watch *watch, const struct net_table *t)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf encoded = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTable *table = NULL;
    Swarm__V1__NetworkTableDiff diff;
    struct sw_err err;

    if (replica_encode(t->replica, &encoded) < 0 ||
        pb_unpack_exact(&swarm__v1__network_table__descriptor, encoded.data, encoded.len, &table,
                        &err) < 0)
        sw_out_of_memory();
    diff = table_as_diff(table);
    watch->on_table(watch->arg, &diff);
}

void net_watch_ingress(struct net *net, enum net_watcher who, const struct net_ingress_watch *watch)
{
    const struct net_table *t;
    uint64_t node;

    net->ingress_watches[who] = watch;
    if (watch == NULL)
        return;
    for (size_t it = 0; sw_map_next_key(&net->silent, &it, &node) != NULL;)
        watch->on_silent(watch->arg, node, true);
    for (size_t it = 0; (t = sw_map_next(&net->tables, &it)) != NULL;)
        if (t->msg->ingress)
            report_table(watch, t);
    if (net->synced)
        watch->on_synced(watch->arg);
}

void net_https_flushed(const struct net *net, const struct net_table *t,
                       const struct sw_buf *encoded)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTableDiff *diff = NULL;
    struct sw_err err;

    for (size_t i = 0; t->msg->ingress && i < NET_WATCHERS; i++) {
        const struct net_ingress_watch *watch = net->ingress_watches[i];

        if (watch == NULL)
            continue;
        if (diff == NULL && pb_unpack_exact(&swarm__v1__network_table_diff__descriptor,
                                            encoded->data, encoded->len, &diff, &err) < 0)
            sw_out_of_memory();
        watch->on_table(watch->arg, diff);
    }
}

void net_https_silent(const struct net *net, uint64_t node, bool silent)
{
    for (size_t i = 0; i < NET_WATCHERS; i++) {
        if (net->ingress_watches[i] != NULL)
            net->ingress_watches[i]->on_silent(net->ingress_watches[i]->arg, node, silent);
    }
}

void net_https_synced(const struct net *net)
{
    for (size_t i = 0; i < NET_WATCHERS; i++) {
        if (net->ingress_watches[i] != NULL)
            net->ingress_watches[i]->on_synced(net->ingress_watches[i]->arg);
    }
}

/* Without the interface, a missing routing rule would send it to a machine with the task's address. */
int net_ingress_bind(int fd)
{
    const uint32_t mark = RULES_ROUTE_MARK;

    if (setsockopt(fd, SOL_SOCKET, SO_MARK, &mark, sizeof(mark)) < 0)
        return -1;
    return setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, KERN_LEG_NAME, sizeof(KERN_LEG_NAME));
}

int net_https_drain(uint8_t len, struct sw_ip proxy, char *const *host_ips, size_t n,
                    struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(nft_close_ptr) struct nft_ctx *ctx = nft_open();

    rules_https_drain(&text, len, proxy, host_ips, n);
    return nft_run(ctx, &text, err);
}

int net_https_filter(int netns_fd, enum net_filter_change change,
                     const struct sw_strs *destinations, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_close_ptr) int home = -1;
    SW_CLEANUP(nft_close_ptr) struct nft_ctx *ctx = NULL;

    if (destinations->n == 0 && change != NET_FILTER_REPLACE)
        return 0;
    rules_https_filter(&text, change == NET_FILTER_REPLACE);
    for (size_t i = 0; i < destinations->n; i++)
        rules_https_destination(&text, destinations->v[i], change != NET_FILTER_DELETE);
    home = ns_open_self(err);
    if (home < 0 || ns_foreign(netns_fd, err) < 0 || ns_enter(netns_fd, err) < 0)
        return err->code;
    ctx = nft_open();
    ns_leave(home);
    return nft_run(ctx, &text, err);
}
