/* SPDX-License-Identifier: Apache-2.0
 * local.h - local networks: those that "docker network create" makes on this node only.
 *
 * A local network with the bridge driver is a bridge in the overlay namespace, where the host's
 * firewall does not see the traffic between its containers. A veth pair, the gateway link, connects
 * it to the node's namespace. It has the gateway address and carries outbound traffic and published
 * ports.
 *
 *    node's namespace                        overlay namespace          container
 *    swn<net> "br-<id>" 172.20.0.1 --------- swb<net> bridge --- veth --- eth0 172.20.0.2
 *
 * The macvlan and ipvlan drivers use neither: each container has its own link on a parent interface
 * of the node and appears as a separate machine on that LAN. If the user names no parent, it is an
 * unconnected veth pair in the overlay namespace.
 *
 * A network without IPv4 has the subnet 0.0.0.0/32 in its table, which overlaps nothing.
 *
 * Local networks are described by the same NetworkTable messages as overlay networks (net.h) and
 * saved in the same directory. Containers refer to them by name. All functions run on the loop
 * thread.
 *
 * Source: moby libnetwork/drivers/bridge; error messages of API 1.44. */
#ifndef SWARM_AGENT_NET_LOCAL_H
#define SWARM_AGENT_NET_LOCAL_H

#include "agent/net/net.h"
#include "common/base/ip.h"

/* Driver options (--opt); model/local_options.c has more. Those that Docker does not know either are
 * only stored and shown by inspect. */
#define NET_LOCAL_PARENT     "parent" /* macvlan and ipvlan only */
#define NET_LOCAL_MAC_MODE   "macvlan_mode"
#define NET_LOCAL_IP_MODE    "ipvlan_mode"
#define NET_LOCAL_LINK       "com.docker.network.bridge.name"
#define NET_LOCAL_ICC        "com.docker.network.bridge.enable_icc"
#define NET_LOCAL_MASQUERADE "com.docker.network.bridge.enable_ip_masquerade"
#define NET_LOCAL_HOST_ADDR  "com.docker.network.bridge.host_binding_ipv4"
#define NET_LOCAL_MTU        "com.docker.network.driver.mtu"
#define NET_LOCAL_IPV4       "com.docker.network.enable_ipv4"
#define NET_LOCAL_IPV6       "com.docker.network.enable_ipv6"

/* The message for a static address that does not belong to the network. */
#define NET_LOCAL_OUTSIDE "no configured subnet or ip-range contain the IP address %s"

#define NET_LOCAL_CONFIG_FIELDS                                                                    \
    "configuration network can only contain network specific fields. Network operator fields "     \
    "like [ ingress | internal | attachable | scope ] are not supported."

typedef void (*net_local_cb)(void *arg, const Swarm__V1__NetworkTable *t, const struct sw_err *err);

/**
 * net_local_create() - create a local network and save it to disk
 * @t:    owned, also on failure; has the requested name, internal flag and local settings, which
 *        may ask for a config-only network or name one to copy
 * @done: called once, later, with the completed table (borrowed), or with NULL and an error
 *
 * Return: 0; SW_E_CONFLICT if the name is in use; SW_E_FORBIDDEN if the subnet overlaps another;
 * SW_E_NOT_FOUND for an unknown driver or config-only network; SW_E_INVALID; -ENOMEM. @done is called only after 0.
 */
[[nodiscard]] int net_local_create(struct net *net, Swarm__V1__NetworkTable *t, net_local_cb done,
                                   void *arg, struct sw_err *err);
/** net_table_find() - look up a local or overlay network of this node by full ID, then by name,
 * then by unique ID prefix. A local network precedes an overlay network of the same name. The
 * ingress network is ignored. Return: the table, borrowed until the next loop iteration, or NULL. */
const Swarm__V1__NetworkTable *net_table_find(const struct net *net, const char *what);
/** net_local_find() - like net_table_find(), but returns NULL if the match is an overlay network. */
const Swarm__V1__NetworkTable *net_local_find(const struct net *net, const char *what);
/** net_local_remove() - remove network @t, as returned by net_local_find(). @done is called once,
 * later, with a NULL table. Return: 0; SW_E_FORBIDDEN if it is in use. */
[[nodiscard]] int net_local_remove(struct net *net, const Swarm__V1__NetworkTable *t,
                                   net_local_cb done, void *arg, struct sw_err *err);

struct net_local_member {
    const char *container_id, *container_name;
    const struct net_iface *iface;
};
/** net_local_members() - call @visit, unless it is NULL, for each container attached to network
 * @key. Key 0 is the default bridge network. Return: the number of containers. */
size_t net_local_members(const struct net *net, uint64_t key,
                         void (*visit)(void *arg, const struct net_local_member *m), void *arg);

/* ---- local_plan.c: no I/O -------------------------------------------------------------------- */

struct net_local_taken {
    const struct sw_prefix *networks; /* subnets in use on this node; never allowed */
    size_t n_networks;
    const struct sw_prefix *routes; /* avoided unless the user requests them */
    size_t n_routes;
    const struct net_defaults *defaults; /* the pools to choose from; may be NULL */
    const struct sw_prefix *nearby;      /* avoided if the pools have other subnets */
    size_t n_nearby;
};
/** net_local_plan() - validate the requested settings in @t and choose the missing ones. t->key and
 * t->id must be set. Return: as net_local_create(). */
[[nodiscard]] int net_local_plan(Swarm__V1__NetworkTable *t, const struct net_local_taken *taken,
                                 struct sw_err *err);
/** net_local_check_address() - check that the static address @ip, which may be empty, is in a subnet
 * that the user configured for the local network @t. Return: 0; SW_E_INVALID. */
[[nodiscard]] int net_local_check_address(const Swarm__V1__NetworkTable *t, struct sw_ip ip,
                                          struct sw_err *err);
/** net_local_option() - the value of a driver option, or NULL if it is not set. */
const char *net_local_option(const Swarm__V1__LocalNetwork *l, const char *name);
/** net_local_is_macvlan() - whether the driver is macvlan or ipvlan. */
bool net_local_is_macvlan(const Swarm__V1__LocalNetwork *l);
bool net_local_is_ipvlan(const Swarm__V1__LocalNetwork *l);
/** net_local_macvlan_mode() - convert the mode option to MACVLAN_MODE_* or IPVLAN_MODE_*. Return:
 * false if the mode is unknown. */
bool net_local_macvlan_mode(const Swarm__V1__LocalNetwork *l, uint32_t *out);
/** net_local_option_enabled() - the value of a boolean driver option that defaults to true. */
bool net_local_option_enabled(const Swarm__V1__LocalNetwork *l, const char *name);

#endif
