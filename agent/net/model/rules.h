/* SPDX-License-Identifier: Apache-2.0
 * rules.h - the text of nftables transactions. Pure: tables in, text out.
 *
 * A function with the arguments @old and @new takes the rules from one table to the next. NULL
 * stands for a table without entries. Nothing is appended if there is no difference. */
#ifndef SWARM_AGENT_NET_MODEL_RULES_H
#define SWARM_AGENT_NET_MODEL_RULES_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/net/model/balancer.h"
#include "agent/net/model/table.h"
#include "common/base/buf.h"
#include "common/base/ip.h"

enum { RULES_IP4, RULES_IP6, RULES_FAMILIES };

/* The balancers of the VIPs, or of the published ports. It starts zeroed. */
struct rules_balancers {
    struct balancer of[RULES_FAMILIES];
    size_t n;         /* those in use: 0 before the base rules, 1 without IPv6 */
    bool promiscuous; /* VIPs: the bridges are in promiscuous mode, and no rule may write a MAC */
};
void rules_balancers_fini(struct rules_balancers *lb);

struct sw_ip_text rules_mac_text(uint32_t addr); /* the MAC that is derived from @addr */
const char *rules_proto_name(uint8_t proto);     /* of IPPROTO_TCP, IPPROTO_UDP or IPPROTO_SCTP */

/* ------------------------------------------------------------------ in a container's namespace */

/** rules_resolver() - 127.0.0.11:53 is at these ports of it. In table "swarm_dns", which nothing
 * else touches: queries go on while the other rules are rebuilt. */
void rules_resolver(struct sw_buf *b, uint16_t udp, uint16_t tcp);

/** rules_task_clear() - delete the tables "swarm" of IPv4 and, with @ip6, of IPv6, if they exist. */
void rules_task_clear(struct sw_buf *b, bool ip6);
/** rules_hold_egress() - add rules to these tables that reject new connections through @ifname. */
void rules_hold_egress(struct sw_buf *b, const char *ifname, bool ip6);

/* Packets whose mark has this prefix must be routed through the ingress interface to a neighbor whose
 * MAC is derived from this address (RFC 7600). */
#define RULES_RETURN_MARK    0x54000000u
#define RULES_RETURN_MASK    0xff000000u
#define RULES_RETURN_GATEWAY 0xc0000008u

/** rules_mark() - the mark of a task's TCP socket whose connection came through the node with the
 * ingress address @node_addr. Nodes in subnets that differ only in the first byte may share one. */
uint32_t rules_mark(uint32_t node_addr);

/* A task's addresses of one family. */
struct rules_return_addrs {
    struct sw_ip own;        /* on the ingress network; len 0: the family is not in use */
    struct sw_prefix subnet; /* the one that contains @own */
    struct sw_ip egress;     /* on its egress link; len 0: none */
};
/** rules_return() - the return path of the routing mesh: a reply leaves through the node that its
 * connection came through. @ifname is the task's interface on the ingress network. */
void rules_return(struct sw_buf *b, const char *ifname,
                  const struct rules_return_addrs addrs[RULES_FAMILIES]);
/** rules_return_only() - after rules_return(): the task may open no connection on @ifname.
 * @ip6: the interface has an IPv6 address, so add the rule for IPv6 too. */
void rules_return_only(struct sw_buf *b, const char *ifname, bool ip6);
/** rules_host_name() - pass a TCP connection for @from on to @own, the address of the task's host name, if nothing
 * listens on @from. @port: 0 for all. Call rules_host_name_table() first. */
void rules_host_name(struct sw_buf *b, uint32_t from, uint16_t port, uint32_t own);
void rules_host_name_table(struct sw_buf *b);
/** rules_return_link() - the rules that record and replace MACs for rules_return(). */
void rules_return_link(struct sw_buf *b, const char *ifname);
/** rules_return_routed() - the alternative to rules_return_link() for a task that has a route to each
 * node: replies get the rules_mark() of their node. */
void rules_return_routed(struct sw_buf *b, const char *ifname);
/** rules_return_zones() - track the TCP connections of each entry node in a conntrack zone of their
 * own. If a client uses one source port through two nodes, the task sees another port for the second
 * connection. Only for a new container: established connections would lose their entries. */
void rules_return_zones(struct sw_buf *b, const char *ifname);

/* ------------------------------------------------------------------- in the overlay namespace */

/** rules_vip_base() - replace the tables "swarm_vips" by ones without networks, and start @lb again.
 * Established connections continue if their networks are added in the same transaction. @seed is
 * for balancer_start(). */
void rules_vip_base(struct sw_buf *b, struct rules_balancers *lb, bool ip6, uint32_t seed);

/* What keeps the packets of one network apart from those of the others. */
struct rules_vip_net {
    char bridge[IFNAMSIZ];
    char refusing_port[IFNAMSIZ]; /* see kernel/refuse.c; it need not exist */
    uint32_t bridge_addr;         /* the bridge's MAC is derived from it */
    uint32_t mark;
    uint16_t zone;
    bool ip6; /* its VIPs also have IPv6 addresses */
};
void rules_vip_network(struct sw_buf *b, const struct rules_balancers *lb,
                       const struct rules_vip_net *net, bool add);
/** rules_vip() - the VIPs of one network. A VIP without a backend refuses new connections. */
void rules_vip(struct sw_buf *b, struct rules_balancers *lb, const struct rules_vip_net *net,
               const struct table *old, const struct table *new);

/** rules_isolation_base() - replace the table that lets frames from the ingress network's @uplink
 * reach this node's tasks only if a node's gateway sent them.
 * @own_addr is the address of this node's gateway. */
void rules_isolation_base(struct sw_buf *b, const char *uplink, uint32_t own_addr);
/** rules_isolation() - the gateways in that table. @new is not NULL. */
void rules_isolation(struct sw_buf *b, const struct table *old, const struct table *new);

/* --------------------------------------------------------------------- in the node's namespace */

struct rules_node {
    const char *egress; /* what the names of the containers' outer egress links begin with */
    const char *leg;    /* swgw */
    uint32_t bridge_subnet;
    uint8_t bridge_len;
    struct sw_prefix default_bridge; /* the default bridge network: traffic within it is allowed */
    bool drop_link_local;            /* see struct net_options */
    bool drop_iscsi;                 /* to link-local addresses */
    bool forward_drop;               /* forward container traffic only */
    bool https_proxy;                /* rules_https_link() follows */
    const char *leg_input; /* a prefix that accepts connections from @leg after DNAT, or NULL */
};
/** rules_forward_drop() - the last rules of chain "forward" in @table ("ip swarm"): drop what
 * earlier rules did not accept, except frames that a bridge of the host passes between its own
 * ports. */
void rules_forward_drop(struct sw_buf *b, const char *table);
/** rules_metadata_reject() - append rules that reject all but DNS to chain "metadata" of @table. */
void rules_metadata_reject(struct sw_buf *b, const char *table);
/** rules_node_base() - everything that does not depend on services and containers. The
 * existing table is deleted first. The caller adds mesh and host ports in the same transaction. */
void rules_node_base(struct sw_buf *b, const struct rules_node *n);

/** rules_alternate_addr() - the address in the reserved range 240.0.0.0/4 (RFC 1112, section 4) that
 * replaces @addr of the node's bridge in a container whose overlay network overlaps that bridge. */
uint32_t rules_alternate_addr(uint32_t addr);
/** rules_https_link() - let the HTTPS proxy behind the egress link @link reach only @leg. */
void rules_https_link(struct sw_buf *b, const char *link, const char *leg);
/** rules_https_filter() - in the proxy's namespace: declare the set of its destinations. With
 * @replace, also empty the set and write the rules. */
void rules_https_filter(struct sw_buf *b, bool replace);
/** rules_https_destination() - add or delete an element such as "10.0.0.5 . 80". */
void rules_https_destination(struct sw_buf *b, const char *destination, bool add);
/** rules_https_drain() - replace the rules of the chain "https_drain", as net_https_drain()
 * describes. If @proxy is not of the family of @len, the chain is only flushed.
 * @len: the length of an address in bytes, 4 or 16
 * @n: the number of @host_ips; with 0, the rules apply to all addresses of the node */
void rules_https_drain(struct sw_buf *b, uint8_t len, struct sw_ip proxy, char *const *host_ips,
                       size_t n);

/* The bit of the packet mark that routes an IPv4 packet into the ingress network. Tailscale
 * (0xff0000), wg-quick (0xca6c) and kube-proxy (0xc000) do not use it. */
#define RULES_ROUTE_MARK 0x10000000u
/* A packet from the gateway link is routed back to it only if it also has this bit. */
#define RULES_HAIRPIN_MARK 0x20000000u
/** rules_route_base() - the rules that set them. They must be the first in the chain "nat_post". */
void rules_route_base(struct sw_buf *b, const char *leg);
/** rules_route_balance() - the jump from the chain "ports" to the IPv4 balancer. */
void rules_route_balance(struct sw_buf *b);

/** rules_mesh_base() - add the balancer of published ports after rules_node_base(), and start @lb
 * again. With @ip6 it also adds the table "ip6 swarm", which must not exist. @leg is the name of the
 * gateway link, and @seed is for balancer_start(). */
void rules_mesh_base(struct sw_buf *b, struct rules_balancers *lb, const char *leg, bool ip6,
                     uint32_t seed);
/** rules_mesh() - the published ports of the ingress network. */
void rules_mesh(struct sw_buf *b, struct rules_balancers *lb, const struct table *old,
                const struct table *new);
/** rules_firewall() - after rules_mesh_base(): the host's firewall drops incoming connections of
 * @family, so leave those of other machines to it if their port follows the firewall. @links are
 * the prefixes of the containers' interfaces, terminated by NULL. */
void rules_firewall(struct sw_buf *b, size_t family, const char *const *links);
/** rules_listener_add() - keep the mesh from serving a port on @addr, or on all addresses of its
 * family if it is unspecified. rules_listeners_flush() undoes that for all ports. */
void rules_listener_add(struct sw_buf *b, struct sw_ip addr, uint8_t proto, uint16_t port);
void rules_listeners_flush(struct sw_buf *b, const struct rules_balancers *lb);

/** The parameters of a local network's rules in the node's namespace. */
struct rules_local {
    const char *link; /* name of its gateway link */
    uint32_t subnet;  /* 0: it has no IPv4 */
    uint8_t subnet_len;
    bool internal;
    bool no_masquerade; /* outbound traffic keeps the containers' addresses */
    const struct local_options *options;
};
/** rules_local() - add or delete the set elements of one local network. */
void rules_local(struct sw_buf *b, const struct rules_local *l, bool add);

/** rules_guard() - the table "inet swarm_vxlan": only the addresses in its sets, which are empty,
 * may send to @port, and this node's containers and programs may not. @tables are the unencrypted
 * networks, and the local bridge networks for the names of their gateway links. If @n is 0, the
 * table is deleted. */
void rules_guard(struct sw_buf *b, uint16_t port, const struct table *const *tables, size_t n);

/* A host-mode port in force. */
struct rules_host_port {
    uint8_t proto;
    uint16_t published;
    uint16_t target;
    uint32_t host_addr; /* 0: all */
    uint32_t addr;      /* the container's on the bridge */
    bool follows_firewall;
};
void rules_host_port(struct sw_buf *b, const struct rules_host_port *p, bool add);
/** rules_direct_port() - add or delete the element that opens @p->target at the container's own
 * address, if its network is routed or has trusted interfaces. */
void rules_direct_port(struct sw_buf *b, const struct rules_host_port *p, bool add);

#endif
