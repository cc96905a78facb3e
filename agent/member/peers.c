/* SPDX-License-Identifier: Apache-2.0
 * peers.c - authorize other nodes against the leader's node list.
 *
 * A node that was down for long may know none of the current managers. An unlisted manager may
 * therefore announce the managers' addresses and serve the session, unless it is known to have been
 * removed. Only the IDs of removed nodes are stored on disk; the full list comes with each session.
 *
 * A manager whose key has been replaced is treated as unlisted rather than revoked, because it may
 * have been restored from a backup. This gives an attacker nothing: anyone who has a manager's old
 * state also has the root CA's key, until that is rotated. */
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
    if (m->no_node_list)
        return 0;
    if (peer->role != SW_ROLE_MANAGER)
        return sw_node_list_not_member(peer, err);
    peer->kind = SW_RPC_ANONYMOUS; /* allows only METHOD_RALLY, the leader's announcement */
    return 0;
}

int peers_verify_manager(void *arg, const struct sw_rpc_peer *peer, struct sw_err *err)
{
    const struct member *m = arg;
    struct sw_rpc_peer now = *peer;

    /* The user named this manager in "swarm join ADDRESS". It may have been restored from a backup
     * made before its removal. */
    if (m->member_request.trust_remotes)
        return 0;
    if (look_up(arg, &now, err) < 0 || now.role != SW_ROLE_MANAGER)
        return sw_err_set(err, SW_E_UNAVAILABLE, "%s is no longer a manager", peer->address);
    return 0;
}

/* Close @conn if its node is no longer listed. The key is not checked, so that an image transfer
 * survives a renewal of the peer's key. */
static void disconnect_if_unlisted(struct sw_rpc_conn *conn, void *arg)
{
    const struct member *m = arg;
    struct sw_err why;

    if (sw_node_list_find(m->node_list, sw_rpc_conn_peer(conn)) != NULL)
        return;
    (void)sw_node_list_not_member(sw_rpc_conn_peer(conn), &why);
    sw_rpc_conn_fail(conn, &why);
}

static void save_removed(struct member *m)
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
        return; /* retried with the next node list */
    pb_free(m->node->revoked);
    m->node->revoked = copy;
    if (member_files_save(&m->files, m->identity, m->node, &err) < 0)
        log_error("%s", err.msg);
}

void peers_set_node_list(struct member *m, const Swarm__V1__NodeList *node_list)
{
    peers_forget(m);
    m->no_node_list = node_list == NULL;
    if (node_list == NULL)
        return;
    m->node_list = pb_clone(node_list); /* if out of memory, every node is treated as unlisted */
    if (m->node_list != NULL)
        save_removed(m);
    if (m->peers != NULL)
        sw_rpc_server_each(m->peers, disconnect_if_unlisted, m);
}

void peers_forget(struct member *m)
{
    pb_free(sw_steal(m->node_list));
    m->no_node_list = false;
}
