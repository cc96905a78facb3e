/* SPDX-License-Identifier: Apache-2.0
 * manager_conns.c - the connections over which this manager sends requests to a swarmd. */
#include "manager/daemon/manager_priv.h"
#include "manager/view/each.h"
#include "manager/view/node_index.h"

static struct sw_rpc_conn *of_session(void *arg, uint64_t node)
{
    return dispatcher_conn(((struct manager *)arg)->dispatcher, node);
}

static void take_conn(struct sw_rpc_conn *conn, void *arg)
{
    *(struct sw_rpc_conn **)arg = conn;
}

/* Only the leader has sessions. Workers are not asked, because they must not learn keys or the
 * address of a webhook. */
static struct sw_rpc_conn *other_manager_conn(struct manager *m, uint32_t nth)
{
    struct sw_rpc_conn *conns[CONSENSUS_MEMBERS_MAX];
    const struct view_node *self;
    size_t n = 0;

    if (!m->leading)
        return NULL;
    self = view_node_by_id(m->view, m->identity->cert.node_id.b);
    view_each_manager(node, m->view)
    {
        struct sw_rpc_conn *conn = dispatcher_conn(m->dispatcher, node->o->key);

        if (conn != NULL && n < SW_ARRAY_LEN(conns) &&
            node->n->role == SWARM__V1__NODE_ROLE__MANAGER && node != self)
            conns[n++] = conn;
    }
    return n > 0 ? conns[nth % n] : NULL;
}

/* The problem may be this very node: its swarmd has stopped, or it has no route to the server. Every
 * second attempt therefore goes through another manager. */
static struct sw_rpc_conn *of_any_manager(void *arg, uint32_t failures)
{
    struct manager *m = arg;
    struct sw_rpc_conn *other = other_manager_conn(m, failures / 2);
    struct sw_rpc_conn *local = NULL;

    if (m->local != NULL)
        sw_rpc_server_each(m->local, take_conn, &local);
    return other != NULL && (local == NULL || failures % 2 == 1) ? other : local;
}

void manager_conns_init(struct manager *m)
{
    m->conns = (struct node_conns){ m->loop, of_session, of_any_manager, m };
}
