/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/member/volume_moves.h"

#include "agent/cluster/member/member_priv.h"

void member_serve_volume_copies(struct member *m,
                                void (*on_open)(struct sw_rpc_stream *s, void *arg), void *arg)
{
    m->volume_copy_method = (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_VOLUME_COPY,
                                                    .name = "node.volume-copy",
                                                    .allow = SW_RPC_MEMBER,
                                                    .on_open = on_open,
                                                    .arg = arg };
}

int member_dial(struct member *m, struct sw_rpc_conn **out, struct sw_rpc_dial *dial,
                struct sw_err *err)
{
    if (m->state != MEMBER_IN)
        return sw_err_set(err, SW_E_UNAVAILABLE, "this node is not part of a swarm");
    dial->identity = m->identity;
    return sw_rpc_dial(out, dial, err);
}
