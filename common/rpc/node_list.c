/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rpc/node_list.h"

#include <string.h>

static bool is_node(const struct sw_rpc_peer *peer, const ProtobufCBinaryData *id)
{
    return id->len == SW_ID_BYTES && memcmp(id->data, peer->node_id.b, SW_ID_BYTES) == 0;
}

bool sw_node_list_holds(const struct sw_rpc_peer *peer, const ProtobufCBinaryData *key)
{
    return key->len == SW_KEY_BYTES && memcmp(key->data, peer->static_key, SW_KEY_BYTES) == 0;
}

int sw_node_list_not_member(const struct sw_rpc_peer *peer, struct sw_err *err)
{
    char id[SW_ID_CHARS + 1];

    sw_id_format(&peer->node_id, id);
    return sw_err_set(err, SW_E_PERMISSION, "node %s is not a member of the swarm", id);
}

int sw_node_list_verify_entry(const Swarm__V1__NodeListEntry *e, struct sw_rpc_peer *peer,
                              struct sw_err *err)
{
    char id[SW_ID_CHARS + 1];

    if (e->ended_serial != 0 && peer->serial <= e->ended_serial &&
        !sw_node_list_holds(peer, &e->static_key)) {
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

const Swarm__V1__NodeListEntry *sw_node_list_find(const Swarm__V1__NodeList *node_list,
                                                  const struct sw_rpc_peer *peer)
{
    for (size_t i = 0; node_list != NULL && i < node_list->n_nodes; i++) {
        if (is_node(peer, &node_list->nodes[i]->node_id))
            return node_list->nodes[i];
    }
    return NULL;
}

int sw_node_list_verify(const Swarm__V1__NodeList *node_list, struct sw_rpc_peer *peer,
                        struct sw_err *err)
{
    const Swarm__V1__NodeListEntry *e = sw_node_list_find(node_list, peer);

    if (e != NULL)
        return sw_node_list_verify_entry(e, peer, err);
    for (size_t i = 0; node_list != NULL && i < node_list->n_removed; i++) {
        if (is_node(peer, &node_list->removed[i]))
            return sw_node_list_not_member(peer, err);
    }
    return SW_NODE_LIST_UNLISTED;
}
