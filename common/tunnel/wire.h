/* SPDX-License-Identifier: Apache-2.0
 * wire.h - encoding that the client and the server share. Private to the folder. */
#ifndef SWARM_COMMON_TUNNEL_WIRE_H
#define SWARM_COMMON_TUNNEL_WIRE_H

#include "common/tunnel/tunnel.h"
#include "swarm/v1/tunnel.pb-c.h"

#define TUNNEL_HEADERS_MAX 24            /* in a request or a response */
#define TUNNEL_PIECE_MAX   (64u * 1024u) /* bytes of one raw message */

/** tunnel_add_header() - append a copy of a header to a repeated field. */
void tunnel_add_header(size_t *n, Swarm__V1__TunnelHeader ***headers, const char *name,
                       const char *value);
/** tunnel_send_data() - send @data as raw messages; nothing if @len is 0. Return: as
 * sw_rpc_stream_send(). */
[[nodiscard]] int tunnel_send_data(struct sw_rpc_stream *stream, const void *data, size_t len,
                                   struct sw_err *err);

#endif
