/* SPDX-License-Identifier: Apache-2.0
 * node.c - a node's own addresses: on ingress, and on each network on which it has tasks. */
#include "common/base/alloc.h"

#include "manager/service/allocator/alloc_private.h"
#include "manager/view/problems.h"
#include "proto/pb.h"
#include <string.h>

/* Do others wait for an address of this network, or is it going away? */
static bool is_pressed(const struct allocator *a, uint64_t network)
{
    const struct net *n = alloc_net(a, network);

    return n == NULL || n->pending_delete || (alloc_room(n) == 0 && n->waiting.keys.n > 0);
}

static bool node_needs(const struct alloc_step *s, struct alloc_node *n, uint64_t network)
{
    struct node_net *nn;

    if (network == s->a->ingress)
        return true;
    nn = alloc_node_net(n, network);
    if (nn->tasks > 0)
        return true;
    if (nn->idle_ns == 0)
        nn->idle_ns = s->now_ns;
    if (is_pressed(s->a, network) || nn->idle_ns + ALLOC_LINGER_NS <= s->now_ns)
        return false;
    if (s->a->idle_wake_ns == 0 || nn->idle_ns + ALLOC_LINGER_NS < s->a->idle_wake_ns)
        s->a->idle_wake_ns = nn->idle_ns + ALLOC_LINGER_NS;
    return true;
}

static uint32_t addr_of(const Swarm__V1__Node *n, uint64_t network)
{
    for (size_t i = 0; i < n->n_network_addrs; i++) {
        if (n->network_addrs[i]->network == network)
            return n->network_addrs[i]->addr;
    }
    return 0;
}

static void drop_unneeded(struct alloc_step *s, const struct view_node *vn, struct alloc_node *an)
{
    const Swarm__V1__Node *cur = txn_current(s->txn, vn->o);
    Swarm__V1__Node *edit;
    size_t unneeded = 0;
    size_t n = 0;

    for (size_t i = 0; i < cur->n_network_addrs; i++)
        unneeded += !node_needs(s, an, cur->network_addrs[i]->network);
    if (unneeded == 0)
        return;
    edit = txn_edit_node(s->txn, vn);
    for (size_t i = 0; i < edit->n_network_addrs; i++) {
        if (node_needs(s, an, edit->network_addrs[i]->network))
            edit->network_addrs[n++] = edit->network_addrs[i];
        else
            pb_free(edit->network_addrs[i]);
    }
    edit->n_network_addrs = n;
    if (s->a->ingress == 0)
        edit->ingress_addr = 0;
    txn_mark(s->txn);
}

static const Swarm__V1__NodeProblem *recorded(const Swarm__V1__NodeStatus *status,
                                              const Swarm__V1__NodeProblem *like)
{
    for (size_t i = 0; status != NULL && i < status->n_problems; i++) {
        if (status->problems[i]->network == like->network &&
            strcmp(status->problems[i]->kind, like->kind) == 0)
            return status->problems[i];
    }
    return NULL;
}

/* Records in the node's status what the allocator could not give it. @found gets the former problems. */
static void store_problems(struct alloc_step *s, const struct view_node *vn,
                           Swarm__V1__NodeStatus *found)
{
    const Swarm__V1__NodeStatus *status =
        ((const Swarm__V1__Node *)txn_current(s->txn, vn->o))->status;
    bool same = found->n_problems == (status != NULL ? status->n_problems : 0);
    Swarm__V1__NodeProblem **old;
    Swarm__V1__Node *edit;
    size_t n_old;

    for (size_t i = 0; i < found->n_problems; i++) {
        const Swarm__V1__NodeProblem *known = recorded(status, found->problems[i]);

        if (known != NULL)
            found->problems[i]->since_ns = known->since_ns;
        same = same && known != NULL && strcmp(known->message, found->problems[i]->message) == 0;
    }
    if (same)
        return;
    edit = txn_edit_node(s->txn, vn);
    if (edit->status == NULL)
        edit->status = pb_new(&swarm__v1__node_status__descriptor);
    old = edit->status->problems;
    n_old = edit->status->n_problems;
    edit->status->problems = found->problems;
    edit->status->n_problems = found->n_problems;
    found->problems = old;
    found->n_problems = n_old;
    txn_mark(s->txn);
}

/* Waiting for a subnet that is about to be allocated is not a problem. */
static void report_no_address(struct alloc_step *s, const Swarm__V1__Network *n, const char *why,
                              Swarm__V1__NodeStatus *found)
{
    const uint64_t key = n->meta->key;
    const bool ingress = key == s->a->ingress;
    Swarm__V1__NodeProblem *p;

    if ((n->subnet == 0 ? n->allocation_error[0] == '\0' : alloc_will_grow(s, key)) ||
        found->n_problems == NODE_PROBLEMS_MAX)
        return;
    p = pb_new(&swarm__v1__node_problem__descriptor);
    pb_add(&found->n_problems, &found->problems, p);
    pb_set_string(&p->kind, "no-address");
    p->message =
        sw_asprintf("%s: %s",
                    ingress ? "it refuses published ports because it has no ingress address"
                            : "it has no address of its own on a network",
                    why);
    p->network = key;
    p->since_ns = (uint64_t)s->now_ns;
    /* A node uses its own address only on the ingress network. */
    p->prevents = ingress ? SWARM__V1__NODE_PROBLEM__PREVENTS__INGRESS : 0;
}

static void give_addr(struct alloc_step *s, const struct view_node *vn, uint64_t network,
                      Swarm__V1__NodeStatus *found)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
    const Swarm__V1__Node *cur = txn_current(s->txn, vn->o);
    const Swarm__V1__Network *n = view_network(s->view, network);
    Swarm__V1__NodeNetworkAddr *na;
    Swarm__V1__Node *edit;
    uint32_t addr;

    if (n == NULL || !alloc_is_addressed(n) || addr_of(cur, network) != 0)
        return;
    addr = alloc_addr(s, network, vn->o->key, &why);
    if (addr == 0) {
        report_no_address(s, n, sw_buf_str(&why), found);
        return;
    }
    edit = txn_edit_node(s->txn, vn);
    na = pb_new(&swarm__v1__node_network_addr__descriptor);
    pb_add(&edit->n_network_addrs, &edit->network_addrs, na);
    na->network = network;
    na->addr = addr;
    if (network == s->a->ingress)
        edit->ingress_addr = addr;
    txn_mark(s->txn);
}

void alloc_node(struct alloc_step *s, const struct view_node *vn)
{
    const Swarm__V1__Node *cur;
    size_t n = 0;

    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__NodeStatus *found = pb_new(&swarm__v1__node_status__descriptor);
    struct alloc_node *an = sw_map_get(&s->a->nodes, vn->o->key);

    if (an == NULL)
        return;
    drop_unneeded(s, vn, an);
    /* Entries that stand for nothing: no task, no address. */
    cur = txn_current(s->txn, vn->o);
    for (size_t i = 0; i < an->n_nets; i++) {
        if (an->nets[i].tasks > 0 || addr_of(cur, an->nets[i].network) != 0)
            an->nets[n++] = an->nets[i];
    }
    an->n_nets = n;
    alloc_standalone_endpoints(s, vn);
    if (s->a->ingress != 0)
        give_addr(s, vn, s->a->ingress, found);
    for (size_t i = 0; i < an->n_nets; i++) {
        if (an->nets[i].tasks > 0 && an->nets[i].network != s->a->ingress)
            give_addr(s, vn, an->nets[i].network, found);
    }
    store_problems(s, vn, found);
}

void alloc_look_at_idle(struct alloc_step *s)
{
    struct allocator *a = s->a;
    bool due = a->idle_wake_ns != 0 && a->idle_wake_ns <= s->now_ns;
    struct alloc_node *n;
    size_t it = 0;

    if (!due && !a->pressed)
        return;
    if (due)
        a->idle_wake_ns = 0;
    a->pressed = false;
    while ((n = sw_map_next(&a->nodes, &it)) != NULL) {
        for (size_t i = 0; i < n->n_nets; i++) {
            if (n->nets[i].tasks == 0 && (due || is_pressed(a, n->nets[i].network)))
                alloc_dirty_node(a, n->key);
        }
    }
}
