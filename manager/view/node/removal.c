/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/node/removal.h"

#include "common/base/time.h"
#include "manager/view/each.h"
#include "manager/view/node/machine.h"
#include "proto/pb.h"

/* A revocation is kept this long after the certificate expires, to allow for clock skew. Source:
 * SwarmKit manager/controlapi/cluster.go. */
static constexpr int64_t REVOKED_GRACE_NS = 7 * 24 * 3600 * SW_NS_PER_S;

static void orphan_tasks(struct txn *x, const struct view_node *n, int64_t now_ns)
{
    node_each_task(t, n)
    {
        Swarm__V1__TaskStatus *s;

        if (t->t->status == NULL || t->t->status->state > SWARM__V1__TASK_STATE__TASK_RUNNING)
            continue;
        s = pb_clone(t->t->status);
        s->state = SWARM__V1__TASK_STATE__TASK_ORPHANED;
        s->timestamp_ns = (uint64_t)now_ns;
        s->applied_ns = s->timestamp_ns;
        pb_set_string(&s->message, "node was removed");
        txn_task_status(x, t->o->key, s);
        txn_mark(x); /* thousands of tasks do not fit into one entry of the log */
    }
}

/* Nodes accept a manager even if they do not know it. So a node that ever had a manager's certificate stays on the
 * revocation list until that expires. */
static void revoke_certificates(struct txn *x, const struct view *v, const Swarm__V1__Node *n,
                                int64_t now_ns)
{
    Swarm__V1__RemovedNode gone = SWARM__V1__REMOVED_NODE__INIT;
    const Swarm__V1__Cluster *cluster = view_cluster(v);
    Swarm__V1__Cluster *c;
    size_t kept = 0;

    if (cluster == NULL || n->certificate == NULL ||
        (n->role != SWARM__V1__NODE_ROLE__MANAGER && n->certificate->min_serial == 0))
        return;
    c = txn_edit(x, view_object(v, cluster->meta->key));
    for (size_t i = 0; i < c->n_removed_nodes; i++) {
        if (c->removed_nodes[i]->until_ns > (uint64_t)now_ns)
            c->removed_nodes[kept++] = c->removed_nodes[i];
        else
            pb_free(c->removed_nodes[i]);
    }
    c->n_removed_nodes = kept;
    gone.node_id = n->meta->id;
    gone.until_ns = n->certificate->not_after_ns + REVOKED_GRACE_NS;
    pb_add(&c->n_removed_nodes, &c->removed_nodes, pb_clone(&gone));
}

void node_remove_replaced(struct txn *x, const struct view *v, const struct view_node *node,
                          int64_t now_ns)
{
    orphan_tasks(x, node, now_ns);
    revoke_certificates(x, v, node->n, now_ns);
    txn_delete(x, VIEW_NODE, node->n);
}

void node_remove(struct txn *x, const struct view *v, const struct view_node *node, int64_t now_ns)
{
    node_remove_replaced(x, v, node, now_ns);
    machine_unbind(x, v, node->n);
}
