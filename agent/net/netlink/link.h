/* SPDX-License-Identifier: Apache-2.0
 * link.h - the rtnetlink messages that are needed here: links, ports, neighbours, routes.
 *
 * Every link_*() that returns nothing only queues its change; nlk_commit() sends. Addresses of
 * containers are numbers (10.0.0.1 = 0x0a000001). */
#ifndef SWARM_AGENT_NET_NETLINK_LINK_H
#define SWARM_AGENT_NET_NETLINK_LINK_H

#include <linux/if_link.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "agent/net/netlink/nlk.h"
#include "common/base/err.h"
#include "common/base/ip.h"

#define LINK_ABSENT 1 /* expected outcome of link_get() */

struct link_info {
    int index;
    int master;
    uint32_t mtu;
    uint32_t group;
    unsigned flags; /* IFF_* */
    char name[IFNAMSIZ];
    char kind[16];
    uint8_t mac[6];
    uint32_t vni; /* of a vxlan */
    uint16_t vxlan_port;
    bool vxlan_low_ports;
    uint8_t vxlan_local[16]; /* 4 or 16 bytes are used */
    struct rtnl_link_stats64 stats;
};

/** link_get() - by name. Return: 0; LINK_ABSENT; -errno. */
[[nodiscard]] int link_get(struct nlk *k, const char *name, struct link_info *out,
                           struct sw_err *err);
/** link_find() - likewise, for a link that must exist. Return: 0 or -errno. */
[[nodiscard]] int link_find(struct nlk *k, const char *name, struct link_info *out,
                            struct sw_err *err);
/** link_commit_new() - nlk_commit(), then link_find() for the link that it has created. */
[[nodiscard]] int link_commit_new(struct nlk *k, const char *name, struct link_info *out,
                                  struct sw_err *err);
/** link_remove() - delete a link, if it exists, and commit. Return: 0 or -errno. */
[[nodiscard]] int link_remove(struct nlk *k, const char *name, struct sw_err *err);
/**
 * link_settle() - wait, some milliseconds at most, until a link that was just set up carries
 * packets
 *
 * Carrier is there at once, but the queue is opened and a bridge port enabled by the kernel's
 * link-watch work a little later; what is sent before is lost. Asking for the link runs that work
 * since Linux 6.8, on older ones it takes the loop. A link that never settles is not an error.
 */
void link_settle(struct nlk *k, const char *name);
/** link_list() - every link of the socket's namespace. Return: 0 or -errno. */
[[nodiscard]] int link_list(struct nlk *k, void (*each)(void *arg, const struct link_info *l),
                            void *arg, struct sw_err *err);

/** link_mac_of() - write 02:42 and the four bytes of the IPv4 address @addr (host order) to @mac. */
void link_mac_of(uint32_t addr, uint8_t mac[6]);

struct link_veth {
    const char *name;
    int master; /* 0: none */
    uint32_t mtu;
    const uint8_t *mac;    /* NULL: random */
    const char *peer_name; /* stays down */
    const uint8_t *peer_mac;
    int peer_ns;      /* descriptor; -1: the same namespace */
    uint32_t gso_max; /* of the peer; 0: the kernel's */
};
struct link_vxlan {
    const char *name;
    int ns; /* where the device goes; its socket stays in the namespace of the netlink socket */
    uint32_t vni;
    const struct sw_ip *local;
    uint16_t port;
    uint32_t mtu;
    bool low_ports; /* use source ports below 1024; see guard.c */
};

struct link_macvlan {
    const char *name;
    bool ipvlan; /* else macvlan */
    int parent;  /* index of the parent, in the netlink socket's namespace */
    uint32_t mode;
    uint32_t mtu;       /* 0: the parent's MTU */
    const uint8_t *mac; /* NULL: random */
    int ns;             /* descriptor of the target namespace; -1: the socket's */
};

/** link_add_macvlan() - queue the creation of a macvlan or ipvlan device. @v is copied, but @v->ns
 * must stay open until nlk_commit(), which reports any error. */
void link_add_macvlan(struct nlk *k, const struct link_macvlan *v);
void link_add_bridge(struct nlk *k, const char *name, const uint8_t mac[6], uint32_t mtu);
void link_add_veth(struct nlk *k, const struct link_veth *v);
void link_add_vxlan(struct nlk *k, const struct link_vxlan *v);
void link_del(struct nlk *k, int index);
/** link_doom() - set a link down, take it out of its bridge and mark it for link_del_doomed(). This
 * removes its routes, neighbors and FDB entries. A missing link is not an error. */
void link_doom(struct nlk *k, const char *name);
/** link_del_doomed() - delete all marked links. If there are any, the commit waits 10 to 40 ms for
 * RCU grace periods, however many there are. */
void link_del_doomed(struct nlk *k);
void link_up(struct nlk *k, int index);
void link_set_promiscuous(struct nlk *k, int index);
void link_rename(struct nlk *k, int index, const char *name); /* the link must be down */
/** link_add_name() - add an alternative name. Needs Linux 5.5. */
void link_add_name(struct nlk *k, int index, const char *name);
void link_set_mtu(struct nlk *k, int index, uint32_t mtu);
void link_set_group(struct nlk *k, int index, uint32_t group); /* a missing link is not an error */
void link_set_master(struct nlk *k, int index, int master);

/* How a bridge treats one of its ports. */
enum link_port {
    LINK_PORT_UPLINK, /* TAP or vxlan: nothing learnt or flooded, ARP answered on its behalf */
    LINK_PORT_FLOOD_MULTICAST, /* an uplink that gets multicast and broadcast frames */
    LINK_PORT_FLOOD_ALL,       /* an uplink that also gets frames for unknown addresses */
    LINK_PORT_CONTAINER,       /* nothing learnt, broadcasts only */
    LINK_PORT_ISOLATED,        /* like LINK_PORT_CONTAINER, but isolated from other such ports */
};
void link_set_port(struct nlk *k, int index, enum link_port kind);

/* Permanent neighbour of a bridge: who has @addr. */
void link_neigh_put(struct nlk *k, int index, uint32_t addr);
/** link_neigh_set() - likewise for an IPv4 or IPv6 address with any MAC. If @mac is NULL, the entry
 * is deleted; a missing one is not an error. */
void link_neigh_set(struct nlk *k, int index, struct sw_ip ip, const uint8_t *mac);
/* Static forwarding entry of the MAC of @addr to a bridge port; with @dst also on the vxlan itself.
 */
void link_fdb_put(struct nlk *k, int index, uint32_t addr, const struct sw_ip *dst);
/** link_fdb_add() - like link_fdb_put() without @dst, but an entry on another port is kept. */
void link_fdb_add(struct nlk *k, int index, uint32_t addr);
void link_fdb_del(struct nlk *k, int index, uint32_t addr, const struct sw_ip *dst);
/** link_flood_put(), link_flood_del() - add or remove one of the destinations to which a VXLAN
 * device copies the frames that match no other entry. */
void link_flood_put(struct nlk *k, int index, const struct sw_ip *dst);
void link_flood_del(struct nlk *k, int index, const struct sw_ip *dst);
/** link_fdb_local() - like link_fdb_put(), but the bridge passes frames for the MAC up to its own
 * device. Neighbor suppression still answers on behalf of port @index. */
void link_fdb_local(struct nlk *k, int index, uint32_t addr);
/** link_fdb_mac() - like link_fdb_put(), for a MAC that is not derived from the address. */
void link_fdb_mac(struct nlk *k, int index, const uint8_t mac[6]);

/* What a bridge and its uplink have now. @dst is NULL for entries of the bridge itself, and
 * @local is set for those of link_fdb_local(). */
struct link_entries {
    void *arg;
    void (*neigh)(void *arg, uint32_t addr, bool usable); /* may be NULL */
    void (*fdb)(void *arg, uint32_t addr, const struct sw_ip *dst, bool local);
    void (*flood)(void *arg, const struct sw_ip *dst); /* of link_flood_put(); may be NULL */
};
/** link_entries_list() - permanent entries with MACs of ours. Return: 0 or -errno. */
[[nodiscard]] int link_entries_list(struct nlk *k, int bridge, int uplink,
                                    const struct link_entries *e, struct sw_err *err);

/** link_addr_add() - queue adding the IPv4 address @addr (host order) with a prefix of @prefix_len
 * bits. nlk_commit() reports any error; an address that exists already is not one. */
void link_addr_add(struct nlk *k, int index, uint32_t addr, uint8_t prefix_len);
/** link_addr6_add() - likewise for an IPv6 address. */
void link_addr6_add(struct nlk *k, int index, const struct sw_ip *ip, uint8_t prefix_len);

/* An IPv4 or IPv6 route. Source: ip-route(8). */
struct link_route {
    struct sw_prefix dst; /* 0 bits: the default route, of IPv4 unless an address is IPv6 */
    struct sw_ip gateway; /* len 0: on the link */
    int oif;
    uint32_t table; /* 0: the main one */
    uint32_t mtu;   /* in bytes; 0: that of the link */
    bool onlink;    /* @gateway need not be in a subnet of the link */
    bool local;     /* of the type "local" */
};
/** link_route_add() - add or replace a route. @what is a static text for the error message. */
void link_route_add(struct nlk *k, const struct link_route *r, const char *what);
/** link_local_route_add() - deliver packets for @dst locally, without giving link @index that
 * address. An existing route is not an error.
 * @source: the source address of packets to @dst from an unbound socket; NULL: @dst itself */
void link_local_route_add(struct nlk *k, int index, struct sw_ip dst, const struct sw_ip *source);

/** link_addr_list() - every address of the namespace. Return: 0 or -errno. */
[[nodiscard]] int link_addr_list(struct nlk *k,
                                 void (*each)(void *arg, int index, const struct sw_ip *ip,
                                              uint8_t prefix_len),
                                 void *arg, struct sw_err *err);

#endif
