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
    sw_buf_puts(b, "add set " T "nodes { type ipv4_addr ; }\n"
                   "add set " T "nodes6 { type ipv6_addr ; }\n");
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

/* An element of the sets. */
struct guard_peer {
    size_t remotes; /* of all unencrypted networks, with this underlay address */
    struct sw_ip_text text;
};

static bool is_unencrypted_overlay(const struct table *t)
{
    return t != NULL && t->local == NULL && !t->encrypted;
}

static void guard_element(struct sw_buf *b, const char *verb, struct sw_ip ip)
{
    sw_buf_printf(b, "%s element " T "%s { %s }\n", verb, ip.len == 4 ? "nodes" : "nodes6",
                  sw_ip_text(ip).s);
}

/* Count the remotes of @t, and append a command for each address that is new. */
static void guard_add_remotes(struct kern *k, const struct table *t, struct sw_buf *b)
{
    for (size_t i = 0; is_unencrypted_overlay(t) && i < t->n_remotes; i++) {
        struct guard_peer new = { 0, sw_ip_text(t->remotes[i].dst) };
        struct guard_peer *p = sw_strmap_get(&k->guard_peers, new.text.s);

        if (p == NULL) {
            p = sw_memdup(&new, sizeof(new));
            sw_strmap_set(&k->guard_peers, p->text.s, p);
            guard_element(b, "add", t->remotes[i].dst);
        }
        p->remotes++;
    }
}

static void guard_remove_remotes(struct kern *k, const struct table *t, struct sw_buf *b)
{
    for (size_t i = 0; is_unencrypted_overlay(t) && i < t->n_remotes; i++) {
        struct guard_peer *p = sw_strmap_get(&k->guard_peers, sw_ip_text(t->remotes[i].dst).s);

        if (p == NULL || --p->remotes > 0)
            continue;
        guard_element(b, "delete", t->remotes[i].dst);
        sw_free(sw_strmap_del(&k->guard_peers, p->text.s));
    }
}

static void guard_clear_peers(struct kern *k)
{
    struct guard_peer *p;

    for (size_t it = 0; (p = sw_map_next(&k->guard_peers, &it)) != NULL;)
        sw_free(p);
    sw_map_fini(&k->guard_peers);
}

/* Replace the table by the rules in @base and the addresses of all networks in @tables. */
static int guard_rebuild(struct kern *k, const char *base, const struct table *const *tables,
                         size_t n, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    int r;

    guard_clear_peers(k);
    sw_buf_puts(&b, base);
    for (size_t i = 0; i < n; i++) {
        SW_CLEANUP(table_free_ptr) struct table *all = NULL;

        all = table_index_view(kern_net_find(k, tables[i]->key)->index, TABLE_REMOTES);
        guard_add_remotes(k, all, &b);
    }
    r = kern_nft(k, k->nft, &b, err);
    sw_free(k->guard);
    k->guard = r == 0 && n > 0 ? sw_strdup(base) : NULL; /* NULL: the next call tries again */
    k->guard_stale = false;
    if (r == 0)
        ruleset_check_note(k, KERN_RULES_VXLAN, n > 0);
    else
        k->failclosed.vxlan_unguarded = n > 0 && ruleset_check_is_missing(k, KERN_RULES_VXLAN);
    for (size_t i = 0; k->failclosed.vxlan_unguarded && i < n; i++)
        overlay_cut(k, tables[i]);
    return r < 0 ? sw_err_wrap(err, "rules of unencrypted networks") : 0;
}

/* Change only the elements of the sets. Return: false if the table has to be rebuilt. */
static bool guard_update(struct kern *k, const struct inside_delta *d, size_t n)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct sw_err err;

    for (size_t i = 0; i < n; i++)
        guard_add_remotes(k, d[i].new, &b);
    for (size_t i = 0; i < n; i++)
        guard_remove_remotes(k, d[i].old, &b);
    return kern_nft(k, k->nft, &b, &err) == 0;
}

int guard_apply(struct kern *k, const struct inside_delta *d, size_t n_d, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf base = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) const struct table **list = sw_calloc(k->nets.len + 1, sizeof(*list));
    struct kern_net *net;
    size_t it = 0;
    size_t n = 0;

    while ((net = sw_map_next(&k->nets, &it)) != NULL) {
        const struct inside_delta *change = inside_delta_of(d, n_d, net);
        const struct table *t = change != NULL ? change->new : net->t;

        if (guard_concerns(t))
            list[n++] = t;
    }
    if (!guard_is_needed(list, n))
        n = 0;
    k->failclosed.vxlan_port = n > 0 ? (uint16_t)(k->data_port + 1) : 0;
    k->failclosed.vxlan_unguarded = false;
    if (n == 0 && k->guard == NULL)
        return 0;
    rules_guard(&base, (uint16_t)(k->data_port + 1), list, n);
    if (sw_buf_failed(&base)) {
        k->guard_stale = true;
        return sw_err_set(err, -ENOMEM, "rules of unencrypted networks");
    }
    if (k->guard != NULL && !k->guard_stale && strcmp(k->guard, sw_buf_str(&base)) == 0 &&
        guard_update(k, d, n_d))
        return 0;
    return guard_rebuild(k, sw_buf_str(&base), list, n, err);
}

int guard_sweep(struct kern *k, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    if (k->guard != NULL || k->failclosed.vxlan_port != 0)
        return 0;
    rules_guard(&b, 0, NULL, 0);
    return kern_nft(k, k->nft, &b, err);
}

void guard_fini(struct kern *k)
{
    guard_clear_peers(k);
    sw_free(k->guard);
}

void guard_forget(struct kern *k)
{
    sw_free(k->guard);
    k->guard = NULL;
    k->built[KERN_RULES_VXLAN].wanted = false;
}
