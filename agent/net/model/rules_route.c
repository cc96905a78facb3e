/* SPDX-License-Identifier: Apache-2.0
 * rules_route.c - marks the IPv4 packets that are routed into the ingress network.
 *
 * The mark must be set before DNAT, because the kernel routes a local packet again as part of DNAT.
 * The first packet of a connection is marked while it passes the balancer. Later ones are recognized
 * by their DNAT to an ingress subnet. If anything but the balancer chose such a destination, the same
 * bit in the connection mark exempts the connection. */
#include "agent/net/model/rules.h"

#define T "ip swarm "
#define M RULES_ROUTE_MARK

static void mark_requests(struct sw_buf *b, const char *chain)
{
    sw_buf_printf(b,
                  "add rule " T "%s ct status dnat ct direction original ct mark & 0x%x == 0x0 "
                  "ct reply ip saddr @own_mesh meta mark set meta mark | 0x%x\n",
                  chain, M, M);
}

void rules_route_base(struct sw_buf *b, const char *leg)
{
    /* After the mangle chains, in which other software overwrites the mark. */
    sw_buf_puts(b, "add chain " T "route_pre { type filter hook prerouting priority -110 ; }\n"
                   "add chain " T "route_out { type filter hook output priority -110 ; }\n"
                   "add chain " T "route_post { type filter hook postrouting priority 0 ; }\n");
    /* A task may connect to a published port at a node's ingress address, which is not local. */
    sw_buf_printf(b,
                  "add rule " T "route_pre iifname \"%s\" ct original ip daddr @own_mesh "
                  "meta mark set 0x%x accept\n"
                  "add rule " T "nat_pre iifname \"%s\" ip daddr @own_mesh jump ports\n",
                  leg, M | RULES_HAIRPIN_MARK, leg);
    /* Replies need the mark only for rp_filter, and only if the host has an unreachable route for
     * the task's address. Another mark is kept, because it may select the route to the client. */
    sw_buf_printf(
        b, "add rule " T "route_pre iifname \"%s\" meta mark 0x0 meta mark set 0x%x accept\n", leg,
        M);
    mark_requests(b, "route_pre");
    mark_requests(b, "route_out");
    /* If the routing rule is missing or another precedes it, a request must not go to a machine with
     * the task's address. A NAT chain would see only the first packet of a connection. */
    sw_buf_printf(b,
                  "add rule " T "route_post meta mark & 0x%x == 0x%x ct direction original "
                  "oifname != \"%s\" ct status dnat ip daddr @own_mesh counter drop\n",
                  M, M, leg);
    sw_buf_printf(b,
                  "add rule " T "nat_post ct status dnat oifname != \"%s\" ip daddr @own_mesh "
                  "ct mark set ct mark | 0x%x\n",
                  leg, M);
}

void rules_route_balance(struct sw_buf *b)
{
    sw_buf_printf(b,
                  "add rule " T "ports meta mark set meta mark | 0x%x\n"
                  "add rule " T "ports jump balance\n"
                  "add rule " T "ports meta mark set meta mark & 0x%x\n",
                  M, ~M);
}
