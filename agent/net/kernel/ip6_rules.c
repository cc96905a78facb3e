/* SPDX-License-Identifier: Apache-2.0
 * ip6_rules.c - the table "ip6 swarm_local": source validation, isolation and masquerading for the
 * IPv6 traffic that the node routes for local networks and egress links. */
#include "agent/net/kernel/ip6.h"
#include "agent/net/kernel/kern_priv.h"
#include "agent/net/model/rules.h"

#define T      "ip6 swarm_local "
#define EGRESS KERN_EGRESS_PREFIX "*"
/* The IPv6 addresses of the metadata services of Amazon and Google. Link-local IPv6 addresses need
 * no rule because they are never forwarded. */
#define METADATA "{ fd00:ec2::254, fd20:ce::254 }"

static bool has_gateway_link(const struct kern_net *n)
{
    return !n->gone && n->t != NULL && n->t->local != NULL && !n->t->local->macvlan &&
           n->t->subnet6.ip.len != 0;
}

static void text_base(struct sw_buf *b)
{
    sw_buf_puts(b, "add table " T "\n"
                   "add chain " T "guard { type filter hook prerouting priority -300 ; }\n"
                   "add chain " T "forward { type filter hook forward priority 0 ; }\n"
                   "add chain " T "post { type nat hook postrouting priority 99 ; }\n"
                   "add rule " T "forward ct state established,related accept\n");
}

/* The rules for the containers behind @link, which may be a wildcard. */
static void text_filters(struct sw_buf *b, const struct kern *k, const char *link)
{
    sw_buf_printf(b,
                  "add rule " T "guard iifname \"%s\" ip6 saddr != { ::, fe80::/10 } "
                  "fib saddr . iif oif missing drop\n"
                  "add rule " T "forward oifname \"%s\" drop\n",
                  link, link);
    if (k->drop_link_local)
        sw_buf_printf(b,
                      "add rule " T "forward iifname \"%s\" ip6 daddr " METADATA
                      " th dport != 53 counter drop\n",
                      link);
}

static void text_masquerade(struct sw_buf *b, struct sw_prefix subnet, const char *link)
{
    sw_buf_printf(b, "add rule " T "post ip6 saddr %s oifname != \"%s\" masquerade\n",
                  sw_prefix_text(subnet).s, link);
}

static void text_local(struct sw_buf *b, const struct kern *k, const struct table *t)
{
    text_filters(b, k, t->local->link);
    if (t->internal)
        sw_buf_printf(b, "add rule " T "forward iifname \"%s\" drop\n", t->local->link);
    else if (!t->local->no_masquerade)
        text_masquerade(b, t->subnet6, t->local->link);
}

static void text_egress(struct sw_buf *b, const struct kern *k)
{
    text_filters(b, k, EGRESS);
    text_masquerade(b, ip6_egress_subnet(), EGRESS);
}

/* These rules follow those of all networks, which drop traffic from one network to another. */
static void text_forward_drop(struct sw_buf *b, const struct kern *k)
{
    const struct kern_net *n;

    sw_buf_puts(b, "add rule " T "forward ct status dnat accept\n"
                   "add rule " T "forward iifname \"" EGRESS "\" accept\n");
    for (size_t it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;)
        if (has_gateway_link(n))
            sw_buf_printf(b, "add rule " T "forward iifname \"%s\" accept\n", n->t->local->link);
    rules_forward_drop(b, "ip6 swarm_local");
}

/* Forwarding stays enabled after its last user is gone, and so must the rule that restricts it. */
static bool is_needed(const struct kern *k)
{
    const struct kern_net *n;

    for (size_t it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;)
        if (has_gateway_link(n))
            return true;
    return k->ip6_routed || forwarding_is_restricted(k, FORWARDING_IP6);
}

static void text_all(struct sw_buf *b, const struct kern *k)
{
    const struct kern_net *n;

    text_base(b);
    text_egress(b, k);
    for (size_t it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;)
        if (has_gateway_link(n))
            text_local(b, k, n->t);
    if (forwarding_is_restricted(k, FORWARDING_IP6))
        text_forward_drop(b, k);
}

int local_rules6(struct kern *k, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    bool needed;
    int r = 0;

    if (!k->ip6_dirty || k->node_hold)
        return 0;
    needed = is_needed(k);
    sw_buf_puts(&b, "add table " T "\ndelete table " T "\n");
    if (needed)
        text_all(&b, k);
    /* If swarmd enabled forwarding, the table of an earlier run may exist without any network. */
    if (needed || k->has_ip6_table || (k->forwarding.record & FORWARDING_IP6))
        r = kern_nft(k, k->nft, &b, err);
    ruleset_check_note(k, KERN_RULES_IP6, needed && r == 0);
    if (r == 0)
        r = forwarding_enable(k, FORWARDING_IP6, err);
    k->has_ip6_table = needed;
    k->ip6_dirty = r < 0;
    return r < 0 ? sw_err_wrap(err, "rules for IPv6") : 0;
}

int ip6_forwarding_start(struct kern *k, struct sw_err *err)
{
    if (k->ip6_routed && !k->ip6_dirty)
        return 0;
    if (forwarding_prepare(k, FORWARDING_IP6, err) < 0)
        return err->code;
    k->ip6_routed = k->ip6_dirty = true;
    return local_rules6(k, err) < 0 ? err->code : failclosed_update(k, err);
}
