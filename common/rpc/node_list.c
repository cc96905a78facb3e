/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rpc/node_list.h"

#include <string.h>

static bool is_node(const struct sw_rpc_peer *peer, const ProtobufCBinaryData *id)
{
    return id->len == SW_ID_BYTES && memcmp(id->data, peer->node_id.b, SW_ID_BYTES) == 0;
}

bool sw_roster_holds(const struct sw_rpc_peer *peer, const ProtobufCBinaryData *key)
{
    return key->len == SW_KEY_BYTES && memcmp(key->data, peer->static_key, SW_KEY_BYTES) == 0;
}

int sw_roster_not_member(const struct sw_rpc_peer *peer, struct sw_err *err)
{
    char id[SW_ID_CHARS + 1];

    sw_id_format(&peer->node_id, id);
    return sw_err_set(err, SW_E_PERMISSION, "node %s is not a member of the swarm", id);
}

int sw_roster_verify_entry(const Swarm__V1__RosterEntry *e, struct sw_rpc_peer *peer,
                           struct sw_err *err)
{
    char id[SW_ID_CHARS + 1];

    if (e->ended_serial != 0 && peer->serial <= e->ended_serial &&
        !sw_roster_holds(peer, &e->static_key)) {
        sw_id_format(&peer->node_id, id);
        return sw_err_set(err, SW_E_PERMISSION,
                          "node %s has a newer key than this one: either this is an old copy of "
                          "its state, or somebody else uses a copy. Leave the swarm and join again",
                          id);
    }
    if (peer->serial < e->min_serial) {
        peer->role = SW_ROLE_WORKER;
        peer->kind = SW_RPC_WORKER;
    }
    return 0;
}

const Swarm__V1__RosterEntry *sw_roster_find(const Swarm__V1__Roster *roster,
                                             const struct sw_rpc_peer *peer)
{
    for (size_t i = 0; roster != NULL && i < roster->n_nodes; i++) {
        if (is_node(peer, &roster->nodes[i]->node_id))
            return roster->nodes[i];
    }
    return NULL;
}

int sw_roster_verify(const Swarm__V1__Roster *roster, struct sw_rpc_peer *peer, struct sw_err *err)
{
    const Swarm__V1__RosterEntry *e = sw_roster_find(roster, peer);

    if (e != NULL)
        return sw_roster_verify_entry(e, peer, err);
    for (size_t i = 0; roster != NULL && i < roster->n_removed; i++) {
        if (is_node(peer, &roster->removed[i]))
            return sw_roster_not_member(peer, err);
    }
    return SW_ROSTER_UNLISTED;
}
