/* SPDX-License-Identifier: Apache-2.0 */
#include "common/tunnel/wire.h"

#include "proto/pb.h"

void tunnel_add_header(size_t *n, Swarm__V1__TunnelHeader ***headers, const char *name,
                       const char *value)
{
    Swarm__V1__TunnelHeader *h = pb_new(&swarm__v1__tunnel_header__descriptor);

    pb_set_string(&h->name, name);
    pb_set_string(&h->value, value);
    pb_add(n, headers, h);
}

int tunnel_send_data(struct sw_rpc_stream *stream, const void *data, size_t len, struct sw_err *err)
{
    int r = 0;

    for (size_t at = 0; r >= 0 && at < len; at += TUNNEL_PIECE_MAX)
        r = sw_rpc_stream_send(stream, (const char *)data + at, SW_MIN(len - at, TUNNEL_PIECE_MAX),
                               err);
    return r;
}
