/* SPDX-License-Identifier: Apache-2.0
 * node_problems.c - record in a node's status what the allocator could not give it. */
#include <string.h>

#include "manager/service/allocator/alloc_private.h"
#include "manager/view/problems.h"
#include "proto/pb.h"

void alloc_found_problem(struct alloc_step *s, Swarm__V1__NodeStatus *found, const char *kind,
                         uint64_t network, const char *message)
{
    Swarm__V1__NodeProblem *p;

    if (found->n_problems == NODE_PROBLEMS_MAX)
        return;
    p = pb_new(&swarm__v1__node_problem__descriptor);
    pb_set_string(&p->kind, kind);
    pb_set_string(&p->message, message);
    pb_add(&found->n_problems, &found->problems, p);
    p->network = network;
    p->since_ns = (uint64_t)s->now_ns;
    /* A node uses its own address only on the ingress network. */
    p->prevents = network == s->a->ingress ? SWARM__V1__NODE_PROBLEM__PREVENTS__INGRESS : 0;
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

void alloc_store_problems(struct alloc_step *s, const struct view_node *vn,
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
