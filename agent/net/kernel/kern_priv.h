/* SPDX-License-Identifier: Apache-2.0
 * kern_priv.h - declarations shared by the files of agent/net/kernel.
 *
 * Unless a comment says otherwise, the calling thread is in the node's namespace, and a function
 * that returns int returns 0 or a negative code. */
#ifndef SWARM_AGENT_NET_KERNEL_KERN_PRIV_H
#define SWARM_AGENT_NET_KERNEL_KERN_PRIV_H

#include "agent/net/kernel/inside.h"
#include "agent/net/kernel/kern.h"
#include "agent/net/model/tcp_probe.h"
#include "common/base/buf.h"

#define KERN_PORT_PREFIX   "swv"
#define KERN_EGRESS_PREFIX "swe"
#define KERN_LOCAL_PREFIX  "swn"
/* kind of a local network's gateway link; its peer 'l' is a port of bridge 'b' */
#define KERN_LOCAL_LINK       'n'
#define KERN_FAILCLOSED_GROUP 0x53570002u /* link group of interfaces with fail-closed filters */

/* Interface names. A network's interfaces contain its key, a container's a hash of its ID. */
void name_of_net(char out[NET_IFNAME_MAX], char kind, uint64_t key);       /* 'B' 'T' 'X' 'L' */
void name_of_port(char out[NET_IFNAME_MAX], const char *id, uint64_t net); /* net 0: egress */
/** name_net_key() - the key in @name, which name_of_net() has made. */
uint64_t name_net_key(const char *name);
bool name_is_container(const char *name);
bool name_is_egress(const char *name);

/* overlay.c */
/** overlay_ns() - create or reopen the overlay namespace and its netlink socket. */
[[nodiscard]] int overlay_ns(struct kern *k, struct sw_err *err);
/** overlay_nft() - run an nftables transaction in the overlay namespace, from any namespace. */
[[nodiscard]] int overlay_nft(struct kern *k, const struct sw_buf *text, struct sw_err *err);
/** overlay_bypass_br_netfilter() - keep bridged frames away from the IP rules. Loading the module
 * br_netfilter undoes this, so call it periodically. */
void overlay_bypass_br_netfilter(struct kern *k);
/** overlay_apply() - make the bridge, the uplink and their entries follow the change from @old,
 * which may be NULL, to @t. n->t is still the previous table, or NULL. Sets n->dirty on failure. */
[[nodiscard]] int overlay_apply(struct kern *k, struct kern_net *n, const struct table *old,
                                const struct table *t, struct sw_err *err);
/** overlay_neighbor() - queue the addition or removal of the neighbor entries of @addr. */
void overlay_neighbor(struct kern *k, const struct kern_net *n, const struct table *t,
                      uint32_t addr, bool put);
/** overlay_own_mac() - if the container on an overlay port @p has requested a MAC, queue the neighbor
 * entries by which the bridge routes the replies from VIPs to it. */
void overlay_own_mac(struct kern *k, const struct kern_port *p);
/** overlay_cut() - delete an unencrypted network's VXLAN device until the next overlay_apply(). */
void overlay_cut(struct kern *k, const struct table *t);
void overlay_delete(struct kern *k, struct kern_net *n);
uint32_t overlay_bridge_addr(const struct table *t); /* the bridge's MAC is derived from it */
/** overlay_ingress_mtu4() - the MTU in bytes of the IPv4 routes on the ingress network @t; 0: that of
 * its links. If the links' MTU was raised for IPv6, this keeps swarm-netd from having to split
 * IPv4 packets. */
uint32_t overlay_ingress_mtu4(const struct kern *k, const struct table *t);
/** overlay_bridge() - create or find the bridge n->bridge and set its MTU to n->mtu. */
[[nodiscard]] int overlay_bridge(struct kern *k, struct kern_net *n, const struct table *t,
                                 struct sw_err *err);

/* flood.c: multicast and broadcast */
/** flood_prepare() - install the rules that the uplink of @t needs. Return: the kind of bridge port
 * that the uplink is to be. A failure is logged. */
enum link_port flood_prepare(struct kern *k, const struct table *t);
/** flood_add(), flood_remove() - count the remotes of @t, and queue in k->over the changes of the
 * VXLAN device's destinations that result. */
void flood_add(struct kern *k, struct kern_net *n, const struct table *t);
void flood_remove(struct kern *k, struct kern_net *n, const struct table *t);
bool flood_has(const struct kern_net *n, struct sw_ip dst);
void flood_forget(struct kern_net *n); /* frees the counts and leaves the kernel as it is */

/* local_link.c: local networks */
/** local_apply() - like overlay_apply(), for a local network: its bridge and its gateway link. */
[[nodiscard]] int local_apply(struct kern *k, struct kern_net *n, const struct table *t,
                              struct sw_err *err);
/** leg_add() - create the gateway link of the local or ingress network @n, with @port in its
 * bridge. The node's end stays down, and is described in @out. */
[[nodiscard]] int leg_add(struct kern *k, const struct kern_net *n, const struct table *t,
                          const char *port, struct link_info *out, struct sw_err *err);
void local_text(struct sw_buf *b, const struct table *t, bool add);
/** local_admit() - add or remove the node's rules for one local network. After a failure all rules
 * are marked for rebuilding. */
void local_admit(struct kern *k, const struct table *t, bool add);

/* mesh.c: the gateway link of the ingress network, and the node's rules */
[[nodiscard]] int mesh_leg(struct kern *k, struct kern_net *n, const struct table *t,
                           struct sw_err *err);
void mesh_leg_delete(struct kern *k, struct kern_net *n);
/** mesh_rules() - update the rules from table @old to @new, or rebuild them from the index of
 * k->mesh if k->node_dirty is set. */
[[nodiscard]] int mesh_rules(struct kern *k, const struct table *old, const struct table *new,
                             struct sw_err *err);
/** mesh_forward_ip6() - enable IPv6 forwarding if a port is published on IPv6. It stays off until
 * then, because it changes how the host treats router advertisements. */
[[nodiscard]] int mesh_forward_ip6(struct kern *k, struct sw_err *err);
/** mesh_isolate() - keep tasks of other nodes from reaching this node's tasks on the ingress network.
 * @d is the change of that network, or NULL. */
[[nodiscard]] int mesh_isolate(struct kern *k, const struct inside_delta *d, struct sw_err *err);

/* mesh_redirect.c: works from any namespace. A failure is logged, and the bridge then forwards the
 * frames. syscalls: bpf */
/** mesh_redirect_add_gateway() - call after the gateway link of the ingress network @n has got the
 * address @addr. Until then, and for other networks, the functions below do nothing. */
void mesh_redirect_add_gateway(struct kern *k, struct kern_net *n, uint32_t addr);
void mesh_redirect_add_task(struct kern *k, const struct kern_cont *c);
void mesh_redirect_remove_task(const struct kern_port *p);
/** mesh_redirect_remove_remotes() - stop redirecting the addresses that @t has on other nodes. A
 * local task may still have one of them after this node was declared down. */
void mesh_redirect_remove_remotes(const struct kern_net *n, const struct table *t);
void mesh_redirect_free(struct mesh_redirect *m); /* leaves the filters in place */

/* vip.c */
/** vip_update() - apply the @n changes in @d to the VIPs, and add the networks that have no rules
 * yet. After a failure everything is rebuilt by the next call. */
[[nodiscard]] int vip_update(struct kern *k, const struct inside_delta *d, size_t n,
                             struct sw_err *err);
void vip_remove_network(struct kern *k, struct kern_net *n); /* call before its bridge is deleted */
/** vip_delete_routing() - delete the routing rules of the bridge with the interface index @bridge,
 * if it has any. Its routes are deleted with it. A failure is logged. */
void vip_delete_routing(struct kern *k, int bridge);
/** vip_zone() - the conntrack zone of the network's VIPs in the overlay namespace. */
uint16_t vip_zone(const struct kern_net *n);

/* guard.c */
/** guard_apply() - update which nodes may send to the kernel's VXLAN port. The indexes contain the
 * changes @d already; kern_net.t does not. After a failure the caller must not bring up an
 * unencrypted network. */
[[nodiscard]] int guard_apply(struct kern *k, const struct inside_delta *d, size_t n,
                              struct sw_err *err);
/** guard_sweep() - remove a table that an earlier swarmd has left, unless a network needs it. Call it
 * when the VXLAN devices of unknown networks are gone. */
[[nodiscard]] int guard_sweep(struct kern *k, struct sw_err *err);
void guard_fini(struct kern *k);   /* leaves the rules in place */
void guard_forget(struct kern *k); /* call when its table was removed */

/* failclosed.c */
void failclosed_init(struct kern *k);
void failclosed_fini(struct kern *k); /* leaves the filters and the table in place */
/** failclosed_link() - attach the tc filters to interface @index, which is in the overlay namespace
 * if @in is FAILCLOSED_FROM_VXLAN and in the node's otherwise. Works from any namespace. If the
 * kernel refuses, the interface stays unfiltered and a warning is logged. */
void failclosed_link(struct kern *k, int index, enum failclosed_program in);
enum failclosed_program failclosed_gateway_program(const struct table *t);
/** failclosed_update() - update swarm_pass after the other tables changed, so that it passes only
 * traffic that they filter. */
[[nodiscard]] int failclosed_update(struct kern *k, struct sw_err *err);
void failclosed_forget(struct kern *k); /* call when its table was removed */

/* antispoof.c */
/** antispoof_admit() - restrict the source addresses that @c may use on its bridge ports. Works
 * from any namespace. Also returns 0 if the kernel has no nftables bridge family. */
[[nodiscard]] int antispoof_admit(struct kern *k, const struct kern_cont *c, struct sw_err *err);
/** antispoof_build() - rebuild the rules for all containers, if a rebuild is due. */
[[nodiscard]] int antispoof_build(struct kern *k, struct sw_err *err);

/** probe_container_rules() - try the rules that a container needs in a temporary namespace. The thread
 * is in the node's namespace. Return: 0 or negative. */
[[nodiscard]] int probe_container_rules(const struct kern *k, struct sw_err *err);
/* false for a router's port, or one without rules */
bool antispoof_is_fixed(const struct link_info *port);

/* egress.c */
[[nodiscard]] int egress_init(struct kern *k, const struct kern_options *o, struct sw_err *err);
/** egress_link() - configure the node's end of the egress link of @c, which has @name and
 * @index. */
[[nodiscard]] int egress_link(struct kern *k, const struct kern_cont *c, const char *name,
                              int index, struct sw_err *err);
/** egress_link_sysctls() - set the IPv4 sysctls of the node's end of a link to containers. */
[[nodiscard]] int egress_link_sysctls(const char *name, struct sw_err *err);
/** egress_open() - set the sysctls "forwarding" and "route_localnet" on all interfaces that lead to
 * containers. They may be on only while the nftables rules are installed. */
void egress_open(struct kern *k, bool on);
/** egress_addr_choose() - give @c an egress address unless it has one. Call it before new ports get
 * their names. Return: 0; SW_E_EXHAUSTED; SW_E_PRECONDITION if the egress link would hide an address
 * of an overlay. */
[[nodiscard]] int egress_addr_choose(struct kern *k, struct kern_cont *c, struct sw_err *err);
/** egress_default_bridge_range() - the range of the default bridge network, whose containers can
 * reach each other: the upper half of the bridge's subnet. */
struct sw_prefix egress_default_bridge_range(const struct kern *k);
/** egress_ports_choose() - choose the host port of every port that @c publishes. Return: 0;
 * SW_E_CONFLICT; SW_E_EXHAUSTED; SW_E_UNSUPPORTED. */
[[nodiscard]] int egress_ports_choose(struct kern *k, struct kern_cont *c, bool adopt,
                                      struct sw_err *err);
void egress_ports_text(struct sw_buf *b, const struct kern_cont *c, bool add);

/* forwarding.c; the thread is in the node's namespace. Functions that return int return 0 or
 * -errno. */
enum forwarding_family { FORWARDING_IP4 = 1, FORWARDING_IP6 = 2 };
/** forwarding_init() - read the record on the node's @bridge, then prepare IPv4. */
[[nodiscard]] int forwarding_init(struct kern *k, const struct link_info *bridge,
                                  struct sw_err *err);
/** forwarding_prepare() - containers need forwarding; call before the rules of @family are
 * built. */
[[nodiscard]] int forwarding_prepare(struct kern *k, enum forwarding_family family,
                                     struct sw_err *err);
/** forwarding_is_restricted() - whether the rules must drop traffic that is not a container's. */
bool forwarding_is_restricted(const struct kern *k, enum forwarding_family family);
/** forwarding_enable() - call after the rules of @family were installed. */
[[nodiscard]] int forwarding_enable(struct kern *k, enum forwarding_family family,
                                    struct sw_err *err);
/** forwarding_restore() - disable what swarmd enabled and restricted; call before the rules and the
 * bridge are removed. */
[[nodiscard]] int forwarding_restore(struct kern *k, struct sw_err *err);

/* ruleset_check.c */
/** ruleset_check_note() - record that a table was just installed, or removed if @wanted is
 * false. */
void ruleset_check_note(struct kern *k, enum kern_rules which, bool wanted);
/** ruleset_check_is_missing() - whether the table is absent, has lost rules or was replaced. */
bool ruleset_check_is_missing(const struct kern *k, enum kern_rules which);

/* refuse.c */
/** refuse_apply() - follow the change from @old, which may be NULL, to @t. Call it after the bridge's
 * other entries have been changed. */
[[nodiscard]] int refuse_apply(struct kern *k, struct kern_net *n, const struct table *old,
                               const struct table *t, struct sw_err *err);
/** refuse_restore() - read the state from the kernel and write all entries again. @all lists all
 * owners. */
[[nodiscard]] int refuse_restore(struct kern *k, struct kern_net *n, const struct table *all,
                                 struct sw_err *err);
bool refuse_has(const struct kern_net *n, uint32_t addr);
/** refuse_can_probe() - create the port that sends probes, unless it exists. */
bool refuse_can_probe(struct kern *k, struct kern_net *n);
/** refuse_send_probe() - put a probe on the network's bridge. Return: false if that failed. */
bool refuse_send_probe(struct kern *k, const struct kern_net *n, const struct tcp_probe *p);
void refuse_forget(
    struct kern_net *n); /* frees or initializes n->refuse; the kernel is unchanged */
/** refuse_delete_rules() - delete the nftables table of network @key, if any. A failure is logged. */
void refuse_delete_rules(struct kern *k, uint64_t key);

/* reset.c */
enum reset_cause {
    RESET_ENDED,    /* it has left the table, and its connections were probed once */
    RESET_LOST,     /* its node has failed */
    RESET_RETURNED, /* its node is back and may have lost its end of a connection */
};
/** reset_schedule() - have kern_reset_run() probe the connections to @addr. */
void reset_schedule(struct kern *k, const struct kern_net *n, enum reset_cause cause,
                    uint32_t addr);
/** reset_container() - abort the connections of @c that are not closed, before its interfaces are
 * removed. @only: the one interface that is removed; NULL: all. */
void reset_container(struct kern *k, const struct kern_cont *c, struct kern_port *only);
void reset_forget(struct kern *k); /* drops what is scheduled and the set of unreachable nodes */

/* What happens to the conntrack entries that lead to a backend. */
enum flush_mode {
    FLUSH_DELETE,
    FLUSH_UNANSWERED, /* delete only UDP and unanswered entries: the backend may be alive */
    FLUSH_RESET,      /* probe the clients of open TCP connections, and delete the other entries */
    FLUSH_PROBE,      /* probe them, and delete nothing */
};
/** flush_backends() - handle the entries of the set of addresses @addrs on @net. Return: the number
 * of probes sent. */
size_t flush_backends(struct kern *k, const struct kern_net *net, const struct sw_map *addrs,
                      enum flush_mode mode);

/* flush.c: deletes stale conntrack entries; call after the rules have changed */
void flush_conntrack(struct kern *k, const struct inside_delta *d, size_t n);
void flush_host_ports(struct kern *k, const struct kern_cont *c, bool gone);
/* call after the published ports of @c were redirected from @old_addr, which may be 0 */
void flush_host_ports_moved(struct kern *k, const struct kern_cont *c, uint32_t old_addr);
struct flush_port;
void flush_mesh_ports(struct kern *k, struct flush_port *ports, size_t n); /* sorts @ports */
void flush_published(struct kern *k); /* call after all rules were rebuilt */

/* macvlan.c: macvlan, ipvlan */
/** macvlan_apply() - like overlay_apply(). Return: 0; SW_E_UNSUPPORTED if the kernel lacks the
 * driver; another negative code. */
[[nodiscard]] int macvlan_apply(struct kern *k, struct kern_net *n, const struct table *t,
                                struct sw_err *err);
/** macvlan_link() - create the container's link unless it exists. The thread is in the container's
 * namespace. With ipvlan, @mac is overwritten with the parent's MAC. */
[[nodiscard]] int macvlan_link(struct kern *k, const struct kern_cont *c, const struct kern_port *p,
                               uint8_t mac[6], struct sw_err *err);
/** macvlan_unlink() - delete the link of @p, if it was created. A failure is logged. */
void macvlan_unlink(const struct kern *k, const struct kern_cont *c, struct kern_port *p);
static inline bool net_is_macvlan(const struct kern_net *n)
{
    return n->t != NULL && n->t->local != NULL && n->t->local->macvlan;
}

/* Whether the user chose the name of the gateway link, so that the wildcard rules do not match
 * it. */
static inline bool net_has_own_link(const struct kern_net *n)
{
    return n->t != NULL && n->t->local != NULL && !n->t->local->macvlan &&
           n->t->local->alt_name[0] == '\0';
}

/* firewall.c */
void kern_firewall_link(const char *link, bool add);

/* return_bpf.c */
/** return_bpf_attach() - attach the filters to interface @index of the thread's network namespace,
 * replacing earlier ones. */
[[nodiscard]] int return_bpf_attach(int index, struct sw_err *err);

/* readopt.c */
/** readopt_links() - read the interface names and addresses of an adopted container. The thread is
 * in the container's namespace. */
[[nodiscard]] int readopt_links(struct kern *k, struct kern_cont *c, struct sw_err *err);

/* choose.c */
/** choose_egress() - whether the container gets an egress link. */
bool choose_egress(const struct kern_cont *c, const struct net_attach *a);
/** choose_names() - name the interfaces that have no name yet. Return: 0; SW_E_INVALID if a requested
 * name is in use. */
[[nodiscard]] int choose_names(struct kern_cont *c, struct sw_err *err);
/** choose_name_is_used() - whether one of the interfaces of @c has @name. */
bool choose_name_is_used(const struct kern_cont *c, const char *name);
/** choose_addr() - on a local network, check the static addresses of @p and allocate its IPv4
 * address. Return: 0; SW_E_INVALID if a static address is outside the subnets; SW_E_FORBIDDEN if it
 * is in use; SW_E_EXHAUSTED; -ENOMEM. */
[[nodiscard]] int choose_addr(const struct kern *k, struct kern_port *p, const struct net_attach *a,
                              struct sw_err *err);
/** choose_mac() - @asked, or the MAC derived from @addr if @asked is all zero. */
void choose_mac(const uint8_t asked[6], uint32_t addr, uint8_t out[6]);
/** choose_fill_result() - fill in c->result. */
void choose_fill_result(struct kern *k, struct kern_cont *c);
/** kern_gateway_port() - the port on the local network that provides the IPv4 default gateway. As in
 * Docker, that is the network with the highest priority, and then the first by name, that is not
 * internal. Return: NULL if the default route uses the egress link, or there is none. */
struct kern_port *kern_gateway_port(const struct kern_cont *c);
/** kern_gateway_port6() - likewise for IPv6. Among equal priorities, kern_gateway_port() comes
 * first. */
struct kern_port *kern_gateway_port6(const struct kern_cont *c);
/** kern_mesh_port() - the port of @c on the ingress network, or NULL. */
const struct kern_port *kern_mesh_port(const struct kern_cont *c);
/** kern_cont_addr() - the address at which the node reaches the container; 0 if it cannot. */
uint32_t kern_cont_addr(const struct kern_cont *c);

/* port_modes.c; a @family is NET_IP4 or NET_IP6 */
/** port_modes_choose() - apply the default host address and the gateway modes of the container's
 * networks to its published ports. Return: 0; SW_E_UNSUPPORTED. */
[[nodiscard]] int port_modes_choose(struct kern_cont *c, const struct net_attach *a,
                                    struct sw_err *err);
/** port_modes_direct() - the interface at whose own address of @family other hosts may reach the
 * published ports, or NULL. */
const struct kern_port *port_modes_direct(const struct kern_cont *c, enum net_family family);
/** port_modes_is_direct() - whether that applies to the published port with the index @at, and no
 * earlier one has the same target. */
bool port_modes_is_direct(const struct kern_cont *c, size_t at, enum net_family family);
/** port_modes_dnat6() - the interface on an IPv6-only network to which the published ports lead by
 * DNAT, or NULL. */
const struct kern_port *port_modes_dnat6(const struct kern_cont *c);

/* sysctls.c */
struct sysctls {          /* those that may concern one interface */
    const char *lists[2]; /* borrowed; the container's, then the endpoint's; NULL: none */
};
/** sysctls_of() - for the port with the index @iface, or for the egress link if that is
 * c->n_ports. */
struct sysctls sysctls_of(const struct kern_cont *c, const struct net_attach *a, size_t iface);
/** sysctls_ip6() - what they set disable_ipv6 of the interface @link to; @otherwise if they do
 * not. */
enum net_ip6 sysctls_ip6(struct sysctls of, const char *link, enum net_ip6 otherwise);
/** sysctls_write() - write those for @link. The thread is in the container's namespace. Return: 0;
 * SW_E_INVALID for one that is malformed or unknown; -errno. */
[[nodiscard]] int sysctls_write(struct sysctls of, const char *link, struct sw_err *err);
/** sysctls_check_links() - Return: 0; SW_E_INVALID if a sysctl names an interface that @c lacks. */
[[nodiscard]] int sysctls_check_links(const struct kern_cont *c, const struct net_attach *a,
                                      struct sw_err *err);

/* attach.c */
/** attach_port() - initialize @p and take a reference to its network. Return: 0; SW_E_NOT_FOUND;
 * SW_E_UNAVAILABLE. */
[[nodiscard]] int attach_port(const struct kern *k, struct kern_port *p,
                              const struct net_attachment *a, struct sw_err *err);
/** attach_inside() - create the container's missing links, addresses, routes and rules. With
 * @adopt, existing links are kept. The thread is in the container's namespace. */
[[nodiscard]] int attach_inside(struct kern *k, struct kern_cont *c, const struct net_attach *a,
                                bool adopt, struct sw_err *err);
/** attach_texts() - generate the container's resolv.conf and hosts file. Return: 0 or -ENOMEM. */
[[nodiscard]] int attach_texts(struct kern_cont *c, const struct net_attach *a, struct sw_err *err);
void kern_cont_free(struct kern_cont *c);
/* call before a purge removes the networks */
void kern_cont_forget(struct kern *k, bool egress_too);

/* kern.c */
void kern_net_release(struct kern *k, struct kern_net *n); /* drop one reference */
/* Does nothing for an empty @text, but fails if it is empty because an allocation has failed. */
[[nodiscard]] int kern_nft(struct kern *k, struct nft_ctx *c, const struct sw_buf *text,
                           struct sw_err *err);
/** kern_nft_here() - kern_nft() in the namespace that the thread is in. */
[[nodiscard]] int kern_nft_here(struct kern *k, const struct sw_buf *text, struct sw_err *err);

#endif
