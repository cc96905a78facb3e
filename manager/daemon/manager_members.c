/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/daemon/manager_members.h"

#include <string.h>

#include "common/rpc/node_list.h"
#include "manager/trust/ca/ca.h"
#include "manager/view/each.h"
#include "manager/view/node_index.h"

bool manager_members_is_current(const struct view *view, const Swarm__V1__ManagerFile *file,
                                const struct sw_id *self, uint64_t applied, uint64_t start)
{
    const struct view_node *n = view_node_by_id(view, self->b);

    return applied >= start && n != NULL && n->n->manager != NULL &&
           n->n->manager->raft_id == file->raft_id;
}

uint64_t manager_members_listed(const Swarm__V1__ManagerFile *file, const struct sw_id *node)
{
    for (size_t i = 0; i < file->n_members; i++) {
        const Swarm__V1__ManagerPeer *p = file->members[i];

        if (p->node_id.len == SW_ID_BYTES && memcmp(p->node_id.data, node->b, SW_ID_BYTES) == 0)
            return p->raft_id;
    }
    return 0;
}

/* The store can't have judged a certificate that was issued after all it has heard of. */
static bool is_news(const struct view *view, const Swarm__V1__ManagerFile *file,
                    const struct sw_rpc_peer *peer)
{
    return peer->purpose == SW_RPC_RAFT && peer->role == SW_ROLE_MANAGER && !peer->outdated &&
           peer->issued_ns > SW_MAX(view_time(view), (int64_t)file->members_ns);
}

static bool is_taken(const struct view *view, const Swarm__V1__ManagerFile *file, uint64_t raft_id)
{
    view_each_manager(n, view)
    {
        if (n->n->manager != NULL && n->n->manager->raft_id == raft_id)
            return true;
    }
    for (size_t i = 0; i < file->n_members; i++) {
        if (file->members[i]->raft_id == raft_id)
            return true;
    }
    return file->raft_id == raft_id;
}

int manager_members_verify(const struct view *view, const Swarm__V1__ManagerFile *file,
                           bool current, struct sw_rpc_peer *peer, struct sw_err *err)
{
    int r = sw_node_list_verify(file != NULL ? file->managers : NULL, peer, err);

    if (r < 0 && peer->purpose == SW_RPC_RAFT)
        return err->code = SW_E_FORBIDDEN;
    if (r < 0)
        return r;
    if (file == NULL || peer->purpose != SW_RPC_RAFT || peer->role != SW_ROLE_MANAGER)
        return ca_verify(view, peer, err);
    if (is_news(view, file, peer) ||
        (!current &&
         (r != SW_NODE_LIST_UNLISTED || manager_members_listed(file, &peer->node_id) != 0)))
        return 0;
    if (!current && file->managers != NULL && view_time(view) <= (int64_t)file->members_ns)
        return sw_node_list_not_member(peer, err);
    return ca_verify(view, peer, err);
}

bool manager_members_keeps(const struct view *view, const Swarm__V1__ManagerFile *file,
                           bool current, const struct sw_rpc_peer *peer)
{
    struct sw_rpc_peer now = *peer;
    struct sw_err err;

    return manager_members_verify(view, file, current, &now, &err) == 0 && now.kind == peer->kind &&
           now.retired == peer->retired;
}

bool manager_members_is_later(const struct view *view, int64_t opened_ns,
                              const struct sw_rpc_peer *peer)
{
    const Swarm__V1__Cluster *c = view_cluster(view);
    const struct view_node *n = view_node_by_id(view, peer->node_id.b);

    /* The record of a removal expires after the node's certificate, and earlier versions wrote none. */
    if (c == NULL || c->restored_ns != 0 || peer->role != SW_ROLE_MANAGER || peer->outdated ||
        peer->issued_ns <= opened_ns)
        return false;
    if (n != NULL) /* a demotion sets min_serial */
        return n->n->role != SWARM__V1__NODE_ROLE__MANAGER && n->n->certificate != NULL &&
               n->n->certificate->min_serial == 0 && peer->serial > n->n->certificate->serial;
    for (size_t i = 0; i < c->n_removed_nodes; i++) {
        const ProtobufCBinaryData *id = &c->removed_nodes[i]->node_id;

        if (id->len == SW_ID_BYTES && memcmp(id->data, peer->node_id.b, SW_ID_BYTES) == 0)
            return false;
    }
    return true;
}

int manager_members_may_admit(const Swarm__V1__ManagerSetup *setup, const struct sw_rpc_peer *peer,
                              const Swarm__V1__RaftJoinReply *reply, struct sw_err *err)
{
    struct sw_rpc_peer now = *peer;

    if (sw_node_list_verify(setup->revoked, &now, err) < 0 || reply->managers == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "%s is no longer a manager", peer->address);
    return 0;
}

/* leader/roles.c demotes a manager whose Raft ID was removed, and then promotes it again. */
static bool is_between_roles(const Swarm__V1__Node *n)
{
    return n->spec != NULL && n->spec->desired_role == SWARM__V1__NODE_ROLE__MANAGER &&
           n->certificate != NULL && n->certificate->min_serial > n->certificate->serial;
}

static bool is_lost(const Swarm__V1__Node *n, const uint64_t *members, size_t n_members)
{
    /* It was joining Raft: either the lost cluster or, if there are other members, this one. */
    if (n->manager == NULL)
        return (n->role == SWARM__V1__NODE_ROLE__MANAGER || is_between_roles(n)) && n_members == 1;
    for (size_t i = 0; i < n_members; i++) {
        if (members[i] == n->manager->raft_id)
            return false;
    }
    return true;
}

const struct view_node *manager_members_lost(const struct view *view, const struct sw_id *self,
                                             const uint64_t *members, size_t n)
{
    view_each_node(vn, view)
    {
        if (memcmp(vn->n->meta->id.data, self->b, SW_ID_BYTES) != 0 && is_lost(vn->n, members, n))
            return vn;
    }
    return NULL;
}

bool manager_members_may_claim(const Swarm__V1__ManagerFile *file, uint64_t leader,
                               const uint64_t *members, size_t n, uint64_t claimed)
{
    bool current = n == 1 && members[0] == file->raft_id;

    for (size_t i = 0; i < n; i++) {
        if (members[i] == claimed)
            return true;
        current = current || members[i] == leader;
    }
    return !current;
}

uint64_t manager_members_raft_id(const struct view *view, const Swarm__V1__ManagerFile *file,
                                 bool current, const struct sw_rpc_peer *peer, uint64_t claimed)
{
    const struct view_node *n = view_node_by_id(view, peer->node_id.b);
    uint64_t known = manager_members_listed(file, &peer->node_id);

    if (!manager_members_keeps(view, file, current, peer))
        return 0;
    if (n != NULL && n->n->manager != NULL && (current || known == 0))
        known = n->n->manager->raft_id;
    if (claimed != 0 && (known == 0 || is_news(view, file, peer)) && !is_taken(view, file, claimed))
        return claimed;
    return known;
}
