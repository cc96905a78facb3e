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

#define T          "inet swarm_pass "
#define GATE_EMPTY "add table " T "\ndelete table " T "\n"

/* ---------------------------------------------------------------------------------------- links */

void gate_init(struct kern *k)
{
    for (size_t i = 0; i < GATE_PROGRAMS; i++)
        k->gate.programs[i] = -1;
}

void gate_fini(struct kern *k)
{
    for (size_t i = 0; i < GATE_PROGRAMS; i++)
        sw_close_ptr(&k->gate.programs[i]);
    sw_free(k->gate.text);
}

void gate_link(struct kern *k, int index, enum gate_program in)
{
    int *p = k->gate.programs;
    struct sw_err err;
    int r = 0;

    for (enum gate_program i = 0; i < GATE_PROGRAMS && r >= 0; i++)
        if (p[i] < 0)
            r = p[i] = gate_program_load(i, &err);
    if (r >= 0 && in == GATE_UNWRAPPED) {
        r = gate_program_attach(&k->over, index, p[in], -1, &err);
    } else if (r >= 0) {
        link_set_group(&k->node, index, KERN_GATE_GROUP);
        r = gate_program_attach(&k->node, index, p[in], p[GATE_TO], &err);
    }
    if (r >= 0 || r == -ENODEV || r == k->gate.refusal)
        return;
    k->gate.refusal = r;
    log_warn("links stay open when the firewall is flushed while swarmd is stopped error=%s",
             err.msg);
}

enum gate_program gate_of_leg(const struct table *t)
{
    return t->local != NULL && t->local->subnet6.ip.len != 0 ? GATE_FROM6 : GATE_FROM;
}

static void gate_named(struct kern *k, const char *name, enum gate_program in)
{
    struct link_info l;
    struct sw_err err;

    if (link_get(&k->node, name, &l, &err) == 0)
        gate_link(k, l.index, in);
}

static void gate_found(struct kern *k)
{
    char name[NET_IFNAME_MAX];
    struct kern_cont *c;
    struct kern_net *n;

    for (size_t it = 0; (c = sw_map_next(&k->conts, &it)) != NULL;) {
        if (c->gated || c->egress_addr == 0)
            continue;
        name_of_port(name, c->id, 0);
        gate_named(k, name, GATE_FROM);
        c->gated = true;
    }
    for (size_t it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;) {
        if (n->gated || n->t == NULL || n->dirty)
            continue;
        if (n->has_leg)
            gate_named(k, n->t->local != NULL ? n->t->local->link : KERN_LEG_NAME,
                       gate_of_leg(n->t));
        if (n->uplink != 0 && !n->t->encrypted)
            gate_link(k, n->uplink, GATE_UNWRAPPED);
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
                  NOTE(GATE_HELD), KERN_GATE_GROUP, NOTE(six ? GATE_OUT6 : GATE_OUT));
    if (six)
        sw_buf_printf(b,
                      "add chain ip6 swarm_local forward\n"
                      "add rule " T "from meta priority %x:%x meta pkttype set host\n",
                      NOTE(GATE_HELD6));
    if (k->gate.vxlan_port != 0)
        sw_buf_printf(b,
                      "add chain inet swarm_vxlan inner\n"
                      "add chain " T "input { type filter hook input priority 10000 ; }\n"
                      "add rule " T "input udp dport %u meta priority set %x:%x\n",
                      k->gate.vxlan_port, NOTE(GATE_VXLAN));
}

int gate_settle(struct kern *k, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    bool open = !k->closed && !k->gate.vxlan_unguarded;
    int r = 0;

    if (k->node_hold || k->bridge == 0 || (open && k->node_dirty))
        return 0; /* the rules of before stand, and their table with them */
    sw_buf_puts(&b, GATE_EMPTY);
    if (open)
        text_open(&b, k);
    if (sw_buf_failed(&b) || k->gate.text == NULL || strcmp(k->gate.text, sw_buf_str(&b)) != 0) {
        r = kern_nft(k, k->nft, &b, err);
        sw_free(k->gate.text);
        k->gate.text = r == 0 ? sw_buf_steal(&b) : NULL;
        if (r == 0)
            lost_note(k, KERN_RULES_PASS, open);
    }
    if (r == 0 || !open)
        gate_found(k);
    return r < 0 ? sw_err_wrap(err, "rules that open the containers' links") : 0;
}

void gate_forget(struct kern *k)
{
    sw_free(k->gate.text);
    k->gate.text = NULL;
    k->built[KERN_RULES_PASS].wanted = false;
}

void gate_purge(struct kern *k, struct sw_buf *b)
{
    sw_buf_puts(b, GATE_EMPTY);
    gate_forget(k);
    k->gate.vxlan_port = 0;
    k->gate.vxlan_unguarded = false;
}
