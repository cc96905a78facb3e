/* SPDX-License-Identifier: Apache-2.0
 * net.h - this node's network configuration: overlays, VIPs, routing mesh, egress, DNS sockets.
 *
 * Desired state in (one table per network from the manager, one record per container from the
 * agent), kernel state out (netlink, nftables, swarm-netd). Every call may be repeated: the kernel
 * is compared first and only what differs is changed. Nothing here needs to be undone when swarmd
 * stops: traffic goes on, and the next swarmd finds its work by net_readopt().
 *
 * All places are relative to the network namespace swarmd runs in ("the node's namespace"), so that
 * several nodes can live on one machine, each in a namespace and with a state directory of its own.
 *
 *   node's namespace                        overlay namespace           container
 *   swarm0 (gateway, NAT), a routed veth for each container ----------- ethN (default route)
 *   swgw (ingress leg, node's address) ---- swB<net> bridge -- veth --- eth0.. (one per network)
 *   UDP sockets of swarm-netd, vxlan        swT<net> TAP or swX<net> vxlan
 *
 * Thread: every function and callback runs on the loop's thread. Kernel work is done by one job at
 * a time on a worker thread, in the order of the calls. */
#ifndef SWARM_AGENT_NET_NET_H
#define SWARM_AGENT_NET_NET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/net/model/defaults.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include "common/base/ip.h"
#include "swarm/v1/network.pb-c.h"

struct uv_loop_s;
struct net; /* opaque, defined in net_priv.h */

#define NET_DATA_PORT      4789 /* default; kernel VXLAN of unencrypted networks uses the next */
#define NET_IFACE_MAX      32   /* interfaces of one container */
#define NET_IFNAME_MAX     16
#define NET_LINK_LOCAL_MAX 8 /* link-local addresses of one interface */
#define NET_BRIDGE_NAME    "swarm0"
#define NET_RESOLVER_ADDR  "127.0.0.11"
#define NET_TABLE_WAIT_MS  10000 /* how long net_attach() waits for a network's first table */

/* One public half made by swarm-netd: sign it with the node key (netd_key_message() of
 * agent/net/netd/netd_client.h) and hand it to the managers as NodeDataKey. */
struct net_data_key {
    uint64_t epoch;
    uint8_t start_key[32];
    uint32_t suites;
};

struct net_callbacks {
    void *arg;
    /** New start keys, all that are valid now; also after every restart of swarm-netd. @keys is
     * borrowed for the call. May be NULL. */
    void (*on_data_keys)(void *arg, const struct net_data_key *keys, size_t n);
    /** Receive state of @epoch is in place (DataKeyUpdate.installed_epoch). May be NULL. */
    void (*on_epoch_installed)(void *arg, uint64_t epoch);
    /** A swarm-netd process has connected, so it has created its threads. May be NULL. */
    void (*on_netd_process)(void *arg, int pid);
    /** The result of net_standalone_endpoints() or net_firewall_describe() has changed and must be
     * sent to the managers. May be NULL. */
    void (*on_description)(void *arg);
    /** Ask the leader to have @number passed to net_announced() when the other nodes have applied
     * the tables of @networks. Return: false if no answer will come. May be NULL. */
    bool (*announce)(void *arg, uint64_t number, const uint64_t *networks, size_t n);
    /** This machine was rolled back to a snapshot with its memory. May be NULL. */
    void (*on_rollback)(void *arg);
};

struct net_options {
    const char *state_dir;  /* copied; e.g. /var/lib/swarm: netns/overlay and net/ are made in it */
    const char *run_dir;    /* copied; e.g. /run/swarm: the control socket netd.sock */
    const char *netd_path;  /* copied; program to start; NULL: encrypted networks and DNS are off */
    const char *netd_user;  /* copied; whom it becomes; NULL or "": stays as swarmd is */
    bool drop_link_local;   /* block containers from 169.254.0.0/16, except for DNS */
    const char *sysctl_dir; /* copied; where the files of kernel_limits.h are; NULL: /proc/sys */
    struct net_defaults defaults;
};

/* Who this node is in its cluster. Known only after it joined. */
struct net_identity {
    uint64_t node_key;
    struct sw_id node_id;
    const char *data_addr; /* copied; underlay address of this node, IPv4 or IPv6 text */
    uint16_t data_port;    /* 0: NET_DATA_PORT */
};

/**
 * net_probe() - does this kernel have what is needed?
 * @err: names every missing feature and what it is needed for
 *
 * Tries nftables (nat, numgen, fib, reject), veth, bridge, vxlan and tun in a throw-away namespace.
 * Blocks for some milliseconds: call once at start, before the loop runs.
 *
 * Return: 0; SW_E_UNSUPPORTED; -EPERM when not root. syscalls: unshare, setns.
 */
[[nodiscard]] int net_probe(struct sw_err *err);

/**
 * net_new() - take charge of this node's network
 * @out:  returned, set on success only; release with net_free()
 * @loop: borrowed, must outlive the net
 * @o:    borrowed for the call
 * @cb:   copied
 * @err:  filled on failure
 *
 * Makes (or finds again) the overlay namespace, the egress bridge and table "swarm" of nftables,
 * prepares IPv4 forwarding, reads the tables that the last swarmd knew, and begins to connect to
 * swarm-netd, starting it when nobody answers. Blocks for some milliseconds.
 *
 * Return: 0; SW_E_INVALID; SW_E_UNSUPPORTED when a kernel feature is missing; -errno.
 */
[[nodiscard]] int net_new(struct net **out, struct uv_loop_s *loop, const struct net_options *o,
                          const struct net_callbacks *cb, struct sw_err *err);

/** net_netd_upgrade() - restart swarm-netd if its executable was replaced since it started, or
 * one of its libraries before the first call.
 *
 * The new process distributes its public keys through the managers, so call this only while the node has a
 * session. */
void net_netd_upgrade(struct net *net);

/**
 * net_free() - stop managing, leave everything running
 * @done: called once on the loop when the last handle has closed; @net is then gone. May be NULL.
 *
 * Callbacks of attaches still under way fire before with SW_E_CANCELED.
 */
void net_free(struct net *net, void (*done)(void *arg), void *arg);

/**
 * net_purge() - the node leaves its swarm: remove the swarm's networks from the kernel
 * @done: called once on the loop; @err->code is 0 or the first failure
 *
 * Networks, ingress, TAPs, the overlay namespace, saved tables; swarm-netd is replaced. Containers
 * that are still attached lose their overlay interfaces. The net stays usable: net_set_identity()
 * begins anew.
 */
void net_purge(struct net *net, void (*done)(void *arg, const struct sw_err *err), void *arg);

/**
 * net_set_identity() - the node joined (or starts as a member)
 *
 * Until then tables are kept and not yet put into the kernel. A changed address or port makes the
 * underlay side of every network anew.
 *
 * Return: 0; SW_E_INVALID when the address does not parse; -ENOMEM.
 */
[[nodiscard]] int net_set_identity(struct net *net, const struct net_identity *id,
                                   struct sw_err *err);

/** net_data_workers() - sender workers of swarm-netd, for NodeDescription.data_workers; 0 until it
 * has answered for the first time. */
uint32_t net_data_workers(const struct net *net);
/** net_firewall_describe() - set @d->firewall, once the host's firewall has been checked. */
void net_firewall_describe(const struct net *net, Swarm__V1__NodeDescription *d);

/* ------------------------------------------------------------------------- state from managers */

/**
 * net_apply_network() - everything there is to know of one network; replaces what was known
 * @t: borrowed for the call
 *
 * Takes effect within some 20 ms: changes that arrive together go to the kernel together. A table
 * that does not check out leaves the former one in force. A table with a lower version is accepted
 * too, because versions can go back after --force-new-cluster.
 *
 * Return: 0; SW_E_INVALID (nonsense subnet, VNI or address).
 */
[[nodiscard]] int net_apply_network(struct net *net, const Swarm__V1__NetworkTable *t,
                                    struct sw_err *err);

/**
 * net_apply_network_diff() - change a network's table, or add a piece to a complete copy of it
 * @d: borrowed for the call; network.proto has the rules
 *
 * The time depends on the size of @d, not on that of the table. A failure leaves the table as it
 * was and discards an unfinished copy; the caller then needs a complete copy.
 *
 * Return: 0; SW_E_CONFLICT if the network is unknown, its version is not @d->base_version, or a
 * piece arrives without a first piece; SW_E_INVALID as for net_apply_network().
 */
[[nodiscard]] int net_apply_network_diff(struct net *net, const Swarm__V1__NetworkTableDiff *d,
                                         struct sw_err *err);

/** net_remove_network() - the node takes part no more. Containers still attached keep their
 * interfaces until they are detached; the bridge goes with the last of them. */
void net_remove_network(struct net *net, uint64_t key);

/** net_retain_networks() - the managers' complete list: forget every network not in it. One that
 * has tasks on this node keeps its last table until they are detached, because a new leader does not
 * know a network that was removed during their stop grace period. */
void net_retain_networks(struct net *net, const uint64_t *keys, size_t n);

/** net_when_applied() - call @done on the loop once the tables received so far are in effect in the
 * kernel and in swarm-netd. After a failure, that includes the repair. A later call replaces this
 * one. @done is not called after net_free(). */
void net_when_applied(struct net *net, void (*done)(void *arg), void *arg);

/** net_announced() - the leader's answers to net_callbacks.announce. Unknown numbers are ignored. */
void net_announced(struct net *net, const uint64_t *numbers, size_t n);

/** net_apply_keys_diff() - like net_apply_network_diff(), for the peers and epochs of the data
 * plane. Return: 0; SW_E_CONFLICT. */
[[nodiscard]] int net_apply_keys_diff(struct net *net, const Swarm__V1__DataPlaneKeysDiff *d,
                                      struct sw_err *err);

/** net_tables() - every network that this node takes part in, as the managers told it.
 * @visit: at once; @t is borrowed for the call. It has the settings, but no endpoints, services or
 * nodes. */
void net_tables(const struct net *net, void (*visit)(void *arg, const Swarm__V1__NetworkTable *t),
                void *arg);
/** net_table_of() - one of them, NULL: unknown. Borrowed until a table is applied or removed. */
const Swarm__V1__NetworkTable *net_table_of(const struct net *net, uint64_t key);
/** net_table_nodes() - call @visit at once with each NetworkNode of network @key, in no particular
 * order. The message is borrowed for the call. */
void net_table_nodes(const struct net *net, uint64_t key,
                     void (*visit)(void *arg, const void *node), void *arg);

/** net_standalone_endpoints() - add to the node's description the standalone containers that are on
 * overlay networks or are waiting to attach to one. */
void net_standalone_endpoints(const struct net *net, Swarm__V1__NodeDescription *d);
/** net_standalone_refused() - the managers refused a standalone container's endpoint: fail its
 * attach or connect with the message @why. */
void net_standalone_refused(struct net *net, const char *container_id, const char *why);
/** net_standalone_local() - the managers have answered that the requested network is the node-local
 * one in @answer->local. @answer is borrowed for the call. */
void net_standalone_local(struct net *net, const Swarm__V1__StandaloneEndpointAddr *answer);

/* ---------------------------------------------------------------------------------- containers */

enum net_egress {
    NET_EGRESS_AUTO,  /* yes, unless it has networks and all of them are internal */
    NET_EGRESS_NEVER, /* not even host-mode ports */
    NET_EGRESS_ALWAYS,
};

enum net_proto { NET_TCP = 6, NET_UDP = 17, NET_SCTP = 132 };

enum net_family { NET_BOTH, NET_IP4, NET_IP6 };

/* A host-mode port, published on this node only. IPv4 uses DNAT. On IPv6 addresses the port is only
 * reserved here, and the caller has to listen on it. */
struct net_port {
    enum net_proto proto;
    uint16_t target;
    uint16_t published;   /* 0: a free one of 32768 .. 60999 is chosen */
    uint16_t first, last; /* if not 0, publish the first free port of this range */
    bool moves; /* @published was chosen automatically before; choose again if it is in use */
    bool held;  /* the caller already listens on the port's IPv6 addresses */
    bool follows_firewall; /* closed to other machines if this node has a firewall */
    enum net_family family;
    uint32_t host_addr;   /* 0: every address of the node */
    uint8_t host_ip6[16]; /* all zero: every address */
    /* Only in a result: the container is on a routed network and is reached at its own address.
     * @published is then 0. */
    bool no_host_port;
    enum net_family requested_family; /* private to agent/net: @family as it was requested */
};

/** net_port_host() - the address that @p is published on; an empty one for all of both families. */
struct sw_ip net_port_host(const struct net_port *p);

/* What the sysctl disable_ipv6 of a container or of one of its interfaces asks for. */
enum net_ip6 {
    NET_IP6_DEFAULT, /* IPv6 is enabled only on the interfaces that get an IPv6 address */
    NET_IP6_ENABLED,
    NET_IP6_DISABLED, /* no IPv6 address is assigned, except on the ingress network */
};

/* The settings of one interface that do not depend on the kind of network. */
struct net_endpoint {
    char ifname[NET_IFNAME_MAX]; /* "": the lowest free ethN */
    int64_t gw_priority;         /* the network with the highest provides the default route */
    struct sw_ip link_local[NET_LINK_LOCAL_MAX]; /* further addresses */
    size_t n_link_local;
};

struct net_attachment {
    uint64_t network;        /* the network's key; 0: look up @name */
    const char *name;        /* name or ID of the network; NULL if only the key is given */
    uint32_t addr;           /* 10.0.1.5 = 0x0a000105; 0: allocate one (only with @name) */
    uint32_t requested_addr; /* private to agent/net: @addr as it was requested */
    struct sw_ip addr6;      /* len 0: derived from @addr */
    uint8_t mac[6];          /* all zero: derived from @addr */
    const char *const *aliases;
    size_t n_aliases;
    const char *const *links; /* --link "name:alias": aliases that only this container sees */
    size_t n_links;
    struct net_endpoint endpoint;
    const char *sysctls; /* "net.ipv4.conf.IFNAME.rp_filter=2,..."; NULL: none */
    /* Instead of @network: a local network with the scope "swarm", which is created if necessary.
     * Borrowed for the call. */
    const Swarm__V1__Network *local;
};

struct net_dns {
    const char *const *servers; /* none: those of the node's /etc/resolv.conf */
    size_t n_servers;
    const char *const *search;
    size_t n_search;
    const char *const *options;
    size_t n_options;
};

struct net_attach {
    const char *container_id;   /* any text, unique; the key of net_detach() */
    const char *container_name; /* web.1.<task id> */
    const char *hostname;       /* NULL: the first 12 characters of the id */
    const char *domainname;     /* NULL: none */
    const char *stack;          /* its services take precedence in DNS; NULL: none */
    int netns_fd;               /* the container's namespace; < 0: that of @pid */
    int pid;
    bool again;    /* it had a network before, and lost it: left-over rules inside are replaced */
    uint64_t task; /* 0: a stand-alone container */
    const struct net_attachment *attachments;
    size_t n_attachments;
    enum net_egress egress;
    bool router;      /* it may use other source addresses (anti-spoofing) */
    bool single_use;  /* its namespace is destroyed on detach, which deletes the egress link */
    bool https_proxy; /* its egress link leads only into the ingress network */
    bool
        egress_held; /* a task that only replies on its egress link, and resolves no outside name */
    bool unpublished; /* it has no port of the routing mesh, so ingress is only for its routes */
    bool bridge;      /* it is on the default bridge network, which is then eth0 */
    uint8_t mac[6];   /* of the egress link; all zero: derived from the address */
    struct net_endpoint egress_endpoint; /* as in struct net_attachment, for the egress link */
    const char *egress_sysctls;
    const char *link_sysctls; /* "net.ipv4.conf.eth0.rp_filter=2,..."; NULL: none */
    const char *user_sysctls; /* the keys of --sysctl: ",net/core/somaxconn,...,"; NULL: none */
    enum net_ip6 ip6;
    /* The static addresses of other containers, which may be stopped. Local networks allocate one of
     * them only if no other address is free. */
    const struct sw_ip *avoid;
    size_t n_avoid;
    const struct net_port *ports;
    size_t n_ports;
    /* The ports of the routing mesh that get a struct net_proxy_socket. Only their proto and target
     * are used. If there are none, the sockets of an earlier attach stay in use. */
    const struct net_port *mesh_ports;
    size_t n_mesh_ports;
    struct net_dns dns;
    const char *const *hosts; /* further lines "addr name" of /etc/hosts */
    size_t n_hosts;
};

/* One interface as it was made. */
struct net_iface {
    char name[NET_IFNAME_MAX]; /* eth0 */
    uint64_t network;          /* 0: egress */
    bool ingress;
    bool internal; /* on an internal local network */
    uint32_t addr; /* 0: the network has only IPv6 */
    uint8_t prefix_len;
    uint8_t mac[6];
    uint32_t gateway;  /* 0: none */
    uint32_t dead_end; /* an internal network's gateway, which forwards nothing */
    uint32_t mtu;
    struct sw_prefix ip6; /* ip.len 0: none */
    struct sw_ip gateway6;
};

/* 192.0.0.6 (RFC 7335). It is neither a loopback nor a private address, which programs often trust. */
#define NET_PROXY_SOURCE 0xc0000006u

/* A socket in a task's namespace that receives the IPv6 clients of a mesh port while the program has
 * no IPv6 socket for it. The caller relays them from NET_PROXY_SOURCE to @addr and @target. */
struct net_proxy_socket {
    int fd; /* the attach callback takes it over and leaves -1 */
    enum net_proto proto;
    uint32_t addr;
    uint16_t target;
};

/* What the container needs to know of its network. Lives until net_detach(). */
struct net_result {
    struct net_iface ifaces[NET_IFACE_MAX];
    size_t n_ifaces;
    struct net_port *ports; /* as asked for, published filled in */
    size_t n_ports;
    uint32_t port_addr; /* the address that they lead to; 0: the node cannot reach one */
    char *resolv_conf;  /* content for /etc/resolv.conf */
    char *hosts;        /* content for /etc/hosts */
    struct net_proxy_socket *proxy_sockets;
    size_t n_proxy_sockets;
};

/**
 * net_attach_cb - the end of one attach
 * @r:   borrowed until net_detach(); NULL on failure
 * @err: code 0 on success; SW_E_NOT_FOUND when no table of a network arrived in time; SW_E_CONFLICT
 *       when a published port is taken; SW_E_EXHAUSTED when the bridge has no address left;
 *       SW_E_CANCELED after net_detach() or net_free()
 */
typedef void (*net_attach_cb)(void *arg, const struct net_result *r, const struct sw_err *err);

/**
 * net_attach() - give a container its interfaces, addresses, routes, resolver and VIP rules
 * @a:  borrowed for the call; @a->netns_fd is duplicated
 * @cb: exactly once, on the loop, never inside this call
 *
 * On failure nothing of the container is left in the kernel. syscalls: setns.
 *
 * Return: 0; SW_E_INVALID; SW_E_CONFLICT when the id is attached already; -ENOMEM; -errno when the
 * namespace cannot be opened. @cb does not fire unless 0 was returned.
 */
[[nodiscard]] int net_attach(struct net *net, const struct net_attach *a, net_attach_cb cb,
                             void *arg, struct sw_err *err);

/**
 * net_detach() - disconnect a container; its links are deleted within a second. Unknown ids are fine
 * @done: called once on the loop, even when there was nothing to do; may be NULL
 */
void net_detach(struct net *net, const char *container_id, void (*done)(void *arg), void *arg);

/**
 * net_readopt() - after a restart of swarmd: these containers live, everything else is rubbish
 * @list: borrowed for the call; as given to net_attach(), with published ports filled in from
 *        struct net_result (the caller keeps them)
 * @each: once for every container, in any order, as of net_attach(): ends in error when it cannot
 * be made whole; it is then unknown and its interfaces are removed with the rubbish
 * @done: after the last of them and after the rubbish of dead containers was removed
 *
 * Call once after net_new(), before any net_attach(), with @n == 0 when nothing lives: until then
 * nothing in the kernel is changed. A member calls net_set_identity() first. Connections of living
 * containers are not disturbed.
 *
 * Return: 0; SW_E_INVALID; -ENOMEM: nothing was done.
 */
[[nodiscard]] int net_readopt(struct net *net, const struct net_attach *list, size_t n,
                              void (*each)(void *arg, const char *container_id,
                                           const struct net_result *r, const struct sw_err *err),
                              void (*done)(void *arg), void *arg, struct sw_err *err);

/**
 * net_change() - connect an attached container to networks or disconnect it from them
 * @a:  the complete new configuration, as for net_attach(). Existing interfaces and published ports
 *      are kept.
 * @cb: called once, later. After a failure the container keeps its previous configuration.
 *
 * Return: 0; SW_E_NOT_FOUND if the container is not attached or a network does not exist;
 * SW_E_INVALID.
 */
[[nodiscard]] int net_change(struct net *net, const struct net_attach *a, net_attach_cb cb,
                             void *arg, struct sw_err *err);

/** net_rename() - change a container's name in DNS. Unknown IDs are ignored. */
void net_rename(struct net *net, const char *container_id, const char *name);

/** net_let_route() - set net_attach.router for an attached container. It takes effect
 * asynchronously, lasts until the container is detached, and survives a restart of swarmd.
 * Failures are logged; unknown IDs are ignored. */
void net_let_route(struct net *net, const char *container_id);

/** net_result_of() - what net_attach() reported, or NULL; valid until net_detach(). */
const struct net_result *net_result_of(const struct net *net, const char *container_id);

/* ---------------------------------------------------------------------------------- statistics */

struct net_stats {
    size_t networks;
    size_t containers;
    bool netd_up;
    uint64_t netd_starts;
    uint64_t netlink_changes;
    uint64_t nft_transactions;
    uint64_t failures; /* jobs that ended in an error, each of them logged */
    char bridge_subnet[20];
};
/** net_stats() - copy the counters to @out; on the loop, cannot fail. The totals count from
 * net_new(), and those of netlink and nftables include only jobs that have ended. */
void net_stats(const struct net *net, struct net_stats *out);

/* Counters of one container's interface, seen from inside the container. */
struct net_counters {
    char name[NET_IFNAME_MAX];
    uint64_t rx_bytes, rx_packets, rx_errors, rx_dropped;
    uint64_t tx_bytes, tx_packets, tx_errors, tx_dropped;
};
/** net_counters() - read them; @cb once on the loop, @n == 0 when the container is unknown. */
void net_counters(struct net *net, const char *container_id,
                  void (*cb)(void *arg, const struct net_counters *c, size_t n), void *arg);

#endif
