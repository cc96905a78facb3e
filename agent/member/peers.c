/* SPDX-License-Identifier: Apache-2.0
 * peers.c - which other nodes this one listens to: those on the leader's roster.
 *
 * A node that was away may know none of today's managers. So a manager that is not on the roster
 * may still say where the managers are, and lead the session, unless it is known to be removed.
 * That much is kept on disk; the rest comes with each session.
 *
 * A manager with a key that has ended counts as not on the roster: it may have been restored from a
 * backup. Whoever else has a manager's old state has the root's key too, until that is rotated. */
#include "agent/member/files.h"
#include "agent/member/member_priv.h"
#include "common/log/log.h"
#include "common/rpc/node_list.h"
#include "proto/pb.h"

static int look_up(const struct member *m, struct sw_rpc_peer *peer, struct sw_err *err)
{
    const Swarm__V1__NodeList *kept = m->node != NULL ? m->node->revoked : NULL;
    const Swarm__V1__NodeListEntry *e = sw_node_list_find(m->node_list, peer);
    int r = sw_node_list_verify(m->node_list != NULL ? m->node_list : kept, peer, err);

    if (r < 0 && e != NULL && peer->role == SW_ROLE_MANAGER && peer->serial >= e->min_serial)
        return SW_NODE_LIST_UNLISTED;
    return r;
}

int peers_verify(struct sw_rpc_peer *peer, void *arg, struct sw_err *err)
{
    const struct member *m = arg;
    int r = look_up(m, peer, err);

    if (r != SW_NODE_LIST_UNLISTED)
        return r;
    if (m->rosterless)
        return 0;
    if (peer->role != SW_ROLE_MANAGER)
        return sw_node_list_not_member(peer, err);
    peer->kind = SW_RPC_ANONYMOUS; /* good for METHOD_RALLY alone */
    return 0;
}

int peers_verify_manager(void *arg, const struct sw_rpc_peer *peer, struct sw_err *err)
{
    const struct member *m = arg;
    struct sw_rpc_peer now = *peer;

    /* "swarm join ADDRESS" vouches for it: it may be a manager's backup from before its removal. */
    if (m->member_request.vouches)
        return 0;
    if (look_up(arg, &now, err) < 0 || now.role != SW_ROLE_MANAGER)
        return sw_err_set(err, SW_E_UNAVAILABLE, "%s is no manager any more", peer->address);
    return 0;
}

/* A member that has renewed its key goes on with the image that it is fetching. */
static void judge(struct sw_rpc_conn *conn, void *arg)
{
    const struct member *m = arg;
    struct sw_err why;

    if (sw_node_list_find(m->node_list, sw_rpc_conn_peer(conn)) != NULL)
        return;
    (void)sw_node_list_not_member(sw_rpc_conn_peer(conn), &why);
    sw_rpc_conn_fail(conn, &why);
}

static void keep_removed(struct member *m)
{
    Swarm__V1__NodeList removed = SWARM__V1__NODE_LIST__INIT;
    Swarm__V1__NodeList *copy;
    struct sw_err err;

    removed.n_removed = m->node_list->n_removed;
    removed.removed = m->node_list->removed;
    if (m->node->revoked != NULL ? pb_equal(&removed, m->node->revoked) : removed.n_removed == 0)
        return;
    copy = pb_clone(&removed);
    if (copy == NULL)
        return; /* with the next roster */
    pb_free(m->node->revoked);
    m->node->revoked = copy;
    if (member_files_save(&m->files, m->identity, m->node, &err) < 0)
        log_error("%s", err.msg);
}

void peers_take(struct member *m, const Swarm__V1__NodeList *node_list)
{
    peers_forget(m);
    m->rosterless = node_list == NULL;
    if (node_list == NULL)
        return;
    m->node_list = pb_clone(node_list); /* without memory nobody is on it */
    if (m->node_list != NULL)
        keep_removed(m);
    if (m->peers != NULL)
        sw_rpc_server_each(m->peers, judge, m);
}

void peers_forget(struct member *m)
{
    pb_free(sw_steal(m->node_list));
    m->rosterless = false;
}
