/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/member/volume_moves.h"

#include "agent/cluster/member/member_priv.h"

void member_set_volume_moves(struct member *m, const struct member_volume_moves *moves)
{
    m->volume_moves = *moves;
}

void member_end_volume_moves(struct member *m)
{
    const Swarm__V1__VolumeMoveOrders none = SWARM__V1__VOLUME_MOVE_ORDERS__INIT;

    if (m->volume_moves.assign != NULL)
        m->volume_moves.assign(m->volume_moves.arg, &none);
}

int member_dial(struct member *m, struct sw_rpc_conn **out, struct sw_rpc_dial *dial,
                struct sw_err *err)
{
    if (m->state != MEMBER_IN)
        return sw_err_set(err, SW_E_UNAVAILABLE, "this node is not part of a swarm");
    dial->identity = m->identity;
    return sw_rpc_dial(out, dial, err);
}
