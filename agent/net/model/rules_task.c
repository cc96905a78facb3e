/* SPDX-License-Identifier: Apache-2.0
 * rules_task.c - rules inside a container's namespace. They do not depend on other containers.
 *
 * The return path of the routing mesh. A reply must go to the node that the request came through,
 * which only the request's source MAC identifies. No step needs an entry for each node:
 *
 *   netdev ingress  packet mark = last four bytes of the source MAC; learn mark -> MAC
 *   prerouting      connection mark = packet mark
 *   output          a reply gets RULES_RETURN_MARK, which routes it to a placeholder gateway
 *   postrouting     packet mark = connection mark
 *   netdev egress   replace the placeholder's MAC by the learned one
 *
 * A client that connects to several nodes, such as a load balancer, may use one source port for
 * two of them at the same time. Both connections would have the same 4-tuple at the task, so TCP
 * has a conntrack zone for each entry node. UDP has no zones, so that a flow can move to another
 * node: replies go through the node of its last datagram. */
#include "agent/net/model/rules.h"

#define N "netdev swarm "
#define R "inet swarm_return "
#define Z "inet swarm_zones "
#define H "ip swarm_host_name "

uint32_t rules_mark(uint32_t node_addr)
{
    return RULES_RETURN_MARK | (node_addr & ~RULES_RETURN_MASK);
}

void rules_resolver(struct sw_buf *b, uint16_t udp, uint16_t tcp)
{
    sw_buf_puts(b, "add table ip swarm_dns\n"
                   "add chain ip swarm_dns out { type nat hook output priority -101 ; }\n"
                   "flush chain ip swarm_dns out\n");
    sw_buf_printf(b,
                  "add rule ip swarm_dns out ip daddr 127.0.0.11 udp dport 53 dnat to "
                  "127.0.0.11:%u\n"
                  "add rule ip swarm_dns out ip daddr 127.0.0.11 tcp dport 53 dnat to "
                  "127.0.0.11:%u\n",
                  udp, tcp);
}

void rules_task_clear(struct sw_buf *b, bool ip6)
{
    sw_buf_puts(b, "add table ip swarm\ndelete table ip swarm\n");
    if (ip6)
        sw_buf_puts(b, "add table ip6 swarm\ndelete table ip6 swarm\n");
}

static void reject_new(struct sw_buf *b, const char *ip, const char *hook, const char *ifname)
{
    sw_buf_printf(b,
                  "add table %s swarm\n"
                  "add chain %s swarm hold_%s { type filter hook %s priority 0 ; }\n"
                  "add rule %s swarm hold_%s oifname != \"%s\" accept\n"
                  "add rule %s swarm hold_%s ct state new meta l4proto tcp reject with tcp reset\n"
                  "add rule %s swarm hold_%s ct state new reject\n",
                  ip, ip, hook, hook, ip, hook, ifname, ip, hook, ip, hook);
}

void rules_hold_egress(struct sw_buf *b, const char *ifname, bool ip6)
{
    for (size_t i = 0; i < (ip6 ? RULES_FAMILIES : 1); i++) {
        reject_new(b, i == RULES_IP6 ? "ip6" : "ip", "output", ifname);
        reject_new(b, i == RULES_IP6 ? "ip6" : "ip", "forward", ifname);
    }
}

/* The table is never deleted, because established connections need the learned map. The fields are
 * given as offsets because "ether daddr" implies a test of the input interface. */
void rules_return_link(struct sw_buf *b, const char *ifname)
{
    sw_buf_printf(b,
                  "add table " N "\n"
                  "add map " N "gateways { typeof meta mark : @ll,48,48 ; flags dynamic ; "
                  "size 1048576 ; }\n"
                  "add chain " N "from { type filter hook ingress device \"%s\" priority 0 ; }\n"
                  "add chain " N "toward { type filter hook egress device \"%s\" priority 0 ; }\n"
                  "flush chain " N "from\n"
                  "flush chain " N "toward\n"
                  "add rule " N "from meta mark set @ll,64,32 "
                  "add @gateways { meta mark : @ll,48,48 }\n"
                  "add rule " N "toward @ll,0,48 0x0242%08x @ll,0,48 set meta mark map @gateways\n",
                  ifname, ifname, RULES_RETURN_GATEWAY);
}

/* These chains run just before ret_pre, which saves the mark, and just after ret_out. */
void rules_return_routed(struct sw_buf *b, const char *ifname)
{
    sw_buf_printf(b,
                  "add table " R "\ndelete table " R "\nadd table " R "\n"
                  "add chain " R "from { type filter hook prerouting priority -151 ; }\n"
                  "add chain " R "toward { type route hook output priority -149 ; }\n"
                  "add rule " R "from iifname \"%s\" meta mark set @ll,72,32 >> 8 "
                  "meta mark set meta mark | 0x%x\n"
                  "add rule " R "toward meta mark 0x%x meta mark set ct mark\n",
                  ifname, RULES_RETURN_MARK, RULES_RETURN_MARK);
}

/* The zone is the last two bytes of the source MAC. Replies have no zone, so NAT in the input hook makes
 * their tuples unique, for which its chain needs no rule. An ICMP error about a reply needs the zone
 * of its connection: @th,136,8 and @th,112,8 are the protocol of the packet that it quotes. */
void rules_return_zones(struct sw_buf *b, const char *ifname)
{
    static const char *const matches[] = {
        "meta l4proto tcp", "meta l4proto icmp @th,0,8 3 @th,136,8 6", /* destination unreachable */
        "meta l4proto icmp @th,0,8 11 @th,136,8 6",                    /* time exceeded */
        "meta l4proto icmpv6 @th,0,8 1-4 @th,112,8 6",                 /* all errors */
    };

    sw_buf_puts(b, "add table " Z "\n"
                   "add chain " Z "track { type filter hook prerouting priority -300 ; }\n"
                   "flush chain " Z "track\n"
                   "add chain " Z "unique_port { type nat hook input priority 100 ; }\n");
    sw_buf_printf(b, "add rule " Z "track iifname != \"%s\" accept\n", ifname);
    for (size_t i = 0; i < SW_ARRAY_LEN(matches); i++)
        sw_buf_printf(b, "add rule " Z "track %s ct original zone set @ll,80,16 accept\n",
                      matches[i]);
}

/* A container of Compose has one address, so a server may listen on that of its host name, as Next.js does. Published ports
 * and routes lead to another one here. The socket expression ends its rule if no socket would receive the packet. */
void rules_host_name_table(struct sw_buf *b)
{
    sw_buf_puts(b, "add table " H "\n"
                   "add chain " H "divert { type nat hook prerouting priority -99 ; }\n"
                   "flush chain " H "divert\n"
                   "add rule " H "divert socket wildcard 1 accept\n"
                   "add rule " H "divert socket wildcard 0 accept\n");
}

void rules_host_name(struct sw_buf *b, uint32_t from, uint16_t port, uint32_t own)
{
    sw_buf_printf(b, "add rule " H "divert ip daddr %s ", sw_ip4_text(from).s);
    if (port != 0)
        sw_buf_printf(b, "tcp dport %u", port);
    else
        sw_buf_puts(b, "meta l4proto tcp");
    sw_buf_printf(b, " dnat to %s\n", sw_ip4_text(own).s);
}

/* tcp_fwmark_accept is on in these namespaces: a connection's socket takes the mark of its first
 * packet and is routed by it once, so the route chain has nothing to change. @ip is "ip" or
 * "ip6". */
static void return_marks(struct sw_buf *b, const char *ip, const char *ifname, struct sw_ip addr)
{
    sw_buf_printf(b, "add table %s swarm\n", ip);
    sw_buf_printf(b, "add chain %s swarm ret_pre { type filter hook prerouting priority -150 ; }\n",
                  ip);
    sw_buf_printf(b, "add chain %s swarm ret_out { type route hook output priority -150 ; }\n", ip);
    sw_buf_printf(b, "add chain %s swarm ret_post { type filter hook postrouting priority 0 ; }\n",
                  ip);
    sw_buf_printf(b, "add rule %s swarm ret_pre iifname != \"%s\" accept\n", ip, ifname);
    sw_buf_printf(b, "add rule %s swarm ret_pre ct state new ct mark set meta mark\n", ip);
    sw_buf_printf(b,
                  "add rule %s swarm ret_pre meta l4proto { udp, sctp } ct direction original "
                  "ct mark set meta mark\n",
                  ip);
    /* rules_mark(): the last three bytes of the MAC. The shift converts to host byte order. */
    sw_buf_printf(b,
                  "add rule %s swarm ret_pre meta mark set @ll,72,32 >> 8 "
                  "meta mark set meta mark | 0x%x\n",
                  ip, RULES_RETURN_MARK);
    sw_buf_printf(b, "add rule %s swarm ret_out meta mark & 0x%x == 0x%x accept\n", ip,
                  RULES_RETURN_MASK, RULES_RETURN_MARK);
    sw_buf_printf(b,
                  "add rule %s swarm ret_out ct direction reply ct original %s daddr %s "
                  "meta mark set 0x%x\n",
                  ip, ip, sw_ip_text(addr).s, RULES_RETURN_MARK);
    sw_buf_printf(b, "add rule %s swarm ret_post meta mark & 0x%x == 0x%x meta mark set ct mark\n",
                  ip, RULES_RETURN_MASK, RULES_RETURN_MARK);
}

/* An unbound UDP or SCTP socket replies to an external client from the address of the default route.
 * DNAT the request to that address, so that the reply matches the conntrack entry, which then
 * restores the ingress address. Only the container's own subnet is on its link, so a node in another
 * subnet counts as external. */
static void return_unbound(struct sw_buf *b, const char *ip, const char *ifname,
                           const struct rules_return_addrs *a)
{
    if (a->egress.len == 0)
        return;
    sw_buf_printf(b, "add chain %s swarm ret_udp { type nat hook prerouting priority -100 ; }\n",
                  ip);
    sw_buf_printf(b,
                  "add rule %s swarm ret_udp iifname \"%s\" meta l4proto { udp, sctp } "
                  "%s saddr != %s dnat to %s\n",
                  ip, ifname, ip, sw_prefix_text(a->subnet).s, sw_ip_text(a->egress).s);
}

void rules_return(struct sw_buf *b, const char *ifname,
                  const struct rules_return_addrs addrs[RULES_FAMILIES])
{
    for (size_t i = 0; i < RULES_FAMILIES && addrs[i].own.len != 0; i++) {
        return_marks(b, i == RULES_IP6 ? "ip6" : "ip", ifname, addrs[i].own);
        return_unbound(b, i == RULES_IP6 ? "ip6" : "ip", ifname, &addrs[i]);
    }
    /* The route that lets a UDP socket reply over IPv6 is no way out for other datagrams. */
    if (addrs[RULES_IP6].own.len != 0)
        sw_buf_printf(b,
                      "add rule ip6 swarm ret_post oifname \"%s\" meta l4proto udp ct state new "
                      "drop\n",
                      ifname);
}

void rules_return_only(struct sw_buf *b, const char *ifname, bool ip6)
{
    sw_buf_printf(b, "add rule ip swarm ret_post oifname \"%s\" ct state new drop\n", ifname);
    if (ip6)
        sw_buf_printf(b, "add rule ip6 swarm ret_post oifname \"%s\" ct state new drop\n", ifname);
}
