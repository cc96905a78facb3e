/* SPDX-License-Identifier: Apache-2.0
 * failclosed.c - attaches the fail-closed tc filters and maintains the table "inet swarm_pass".
 *
 * failclosed.h explains the mechanism. A new interface gets its filters immediately. Those of an
 * adopted network are attached again after the table is installed. */
#include "agent/net/kernel/failclosed.h"

#include <errno.h>
#include <string.h>

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/kernel/tc_bpf.h"
#include "common/base/alloc.h"
#include "common/base/user_ns.h"
#include "common/log/log.h"

#define T "inet swarm_pass "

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

/* swarmd has warned at its start that this node does not fail closed. */
static void attach_without_ebpf(struct kern *k, int index, enum failclosed_program in)
{
    struct sw_err err;
    int r;

    if (in == FAILCLOSED_FROM_VXLAN)
        return;
    link_set_group(&k->node, index, KERN_FAILCLOSED_GROUP);
    r = failclosed_attach_classic(&k->node, index, in, &err);
    if (r >= 0 || r == -ENODEV || r == k->failclosed.last_error)
        return;
    k->failclosed.last_error = r;
    log_warn("cannot attach tc filters: containers can send any protocol to the node error=%s",
             err.msg);
}

void failclosed_link(struct kern *k, int index, enum failclosed_program in)
{
    int *p = k->failclosed.programs;
    struct sw_err err;
    int r = 0;

    if (sw_in_user_ns()) {
        attach_without_ebpf(k, index, in);
        return;
    }
    for (enum failclosed_program i = 0; i < FAILCLOSED_PROGRAMS && r >= 0; i++)
        if (p[i] < 0)
            r = p[i] = failclosed_program_load(i, &err);
    if (r >= 0 && in == FAILCLOSED_FROM_VXLAN) {
        r = tc_bpf_attach(&k->over, index, p[in], -1, &err);
    } else if (r >= 0) {
        link_set_group(&k->node, index, KERN_FAILCLOSED_GROUP);
        r = tc_bpf_attach(&k->node, index, p[in], p[FAILCLOSED_TO], &err);
    }
    if (r >= 0 || r == -ENODEV || r == k->failclosed.last_error)
        return;
    k->failclosed.last_error = r;
    log_warn("cannot attach tc filters: links stay open if nftables is flushed while swarmd is "
             "stopped error=%s",
             err.msg);
}

enum failclosed_program failclosed_gateway_program(const struct table *t)
{
    return t->subnet6.ip.len != 0 ? FAILCLOSED_FROM6 : FAILCLOSED_FROM;
}

static void failclosed_link_by_name(struct kern *k, const char *name, enum failclosed_program in)
{
    struct link_info l;
    struct sw_err err;

    if (link_get(&k->node, name, &l, &err) == 0)
        failclosed_link(k, l.index, in);
}

/* Attach filters to the links of the networks, which an earlier swarmd may have created. */
static void failclosed_adopted(struct kern *k)
{
    struct kern_net *n;

    for (size_t it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;) {
        if (n->has_filters || n->t == NULL || n->dirty)
            continue;
        if (n->has_leg)
            failclosed_link_by_name(k, n->t->local != NULL ? n->t->local->link : KERN_LEG_NAME,
                                    failclosed_gateway_program(n->t));
        if (n->uplink != 0 && !n->t->encrypted)
            failclosed_link(k, n->uplink, FAILCLOSED_FROM_VXLAN);
        n->has_filters = true;
    }
}

/* ---------------------------------------------------------------------------------------- table */

#define TAG(n) (unsigned)(n) >> 16, (unsigned)(n)&0xffff /* for "%x:%x" */

/* Append the table swarm_pass. Every packet on the node traverses it, so its rules avoid name
 * comparisons and set lookups. The "add chain" commands for other tables change nothing; they make
 * the transaction fail if such a table has just been flushed. */
static void pass_table_text(struct sw_buf *b, const struct kern *k)
{
    bool ip6 = k->built[KERN_RULES_IP6].wanted;

    sw_buf_printf(b,
                  "add chain ip swarm ports\n"
                  "add table " T "\n"
                  "add chain " T "from { type filter hook prerouting priority -10000 ; }\n"
                  "add chain " T "toward { type filter hook postrouting priority 10000 ; }\n"
                  "add rule " T "from meta priority %x:%x meta pkttype set host accept\n"
                  "add rule " T "toward oifgroup %u meta priority set %x:%x\n",
                  TAG(FAILCLOSED_HELD), KERN_FAILCLOSED_GROUP,
                  TAG(ip6 ? FAILCLOSED_OUT6 : FAILCLOSED_OUT));
    if (ip6)
        sw_buf_printf(b,
                      "add chain ip6 swarm_local forward\n"
                      "add rule " T "from meta priority %x:%x meta pkttype set host\n",
                      TAG(FAILCLOSED_HELD6));
    if (k->built[KERN_RULES_MESH6].wanted)
        sw_buf_puts(b, "add chain ip6 swarm ports\n");
    if (k->failclosed.vxlan_port != 0)
        sw_buf_printf(b,
                      "add chain inet swarm_vxlan inner\n"
                      "add chain " T "input { type filter hook input priority 10000 ; }\n"
                      "add rule " T "input udp dport %u meta priority set %x:%x\n",
                      k->failclosed.vxlan_port, TAG(FAILCLOSED_VXLAN));
}

int failclosed_update(struct kern *k, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    bool open = !k->closed && !k->failclosed.vxlan_unguarded;
    int r = 0;

    if (k->node_hold || (open && k->node_dirty))
        return 0; /* the previous rules are still installed, and so is their swarm_pass */
    sw_buf_puts(&b, FAILCLOSED_EMPTY);
    if (open)
        pass_table_text(&b, k);
    if (sw_buf_failed(&b) || k->failclosed.text == NULL ||
        strcmp(k->failclosed.text, sw_buf_str(&b)) != 0) {
        r = kern_nft(k, k->nft, &b, err);
        sw_free(k->failclosed.text);
        k->failclosed.text = r == 0 ? sw_buf_steal(&b) : NULL;
        if (r == 0)
            ruleset_check_note(k, KERN_RULES_PASS, open);
    }
    if (r == 0 || !open)
        failclosed_adopted(k);
    return r < 0 ? sw_err_wrap(err, "install the table swarm_pass") : 0;
}

void failclosed_forget(struct kern *k)
{
    sw_free(k->failclosed.text);
    k->failclosed.text = NULL;
    k->built[KERN_RULES_PASS].wanted = false;
}
