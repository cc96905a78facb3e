/* SPDX-License-Identifier: Apache-2.0
 * kern.h - the kernel half of agent/net: blocking, synchronous, one caller at a time.
 *
 *   net.c (loop half)  desired state, waiting, coalescing, swarm-netd, callbacks
 *   kern   (this)      what is in the kernel and how it gets there
 *
 * A struct kern belongs to whichever job runs; jobs never overlap, hence no locks. It knows nothing
 * of libuv, so that tests drive it directly. What could not be put into the kernel is marked dirty
 * and built from nothing by the next kern_apply() or kern_repair(). */
#ifndef SWARM_AGENT_NET_KERNEL_KERN_H
#define SWARM_AGENT_NET_KERNEL_KERN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/net/kernel/failclosed.h"
#include "agent/net/listeners/listeners.h"
#include "agent/net/model/rules.h"
#include "agent/net/model/table_index.h"
#include "agent/net/net.h"
#include "agent/net/netd/netd_client.h"
#include "agent/net/netlink/link.h"
#include "agent/net/netlink/nlk.h"
#include "agent/net/replication/rules.h"
#include "common/base/list.h"
#include "common/base/map.h"
#include "common/base/strs.h"

struct nft_ctx;

#define KERN_LEG_NAME "swgw"
#define KERN_GSO_MAX  61000u /* a super-frame is one send of swarm-netd: 44 packets of 1472 */

struct kern_options {
    const char *state_dir;
    bool drop_link_local;
    struct net_defaults defaults;
    /* borrowed; subnets of stored networks, which have no routes yet after a reboot */
    const struct sw_prefix *networks;
    size_t n_networks;
};

struct kern_refuse {     /* refuse.c */
    int port, peer;      /* link indexes of the veth pair; 0: not there, or not looked up yet */
    bool failed;         /* it could not be set up */
    struct sw_map addrs; /* the addresses that lead to it */
    struct sw_list gone; /* those of them that have left the table, oldest first */
    size_t n_gone;
};

/* A network that is in the kernel. */
struct kern_net {
    uint64_t key;
    struct table *t;           /* the settings in force, without lists; never NULL */
    struct table_index *index; /* the entries */
    bool needs_copy;           /* @index has missed a change, so only a complete copy is accepted */
    int bridge;                /* link indexes in the overlay namespace; 0: not there */
    int uplink;
    uint32_t mtu;       /* of the containers' interfaces */
    struct sw_ip local; /* underlay address the uplink was made with */
    uint16_t port;
    size_t users;              /* attached containers */
    bool gone;                 /* no table any more: goes with its last user */
    bool dirty;                /* kernel entries unknown: compare with a dump */
    struct sw_map flood_peers; /* flood.c: the multicast destinations of its VXLAN device */
    struct kern_refuse refuse;
    struct mesh_redirect *redirect; /* owned; NULL except on the ingress network */
    bool has_leg;
    bool has_ip6;     /* this node gives its containers IPv6 addresses */
    bool has_filters; /* failclosed.c has attached the tc filters to its interfaces */
    int vip_bridge;   /* vip.c: the bridge that the rules of its VIPs were made for; 0: none */
    bool vip_ip6;     /* they include IPv6 */
    bool vip_routed;  /* that bridge has its routes and sysctls */
};

struct kern_port { /* a container's interface on a network; not its egress link */
    struct kern_net *net;
    struct net_endpoint endpoint;
    enum net_ip6 ip6;   /* what its sysctls ask for */
    uint32_t addr;      /* 0: its network has no IPv4 */
    struct sw_ip addr6; /* len 0: none */
    uint8_t mac[6];     /* as requested; all zero: derived from @addr */
    int inner;          /* link index inside the container */
    int outer;          /* link index of the bridge port; 0: none (macvlan, ipvlan) */
    char inner_name[NET_IFNAME_MAX];
};

struct kern_cont {
    char *id;
    int ns; /* owned */
    struct kern_port *ports;
    size_t n_ports;
    uint32_t egress_addr;      /* 0: none */
    struct sw_ip egress_addr6; /* len 0: none */
    char egress_name[NET_IFNAME_MAX];
    struct net_endpoint egress_endpoint;
    enum net_ip6 egress_ip6; /* what the sysctls of the egress link ask for */
    uint8_t mac[6];          /* of the egress link; all zero: derived from the address */
    bool bridge;             /* net_attach.bridge */
    bool single_use;         /* net_attach.single_use */
    bool https_proxy;        /* net_attach.https_proxy */
    bool egress_held;        /* net_attach.egress_held */
    bool is_task;
    bool router; /* net_attach.router, or set by kern_let_route() */
    struct net_result result;
    bool dirty;     /* rules to be built from nothing */
    bool attached;  /* kern_attach() has succeeded, so the published ports are its own */
    bool has_table; /* "swarm" may exist in its namespace */
};

/* swarmd's nftables tables in the node's namespace. */
enum kern_rules {
    KERN_RULES_NODE,
    KERN_RULES_VXLAN,
    KERN_RULES_IP6,
    KERN_RULES_PASS,
    KERN_RULES_MESH6,
    KERN_RULES_COUNT
};
/* What ruleset_check.c recorded about a table when it was installed. */
struct kern_built {
    bool wanted;
    uint64_t handle; /* the kernel's handle of the table; 0: unknown */
    unsigned rules;  /* number of rules, not counting the chains of published ports */
};

struct kern_antispoof { /* antispoof.c */
    size_t spare;       /* containers that can still be added; 0: rebuild the table */
    bool unsupported;   /* the kernel has no nftables bridge family */
};

struct kern_vips { /* vip.c */
    struct rules_balancers balancers;
    bool installed; /* false: rebuild the tables */
};

struct kern_mesh_rules { /* mesh.c */
    struct rules_balancers balancers;
    bool isolation_installed;    /* false: rebuild the table swarm_mesh */
    char uplink[NET_IFNAME_MAX]; /* what that table was made for */
    uint32_t own_addr;
};

struct kern_mesh_traffic { /* flush.c: how much the ingress network's gateway link has sent */
    int link;              /* its index; 0: unknown */
    uint64_t packets;
};

struct kern_failclosed {               /* failclosed.c */
    int programs[FAILCLOSED_PROGRAMS]; /* negative: not loaded */
    int last_error;                    /* the last error that was logged */
    char *text;                        /* commands of the installed swarm_pass; NULL: unknown */
    uint16_t vxlan_port;               /* 0: there is no unencrypted network */
    bool vxlan_unguarded;              /* there is one, and swarm_vxlan is missing */
};

struct kern_forwarding { /* forwarding.c */
    uint32_t record;     /* flags stored on the bridge: the families that swarmd enabled */
    uint32_t pending;    /* families to enable once their rules are installed */
};

struct kern {
    char *state_dir;
    struct net_defaults defaults;
    uint32_t bridge_subnet;
    uint8_t bridge_len;
    int bridge;
    int home;    /* the node's namespace */
    int overlay; /* -1: not made yet */
    struct nlk node;
    struct nlk over;
    struct nft_ctx *nft;
    struct nft_ctx *overlay_nft; /* NULL while @overlay is -1 */
    struct kern_vips vips;
    struct kern_mesh_rules mesh_rules;
    struct listeners listeners;
    struct kern_replication replication;
    struct kern_mesh_traffic mesh_idle; /* when conntrack was last found to have no DNAT entry */
    struct kern_antispoof antispoof;
    struct kern_failclosed failclosed;
    struct kern_forwarding forwarding;
    uint64_t node_key; /* 0: not a member */
    struct sw_ip data_addr;
    bool data_addr_here; /* it is one of this namespace's */
    uint16_t data_port;
    uint32_t underlay_mtu;
    struct sw_map nets;    /* key -> struct kern_net */
    struct sw_map conts;   /* id -> struct kern_cont */
    struct kern_net *mesh; /* the ingress network, when known */
    bool node_dirty;       /* rules of the node's namespace to be built from nothing */
    bool node_hold;        /* not yet: containers of before are still being adopted */
    struct kern_built built[KERN_RULES_COUNT];
    bool closed; /* egress_open() disabled forwarding because the rules are missing */
    bool drop_link_local;
    char *foreign;      /* other software's chains that drop forwarded traffic, as last logged */
    bool foreign_drops; /* they have no rule that may accept container traffic */
    /* For each family, what drops incoming connections by default. Static; "": nothing; NULL: not
     * checked yet. */
    const char *firewall[2];
    bool firewall_is_leaving; /* the last check missed one of them; the next one decides */
    bool ip6_in_kernel;       /* false if it was booted with ipv6.disable=1 or built without IPv6 */
    bool ip6_on_node;         /* and the sysctl disable_ipv6 was not set when swarmd started */
    bool ip6_routed;          /* ip6_forwarding_start() was called */
    bool has_ip6_table;       /* the table "ip6 swarm_local" exists */
    bool ip6_dirty;           /* that table must be rebuilt */
    char *guard;              /* rules of unencrypted networks in force; NULL: none, or unknown */
    struct sw_map guard_peers;  /* guard.c: the addresses in the sets of those rules */
    bool guard_stale;           /* @guard_peers must be counted again */
    struct sw_map silent;       /* the set of keys of unreachable nodes */
    struct sw_map silent_plain; /* those of them that unencrypted networks avoid too */
    uint32_t next_egress,
        next_default_bridge;     /* where egress_addr_take() continues; 0: at the start */
    bool has_flood_rules;        /* flood.c has installed its table in the overlay namespace */
    struct sw_map unreachable;   /* the set of keys of nodes that have been silent for some time */
    struct sw_list resets;       /* reset.c: addresses whose connections are being probed */
    int probe_socket;            /* a packet socket in the overlay namespace; -1: not open yet */
    struct sw_strs detached;     /* ids of the containers detached since kern_delete_links() */
    bool container_rules_failed; /* kern_repair() must check whether that affects all containers */
    uint64_t nft_runs;
    uint64_t nft_failures;
};

/** kern_new() - open sockets, make or find egress bridge; see net_new(). Return: 0 or negative. */
[[nodiscard]] int kern_new(struct kern **out, const struct kern_options *o, struct sw_err *err);
void kern_free(struct kern *k); /* leaves the kernel as it is */

/** kern_identity() - who this node is; measures the underlay. Networks are remade as needed by the
 * next kern_apply(). Return: 0 or negative. */
[[nodiscard]] int kern_identity(struct kern *k, uint64_t node_key, const struct sw_ip *addr,
                                uint16_t port, struct sw_err *err);

/**
 * kern_apply() - apply changes of the networks' tables
 * @diffs: borrowed for the call; at most one for each network. Each is a complete copy in one
 *         piece, or a difference without settings that has been checked.
 *
 * Every network is tried. Return: 0, or the first failure. Something is then dirty, or a network
 * needs a complete copy.
 */
[[nodiscard]] int kern_apply(struct kern *k, Swarm__V1__NetworkTableDiff *const *diffs, size_t n,
                             struct sw_err *err);

enum kern_reach {
    KERN_REACHABLE,
    KERN_NO_PATH, /* probes of the encrypted data path fail; unencrypted networks use another port */
    KERN_SILENT,  /* its heartbeats have stopped */
};

/** kern_silence() - exclude the endpoints on each of the @n @nodes from load balancing, or include
 * them again, as its element of @reach says. Return: as kern_apply(). */
[[nodiscard]] int kern_silence(struct kern *k, const uint64_t *nodes, const enum kern_reach *reach,
                               size_t n, struct sw_err *err);
/** kern_reset_nodes() - the first @n_unreachable of @nodes have been silent for some time, and the
 * @n_returned that follow them answer again. Connections to an unreachable node are reset once it is
 * also declared down. Return: as kern_apply(). */
[[nodiscard]] int kern_reset_nodes(struct kern *k, const uint64_t *nodes, size_t n_unreachable,
                                   size_t n_returned, struct sw_err *err);
/** kern_reset_due_ns() - the monotonic time at which to call kern_reset_run(); INT64_MAX: never. Any
 * call that changes a network may bring it forward. */
int64_t kern_reset_due_ns(const struct kern *k);
/** kern_reset_run() - probe the connections that are due. Failures are logged. */
void kern_reset_run(struct kern *k);
/** kern_net_needs_copy() - record that a change of network @key was lost. */
void kern_net_needs_copy(struct kern *k, uint64_t key);
[[nodiscard]] int kern_remove(struct kern *k, uint64_t key, struct sw_err *err);
/** kern_repair() - build everything dirty anew. Return: 0 or the first failure. */
[[nodiscard]] int kern_repair(struct kern *k, struct sw_err *err);
/** kern_hold() - leave the node's rules as the last swarmd left them until kern_release(): building
 * them anew without all adopted containers would unpublish the ports of the missing. */
void kern_hold(struct kern *k);
[[nodiscard]] int kern_release(struct kern *k, struct sw_err *err);
struct kern_net *kern_net_find(const struct kern *k, uint64_t key);

/** kern_firewall() - add or remove swarmd's rules in the iptables FORWARD chain, and log other
 * firewalls that drop container traffic (see firewall.c). Other software may rewrite that chain at
 * any time, so call this periodically. */
void kern_firewall(struct kern *k, bool add);
/** kern_ruleset_check() - check whether swarmd's nftables tables were removed ("nft flush ruleset")
 * or replaced by saved copies. If so, disable forwarding on the containers' interfaces and mark
 * the rules for kern_repair() to rebuild. Return: true in that case. */
bool kern_ruleset_check(struct kern *k);
/** kern_routing_check() - restore the routes and routing rules of the ingress network, or delete
 * the rules if its gateway link is gone. Call it periodically and when the host's routing rules
 * change. Return: 0; -errno, after which kern_repair() tries again. */
[[nodiscard]] int kern_routing_check(struct kern *k, struct sw_err *err);

/** kern_sweep() - remove links of ours that nothing known accounts for: what is left of containers
 * that died, and of networks when @networks. Return: 0 or negative. */
[[nodiscard]] int kern_sweep(struct kern *k, bool networks, struct sw_err *err);

/* A container as wanted. Everything borrowed for the call, but @ns. */
struct kern_spec {
    const struct net_attach *a;
    int ns;     /* owned, whatever the outcome */
    bool adopt; /* it may have some or all already */
};
/** kern_attach() - see net_attach(). Return: 0; SW_E_NOT_FOUND: a network is not known; others. */
[[nodiscard]] int kern_attach(struct kern *k, struct kern_spec *s, struct kern_cont **out,
                              struct sw_err *err);
/** kern_change() - see net_change(). Return: 0; SW_E_NOT_FOUND; another negative code, after
 * restoring the previous list of networks. */
[[nodiscard]] int kern_change(struct kern *k, const struct net_attach *a, struct kern_cont **out,
                              struct sw_err *err);
/** kern_let_route() - see net_let_route(). Return: 0 or negative. */
[[nodiscard]] int kern_let_route(struct kern *k, const char *id, struct sw_err *err);
/** kern_detach() - release the ports and addresses of containers and set their veth pairs down.
 * Unknown ids are ignored. The pairs exist until their namespace is destroyed, the container is
 * attached again or kern_delete_links() is called. */
void kern_detach(struct kern *k, const char *const *ids, size_t n);
/** kern_delete_links() - delete the veth pairs that kern_detach() has left. Blocks for 10 to 40 ms if
 * there are any. Failures are logged. */
void kern_delete_links(struct kern *k);
struct kern_cont *kern_cont_find(const struct kern *k, const char *id);

/** kern_resolver() - open the sockets of a container's resolver and install the DNAT rules for
 * them. @fds is returned: the UDP and TCP listeners, then a UDP and a TCP socket for queries to
 * the container's own name servers. Return: 0 or negative. */
[[nodiscard]] int kern_resolver(struct kern *k, const char *id, int fds[NETD_DNS_FDS],
                                struct sw_err *err);

/** kern_taps() - @n queues of an encrypted network's TAP. Return: 0; SW_E_NOT_FOUND; negative. */
[[nodiscard]] int kern_taps(struct kern *k, uint64_t key, size_t n, int *fds, struct sw_err *err);

/** kern_counters() - of a container's interfaces. Return: how many. */
size_t kern_counters(struct kern *k, const char *id, struct net_counters *out, size_t max);

/** kern_purge() - remove the overlay networks. With @egress_too, remove everything; only
 * kern_free() may follow. Return: 0 or the first failure; all is tried. */
[[nodiscard]] int kern_purge(struct kern *k, bool egress_too, struct sw_err *err);

#endif
