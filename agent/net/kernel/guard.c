/* SPDX-License-Identifier: Apache-2.0
 * guard.c - restricts access to the VXLAN port of unencrypted overlay networks.
 *
 * Kernel VXLAN accepts any packet that reaches its port, so only the nodes of those networks are
 * allowed to send to it. Containers (through masquerading) and local users send from their node's
 * address too, so each node also blocks them from sending to that port. The rules are installed
 * before a VXLAN device is created, and the device is deleted if they cannot be restored. */
#include <errno.h>
#include <string.h>

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/model/rules.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"

#define T "inet swarm_vxlan "

static void guard_set(struct sw_buf *b, const char *name, const char *type, uint8_t len,
                      const struct table *const *tables, size_t n)
{
    bool any = false;

    sw_buf_printf(b, "add set inet swarm_vxlan %s { type %s ; }\n", name, type);
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < tables[i]->n_remotes; k++) {
            struct sw_ip ip = tables[i]->remotes[k].dst;

            if (ip.len != len)
                continue;
            if (any)
                sw_buf_puts(b, ", ");
            else
                sw_buf_printf(b, "add element inet swarm_vxlan %s { ", name);
            sw_buf_puts(b, sw_ip_text(ip).s);
            any = true;
        }
    }
    if (any)
        sw_buf_puts(b, " }\n");
}

static void guard_link(struct sw_buf *b, const char *name)
{
    sw_buf_printf(b,
                  "add rule " T "inner iifname \"%s\" goto leaving\n"
                  "add rule " T "leaving oifname \"%s\" accept\n",
                  name, name);
}

/* Block containers and local programs from sending to the VXLAN port.
 *
 * Packets that the VXLAN device encapsulates have no socket in this namespace, so "meta skuid" does
 * not match them. The exception is traffic that the node's own programs send into the ingress
 * network. That network's device therefore uses source ports below 1024, which unprivileged users
 * cannot bind. */
static void guard_senders(struct sw_buf *b, uint16_t port, const struct table *const *tables,
                          size_t n)
{
    bool ingress = false;

    sw_buf_puts(b, "add chain " T "leaving\nadd chain " T "inner\n"
                   "add chain " T "forward { type filter hook forward priority -10 ; }\n"
                   "add chain " T "output { type filter hook output priority -10 ; }\n");
    guard_link(b, KERN_EGRESS_PREFIX "*");
    guard_link(b, KERN_LEG_NAME);
    for (size_t i = 0; i < n; i++) {
        ingress = ingress || tables[i]->ingress;
        if (tables[i]->local != NULL)
            guard_link(b, tables[i]->local->link);
    }
    sw_buf_printf(b,
                  "add rule " T "leaving counter drop\n"
                  "add rule " T "input udp dport %u jump inner\n"
                  "add rule " T "forward udp dport %u jump inner\n"
                  "add rule " T "output udp dport %u meta skuid >= 0 %sgoto leaving\n",
                  port, port, port, ingress ? "udp sport >= 1024 " : "");
}

void rules_guard(struct sw_buf *b, uint16_t port, const struct table *const *tables, size_t n)
{
    sw_buf_puts(b, "add table inet swarm_vxlan\ndelete table inet swarm_vxlan\n");
    if (n == 0)
        return;
    sw_buf_puts(b, "add table inet swarm_vxlan\n");
    guard_set(b, "nodes", "ipv4_addr", 4, tables, n);
    guard_set(b, "nodes6", "ipv6_addr", 16, tables, n);
    sw_buf_printf(b,
                  "add chain inet swarm_vxlan input { type filter hook input priority -10 ; }\n"
                  "add rule inet swarm_vxlan input udp dport %u ip saddr != @nodes drop\n"
                  "add rule inet swarm_vxlan input udp dport %u ip6 saddr != @nodes6 drop\n",
                  port, port);
    guard_senders(b, port, tables, n);
}

static bool guard_concerns(const struct table *t)
{
    return t != NULL && (t->local != NULL ? !t->local->macvlan : !t->encrypted);
}

static bool guard_is_needed(const struct table *const *tables, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (tables[i]->local == NULL)
            return true;
    return false;
}

/* The table that will be in force for a network. */
static const struct table *guard_pick(const struct kern_net *net, struct table *const *new,
                                      size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (new[i]->key == net->key)
            return NULL; /* it is among the new ones */
    }
    return net->t;
}

int guard_apply(struct kern *k, struct table *const *new, size_t n_new, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr)
    const struct table **list = sw_calloc(k->nets.len + n_new + 1, sizeof(*list));
    struct kern_net *net;
    size_t it = 0;
    size_t n = 0;
    int r;

    if (list == NULL)
        return sw_err_set(err, -ENOMEM, "rules of unencrypted networks");
    for (size_t i = 0; i < n_new; i++) {
        const struct table *t = new[i];

        if (guard_concerns(t))
            list[n++] = t;
    }
    while ((net = sw_map_next(&k->nets, &it)) != NULL) {
        const struct table *t = guard_pick(net, new, n_new);

        if (guard_concerns(t))
            list[n++] = t;
    }
    if (!guard_is_needed(list, n))
        n = 0;
    k->failclosed.vxlan_port = n > 0 ? (uint16_t)(k->data_port + 1) : 0;
    k->failclosed.vxlan_unguarded = false;
    if (n == 0 && k->guard == NULL)
        return 0;
    rules_guard(&b, (uint16_t)(k->data_port + 1), list, n);
    if (sw_buf_failed(&b))
        return sw_err_set(err, -ENOMEM, "rules of unencrypted networks");
    if (k->guard != NULL && strcmp(k->guard, sw_buf_str(&b)) == 0)
        return 0;
    r = kern_nft(k, k->nft, &b, err);
    sw_free(k->guard);
    k->guard = r == 0 && n > 0 ? sw_strdup(sw_buf_str(&b)) : NULL; /* else: again next time */
    if (r == 0)
        ruleset_check_note(k, KERN_RULES_VXLAN, n > 0);
    else
        k->failclosed.vxlan_unguarded = n > 0 && ruleset_check_is_missing(k, KERN_RULES_VXLAN);
    for (size_t i = 0; k->failclosed.vxlan_unguarded && i < n; i++)
        overlay_cut(k, list[i]);
    return r < 0 ? sw_err_wrap(err, "rules of unencrypted networks") : 0;
}

void guard_forget(struct kern *k)
{
    sw_free(k->guard);
    k->guard = NULL;
    k->built[KERN_RULES_VXLAN].wanted = false;
}
