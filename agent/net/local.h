/* SPDX-License-Identifier: Apache-2.0
 * local.h - networks that were made on this node and belong to it alone: docker network create.
 *
 * Each is a bridge among those of the overlays, where no firewall of the host touches what its
 * containers say to each other, with one leg in the node's namespace. That leg has the gateway's
 * address: the way out, and in for published ports.
 *
 *   node's namespace                      overlay namespace              container
 *   swn<net> "br-<id>" 172.20.0.1 ------- swb<net> bridge --- veth ----- eth0 172.20.0.2
 *
 * With the drivers macvlan and ipvlan there is neither: each container has a link of its own on one of
 * the node's, as if it were a machine on that wire.
 *
 * They are tables like those of the managers (net.h), kept in the same files, and found by name when
 * a container starts. Everything runs on the loop thread.
 *
 * Source: moby libnetwork/drivers/bridge; texts of API 1.44. */
#ifndef SWARM_AGENT_NET_LOCAL_H
#define SWARM_AGENT_NET_LOCAL_H

#include "agent/net/net.h"
#include "common/base/ip.h"

/* What --opt may say; anything else is only shown again. */
#define NET_LOCAL_PARENT     "parent" /* of macvlan and ipvlan */
#define NET_LOCAL_MAC_MODE   "macvlan_mode"
#define NET_LOCAL_IP_MODE    "ipvlan_mode"
#define NET_LOCAL_LINK       "com.docker.network.bridge.name"
#define NET_LOCAL_TOGETHER   "com.docker.network.bridge.enable_icc"
#define NET_LOCAL_MASQUERADE "com.docker.network.bridge.enable_ip_masquerade"
#define NET_LOCAL_HOST_ADDR  "com.docker.network.bridge.host_binding_ipv4"
#define NET_LOCAL_MTU        "com.docker.network.driver.mtu"

typedef void (*net_local_cb)(void *arg, const Swarm__V1__NetworkTable *t, const struct sw_err *err);

/**
 * net_local_create() - make one, to stay
 * @t:    owned, also on failure: name, internal, and local as it was asked for
 * @done: once, later; @t: whole now, borrowed; NULL with @err
 *
 * Return: 0; SW_E_CONFLICT: the name is taken; SW_E_FORBIDDEN: the subnet is; SW_E_NOT_FOUND: the
 * driver; SW_E_INVALID; -ENOMEM. @done is called only after 0.
 */
int net_local_create(struct net *net, Swarm__V1__NetworkTable *t, net_local_cb done, void *arg,
                     struct sw_err *err);
/** net_local_find() - by id, name, or a beginning of an id that only one has; NULL: none. Borrowed
 * until the loop's next turn. */
const Swarm__V1__NetworkTable *net_local_find(const struct net *net, const char *what);
/** net_table_find() - the same, of the swarm's networks that are known here, too. */
const Swarm__V1__NetworkTable *net_table_find(const struct net *net, const char *what);
/** net_local_remove() - @t: from net_local_find(); @done: once, later, with @t NULL. Return: 0;
 * SW_E_FORBIDDEN: containers are on it; -ENOMEM. */
int net_local_remove(struct net *net, const Swarm__V1__NetworkTable *t, net_local_cb done,
                     void *arg, struct sw_err *err);

struct net_local_member {
    const char *container_id, *container_name;
    const struct net_iface *iface;
};
/** net_local_members() - who is on a network here, as far as it is attached; 0: on the node's bridge, and
 * asked for that. Return: how many. */
size_t net_local_members(const struct net *net, uint64_t key,
                         void (*visit)(void *arg, const struct net_local_member *m), void *arg);

/* ---- pure: local_plan.c ---------------------------------------------------------------------- */

struct net_local_taken {
    const struct sw_prefix *networks; /* others of this node: nobody gets those */
    size_t n_networks;
    const struct sw_prefix *routes; /* what surrounds the node: nobody gets those unasked */
    size_t n_routes;
    const struct net_defaults *defaults; /* what to choose from; may be NULL */
};
/** net_local_plan() - check what was asked for, choose the rest; t->key and t->id are there. Return:
 * as net_local_create(). */
int net_local_plan(Swarm__V1__NetworkTable *t, const struct net_local_taken *taken,
                   struct sw_err *err);
/** net_local_option() - NULL: not given. */
const char *net_local_option(const Swarm__V1__LocalNetwork *l, const char *name);
/** net_local_is_wire() - is its driver macvlan or ipvlan? */
bool net_local_is_wire(const Swarm__V1__LocalNetwork *l);
bool net_local_is_ipvlan(const Swarm__V1__LocalNetwork *l);
/** net_local_wire_mode() - the kernel's number. Return: false: there is none of that name. */
bool net_local_wire_mode(const Swarm__V1__LocalNetwork *l, uint32_t *out);
/** net_local_switch() - one that is on unless it is said to be off. */
bool net_local_switch(const Swarm__V1__LocalNetwork *l, const char *name);

#endif
