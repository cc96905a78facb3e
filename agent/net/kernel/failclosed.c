/* SPDX-License-Identifier: Apache-2.0
 * failclosed.c - which links are shut, and the table that holds them open: see failclosed.h.
 *
 * A new link gets its filters at once. One that an earlier swarmd left may carry traffic and have none:
 * it gets them after the table is there. The table is one of its own so that an earlier version, which
 * knows nothing of the filters, leaves it standing. */
#include "agent/net/kernel/failclosed.h"

#include <errno.h>
#include <string.h>

#include "agent/net/kernel/kern_priv.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

#define T                "inet swarm_pass "
#define FAILCLOSED_EMPTY "add table " T "\ndelete table " T "\n"

/* ---------------------------------------------------------------------------------------- links */

void failclosed_init(struct kern *k)
{
    for (size_t i = 0; i < FAILCLOSED_PROGRAMS; i++)
        k->failclosed.programs[i] = -1;
}

void failclosed_fini(struct kern *k)
{
    for (size_t i = 0; i < FAILCLOSED_PROGRAMS; i++)
        sw_close_ptr(&k->failclosed.programs[i]);
    sw_free(k->failclosed.text);
}

void failclosed_link(struct kern *k, int index, enum failclosed_program in)
{
    int *p = k->failclosed.programs;
    struct sw_err err;
    int r = 0;

    for (enum failclosed_program i = 0; i < FAILCLOSED_PROGRAMS && r >= 0; i++)
        if (p[i] < 0)
            r = p[i] = failclosed_program_load(i, &err);
    if (r >= 0 && in == FAILCLOSED_UNWRAPPED) {
        r = failclosed_program_attach(&k->over, index, p[in], -1, &err);
    } else if (r >= 0) {
        link_set_group(&k->node, index, KERN_GATE_GROUP);
        r = failclosed_program_attach(&k->node, index, p[in], p[FAILCLOSED_TO], &err);
    }
    if (r >= 0 || r == -ENODEV || r == k->failclosed.refusal)
        return;
    k->failclosed.refusal = r;
    log_warn("links stay open when the firewall is flushed while swarmd is stopped error=%s",
             err.msg);
}

enum failclosed_program failclosed_of_leg(const struct table *t)
{
    return t->local != NULL && t->local->subnet6.ip.len != 0 ? FAILCLOSED_FROM6 : FAILCLOSED_FROM;
}

static void failclosed_named(struct kern *k, const char *name, enum failclosed_program in)
{
    struct link_info l;
    struct sw_err err;

    if (link_get(&k->node, name, &l, &err) == 0)
        failclosed_link(k, l.index, in);
}

static void failclosed_found(struct kern *k)
{
    char name[NET_IFNAME_MAX];
    struct kern_cont *c;
    struct kern_net *n;

    for (size_t it = 0; (c = sw_map_next(&k->conts, &it)) != NULL;) {
        if (c->gated || c->egress_addr == 0)
            continue;
        name_of_port(name, c->id, 0);
        failclosed_named(k, name, FAILCLOSED_FROM);
        c->gated = true;
    }
    for (size_t it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;) {
        if (n->gated || n->t == NULL || n->dirty)
            continue;
        if (n->has_leg)
            failclosed_named(k, n->t->local != NULL ? n->t->local->link : KERN_LEG_NAME,
                             failclosed_of_leg(n->t));
        if (n->uplink != 0 && !n->t->encrypted)
            failclosed_link(k, n->uplink, FAILCLOSED_UNWRAPPED);
        n->gated = true;
    }
}

/* ---------------------------------------------------------------------------------------- table */

#define NOTE(n) (unsigned)(n) >> 16, (unsigned)(n)&0xffff /* for "%x:%x" */

/* Every packet of the node passes here: no names, no sets. Adding a chain that is there changes nothing,
 * but fails when its table has just been flushed. */
static void text_open(struct sw_buf *b, const struct kern *k)
{
    bool six = k->built[KERN_RULES_IP6].wanted;

    sw_buf_printf(b,
                  "add chain ip swarm ports\n"
                  "add table " T "\n"
                  "add chain " T "from { type filter hook prerouting priority -10000 ; }\n"
                  "add chain " T "toward { type filter hook postrouting priority 10000 ; }\n"
                  "add rule " T "from meta priority %x:%x meta pkttype set host accept\n"
                  "add rule " T "toward oifgroup %u meta priority set %x:%x\n",
                  NOTE(FAILCLOSED_HELD), KERN_GATE_GROUP,
                  NOTE(six ? FAILCLOSED_OUT6 : FAILCLOSED_OUT));
    if (six)
        sw_buf_printf(b,
                      "add chain ip6 swarm_local forward\n"
                      "add rule " T "from meta priority %x:%x meta pkttype set host\n",
                      NOTE(FAILCLOSED_HELD6));
    if (k->failclosed.vxlan_port != 0)
        sw_buf_printf(b,
                      "add chain inet swarm_vxlan inner\n"
                      "add chain " T "input { type filter hook input priority 10000 ; }\n"
                      "add rule " T "input udp dport %u meta priority set %x:%x\n",
                      k->failclosed.vxlan_port, NOTE(FAILCLOSED_VXLAN));
}

int failclosed_settle(struct kern *k, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    bool open = !k->closed && !k->failclosed.vxlan_unguarded;
    int r = 0;

    if (k->node_hold || k->bridge == 0 || (open && k->node_dirty))
        return 0; /* the rules of before stand, and their table with them */
    sw_buf_puts(&b, FAILCLOSED_EMPTY);
    if (open)
        text_open(&b, k);
    if (sw_buf_failed(&b) || k->failclosed.text == NULL ||
        strcmp(k->failclosed.text, sw_buf_str(&b)) != 0) {
        r = kern_nft(k, k->nft, &b, err);
        sw_free(k->failclosed.text);
        k->failclosed.text = r == 0 ? sw_buf_steal(&b) : NULL;
        if (r == 0)
            ruleset_check_note(k, KERN_RULES_PASS, open);
    }
    if (r == 0 || !open)
        failclosed_found(k);
    return r < 0 ? sw_err_wrap(err, "rules that open the containers' links") : 0;
}

void failclosed_forget(struct kern *k)
{
    sw_free(k->failclosed.text);
    k->failclosed.text = NULL;
    k->built[KERN_RULES_PASS].wanted = false;
}

void failclosed_purge(struct kern *k, struct sw_buf *b)
{
    sw_buf_puts(b, FAILCLOSED_EMPTY);
    failclosed_forget(k);
    k->failclosed.vxlan_port = 0;
    k->failclosed.vxlan_unguarded = false;
}
