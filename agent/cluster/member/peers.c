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
#include <string.h>

#include "agent/cluster/member/files.h"
#include "agent/cluster/member/member_priv.h"
#include "common/log/log.h"
#include "common/rpc/node_list.h"
#include "proto/pb.h"

static uint64_t key_of(const ProtobufCBinaryData *id)
{
    return sw_hash_bytes(id->data, id->len);
}

static const Swarm__V1__NodeListEntry *find(const struct member *m, const struct sw_rpc_peer *peer)
{
    const Swarm__V1__NodeListEntry *e =
        sw_map_get(&m->node_list, sw_hash_bytes(peer->node_id.b, SW_ID_BYTES));

    if (e == NULL || e->node_id.len != SW_ID_BYTES ||
        memcmp(e->node_id.data, peer->node_id.b, SW_ID_BYTES) != 0)
        return NULL;
    return e;
}

static int look_up(const struct member *m, struct sw_rpc_peer *peer, struct sw_err *err)
{
    const Swarm__V1__NodeList *revoked = m->node != NULL ? m->node->revoked : NULL;
    const Swarm__V1__NodeListEntry *e = find(m, peer);
    int r = e != NULL ? sw_node_list_verify_entry(e, peer, err)
                      : sw_node_list_verify(revoked, peer, err);

    if (r < 0 && e != NULL && peer->role == SW_ROLE_MANAGER && peer->serial >= e->min_serial)
        return SW_NODE_LIST_UNLISTED;
    return r;
}

static bool has_own_key(const struct member *m, const struct sw_rpc_peer *peer)
{
    return m->identity != NULL &&
           memcmp(peer->static_key, m->identity->dh.public_key, SW_KEY_BYTES) == 0;
}

int peers_verify(struct sw_rpc_peer *peer, void *arg, struct sw_err *err)
{
    const struct member *m = arg;
    int r = look_up(m, peer, err);

    if (r != SW_NODE_LIST_UNLISTED)
        return r;
    if (peer->role != SW_ROLE_MANAGER && !has_own_key(m, peer))
        return sw_node_list_not_member(peer, err);
    peer->kind = SW_RPC_ANONYMOUS; /* allows only METHOD_RALLY and METHOD_COMPARE_MACHINE */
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

    if (find(m, sw_rpc_conn_peer(conn)) != NULL)
        return;
    (void)sw_node_list_not_member(sw_rpc_conn_peer(conn), &why);
    sw_rpc_conn_fail(conn, &why);
}

void peers_set_revoked(struct member *m, const Swarm__V1__NodeList *list)
{
    Swarm__V1__NodeList removed = SWARM__V1__NODE_LIST__INIT;
    struct sw_err err;

    removed.n_removed = list->n_removed;
    removed.removed = list->removed;
    if (m->node->revoked != NULL ? pb_equal(&removed, m->node->revoked) : removed.n_removed == 0)
        return;
    pb_free(m->node->revoked);
    m->node->revoked = pb_clone(&removed);
    if (member_files_save(&m->files, m->identity, m->node, &err) < 0)
        log_error("%s", err.msg);
}

static void clear(struct sw_map *entries)
{
    void *e;

    for (size_t it = 0; (e = sw_map_next(entries, &it)) != NULL;)
        pb_free(e);
    sw_map_fini(entries);
}

static void put(struct sw_map *entries, const Swarm__V1__NodeListEntry *e)
{
    void *old = sw_map_get(entries, key_of(&e->node_id));

    sw_map_set(entries, key_of(&e->node_id), pb_clone(e));
    pb_free(old);
}

int peers_on_node_list(void *arg, const Swarm__V1__TableUpdate *update)
{
    struct member *m = arg;
    bool in_copy = m->node_list_copying || update->complete;
    struct sw_map *entries = in_copy ? &m->node_list_copy : &m->node_list;

    if (update->complete)
        clear(entries);
    m->node_list_copying = update->more;
    for (size_t i = 0; i < update->n_unlisted; i++)
        pb_free(sw_map_del(entries, key_of(&update->unlisted[i])));
    for (size_t i = 0; i < update->n_listed; i++)
        put(entries, update->listed[i]);
    if (update->more)
        return 0;
    if (in_copy) {
        clear(&m->node_list);
        m->node_list = m->node_list_copy;
        sw_map_init(&m->node_list_copy);
    }
    if (m->peers != NULL && (in_copy || update->n_unlisted > 0))
        sw_rpc_server_each(m->peers, disconnect_if_unlisted, m);
    return 0;
}

void peers_forget(struct member *m)
{
    clear(&m->node_list);
    clear(&m->node_list_copy);
    m->node_list_copying = false;
}
