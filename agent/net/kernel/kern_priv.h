/* SPDX-License-Identifier: Apache-2.0
 * kern_priv.h - what the files of the kernel half share. */
#ifndef SWARM_AGENT_NET_KERNEL_KERN_PRIV_H
#define SWARM_AGENT_NET_KERNEL_KERN_PRIV_H

#include "agent/net/kernel/inside.h"
#include "agent/net/kernel/kern.h"
#include "common/base/buf.h"

#define KERN_PORT_PREFIX   "swv"
#define KERN_EGRESS_PREFIX "swe"
#define KERN_LOCAL_PREFIX  "swn"
#define KERN_LOCAL_LINK    'n' /* in the node's namespace; 'l' is its other end, on bridge 'b' */
#define KERN_GATE_GROUP    0x53570002u /* link group of our links with tc filters: failclosed.c */

/* Names of links. Those of a network carry its key, those of a container a hash of its id. */
void name_of_net(char out[NET_IFNAME_MAX], char kind, uint64_t key);       /* 'B' 'T' 'X' 'L' */
void name_of_port(char out[NET_IFNAME_MAX], const char *id, uint64_t net); /* net 0: egress */
bool name_is_container(const char *name);
bool name_is_egress(const char *name);

/* overlay.c */
/** overlay_ns() - the overlay namespace and its socket are there. Return: 0 or negative. */
int overlay_ns(struct kern *k, struct sw_err *err);
/** overlay_apply() - bridge, uplink and entries as @t wants them; n->t is still the old table or
 * NULL. Return: 0 or negative with n->dirty set. */
int overlay_apply(struct kern *k, struct kern_net *n, const struct table *t, struct sw_err *err);
/** overlay_cut() - an unencrypted network loses its uplink until the next overlay_apply(). */
void overlay_cut(struct kern *k, const struct table *t);
void overlay_delete(struct kern *k, struct kern_net *n);
/** overlay_bridge() - n->bridge is there, with n->mtu. Return: 0 or negative. */
int overlay_bridge(struct kern *k, struct kern_net *n, const struct table *t, struct sw_err *err);

/* local_link.c: networks of this node alone */
/** local_apply() - as overlay_apply(): the bridge, and its leg in the node's namespace. */
int local_apply(struct kern *k, struct kern_net *n, const struct table *t, struct sw_err *err);
void local_text(struct sw_buf *b, const struct table *t, bool add);
/** local_rules6() - the node's rules for IPv6 of all of them, if k->six_dirty. Return: 0 or negative: no
 * IPv6 is routed for them then. */
int local_rules6(struct kern *k, struct sw_err *err);
/** local_admit() - rules of the node for a network that comes or goes; when that fails, all are
 * made anew soon. */
void local_admit(struct kern *k, const struct table *t, bool add);

/* mesh.c: ingress leg and the node's rules */
int mesh_leg(struct kern *k, struct kern_net *n, const struct table *t, struct sw_err *err);
void mesh_leg_delete(struct kern *k, struct kern_net *n);
/** mesh_rules() - from one table to the next; everything anew when node_dirty. */
int mesh_rules(struct kern *k, const struct table *old, const struct table *new,
               struct sw_err *err);

/* guard.c */
/** guard_apply() - who may send to the kernel's VXLAN port, with @new taking the place of the
 * tables in force. Return: 0 or negative: bring no unencrypted network up then. */
int guard_apply(struct kern *k, struct table *const *new, size_t n_new, struct sw_err *err);
void guard_forget(struct kern *k); /* its rules are gone */

/* failclosed.c */
void failclosed_init(struct kern *k);
void failclosed_fini(struct kern *k); /* filters and table stay */
/** failclosed_link() - shut a link: with @in FAILCLOSED_UNWRAPPED one of the overlay namespace, else of the node's.
 * From any namespace. Where the kernel refuses, the link stays open and the log says so. */
void failclosed_link(struct kern *k, int index, enum failclosed_program in);
enum failclosed_program failclosed_of_leg(const struct table *t);
/** failclosed_settle() - after the other tables changed: open the links that they guard, and no others.
 * Return: 0 or negative. */
int failclosed_settle(struct kern *k, struct sw_err *err);
void failclosed_forget(struct kern *k);                  /* its table is gone */
void failclosed_purge(struct kern *k, struct sw_buf *b); /* it goes with what is added to @b */

/* antispoof.c */
/** antispoof_admit() - fix what @c may send on its bridge ports. From any namespace. Return: 0, also
 * where the kernel cannot; negative. */
int antispoof_admit(struct kern *k, const struct kern_cont *c, struct sw_err *err);
/** antispoof_build() - the same for all containers, if that is due. */
int antispoof_build(struct kern *k, struct sw_err *err);
bool antispoof_is_fixed(const struct link_info *port); /* false: a router's, or never admitted */
void antispoof_close(struct kern *k);                  /* the rules stay */

/* egress.c */
int egress_init(struct kern *k, const struct kern_options *o, struct sw_err *err);
int egress_delete(struct kern *k, struct sw_err *err);
/** egress_link() - the node's side of container @c's link @name, whose index is @index. */
int egress_link(struct kern *k, const struct kern_cont *c, const char *name, int index,
                struct sw_err *err);
/** egress_open() - is what comes from our links forwarded, and may it be from or for 127.0.0.1? Only
 * while the rules are in force that keep containers in their place. */
void egress_open(struct kern *k, bool on);
/** egress_addr_take() - @plain: of a container that reaches others of its kind there. */
int egress_addr_take(struct kern *k, bool plain, uint32_t *addr, struct sw_err *err);
/** egress_plain() - where those are: the upper half of the bridge's subnet. */
struct sw_prefix egress_plain(const struct kern *k);
/** egress_ports_choose() - fill in published; Return: 0; SW_E_CONFLICT; SW_E_EXHAUSTED. */
int egress_ports_choose(struct kern *k, struct kern_cont *c, bool adopt, struct sw_err *err);
void egress_ports_text(struct sw_buf *b, const struct kern_cont *c, bool add);

/* forwarding.c; the thread is in the node's namespace. Functions that return int return 0 or -errno. */
enum forwarding_family { FORWARDING_IP4 = 1, FORWARDING_IP6 = 2 };
/** forwarding_init() - read the record on the node's @bridge, then prepare IPv4. @existed: an earlier
 * swarmd created the bridge. */
int forwarding_init(struct kern *k, const struct link_info *bridge, bool existed,
                    struct sw_err *err);
/** forwarding_prepare() - containers need forwarding; call before the rules of @family are built. */
int forwarding_prepare(struct kern *k, enum forwarding_family family, struct sw_err *err);
/** forwarding_is_restricted() - whether the rules must drop traffic that is not a container's. */
bool forwarding_is_restricted(const struct kern *k, enum forwarding_family family);
/** forwarding_enable() - call after the rules of @family were installed. */
int forwarding_enable(struct kern *k, enum forwarding_family family, struct sw_err *err);
/** forwarding_restore() - disable what swarmd enabled and restricted; call before the rules and the
 * bridge are removed. */
int forwarding_restore(struct kern *k, struct sw_err *err);

/* ruleset_check.c */
/** ruleset_check_note() - a table was just built; or removed, without @wanted. */
void ruleset_check_note(struct kern *k, enum kern_rules which, bool wanted);
/** ruleset_check_is_missing() - it is not there, lacks rules, or is another than was built. */
bool ruleset_check_is_missing(const struct kern *k, enum kern_rules which);

/* flush.c: connections that the rules would now lead elsewhere; after the rules changed */
void flush_conntrack(struct kern *k, const struct inside_delta *d, size_t n);
void flush_host_ports(struct kern *k, const struct kern_cont *c, bool gone);
void flush_published(struct kern *k); /* everything was built anew */

/* macvlan.c: macvlan, ipvlan */
/** macvlan_apply() - as overlay_apply(). Return: 0; SW_E_UNSUPPORTED; others. */
int macvlan_apply(struct kern *k, struct kern_net *n, const struct table *t, struct sw_err *err);
/** macvlan_link() - the container's link, unless it has it; thread is inside. @mac: replaced where the
 * driver chooses it. Return: 0 or negative. */
int macvlan_link(struct kern *k, const struct kern_cont *c, const struct kern_port *p,
                 uint8_t mac[6], struct sw_err *err);
/** macvlan_unlink() - thread is inside. */
int macvlan_unlink(const struct kern_port *p, struct sw_err *err);
static inline bool net_is_wire(const struct kern_net *n)
{
    return n->t != NULL && n->t->local != NULL && n->t->local->wire;
}

/* Its link has a name that its maker chose, which no general rule knows. */
static inline bool net_has_own_link(const struct kern_net *n)
{
    return n->t != NULL && n->t->local != NULL && !n->t->local->wire &&
           n->t->local->other[0] == '\0';
}

/* firewall.c */
void kern_firewall_link(const char *link, bool add);

/* readopt.c */
/** readopt_links() - names and addresses that an adopted container has. Thread is inside. Return: 0 or
 * negative. */
int readopt_links(struct kern *k, struct kern_cont *c, struct sw_err *err);

/* choose.c */
bool choose_egress(const struct kern_cont *c,
                   const struct net_attach *a); /* is it on the bridge? */
/** choose_names() - of interfaces that have none yet. */
void choose_names(struct kern_cont *c);
/** choose_addr() - on a network of this node addresses are given here. Return: 0; SW_E_FORBIDDEN: it
 * is taken; SW_E_EXHAUSTED; -ENOMEM. */
int choose_addr(const struct kern *k, struct kern_port *p, struct sw_err *err);
/** choose_ip6() - where nobody asked for one. */
void choose_ip6(struct kern_cont *c);
/** choose_host_addr() - of ports that don't say where they are published, its network may. */
void choose_host_addr(struct kern_cont *c);
/** choose_mac() - @asked, or where that is 0 the one that goes with @addr. */
void choose_mac(const uint8_t asked[6], uint32_t addr, uint8_t out[6]);
/** choose_done() - fill in c->result. */
void choose_done(struct kern *k, struct kern_cont *c);
/** kern_way_out() - the network whose gateway is the container's; NULL: the node's bridge, if it is
 * on that. */
struct kern_port *kern_way_out(const struct kern_cont *c);
/** kern_cont_addr() - where the node reaches it, 0: not at all. */
uint32_t kern_cont_addr(const struct kern_cont *c);

/* attach.c */
/** attach_port() - one more user of a network. Return: 0; SW_E_NOT_FOUND; SW_E_UNAVAILABLE. */
int attach_port(const struct kern *k, struct kern_port *p, const struct net_attachment *a,
                struct sw_err *err);
/** attach_inside() - addresses, names, links, routes and rules, as far as they are missing. @adopt:
 * links that are there stay. Thread is inside. Return: 0 or negative. */
int attach_inside(struct kern *k, struct kern_cont *c, const struct net_attach *a, bool adopt,
                  struct sw_err *err);
/** attach_texts() - its files. Return: 0 or -ENOMEM. */
int attach_texts(struct kern_cont *c, const struct net_attach *a, struct sw_err *err);
void attach_del_doomed(struct kern *k);
void kern_cont_free(struct kern_cont *c);
void kern_cont_forget(struct kern *k, bool egress_too); /* what a purge is about to remove */

/* kern.c */
void kern_net_release(struct kern *k, struct kern_net *n); /* one user less */
int kern_nft(struct kern *k, struct nft_ctx *c, const struct sw_buf *text, struct sw_err *err);

#endif
