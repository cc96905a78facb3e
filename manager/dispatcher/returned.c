/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/returned.h"

#include <string.h>

#include "common/base/time.h"
#include "common/crypto/machine_proof.h"
#include "common/log/log.h"
#include "common/rpc/node_list.h"
#include "manager/dispatcher/session.h"
#include "manager/trust/machine/machine.h"
#include "manager/view/description.h"
#include "manager/view/node/machine.h"
#include "manager/view/predicates.h"
#include "proto/machine.h"
#include "proto/pb.h"

/* The machine repeats its request, and with it a write that has failed. */
static void ignore_outcome(void *, uint64_t, const struct sw_err *)
{
}

/* Return: true if the store does not have the return yet. */
static bool propose_return(struct dispatcher *d, const struct view_node *node,
                           const struct returned_machine *m)
{
    struct machine_rival rival = { &m->peer->node_id, m->request->description, { 0, nullptr } };
    struct sw_err ignored;
    struct txn *x;

    if (description_fit(m->request->description, &ignored) < 0)
        return false;
    if (sw_machine_proof_is_valid(m->request->spare, m->peer->public_key))
        rival.spare_key = m->request->spare->key;
    x = txn_new(proposer_keys(d->proposer), sw_now_ns(), proposer_random());
    if (!machine_note_return(d->view, node, &rival, sw_now_ns(), x)) {
        txn_free(x);
        return false;
    }
    log_warn("a machine has returned after a copy replaced it node=%s peer=%s", node->o->id,
             m->peer->address);
    (void)proposer_propose_all(d->proposer, x, ignore_outcome, nullptr, &ignored);
    return true;
}

void returned_refuse(struct dispatcher *d, const struct view_node *node,
                     const struct returned_machine *m)
{
    Swarm__V1__SessionDown down = SWARM__V1__SESSION_DOWN__INIT;
    struct sw_err err;

    if (propose_return(d, node, m)) {
        (void)sw_err_set(&err, SW_E_UNAVAILABLE, "another machine has the identity of this node");
    } else {
        down.duplicate_of = m->first;
        (void)sw_rpc_stream_send_msg(m->stream, &down.base, &err);
        (void)machine_duplicate_error(m->first, m->peer->role == SW_ROLE_MANAGER, &err);
    }
    sw_rpc_stream_fail(m->stream, &err);
}

static void on_request(struct sw_rpc_stream *stream, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SessionRequest *request = nullptr;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Machine *first = nullptr;
    const struct sw_rpc_peer *peer = sw_rpc_stream_peer(stream);
    struct dispatcher *d = arg;
    const struct view_node *node = node_replacement_by_id(d->view, &peer->node_id);
    struct sw_err err;

    if (pb_unpack(&swarm__v1__session_request__descriptor, bytes, len, &request, &err) < 0) {
        sw_rpc_stream_fail(stream, &err);
        return;
    }
    /* At the node's own address this is no second machine, but a disk that was set back. It has to join again. */
    if (node == nullptr || request->description == nullptr ||
        strcmp(request->description->peer_addr, node_peer_addr(node->n)) == 0) {
        (void)sw_node_list_not_member(peer, &err);
        sw_rpc_stream_fail(stream, &err);
        return;
    }
    first = machine_new("", node_peer_addr(node->n), view_node_name(node));
    returned_refuse(d, node, &(struct returned_machine){ stream, peer, request, first });
}

static void on_end(struct sw_rpc_stream *stream, void *)
{
    sw_rpc_stream_fail(stream, &(struct sw_err){ SW_E_CANCELED, "the node ended its session" });
}

void returned_start(struct dispatcher *d, struct sw_rpc_stream *stream)
{
    static const struct sw_rpc_stream_cb cb = { on_request, on_end, nullptr, nullptr };

    sw_rpc_stream_set_cb(stream, &cb, d);
}
